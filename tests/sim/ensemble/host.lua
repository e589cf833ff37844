--- Trials on an ensemble in place of a server: who its members are, how they are listened to, and what is
--- demanded of them when nothing goes wrong any more.
local chronicles = require("sim.ensemble.chronicle")
local clusters = require("sim.ensemble.cluster")
local faults = require("sim.ensemble.faults")
local promises = require("sim.ensemble.promises")
local quorums = require("sim.ensemble.quorums")
local taps = require("sim.core.tap")

local M = {}

local TICK, INIT_LIMIT, SYNC_LIMIT = 2, 5, 3
local SYNC_MAX = 0.3 -- seconds, of a disk that is all right
M.TICK = TICK

-- Until when its client took a session for alive that the leader ends by itself.
local function ask_believers(trial, session)
  for _, process in ipairs(trial.processes) do
    local life = process.life
    if life and life.session == session and not life.gone and process.status == nil
      and not trial.server.expired[session]
      and life.core:info().valid_until > trial.world.time then
      trial.believers = trial.believers + 1
      trial.chronicle:complain("%s believes until %.3f in session %s, which ended by %.3f",
        life.who, life.core:info().valid_until, session, trial.world.time)
    end
  end
end

-- Listens to a member, now and after each start.
local function attend(trial, member)
  local chronicle = trial.chronicle
  local ear = { history = trial.history, sent = trial.sent, member = member, connections = {} }
  local function listen()
    ear.connections = {}
    member.core = taps.listen(ear, member.core, {
      output = function(self, core, number)
        member:tell()
        chronicle:look(member) -- what leaves has happened, maybe in this very turn
        return taps.Talk.output(self, core, number)
      end,
    })
  end
  function member.on_start()
    chronicle:started(member)
    listen()
  end
  function member.on_job(_, job)
    chronicle:job(member, job)
    if job.kind == "append" and trial.trap and member:status().state == "leading" then
      faults.spring(trial, member, "proposal")
    end
  end
  function member.on_turn()
    chronicle:look(member)
  end
  function member.on_event(_, kind, state, peer, number, detail)
    chronicle:event(member, kind, state, number, detail)
    faults.spring(trial, member, kind)
    if kind == "lost" and detail:find("lags behind the transactions", 1, true) then
      trial.resync_until[peer] = trial.world.time + SYNC_LIMIT * TICK
    end
  end
  function member.tap()
    return promises.tap(member, function(...)
      chronicle:complain(...)
    end, function(zxid)
      local lacking, count = promises.without_ack(trial.server.members, zxid)
      if trial.ledger then -- where the voters change, sim/reconfig/ledger.lua checks the quorum of each commit
        return count < #trial.server.members
      end
      return quorums.remains(member.lines, lacking)
    end)
  end
  local crash = member.crash
  function member.crash()
    crash(member)
    chronicle:crashed(member)
  end
  member.on_start()
end

-- Who does not follow the one that leads; nil: all is as it should be. `absent` does not count, and
-- with `now`, neither does a member that may still be fetching a snapshot then.
local function disorder(trial, absent, now)
  local leader = trial.server:leader()
  if not leader then
    return "nobody leads"
  end
  for _, member in ipairs(trial.server.members) do
    local status = member:status()
    local is_excused = member == absent or now and (trial.resync_until[member.id] or 0) > now
    if not is_excused and (not trial.chronicle.serving[member] or status.leader ~= leader.id) then
      return ("%s is %s (%s) behind %d, and %s leads: %s"):format(member.name, status.state,
        status.phase, status.leader, leader.name, member.member:why())
    end
  end
end

