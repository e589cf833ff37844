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
  it("hears of a failed task, and still exits with status 1", function()
    assert.same({ 1, "on_error bug\n", "" }, outcome(start("zk.spawn(error, 'bug', 0)")))
  end)

  it("can exit when the leader's task fails", function()
    assert.same({ 3, "on_error bug\n", "" }, outcome(start([[
      zk.spawn(function() c:election("/leader"):campaign(function() error("bug", 0) end) end)
      zk.sleep(60)
    ]], "os.exit(3)")))
  end)

  it("hears once of each task that fails while the program ends", function()
    local result = outcome(start([[
      zk.spawn(function() zk.sleep(60) zk.shield(zk.sleep, 0.01) error("slow", 0) end)
      zk.spawn(function() zk.sleep(60) error("fast", 0) end)
    ]]))
    assert.same({ 1, "on_error fast\non_error slow\n", "" }, result)
  end)

  it("prints the error if the program ends while on_error waits", function()
    for _, code in ipairs({ "zk.spawn(error, 'bug', 0)", "zk.spawn(function() zk.sleep(60) error('bug', 0) end)",
      "zk.spawn(error, 'bug', 0) zk.pause() os.exit(1)" }) do
      local result = outcome(start(code, "zk.sleep(60)"))
      assert.equal(1, result[1])
      assert.matches("^zklua: task [^\n]*: bug\n", result[3])
    end
  end)

  it("also prints it then in a plain interpreter, unless on_error itself exits", function()
    local function stderr(in_on_error, last)
      return program.run({ rawget(_G, "jit") and "luajit" or "lua5.4", "-" }, { stdin = ([[
        package.path, package.cpath = %q, %q
        local zk = require "zklua"
        %s zk.spawn(error, "bug", 0) zk.pause() %s]]):format(package.path, package.cpath, CONNECT:format(in_on_error),
        last or ""),
      }).stderr
    end
    assert.matches("^zklua: task [^\n]*: bug\n", stderr("zk.sleep(60)"))
    assert.matches("^zklua: task [^\n]*: bug\n", stderr("zk.sleep(60)", "os.exit(0)"))
    assert.matches("^zklua: [^\n]*zk.now ignores", stderr("", "zk.now(1) os.exit(0)"))
    assert.equal("", stderr("os.exit(0, true)"))
    assert.equal("", stderr("", "zk.pause() assert(debug.getinfo(os.exit).what == 'C')"))
  end)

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
    assert.equal("", result[3])
  end)
end)
