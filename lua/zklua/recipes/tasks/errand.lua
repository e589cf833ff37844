--- One task at one worker, from the moment when its lock is ours until it is done, aside, or let go.
---
--- A try is noted before it begins, since the worker may die of it; the task itself goes in the transaction
--- that notes how it has ended. Each of these writes checks our lock and happens once, whatever replies are
--- lost; they are out of reach of cancellation, and end with the session. If that ends in just this moment
--- the task is done again, by another.
local bookkeeping = require "zklua.contender.held.final_writes"
local call_handler = require "zklua.recipes.tasks.handler"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local records = require "zklua.recipes.tasks.records"

local note, read = records.note, records.read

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
---@field on_start_failure fun(code: string)|nil  for `zklua task work`: its command cannot start, which is no attempt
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
      .. "tasks:retry or run `zklua task retry`"):format(self.name, tries, reason))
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
  if code == "NOAUTH" then
    worker.marks:deny(self, message, worker.draining)
  elseif again == nil and code ~= "LOST" then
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
