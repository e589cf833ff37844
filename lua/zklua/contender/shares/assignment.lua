--- Decides which member should have which item, for shares.lua. It sends no requests.
---
--- The rule: first each free item is placed, in the order of the items. Then each owned item is placed as if it were
--- free for a moment: always the last taken of the member with the greatest load for its weight. Every placement
--- changes the loads that the next one sees. No member both gives and gets an owned item in one plan: the second move
--- could happen first, and its item would go back to the same member. With a custom `place`, the last taken of all
--- comes first.
---
--- Items are kept sorted in buckets, by owner and class. If `place` is uniform and an item stays where it is, the rest
--- of its bucket stays too. So the time of a plan depends on the number of buckets and moves, not of items.
local sorted_keys = require "zklua.base.sorted_keys"
local sorted_set = require "zklua.base.sorted_set"

local FREE = {} -- in place of an owner
local OTHER = "*" -- the class of the kinds that no member names

---@class zklua.ShareItem
---@field name string
---@field owner string|nil
---@field notes table<string, string>|nil  the data of the other nodes beside its lock, by name

---@class zklua.AssignmentRules
---@field place fun(item: zklua.ShareItem, members: table[]): string|nil  nil: it stays
---@field uniform boolean|nil  `place` depends only on the members, and on the item's owner, notes and class
---@field kind_of (fun(name: string): string)|nil  members then have a set `kinds`

---@class zklua.Move
---@field name string
---@field from string|nil  nil for a free item
---@field to string

---@class zklua.Assignment
---@field free_with_notes integer  the number of such items
---@field private rules zklua.AssignmentRules
---@field private items table<string, table>
---@field private buckets table<string|table, table<string, table>>  by owner and class
---@field private named table<string, true>  the kinds that are classes of their own
local Assignment = {}
Assignment.__index = Assignment

local M = {}

---@param rules zklua.AssignmentRules
---@return zklua.Assignment
function M.new(rules)
  return setmetatable({ rules = rules, items = {}, buckets = {}, named = {}, free_with_notes = 0 }, Assignment)
end

local function came_first(a, b)
  if a.sequence == b.sequence then
    return a.name < b.name
  end
  return a.sequence < b.sequence
end

local function taken_last(a, b)
  if a.since == b.since then
    return came_first(b, a)
  end
  return a.since > b.since
end

local function insert(self, item, owner)
  local kind = self.rules.uniform and self.rules.kind_of and self.rules.kind_of(item.name)
  local class = self.named[kind] and kind or OTHER
  for _, name in ipairs(item.notes and sorted_keys(item.notes) or {}) do
    class = ("%s/%s/%s"):format(class, name, item.notes[name])
  end
  local classes = self.buckets[owner] or {}
  local bucket = classes[class]
    or { owner = owner, class = class, items = sorted_set.new(owner == FREE and came_first or taken_last) }
  self.buckets[owner], classes[class], item.bucket = classes, bucket, bucket
  bucket.items:add(item)
end

---@param name string  of an item, which may be unknown
function Assignment:remove(name)
  local item = self.items[name]
  if item then
    local bucket = item.bucket
    self.items[name] = nil
    self.free_with_notes = self.free_with_notes - (item.notes and bucket.owner == FREE and 1 or 0)
    bucket.items:remove(item)
    if bucket.items.count == 0 then
      local classes = self.buckets[bucket.owner]
      classes[bucket.class] = nil
      self.buckets[bucket.owner] = next(classes) and classes or nil
    end
  end
end

--- Adds an item, or replaces what is known of it.
---@param name string
---@param sequence integer  items are in the order of this number, then of their names
---@param owner string|nil
---@param since number  when the owner took it
---@param notes table<string, string>|nil
function Assignment:put(name, sequence, owner, since, notes)
  self:remove(name)
  self.items[name] = { name = name, sequence = sequence, since = since, notes = notes, bucket = false }
  self.free_with_notes = self.free_with_notes + (notes and not owner and 1 or 0)
  insert(self, self.items[name], owner or FREE)
