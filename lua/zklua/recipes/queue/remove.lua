--- Removes an item that no consumer holds.
---
--- One transaction deletes the item, its id and its nodes in `PATH-tries`. It also creates and deletes the item's
--- claim, so it fails if any consumer holds the item. Like an acknowledgement, it checks the generation
--- (generation.lua). That needs a unique node beside the claims, the anchor, which has a worker's name so that
--- consumers ignore it.
local ephemeral = require "zklua.contender.ephemeral"
local generations = require "zklua.recipes.queue.generation"
local ids = require "zklua.recipes.queue.ids"
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local uuid = require "zklua.base.uuid"

---@class zklua.QueueRemoval
---@field place zklua.QueuePlace
---@field limit { deadline: number }
---@field advice zklua.RemovalAdvice
---@field name string  of the item
---@field czxid number|nil  of the item, once known
---@field generation zklua.QueueGeneration|false|nil
---@field refused table<string, true>  paths of an id or a count that this client may not delete; a sweep deletes them

--- How a caller deletes the node of a leased item, and how it passes an id.
---@alias zklua.RemovalAdvice { delete: (fun(path: string): string), id: string }

local M = {}

---@type zklua.RemovalAdvice
M.ADVICE = { id = "pass { id = ID }", delete = function(path) return ("call c:delete(%q)"):format(path) end }

-- Reads the item and its nodes in `PATH-tries`. An unreadable item has no data and no stat. False: it is missing.
---@param removal zklua.QueueRemoval
---@return { data: string?, stat: zklua.Stat?, is_counted: boolean, has_failed: boolean }|false|nil, string?, string?
local function read(removal)
  local place, name = removal.place, removal.name
  local results, message, code = place.client:read_parts({ { "get", paths.child(place.items, name) },
    { "get", paths.child(place.tries, name) }, { "get", items.failure_path(place, name) } }, removal.limit, true)
  if not results then
    return nil, message, code
  end
  local stat = results[1].stat
  removal.czxid = removal.czxid or stat and stat.czxid
  return results[1].code ~= "NONODE" and (not stat or stat.czxid == removal.czxid)
    and { data = results[1].data, stat = stat, is_counted = results[2].stat ~= nil,
      has_failed = results[3].code ~= "NONODE" and results[2].stat ~= nil }
end

-- One attempt. Returns the item, false if it is missing, or nil without a code to try again.
---@param removal zklua.QueueRemoval
---@param anchor string  its path
---@return zklua.PeekedItem|false|nil item, string|nil message, string|nil code
local function try(removal, anchor)
  local place, limit, node, id = removal.place, removal.limit, nil, nil
  local generation, message, code = generations.read(place, removal.generation or nil, limit.deadline)
  if generation then
    node, message, code = read(removal)
  end
  if node and node.stat then
    id, message, code = ids.of_item(place, removal.name, node.stat.czxid, limit)
  end
  if code then
    return nil, message, code
  elseif not (generation and node) then
    return false
  end
  local path, claim = paths.child(place.items, removal.name), paths.child(place.claims, removal.name)
  local count, refused = paths.child(place.tries, removal.name), removal.refused
  local transaction = generations.transaction(place, generation)
    :delete(anchor):delete(path, { version = node.stat and node.stat.version })
    :create(claim, "", { ephemeral = true }):delete(claim)
  ids.delete(transaction, id and not (refused[id.link] or refused[id.path]) and id)
  if node.is_counted and not refused[count] then
    transaction:delete(count)
  end
  if node.has_failed and not refused[count] then
    transaction:delete(items.failure_path(place, removal.name))
  end
  local results, why, reason, index = transaction:commit({ deadline = limit.deadline, repeatable = true })
  local failed = transaction.paths[index]
  removal.generation = generation
  if results then
    local list = node.data and items.unpack(place.layout, node.data)
    return readable.record({ path = path, data = list and list[1] or node.data })
  elseif reason == "NODEEXISTS" then
    return nil, ("BUSY: item %s is leased by a consumer; nothing was removed. To stop further attempts, %s")
      :format(path, removal.advice.delete(path)), "BUSY"
  elseif reason == "NOAUTH" and (failed == count or id and (failed == id.link or failed == id.path)) then
    refused[failed] = true
  elseif not (failed and (reason == "NONODE" or reason == "BADVERSION")) then
    return nil, why, reason
  end
end

---@param place zklua.QueuePlace
---@param name string
---@param czxid number|nil
---@param limit { deadline: number }
---@param advice zklua.RemovalAdvice
---@return zklua.PeekedItem|false|nil item, string|nil message, string|nil code
local function remove(place, name, czxid, limit, advice)
  local removal = { place = place, limit = limit, advice = advice, name = name, czxid = czxid, refused = {} }
  local found, message, code = read(removal)
  while found do
    local anchor, item
    anchor, message, code = ephemeral.make(place.client, { parent = place.claims,
      id = "_c_" .. uuid(true) .. "-worker", suffix = "", sequential = false, data = "" }, limit.deadline)
    if anchor then
      item, message, code = try(removal, anchor.path)
      if item then
        ephemeral.untie(anchor)
      else
        ephemeral.remove(place.client, anchor)
      end
    end
    if item ~= nil or code then
      return item, message, code
    end
  end
  return found --[[@as false|nil]], message, code
end

--- Removes an item by its name or its path.
---@param place zklua.QueuePlace
---@param item string
---@param limit { deadline: number }
---@param advice zklua.RemovalAdvice
---@return zklua.PeekedItem|nil item, string|nil message, string|nil code
function M.by_name(place, item, limit, advice)
  local name, removed, message, code = item:match("[^/%c]*$"), nil, nil, nil
  local is_child = (item == name or item == place.items .. "/" .. name) and not paths.problem("/" .. name)
  local dialect = is_child and items.foreign(name)
  local is_item = is_child and items.read(place.layout, name)
  if is_item then
    removed, message, code = remove(place, name, nil, limit, advice)
  elseif dialect and place.client:exists(paths.child(place.items, name), limit) then
    return nil, ("FOREIGN: %s/%s is an item in another dialect; use dialect = %s"):format(place.items, name, dialect),
      "FOREIGN"
  end
  if removed or code then
    return removed or nil, message, code
  end
  return nil, ("NONODE: queue %s has no item %s"):format(place.items, readable.words(item))
    .. (is_item and "" or "; to remove an item by its id, " .. advice.id), "NONODE"
end

--- Removes the item that has an id. A delayed retry replaces both the item and the id's link, so an id has no item
--- only if it is missing, or if its link is still the same afterwards.
---@param place zklua.QueuePlace
---@param id string
---@param limit { deadline: number }
---@param advice zklua.RemovalAdvice
---@return zklua.PeekedItem|nil item, string|nil message, string|nil code
function M.by_id(place, id, limit, advice)
  local path, link = ids.path(place, id), nil
  while true do
    local found, message, code = ids.find(place, path, limit)
    local removed
    if found and (not found.id or found.id.link == link) then
      return nil, ("NONODE: queue %s has no item with the id %s"):format(place.items, readable.words(id)), "NONODE"
    elseif found and found.item then
      removed, message, code = remove(place, paths.name(found.item), found.id.czxid, limit, advice)
    end
    if removed or not found or code then
      return removed or nil, message, code
    end
    link = found.id.link
  end
end

return M
