--- A follower or an observer by a script, as its leader sees one on the quorum port: bytes in, bytes out,
--- neither time nor sockets. It does what Apache's do, raises where those would fall over, and says what a
--- spec wants besides.
local learner = {}
learner.__index = learner

learner.types = {
  REQUEST = 1, PROPOSAL = 2, ACK = 3, COMMIT = 4, PING = 5, REVALIDATE = 6, SYNC = 7, INFORM = 8, NEWLEADER = 10,
  FOLLOWERINFO = 11, UPTODATE = 12, DIFF = 13, TRUNC = 14, SNAP = 15, OBSERVERINFO = 16, LEADERINFO = 17,
  ACKEPOCH = 18,
}
local names = {}
for name, number in pairs(learner.types) do
  names[number] = name
end

local EPOCH = 4294967296
local TREE_END = "\0\0\0\10BenWasHere"

function learner.packet(name, zxid, data)
  return (">i4i8"):pack(learner.types[name] or name, zxid) .. (data and (">s4"):pack(data) or (">i4"):pack(-1))
    .. (">i4"):pack(-1)
end

---@class tests.LearnerOptions
---@field id integer
---@field observer boolean|nil
---@field accepted integer|nil, epoch integer|nil, zxid integer|nil  what its disk holds; default 0
---@field acks "3.8 late"|"3.8 early"|nil  followers of 3.8 acknowledge each transaction before NEWLEADER, too,
---  in any order with that; default: those of 3.9, which do not
---@field stops string|nil  a packet that it never answers
---@field deaf_from string|nil  a packet behind which it reads nothing any more
---@field sips integer|nil  bytes that a deaf one still takes each time that passes
---@field lazy boolean|nil  its disk answers when `sync` is called

---@param options tests.LearnerOptions
function learner.new(options)
  return setmetatable({
    id = options.id, observer = options.observer, accepted = options.accepted or 0, epoch = options.epoch or 0,
    zxid = options.zxid or 0, acks = options.acks, lazy = options.lazy, stops = options.stops,
    deaf_from = options.deaf_from, sips = options.sips,
    input = "", output = "", heard = {}, proposed = {}, log = {}, committed = options.zxid or 0,
    touched = {}, to_sync = {}, valid = {}, synced = 0, pings = 0,
  }, learner)
end

function learner:say(name, zxid, data)
  self.output = self.output .. learner.packet(name, zxid, data)
end

--- Returns the bytes that it has to send, once.
function learner:take()
  local bytes = self.output
  self.output = ""
  return bytes
end

--- What it says first.
function learner:introduce(data)
  self:say(self.observer and "OBSERVERINFO" or "FOLLOWERINFO", self.accepted * EPOCH,
    data or (">i8i4i8"):pack(self.id, 0x10000, 0))
end

--- What its disk was given is durable now.
function learner:sync()
  for _, zxid in ipairs(self.to_sync) do
    self:say("ACK", zxid)
  end
  self.to_sync = {}
end

function learner:request(op, session, cxid, body)
  self:say("REQUEST", -1, (">i8i4i4"):pack(session, cxid, op) .. (body or ""))
end

-- --- what it hears --------------------------------------------------------------------------------

local hear = {}

function hear:LEADERINFO(zxid)
  local epoch = zxid // EPOCH
  assert(epoch >= self.accepted, "it would leave this leader")
  self:say("ACKEPOCH", self.zxid, (">i4"):pack(epoch > self.accepted and self.epoch or -1))
  self.accepted, self.leads = epoch, epoch
end

function hear:DIFF()
  self.begun = "DIFF"
end

function hear:TRUNC(zxid)
  assert(zxid < self.zxid and zxid % EPOCH > 0, "nothing to cut there")
  self.begun, self.zxid, self.committed = "TRUNC", zxid, zxid
end

function hear:SNAP(zxid)
  self.begun, self.zxid, self.committed, self.tree = "SNAP", zxid, zxid, {}
end

