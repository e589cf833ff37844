-- Where log messages go, and the errors that no caller receives.
local facades = require("zklua.facade")
local runtimes = require("zklua.runtime")
local worlds = require("support.world")

describe("a message", function()
  local runtime, zk, default, heard

  before_each(function()
    runtime, default, heard = runtimes.new(), {}, {}
    function runtime.write_stderr(text)
      default[#default + 1] = text:match("[^\n]*"):match("[^:]*$"):sub(2)
    end
    zk = facades.new(runtime)
  end)

  after_each(function()
    runtime:close(0)
  end)

  local function connect(options)
    return assert(zk.connect("memory:", options))
  end

  local function on_error(name)
    return function(message, traceback)
      assert.matches("stack traceback", traceback)
      heard[#heard + 1] = name .. " " .. message
    end
  end

  local function log(name)
    return function(level, message)
      heard[#heard + 1] = level ~= "info" and ("%s %s %s"):format(name, level, message) or nil
    end
  end

  local function settle()
    for _ = 1, 10 do
      zk.pause()
    end
  end

  local function fail(message)
    zk.spawn(error, message, 0)
    settle()
  end

  local function warn(message)
    runtime:log("warning", message)
    settle()
  end

  describe("of no client", function()
    it("goes to each client's function once, and to the default", function()
      local shared = { on_error = on_error("a"), log = log("a") }
      connect(shared)
      connect({ on_error = on_error("b"), log = log("b") })
      connect(shared)
      fail("bug")
      warn("late")
      assert.same({ "a bug", "b bug", "a warning late", "b warning late" }, heard)
      assert.same({ "bug", "late" }, default)
    end)

    it("reaches the default before any function runs", function()
      connect({ log = log("a") })
      runtime:log("warning", "late")
      assert.same({ {}, { "late" } }, { heard, default })
    end)

    it("goes only to the default after the clients have closed", function()
      connect({ on_error = on_error("a"), log = log("a") }):close()
      fail("bug")
      warn("late")
      assert.same({}, heard)
      assert.same({ "bug", "late" }, default)
    end)

    it("goes to the handlers of c:on instead of that client's on_error", function()
      local c = connect({ on_error = on_error("option") })
      local off = c:on("error", on_error("handler"))
      fail("first")
      off()
      fail("second")
      assert.same({ "handler first", "option second" }, heard)
    end)

    it("reaches functions that wait", function()
      local c
      c = connect({
        on_error = function(message) assert(c:create("/error", message)) end,
        log = function(level, message) assert(level == "info" or c:create("/log", message)) end,
      })
      fail("bug")
      warn("late")
      assert.same({ "bug", "late" }, { (c:get("/error")), (c:get("/log")) })
    end)

    it("is a string for on_error, whatever was raised", function()
      connect({ on_error = on_error("a") })
      fail(setmetatable({}, { __tostring = function() return "object" end }))
      assert.same({ "a object" }, heard)
    end)

    it("is not sent for a task that is waited for or cancelled", function()
      connect({ on_error = on_error("a") })
      local task = zk.spawn(error, "bug")
      assert.is_false((pcall(task.wait, task)))
      zk.spawn(function() assert(zk.sleep(60)) end):cancel()
      settle()
      assert.same({ {}, {} }, { heard, default })
    end)

    it("does not hold up its caller while log waits", function()
      local go = zk.flag()
      connect({ log = function(...) return go:wait() and log("a")(...) end })
      runtime:log("warning", "late")
      go:set()
      settle()
      assert.same({ "a warning late" }, heard)
    end)

    it("reaches log at once if it says that the event loop does not run", function()
      connect({ log = log("a") })
      runtime:warn_now("stuck")
      assert.same({ { "a warning stuck" }, { "stuck" } }, { heard, default })
    end)

    it("reports a log that tries to wait then", function()
      connect({ log = function() zk.sleep(0) end })
      runtime:warn_now("stuck")
      assert.same({ "stuck", 2 }, { default[1], #default })
    end)
  end)

  it("of a client reaches log before the task that caused it continues", function()
    local c = connect({ log = log("a") })
    assert.same({ true, "a warning late" }, { zk.spawn(function()
      c.connection:log("warning", "late")
      return heard[1]
    end):wait() })
  end)

  it("of a client reaches no other client", function()
    connect({ on_error = on_error("other"), log = log("other") })
    local c = connect()
    c:on("state", function() error("bug", 0) end)
    c.connection:log("warning", "late")
    c:close()
    settle()
    assert.same({ {}, { "late", "bug" } }, { heard, default })
  end)

  it("about a watch function reaches only the client of that watch", function()
    connect({ on_error = on_error("other") })
    connect()
    local c = connect({ on_error = on_error("own") })
    c:exists("/watched", { watch = function() error("bug", 0) end })
    assert(c:create("/watched"))
    settle()
    assert.same({ { "own bug" }, {} }, { heard, default })
  end)

  describe("of a client", function()
    local function raise() error("bug", 0) end

    local SOURCES = {
      ["a warning of the main thread"] = function(c) c.connection:log("warning", "bug") end,
      ["a warning of a task"] = function(c) zk.spawn(c.connection.log, c.connection, "warning", "bug") end,
      ["a watch function's error"] = function(c)
        c:exists("/watched", { watch = raise })
        assert(c:create("/watched"))
      end,
      ["a job's error"] = function(c)
        local queue = c:queue("/jobs")
        assert(queue:put("job"))
        zk.spawn(queue.each, queue, raise, { tries = 1, wait = 0 })
      end,
    }

    for name, source in pairs(SOURCES) do
      for _, is_registered in ipairs({ false, true }) do
        for _, waits in ipairs({ false, true }) do
          it(("goes to the default only if its function waits: %s, %s, %s"):format(name,
            is_registered and "c:on" or "options", waits and "waiting" or "not waiting"), function()
            local called, go = zk.flag(), zk.flag()
            local function handler(first, second)
              if (first .. second):find("bug") then
                called:set()
                return waits and go:wait()
              end
            end
            local c = connect({ log = handler, on_error = not is_registered and handler or nil })
            if is_registered then
              c:on("error", handler)
            end
            source(c)
            assert(called:wait(25))
            local at_once = { table.concat(default) }
            go:set()
            settle()
            assert.same(waits and { "bug" } or {}, default)
            assert.same({ table.concat(default) }, at_once)
          end)
        end
      end
    end

    it("reaches log even if the main thread never waits again", function()
      connect({ log = log("a") }).connection:log("warning", "late")
      assert.same({ { "a warning late" }, {} }, { heard, default })
    end)

    it("goes to the default if log fails", function()
      connect({ log = function(level) return level == "info" or raise() end }).connection:log("warning", "late")
      assert.same({ "late", "bug" }, default)
    end)
  end)

  describe("whose function fails", function()
    it("goes to the default, followed by that error", function()
      connect({ on_error = on_error("other"), log = log("other") })
      connect({
        on_error = function() error("in on_error", 0) end,
        log = function(level) return level == "info" or error("in log", 0) end,
      })
      fail("bug")
      warn("late")
      assert.same({ "other bug", "other warning late" }, heard)
      assert.same({ "bug", "in on_error", "late", "in log" }, default)
    end)

    it("does not call on_error for the log of a client's own message", function()
      connect({ on_error = on_error("a"), log = function() error("in log", 0) end })
      settle()
      assert.same({ {}, { "in log" } }, { heard, default })
    end)

    it("passes the error of a handler of c:on to on_error", function()
      connect({ on_error = on_error("option") }):on("error", function() error("in handler", 0) end)
      fail("bug")
      assert.same({ { "option in handler" }, { "bug" } }, { heard, default })
    end)

    it("ends a queue worker, whose error reaches only the default", function()
      local queue = connect({ on_error = function(message)
        heard[#heard + 1] = message
        error("in on_error", 0)
      end }):queue("/jobs")
      assert(queue:put("job"))
      local worker = zk.spawn(queue.each, queue, function() error("bug", 0) end)
      repeat
        zk.pause()
      until worker:done()
      settle()
      assert.same({ { "bug" }, { "in on_error" } }, { heard, default })
    end)

    it("still hears of another task's error with the same text", function()
      local queue = connect({ on_error = function(message)
        heard[#heard + 1] = message
        error(message, 0)
      end }):queue("/jobs")
      assert(queue:put("job"))
      assert.is_false((pcall(queue.each, queue, function() error("down", 0) end)))
      fail("down")
      assert.same({ "down", "down" }, heard)
    end)
  end)

  it("of a task that on_error restarts reaches it again, but only 100 times in quick succession", function()
    local function count_calls(lifetime)
      local world, _, start = worlds()
      local calls = 0
      start("a", function(simulated)
        local function work()
          simulated.sleep(lifetime)
          error("bug")
        end
        assert(simulated.connect({ on_error = function()
          calls = calls + 1
          simulated.coroutine.wrap(simulated.spawn)(simulated.spawn, work)
        end }))
        simulated.spawn(work)
        simulated.sleep(6500)
      end)
      world:run(6500)
      return calls
    end
    assert.same({ 100, 100, 106 }, { count_calls(0), count_calls(50), count_calls(61) })
  end)

  it("that on_error handles still fails zk.test", function()
    local ok, message = pcall(zk.test(function()
      connect({ on_error = on_error("a") })
      fail("bug")
    end))
    assert.same({ false, "bug", { "a bug" } }, { ok, message, heard })
  end)

  it("goes to the default of a simulated process if log waits", function()
    local world, _, start = worlds()
    local process = start("a", function(simulated)
      local queue = assert(simulated.connect({ log = function() simulated.sleep(60) end })):queue("/jobs")
      assert(queue:put("job"))
      queue:each(function() return nil, "down" end, { tries = 1, wait = 0 })
    end)
    world:run(10)
    assert.matches("warning: item [^\n]* has failed: down\n", process:text("stderr"))
  end)

  it("that on_error handles still counts in the simulator", function()
    local world, _, start = worlds()
    local process = start("a", function(simulated)
      assert(simulated.connect({ on_error = on_error("a") }))
      simulated.spawn(error, "bug", 0)
      simulated.sleep(1)
    end)
    world:run(10)
    assert.same({ "a bug" }, heard)
    assert.equal(1, #process.errors)
  end)
end)
