-- Takes and acknowledgements that are cancelled, cut off or disturbed halfway.
local company = require("support.company")

describe("an interrupted queue consumer", function()
  local us, zk = company.for_each(before_each, after_each)
  local CLAIM = "/q-claims/qn-0000000001"

  local function numbers(count)
    local list = {}
    for i = 1, count do
      list[i] = tostring(i)
    end
    return list
  end

  -- A proxied client that has taken from the queue before, so that its next transaction is a claim.
  local function warm(items, options, client_options)
    local c, proxy = us:proxied(client_options)
    local queue = c:queue("/q", options)
    assert(queue:put("warm"))
    assert(assert(queue:take(25)):done())
    assert(queue:put_all(items))
    return queue, proxy, c
  end

  -- Runs fn() in a task until the proxy's rule has been applied.
  local function until_hit(proxy, fn)
    local task = zk.spawn(fn)
    us:eventually(function() return proxy.hits == 1 end)
    return task
  end

  -- A consumer that has lost a race, and so draws tickets. Its reading of the long queue lasts for seconds.
  local function contended()
    local c, proxy = us:proxied()
    local ours, theirs = c:queue("/q", { id = "ours" }), us:client():queue("/q")
    for _ = 1, 4 do
      assert(theirs:put_all(numbers(5000)))
    end
    for _, queue in ipairs({ ours, theirs, theirs, theirs, ours, theirs }) do
      assert(assert(queue:take(25)):done())
    end
    return ours, proxy
  end

  it("waits for the connection, although it pipelines its requests #heavy", function()
    local queue, proxy = contended()
    local consumer = queue._consumer
    proxy:refuse()
    proxy:cut()
    us:eventually(function() return consumer.client:state() ~= "connected" end)
    local task = zk.spawn(function() return assert(queue:take()).data end)
    assert(zk.sleep(0.1))
    proxy:refuse(false)
    assert.same({ true, "7" }, { task:wait(25) })
  end)

  it("goes on after another program has written its worker node #heavy", function()
    local queue = contended()
    for _, name in ipairs(us:children("/q-claims")) do
      assert(us.observer:set("/q-claims/" .. name, "written"))
    end
    assert.equal("7", assert(queue:take(25)).data)
  end)

  for count = 1, 2 do
    it(("leaves the first of %d items to the next take when it is cancelled"):format(count), function()
      local queue, proxy = warm(numbers(count))
      proxy:hold_reply("multi")
      local task = until_hit(proxy, function() return queue:take(25) end)
      task:cancel()
      assert.equal("CANCELLED", select(3, task:wait(25)))
      task = zk.spawn(function() return assert(queue:take(0)).data end)
      assert(zk.pause())
      proxy:resume()
      assert.same({ true, "1" }, { task:wait(25) })
    end)
  end

  it("does not adopt a claim of its own earlier take after a lost request", function()
    local queue, proxy = warm({ "a", "b" })
    local first = assert(queue:take(25))
    local view = queue._consumer.supply.view
    view.claimed, view.probed_at, view.expires = {}, math.huge, math.huge -- as a stale view would have it
    proxy:lose_request("multi")
    assert.same({ "a", "b" }, { first.data, assert(queue:take(25)).data })
  end)

  it("does not hand out an item whose claim became another's before it was read", function()
    local queue, proxy = warm({ "a", "b" })
    local view = queue._consumer.supply.view
    assert(view:list({}))
    view.expires, view.next_probe = math.huge, math.huge -- so that the claim's read is the next one
    proxy:hold_request("multi_read")
    local task = until_hit(proxy, function() return assert(queue:take(25)).data end)
    us:eventually(function() return us.observer:delete(CLAIM) end)
    assert.equal("a", assert(us:client():queue("/q"):take(25)).data)
    proxy:resume()
    assert.same({ true, "b" }, { task:wait(25) })
  end)

  for _, deleted in ipairs({ CLAIM, "/q-claims" }) do
    it("does not return an item that another consumer took after an operator deleted " .. deleted, function()
      local queue, proxy = warm({ "a" }, { lease = false })
      proxy:lose_request("multi", 2)
      proxy:refuse()
      local task = until_hit(proxy, function() return (select(3, queue:take(0))) end)
      assert(us.observer:delete(deleted, { recursive = true }))
      assert.equal("a", assert(us:client():queue("/q", { lease = false }):take(25)).data)
      proxy:refuse(false)
      assert.same({ true, "EMPTY" }, { task:wait(25) })
    end)
  end

  it("deletes its claim only once after an operator has deleted its worker node", function()
    local queue, proxy = warm({ "a" }, { lease = false })
    proxy:hold_request("multi", 2)
    local task = until_hit(proxy, function() return assert(queue:take(25)).data end)
    assert(us.observer:delete("/q-claims/" .. us:children("/q-claims")[1]))
    local deletes, client = 0, queue._client
    local get = client.get
    function client.get(c, path, options) -- each delete of a claim begins with a fresh read
      deletes = deletes + (path == CLAIM and options.fresh and 1 or 0)
      return get(c, path, options)
    end
    proxy:resume()
    assert.same({ true, "a" }, { task:wait(25) })
    assert.equal(1, deletes)
  end)

  it("does not report a dead letter that it has not written", function()
    local queue, proxy = warm({ "a" })
    local item = assert(queue:take(25))
    proxy:lose_request("multi")
    proxy:refuse()
    local task = until_hit(proxy, function() return (select(3, item:fail("no paper"))) end)
    assert(us.observer:delete(CLAIM))
    assert(assert(us:client():queue("/q"):take(25)):done())
    proxy:refuse(false)
    assert.same({ true, "LOST" }, { task:wait(25) })
  end)

  it("reports an item that may be lost within the client's timeout, while no server answers #heavy", function()
    local queue, proxy = warm({ "a" }, { lease = false }, { timeout = 3, session_timeout = 2 })
    proxy:lose_request("multi", 2)
    proxy:refuse()
    local task = until_hit(proxy, function() return (select(3, queue:take(25))) end)
    assert.same({ true, "SESSIONEXPIRED" }, { task:wait(60) })
  end)

  it("ends a lease whose cancelled acknowledgement was applied", function()
    local queue, proxy = warm({ "a" })
    local item = assert(queue:take(25))
    proxy:hold_reply("multi")
    local task = until_hit(proxy, function() return item:done() end)
    task:cancel()
    assert.equal("CANCELLED", select(3, task:wait(25)))
    proxy:resume()
    us:eventually(function() return not item:valid() end)
    assert.same({ true, "LOST" }, { item:done(), (select(3, item:done())) })
    us:has_children("/q-claims", 0)
  end)

  it("notices the loss of a lease whose cancelled acknowledgement was not applied", function()
    local queue, proxy = warm({ "a" })
    local item = assert(queue:take(25))
    proxy:hold_request("multi")
    local task = until_hit(proxy, function() return item:done() end)
    task:cancel()
    assert.equal("CANCELLED", select(3, task:wait(25)))
    assert(us.observer:delete(CLAIM))
    proxy:resume()
    assert.is_true(item.lost:wait(25))
  end)
end)

describe("a queue in a host that ends its requests", function()
  local new_world = require("support.world")

  it("releases the item of a request that ends at any time #heavy", function()
    for step = 0, 40 do
      local world, _, start = new_world()
      local process = start("main", function(zk)
        local c = assert(zk.connect())
        assert(c:queue("/q"):put("a"))
        local scheduler = c.runtime.scheduler
        local request = scheduler.request(function()
          assert(c:queue("/q"):take())
          zk.sleep(100)
        end)
        zk.sleep(step * 0.0005)
        scheduler.abort(request)
        zk.sleep(3)
        assert.same({ {}, {} }, { assert(c:ephemerals()), c.connection.queue_consumers or {} })
        assert.equal("a", assert(c:queue("/q"):take(0)).data)
      end)
      world:run(50)
      assert.equal(0, process.status, process.failure)
    end
  end)
end)
