--- `c:retry`: repeats a program's idempotent step after the transient errors of contender/retry.lua.
local check = require "zklua.base.check"
local retry = require "zklua.contender.retry"
local tasks = require "zklua.task.task"

local unpack = table.unpack or unpack

-- The results of a request that has found no connection within its own time limit.
local OUTAGE = { TIMEOUT = true, NOTCONNECTED = true }

local M = {}

---@param ... any
---@return table
local function pack(...)
  return { n = select("#", ...), ... }
end

---@class zklua.Retrying  one call of `c:retry` or `c:wait_until`
---@field client zklua.Client
---@field name string  of the call
---@field deadline number
---@field has_limit boolean  the program has given one
---@field timed_out string  the message of TIMEOUT
---@field scope zklua.Scope
---@field renewed zklua.Session|nil  the last session on which the step was repeated after SESSIONEXPIRED

---@param call zklua.Retrying
---@param code any
---@param began number  when the attempt started
---@return boolean
local function is_transient(call, code, began)
  local connection = call.client.connection
  local session = connection.session
  if retry.renewed(call.client, code) then -- once for each session: a step may use a node of an earlier one
    local is_new = call.renewed ~= session
    call.renewed = session
    return is_new
  end
  return retry.PASSING[code] or OUTAGE[code] and call.has_limit and not call.scope.code
    and (not session.connected or connection.connected_at > began) or false
end

---@param call zklua.Retrying
---@param step function
---@param ... any
---@return any, any, any ...
local function repeat_step(call, step, ...)
  local client, runtime = call.client, call.client.runtime
  local ok, message, code = client.connection:enter(call.name)
  while ok do
    local began = runtime:now()
    local results = pack(step(...))
    if results[1] ~= nil or not is_transient(call, results[3], began) then
      return unpack(results, 1, results.n)
    end
    call.scope.limit_message = ("%s; the last error was %s"):format(call.timed_out, tostring(results[2]))
    if runtime:now() >= call.deadline then
      return nil, call.scope.limit_message, "TIMEOUT"
    end
    ok, message, code = retry.pause(client)
    if ok then
      ok, message, code = client.connection:enter(call.name)
    end
  end
  return nil, message, code
end

--- Checks the arguments of a call, and starts its time limit.
---@param client zklua.Client
---@param name string
---@param limits any
---@param fn any  the program's function
---@return zklua.Retrying
function M.begin(client, name, limits, fn)
  check.value(fn, "function", "fn")
  local now, deadline, info = client.runtime:now(), client:deadline(limits), debug.getinfo(fn, "S")
  local timed_out = ("TIMEOUT: the function at %s:%d did not succeed within the %g s of c:%s")
    :format(info.short_src, info.linedefined, math.floor(math.max(0, deadline - now) * 100 + 0.5) / 100, name)
  local has_time = deadline > client.runtime:now() -- otherwise there is one attempt, which is not interrupted
  return { client = client, name = name, deadline = deadline, has_limit = limits ~= nil, timed_out = timed_out,
    scope = tasks.scope((client.runtime:waiter(name)), { limit = has_time and deadline or nil,
      limit_message = timed_out }) }
end

--- Returns the first results of step(...) that are not a transient error.
---@param call zklua.Retrying
---@param step function
---@param ... any
---@return any ...
function M.run(call, step, ...)
  return tasks.enter(call.scope, repeat_step, call, step, ...)
end

--- `c:retry([limits,] fn, ...)`.
---@param client zklua.Client
---@param limits any
---@param ... any
---@return any ...
function M.new(client, limits, ...)
  if type(limits) == "function" then
    return M.run(M.begin(client, "retry", nil, limits), limits, ...)
  end
  return M.run(M.begin(client, "retry", limits, (...)), ...)
end

return M
