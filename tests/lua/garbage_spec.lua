-- What calls leave to the collector; bench/client/run --only path prints it beside the time they take.
local zk = require("zklua")

describe("the collector is left", function()
  local c

  before_each(function()
    c = assert(zk.connect("memory:"))
    assert(c:ensure("/node"))
  end)

  after_each(function()
    c:close()
  end)

  -- Bytes for each of many calls, while the collector stands still. The least of several rounds, because the
  -- traces that LuaJIT compiles in the first ones count as allocations too.
  local function bytes_of(call)
    local bytes = math.huge
    assert(zk.spawn(function()
      for _ = 1, 5 do
        collectgarbage()
        collectgarbage("stop")
        local before = collectgarbage("count")
        for _ = 1, 300 do
          call()
        end
        bytes = math.min(bytes, (collectgarbage("count") - before) * 1024 / 300)
        collectgarbage("restart")
      end
      return true
    end):wait())
    return bytes
  end

  it("little more than the stat by a get", function()
    local bytes = bytes_of(function()
      assert(c:get("/node"))
    end)
    assert.is_true(bytes < 750, bytes)
  end)

  it("no coroutine by a lock that is free", function()
    local lock = c:lock("/lock")
    local bytes = bytes_of(function()
      assert(lock:with(function() end))
    end)
    assert.is_true(bytes < 6500, bytes)
  end)
end)
