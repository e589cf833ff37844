-- Programs that do not run zklua's event loop for a while. The cases of idler.lua mostly wait, so they run at once.
local program = require("support.program")
local proxy = require("support.proxy")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"
local PATHS = ("package.path, package.cpath = %q, %q"):format(package.path, package.cpath)

local roots = {}

local function start(case, servers, session_timeout)
  roots[case] = zkserver.fresh_path(case)
  return program.start({ LUA, "-e", PATHS, "tests/interop/hosts/idler.lua", case, servers, roots[case],
    tostring(session_timeout) }, { stdin = true })
end

local function outcome(process)
  process.input:write("\n")
  local result = process:finish()
  return result.stdout:match("^idle\n(%a+)"), result.stdout .. result.stderr
end

describe("the first call after the session has expired", function()
  local OUTCOMES = { stop = "SESSIONEXPIRED", with_ephemeral = "SESSIONEXPIRED", with_lock = "SESSIONEXPIRED",
    fenced = "LOST", inside_with = "LOST", with_lock_and_sleep = "SESSIONEXPIRED", with_found_lock = "SESSIONEXPIRED",
    with_protected = "SESSIONEXPIRED", in_barrier = "SESSIONEXPIRED", member_taken = "SESSIONEXPIRED" }
  local CASES = { "get", "set", "delete", "ephemeral", "transaction", "repeatable", "fail_fast", "read_many", "with",
    "try", "counter", "put", "put_delayed", "after_pause", "in_new_task", "in_blocking_task", "in_order", "member",
    "protected", "stop", "with_ephemeral", "with_lock", "fenced", "inside_with", "with_lock_and_sleep",
    "with_found_lock", "with_protected", "in_barrier", "member_taken", "told_of_loss", "after_item",
    "after_recursive_delete" }
  local server, rival
  local processes = {}

  setup(function()
    server = zkserver.start({ tick_time = 250 })
    for _, case in ipairs(CASES) do
      processes[case] = start(case, server.connect_string, 2)
    end
    for _, process in pairs(processes) do
      process:says("idle")
    end
    assert(zkserver.wait_for(60, function()
      return server:four_letter("mntr"):find("zk_global_sessions\t0\n")
    end))
    rival = assert(zk.connect(server.connect_string))
    assert(rival:member(roots.member_taken .. "/member", ""))
  end)

  teardown(function()
    for _, process in pairs(processes) do
      process:kill("sigkill")
    end
    rival:close()
    server:stop()
  end)

  for _, case in ipairs(CASES) do
    it(("%s: %s"):format(OUTCOMES[case] and "fails with " .. OUTCOMES[case] or "succeeds", case), function()
      assert.equal(OUTCOMES[case] or "ok", outcome(processes[case]))
    end)
  end
end)

describe("the first write after a short absence", function()
  local function after(case, fault)
    local link = proxy.start(zkserver.shared())
    finally(function() link:stop() end)
    local process = start(case, link.connect_string, 30)
    process:says("idle")
    fault(link)
    zk.sleep(0.05) -- longer than the interval in which calls do not check
    return outcome(process)
  end

  for _, case in ipairs({ "set", "in_order", "max_block" }) do
    it("succeeds if the connection was closed meanwhile: " .. case, function()
      assert.equal("ok", after(case, function(link) link:cut() end))
    end)
  end

  it("fails without waiting for its timeout if the server is down", function()
    local code, output = after("set", function(link)
      link:refuse(true)
      link:cut()
    end)
    assert.equal("CONNECTIONLOSS", code, output)
    assert.not_matches("may have been applied", output)
  end)
end)

describe("the first call after an absence, on a silent server", function()
  local server
  local processes = {}

  setup(function()
    server = zkserver.start({ tick_time = 250 })
    for case, session_timeout in pairs({ fail_fast_only = 2, get = 1 }) do
      processes[case] = start(case, server.connect_string, session_timeout)
      processes[case]:says("idle")
    end
    server:pause()
    zk.sleep(1.5)
  end)

  teardown(function()
    for _, process in pairs(processes) do
      process:kill("sigkill")
    end
    server:resume()
    server:stop()
  end)

  it("does not wait for the attempt to connect, with fail_fast", function()
    assert.equal("NOTCONNECTED", outcome(processes.fail_fast_only))
  end)

  it("says why the session has expired", function()
    assert.matches("SESSIONEXPIRED: [^\n]*; could not connect to any server: [^\n]*no response",
      select(2, outcome(processes.get)))
  end)
end)

describe("a cqueues program that connects outside its controller", function()
  local function run(rest)
    return program.start({ LUA, "-e", PATHS, "-e", [[
      io.stdout:setvbuf("no")
      local cqueues, zk = require("cqueues"), require("zklua.cqueues")
      local controller, ticks = cqueues.new(), 0
      local c = assert(zk.connect())
      local function await_ticks()
        zk.attach(controller)
        zk.spawn(function() while ticks <= 3 and zk.sleep(0.01) do ticks = ticks + assert(c:exists("/") and 1) end end)
        controller:wrap(function() repeat cqueues.sleep(0.01) until ticks > 3 end)
      end
    ]] .. rest }, { env = { ZKLUA_SERVER = zkserver.shared().connect_string } })
  end

  for name, code in pairs({
    ["runs its tasks in the loop of an attached controller"] = "await_ticks() assert(controller:loop())",
    ["runs its tasks in step"] = "await_ticks() repeat assert(controller:step()) until controller:empty()",
    ["leaves other controllers alone"] = [[
      local task = zk.spawn(function() zk.sleep(0.01) cqueues.sleep(0.1) end)
      controller:wrap(function() cqueues.sleep(0.05) end)
      assert(controller:step(0) and controller:count() == 1)
      assert(controller:loop() and controller:empty())
      assert(task:wait(30))]],
    ["sleeps undisturbed outside the controller"] = [[
      assert(c:create("/sleeper-", "", { ephemeral = true, sequential = true }))
      local began = cqueues.monotime()
      cqueues.sleep(0.2)
      assert(cqueues.monotime() - began > 0.19)]],
  }) do
    it(name, function()
      local result = run(code):finish()
      assert.same({ 0, "" }, { result.code, result.stderr })
    end)
  end

  it("warns once if it waits there until a registration is about to expire", function()
    local server = zkserver.start({ tick_time = 250 })
    finally(function() server:stop() end)
    local result = run(([[
      assert(assert(zk.connect(%q, { session_timeout = 1 })):member("/me", ""))
      local began = cqueues.monotime()
      cqueues.sleep(1)
      assert(cqueues.monotime() - began > 0.99)
      cqueues.sleep(0.01)]]):format(server.connect_string)):finish()
    assert.same({ 0, 1 }, { result.code, select(2, result.stderr:gsub("nothing runs [^\n]*zk%.attach", "")) })
  end)
end)
