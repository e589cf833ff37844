-- Clients that hold a session and do little else, on an ensemble that is parted again and again: nobody believes
-- in a session that its ensemble has ended. Some only ping, some read all the time, some write now and then.
local histories = require("sim.core.history")
local hosts = require("sim.ensemble.host")
local trials = require("zklua.sim.trial")

local FAULTS = { "part", "part", "part", "part", "deaf", "deaf", "pause_member", "crash_leader", "slow_disk", "cut",
  "lose", "one_way", "slow", "hung_disk", "half_connected", "broken_links", "restart" }
local HABITS = {
  function() end,
  function(c)
    c:get("/", { timeout = 1 })
  end,
  function(c)
    c:set("/", "", { timeout = 1 })
  end,
}

-- What the ensemble's end of a session looks for in a process.
local function life_of(name, c)
  return setmetatable({ who = name }, {
    __index = function(_, key)
      local core = c.connection.session.core
      return key == "core" and core or key == "session" and core:info().session or nil
    end,
  })
end

local function believer(trial, habit)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000, session_timeout = trial.world:pick(name, 4, 8) }))
    for _, process in ipairs(trial.processes) do
      process.life = process.name == name and life_of(name, c) or process.life
    end
    while not trial.healing do
      habit(c)
      zk.sleep(trial.world:random(name))
    end
    return c
  end
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(hosts.options({ seed = seed, lines = lines, faults = FAULTS, pause = 8, duration = 120 }))
  hosts.attend(trial, histories.new(trial.world))
  for i = 1, 9 do
    trial:start("believer-" .. i, believer(trial, HABITS[i % #HABITS + 1]))
  end
  local ok, message = trial:run(function()
    return true
  end)
  if trial.chronicle.wrong then
    return nil, trial.chronicle.wrong, trial
  end
  return ok, message, trial
end
