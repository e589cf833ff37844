--- Claims items of a queue for the tasks of one client.
---
--- A claim is an ephemeral node with the name of its item. That name is not unique in time, so each claim has a proof
--- as its data, which settles a lost reply. The client also has one unique ephemeral node beside the claims, its
--- worker. Every write checks the worker, so that nothing is done on a later session.
local acl_copy = require "zklua.client.acl.copy"
local by_caller = require "zklua.base.by_caller"
local ephemeral = require "zklua.contender.ephemeral"
local errors = require "zklua.base.errors"
local generations = require "zklua.recipes.queue.generation"
local leases = require "zklua.recipes.queue.item"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local same = require "zklua.client.same_stat"
local uuid = require "zklua.base.uuid"

local EPHEMERAL = { ephemeral = true }

---@class zklua.QueueClaims
---@field client table
---@field place zklua.QueuePlace
---@field generation zklua.QueueGeneration|nil
---@field needs_acls boolean|nil  the items are deleted at once (`lease = false`), and may be requeued later
---@field private worker table|nil  a zklua.Ephemeral with `data` and `is_gone`
---@field private is_outdated boolean|nil  a check of the generation has failed
---@field private has_failed boolean|nil  the last claim
---@field private queue_stat zklua.Stat|nil  of the last queue node that was seen
---@field private count integer  of calls to `make`
local Claims = {}
Claims.__index = Claims

---@alias zklua.ClaimReading fun(): table[]|nil, string|nil, string|nil

---@class zklua.ClaimOutcome
---@field claims zklua.Ephemeral[]  that were made, one for each id from the first on
---@field taken string|nil  the name of an item that another consumer has claimed or removed
---@field lacks_ticket boolean|nil  another consumer has deleted the ticket
---@field reading zklua.ClaimReading|false|nil  of their items
---@field is_stale boolean|nil  the queue was deleted, so the names are another queue's
---@field unreadable string|nil  the name of an item whose ACL forbids reading it

---@alias zklua.OpenedItem { item: zklua.QueueItem?, name: string?, message: string?, code: string? }

local M = {}

---@param place zklua.QueuePlace
---@return zklua.QueueClaims
function M.new(place)
  return setmetatable({ client = place.client, place = place, count = 0 }, Claims)
end

--- Makes sure that the worker and the generation are known. False: the queue has changed meanwhile.
---@private
---@param id string
---@return boolean|nil ready, string|nil message, string|nil code
function Claims:prepare(id)
  local client, worker = self.client, self.worker
  if not (worker and worker.session.alive) or worker.is_gone then
    local node, message, code = ephemeral.make(client, { parent = self.place.claims,
      id = "_c_" .. uuid(true) .. "-worker", suffix = "", sequential = false, data = id }, client:never())
    if not node then
      return nil, message, code
    end
    node.data = id
    self.worker, self.generation = node, nil
  end
  if not self.generation or self.is_outdated then
    local now, message, code = generations.read(self.place, self.generation)
    if now == nil then
      return nil, message, code
    end
    local before = self.queue_stat
    self.generation, self.is_outdated, self.queue_stat = now or nil, false, now and now.stat or before
    return now and not now.has_freed and (not before or same.node(before, now.stat))
  end
  return true
end

--- The data of a claim: the worker's name, a count, and the consumer's id unless the worker has the same.
---@private
---@param id string|nil
---@return string
function Claims:proof(id)
  local worker = self.worker --[[@as table]]
  return ("%s %d%s"):format(worker.name, self.count, id and id ~= worker.data and " " .. id or "")
end

---@private
---@param name string
---@param proof string
---@return zklua.Ephemeral
function Claims:node(name, proof)
  local path = paths.child(self.place.claims, name)
  return { parent = self.place.claims, id = name, name = name, path = path, reusable = path,
    session = self.worker.session, unsure = false, proof = proof, parent_version = self.generation.claims }
end

