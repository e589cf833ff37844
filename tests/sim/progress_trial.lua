-- One lasting fault in an ensemble that keeps a connected quorum with working disks (progress/episodes.lua). In
-- addition to the chronicle's checks, these hold while the fault lasts:
--
-- * Progress: a write is acknowledged within the episode's limit.
-- * Calm: a fault that needs no election causes none.
-- * No member serves old data for longer than syncLimit and two ticks.
-- * Leases: two holders of a lock are never valid at once (progress/leases.lua).
local episodes = require("sim.progress.episodes")
local runs = require("sim.progress.run")

local KINDS = { "a slow or hung disk", "a slow or hung disk in an election", "a slow or hung disk at rejoining",
  "a lost leader", "a faulty learner", "pauses in turn", "a pause of all members", "links with 100 ms of delay",
  "a half-connected candidate", "a faulty minority", "leases" }

--- One seed: true, or nil and what went wrong; and the run.
return function(seed, lines)
  local run = runs.new(seed, lines)
  run:pass(run:between(0, 0.5))
  while not run.kind and not run.wrong do
    run:one_of(episodes)(run)
  end
  if not run.wrong then
    run:recover()
  end
  run.totals = {}
  for i, kind in ipairs(KINDS) do
    run.totals[i] = { kind, kind == run.kind and 1 or 0 }
  end
  for _, process in ipairs(run.programs) do
    if process.failure or process.errors[1] then
      run:complain("%s: %s", process.name, process.failure or process.errors[1])
    end
  end
  return not run.wrong or nil, run.wrong, run
end
