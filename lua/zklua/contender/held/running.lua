--- Runs a function under a hold, in a scope that gives it LOST when its lease ends: see lease.lua.
local check = require "zklua.base.check"
local errors = require "zklua.base.errors"
local fresh_lease = require "zklua.contender.held.fresh_lease"
local graces = require "zklua.client.grace"
local leases = require "zklua.contender.held.lease"
local node_watch = require "zklua.contender.held.node_watch"
local outage_errors = require "zklua.contender.held.outage_errors"
local pack = require "zklua.base.pack"
local reentry = require "zklua.contender.held.reentry"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack

local M = {}

---@param held zklua.Held
---@return string
local function expired(held)
  return held.lost.reason or ("LOST: %s has expired"):format(held:_name())
end

---@param scope zklua.Scope
---@param lease zklua.Lease
---@param fn fun(held: zklua.Held, ...): ...
---@param ... any
---@return any, any, any ...
local function call_in_scope(scope, lease, fn, ...)
  scope.lease, lease.scope = lease, scope
  scope.task:hold_back()
  if lease.reason then
    return nil, lease.reason, "LOST"
  end
  return fn(lease.held, ...)
end

-- Whether the task held all of it before, as when its cleanup code takes a reentrant lock again.
---@param held zklua.Held
---@return boolean
local function is_reentered(held)
  for _, single in ipairs(held:_singles()) do
    if single._depth == 1 then
      return false
    end
  end
  return true
end

-- Returns nothing when the work may start, or else results as if its first wait had failed.
---@param held zklua.Held
---@param grace zklua.Grace
---@param deadline number|nil
---@return table|nil
local function await_start(held, grace, deadline)
  held:_check_request()
  local _, message, code = node_watch.await_first_read(held, deadline)
  if grace and not code then
    local margin = graces.margins(grace, held._node.session.timeout)
    message, code = select(2, fresh_lease.await(held, margin, deadline))
  end
  local task = not code and held._client.runtime:current()
  if task and select(2, task:interrupted(true)) == "CANCELLED" and not is_reentered(held) then
    message, code = task:interrupted() -- it came after the reply that has granted the hold
  end
  return code and { n = 4, true, nil, message, code, is_skipped = true } or nil
end

---@param held zklua.Held
---@param grace zklua.Grace
---@param fn fun(held: zklua.Held, ...): ...
---@param is_step boolean|nil
---@param ... any
---@return table results, string|nil reason, boolean was_valid  at the function's end
local function call(held, grace, fn, is_step, ...)
  local runtime = held._client.runtime
  local lease = leases.new(held, grace, not is_step and held._depth == 1) -- an outer hold has its own rule
  local results = pack(pcall(runtime.scope, runtime, call_in_scope, lease, fn, ...))
  local was_valid = held:valid()
  lease:close()
  -- The end of a session fails the requests in flight before it ends the hold. That error says no more than LOST.
  if not results[1] and held._over ~= "released" and not was_valid
    and errors.code_of(results[2]) == "SESSIONEXPIRED" then
    results = pack(true, nil, expired(held), "LOST")
  elseif not results[1] and lease.reason and outage_errors.is_lapse(results[2]) then
    -- An inner hold has lapsed with this one.
    results = pack(true, nil, lease.reason, "LOST")
  end
  return results, lease.reason, was_valid
end

--- Calls `fn(held, ...)` unless the hold is lost, and does not release it.
---@param held zklua.Held
---@param grace zklua.Grace
---@param fn fun(held: zklua.Held, ...): ...
---@param is_step boolean|nil  it is one step of the work under the hold, so a lapse stops only `fn`
---@param ... any
---@return table results  those of pcall
---@return string|nil reason  the message of LOST, if the function got it
function M.call(held, grace, fn, is_step, ...)
  local results, reason = await_start(held, grace), nil
  if not results then
    results, reason = call(held, grace, fn, is_step, ...)
  end
  return results, reason
end

-- After a blocking call at the end of a function, asks the server whether the session has survived. It does not if
-- `held:valid()` has shown this lapse to the function, which may have returned early for that reason.
---@param held zklua.Held
---@param ... any
---@return any ...
local function confirmed(held, ...)
  if not held._over and not held:_has_lease() and held._shown_lapse ~= held:_lease_end() then
    held._client.runtime:waiter("with") -- holds back
  end
  return ...
