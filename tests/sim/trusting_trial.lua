-- Lock holders that trust any reply (trusting/client.lua), and one fault of their ensemble (trusting/episodes.lua):
--
-- * No holder believes in its lock once a rival has acquired it, or for longer than its timeout without a quorum.
-- * Replies, including those to pings, come in the order of the requests.
-- * No client is disconnected without a fault, or by a short election if its timeout is ordinary.
-- * A client that can reach a quorum keeps its session, and its wait is bounded (trusting/liveness.lua).
--
-- Every third seed (1, 4, 7 and so on) tests the last of these. In every fifteenth (10, 25 and so on), its fault is a
-- link that lags but works, and no holder may lose its session.
local episodes = require("sim.trusting.episodes")
local runs = require("sim.trusting.run")
local worlds = require("zklua.scheduler.sim_world")

local TICKS = { 0.2, 0.5, 0.5, 1, 2, 2 } -- seconds; a seed's cost grows with its timeouts
local ELECTION_TICKS = { 0.5, 1, 2 } -- these grant ordinary timeouts
local TOTALS = { "partitioned leaders", "partitioned followers", "partitioned observers", "stopped members",
  "short elections", "late reports", "seeds without a fault", "faults that clients can escape", "lagging links",
  "of these, judged for safety only", "returns to the faulty member", "sessions lost after long pauses",
  "sessions resumed", "sessions with a changed timeout", "connections closed by a member", "read timeouts",
  "locks taken over", "replies" }

--- One seed: true, or nil and what went wrong; and the run.
---@param release table|nil  the zklua.core of an earlier release, which some members run
return function(seed, lines, release)
  local world = worlds.new({ seed = seed, lines = lines })
  local share = world:random("episode")
  local episode = share < 0.72 and "partition" or share < 0.79 and "stop" or share < 0.91 and "election"
    or share < 0.94 and "move" or "calm"
  local ticks = episode == "election" and ELECTION_TICKS or TICKS
  if seed % 3 == 1 then
    episode, ticks = seed % 15 == 10 and "lag" or "escape", nil
  end
  local run = runs.new(world, ticks, release)
  if not run.wrong then
    episodes[episode](run)
    for _ in pairs(run.rival.held) do
      run:count("locks taken over")
    end
  end
  run.totals = {}
  for i, name in ipairs(TOTALS) do
    run.totals[i] = { name, run.counts[name] or 0 }
  end
  return not run.wrong or nil, run.wrong, run
end
