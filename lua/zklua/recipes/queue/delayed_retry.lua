--- Requeues a leased item with a delay. The due time is part of the name, so one transaction replaces the item, and
--- gives the new one its ACL, count of attempts, failures and id. These need the whole name, so the client chooses the
--- number: the parent's next one, which puts the item behind those that wait now.
local acknowledge = require "zklua.recipes.queue.acknowledge"
local acl_copy = require "zklua.client.acl.copy"
local attempt_counts = require "zklua.recipes.queue.worker.attempt_counts"
local clock = require "zklua.recipes.queue.clock"
local ephemeral = require "zklua.contender.ephemeral"
local failures = require "zklua.recipes.queue.worker.failures"
local ids = require "zklua.recipes.queue.ids"
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local sequence = require "zklua.base.sequence"

local SPREAD = 0.1 -- seconds added at random to a delay whose name is taken, or concurrent retries would collide again

---@param item zklua.QueueItem
---@param delay number
---@return any is_done, any message, string|nil code
local function replace(item, delay)
  local client, place, stat, name, id = item._client, item._place, nil, "", nil
  local prefix = items.split(place.layout, item._node.name) --[[@as string]]
  if not items.with_due(place.layout, prefix) then
    return nil, "its dialect cannot store a delay for it"
  end
  ---@type number|nil, any, string|nil
  local due, message, code = clock.due(client, delay, client:never())
  if due then
    stat, message, code = client:exists(place.items, { deadline = client:never() })
  end
  ---@type zklua.OriginalAcl|nil
  local original
  if stat then
    original, message, code = acl_copy.request(client, item._path, { deadline = client:never() })()
  end
  if not (stat and original) then
    return code == "NONODE" or nil, message, code
  elseif original.is_hidden then
    return acl_copy.refuse(original)
  elseif not original.acl then -- another client has deleted the item
    return true
  end
  local number, is_done = sequence.next(stat), nil
  is_done, message, code = acknowledge.remove(item, { keeps_id = true, more = function(transaction, old_id)
    name = ("%s%010d"):format(items.with_due(place.layout, prefix, due), number)
    transaction:create(paths.child(place.items, name), item._data, { acl = original.acl })
    id = old_id and ids.create(transaction, old_id.path, name)
    local record = failures.format(item)
    if item._count > 0 or record then
      transaction:create(paths.child(place.tries, name), attempt_counts.format(item._count, 0))
    end
    if record then
      transaction:create(items.failure_path(place, name), record, { acl = original.acl })
    end
  end, on_conflict = function()
    number = (number + 1) % sequence.MAX
    due = clock.due(client, delay + retry.jitter(SPREAD), client:never()) or due
  end })
  if is_done and id then
    ids.complete(place, id, name, client:never())
  end
  if is_done and item._count > 0 then
    attempt_counts.sweep(place, stat.children_count)
  end
  return is_done, message, code
end

--- If the item cannot be replaced, as for an ACL or its size, this client keeps the claim for that long instead.
---@param item zklua.QueueItem
---@param delay number
return function(item, delay)
  local client, is_done, message, code = item._client, nil, nil, nil
  repeat
    is_done, message, code = replace(item, delay)
  until item._over or not ((retry.PASSING[code] or code == "NOTCONNECTED") and retry.pause(client))
  if is_done ~= nil or item._over then
    return
  elseif client.connection.closed then
    item:_lose_because("the client was closed")
    return
  end
  client.connection:log("warning", ("item %s stays leased for its delay of %g s, which ends early if this session "
    .. "does: %s"):format(item._path, delay, message))
  failures.store(item)
  if item._is_running then
    attempt_counts.store(item, item._count)
  end
  item:_end()
  client.runtime:daemon(function()
    client.runtime:sleep(delay)
    ephemeral.sweep(client, item._node)
  end)
end
