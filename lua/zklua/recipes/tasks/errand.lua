--- One task at one worker, from the moment when its lock is ours until it is done, aside, or let go.
---
--- A try is noted before it begins, since the worker may die of it; the task itself goes in the transaction
--- that notes how it has ended. Each of these writes checks our lock and happens once, whatever replies are
--- lost; they are out of reach of cancellation, and end with the session. If that ends in just this moment
--- the task is done again, by another.
---
--- A task that is deleted and created again under the same name is another task. ZooKeeper cannot make a delete depend
--- on a node's czxid, so that is read before each attempt to delete the task.
---
--- The status of a restricted task has the task's ACL. Each write replaces it, since another client could have put an
--- open node in its place.
local acl_copy = require "zklua.client.acl.copy"
local bookkeeping = require "zklua.contender.held.final_writes"
local by_caller = require "zklua.base.by_caller"
local call_handler = require "zklua.recipes.tasks.handler"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local core = require "zklua.core"
local parents = require "zklua.contender.parents"
local retry = require "zklua.contender.retry"
local side_folders = require "zklua.recipes.side_folders"
local status = require "zklua.recipes.tasks.status"

local STEADY = 600 -- seconds of an attempt, after which the task's earlier deaths no longer count
local DEATHS_MAX, LASTING = 10, 6 * 3600 -- that takes LASTING after more deaths: the job may kill its worker late
local REFUSED = 1 -- seconds until a task that cannot start is released; a policy may choose this worker again

--- What the tasks of one call of `work` share.
---@class zklua.TaskWorker
---@field id string
---@field tries integer
---@field pause number
---@field timeout number|nil
---@field drain number|nil
---@field retention zklua.TaskRetention
---@field draining zklua.Flag
---@field abandoned zklua.Flag  the drain is over, and the worker no longer waits for the server
---@field balance zklua.Balance
---@field pinned table<string, true>  the tasks that may not move now
---@field slots zklua.TaskSlots
---@field marks zklua.TaskMarks

--- A task's attempts before the present one.
---@class zklua.TaskHistory
---@field tries integer
---@field deaths integer  those whose worker was killed, or lost its session or the lock; also forgiven ones
---@field is_forgiven boolean|nil  `tries` no longer includes the deaths
---@field is_last boolean  a failure of the present attempt makes a dead letter
---@field is_suspect boolean  the last of them was to be the last, and has ended in a death
---@field reason string
---@field worker string
---@field stat zklua.Stat  of the status, which the first attempt has created unless the task is restricted

-- What a handler is given.
local TaskInHand = {}
TaskInHand.__index = TaskInHand

local M = {}

-- What is noted ------------------------------------------------------------------------------------

--- Creates `Status` and `Failed`, or restricts them.
---@param client zklua.Client
---@param folders { status: zklua.SideFolder, failed: zklua.SideFolder }
---@return any ok, string|nil message, string|nil code
function M.prepare_folders(client, folders)
  client = parents.client_for(client, false)
  local ok, message, code = side_folders.prepare(client, folders.status, { deadline = client:never() })
  if not ok then
    return nil, message, code
  end
  return side_folders.prepare(client, folders.failed, { deadline = client:never() })
end

-- Reads all there is of it: true; false when the task has gone; nil, message, code.
local function read(self)
  local places, client = self._places, self._client
  local acl_reply = acl_copy.request_whole(client, places.task, { deadline = client:never() })
  local results, message, code = client:read_parts({ { "get", places.task }, { "get", places.status },
    { "get", places.failed } }, { deadline = client:never() })
  if not results then
    return nil, message, code
  end
  local task, noted = results[1], results[2].data
  self._there = { [places.status] = noted ~= nil, [places.failed] = results[3].code ~= "NONODE" }
  self._noted, self._status_stat = noted and status.read(noted), results[2].stat
  if task.code == "NONODE" then
    return false
  elseif not task.data then
    return nil, ("%s: cannot read %s"):format(task.code, places.task), task.code
  elseif not noted and results[2].code ~= "NONODE" then
    return nil, ("%s: cannot read %s"):format(results[2].code, places.status), results[2].code
  elseif noted and not self._noted then
    client.connection:log("warning", ("BADDATA: cannot parse %s; overwriting it"):format(places.status))
  end
  self._czxid, self._data = task.stat.czxid, task.data
  if self._noted and self._noted.of ~= core.format_zxid(self._czxid) then
    self._noted = nil -- of another with this name
  end
  self._original, message, code = acl_reply()
  return self._original and true, message, code
