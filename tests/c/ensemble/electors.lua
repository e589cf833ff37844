--- Members that elect, over links that break, in virtual time.
---
--- The election port is real: src/ensemble from the hello to the last vote. What follows an
--- election is played here in a few lines: who is elected gathers a quorum and begins an epoch, the
--- others join or look again, and writes go on meanwhile. So an election has to bring forth a
--- leader that others can follow, and that has all that was ever committed.
---
--- Links behave as TCP does: what is sent into a broken network comes late, in order, and a
--- connection that nobody has ended lives on.
local codec = require("c.wire.codec")
local election = require("zklua_testing").election
local worlds = require("zklua.scheduler.sim_world")

local INIT = 4 -- seconds to gather a quorum
local SYNC = 1 -- seconds without a quorum, or without the leader
local JOIN = 1 -- seconds in which a leader has to open its port
local EPOCH = 2 ^ 32

local Ensemble = {}
Ensemble.__index = Ensemble

local M = {}

local function ms(world)
  return math.floor(world.time * 1000 + 0.001)
end

-- Links ------------------------------------------------------------------------------------------

function Ensemble:apart(a, b)
  return self.groups[a.id] ~= self.groups[b.id]
end

function Ensemble:delay()
  return (self.random.below(self.delay_max) + 1) / 1e6
end

local turn

-- The next piece for one end, as soon as the network lets it through. "" is the end.
local function deliver(self, to)
  local from = to.other
  if self:apart(to.member, from.member) then
    to.retry = math.min(to.retry * 2, 20)
    self.world:at(self.world.time + to.retry, deliver, self, to)
    return
  end
  to.retry = 0.1
  local piece = table.remove(to.queue, 1)
  local member, channel = to.member, to.channel
  if channel and member.life == to.life then
    member.port:at(ms(self.world))
    if piece == "" then
      to.channel = nil
      member.ends[tostring(channel)] = nil
      member.port:closed(channel)
    else
      member.port:feed(channel, piece)
    end
    turn(self, member)
  elseif piece ~= "" and from.channel then
    self:send(from, "") -- nobody is there any more: a reset
  end
  if #to.queue > 0 then
    self.world:at(self.world.time + self:delay(), deliver, self, to)
  end
end

