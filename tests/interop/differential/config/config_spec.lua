-- A sample of `tools/differential --config`.
local run = require("interop.differential.config.run")

describe("generated configurations #once", function()
  it("start zklua if they start Apache ZooKeeper, with the same conf", function()
    local failures = {}
    local counts = run.run({ 2, 4, 21, 24, 25, 27 }, { write = function(text) failures[#failures + 1] = text end })
    assert.equal("", table.concat(failures))
    assert.same({ ["both start, same conf"] = 5, ["both refuse"] = 1 }, counts)
  end)
end)
