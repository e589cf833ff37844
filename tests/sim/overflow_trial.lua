-- Read-write locks and semaphores under faults, with enough tasks on each session that they wait in memory: see
-- lua/zklua/contender/overflow.lua.
local TRIALS = { (require("sim.rwlock_trial")), (require("sim.semaphore_trial")) }

return function(seed, lines)
  return TRIALS[seed % 2 + 1](seed, lines, 50)
end
