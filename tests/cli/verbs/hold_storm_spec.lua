-- Never two at once, whatever is killed, stopped or cut off: see hold_storm.lua. ZKLUA_SEEDS=1000 is
-- ten storms in place of one.
local storm = require("cli.verbs.hold_storm")

local FIRST, LAST = require("support.seeds")(100, 1 / 100)

describe("commands under a lock, in a storm #once #heavy", function()
  for _, on_local in ipairs({ false, true }) do
    it("never run two at once, on " .. (on_local and "local:" or "a server"), function()
      for seed = FIRST, LAST do
        local runs, overlaps = storm({ seed = seed, count = 8, on_local = on_local })
        assert.same({}, overlaps, "seed " .. seed)
        assert.is_true(runs > 0)
      end
    end)
  end
end)
