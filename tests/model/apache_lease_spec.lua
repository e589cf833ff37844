-- Checks apache_lease.pml with Spin. Times are in the model's steps of 0.25 s: half a tick is 4, the shortest session
-- timeout is 16, and its L is 5.
local spin = require("model.spin")

local DEFAULTS = { T = 16, L = 5, MIN_HOPS = 0, MAX_HOPS = 1, CUT_LEARNER = 1, CUT_LEADER = 1, HEALS = 0,
  PING_DELAY = 0, PING_PAUSE = 0, GAP = 0, TOLERANCE = 0, SYNC = 0, LOCAL_HANDSHAKE = 0 }
local holds, finds = spin.checks("apache_lease.pml", DEFAULTS)

local function fails(settings) finds("works_after_expiry", settings) end

-- Keeps the client at members that are `hops` from a leader that never loses its quorum.
local function at_learner(hops, settings)
  settings.MIN_HOPS, settings.MAX_HOPS, settings.CUT_LEADER = hops, hops, 0
  return settings
end

describe("the Spin model of a holder's lease on Apache ZooKeeper", function()
  it("ends the work before the session expires, in a partition of a leader, follower or observer", function()
    holds({ HEALS = 1 })
  end)

  it("fails with the rule of 0.6 at a partitioned leader", function()
    fails({ SYNC = 1, L = 0, MAX_HOPS = 0, GAP = "T/3" })
  end)

  it("fails with the rule of 0.6 at a partitioned follower", function()
    fails(at_learner(1, { SYNC = 1, L = 0, GAP = "T/3" }))
  end)

  it("passes with the rule of 0.6 on a standalone server", function()
    holds({ SYNC = 1, L = 0, MAX_HOPS = 0, CUT_LEADER = 0 })
  end)

  it("fails with a quorum write alone", function()
    fails(at_learner(1, { L = 0, GAP = "T/3" }))
  end)

  it("fails unless L exceeds half a tick", function()
    fails(at_learner(1, { L = "HALF_TICK-1" }))
    fails(at_learner(1, { L = "HALF_TICK" }))
  end)

  it("needs an L above a whole tick behind an ObserverMaster", function()
    fails(at_learner(2, { L = "2*HALF_TICK" }))
    holds(at_learner(2, { L = "2*HALF_TICK+1" }))
  end)

  it("counts a request of an earlier connection only because the handshake touches the session", function()
    fails(at_learner(1, { LOCAL_HANDSHAKE = 1 }))
  end)

  describe("leaves unsound", function()
    it("a link that delays the ping of the leader until after the proof", function()
      fails(at_learner(1, { PING_DELAY = "L-HALF_TICK" }))
    end)

    it("a leader that commits but sends no ping: without a partition, by more than a gap between requests", function()
      fails(at_learner(1, { PING_PAUSE = "T-HALF_TICK", CUT_LEARNER = 0, GAP = "T/3", TOLERANCE = "T/3" }))
    end)
  end)
end)
