--- A simulated member of an ensemble: the real cores of server and member, on a simulated network and
--- disk, with a clock of its own.
---
--- Turns are those of every driver (zklua/ensemble.h): what came is fed, then time, then what the cores
--- want: jobs for the disk, dials, bytes to write.
local disks = require "zklua.sim.disk"
local nets = require "zklua.scheduler.sim_net"
local schedulers = require "zklua.scheduler.sim"
local sockets = require "zklua.sim.sockets"
local taps = require "zklua.sim.tap"
local core = require "zklua.core"

require("zklua.base.compat").jit_off(true, true) -- see scheduler/sim.lua

local Member = {}
Member.__index = Member

local M = {}

local PID = 1
local PORTS = { client = 2181, quorum = 2888, election = 3888 }
local SECRET = ("ensemble"):rep(3):sub(1, 20) -- of passwords: all members have the same
local HISTORY = 1000000 -- bytes
local WALL_BEGIN = 1e9
local FAILURES = { UNRESOLVED = "does not resolve", CONNECT = "refuses", TIMEOUT = "does not answer" }

---@class zklua.sim.member.Options
---@field id integer
---@field ensemble table[]  { id=, observer= } of all members; see M.lines
---@field module table|nil  the zklua.core that it runs, such as an earlier release's; default: the current one
---@field tick_time number|nil  seconds; default 2
---@field container_interval number|nil  seconds between two checks for empty containers; default 60
---@field init_limit integer|nil, sync_limit integer|nil  ticks; default 10 and 5
---@field failover_delay_ms integer|nil  default: half a tick, at least 1000; -1: off
---@field session_timeout_min number|nil  seconds; default two ticks
---@field read_only boolean|nil  serves read-only clients while it has no leader
---@field history integer|nil  bytes of transactions kept for learners
---@field step_time_us integer|nil  as for core.server; 1000 or more splits even small bursts over several turns
---@field rate number|nil  of its clock; default 1
---@field tree_every integer|nil  transactions between two snapshots; default 100
---@field reconfig boolean|nil  reconfigEnabled=true and standaloneEnabled=false
---@field super_digest string|nil  "super:BASE64"
---@field sync_min number|nil, sync_max number|nil  what a sync takes, in seconds

--- The line of one member. Its election port is 1000 above its quorum port.
function M.line(id, observer, quorum_port)
  quorum_port = quorum_port or PORTS.quorum
  return {
    id = id, host = "zk" .. id, observer = observer, client_port = PORTS.client,
    quorum_port = quorum_port, election_port = quorum_port + PORTS.election - PORTS.quorum,
  }
end

--- The lines of an ensemble whose first members are voters.
function M.lines(voters, observers)
  local list = {}
  for id = 1, voters + (observers or 0) do
    list[id] = M.line(id, id > voters)
  end
  return list
end

--- Where clients of a member connect.
function M.address(id)
  return "10.0.0." .. id
end

---@param options zklua.sim.member.Options
function M.new(world, options)
  local id = options.id
  local self = setmetatable({
    world = world,
    id = id,
    name = "zk" .. id,
    lines = options.ensemble,
    module = options.module or core,
    step_time_us = options.step_time_us,
    tick_time = options.tick_time or 2,
    container_interval = options.container_interval,
    init_limit = options.init_limit,
    sync_limit = options.sync_limit,
    failover_delay_ms = options.failover_delay_ms,
    session_timeout_min = options.session_timeout_min,
    read_only = options.read_only,
    history = options.history or HISTORY,
    reconfig = options.reconfig,
    super_digest = options.super_digest,
    rate = options.rate or 1,
    tree_every = options.tree_every or 100,
    sync_min = options.sync_min or 0.0002,
    sync_max = options.sync_max or 0.002,
    disk = disks.new(),
    hangs_at = nil, -- see hang_disk
    disk_hangs = false, -- a job has begun that does not return
    starts = 0,
    running = false,
    still_until = 0, -- by the world's clock: until then nothing of it runs
    on_start = nil, -- (member): its cores are there, and have done nothing yet
    on_job = nil, -- (member, job): one that the disk is given
    on_turn = nil, -- (member): behind each turn
    on_event = nil, -- (member, kind, state, id, number, detail): its news
    dialer = nil, -- (endpoint, deadline): replaces scheduler.connect for its connections to other members
    tap = nil, -- (member, port, dialled): who listens to a channel, see sockets.lua
  }, Member)
  nets.of(world).names[self.name] = { M.address(id) }
  self:start()
  return self
