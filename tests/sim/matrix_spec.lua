-- The matrix of waits: every point where a pattern waits, with every fault that can come there. One
-- cell with its story: tools/sim matrix SCENARIO POINT FAULT.
local matrix = require "sim.matrix"

-- Points and cells of each scenario, so that a matrix that has lost some of them is noticed. A
-- change of a recipe changes its numbers: `tools/sim matrix` says them.
local SIZES = {
  lock = { 11, 128 },
  lock_first = { 14, 164 },
  lock_prefix = { 14, 163 },
  lock_rw = { 14, 163 },
  lock_semaphore = { 14, 164 },
  lock_multi = { 16, 185 },
  election_dynamic_appoint = { 4, 48 },
  election_dynamic_campaign = { 12, 135 },
  election_dynamic_changes = { 7, 84 },
  election_dynamic_latch = { 12, 137 },
  election_static_campaign = { 23, 257 },
  election_static_changes = { 6, 72 },
  election_static_latch = { 23, 266 },
  queue_put = { 3, 36 },
  queue_put_id = { 6, 72 },
  queue = { 32, 373 },
  queue_ready = { 17, 193 },
  queue_delayed = { 23, 265 },
  queue_release = { 17, 196 },
  queue_release_delay = { 25, 284 },
  queue_each = { 24, 261 },
  queue_fail = { 21, 237 },
  queue_once = { 31, 366 },
  queue_once_ready = { 16, 186 },
  barrier = { 14, 167 },
  gate = { 4, 48 },
  countdown = { 6, 72 },
  counter = { 7, 84 },
  ids = { 8, 96 },
  member = { 12, 133 },
  member_taken = { 17, 198 },
  group = { 20, 231 },
  partition = { 48, 530 },
  tasks = { 65, 716 },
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
  share = { 19, 229 },
  share_waits = { 6, 72 },
  share_inherits = { 21, 253 },
  journal_append = { 4, 48 },
  journal_each = { 28, 324 },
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
