-- What the options on_error and log of a script receive from the executable, and the script's exit status.
local program = require("support.program")

local CONNECT = [[
  io.stdout:setvbuf("line")
  local c = assert(zk.connect("memory:", {
    on_error = function(message) print("on_error " .. message) %s end,
    log = function(level, message) if level ~= "info" then print(level .. " " .. message) end end,
  }))
]]

local function start(code, in_on_error)
  return program.start({ program.zklua(), "-e", CONNECT:format(in_on_error or "") .. code })
end

local function outcome(running)
  local result = running:finish()
  return { result.signal == 0 and result.code or "signal", result.stdout, result.stderr }
end

describe("a script with on_error and log", function()
  it("hears of a failed task, which is also printed, and still exits with status 1", function()
    local result = outcome(start("zk.spawn(error, 'bug', 0)"))
    assert.same({ 1, "on_error bug\n" }, { result[1], result[2] })
    assert.matches("^zklua: task [^\n]*: bug\n", result[3])
  end)

  it("can exit when the leader's task fails", function()
    local result = outcome(start([[
      zk.spawn(function() c:election("/leader"):campaign(function() error("bug", 0) end) end)
      zk.sleep(60)
    ]], "os.exit(3)"))
    assert.same({ 3, "on_error bug\n" }, { result[1], result[2] })
  end)

  it("hears once of each task that fails while the program ends", function()
    local result = outcome(start([[
      zk.spawn(function() zk.sleep(60) zk.shield(zk.sleep, 0.01) error("slow", 0) end)
      zk.spawn(function() zk.sleep(60) error("fast", 0) end)
    ]]))
    assert.same({ 1, "on_error fast\non_error slow\n" }, { result[1], result[2] })
  end)

  local FAILING_JOB = [[
    local jobs = c:queue("/jobs")
    assert(jobs:put("job"))
    jobs:each(function() error("bug", 0) end, { tries = 1, wait = 0 })
  ]]

  it("prints a job's error if on_error waits, and keeps its exit status", function()
    local result = outcome(start(FAILING_JOB, "zk.pause()"))
    assert.same({ 0, "on_error bug\n" }, { result[1], result[2] })
    assert.matches("^zklua: item [^\n]*: bug\nstack traceback:", result[3])
  end)

  it("does not print a job's error if on_error exits", function()
    assert.same({ 3, "on_error bug\n", "" }, outcome(start(FAILING_JOB, "os.exit(3)")))
  end)

  for _, host in ipairs({ program.zklua(), rawget(_G, "jit") and "luajit" or "lua5.4" }) do
    for _, ending in ipairs({ "", "os.exit(0)" }) do
      it(("loses no message in %s if both wait, and it ends with: %s"):format(host:match("[^/]*$"), ending), function()
        local result = program.run({ host, "-e", [[
          local zk = require "zklua"
          local function wait() zk.sleep(60) end
          local jobs = assert(zk.connect("memory:", { on_error = wait, log = wait })):queue("/jobs")
          assert(jobs:put("job"))
          zk.spawn(error, "bug", 0)
          jobs:each(function() return nil, "down" end, { tries = 1, wait = 0 })
          zk.now(1)
        ]] .. ending }, { env = { LUA_PATH = package.path, LUA_CPATH = package.cpath } })
        for _, text in ipairs({ ": bug\n", "has failed: down\n", "zk.now ignores" }) do
          assert.equal(1, select(2, result.stderr:gsub(text, "")), result.stderr)
        end
      end)
    end
  end

  it("does not hear of the tasks that SIGTERM cancels or interrupts", function()
    local running = start([[
      zk.spawn(function() assert(zk.sleep(60)) end)
      zk.spawn(function() print("ready") while true do end end)
      assert(zk.sleep(60))
    ]])
    running:says("ready")
    running:kill("sigterm")
    assert.same({ "signal", "ready\n", "" }, outcome(running))
  end)

  it("does not hear of the main task's error", function()
    local result = outcome(start("error('bug', 0)"))
    assert.same({ 1, "" }, { result[1], result[2] })
    assert.matches("^zklua: bug\n", result[3])
  end)

  it("keeps its exit status if log fails for a warning that belongs to no client", function()
    local result = outcome(start("zk.now(1) print = nil"))
    assert.equal(0, result[1])
    assert.matches("zk.now ignores argument 1[^\n]*\nzklua: error in log: ", result[3])
  end)

  it("logs the end of a drain", function()
    local running = start([[
      local jobs = c:queue("/jobs")
      assert(jobs:put("slow"))
      jobs:each(function() print("ready") assert(zk.sleep(60)) end, { drain = 0.01 })
    ]])
    running:says("ready")
    running:kill("sigterm")
    local result = outcome(running)
    assert.matches("\nwarning the drain limit of 0.01 s has passed", result[2], 1, true)
    assert.matches("^zklua: the drain limit", result[3])
  end)
end)
