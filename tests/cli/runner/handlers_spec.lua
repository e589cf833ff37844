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

  describe("in a plain interpreter", function()
    -- Returns standard output and standard error.
    local function run(code, in_on_error)
      local result = program.run({ rawget(_G, "jit") and "luajit" or "lua5.4", "-" }, { stdin = ([[
        package.path, package.cpath = %q, %q
        local exit, zk = os.exit, require "zklua"
        %s %s]]):format(package.path, package.cpath, CONNECT:format(in_on_error or ""), code) })
      return result.stdout, result.stderr
    end

    -- `exit` stands for os.exit(main()) too, which fetches the function before main runs.
    for _, ending in ipairs({ "", "os.exit(0)", "os.exit(0, true)", "exit(0)", "zk.spawn(exit, 0) zk.sleep(60)",
      "zk.spawn(require('luv').stop) require('luv').run() exit(0)" }) do
      it("prints the error once if on_error waits, and the program ends with: " .. ending, function()
        for _, second in ipairs({ "", "zk.connect('memory:', { on_error = function() zk.sleep(60) end })",
          "zk.connect('memory:', { on_error = function() end })", "zk.connect('memory:')",
          "zk.connect('memory:'):on('error', function() error('in the handler') end)" }) do
          local _, stderr = run(second .. " zk.spawn(error, 'bug', 0) zk.pause() " .. ending, "zk.sleep(60)")
          assert.equal(1, select(2, stderr:gsub("zklua: task [^\n]*: bug\n", "")))
        end
      end)
    end

    for _, code in ipairs({ "zk.now(1)", "zk.now(1) exit(0)", "coroutine.wrap(function() zk.now(1) end)() exit(0)",
      "zk.spawn(function() zk.now(1) exit(0) end) zk.sleep(60)" }) do
      it("prints a warning once if the program ends before log has run: " .. code, function()
        local stdout, stderr = run(code)
        assert.equal("", stdout)
        assert.matches("^zklua: [^\n]*zk.now ignores[^\n]*\n$", stderr)
      end)
    end

    it("prints nothing if one on_error has returned and another exits", function()
      assert.same({ "on_error bug\n", "" },
        { run("zk.connect('memory:', { on_error = function() exit(0) end }) zk.spawn(error, 'bug', 0) zk.sleep(60)") })
    end)

    it("prints the error of a task that fails inside a finalizer before the Lua state is gone", function()
      local stdout, stderr = run([[
        last = require("zklua.base.finalizer")(function()
          zk.spawn(error, "bug", 0)
          zk.pause()
          io.stderr = io.stdout -- which exit() could not write to
        end)
      ]], "zk.sleep(60)")
      assert.matches("^on_error bug\nzklua: task [^\n]*: bug\n", stdout)
      assert.equal("", stderr)
    end)

    it("writes the error to a replaced io.stderr if on_error waits, and only then", function()
      local code = "io.stderr = io.stdout zk.spawn(error, 'bug', 0) zk.pause() exit(0)"
      local stdout, stderr = run(code, "zk.sleep(60)")
      assert.matches("^on_error bug\nzklua: task [^\n]*: bug\n", stdout)
      assert.equal("", stderr)
      assert.same({ "on_error bug\n", "" }, { run(code) })
    end)

    it("prints no warning that log has received", function()
      local stdout, stderr = run("zk.now(1) zk.pause() exit(0)")
      assert.matches("^warning [^\n]*zk.now ignores[^\n]*\n$", stdout)
      assert.equal("", stderr)
    end)

    it("prints nothing if on_error itself exits, or has returned", function()
      for _, in_on_error in ipairs({ "os.exit(0, true)", "os.exit(0)", "zk.sleep(0.01) exit(0)",
        "zk.sleep(0.01) done:set()" }) do
        assert.same({ "on_error bug\n", "" },
          { run("done = zk.flag() zk.spawn(error, 'bug', 0) done:wait() exit(0)", in_on_error) })
      end
    end)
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
