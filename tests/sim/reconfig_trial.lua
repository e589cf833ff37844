-- An ensemble changes its members a few times, and a fault strikes in the middle of most changes. The runs are short
-- and have few requests, so that many seeds are cheap. All checks of the ensemble trial apply, and those in reconfig/.
--
-- * Each commit is on the disks of a quorum of every list that counts.
-- * Each list is what its request asked for, and an answered change is stored in every quorum of its list.
-- * A member that could win an election has the committed list.
-- * A sync followed by a read is linearizable.
-- * The members recover.
local ambushes = require("sim.reconfig.ambush")
local checks = require("sim.reconfig.checks")
local clients = require("sim.reconfig.clients")
local clusters = require("sim.ensemble.cluster")
local histories = require("sim.core.history")
local hosts = require("sim.ensemble.host")
local ledgers = require("sim.reconfig.ledger")
local lists = require("sim.reconfig.lists")
local members = require("zklua.sim.member")
local outages = require("sim.reconfig.outages")
local pool = require("sim.reconfig.pool")
local taps = require("sim.core.tap")
local trials = require("zklua.sim.trial")

local CHANCE = "operator"
local CHANGES, CLIENTS = 3, 2
local TICK, INIT_LIMIT, SYNC_LIMIT = 1, 4, 2
local PATIENCE = 90 -- seconds without faults until all is in order; members that failed to join back off
local POLL = 0.05

local function chance(trial, share)
  return trial.world:random(CHANCE) < share
end

local function sleep(trial, seconds_max)
  trial.world:run(trial.world.time + seconds_max * trial.world:random(CHANCE))
end

-- Runs until the condition holds, for `seconds` at most, and returns whether it does.
local function wait(trial, seconds, condition, ...)
  local world, deadline = trial.world, trial.world.time + seconds
  while not condition(trial, ...) do
    if world.time >= deadline or trial.chronicle.wrong then
      return false
    end
    world:run(world.time + POLL)
  end
  return true
end

local function in_order(trial)
  return not pool.disorder(trial)
end

local function has_leader(trial)
  return trial.chronicle.serving[trial.server:leader() or false]
end

local function answered(trial)
  return trial.clients:are_idle()
end

-- Connections between members that lose messages stay: their ends must notice.
local function heal(trial)
  trial.world:trace("fault", "healed")
  trial.ambush = nil
  trial.network:heal()
  trial.server:start()
end

local function request(trial, with_outages)
  local leader = trial.server:leader() or trial.server.members[1]
  local old = trial.ledger.list
  local change = lists.choose(trial.world, old, leader.id)
  local new = lists.apply(old, change)
  pool.provide(trial, new)
  wait(trial, chance(trial, 0.9) and 2 or 0, pool.serve, lists.ids(new))
  local function submit()
    local status = leader:status()
    trial.world:trace("operator", change.kind)
    trial.clients:reconfig(change, status and chance(trial, 0.3) and status.list_version or -1)
  end
  if with_outages then
    return outages.interrupt(trial, submit)
  elseif chance(trial, 0.8) then
    ambushes.lay(trial, old, new)
  end
  submit()
  ambushes.spring(trial, leader, "request")
end

local function change_once(trial)
  request(trial)
  trial.clients:write()
  if chance(trial, 0.1) then
    sleep(trial, 4 * trial.network.delay_max)
    request(trial)
  end
  sleep(trial, 1.5 * TICK)
  trial.clients:read()
  wait(trial, 2 * SYNC_LIMIT * TICK * trial.world:random(CHANCE), in_order)
  if chance(trial, 0.85) then
    heal(trial)
  end
  wait(trial, 2 * INIT_LIMIT * TICK, chance(trial, 0.5) and in_order or has_leader)
  if chance(trial, 0.2) and in_order(trial) and answered(trial) then
    pool.replace_removed(trial)
  end
end

local function change_with_outages(trial)
  trial.ambush, trial.trap = nil, nil
  request(trial, true)
  heal(trial)
  wait(trial, 2 * INIT_LIMIT * TICK, in_order)
  trial.clients:read()
  wait(trial, 2 * INIT_LIMIT * TICK, answered)
end

