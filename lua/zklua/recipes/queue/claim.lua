--- Claims items of a queue for the tasks of one client.
---
--- A claim is an ephemeral node with the name of its item. That name is not unique in time, so each claim has a proof
--- as its data, which settles a lost reply. The client also has one unique ephemeral node beside the claims, its
--- worker. Every write checks the worker, so that nothing is done on a later session.
---
--- One attempt claims a batch of items in one transaction. Several attempts can be sent together, each starting one
--- item later. They all count up the worker's version, so only the first that finds its items free succeeds. That
--- keeps the order of the queue, and lets a consumer overtake faster ones that would always be one item ahead.
local by_caller = require "zklua.base.by_caller"
local each = require "zklua.task.each"
local ephemeral = require "zklua.contender.ephemeral"
local errors = require "zklua.base.errors"
local generations = require "zklua.recipes.queue.generation"
local leases = require "zklua.recipes.queue.item"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local same = require "zklua.client.same"
local uuid = require "zklua.base.uuid"

local GUARDS = 1 + generations.CHECKS -- operations before those of the first item

---@class zklua.QueueClaims
---@field client table
---@field place zklua.QueuePlace
---@field generation zklua.QueueGeneration|nil
---@field attempts_max number  1 if the client's ACL forbids it to write its worker
---@field private worker table|nil  a zklua.Ephemeral with `data`, `version` and `is_gone`
---@field private is_outdated boolean|nil  a check of the generation has failed
---@field private queue_stat zklua.Stat|nil  of the last queue node that was seen
---@field private count integer  of calls to `make`
local Claims = {}
Claims.__index = Claims

---@class zklua.ClaimOutcome
---@field claims zklua.Ephemeral[]  that were made, one for each id from the first on
---@field taken table<string, true>  names that another consumer has claimed or removed
---@field is_stale boolean|nil  the queue was deleted, so the names are another queue's
---@field unreadable string|nil  the name of an item whose ACL forbids reading it

---@alias zklua.OpenedItem { item: zklua.QueueItem?, name: string?, message: string?, code: string? }

local M = {}

---@param client table
---@param place zklua.QueuePlace
---@return zklua.QueueClaims
function M.new(client, place)
  return setmetatable({ client = client, place = place, count = 0, attempts_max = math.huge }, Claims)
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
    node.data, node.version = id, 0
    self.worker, self.generation = node, nil
  elseif not worker.version then
    local stat, message, code = client:exists(worker.path, { deadline = client:never() })
    if stat == nil then
      return nil, message, code
    end
    worker.version = stat and stat.version or 0
  end
  if not self.generation or self.is_outdated then
    local now, message, code = generations.read(client, self.place, self.generation)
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
    session = self.worker.session, unsure = false, proof = proof }
end

--- Sends one attempt, for the names from `first` on.
---@private
---@param names string[]
---@param ids string[]
---@param first integer
---@return { claims: zklua.Ephemeral[], message: string|nil, code: string|nil, index: integer|nil }
function Claims:attempt(names, ids, first)
  local client, worker, claims = self.client, self.worker --[[@as table]], {}
  local transaction = client:transaction()
  if #names > #ids then
    transaction:set(worker.path, worker.data, { version = worker.version })
  else
    transaction:check(worker.path)
  end
  generations.add_checks(transaction, self.place, self.generation)
  for i, id in ipairs(ids) do
    local claim = self:node(names[first + i - 1], self:proof(id))
    transaction:create(claim.path, claim.proof, { ephemeral = true }):check(paths.child(self.place.items, claim.name))
    claims[i] = claim
  end
  -- A later attempt must not wait for a connection: it would pass over the items of earlier ones that were lost.
  local _, message, code, index = transaction:commit({ deadline = client:never(), repeatable = by_caller,
    fail_fast = first > 1 or nil })
  return { claims = claims, message = message, code = code, index = index }
end

--- Finds the claims that the last attempts have made, after a lost reply.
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

