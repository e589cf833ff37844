--- What every trial of a recipe gets in addition to the faults of zklua.sim.trial.
---
--- Conditions: in most seeds the server removes empty containers soon, in half of them single packets are late,
--- and in a quarter a crashed server can stay down for longer than a session lasts. In half of them the faults
--- include a hung server, a slow one and one-way links.
--- Checks: no call outlasts its deadline (deadlines.lua), and no process deletes an ephemeral node of another.
local deadlines = require "sim.deadlines"
local histories = require "sim.history"
local trials = require "zklua.sim.trial"
local worlds = require "zklua.scheduler.sim_world"

local CHANCE = "conditions"
local INTERVAL_MIN, INTERVAL_MAX = 0.05, 1 -- seconds between two checks for empty containers
local LATE_MAX = 0.04 -- the share of packets
local CALM_MAX = 1000 -- seconds of a trial without faults; the healing at their end breaks all connections
local LONG_OUTAGE = 12 -- seconds: clients give up sessions that the restarted server still has

local M = {}

-- `zk` with a `connect` whose clients are timed, and whose sessions are noted in `trial.sessions`.
local function observed(trial, zk, process)
  local function connect(options)
    local c, message, code = zk.connect(options)
    if not c then
      return nil, message, code
    end
    local function note_session(state)
      if state == "connected" then
        trial.sessions[c:session().id] = process.name
      end
    end
    note_session(c:state())
    c:on("state", note_session)
    return deadlines.observe(trial, process, c, options and options.timeout or trial.session_timeout)
  end
  return setmetatable({ connect = connect }, { __index = zk })
end

-- Whether `node` is the guard of a static election's leader node that has gone. The next leader deletes those.
local function is_old_guard(trial, node, zxid)
  local path = node.path:match("^(.*)%-_c_[%x-]+$")
  local leader = path and histories.of(trial.server, zxid - 1).nodes[path]
  return path and not (leader and leader.czxid == node.czxid)
end

local function foreign_deletion(trial)
  for _, change in ipairs(histories.of(trial.server).changes) do
    local owner = change.type == "deleted" and change.before.owner
    local by = owner and trial.sessions[change.session] -- nil for the operator
    if by and by ~= trial.sessions[owner] and not is_old_guard(trial, change.before, change.zxid)
      and not trial:may_delete(change) then
      return ("%s deleted %s at zxid %d, which belonged to %s"):format(by, change.path, change.zxid,
        tostring(trial.sessions[owner]))
    end
  end
end

--- A trial in which nothing has begun. Replace its `may_delete(trial, change)` to allow deleting another's node.
--- With `faults = false` there are no faults and no late packets. With `reuses`, every seed has the conditions under
--- which a name comes again while a request is in flight.
---@param options { faults: false|nil, reuses: boolean|nil }|nil
function M.new(seed, lines, options)
  options = options or {}
  local chance, calm = worlds.new({ seed = seed }), options.faults == false
  local interval = INTERVAL_MIN * (INTERVAL_MAX / INTERVAL_MIN) ^ chance:random(CHANCE)
  local late = LATE_MAX * chance:random(CHANCE)
  local trial = trials.new({ seed = seed, lines = lines, duration = calm and CALM_MAX or nil,
    container_interval = options.reuses and INTERVAL_MIN or chance:random(CHANCE) < 0.75 and interval or nil,
    late = options.reuses and LATE_MAX or not calm and chance:random(CHANCE) < 0.5 and late or nil,
    outage = chance:random(CHANCE) < 0.25 and LONG_OUTAGE or nil,
    faults = chance:random(CHANCE) < 0.5 and trials.ALL_KINDS or nil })
  trial.sessions = {} -- id -> the name of its process
  trial.healing, trial.calm = calm, calm
  trial.wrap, trial.may_delete = observed, function() return false end
  local run = trial.run
  function trial.run(_, audit, audit_closed)
    return run(trial, function()
      local ok, message = audit(trial)
      local wrong = not ok and message or trial.overrun or foreign_deletion(trial)
      return ok and not wrong or nil, wrong
    end, audit_closed)
  end
  return trial
end

--- In half of the seeds, an operator deletes nodes at and below `paths`: see zklua/sim/operator.lua.
function M.disturb(trial, paths)
  if trial.world:random("disturbed") < 0.5 then
    trial:start_operator(paths)
  end
end

--- Whether a change of the server's history is a deletion by the operator.
function M.by_operator(trial, change)
  return change.type == "deleted" and trial.operator ~= nil and trial.operator.sessions[change.session] == true
end

--- Whether the operator has deleted a node at `path`, so far.
function M.has_deleted(trial, path)
  for _, change in ipairs(trial.operator and histories.of(trial.server).changes or {}) do
    if change.path == path and M.by_operator(trial, change) then
      return true
    end
  end
  return false
end

return M
