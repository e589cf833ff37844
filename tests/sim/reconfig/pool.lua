--- The servers of a reconfig trial, members or not, and what an operator does with them.
local ambushes = require("sim.reconfig.ambush")
local disks = require("zklua.sim.disk")
local hosts = require("sim.ensemble.host")
local lists = require("sim.reconfig.lists")

local M = {}

local TURNS_MAX = 10000 -- of one member in a trial; most take a few hundred

--- Lets the ledger and the ambush see a member, in addition to the checks of every ensemble.
function M.watch(trial, member)
  local ledger, on_job, on_event, crash = trial.ledger, member.on_job, member.on_event, member.crash
  function member.on_job(_, job)
    on_job(member, job)
    if job.kind == "lists" then
      ledger:stores(member, job.what)
      ambushes.spring(trial, member, "lists")
    elseif job.kind == "append" and ledger.proposals[job.what.zxid] and job.what.zxid > (ledger.version or 0) then
      ambushes.spring(trial, member, "proposal")
    end
  end
  function member.on_event(_, kind, state, id, number, detail)
    if kind == "list" then
      ledger:activates(member, number)
      ambushes.spring(trial, member, "list")
    elseif kind == "state" then
      ledger:leaves(member)
    end
    on_event(member, kind, state, id, number, detail)
  end
  local on_turn, turns = member.on_turn, 0
  function member.on_turn()
    on_turn()
    ledger:inspect(member)
    turns = turns + 1
    if turns == TURNS_MAX then
      trial.chronicle:complain("%s has had %d turns: servers answer each other without end", member.name, turns)
      member:pause(1e6)
    end
  end
  function member.on_ack(_, zxid)
    ledger:acknowledges(member, zxid)
  end
  function member.crash()
    crash(member)
    ledger:leaves(member)
  end
end

-- A joiner is configured with the current members and itself.
local function joiner_lines(trial, id)
  return lists.lines(lists.apply(trial.ledger.list, { joining = { [id] = lists.member(true) } }))
end

--- Starts the servers of `list` that have never run.
function M.provide(trial, list)
  local cluster, ids = trial.server, lists.ids(list)
  for id = #cluster.members + 1, ids[#ids] do
    local member = cluster:add(joiner_lines(trial, id))
    hosts.attend_member(trial, member)
    M.watch(trial, member)
  end
end

--- Whether each of these servers serves clients.
function M.serve(trial, ids)
  for _, id in ipairs(ids) do
    if not trial.chronicle.serving[trial.server.members[id]] then
      return false
    end
  end
  return true
end

-- Whether every other voter that it knows has moved to another port, or was removed and stopped, while it was away.
-- Nothing calls such a server until the next election, so an operator has to give it the new list.
local function is_stranded(trial, member)
  local known, moved = lists.parse((member.member:list())), false
  for _, id in ipairs(lists.ids(known, true)) do
    local other = trial.server.members[id]
    if other ~= member and other.running then
      if select(2, other.member:list()).quorum_port == known[id].port then
        return false
      end
      moved = true
    elseif other ~= member and not trial.ledger.list[id] then
      moved = true
    end
  end
  return moved
end

--- The ids of the members that must serve.
function M.expected(trial)
  local ids = {}
  for _, id in ipairs(lists.ids(trial.ledger.list)) do
    local member = trial.server.members[id]
    local excused = trial.healing and member.running and not trial.chronicle.serving[member]
      and is_stranded(trial, member)
    ids[#ids + 1] = not excused and id or nil
  end
  return ids
end

--- Nil if every member has the committed list, and serves in its role under one leader. Otherwise what is wrong.
function M.disorder(trial)
  local ledger, leader = trial.ledger, trial.server:leader()
  if not leader or not (ledger.list[leader.id] or {}).votes then
    return "no voter leads"
  end
  for _, id in ipairs(M.expected(trial)) do
    local member = trial.server.members[id]
    local status = member:status()
    if not status then
      return member.name .. " does not run"
    elseif not trial.chronicle.serving[member] or status.leader ~= leader.id
      or (status.state == "observing") == ledger.list[id].votes then
      return ("%s is %s (%s) behind %d, and %s leads"):format(member.name, status.state, status.phase, status.leader,
        leader.name)
    elseif ledger.version and status.list_version ~= ledger.version or status.proposed_version ~= 0
      or member.jobs[1] then
      return ("%s has list %.0f, proposal %.0f and %d disk jobs"):format(member.name, status.list_version,
        status.proposed_version, #member.jobs)
    end
  end
end

--- Replaces every server that is not a member by a new one with its id. All go at once: one that still has an old list
--- could form a quorum of it with an empty server.
function M.replace_removed(trial)
  for id, member in ipairs(trial.server.members) do
    if not trial.ledger.list[id] then
      if member.running then
        trial.server:crash(member)
      end
      member.disk, member.lines = disks.new(), joiner_lines(trial, id)
    end
  end
  trial.world:trace("operator", "erases the removed servers")
  trial.server:start()
end

return M
