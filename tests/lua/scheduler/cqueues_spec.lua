-- The scheduler inside cqueues meets the contract, on the main thread and in a program's coroutine.
local condition = require("cqueues.condition")
local contract = require("lua.scheduler.contract")
local cqueues = require("cqueues")
local listen = require("lua.scheduler.listen")
local run = require("lua.scheduler.run")
local schedulers = require("zklua.scheduler.cqueues")

-- Runs fn as a coroutine of a controller, to the end of all that are in it.
local function in_controller(_, fn)
  local controller, failure = cqueues.new(), "the test does not come to an end"
  controller:wrap(function()
    local ok, message = pcall(fn)
    failure = not ok and message or nil
  end)
  assert(controller:loop(20))
  if failure then
    error(failure, 0)
  end
end

for name, runner in pairs({ ["cqueues, from the main thread"] = run, ["cqueues"] = in_controller }) do
  contract(describe, it, assert, { name = name, make = schedulers.new, run = runner, listen = listen })
end

describe("cqueues", function()
  local scheduler, controller, order

  before_each(function()
    scheduler, controller, order = schedulers.new(), cqueues.new(), {}
  end)

  local function note(what)
    order[#order + 1] = what
  end

  -- Runs what is in the controller; every case ends by itself.
  local function loop()
    local began = scheduler.now()
    assert(controller:loop(10))
    assert.is_true(scheduler.now() - began < 10, "the loop does not end")
  end

  it("lets tasks wait for what is its own", function()
    local flag, bell = false, condition.new()
    controller:wrap(function()
      scheduler.spawn(function()
        while not flag do
          bell:wait()
        end
        cqueues.sleep(0.01)
        note("task")
      end)
      scheduler.spawn(function()
        flag = true
        bell:signal() -- in the same turn as the wait begins
      end)
    end)
    loop()
    assert.same({ "task" }, order)
  end)

  it("lets the main thread go on while a task waits for what is its own", function()
    local event = scheduler.event()
    scheduler.spawn(function()
      event:set()
      cqueues.sleep(0.02)
      note("task")
      event:set()
    end)
    assert.is_true(event:wait())
    note("main")
    assert.is_true(event:wait(scheduler.now() + 10))
    assert.same({ "main", "task" }, order)
  end)

  it("goes on in a controller with what tasks have begun to wait for on the main thread", function()
    local event = scheduler.event()
    scheduler.spawn(function()
      event:set()
      cqueues.sleep(0.02)
      note("task")
    end)
    assert.is_true(event:wait())
    controller:wrap(scheduler.sleep, 0)
    loop()
    assert.same({ "task" }, order)
  end)

  it("lets a generator wait for either", function()
    controller:wrap(function()
      local step = scheduler.coroutine.wrap(function()
        cqueues.sleep(0.01)
        scheduler.sleep(0.01)
        coroutine.yield("one")
        cqueues.sleep(0)
        return "two"
      end)
      note(step())
      note(step())
    end)
    loop()
    assert.same({ "one", "two" }, order)
  end)

  it("wakes coroutines of the program in the order that they were set", function()
    local events = {}
    for i = 1, 5 do
      events[i] = scheduler.event()
      controller:wrap(function()
        events[i]:wait()
        note(i)
      end)
    end
    controller:wrap(function()
      scheduler.sleep(0.01)
      for _, i in ipairs({ 3, 1, 5, 2, 4 }) do
        events[i]:set()
      end
    end)
    loop()
    assert.same({ 3, 1, 5, 2, 4 }, order)
  end)

  it("loops until tasks have ended, and no longer", function()
    controller:wrap(function()
      scheduler.daemon(scheduler.sleep, 1000)
      scheduler.spawn(function()
        scheduler.sleep(0.03)
        note("task")
      end)
      cqueues.sleep(0.01)
    end)
    loop()
    assert.same({ "task" }, order)
  end)

  it("goes on in another controller when one was left", function()
    controller:wrap(function()
      scheduler.sleep(0.01)
      error("left")
    end)
    controller:wrap(scheduler.sleep, 1000)
    assert.is_false((controller:loop(10)))
    controller = cqueues.new()
    controller:wrap(function()
      scheduler.sleep(0.01)
      note("another")
    end)
    loop()
    assert.same({ "another" }, order)
  end)
end)