end

-- After these somebody has changed what we knew.
local CHANGED = { NONODE = true, NODEEXISTS = true, BADVERSION = true }

-- Returns the task's ACL; false if the task has gone. A restricted one is read for each write, which would otherwise
-- undo a `setAcl -R`.
---@param stat zklua.Stat|nil  of the task, if it was read just now
---@return zklua.OriginalAcl|false|nil original, string|nil message, string|nil code
local function original_acl(self, stat)
  local client, original, message, code = self._client, self._original, nil, nil
  local known = original and original.stat
  if not original or original.is_missing
    or known and (known.czxid ~= self._tried or stat and stat.aversion ~= known.aversion) then
    original, message, code = acl_copy.request_whole(client, self._places.task, { deadline = client:never() })()
  end
  self._original = original and (not original.acl or acl_copy.is_open(original.acl)) and original or nil
  local is_gone = original and (original.is_missing or original.stat and original.stat.czxid ~= self._tried)
  return not is_gone and original, message, code
end

-- One attempt of `note`. A result is created and then set, if the ACL allows that: see retention.lua.
---@param is_read_only boolean|nil
local function write(self, state, data, is_read_only)
  local places, client = self._places, self._client
  local limit = { deadline = client:never() }
  local transaction = self.held:transaction():without_stats()
  local is_over, original, stat = state == "done" or state == "failed", {}, nil
  local ok, message, code, index
  if is_over and not self.held._over then -- otherwise the commit fails at once, without a connection too
    stat, message, code = client:exists(places.task, limit)
    if not stat or stat.czxid ~= self._tried then
      return stat and false, message, code
    end
  end
  if not self.held._over then
    original, message, code = original_acl(self, stat)
    if not original then
      return original, message, code
    end
  end
  if stat then
    transaction:delete(places.task, { version = stat.version })
  else
    transaction:check(places.task)
  end
  if stat and state == "failed" then
    acl_copy.store(transaction, client, { path = places.failed, data = self._data, acl = original.acl,
      exists = self._there[places.failed] }, limit)
  end
  local acl = not acl_copy.is_open(original.acl) and original.acl or nil
  local is_set = acl and state == "done" and not is_read_only or not acl and self._there[places.status]
  if acl and self._there[places.status] then
    transaction:delete(places.status)
  end
  if acl or not is_set then
    transaction:create(places.status, is_set and "" or data, { acl = acl })
  end
  if is_set then
    transaction:set(places.status, data)
  end
  ok, message, code, index = acl_copy.commit(transaction,
    { repeatable = not is_over or by_caller, deadline = client:never(), fail_fast = false })
  if code == "NOAUTH" and acl and is_set then
    return write(self, state, data, true)
  elseif code == "NONODE" and index and index > 1 then -- the folders may have been deleted
    local made, why, what = M.prepare_folders(client, places.folders)
    if not made then
      return nil, why, what
    end
  end
  return ok and true, message, code
end

-- Notes how it stands; "done" and "failed" take the task away. true; false: it has gone already; nil,
-- message, code.
local function note(self, state, tries, reason, text, zeros)
  local places, client = self._places, self._client
  local data = status.write(state, tries, self._tried, self._worker.id, reason, text, zeros)
  while true do
    local ok, message, code = write(self, state, data)
    if ok then
      self._there[places.status] = true
      return true
    elseif not CHANGED[code] and not retry.PASSING[code] then
      return ok, message, code
    end
    ok, message, code = retry.pause(client)
    if ok then
      ok, message, code = read(self)
    end
    if not ok or self._czxid ~= self._tried then
      return ok and false, message, code
    end
  end
end

