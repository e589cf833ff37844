-- The cost of an item in a fleet of workers, and what stopped workers do to it. In virtual time.
local new_world = require("support.world")

describe("a fleet of queue workers", function()
  local world, server, start, workers, clients, handled, put_at, listed, events, is_before_3_9

  before_each(function()
    world, server, start = new_world()
    workers, clients, handled, put_at, listed, events, is_before_3_9 = {}, {}, {}, {}, 0, 0, false
  end)

  local function run(seconds)
    world:run(world.time + seconds)
    for _, process in ipairs(workers) do
      assert.same({}, process.errors)
      assert.is_nil(process.failure)
    end
  end

  local function connect(zk)
    local c = assert(zk.connect())
    local listings, watches, fire = c.listings, c.connection.watches, c.connection.watches.fire
    function watches.fire(_, session, type, path, kinds, zxid) -- an event's zxid is all that shows ZooKeeper 3.9
      events = events + 1
      return fire(watches, session, type, path, kinds, not is_before_3_9 and zxid or nil)
    end
    function c.listings(...)
      local results, message, code = listings(...)
      for _, result in ipairs(results or {}) do
        listed = listed + (result.listing and result.listing:count() or 0)
      end
      return results, message, code
    end
    clients[#clients + 1] = c
    return c
  end

  local function add_workers(count, job, gap)
    for _ = 1, count do
      local number = #workers + 1
      workers[number] = start("worker " .. number, function(zk)
        assert(connect(zk):queue("/q"):each(function(item)
          handled[#handled + 1] = { data = item.data, by = number, delay = world.time - (put_at[item.data] or 0) }
          zk.sleep(job or 0)
        end))
      end, 30)
      run(gap or 0.02)
    end
  end

  -- Puts `count` items, one every `gap` seconds.
  local function produce(count, gap, options_of)
    local first = #clients * 10000
    start("producer " .. first, function(zk)
      local queue = connect(zk):queue("/q")
      for i = first + 1, first + count do
        put_at[tostring(i)] = world.time
        assert(queue:put(tostring(i), options_of and options_of(i)))
        zk.sleep(gap)
      end
      zk.sleep(1e6)
    end, 30)
  end

  local function fill(hundreds, options)
    start("filler", function(zk)
      local queue, list = assert(zk.connect()):queue("/q"), {}
      for i = 1, 100 do
        list[i] = "filled"
      end
      for _ = 1, hundreds do
        assert(queue:put_all(list, options))
      end
    end, 30)
    run(0.5)
  end

  local function totals()
    local requests = 0
    for _, c in ipairs(clients) do
      for name, operation in pairs(c:metrics().operations) do
        requests = requests + (name == "ping" and 0 or operation.count)
      end
    end
    return requests, listed
  end

  -- Runs for a while; the requests and listed names for each item, and the number of items.
  local function measure(seconds)
    local items, requests, names = #handled, totals()
    run(seconds)
    local requests_after, names_after = totals()
    items = #handled - items
    return (requests_after - requests) / math.max(1, items), (names_after - names) / math.max(1, items), items
  end

  local function longest_delay(from)
    local longest = 0
    for i = from or 1, #handled do
      longest = math.max(longest, handled[i].delay)
    end
    return longest
  end

  local function at_least(limit, value)
    assert.is_true(value >= limit, ("%g is below %g"):format(value, limit))
  end

  local function at_most(limit, value)
    assert.is_true(value <= limit, ("%g is above %g"):format(value, limit))
  end

  it("probes a long queue with at most 1,000 reads, however far a worker falls behind #heavy", function()
    local largest, taken = 0, 0
    fill(300)
    workers[1] = start("slow", function(zk)
      local c, first = connect(zk), 0
      local queue, listings = c:queue("/q"), c.listings
      function c.listings(self, list, options, stats_of)
        largest = math.max(largest, #list + #(stats_of or {}))
        return listings(self, list, options, stats_of)
      end
      local names = assert(c:children("/q"))
      for _ = 1, 5 do
        assert(assert(queue:take()):done())
        local others, added = c:transaction(), {}
        for i = 1, 1200 do
          others:delete("/q/" .. names[first + 1 + i])
          added[i] = i <= 600 and "added" or nil
        end
        assert(others:commit() and queue:put_all(added))
        first, taken = first + 1201, taken + 1
        zk.sleep(0.06)
      end
    end, 30)
    run(2)
    assert.equal(5, taken)
    at_least(500, largest)
    at_most(1000, largest)
  end)

  for _, count in ipairs({ 1, 10, 100 }) do
    local title = ("needs at most 15 requests for an item with %d idle workers, and none without items"):format(count)
    it(title .. (count == 1 and "" or " #heavy"), function()
      add_workers(count, 0, 0)
      run(8)
      produce(160, 0.046)
      local requests, names, items = measure(8.2)
      assert.equal(160, items)
      at_most(15, requests)
      at_most(500, names)
      at_most(0.1, longest_delay())
      run(8)
      assert.equal(0, (measure(60)))
      produce(10, 3)
      at_most(15, (measure(30)))
    end)

    it(("needs at most 10 requests for an item with %d busy workers #heavy"):format(count), function()
      fill(40)
      add_workers(count, 0.1)
      produce(1000, 0.2 / count)
      local requests, names, items = measure(1)
      at_most(1600, names)
      at_most(10, requests)
      at_least(8 * count, items)
    end)
  end

  it("stops sending each event to all idle workers when the queue gets busy #heavy", function()
    add_workers(20)
    produce(1, 0)
    run(4)
    produce(200, 0.02)
    run(3)
    events = 0
    local items = select(3, measure(1))
    at_most(40, events / items) -- about 80 if all of them watch
  end)

  describe("with one-shot watches #heavy", function()
    local function expect_few_listings()
      produce(5, 1)
      run(1.5)
      local requests, _, items = measure(3)
      assert.equal(3, items)
      at_most(45, requests) -- about 140 if each event makes every worker list the queue
      at_most(0.1, longest_delay())
    end

    it("lets few idle workers follow each item before ZooKeeper 3.9, and none poll without items", function()
      is_before_3_9 = true
      add_workers(12, 0, 0)
      run(4)
      expect_few_listings()
      run(4)
      assert.equal(0, (measure(60)))
    end)

    it("lets few idle workers follow each item if persistent watches have omitted a child", function()
      add_workers(12, 0, 0)
      run(1)
      produce(1, 0) -- after its events, the workers have persistent watches
      run(4)
      start("other", function(zk)
        assert(assert(zk.connect()):create("/q-claims/private", "", { acl = zk.acl.world("w") }))
      end, 30)
      run(4)
      expect_few_listings()
    end)

    it("delays no item by 2 s when the workers that watch are stopped", function()
      is_before_3_9 = true
      add_workers(4)
      produce(6, 1)
      run(2.5)
      for i = 1, 2 do
        workers[(handled[#handled].by + i - 1) % 4 + 1]:pause(20)
      end
      run(4)
      assert.equal(6, #handled)
      at_most(2, longest_delay())
    end)
  end)

  it("does not list the delayed items for each new one #heavy", function()
    fill(30, { delay = 86400 })
    add_workers(10)
    produce(120, 0.05, function(i) return { priority = i % 200, delay = i % 3 / 2 } end)
    run(1)
    local _, names = measure(8)
    assert.equal(120, #handled)
    at_most(10, names)
    at_most(1.1, longest_delay())
  end)

  for _, version in ipairs({ "3.8", "3.9" }) do
    it("does not parse the items that are due within the hour for each job, on ZooKeeper " .. version, function()
      is_before_3_9 = version == "3.8"
      fill(2, { delay = 1800 })
      add_workers(4)
      local parsed = 0
      for _, worker in ipairs(workers) do
        local items = worker.globals.require("zklua.recipes.queue.items")
        local read = items.read
        function items.read(...)
          parsed = parsed + 1
          return read(...)
        end
      end
      produce(20, 0.02)
      run(1)
      assert.equal(20, #handled)
      at_most(20, parsed / #handled)
    end)
  end

  it("parses no other delayed item before it starts one", function()
    for i = 1, 6 do
      fill(2, { delay = 1800 - i })
    end
    produce(1, 0, function() return { delay = 10 } end)
    add_workers(1, 0.1, 1)
    local items = workers[1].globals.require("zklua.recipes.queue.items")
    local read, parsed = items.read, 0
    function items.read(...)
      parsed = parsed + 1
      return read(...)
    end
    run(10)
    assert.equal(1, #handled)
    at_most(20, parsed)
  end)

  for _, batch in ipairs({ 100, 600 }) do
    it(("starts 600 delayed items in time, of which %d share a due time"):format(batch), function()
      start("producer", function(zk)
        local queue, list = assert(zk.connect()):queue("/q"), {}
        for delay = 20, 12000 / batch, 20 do
          for i = 1, batch do
            list[i] = tostring(delay)
          end
          put_at[list[1]] = world.time + delay
          assert(queue:put_all(list, { delay = delay }))
        end
      end, 30)
      run(0.5)
      add_workers(1)
      run(130)
      assert.equal(600, #handled)
      for i = 1, 600, batch do
        assert.is_near(0.025, handled[i].delay, 0.026)
      end
    end)
  end

  it("starts the items of the next hour on time without another listing, and skips a removed one", function()
    start("producer", function(zk)
      local queue = assert(zk.connect()):queue("/q")
      for _, delay in ipairs({ 1, 4, 7, 30, 200, 3700 }) do
        put_at[tostring(delay)] = world.time + delay
        assert(queue:put(tostring(delay), { delay = delay }))
      end
      local removed = assert(queue:put("removed", { delay = 20 }))
      zk.sleep(2)
      assert(queue:remove(removed))
    end, 30)
    run(0.5)
    add_workers(2)
    produce(1, 0) -- after its events, the workers have persistent watches
    run(1)
    assert.equal(0, (select(2, measure(3600))))
    run(100)
    assert.equal(7, #handled)
    at_most(0.05, longest_delay())
  end)

  it("does not list the queue for a removed item that both the listing and an event have shown", function()
    produce(1, 0, function() return { delay = 10 } end)
    add_workers(1)
    local Feed, path = workers[1].globals.require("zklua.recipes.queue.view.feed"), nil
    local listen = Feed.listen
    function Feed.listen(feed, parent, limit)
      listen(feed, parent, limit)
      path = path or parent == "items" and assert(feed.place.client:queue("/q"):put("removed", { delay = 20 }))
    end
    produce(1, 0) -- after its events, the worker has persistent watches
    run(2)
    start("operator", function(zk) assert(assert(zk.connect()):queue("/q"):remove(path)) end, 30)
    run(12)
    assert.equal(0, (select(2, measure(20))))
    assert.equal(2, #handled)
  end)

  it("does not wake at the due times of removed items", function()
    start("producer", function(zk)
      local queue, paths = assert(zk.connect()):queue("/q"), {}
      for i = 1, 15 do
        paths[i] = assert(queue:put("removed", { delay = 10 + i }))
      end
      zk.sleep(3)
      for i = #paths, 1, -1 do
        assert(queue:remove(paths[i]))
        zk.sleep(0.1)
      end
    end, 30)
    run(0.5)
    add_workers(1)
    produce(1, 0) -- after its events, the worker has persistent watches
    run(8)
    local View = workers[1].globals.require("zklua.recipes.queue.view")
    local follow, wakes = View.follow, 0
    function View.follow(...)
      wakes = wakes + 1
      return follow(...)
    end
    run(20)
    assert.same({ 1, 0 }, { #handled, wakes })
  end)

  describe("with a long backlog #heavy", function()
    local function operate(fn)
      local operator = start("operator " .. world.time, function(zk)
        local c = assert(zk.connect())
        fn(c:queue("/q"), c, zk)
      end, 30)
      run(0.6) -- a listing of 4,000 items may be used for 0.4 s
      assert.equal(0, operator.status, operator.failure)
    end

    local function times_handled(data)
      local count = 0
      for _, one in ipairs(handled) do
        count = count + (one.data == data and 1 or 0)
      end
      return count
    end

    before_each(function()
      fill(40)
      add_workers(20, 0.1)
      run(1)
    end)

    it("rarely lists it, also beyond the names that it has kept and while items are put", function()
      produce(1000, 0.02)
      local requests, names, items = measure(4)
      at_least(700, items)
      at_most(7, requests)
      at_most(400, names) -- over 1,000 with a listing each time that it expires
    end)

    for name, options in pairs({ urgent = { priority = 1 }, ["urgent, delayed"] = { priority = 1, delay = 0.1 } }) do
      it(("notices an %s item, also if another is removed with it"):format(name), function()
        produce(1000, 0.02)
        operate(function(queue)
          assert(queue:remove("qn-0000003000") and queue:put("urgent", options))
        end)
        run(options.delay and 0.5 or 0)
        assert.equal(1, times_handled("urgent"))
      end)
    end

    it("notices that an urgent item is due", function()
      operate(function(queue) assert(queue:put("due", { priority = 1, delay = 3 })) end)
      run(3)
      assert.equal(1, times_handled("due"))
    end)

    for _, removes in ipairs({ false, true }) do
      it("notices a requeued item" .. (removes and ", if another is deleted with it" or " at once"), function()
        local operator = start("holder", function(zk)
          local c = assert(zk.connect())
          local item = assert(c:queue("/q"):take())
          assert(c:set(item.path, "requeued") and zk.sleep(1))
          local transaction = c:transaction():delete(item.path:gsub("/q", "/q-claims", 1) .. "")
          assert((removes and transaction:delete("/q/qn-0000003999") or transaction):commit())
          put_at.requeued = world.time
        end, 30)
        run(1.6)
        assert.same({ 0, 1 }, { operator.status, times_handled("requeued") })
        for _, one in ipairs(handled) do
          at_most(removes and 0.8 or 0.05, one.data == "requeued" and one.delay or 0)
        end
      end)
    end

    it("skips no item after later ones were removed", function()
      operate(function(queue)
        for number = 3000, 3009 do
          assert(queue:remove(("qn-%010d"):format(number)))
        end
      end)
      local names = require("sim.history").of(server).changes
      local next_number = 0
      for _, change in ipairs(names) do
        local number = change.type == "created" and tonumber(change.path:match("^/q%-claims/qn%-(%d+)") or "")
        next_number = next_number + (number and number < 3000 and 1 or 0)
        at_most(next_number + 20, number and number < 3000 and number or 0)
      end
      at_least(100, next_number)
    end)
  end)

  it("lists a backlog by the clock if the other workers are in long jobs #heavy", function()
    fill(20)
    add_workers(20, 1000)
    add_workers(1, 0.02)
    run(1)
    local _, names, items = measure(2)
    at_least(8 * 1800, names * items) -- every 0.2 s
  end)

  it("does not list the delayed items for each job of workers that are never idle #heavy", function()
    fill(100, { delay = 86400 })
    produce(1000, 0.04)
    add_workers(7, 0.3)
    run(2)
    local _, names, items = measure(8)
    at_least(170, items)
    at_most(1000, names)
  end)

  it("gives every idle worker its turn", function()
    add_workers(12)
    produce(60, 0.05)
    run(5)
    local counts = {}
    for _, one in ipairs(handled) do
      counts[one.by] = (counts[one.by] or 0) + 1
    end
    for number = 1, 12 do
      at_least(2, counts[number] or 0)
    end
  end)

  it("names an idle worker in its ticket", function()
    start("worker", function(zk)
      assert(zk.connect({ id = "client" })):queue("/q", { id = "mailer" }):each(error)
    end, 30)
    run(1)
    start("operator", function(zk)
      local c = assert(zk.connect())
      put_at.id = c:get("/q-claims/" .. assert(c:children("/q-claims"))[1])
    end, 30)
    run(1)
    assert.equal("mailer", put_at.id)
  end)

  it("starts a burst on all idle workers #heavy", function()
    add_workers(30, 60)
    run(8)
    fill(1)
    assert.equal(30, #handled)
  end)

  for name, gap in pairs({ watch = 2, poll = 0.05 }) do
    for _, stopped in ipairs({ 1, 10, 19 }) do
      it(("delays no item by 2 s when %d of 20 workers that %s are stopped #heavy"):format(stopped, name), function()
        add_workers(20)
        run(8)
        produce(math.ceil(2 / gap), gap)
        run(2.4)
        local before = #handled
        for i = 0, stopped - 1 do -- from the front of the line
          workers[(handled[before].by + i - 1) % 20 + 1]:pause(20)
        end
        produce(40, 0.1)
        run(6)
        assert.equal(before + 40, #handled)
        at_most(2, longest_delay())
        at_most(0.05, longest_delay(before + 36))
      end)
    end
  end

  it("delays no item by 2 s when the last of 100 workers is the only one that runs #heavy", function()
    add_workers(100)
    run(8)
    for i = 1, 99 do
      workers[i]:pause(20)
    end
    produce(1, 0)
    run(4)
    assert.equal(1, #handled)
    at_most(2, longest_delay())
  end)

  it("keeps the order for a worker that replaces a killed one", function()
    add_workers(1)
    run(1)
    workers[1]:kill()
    add_workers(1)
    produce(20, 0)
    run(1)
    assert.equal(20, #handled)
    for i = 2, 20 do
      assert.equal(handled[i - 1].data + 1, tonumber(handled[i].data))
    end
  end)

  it("takes the items of a worker that has stopped between its ticket and its claim #heavy", function()
    fill(20)
    start("stopped", function(zk)
      local c = assert(zk.connect())
      assert(c:create("/q-claims/~take-3-abcd-", "", { ephemeral = true, sequential = true, parents = true }))
      zk.sleep(0.2)
      local first = assert(c:children("/q"))[1]
      zk.sleep(1)
      put_at.left = { (c:exists("/q/" .. first)), #assert(c:ephemerals()) }
    end, 30)
    add_workers(3, 0.02)
    run(2)
    assert.same({ false, 0 }, put_at.left)
  end)

  it("deletes such a ticket also if each worker looks only once for a long job #heavy", function()
    fill(1)
    start("stopped", function(zk)
      local c = assert(zk.connect())
      assert(c:create("/q-claims/~take-3-abcd-", "", { ephemeral = true, sequential = true, parents = true }))
      zk.sleep(15)
      put_at.left = #assert(c:ephemerals())
    end, 30)
    add_workers(4, 10, 0)
    run(16)
    assert.equal(0, put_at.left)
  end)

  describe("that follows the queue by watches #heavy", function()
    before_each(function()
      add_workers(1)
      produce(3, 0.2, function(i) return { delay = i % 2 / 10 } end)
      run(20)
    end)

    it("takes an item that was put while it was disconnected", function()
      workers[1]:pause(3)
      server:crash()
      server:start()
      produce(1, 0)
      run(6)
      assert.equal(4, #handled)
    end)

    it("takes an item that is due in two hours", function()
      produce(1, 0, function() return { delay = 7200 } end)
      run(7201)
      assert.near(7200.1, handled[4].delay, 0.1)
    end)

    for _, case in ipairs({ { jump = 300, after = 0, delay = 60 }, { jump = -300, after = 30, delay = 360 } }) do
      it(("follows the server's clock when that jumps by %d s"):format(case.jump), function()
        local core, at = server.scheduler.core, world.time + case.after
        local set_time = core.set_time
        function core.set_time(time, wall)
          return set_time(time, wall + (world.time >= at and case.jump or 0))
        end
        finally(function() core.set_time = set_time end)
        produce(1, 0, function() return { delay = 60 } end)
        run(400)
        assert.near(case.delay + 0.1, handled[4].delay, 0.1)
      end)
    end

    it("keeps no watch during a long job in a busy queue", function()
      workers[1]:kill()
      add_workers(1, 1000)
      run(1)
      produce(100, 0.05)
      run(6)
      assert.equal(1, clients[#clients - 1]:present_session().core:info().watches) -- that of its claim
    end)
  end)

  it("draws tickets again after the server has refused them for a while #heavy", function()
    local operator = start("operator", function(zk)
      local c = assert(zk.connect())
      assert(c:create("/q-claims", "", { acl = zk.acl.world("rwa") }))
      assert(zk.sleep(5) and c:set_acl("/q-claims", "open"))
    end, 30)
    run(1)
    add_workers(30)
    run(60)
    produce(400, 0.05)
    run(5)
    at_most(15, (measure(10)))
    assert.equal(0, operator.status)
  end)

  it("works with tickets that the other workers may not read #heavy", function()
    start("other", function(zk)
      local c = assert(zk.connect())
      assert(c:ensure("/q-claims"))
      for i = 1, 100 do -- they change fast, so the worker wants to watch only its predecessor
        assert(c:create(("/q-claims/~idle-0-%x-worker"):format(i), "", { ephemeral = true, acl = zk.acl.world("w") }))
        zk.sleep(0.01)
      end
      zk.sleep(100)
    end, 30)
    add_workers(1)
    run(1)
    produce(1, 0)
    run(2)
    assert.equal(1, #handled)
  end)

  it("reports an item that it may not read, although no recursive watch names it", function()
    produce(3, 0.5)
    start("consumer", function(zk)
      local queue, item, _ = assert(zk.connect()):queue("/q"), nil, nil
      repeat
        item, _, put_at.code = queue:take()
      until not (item and item:done())
    end, 30)
    run(3)
    start("other", function(zk)
      assert(assert(zk.connect()):create("/q/qn-", "", { sequential = true, acl = zk.acl.world("w") }))
    end, 30)
    run(1)
    assert.equal("NOAUTH", put_at.code)
  end)

  it("lets an operator delete the claims of idle workers, and continues #heavy", function()
    add_workers(10)
    local operator = start("operator", function(zk)
      local c = assert(zk.connect())
      for _, name in ipairs(assert(c:children("/q-claims"))) do
        assert(c:delete("/q-claims/" .. name))
      end
      assert(c:delete("/q-claims"))
      zk.sleep(4)
      assert.equal(10, #assert(c:children("/q-claims")))
    end, 30)
    run(5)
    produce(20, 0.05)
    run(2)
    assert.same({ 0, 20 }, { operator.status, #handled })
    at_most(0.1, longest_delay())
  end)

  it("notices the release of a claim that it may not read", function()
    add_workers(1)
    produce(2, 0.1)
    run(1)
    start("other", function(zk)
      local c = assert(zk.connect())
      assert(c:transaction():create("/q/qn-0000000100", "released")
        :create("/q-claims/qn-0000000100", "", { ephemeral = true, acl = zk.acl.world("w") }):commit())
      zk.sleep(5)
      c:close()
    end, 30)
    run(6)
    assert.equal("released", handled[#handled].data)
  end)
end)
