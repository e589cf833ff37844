--- Several members (ensemble/host.lua) with reconfigEnabled=true, connected to each other in virtual time.
local codec = require("c.wire.codec")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local group = {}
group.__index = group

local OP_CREATE, OP_RECONFIG = 1, 16

--- One end of a connection.
local pipe = {}
pipe.__index = pipe

-- A PING with the negated version of a stored list.
local REPORT = ("(" .. leaders.int(5) .. "(\255.......)" .. leaders.int(0) .. leaders.int(-1) .. ")"):gsub("%z", "%%z")

local function without_report(packet, zxid)
  return leaders.read_long(zxid, 1) <= -2 ^ 32 and "" or packet
end

function pipe:feed(bytes)
  if self.group.old[self.from] then
    bytes = bytes:gsub("zklh", "none"):gsub(REPORT, without_report)
  end
  local late = self.peer.late
  late[#late + 1] = { bytes = bytes, due = self.group.now + (self.group.lags[self.peer.from] or 0) }
  self.peer:arrive()
end

function pipe:arrive()
  while self.late[1] and self.late[1].due <= self.group.now do
    self.input = self.input .. table.remove(self.late, 1).bytes
  end
end

function pipe:take()
  self:arrive()
  if self.group:is_cut(self.from, self.peer.from) then
    return ""
  end
  local withheld = self.group.withheld[self.from]
  local stop = withheld and self.input:find(withheld, 1, true) or #self.input + 1
  local bytes = self.input:sub(1, stop - 1)
  self.input = self.input:sub(stop)
  return bytes
end

local network = {}

function network.drop(_, own)
  own.peer.closed = true
end

--- A line for `reconfig`.
function group.line(id, role, quorum_port)
  return ("server.%d=zk%d:%d:3888:%s;0.0.0.0:2181"):format(id, id, quorum_port or 2888, role or "participant")
end

--- Starts the voters `ids` and waits for a leader. Options, by server: `old` (like Apache ZooKeeper, it knows
--- no early failover and does not report the lists that it stores), `delays` (failover_delay_ms), `observers`.
--- `step_time_us` is for all of them.
function group.new(ids, options)
  options = options or {}
  local self = setmetatable({
    hosts = {}, disks = {}, configured = {}, cuts = {}, stalled = {}, now = 1,
    old = options.old or {}, delays = options.delays or {}, observers = options.observers or {},
    step_time_us = options.step_time_us,
    ignores_digests = {}, -- by server, from its next start on
    withheld = {}, -- by server: it receives nothing from these bytes on
    lags = {}, -- by server: the seconds that bytes take to reach it
    slow = {}, -- by server: a function of a disk job, true while that job has to wait
  }, group)
  for _, id in ipairs(ids) do
    self:start(id, ids)
  end
  self:wait(1)
  return self
end

function group:dial(from, found)
  local to = self.hosts[found.id]
  local own = to and select(2, to.member:list())
  if not own or own[found.port .. "_port"] ~= found.port_number or self:is_cut(from.options.id, found.id) then
    return from.member:failed(found.number, "refuses")
  end
  local near = setmetatable({ group = self, from = from.options.id, input = "", late = {}, port = found.port }, pipe)
  local far = setmetatable({ group = self, from = found.id, input = "", late = {}, peer = near }, pipe)
  near.peer = far
  local channel = from.member:connected(found.number)
  if channel then
    from.channels[channel] = near
    local accepted = to.member:accept(found.port)
    near.closed = not accepted
    if accepted then
      to.channels[accepted] = far
    end
  end
end

--- Starts server `id` with the list `ids`, or restarts it with the list that it had.
function group:start(id, ids, list_version)
  self.configured[id] = ids or self.configured[id]
  local members = {}
  for i, listed in ipairs(self.configured[id]) do
    members[i] = { id = listed, host = "zk" .. listed, quorum_port = 2888, election_port = 3888 }
    members[i].observer = self.observers[listed]
  end
  self.hosts[id] = host.new({
    id = id, members = members, reconfig_enabled = true, disk = self.disks[id], leader = network, now = self.now,
    failover_delay_ms = self.old[id] and -1 or self.delays[id],
    ignores_digests = self.ignores_digests[id], list_version = list_version, step_time_us = self.step_time_us,
    dial = function(from, found) self:dial(from, found) end,
  })
  self.disks[id] = self.hosts[id].disk
end

function group:kill(id)
  for _, own in pairs(self.hosts[id].channels) do
    own.peer.closed = true
  end
  self.hosts[id], self.stalled[id], self.slow[id] = nil, nil, nil
end

--- Bytes between `a` and `b` wait until `cuts` is emptied.
function group:cut(a, b)
  self.cuts[a .. " " .. b], self.cuts[b .. " " .. a] = true, true
end

function group:is_cut(a, b)
  return self.cuts[a .. " " .. b]
end

--- Returns whether anything is left to read.
local function close_ended(self, one)
  local busy = false
  for _, channel in ipairs(one:open_channels()) do
    local own = one.channels[channel]
    if not self:is_cut(own.from, own.peer.from) and not self.withheld[own.from] then
      busy = busy or own.input ~= "" or own.closed
      if own.closed and own.input == "" then
        one:close(channel)
      end
    end
  end
  return busy
end

function group:settle()
  repeat
    local busy = false
    for id = 1, 9 do
      local one = self.hosts[id]
      if one then
        busy = close_ended(self, one) or busy
        local slow = self.slow[id]
        busy = one:settle(not self.stalled[id] and not slow) or busy
        busy = slow and one.jobs[1] and not slow(one.jobs[1]) and one:work() or busy
      end
    end
  until not busy
end

--- Lets time pass, from deadline to deadline.
function group:wait(seconds)
  local stop = self.now + seconds
  self:settle()
  while self.now < stop do
    local due = stop
    for _, one in pairs(self.hosts) do
      due = math.min(due, one.member:deadline() or due)
    end
    self.now = math.max(due, self.now + 0.001)
    for _, one in pairs(self.hosts) do
      one:set_time(self.now)
    end
    self:settle()
  end
end

function group:status(id)
  return self.hosts[id].member:status()
end

--- "1 following, 2 leading": the servers that serve clients.
function group:roles()
  local roles = {}
  for id = 1, 9 do
    local status = self.hosts[id] and self:status(id)
    if status and status.phase == "serving" then
      roles[#roles + 1] = id .. " " .. status.state
    end
  end
  return table.concat(roles, ", ")
end

function group:client(id)
  local client = self.hosts[id]:connect()
  self:settle()
  return client
end

local function optional(text)
  return text and codec.str(text) or leaders.int(-1)
end

--- Sends an incremental reconfig. `joining` and `leaving` are separated by commas.
function group.reconfig(client, joining, leaving)
  client:ask(OP_RECONFIG, optional(joining) .. optional(leaving) .. optional(nil) .. ("\255"):rep(8))
end

--- Replaces the list by these lines.
function group.replace(client, lines)
  client:ask(OP_RECONFIG, optional(nil) .. optional(nil) .. optional(table.concat(lines, ",")) .. ("\255"):rep(8))
end

function group.create(client, path)
  local acl = leaders.int(1) .. leaders.int(31) .. codec.str("world") .. codec.str("anyone")
  client:ask(OP_CREATE, codec.str(path) .. codec.str("") .. acl .. leaders.int(0))
end

--- The error codes of the client's replies so far.
function group.codes(client)
  local codes = {}
  for i, reply in ipairs(client.replies) do
    codes[i] = reply.code
  end
  return codes
end

return group
