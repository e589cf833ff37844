--- An item that a consumer has taken from a queue, and the ways to finish it.
local aside = require "zklua.recipes.queue.aside"
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local core = require "zklua.core"
local ephemeral = require "zklua.contender.ephemeral"
local finish = require "zklua.recipes.queue.finish"
local Held = require "zklua.contender.held"
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local stored = require "zklua.base.stored"

local TRIES_MAX = 2 ^ 31 -- limits a count that another program has written

---@class zklua.QueueItem: zklua.Item
---@field _place zklua.QueuePlace
---@field _lease zklua.QueueLease
---@field _path string
---@field _data string
---@field _czxid number
---@field _counted string|nil  the path of the node that counts its attempts
---@field _is_unsure boolean|nil  a delete may have been applied
---@field _has_releaser boolean|nil  the library releases it if the program does not
---@field _is_removed boolean|nil
---@field _is_unreported boolean|nil  no caller has been told of the removal
---@field _settling zklua.Task|nil  finds out whether that delete was applied
local Item = {} -- of a lease: a Held

local M = {}
local meta = Held.extend(Item)

-- How often an item was tried. Its czxid stands behind the number: a queue that was deleted and
-- begun anew has the same names again.
local function tries_of(item, noted)
  local count, czxid = stored.text(noted or ""):match("^(%d+)%s+(%S+)$")
  return czxid and czxid == core.format_zxid(item.czxid) and math.min(tonumber(count) or 0, TRIES_MAX) or 0
end

---@class zklua.QueueLease
---@field claim zklua.Ephemeral
---@field worker string  the path of the client's worker node
---@field generation zklua.QueueGeneration  read before `node`
---@field id string  of the consumer
---@field path string  of the item
---@field node { data: string, stat: zklua.Stat }  the item, as read under the claim
---@field tries string|nil  the data of the node that counts its attempts
---@field consumer zklua.QueueConsumer

---@param client zklua.Client
---@param place zklua.QueuePlace
---@param lease zklua.QueueLease
---@return zklua.QueueItem
function M.new(client, place, lease)
  local path, node = lease.path, lease.node
  local item = Held.new(client, lease.claim, { what = "item", path = path, id = lease.id },
    { meta = meta, guards = { lease.worker, lease.claim.path } }) --[[@as zklua.QueueItem]]
  item.data, item.path = node.data, path -- the program's, which may put something else there
  item.tries, item._czxid = tries_of(node.stat, lease.tries), node.stat.czxid
  item._counted = lease.tries and paths.child(place.tries, lease.claim.name)
  item._data, item._path, item._place, item._lease = node.data, path, place, lease
  return item
end

function Item:_end()
  if not self._over then
    Held._end(self)
    self._lease.consumer:item_ended(self)
  end
end

--- While a transaction that deletes the claim is unsettled, a missing claim is no loss: `finish` decides.
---@param message string
function Item:_lose(message)
  if not self._over and not (self._is_unsure and self._node.session.alive) then
    Held._lose(self, message)
    self._lease.consumer:item_ended(self)
  end
end

--- Releases the item without waiting.
function Item:_abandon()
  self:_end()
  ephemeral.sweep(self._client, self._node)
end

--- Releases the item when the host ends the coroutine that runs here.
function Item:_tie()
  self._node.untie = self._client.runtime:if_gone(self._abandon, self)
end

--- Notes how often it was tried, through lost replies: while we hold it nobody else does.
---@param tries integer
---@return true|nil, string|nil message, string|nil code
function Item:_count(tries)
  local client, path = self._client, paths.child(self._place.tries, paths.name(self._path))
  local noted = ("%d %s"):format(tries, core.format_zxid(self._czxid))
  local limit = { deadline = client:never(), repeatable = by_caller, fail_fast = false }
  while true do
    local transaction = self:transaction()
    local ok, message, code = transaction[self._counted and "set" or "create"](transaction, path,
      noted):commit(limit)
    if ok then
      self.tries, self._counted = tries, path
      return true
    elseif code == "NODEEXISTS" then
      self._counted, code = path, nil
    elseif code == "NONODE" then
      self._counted = nil
      ok, message, code = retry.ensure(client, self._place.tries, limit.deadline)
    elseif retry.PASSING[code] then
      ok, message, code = retry.pause(client)
    end
    if code then
      return nil, message, code
    end
  end
end

--- Deletes the item, for `lease = false`; nil without a code if another consumer was faster. That cannot be undone, so
--- the answer is waited for, whatever the caller's deadline.
---@return table|nil taken, string|nil message, string|nil code
function Item:_take_for_good()
  return select(2, self._client.runtime:shield(finish.take_for_good, self))
end

--- The item, its data unpacked. Of several in one node, as Curator puts them, each becomes an item of its
--- own, behind the others of this priority; what does not parse goes aside, and so do too many for one
--- request. Then nil, and a code only if that has failed.
function Item:_unpack()
  local place, client = self._place, self._client
  local list = items.unpack(place.layout, self._data)
  if list and #list == 1 then
    self.data = list[1]
    return self
  end
  local ok, message, code
  if list then
    local path = items.split(place.layout, self._path) --[[@as string]]
    ok, message, code = finish.conclude(self, { requeues = true, more = function(transaction)
      for _, data in ipairs(list) do
        transaction:create(path, items.pack(place.layout, data), { sequential = true })
      end
    end })
  end
  if not list or code == "LIMIT" then
    local why = (list
      and "LIMIT: item %s is a batch too large to split, or the sequence counter is exhausted; it was moved to %s"
      or "BADDATA: item %s cannot be parsed; it was moved to %s"):format(self._path, place.failed)
    client.connection:log("warning", why)
    ok, message, code = self:fail(why)
  end
  if not ok then
    self:release()
  end
  return nil, message, code ~= "LOST" and code or nil
end

--- Done with it: gone from the queue.
---@return true|nil, string|nil message, string|nil code
function Item:done()
  return finish.conclude(self, {})
end

--- Gives it back, to its place in the queue.
Item.release = Held.release

--- As `release`, but fails with LOST if the lease was lost.
---@return true|nil, string|nil message, string|nil code
function Item:retry()
  if not self.lost:is_set() then
    return self:release()
  elseif not self._has_releaser then
    self:release() -- after a lapse, the claim still exists
  end
  return self:_gone()
end

--- Moves it to `PATH-failed`, with the reason as a child of it.
---@param reason string
---@return true|nil, string|nil message, string|nil code
function Item:fail(reason)
  check.value(reason, "string", "reason")
  return finish.conclude(self, { needs_proof = true, more = function(transaction)
    aside.add(transaction, self, reason)
  end })
end

colon(Item, "item")

return M