end

---@param owner string
---@return boolean
function Assignment:has_items(owner)
  return self.buckets[owner] ~= nil
end

---@param name string  of an item, which may be unknown
---@return boolean
function Assignment:is_owned(name)
  return self.items[name] ~= nil and self.items[name].bucket.owner ~= FREE
end

--- The number of items without an owner.
---@return integer
function Assignment:count_free()
  local count = 0
  for _, bucket in pairs(self.buckets[FREE] or {}) do
    count = count + bucket.items.count
  end
  return count
end

-- Sorts the items into new buckets if the members name other kinds than before.
local function classify(self, members)
  local named = {}
  for _, member in ipairs(members) do
    for kind in pairs(member.kinds) do
      named[kind] = true
    end
  end
  if table.concat(sorted_keys(named), ",") ~= table.concat(sorted_keys(self.named), ",") then
    local before = self.buckets
    self.named, self.buckets = named, {}
    for owner, classes in pairs(before) do
      for _, bucket in pairs(classes) do
        for item in bucket.items:each() do
          insert(self, item, owner)
        end
      end
    end
  end
end

-- Whether the owned item `a` is placed before `b`. In this order, a member that gives items away gets none back.
local function most_loaded_first(a, b, by_name)
  local one, other = by_name[a.bucket.owner], by_name[b.bucket.owner]
  if one.load / one.weight == other.load / other.weight then
    return taken_last(a, b)
  end
  return one.load / one.weight > other.load / other.weight
end

-- Places the items of these buckets in the order of `less`, and appends to `moves`.
local function place_all(rules, buckets, less, members, by_name, moves)
  local heads, rest, roles = {}, {}, {} -- the next item of each bucket; bucket -> iterator; member -> "gives", "gets"
  for i, bucket in ipairs(buckets) do
    rest[bucket] = bucket.items:each()
    heads[i] = rest[bucket]()
  end
  local function comes_later(a, b)
    return less(b, a, by_name)
  end
  table.sort(heads, comes_later)
  while heads[1] do
    local item = table.remove(heads)
    local bucket = item.bucket
    local owner = by_name[bucket.owner]
    if owner then
      owner.load = owner.load - 1
    end
    local name = rules.place({ name = item.name, owner = owner and bucket.owner, notes = item.notes }, members)
    local chosen = by_name[name] or owner
    if owner and (chosen.on_probation or roles[owner] == "gets" or roles[chosen] == "gives") then
      chosen = owner
    elseif owner and chosen ~= owner and rules.uniform then
      roles[owner], roles[chosen] = "gives", "gets"
    end
    if chosen then
      chosen.load = chosen.load + 1
    end
    if chosen ~= owner then
      moves[#moves + 1] = { name = item.name, from = owner and bucket.owner, to = chosen.name }
    end
    if chosen ~= owner or not rules.uniform then
      heads[#heads + 1] = rest[bucket]()
      table.sort(heads, comes_later)
    end
  end
end

--- The items that should go to another member, in the order in which that was decided. An item whose owner is no
--- member is left alone: its lock is about to go.
---@param members table[]  each with a `name`; their `load` is set
---@param only_free boolean|nil  owned items stay where they are
---@return zklua.Move[]
function Assignment:plan(members, only_free)
  if self.rules.uniform and self.rules.kind_of then
    classify(self, members)
  end
  local by_name, free, owned, moves = {}, {}, {}, {}
  for _, bucket in pairs(self.buckets[FREE] or {}) do
    free[#free + 1] = bucket
  end
  for _, member in ipairs(members) do
    by_name[member.name], member.load = member, 0
    for _, bucket in pairs(self.buckets[member.name] or {}) do
      owned[#owned + 1], member.load = bucket, member.load + bucket.items.count
    end
  end
  place_all(self.rules, free, came_first, members, by_name, moves)
  place_all(self.rules, only_free and {} or owned, self.rules.uniform and most_loaded_first or taken_last, members,
    by_name, moves)
  return moves
end

return M
