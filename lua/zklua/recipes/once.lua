--- Something that many try to do at a time, and one does, once in a period.
---
--- All stand in line for one lock. Whoever has it looks at the runs that were noted, and runs unless
--- one has succeeded in this period. So the others wait while one runs, and see then that it is done;
--- or take over, when it has failed.
---
--- once/records.lua has the nodes. All times are the server's: that of a contender is the ctime of its first node in
--- the line, so that clocks of machines do not matter, nor how long it stood there. A run that is `running` although we
--- have the lock was killed, or cut off.
---
--- A caller waits for its backoff without the lock, and then joins the line again. So it blocks neither a forced run
--- nor, if it dies, the other callers.
---
--- A period ends after `every`, or earlier after a pause in the calls: see once/pauses.lua.
---
--- Guarantees: one runs at a time, as a lock has it; after one that has succeeded, none begins within the
--- period; of those that fail, no more than `tries`. `force` lifts the last two. Does not guarantee that a run which
--- has done its work is noted: if the session ends at that moment, another runs again.
--- A run that a lapse of the lease has stopped does not count as an attempt.
--- Errors: EXHAUSTED (`tries` have failed), BUSY (`wait` is over while another runs, or before the backoff; or see
--- once/waiters.lua), TIMEOUT (the run has exceeded `timeout`), LOST (the lock went while it ran, or before its success
--- was noted), and a call's.
--- Cancelled while waiting: nothing was done. While it runs: a run that has failed, whatever fn says, for
--- it may not have looked. When it has ended: done, and noted.
local attempt = require "zklua.recipes.attempt"
local bookkeeping = require "zklua.contender.held.final_writes"
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local containers = require "zklua.contender.parents.container_data"
local errors = require "zklua.base.errors"
local fresh_lease = require "zklua.contender.held.fresh_lease"
local graces = require "zklua.client.grace"
local outage = require "zklua.contender.held.outage_errors"
local paths = require "zklua.base.path"
local pauses = require "zklua.recipes.once.pauses"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"
local records = require "zklua.recipes.once.records"
local retry = require "zklua.contender.retry"
local running = require "zklua.contender.held.running"
local seat = require "zklua.contender.seat"
local waiters = require "zklua.recipes.once.waiters"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack
local OPTIONS = { every = "seconds", tries = "count", id = "string", container = "boolean", grace = "grace",
  backoff = "seconds", max_backoff = "seconds", timeout = "seconds", force = "boolean" }
local TRIES = 3
local BACKOFF_MAX = 3600 -- seconds, as in a queue
local LAST = 5 -- seconds to note how a run has ended, for who was cancelled
local PATIENCE = 0.5 -- seconds that a caller waits for a clean-up, which then continues in the background
local GONE = records.GONE

local Once = {}
Once.__index = Once

-- What is noted --------------------------------------------------------------

local function read_history(self, options)
  return records.read(self._client, self._path, options)
end

---@class zklua.once.Call  the state of one call of `run`
---@field first_place zklua.Stat|nil  of its first node in the wait queue
---@field waited_for string|nil  the path of the failed run whose backoff it has waited for
---@field delay number|nil  set by `look`: seconds to wait before it looks again
---@field runs zklua.OnceRun[]|nil  set by `look`
---@field arrival number|nil  set by `look`: when the call came, on the server's clock
---@field is_early boolean|nil  set by `look`: its run begins a new period early
---@field has_started boolean|nil

-- Records the runs of dead holders as failed.
---@param held zklua.Held
---@param runs zklua.OnceRun[]
local function close_runs(held, runs)
  for _, run in ipairs(runs) do
    if run.state == "running" then
      run.state = "failed"
      run.reason = GONE
      local stat = held:set(run.path, records.text("failed", run.id, GONE), { repeatable = by_caller })
      run.seconds = stat and stat.mtime / 1000 - run.start
    end
  end
end

-- Returns `tries` and `every`. A forced run is often typed without them, and must then keep those of the others.
---@param history zklua.once.History
---@return zklua.once.Settings
local function settings_of(self, history)
  local known = self._force and history.settings or { tries = TRIES, every = math.huge }
  return { tries = self._tries or known.tries, every = self._every or known.every }
end

