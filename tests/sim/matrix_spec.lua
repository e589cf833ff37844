-- The matrix of waits: every point where a pattern waits, with every fault that can come there. One
-- cell with its story: tools/sim matrix SCENARIO POINT FAULT.
local matrix = require "sim.matrix"

-- Floors, so that a matrix that has lost scenarios, wait points or faults is noticed. A scenario's floor is about two
-- thirds of its points, which `tools/sim matrix SCENARIO points` lists. A new scenario needs no entry.
local POINTS_MIN = {
  lock = 6, lock_first = 8, lock_prefix = 8, lock_rw = 8, lock_semaphore = 8, lock_multi = 9,
  election_dynamic_appoint = 2, election_dynamic_campaign = 7, election_dynamic_changes = 4,
  election_dynamic_latch = 7, election_static_campaign = 14, election_static_changes = 4, election_static_latch = 14,
  queue_put = 2, queue_put_id = 4, queue = 20, queue_ready = 10, queue_delayed = 14, queue_release = 10,
  queue_release_delay = 16, queue_each = 15, queue_fail = 13, queue_once = 20, queue_once_ready = 10, barrier = 9,
  gate = 2, countdown = 4, counter = 4, ids = 5, member = 8, member_taken = 11, group = 13, partition = 31,
  tasks = 42, live = 9, live_each = 7, live_held = 6, stream = 6, stream_recursive = 6, stream_each = 6,
  settings_publish = 2, settings_follow = 8, discovery_pick = 4, discovery_follow = 6, share = 12, share_waits = 4,
  share_inherits = 13, journal_append = 2, journal_each = 18,
}
local KINDS_MIN = 13 -- of faults
local KIND_CELLS_MIN = { timed_out = 220, user_error = 40, other = 480 } -- in all scenarios together
local CELLS_MIN = 10 -- for each point, on average; not every fault applies to every point

local CHAINS = 100 -- cells at least

local function told(failures)
  local lines = {}
  for _, failure in ipairs(failures) do
    lines[#lines + 1] = matrix.told(failure)
  end
  return table.concat(lines, "\n")
end

describe("the matrix of waits #slow #once", function()
  local pause

  setup(function()
    pause = collectgarbage("setpause", 1000) -- worlds are small and short-lived
  end)

  teardown(function()
    collectgarbage("setpause", pause)
  end)

  for _, pattern in ipairs(matrix.PATTERNS) do
    for _, name in ipairs(matrix.scenarios(pattern)) do
      it("finds nothing wrong with " .. name, function()
        local cells, failures, points = matrix.run(name)
        assert.equal("", told(failures))
        assert(points >= (POINTS_MIN[name] or 1), ("only %d wait points"):format(points))
        assert(cells >= CELLS_MIN * points, ("only %d cells for %d wait points"):format(cells, points))
      end)
    end
  end

  -- With these seeds there is a new session before what waited asks again.
  for _, name in ipairs({ "lock_first", "election_static_latch" }) do
    it("finds nothing done on a later session by " .. name, function()
      local cells, failures = matrix.run_chains(name, 10, 11)
      assert.equal("", told(failures))
      assert.is_true(cells >= CHAINS)
    end)
  end

  it("knows all of its scenarios", function()
    local missing, applies, kinds, has_after = {}, {}, 0, false
    for name in pairs(POINTS_MIN) do
      missing[name] = true
    end
    for _, name in ipairs(matrix.scenarios()) do
      missing[name] = nil
      matrix.run(name, function(point, kind) -- lists the cells, and runs none
        kinds, applies[kind] = kinds + (applies[kind] and 0 or 1), (applies[kind] or 0) + 1
        has_after = has_after or point.phase == "after"
      end)
    end
    assert.same({}, missing)
    assert(has_after, "no wait point follows the end of a program")
    for kind, cells in pairs(applies) do
      assert(cells >= (KIND_CELLS_MIN[kind] or KIND_CELLS_MIN.other), ("only %d cells for %s"):format(cells, kind))
    end
    assert(kinds >= KINDS_MIN, ("only %d kinds of fault apply"):format(kinds))
  end)
end)
