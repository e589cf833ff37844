--- An item that a consumer has taken from a queue, and the ways to finish it.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local core = require "zklua.core"
local exhausted = require "zklua.contender.exhausted"
local Held = require "zklua.contender.held"
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local uuid = require "zklua.base.uuid"

local Item = {} -- of a lease: a Held
local Taken = {} -- of `lease = false`: gone from the queue already
Taken.__index = Taken
Taken.__tostring = function(taken)
  return ("item %s, %s"):format(taken._path, taken._over and "processed" or "removed from the queue")
end

local function add_failed(self, transaction, item, reason)
  item._aside = item._aside or paths.child(self._failed, paths.name(item._path))
  return transaction:create(item._aside, item._data):create(item._aside .. "/reason", reason)
end

-- A queue that was deleted and begun anew counts from the start, and what it had laid aside before
-- is still there.
local function rename_failed(item)
  item._aside = item._aside .. "-" .. uuid(true)
end

--- Notes how often it was tried, through lost replies: while we hold it nobody else does.
---@return true|nil, string|nil message, string|nil code
function Item:_count(tries)
  local client, path = self._client, paths.child(self._claims._tries, paths.name(self._path))
  local noted = ("%d %s"):format(tries, core.format_zxid(self._czxid))
  local limit = { deadline = client:never() }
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
      ok, message, code = retry.ensure(client, self._claims._tries, limit.deadline)
    elseif retry.PASSING[code] then
      ok, message, code = retry.pause(client)
    end
    if code then
      return nil, message, code
    end
  end
end

-- Whether the item's node is known to be gone. A newer item may have its name.
local function is_gone(item, limit)
  local stat = item._client:sync(item._path, limit) and item._client:exists(item._path, limit)
  return stat == false or stat and stat.czxid ~= item._czxid
end

-- Takes item and claim away in one transaction with what `more` adds, through lost replies. `requeues`: `more`
-- creates new items.
local function finish(item, more, requeues)
  local client, claims = item._client, item._claims
  local limit = { deadline = client:never() }
  while true do
    local transaction = item:transaction()
    transaction:delete(item._node.path):delete(item._path)
    if item._counted then
      transaction:delete(item._counted)
    end
    if more then
      more(transaction)
    end
    local done, message, code, index = transaction:commit(limit)
    if retry.PASSING[code] then
      done, message, code = retry.pause(client)
      if done and is_gone(item, limit) and client:present_session() == item._node.session then
        item:_end() -- our claim has kept it from everybody else: it went in our transaction
        return true
      end
    elseif done then
      item:_end()
      return true
    elseif code == "NONODE" and index == 2 then
      return item:release() -- somebody has deleted the item itself
    elseif code == "NONODE" and index == 3 and item._counted then
      item._counted, code = nil, nil
    elseif code == "NONODE" then
      done, message, code = retry.ensure(client, claims._failed, limit.deadline)
    elseif code == "NODEEXISTS" and requeues then
      done, message, code = retry.pass_number(client, paths.parent(item._path), limit.deadline)
    elseif code == "NODEEXISTS" then
      rename_failed(item)
      code = nil
    end
    if code then
      return nil, message, code
    end
  end
end

--- The item, its data unpacked. Of several in one node, as Curator puts them, each becomes an item of its
--- own, behind the others of this priority; what does not parse goes aside, and so do too many for one
--- request. Then nil, and a code only if that has failed.
function Item:_unpack()
  local claims, client = self._claims, self._client
  local list = items.unpack(claims._layout, self._data)
  if list and #list == 1 then
    self.data = list[1]
    return self
  end
  local ok, message, code
  if list then
    local path = items.split(claims._layout, self._path)
    ok, message, code = finish(self, function(transaction)
      for _, data in ipairs(list) do
        transaction:create(path, items.pack(claims._layout, data), { sequential = true })
      end
    end, true)
  end
  if not list or code == "LIMIT" then
    local why = (list
      and "LIMIT: item %s is a batch too large to split, or the sequence counter is exhausted; it was moved to %s"
      or "BADDATA: item %s cannot be parsed; it was moved to %s"):format(self._path, claims._failed)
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
  return finish(self)
end

--- Gives it back, to its place in the queue.
Item.release = Held.release

--- As `release`, but fails with LOST if the lease was lost.
---@return true|nil, string|nil message, string|nil code
function Item:retry()
  if self._over == "lost" then
    return self:_gone()
  end
  return self:release()
end

--- Moves it to `PATH-failed`, with the reason as a child of it.
---@return true|nil, string|nil message, string|nil code
function Item:fail(reason)
  check.value(reason, "string", "reason")
  return finish(self, function(transaction)
    add_failed(self._claims, transaction, self, reason)
  end)
end

-- Each is dealt with once, by `step`: true, or nil, message, code.
local function finish_taken(taken, step)
  if taken._over then
    return nil, ("LOST: item %s was already processed"):format(taken._path), "LOST"
  end
  local ok, message, code = step(taken._claims, taken._claims._client)
  taken._over = ok and true
  return taken._over, message, code
end

function Taken:done()
  return finish_taken(self, function()
    return true
  end)
end

--- Gives it back, to the end of the queue: its place is taken.
function Taken:release()
  if self._over then
    return true
  end
  return finish_taken(self, function(claims, client)
    local prefix = items.split(claims._layout, self._path)
    local path, message, code = client:create(prefix, self._data, { sequential = true })
    if not path then
      return exhausted.explain(client, paths.parent(prefix), nil, message, code)
    end
    return path
  end)
end

--- As `release`, but enqueues the current `data`, which the program may have changed.
---@return true|nil, string|nil message, string|nil code
function Taken:retry()
  check.value(self.data, "string", "item.data")
  self._data = items.pack(self._claims._layout, self.data)
  return self:release()
end

function Taken:fail(reason)
  check.value(reason, "string", "reason")
  return finish_taken(self, function(claims, client)
    local ok, message, code = retry.ensure(client, claims._failed, client:never())
    if ok then
      ok, message, code = add_failed(claims, client:transaction(), self, reason):commit()
    end
    if code == "NODEEXISTS" then
      rename_failed(self)
      ok, message, code = add_failed(claims, client:transaction(), self, reason):commit()
    end
    return ok, message, code
  end)
end

colon(Item, "item")
colon(Taken, "item")

return { meta = Held.extend(Item), Taken = Taken }
