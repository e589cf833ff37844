--- Every crash image starts and holds what was acknowledged.
---
--- ZKLUA_CRASH_IMAGES=200000 busted tests/c/store/crash_spec.lua makes that many,
--- a failure names its seed, and ZKLUA_CRASH_SEED begins there.
--- It must catch the seeded bugs of `tools/bugs early-ack no-directory-sync`.
local crash = require("c.store.crash")

local IMAGES = tonumber(os.getenv("ZKLUA_CRASH_IMAGES") or 6000)
local SEED = tonumber(os.getenv("ZKLUA_CRASH_SEED") or 1)

--- Runs whole seeds from `first` on, until there are at least `count` images.
local function check(first, count, is_member)
  local images, wrong = crash.run({ first = first, images = count, per_call = 3, member = is_member })
  assert.is_true(images >= count)
  assert.are.equal("", table.concat(wrong, "\n", 1, math.min(#wrong, 10)))
end

describe("a crash", function()
  it("loses nothing and stops no start", function()
    check(SEED, 1)
  end)

  it("loses nothing and stops no start, with more seeds #heavy", function()
    check(SEED + 1, IMAGES)
  end)

  it("of a member of an ensemble leaves one state or the other", function()
    check(SEED, 1, true)
  end)

  it("of a member of an ensemble leaves one state or the other, with more seeds #heavy", function()
    check(SEED + 1, IMAGES / 4, true)
  end)
end)
