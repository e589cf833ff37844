--- A leader in virtual time, with learners by script: a member of ours for whom all others vote.
local learners = require("c.ensemble.learner")
local simulate = require("zklua.core").simulate

local led = {}
led.__index = led

local EPOCH = 4294967296

function led.zxid(epoch, counter)
  return epoch * EPOCH + counter
end

--- A transaction that changes nothing but the zxid, as the log has it.
function led.txn(zxid)
  return (">i8i4i8i8i4i4"):pack(0, 0, zxid, 0, -1, -101)
end

---@class tests.LedOptions
---@field voters integer|nil  default 3; the leader has the highest id
---@field log integer[]|nil  zxids of transactions that its disk holds
---@field accepted integer|nil, epoch integer|nil  and its epochs
---@field history integer|nil  bytes; default 1000000
---@field lists string|nil, reconfig_enabled boolean|nil  as in zklua.core.MemberOptions
---@field early tests.LearnerOptions|nil  comes before the election is over, and is `early` of the result

---@param options tests.LedOptions|nil
function led.new(options)
  options = options or {}
  local self = setmetatable({
    learners = {}, voters = {}, answers = {}, news = {}, pending = {}, time = 0, disk = true,
  }, led)
  self.core = simulate({ seed = 1, hostname = "leader" })
  self.core.set_time(0, 1700000000)
  self.id = options.voters or 3
  self.server = self.core.server({ log = true, id = self.id, history = options.history or 1000000, tick_time = 2,
    four_letter_commands = true, reconfig_enabled = options.reconfig_enabled, skip_acl = options.reconfig_enabled })
  local last = 0
  for _, zxid in ipairs(options.log or {}) do
    self.server:replay(led.txn(zxid))
    last = zxid
  end
  local members = {}
  for id = 1, self.id + 1 do -- the last is an observer
    members[id] = { id = id, host = "zk" .. id, quorum_port = 2888, election_port = 3888, observer = id > self.id }
  end
  self.held = { accepted_epoch = options.accepted or 0, current_epoch = options.epoch or 0, zxid = last }
  self.member = self.server:member({ id = self.id, members = members, held = self.held, tick_time = 2,
    lists = options.lists, reconfig_enabled = options.reconfig_enabled })
  self.early = options.early and assert(self:join(options.early))
  self:turn()
  while self:status().state ~= "leading" do
    self:pass(0.1)
  end
  return self
end

-- --- the loop ----------------------------------------------------------------------------------

