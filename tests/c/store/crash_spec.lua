--- Every crash image starts and holds what was acknowledged.
---
--- ZKLUA_CRASH_IMAGES=200000 busted tests/c/store/crash_spec.lua makes that many,
--- a failure names its seed, and ZKLUA_CRASH_SEED begins there.
--- It must catch the seeded bugs of `tools/bugs early-ack no-directory-sync`.
local crash = require("c.store.crash")

local IMAGES = tonumber(os.getenv("ZKLUA_CRASH_IMAGES") or 6000)
local SEED = tonumber(os.getenv("ZKLUA_CRASH_SEED") or 1)

describe("a crash", function()
  it("loses nothing and stops no start", function()
    local images, wrong = crash.run({ first = SEED, images = IMAGES, per_call = 3 })
    assert.is_true(images >= IMAGES)
    assert.are.equal("", table.concat(wrong, "\n", 1, math.min(#wrong, 10)))
  end)

  it("of a member of an ensemble leaves one state or the other", function()
    local _, wrong = crash.run({ first = SEED, images = IMAGES / 4, per_call = 3, member = true })
    assert.are.equal("", table.concat(wrong, "\n", 1, math.min(#wrong, 10)))
  end)
end)
