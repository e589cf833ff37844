-- The thread of max_block renews the work lease on an Apache ZooKeeper ensemble.
local apache = require("support.apache")
local holder = require("support.holder")

describe("a blocked holder with max_block #once #slow", function()
  it("keeps its lock and its bound child by committed writes", function()
    local ensemble = apache.ensemble(3)
    finally(function() ensemble:stop() end)
    local started = holder.start(ensemble.connect_string, [[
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
  end)
end)
