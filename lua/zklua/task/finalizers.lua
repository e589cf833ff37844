--- The work that finalizers leave to a runtime.
---
--- The collector can run between any two instructions, also in the scheduler. So a finalizer only appends to
--- `runtime.dropped`. The next call that may wait runs that list, at a place that counts as unable to wait.
local finalizer = require "zklua.base.finalizer"
local in_finalizer = require "zklua.base.in_finalizer"
local unpack = require("zklua.base.compat").unpack

local running = coroutine.running

local M = {}

-- Calls each function that an earlier call has not started.
---@param runtime zklua.Runtime
---@param functions (function|false)[]
local function run(runtime, functions)
  runtime.cleaner = running() or runtime.main
  for i, fn in ipairs(functions) do
    if fn then
      functions[i] = false
      pcall(fn)
    end
  end
  runtime.cleaner = nil
end

--- Runs what finalizers have left, but not inside a transaction of the host.
---@param runtime zklua.Runtime
function M.clean_up(runtime)
  if runtime.dropped[1] and not (runtime.cleaner or runtime:in_transaction()) then
    local dropped = runtime.dropped
    runtime.dropped = {} -- removing entries would race with a finalizer
    local ok, message = pcall(run, runtime, dropped)
    if not ok then -- the interpreter raises an error at Ctrl-C
      run(runtime, dropped)
      error(message, 0)
    end
  end
end

--- Returns an object whose collection leaves fn() to `clean_up`. It must not wait, and its errors, as in the
--- child of a fork, are ignored.
---@param runtime zklua.Runtime
---@param fn function
---@return any guard
function M.when_dropped(runtime, fn)
  return finalizer(function()
    table.insert(runtime.dropped, fn)
  end)
end

--- In a finalizer, leaves fn(...) to `clean_up`, has the event loop run that soon, and returns true.
--- Elsewhere it runs `clean_up`, so that the caller cannot overtake an earlier call from a finalizer.
---@param runtime zklua.Runtime
---@param fn function
---@param ... any
---@return boolean
function M.postpones(runtime, fn, ...)
  if not in_finalizer() then
    M.clean_up(runtime)
    return false
  end
  local arguments, count = { ... }, select("#", ...)
  table.insert(runtime.dropped, function()
    local ok, message = pcall(fn, unpack(arguments, 1, count))
    if not ok then
      runtime:report(message, tostring(message))
    end
  end)
  runtime.scheduler.interject()
  return true
end

return M
