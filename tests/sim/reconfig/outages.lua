--- A series of power failures: the first interrupts a reconfig, and the others the elections that follow it. Before
--- each failure, every disk stops between two steps of its own, so that the members are left at different points.
local M = {}

local CHANCE = "outages"
local ROUNDS_MAX = 8
local ELECTION, SYNC, SLOW, POLL = 0.8, 0.5, 0.25, 0.01 -- seconds
local FOREVER = 1e6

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

-- Each job of a reconfig is a single step: the proposed list, the transaction, the commit, and the next transaction.
local function after_jobs(count)
  local begun = false
  return function(job)
    begun = begun or job.kind == "lists"
    count = count - (begun and 1 or 0)
    return count < 0 and 0 or nil
  end
end

-- In a round that `fails`, no follower stores the new epoch as current, so the leader never serves.
local function during_sync(trial, member, fails, late)
  return function(job)
    local leads = member:status().state == "leading"
    local promises = job.kind == "epochs" and job.what.current_epoch < job.what.accepted_epoch
    if promises or leads then
      return chance(trial, 0.05) and trial.world:pick(CHANCE, 0, 2) or nil,
        late and not fails and chance(trial, 0.7) and SLOW or nil
    elseif fails and job.kind == "epochs" then
      return 0
    end
    local share = job.kind == "append" and (late and fails and 0.6 or 0.1) or (late and not fails and 0.3 or 0.1)
    return chance(trial, share) and (job.kind == "append" and 0 or trial.world:pick(CHANCE, 0, 1)) or nil
  end
end

local function start(trial, members, fails, late)
  for _, member in ipairs(members) do
    if not member.running then
      member:start()
      arm(member, during_sync(trial, member, fails, late))
    end
  end
end

-- The previous leader usually starts late, or not at all, so that members with other histories win. Returns the leader.
local function restart(trial, previous)
  local world, early, late = trial.world, {}, {}
  for _, member in ipairs(trial.server.members) do
    table.insert(chance(trial, member == previous and 0.9 or 0.05) and late or early, member)
  end
  local fails, deadline = chance(trial, 0.7), world.time + ELECTION
  start(trial, early, fails, false)
  repeat
    world:run(world.time + POLL)
  until trial.server:leader() or world.time >= deadline
  if chance(trial, 0.7) then
    start(trial, late, fails, true)
  end
  world:run(world.time + SYNC)
  return trial.server:leader()
end

local function is_undecided(trial)
  for _, member in ipairs(trial.server.members) do
    if (member.disk.lists or ""):find("# proposed", 1, true) then
      return true
    end
  end
  return false
end

--- Calls `request`, which asks for a reconfig, and interrupts that. Leaves all servers stopped.
function M.interrupt(trial, request)
  local world, leader, alone = trial.world, trial.server:leader(), chance(trial, 0.6)
  for _, member in ipairs(trial.server.members) do
    arm(member, after_jobs(alone and (member == leader and 2 or 0) or world:pick(CHANCE, 0, 4)))
  end
  request()
  world:run(world.time + SYNC)
  fail_power(trial)
  for _ = 1, ROUNDS_MAX do
    if not is_undecided(trial) or trial.chronicle.wrong then
      break
    end
    leader = restart(trial, leader)
    fail_power(trial)
    trial.outages = trial.outages + 1
  end
end

return M