-- Stores the settings for listings, and the time of the last call. Returns the server's time. The job does not depend
-- on this write, which an ACL may forbid.
---@param held zklua.Held
---@param settings zklua.once.Settings
---@param called number|nil
---@return number|nil now, boolean|nil is_forbidden
local function store_settings(self, held, settings, called)
  if self._force and not (self._tries or self._every) then
    return nil
  end
  local stat, _, code = held:set(self._runs, records.settings_text(settings, called), { repeatable = by_caller })
  return stat and stat.mtime / 1000, code == "NOAUTH"
end

-- Returns the seconds of the backoff that remain at the time `now`.
---@param period zklua.once.Period
---@param now number
---@return number
local function remaining_backoff(self, period, now)
  local failure = period.last_failure
  local doublings = math.min(math.max(#period.failures - 1, 0), 100)
  local delay = math.min(self._backoff * 2 ^ doublings, self._max_backoff or math.max(BACKOFF_MAX, self._backoff))
  return delay - math.max(now - failure.start - (failure.seconds or math.huge), 0)
end

---@param period zklua.once.Period
---@param latest zklua.OnceRun
---@return nil, string message, string code
local function exhausted(self, period, latest)
  local tries = #period.failures
  return nil, ("EXHAUSTED: %s has failed %d time%s in this period; the last attempt was by %s: %s"):format(self._path,
    tries, tries == 1 and "" or "s", readable.words(latest.id),
    readable.words((latest.reason or "?"):match("[^\n]*"))), "EXHAUSTED"
end

---@param period zklua.once.Period
---@return false, string message
local function already_run(self, period)
  return false, ("%s %s %s"):format(self._path, reasons.RAN, readable.words(period.success.id))
end

-- Returns true to run now; false and a message if the job is done; or nil, message, code.
---@param held zklua.Held
---@param call zklua.once.Call
---@param place zklua.Stat  of the caller's node in the wait queue
local function look(self, held, call, place)
  call.first_place = call.first_place or place
  local history, problem, code = read_history(self)
  if not history then
    return nil, problem, code
  end
  local runs, joined = history.runs, records.arrival(history, place)
  close_runs(held, runs)
  local settings = settings_of(self, history)
  local credible, warning = records.credible(history, settings.every, joined, place.czxid)
  if warning and not self._force then
    self._client.connection:log("warning", ("once %s: %s"):format(self._path, warning))
  end
  call.runs, call.arrival = runs, records.arrival(history, call.first_place)
  local period, called = records.period(credible, settings, joined, call.arrival), history.called
  call.is_early = not self._force and pauses.ends_period(credible, period, settings.every, called, call.arrival)
  if not (self._force or call.is_early) then -- the pause must stay visible until a run has recorded the new period
    called = pauses.time_to_store(credible, period, settings.every, called, call.arrival, joined)
  end
  for _, run in ipairs(records.obsolete(runs, period, settings.tries)) do
    held:delete(run.path, { missing_ok = true, repeatable = by_caller })
  end
  if period.is_done and not (self._force or call.is_early) then
    if called ~= history.called then
      store_settings(self, held, history.settings or settings, called)
    end
    return already_run(self, period)
  elseif not runs[1] then
    local ok, why, status = self._client:ensure(self._runs)
    if not ok then
      return nil, why, status
    end
  end
  local now, is_forbidden = store_settings(self, held, settings, called)
  if call.is_early and is_forbidden then -- there may have been no pause, since this caller's calls leave no record
    call.is_early = false
    self._client.connection:log("warning", ("once %s: this call may be too early for the next period, which only "
      .. "callers that may write to %s can begin early; grant that permission"):format(self._path, self._runs))
  elseif call.is_early then
    period.is_done, period.is_exhausted, period.failures = false, false, {}
  end
  local failure = period.last_failure
  if self._force then
    return true
  elseif period.is_done then
    return already_run(self, period)
  elseif period.is_exhausted then
    return exhausted(self, period, credible[#credible])
  elseif self._backoff and failure and failure.path ~= call.waited_for then -- one wait, even if a clock is set back
    local delay = remaining_backoff(self, period, now or joined)
    if delay > 0 then
      call.delay, call.waited_for = delay, failure.path
      return nil, ("BUSY: %s has failed, and its next attempt is due in %.1f s"):format(self._path, delay), "BUSY"
    end
  end
  return true
end

-- Running --------------------------------------------------------------------

-- Notes how it has ended, for as long as the lock is ours.
local function note(self, held, record, state, reason)
  local done, message, code
  repeat
    done, message, code = held:set(record, records.text(state, self._id, reason), { repeatable = true })
    local again = not done and (retry.PASSING[code] or code == "TIMEOUT" or code == "NOTCONNECTED")
    if again then
      again = retry.pause(self._client)
    end
  until not again
  return done, message, code
end

-- The same where its task was cancelled. After a lapse, the caller learns whether the session has survived.
local function note_at_last(self, held, ...)
  return bookkeeping(held, held.lost:is_set() and held._node.session.timeout or LAST, note, self, held, ...)
end

-- Deletes the record of a run that never began, which would count as a failed attempt. `look` has closed all others.
---@param held zklua.Held
local function withdraw(self, held)
  local client = self._client
  local limit = { deadline = client:never(), fail_fast = false }
  local history = client:sync(self._runs, limit) and read_history(self, limit)
  local last = history and history.runs[#history.runs]
  if last and last.state == "running" and last.id == self._id then
    held:delete(last.path, { repeatable = true, deadline = limit.deadline, fail_fast = false })
  end
end

-- Appends the new run at `path` to the runs, and stores their starts. The job does not depend on this write, which an
-- ACL may forbid. Returns nil, message and code if the caller was interrupted.
---@param held zklua.Held
---@param call zklua.once.Call
---@param path string
---@return true|nil, string|nil message, string|nil code
local function store_starts(self, held, call, path)
  local stat = self._client:exists(path) -- the stat from the create can have this host's time
  if stat then
    local runs, start = call.runs, stat.ctime / 1000
    runs[#runs + 1] = { path = path, id = self._id, state = "running", start = start,
      waited = pauses.significant(start - call.arrival, self._every or math.huge) }
    held:set(records.starts_path(self._path), records.starts_text(runs), { create = true, repeatable = true })
  end
  local message, code = self._client.runtime:current():interrupted()
  return not code or nil, message, code
end

-- Records a new run, and returns its path.
local function begin(self, held, call)
  containers.kept(self._client, self._path)
  local prefix = records.prefix(self._runs, self._force and "forced" or call.is_early and "early" or nil)
  local path, message, code
  repeat
    path, message, code = held:create(prefix, records.text("running", self._id),
      { sequential = true, repeatable = true })
    local again = code == "NODEEXISTS"
    if again then
      again, message, code = retry.pass_number(self._client, self._runs)
    end
  until not again
  local is_recorded = path
  if path then
    is_recorded, message, code = store_starts(self, held, call, path)
  end
  if not is_recorded and (path or errors.is_outcome_unknown(code)) and not held._over then
    bookkeeping(held, PATIENCE, withdraw, self, held)
  end
  return is_recorded and path, message, code
end

-- With the lock: as `run`, but for who has raised.
local function run_if_due(self, held, call, fn)
  local stat, message, code = self._client:exists(held._node.path)
  if not stat then
    return nil, message, stat == false and "LOST" or code
  end
  local due, why, reason = look(self, held, call, stat)
  if not due then
    return due, why, reason
  end
  local record
  record, why, reason = begin(self, held, call)
  if not record then
    return nil, why, reason
  end
  call.has_started = true
  local results, failure = attempt(held, fn, self._timeout, nil, function()
    note(self, held, record, "failed", reasons.LAPSED) -- the one reason that stored runs have for an uncounted attempt
  end)
  local task = self._client.runtime:current()
  why, reason = task:cut_short()
  if failure or reason then
    local lapse = outage.is_lapse(why) or task:interrupted() == reasons.HOST_EXIT
      or failure and outage.lapse_behind(held, failure, held._since)
    note_at_last(self, held, record, "failed", lapse and reasons.LAPSED or failure or why)
    if not results[1] then
      error(results[2], 0)
    elseif failure then
      return unpack(results, 2, results.n)
    end
    return nil, why, reason
  end
  local noted
  noted, why, reason = note(self, held, record, "ok")
  if not noted and task:interrupted() then
    noted, why, reason = note_at_last(self, held, record, "ok")
  end
  if not noted then
    return nil, why, reason
  end
  return true, unpack(results, 2, results.n)
end

--- Runs fn(held) if nobody has done so in this period: true and what it returned. False and who has.
--- nil, message, code: it has failed, or it is not known whether it is due. `options` limit the wait for
--- others.
function Once:run(options, fn)
  if fn == nil then
    options, fn = nil, options
  end
  check.value(fn, "function", "the last argument, fn,")
  local grace, wait = graces.split(options)
  grace = graces.of_function(self._client, grace, self._grace)
  local deadline, start_by = self._client:deadline(wait), fresh_lease.deadline(self._client, wait)
  local runtime, call = self._client.runtime, {}
  local has_limit = type(wait) == "number" or wait and (wait.wait or wait.timeout or wait.deadline)
  local lock = (has_limit or self._force) and self._lock or self._limited_lock
  while true do
    local held, message, code = lock:acquire({ deadline = deadline })
    if not held then
      return nil, message, code
    end
    call.delay = nil
    local results = running.run(held, grace, function()
      return run_if_due(self, held, call, fn)
    end, start_by)
    if call.delay and runtime:now() + call.delay <= deadline then
      local ok, why, reason = runtime:sleep(call.delay)
      if not ok then
        return nil, why, reason
      end
    elseif call.has_started or results[4] ~= "LOST" or not held._node.session.alive then
      return unpack(results, 2, results.n)
    else -- The lock was lost before the job began, so it is a waiter again.
      runtime:sleep(math.min(seat.REJOIN, (deadline - runtime:now()) / 2))
    end
  end
end

--- As `runs`, for listings.
---@param options zklua.CallOptions|nil
---@return zklua.once.History|nil history, string|nil message, string|nil code
function Once:_history(options)
  local call = self._client:limits(options)
  local history, message, code = read_history(self, call)
  local line
  if history then
    line, message, code = self._lock:contenders({ deadline = call.deadline })
  end
  if not (history and line) then
    return nil, message, code
  end
  local abandoned = {}
  for _, run in ipairs(history.runs) do
    abandoned[run.path] = run.state == "running" and not (line[1] and line[1].id == run.id) or nil
  end
  if next(abandoned) then -- or it has ended between the two reads
    history, message, code = read_history(self, call)
  end
  for _, run in ipairs(history and history.runs or {}) do
    if run.state == "running" and abandoned[run.path] then
      run.state, run.reason = "failed", GONE
    end
  end
  return history, message, code
end

--- Returns the recorded runs, the oldest first.
function Once:runs(options)
  local history, message, code = self:_history(options)
  if not history then
    return nil, message, code
  end
  return records.listing(history)
end

function Once:__tostring()
  return ("once %s"):format(self._path)
end

colon(Once, "once")

local M = {}

---@param options table
local function check_options(options)
  for _, name in ipairs({ "backoff", "timeout" }) do
    if options[name] and options[name] <= 0 then
      wrong(name .. " must be greater than 0")
    end
  end
  if options.tries == 0 then
    wrong("tries must be at least 1")
  elseif options.max_backoff and not options.backoff then
    wrong("max_backoff requires backoff")
  elseif options.max_backoff and options.max_backoff < options.backoff then
    wrong(("max_backoff must be at least backoff (%g), not %g"):format(options.backoff, options.max_backoff))
  end
end

--- With `fn`, runs it as `run` does.
function M.new(client, path, options, fn)
  if type(options) == "function" and fn == nil then
    options, fn = nil, options
  end
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  check_options(options)
  if options.tries and options.tries > records.TRIES_MAX then
    client.connection:log("warning", ("once %s: tries = %.0f sets no limit, because at most %d failed attempts are "
      .. "counted"):format(path, options.tries, records.TRIES_MAX))
  end
  local id = options.id or client.id
  local function new_lock()
    return client:lock(paths.child(path, "lock"), { id = id, container = options.container })
  end
  local self = setmetatable({
    _client = client, _path = path, _runs = paths.child(path, "runs"), _id = id,
    _every = options.every, _tries = options.tries, _force = options.force, _timeout = options.timeout,
    _backoff = options.backoff, _max_backoff = options.max_backoff,
    _grace = graces.checked(client, options.grace),
    _lock = new_lock(), _limited_lock = waiters.limit(client, new_lock(), path, options.every),
  }, Once)
  if fn ~= nil then
    return self:run(fn)
  end
  return self
end

return M
