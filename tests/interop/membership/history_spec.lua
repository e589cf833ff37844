-- tools/membership is not part of a test run, but its checks are.
local program = require("support.program")

describe("the checks of tools/membership #once", function()
  it("find each kind of violation, and accept a correct history", function()
    local result = program.run({ "python3", "-B", "tests/interop/membership/history_test.py" },
      { env = { LD_PRELOAD = false } })
    assert.equal(0, result.code, result.stderr)
    assert.matches("Ran [1-9]%d* tests", result.stderr)
  end)
end)
