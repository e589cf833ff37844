--- The holds that a request has from its earlier handlers: those of an earlier phase, or from before an internal
--- redirect. Each handler is a task of its own, but its holds last until the request ends, so a later handler would
--- wait for them in vain.
local lives = require "zklua.scheduler.ngx_life"

local WEAK_KEYS = { __mode = "k" }

---@class zklua.RequestHolds
---@field life any  see scheduler/ngx_life.lua
---@field holds table<zklua.Held, { path: string, phase: string, location: integer }>

---@class zklua.EarlierHolds
---@field _requests table<integer, zklua.RequestHolds>  by number; weak, since the request's holds keep its entry
local EarlierHolds = {}
EarlierHolds.__index = EarlierHolds

-- The entry of the running request. Another request may have had its number.
---@return zklua.RequestHolds|nil
function EarlierHolds:_request()
  local request = self._requests[lives.number()]
  return request and not lives.ended(request.life) and request or nil
end

--- Records a hold that the running code has just acquired.
---@param held zklua.Held
---@param seats table  as for contender/seat.lua
function EarlierHolds:add(held, seats)
  local phase, visitor = ngx.get_phase(), held._node.visitor
  if visitor and phase ~= "timer" then
    local request = self:_request() or { life = visitor.life, holds = setmetatable({}, WEAK_KEYS) }
    self._requests[lives.number()], held._node.request = request, request
    request.holds[held] = { path = held._client:resolve(seats.path), phase = phase, location = lives.location() }
  end
end

--- Returns the running request's earlier holds of a recipe, and a message that explains them.
---@param client zklua.Client
---@param seats table  as for contender/seat.lua
---@return zklua.Held[]|nil holds, string|nil message
function EarlierHolds:find(client, seats)
  local request = self:_request()
  if not request then
    return nil
  end
  local path, phase, location = client:resolve(seats.path), ngx.get_phase(), lives.location()
  local found, when = {}, nil
  for held, origin in pairs(request.holds) do
    if held._over then
      request.holds[held] = nil
    elseif origin.path == path and held._of.what == seats.what and held._node.session == client.connection.session
      and (origin.phase ~= phase or origin.location ~= location) and not held:_is_leaving() then
      found[#found + 1] = held
      when = origin.location ~= location and "before an internal redirect" or ("in the %s phase"):format(origin.phase)
    end
  end
  return when and found, when and ("this request already holds %s %s, which it acquired %s; acquire it only once%s")
    :format(seats.what, seats.path, when, seats.what == "lock" and ", or use reentrant = true" or "")
end

---@return zklua.EarlierHolds
return function()
  return setmetatable({ _requests = setmetatable({}, { __mode = "v" }) }, EarlierHolds)
end
