-- How a session moves its bytes.
local new_world = require("support.world")

describe("the driver of a session", function()
  it("does not wait for more answers where these are large", function()
    local world, _, start = new_world()
    local seconds
    local process = start("reader", function(zk)
      local c = assert(zk.connect())
      assert(c:create("/large", ("x"):rep(20000)))
      local began = zk.now()
      zk.group(function(group)
        for _ = 1, 1000 do
          group:spawn(function()
            assert(c:get("/large"))
          end)
        end
      end)
      seconds = zk.now() - began
    end)
    world:run(100)
    assert.equal(0, process.status, process.failure)
    assert.is_true(seconds < 0.2, seconds)
  end)
end)
