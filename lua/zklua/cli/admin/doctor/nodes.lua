--- What is known of the nodes. A walk shows each to `add`, which keeps what node_checks.lua needs and no more.
local limits = require "zklua.cli.admin.doctor.limits"
local paths = require "zklua.base.path"
local sequence = require "zklua.base.sequence"

local Nodes = {}
Nodes.__index = Nodes

local M = {}

local NAME_BYTES = 4 -- in front of each name in a list
local VERSIONS = { "version", "aversion" }

---@class zklua.admin.Nodes
---@field count integer      nodes that were looked at
---@field stopped string|nil  where it stopped, with more to come
---@field sequences { path: string, used: number }[]|nil  nil: the server does not show its sequence counters
---@field quotas { path: string, limits: table, used: table, gone: boolean }[]|nil
---@field orphans { path: string, owner: string }[]|nil  ephemeral nodes without a session
---@field packet number|nil   the server's jute.maxbuffer, if it is known
---@field enforces_quotas boolean|nil  the server's enforceQuota, if it is known

---@param packet number|nil
function M.new(packet)
  return setmetatable({
    packet = packet,
    count = 0, large = {}, wide = {}, widest = {}, owners = {}, newest = 0, sequences = {}, versions = {},
  }, Nodes)
end

---@param node zklua.trees.Node
function Nodes:add(node)
  self.count = self.count + 1
  local path, size, owner = node.path, node.data_length or 0, node.ephemeral_owner
  self.newest = math.max(self.newest, node.mtime or 0)
  if size + #path >= (self.packet or limits.PACKET) * limits.PART_USED then
    self.large[#self.large + 1] = { path = path, bytes = size }
  end
  if (node.children_count or 0) >= limits.CHILDREN then
    self.wide[path] = { path = path, children = node.children_count, seen = 0, bytes = 0 }
    self.widest[#self.widest + 1] = self.wide[path]
  end
  local parent = self.widest[1] and self.wide[paths.parent(path) or ""]
  if parent then
    parent.seen, parent.bytes = parent.seen + 1, parent.bytes + #paths.name(path) + NAME_BYTES
  end
  local used = sequence.next({ cversion = node.cversion or 0, children_count = node.children_count or 0 })
  if self.sequences and used >= limits.COUNTER_NOTE then
    self.sequences[#self.sequences + 1] = { path = path, used = used }
  end
  for _, kind in ipairs(VERSIONS) do
    used = (node[kind] or 0) % 2 ^ 32 -- a negative one has wrapped around
    if used >= limits.COUNTER_NOTE then
      self.versions[#self.versions + 1] = { path = path, used = used, kind = kind, version = node[kind] }
    end
  end
  if owner and not self.owners[owner] then
    self.owners[owner] = path
  end
end

return M
