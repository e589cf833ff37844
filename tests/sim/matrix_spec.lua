-- The matrix of waits: every point where a pattern waits, with every fault that can come there. One
-- cell with its story: tools/sim matrix SCENARIO POINT FAULT.
local matrix = require "sim.matrix"

-- Points and cells of each scenario, so that a matrix that has lost some of them is noticed. A
-- change of a recipe changes its numbers: `tools/sim matrix` says them.
local SIZES = {
  lock = { 11, 117 },
  lock_first = { 14, 150 },
  lock_prefix = { 14, 149 },
  lock_rw = { 14, 149 },
  lock_semaphore = { 14, 150 },
  lock_multi = { 16, 169 },
  election_dynamic_appoint = { 4, 44 },
  election_dynamic_campaign = { 12, 123 },
  election_dynamic_changes = { 7, 77 },
  election_dynamic_latch = { 12, 125 },
  election_static_campaign = { 23, 234 },
  election_static_changes = { 6, 66 },
  election_static_latch = { 23, 243 },
  queue_put = { 3, 33 },
  queue = { 34, 362 },
  queue_ready = { 20, 208 },
  queue_delayed = { 35, 373 },
  queue_release = { 19, 200 },
  queue_each = { 27, 268 },
  queue_fail = { 24, 248 },
  queue_once = { 30, 325 },
  queue_once_ready = { 16, 171 },
  barrier = { 13, 142 },
  gate = { 4, 44 },
  countdown = { 6, 66 },
  counter = { 7, 77 },
  ids = { 8, 88 },
  member = { 12, 121 },
  member_taken = { 17, 181 },
  group = { 20, 211 },
  partition = { 48, 482 },
  tasks = { 62, 621 },
  live = { 14, 153 },
  live_each = { 11, 113 },
  live_held = { 9, 90 },
  stream = { 10, 105 },
  stream_recursive = { 10, 105 },
  stream_each = { 9, 95 },
  settings_publish = { 3, 33 },
  settings_follow = { 13, 135 },
  discovery_pick = { 6, 60 },
  discovery_follow = { 9, 92 },
  share = { 19, 210 },
  share_waits = { 6, 66 },
  share_inherits = { 21, 232 },
  journal_append = { 4, 44 },
  journal_each = { 27, 286 },
}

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
        local cells = 0
        local _, failures, points = matrix.run(name, function()
          cells = cells + 1
          return true
        end)
        assert.equal("", told(failures))
        assert.same(SIZES[name], { points, cells })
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
    local count = 0
    for _ in pairs(SIZES) do
      count = count + 1
    end
    assert.equal(#matrix.scenarios(), count)
  end)
end)
