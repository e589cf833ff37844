--- Explains BUSY to a request that meets its own hold. Each handler is a task of its own, but its holds last until the
--- main request ends: through later phases, internal redirects and subrequests.

local WEAK_KEYS = { __mode = "k" }

---@alias zklua.RequestHolds table<zklua.Held, string>  the full path of each hold's recipe

---@class zklua.EarlierHolds
---@field _requests table<number, zklua.RequestHolds>  by request; weak, since the request's holds keep its entry
local EarlierHolds = {}
EarlierHolds.__index = EarlierHolds

--- Records a hold that the running code has just acquired.
---@param held zklua.Held
---@param seats table  as for contender/seat.lua
function EarlierHolds:add(held, seats)
  local visitor = held._node.visitor
  if visitor and visitor.phase ~= "timer" then
    local holds = self._requests[visitor.life.request] or setmetatable({}, WEAK_KEYS)
    self._requests[visitor.life.request], held._node.request = holds, holds
    holds[held] = held._client:resolve(seats.path)
  end
end

--- Returns what to append to the message of BUSY; "" unless the running request has a hold of that recipe.
---@param client zklua.Client
---@param seats table  as for contender/seat.lua
---@return string
function EarlierHolds:explain(client, seats)
  local visitor = client.runtime:current().visitor
  for held, path in pairs(visitor and self._requests[visitor.life.request] or {}) do
    if not held._over and path == client:resolve(seats.path) and held._node.session == client.connection.session then
      return ("; this request already holds %s, which it acquired in the %s phase. A hold lasts through later phases, "
        .. "internal redirects and subrequests: acquire it only once"):format(held:_name(), held._node.visitor.phase)
    end
  end
  return ""
end

---@return zklua.EarlierHolds
return function()
  return setmetatable({ _requests = setmetatable({}, { __mode = "v" }) }, EarlierHolds)
end
