-- The check for overlapping work can fail, in each trial that has it, and its excuses are limited.
local overlaps = require("support.overlaps")
local uv = require("luv")

local SEEDS = 150 -- a change of a recipe moves the seeds that overlap
local FIRST = { lock = 15, rwlock = 1, semaphore = 25, multilock = 15, election = 15, once = 1, share = 1, queue = 41,
  partition = 46, tasks = 15 } -- where each search starts

describe("the search for overlaps", function()
  local function span(name, from, to, share, excused)
    return { hold = name, name = name, from = from, to = to, share = share or { subject = "/l" }, excused = excused }
  end

  it("allows a successor at the very end, and several spans of one hold", function()
    assert.same({}, overlaps.find({ span("a", 0, 2), span("a", 1, 2), span("b", 2, 3) }))
  end)

  it("counts the time before and after an excuse", function()
    assert.same({ "overlap of 3.000 s in /l, first at 1.000: a, b" },
      overlaps.find({ span("a", 0, 9, nil, { { 2, 5 }, { 4, 7 } }), span("b", 1, 10) }))
  end)

  it("allows readers beside each other, but not beside a writer", function()
    local reader, writer = overlaps.rwlock("/l", false), overlaps.rwlock("/l", true)
    assert.same({ "overlap of 1.000 s in /l, first at 3.000: b, c" },
      overlaps.find({ span("a", 0, 2, reader), span("b", 1, 4, reader), span("c", 3, 5, writer) }))
  end)
end)

describe("with ZKLUA_GRACE=off, work overlaps #once #slow", function()
  lazy_setup(function()
    uv.os_setenv("ZKLUA_GRACE", "off")
  end)

  lazy_teardown(function()
    uv.os_unsetenv("ZKLUA_GRACE")
  end)

  for recipe, first in pairs(FIRST) do
    it("in the trial of " .. recipe, function()
      for seed = first, first + SEEDS - 1 do
        local ok, message = require("sim." .. recipe .. "_trial")(seed)
        if not ok and message:find("^overlap") and not message:find("/nested/", 1, true) then
          return
        end
      end
      error(("no overlap in %d seeds"):format(SEEDS))
    end)
  end
end)
