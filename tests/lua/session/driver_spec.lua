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

  it("skips refusing servers at once for a new client, and with jitter after an expiry", function()
    local world, server, start = new_world()
    local longest = { first = 0, renewed = 0 }
    local process = start("client", function(zk)
      for _ = 1, 10 do
        local began, session = zk.now(), "first"
        local c = assert(zk.connect("10.0.0.1:1,10.0.0.1:2,10.0.0.1:3,10.0.0.1", { wait = false }))
        for _ = 1, 2 do
          repeat zk.sleep(0.001) until c:state() == "connected"
          assert(c:server() == "10.0.0.1:2181")
          longest[session] = math.max(longest[session], zk.now() - began)
          server:expire(c:session().id)
          repeat zk.sleep(0.001) until c:state() == "connecting"
          assert(c:server() == nil)
          began, session = zk.now(), "renewed"
        end
        c:close()
      end
    end)
    world:run(1000)
    assert.equal(0, process.status, process.failure)
    assert.is_true(longest.first < 0.03, longest.first)
    assert.is_true(longest.renewed > 0.1, longest.renewed)
  end)
end)
