--- Lets the functions under holds finish before an exiting worker closes its sessions, which starts their successors.

local LIMIT = 3 -- seconds; scheduler/ngx_visitors.lua allows 5 for the whole exit

-- Unlike `task:leases()`, this also looks outside `zk.shield`.
---@param runtime zklua.Runtime
---@return zklua.Held|nil
local function hold_in_use(runtime)
  for _, task in pairs(runtime.tasks) do
    local scope = not task.is_hosts and task.scope
    while scope do
      if scope.lease and not scope.lease.is_over then
        return scope.lease.held
      end
      scope = scope.outer
    end
  end
  return nil
end

--- Cancels the program's tasks, and waits until none of them runs under a hold.
---@param runtime zklua.Runtime
return function(runtime)
  runtime:cancel_tasks("CANCELLED: the host is shutting down")
  local deadline = runtime:now() + LIMIT
  while hold_in_use(runtime) and runtime:now() < deadline do
    runtime:sleep(0.02)
  end
  local held = hold_in_use(runtime)
  if held then
    runtime:log("warning", ("the worker is exiting, and the function that holds %s has not returned within %d s")
      :format(held:_name(), LIMIT))
  end
end