-- Records the running attempt. Unless it is final, the death of the worker leads to another: see slots.lua.
local function note_running(self, reason)
  local past = self._past
  return note(self, "running", past.tries + 1, reason, self.progress,
    (self._is_final or past.tries + past.deaths == 0) and 0 or past.deaths + 1)
end

-- Runs beside an attempt that follows deaths. It is final only while it runs alone, and once it is steady, those
-- deaths no longer count.
---@param slot zklua.TaskSlot
local function reconsider(self, slot)
  local runtime, past = self._client.runtime, self._past
  if slot.company and slot.company:wait(slot.steady) then
    self._is_final = false
    note_running(self, past.reason)
  end
  local failures = math.max(0, past.tries - past.deaths)
  for _, seconds in ipairs({ slot.steady, LASTING }) do
    if runtime:sleep(math.max(0, slot.began + seconds - runtime:now())) and past.deaths > 0 then
      past.tries, past.deaths, self._is_final = failures, seconds < LASTING and past.deaths or 0, false
      past.is_forgiven = true
      note_running(self, past.reason)
    end
  end
end

-- Somebody has removed the task: what was noted on the way is of no use to anybody.
local function forget(self)
  local noted = self._noted
  if noted and (noted.state == "running" or noted.state == "waiting") then
    self.held:delete(self._places.status, { missing_ok = true, repeatable = true })
  end
end

-- Trying -------------------------------------------------------------------------------------------

local function shielded(self, fn, ...)
  return bookkeeping(self.held, self._worker.abandoned, fn, self, ...)
end

-- Notes an end, or a pause, whatever is cancelled. true: look at it again. false: it is over here. nil,
-- message, code.
local function conclude(self, state, tries, reason, ...)
  local ok, message, code = shielded(self, note, state, tries, reason, ...)
  if ok == nil and state == "done" then
    self._client.connection:log("warning", ("task %s has succeeded, but that could not be recorded, so it may run "
      .. "again: %s"):format(self.name, message))
  end
  if ok == nil then
    return nil, message, code
  elseif ok and state == "failed" then
    self._client.connection:log("error", ("task %s is a dead letter after attempt %d: %s; to run it again, call "
      .. "tasks:retry"):format(self.name, tries, reason))
  end
  return not ok -- where it has gone already, there may be something left of it
end

-- Runs an attempt and records its outcome; returns what `conclude` does.
---@param slot zklua.TaskSlot
local function run_attempt(self, handler, slot)
  local worker, runtime, past = self._worker, self._client.runtime, self._past
  self._is_final = slot.company ~= nil and not slot.company:is_set()
  local ok, message, code = shielded(self, note_running, past.reason)
  local result, why, is_excused
  if ok and not runtime:current():interrupted() then
    local beside = past.deaths > 0 and runtime:daemon(reconsider, self, slot)
    result, why, is_excused = call_handler(self._client, worker, self, handler, slot, function()
      note(self, "waiting", past.tries, past.reason, self.progress, past.deaths)
    end)
    if beside then
      beside:cancel()
    end
  end
  worker.slots:free(slot)
  if not ok then
    return ok == false or nil, message, code
  end
  worker.pinned[self.name] = true -- from here on, a move would only cut the pause after a failure
  if worker.drain and not result then
    runtime:sleep(0) -- the signal that has stopped the command may not have been read yet
  end
  -- The attempt does not count if it was interrupted, is excused, has not started, or has failed during a drain.
  if runtime:current():cut_short() or is_excused or not result and (not why or worker.draining:is_set()) then
    ok, message, code = conclude(self, "waiting", past.tries, past.reason, self.progress, past.deaths)
    if is_excused then
      worker.draining:wait(REFUSED)
    end
    return ok, message, code
  end
  worker.marks:count_attempt(self, not result)
  if result then
    worker.retention:add(self.name, result)
    return conclude(self, "done", past.tries + 1, "", result)
  elseif past.is_last then
    return conclude(self, "failed", past.tries + 1, why, self.progress)
  end
  -- A task that may be endless stays after a first failure that follows a long run, or it would never come back.
  local stays = worker.balance and past.tries <= past.deaths and runtime:now() >= slot.began + STEADY
  ok, message, code = conclude(self, "waiting", past.tries + 1, why, self.progress,
    past.is_forgiven and 0 or math.min(past.deaths, past.tries))
  if ok ~= false then
    return ok, message, code
  elseif worker.draining:wait(worker.pause) == false and not stays then
    worker.marks:pass_on(self, worker.draining)
  end
  return runtime:current():interrupted() ~= nil -- it may have been removed
