--- Decides when a member of shares.lua acts on a change.
---
--- Changes are gathered for SPREAD seconds before a look at them, so that a burst costs few plans, reads and refused
--- locks. Owned items move only at a look, and only a look notices that members have joined or left.
---
--- With the option `is_eager`, a member does not wait for the look to take its free items, if:
--- * its caches have applied all their events. They then show one state of the server, and not half of a change, such
---   as a finished item whose lock is gone already;
--- * the members are as at the last look, which neither waited for them to settle nor moved an owned item;
--- * the item has not been released since that look. Its owner may be leaving, and its node can outlast its locks by a
---   round trip. Also, an item that no member can keep would cause a tight loop.
---
--- A plan that places several items shows a burst, and is the last before the look.
local M = { SPREAD = 0.02 }

--- Lets changes gather. Calls `early` now and after each change, until it returns false.
---@param runtime zklua.Runtime
---@param changed zklua.Event
---@param early (fun(): boolean)|nil
---@return boolean|nil ok, string|nil message, string|nil code
function M.gather(runtime, changed, early)
  local deadline = runtime:now() + M.SPREAD
  while early and runtime:now() < deadline and early() do
    local is_set, message, code = changed:wait_until(deadline)
    if not is_set then
      return not code or nil, message, code
    end
  end
  return runtime:sleep(math.max(0, deadline - runtime:now()))
end

--- Whether the caches have applied all their events.
---@param caches table[]  each a zklua.Cache
---@return boolean
function M.are_current(caches)
  for _, cache in ipairs(caches) do
    if not cache._state:is_idle() then
      return false
    end
  end
  return true
end

return M
