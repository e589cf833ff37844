-- Samples of tools/lock_faults.
local capabilities = require("support.capabilities")
local program = require("support.program")

-- Without the time limit of program.run: the tool has its own, which allow for a busy machine.
local function assert_no_overlap(arguments)
  local command = "tools/lock_faults %s --seed 1 --zklua '%s' 2>&1"
  local pipe = assert(io.popen(command:format(arguments, (program.zklua():gsub("'", "'\\''")))))
  local text = pipe:read("*a")
  assert.is_true(pipe:close(), text)
  assert.matches("\nok: 0 times two holders", text)
  return text
end

describe("kazoo's Lock and Curator's LeaderLatch #slow #once", function()
  capabilities.guard("user_network")("never have two holders when a member is partitioned", function()
    assert_no_overlap("3 --only 'silent-(follower|observer)|mute-leader'")
  end)
end)

describe("kazoo and Curator clients that can reach a quorum #slow #once", function()
  capabilities.guard("user_network")("keep their sessions, and wait no longer than the bound", function()
    local text = assert_no_overlap("2 --sessions --only 'silent-leader|quorum_reset-follower'")
    assert.matches("\nok: 0 lost sessions or long waits among [1-9]", text)
  end)
end)

describe("work under a hold in an Apache ZooKeeper ensemble #slow #once", function()
  capabilities.guard("user_network")("stops before a successor starts when a member is partitioned", function()
    assert_no_overlap("2 --work apache --only 'reset-leader|silent-follower' --ensembles 1")
  end)
end)
