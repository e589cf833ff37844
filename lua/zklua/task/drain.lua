--- Graceful shutdown: defers SIGTERM while functions finish their current work.
---
--- At SIGTERM, every running call is asked to stop, and is cancelled at its own time limit. When the last one has
--- finished, the signal takes effect on the rest of the program. The calls return together: otherwise the first one's
--- caller could close the client, or end the program, while the others still work.
local flags = require "zklua.task.flag"
local reasons = require "zklua.base.reasons"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack

--- What the calls of one runtime share.
---@class zklua.Drains
---@field sigterm zklua.Sigterm
---@field running integer
---@field signalled zklua.Flag
---@field signalled_at number|nil
---@field finished zklua.Flag  all calls have finished after the signal

---@param runtime zklua.Runtime
---@return zklua.Drains
local function drains_of(runtime)
  if not runtime.drains then
    local drains = { running = 0, signalled = flags.new(runtime), finished = flags.new(runtime) }
    drains.sigterm = runtime.scheduler.sigterm(function(time)
      drains.signalled_at = time
      drains.signalled:set()
    end, function()
      runtime.main:cancel(reasons.SIGNAL)
      runtime:cancel_tasks(reasons.SIGNAL)
    end)
    runtime.drains = drains
  end
  return runtime.drains
end

---@param runtime zklua.Runtime
---@param seconds number
---@param stop fun()
---@param scope table
local function stop_at_signal(runtime, seconds, stop, scope)
  local drains = drains_of(runtime)
  if not drains.signalled:wait() then
    return
  end
  stop()
  if runtime:sleep(math.max(0, drains.signalled_at + seconds - runtime:now())) then
    runtime:log("warning", ("the drain limit of %g s has passed; cancelling the unfinished work"):format(seconds))
    scope:cancel(reasons.SIGNAL, "CANCELLED")
  end
end

-- Waits for the other calls, and until the signal has taken effect.
---@param runtime zklua.Runtime
local function wait_for_all(runtime)
  local drains = drains_of(runtime)
  if drains.running == 0 then
    drains.finished:set()
  else
    drains.finished:wait()
  end
  runtime.scheduler.sleep(0)
end

---@param runtime zklua.Runtime
local function leave(runtime)
  local drains = drains_of(runtime)
  runtime.scheduler.sleep(0) -- a signal may have arrived since the event loop last polled
  drains.running = drains.running - 1
  if drains.running == 0 then
    drains.sigterm.resume()
  end
  if drains.signalled_at then
    wait_for_all(runtime)
  end
end

local function pack(...)
  return { n = select("#", ...), ... }
end

--- Calls fn(...) and returns its results. A call that starts after SIGTERM returns CANCELLED without calling fn.
---@param runtime zklua.Runtime
---@param seconds number|nil  the time limit from SIGTERM on; nil: the signal is not deferred
---@param stop fun()  called at SIGTERM; makes fn return after its current work
---@param fn function
---@param ... any
---@return any, any, any ...
return function(runtime, seconds, stop, fn, ...)
  if seconds and seconds < 0 then
    wrong("drain must not be negative")
  elseif not seconds or runtime.scheduler.world and not runtime.scheduler.sigterm then -- a simulation without signals
    return fn(...)
  elseif not runtime.scheduler.sigterm then
    wrong("drain is not supported in a host that handles SIGTERM itself, such as nginx: remove the option")
  end
  runtime:waiter("drain")
  local drains = drains_of(runtime)
  if drains.signalled_at then
    wait_for_all(runtime)
    return nil, reasons.SIGNAL, "CANCELLED"
  end
  drains.sigterm.defer(seconds)
  drains.running = drains.running + 1
  local watcher ---@type zklua.Task|nil
  local results = pack(pcall(runtime.scope, runtime, function(scope, ...)
    watcher = runtime:daemon(stop_at_signal, runtime, seconds, stop, scope)
    return fn(...)
  end, ...))
  if watcher then
    watcher:cancel()
  end
  leave(runtime)
  if not results[1] then
    error(results[2], 0)
  end
  return unpack(results, 2, results.n)
end
