--- Deletes an item and its claim exactly once, through lost replies.
---
--- The names of an item and of its claim can come back. So both nodes are read and compared just before the item is
--- deleted, and the transaction checks that the queue is still the same one (see generation.lua).
local acl_copy = require "zklua.client.acl.copy"
local aside = require "zklua.recipes.queue.aside"
local by_caller = require "zklua.base.by_caller"
local errors = require "zklua.base.errors"
local failures = require "zklua.recipes.queue.worker.failures"
local generations = require "zklua.recipes.queue.generation"
local Held = require "zklua.contender.held"
local ids = require "zklua.recipes.queue.ids"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local unleased_items = require "zklua.recipes.queue.unleased_item"

---@param item zklua.QueueItem
---@param reason string
---@return nil, string message, string code
local function lose(item, reason)
  item._is_unsure = item._is_unsure and not item._node.session.alive
  item:_lose(("LOST: item %s is no longer held: %s"):format(item._path, reason))
  return item:_gone()
end

-- Sends the transaction that deletes item and claim: true, or nil to compare and send again, or nil, message, code.
---@param item zklua.QueueItem
---@param limit zklua.CallOptions
---@param how zklua.QueueAcknowledgement
---@param id zklua.QueueId|false|nil
---@return true|nil, string|nil message, string|nil code
local function delete(item, limit, how, id)
  local client, place, lease = item._client, item._place, item._lease
  local once = how.needs_proof and not lease.consumer.lacks_proofs
  local transaction = generations.transaction(place, lease.generation, lease.worker)
  ids.delete(transaction:delete(item._node.path):delete(item._path), id)
  if item._counted then
    transaction:delete(item._counted)
  end
  if item._failure_path then
    transaction:delete(item._failure_path)
  end
  if how.more then
    local _, why, failure = how.more(transaction, id)
    if failure then
      return nil, why, failure
    end
  end
  item._is_unsure = true
  if item._before_request then
    item._before_request(true)
  end
  local done, message, code, index =
    acl_copy.commit(transaction, { deadline = limit.deadline, repeatable = once or by_caller })
  item._is_unsure = errors.is_outcome_unknown(code)
  local failed = transaction.paths[index]
  if once and code == "NOAUTH" and not failed then
    lease.consumer.lacks_proofs = true
    return nil
  elseif not failed then
    return done and true, message, code
  elseif code == "NONODE" and failed == lease.worker then
    return lose(item, "its node " .. lease.worker .. " was deleted")
  elseif code == "BADVERSION" then
    local generation
    generation, message, code = generations.read(place, lease.generation)
    lease.generation = generation or lease.generation
  elseif code == "NONODE" and paths.parent(failed) == place.failed then
    return nil -- `more` creates it
  elseif code == "NOAUTH" and paths.parent(failed) == place.failed then
    message = aside.advise(message --[[@as string]], place)
  elseif code == "NONODE" and transaction.operations[index][1] == "create" then
    message, code = select(2, retry.ensure(client, paths.parent(failed), limit.deadline))
  elseif code == "NONODE" or code == "NOAUTH" and (failed == item._counted or failed == item._failure_path) then
    item._counted = failed ~= item._counted and item._counted or nil
    item._failure_path = failed ~= item._failure_path and item._failure_path or nil
    return nil
  elseif code == "NOAUTH" and id and (failed == id.link or failed == id.path) and not how.keeps_id then
    lease.may_have_id = false -- a producer deletes it later
    return nil
  elseif code == "NODEEXISTS" then
    message, code = select(2, how.on_conflict())
  end
  return nil, message, code
end

-- Whether the item is still there under our claim: "held", "missing", or "deleted" by our own unsettled transaction.
---@param item zklua.QueueItem
---@param limit zklua.CallOptions
---@return "deleted"|"held"|"missing"|nil, string|nil message, string|nil code
local function state_of(item, limit)
  local client, claim, results, message, code = item._client, item._node, nil, nil, nil
  if item._is_unsure then
    message, code = select(2, client:sync(item._path, limit))
  end
  if not code then
    results, message, code = client:read_parts({ { "get", claim.path }, { "get", item._path },
      item._failure_path and { "get", item._failure_path } }, limit)
  end
  if not claim.session.alive then
    return lose(item, "the session has ended")
  elseif not results then
    return nil, message, code
  elseif results[3] then
    failures.load(item, results[3])
  end
  local mine, node = results[1].stat, results[2]
  local has_claim = mine and mine.czxid == claim.czxid and mine.ephemeral_owner == claim.session.id
  local has_item = node.code == "NOAUTH" or node.stat and node.stat.czxid == item._czxid
  if not has_claim and item._is_unsure and not has_item then
    return "deleted"
  elseif not has_claim then
    return lose(item, "its node " .. item._node.path .. " was deleted")
  end
  item._is_unsure, item._data = false, has_item and node.data or item._data -- its holder may have written it
  return has_item and "held" or "missing"
end

