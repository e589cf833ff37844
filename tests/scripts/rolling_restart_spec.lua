-- scripts/rolling_restart.lua on six hosts, each a process. The log of their commands shows who restarted, and when.
local company = require("support.company")
local program = require("support.program")
local uv = require("luv")

describe("a rolling restart #once", function()
  local us = company.for_each(before_each, after_each)
  local log, started

  before_each(function()
    log, started = os.tmpname(), {}
  end)

  after_each(function()
    for _, host in ipairs(started) do
      host:kill("sigkill")
      host:finish()
    end
    os.remove(log)
  end)

  local function zklua(env, ...)
    local host = program.start({ program.zklua(), "-s", us:connect_string(), ... }, { env = env })
    started[#started + 1] = host
    return host
  end

  -- The command of host `n` logs "(n", runs the shell code `work`, and logs ")".
  local function start(n, work, limits)
    limits = limits or {}
    local command = ('printf "(%d" >>"$0"; echo "running $$"; %s; printf ")" >>"$0"'):format(n, work or "sleep 0.05")
    return zklua({ ROLLOUT_HOST = "web" .. n, ROLLOUT_TIMEOUT = limits.timeout or false },
      "-timeout", limits.session or "30000", "scripts/rolling_restart.lua", "v2", "--", "sh", "-c", command, log)
  end

  local function restarts()
    local file = assert(io.open(log))
    local text = file:read("*a")
    file:close()
    return text
  end

  local function all_succeed()
    local hosts = {}
    for n = 1, 6 do
      hosts[n] = start(n)
    end
    for _, host in ipairs(hosts) do
      local result = host:finish()
      assert.equal(0, result.code, result.stderr)
    end
  end

  -- Asserts that `text` has one whole restart of each host in `expected`, and that none overlap.
  local function assert_in_turn(expected, text)
    local hosts = {}
    assert.equal("", (text:gsub("%((%d)%)", function(n)
      hosts[#hosts + 1] = n
      return ""
    end)), text)
    table.sort(hosts)
    assert.equal(expected, table.concat(hosts))
  end

  local function assert_stopped(host, reason)
    local result = host:finish()
    assert.equal(1, result.code, result.stderr)
    assert.matches("rollout of v2 stopped: " .. reason, result.stderr)
  end

  it("restarts each host once, one at a time", function()
    all_succeed()
    assert.equal("web3 has release v2\n", start(3):finish().stdout)
    assert_in_turn("123456", restarts())
  end)

  local UNFINISHED = "web2 began its restart and has not finished"
  local FAILURES = {
    { "its command fails", "web2 failed: COMMANDFAILED: sh exited with status 3", command = "sigusr1" },
    { "it gets SIGTERM", "web2 failed: CANCELLED", host = "sigterm" },
    { "it is killed", UNFINISHED, host = "sigkill", session = "4000" },
    { "it hangs until its session expires", UNFINISHED, host = "sigstop", session = "4000" },
  }
  for _, failure in ipairs(FAILURES) do
    local tag = failure == FAILURES[1] and "" or " #heavy"
    it("stops at a host if " .. failure[1] .. ", and continues after the repair" .. tag, function()
      assert.equal(0, start(1):finish().code)
      local failing = start(2, 'trap "exit 3" USR1; echo ready; while :; do sleep 0.1; done', failure)
      local pid = tonumber(failing:says("running (%d+)\nready"))
      local waiting = { start(3), start(4), start(5) }
      us:has_children("/locks/rollouts", 4)
      assert(uv.kill(failure.host and failing.pid or pid, failure.host or failure.command))
      for _, host in ipairs(waiting) do
        assert_stopped(host, failure[2])
      end
      assert_stopped(start(6), failure[2])
      failing:kill("sigcont")
      local result = failing:finish()
      assert.is_true(result.code ~= 0 or result.signal ~= 0)
      assert_stopped(start(2), failure[2])
      assert.equal("(1)(2", restarts())

      assert.equal(0, zklua(nil, "set", "/rollouts/v2", ""):finish().code)
      all_succeed()
      assert_in_turn("23456", restarts():sub(#"(1)(2" + 1))
    end)
  end

  it("stops at a command that hangs", function()
    assert_stopped(start(1, "sleep 600", { timeout = "0.5" }), "web1 failed: TIMEOUT")
    assert_stopped(start(2), "web1 failed: TIMEOUT")
    assert.not_matches("2", restarts())
  end)

  it("rejects bad arguments before it records anything", function()
    local script = "scripts/rolling_restart.lua"
    for _, host in ipairs({ zklua(nil, script), zklua(nil, script, "v2", "--"), zklua(nil, script, "a/b", "true"),
      zklua(nil, script, "--", "true"), start(1, nil, { timeout = "5m" }) }) do
      local result = host:finish()
      assert.equal(64, result.code)
      assert.matches("^usage: ", result.stderr)
    end
    assert.same({}, us:children("/rollouts"))
  end)
end)
