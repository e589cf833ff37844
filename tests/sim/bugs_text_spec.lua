-- The list of seeded bugs matches the sources that it changes.
local apply = require("sim.bugs_apply")
local bugs = require("sim.bugs")

describe("a seeded bug", function()
  it("has an old text that occurs once", function()
    for _, bug in ipairs(bugs) do
      assert.has_no.errors(function()
        apply.patched(bug)
      end)
    end
  end)
end)
