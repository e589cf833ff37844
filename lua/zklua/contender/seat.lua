--- From nothing to a holder: joins a line or an office, waits for the front, hands it out. Where a
--- new session follows the one that has ended in between, it goes on there with a new place.
--- It also takes a new place when its node was deleted while it waited.
local Held = require "zklua.contender.held"
local overflow = require "zklua.contender.overflow"
local retry = require "zklua.contender.retry"
local times = require "zklua.contender.times"

-- Seconds before a waiter whose node was deleted joins again. A recursive delete may be in progress: it would delete
-- the new node too, perhaps a holder's by then, or fail. The pause doubles each time, up to the second value.
-- It starts again after a node that has lasted longer than that.
local REJOIN, REJOIN_MAX = 0.5, 4

local seat = { REJOIN = REJOIN }

-- Returns a place at the front; false, message, BUSY; or nil, message, code, and whether the place made way.
local function stand_once(client, seats, deadline, answered, stay, joined, contender)
  local ahead = contender.ahead
  local place, message, code = seats:join(answered, not stay or joined >= deadline, nil, ahead ~= nil)
  contender.place, contender.ahead = place, nil
  if not place then
    return nil, message, code
  elseif ahead then
    place:follow(ahead.place)
  end
  local front
  if stay and client.runtime:now() < deadline then
    front, message, code = place:wait(deadline, true, answered)
  else
    front, message, code = place:wait(answered, false)
  end
  if front == false then
    return false, seats:busy(message), "BUSY"
  elseif code and retry.timed_out(client, code) and stay and place.was_blocked and client.runtime:now() >= deadline then
    code = "UNCONFIRMED" -- the time ran out between two waits
  end
  return front and place, message, code, place.made_way
end

-- As `stand_once`, with a new place for each that is lost. UNCONFIRMED: no time is left for another.
local function stand(client, seats, deadline, answered, stay, contender)
  local runtime, pause = client.runtime, REJOIN
  while true do
    local joined = runtime:now()
    local place, message, code, made_way = stand_once(client, seats, deadline, answered, stay, joined, contender)
    if code ~= "LOST" then
      return place, message, code
    end
    pause = runtime:now() - joined > REJOIN_MAX and REJOIN or pause
    if not made_way then
      local ok, why, what = runtime:sleep(math.min(pause, (deadline - runtime:now()) / 2))
      if not ok then
        return nil, why, what -- also LOST, if the caller has lost another lock that it holds
      elseif runtime:now() >= deadline then
        return nil, nil, "UNCONFIRMED"
      end
      pause = math.min(2 * pause, REJOIN_MAX)
    end
  end
end

local function stand_on_each(client, ...)
  return retry.on_each(client, stand, client, ...)
end

local function take(client, seats, deadline, stay, answered)
  local runtime, place, message, code = client.runtime, nil, nil, nil
  if seats.key then
    place, message, code = overflow.stand(stand_on_each, client, seats, deadline, answered, stay)
  else
    place, message, code = stand_on_each(client, seats, deadline, answered, stay, {})
  end
  if place == false then
    return false, message, code
  elseif code == "TIMEOUT" and runtime:now() >= answered and not runtime:current():interrupted() then
    return nil, ("TIMEOUT: the server did not answer in time; %s %s was not acquired"):format(seats.what, seats.path),
      code
  elseif code == "UNCONFIRMED" then
    return false, ("BUSY: could not confirm before the timeout that %s %s was acquired"):format(seats.what, seats.path),
      "BUSY"
  elseif not place then
    return nil, message, code
  end
  return place.hand_out and place:hand_out(seats) or Held.new(client, place.node, seats, seats.held_options)
end

--- The result is BUSY only if the server has shown a rival, which a place notes in `was_blocked`, or that the place
--- was lost. Until then requests have until `answered`, and silence is TIMEOUT. Neither leaves a node behind.
---@param seats table  of line.lua, office.lua or permits.lua; its `held_options` are for held.lua, unless
---  its places hand something out by themselves
---@param stay boolean  wait until `deadline`, or only look
---@param answered number|nil  until when the server has to answer; default: by the client's timeout
---@return zklua.Held|false|nil held, string|nil message, string|nil code  false: BUSY
function seat.take(client, seats, deadline, stay, answered)
  local start = client.runtime:now()
  answered = answered or stay and client:answered(deadline) or deadline
  local contest = client.runtime.on_contend and client.runtime.on_contend(seats.what, client, seats, stay)
  local held, message, code = take(client, seats, deadline, stay, answered)
  local earlier = client.runtime.earlier_holds
  if earlier and held then
    earlier:add(held, seats)
  elseif earlier and held == false then
    message = message .. earlier:explain(client, seats)
  end
  if contest then -- see nginx/step_down.lua and cli/console/own_holds.lua
    contest.held = held or false
    if held then
      held._contest = contest -- keeps it from being collected
    end
  end
  local task = held == false and client.runtime:waiter("acquire")
  if task and task:cut_short() then -- the TIMEOUT of an enclosing scope is not the end of this wait
    held, message, code = nil, task:cut_short()
  end
  times.waited(client, seats, start, held)
  return held, message, code
end

return seat