function Ensemble:send(to, bytes)
  if bytes ~= "" and self.random.below(4) == 0 then -- in two pieces
    local cut = self.random.below(#bytes)
    if cut > 0 then
      self:send(to, bytes:sub(1, cut))
      bytes = bytes:sub(cut + 1)
    end
  end
  to.queue[#to.queue + 1] = bytes
  if #to.queue == 1 then
    self.world:at(self.world.time + self:delay(), deliver, self, to)
  end
end

local function dial(self, member, life, number, target, give_up)
  if member.life ~= life then
    return
  end
  local port = member.port
  if self:apart(member, target) then
    if ms(self.world) < give_up then -- the first packet is sent again
      self.world:at(math.min(self.world.time + 1, give_up / 1000), dial, self, member, life, number,
        target, give_up)
      return
    end
    port:at(ms(self.world))
    port:failed(number, "does not answer")
  elseif not target.running then
    port:at(ms(self.world))
    port:failed(number, "refuses")
  else
    local here = { member = member, life = member.life, queue = {}, retry = 0.1 }
    local there = { member = target, life = target.life, queue = {}, retry = 0.1, other = here }
    here.other = there
    port:at(ms(self.world))
    target.port:at(ms(self.world))
    here.channel, there.channel = port:connected(number), target.port:accept()
    for _, side in ipairs({ here, there }) do
      if side.channel then
        side.member.ends[tostring(side.channel)] = side
      else
        self:send(side.other, "")
      end
    end
    turn(self, target)
  end
  turn(self, member)
end

-- One turn of a member's loop.
local function work(self, member)
  local port = member.port
  while true do
    local channel = port:changed()
    if not channel then
      break
    end
    local side = member.ends[tostring(channel)]
    local bytes = port:output(channel)
    if bytes then
      self:send(side.other, bytes)
    end
    if port:ends(channel) then
      side.channel = nil
      member.ends[tostring(channel)] = nil
      port:closed(channel)
      self:send(side.other, "")
    end
  end
  while true do
    local number, id, host, _, give_up = port:dial()
    if not number then
      break
    end
    assert(host == "zk" .. id)
    self.world:at(self.world.time + self:delay(), dial, self, member, member.life, number,
      self.members[id], give_up)
  end
end

-- Roles ------------------------------------------------------------------------------------------

function Ensemble:look(member)
  member.state, member.leader, member.followers, member.served = "LOOKING", nil, nil, nil
  member.elections = member.elections + 1
  member.port:at(ms(self.world))
  member.port:begin({ epoch = member.epoch, zxid = member.zxid })
  turn(self, member)
end

function Ensemble:is_quorum(count)
  return count > self.voters / 2
end

-- What a leader has from its followers: how many of the voters it reaches.
local function reached(self, leader)
  local count = 1
  for id, follower in pairs(leader.followers) do
    if follower.life ~= leader.followers_lives[id] or follower.leader ~= leader then
      leader.followers[id] = nil
    elseif not follower.observer and not self:apart(leader, follower) then
      count = count + 1
    end
  end
  return count
end

local function sync(leader, follower)
  follower.epoch, follower.zxid = leader.epoch, leader.zxid
  follower.accepted = leader.epoch
  follower.port:role(follower.state, leader.epoch)
end

local function open_epoch(self, leader)
  local epoch = leader.accepted
  for _, follower in pairs(leader.followers) do
    epoch = math.max(epoch, follower.accepted)
  end
  epoch = epoch + 1
  assert(not self.epochs[epoch], "two leaders of one epoch")
  assert(leader.epoch > self.committed.epoch
    or leader.epoch == self.committed.epoch and leader.zxid >= self.committed.zxid,
    "the leader lacks what was committed")
  self.epochs[epoch] = leader.id
  leader.accepted, leader.epoch, leader.zxid = epoch, epoch, epoch * EPOCH
  leader.served = self.world.time
  leader.port:role("LEADING", epoch)
  for _, follower in pairs(leader.followers) do
    sync(leader, follower)
  end
  self.committed = { epoch = epoch, zxid = leader.zxid }
end

-- Each tenth of a second: does it reach a quorum, and is there something to write?
local function lead(self, leader, life, term)
  if leader.life ~= life or leader.term ~= term or leader.state ~= "LEADING" then
    return
  end
  local now = self.world.time
  local count = reached(self, leader)
  if self:is_quorum(count) then
    leader.quorum_at = now
    if not leader.served then
      open_epoch(self, leader)
    end
  end
  if now - leader.quorum_at > (leader.served and SYNC or INIT) then
    return self:look(leader)
  end
  if leader.served and self.random.below(3) == 0 then
    local holders = 1
    leader.zxid = leader.zxid + 1
    for _, follower in pairs(leader.followers) do
      if not self:apart(leader, follower) and self.random.below(5) > 0 then
        follower.zxid = leader.zxid -- all before it, too
        holders = holders + (follower.observer and 0 or 1)
      end
    end
    if self:is_quorum(holders) then
      self.committed = { epoch = leader.epoch, zxid = leader.zxid }
    end
  end
  self.world:at(now + 0.1, lead, self, leader, life, term)
end

local function follow(self, follower, life, term, leader, since)
  if follower.life ~= life or follower.term ~= term or follower.leader ~= leader then
    return
  end
  local now = self.world.time
  local reaches = not self:apart(leader, follower)
  if leader.state == "LEADING" and reaches then
    if leader.followers[follower.id] ~= follower then
      if follower.epoch > leader.epoch
        or follower.epoch == leader.epoch and follower.zxid > leader.zxid then
        return self:look(follower) -- refused: it knows more
      end
      leader.followers[follower.id] = follower
      leader.followers_lives[follower.id] = life
      if leader.served then
        sync(leader, follower)
      end
    end
    since = now
    follower.joined = true
  elseif follower.joined and reaches -- its end is seen at once
    or now - since > (follower.joined and SYNC or JOIN) then
    return self:look(follower)
  end
  self.world:at(now + 0.05, follow, self, follower, life, term, leader, since)
end

local function elected(self, member, id)
  member.term = member.term + 1
  member.leader = self.members[id]
  member.joined = false
  local now = self.world.time
  if id == member.id then
    member.state, member.followers, member.followers_lives = "LEADING", {}, {}
    member.quorum_at = now
    member.port:role("LEADING")
    self.world:at(now, lead, self, member, member.life, member.term)
  else
    member.state = member.observer and "OBSERVING" or "FOLLOWING"
    member.port:role(member.state)
    self.world:at(now, follow, self, member, member.life, member.term, member.leader, now)
  end
end

function turn(self, member)
  if not member.running then
    return
  end
  local port = member.port
  port:at(ms(self.world))
  local id = port:tick()
  if id then
    elected(self, member, id)
  end
  work(self, member)
  local deadline = port:deadline()
  if member.due then
    self.world:cancel(member.due)
    member.due = nil
  end
  if deadline then
    local time = math.max(deadline / 1000, self.world.time + 1e-6)
    member.due = self.world:at(time, turn, self, member)
  end
end

-- Processes --------------------------------------------------------------------------------------

function Ensemble:start(id)
  local member = self.members[id]
  member.running, member.life, member.state = true, member.life + 1, "LOOKING"
  member.elections = member.elections + 1
  member.port = assert(election.new({
    id = id, members = self.list, epoch = member.epoch, zxid = member.zxid, now = ms(self.world),
  }))
  turn(self, member)
end

--- A crash: its peers read a reset, unless the network is broken.
function Ensemble:kill(id)
  local member = self.members[id]
  local sides = member.ends
  member.running, member.state, member.leader, member.ends = false, "DOWN", nil, {}
  member.life = member.life + 1
  for _, side in pairs(sides) do
    side.channel = nil
    if not self:apart(member, side.other.member) then
      self:send(side.other, "")
    end
  end
  if member.due then
    self.world:cancel(member.due)
  end
  local memory = member.port:free()
  assert(memory.bytes == 0, "memory was lost")
end

--- Groups of ids that do not reach each other; who is in none is alone.
function Ensemble:part(...)
  for id in ipairs(self.members) do
    self.groups[id] = -id
  end
  for number, group in ipairs({ ... }) do
    for _, id in ipairs(group) do
      self.groups[id] = number
    end
  end
end

function Ensemble:heal()
  for id in ipairs(self.members) do
    self.groups[id] = 0
  end
end

--- Who leads all that run; nil while somebody does not follow.
function Ensemble:leader()
  local leader
  for _, member in ipairs(self.members) do
    if member.state == "LEADING" and member.served then
      leader = member
    end
  end
  for _, member in ipairs(self.members) do
    if leader and member.running and member ~= leader
      and not (member.leader == leader and leader.followers[member.id] == member) then
      return nil
    end
  end
  return leader and leader.id
end

--- Runs until one leads all; how long that took, or nil after `seconds`.
function Ensemble:settle(seconds)
  local from = self.world.time
  while self.world.time < from + seconds do
    if self:leader() then
      return self.world.time - from
    end
    self.world:run(self.world.time + 0.01)
  end
end

function Ensemble:run(seconds)
  self.world:run(self.world.time + seconds)
end

function Ensemble:stop()
  for id, member in ipairs(self.members) do
    if member.running then
      self:kill(id)
    end
  end
end

---@class tests.ElectorsOptions
---@field voters integer
---@field observers integer|nil
---@field seed integer|nil
---@field delay_max integer|nil  microseconds that a piece is under way, at most
---@field zxids integer[]|nil    what each one's disk holds; -1: nothing at all

---@param options tests.ElectorsOptions
function M.new(options)
  local self = setmetatable({
    world = worlds.new({ seed = options.seed }),
    random = codec.random(options.seed or 1),
    voters = options.voters,
    delay_max = options.delay_max or 500,
    members = {}, groups = {}, list = {}, epochs = {},
    committed = { epoch = 0, zxid = 0 },
  }, Ensemble)
  for id = 1, options.voters + (options.observers or 0) do
    local observer = id > options.voters
    self.list[id] = {
      id = id, host = "zk" .. id, quorum = 2888, election = 3888, observer = observer,
    }
    self.members[id] = {
      id = id, observer = observer, running = false, state = "DOWN", life = 0, term = 0, epoch = 0,
      accepted = 0, zxid = options.zxids and options.zxids[id] or 0, ends = {}, elections = 0,
    }
  end
  self:heal()
  return self
end

return M