--- Notes what a failed attempt says about the items. False: the failure is the caller's to report.
---@private
---@param outcome zklua.ClaimOutcome
---@param result table  of `attempt`
---@param is_one_of_several boolean
---@return boolean understood
function Claims:note_failure(outcome, result, is_one_of_several)
  local code, index = result.code, result.index or 0
  local claim = index > GUARDS and result.claims[math.ceil((index - GUARDS) / 2)]
  if claim and (code == "NODEEXISTS" or code == "NONODE") then
    outcome.taken[claim.name] = true
  elseif claim and code == "NOAUTH" and (index - GUARDS) % 2 == 0 then
    outcome.unreadable = outcome.unreadable or claim.name
  elseif index == 1 and code == "NOAUTH" and is_one_of_several then
    self.attempts_max = 1
  elseif index == 1 and code == "BADVERSION" then -- it is read again
    self.worker.version = nil
  elseif index == 1 and code == "NONODE" then
    self.worker.is_gone = true
  elseif index > 1 and not claim and (code == "BADVERSION" or code == "NONODE") then
    self.is_outdated = true
  else
    return false
  end
  return true
end

--- Tries to claim one item for each of `ids`: the first consecutive free ones among `names`.
---@param names string[]  in the order of the queue; each name beyond the number of ids costs one more request
---@param ids string[]  of the consumers
---@return zklua.ClaimOutcome|nil outcome, string|nil message, string|nil code
function Claims:make(names, ids)
  local outcome = { claims = {}, taken = {} }
  local ready, message, code = self:prepare(ids[1])
  if ready == nil then
    return nil, message, code
  elseif not ready or not self.worker.session.alive then
    outcome.is_stale = true
    return outcome
  end
  self.count = self.count + 1
  local client, worker, results = self.client, self.worker --[[@as table]], nil
  if #names == #ids then
    results = { self:attempt(names, ids, 1) }
  else
    local firsts = {}
    for i = 1, #names - #ids + 1 do
      firsts[i] = i
    end
    results = assert(each(client.runtime, firsts, function(first) return self:attempt(names, ids, first) end))
  end
  local made, failure, is_unsure
  for _, result in ipairs(results) do
    is_unsure = is_unsure or errors.is_outcome_unknown(result.code)
    if not result.code then
      made = result.claims
      break
    elseif result.code == "NOTCONNECTED" and result ~= results[1] then
      break -- not sent, and neither were the later ones
    elseif is_unsure or not self:note_failure(outcome, result, #results > 1) then
      failure = failure or result
    end
  end
  if is_unsure and not made then
    made, message, code = retry.persist(client, worker.session, "while taking an item", self.find, self, names)
    if not made then
      return nil, message, code
    end
  end
  if made and made[1] then
    outcome.claims, worker.version = made, worker.version and worker.version + (#results > 1 and 1 or 0)
  elseif failure then
    return nil, failure.message, failure.code
  end
  return outcome
end

--- Reads the items of new claims. Each result has a lease or an error, or is empty if the item has gone.
---@param claims zklua.Ephemeral[]
---@param ids string[]
---@param consumer zklua.QueueConsumer
---@return zklua.OpenedItem[]|nil results, string|nil message, string|nil code
function Claims:open(claims, ids, consumer)
  local client, place, reads, opened = self.client, self.place, {}, {}
  for i, claim in ipairs(claims) do
    reads[3 * i - 2] = { "get", paths.child(place.items, claim.name) }
    reads[3 * i - 1] = { "get", claim.path }
    reads[3 * i] = { "get", paths.child(place.tries, claim.name) }
  end
  local results, message, code = retry.persist(client, claims[1].session, "while taking an item",
    client.read_parts, client, reads, { deadline = client:never(), fail_fast = false }, true)
  for i, claim in ipairs(claims) do
    local path, read, mine = reads[3 * i - 2][2], results and results[3 * i - 2], results and results[3 * i - 1]
    if read and read.data and mine.data == claim.proof then
      claim.czxid = mine.stat.czxid
      opened[i] = { item = leases.new(client, place, { claim = claim, worker = self.worker.path, id = ids[i],
        generation = self.generation, path = path, node = read, tries = results[3 * i].data, consumer = consumer }) }
    else
      ephemeral.sweep(client, claim)
      opened[i] = read and read.code and read.code ~= "NONODE" and self:unreadable(claim.name, read.code) or {}
    end
  end
  return results and opened, message, code
end

--- Deletes claims that an earlier queue of this path has left. Returns whether there were any.
---@return boolean|nil has_freed, string|nil message, string|nil code
function Claims:free_old()
  local generation, message, code = generations.read(self.client, self.place)
  if generation == nil then
    return nil, message, code
  end
  return generation and generation.has_freed or false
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
