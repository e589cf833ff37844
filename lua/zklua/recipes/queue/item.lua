--- An item that a consumer has taken from a queue, and the ways to finish it.
local acknowledge = require "zklua.recipes.queue.acknowledge"
local aside = require "zklua.recipes.queue.aside"
local attempt_counts = require "zklua.recipes.queue.worker.attempt_counts"
local final_writes = require "zklua.contender.held.final_writes"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local delayed_retry = require "zklua.recipes.queue.delayed_retry"
local ephemeral = require "zklua.contender.ephemeral"
local faulty_items = require "zklua.recipes.queue.worker.faulty_items"
local Held = require "zklua.contender.held"
local items = require "zklua.recipes.queue.items"
local reasons = require "zklua.base.reasons"
local retry = require "zklua.contender.retry"
local unleased_items = require "zklua.recipes.queue.unleased_item"

local PATIENCE = 5 -- seconds that a release waits for its writes; then they continue in the background
local SHORT = 0.2 -- seconds; a shorter job is not worth a watch on its claim, which only an operator deletes

---@class zklua.QueueItem: zklua.Item
---@field _place zklua.QueuePlace
---@field _lease zklua.QueueLease
---@field _path string
---@field _data string
---@field _original_acl zklua.OriginalAcl|nil  read only before a copy; see acknowledge.lua
---@field _czxid number
---@field _count integer  `tries`, which the program may change
---@field _counted string|nil  the path of the node that counts its attempts
---@field _is_running boolean|nil  this client has marked that count; see worker/attempt_counts.lua
---@field _crashes integer  the marks that it had when it was taken
---@field _count_error string|nil  the code, if the count could not be read
---@field _failure_path string|nil  of the record of its failures, if that may exist; see worker/failures.lua
---@field _failure zklua.QueueFailure|nil  that record, as last read
---@field _reason string|nil  of a failure that is not recorded yet
---@field _is_retry boolean|nil  it was requeued with a delay and a count
---@field _on_end fun()|nil
---@field _before_request fun(is_commit: boolean)|false|nil  called before an acknowledgement's read and its commit
---@field _is_unsure boolean|nil  a delete may have been applied
---@field _has_releaser boolean|nil  the library releases it if the program does not
---@field _is_unused boolean|nil  it was released before the program saw it
---@field _is_removed boolean|nil  this client has deleted its node
---@field _is_unreported boolean|nil  no caller has been told of the removal
---@field _settling zklua.Task|nil  finds out whether that delete was applied
local Item = {} -- of a lease: a Held

local M = {}
local meta = Held.extend(Item)

---@class zklua.QueueLease
---@field claim zklua.Ephemeral
---@field worker string  the path of the client's worker node
---@field generation zklua.QueueGeneration  read before `node`
---@field id string  of the consumer
---@field path string  of the item
---@field node { data: string, stat: zklua.Stat }  the item, as read under the claim
---@field tries { data: string?, stat: zklua.Stat?, code: string? }  the node that counts its attempts
---@field may_have_id boolean|nil
---@field consumer zklua.QueueConsumer

---@param place zklua.QueuePlace
---@param lease zklua.QueueLease
---@return zklua.QueueItem
function M.new(place, lease)
  local path, node = lease.path, lease.node
  local item = Held.new(place.client, lease.claim, { what = "item", path = path, id = lease.id },
    { meta = meta, guards = { lease.worker, lease.claim.path }, watch_after = SHORT }) --[[@as zklua.QueueItem]]
  item.data, item.path = node.data, path -- the program's, which may put something else there
  item._data, item._path, item._place, item._lease, item._czxid = node.data, path, place, lease, node.stat.czxid
  attempt_counts.load(item, lease.tries)
  return item
end

function Item:_end()
  if not self._over then
    Held._end(self)
    self._lease.consumer:item_ended(self)
  end
end

--- While a transaction that deletes the claim is unsettled, a missing claim is no loss: acknowledge.lua decides.
---@param message string
function Item:_lose(message)
  if not self._over and not (self._is_unsure and self._node.session.alive) then
    Held._lose(self, message)
    ephemeral.sweep(self._client, self._node) -- the claim is left if only the worker node was deleted
    self._lease.consumer:item_ended(self)
  end
end

--- Ties the item to the host's request that runs here.
function Item:_tie()
  self._node.held = self
  ephemeral.tie(self._client, self._node)
end

function Item:_orphan()
  self._is_unsure = false -- or `_lose` would keep it
  self:_lose_because(reasons.ORPHANED)
end

--- Releases the item without waiting.
function Item:_abandon()
  if not self._over then -- a second delete could hit the next consumer's claim
    self:_end()
    ephemeral.sweep(self._client, self._node)
  end
end

