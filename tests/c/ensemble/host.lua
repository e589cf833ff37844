--- A member of an ensemble whose time, disk and channels are in the spec's hand. Its leader is a script
--- (support/leader.lua).
local codec = require("c.wire.codec")
local core = require("zklua.core")
local leaders = require("support.leader")

local host = {}
host.__index = host

local WALL = 1700000000
local TURNS_MAX = 10000 -- without time passing
host.BASE = { zxid = 0, tree = leaders.new():tree() } -- of a new server
host.EMPTY = { zxid = -1, tree = host.BASE.tree } -- of a directory without a snapshot

---@param options table  leader=; observer=; split: bytes arrive one by one; disk: of an earlier one;
---  id=, members=, list_version=, reconfig_enabled=, ignores_digests=, read_only=, tick_time=: its configuration;
---  now=; dial=: replaces the calls to `leader`
function host.new(options)
  local self = setmetatable({
    options = options, leader = options.leader, now = options.now or 1,
    channels = {}, electors = {}, clients = {}, news = {}, jobs = {}, dials = {},
    disk = options.disk or { base = host.BASE, entries = {}, accepted_epoch = 0, current_epoch = 0 },
    received = 0, -- bytes of the leader's
  }, host)
  self.core = core.simulate({ seed = 7, hostname = "here" })
  self.core.set_time(self.now, WALL)
  self:start()
  return self
end

function host:start()
  local id, enabled, tick_time = self.options.id or 2, self.options.reconfig_enabled, self.options.tick_time or 2
  self.server = self.core.server({
    id = id, log = true, tick_time = tick_time, reconfig_enabled = enabled, skip_acl = enabled,
    history = enabled and 65536 or nil, ignores_digests = self.options.ignores_digests, secret = ("s"):rep(20),
    four_letter_commands = true, step_time_us = self.options.step_time_us,
  })
  self:recover()
  self.member = self.server:member({
    id = id, tick_time = tick_time, held = self:held(), lists = self.disk.lists,
    list_version = self.options.list_version, reconfig_enabled = enabled,
    failover_delay_ms = self.options.failover_delay_ms, read_only = self.options.read_only,
    members = self.options.members or {
      { id = 1, host = "one", quorum_port = 2888, election_port = 3888 },
      { id = 2, host = "two", quorum_port = 2888, election_port = 3888, observer = self.options.observer },
    },
  })
end

-- --- the disk -----------------------------------------------------------------------------------------

