-- Checks lease.pml with Spin. Times are in the model's steps of 0.5 s: by default, a server grants 8 to 80.
local files = require("support.file")
local spin = require("model.spin")

local DEFAULTS = { ROLE = "FOLLOWER", T_MIN = 8, T_MAX = "T_MIN", CREATED = "T", CLOSE_DELAY = "MIN_MARGIN",
  PING = 0, OUTAGE = 0, RULES_0_5 = 0, FROM_CONFIRMATION = 0, NO_QUORUM = 0 }
local holds, finds = spin.checks("lease.pml", DEFAULTS)

describe("the Spin model of the lease", function()
  it("has fewer than 100 lines", function()
    assert.is_true(select(2, files.read("tests/model/lease.pml"):gsub("\n", "")) < 100)
  end)

  for _, role in ipairs({ "LEADER", "FOLLOWER", "OBSERVER" }) do
    describe("at the " .. role:lower(), function()
      it("disconnects a client before its session expires", function()
        holds({ ROLE = role, T_MIN = 4, T_MAX = 12 })
      end)

      it("keeps a client with a 10 s timeout through an outage of 2.5 s", function()
        holds({ ROLE = role, T_MIN = 20, PING = "T/3", OUTAGE = 5 })
      end)

      it("fails with the rules of 0.5", function()
        finds("expired_while_connected", { ROLE = role, T_MIN = role == "LEADER" and 8 or 20, RULES_0_5 = 1 })
      end)
    end)
  end

  it("is safe with a 10 s timeout", function()
    holds({ T_MIN = 20 })
  end)

  it("is safe for a session that was resumed with a longer timeout", function()
    holds({ CREATED = 8, T_MIN = 20 })
  end)

  it("keeps a healthy client with any timeout, even if it is idle for two thirds of it", function()
    holds({ T_MAX = 80, PING = "2*T/3" })
    holds({ T_MAX = 80, PING = "2*T/3", CREATED = 8 })
  end)

  it("disconnects that client in a long outage", function()
    finds("healthy_client_closed", { PING = "2*T/3", OUTAGE = "T" })
  end)

  it("passes with the rules of 0.5 if the timeout outlasts their timers", function()
    holds({ ROLE = "LEADER", T_MIN = 12, RULES_0_5 = 1 })
  end)

  it("fails if the lease counts from the arrival of the confirmation", function()
    finds("expired_while_connected", { FROM_CONFIRMATION = 1 })
  end)

  it("fails if the leader confirms without a quorum, as Apache ZooKeeper does", function()
    finds("expired_while_connected", { NO_QUORUM = 1 })
  end)

  it("fails if a close takes longer than the minimum margin", function()
    finds("expired_while_connected", { CLOSE_DELAY = "MIN_MARGIN+1" })
  end)
end)
