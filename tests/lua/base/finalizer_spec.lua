-- What is done when something is collected: never in the collector itself. And a collector that is
-- set in such a way that LuaJIT hangs.
local child = require("support.child")
local patience = require("support.patience")
local zk = require("zklua")

describe("a finalizer", function()
  local c

  before_each(function()
    c = assert(zk.connect("memory:"))
  end)

  after_each(function()
    c:close()
  end)

  local function watches()
    return c:present_session().core:info().watches
  end

  it("leaves what there is to do to the next wait", function()
    for _, kind in ipairs({ "watch", "live", "cache" }) do
      local held = { (assert(c[kind](c, "/"))) } -- until the wait is over, whenever the collector runs
      collectgarbage()
      patience.until_quiet(c)
      assert.equal(1, watches())
      table.remove(held)
      collectgarbage()
      collectgarbage()
      assert.equal(1, watches(), kind)
      assert(zk.pause())
      assert.equal(0, watches(), kind)
    end
  end)

  it("starts its task in a program that only runs the event loop", function()
    assert.same({ "started\n", 0 }, { child.run([[
      local zk = require("zklua")
      require("zklua.base.finalizer")(function() zk.spawn(print, "started") end)
      collectgarbage()
      require("luv").run()]], "memory:", 10) })
  end)

  -- On LuaJIT a `pairs` that was compiled and has not ended often enough since never ends there.
  it("lets the collector return, whatever was compiled before", function()
    local output, status = child.run([[
      local zk, in_order = require("zklua"), require("zklua.base.in_order")
      local c = assert(zk.connect())
      local set = {}
      for i = 1, 100 do
        set[{}] = i
      end
      in_order(set)
      assert(c:live("/"))
      collectgarbage()
      collectgarbage()
      print("collected")]], "memory:", 10)
    assert.same({ "collected\n", 0 }, { output, status })
  end)
end)

-- A program that runs the collector before each instruction of `work` in turn, with the garbage of `prepare`.
local INTERRUPTING = [[
  local zk = require("zklua")
  local finalizer = require("zklua.base.finalizer")
  if jit then
    jit.off() -- compiled code calls no hook
  end
  local made, done = 0, 0
  local function count()
    done = done + 1
  end
  %s
  local limit = 0
  repeat
    limit = limit + 1
    local garbage, left = { prepare() }, limit
    debug.sethook(function()
      left = left - 1
      if left == 0 then
        garbage = nil
        collectgarbage()
      end
    end, "", 1)
    work()
    debug.sethook()
  until garbage
  collectgarbage()
  zk.pause()
  zk.pause()
  print(limit > 50, made - done)
  os.exit(0)]]

describe("a finalizer between any two instructions", function()
  local function check(functions)
    assert.same({ "true\t0\n", 0 }, { child.run(INTERRUPTING:format(functions), "memory:", 60) })
  end

  it("does not stop the cleanup of dropped objects", function()
    check([[
      local function prepare()
        made = made + 2
        zk.runtime:when_dropped(count)
        collectgarbage()
        return zk.runtime:when_dropped(count)
      end
      local function work()
        zk.runtime:waiter("test")
        zk.runtime:waiter("test")
      end]])
  end)

  it("starts its task, and loses no other", function()
    check([[
      local function prepare()
        made = made + 3
        return finalizer(function() zk.spawn(count) end)
      end
      local function work()
        zk.spawn(count)
        zk.spawn(count):wait()
      end]])
  end)
end)

describe("the cleanup of dropped objects", function()
  it("still works after the interpreter's error for Ctrl-C, at any instruction", function()
    assert.same({ "true\t0\n", 0 }, { child.run([[
      local runtime = require("zklua").runtime
      if jit then
        jit.off() -- compiled code calls no hook
      end
      local limit, faults = 0, 0
      repeat
        limit = limit + 1
        local left, has_run = limit, false
        runtime:when_dropped(os.time)
        collectgarbage()
        pcall(function()
          debug.sethook(function()
            left = left - 1
            assert(left ~= 0, "interrupted!")
          end, "", 1)
          runtime:clean_up()
          debug.sethook()
        end)
        left = left > 0 and math.huge or -1
        debug.sethook()
        runtime:when_dropped(function() has_run = true end)
        collectgarbage()
        runtime:waiter("test")
        faults = faults + (has_run and runtime:can_wait() and 0 or 1)
      until left > 0
      print(limit > 20, faults)]], "memory:", 60) })
  end)
end)

describe("a program on LuaJIT", function()
  it("is told when its collector never pauses, which can stop it for ever", function()
    local warning = rawget(_G, "jit") and "can make LuaJIT hang in any loop over pairs; use" or "^$"
    for pause, said in pairs({ [100] = warning, [200] = "^$" }) do
      local output, status = child.run(('collectgarbage("setpause", %d) require("zklua")')
        :format(pause), "memory:", 10)
      assert.matches(said, output)
      assert.equal(0, status)
    end
  end)
end)