--- Releases an item that the program has not seen, so it keeps its turn.
---@return true|nil, string|nil message, string|nil code
function Item:_release_unused()
  self._is_unused = true
  return Held.release(self)
end

--- Deletes the item, for `lease = false`; nil without a code if another consumer was faster. That cannot be undone, so
--- the answer is waited for, whatever the caller's deadline.
---@return table|nil taken, string|nil message, string|nil code
function Item:_take_for_good()
  local _, taken, message, code = self._client.runtime:shield(acknowledge.take_for_good, self)
  local is_fault = code == "NOTEMPTY" or code == "NOAUTH" and not self._original_acl -- it could not be requeued
  self._lease.consumer.fault = is_fault and { name = self._node.name, message = message } or nil
  return taken, message, code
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
    ok, message, code = acknowledge.conclude(self, { needs_acl = true, more = function(transaction)
      local options = { sequential = true, acl = assert(self._original_acl).acl }
      for _, data in ipairs(list) do
        transaction:create(path, items.pack(place.layout, data), options)
      end
    end, on_conflict = function() return retry.pass_number(client, place.items, client:never()) end })
  end
  if not list or code == "LIMIT" then
    local why = (list
      and "LIMIT: item %s is a batch too large to split, or the sequence counter is exhausted; it was moved to %s"
      or "BADDATA: item %s cannot be parsed; it was moved to %s"):format(self._path, place.failed)
    ok, message, code = self:fail(why)
    if ok then
      client.connection:log("warning", why)
    end
  end
  if not ok then
    self:release()
  end
  self._lease.consumer.fault = faulty_items.OF_ITEM[code] and { name = self._node.name, message = message } or nil
  return nil, message, code ~= "LOST" and code or nil
end

-- Runs `step(acknowledge.remove)` in a background task, where a failure may have no caller to go to.
---@param item zklua.QueueItem
---@param what string
---@param step fun(remove: function): boolean|nil, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
local function finish_logged(item, what, step)
  local done, message, code = step(acknowledge.remove)
  if done == nil then
    item._client.connection:log("warning", ("%s has failed: %s"):format(what, message))
  end
  return done ~= nil or nil, message, code
end

-- `done` or `fail`. It uses the background if the caller cannot wait, or the item's request has just ended.
---@param item zklua.QueueItem
---@param what string
---@param step fun(remove: function): any, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
local function finish(item, what, step)
  local runtime = item._client.runtime
  if runtime:postpones(finish, item, what, step) then
    return true
  elseif item._node.is_orphan then
    return item:_drop() -- logs and returns LOST
  elseif item._over or item._released or runtime:can_wait() and not item:_has_outlasted_request() then
    return step(acknowledge.conclude)
  elseif runtime:in_transaction() then
    runtime:must_wait(what) -- the item's work may yet be rolled back
  end
  ephemeral.untie(item._node)
  local ok, message, code = final_writes(item, nil, finish_logged, item, what, step)
  Held.release(item)
  return ok, message, code
end

--- Done with it: gone from the queue.
---@return true|nil, string|nil message, string|nil code
function Item:done()
  return finish(self, "item:done", function(remove) return remove(self, {}) end)
end

--- Requeues the item: in its position, or with a delay at the end.
---@param options any
---@return true|nil, string|nil message, string|nil code
function Item:release(options)
  if self._client.runtime:postpones(self.release, self, options) then
    return true
  end
  local delay = unleased_items.delay_of(self, options)
  local is_held = not (self._over or self._released)
  if is_held and delay then
    ephemeral.untie(self._node) -- the writes continue after a host's request has ended
    local _, message, code = final_writes(self, PATIENCE, delayed_retry, self, delay)
    if code then -- a crash could still lose the delay
      Held.release(self)
      return nil, message .. "; the delay is not stored yet, and the client keeps trying", code
    elseif self._over == "lost" then
      Held.release(self)
      return self:_gone()
    end
  elseif is_held and self._is_running then
    final_writes(self, self._node.session:is_responsive() and PATIENCE or 0, attempt_counts.store, self, self._count)
  end
  return Held.release(self)
end

--- As `release`, but fails with LOST if the lease was lost.
---@param options any
---@return true|nil, string|nil message, string|nil code
function Item:retry(options)
  if not self.lost:is_set() then
    local ok, message, code = self:release(options)
    if self._over ~= "lost" then
      return ok, message, code
    end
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
  local how = { needs_proof = true, needs_acl = true, on_conflict = function() aside.rename(self) end }
  return finish(self, "item:fail", function(remove)
    return aside.fit(reason, function(text)
      function how.more(transaction)
        return aside.add(transaction, self, text, { deadline = self._client:never() })
      end
      return remove(self, how)
    end)
  end)
end

Item.with = unleased_items.refuse_with

colon(Item, "item")

return M
