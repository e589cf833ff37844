--- Lets a transaction check that a queue's node is still the same one, and not a new node with the same path.
---
--- A queue that is deleted, or removed as an empty container, numbers its next items from 0 again, so the name of an
--- item can come back. A multi can only compare versions, and those start again too. So the first consumer of each
--- queue node marks it: it writes that node at version 0 and the parent of the claims, in one transaction. A new queue
--- node is then either unmarked, or the claims' version has changed, and a check of both versions fails either way.
--- The parent of the claims cannot be replaced unnoticed, because each transaction also checks a child of it.
---
--- The same transaction deletes the claims of the earlier queue, which would block the new items of their names.
--- So the release of a claim checks the claims' version too.
---
--- ZooKeeper cannot delete by czxid. So the read just before the delete (acknowledge.lua) is the only check if the
--- queue cannot be marked, if a program writes these nodes itself, or if a name comes back within one queue. Likewise,
--- if an operator deletes a claim or an id while its release is in flight, that release can delete the next one of its
--- name.
local by_caller = require "zklua.base.by_caller"
local items = require "zklua.recipes.queue.items"
local null = require "zklua.client.null"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local same = require "zklua.client.same_stat"
local transactions = require "zklua.client.transaction"

local ANY = -1
local REFUSED = { NOAUTH = true, LIMIT = true, QUOTAEXCEEDED = true } -- a queue that cannot be marked is used unmarked
local FREED_MAX = 1000 -- claims of an earlier queue that a mark deletes
local CHANGES_MAX = 3 -- versions of one node; a program that keeps writing it would make every check fail

local M = {}

---@class zklua.QueueGeneration
---@field stat zklua.Stat  of the parent of the items
---@field items integer  its version
---@field claims integer  the version of the parent of the claims
---@field changes integer  how often the versions had to be read again for this node
---@field has_freed boolean|nil  the mark has deleted claims, so earlier readings lack free items
---@field checks zklua.Transaction|nil  see `transaction`
---@field worker string|nil  the node that those check

---@param result { data: string, stat: zklua.Stat }
---@return string|table
local function same_data(result)
  return result.stat.null and null or result.data
end

---@param place zklua.QueuePlace
---@param claims { data: string, stat: zklua.Stat }
---@param parent { data: string, stat: zklua.Stat }
---@param deadline number
---@return zklua.QueueGeneration|nil generation, string|nil message, string|nil code
local function mark(place, claims, parent, deadline)
  local old, message, code = {}, nil, nil ---@type string[]|nil
  if claims.stat.czxid < parent.stat.czxid then
    old, message, code = place.client:read_children(place.claims, nil, { deadline = deadline }, function(path, _, stat)
      return stat.czxid < parent.stat.czxid and items.read(place.layout, paths.name(path)) and path
    end)
  end
  if not old then
    return nil, message, code
  end
  local transaction, results = place.client:transaction():set(place.items, same_data(parent), { version = 0 })
    :set(place.claims, same_data(claims), { version = claims.stat.version }), nil
  for i = 1, math.min(#old, FREED_MAX) do
    transaction:delete(old[i])
  end
  results, message, code = transaction:commit({ deadline = deadline, repeatable = by_caller })
  return results and { stat = results[1].stat, changes = 0, items = results[1].stat.version,
    claims = results[2].stat.version, has_freed = old[1] ~= nil }, message, code
end

--- Reads the generation, and marks it if this is its first consumer. A `transaction` with it finds the same
--- queue node as every read between this call and that transaction. False: the queue does not exist.
---@param place zklua.QueuePlace
---@param before zklua.QueueGeneration|nil  the generation whose check has failed
---@param deadline number|nil  default: none
---@return zklua.QueueGeneration|false|nil generation, string|nil message, string|nil code
function M.read(place, before, deadline)
  local limit, may_mark = { deadline = deadline or place.client:never() }, true
  while true do
    local results, message, code = place.client:read_parts({ { "get", place.claims }, { "get", place.items } }, limit)
    if not results then
      return nil, message, code
    end
    local claims, parent = results[1], results[2]
    if parent.code == "NONODE" then
      return false
    elseif parent.code then
      return nil, ("%s: cannot read queue %s"):format(parent.code, place.items), parent.code
    elseif parent.stat.version ~= 0 or not (may_mark and claims.stat) then
      local changes = before and same.node(before.stat, parent.stat) and before.changes + 1 or 0
      return { stat = parent.stat, changes = changes,
        items = changes < CHANGES_MAX and parent.stat.version or ANY,
        claims = changes < CHANGES_MAX and claims.stat and claims.stat.version or ANY }
    end
    local marked
    marked, message, code = mark(place, claims, parent, limit.deadline)
    if marked then
      return marked
    elseif retry.PASSING[code] then
      message, code = select(2, retry.pause(place.client))
    end
    may_mark = not REFUSED[code]
    if code and may_mark and code ~= "BADVERSION" and code ~= "NONODE" then
      return nil, message, code
    end
  end
end

--- Returns a new transaction that checks the generation, and first a consumer's worker node if that is given.
---@param place zklua.QueuePlace
---@param generation zklua.QueueGeneration
---@param worker string|nil
---@return zklua.Transaction
function M.transaction(place, generation, worker)
  if not generation.checks or generation.worker ~= worker then
    generation.worker = worker
    local checks = place.client:transaction():without_stats()
    generation.checks = (worker and checks:check(worker) or checks):check(place.items, { version = generation.items })
      :check(place.claims, { version = generation.claims })
  end
  return transactions.copy(generation.checks)
end

return M
