-- Races between two consumers that tickets make too rare for the queue's trials.
local new_world = require("support.world")

local TIMEOUT = 6 -- seconds, of the sessions

-- The first consumer loses its first request that contains `text`, and is paused while the second takes the only
-- item. Returns what each got: the item's data, or an error code.
local function race(lease, text, pause)
  local world, _, start = new_world()
  local results = {}
  local function consume(zk, name)
    local queue = assert(zk.connect({ timeout = 60 })):queue("/q", { lease = lease })
    assert(name ~= "first" or queue:put("job"))
    zk.sleep(1)
    local item, _, code = queue:take({ wait = 30 })
    results[name] = item and item.data or code
    zk.sleep(100)
    return item
  end
  local first = start("first", function(zk) consume(zk, "first") end, TIMEOUT)
  world:run(0.5)
  local link = world.network:links_of("first")[1]
  local write = link.from.write
  function link.from.write(stream, bytes)
    if bytes:find(text, 1, true) then
      link:lose("there")
      world:at(world.time + 0.01, function()
        first:pause(pause)
        link:cut()
        start("second", function(zk) consume(zk, "second") end, TIMEOUT)
      end)
    end
    return write(stream, bytes)
  end
  world:run(60)
  assert(not first.failure, first.failure)
  return results
end

describe("a queue consumer whose request is lost", function()
  it("does not adopt the claim of another", function()
    assert.same({ first = "EMPTY", second = "job" }, race(true, "/q-claims/qn-", 2))
  end)

  it("does not return an item that another has taken for good", function()
    local proof = "/zookeeper/zklua-" -- only the deletion is a repeatable write
    assert.same({ first = "SESSIONEXPIRED", second = "job" }, race(false, proof, 2 * TIMEOUT))
  end)
end)

describe("a release that stalls before its delete", function()
  it("leaves the claim on the same name in a new queue alone", function()
    local world, _, start = new_world()
    local results = {}
    start("first", function(zk)
      local queue = assert(zk.connect()):queue("/q")
      local item = assert(queue:put("old") and queue:take())
      local get = queue._client.get
      function queue._client.get(...)
        local data, stat, code = get(...)
        zk.sleep(3)
        return data, stat, code
      end
      results.release = item:release()
      zk.sleep(100)
    end, TIMEOUT)
    world:run(1)
    start("second", function(zk)
      local c = assert(zk.connect())
      assert(c:delete("/q", { recursive = true }))
      local item = assert(c:queue("/q"):put("new") and c:queue("/q"):take(1))
      zk.sleep(10)
      results.done = item:done()
    end, TIMEOUT)
    world:run(30)
    assert.same({ release = true, done = true }, results)
  end)
end)
