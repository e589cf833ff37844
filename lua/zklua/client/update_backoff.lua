--- The pauses of a compare-and-set that loses to other writers of its node, and its error at the deadline.
---
--- Exponential backoff alone starves a call: the longer it has waited, the less often it tries, while the winner
--- never pauses. Here busy clients take turns instead:
---
--- * A client that has just written the node gives way at its first conflict, for one round. Then it retries without
---   pauses. Clients lose their turns at different times, so they also come back at different times.
--- * Other calls use exponential backoff, which spreads a crowd, up to a quarter of a round.
--- * A retry reads behind a `sync` (see `needs_sync`). A busy writer nearly always has a write waiting for the disk,
---   so a plain read is outdated when it returns. This one returns when that write commits, a round trip before the
---   writer's next read does.
---
--- Nothing is stored on the server, so other libraries can share the node, although the turns leave them no gaps.
local errors = require "zklua.base.errors"
local jitter = require "zklua.base.jitter"

local ROUND = 100 -- writes
local ROUND_MAX = 0.25 -- seconds
local RECENT = 10 -- writes: a client that has won within that time is busy
local TRIES = 16 -- retries without a pause, after giving way
local WRITE_MAX = 0.5 -- seconds; a longer write has waited for a connection, or its program was paused
local MARGIN = 1.5 -- times the latest write, which the next one is expected to take at most
local PATHS_MAX = 100 -- whose last write a connection remembers

---@class zklua.UpdateBackoff
---@field package _client zklua.Client
---@field package _full string  the node's path within the chroot
---@field package _conflicts integer
---@field package _has_yielded boolean
---@field package _fastest number  seconds that the fastest lost attempt took
---@field package _latest number  seconds that the latest one took
---@field package _until number|nil  the time of the latest conflict, or the end of the pause after it
local UpdateBackoff = {}
UpdateBackoff.__index = UpdateBackoff

local update_backoff = {}

--- Returns the state for the attempts at one change.
---@param client zklua.Client
---@param full string  the node's path within the chroot
---@return zklua.UpdateBackoff
function update_backoff.new(client, full)
  return setmetatable({
    _client = client, _full = full, _conflicts = 0, _has_yielded = false, _fastest = WRITE_MAX, _latest = 0,
  }, UpdateBackoff)
end

--- Records a successful write, and starts again for the next change.
function UpdateBackoff:won()
  local connection = self._client.connection
  local wins = connection.wins
  if not wins or wins.count >= PATHS_MAX and not wins.times[self._full] then
    wins = { count = 0, times = {} }
    connection.wins = wins
  end
  wins.count = wins.count + (wins.times[self._full] and 0 or 1)
  wins.times[self._full] = self._client.runtime:now()
  self._conflicts, self._has_yielded, self._fastest, self._latest = 0, false, WRITE_MAX, 0
end

--- Records a conflict.
---@param began number  when the attempt that lost was sent
function UpdateBackoff:lost(began)
  self._until = self._client.runtime:now()
  self._conflicts = self._conflicts + 1
  self._latest = math.min(self._until - began, WRITE_MAX)
  self._fastest = math.min(self._fastest, self._latest)
end

--- Whether the next read should follow a `sync`, as it does after a conflict.
---@return boolean
function UpdateBackoff:needs_sync()
  return self._conflicts > 0
end

-- The seconds that remain for sending a write whose reply can be expected before `deadline`.
---@param self zklua.UpdateBackoff
---@param deadline number
---@return number
local function time_left(self, deadline)
  return deadline - self._client.runtime:now() - MARGIN * self._latest
end

--- Whether to send a write. After a conflict it is known how long one takes, and a write whose reply would come too
--- late is not sent: its outcome would be unknown.
---@param deadline number
---@return boolean
function UpdateBackoff:has_time(deadline)
  return self._conflicts == 0 or time_left(self, deadline) > 0
end

-- The seconds to pause after a conflict.
---@param self zklua.UpdateBackoff
---@return number
local function next_pause(self)
  local round, wins = math.min(ROUND * self._fastest, ROUND_MAX), self._client.connection.wins
  local won_at = wins and wins.times[self._full]
  if self._conflicts == 1 and not self._has_yielded and won_at and self._until - won_at < RECENT * self._fastest then
    self._has_yielded = true
    return round
  end
  local doublings = self._conflicts - (self._has_yielded and TRIES or 0)
  return doublings > 0 and jitter(math.min(self._fastest * 2 ^ math.min(doublings, 30), round / 4)) or 0
end

--- Pauses between two attempts, for at most half of the time that is left.
---@param deadline number
---@return true|nil, string|nil message, string|nil code
function UpdateBackoff:pause(deadline)
  local runtime = self._client.runtime
  local seconds = self._conflicts > 0 and math.min(next_pause(self), time_left(self, deadline) / 2) or 0
  if seconds <= 0 then
    return true
  end
  self._until = runtime:now() + seconds
  return runtime:sleep(seconds)
end

--- Whether other writers, and not the server or the network, have taken most of the time since `began`.
---@param began number
---@return boolean
function UpdateBackoff:is_to_blame(began)
  local client, last = self._client, self._until
  if not last or not client.connection.session.connected then
    return false
  end
  return client.runtime:now() - last <= math.max(last - began, 2 * MARGIN * self._latest)
end

--- Returns the failure of a call whose time other writers have taken.
---@param op string
---@param path string
---@param is_sent boolean  a write is in flight
---@return nil, string message, string code
function update_backoff.timeout(op, path, is_sent)
  return nil, ("TIMEOUT: timed out because of contention: other writers kept changing %s (%s)%s"):format(path, op,
    is_sent and errors.uncertainty("TIMEOUT", "set") or "; the write was not applied"), "TIMEOUT"
end

return update_backoff
