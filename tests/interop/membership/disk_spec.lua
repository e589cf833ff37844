-- The disk faults of tools/membership and bench/availability.
local capabilities = require("support.capabilities")
local program = require("support.program")

describe("the injected disk faults #once", function()
  capabilities.guard("seccomp_notify")("delay a call, suspend it, and stop a process between two steps", function()
    local result = program.run({ "python3", "-B", "tests/interop/membership/disk_test.py" },
      { env = { LD_PRELOAD = false } })
    assert.equal(0, result.code, result.stderr)
    assert.matches("Ran [1-9]%d* tests", result.stderr)
  end)
end)
