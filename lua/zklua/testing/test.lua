--- zk.test: a function that waits as the body of a test, for busted and others that know nothing of
--- waiting.
---
--- A test owns what begins while it runs: tasks, sessions, and servers inside this process. All of
--- that ends with it, and an error in a task that nobody waits for is the test's.
local in_order = require "zklua.base.in_order"
local check = require "zklua.base.check"
local messages = require "zklua.session.messages"
local returned = require "zklua.base.callback_results"

local M = {}

local TIMEOUT_DEFAULT = 10 -- seconds

--- How long what a test leaves behind may take to end, in seconds.
local CLEANUP = 5

local function keys(set)
  local copy = {}
  for key in pairs(set) do
    copy[key] = true
  end
  return copy
end

-- What is there already is not the test's own.
local function what_is_there(runtime)
  local tasks = {}
  for _, task in pairs(runtime.tasks) do
    tasks[task] = true
  end
  return { tasks = tasks, connections = keys(runtime.connections),
    memories = keys(runtime.memories) }
end

-- A connection without a server cannot say goodbye: nothing is to be waited for.
local function farewell(runtime, connection)
  local endpoint = connection.options.endpoints[1]
  local server = runtime.memories[endpoint]
  return server and not server.core and 0 or CLEANUP
end

-- Ends what the test has left: its tasks, which may need their sessions for that; those; servers.
local function clean_up(runtime, before)
  runtime:pause() -- a task is in runtime.tasks only after its first turn
  local left = {}
  for _, task in pairs(runtime.tasks) do
    if not before.tasks[task] and not task.background and not task:done() then
      left[#left + 1] = task
    end
  end
  table.sort(left, function(a, b)
    return a.number < b.number
  end)
  for _, task in ipairs(left) do
    task:cancel("CANCELLED: the test has ended")
  end
  for _, task in ipairs(left) do
    pcall(task.wait, task, CLEANUP)
  end
  for _, connection in ipairs(in_order(runtime.connections)) do
    if not before.connections[connection] then
      pcall(connection.close, connection, farewell(runtime, connection))
    end
  end
  for endpoint in pairs(keys(runtime.memories)) do
    if not before.memories[endpoint] then
      runtime:end_memory(endpoint)
    end
  end
end

-- Calls fn() with the runtime's news kept from standard error, where they would stand between the
-- results of tests. Returns the errors that nobody waited for.
local function listening(runtime, fn)
  local errors, on_error, log_hook = {}, runtime.on_error, runtime.log_hook
  runtime.on_error = function(message, trace, task)
    errors[#errors + 1] = { message = message, trace = trace, task = task or {} }
  end
  runtime.log_hook = log_hook or function() end
  fn()
  runtime.on_error, runtime.log_hook = on_error, log_hook
  for i = #errors, 1, -1 do
    if errors[i].task.heard then -- by somebody who asked later
      table.remove(errors, i)
    end
  end
  return errors
end

--- zk.test(fn, options) of a runtime.
function M.new(runtime, fn, given)
  check.value(fn, "function", "fn")
  given = given or {}
  check.options(given, { timeout = "seconds" })
  local timeout = given.timeout or TIMEOUT_DEFAULT
  return function(...)
    local before = what_is_there(runtime)
    local task = runtime:spawn(fn, ...)
    local ok, result, _, code, late, place
    local errors = listening(runtime, function()
      ok, result, _, code = pcall(task.wait, task, timeout)
      if not task.co and not task:done() then -- the process stalled before the test's first turn
        runtime:pause()
        ok, result, _, code = pcall(task.wait, task, 0)
      end
      late = ok and result == nil and code == "TIMEOUT" and not task:done()
      if late then
        place = runtime:place_of(task)
        task:cancel("CANCELLED: the test timed out")
      end
    end)
    clean_up(runtime, before)
    local unheard = ok and table.remove(errors, 1)
    for _, one in ipairs(errors) do
      messages.write_error(runtime, one.message, one.trace)
    end
    if not ok then
      error(result, 0)
    elseif unheard then
      error(unheard.message, 0)
    elseif late then
      error(("the test did not finish within %g s%s"):format(timeout,
        place and "; it is waiting at " .. place or ""), 2)
    elseif result then
      local failure = returned.failure(task:wait())
      if failure then
        error("the test returned a failure: " .. tostring(failure), 2)
      end
    end
  end
end

return M
