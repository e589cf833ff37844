-- Clients with default settings on three or five members, of which one at a time hangs, crashes, is slow or is cut
-- off (failover/episodes.lua). It checks progress as well as safety:
--
-- * While the other members serve, a read, a recipe call or a connect succeeds within 2 s.
-- * No lease runs out and no session ends, if a quorum serves for the last 2 s of the lease.
-- * With slow disks, a large reply, a round trip of 300 ms or paused clients, no client leaves its server, no write
--   fails, and an idle client sends only its usual pings.
-- * The rules of failover/wire.lua hold for every connection.
--
-- A rare seed, such as 1062515, exceeds the 2 s: a member that receives nothing sends two watch events in pieces, each
-- just before the client would move. The client takes those for answers (docs/reference/limits.md, "Early failover").
local clients = require("sim.failover.clients")
local clusters = require("sim.ensemble.cluster")
local episode = require("sim.failover.episodes")
local nets = require("zklua.scheduler.sim_net")
local processes = require("zklua.sim.process")
local wires = require("sim.failover.wire")
local worlds = require("zklua.scheduler.sim_world")

local CHANCE = "failover"
local EPISODES = 3
local LIMIT = 2 -- seconds for a call
local STEP = 0.1 -- seconds between two looks at the members and the leases
local RECOVERY = 60 -- seconds until all members serve again
local PROGRAMS = { "idler", "reader", "worker", "worker", "writer", "loner", "visitor" }
local TOTALS = { "episodes", "calls", "connections", "probes", "moves", "sessions that ended without a quorum" }

local Run = {}
Run.__index = Run

function Run:complain(format, ...)
  local message = format:format(...)
  self.world:trace("wrong", message)
  self.wrong = self.wrong or ("%s, at %.3f: %s"):format(self.episode, self.world.time, message)
end

function Run:count(what)
  self.counts[what] = (self.counts[what] or 0) + 1
end

function Run:begin(name)
  self.episode = name
  self.world:trace("fault", name)
  self:count("episodes")
end

--- Starts program(run, zk, process).
function Run:start(name, program)
  local process
  process = processes.start(self.world, {
    name = ("%s-%d"):format(name, #self.processes + 1),
    servers = table.concat(self.cluster:endpoints(), ","),
    connect = { session_timeout = self.timeout, log = function() end },
    main = function(zk)
      program(self, zk, process)
    end,
  })
  process.wire = wires.attach(self, process)
  table.insert(self.processes, process)
  return process
end

--- Returns the result of fn(...), which has to succeed in time.
function Run:call(process, name, fn, ...)
  local began = self.world.time
  local result, message = fn(...)
  local took = self.world.time - math.max(began, self.disturbed_at)
  self:count("calls")
  if not result and not process.may_expire and not (name == "connect" and self.disturbed_at > began) then
    self:complain("%s: %s fails: %s", process.name, name, message)
  elseif took > LIMIT and not self.is_slow and not process.may_expire then
    self:complain("%s: %s takes %.3f s while a quorum serves", process.name, name, took)
  end
  return result
end

function Run:expired(process)
  self:count("sessions that ended without a quorum")
  if not process.may_expire then
    self:complain("%s has lost its session", process.name)
  end
end

-- How many members serve with a leader that they reach, apart from the one that has a fault.
local function count_serving(self)
  local count = 0
  for _, member in ipairs(self.cluster.members) do
    local status = member ~= self.absent and member.serves and member:status()
    local leader = status and self.cluster.members[status.leader]
    count = count + (leader and leader ~= self.absent and leader.running and leader.serves and 1 or 0)
  end
  return count
end

local function look(self)
  local now = self.world.time
  if count_serving(self) < self.cluster.voters - (self.absent and 1 or 0) and self.absent
    or count_serving(self) <= self.cluster.voters / 2 then
    self.disturbed_at = now + STEP
  end
  for _, process in ipairs(self.processes) do
    local lease = process.is_kept and process.status == nil and process.wire:core():info().valid_until
    if lease and lease < self.disturbed_at + LIMIT then
      process.may_expire = true
    elseif lease and lease < now and not process.may_expire then
      self:complain("the lease of %s runs out while a quorum serves", process.name)
    end
  end
end

--- Lets so many seconds pass.
function Run:pass(seconds)
  local world = self.world
  local limit = world.time + seconds
  while world.time < limit and not self.wrong do
    look(self)
    world:run(math.min(limit, world.time + STEP))
  end
end

-- Ends all faults, and waits until the members serve and the clients have noticed.
local function recover(self)
  self.world:trace("fault", "healed")
  self.network:heal()
  self.network.paths, self.absent, self.has_large_node = {}, nil, false
  for _, member in ipairs(self.cluster.members) do
    member.sync_min = 0
  end
  self.cluster:start()
  local limit = self.world.time + RECOVERY
  repeat
    self:pass(self.timeout / 3 + LIMIT)
  until count_serving(self) == self.cluster.voters or self.wrong or self.world.time > limit
  if self.world.time > limit then
    self:complain("the members do not recover")
  end
  self:pass(LIMIT)
  self.is_harmless, self.is_slow, self.has_slow_disks = false, false, false
  for _, process in ipairs(self.processes) do
    process.may_expire = false
  end
end

local function new_run(seed, lines)
  local world = worlds.new({ seed = seed, lines = lines })
  local self = setmetatable({
    world = world,
    network = nets.of(world, { delay_max = 0.0005 * 10 ^ world:random(CHANCE) }),
    cluster = clusters.new(world, { voters = world:random(CHANCE) < 0.6 and 3 or 5 }),
    timeout = world:random(CHANCE) < 0.7 and 30 or 10, -- the defaults of a program and of nginx
    processes = {},
    counts = {},
    episode = "before any fault",
    disturbed_at = 0, -- when a quorum last did not serve, or connections were broken
    absent = nil, -- the member that has a fault, and cannot be part of a quorum
    is_slow = false, -- calls have no time limit
    is_harmless = false, -- no client may leave its server
  }, Run)
  for _, member in ipairs(self.cluster.members) do
    member.usual_sync_max = 0.001 * 10 ^ world:random(CHANCE)
    function member.on_event(_, kind)
      member.serves = kind == "serves" or kind ~= "state" and member.serves
    end
    function member.on_start()
      member.serves = false
    end
  end
  return self
end

--- One seed: true, or nil and what went wrong; and the run.
return function(seed, lines)
  local run = new_run(seed, lines)
  recover(run)
  run:start("setup", function(_, zk)
    assert(assert(zk.connect()):create(wires.PLAIN, ""))
  end)
  run:pass(1)
  for _, name in ipairs(PROGRAMS) do
    run:start(name, clients[name])
  end
  run:pass(LIMIT)
  for _ = 1, EPISODES do
    if not run.wrong then
      episode(run)
      recover(run)
    end
  end
  run.is_over = true
  run:pass(10)
  run.totals = {}
  for i, name in ipairs(TOTALS) do
    run.totals[i] = { name, run.counts[name] or 0 }
  end
  for _, process in ipairs(run.processes) do
    local failure = process.failure or process.errors[1] or not run.wrong and process.status ~= 0 and "does not end"
    if failure then
      return nil, ("%s: %s"):format(process.name, failure), run
    end
  end
  return not run.wrong or nil, run.wrong, run
end
