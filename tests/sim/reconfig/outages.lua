--- A series of power failures: the first interrupts a reconfig, and the others the elections that follow it. Before
--- each failure, every disk stops between two steps of its own, so that the members are left at different points.
local lists = require("sim.reconfig.lists")

local M = {}

local CHANCE = "outages"
local ROUNDS_MAX = 6
local ELECTION, SYNC, SLOW, POLL = 1.5, 0.6, 0.25, 0.02 -- seconds
local EPOCH, FOREVER = 2 ^ 32, 1e6
local SYNCHRONIZES = { syncing = true, opening = true, serving = true }

local function chance(trial, share)
  return trial.world:random(CHANCE) < share
end

-- `stops(job)` returns how many of the job's steps are done before the disk hangs, or nil; and a delay, or nil.
local function arm(member, stops)
  local disk, hangs = member.disk, false
  local carry_out = getmetatable(disk).carry_out
  function disk.carry_out(_, job, steps)
    if job.kind == "tree" then
      return carry_out(disk, job, steps)
    elseif hangs or not member.running then
      return
    end
    local done, delay = stops(job)
    if delay then
      member.scheduler.sleep(delay)
    end
    carry_out(disk, job, done)
    if done then
      hangs = true
      member.world:trace("fault", ("the disk of %s stops after %d steps of %s"):format(member.name, done, job.kind))
      member.scheduler.sleep(FOREVER)
    end
  end
end

local function fail_power(trial)
  for _, member in ipairs(trial.server.members) do
    if member.running then
      trial.server:crash(member)
    end
    member.disk.carry_out = nil
  end
end

-- The version of the proposed list on a disk, and the list.
local function proposal_of(disk)
  local text, digits = (disk.lists or ""):match("# proposed\n(.*version=(%x+))")
  return digits and tonumber("0x" .. digits), text and lists.parse(text)
end

-- Each job of a reconfig is a single step: the proposed list, the transaction, the commit, and the next transaction.
local function after_jobs(disk, count)
  return function(job)
    local version = proposal_of(disk)
    local precedes = job.kind == "append" and version and job.what.zxid < version
    count = count - ((version or job.kind == "lists") and not precedes and 1 or 0)
    return count < 0 and 0 or nil
  end
end

-- In a round that `fails`, no follower stores the new epoch as current, so the leader never serves. In the others, a
-- late member finds the leader before that serves, and synchronizes afterwards.
local function during_sync(trial, member, fails, late)
  local world = trial.world
  return function(job)
    local promises = job.kind == "epochs" and job.what.current_epoch < job.what.accepted_epoch
    if promises or member:status().state == "leading" then
      return chance(trial, 0.02) and world:pick(CHANCE, 0, 2) or nil, late and not fails and 2 * SLOW or nil
    elseif job.kind == "epochs" then
      return (fails or chance(trial, late and 0.3 or 0.05)) and 0 or nil, SLOW
    elseif job.kind == "lists" then
      return chance(trial, late and not fails and 0.6 or 0.05) and (chance(trial, 0.8) and 0 or 1) or nil
    elseif late and fails and chance(trial, 0.8) then
      return 0
    end
    return chance(trial, 0.05) and world:pick(CHANCE, 0, 2) or nil
  end
end

local function beats(member, other)
  local a, b = member.disk:held(), other.disk:held()
  if a.current_epoch ~= b.current_epoch then
    return a.current_epoch > b.current_epoch
  end
  return a.zxid > b.zxid or a.zxid == b.zxid and member.id > other.id
end

-- Whether it is elected if the members with better votes are absent.
local function can_win(trial, member)
  local members, list = trial.server.members, trial.ledger.list
  local function supports(id)
    return members[id] and not beats(members[id], member)
  end
  local _, proposed = proposal_of(member.disk)
  return (list[member.id] or {}).votes and list[member.id].weight ~= 0 and lists.is_quorum(list, supports)
    and (not proposed or lists.is_quorum(proposed, supports))
end

-- A proposal that has outlived an epoch without its transaction. It is rare, so a member that has one is preferred.
local function has_orphan(member)
  local version, held = proposal_of(member.disk), member.disk:held()
  return version and held.zxid < version and held.current_epoch * EPOCH > version
end

-- Leaders with and without the proposal take turns where they can, so that the histories diverge.
local function choose_leader(trial, had_proposal)
  local best, best_score
  for _, member in ipairs(trial.server.members) do
    local differs = (proposal_of(member.disk) ~= nil) ~= had_proposal
    local score = trial.world:random(CHANCE) + (differs and 0.8 or 0) + (has_orphan(member) and 2 or 0)
    if can_win(trial, member) and score > (best_score or 0) then
      best, best_score = member, score
    end
  end
  return best
end

local function start(trial, leader, fails, late)
  for _, member in ipairs(trial.server.members) do
    if not member.running and (late or not beats(member, leader)) then
      member:start()
      arm(member, during_sync(trial, member, fails, late or not fails and member ~= leader and chance(trial, 0.4)))
    end
  end
end

-- The members that would beat `leader` start when it has a quorum, or not at all.
local function elect(trial, leader)
  local world, fails = trial.world, chance(trial, has_orphan(leader) and 0.1 or 0.9)
  local deadline = world.time + ELECTION
  start(trial, leader, fails, false)
  repeat
    world:run(world.time + POLL)
  until not leader.running or SYNCHRONIZES[leader:status().phase] or world.time >= deadline
  if chance(trial, 0.9) then
    start(trial, leader, fails, true)
  end
  world:run(world.time + (fails and 1 or 2) * SYNC)
end

local function is_undecided(trial)
  for _, member in ipairs(trial.server.members) do
    if proposal_of(member.disk) then
      return true
    end
  end
  return false
end

--- Calls `request`, which asks for a reconfig, and interrupts that. Leaves all servers stopped.
function M.interrupt(trial, request)
  local world, leader, alone = trial.world, trial.server:leader(), chance(trial, 0.6)
  for _, member in ipairs(trial.server.members) do
    arm(member, after_jobs(member.disk, alone and (member == leader and 2 or 0) or world:pick(CHANCE, 0, 4)))
  end
  request()
  world:run(world.time + SYNC)
  fail_power(trial)
  local had_proposal = true
  for _ = 1, ROUNDS_MAX do
    leader = is_undecided(trial) and not trial.chronicle.wrong and choose_leader(trial, had_proposal)
    if not leader then
      break
    end
    had_proposal = proposal_of(leader.disk) ~= nil
    elect(trial, leader)
    fail_power(trial)
    trial.outages = trial.outages + 1
  end
end

return M
