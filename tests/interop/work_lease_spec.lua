-- The thread of max_block renews the work lease on an Apache ZooKeeper ensemble.
local apache = require("support.apache")
local holder = require("support.holder")
local zk = require("zklua")

describe("a blocked holder with max_block #once #slow", function()
  it("keeps its lock and its bound child by committed writes, which need no permission outside its chroot", function()
    local ensemble = apache.ensemble(3, { config = { ["audit.enable"] = "true" },
      properties = { ["org.slf4j.simpleLogger.log.org.apache.zookeeper.audit"] = "info" } })
    finally(function() ensemble:stop() end)
    local admin = assert(zk.connect(ensemble.connect_string))
    assert(admin:create("/app"))
    assert(admin:set_acl("/zookeeper", zk.acl.world("a")))
    assert(admin:set_acl("/", zk.acl.world("a")))
    admin:close()
    local started = holder.start(ensemble.connect_string .. "/app", [[
      assert(c:lock(path .. "/work"):with(function(work)
        zk.group(function(group)
          local child = group:spawn(zk.run, { "sleep", "13" })
          local first = assert(work:set(path, "")).mzxid
          os.execute("sleep 12")
          local is_valid = work:valid()
          local writes = assert(work:set(path, "")).mzxid - first
          assert(writes > 4, "too few proofs: " .. writes)
          assert(child:wait())
          print(is_valid)
        end)
      end))]], { options = "session_timeout = 10" })
    assert.equal("true\n", holder.output(started))
    local logs = {}
    for i, server in ipairs(ensemble.servers) do
      logs[i] = server:log()
    end
    assert.matches("operation=setAcl", table.concat(logs))
    assert.is_nil(table.concat(logs):match("operation=multiOperation%s+result=failure"))
  end)
end)