end

-- Epoch and number, as people tell zxids apart: "3.17".
local function show(zxid)
  return zxid < 0 and "nothing" or ("%d.%d"):format(math.floor(zxid / 2 ^ 32), zxid % 2 ^ 32)
end

-- Its clock ----------------------------------------------------------------------------

--- Seconds by its own clock.
function Member:now()
  return self.world.time * self.rate
end

-- Before every call of the cores.
local function set_clocks(self)
  local now = self:now()
  self.system.set_time(now, WALL_BEGIN + now)
end

-- When the next of the two cores wants its tick, by the world's clock.
local function deadline_of(self)
  local due = self.member:deadline()
  if not self.member:busy() then
    due = math.min(due or math.huge, self.core:deadline() or math.huge)
  end
  return due and due < math.huge and due / self.rate or nil
end

-- What the cores want ---------------------------------------------------------------------

local function tell_news(self)
  local kind, session = self.core:event()
  while kind do
    self.world:trace(self.name, session and kind .. " " .. session or kind)
    kind, session = self.core:event()
  end
end

--- Tells what the member has to tell, which each turn does, too.
function Member:tell()
  local kind, state, id, number, detail = self.member:event()
  while kind do
    local words = kind == "state" and state or kind
    self.world:trace(self.name, ("%s %d %s %s"):format(words, id, number, detail or ""))
    if kind == "list" then
      self:listen()
    end
    if self.on_event then
      self:on_event(kind, state, id, number, detail)
    end
    kind, state, id, number, detail = self.member:event()
  end
end

-- Connections that are to be closed at once are: a server that is read from disk has none.
local function serve(self)
  local number, reads, ending = self.core:changed()
  while number do
    if ending == "at once" then
      self.connections:close(number)
    else
      self.connections:changed(number, reads, ending)
    end
    number, reads, ending = self.core:changed()
  end
  tell_news(self)
end

local function add_channel(self, channel, stream, port, dialled)
  stream.link.port = port
  self.channels:add(channel, stream, self.tap and self:tap(port, dialled))
end

local function dial(self, call)
  local scheduler, message, code, stream = self.scheduler, nil, nil, nil
  local addresses
  addresses, message, code = scheduler.resolve(call.host)
  if addresses then
    stream, message, code = (self.dialer or scheduler.connect)({ host = addresses[1], port = call.port_number },
      call.give_up / self.rate)
  end
  set_clocks(self)
  if stream then
    local channel = self.member:connected(call.number)
    if channel then
      add_channel(self, channel, stream, call.port, true)
    else
      stream:close()
    end
  else
    self.member:failed(call.number, FAILURES[code] or error(message))
  end
  self.changed:set()
end

local function take_tree(self)
  local zxid, pieces = self.core:tree()
  return { zxid = zxid, bytes = table.concat(pieces) }
end

