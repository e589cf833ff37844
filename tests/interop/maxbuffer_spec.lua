--- jute.maxbuffer in the zoo.cfg of a mixed ensemble: zklua applies it, and Apache ZooKeeper does not.
local apache = require "support.apache"
local patience = require "support.patience"
local program = require "support.program"

describe("jute.maxbuffer in zoo.cfg #once", function()
  it("is a warning of the zklua member, and doctor names the Apache member", function()
    local ensemble = apache.ensemble(2, { ours = { [2] = true }, config = { ["jute.maxbuffer"] = 4194304 } })
    finally(function() ensemble:stop() end)
    local theirs, ours = ensemble.servers[1], ensemble.servers[2]
    assert.equal("4194304", ours:logs("Start any Apache member with %-Djute%.maxbuffer=(%d+)"))
    assert.matches("zk_jute_maxbuffer\t4194304\n", ours:four_letter("mntr"), 1, true)
    patience.despite_pauses(function()
      local said = program.run({ program.zklua(), "doctor", "--json", "-q", ensemble.connect_string }).stdout
      assert.matches(theirs.connect_string, said:match('[^\n]*"maxbuffer"[^\n]*'), 1, true)
      assert.matches("jute.maxbuffer is 1048575, but 4194304 on " .. ours.connect_string, said, 1, true)
      assert.matches("but Apache ZooKeeper ignores that and runs with 1048575", said, 1, true)
      assert.matches("which zklua applies and Apache ZooKeeper ignores", said, 1, true)
    end)
  end)
end)
