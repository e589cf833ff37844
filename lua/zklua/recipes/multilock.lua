--- Several locks as one: all of them, or none.
---
--- Guarantees: they are taken in the order of their paths, whatever the list says, so two that want the
--- same never wait for each other. Who waits for a later one holds the earlier ones meanwhile. Does not
--- guarantee: as lock.lua; nor that somebody who takes the same locks one by one keeps to that order.
---
--- Errors, connection loss: as lock.lua. Cancellation, timeout: those that were taken are given back.
--- Loss: one that goes while another is waited for is taken again, with all others; afterwards all are
--- LOST with one of them, and released together. Costs what they cost one by one.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local graces = require "zklua.client.grace"
local plain_hold = require "zklua.contender.held.acquire_grace"
local retry = require "zklua.contender.retry"
local running = require "zklua.contender.held.running"
local together = require "zklua.contender.together"
local wrong = require "zklua.base.wrong"

local ANSWER_MIN = 0.5 -- seconds for a lock whose turn comes at the deadline, so that the result is BUSY or a hold

local Multilock = {}
Multilock.__index = Multilock

local M = {}

-- A lock of this client, from what the program gives.
local function lock_of(client, lock, i, used)
  if type(lock) == "string" then
    return client:lock(lock, used)
  elseif type(lock) ~= "table" or not lock._line or type(lock.try) ~= "function" then
    wrong(("locks[%d] must be a lock or its path, not a %s"):format(i, type(lock)))
  elseif lock._client.connection ~= client.connection or lock._client.prefix ~= client.prefix then
    wrong(("locks[%d] belongs to another client or view"):format(i))
  end
  return lock
end

-- Returns the strictest of the locks' own grace periods: false only if all have that.
---@return zklua.Grace|nil
local function strictest_grace(locks)
  local grace, inherited = false, 0
  for _, lock in ipairs(locks) do
    if grace == false or lock._grace and lock._grace > (grace or -1) then
      grace = lock._grace
    end
    inherited = lock._grace == nil and lock._client.connection.options.grace or inherited
  end
  return grace and math.max(grace, inherited)
end

---@param locks (zklua.Lock|string)[]
---@param options zklua.ContainerOptions|nil  of the locks that are given as paths
function M.new(client, locks, options)
  check.value(locks, "table", "locks")
  local used = check.options(options, { container = "boolean", grace = "any" })
  check.only_items(locks, "locks")
  local sorted, names, has_path = {}, {}, false
  for i, lock in ipairs(locks) do
    sorted[i] = lock_of(client, lock, i, used)
    has_path = has_path or type(lock) == "string"
  end
  if used.container ~= nil and not has_path then
    wrong("container has no effect, because no lock is given as a path: set it on each lock")
  end
  table.sort(sorted, function(a, b)
    return a._line.path < b._line.path
  end)
  for i, lock in ipairs(sorted) do
    names[i] = lock._line.path
    if names[i] == names[i - 1] then
      wrong(("lock %s is listed twice"):format(names[i]))
    end
  end
  if not names[1] then
    wrong("locks must contain at least one lock: c:multilock{ a, b }")
  end
  return setmetatable({ _client = client, _locks = sorted, id = client.id, what = "locks",
    path = table.concat(names, " and "),
    _grace = graces.checked(client, used.grace, strictest_grace(sorted)) }, Multilock)
end

-- All of them; or what the first of them has answered that is not to be had.
local function take_all(self, deadline, stay, answered)
  local parts = {}
  for i, lock in ipairs(self._locks) do
    local ok, held, message, code = pcall(lock._take, lock, deadline, stay,
      stay and math.max(answered, self._client.runtime:now() + ANSWER_MIN) or answered)
    if not ok or not held then
      together.release(parts)
      if not ok then
        error(held, 0)
      end
      return held, message, code
    end
    parts[i] = held
  end
  return parts
end

local function is_lost(parts)
  for _, part in ipairs(parts) do
    if part.lost:is_set() then
      return true
    end
  end
  return false
end

local function take(self, deadline, stay, answered)
  while true do
    local parts, message, code = take_all(self, deadline, stay, answered)
    if not parts then
      return parts, message, code
    elseif not is_lost(parts) then
      return together.new(self._client, parts, self)
    end
    together.release(parts) -- the session has ended meanwhile, or somebody has deleted a node
  end
end

--- Waits at most `wait` seconds for all of them. BUSY: not in time, and who has which since when.
---@return zklua.HeldTogether|nil held, string|nil message, string|nil code
function Multilock:_acquire(options)
  local deadline = self._client:deadline(options)
  local held, message, code = take(self, deadline, true, self._client:answered(deadline))
  if held then
    return held
  end
  return nil, message, code
end

--- Takes them if all are free; `false, message, "BUSY"` else.
---@return zklua.HeldTogether|false|nil held, string|nil message, string|nil code
function Multilock:_try(options)
  local call, message, code = retry.begin(self._client, "try", self._locks[1]._line.path, options)
  if not call then
    return nil, message, code
  end
  return take(self, call.deadline, false, call.deadline)
end

Multilock.with = running.with
Multilock.acquire, Multilock.try = plain_hold(Multilock._acquire), plain_hold(Multilock._try)

function Multilock:__tostring()
  return "locks " .. self.path
end

colon(Multilock, "multilock")

return M
