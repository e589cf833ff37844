--- One seed of the trusting trial: the ensemble, the lock holders, their rival, and the checks. To keep a seed cheap,
--- nothing listens to the members: other trials check their logs and messages.
local clients = require("sim.trusting.client")
local clusters = require("sim.ensemble.cluster")
local nets = require("zklua.scheduler.sim_net")

local Run = {}
Run.__index = Run

local M = {}

local CHANCE = "trusting"
local STEP = 0.05 -- seconds between two checks of what is awaited
local HOLDERS = 4
local INIT_LIMIT = 10
local TIMEOUT_MAX = 20 -- ticks
local REQUESTS = { clients.READ, clients.READ, clients.PING, clients.PING, clients.SYNC, clients.WRITE }

function Run:chance(share)
  return self.world:random(CHANCE) < share
end

function Run:up_to(most)
  return most * self.world:random(CHANCE)
end

function Run:one_of(list)
  return list[self.world:pick(CHANCE, 1, #list)]
end

function Run:count(what, number)
  self.counts[what] = (self.counts[what] or 0) + (number or 1)
end

function Run:complain(format, ...)
  local message = self.episode .. ": " .. format:format(...)
  self.world:trace("wrong", message)
  self.wrong = self.wrong or message
end

function Run:pass(seconds)
  self.world:run(self.world.time + (self.wrong and 0 or seconds))
end

--- Lets time pass until `test` is true for each element of `list`. The trial fails if that takes too long.
function Run:await(list, what, test)
  local limit = self.world.time + 10 + (self.sync_limit + 2 * INIT_LIMIT + 2 * TIMEOUT_MAX) * self.tick
  for _, each in ipairs(list) do
    while not self.wrong and not test(each) do
      self:pass(STEP)
      if self.world.time > limit then
        self:complain("%s does not %s", each.name, what)
      end
    end
  end
end

--- The fault begins.
function Run:begin(episode)
  self.episode, self.has_begun = episode, true
  self.world:trace("fault", episode)
end

local function describe(client, member)
  return ("%s (%s, timeout %g s, created with %g s) at %s"):format(client.name, client.habit, client.timeout,
    client.first_timeout, member.name)
end

--- Called whenever a client begins to believe in a lock, also after a reconnection.
function Run:check_lock(lock)
  local holder = self.holder_of[lock]
  if holder:believes(lock) and self.rival and self.rival.held[lock] then
    self:complain("two holders: the rival, and %s", describe(holder, holder.member))
  end
end

--- A leader rounds expiry up to a tick, and a new one starts all timeouts again. That hides most late closes from
--- `check_lock`. So a holder that has reached no quorum since `time` must also be disconnected within its timeout.
function Run:check_close(holder, time)
  local seconds = (holder.disconnected_at or time) - time
  if seconds > holder.timeout then
    self:complain("%s stays connected for %.3f s", describe(holder, holder.last_member), seconds)
  end
end

function Run:disconnected(client, member, how)
  client.disconnected_at, client.last_member = self.world.time, member
  self.world:trace(client.name, "disconnected: " .. how)
  self:count(how)
  if not client.may_disconnect then
    self:complain("%s is disconnected (%s)", describe(client, member), how)
  end
end

-- What a holder does at random intervals.
local HABITS = {
  idle = function() end,
  reads = function(_, client)
    client:send(clients.READ)
  end,
  ["reads after the fault"] = function(run, client)
    return run.has_begun and client:send(clients.READ)
  end,
  pipelines = function(run, client)
    for _ = 1, run:chance(0.3) and 4 or 0 do
      client:send(run:one_of(REQUESTS))
    end
  end,
}
local HABIT_NAMES = { "idle", "idle", "reads", "reads", "reads after the fault", "reads after the fault", "pipelines" }

local function keep_habit(self, client, share)
  if not client.is_over then
    HABITS[client.habit](self, client)
    self.world:at(self.world.time + self:up_to(share * client.timeout), keep_habit, self, client, share)
  end
end

-- Uniform on a logarithmic scale, and often at either end.
local function draw_timeout(self, least, most)
  local share = math.max(0, math.min(1, self:up_to(1.3) - 0.2))
  return math.floor(least * (most / least) ^ share * 1000 + 0.5) / 1000
end

--- Starts the holders at the members `near`, each with its own lock, and a rival for all locks at the members `far`.
--- Some holders resume their sessions with another timeout. Sets `longest`, the longest timeout of a holder.
---@param options { timeout_min: number|nil, never_longer: boolean|nil, timeouts: number[]|nil }
--- `timeouts` are the only ones to choose from, and no session changes its own.
function Run:populate(near, far, options)
  local least, locks = options.timeout_min or self.timeout_min, {}
  local middle = options.timeouts and options.timeouts[1] or draw_timeout(self, least, TIMEOUT_MAX * self.tick)
  local function draw() -- similar ones, because the longest sets a seed's duration and the shortest its traffic
    return draw_timeout(self, math.max(least, middle / 3), middle)
  end
  for i = 1, HOLDERS do
    local timeout = options.timeouts and self:one_of(options.timeouts) or draw()
    locks[i] = "/lock-" .. i
    self.holders[i] = clients.start(self, { name = "holder-" .. i, servers = { near[(i - 1) % #near + 1] },
      locks = { locks[i] }, timeout = timeout, first_timeout = timeout, retry = middle / 4 + self:up_to(middle / 2),
      habit = self:one_of(HABIT_NAMES) })
    self.holder_of[locks[i]] = self.holders[i]
  end
  local function holds(holder)
    return holder:believes(holder.locks[1])
  end
  self:await(self.holders, "get its lock", holds)
  self.rival = clients.start(self, { name = "rival", servers = far, locks = locks, timeout = TIMEOUT_MAX * self.tick,
    first_timeout = TIMEOUT_MAX * self.tick, retry = 0.2, habit = "waits", is_rival = true })
  self.longest = 0
  for _, holder in ipairs(self.holders) do
    local other = self:chance(0.7) and draw() or draw_timeout(self, least, TIMEOUT_MAX * self.tick)
    holder.servers = near
    local may_change = other < holder.timeout or other > holder.timeout and not options.never_longer
    if self:chance(0.25) and may_change and not options.timeouts then
      self:count("sessions with a changed timeout")
      holder:resume_with(other)
    end
    self.longest = math.max(self.longest, holder.timeout)
    keep_habit(self, holder, self:one_of({ 0.12, 0.3, 0.3, 0.5 }))
  end
  self:await(self.holders, "resume its session", holds)
  self:pass(STEP + self:up_to(middle / 2))
end

-- Gives `release` to some of the members, but not to all.
local function draw_modules(self, count, release)
  local modules, first = {}, self.world:pick("releases", 1, count)
  for i = 1, release and self.world:pick("releases", 1, count - 1) or 0 do
    local id = (first + i) % count + 1
    modules[id] = release
    self.world:note("settings", ("zk%d runs release %s"):format(id, release._VERSION))
  end
  return modules
end

--- An ensemble whose members all serve.
---@param ticks number[]|nil  the values of tickTime to choose from, in seconds; nil: all settings are the defaults
---@param release table|nil  the zklua.core of an earlier release, which some members run
function M.new(world, ticks, release)
  local self = setmetatable({ world = world, episode = "without a fault", counts = {} }, Run)
  self.holders, self.holder_of = {}, {} -- a list, and by lock
  self.network = nets.of(world, { delay_max = 0.0003 * 10 ^ self:up_to(1), pieces = 0.02 })
  self.tick, self.sync_limit = self:one_of(ticks or { 2 }), ticks and self:one_of({ 2, 5, 5, 5, 20 }) or 5
  self.timeout_min = ticks and self.tick >= 1 and self:chance(0.3) and 1 or 2 * self.tick
  world:note("settings", ("tickTime %g s, syncLimit %d"):format(self.tick, self.sync_limit))
  local voters, observers = self:one_of({ 3, 3, 5 }), self:one_of({ 0, 0, 1 })
  self.server = clusters.new(world, { voters = voters, observers = observers,
    modules = draw_modules(self, voters + observers, release),
    member = { tick_time = self.tick, init_limit = INIT_LIMIT, sync_limit = self.sync_limit,
      session_timeout_min = self.timeout_min } })
  for _, member in ipairs(self.server.members) do
    function member.on_event(_, kind)
      member.serves = kind == "serves" or member.serves and kind ~= "state"
      member.serves_since = kind == "serves" and world.time or member.serves_since
    end
  end
  self:await(self.server.members, "serve", function(member)
    return member.serves
  end)
  return self
end

return M