function hear:PROPOSAL(zxid, payload)
  assert(self.begun and not self.observer or not self.live, "no PROPOSAL is for it")
  assert(not self.holds or self.live, "between NEWLEADER and UPTODATE")
  assert(zxid == self.zxid + 1 or zxid % EPOCH == 1 and zxid > self.zxid, "a gap")
  assert((">i8"):unpack(payload, 13) == zxid, "another transaction")
  self.zxid = zxid
  self.log[zxid] = payload
  self.proposed[#self.proposed + 1] = zxid
  if self.live then
    self.to_sync[#self.to_sync + 1] = zxid
  end
end

function hear:COMMIT(zxid)
  assert(not self.holds or self.live, "between NEWLEADER and UPTODATE")
  assert(table.remove(self.proposed, 1) == zxid, "unmatched txn commit")
  self.committed = zxid
end

function hear:INFORM(zxid, payload)
  assert(self.observer and self.live, "no INFORM is for it")
  hear.PROPOSAL({ begun = true, zxid = self.zxid, log = self.log, proposed = {} }, zxid, payload)
  self.zxid, self.committed = zxid, zxid
end

function hear:NEWLEADER(zxid)
  assert(self.begun and #self.proposed == 0 and zxid == self.leads * EPOCH)
  self.holds = true
  local earlier = {}
  for logged in pairs(self.log) do
    earlier[#earlier + 1] = logged
  end
  table.sort(earlier)
  if self.acks == "3.8 early" then
    self.to_sync = earlier
    self:sync()
  end
  self:say("ACK", zxid)
  if self.acks == "3.8 late" then
    self.to_sync = earlier
  end
end

function hear:UPTODATE()
  assert(self.holds, "it has not acknowledged NEWLEADER")
  self.live, self.epoch = true, self.leads
  self:say("ACK", self.leads * EPOCH)
end

function hear:PING(zxid)
  assert(self.holds, "in the middle of what it begins with")
  self.pings = self.pings + 1
  if self.live then
    local touched = {}
    for i, session in ipairs(self.touched) do
      touched[i] = (">i8i4"):pack(session, 30000)
    end
    self:say("PING", zxid, table.concat(touched))
  end
end

function hear:SYNC()
  self.synced = self.synced + 1
end

function hear:REVALIDATE(_, data)
  self.valid[(">i8"):unpack(data)] = data:byte(9) == 1
  self.ended = data:sub(10)
end

--- A tree can be long, and comes in many pieces.
local function take_tree(self)
  local tree = self.tree
  local before = (tree[#tree] or ""):sub(-#TREE_END)
  local _, last = (before .. self.input):find(TREE_END, 1, true)
  tree[#tree + 1] = last and self.input:sub(1, last - #before) or self.input
  self.input = last and self.input:sub(last - #before + 1) or ""
  if last then
    self.sent_tree, self.tree = table.concat(tree), nil
  end
  return last ~= nil
end

--- Takes the packet in front; false: it is not whole yet.
local function take(self)
  if self.tree then
    return take_tree(self)
  end
  if #self.input < 20 then
    return false
  end
  local kind, zxid, size = (">i4i8i4"):unpack(self.input)
  local last = 16 + math.max(size, 0)
  if #self.input < last + 4 then
    return false
  end
  assert((">i4"):unpack(self.input, last + 1) == -1, "a leader has no identities")
  local data = size >= 0 and self.input:sub(17, last) or nil
  self.input = self.input:sub(last + 5)
  local name = assert(names[kind], "a packet that is none")
  if name == "PING" then
    self.last_ping = zxid
  else
    self.heard[#self.heard + 1] = name
  end
  if name ~= self.stops then
    hear[name](self, zxid, data)
  end
  self.deaf = self.deaf or name == self.deaf_from
  return true
end

--- Bytes of its leader.
function learner:feed(bytes)
  self.input = self.input .. bytes
  while take(self) do end -- luacheck: ignore 542
  if not self.lazy then
    self:sync()
  end
end

return learner
