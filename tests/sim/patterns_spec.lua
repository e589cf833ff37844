-- The patterns while things go wrong, by seeds: see the trial of each.
local seeds = require("support.seeds")

local SEEDS = 6 -- the search job takes a hundred new ones
local STARTS_AT_ONE = seeds(SEEDS) == 1 -- that job takes the seeds of FOUND, and later ones repeat a seed

-- A trial takes this many for each seed of the others.
local SHARES = { trusting = 15, queue_fleet = 1 / 3, overflow = 1 / 5 }

-- What once found a defect, or a mistake of the judgement, as long as nothing of the trial changed.
local FOUND = { queue = { 64, 109 }, barrier = { 481, 7452 }, semaphore = { 529 }, stream = { 1784 },
  cache = { 142, 146 }, tasks = { 504, 8285232 }, election = { 7 }, lock = { 79 },
  discovery = { 10 }, deadline = { 75, 189, 3099, 5629299 }, reconfig = { 146, 1686 }, journal = { 5629239 },
  progress = { 12846, 16112 }, trusting = { 108, 3200 }, queue_fleet = { 779 }, tries = { 8285237 },
  believer = { 5016738 }, fairness = { 5016729, 5017161 } }

local PATTERNS = { "lock", "rwlock", "semaphore", "multilock", "queue", "election", "barrier",
  "counter", "ids", "gate", "countdown", "member", "group", "live", "stream", "cache", "repeatable",
  "once", "settings", "discovery", "share", "journal", "partition", "tasks", "ensemble", "quorum",
  "believer", "reconfig", "tries", "fairness", "deadline", "failover", "progress", "trusting", "queue_fleet",
  "overflow" }

for _, pattern in ipairs(PATTERNS) do
  local trial = require("sim." .. pattern .. "_trial")
  local FIRST, LAST = seeds(SEEDS, SHARES[pattern])

  local function check(seed)
    local ok, message, run = trial(seed)
    assert.is_true(ok, ("%s: tools/sim %s %d"):format(tostring(message), pattern, seed))
    return run.world.hash
  end

  describe("the " .. pattern, function()
    local first

    it(("keeps its promises with seeds %d to %d"):format(FIRST, LAST), function()
      first = check(FIRST)
      for seed = FIRST + 1, LAST do
        check(seed)
      end
    end)

    if STARTS_AT_ONE and FOUND[pattern] then
      it("passes the seeds that once found a defect #heavy", function()
        for _, seed in ipairs(FOUND[pattern]) do
          check(seed)
        end
      end)
    end

    if not STARTS_AT_ONE then
      it("has the same trace when a seed runs again after the others #once", function()
        assert.equal(first or check(FIRST), check(FIRST))
      end)
    end
  end)
end
