--- A synchronizing barrier: nobody passes before all parties have come, and `leave` keeps everyone
--- until all are done. Layout and order of steps are Curator's and kazoo's double barrier.
---
--- Guarantees: `enter` is true only after `parties` parties were there at once after ours was made; a
--- `ready` left over from an earlier round lets nobody in. Does not guarantee that the others are
--- still alive. A party that dies before that counts as not come, one that dies inside as gone;
--- who comes in its place is of the next round, and neither keeps this one nor is let in by it.
--- One round at a time on a path; the same parties may enter again once they have left.
--- Errors: TIMEOUT (counts and names the arrivals), NOAUTH. Connection loss: goes on. Session lost: waiting
--- goes on with a new node on the next session, SESSIONEXPIRED where none follows. So it does when our
--- node is deleted. LOST when either happened inside, so that the others may have left without us.
--- Cancelled or timed out: our node is taken away. Costs per party: six requests to enter and four to
--- leave, the lowest name two more, and two whenever the highest leaves. The last to enter reads the
--- node of each party. Warnings and the names in a timeout: see `observe` in barrier/round.lua.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local retry = require "zklua.contender.retry"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local round = require "zklua.recipes.barrier.round"
local wrong = require "zklua.base.wrong"

local PARTIES_MAX = 1000000
local REJOIN = 0.5 -- seconds before a party whose node was deleted enters again, so that a recursive delete can finish

local Barrier = {}
Barrier.__index = Barrier

local M = {}

function M.new(client, path, options)
  paths.check(path, "path")
  options = check.options(options, { parties = "limit", id = "string", container = "boolean" })
  local parties = options.parties
  if not parties or parties < 1 or parties > PARTIES_MAX then
    wrong(("parties must be an integer from 1 to %d"):format(PARTIES_MAX))
  end
  client = parents.client_for(client, options.container)
  return setmetatable({ _client = client, _path = path, _parties = parties,
    _party = { id = options.id or client.id, parties = parties, warnings = {} } }, Barrier)
end

local function enter(self, deadline)
  while true do
    local ours, message, code = round.join(self._client, self._path, self._party, deadline)
    self._round = ours
    if not ours then
      return nil, message, code
    end
    local open
    open, message, code = ours:wait_open(deadline)
    if open then
      return true
    end
    self._round = nil
    local runtime, again = self._client.runtime, ours.was_deleted
    if again then
      again, message, code = runtime:sleep(math.min(REJOIN, (deadline - runtime:now()) / 2))
    end
    if not again then
      return nil, message, code
    end
  end
end

--- Waits until all have come, at most `wait` seconds.
---@return true|nil, string|nil message, string|nil code
function Barrier:enter(options)
  local deadline = self._client:deadline(options)
  if self._round then
    wrong("this barrier object has already entered: call leave first, or create one object per party")
  end
  return retry.on_each(self._client, enter, self, deadline)
end

--- Waits until all have left, at most `wait` seconds. Our own node goes in any case.
---@return true|nil, string|nil message, string|nil code
function Barrier:leave(options)
  local deadline, ours = self._client:deadline(options), self._round
  if not ours then
    wrong("this barrier object has not entered: call enter first")
  end
  self._client.runtime:must_wait("barrier:leave")
  self._round = nil
  return ours:leave(deadline)
end

--- Enter, then leave, within one `wait`.
---@return true|nil, string|nil message, string|nil code
function Barrier:wait(options)
  local limit = { deadline = self._client:deadline(options) }
  local ok, message, code = self:enter(limit)
  if not ok then
    return nil, message, code
  end
  return self:leave(limit)
end

function Barrier:__tostring()
  return ("barrier %s of %d parties%s"):format(self._path, self._parties,
    self._round and ", entered" or "")
end

colon(Barrier, "barrier")

return M
