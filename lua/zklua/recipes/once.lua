--- Something that many try to do at a time, and one does, once in a period.
---
--- All stand in line for one lock. Whoever has it looks at the runs that were noted, and runs unless
--- one has succeeded in this period. So the others wait while one runs, and see then that it is done;
--- or take over, when it has failed.
---
--- A run is a node `PATH/runs/run-SEQ`, made before it begins and written when it ends. All times are
--- the server's: that of a contender is the ctime of its node in the line, so that clocks of machines do
--- not matter, nor how long it stood there. Its data is "STATE ID\nREASON"; the state is `running`, `ok`
--- or `failed`. One that is running although we have the lock was killed, or cut off.
---
--- Guarantees: one runs at a time, as a lock has it; after one that has succeeded, none begins within the
--- period; of those that fail, no more than `tries`. Does not guarantee that a run which has done its
--- work is noted: if the session ends at that moment, another runs again.
--- A run that a lapse of the lease has stopped does not count as an attempt.
--- Errors: EXHAUSTED (`tries` have failed), BUSY (`wait` is over while another runs), LOST (the lock went
--- while it ran, or before its success was noted), and a call's.
--- Cancelled while waiting: nothing was done. While it runs: a run that has failed, whatever fn says, for
--- it may not have looked. When it has ended: done, and noted.
local bookkeeping = require "zklua.contender.bookkeeping"
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local containers = require "zklua.contender.containers"
local errors = require "zklua.base.errors"
local graces = require "zklua.client.grace"
local outage = require "zklua.contender.outage"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"
local retry = require "zklua.contender.retry"
local running = require "zklua.contender.running"
local seat = require "zklua.contender.seat"
local stored = require "zklua.base.stored"
local wrong = require "zklua.base.wrong"

local unpack = table.unpack or unpack
local OPTIONS = { every = "seconds", tries = "count", id = "string", container = "boolean", grace = "grace" }
local TRIES = 3
local KEPT = 20 -- runs that are remembered, beside the last one that has succeeded
local LAST = 5 -- seconds to note how a run has ended, for who was cancelled
local PATIENCE = 0.5 -- seconds that a caller waits for a clean-up, which then continues in the background
local GONE = "killed, or cut off from the server" -- why one has failed that still runs, as it seems

local Once = {}
Once.__index = Once

-- What is noted --------------------------------------------------------------

local function parse(path, data, stat)
  local state, id, reason = stored.text(data):match("^(%l+)%f[%s%z] ?([^\r\n]*)\r?\n?(.*)$")
  return {
    path = path, state = state or "failed", id = id or "", reason = reason ~= "" and reason or nil,
    start = stat.ctime / 1000, seconds = state ~= "running" and (stat.mtime - stat.ctime) / 1000 or nil,
  }
end

-- All runs, the oldest first; or nil, message, code.
local function read_runs(self, options)
  local born = {}
  local runs, message, code = self._client:read_children(self._runs, nil, options, function(path, data, stat)
    local run = parse(path, data, stat)
    born[run] = stat.czxid
    return run
  end)
  table.sort(runs or {}, function(a, b) -- whatever numbers others have given theirs
    return born[a] < born[b]
  end)
  return runs, message, code
end

local function text_of(state, id, reason)
  return ("%s %s%s"):format(state, id, reason and "\n" .. reason or "")
end

