--- Watches the node of a hold, for its deletion and for requests to release it.
local flags = require "zklua.task.flag"
local retry = require "zklua.contender.retry"
local revocation = require "zklua.contender.revocation"

local SHORT = 0.01 -- seconds; a hold that is released sooner is not worth a watch

local M = {}

-- Reads the hold's nodes, and sets watches on them. Returns true if the caller has to wait for those now.
---@param held zklua.Held
---@param read zklua.GetOptions
---@return boolean|nil, any message, string|nil code
local function watch(held, read)
  local node = held._node
  for _, path in ipairs(held:_paths()) do
    local data, stat, code = held._client:get(path, read)
    if not data and code ~= "NONODE" then
      return nil, stat, code
    elseif node == held._node then -- `_move` may have replaced it
      held:_verify(path, data and stat)
    end
    if held._over or node ~= held._node then
      return false
    elseif data and revocation.is_asked(data) then
      held.asked:set()
    end
  end
  return true
end

-- Waits before a failed read is repeated. With fail_fast, no request waits out an outage: it would delay `close`.
-- After CLOSED, the node is unchecked, and the hold is about to end with its session.
---@param held zklua.Held
---@param wake zklua.Event
---@param code string
---@return boolean|nil  nil if the task is cancelled
local function pause(held, wake, code)
  if retry.PASSING[code] or code == "NOTCONNECTED" and held._node.session.connected then
    return (retry.pause(held._client))
  end
  local stop = held._client.connection:observe(function()
    wake:set()
  end)
  local is_woken = wake:wait()
  stop()
  return is_woken
end

-- Watches until the hold ends, and reads the nodes again after each event.
---@param held zklua.Held
---@return nil, string|nil message, string|nil code
local function follow(held)
  local client, wake = held._client, held._client.runtime:event()
  local read = { watch = wake, deadline = client:never() }
  held._wake = wake
  while not held._over do
    local watching, message, code = watch(held, read)
    local is_passing, first_read = retry.PASSING[code] or code == "NOTCONNECTED" or code == "CLOSED", held._first_read
    if first_read and code == "NOTCONNECTED" and not first_read:is_set() then
      held._first_read = flags.new(client.runtime) -- the present waiters fail, and later ones wait again
      first_read:set(message)
    elseif first_read and not is_passing then
      first_read:set()
    end
    if watching then
      wake:wait()
    end
    if rawget(held, "_is_unsure") then -- a queue item that is being deleted; that reply comes with the event
      client.runtime:sleep(0)
    end
    for _, path in ipairs(held._node.reusable and held:_paths() or {}) do
      client:unwatch(path, "data", wake) -- it has not fired, or it is on a successor's node
    end
    if code and not held._over and not (is_passing and pause(held, wake, code)) then
      return nil, message, code -- `on_end` reports the end of the session
    end
  end
end

---@class zklua.YoungHolds  those of a session that will get their watch after the same delay
---@field holds zklua.Held[]
---@field arrived zklua.SchedulerEvent
---@field at number|nil  when the last one came, if the program may block

-- Drops the holds at the end that are over. Keeping them costs the garbage collector more.
---@param holds zklua.Held[]
local function trim(holds)
  while holds[1] and holds[#holds]._over do
    holds[#holds] = nil
  end
end

-- Starts the watches of a session's new holds. One coroutine serves them all, since most are released within SHORT.
---@param session zklua.Session
---@param young zklua.YoungHolds
---@param delay number
local function look_after(session, young, delay)
  local runtime = session.runtime
  session:on_end(function()
    young.arrived:set()
  end)
  while session.alive do
    young.arrived:wait()
    local holds = young.holds
    trim(holds)
    if holds[1] then
      young.holds = {}
      if not (young.at and runtime:now() >= young.at + delay) then
        runtime.scheduler.sleep(delay)
      end
      for _, held in ipairs(holds) do
        if not held._over then
          runtime:updater(follow, held)
        end
      end
    end
  end
end

--- Sets the watch after a delay.
---@param held zklua.Held
---@param delay number|nil  in place of SHORT
function M.follow_soon(held, delay)
  local runtime, session = held._client.runtime, held._node.session
  session.young, delay = session.young or {}, delay or SHORT
  local young = session.young[delay]
  if not young then
    young = { holds = {}, arrived = runtime.scheduler.event() }
    session.young[delay] = young
    runtime.scheduler.daemon(look_after, session, young, delay)
  end
  local holds = young.holds
  trim(holds)
  holds[#holds + 1] = held
  young.at = runtime.kept and runtime:now() -- after a blocking call, the watch must be part of the catch-up
  young.arrived:set()
end

--- Sets the watch at once, for a node that may have been deleted already. The flag `held._first_read` is set when
--- that is known.
---@param held zklua.Held
function M.follow_now(held)
  local runtime = held._client.runtime
  held._first_read = flags.new(runtime)
  runtime:updater(function()
    follow(held)
    held._first_read:set()
  end)
end

--- Waits for the first read of `follow_now`, if that is in progress.
---@param held zklua.Held
---@param deadline number|nil  default: until the session ends
---@return true|nil is_held, string|nil message, string|nil code
function M.await_first_read(held, deadline)
  if not held._first_read or held._first_read:is_set() then
    return true
  end
  local client, connection, session = held._client, held._client.connection, held._node.session
  deadline = deadline and client:answered(deadline)
  if connection.fail_fast and not connection.closed then
    -- After a blocking call, `session.connected` is stale, and only the program's own call reconnects without a pause.
    local _, message, code = connection:settle("get", held._node.path, deadline or client:never())
    if not (code or session.connected) then
      message, code = select(2, connection:failed("NOTCONNECTED", nil, "get", held._node.path))
    end
    if code and session.alive and not held._over then
      return nil, message, code
    end
  end
  local first_read = held._first_read --[[@as zklua.Flag]]
  local ok, message, code = first_read:wait(deadline and deadline - client.runtime:now())
  if held._over then
    return held:_gone()
  elseif ok and first_read ~= held._first_read then
    return nil, first_read.reason, "NOTCONNECTED"
  elseif ok == false then
    return nil, ("TIMEOUT: the server did not confirm within the time limit that %s is still held; check the "
      .. "connection, or allow more time"):format(held:_name()), "TIMEOUT"
  end
  return ok, message, code
end

return M