end

---@param held zklua.Held
---@param fn fun(held: zklua.Held): ...
---@return any ...
local function call_confirmed(held, fn)
  return confirmed(held, fn(held))
end

--- As `call`, but then releases the hold, and raises what `fn` raised.
---@param held zklua.Held
---@param grace zklua.Grace
---@param fn fun(held: zklua.Held): ...
---@param deadline number|nil  for the start of `fn`
---@return table results  those of pcall
---@return string|nil reason  the message of LOST, unless the hold was kept to the end
function M.run(held, grace, fn, deadline)
  graces.check_granted(held, grace)
  held._scoped = true -- see reentry.lua
  held._scopes = held._scopes + 1
  local results, reason, was_valid = await_start(held, grace, deadline), nil, true
  if not results then
    results, reason, was_valid = call(held, grace, call_confirmed, false, fn)
  end
  held._scopes = held._scopes - 1
  if not reason and held._over ~= "released" and not was_valid then
    reason = expired(held)
  end
  reentry.release_once(held)
  if not results[1] then
    error(results[2], 0)
  end
  return results, reason
end

-- `run`, with the results of `with`.
---@param held zklua.Held
---@param grace zklua.Grace
---@param fn fun(held: zklua.Held): ...
---@param deadline number|nil
---@return true|nil, any, any ...
local function run_with(held, grace, fn, deadline)
  local results, reason = M.run(held, grace, held._client.runtime:with_rollback(fn, true), deadline)
  if reason then
    return nil, reason, "LOST"
  elseif results.is_skipped then
    return nil, results[3], results[4]
  end
  return true, unpack(results, 2, results.n)
end

--- The method `with` of a recipe: acquires, runs `fn` and releases.
---@param source { _client: zklua.Client, _grace: zklua.Grace|nil, _acquire: function }
---@param options any
---@param fn any
---@return true|nil, any, any ...
function M.with(source, options, fn)
  if fn == nil then
    options, fn = nil, options
  end
  check.value(fn, "function", "the last argument, fn,")
  local grace, wait = graces.split(options)
  grace = graces.of_function(source._client, grace, source._grace)
  local deadline = fresh_lease.deadline(source._client, wait)
  local held, message, code = source:_acquire(wait)
  if not held then
    return nil, message, code
  end
  return run_with(held, grace, fn, deadline)
end

-- Raises if `held:with` cannot be called like that.
---@param held zklua.Held
---@param options any
---@param fn any
---@return zklua.Grace grace, number|nil deadline, string|nil message, string|nil code  if the task's waits must end
local function check_with(held, options, fn)
  check.value(fn, "function", "the last argument, fn,")
  local client, plain = held._client, rawget(held, "_plain_lease")
  local grace, wait = graces.split(options)
  client:deadline(wait)
  return graces.of_function(client, grace, plain and plain._grace), fresh_lease.deadline(client, wait),
    select(2, client.runtime:waiter("with"))
end

--- `held:with`: runs `fn` under a hold that the program has acquired. It releases the hold even if `fn` cannot start,
--- since the program may have kept no reference to it. Where nothing can wait, it cannot just have been acquired.
---@param held zklua.Held
---@param options any
---@param fn any
---@return true|nil, any, any ...
function M.with_held(held, options, fn)
  if fn == nil then
    options, fn = nil, options
  end
  local is_released = held._released or held._over == "released"
  if held._scoped and not is_released then -- it would be released under the other's work
    wrong(("%s already belongs to a function or multilock that will release it: call fn directly"):format(held:_name()))
  end
  held._client.runtime:must_wait("held:with")
  local is_valid, grace, deadline, message, code = pcall(check_with, held, options, fn)
  if not is_valid or code then
    reentry.release_once(held)
    if not is_valid then
      error(grace, 0)
    end
    return nil, message, code
  elseif is_released then
    return held:_gone()
  elseif rawget(held, "_plain_lease") then -- it would release the hold while `fn` is still running
    held._plain_lease:close()
  end
  return run_with(held, grace, fn, deadline)
end

return M
