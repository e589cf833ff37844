--- `c:retry`: repeats a program's idempotent step after the transient errors of contender/retry.lua.
local caller = require "zklua.base.caller"
local check = require "zklua.base.check"
local is_nil = require "zklua.base.is_nil"
local pack = require "zklua.base.pack"
local reasons = require "zklua.base.reasons"
local retry = require "zklua.contender.retry"
local tasks = require "zklua.task.task"

local unpack = require("zklua.base.compat").unpack

local M = {}

---@class zklua.Retrying  one call of `c:retry` or `c:wait_until`
---@field client zklua.Client
---@field name string  of the call
---@field deadline number
---@field has_limit boolean  the program has given one
---@field timed_out string  the message of TIMEOUT
---@field scope zklua.Scope
---@field renewed zklua.Session|nil  the last session on which the step was repeated after SESSIONEXPIRED

---@param call zklua.Retrying
---@param message any
---@param code any
---@return boolean
local function is_transient(call, message, code)
  local session = call.client:present_session()
  if retry.renewed(call.client, code) then -- once for each session: a step may use a node of an earlier one
    local is_new = call.renewed ~= session
    call.renewed = session
    return is_new
  end
  local is_outage = code == "NOTCONNECTED" and not session.connected
    or code == "TIMEOUT" and tostring(message):find(reasons.NO_REPLY, 1, true) ~= nil
  return retry.PASSING[code] or is_outage and call.has_limit
end

---@param call zklua.Retrying
---@param step function
---@param ... any
---@return any, any, any ...
local function repeat_step(call, step, ...)
  local client, runtime = call.client, call.client.runtime
  local ok, message, code = client.connection:enter(call.name)
  while ok do
    local results = pack(step(...))
    message, code = call.scope.task:cut_short()
    if code then -- the step may have ignored the failure of a wait
      return nil, is_nil(results[1]) and rawequal(results[3], code) and results[2] or message, code
    elseif not is_nil(results[1]) or not is_transient(call, results[2], results[3]) then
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
  check.value(fn, "function", "fn, which follows the time limit,")
  local now, deadline, _, place = client.runtime:now(), client:deadline(limits), caller()
  local timed_out = ("TIMEOUT: c:%s%s did not succeed within %g s"):format(name, place and " at " .. place or "",
    math.floor(math.max(0, deadline - now) * 100 + 0.5) / 100)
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
