-- An ensemble and its clients while things go wrong: members lose their power, alone or all at once, stand
-- still, are cut off, hear and are not heard, or have a disk that hangs. Programs ask for anything of any member.
--
-- What was decided is one chronicle (sim/ensemble/chronicle.lua), held against every member after each of
-- its turns; what clients saw is held against that by the rules of the core's own trial.
local census = require("sim.core.census")
local checks = require("sim.ensemble.checks")
local chronicles = require("sim.ensemble.chronicle")
local histories = require("sim.core.history")
local hosts = require("sim.ensemble.host")
local programs = require("sim.core.program")
local taps = require("sim.core.tap")
local trials = require("zklua.sim.trial")

local REAPING = 125 -- seconds in which two rounds fit of what takes off containers and TTL nodes

-- Each has all that was decided, and it is what the log says.
local function look_at_members(trial)
  local chronicle = trial.chronicle
  for _, member in ipairs(trial.server.members) do
    local zxid = member.core:digest()
    if zxid ~= chronicle.last then
      chronicle:complain("%s has zxid %s at the end, and %s is the last", member.name,
        chronicles.zx(zxid), chronicles.zx(chronicle.last))
    end
  end
  trial.history:note("tree", {
    zxid = chronicle.last,
    nodes = census.of_log(chronicle.log, { log = true, tick_time = hosts.TICK, ttl_nodes = true }),
  })
end

local function audit(trial)
  local world = trial.world
  world:run(world.time + REAPING)
  trial.history:note("quiet", {})
  trial.quiet = true
  world:run(world.time + 3)
  local wrong = hosts.disorder(trial)
  if wrong then
    return nil, "at the end " .. wrong
  end
  look_at_members(trial)
  return true
end

--- One seed: true, or nil and what went wrong; and the trial, with its history.
return function(seed, lines)
  local trial = trials.new(hosts.options({ seed = seed, lines = lines }))
  hosts.attend(trial, histories.new(trial.world))
  trial.tap = setmetatable({ sent = trial.sent }, { __index = taps.Tap })
  programs.start(trial, "ensemble", trial.world:pick("ensemble", 2, 5), 30, 120)
  local ok, message = trial:run(audit)
  if trial.chronicle.wrong then -- what follows from that may be anything
    ok, message = nil, trial.chronicle.wrong
  elseif ok then
    ok, message = checks.all(trial.history.list)
  end
  return ok, message, trial
end
