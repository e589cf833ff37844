--- One seed of the progress trial: the ensemble and its settings, and the checks that run while time passes.
local clusters = require("sim.ensemble.cluster")
local histories = require("sim.core.history")
local hosts = require("sim.ensemble.host")
local nets = require("zklua.scheduler.sim_net")
local quorums = require("sim.ensemble.quorums")
local worlds = require("zklua.scheduler.sim_world")
local writers = require("sim.progress.writer")

local Run = {}
Run.__index = Run

local M = {}

local CHANCE = "progress"
local STEP = 0.25 -- seconds between two checks
local ELECTION = 1 -- seconds from the end of the failover delay until a write is acknowledged
local FAILOVER_OFF = -1
local DEFAULTS = { tick_time = 2, init_limit = 10, sync_limit = 5 }
local SETTINGS = { DEFAULTS, DEFAULTS, DEFAULTS, { tick_time = 2, init_limit = 5, sync_limit = 2 },
  { tick_time = 0.5, init_limit = 10, sync_limit = 5 }, { tick_time = 3, init_limit = 10, sync_limit = 5 } }

function Run:between(least, most)
  return least + self.world:random(CHANCE) * (most - least)
end

function Run:one_of(list)
  return list[self.world:pick(CHANCE, 1, #list)]
end

function Run:complain(format, ...)
  if not self.wrong then
    self.wrong = ("%s: %s"):format(self.episode, format:format(...))
    self.world:trace("wrong", self.wrong)
  end
end

function Run:role_of(member)
  local role = member == self.server:leader() and "leader" or member.id > self.server.voters and "observer"
  return ("the %s %s"):format(role or "follower", member.name)
end

--- Chooses one of `candidates` to get a fault, such that the members without one remain a quorum. Nil if none can.
function Run:impair(candidates)
  local spare = {}
  for _, member in ipairs(candidates) do
    if not self.impaired[member.id] then
      self.impaired[member.id] = true
      spare[#spare + 1] = quorums.remains(member.lines, self.impaired) and member or nil
      self.impaired[member.id] = nil
    end
  end
  local member = spare[1] and self:one_of(spare)
  if member then
    self.impaired[member.id] = true
  end
  return member
end

--- Calls `undo` when the episode is over.
function Run:defer(undo)
  table.insert(self.undos, undo)
end

--- From now on, no write may take longer than `gap_max` seconds.
---@param kind string|nil  what the totals count this as
function Run:begin(kind, episode, gap_max)
  self.kind, self.episode, self.gap_max = kind or self.kind, episode, gap_max
  self.world:trace("fault", episode)
  self.writer:begin()
end

-- The last zxid that was committed by `time`.
local function committed_by(self, time)
  local commits = self.commits
  for i = #commits, 1, -1 do
    if commits[i].time <= time then
      return commits[i].zxid
    end
  end
  return 0
end

-- A member that serves clients has applied all that was committed syncLimit and two ticks ago.
local function check_staleness(self)
  local now, limit = self.world.time, self.sync_time + 2 * self.tick
  local zxid = committed_by(self, now - limit)
  for _, member in ipairs(zxid > 0 and self.server.members or {}) do
    if self.chronicle.serving[member] and member.still_until < now - limit and member.core:digest() < zxid then
      self:complain("%s serves data that is more than %g s old", member.name, limit)
    end
  end
end

local function check(self)
  if self.chronicle.wrong then
    self:complain("%s", self.chronicle.wrong)
  elseif self.writer:gap() > self.gap_max then
    self:complain("no write is acknowledged within %g s", self.gap_max)
  end
  check_staleness(self)
end

--- Lets time pass, with the checks.
function Run:pass(seconds)
  local world = self.world
  local limit = world.time + seconds
  while world.time < limit and not self.wrong do
    world:run(math.min(limit, world.time + STEP))
    check(self)
  end
end

--- Lets time pass until `is_done()`. After `seconds`, the trial fails with `failure`.
function Run:await(seconds, failure, is_done)
  local limit = self.world.time + seconds
  while not self.wrong and not is_done() do
    if self.world.time > limit then
      self:complain("%s within %g s", failure, seconds)
    end
    self:pass(STEP)
  end
end

--- Lets a fault last until a write has been acknowledged. In some seeds it outlasts syncLimit, or also initLimit.
function Run:endure()
  local share = self.world:random(CHANCE)
  self:pass(share < 0.8 and self:between(1.5, 3) or self.sync_time + 3 * self.tick
    + (share < 0.96 and 0 or self.init_time))
  self:await(math.huge, "", function()
    return not self.writer.waits_since
  end)
end

--- The median write takes at most twice as long as one without a fault can: six packets and a disk job.
function Run:check_latency()
  local median, normal = self.writer:median(), 6 * self.network.delay_max + self.sync_max
  if median and median > 2 * normal then
    self:complain("the median write takes %.3f s, and at most %.3f s without the fault", median, normal)
  end
end

--- Undoes the faults, and waits until all members serve under one leader.
function Run:recover()
  self.is_healed = true
  self.network:heal()
  for _, undo in ipairs(self.undos) do
    undo()
  end
  self:begin(nil, "after " .. self.episode, self.is_calm and self.gap_max or self.limit)
  self:pass(self.is_calm and 0.5 or 0)
  self:await(self.limit, "not all members serve", function()
    return not hosts.disorder(self) and not self.writer.waits_since
  end)
end

-- While `run.is_calm`, the members without a fault keep their roles. Until `run.all_calm_until`, all members do.
local function watch_roles(self, member)
  local on_event = member.on_event
  function member.on_event(_, kind, state, id, number, detail)
    local is_calm = self.is_calm and not self.impaired[member.id] or self.world.time < self.all_calm_until
    if kind == "state" and is_calm then
      self:complain("%s leaves its role without need", member.name)
    end
    on_event(member, kind, state, id, number, detail)
  end
end

local function draw_settings(self)
  local world, settings = self.world, {}
  for name, value in pairs(self:one_of(SETTINGS)) do
    settings[name] = value
  end
  settings.failover_delay_ms = world:random(CHANCE) < 0.15 and self:one_of({ FAILOVER_OFF, 600, 2500 }) or nil
  settings.session_timeout_min = world:random(CHANCE) < 0.3 and 1 or 2 * settings.tick_time
  settings.history = world:random(CHANCE) < 0.3 and 100 or nil -- a member that is behind gets a snapshot
  settings.tree_every = world:pick(CHANCE, 5, 100)
  settings.reconfig = world:random(CHANCE) < 0.3
  return settings
end

local function set_limits(self, settings)
  local tick, delay_ms = settings.tick_time, settings.failover_delay_ms
  self.tick, self.session_timeout_min = tick, settings.session_timeout_min
  self.sync_time, self.init_time = settings.sync_limit * tick, settings.init_limit * tick
  self.limit = self.sync_time + 2 * self.init_time + writers.TIMEOUT -- for any fault that leaves a quorum
  self.failover_delay = delay_ms and delay_ms > 0 and delay_ms / 1000 or math.max(1, tick / 2)
  self.failover_limit = delay_ms == FAILOVER_OFF and self.limit or self.failover_delay + ELECTION
  self.minority_limit = math.min(self.limit, self.sync_time + tick + writers.TIMEOUT + 2 * self.failover_limit)
end

--- An ensemble whose members all serve, with a writer.
function M.new(seed, lines)
  local world = worlds.new({ seed = seed, lines = lines })
  local self = setmetatable({
    world = world,
    network = nets.of(world, { delay_max = 0.0005 * 10 ^ world:random(CHANCE) }),
    sync_max = 0.001 * 10 ^ world:random(CHANCE),
    impaired = {}, -- id -> true: the members that have a fault
    commits = {}, -- { time, zxid }, in order
    processes = {}, -- for host.lua, which finds no sessions to check
    programs = {},
    episode = "before any fault",
    is_calm = false,
    all_calm_until = 0,
    is_healed = false,
  }, Run)
  local settings, voters = draw_settings(self), world:random(CHANCE) < 0.6 and 3 or 5
  local list = quorums.draw(world, voters, world:random(CHANCE) < 0.25 and 1 or 0, world:random(CHANCE) < 0.2)
  set_limits(self, settings)
  world:note("settings", ("tickTime %g s, syncLimit %g s, initLimit %g s, failover delay %s ms"):format(self.tick,
    self.sync_time, self.init_time, tostring(settings.failover_delay_ms or "default")))
  self.server = clusters.new(world, { voters = voters, lines = list, member = settings })
  hosts.attend(self, histories.new(world))
  self.network.pieces = self.network.pieces / 10 -- other trials test the framing
  function self.chronicle.on_decided(txn)
    table.insert(self.commits, { time = world.time, zxid = txn.zxid })
  end
  for _, member in ipairs(self.server.members) do
    member.usual_sync_max, member.sync_max = self.sync_max, self.sync_max
    watch_roles(self, member)
    if list[member.id].group then
      world:note(member.name, ("group %d, weight %d"):format(list[member.id].group, list[member.id].weight))
    end
  end
  if world:random(CHANCE) < 0.5 then
    self.server.members[voters]:pause(0.7) -- otherwise the highest id always leads
  end
  self.writer, self.gap_max = writers.start(self), self.limit
  self:await(self.limit, "not all members serve", function()
    return not hosts.disorder(self) and self.writer.latencies[1]
  end)
  return self
end

return M
