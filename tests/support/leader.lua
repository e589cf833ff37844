--- The leader of an ensemble by a script, as its learners see one on the quorum port: bytes in, bytes
--- out, no time and no socket. It plays Apache's 3.8 and 3.9; what a spec wants otherwise it says by
--- `options`, or does with `say`.
---
--- Zxids are numbers (epoch * 2^32 + counter), session ids and packet data are bytes. Where both Luas
--- run this, epochs stay below 2^21.
local codec = require("c.wire.codec")

local unpack = table.unpack or unpack

local leader = {}
leader.__index = leader

leader.types = {
  REQUEST = 1, PROPOSAL = 2, ACK = 3, COMMIT = 4, PING = 5, REVALIDATE = 6, SYNC = 7, INFORM = 8,
  COMMITANDACTIVATE = 9, NEWLEADER = 10, FOLLOWERINFO = 11, UPTODATE = 12, DIFF = 13, TRUNC = 14,
  SNAP = 15, OBSERVERINFO = 16, LEADERINFO = 17, ACKEPOCH = 18, INFORMANDACTIVATE = 19,
}
leader.IDENTITY = 0x7a01 -- the type of zklua's own packet, which the script does not answer
local NAMES = {}
for name, number in pairs(leader.types) do
  NAMES[number] = name
end

local EPOCH = 4294967296
local OPEN_ACL = codec.int(1) .. codec.int(31) .. codec.str("world") .. codec.str("anyone")
local READ_ACL = codec.int(1) .. codec.int(1) .. codec.str("world") .. codec.str("anyone")
leader.OPEN_ACL = OPEN_ACL
local NO_SESSION = ("\0"):rep(8)
local TIME_MS = 1700000000000

-- --- bytes --------------------------------------------------------------------------------------

local int, str = codec.int, codec.str

local function long(value)
  return int(math.floor(value / EPOCH)) .. int(value % EPOCH)
end

local function read_int(bytes, at)
  local a, b, c, d = bytes:byte(at, at + 3)
  local value = ((a * 256 + b) * 256 + c) * 256 + d
  return value >= 2147483648 and value - EPOCH or value
end

local function read_long(bytes, at)
  return read_int(bytes, at) * EPOCH + read_int(bytes, at + 4) % EPOCH
end

leader.int, leader.long, leader.read_int, leader.read_long = int, long, read_int, read_long

function leader.zxid(epoch, counter)
  return epoch * EPOCH + counter
end

function leader.epoch_of(zxid)
  return math.floor(zxid / EPOCH)
end

--- A packet as it travels. data nil: null.
function leader.packet(name, zxid, data, identities)
  return int(assert(leader.types[name], name)) .. long(zxid) .. (data and str(data) or int(-1))
    .. (identities or int(-1))
end

--- Where the packet at the front ends and what it says; nil while it is not whole.
local function read_packet(bytes)
  if #bytes < 20 then
    return nil
  end
  local size = read_int(bytes, 13)
  local at = 17 + math.max(size, 0)
  if #bytes < at + 3 then
    return nil
  end
  local first = at
  local count = read_int(bytes, at)
  at = at + 4
  for _ = 1, 2 * math.max(count, 0) do
    if #bytes < at + 3 or #bytes < at + 3 + math.max(read_int(bytes, at), 0) then
      return nil
    end
    at = at + 4 + math.max(read_int(bytes, at), 0)
  end
  local kind = read_int(bytes, 1)
  return at - 1, {
    name = NAMES[kind] or kind, zxid = read_long(bytes, 5),
    data = size >= 0 and bytes:sub(17, 16 + size) or nil, identities = bytes:sub(first, at - 1),
  }
end

-- --- transactions ---------------------------------------------------------------------------------

--- The payload of a log entry: a header and its record.
function leader.txn(zxid, kind, record, session, cxid)
  return (session or NO_SESSION) .. int(cxid or 0) .. long(zxid) .. long(TIME_MS) .. int(kind)
    .. record
end

local function parent_of(path)
  return path:match("^(.*)/[^/]*$")
end

--- What a write becomes: the record's type and bytes; the tree has changed.
local writes = {}