-- Clients sync at a leader that has been replaced, and has no write pending that would hold the sync back.
local function sync_at_deposed(trial)
  local leader = trial.server:leader()
  ambushes.abandon(trial, leader)
  wait(trial, SYNC_LIMIT * TICK, function()
    return trial.server:leader() ~= leader and has_leader(trial)
  end)
  trial.clients:read()
  sleep(trial, TICK)
  heal(trial)
end

local function demand(trial, condition, complaint)
  if not wait(trial, PATIENCE, condition) then
    trial.chronicle:complain("%d s after the last fault, %s", PATIENCE, pool.disorder(trial) or complaint)
  end
end

local function caught_up(trial)
  for _, id in ipairs(pool.expected(trial)) do
    local member = trial.server.members[id]
    if not trial.chronicle.serving[member] or member.core:digest() < trial.chronicle.last then
      return false
    end
  end
  return answered(trial) and in_order(trial)
end

-- The members must be able to restart from their disks, without the servers that were removed.
local function restart_members(trial)
  for _, member in ipairs(trial.server.members) do
    trial.server:crash(member)
  end
  for _, id in ipairs(lists.ids(trial.ledger.list)) do
    trial.server.members[id]:start()
  end
end

local function finish(trial)
  trial.healing = true
  heal(trial)
  for _, link in ipairs(trial.network:links_of()) do
    link:keep()
  end
  demand(trial, caught_up, "a request has not ended, or a member is behind")
  if chance(trial, 0.15) then
    restart_members(trial)
  end
  trial.clients:write()
  trial.world:run(trial.world.time + POLL)
  demand(trial, caught_up, "the last write has not ended, or a member is behind")
end

local function new_trial(seed, lines)
  local trial = trials.new({ seed = seed, lines = lines, server = function(world)
    return clusters.new(world, {
      voters = ({ 1, 2, 3, 3, 3, 3, 4 })[world:pick(CHANCE, 1, 7)],
      observers = world:random(CHANCE) < 0.2 and 1 or 0,
      member = { tick_time = TICK, init_limit = INIT_LIMIT, sync_limit = SYNC_LIMIT, reconfig = true,
        super_digest = clients.SUPER_DIGEST, tree_every = world:pick(CHANCE, 3, 30),
        history = math.floor(10 ^ (2 + 3 * world:random(CHANCE))) },
    })
  end })
  hosts.attend(trial, histories.new(trial.world))
  trial.tap = setmetatable({ sent = trial.sent }, { __index = taps.Tap })
  trial.network.pieces, trial.outage_ticks = 0.02, 2 * SYNC_LIMIT
  trial.first_list, trial.client_names, trial.outages = {}, {}, 0
  for id, member in ipairs(trial.server.members) do
    trial.first_list[id] = lists.member(not member.lines[id].observer)
  end
  for id = 1, lists.POOL do
    trial.endpoints[id] = members.address(id) .. ":2181"
  end
  trial.ledger = ledgers.new(trial.server, trial.chronicle, trial.first_list)
  for _, member in ipairs(trial.server.members) do
    pool.watch(trial, member)
  end
  trial.clients = clients.start(trial, CLIENTS)
  for i, process in ipairs(trial.processes) do
    trial.client_names[i] = process.name
  end
  return trial
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = new_trial(seed, lines)
  demand(trial, in_order)
  trial.clients:write()
  trial.clients:read()
  local with_outages = chance(trial, 0.5)
  for _ = 1, CHANGES do
    if with_outages and in_order(trial) then
      change_with_outages(trial)
    else
      change_once(trial)
    end
    if chance(trial, 0.25) and #lists.ids(trial.ledger.list, true) > 2 and in_order(trial) and answered(trial) then
      sync_at_deposed(trial)
    end
  end
  finish(trial)
  local ledger = trial.ledger
  trial.totals = {
    { "reconfigurations proposed", ledger.proposed },
    { "committed", ledger.committed },
    { "interrupted and committed by a later leader", ledger.recovered },
    { "interrupted and dropped", ledger.proposed - ledger.committed },
    { "committed without their transaction", ledger.completed },
    { "committed with groups", ledger.grouped },
    { "elections interrupted by a power failure", trial.outages },
  }
  local wrong = trial.clients:stop() or trial.chronicle.wrong
  if wrong then
    return nil, wrong, trial
  end
  local ok, message = checks.all(trial.history.list, trial.first_list)
  return ok, message, trial
end
