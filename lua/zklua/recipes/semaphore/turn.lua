--- Waits until a contender is first in a semaphore's wait queue.
---
--- Every contender passes through that queue, so one that is ahead may be about to take its permits and leave. A try,
--- or a wait of less than STALL seconds, therefore stays while enough permits are free and the queue moves.
--- It gives up:
---
--- * as soon as too few permits are free;
--- * as soon as the first contender wants more permits than are free, which its name shows;
--- * after the same contender has been first for STALL seconds. It is paused, or it waits for several permits
---   without a mark, as those of other libraries do.
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"

local STALL = 1 -- seconds; the time that this client's own requests take is not counted, so it grows with latency
local RECHECK = 0.1 -- seconds between two checks; only the contender directly ahead is watched

local turn = { STALL = STALL }

---@class zklua.SemaphoreTurn
---@field permits zklua.Permits
---@field place table  of line.lua
---@field first string|nil  name of the first contender, when it was last seen
---@field stalled number  seconds for which it has been first
---@field has_room boolean|nil  whether enough permits were free at the last check

--- Returns the part of a contender's name that shows how many permits it wants. Other libraries ignore it.
---@param count integer
---@return string|nil  nil for one permit
function turn.mark(count)
  return count > 1 and ("wants%d-"):format(count) or nil
end

-- Whether the contender can expect its permits without a release.
---@param state zklua.SemaphoreTurn
---@param deadline number
---@return boolean|nil, string|nil message, string|nil code
local function is_promising(state, deadline)
  local permits = state.permits
  local supply, message, code = permits:supply(deadline)
  if not supply then
    return nil, message, code
  end
  state.has_room = supply.free >= permits.count
  if not state.has_room or state.stalled >= STALL then
    return false
  elseif supply.free >= tonumber(state.first:match("wants(%d+)%-") or 1) then
    return true
  end
  -- The first contender may have taken the missing permits itself, and left.
  local first, stat = paths.child(state.place.node.parent, state.first), nil
  stat, message, code = permits.client:exists(first, { deadline = deadline })
  if stat == nil and code ~= "NOAUTH" then
    return nil, message, code
  end
  return stat == false
end

-- Checks once and waits once. Returns true when first, false to give up, and nil to be called again or on failure.
---@param state zklua.SemaphoreTurn
---@param deadline number
---@return boolean|nil, string|nil message, string|nil code
local function step(state, deadline)
  local runtime = state.permits.client.runtime
  local front, first, code = state.place:_step(deadline, false)
  if front ~= false then
    return front, first, code
  elseif first ~= state.first then
    state.first, state.stalled = first, 0
  end
  local promising, message
  promising, message, code = is_promising(state, deadline)
  if not promising or runtime:now() >= deadline then
    return promising and false, message, code
  end
  front, message, code = state.place:_step(math.min(runtime:now() + RECHECK, deadline), true)
  if front == false or retry.timed_out(state.permits.client, code) then
    state.stalled = state.stalled + RECHECK
    return nil
  end
  return front, message, code
end

--- Returns true when `place` is first. Otherwise the caller must give the place up.
---@param permits zklua.Permits
---@param place table  of line.lua
---@param deadline number|nil  until when to wait even if no permit is free
---@param answered number  the limit for everything else
---@return boolean|nil front
---@return string|nil message  with false: the name of the first contender, if that is the cause
---@return string|nil code
function turn.wait(permits, place, deadline, answered)
  ---@type zklua.Client, zklua.Session, string
  local client, session, where = permits.client, place.node.session, "while waiting for " .. permits.path
  local state = { permits = permits, place = place, stalled = 0 }
  local front, message, code
  if deadline then
    local start = client.runtime:now()
    front, message, code = retry.persist(client, session, where, place._step, place, deadline, true, answered)
    if front ~= false and not (retry.timed_out(client, code) and place.was_blocked) then
      return front, message, code
    elseif deadline - start >= STALL or not session.connected or client.runtime:now() >= answered then
      return false
    end
    state.first, state.stalled = front == false and message or nil, deadline - start
  end
  front, message, code = retry.persist(client, session, where, step, state, answered)
  if front == false or retry.timed_out(client, code) and state.first then
    return false, state.has_room and state.first or nil
  end
  return front, message, code
end

return turn
