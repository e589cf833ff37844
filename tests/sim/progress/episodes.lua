--- The faults of the progress trial, and what must hold while each lasts. An episode is a function(run). It does
--- nothing if no quorum would remain, which can happen with groups and weights.
---
--- The gap is the time from the writer's first attempt at a write to the acknowledgement. Its limits are:
---
---   episode                                              longest gap                               with defaults
---   a slow or hung disk, a faulty learner, slow links    2 s                                       2 s
---   a slow or hung disk during an election               failoverDelay + 3 s                       4 s
---   the leader is stopped, killed or partitioned         failoverDelay + 1 s                       2 s
---   all members pause at once, for less than syncLimit   the pause + 2 s
---   the best candidate reaches only the old leader       2 failoverDelay + 2 s                     4 s
---   each member outside a quorum has any fault           syncLimit + tick + 2 failoverDelay + 5 s  19 s
---   the members pause in turn, and leases.lua            syncLimit + 2 initLimit + 3 s             53 s
---
--- The last is the general limit. It also applies where failoverDelay is off, to a forced election over slow links, and
--- to the recovery of all members after the fault. An episode that sets `run.is_calm` may cause no election.
local hosts = require("sim.ensemble.host")
local impairments = require("sim.ensemble.impairments")
local leases = require("sim.progress.leases")

local CHANCE = "episodes"
local DISK_GAP = 2 -- seconds

local function chance(run, share)
  return run.world:random(CHANCE) < share
end