function writes.create(self, zxid, path, data)
  local parent = self.nodes[parent_of(path)]
  if self.nodes[path] or not parent then
    return -1, int(self.nodes[path] and -110 or -101)
  end
  parent.cversion, parent.pzxid = parent.cversion + 1, zxid
  self.nodes[path] = { data = data, version = 0, cversion = 0, czxid = zxid, mzxid = zxid, pzxid = zxid }
  self.paths[#self.paths + 1] = path
  return 1, str(path) .. str(data) .. OPEN_ACL .. "\0" .. int(parent.cversion)
end

function writes.set(self, zxid, path, data)
  local node = self.nodes[path]
  if not node then
    return -1, int(-101)
  end
  node.data, node.version, node.mzxid = data, node.version + 1, zxid
  return 5, str(path) .. str(data) .. int(node.version)
end

--- `servers` are the lines of the new member list; its version is the zxid.
function writes.reconfig(self, zxid, servers)
  local node = self.nodes["/zookeeper/config"]
  node.data, node.version, node.mzxid = servers .. ("version=%x"):format(zxid), -1, zxid
  return 16, str("/zookeeper/config") .. str(node.data) .. int(-1)
end

function writes.session(_, _, timeout_ms)
  return -10, int(timeout_ms)
end

function writes.close()
  return -11, ""
end

function writes.error(_, _, code)
  return -1, int(code)
end

--- Makes the next transaction; `commit` decides on it.
function leader:propose(what, ...)
  return self:propose_for(NO_SESSION, 0, what, ...)
end

function leader:append(zxid, session, cxid, what, ...)
  local kind, record = writes[what](self, zxid, ...)
  local digest = self.options.digest and int(2) .. long(self.options.digest) or ""
  self.log[#self.log + 1] = {
    zxid = zxid, payload = leader.txn(zxid, kind, record, session, cxid) .. digest,
    made_of = { session, cxid, what, ... },
  }
end

function leader:propose_for(...)
  local last = self.log[#self.log]
  local zxid = math.max(last and last.zxid or 0, self.epoch * EPOCH) + 1
  self:append(zxid, ...)
  for _, learner in ipairs(self.learners) do
    if learner.forwards and not learner.observes then
      learner:say("PROPOSAL", zxid, self.log[#self.log].payload)
    end
  end
  return zxid
end

--- Those for which all that was proposed before them is decided.
function leader:answer_syncs()
  while self.syncs[1] and (self.syncs[1].behind <= self.committed or self.options.hasty) do
    table.remove(self.syncs, 1).learner:say("SYNC", 0)
  end
end

--- Decides on all there is, or on `count`.
function leader:commit(count)
  for i = self.committed + 1, math.min(#self.log, self.committed + (count or #self.log)) do
    local entry = self.log[i]
    self.committed = i
    for _, learner in ipairs(self.learners) do
      if learner.forwards then
        if entry.made_of[3] == "reconfig" then
          learner:say(learner.observes and "INFORMANDACTIVATE" or "COMMITANDACTIVATE", entry.zxid,
            long(self.id) .. (learner.observes and entry.payload or ""))
        elseif learner.observes then
          learner:say("INFORM", entry.zxid, entry.payload)
        else
          learner:say("COMMIT", entry.zxid)
        end
      end
    end
    self:answer_syncs()
  end
end

--- A transaction that is decided at once.
function leader:write(...)
  local zxid = self:propose(...)
  self:commit()
  return zxid
end

function leader:last_committed()
  return self.committed > 0 and self.log[self.committed].zxid or self.start
end

--- The tree behind a SNAP packet. What is proposed is in it already: it is fuzzy.
function leader:tree()
  local parts = { int(0), int(1), long(1), READ_ACL }
  for _, path in ipairs(self.paths) do
    local node = self.nodes[path]
    parts[#parts + 1] = str(path) .. str(node.data)
      .. long(path == "/zookeeper/config" and 1 or -1)
      .. long(node.czxid) .. long(node.mzxid) .. long(TIME_MS) .. long(TIME_MS)
      .. int(node.version) .. int(node.cversion) .. int(0) .. long(0) .. long(node.pzxid)
  end
  parts[#parts + 1] = str("/") .. str("BenWasHere")
  return table.concat(parts)
end

--- What such a tree has: nodes by path.
function leader.read_tree(bytes)
  local at = 1
  local function number()
    at = at + 4
    return read_int(bytes, at - 4)
  end
  local function text()
    local size = math.max(number(), 0)
    at = at + size
    return bytes:sub(at - size, at - 1)
  end
  local nodes = {}
  at = at + 4 + 12 * read_int(bytes, 1)
  for _ = 1, number() do
    at = at + 8
    for _ = 1, number() do
      at = at + 4
      text()
      text()
    end
  end
  local path = text()
  while path ~= "/" do
    local data = text()
    local stat = at + 8
    nodes[path] = {
      data = data, czxid = read_long(bytes, stat), mzxid = read_long(bytes, stat + 8),
      version = read_int(bytes, stat + 32), cversion = read_int(bytes, stat + 36),
      pzxid = read_long(bytes, stat + 52),
    }
    at = at + 68
    path = text()
  end
  assert(text() == "BenWasHere" and at == #bytes + 1, "the tree has another end")
  return nodes
end

-- --- one learner ------------------------------------------------------------------------------------

local learner = {}
learner.__index = learner

function learner:say(...)
  self.output[#self.output + 1] = leader.packet(...)
end

--- Bytes that are no packet.
function learner:write(bytes)
  self.output[#self.output + 1] = bytes
end

--- What it has to be sent, once.
function learner:take()
  local bytes = table.concat(self.output)
  self.output = {}
  return bytes
end

--- The names of what it has said, with what its ACKs are for: "ACK 3:1".
function learner:said()
  local names = {}
  for i, packet in ipairs(self.heard) do
    local epoch, counter = leader.epoch_of(packet.zxid), packet.zxid % EPOCH
    names[i] = packet.name == "ACK" and ("ACK %d:%d"):format(epoch, counter) or packet.name
  end
  return table.concat(names, " ")
end

--- The last entry that is not behind `zxid`, and whether it is that one; 0: what was before the log.
function leader:find(zxid)
  local place = 0
  while self.log[place + 1] and place < self.committed and self.log[place + 1].zxid <= zxid do
    place = place + 1
  end
  local found = place > 0 and self.log[place].zxid or self.start
  return place, found == zxid, found
end

--- How this learner comes to what was decided: the way, its zxid, and which entries it has then.
function leader:way_for(zxid)
  local place, has, found = self:find(zxid)
  if self.options.sync ~= "SNAP" and zxid >= self.start then
    if has then
      return "DIFF", self:last_committed(), place
    elseif leader.epoch_of(found) == leader.epoch_of(zxid) then
      return "TRUNC", found, place
    end
  end
  return "SNAP", self:last_committed(), math.max(0, self.committed - (self.options.repeats or 0))
end

function learner:sync(zxid)
  local lead = self.leader
  local way, to, place = lead:way_for(zxid)
  self:say(way, to)
  if way == "SNAP" then
    self:write(lead:tree())
  end
  for i = place + 1, lead.committed do
    if way == "SNAP" or lead.log[i].zxid ~= lead.options.omits then
      self:say("PROPOSAL", lead.log[i].zxid, lead.log[i].payload)
      self:say("COMMIT", lead.log[i].zxid)
    end
  end
  for i = lead.committed + 1, self.observes and 0 or #lead.log do
    self:say("PROPOSAL", lead.log[i].zxid, lead.log[i].payload)
  end
  self.forwards = true
  self:say("NEWLEADER", lead.epoch * EPOCH, lead.options.config)
end

local on = {}

function on:FOLLOWERINFO(packet)
  self.id, self.accepted = read_long(packet.data, 1), leader.epoch_of(packet.zxid)
  self:say("LEADERINFO", self.leader.epoch * EPOCH, int(65536))
end

function on:OBSERVERINFO(packet)
  self.observes = true
  on.FOLLOWERINFO(self, packet)
end

function on:ACKEPOCH(packet)
  self.told_epoch, self.told_zxid = read_int(packet.data, 1), packet.zxid
  self:sync(packet.zxid)
end

--- The first has to be that of NEWLEADER.
function on:ACK(packet)
  if not self.holds then
    assert(packet.zxid == self.leader.epoch * EPOCH, "the first ACK is not NEWLEADER's")
    self.holds = true
    if not self.leader.options.waits then
      self:say("UPTODATE", -1)
    end
  end
end

function on:PING(packet)
  assert(self.holds, "the first thing after NEWLEADER is not its ACK")
  for at = 1, #packet.data, 12 do
    self.touched[packet.data:sub(at, at + 7)] = read_int(packet.data, at + 8)
  end
end

function on:REVALIDATE(packet)
  local session = packet.data:sub(1, 8)
  self:say("REVALIDATE", -1, session .. (self.leader.sessions[session] and "\1" or "\0") .. (self.ended or ""))
end

local function read_string(bytes, at)
  local size = read_int(bytes, at)
  return bytes:sub(at + 4, at + 3 + math.max(size, 0)), at + 4 + math.max(size, 0)
end

local requests = {
  [1] = function(body)
    local path, at = read_string(body, 1)
    return "create", path, (read_string(body, at))
  end,
  [5] = function(body)
    local path, at = read_string(body, 1)
    return "set", path, (read_string(body, at))
  end,
  [-10] = function(body) return "session", read_int(body, 1) end,
  [-11] = function() return "close" end,
}

--- Each becomes exactly one transaction, or for a sync its answer.
function on:REQUEST(packet)
  local lead, data = self.leader, packet.data
  local session, cxid, op, body = data:sub(1, 8), read_int(data, 9), read_int(data, 13), data:sub(17)
  if op == 9 then
    lead.syncs[#lead.syncs + 1] = { learner = self, behind = #lead.log }
    lead:answer_syncs()
    return
  end
  if op == -10 or op == -11 then
    lead.sessions[session] = op == -10 and read_int(body, 1) or nil
  end
  if requests[op] then
    lead:propose_for(session, cxid, requests[op](body))
  else
    lead:propose_for(session, cxid, "error", -6)
  end
  if not lead.options.holds_back then
    lead:commit()
  end
end

--- What it has sent, in any pieces. `options.silent` names what is heard and not answered.
function learner:feed(bytes)
  self.input = self.input .. bytes
  while true do
    local size, packet = read_packet(self.input)
    if not size then
      return
    end
    self.input = self.input:sub(size + 1)
    self.heard[#self.heard + 1] = packet
    if packet.name ~= self.leader.options.silent then
      assert(on[packet.name], packet.name)(self, packet)
    end
  end
end

-- --- the election port ---------------------------------------------------------------------------------

local elector = {}
elector.__index = elector

--- What a member has sent there. It says hello, and asks by its vote; whoever looks for a leader hears a
--- vote that is better than any other.
function elector:feed(bytes)
  self.input = self.input .. bytes
  if not self.greeted and #self.input >= 20 and #self.input >= 20 + read_int(self.input, 17) then
    self.greeted = true
    self.input = self.input:sub(21 + read_int(self.input, 17))
  end
  while self.greeted and #self.input >= 4 and #self.input >= 4 + read_int(self.input, 1) do
    local size = read_int(self.input, 1)
    local state, round = read_int(self.input, 5), read_long(self.input, 25)
    local options = self.leader.options
    local config = self.input:sub(49, 48 + read_int(self.input, 45))
    self.leader.last_vote = { zxid = read_long(self.input, 17), config = config }
    self.input = self.input:sub(5 + size)
    if state == 0 and not options.mute then
      self.output = self.output .. str(int(options.leads and 2 or 0) .. long(self.leader.id)
        .. long(options.voted or EPOCH * 1000000) .. long(round)
        .. long(1000000) .. int(2) .. str(options.announces or ""))
    end
  end
end

function elector:take()
  local bytes = self.output
  self.output = ""
  return bytes
end

--- Somebody has connected to the election port.
function leader:accept_elector()
  return setmetatable({ leader = self, input = "", output = "" }, elector)
end

-- --- the leader ----------------------------------------------------------------------------------------

---@class tests.LeaderOptions
---@field id integer|nil       default 1
---@field epoch integer|nil    default 1; its first transaction is epoch:1
---@field start integer|nil    the zxid before its log, default 0
---@field sync string|nil      "SNAP": always
---@field repeats integer|nil  how many transactions come again behind a SNAP that has them
---@field omits integer|nil    a zxid that is missing from each DIFF (ZOOKEEPER-4925)
---@field waits boolean|nil    says no UPTODATE by itself
---@field holds_back boolean|nil  commits nothing by itself
---@field hasty boolean|nil  says that a sync is over before it is
---@field digest integer|nil  of its tree behind each transaction, as it says
---@field silent string|nil    a packet's name: it is not answered
---@field config string|nil    the list of members in NEWLEADER
---@field announces string|nil  the list of members in election messages
---@field leads boolean|nil     its election messages say LEADING instead of LOOKING
---@field voted integer|nil     the zxid in its election messages
---@field mute boolean|nil      sends no election messages

---@param options tests.LeaderOptions|nil
function leader.new(options)
  options = options or {}
  local self = setmetatable({
    options = options, id = options.id or 1, epoch = options.epoch or 1, start = options.start or 0, log = {},
    committed = 0, learners = {}, sessions = {}, syncs = {}, nodes = {}, paths = {},
  }, leader)
  for _, path in ipairs({ "", "/zookeeper", "/zookeeper/config", "/zookeeper/quota" }) do
    self.paths[#self.paths + 1] = path
    self.nodes[path] = { data = "", version = 0, cversion = 0, czxid = 0, mzxid = 0, pzxid = 0 }
  end
  return self
end

--- Who leads after this one, and has `count` entries of its log; default: those that were decided.
function leader:successor(options, count)
  options.epoch = options.epoch or self.epoch + 1
  local next_leader = leader.new(options)
  for i = 1, count or self.committed do
    next_leader:append(self.log[i].zxid, unpack(self.log[i].made_of))
  end
  next_leader.committed = #next_leader.log
  next_leader.sessions = self.sessions
  return next_leader
end

--- Somebody has connected to the quorum port.
function leader:accept()
  local one = setmetatable({ leader = self, heard = {}, output = {}, input = "", touched = {} }, learner)
  self.learners[#self.learners + 1] = one
  return one
end

function leader:drop(one)
  for i, other in ipairs(self.learners) do
    if other == one then
      table.remove(self.learners, i)
    end
  end
end

return leader
