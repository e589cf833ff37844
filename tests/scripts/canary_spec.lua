-- scripts/canary.lua, with a process for each host's agent and for each rollout.
local company = require("support.company")
local program = require("support.program")

-- Prints each value that it gets. It refuses "bad", and applies "slow" only once the file $0 is gone.
local APPLY = [[value=$(cat); echo "<$value>"; test "$value" != bad || exit 3
  while test "$value" = slow && test -e "$0"; do sleep 0.02; done]]

describe("a canary rollout #once", function()
  local us = company.for_each(before_each, after_each)
  local c, gate, started

  local function start(env, ...)
    started[#started + 1] = program.start({ program.zklua(), "-s", us:connect_string(), ... }, { env = env })
    return started[#started]
  end

  local function reports(host, report)
    us:eventually(function() return c:get("/app-hosts/" .. host) == report end, host .. ": " .. report)
  end

  local function agent(host)
    local process = start(nil, "scripts/canary.lua", "agent", "/app", host, "--", "sh", "-c", APPLY, gate)
    reports(host, ("version %d applied"):format(c:exists("/app").version))
    return process
  end

  local function roll_out(value, timeout)
    return start({ CANARY_TIMEOUT = timeout or false }, "scripts/canary.lua", "set", "/app", value)
  end

  local function assert_fails(rollout, reason)
    local result = rollout:finish()
    assert.matches(reason, result.stderr)
    assert.equal(1, result.code)
  end

  before_each(function()
    c, gate, started = us:client(), os.tmpname(), {}
    assert(c:create("/app", "old"))
  end)

  after_each(function()
    os.remove(gate)
    for _, process in ipairs(started) do
      process:kill("sigkill")
      process:finish()
    end
  end)

  it("reaches the others only after the canary, and excludes a second rollout", function()
    local hosts = { agent("web1"), agent("web2"), agent("web3") }
    local rollout = roll_out("slow")
    hosts[1]:says("<slow>")
    assert_fails(roll_out("other"), "another rollout is in progress")
    assert.same({ "old", "<old>\n" }, { c:get("/app"), hosts[2].stdout })
    os.remove(gate)
    assert.equal(0, rollout:finish().code)
    for n, host in ipairs(hosts) do
      reports("web" .. n, "version 1 applied")
      host:says("^<old>\n<slow>\n$")
    end
  end)

  it("rolls back a value that the canary refuses", function()
    local canary, other = agent("web1"), agent("web2")
    assert_fails(roll_out("bad"), "web1 must roll back: trial 0x%x+ failed: .*status 3")
    canary:says("<bad>\n<old>")
    reports("web1", "version 0 applied")
    assert.same({ "old", "<old>\n" }, { c:get("/app"), other.stdout })
  end)

  it("rolls back if the canary does not answer, whatever it has reported for the same value", function()
    local canary = agent("web1")
    assert(c:create("/app-trial", "web1\nnew", { ephemeral = true }))
    us:eventually(function() return c:get("/app-hosts/web1"):find("^trial .* applied") end)
    canary:kill("sigstop")
    assert(c:delete("/app-trial"))
    assert_fails(roll_out("new", "0.2"), "web1 must roll back: TIMEOUT")
    canary:kill("sigcont")
    canary:says("<new>\n<old>")
  end)

  it("rolls back if the canary stops, which applies the old value when it restarts", function()
    local canary = agent("web1")
    local rollout = roll_out("slow")
    canary:says("<slow>")
    canary:kill("sigterm")
    assert_fails(rollout, "web1 must roll back: its agent has stopped")
    agent("web1"):says("^<old>\n$")
  end)

  it("rolls back when a killed rollout's session expires #heavy", function()
    local canary = agent("web1")
    local rollout = start(nil, "-timeout", "4000", "scripts/canary.lua", "set", "/app", "slow")
    canary:says("<slow>")
    rollout:kill("sigkill")
    rollout:finish()
    os.remove(gate)
    canary:says("<slow>\n<old>")
    assert.equal(0, roll_out("new"):finish().code)
  end)

  it("does not overwrite a value that was set during the trial", function()
    local canary = agent("web1")
    local rollout = roll_out("slow")
    canary:says("<slow>")
    assert(c:set("/app", "urgent"))
    os.remove(gate)
    assert_fails(rollout, "BADVERSION")
    canary:says("<slow>\n<urgent>")
  end)

  it("changes nothing without hosts, without an old value, or with bad arguments", function()
    assert_fails(roll_out("new"), "found no agent in /app%-hosts")
    assert.equal("old", (c:get("/app")))
    assert(c:delete("/app"))
    assert_fails(roll_out("new"), "create it with the current value")
    local script = "scripts/canary.lua"
    for _, process in ipairs({ start(nil, script), start(nil, script, "set", "/app"), roll_out("new", "5m"),
      start(nil, script, "agent", "/app", "a/b", "--", "true"), start(nil, script, "agent", "/app", "a", "--") }) do
      assert.equal(64, process:finish().code)
    end
    assert.same({}, us:children("/"))
  end)
end)
