-- Patterns on an ensemble: the trials of the lock, the queue and the counter, one after the other by seeds,
-- with members in place of their one server. A client may come to a member that is behind.
local histories = require("sim.core.history")
local hosts = require("sim.ensemble.host")
local trials = require("zklua.sim.trial")

local PATTERNS = { "queue", "lock", "counter", "ids" }

-- The trials of patterns, as they are, make what this gives them.
local function under_ensemble(fn, ...)
  local new, trial = trials.new, nil
  function trials.new(options)
    options.healed = hosts.be_steady
    options.late, options.faults = nil, nil -- the ensemble has its own faults, which also delay its links
    trial = new(hosts.options(options))
    hosts.attend(trial, histories.new(trial.world))
    trial.recovery = math.huge -- a member can be paused or slow long after the healing
    trial.counts.expire = 0 -- who is cut off with a member believes too long to have a session
    return trial
  end
  local results = { pcall(fn, ...) }
  trials.new = new
  if not results[1] then
    error(results[2], 0)
  end
  return results[2], results[3], trial
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local pattern = require("sim." .. PATTERNS[seed % #PATTERNS + 1] .. "_trial")
  local ok, message, trial = under_ensemble(pattern, seed, lines)
  if trial.chronicle.wrong then
    return nil, trial.chronicle.wrong, trial
  end
  return ok, message, trial
end
