--- Keeps a transaction of the host, such as Tarantool's, from outlasting the function that has begun it.
local callback_results = require "zklua.base.callback_results"
local tasks = require "zklua.task.task"

---@param scheduler zklua.Scheduler
---@param may_stay_open boolean|nil
---@param ok boolean
---@param ... any
---@return any ...
local function end_transaction(scheduler, may_stay_open, ok, ...)
  if scheduler.in_transaction() and not (may_stay_open and ok and not callback_results.failure(...)) then
    scheduler.roll_back()
    if ok and not (may_stay_open or callback_results.message(...)) then
      error("the function returned inside a transaction, which was rolled back: commit it first", 0)
    end
  end
  if not ok then
    error((...), 0)
  end
  return ...
end

--- Wraps a program's function, to roll back a transaction of the host that it begins and leaves open. Otherwise later
--- code would write into that transaction. A failure of the function is passed on, and a success becomes an error.
---@param runtime zklua.Runtime
---@param fn function
---@param may_stay_open boolean|nil  a success keeps its transaction, since the caller runs next and can commit it
---@return function
return function(runtime, fn, may_stay_open)
  return not runtime.scheduler.roll_back and fn or function(...)
    if runtime:in_transaction() then -- the caller's
      return fn(...)
    end
    return end_transaction(runtime.scheduler, may_stay_open,
      xpcall(fn, tasks.keep_trace(runtime:current() or {}), ...))
  end
end
