-- Every case of outage_trial.lua.
local trial = require("sim.outage_trial")

local FIRST, LAST = require("support.seeds")(3, 12)

describe("a function under a lock", function()
  for seed = FIRST, LAST do
    it(("keeps it through a long outage, with seed %d%s"):format(seed, seed > FIRST + 2 and " #heavy" or ""), function()
      local ok, message = trial(seed)
      assert.is_true(ok, ("%s: tools/sim outage %d"):format(tostring(message), seed))
    end)
  end
end)