-- Gives the disk what there is to do.
local function write(self)
  local kind, what, payload = self.member:next_job()
  while kind do
    local job = { kind = kind, what = what }
    if kind == "append" then
      job.what = { zxid = what, payload = payload }
    elseif kind == "renew" then
      job.tree = take_tree(self)
    elseif kind == "lists" then
      job.what = payload
    end
    self.jobs[#self.jobs + 1] = job
    if self.on_job then
      self:on_job(job)
    end
    if self.member:busy() then
      self.connections:close_all() -- who came while there was no leader
    end
    kind, what, payload = self.member:next_job()
  end
  if self.jobs[1] then
    self.to_do:set()
  end
end

local function connect(self)
  local call = self.member:next_dial()
  while call do
    self.scheduler.daemon(dial, self, call)
    call = self.member:next_dial()
  end
  local number, reads, ends = self.member:next_channel()
  while number do
    self.channels:changed(number, reads, ends and "at once" or nil)
    number, reads, ends = self.member:next_channel()
  end
end

local function turn(self)
  set_clocks(self)
  local member = self.member
  if not member:busy() then
    self.core:tick()
  end
  member:tick()
  if not member:busy() then
    serve(self)
    write(self)
  end
  connect(self)
  self:tell()
  if self.on_turn and not member:busy() then
    self:on_turn()
  end
end

local function keep_turning(self)
  local scheduler = self.scheduler
  while true do
    turn(self)
    if not self.changed:wait(deadline_of(self)) then
      scheduler.sleep(0) -- what waits in a socket counts first
    end
  end
end

-- The disk ------------------------------------------------------------------------------

-- How many of the first jobs go in one: neighbours that append share a sync.
local function batch_of(jobs)
  local count = 1
  while jobs[1].kind == "append" and jobs[count + 1] and jobs[count + 1].kind == "append" do
    count = count + 1
  end
  return count
end

local function finish(self, kind, what)
  local member, disk = self.member, self.disk
  set_clocks(self)
  if kind == "reload" or kind == "truncate" and disk:held().zxid == what.zxid then
    disk:recover(self.core, self.new_tree)
  end
  member:done(kind, disk:held())
  self.world:trace(self.name, ("done %s %s"):format(kind, show(disk:held().zxid)))
end

-- Takes a snapshot now and then. As in the real driver, it is stored only when the log has reached its zxid.
local function keep_tree(self)
  local log, disk = self.disk.log, self.disk
  if self.member:busy() then
    return
  end
  if not self.next_tree and #log - (self.log_at_tree or 0) >= self.tree_every then
    self.log_at_tree, self.next_tree = #log, take_tree(self)
  end
  if self.next_tree and self.next_tree.zxid <= disk:held().zxid then
    disk:carry_out({ kind = "tree", tree = self.next_tree })
    self.next_tree = nil
  end
end

local function work_on_disk(self)
  local world, scheduler, jobs = self.world, self.scheduler, self.jobs
  while true do
    self.to_do:wait()
    while jobs[1] do
      local count = batch_of(jobs)
      local share = world:random(self.name .. " disk")
      scheduler.sleep(self.sync_min + share * (self.sync_max - self.sync_min))
      local job = jobs[1]
      while self.hangs_at == "any" or self.hangs_at == job.kind do
        self.disk_hangs = true
        self.to_do:wait()
      end
      self.disk_hangs = false
      for _ = 1, count do
        self.disk:carry_out(table.remove(jobs, 1))
      end
      finish(self, job.kind, job.what)
      keep_tree(self)
      self.changed:set()
    end
  end
end

-- Its life --------------------------------------------------------------------------------

local function new_sockets(self, of)
  return sockets.new({
    scheduler = self.scheduler,
    core = function()
      set_clocks(self)
      return self[of]
    end,
    work = function()
      self.changed:set()
    end,
  })
end

local function accept_client(self, stream)
  local number = not self.member:busy() and self.core:accept()
  if number then
    self.connections:add(number, stream, self.world.lines and taps.new(self.world, stream.peer.owner))
  else
    stream:close()
  end
end

local function accept_member(self, stream, port)
  local channel = self.member:accept(port)
  if channel then
    add_channel(self, channel, stream, port, false)
  else
    stream:close()
  end
end

--- Listens at the ports of its line in the active list, and no longer at others. A paused process accepts nothing:
--- a connection waits until it continues.
function Member:listen()
  local scheduler, _, own = self.scheduler, self.member:list()
  for _, stop in pairs(self.listeners) do
    stop()
  end
  for port, number in pairs({ client = PORTS.client, quorum = own.quorum_port, election = own.election_port }) do
    local accept = port == "client" and accept_client or accept_member
    self.listeners[port] = nets.of(self.world):listen(scheduler, M.address(self.id) .. ":" .. number, function(stream)
      scheduler.daemon(function()
        set_clocks(self)
        accept(self, stream, port)
        self.changed:set()
      end)
    end)
  end
end

--- Recovers what its disk holds, and joins the others.
function Member:start()
  if self.running then
    error("this member is already running", 2)
  end
  local world = self.world
  self.starts, self.still_until = self.starts + 1, 0
  self.system = self.module.simulate({
    seed = core.mix(world.seed, self.name, self.starts), hostname = self.name, pid = PID,
  })
  self.scheduler = schedulers.new({
    world = world,
    name = self.name,
    on_error = function(_, trace)
      error(trace, 0)
    end,
  })
  set_clocks(self)
  self.core = self.system.server({
    log = true, id = self.id, history = self.history, secret = SECRET, tick_time = self.tick_time,
    ttl_nodes = true, reconfig_enabled = self.reconfig, super_digest = self.super_digest,
    container_interval = self.container_interval, session_timeout_min = self.session_timeout_min,
    step_time_us = self.step_time_us,
  })
  self.new_tree = take_tree(self)
  self.disk:recover(self.core, self.new_tree)
  if self.disk:held().zxid >= 0 and world:random(self.name .. " disk") < 0.3 then
    -- As Apache's servers do, whose data it may have: what is in it may never have been decided.
    self.disk:carry_out({ kind = "tree", tree = take_tree(self) })
  end
  self.member = self.core:member({
    id = self.id, members = self.lines, held = self.disk:held(), tick_time = self.tick_time,
    reconfig_enabled = self.reconfig, allows_one_voter = self.reconfig, lists = self.disk.lists,
    init_limit = self.init_limit, sync_limit = self.sync_limit, read_only = self.read_only,
    failover_delay_ms = self.failover_delay_ms,
  })
  self.jobs, self.log_at_tree, self.next_tree = {}, #self.disk.log, nil
  self.changed, self.to_do = self.scheduler.event(), self.scheduler.event()
  self.connections, self.channels = new_sockets(self, "core"), new_sockets(self, "member")
  self.running = true
  if self.on_start then
    self:on_start()
  end
  world:trace(self.name, "start " .. show(self.disk:held().zxid))
  self.scheduler.daemon(keep_turning, self)
  self.scheduler.daemon(work_on_disk, self)
  self.listeners = {}
  self:listen()
end

--- The power goes: of what the disk was to do any part may be done, from its beginning.
function Member:crash()
  if not self.running then
    error("this member is not running", 2)
  end
  self.running, self.disk_hangs = false, false
  self.scheduler.stop()
  local kept = self.world:pick(self.name .. " disk", 0, #self.jobs)
  for i = 1, kept do
    self.disk:carry_out(self.jobs[i])
  end
  if self.jobs[kept + 1] then
    self.disk:carry_out(self.jobs[kept + 1], self.world:pick(self.name .. " disk", 0, 2))
  end
  self.world:trace(self.name, ("crash, %d of %d disk jobs completed"):format(kept, #self.jobs))
  self.core, self.member, self.connections, self.channels = nil, nil, nil, nil
end

--- Nothing of it runs for so many seconds; its clock goes on.
function Member:pause(seconds)
  self.world:trace(self.name, ("pause %g"):format(seconds))
  self.still_until = math.max(self.still_until, self.world.time + seconds)
  self.scheduler.pause(seconds)
end

--- Ends a pause now, as SIGCONT does.
function Member:resume()
  self.world:trace(self.name, "resume")
  self.still_until = math.min(self.still_until, self.world.time)
  self.scheduler.resume()
end

--- The next disk job of this kind does not return until `release_disk`, and later jobs wait for it. A restart does not
--- repair the disk.
---@param kind string  of a job, or "any"
function Member:hang_disk(kind)
  self.world:trace(self.name, "the disk will hang at: " .. kind)
  self.hangs_at = kind
end

--- Lets a hung disk continue.
function Member:release_disk()
  self.hangs_at = nil
  self.to_do:set()
end

--- Ends a session ("0x...") as its expiry would, as soon as anything runs there; nothing where it does not
--- lead, or there is none of this id.
function Member:expire(id)
  self.scheduler.daemon(function()
    set_clocks(self)
    if not self.member:busy() then
      self.core:expire(id)
      self.changed:set()
    end
  end)
end

--- What it is doing: see core.Member:status; nil while it does not run.
function Member:status()
  return self.running and self.member:status() or nil
end

return M
