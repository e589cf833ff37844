-- Every case of outage_trial.lua.
local trial = require("sim.outage_trial")

local FIRST, LAST = require("support.seeds")(3, 12)

describe("a function under a lock", function()
  it(("keeps it through a long outage, with seeds %d to %d"):format(FIRST, LAST), function()
    for seed = FIRST, LAST do
      local ok, message = trial(seed)
      assert.is_true(ok, ("%s: tools/sim outage %d"):format(tostring(message), seed))
    end
  end)
end)
