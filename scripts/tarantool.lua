-- An adapter that lets every fiber of Tarantool call zklua, and wait without blocking the others.
--
-- Copy this file to zklua/tarantool.lua on the Lua path, again after each upgrade: it uses zklua's
-- internal modules. It needs zklua's library for LuaJIT, and luv.
--
--   local zk = require "zklua.tarantool"
--   local c = assert(zk.connect())
--   assert(c:lock("/jobs/nightly"):with(function() zk.sleep(1) end))
--   c:close()
--   os.exit(0) -- the adapter's fiber would keep Tarantool running
local fiber, socket = require "fiber", require "socket"
local box = require "box"
local WAIT = require("zklua.scheduler.coroutines").WAIT
local schedulers = require "zklua.scheduler.uv"
local uv = require("zklua.scheduler.uv_load").luv

local runtime ---@type zklua.Runtime
local is_stopped = false -- Tarantool has cancelled the loop's fiber to shut down, so no wait would end

-- In a cancelled fiber, zklua's calls must clean up and return CANCELLED, not raise.
local function notice_cancellation()
  local task = not pcall(fiber.testcancel) and runtime:current()
  if task then task:cancel("CANCELLED: the fiber was cancelled") end
end

local function in_transaction()
  return type(box.cfg) == "table" and box.is_in_txn()
end

---@param cond any  a fiber.cond
local function wait(cond)
  if not is_stopped then pcall(cond.wait, cond) end
  if is_stopped then error("fiber is cancelled", 0) end
  notice_cancellation()
end

---@param options zklua.scheduler.uv.Options
---@return zklua.Scheduler
local function new_scheduler(options)
  local scheduler, loop_fiber, is_polling
  local parked, visited = {}, fiber.cond() -- `parked` maps a coroutine to the condition that it waits for
  local outer = { switches_stacks = true }

  function outer.changed()
    if is_polling then loop_fiber:wakeup() end
  end

  function outer.turn(seconds) -- a wait of the main script
    if seconds == 0 then outer.changed() end
    wait(visited)
  end

  function outer.is_hosts() -- Lua can yield in a coroutine, but not in a fiber
    return not coroutine.isyieldable()
  end

  function outer.park(co)
    parked[co] = fiber.cond()
    outer.changed()
    while parked[co] do wait(parked[co]) end
  end

  function outer.wake(co)
    parked[co]:signal()
    parked[co] = nil
  end

  -- A task that waits inside a transaction keeps its fiber, or box.commit would miss the rollback.
  local function run_task(co)
    while select(2, coroutine.resume(co)) == WAIT and in_transaction() do
      outer.park(co)
    end
    outer.changed()
  end

  -- A task runs in a fiber of its own, so that its calls of box or socket do not delay heartbeats.
  function outer.resume(co)
    if scheduler.refresher.is_refreshing then -- inside a read of a cache, which must not yield
      return coroutine.resume(co)
    end
    if parked[co] then outer.wake(co) else fiber.create(run_task, co) end
    return true, WAIT
  end

  scheduler = schedulers.new(options, outer)
  scheduler.sigterm = nil -- Tarantool handles the signal
  scheduler.in_transaction = in_transaction
  function scheduler.roll_back() box.rollback() end -- box has this function only after box.cfg
  local function run_loop()
    while true do
      local seconds = scheduler.visit() or 60
      visited:broadcast()
      is_polling = seconds > 0
      if is_polling then socket.iowait(uv.backend_fd(), "R", seconds) else fiber.sleep(0) end
      is_polling = false
    end
  end
  loop_fiber = fiber.new(function()
    local _, failure = pcall(run_loop)
    is_stopped, is_polling = true, false
    visited:broadcast()
    for _, cond in pairs(parked) do cond:signal() end
    error(failure, 0)
  end)
  loop_fiber:name("zklua")
  return scheduler
end

runtime = require("zklua.runtime").new({ schedulers = { new = new_scheduler } }) ---@type zklua.Runtime
local waiter = runtime.waiter -- every call that may wait begins with it
rawset(runtime, "waiter", function(...)
  notice_cancellation()
  return waiter(...)
end)
local zk = require("zklua.facade").new(runtime)
package.loaded.zklua = package.loaded.zklua or zk -- for modules that require "zklua"
return zk
