--- What goes wrong in an ensemble, beside what does everywhere: each is a function of the trial, whose
--- server is the cluster.
local disks = require("zklua.sim.disk")
local impairments = require("sim.ensemble.impairments")
local trials = require("zklua.sim.trial")

local M = {}

local CHANCE = "faults"

local function seconds(trial, least, most)
  return least + trial.world:random(CHANCE) * (most - least)
end

local function later(trial, time, fn)
  trial.world:at(trial.world.time + time, fn)
end

-- Until an ensemble has noticed, and longer.
local function long(trial)
  return seconds(trial, 0.1, trial.server.members[1].tick_time * (trial.outage_ticks or 12))
end

local function some_member(trial)
  local running = {}
  for _, member in ipairs(trial.server.members) do
    if member.running then
      running[#running + 1] = member
    end
  end
  return running[1] and running[trial.world:pick(CHANCE, 1, #running)]
end

local function crash(trial, member)
  trial.server:crash(member)
  later(trial, trial.world:random(CHANCE) < 0.5 and seconds(trial, 0.01, 1) or long(trial), function()
    if not member.running then
      member:start()
    end
  end)
end

function M.crash(trial)
  local member = some_member(trial)
  if member then
    crash(trial, member)
  end
end

function M.crash_leader(trial)
  local leader = trial.server:leader()
  if leader then
    crash(trial, leader)
  end
end

-- News of members; and a leader's transaction that is on its way, to the disks of some.
local MOMENTS = { "state", "vote", "sync", "sync", "sync", "learner", "serves", "proposal", "proposal" }

--- The next member of which such news comes loses its power a moment later, or its connections in the middle
--- of what is sent: then much is half done.
function M.trap(trial)
  trial.trap = MOMENTS[trial.world:pick(CHANCE, 1, #MOMENTS)]
end

--- News of a member have come.
function M.spring(trial, member, news)
  if trial.trap ~= news or trial.healing then
    return
  end
  trial.trap = nil
  if trial.world:random(CHANCE) < 0.4 then
    for _, link in ipairs(trial.network:links_of(member.name)) do
      link:cut(member.name == link.from.owner and "there" or "back", trial.world:pick(CHANCE, 1, 3000))
    end
    return
  end
  local moment = news == "proposal" and trial.network.delay_max or 2 * member.sync_max
  later(trial, seconds(trial, 0, 2 * moment), function()
    if member.running and not trial.healing then
      crash(trial, member)
    end
  end)
end

-- Never two disks at a time, or nothing is promised. With weights, one member can be all that two quorums have in
-- common, so no disk is lost there.
local function may_lose_disk(trial)
  for _, member in ipairs(trial.server.members) do
    if member.disk:is_empty() or member.lines[1].group then
      return false
    end
  end
  return true
end

--- A member loses its disk, and starts with an empty one; sometimes with db.autocreate=false.
function M.empty_disk(trial)
  local unlucky = some_member(trial)
  if unlucky and may_lose_disk(trial) then
    trial.server:crash(unlucky)
    unlucky.disk = disks.new(trial.world:random("wipes") < 0.25)
    later(trial, long(trial), function()
      if not unlucky.running then
        unlucky:start()
      end
    end)
  end
end

--- Some members are cut off and lag. Then the others fail, one of them loses its disk, and it returns before the rest.
function M.empty_beside_lagging(trial)
  local cluster, lagging, names = trial.server, {}, {}
  local first = trial.world:pick("wipes", 1, cluster.voters)
  for i = 1, math.floor(cluster.voters / 2) do
    local member = cluster.members[(first + i - 1) % cluster.voters + 1]
    lagging[member], names[i] = true, member.name
  end
  trial.network:part(names)
  later(trial, long(trial), function()
    trial.network:heal()
    local unlucky = cluster.members[first]
    if trial.healing or not unlucky.running or not may_lose_disk(trial) then
      return
    end
    for _, member in ipairs(cluster.members) do
      if member.running and not lagging[member] then
        crash(trial, member)
      end
    end
    unlucky.disk = disks.new()
    unlucky:start()
  end)
end

--- The power goes, everywhere at once.
function M.crash_all(trial)
  for _, member in ipairs(trial.server.members) do
    if member.running then
      crash(trial, member)
    end
  end
end

--- Some members and some programs are on one side, the others on the other.
function M.part(trial)
  local names = {}
  for _, list in ipairs({ trial.server.members, trial.processes }) do
    for _, one in ipairs(list) do
      if trial.world:random(CHANCE) < 0.4 then
        names[#names + 1] = one.name
      end
    end
  end
  trial.network:part(names)
  later(trial, long(trial), function()
    trial.network:heal()
  end)
end

--- A member stands still, and its clock goes on.
function M.pause_member(trial)
  local member = some_member(trial)
  if member then
    member:pause(long(trial))
  end
end

--- What a member says, or what it is told, is lost from now on, on the connections that it has; or they take
--- nothing more.
function M.deaf(trial)
  local member = some_member(trial)
  local share = trial.world:random(CHANCE)
  for _, link in ipairs(member and trial.network:links_of(member.name) or {}) do
    local dialled = link.from.owner == member.name
    if share < 0.3 then
      link:die()
    else
      link:lose(dialled == (share < 0.65) and "back" or "there")
    end
  end
end

--- A member runs only now and then.
function M.slow(trial)
  local member = some_member(trial)
  if member then
    local time = math.min(long(trial), trial.duration - trial.world.time)
    trials.slow_down(member, seconds(trial, 0.05, member.tick_time), time)
  end
end

--- Nothing passes from a member to some members and programs, or from them to it, also on new connections.
function M.one_way(trial)
  local member, first = some_member(trial), trial.world:pick(CHANCE, 1, 2)
  for _, list in ipairs(member and { trial.server.members, trial.processes } or {}) do
    for _, one in ipairs(list) do
      if trial.world:random(CHANCE) < 0.7 then
        local ends = { member.name, one.name }
        trial.network:block(ends[first], ends[3 - first])
      end
    end
  end
  later(trial, long(trial), function()
    trial.network:heal()
  end)
end

function M.slow_disk(trial)
  local member = some_member(trial)
  if member then
    member.sync_max = seconds(trial, 0.01, 3)
    later(trial, long(trial), function()
      member.sync_max = member.usual_sync_max
    end)
  end
end

-- A fault of impairments.lua at some member, for a random time.
for _, kind in ipairs({ "hung_disk", "half_connected", "broken_links", "far" }) do
  M[kind] = function(trial)
    local member = some_member(trial)
    if member then
      local undo = impairments[kind](trial, member)
      table.insert(trial.undos, undo)
      later(trial, long(trial), function()
        if not trial.healing then
          undo()
        end
      end)
    end
  end
end

--- Ends those faults early. A trial that uses them calls this when it heals.
function M.undo_impairments(trial)
  while trial.undos[1] do
    table.remove(trial.undos)()
  end
end

--- A member restarts, which those that it cannot reach do not notice.
function M.restart(trial)
  local member = some_member(trial)
  if member then
    impairments.restart(trial, member)
  end
end

function M.expire(trial)
  for _, process in ipairs(trial.processes) do
    local id = process.status == nil and process.sessions and process:sessions()[1]
    if id and trial.world:random(CHANCE) < 0.3 then
      trial.server:expire(id)
      return
    end
  end
end

--- All kinds, in an order that chance can follow.
M.KINDS = { "cut", "cut_inside", "lose", "part", "pause", "kill", "crash", "crash_leader", "crash_all",
  "trap", "empty_disk", "pause_member", "deaf", "slow_disk", "expire", "slow", "one_way", "hung_disk", "half_connected",
  "broken_links", "far", "restart", "empty_beside_lagging" }

return M
