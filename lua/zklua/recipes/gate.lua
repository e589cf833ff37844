--- One node that stops everybody while it is there. Layout: kazoo's Barrier, Curator's
--- DistributedBarrier.
---
--- Guarantees: `wait` is true only if the gate was open at some moment since the call, and who has
--- waited passes when it opens, though it be closed again at once. Does not guarantee that it is open
--- still when a program looks around.
---
--- Errors: TIMEOUT (says who has closed it, and when), NOTEMPTY (`open`: the node has children, so it
--- is no gate), NOAUTH. Connection loss and loss of the session: goes on; a change whose reply was lost
--- happens once, but where the session ends just then it is made again. Cancelled or timed out: nothing
--- is left. Costs a request for each who waits, whatever their number, and none when it opens.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local ignored = require "zklua.base.ignored"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local retry = require "zklua.contender.retry"
local wrong = require "zklua.base.wrong"

local Gate = {}
Gate.__index = Gate

local function new(client, path, surplus)
  if type(surplus) ~= "table" or surplus.czxid then
    ignored.argument(client, "c:gate", 2, surplus, path)
  elseif check.options(surplus, { container = "boolean" }).container then
    wrong("container = true has no effect, because the parents of a gate are always persistent: remove it")
  end
  return setmetatable({ _client = client, _path = paths.check_below_root(path, "path") }, Gate)
end

--- Stops everybody who comes from now on. True also if it was closed.
---@return true|nil, string|nil message, string|nil code
function Gate:close(options)
  local client = self._client
  local call = client:limits(options)
  call.parents, call.repeatable = true, true
  local made, message, code =
    retry.on_each(client, client.create, client, self._path, client.id, call)
  if made or code == "NODEEXISTS" then
    return true
  end
  return nil, message, code
end

--- Lets everybody pass. True also if it was open.
---@return true|nil, string|nil message, string|nil code
function Gate:open(options)
  local client = self._client
  local call = client:limits(options)
  call.missing_ok, call.repeatable = true, true
  return retry.on_each(client, client.delete, client, self._path, call)
end

-- The message of TIMEOUT. Others than we may not say who they are.
local function still_closed(self, by, stat)
  return ("TIMEOUT: gate %s has been closed%s since %s"):format(self._path,
    by ~= "" and " by " .. readable.data(by) or "", readable.time(stat.ctime))
end

-- Whether a node was created after another. A server that lags shows an older node; a rebuilt one repeats zxids.
local function is_newer(stat, other)
  return stat.czxid > other.czxid or stat.ctime > other.ctime
end

--- Waits until it is open, at most `wait` seconds.
---@return true|nil, string|nil message, string|nil code
function Gate:wait(options)
  local client, path = self._client, self._path
  local deadline = client:deadline(options)
  local answered = client:answered(deadline)
  local event, opened = client.runtime:event(), false
  local closed -- the stat of the node that we wait for
  local function watch(change)
    opened = opened or change.type == "deleted"
    event:set()
  end
  while not opened do
    local data, stat, code = client:get(path, { watch = watch, deadline = answered })
    local ok, message, why
    if data and closed and is_newer(stat, closed) then -- opened and closed again while we were cut off
      client:unwatch(path, "data", watch)
      return true
    elseif data then
      closed = closed or stat
      ok, message, why = event:wait_until(deadline)
      if not ok then
        client:unwatch(path, "data", watch)
        return nil, message or still_closed(self, data, stat), why or "TIMEOUT"
      end
    elseif code == "NONODE" then
      return true
    elseif retry.passes(client, code) then
      ok, message, why = retry.pause(client, deadline)
    else
      message, why = stat, code
    end
    if not ok then
      return nil, message, why
    end
  end
  return true
end

function Gate:__tostring()
  return "gate " .. self._path
end

colon(Gate, "gate")

return { new = new }
