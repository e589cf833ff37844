--- Follows the committed member list, checks that each transaction had its quorums, and counts reconfigurations.
local bytes = require("sim.bytes")
local lists = require("sim.reconfig.lists")
local zx = require("sim.ensemble.chronicle").zx

local Ledger = {}
Ledger.__index = Ledger

local M = {}

local RECONFIG, EPOCH = 16, 2 ^ 32
local WALL_BEGIN = 1e9 -- of the simulation

-- The list in a logged transaction, as text; nil if it is no reconfig.
local function text_in(payload)
  if bytes.int(payload, bytes.RECORD - 4) == RECONFIG then
    local _, data = bytes.string(payload, bytes.RECORD)
    return (bytes.string(payload, data))
  end
end

local function holds(disk, zxid)
  local tree = disk.trees[#disk.trees]
  return tree and tree.zxid >= zxid or disk:has(zxid)
end

-- A restart must find the list, or a later one.
local function has_stored(disk, version, pattern)
  for digits in (disk.lists or ""):gmatch(pattern or "version=(%x+)") do
    if tonumber("0x" .. digits) >= version then
      return true
    end
  end
  return false
end

local function demand_quorum(self, list, has, what, zxid)
  local members = self.cluster.members
  if not lists.is_quorum(list, function(id) return members[id] and has(members[id].disk, zxid) end) then
    self.chronicle:complain("%s %s is committed, and no quorum of the voters %s has it on disk", what, zx(zxid),
      table.concat(lists.ids(list, true), ","))
  end
end

-- After a crash of all servers, each quorum of the new list must include a server that knows of the commit.
local function demand_stored_commit(self, zxid)
  local members, last = self.cluster.members, nil
  for _, committed in ipairs(self.commits) do
    last = committed.version <= zxid and committed or last
  end
  local function lacks(id)
    return not members[id] or not has_stored(members[id].disk, last.version, "# committed\n.-version=(%x+)")
  end
  if lists.is_quorum(last.list, lacks) then
    self.chronicle:complain("reconfig %s is answered, and a quorum of its voters has not stored the commit",
      zx(last.version))
  end
end

local function watch_replies(self, history)
  local note, reconfigs = history.note, {}
  function history.note(_, kind, entry)
    if kind == "submit" and entry.operation.kind == "reconfig" then
      reconfigs[entry.who .. ":" .. entry.xid] = true
    elseif kind == "reply" and entry.zxid and not entry.code and reconfigs[entry.who .. ":" .. entry.xid] then
      demand_stored_commit(self, entry.zxid)
    end
    return note(history, kind, entry)
  end
end

local function commit(self, text, version)
  local list, proposal = lists.parse(text), self.proposals[version]
  demand_quorum(self, self.list, has_stored, "list", version)
  demand_quorum(self, list, has_stored, "list", version)
  self.list, self.version, self.committed = list, version, self.committed + 1
  self.commits[#self.commits + 1] = { list = list, version = version }
  self.grouped = self.grouped + (lists.is_grouped(list) and 1 or 0)
  self.recovered = self.recovered + (proposal and proposal.interrupted and 1 or 0)
end

local function decided(self, txn, payload)
  demand_quorum(self, self.list, holds, "zxid", txn.zxid)
  txn.at = math.min(txn.at, txn.time / 1000 - WALL_BEGIN) -- logging may have waited for a list
  txn.list = text_in(payload)
  if txn.list then
    demand_quorum(self, lists.parse(txn.list), holds, "zxid", txn.zxid)
    commit(self, txn.list, txn.zxid)
  end
end

function M.new(cluster, chronicle, list)
  local self = setmetatable({
    cluster = cluster,
    chronicle = chronicle,
    list = list,
    version = nil, -- of the last committed reconfig
    proposals = {}, -- version -> { member, text, interrupted }
    commits = {}, -- { list, version }, in order
    active = nil, -- { version, epoch }: the newest list that a member has activated, and that member's epoch
    proposed = 0,
    committed = 0,
    recovered = 0, -- committed by a later leader
    completed = 0, -- committed without a transaction
    grouped = 0,
  }, Ledger)
  watch_replies(self, chronicle.history)
  function chronicle.on_decided(txn, payload)
    decided(self, txn, payload)
  end
  return self
end

--- A member begins to store its lists. The first one to store a proposed list is its leader.
function Ledger:stores(member, record)
  local text, digits = record:match("# proposed\n(.*version=(%x+))")
  local version = text and tonumber("0x" .. digits)
  if version and version % EPOCH ~= 0 and not self.proposals[version] then
    self.proposals[version], self.proposed = { member = member, text = text }, self.proposed + 1
  end
end

--- A member acknowledges a transaction.
function Ledger:acknowledges(member, zxid)
  if self.proposals[zxid] and not has_stored(member.disk, zxid) then
    self.chronicle:complain("%s acknowledges reconfig %s before it has stored the list", member.name, zx(zxid))
  end
end

--- A member whose vote can beat those of the quorum that committed a list must have that list on disk. Otherwise it
--- could be elected under the old list.
function Ledger:inspect(member)
  local active, held = self.active, member.disk:held()
  if not active or held.current_epoch < active.epoch or has_stored(member.disk, active.version) then
    return
  elseif held.current_epoch > math.floor(active.version / EPOCH) or held.zxid >= active.version then
    self.chronicle:complain("%s has epoch %d and zxid %s on disk, but not list %s, which was committed in epoch %d",
      member.name, held.current_epoch, zx(held.zxid), zx(active.version), active.epoch)
  end
end

--- A member's role has ended.
function Ledger:leaves(member)
  for _, proposal in pairs(self.proposals) do
    proposal.interrupted = proposal.interrupted or proposal.member == member
  end
end

--- A member activates a list. The first to do so claims that its history up to the list is committed.
--- As on Apache ZooKeeper, a list is stored before its transaction, and a new leader may complete it without that.
function Ledger:activates(member, version)
  local proposal = self.proposals[version]
  if not proposal or proposal.active then
    return
  end
  proposal.active = true
  if version < (self.version or 0) then
    return self.chronicle:complain("%s activates list %s after %s", member.name, zx(version), zx(self.version))
  end
  self.active = { version = version, epoch = member.disk:held().current_epoch }
  self.chronicle:claims_history(member, version)
  if self.version ~= version then
    self.completed = self.completed + 1
    commit(self, proposal.text, version)
    self.chronicle.history:note("completed", { list = proposal.text, version = version })
  end
end

return M
