-- Programs that do not run zklua's event loop for a while. The cases of idler.lua mostly wait, so they run at once.
local program = require("support.program")
local proxy = require("support.proxy")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"
local PATHS = ("package.path, package.cpath = %q, %q"):format(package.path, package.cpath)

local function start(case, servers, session_timeout)
  return program.start({ LUA, "-e", PATHS, "tests/interop/hosts/idler.lua", case, servers, zkserver.fresh_path(case),
    tostring(session_timeout) }, { stdin = true })
end

local function outcome(process)
  process.input:write("\n")
  local result = process:finish()
  return result.stdout:match("^idle\n(%a+)"), result.stdout .. result.stderr
end

describe("the first call after the session has expired", function()
  local OUTCOMES = { stop = "SESSIONEXPIRED", with_ephemeral = "SESSIONEXPIRED", with_lock = "SESSIONEXPIRED",
    fenced = "LOST", inside_with = "LOST" }
  local CASES = { "get", "set", "delete", "ephemeral", "transaction", "repeatable", "fail_fast", "read_many", "with",
    "try", "counter", "put", "put_delayed", "after_pause", "in_new_task", "in_blocking_task", "in_order", "member",
    "protected", "stop", "with_ephemeral", "with_lock", "fenced", "inside_with" }
  local server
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
  end)

  teardown(function()
    for _, process in pairs(processes) do
      process:kill("sigkill")
    end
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

describe("a cqueues program that connects outside its controller", function()
  local function run(rest)
    return program.start({ LUA, "-e", PATHS, "-e", [[
      io.stdout:setvbuf("no")
      local cqueues, zk = require("cqueues"), require("zklua.cqueues")
      local controller, ticks = cqueues.new(), 0
      local c = assert(zk.connect())
      local function await_ticks()
        zk.spawn(function() while zk.sleep(0.01) do ticks = ticks + assert(c:exists("/") and 1) end end)
        controller:wrap(function() repeat cqueues.sleep(0.01) until ticks > 3 end)
      end
    ]] .. rest }, { env = { ZKLUA_SERVER = zkserver.shared().connect_string } })
  end

  for name, code in pairs({
    ["runs its tasks in loop, which does not wait for them"] = "await_ticks() assert(controller:loop())",
    ["runs its tasks in step"] = "await_ticks() repeat assert(controller:step()) until controller:empty()",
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
    assert.same({ 0, 1 }, { result.code, select(2, result.stderr:gsub("nothing runs zklua's event loop", "")) })
  end)
end)
