--- `resolve` for the schedulers of a real machine. It uses the system's resolver, so /etc/hosts applies and
--- nginx.conf needs no `resolver`.
---
--- Each lookup runs on a thread that nothing waits for: a name server that does not answer delays neither other
--- names nor the exit of the process. A name has one lookup at a time, however often callers give up and ask again.
--- If that fails or is slow, the name's last known addresses may be returned: see src/lua/lookup.h.
local core = require "zklua.core"

local POLL_FIRST, POLL_MAX = 0.001, 0.05 -- seconds between checks for the result

---@class zklua.Addresses
---@field [integer] string
---@field is_remembered boolean|nil  they are from an earlier lookup
---@field should_warn boolean|nil  the lookup has failed, and this outage has not been logged
---@field poll (fun(): zklua.Addresses|nil)|nil  the lookup is still running; returns the addresses to use now

local M = {}

local function is_address(name)
  return name:find(":", 1, true) or name:find("^%d+%.%d+%.%d+%.%d+$")
end

-- Returns nil while the caller has to wait.
---@param result zklua.LookupResult
---@param session zklua.core.Client|nil  one that the caller wants to resume
---@return zklua.Addresses|nil
local function poll(result, session)
  local addresses, state, should_warn = result(session)
  ---@cast addresses zklua.Addresses|nil
  if addresses and state then
    addresses.is_remembered, addresses.should_warn = true, should_warn
    addresses.poll = state == "slow" and function() return poll(result, session) end or nil
  end
  return addresses
end

--- Adds `resolve` and `prefetch` to a scheduler.
---@param scheduler zklua.Scheduler
function M.attach(scheduler)
  function scheduler.prefetch(name)
    if not is_address(name) then
      core.lookup(name, "prefetch")
    end
  end

  function scheduler.resolve(name, deadline, session)
    if is_address(name) then
      return { name }
    end
    local result, pause = core.lookup(name, "server"), POLL_FIRST
    if not result then
      return nil, "cannot resolve host name (no thread is available for another lookup)", "UNRESOLVED"
    end
    local addresses
    repeat
      local left = deadline and deadline - scheduler.now() or math.huge
      if left <= 0 then
        return nil, "host name lookup timed out", "TIMEOUT"
      end
      scheduler.sleep(math.min(pause, left))
      addresses, pause = poll(result, session), math.min(2 * pause, POLL_MAX)
    until addresses
    ---@cast addresses zklua.Addresses
    if not addresses[1] then
      return nil, "cannot resolve host name", "UNRESOLVED"
    end
    return addresses
  end
end

return M