-- From now on they have three initLimits to find each other; and two when the last goes on that stands still: it
-- may need one to find that its connection is dead.
local function demand_order(trial, absent, next)
  local world = trial.world
  local time = world.time + 3 * INIT_LIMIT * TICK
  for _, member in ipairs(trial.server.members) do
    time = math.max(time, member.still_until + 2 * INIT_LIMIT * TICK)
  end
  local function demand()
    local wrong = disorder(trial, absent)
    if wrong then
      trial.chronicle:complain("after 3 initLimits %s", wrong)
    end
    next()
  end
  -- Some leaders retain only a few hundred bytes, so one batch of commits can make a healthy member need a snapshot.
  -- The check then waits for that, once.
  world:at(time, function()
    if disorder(trial, absent) and not disorder(trial, absent, time) then
      world:at(time + SYNC_LIMIT * TICK, demand)
    else
      demand()
    end
  end)
end

local function be_steady(trial)
  faults.undo_impairments(trial)
  demand_order(trial, nil, function()
    trial.history:note("steady", { tick = TICK })
  end)
end

-- Nothing goes wrong any more; but in some trials a member cannot be reached for a while longer, which
-- must not keep the others waiting.
local function heal(trial)
  local members = trial.server.members
  local absent = members[trial.world:pick("absent", 1, #members)]
  for _, member in ipairs(members) do
    absent = member.disk:is_empty() and member or absent -- one without a vote is enough
  end
  if trial.world:random("absent") < 0.7 or not quorums.remains(absent.lines, { [absent.id] = true }) then
    return be_steady(trial)
  end
  faults.undo_impairments(trial)
  trial.network:part({ absent.name })
  demand_order(trial, absent, function()
    trial.network:heal()
    be_steady(trial)
  end)
end

-- Members have to find out by themselves which of their connections are dead.
local function is_between_members(link)
  return link.from.owner:find("^zk%d") ~= nil and link.to.owner:find("^zk%d") ~= nil
end

--- What a trial is given in place of a server (zklua/sim/trial.lua), by its own options if it has some.
---@param options table|nil
function M.options(options)
  local all = {
    duration = 120, pause = 1, patience = 120,
    faults = faults.KINDS, mishaps = faults, healed = heal, spared = is_between_members,
    server = function(world, given)
      local voters = world:random("ensemble") < 0.7 and 3 or 5
      return clusters.new(world, {
        voters = voters,
        lines = quorums.draw(world, voters, world:pick("ensemble", 0, 2), world:random("groups") < 0.2),
        member = { tick_time = TICK, init_limit = INIT_LIMIT, sync_limit = SYNC_LIMIT,
          container_interval = given.container_interval,
          step_time_us = world:random("work") < 0.3 and world:pick("work", 300, 2400) or nil,
          tree_every = world:pick("ensemble", 5, 100),
          history = math.floor(10 ^ (2 + 4 * world:random("ensemble"))) },
      })
    end,
  }
  for name, value in pairs(options or {}) do
    all[name] = value
  end
  return all
end

--- Gives a member its disk speed, and begins to listen to it.
function M.attend_member(trial, member)
  member.usual_sync_max = math.min(SYNC_MAX, trial.server.sync_max * 30 ^ trial.world:random("ensemble"))
  member.sync_max = member.usual_sync_max
  attend(trial, member)
end

--- Begins to listen to the members of a trial that was made with them.
---@param history table  sim/core/history.lua
function M.attend(trial, history)
  local cluster = trial.server
  trial.network.pieces = trial.world:random("ensemble")
  trial.endpoints = cluster:endpoints()
  trial.servers = table.concat(trial.endpoints, ",")
  trial.history, trial.sent, trial.believers, trial.undos, trial.resync_until = history, {}, 0, {}, {}
  trial.chronicle = chronicles.new(history, function(session)
    ask_believers(trial, session)
  end)
  cluster.log = trial.chronicle.log -- what judges read of a server that stands alone
  for _, member in ipairs(cluster.members) do
    M.attend_member(trial, member)
  end
end

--- For `healed`, where nobody may be missing.
M.be_steady = be_steady
M.disorder = disorder

return M
