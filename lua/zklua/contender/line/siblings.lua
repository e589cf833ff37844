--- Decides which children of a lock's or election's path are contenders, and which make it FOREIGN.
---
--- Names decide for the known dialects, at no cost. A stat is read only for a child whose name leaves doubt: it ends in
--- ten digits but has no known shape.
---
--- In a long wait queue nearly all names are plain: in the queue's own dialect, with a regular number. Scans in C pick
--- the few of those that matter, so the work in Lua does not grow with the number of waiters.
local dialects = require "zklua.contender.dialect"
local paths = require "zklua.base.path"
local stats = require "zklua.contender.stats"

local SHORT = 4 -- names; up to here, scans cost more than they save

local siblings = {}

---@class zklua.SiblingView  what one contender or observer has learned about the children
---@field stats table<string, table|false>  by path; false: deleted
---@field counter number  the server has given only numbers below this one
---@field mine number|nil  the contender's own number

-- Whether a child of no known shape may be a contender. A persistent one is if it looks like a sequential node of a
-- home-made lock. It is not if it is named by digits alone, has had children, or has a number that the server has
-- not given yet.
---@param entry { name: string, sequence: number }
---@param stat table|false
---@param view zklua.SiblingView
---@return boolean
local function may_contend(entry, stat, view)
  if not stat or stat.ephemeral_owner then
    return stat ~= false
  end
  return entry.name:find("%D") ~= nil and stat.cversion == 0 and entry.sequence % 2 ^ 32 < view.counter
end

-- Adds the entries of `doubtful` that contend to `entries`.
---@param line table  of line.lua
---@param entries table[]
---@param doubtful table[]
---@param view zklua.SiblingView
---@param deadline number
---@return table[]|nil entries, string|nil message, string|nil code
local function add_doubtful(line, entries, doubtful, view, deadline)
  local list = {}
  for i, entry in ipairs(doubtful) do
    list[i] = paths.child(line.path, entry.name)
  end
  local ok, message, code = stats.read(line.client, list, view.stats, deadline)
  if not ok then
    return nil, message, code
  end
  for i, entry in ipairs(doubtful) do
    if may_contend(entry, view.stats[list[i]], view) then
      if entry.why then
        return nil, ("FOREIGN: %s %s"):format(list[i], entry.why), "FOREIGN"
      end
      entries[#entries + 1] = entry
    end
  end
  return entries
end

-- Adds the entries of `before`, which are named by digits alone and precede the contender. It waits for the last and
-- names the first, so only those must be real contenders: stats are read from each end until one is found.
---@param line table  of line.lua
---@param entries table[]
---@param before table[]
---@param view zklua.SiblingView
---@param deadline number
---@return table[]|nil entries, string|nil message, string|nil code
local function add_before(line, entries, before, view, deadline)
  for _, direction in ipairs({ 1, -1 }) do
    table.sort(before, function(a, b)
      return direction * a.sequence < direction * b.sequence
    end)
    local count, size = #entries, 1
    while before[1] and #entries == count do
      local batch = {}
      for i = 1, math.min(size, #before) do
        batch[i] = table.remove(before)
      end
      local ok, message, code = add_doubtful(line, entries, batch, view, deadline)
      if not ok then
        return nil, message, code
      end
      size = 2 * size
    end
  end
  for _, entry in ipairs(before) do
    entries[#entries + 1] = entry
  end
  return entries
end

---@param shape { prefix: string|nil, words: string[], stems: string[]|nil }
---@param below number|nil
---@param others boolean|nil
---@return zklua.core.Filter
local function filter_of(shape, below, others)
  return { prefix = shape.prefix, words = shape.words, stems = shape.stems, from = 0, below = below, others = others }
end

-- Returns the names that are not plain, and a description of the plain ones. If no scan applies, returns all names.
---@param line table  of line.lua
---@param listing zklua.core.Listing
---@return string[] names, zklua.PlainNames|nil plain
local function irregular(line, listing)
  if listing:count() <= SHORT then
    return listing:names()
  end
  local plain = line._plain or dialects.plain_names(line._excludes)
  line._plain = plain
  if plain.unless and listing:count(plain.unless) > 0 then
    return listing:names()
  end
  return listing:names(filter_of(plain.all, nil, true)), plain
end

-- Appends to `names` those of the other lists that it does not have yet.
---@param names string[]
---@param lists string[][]
local function merge(names, lists)
  local seen = {}
  for _, name in ipairs(names) do
    seen[name] = true
  end
  for _, list in ipairs(lists) do
    for _, name in ipairs(list) do
      if not seen[name] then
        names[#names + 1], seen[name] = name, true
      end
    end
  end
end

--- Returns the names that a contender must examine: its own, others with its id, the first and the last plain one
--- that blocks it, and all that are not plain.
---@param line table  of line.lua
---@param listing zklua.core.Listing
---@param node zklua.Ephemeral
---@param sequence number  of `node`
---@return string[]
function siblings.around(line, listing, node, sequence)
  local names, plain = irregular(line, listing)
  if plain then
    local before = filter_of(plain.excluding, sequence)
    local own = node.proof and { listing:contains(node.name) and node.name or nil }
      or listing:names({ prefix = node.id })
    local nearest = listing:highest(math.max(#own, 1), before) -- the duplicates of `node` do not block it
    merge(names, { own, nearest, nearest[1] and (listing:lowest(1, before)) })
  end
  return names
end

--- Returns the first `count` plain names, and all that are not plain.
---@param line table  of line.lua
---@param listing zklua.core.Listing
---@param count integer
---@return string[]
function siblings.front(line, listing, count)
  local names, plain = irregular(line, listing)
  if plain then
    merge(names, { (listing:lowest(count, filter_of(plain.all))) })
  end
  return names
end

--- Returns the contenders among the children `names` of a line, in no order.
---@param line table  of line.lua
---@param names string[]
---@param view zklua.SiblingView
---@param deadline number
---@return { name: string, sequence: number, excludes: boolean }[]|nil, string|nil message, string|nil code
function siblings.contenders(line, names, view, deadline)
  local entries, doubtful, before = {}, {}, {}
  local by_digits = line._excludes[""]
  table.sort(names) -- so that an error names the same child on every server
  for _, name in ipairs(names) do
    local number, excludes, why = dialects.contender(line._excludes, name)
    if number then
      local list = entries
      if why and dialects.shape(name) ~= dialects.OWN then
        return nil, ("FOREIGN: %s %s"):format(paths.child(line.path, name), why), "FOREIGN"
      elseif why then
        list = doubtful
      elseif by_digits and name:find("^%-%d+$") then
        list = doubtful
      elseif by_digits and not name:find("%D") and number < (view.mine or math.huge) then
        list = view.mine and before or doubtful
      end
      list[#list + 1] = { name = name, sequence = number, excludes = excludes, why = why }
    end
  end
  if not (before[1] or doubtful[1]) then
    return entries
  end
  local ok, message, code = add_before(line, entries, before, view, deadline)
  if not ok then
    return nil, message, code
  end
  return add_doubtful(line, entries, doubtful, view, deadline)
end

return siblings
