--- Clients that do not wait for answers get them in the order of their requests, from whichever member.
local askers = require("sim.ensemble.askers")

local SEEDS, SEEDS_MAX = 5, 25
local ANSWERS = 1000 -- of members in each state

-- Clients move seldom, so that five seeds may have hardly one at an observer: then more of them are played.
local function fewest(all)
  return math.min(all.leading, all.following, all.observing)
end

describe("writes, syncs, reads and pings that are sent together #once", function()
  it("are answered in their order in a short run", function()
    assert.is_not_nil(next((askers.run(1, 5000))))
  end)

  it("are answered in their order by leaders, followers and observers, whoever comes and goes #heavy", function()
    local all, seed = { leading = 0, following = 0, observing = 0 }, 0
    while seed < SEEDS or seed < SEEDS_MAX and fewest(all) < ANSWERS do
      seed = seed + 1
      local ok, answered = pcall(askers.run, seed, 20000)
      assert(ok, ("seed %d: %s"):format(seed, tostring(answered)))
      for state, count in pairs(answered) do
        all[state] = (all[state] or 0) + count
      end
    end
    assert.is_true(fewest(all) >= ANSWERS)
  end)
end)
