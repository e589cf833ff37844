--- Lets a transaction check that a queue's node is still the same one, and not a new node with the same path.
---
--- A queue that is deleted, or removed as an empty container, numbers its next items from 0 again, so the name of an
--- item can come back. A multi can only compare versions, and those start again too. So the first consumer of each
--- queue node marks it: it writes that node at version 0 and the parent of the claims, in one transaction. A new queue
--- node is then either unmarked, or the claims' version has changed, and a check of both versions fails either way.
--- The parent of the claims cannot be replaced unnoticed, because each transaction also checks a child of it.
local null = require "zklua.client.null"
local retry = require "zklua.contender.retry"

local ANY = -1
local CHANGES_MAX = 3 -- versions of one node; a program that keeps writing it would make every check fail

local M = { CHECKS = 2 } -- operations that `add_checks` adds

---@class zklua.QueueGeneration
---@field czxid number  of the parent of the items
---@field items integer  its version
---@field claims integer  the version of the parent of the claims
---@field changes integer  how often the versions had to be read again for this czxid

---@param result { data: string, stat: zklua.Stat }
---@return string|table
local function same_data(result)
  return result.stat.null and null or result.data
end

---@param client table
---@param place zklua.QueuePlace
---@param item string  the path of an item
---@param claims table  the result of a `get`
---@param parent table  the same
---@return boolean read_again  false if the mark is not permitted
local function mark(client, place, item, claims, parent)
  local ok, _, code = client:transaction():set(place.items, same_data(parent), { version = 0 })
    :set(place.claims, same_data(claims), { version = claims.stat.version }):check(item)
    :commit({ deadline = client:never(), repeatable = false })
  if retry.PASSING[code] then
    return retry.pause(client) == true
  end
  return ok ~= nil or code == "BADVERSION"
end

--- Reads the generation, and marks it if this is its first consumer. Read or check `item` only afterwards: a
--- transaction with `add_checks` then finds the node that this read found. False: the queue or its claims do not exist.
---@param client table
---@param place zklua.QueuePlace
---@param item string  the path of an item; a queue without it is not marked
---@param before zklua.QueueGeneration|nil  the generation whose check has failed
---@return zklua.QueueGeneration|false|nil generation, string|nil message, string|nil code
function M.read(client, place, item, before)
  while true do
    local results, message, code = client:read_parts({ { "get", place.claims }, { "get", place.items } },
      { deadline = client:never() })
    if not results then
      return nil, message, code
    end
    local claims, parent = results[1], results[2]
    code = claims.code or parent.code
    if code == "NONODE" then
      return false
    elseif code then
      return nil, ("%s: cannot read queue %s"):format(code, place.items), code
    elseif parent.stat.version ~= 0 or not mark(client, place, item, claims, parent) then
      local changes = before and before.czxid == parent.stat.czxid and before.changes + 1 or 0
      return { czxid = parent.stat.czxid, changes = changes,
        items = changes < CHANGES_MAX and parent.stat.version or ANY,
        claims = changes < CHANGES_MAX and claims.stat.version or ANY }
    end
  end
end

---@param transaction zklua.Transaction
---@param place zklua.QueuePlace
---@param generation zklua.QueueGeneration
---@return zklua.Transaction
function M.add_checks(transaction, place, generation)
  return transaction:check(place.items, { version = generation.items })
    :check(place.claims, { version = generation.claims })
end

return M
