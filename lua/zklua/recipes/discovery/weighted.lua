--- Smooth weighted round robin. At each pick every candidate gains its weight as credit; the one with the most credit
--- is chosen, and pays the sum of the weights. Up to FAN_OUT instances, the order is that of nginx's upstream module.
---
--- A pass over all instances would make a pick's cost grow with their number. So they are the leaves of a tree, and
--- each level chooses among at most FAN_OUT groups: 1,000 instances need three levels.
local FAN_OUT = 10

--- Picks among which a random start lies, rounded up to whole rounds. Their shares are exact to about one in this many.
local STARTS = 300

--- An instance, or a list of further nodes.
---@class zklua.discovery.Node
---@field name string|nil
---@field weight number
---@field credit number
---@field entry zklua.discovery.Entry|nil
---@field parent zklua.discovery.Node|nil
---@field [integer] zklua.discovery.Node

---@class zklua.discovery.Weighted
---@field root zklua.discovery.Node
---@field nodes table<string, zklua.discovery.Node>  all but the root, by a name that outlasts a change of the instances
local Weighted = {}
Weighted.__index = Weighted

local M = {}

-- A node starts with the share of credit that it had before. Starting at zero would favour the first instances
-- whenever changes are frequent.
local function group(self, children, from, previous)
  local node = { weight = 0, credit = 0 } ---@type zklua.discovery.Node
  local total = 0
  for i = from, math.min(from + FAN_OUT - 1, #children) do
    node[#node + 1], node.weight = children[i], node.weight + children[i].weight
  end
  for _, child in ipairs(node) do
    local old = previous[child.name]
    child.credit = old and old.credit * node.weight / old.parent.weight or 0
    child.parent, self.nodes[child.name], total = node, child, total + child.credit
  end
  for _, child in ipairs(node) do
    child.credit = child.credit - total / #node
  end
  return node
end

---@param entries zklua.discovery.Entry[]  at least one; their weights are positive
---@param before zklua.discovery.Weighted|nil  the schedule that this one continues
---@param start integer  without `before`: 0, or a random number that selects the first pick
---@return zklua.discovery.Weighted
function M.new(entries, before, start)
  local self, level, depth = setmetatable({ nodes = {} }, Weighted), {}, 0
  for i, entry in ipairs(entries) do
    level[i] = { name = entry.name, weight = entry.weight, credit = 0, entry = entry }
  end
  repeat
    local groups = {}
    for from = 1, #level, FAN_OUT do
      groups[#groups + 1] = group(self, level, from, before and before.nodes or {})
      groups[#groups].name = ("%d/%d"):format(depth, from) -- no node's name has a slash
    end
    level, depth = groups, depth + 1
  until #level == 1
  self.root = level[1]
  for _ = 1, before and 0 or start % (#entries * math.ceil(STARTS / #entries)) do
    self:next()
  end
  return self
end

---@return zklua.discovery.Entry
function Weighted:next()
  local node = self.root
  repeat
    local best, most = node[1], -math.huge
    for i = 1, #node do
      local child = node[i]
      local credit = child.credit + child.weight
      child.credit = credit
      if credit > most then
        best, most = child, credit
      end
    end
    best.credit, node = most - node.weight, best
  until node.entry
  return node.entry
end

return M
