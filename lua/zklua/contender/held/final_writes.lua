--- Requests that a recipe must complete under its hold although the caller is cancelled, such as recording a result.
---
--- They run in a background task, which keeps the hold until it is done. In an outage that can take until the session
--- ends, and a shield would hide LOST from the function of an enclosing hold for as long, and delay its step-down code.

---@param held zklua.Held
---@param ... any
---@return any ...
local function dropped(held, ...)
  held._pending_writes = held._pending_writes - 1
  if not held._over then
    held:_drop()
  end
  return ...
end

-- Waits for `task` until one of the leases of other holds has lapsed.
---@param scope zklua.Scope
---@param held zklua.Held
---@param leases zklua.Lease[]
---@param task zklua.Task
---@param limit number|zklua.Flag|nil
---@return true|nil, any ...
local function wait(scope, held, leases, task, limit)
  for _, lease in ipairs(leases) do
    local function cancel_if_lapsed()
      if lease.has_lapsed and lease.held ~= held then
        scope:cancel(lease.reason, "LOST")
      end
    end
    task:on_end(lease:on_change(cancel_if_lapsed))
    cancel_if_lapsed()
  end
  if type(limit) == "table" then
    task:on_end(limit:on(function(reason) scope:cancel(reason, "CANCELLED") end))
    return task:wait()
  end
  return task:wait(limit --[[@as number|nil]])
end

--- Returns the results of `fn(...)`; or nil, message and TIMEOUT, CANCELLED or LOST if it continues in the background.
--- A caller that cannot wait gets true at once, and closing the client then waits for the requests.
---@param held zklua.Held
---@param limit number|zklua.Flag|nil  seconds to wait, or a flag that ends the wait; default: no limit
---@param fn function  must return when the hold's session ends
---@param ... any
---@return any, string|nil message, string|nil code
return function(held, limit, fn, ...)
  local runtime = held._client.runtime
  local leases = runtime:can_wait() and runtime:waiter("bookkeeping"):leases()
  held._depth, held._pending_writes = held._depth + 1, (held._pending_writes or 0) + 1
  local task = runtime:daemon(function(...)
    return dropped(held, pcall(fn, ...))
  end, ...)
  if not leases then
    task:on_end(held._client.connection.promised:add(task))
    return true
  end
  local _, has_ended, ok, result, message, code = runtime:shield(runtime.scope, runtime, wait, held, leases, task,
    limit)
  if not has_ended then
    return nil, result == "TIMEOUT" and ("TIMEOUT: no reply within %g s (%s)"):format(limit, held:_name()) or ok,
      result
  elseif not ok then
    error(result, 0)
  end
  return result, message, code
end
