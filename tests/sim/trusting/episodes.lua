--- The faults of the trusting trial. An episode is a function(run) that also places the clients.
---
--- They leave out the cases in which a necessary close cannot reach the client: the client's own link is silent, a
--- partitioned member is also stopped, or a stopped member has a session that was resumed with a longer timeout.
local clients = require("sim.trusting.client")
local impairments = require("sim.ensemble.impairments")
local liveness = require("sim.trusting.liveness")
local routes = require("sim.trusting.routes")

local M = {}

local ORDINARY = 6 -- seconds: the shortest timeout that must outlast a short election
local SHORT_ELECTION = 2 -- seconds from the fault until all other members serve
local FIRST_PROBE = 0.25 -- seconds; a leader's timer counts only followers that have probed it
local FOLLOWER_LAG_MAX = 8 -- seconds; at syncLimit, the leader drops a follower
local KAZOO_LAG = 0.9 -- of the timeout: the longest lag with which a learner still answers a handshake
local WRITE_INTERVAL = 0.3 -- seconds
local TIMEOUTS = { 6, 6, 6, 6, 6, 10, 30 } -- seconds; with the long ones, only the member ends a wait in time

local function without(list, absent)
  local rest = {}
  for _, member in ipairs(list) do
    rest[#rest + 1] = member ~= absent and member or nil
  end
  return rest
end

-- Returns a minority, the other members, and the role of the minority's first member.
local function divide(run)
  local all, voters, leader = run.server.members, run.server.voters, run.server:leader()
  local observer = all[voters + 1]
  local first = run:chance(0.4) and observer or run:chance(0.5) and leader or run:one_of(without(all, leader))
  local near, far = { first }, without(all, first)
  local second = run:chance(0.6) and run:one_of(far)
  if second and (voters == 5 or first == observer or second == observer) then
    near[2], far = second, without(far, second)
  end
  return near, far, first == leader and "leader" or first == observer and "observer" or "follower"
end

local function allow_disconnections(run)
  run.rival.may_disconnect = true
  for _, holder in ipairs(run.holders) do
    holder.may_disconnect = true
  end
end

local function await_rival(run, holders)
  run:await(holders, "lose its lock to the rival", function(holder)
    return run.rival.held[holder.locks[1]]
  end)
end

-- `way` is the blocked direction, seen from the minority. `own` and `far` are the ends that see a reset.
local LINKS = {
  { "silent", way = "both" },
  { "silent", way = "both" },
  { "silent inward", way = "in" },
  { "silent outward", way = "out" },
  { "closed", way = "both", own = true, far = true },
  { "closed at its end", way = "both", own = true },
  { "closed at the far end", way = "both", far = true },
}

local function part(run, near, others, links)
  run.parted_at = run.world.time
  for _, member in ipairs(near) do
    impairments.block(run, member, others, links.way)
    impairments.each_link(run, member, function(_, own, far)
      if own.pipe.held and links.own then
        own:reset("connection reset")
      end
      if own.pipe.held and links.far then
        far:reset("connection reset")
      end
    end)
  end
end

-- What else happens during a partition. One that returns true may have let the holders keep their locks.
local COMPLICATIONS = {
  { "", function() end },
  { "", function() end },
  { ", and the others restart", function(run, _, far)
    for _, member in ipairs(far) do
      impairments.restart(run, member)
    end
  end },
  { ", and the holders reconnect", function(run)
    for _, holder in ipairs(run.holders) do
      run:pass(run:up_to(holder.timeout / 4))
      holder:resume_with(holder.timeout)
    end
  end },
  { ", and old packets arrive", function(run, near, far) -- a late confirmation must not count from its arrival
    run:pass(run:up_to(run.longest / 2))
    run.network:heal()
    run:pass(run:up_to(2 * run.network.delay_max))
    part(run, near, far, run:one_of(LINKS))
  end },
  { ", for a while", function(run)
    run:pass(run:up_to(run.longest + run.tick))
    run.network:heal()
    run:pass(run.longest / 2 + run.tick)
    return true
  end },
}

--- A minority is partitioned from the other members. Most of its clients reach only that minority.
function M.partition(run)
  local near, far, role = divide(run)
  local links, complication, stranded = run:one_of(LINKS), run:one_of(COMPLICATIONS), {}
  run:populate(near, far, {})
  allow_disconnections(run)
  for i, holder in ipairs(run.holders) do
    if i > 2 and run:chance(0.3) then
      holder.servers = run.server.members
    else
      table.insert(stranded, holder)
    end
  end
  run:begin(("the links of the %s %s are %s%s"):format(role, near[1].name, links[1], complication[1]))
  run:count("partitioned " .. role .. "s")
  if run:chance(0.2) then -- the partition finds connections that are held, or have just been released
    run:begin("after a restart of the leader, " .. run.episode)
    impairments.restart(run, run.server:leader())
    run:pass(run:up_to(0.5))
  end
  part(run, near, far, links)
  if not complication[2](run, near, far) then
    await_rival(run, stranded)
    for _, holder in ipairs(stranded) do
      run:check_close(holder, run.parted_at)
    end
  end
end

--- A member is stopped, so only their read timeouts protect its clients. That is not enough for a session that was
--- resumed with a longer timeout than a new leader knows.
function M.stop(run)
  local near, _, role = divide(run)
  local member = near[1]
  run:populate({ member }, without(run.server.members, member), { never_longer = true })
  allow_disconnections(run)
  run:begin(("the %s %s is stopped"):format(role, member.name))
  run:count("stopped members")
  local resume = impairments.stopped(run, member)
  await_rival(run, run.holders)
  resume() -- handshakes for the expired sessions are waiting in its sockets
  run:pass(0.5)
end

--- The leader is lost. The clients of all other members stay connected.
function M.election(run)
  local leader, fault = run.server:leader(), run:one_of({ "killed", "stopped", "cut_off" })
  local others = without(run.server.members, leader)
  table.insert(others, 1, table.remove(others)) -- an observer gets a holder
  run:populate(others, others, { timeout_min = ORDINARY })
  run:begin("the leader is " .. fault:gsub("_", " "))
  run:count("short elections")
  impairments[fault](run, leader)
  run:pass(SHORT_ELECTION + (run:chance(0.3) and run.longest or 0))
  for _, holder in ipairs(run.holders) do
    holder:send(clients.SYNC, function(code)
      holder.is_synced = code == 0
    end)
  end
  run:await(run.holders, "get a reply after the election", function(holder)
    return holder.is_synced
  end)
end

--- Sessions leave a follower and get a longer timeout. Its last report, with the short timeout, arrives after that.
function M.move(run)
  local follower = run.server.members[run.server:leader().id == 1 and 2 or 1]
  local others = without(run.server.members, follower)
  local function move_all(servers, timeout)
    for _, holder in ipairs(run.holders) do
      holder.servers = servers
      holder:resume_with(timeout or holder.first_timeout)
    end
    run:await(run.holders, "resume its session", function(holder)
      return holder.member
    end)
  end
  run:populate({ follower }, others, { timeout_min = 5 * run.timeout_min })
  move_all({ follower }, run.timeout_min)
  run:begin("sessions move away from " .. follower.name .. ", whose report is late")
  run:count("late reports")
  local heal = impairments.block(run, follower, others, "out")
  for _, holder in ipairs(run.holders) do
    holder:send(clients.PING)
  end
  run:pass(2 * run.network.delay_max)
  move_all(others)
  heal()
  run:pass(run.longest)
end

local function cut_off(run, member)
  impairments.cut_off(run, member)
end

local function closed_at_far_end(run, member)
  part(run, { member }, without(run.server.members, member), { way = "both", far = true })
end

local function quorum_port(how)
  return function(run, member)
    local leader = run.server:leader()
    impairments.blocked_port(run, leader, "quorum", how, member ~= leader and { member } or nil)
  end
end

local function election_port(how) -- it matters only in an election
  return function(run, member)
    impairments.blocked_port(run, member, "election", how)
    run:pass(run:up_to(1))
    impairments.restart(run, run.server:leader())
  end
end

-- Faults of one member. The fields are those of sim.trusting.Fault; any fault of a leader `elects`.
local FAULTS = {
  { "is partitioned", cut_off, is_silent = true },
  { "is partitioned", cut_off, is_silent = true },
  { "is partitioned, and only the others notice", closed_at_far_end, is_silent = true },
  { "is killed", impairments.killed },
  { "has its quorum connections dropped", quorum_port("dropped"), is_silent = true, may_win = true },
  { "has its quorum connections refused", quorum_port("refused"), may_win = true },
  { "has its quorum connections reset", quorum_port("reset"), may_win = true },
  { "has its quorum connections reset", quorum_port("reset"), may_win = true },
  { "has its election port dropped", election_port("dropped"), may_win = true, elects = true, isolates = true },
  { "has its election port reset", election_port("reset"), may_win = true, elects = true, isolates = true },
}

--- One member has a lasting fault, and its clients reach the other members too.
function M.escape(run)
  local near, _, role = divide(run)
  local faulty, fault = near[1], run:one_of(FAULTS)
  local healthy = without(run.server.members, faulty)
  run:populate({ faulty, faulty, faulty, run:one_of(healthy) }, healthy, { timeouts = TIMEOUTS })
  run:pass(FIRST_PROBE)
  allow_disconnections(run)
  for _, holder in ipairs(run.holders) do
    holder.route = routes.new(run, holder, faulty)
  end
  run:begin(("the %s %s %s"):format(role, faulty.name, fault[1]))
  run:count("faults that clients can escape")
  fault[2](run, faulty)
  liveness.check(run, faulty, healthy, { is_silent = fault.is_silent, elects = fault.elects or role == "leader",
    may_win = fault.may_win, isolates = fault.isolates })
end

-- Without commits, a lag of all links would count as the leader's silence.
local function keep_writing(run, leader)
  local writer = clients.start(run, { name = "writer", servers = { leader }, locks = {}, timeout = 40,
    first_timeout = 40, retry = 1, habit = "writes", may_disconnect = true })
  local function write()
    writer:send(clients.WRITE)
    run.world:at(run.world.time + WRITE_INTERVAL, write)
  end
  write()
end

--- A learner's link from the leader is slow but works, or the links of all learners are. The holders know only one
--- member: that learner, or else the leader. At the leader a handshake can wait for two rounds, so kazoo takes part
--- only up to half of its usual lag.
function M.lag(run)
  local near, _, role = divide(run)
  local member, timeout = near[1], run:one_of({ 6, 6, 10 })
  local others = without(run.server.members, member)
  local most = role == "observer" and 2 * timeout or FOLLOWER_LAG_MAX
  local kazoo_most = math.min(most, KAZOO_LAG * timeout / (role == "leader" and 2 or 1))
  local lag = timeout / 3 + run:up_to((run:chance(0.7) and kazoo_most or most) - timeout / 3)
  run:populate({ member }, others, { timeouts = { timeout } })
  allow_disconnections(run)
  for i, holder in ipairs(run.holders) do
    holder.route = routes.single(run, holder, i > 1 and lag <= kazoo_most and "kazoo" or "Java")
  end
  run:begin(("the links of the %s %s lag by %.1f s"):format(role, member.name, lag))
  run:count("lagging links")
  local cures = {}
  for i, learner in ipairs(role == "leader" and others or { member }) do
    cures[i] = impairments.lagging(run, learner, lag)
  end
  if role == "leader" then
    keep_writing(run, member)
  end
  run:pass(2 * lag + 5 * timeout) -- until kazoo's pauses would have outgrown the timeout
  for _, cure in ipairs(cures) do
    cure()
  end
  liveness.check_kept(run, member)
end

--- No client is disconnected, whatever its timeout.
function M.calm(run)
  local near, far = divide(run)
  run:populate(near, far, {})
  run:begin("without a fault")
  run:count("seeds without a fault")
  run:pass(1.5 * run.longest)
end

return M
