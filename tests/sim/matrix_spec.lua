-- The matrix of waits: every point where a pattern waits, with every fault that can come there. One
-- cell with its story: tools/sim matrix SCENARIO POINT FAULT.
local matrix = require "sim.matrix"

-- Points and cells of each scenario, so that a matrix that has lost some of them is noticed. A
-- change of a recipe changes its numbers: `tools/sim matrix` says them.
local SIZES = {
  lock = { 10, 117 },
  lock_first = { 13, 153 },
  lock_prefix = { 13, 152 },
  lock_rw = { 13, 152 },
  lock_semaphore = { 13, 153 },
  lock_multi = { 14, 162 },
  election_dynamic_appoint = { 4, 48 },
  election_dynamic_campaign = { 11, 124 },
  election_dynamic_changes = { 7, 84 },
  election_dynamic_latch = { 11, 126 },
  election_static_campaign = { 22, 246 },
  election_static_changes = { 6, 72 },
  election_static_latch = { 22, 255 },
  queue_put = { 3, 36 },
  queue_put_id = { 6, 72 },
  queue = { 31, 361 },
  queue_ready = { 16, 181 },
  queue_delayed = { 22, 253 },
  queue_release = { 16, 184 },
  queue_release_delay = { 24, 272 },
  queue_each = { 23, 250 },
  queue_fail = { 20, 225 },
  queue_once = { 30, 354 },
  queue_once_ready = { 15, 174 },
  barrier = { 14, 167 },
  gate = { 4, 48 },
  countdown = { 6, 72 },
  counter = { 7, 84 },
  ids = { 8, 96 },
  member = { 12, 133 },
  member_taken = { 17, 198 },
  group = { 20, 231 },
  partition = { 47, 519 },
  tasks = { 64, 705 },
  live = { 14, 167 },
  live_each = { 11, 124 },
  live_held = { 9, 99 },
  stream = { 10, 115 },
  stream_recursive = { 10, 115 },
  stream_each = { 9, 104 },
  settings_publish = { 3, 36 },
  settings_follow = { 13, 148 },
  discovery_pick = { 6, 66 },
  discovery_follow = { 9, 101 },
  share = { 18, 217 },
  share_waits = { 6, 72 },
  share_inherits = { 20, 241 },
  journal_append = { 4, 48 },
  journal_each = { 27, 313 },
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
