--- What the four-letter commands say of a member's ensemble, with real processes.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")

describe("mntr on a member #once", function()
  it("counts a follower as soon as the leader has logged it", function()
    local servers, voters = Processes.new(), { 1, 2, 3 }
    finally(function() servers:close() end)
    servers:start(1, voters)
    servers:start(2, voters)
    local leader = servers:leader({ 1, 2 })
    local function mntr()
      return apache.four_letter({ port = servers.ports[leader] }, "mntr")
    end
    assert.matches("zk_peer_state\tleading", mntr(), 1, true)
    servers:start(3, voters)
    servers.running[leader]:says("server 3 is up to date", "stderr")
    assert.matches("zk_synced_followers\t2\nzk_synced_non_voting_followers\t0\n", mntr(), 1, true)
  end)

  it("counts a follower that waits to be added as non-voting", function()
    local servers = Processes.new("reconfigEnabled=true")
    finally(function() servers:close() end)
    servers:start(1, { 1, 2 })
    servers:start(2, { 1, 2 })
    local leader = servers:leader({ 1, 2 })
    servers:start(3, { 1, 2, 3 })
    servers.running[leader]:says("server 3 is up to date", "stderr")
    assert.matches("zk_synced_followers\t2\nzk_synced_non_voting_followers\t1\n",
      apache.four_letter({ port = servers.ports[leader] }, "mntr"), 1, true)
  end)
end)
