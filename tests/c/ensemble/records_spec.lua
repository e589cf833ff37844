--- The transactions of a zklua leader, as each version of Apache ZooKeeper applies and answers them.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local java = require("support.java")
local zk = require("zklua")

describe("Apache 3.8.0 #once", function() capabilities.need(pending, "apache_3_8") end)

for _, build in ipairs(java.BUILDS) do
  describe(("an Apache %s follower of a zklua leader #once"):format(build.name), function()
    local ensemble, follower, knows_create2

    setup(function()
      knows_create2 = java.at_least("3.8.2", build)
      ensemble = apache.ensemble(2, { build = build, ours = { [2] = true }, config = {
        ["closeSessionTxn.enabled"] = false, ["create2InMulti.enabled"] = knows_create2 or nil,
      } })
      follower = ensemble.servers[1]
      assert.are.equal("follower", follower:mode())
    end)

    teardown(function()
      ensemble:stop()
    end)

    it("applies a create2 in a multi, and returns its stat with create2InMulti.enabled", function()
      local c = assert(zk.connect(follower.connect_string))
      local session, creates = c:present_session(), { { "create", "/a", "1" }, { "create", "/a/b", "2" } }
      local xid = session.core:multi(creates, zk.now() + 60, false, false, true) -- `commit` would send plain creates
      local code, results = session:await(zk.runtime:waiter("multi"), xid)
      assert.is_nil(code)
      assert.are.equal("2", (c:get("/a/b")))
      assert.are.same(knows_create2 and c:exists("/a/b") or nil, results[2].stat)
      c:close()
    end)

    it("keeps the leader's digest when a session ends, with closeSessionTxn.enabled=false", function()
      local c = assert(zk.connect(follower.connect_string))
      assert(c:create("/e", "", { ephemeral = true })) -- a count of two would be read as the digest's version
      assert(c:create("/f", "", { ephemeral = true }))
      c:close()
      for _, server in ipairs(ensemble.servers) do
        c = assert(zk.connect(server.connect_string))
        assert(c:sync("/"))
        assert.is_falsy(c:exists("/e") or c:exists("/f"))
        c:close()
      end
      assert.are.equal("0", follower:metrics().digest_mismatches_count)
    end)
  end)
end