--- Finds the claims that the last transaction has made, after a lost reply.
---@private
---@param names string[]
---@return zklua.Ephemeral[]|nil claims, string|nil message, string|nil code
function Claims:find(names)
  local client, worker, proof = self.client, self.worker --[[@as table]], self:proof() .. " "
  local limit = { deadline = client:never(), fail_fast = false }
  local ok, message, code = client:sync(self.place.claims, limit)
  if not ok then
    return nil, message, code
  end
  return client:read_children(self.place.claims, names, limit, function(path, data, stat)
    local is_ours = (data .. " "):sub(1, #proof) == proof and stat.ephemeral_owner == worker.session.id
    return is_ours and self:node(paths.name(path), data) or nil
  end)
end

--- Requests each item, its claim and its count of attempts, and then the parent of the ids. Returns a function that
--- waits for the results.
---@private
---@param claims zklua.Ephemeral[]
---@return zklua.ClaimReading, table|nil request
function Claims:read(claims)
  local client, place, reads, limit = self.client, self.place, {}, { deadline = self.client:never(), fail_fast = false }
  for i, claim in ipairs(claims) do
    local path = paths.child(place.items, claim.name)
    claim.acl_reply = self.needs_acls and acl_copy.request_whole(client, path, limit) or nil
    reads[3 * i - 2] = { "get", path }
    reads[3 * i - 1] = { "get", claim.path }
    reads[3 * i] = { "get", paths.child(place.tries, claim.name) }
  end
  reads[#reads + 1] = { "get", place.ids }
  local reply, request = client:begin_reads(reads, limit.deadline)
  return function()
    local results, code = reply()
    if results then
      return results
    end
    return retry.persist(client, claims[1].session, "while taking an item", client.read_parts, client, reads, limit,
      true, code)
  end, request
end

--- Claims all of `names` or none, and deletes the consumer's ticket, in one transaction.
---@param names string[]
---@param consumer_ids string[]  one for each name
---@param ticket zklua.Ephemeral|nil
---@param is_assigned boolean|nil  a race is unlikely. Then, and unless the last claim has failed, the read of the items
---  is pipelined
---@return zklua.ClaimOutcome|nil outcome, string|nil message, string|nil code
function Claims:make(names, consumer_ids, ticket, is_assigned)
  local ready, message, code = self:prepare(consumer_ids[1])
  if ready == nil then
    return nil, message, code
  elseif not ready or not self.worker.session.alive then
    return { claims = {}, is_stale = true }
  end
  self.count = self.count + 1
  local client, place, worker, claims = self.client, self.place, self.worker --[[@as table]], {}
  local transaction = generations.transaction(place, self.generation, worker.path)
  for i, name in ipairs(names) do
    claims[i] = self:node(name, self:proof(consumer_ids[i]))
    transaction:create(claims[i].path, claims[i].proof, EPHEMERAL):check(paths.child(place.items, name))
  end
  if ticket then
    transaction:delete(ticket.path)
  end
  local reading, index
  if is_assigned or not self.has_failed then
    transaction:on_submit(function()
      local request
      reading, request = self:read(claims)
      return request
    end)
  end
  message, code, index = select(2, transaction:commit({ deadline = client:never(), repeatable = by_caller }))
  local failed, outcome = transaction.paths[index], { claims = code and {} or claims, reading = not code and reading }
  self.has_failed = code ~= nil
  if errors.is_outcome_unknown(code) then
    outcome.claims, message, code =
      retry.persist(client, worker.session, "while taking an item", self.find, self, names)
    return outcome.claims and outcome, message, code
  elseif code == "QUOTAEXCEEDED" and names[2] then -- there may be room for one claim
    return self:make({ names[1] }, consumer_ids, ticket)
  elseif not failed then
    return not code and outcome or nil, message, code
  elseif ticket and failed == ticket.path and code == "NONODE" then
    outcome.lacks_ticket = true
  elseif failed == worker.path and code == "NONODE" then
    worker.is_gone = true
  elseif (failed == place.items or failed == place.claims) and (code == "BADVERSION" or code == "NONODE") then
    self.is_outdated = true
  elseif code == "NODEEXISTS" or code == "NONODE" then
    outcome.taken = paths.name(failed)
  elseif code ~= "NOAUTH" or paths.parent(failed) ~= place.items then
    return nil, message, code
  elseif paths.name(failed) ~= names[1] then -- the items before it are delivered first
    return self:make({ names[1] }, consumer_ids, ticket)
  else
    outcome.unreadable = names[1]
  end
  return outcome
end

--- Reads the items of new claims. Each result has a lease or an error, or is empty if the item has gone.
---@param outcome zklua.ClaimOutcome
---@param consumer_ids string[]
---@param consumer zklua.QueueConsumer
---@return zklua.OpenedItem[]|nil results, string|nil message, string|nil code
function Claims:open(outcome, consumer_ids, consumer)
  local client, place, opened = self.client, self.place, {}
  local results, message, code = (outcome.reading or self:read(outcome.claims))()
  for i, claim in ipairs(outcome.claims) do
    local path = paths.child(place.items, claim.name)
    local read, mine = results and results[3 * i - 2], results and results[3 * i - 1]
    if read and read.data and mine.data == claim.proof then
      local ids_stat = results[#results].stat
      claim.czxid = mine.stat.czxid
      opened[i] = { item = leases.new(place, { claim = claim, worker = self.worker.path, id = consumer_ids[i],
        generation = self.generation, path = path, node = read, tries = results[3 * i], consumer = consumer,
        may_have_id = ids_stat and ids_stat.pzxid >= read.stat.czxid }) }
    else
      ephemeral.sweep(client, claim)
      opened[i] = read and read.code and read.code ~= "NONODE" and self:unreadable(claim.name, read.code) or {}
    end
  end
  return results and opened, message, code
end

--- The error for an item that cannot be read.
---@param name string
---@param code string
---@return zklua.OpenedItem
function Claims:unreadable(name, code)
  local path = paths.child(self.place.items, name)
  return { name = name, code = code, message = code == "NOAUTH" and "NOAUTH: cannot read item " .. path
    or select(2, self.client.connection:failed(code, nil, "get", path)) }
end

--- Deletes the worker, in the background. The next claim creates another.
function Claims:retire()
  if self.worker then
    ephemeral.sweep(self.client, self.worker)
  end
  self.worker = nil
end

return M