function host:held()
  local disk = self.disk
  local last = disk.entries[#disk.entries]
  return {
    accepted_epoch = disk.accepted_epoch, current_epoch = disk.current_epoch,
    zxid = last and last.zxid or disk.base.zxid,
  }
end

function host:recover()
  self.server:restore(math.max(self.disk.base.zxid, 0), self.disk.base.tree)
  for _, entry in ipairs(self.disk.entries) do
    self.server:replay(entry.payload)
  end
end

local work = {}

function work.append(self, zxid, payload)
  table.insert(self.disk.entries, { zxid = zxid, payload = payload })
end

function work.epochs(self, held)
  self.disk.accepted_epoch, self.disk.current_epoch = held.accepted_epoch, held.current_epoch
end

function work.truncate(self, held)
  local entries = self.disk.entries
  for i = 0, #entries do
    if (i > 0 and entries[i] or self.disk.base).zxid == held.zxid then
      for last = #entries, i + 1, -1 do
        entries[last] = nil
      end
      self:recover()
    end
  end
end

function work.renew(self, held)
  local zxid, pieces = self.server:tree()
  assert(zxid == held.zxid, "another tree than was asked for")
  self.disk.base, self.disk.entries = { zxid = zxid, tree = table.concat(pieces) }, {}
end

function work.lists(self, _, text)
  self.disk.lists = text
end

function work.reload(self)
  self:recover()
end

--- Does the oldest job, and says so.
function host:work()
  local job = table.remove(self.jobs, 1)
  if job then
    work[job.kind](self, job.what, job.payload)
    self.member:done(job.kind, self:held())
  end
  return job
end

-- --- clients -------------------------------------------------------------------------------------------

local client = {}
client.__index = client

--- With a new session, or with the given one, which the leader has to agree to.
function host:connect(session, password, timeout_ms, zxid_seen)
  local one = setmetatable({
    host = self, number = assert(self.server:accept()), input = "", xid = 0, replies = {},
  }, client)
  self.clients[one.number] = one
  one:write(leaders.int(0) .. leaders.long(zxid_seen or 0) .. leaders.int(timeout_ms or 10000)
    .. (session or leaders.long(0)) .. codec.str(password or ("\0"):rep(16)) .. "\0")
  return one
end

function client:write(body)
  if not self.ended then
    self.host.server:feed(self.number, codec.str(body))
  end
end

--- A request by its number and its record.
function client:ask(op, record)
  self.xid = self.xid + 1
  self:write(leaders.int(self.xid) .. leaders.int(op) .. record)
  return self.xid
end

--- Replies are { xid=, zxid=, code=, record= }; the first one is that of the session.
function client:take(bytes)
  self.input = self.input .. bytes
  while #self.input >= 4 and #self.input >= 4 + leaders.read_int(self.input, 1) do
    local size = leaders.read_int(self.input, 1)
    local body = self.input:sub(5, 4 + size)
    self.input = self.input:sub(5 + size)
    if self.session then
      self.replies[#self.replies + 1] = {
        xid = leaders.read_int(body, 1), zxid = leaders.read_long(body, 5),
        code = leaders.read_int(body, 13), record = body:sub(17),
      }
    else
      self.session, self.password = body:sub(9, 16), body:sub(21, 36)
    end
  end
end

-- --- its turns ------------------------------------------------------------------------------------------

--- In the same order on every Lua version.
function host:open_channels()
  local numbers = {}
  for channel in pairs(self.channels) do
    numbers[#numbers + 1] = channel
  end
  table.sort(numbers)
  return numbers
end

function host:close(channel)
  self.leader:drop(self.channels[channel])
  self.channels[channel], self.electors[channel] = nil, nil
  self.member:closed(channel)
end

local function dial(self)
  local found = self.member:next_dial()
  if not found then
    return false
  end
  if found.port == "quorum" then
    self.dials[#self.dials + 1], found.at = found, self.now
  end
  if self.options.dial then
    self.options.dial(self, found)
  elseif found.port == "quorum" and self.leader.unreachable then
    return true
  elseif found.port == "quorum" and self.leader.down then
    self.member:failed(found.number, "refuses")
  else
    local channel = self.member:connected(found.number)
    if channel and found.port == "quorum" then
      self.channels[channel] = self.leader:accept()
    elseif channel then
      self.electors[channel] = self.leader:accept_elector()
    end
  end
  return true
end

local function feed(self, channel, bytes)
  local step = self.options.split and 1 or math.max(#bytes, 1)
  for at = 1, #bytes, step do
    if self.channels[channel] or self.electors[channel] then
      self.member:feed(channel, bytes:sub(at, at + step - 1))
    end
  end
end

--- What the leader has to say. `cut` is after how many bytes of it, in all, it dies.
local function hear(self)
  for _, channel in ipairs(self:open_channels()) do
    local bytes = self.channels[channel]:take()
    if self.cut and self.received + #bytes >= self.cut then
      feed(self, channel, bytes:sub(1, self.cut - self.received))
      self.cut, self.leader.down = nil, true
      self:close(channel)
      return true
    elseif #bytes > 0 then
      self.received = self.received + #bytes
      feed(self, channel, bytes)
      return true
    end
  end
  for channel, elector in pairs(self.electors) do
    local bytes = elector:take()
    if #bytes > 0 then
      feed(self, channel, bytes)
      return true
    end
  end
  return false
end

local function speak(self)
  local channel, _, ends = self.member:next_channel()
  if not channel then
    return false
  elseif ends then
    self:close(channel)
  else
    local bytes = self.member:output(channel)
    while bytes do
      (self.channels[channel] or self.electors[channel]):feed(bytes)
      bytes = self.member:output(channel)
    end
  end
  return true
end

local function serve(self)
  if self.member:busy() then
    return false
  end
  local number, _, ending = self.server:changed()
  if not number then
    return false
  end
  local one = self.clients[number]
  local bytes = self.server:output(number)
  while bytes do
    one:take(bytes)
    bytes = self.server:output(number)
  end
  if ending then
    one.ended = ending
    self.clients[number] = nil
    self.server:closed(number)
  end
  return true
end

local function take_job(self)
  local kind, what, payload = self.member:next_job()
  if kind then
    self.jobs[#self.jobs + 1] = { kind = kind, what = what, payload = payload }
  end
  return kind
end

local function listen(self)
  local kind, state, id, number, detail = self.member:event()
  if kind then
    self.news[#self.news + 1] = { kind = kind, state = state, id = id, number = number, detail = detail, at = self.now }
  end
  return kind
end

--- Turns until nothing happens any more, or `turns`; with `disk` false the disk does nothing.
--- Returns whether anything happened.
function host:settle(disk, turns)
  local busy, happened, turn = true, false, 0
  while busy and turn ~= turns do
    turn = turn + 1
    assert(turn < TURNS_MAX, "the member does not become idle")
    self.member:tick()
    busy = false
    for _, step in ipairs({ serve, take_job, dial, speak, listen, hear }) do
      while step(self) do
        busy = true
      end
    end
    if disk ~= false and self:work() then
      busy = true
    end
    happened = happened or busy
  end
  return happened
end

function host:set_time(now)
  self.now = now
  self.core.set_time(now, WALL + now)
end

--- Lets time pass, from deadline to deadline.
function host:after(seconds)
  local until_time, repeats = self.now + seconds, 0
  while true do
    local due = self.member:deadline()
    if not due or due > until_time then
      break
    end
    repeats = due > self.now and 0 or repeats + 1
    assert(repeats < TURNS_MAX, "the member does not act on its deadline")
    self:set_time(math.max(self.now, due))
    self:settle()
  end
  self:set_time(until_time)
  self:settle()
end

--- The details of all news of a kind.
function host:told(kind)
  local details = {}
  for _, one in ipairs(self.news) do
    if one.kind == kind then
      details[#details + 1] = one.detail or one.state
    end
  end
  return table.concat(details, ", ")
end

--- The learner that the leader sees.
function host:seen()
  return self.leader.learners[#self.leader.learners]
end

function host:nodes()
  local _, pieces = self.server:tree()
  return leaders.read_tree(table.concat(pieces))
end

return host
