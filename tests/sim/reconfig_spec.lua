-- The checks that the reconfig trial adds. patterns_spec.lua runs its sample of seeds.
local checks = require("sim.reconfig.checks")
local trial = require("sim.reconfig_trial")

local EPOCH = 2 ^ 32

describe("the reconfig trial", function()
  it("commits changes, and interrupts others #heavy", function()
    local proposed, committed, recovered, grouped, outages = 0, 0, 0, 0, 0
    for seed = 1, 15 do
      local run = select(3, trial(seed))
      local ledger = run.ledger
      grouped, outages = grouped + ledger.grouped, outages + run.outages
      proposed, committed = proposed + ledger.proposed, committed + ledger.committed
      recovered = recovered + ledger.recovered
    end
    assert.is_true(committed >= 10, committed .. " committed")
    assert.is_true(recovered + proposed - committed >= 2, "too few were interrupted")
    assert.is_true(grouped >= 1 and outages >= 10, grouped .. " with groups, " .. outages .. " power failures")
  end)

  it("finds a sync, or a read after it, that misses a commit of a later leader", function()
    local function judge(sync_zxid, read_zxid)
      return checks.sync_and_read({
        { kind = "logged", zxid = 2 * EPOCH + 1 },
        { kind = "submit", who = "a", xid = 1, operation = { kind = "sync" } },
        { kind = "submit", who = "a", xid = 2, operation = { kind = "get" } },
        { kind = "logged", zxid = 2 * EPOCH + 2 },
        { kind = "reply", who = "a", xid = 1, zxid = sync_zxid },
        { kind = "reply", who = "a", xid = 2, zxid = read_zxid },
      })
    end
    assert.is_nil(judge(2 * EPOCH + 1, 2 * EPOCH + 1))
    assert.matches("request 1 of a is answered as of zxid 1.9", judge(EPOCH + 9, 2 * EPOCH + 1), 1, true)
    assert.matches("request 2 of a is answered as of zxid 1.9", judge(2 * EPOCH + 1, EPOCH + 9), 1, true)
  end)
end)