local function learners(run)
  local list, leader = {}, run.server:leader()
  for _, member in ipairs(run.server.members) do
    list[#list + 1] = member ~= leader and member or nil
  end
  return list
end

local function leader_or_learner(run)
  return run:impair(chance(run, 0.5) and { run.server:leader() } or learners(run))
end

-- Breaks all connections of the leader, or restarts it.
local function force_election(run)
  local leader = run.server:leader()
  run.world:trace("fault", "an election is forced")
  if leader and chance(run, 0.3) then
    impairments.restart(run, leader)
  elseif leader then
    impairments.each_link(run, leader, function(link, own)
      if not own.pipe.held then
        link:cut()
      end
    end)
  end
end

local function disk_fault(run, member, kind)
  if chance(run, 0.5) then
    return "slow", impairments.slow_disk(run, member)
  end
  return "hung", impairments.hung_disk(run, member, kind)
end

local function bad_disk(run)
  local observer = run.server.members[run.server.voters + 1]
  local member = observer and chance(run, 0.5) and run:impair({ observer }) or leader_or_learner(run)
  if member then
    local adjective, undo = disk_fault(run, member, "any")
    run:defer(undo)
    run:begin("a slow or hung disk", ("%s has a %s disk"):format(run:role_of(member), adjective), DISK_GAP)
    run.is_calm = member ~= run.server:leader()
    run:pass(member == observer and chance(run, 0.5) and run.sync_time + 2 * run.tick or 0) -- until its data is too old
    run:endure()
    run:check_latency()
  end
end

-- There are two gaps in a row: the election, and then the disk of its winner.
local function bad_disk_in_election(run)
  local member = run:impair(chance(run, 0.5) and { run.server.members[run.server.voters] } or run.server.members)
  if member then
    local adjective, undo = disk_fault(run, member)
    run:defer(undo)
    run:begin("a slow or hung disk in an election",
      ("%s has a %s disk in an election"):format(run:role_of(member), adjective), DISK_GAP + run.failover_limit)
    force_election(run)
    run:endure()
  end
end

-- The member falls behind or logs what is never committed, so it has to truncate its log or store a snapshot.
local function bad_disk_at_return(run)
  local member = leader_or_learner(run)
  if member then
    local who, heal = run:role_of(member), impairments.cut_off(run, member, "out")
    run:begin("a slow or hung disk at rejoining", who .. " sends nothing", run.failover_limit)
    run:pass(1)
    run:await(run.limit, "the other members do not all serve", function()
      return run.server:leader() ~= member and not hosts.disorder(run, member) and not run.writer.waits_since
    end)
    local adjective, undo = disk_fault(run, member)
    run:defer(undo)
    run:begin(nil, ("%s returns with a %s disk"):format(who, adjective), DISK_GAP)
    run.is_calm = true
    heal()
    impairments.each_link(run, member, function(link)
      link:cut()
    end)
    run:endure()
  end
end

local function lost_leader(run)
  local leader, fault = run:impair({ run.server:leader() }), run:one_of({ "stopped", "cut_off", "cut_off", "killed" })
  if leader then
    run:begin("a lost leader", ("%s: %s"):format(run:role_of(leader), fault), run.failover_limit)
    run:defer(impairments[fault](run, leader))
    run:endure()
  end
end

local function flap(run, member, leader)
  if not run.is_healed then
    local heal, down = impairments.block(run, member, { leader }), run:between(0.2, 3)
    run.world:at(run.world.time + down, heal)
    run.world:at(run.world.time + down + run:between(0.01, 1), flap, run, member, leader)
  end
end

local function bad_learner(run)
  local member, leader = run:impair(learners(run)), run.server:leader()
  local fault = run:one_of({ "stopped", "cut_off", "half_connected", "broken_links", "bad link", "flapping link" })
  if member then
    run:begin("a faulty learner", ("%s: %s"):format(run:role_of(member), fault), DISK_GAP)
    run.is_calm = true
    run.all_calm_until = fault ~= "broken_links" and run.world.time + run.sync_time - 1.5 * run.tick or 0
    if fault == "flapping link" then
      flap(run, member, leader)
    else
      run:defer(fault == "bad link" and impairments.block(run, member, { leader }) or impairments[fault](run, member))
    end
    run:endure()
  end
end

-- The leader pauses for less than the failover delay. Then the learners pause one after the other, mostly for longer.
-- One of them may have a bad link meanwhile, so that one more suspicion makes a quorum.
local function pauses_in_turn(run)
  local leader, suspicious = run.server:leader(), chance(run, 0.5) and run:impair(learners(run))
  run:begin("pauses in turn", "the members pause in turn", run.limit)
  run.is_calm = true
  if suspicious then
    run:defer(impairments.block(run, suspicious, { leader }))
  end
  leader:pause(run:between(0, run.failover_delay / 2))
  run:pass(run.failover_delay)
  for _, member in ipairs(learners(run)) do
    local seconds = run:between(0.2, math.min(3, run.sync_time / 2))
    member:pause(seconds)
    run:pass(seconds + run:between(0, 0.3))
  end
end

-- As when the host of their virtual machines stalls. They do not continue at the same instant.
local function pause_all(run)
  local seconds = run:between(0.5, run.sync_time - run.tick - 0.1)
  run:begin("a pause of all members", ("all members pause for %.1f s"):format(seconds), seconds + DISK_GAP)
  run.is_calm = true
  for _, member in ipairs(run.server.members) do
    member:pause(seconds + run:between(0, 0.1))
  end
  run:pass(seconds + 2)
end

local function distant(run)
  local elects = chance(run, 0.3)
  run:begin("links with 100 ms of delay", "all links have 100 ms of delay", elects and run.limit or DISK_GAP)
  for _, member in ipairs(run.server.members) do
    run.network:slow(member.name, 0.05) -- at each end
  end
  if elects then
    force_election(run)
    run:pass(1)
  end
  run.is_calm = not elects
  run:endure()
end

-- The best candidate of an election reaches only the old leader, which passes its vote on.
local function half_connected(run)
  local leader, best = run.server:leader(), run.server.members[run.server.voters]
  if best ~= leader and run:impair({ best }) then
    local peers = {}
    for _, member in ipairs(learners(run)) do
      peers[#peers + 1] = member ~= best and member or nil
    end
    run:defer(impairments.block(run, best, peers, chance(run, 0.6) and "both" or nil))
    run:pass(run:between(0, 6))
    run:begin("a half-connected candidate", best.name .. " reaches only the leader, and there is an election",
      math.min(run.limit, 2 * run.failover_limit))
    force_election(run)
    run:endure()
  end
end

local MINORITY_FAULTS = { "half_connected", "half_connected", "half_connected", "half_connected", "cut_off", "stopped",
  "killed", "hung_disk", "slow_disk", "broken_links", "far" }

-- The members of a quorum reach each other and have working disks. Each of the others may have any fault.
local function bad_minority(run)
  local faults = {}
  local member = run:impair(chance(run, 0.5) and { run.server.members[run.server.voters] } or run.server.members)
  while member do
    local fault = run:one_of(MINORITY_FAULTS)
    faults[#faults + 1] = ("%s: %s"):format(run:role_of(member), fault)
    run:defer(impairments[fault](run, member))
    member = chance(run, 0.5) and run:impair(run.server.members)
  end
  if faults[1] then
    run:begin("a faulty minority", table.concat(faults, ", "), run.minority_limit)
    if chance(run, 0.7) then
      run:pass(run:between(0, 1.5))
      force_election(run)
    end
    run:endure()
  end
end

return {
  bad_disk, bad_disk, bad_disk, bad_disk_in_election, bad_disk_in_election, bad_disk_at_return, lost_leader,
  lost_leader, bad_learner, bad_learner, pauses_in_turn, pause_all, distant, bad_minority, bad_minority, bad_minority,
  half_connected, leases, leases, leases,
}
