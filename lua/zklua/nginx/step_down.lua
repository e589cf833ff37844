--- Lets the functions under holds finish before an exiting worker closes its sessions, which starts their successors.

local LIMIT = 3 -- seconds; scheduler/ngx_visitors.lua allows 5 for the whole exit

--- Cancels the program's tasks, and waits until none of them runs under a hold.
---@param runtime zklua.Runtime
return function(runtime)
  runtime:cancel_tasks("CANCELLED: the host is shutting down")
  local deadline = runtime:now() + LIMIT
  while runtime:leases()[1] and runtime:now() < deadline do
    runtime:sleep(0.02)
  end
  local lease = runtime:leases()[1]
  if lease then
    runtime:log("warning", ("the worker is exiting, and the function that holds %s has not returned within %d s")
      :format(lease.held:_name(), LIMIT))
  end
end
