--- Server cores that lead and learn, joined by what a member of an ensemble would send: transactions
--- and commits one way, forwards and touched sessions the other. Each step is in the spec's hand, and
--- so are the disks: `step` does one of what there is to do, `settle` does all.
local host = require("c.server.host")

local ensemble = {}
ensemble.__index = ensemble

local function higher(one, other)
  return tonumber(one) > tonumber(other)
end

--- A leader and so many learners, with clients let in everywhere.
---@param options table|nil  for all of them, as for host.new
function ensemble.new(learner_count, options)
  local self = setmetatable({ epoch = 0, members = {} }, ensemble)
  for i = 1, learner_count + 1 do
    local all = { waits = true, server_id = i, seed = i, apache_passwords = true }
    for name, value in pairs(options or {}) do
      all[name] = value
    end
    self.members[i] = host.new(all)
  end
  self:elect(1)
  return self
end

--- This member leads the others from now on; all of them have the same log.
function ensemble:elect(number)
  self.epoch = self.epoch + 1
  self.leader = self.members[number]
  self.leader.server:serve("leader", self.epoch)
  self.syncs, self.learners = {}, {}
  for id, member in ipairs(self.members) do
    if member ~= self.leader then
      member.server:serve("follower", self.epoch)
      self.learners[#self.learners + 1] = {
        id = id, number = id + 1, host = member, asked = {}, told = {}, committed = "0x0",
        durable = "0x0",
      }
    end
  end
  self:settle()
end

--- Everybody drops its clients; what is under way is done.
function ensemble:retire()
  for _, member in ipairs(self.members) do
    member.server:retire()
    member:drain()
  end
end

--- Every role ends, and connections are held. Each member applies its log, which has to be the same everywhere.
function ensemble:hold()
  for _, member in ipairs(self.members) do
    member.server:hold()
    member.shown, member.payloads = {}, {}
    member.server:committed(member.server:last_zxid())
    member:drain()
  end
end

--- The leader is lost, and another takes over: what was on its way to all disks has happened then, what
--- was asked behind it has not.
function ensemble:change_leader(number)
  self:propose()
  for _, learner in ipairs(self.learners) do
    while self:hear(learner) do end
    self:sync(learner)
  end
  self:retire()
  self.leader:commit()
  for _, learner in ipairs(self.learners) do
    learner.host.server:committed(learner.durable)
    assert(learner.host.server:last_zxid() == self.leader.server:last_zxid())
  end
  self:elect(number)
end

function ensemble:free()
  for _, member in ipairs(self.members) do
    member:free()
  end
end

function ensemble:set_time(now)
  for _, member in ipairs(self.members) do
    member:set_time(now)
  end
end

-- --- the leader ------------------------------------------------------------------------------

function ensemble:tell(...)
  for _, learner in ipairs(self.learners) do
    learner.told[#learner.told + 1] = { ... }
  end
end

--- What it has prepared goes to its disk and to the learners.
function ensemble:propose()
  local leader = self.leader
  local before = #leader.shown
  leader:log()
  for i = before + 1, #leader.shown do
    self:tell("propose", leader.shown[i], table.remove(leader.payloads, 1))
  end
  return #leader.shown > before
end

--- A quorum follows it: its own clients have the answers to their pings.
function ensemble:confirm()
  local pinged = self.leader.server:confirm()
  self.leader:drain()
  return pinged
end

--- A quorum has the next `count` transactions, or all.
function ensemble:commit(count)
  local shown = self.leader.shown
  local zxid = shown[count or #shown]
  if not zxid then
    return false
  end
  self.leader:commit(count)
  self:tell("commit", zxid)
  while self.syncs[1] and not higher(self.syncs[1].zxid, zxid) do
    local told = table.remove(self.syncs, 1).learner.told
    told[#told + 1] = { "synced" }
  end
  return true
end

--- The oldest that a learner has forwarded.
function ensemble:answer(learner)
  local forward = table.remove(learner.asked, 1)
  if not forward then
    return false
  end
  local server, told = self.leader.server, learner.told
  if forward.kind == "revalidate" then
    assert(self.logs_no_moves or server:log_move(learner.id, forward.session))
    local valid = server:revalidate(learner.number, forward.session, forward.timeout_ms)
    self:propose()
    told[#told + 1] = { "revalidated", forward.session, valid }
    self.leader:drain()
  elseif forward.op == host.op.sync then
    self:propose()
    if #self.leader.shown == 0 then
      told[#told + 1] = { "synced" }
    else
      self.syncs[#self.syncs + 1] = { learner = learner, zxid = server:last_zxid() }
    end
  else
    assert(server:forwarded(learner.number, forward) == "OK", server:why())
  end
  return true
end

-- --- a learner ----------------------------------------------------------------------------------

--- What its clients want, and whom it has heard, goes to the leader.
function ensemble:forward(learner)
  local server = learner.host.server
  local session, timeout_ms = server:next_touched()
  while session do
    self.leader.server:touch(session, timeout_ms)
    session, timeout_ms = server:next_touched()
  end
  local before = #learner.asked
  local forward = server:next_forward()
  while forward do
    learner.asked[#learner.asked + 1] = forward
    forward = server:next_forward()
  end
  return #learner.asked > before
end

--- What is committed and on its own disk happens.
local function happen(learner)
  local zxid = higher(learner.committed, learner.durable) and learner.durable or learner.committed
  learner.host.server:committed(zxid)
  learner.host:drain()
end

--- The oldest that the leader has told it.
function ensemble:hear(learner)
  local told = table.remove(learner.told, 1)
  if not told then
    return false
  end
  local server = learner.host.server
  local kind, first, second = told[1], told[2], told[3]
  if kind == "propose" then
    assert(server:learn(second) == "OK", server:why())
  elseif kind == "commit" then
    learner.committed = first
    happen(learner)
  elseif kind == "synced" then
    server:synced()
  else
    server:revalidated(first, second)
  end
  learner.host:drain()
  return true
end

--- Its disk has all that it has learned.
function ensemble:sync(learner)
  local disk = learner.host
  if disk:log() == 0 then
    return false
  end
  learner.durable = disk.shown[#disk.shown]
  disk.shown, disk.payloads = {}, {}
  happen(learner)
  return true
end

-- --- all together --------------------------------------------------------------------------------

--- One thing of those that can happen next, as `random` likes. false: there was nothing to do.
function ensemble:step(random)
  local learner = self.learners[random.below(#self.learners) + 1]
  local what = random.below(7)
  if what == 0 then
    return self:propose()
  elseif what == 1 then
    return #self.leader.shown > 0 and self:commit(random.below(#self.leader.shown) + 1)
  elseif what == 2 then
    return self:answer(learner)
  elseif what == 3 then
    return self:forward(learner)
  elseif what == 4 then
    return self:hear(learner)
  elseif what == 5 then
    return self:confirm()
  end
  return self:sync(learner)
end

function ensemble:settle()
  local busy = true
  while busy do
    self.leader:drain()
    busy = self:propose()
    busy = self:commit() or busy
    busy = self:confirm() or busy
    for _, learner in ipairs(self.learners) do
      learner.host:drain()
      busy = self:forward(learner) or busy
      while self:answer(learner) or self:hear(learner) do
        busy = true
      end
      busy = self:sync(learner) or busy
    end
  end
end

--- A client with a session, at this member; fields as for a handshake.
function ensemble:attach(member, fields)
  local c = assert(member:connect())
  c:handshake(fields)
  self:settle()
  local answer = c:receive()[1]
  if not answer or answer.refused then
    return nil, c
  end
  c.session, c.password = answer.session, answer.password
  return c
end

return ensemble
