--- A lock: one holder at a time, in order of arrival.
---
--- Guarantees: as the server sees it there is one holder; the next is whoever came first; a holder
--- whose session ends is followed by the next; a hand-off wakes one waiter and costs three
--- requests, whatever the number of waiters.
--- Does not guarantee: that a holder that stood still (a long computation, a paused machine)
--- notices in time that it has lost the lock. Guarded writes and `token` are for that.
---
--- Errors: BUSY (`wait` is over, or `try` found a holder), FOREIGN (see line.lua), NOAUTH.
--- Connection loss: waiting and holding go on; the place is found again if a reply was lost.
--- Cancellation and timeout while waiting: the place is given up, in the background if need be.
--- Loss: who waits when the session ends goes on with a new place on the next one; SESSIONEXPIRED
--- where none follows. A waiter whose node is deleted takes a new place too.
--- While holding it is LOST; the lock is not taken again by itself.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local graces = require "zklua.client.grace"
local Line = require "zklua.contender.line"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local plain_hold = require "zklua.contender.held.acquire_grace"
local reentry = require "zklua.contender.held.reentry"
local retry = require "zklua.contender.retry"
local running = require "zklua.contender.held.running"
local seat = require "zklua.contender.seat"
local wrong = require "zklua.base.wrong"

local OPTIONS = { id = "string", dialect = "string|table", sees = "table", reentrant = "boolean",
  container = "boolean", grace = "grace" }

local Lock = {}
Lock.__index = Lock

local M = {}

---@param options zklua.LockOptions|nil
---@param kind "read"|"write"|nil  of a rwlock
function M.of_kind(client, path, options, kind)
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  client = parents.client_for(client, options.container, options.dialect)
  return setmetatable({
    _client = client,
    _line = Line.new(client, path, { what = kind and "rwlock" or "lock", id = options.id,
      dialect = options.dialect, sees = options.sees, kind = kind }),
    _reentrant = options.reentrant,
    _grace = graces.checked(client, options.grace),
  }, Lock)
end

--- `c:lock`.
---@param client zklua.Client
---@param path string
---@param options zklua.LockOptions|nil
function M.new(client, path, options)
  return M.of_kind(client, path, options)
end

-- What the running task holds on a session, by path; what is over stays for the collector.
local function holdings(task, session)
  task.holdings = task.holdings or setmetatable({}, { __mode = "k" })
  task.holdings[session] = task.holdings[session] or setmetatable({}, { __mode = "v" })
  return task.holdings[session]
end

-- A task that takes what it holds would wait for itself. Who writes may read.
local function take_again(lock, held)
  held._node.session:check_process() -- no request follows, and a forked child would share its parent's hold
  local path, has, wanted = lock._line.path, held._of.kind, lock._line.kind
  if has == "read" and wanted == "write" then
    wrong(("this task holds the read lock on %s: release it before acquiring the write lock, which would "
      .. "otherwise deadlock"):format(path))
  elseif not lock._reentrant and not (has == "write" and wanted == "read") then
    wrong(("this task already holds lock %s; use reentrant = true to acquire it again"):format(path))
  end
  return reentry.enter(held)
end

local function take(lock, deadline, stay, answered)
  local task, key = lock._client.runtime:waiter("acquire").root, lock._line.full
  local held = task.holdings and holdings(task, lock._client.connection.session)[key]
    or lock._reentrant and task.main_chunk and holdings(task.main_chunk, lock._client.connection.session)[key]
  if held and not held:_is_leaving() then
    return take_again(lock, held)
  end
  local message, code
  held, message, code = seat.take(lock._client, lock._line, deadline, stay, answered)
  if not held then
    return held, message, code
  end
  lock._held = held
  holdings(task, held._node.session)[key] = held
  if task.main_chunk then -- in the console: later lines can re-enter the lock, and otherwise contend for it
    holdings(task.main_chunk, held._node.session)[key] = held
  end
  return held
end

--- Waits at most `wait` seconds for the lock. BUSY: not in time, and who has it since when.
---@param options { wait: number|nil }|nil
---@return zklua.Held|nil held, string|nil message, string|nil code
function Lock:_acquire(options)
  local held, message, code = take(self, self._client:deadline(options), true)
  if held then
    return held
  end
  return nil, message, code
end

--- For a multilock, whose parts share their limits; see `seat.take`.
function Lock:_take(deadline, stay, answered)
  return take(self, deadline, stay, answered)
end

--- Takes the lock if nobody stands before us; `false, message, "BUSY"` else.
---@return zklua.Held|false|nil held, string|nil message, string|nil code
function Lock:_try(options)
  local call, message, code = retry.begin(self._client, "try", self._line.path, options)
  if not call then
    return nil, message, code
  end
  return take(self, call.deadline, false)
end

--- Waits for the lock, runs `fn(held)`, releases: true and what `fn` returned. See held/running.lua.
---@param options { wait: number|nil }|nil
---@param fn fun(held: zklua.Held): ...
Lock.with = running.with
Lock.acquire, Lock.try = plain_hold(Lock._acquire), plain_hold(Lock._try)

--- What this object knows without asking.
function Lock:__tostring()
  local held = self._held
  return held and not held._over and tostring(held)
    or ("%s %s, not held by this object"):format(self._line.what, self._line.path)
end

--- The holder, then those who wait, in order.
---@return zklua.Contender[]|nil, string|nil message, string|nil code
function Lock:contenders(options)
  return self._line:contenders(self._client:deadline(options))
end

--- Asks whoever holds it to give it up; `held.asked` tells him. He need not.
---@return true|nil, string|nil message, string|nil code
function Lock:revoke(options)
  return self._line:revoke(self._client:deadline(options))
end

colon(Lock, "lock")

-- Where others have it. What is held may outlive this object, and be held twice by it.
setmetatable(Lock, { __index = {
  release = function()
    wrong("call release on the object that acquire returned: local held = assert(lock:acquire()); held:release()")
  end,
} })

return M