end

-- Returns a slot for the attempt, or nil if the task is left to others.
---@param past zklua.TaskHistory
---@return zklua.TaskSlot|nil
local function take_slot(self, past)
  local worker, steady = self._worker, past.deaths > DEATHS_MAX and LASTING or STEADY
  if past.tries > 0 and past.tries + 1 >= worker.tries then
    worker.pinned[self.name] = worker.balance == "joins" or nil
    if worker.marks:declines(self, past, worker.draining) then
      return nil
    end
  end
  if past.is_suspect then
    self._client.connection:log("warning", ("task %s was running in %d crashes; this worker takes no new tasks until "
      .. "it has run that one alone"):format(self.name, past.deaths))
    return worker.slots:await_turn(steady, past.tries - worker.tries, past.stat.mzxid)
  end
  local slot = worker.slots:take(steady)
  if not slot then
    worker.draining:wait(REFUSED)
  end
  return slot
end

-- One try; returns what `conclude` does.
local function try(self, handler)
  local worker, noted = self._worker, self._noted or { tries = 0, zeros = 0, reason = "", text = "" }
  local has_died = noted.state == "running" and noted.tries > 0
  local deaths = math.max(noted.zeros, has_died and 1 or 0)
  self._tried, self.data, self.tries, self.progress = self._czxid, self._data, noted.tries + 1, noted.text
  if noted.tries >= worker.tries and noted.zeros == 0 then
    worker.slots.has_convicted = worker.slots.has_convicted or has_died
    return conclude(self, "failed", noted.tries, noted.state == "waiting" and noted.reason
      or "the last worker was killed, or lost its session or its lock", noted.text)
  end
  self._past = { tries = noted.tries, deaths = deaths, is_last = math.max(0, noted.tries - deaths) + 1 >= worker.tries,
    is_suspect = has_died and noted.tries >= worker.tries, reason = noted.reason, worker = noted.worker,
    stat = self._status_stat }
  local slot = take_slot(self, self._past)
  if not slot then
    return false
  end
  return run_attempt(self, handler, slot)
end

--- Makes at most one attempt at a task under `held`: true; or nil, message, code.
---@param worker zklua.TaskWorker
---@param task { name: string, kind: string }
---@param places { task: string, status: string, failed: string, folders: table }  paths, and the side folders
---@param handler function|string[]
function M.run(client, worker, task, places, handler, held)
  local self = setmetatable({ name = task.name, kind = task.kind, held = held, _client = client,
    _worker = worker, _places = places }, TaskInHand)
  local again, message, code = true, nil, nil
  while again and not held.lost:is_set() do
    again, message, code = shielded(self, read)
    if again == false then
      shielded(self, forget)
    elseif again and (worker.draining:is_set() or client.runtime:current():interrupted()) then
      again = false
    elseif again then
      again, message, code = try(self, handler)
      worker.pinned[task.name] = nil
    end
  end
  if code == "NOAUTH" then -- another worker may have the permission
    worker.marks:pass_on(self, worker.draining)
  end
  if again == nil and code ~= "LOST" then
    return nil, message, code
  end
  return true
end

--- Says how far it is: whoever looks at the task sees it, and so does who takes it over.
---@return true|nil, string|nil message, string|nil code
function TaskInHand:report(text)
  check.value(text, "string", "text")
  self.progress = text
  local ok, message, code = note_running(self, "")
  if ok == false then
    return nil, ("LOST: the task %s was removed"):format(self.name), "LOST"
  end
  return ok, message, code
end

function TaskInHand:__tostring()
  return ("task %s, attempt %d"):format(self.name, self.tries or 0)
end

colon(TaskInHand, "task")

return M