local function take_jobs(self)
  for kind, what in function() return self.member:next_job() end do
    self.pending[#self.pending + 1] = { kind, what }
  end
end

--- The disk does the oldest of what it was given. false: nothing.
local function work(self)
  local job = table.remove(self.pending, 1)
  if not job then
    return false
  end
  if job[1] == "append" then -- all of them that come one after the other, with one sync
    while self.pending[1] and self.pending[1][1] == "append" do
      job = table.remove(self.pending, 1)
    end
    self.held.zxid = job[2]
  else
    self.held = job[2]
  end
  self.member:done(job[1], self.held)
  return true
end

local function answer_clients(self)
  for connection, _, ending in function() return self.server:changed() end do
    for bytes in function() return self.server:output(connection) end do
      self.answers[connection] = self.answers[connection] .. bytes
    end
    if ending then
      self.server:closed(connection)
    end
  end
end

--- Whoever is called by it agrees, by sending its vote back.
local function vote(self, channel)
  local bytes = self.member:output(channel)
  if not bytes or self:status().state ~= "looking" then
    return false
  end
  if not self.voters[channel] then -- it says first who it is
    local _, _, _, last = (">i8i8s4"):unpack(bytes)
    self.voters[channel], bytes = true, bytes:sub(last)
  end
  self.member:feed(channel, bytes)
  return true
end

--- Bytes go both ways, and the leader does not get its turn. Returns whether any did.
function led:exchange()
  local worked = false
  for dial in function() return self.member:next_dial() end do
    self.voters[self.member:connected(dial.number)] = false
  end
  for channel, _, ends in function() return self.member:next_channel() end do
    local learner = self.learners[channel]
    if ends then
      self.member:closed(channel)
      if learner then
        self.learners[channel], learner.closed = nil, true
      end
      worked = true
    elseif self.voters[channel] ~= nil then
      worked = vote(self, channel) or worked
    else
      while learner and not learner.deaf do
        local bytes = self.member:output(channel)
        if not bytes then
          break
        end
        learner:feed(bytes)
        worked = true
      end
    end
  end
  for channel, learner in pairs(self.learners) do
    if learner.output ~= "" and not learner.mute then
      local bytes = learner.output
      learner.output = ""
      if self.quota then -- of bytes, which come one by one
        bytes = bytes:sub(1, self.quota)
        self.quota = self.quota - #bytes
        for i = 1, #bytes do
          self.member:feed(channel, bytes:sub(i, i))
        end
      else
        self.member:feed(channel, bytes)
      end
      worked = true
    end
  end
  return worked
end

--- What can happen without time passing; nothing while `still`.
function led:turn()
  if self.still then
    return
  end
  repeat
    self.server:tick()
    self.member:tick()
    take_jobs(self)
    local worked = self.disk and work(self)
    worked = self:exchange() or worked
    answer_clients(self)
  until not worked
  for kind, _, id, number, detail in function() return self.member:event() end do
    self.news[#self.news + 1] = { kind = kind, id = id, number = number, detail = detail }
  end
end

--- The disk, where it is not to work by itself (`disk` false), does so many jobs.
function led:work(count)
  for _ = 1, count do
    assert(work(self), "the disk has nothing to do")
  end
  self:turn()
end

function led:pass(seconds)
  self.time = self.time + seconds
  self.core.set_time(self.time, 1700000000 + self.time)
  for channel, learner in pairs(self.learners) do
    if learner.sips then
      self.member:output(channel, learner.sips)
    end
  end
  self:turn()
end

--- Seconds, in steps of half a tick.
function led:wait(seconds)
  local until_time = self.time + seconds
  while self.time < until_time do
    self:pass(math.min(1, until_time - self.time))
  end
end

-- --- who is there ------------------------------------------------------------------------------

---@param options tests.LearnerOptions
---@param introduction string|nil  what it says first
function led:join(options, introduction)
  local learner = learners.new(options)
  learner.channel = self.member:accept("quorum")
  if not learner.channel then
    return nil
  end
  self.learners[learner.channel] = learner
  if introduction then
    learner.output = introduction
  else
    learner:introduce()
  end
  self:turn()
  return learner
end

function led:leave(learner)
  self.learners[learner.channel] = nil
  self.member:closed(learner.channel)
  self:turn()
end

--- A client of the leader's own, and what it asks for: a session, then nodes.
function led:connect()
  local connection = assert(self.server:accept())
  self.answers[connection] = ""
  self.server:feed(connection, (">s4"):pack((">i4i8i4i8s4B"):pack(0, 0, 30000, 0, ("\0"):rep(16), 0)))
  self:turn()
  return connection
end

function led:create(connection, path, data)
  local acl = (">i4i4s4s4"):pack(1, 31, "world", "anyone")
  self.server:feed(connection, (">s4"):pack((">i4i4s4s4"):pack(1, 1, path, data or "") .. acl .. (">i4"):pack(0)))
end

--- How many answers it has had, the session's first.
function led:answered(connection)
  local bytes, count, at = self.answers[connection], 0, 1
  while at <= #bytes do
    at = at + 4 + (">i4"):unpack(bytes, at)
    count = count + 1
  end
  return count
end

function led:status()
  return self.member:status()
end

--- The details of news of a kind.
function led:told(kind)
  local details = {}
  for _, event in ipairs(self.news) do
    if event.kind == kind then
      details[#details + 1] = event.detail or event.number
    end
  end
  return details
end

return led