-- Whether to run now: true; false and who has; or nil, message, code. `at` is when we came.
local function look(self, held, at)
  local runs, message, code = read_runs(self)
  if not runs then
    return nil, message, code
  end
  local tries, last, keep = 0, nil, #runs - KEPT + 1
  for _, run in ipairs(runs) do
    if run.state == "running" then
      run.state = "failed"
      run.reason = GONE
      held:set(run.path, text_of("failed", run.id, GONE), { repeatable = by_caller })
    end
    if run.state == "ok" then
      last, tries = run, 0
    elseif at - run.start < self._every and run.reason ~= reasons.LAPSED then
      tries = tries + 1
    end
  end
  for i = 1, keep do
    if runs[i] ~= last then
      held:delete(runs[i].path, { missing_ok = true, repeatable = by_caller })
    end
  end
  if last and at - last.start < self._every then
    return false, ("%s was already run by %s"):format(self._path, readable.words(last.id))
  elseif tries >= self._tries then
    local latest = runs[#runs]
    return nil, ("EXHAUSTED: %s has failed %d time%s in this period; the last attempt was by %s: %s"):format(self._path,
      tries, tries == 1 and "" or "s", readable.words(latest.id),
      readable.words((latest.reason or "?"):match("[^\n]*"))), "EXHAUSTED"
  end
  return true
end

-- Running --------------------------------------------------------------------

-- Notes how it has ended, for as long as the lock is ours.
local function note(self, held, record, state, reason)
  local done, message, code
  repeat
    done, message, code = held:set(record, text_of(state, self._id, reason), { repeatable = true })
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
  local runs = client:sync(self._runs, limit) and read_runs(self, limit)
  local last = runs and runs[#runs]
  if last and last.state == "running" and last.id == self._id then
    held:delete(last.path, { repeatable = true, deadline = limit.deadline, fail_fast = false })
  end
end

local function begin(self, held)
  local ok, message, code = self._client:ensure(self._runs)
  if not ok then
    return nil, message, code
  end
  containers.kept(self._client, self._path)
  local path
  repeat
    path, message, code = held:create(self._runs .. "/run-", text_of("running", self._id),
      { sequential = true, repeatable = true })
    local again = code == "NODEEXISTS"
    if again then
      again, message, code = retry.pass_number(self._client, self._runs)
    end
  until not again
  if errors.is_outcome_unknown(code) and not held._over then
    bookkeeping(held, PATIENCE, withdraw, self, held)
  end
  return path, message, code
end

local function pack(...)
  return { n = select("#", ...), ... }
end

-- With the lock: as `run`, but for who has raised.
local function attempt(self, held, fn)
  local stat, message, code = self._client:exists(held._node.path)
  if not stat then
    return nil, message, stat == false and "LOST" or code
  end
  local due, why, reason = look(self, held, stat.ctime / 1000)
  if not due then
    return due, why, reason
  end
  local record
  record, why, reason = begin(self, held)
  if not record then
    return nil, why, reason
  end
  local results = pack(pcall(fn, held))
  local failure = not results[1] and tostring(results[2])
    or results[2] == nil and results[3] ~= nil and tostring(results[3]) or nil
  local task = self._client.runtime:current()
  why, reason = task:cut_short()
  if failure or reason then
    local lapse = outage.is_lapse(why) or failure and outage.lapse_behind(held, failure, held._since)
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
  local deadline = self._client:deadline(wait)
  while true do
    local held, message, code = self._lock:acquire({ deadline = deadline })
    if not held then
      return nil, message, code
    end
    local started = false
    local results = running.run(held, grace, function()
      return attempt(self, held, function()
        started = true
        return fn(held)
      end)
    end)
    if started or results[4] ~= "LOST" or not held._node.session.alive then
      return unpack(results, 2, results.n)
    end
    -- The lock was lost before the job began, so it is a waiter again.
    local runtime = self._client.runtime
    runtime:sleep(math.min(seat.REJOIN, (deadline - runtime:now()) / 2))
  end
end

--- What was noted, the oldest first.
function Once:runs(options)
  local call = self._client:limits(options)
  local runs, message, code = read_runs(self, call)
  local line
  if runs then
    line, message, code = self._lock:contenders({ deadline = call.deadline })
  end
  if not line then
    return nil, message, code
  end
  for _, run in ipairs(runs) do
    if run.state == "running" and not (line[1] and line[1].id == run.id) then
      run.state, run.reason = "failed", GONE
    end
  end
  return runs
end

function Once:__tostring()
  return ("once %s"):format(self._path)
end

colon(Once, "once")

local M = {}

--- With `fn`, runs it as `run` does.
function M.new(client, path, options, fn)
  if type(options) == "function" and fn == nil then
    options, fn = nil, options
  end
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  if options.tries == 0 then
    wrong("tries must be at least 1")
  end
  local id = options.id or client.id
  local self = setmetatable({
    _client = client, _path = path, _runs = paths.child(path, "runs"), _id = id,
    _every = options.every or math.huge, _tries = options.tries or TRIES,
    _grace = graces.checked(client, options.grace),
    _lock = client:lock(paths.child(path, "lock"), { id = id, container = options.container }),
  }, Once)
  if fn ~= nil then
    return self:run(fn)
  end
  return self
end

return M