-- One step of `remove`.
---@param item zklua.QueueItem
---@param limit zklua.CallOptions
---@param how zklua.QueueAcknowledgement
---@param needs_look boolean
---@return boolean|nil, string|nil message, string|nil code
local function try(item, limit, how, needs_look)
  local id, why, failure, original
  local acl_reply = how.needs_acl and (not needs_look and item._node.acl_reply
    or acl_copy.request_whole(item._client, item._path, limit))
  if item._lease.may_have_id then
    id, why, failure = ids.of_item(item._place, item._node.name, item._czxid, limit)
  end
  if failure and item._node.session.alive then
    return nil, why, failure
  elseif needs_look then
    if item._before_request then
      item._before_request(false)
    end
    local state, message, code = state_of(item, limit)
    if state ~= "held" then
      return state and state == "deleted", message, code
    end
  end
  if acl_reply then
    original, why, failure = acl_reply()
    item._original_acl = original or item._original_acl
  end
  if not item._node.session.alive then
    return lose(item, "the session has ended")
  elseif failure then
    return nil, why, failure
  end
  return delete(item, limit, how, id)
end

-- Finds out what has become of a transaction whose caller has left. The next `remove` reports a success.
---@param item zklua.QueueItem
---@return nil
local function settle(item)
  local limit = { deadline = item._client:never(), fail_fast = false }
  local state, _, code = state_of(item, limit)
  if state == "deleted" and not item._over then
    item._is_removed, item._is_unreported = true, true
    item:_end()
  elseif retry.PASSING[code] and retry.pause(item._client) then
    return settle(item)
  end
end

-- LOST tells the program that it need not release the item. If that LOST came from an enclosing hold, the item is still
-- claimed, so it is released when the interrupted function has returned. Until then, shielded code can finish it.
---@param item zklua.QueueItem
local function release_after_caller(item)
  local task = item._client.runtime:waiter("done")
  local lease = task:leases()[1]
  local function release()
    if not item._over and (not lease or lease.is_over) then
      item:_abandon()
    end
  end
  item._has_releaser = true
  if lease then
    lease:on_change(release)
  else
    task.root:on_end(release)
  end
end

---@class zklua.QueueAcknowledgement
---@field more? fun(transaction: zklua.Transaction, id: zklua.QueueId|false|nil): any, string?, string?  adds
---  operations, or fails
---@field on_conflict (fun(): any, string|nil, string|nil)|nil  called if `more` creates a node that exists
---@field needs_proof boolean|nil  it matters that this client, and no other, has deleted the item
---@field needs_acl boolean|nil  its data may be stored again, so its ACL is read into `item._original_acl`
---@field keeps_id boolean|nil  `more` gives the id to a new item
---@field is_new boolean|nil  the item was read just now

-- Deletes item and claim in one transaction, through lost replies. False: another client has deleted the item, and the
-- claim was released.
---@param item zklua.QueueItem
---@param how zklua.QueueAcknowledgement
---@return boolean|nil done, string|nil message, string|nil code
local function remove(item, how)
  local client = item._client
  local limit, needs_look = { deadline = client:never() }, not how.is_new
  if item._settling and not item._over then
    local ended, message, code = item._settling:wait()
    if not ended then
      return nil, message, code
    end
  end
  while not item._over do
    local done, message, code = try(item, limit, how, needs_look)
    if done then
      item._is_removed = true
      item:_end()
      return true
    elseif done == false then
      failures.clean_up(item)
      done, message, code = Held.release(item)
      return done and false, message, code
    elseif retry.PASSING[code] then
      message, code = select(2, retry.pause(client))
    end
    if code and not item._over then
      item._settling = item._is_unsure and client.runtime:daemon(settle, item) or nil
      return nil, message, code
    end
    needs_look = true
  end
  if item._is_unreported then
    item._is_unreported = false
    return true
  end
  return item:_gone()
end

-- As `remove`, for the program: true also if another client has deleted the item.
---@param item zklua.QueueItem
---@param how zklua.QueueAcknowledgement
---@return true|nil, string|nil message, string|nil code
local function conclude(item, how)
  if item._released and not item._over then -- its release continues in the background
    return nil, ("LOST: item %s was released"):format(item._path), "LOST"
  end
  local done, message, code = remove(item, how)
  if done ~= nil then
    return true
  elseif code == "LOST" and not item._over and not item._has_releaser then
    release_after_caller(item)
  end
  return nil, message and item._is_unsure and not item._is_removed and errors.with_uncertainty(message) or message, code
end

-- Whether the item is there although the session has ended while our transaction was on its way.
-- That can take it no more once our worker has gone. nil: no server has answered in time.
---@param item zklua.QueueItem
---@return boolean|nil
local function is_left(item)
  local client = item._client
  local limit = client:limits({ fail_fast = false })
  while client:present_session().alive do
    local ok, _, code = client:delete(item._lease.worker,
      { missing_ok = true, deadline = limit.deadline, fail_fast = false, repeatable = by_caller })
    local stat
    if ok then
      stat, _, code = client:exists(item._path, limit)
    end
    if stat ~= nil then
      return stat and stat.czxid == item._czxid
    elseif not retry.PASSING[code] and code ~= "SESSIONEXPIRED" then
      return nil
    end
    retry.pause(client)
  end
end

---@param item zklua.QueueItem
---@return table|nil taken, string|nil message, string|nil code
local function take_for_good(item)
  local done, message, code = remove(item, { needs_proof = true, is_new = true, needs_acl = true })
  while done == nil and item._is_unsure and not item._over do
    done, message, code = remove(item, { needs_proof = true })
  end
  local session = item._node.session
  if done then
    return (unleased_items.new(item))
  elseif not session.alive and item._is_unsure and not is_left(item) then
    return nil, ("%s: the session ended while taking item %s; the item may be lost"):format(session.ended_code,
      item._path), session.ended_code
  end
  item:_abandon()
  return nil, message, code ~= "LOST" and code or nil
end

return { remove = remove, conclude = conclude, take_for_good = take_for_good }
