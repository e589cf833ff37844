--- An item that was taken with `lease = false`.
local acl_copy = require "zklua.client.acl.copy"
local aside = require "zklua.recipes.queue.aside"
local check = require "zklua.base.check"
local clock = require "zklua.recipes.queue.clock"
local colon = require "zklua.base.colon"
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local sequence_overflow = require "zklua.contender.parents.sequence_overflow"
local wrong = require "zklua.base.wrong"

local OUTAGE = { NOTCONNECTED = true, TIMEOUT = true, SESSIONEXPIRED = true }

local UnleasedItem = {} -- of `lease = false`: gone from the queue already
UnleasedItem.__index = UnleasedItem

---@return string
function UnleasedItem:__tostring()
  return ("item %s, %s"):format(self._path, self._over and "processed" or "removed from the queue")
end

local M = {}

---@param item zklua.QueueItem  a lease whose item was deleted
---@return table taken
function M.new(item)
  return setmetatable({ data = item.data, path = item._path, tries = 0, _data = item._data, _path = item._path,
    _place = item._place, _client = item._client, _original_acl = item._original_acl }, UnleasedItem)
end

--- The positive delay in the options of `release` or `retry`.
---@param item { _client: zklua.Client }
---@param options any
---@return number|nil
function M.delay_of(item, options)
  local delay = check.options(options, { delay = "seconds" }).delay
  clock.warn_of_date(item._client, delay or 0)
  return delay and delay > 0 and delay or nil
end

-- Each is dealt with once, by `step`: true, or nil, message, code.
---@param taken table
---@param step fun(place: zklua.QueuePlace, client: zklua.Client): any, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
local function finish_taken(taken, step)
  if taken._over then
    return nil, ("LOST: item %s was already processed"):format(taken._path), "LOST"
  end
  local ok, message, code = step(taken._place, taken._client)
  taken._over = ok and true
  return taken._over, message, code
end

-- Calls `create`, and again after creating `parent`, which the server deletes if it is an empty container.
---@param client zklua.Client
---@param parent string
---@param deadline number
---@param create fun(): any, any, string|nil
---@return any result, any message, string|nil code
local function create_below(client, parent, deadline, create)
  local result, message, code = create()
  if code == "NONODE" then
    result, message, code = retry.ensure(client, parent, deadline)
    if result then
      return create_below(client, parent, deadline, create)
    end
  end
  return result, message, code
end

function UnleasedItem:done()
  return finish_taken(self, function()
    return true
  end)
end

--- Gives it back, to the end of the queue: its place is taken.
---@param options any
---@return true|nil, string|nil message, string|nil code
function UnleasedItem:release(options)
  local delay = M.delay_of(self, options)
  if self._over then
    return true
  end
  return finish_taken(self, function(place, client)
    client.runtime:must_wait("item:release")
    local prefix = items.split(place.layout, self._path) --[[@as string]]
    local due, why, failure = nil, "its dialect cannot store one", nil ---@type number|nil, any, string|nil
    if delay and items.with_due(place.layout, paths.name(prefix)) then
      due, why, failure = clock.due(client, delay, client:limits().deadline)
    end
    if due then
      prefix = paths.child(place.items, items.with_due(place.layout, paths.name(prefix), due))
    elseif OUTAGE[failure] then
      return nil, why, failure
    elseif delay then -- a repeated call would fail too, and the item would be lost
      client.connection:log("warning", ("item %s is requeued without its delay: %s"):format(self._path, why))
    end
    local path, message, code = create_below(client, place.items, client:limits().deadline, function()
      local acl = self._original_acl.acl
      local made, result, reason = client:create(prefix, self._data, { sequential = true, acl = acl })
      acl = reason == "INVALIDACL" and acl_copy.without_unknown_schemes(client, acl) or nil
      if acl then
        return client:create(prefix, self._data, { sequential = true, acl = acl })
      end
      return made, result, reason
    end)
    place.on_added(prefix)
    if not path then
      return sequence_overflow.explain(client, place.items, nil, message --[[@as string]], code)
    end
    return path
  end)
end

--- As `release`, but enqueues the current `data`, which the program may have changed.
---@param options any
---@return true|nil, string|nil message, string|nil code
function UnleasedItem:retry(options)
  check.value(self.data, "string", "item.data")
  if not self._over then
    local client = self._client ---@type zklua.Client
    client.runtime:must_wait("item:retry")
  end
  self._data = items.pack(self._place.layout, self.data)
  return self:release(options)
end

---@param reason string
---@return true|nil, string|nil message, string|nil code
function UnleasedItem:fail(reason)
  check.value(reason, "string", "reason")
  return finish_taken(self, function(_, client)
    client.runtime:must_wait("item:fail")
    local ok, message, code
    repeat
      ok, message, code = aside.fit(reason, function(text)
        local transaction, why, failure = aside.add(client:transaction(), self, text, client:limits())
        if not transaction then
          return nil, why, failure
        end
        return acl_copy.commit(transaction) --[[@as any]]
      end)
      if code == "NODEEXISTS" then
        aside.rename(self)
      end
    until code ~= "NODEEXISTS" and code ~= "NONODE"
    return ok, message, code
  end)
end

--- Replaces `held:with`, whose release would requeue an item that was processed.
function M.refuse_with()
  wrong("item:with is not supported: use queue:each, which runs a function under each item's lease")
end

UnleasedItem.with = M.refuse_with

colon(UnleasedItem, "item")

return M
