--- With `max_block`, lets the sessions catch up after a blocking call, before any task continues.
---
--- Heartbeats, a reconnection and the delivery of watch events each take several turns of the loop. A program that
--- goes from one blocking call to the next would not give them those. So every call of the library, and the start and
--- end of a task, reports progress to the keepalive threads. After a block, that starts a catch-up, and the tasks stay
--- in their next wait until it is over. Requests do not wait for it, but it outlasts those that wait in after_idle.lua.
local deadlines = require "zklua.task.deadline"
local handlers = require "zklua.base.handlers"

local RECONNECTION_SHARE = 1 / 3 -- of the session timeout
--- Events and gaps come with the first reply, and the reads that they cause are sent before the third request.
local ROUNDS = 3

---@class zklua.KeptSession
---@field session zklua.Session
---@field gap number  seconds without a turn of the loop that count as a block
---@field rounds integer  syncs that are still to be sent; one that gets no reply is sent again
---@field deadline number  of the last of them
---@field is_behind boolean  a sync is in flight

---@class zklua.CatchUp
---@field _kept table  of zklua.KeptSession; see base/handlers.lua
---@field _waiting table  of the tasks that wait, in their order
---@field _behind integer  sessions
local CatchUp = {}
CatchUp.__index = CatchUp

local M = {}

---@return zklua.CatchUp
function M.new()
  return setmetatable({ _kept = handlers.new(), _waiting = handlers.new(), _behind = 0 }, CatchUp)
end

--- Adds a session that has a keepalive thread.
---@param session zklua.Session
---@param gap number
---@return fun() remove
function CatchUp:add(session, gap)
  return self._kept:add({ session = session, gap = gap, rounds = 0, deadline = 0, is_behind = false })
end

---@param self zklua.CatchUp
---@return table|nil
local function first_waiting(self)
  return (self._waiting:each()())
end

---@param self zklua.CatchUp
local function wake_first(self)
  local first = self._behind == 0 and first_waiting(self)
  if first then
    first.wake:set()
  end
end

---@param self zklua.CatchUp
---@param kept zklua.KeptSession
local function finish(self, kept)
  kept.rounds, kept.is_behind, self._behind = 0, false, self._behind - 1
  wake_first(self)
end

-- Sends the next sync, or ends the catch-up.
---@param self zklua.CatchUp
---@param kept zklua.KeptSession
local function advance(self, kept)
  local session = kept.session
  local xid = kept.rounds > 0 and session.runtime:now() < kept.deadline and session.core:sync("/", kept.deadline, false)
  if not xid then
    finish(self, kept)
    return
  end
  kept.rounds = kept.rounds - 1
  session:on_reply(xid, function(code)
    if code == "CONNECTIONLOSS" or code == "TIMEOUT" or code == "NOTCONNECTED" or session.connection.settling then
      kept.rounds = math.min(kept.rounds + 1, ROUNDS)
    end
    advance(self, kept)
  end)
end

-- Starts or extends the catch-up. It may take long if the client must reconnect, but not in an outage: once every
-- server has been tried, a long wait would only slow the program down.
---@param self zklua.CatchUp
---@param kept zklua.KeptSession
---@param absence "blocked"|"tried"|"taken"  whether the thread has looked for a server, and has had the session
local function begin(self, kept, absence)
  local session = kept.session
  local reconnects = absence == "taken" or absence == "tried" and session.driver.tries <= #session.servers.entries
  local seconds = reconnects and session.timeout * RECONNECTION_SHARE or kept.gap
  kept.rounds, kept.deadline = ROUNDS, math.max(kept.deadline, session.runtime:now() + seconds)
  if not kept.is_behind then
    kept.is_behind, self._behind = true, self._behind + 1
    advance(self, kept)
  end
end

--- Reports that no call blocks now, and starts the catch-up if one has. It does not wait.
function CatchUp:progress()
  for kept in self._kept:each() do
    ---@cast kept zklua.KeptSession
    if not kept.session:forked() then
      local absence = kept.session.core:progress()
      if absence then
        begin(self, kept, absence)
      end
    elseif kept.is_behind then -- the parent process gets the reply
      finish(self, kept)
    end
  end
end

--- As `progress`, and suspends the task until the sessions have caught up, `deadline` has come or its waits must end.
--- Tasks continue in the order in which they came, so handlers keep the order of their events. The library's own tasks
--- are not suspended, since they update the caches.
---@param task zklua.Task
---@param deadline number|nil
---@param is_new boolean|nil  it has not begun; it then also waits for those that were suspended before
---@return boolean was_suspended  then it may have used up a wake-up
function CatchUp:hold(task, deadline, is_new)
  self:progress()
  local is_free = self._behind == 0 and (not is_new or self._waiting:empty())
  local is_internal = task.root.background and not task.root.is_hosts
  if is_free or is_internal or (deadline and deadline <= task.runtime:now()) then
    return false
  end
  local place = { wake = task.wake }
  local leave = self._waiting:add(place)
  while (self._behind > 0 or first_waiting(self) ~= place) and not select(2, task:interrupted(true))
    and not (deadline and deadline <= task.runtime:now()) do
    task.wake:wait(deadlines.earlier(deadline, task:limit_of_scopes()))
    self:progress()
  end
  leave()
  wake_first(self)
  return true
end

return M
