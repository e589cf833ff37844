-- A sample of tools/lock_faults.
local capabilities = require("support.capabilities")
local program = require("support.program")

describe("kazoo's Lock and Curator's LeaderLatch #slow #once", function()
  capabilities.guard("user_network")("never have two holders when a member is partitioned", function()
    -- Without the time limit of program.run: the tool has its own, which allow for a busy machine.
    local command = "tools/lock_faults 3 --only 'silent-(follower|observer)|mute-leader' --seed 1 --zklua '%s' 2>&1"
    local pipe = assert(io.popen(command:format((program.zklua():gsub("'", "'\\''")))))
    local text = pipe:read("*a")
    assert.is_true(pipe:close(), text)
    assert.matches("\nok: 0 times two holders", text)
  end)
end)
