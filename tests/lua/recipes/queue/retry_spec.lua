-- Failing jobs: delayed retries, backoff, crashes and ids. In virtual time.
local new_world = require("support.world")

local world, server, start, logged

local function begin()
  world, server, start = new_world()
  logged = {}
end

local function program(main, options, session_timeout)
  local process = start("user", function(zk)
    local c = assert(zk.connect({ log = function(_, line) logged[#logged + 1] = line end }))
    main(c:queue("/q", options), zk, c)
  end, session_timeout)
  world:run(world.time + 1000)
  assert.equal(0, process.status, process.failure)
  assert.same({}, process.errors)
end

local function between(least, most, value)
  assert.is_true(least <= value and value <= most, ("%g is not within %g to %g"):format(value, least, most))
end

local function outage(seconds)
  world:at(world.time, server.crash, server)
  world:at(world.time + seconds, server.start, server)
end

local function requests(c)
  local count = 0
  for _, operation in pairs(c:metrics().operations) do
    count = count + operation.count
  end
  return count
end

describe("a delayed retry", function()
  before_each(begin)

  it("creates no child of the root to read the server's clock", function()
    program(function(queue, _, c)
      assert(queue:put("a"))
      local before = assert(c:exists("/")).pzxid
      assert(queue:put("b", { delay = 5 }))
      assert.equal(before, assert(c:exists("/")).pzxid)
    end)
  end)

  it("fails with LOST if the item is lost during the call", function()
    program(function(queue, _, c)
      local codes = {}
      assert(queue:put("a") and queue:each(function(item)
        if item.tries <= 2 then
          assert(c:delete("/q-claims/" .. item.path:match("[^/]*$")))
          codes[item.tries] = select(3, item:retry({ delay = item.tries == 1 and 5 or nil }))
        end
      end, { tries = 5, wait = 10, isolate = 0 }))
      assert.same({ "LOST", "LOST" }, codes)
    end)
  end)

  it("can be acknowledged after an operator has deleted its count", function()
    program(function(queue, _, c)
      assert(queue:put("a"))
      assert(queue:each(function() assert(c:delete("/q-tries", { recursive = true })) end, { tries = 2, wait = 0 }))
      assert.equal(0, queue:size())
    end)
  end)

  for stale, left in pairs({ [16] = 16, [17] = 0 }) do -- a sweep needs over 16 + 2 nodes, with the item's own two
    it(("leaves %d of %d counts of removed items"):format(left, stale), function()
      program(function(queue, _, c)
        for i = 1, stale do
          assert(c:create("/q-tries/removed-" .. i, "1 0x1", { parents = true }))
        end
        assert(queue:put("a"))
        assert(queue:each(function() return nil, "failed" end, { backoff = 100, wait = 1 }))
        assert.equal(left + 2, #assert(c:children("/q-tries")))
      end)
    end)
  end

  for name, options in pairs({ plain = {}, ["no lease"] = { lease = false }, curator = { dialect = "curator" },
    prefix = { dialect = { prefix = "job" } }, kazoo = { dialect = "kazoo-locking" } }) do
    it("returns the item after its delay: " .. name, function()
      program(function(queue, zk)
        assert(queue:put("a"))
        local item = assert(queue:take())
        for _, method in ipairs({ "release", "retry" }) do
          local began = zk.now()
          assert.is_true(item[method](item, { delay = 30 }))
          assert.same({ 1, 1 }, { queue:size(), (queue:size({ state = name == "kazoo" and "leased" or "delayed" })) })
          assert.equal("LOST", (select(3, item:done())))
          item = assert(queue:take())
          between(30, 30.2, zk.now() - began)
          assert.equal("a", item.data)
        end
      end, options)
      assert.equal(name == "kazoo", table.concat(logged):find("stays leased") ~= nil)
    end)
  end

  for _, method in ipairs({ "release", "retry" }) do
    for seconds, expected in pairs({ [2] = "stored", [8] = "TIMEOUT" }) do
      it(("%s returns true only when the delay is stored: an outage of %d s"):format(method, seconds), function()
        program(function(queue, zk)
          assert(queue:put("a"))
          local item, back = assert(queue:take()), world.time + seconds
          outage(seconds)
          zk.sleep(0.1)
          local ok, _, code = item[method](item, { delay = 100 })
          assert.equal(expected, ok and world.time > back and "stored" or code)
          zk.sleep(10)
          assert.equal(1, (queue:size({ state = "delayed" })))
        end)
      end)
    end
  end

  for _, method in ipairs({ "release", "retry" }) do
    it(method .. " fails if the session expires before the delay is stored", function()
      program(function(queue, zk)
        assert(queue:put("a"))
        local item = assert(queue:take())
        outage(20)
        zk.sleep(9)
        assert.same({ false, "LOST" }, { item.lost:is_set(), (select(3, item[method](item, { delay = 600 }))) })
      end, nil, 10)
    end)
  end

  it("fails if the client is closed before the delay is stored", function()
    program(function(queue, zk, c)
      assert(queue:put("a"))
      local item = assert(queue:take())
      zk.spawn(c.close, c)
      assert.equal("LOST", (select(3, item:release({ delay = 600 }))))
    end)
  end)

  it("fails in an outage without a lease, and can be repeated", function()
    program(function(queue, zk)
      assert(queue:put("a"))
      local item = assert(queue:take())
      outage(12)
      zk.sleep(0.1)
      assert.equal("NOTCONNECTED", (select(3, item:release({ delay = 600 }))))
      assert(item:release({ delay = 600 }))
      assert.same({ 1, 1 }, { queue:size(), (queue:size({ state = "delayed" })) })
    end, { lease = false }, 10)
  end)

  it("requeues the item at once without a lease, if its dialect has no delays", function()
    program(function(queue)
      assert(queue:put("a"))
      assert(assert(queue:take()):release({ delay = 600 }))
      assert.equal("a", assert(queue:take(0)).data)
    end, { lease = false, dialect = "kazoo" })
    assert.matches("requeued without its delay", table.concat(logged))
  end)

  it("keeps the data that its holder has written, as does a dead letter", function()
    program(function(queue)
      assert(queue:put("step 0"))
      local item = assert(queue:take())
      assert(item:set(item.path, "step 7") and item:release({ delay = 1 }))
      item = assert(queue:take())
      assert.equal("step 7", item.data)
      assert(item:set(item.path, "step 8") and item:fail("no paper"))
      assert.equal("step 8", assert(queue:failed())[1].data)
    end)
  end)

  it("needs a few requests for each of 200 items that are delayed at the same moment #heavy", function()
    program(function(queue, zk, c)
      local list, taken = {}, {}
      for i = 1, 200 do
        list[i] = "x"
      end
      assert(queue:put_all(list) and queue:put("later", { delay = 1e5 })) -- the server's clock is now known
      for i = 1, #list do
        taken[i] = assert(queue:take())
      end
      local before = requests(c)
      assert(zk.group(function(group)
        for _, item in ipairs(taken) do
          group:spawn(function() assert(item:retry({ delay = 60 })) end)
        end
      end))
      between(1, 15, (requests(c) - before) / #taken)
      zk.sleep(59)
      assert.equal(201, (queue:size({ state = "delayed" })))
      zk.sleep(2)
      assert.equal(200, (queue:size({ state = "ready" })))
    end)
  end)

  it("keeps its priority, behind the items that were waiting", function()
    program(function(queue, zk)
      assert(queue:put("plain"))
      assert(queue:put_all({ "a", "b" }, { priority = 5 }))
      assert(assert(queue:take()):release({ delay = 1 }))
      assert(queue:put("c", { priority = 5 }))
      zk.sleep(2)
      assert.same({ "b", "a", "c" }, { queue:take().data, queue:take().data, queue:take().data })
    end)
  end)

  it("works for a consumer that may not add items", function()
    program(function(queue, zk, c)
      assert(queue:put("a"))
      assert(c:set_acl("/q", zk.acl.world("drw")))
      local began = zk.now()
      assert(assert(queue:take()):release({ delay = 30 }))
      assert(queue:take())
      between(30, 30.2, zk.now() - began)
    end)
  end)

  it("keeps the item's ACL", function()
    program(function(queue, zk, c)
      assert(c:set_acl(assert(queue:put("a")), zk.acl.world("r")))
      assert(assert(queue:take()):release({ delay = 1 }))
      assert.equal(1, assert(c:get_acl(assert(queue:take()).path))[1].perms)
    end)
  end)

  it("does not copy an ACL whose digests are hidden", function()
    program(function(queue, zk, c)
      local path = assert(queue:put("a"))
      assert(c:set_acl(path, { zk.acl.world("r"), zk.acl.digest("ann", "secret") }))
      local began = zk.now()
      assert(assert(queue:take()):release({ delay = 30 }))
      assert.equal(path, assert(queue:take()).path)
      between(30, 30.2, zk.now() - began)
    end)
    assert.matches("permission a", table.concat(logged))
  end)

  it("leaves no mark of a crash on an item whose lease it keeps", function()
    program(function(queue, zk, c)
      local count = assert(queue:put("a")):gsub("/q/", "/q-tries/")
      assert(c:set_acl("/q", zk.acl.world("drw")))
      assert(queue:each(function() return nil, "no paper" end, { backoff = 100, wait = 0 }))
      assert.matches("^1 ", (c:get(count)))
    end)
  end)

  it("limits the counts of items that other clients have removed #heavy", function()
    program(function(queue, _, c)
      local unrelated = assert(c:queue("/q-tries"):put("not a count", { priority = 1 }))
      for _ = 1, 50 do
        assert(queue:put("a"))
        assert(queue:each(function() return nil, "no paper" end, { backoff = 100, wait = 0 }))
        local name = assert(c:children("/q"))[1]
        assert(c:exists("/q-tries/" .. name) and c:delete("/q/" .. name))
        between(1, 18, (c:count("/q-tries")))
      end
      assert(c:exists(unrelated))
    end)
  end)

  it("rejects an unknown option", function()
    program(function(queue)
      assert(queue:put("a"))
      local item = assert(queue:take())
      assert.error_matches(function() item:release({ dealy = 1 }) end, "dealy")
    end)
  end)
end)

describe("queue:each with failing items", function()
  before_each(begin)

  for seconds, warnings in pairs({ [3] = 0, [60] = 1 }) do
    it(("warns %d times of a cancelled acknowledgement in an outage of %d s"):format(warnings, seconds), function()
      program(function(queue, zk)
        assert(queue:put("a"))
        zk.timeout(2, queue.each, queue, function() outage(seconds) zk.sleep(0.1) end)
        assert.equal(warnings, select(2, table.concat(logged):gsub("could not be acknowledged", "")))
      end, nil, 30)
    end)
  end

  it("doubles the delay up to max_backoff, with jitter, and runs other items meanwhile", function()
    program(function(queue, zk, c)
      local times, good = {}, nil
      assert(queue:put_all({ "bad", "good" }))
      assert(queue:each(function(item)
        if item.data == "bad" then
          times[item.tries] = zk.now()
          return nil, "no paper"
        end
        good = zk.now()
      end, { backoff = 10, max_backoff = 60, tries = 7, wait = 100 }))
      between(0, 0.2, good - times[1])
      local jitter = 0
      for i, least in ipairs({ 10, 20, 40, 48, 48, 48 }) do
        between(least, 1.25 * least + 0.2, times[i + 1] - times[i])
        jitter = jitter + times[i + 1] - times[i] - least
      end
      assert.is_true(jitter > 1)
      assert.matches("^/q%-failed/qn%-%d+$", assert(queue:failed())[1].path)
      assert.same({ 7, {}, {} }, { #times, c:children("/q"), (c:children("/q-tries")) })
    end)
  end)

  it("keeps the delay and the count through a crash, and pauses the worker", function()
    program(function(queue) assert(queue:put_all({ "bad", "next" })) end)
    local runs = {}
    local function work(zk)
      assert(zk.connect()):queue("/q"):each(function(item)
        runs[#runs + 1] = { item.data .. item.tries, world.time }
        return nil, item.data == "bad" and "no paper" or nil
      end, { backoff = 100, pause = 10 })
    end
    local first = start("first", work, 5)
    world:run(world.time + 5)
    first:kill()
    assert.equal(1, #runs)
    start("second", work, 5)
    world:run(world.time + 150)
    assert.same({ "next1", "bad2" }, { runs[2][1], runs[3][1] })
    between(110, 136, runs[3][2] - runs[1][2])
  end)

  for name, options in pairs({ pause = { pause = 0 }, backoff = { backoff = 0.01, max_backoff = 0.01 } }) do
    it("reaches a good item behind 400 failing ones, with " .. name .. " #heavy", function()
      program(function(queue)
        local list, runs = { [401] = "good" }, 0
        for i = 1, 400 do
          list[i] = "bad"
        end
        assert(queue:put_all(list))
        assert(queue:each(function(item)
          runs = runs + 1
          return (item.data == "good" or runs > 401) and queue:close() or nil, "no paper"
        end, options))
        assert.equal(401, runs)
      end)
    end)
  end

  it("continues after an outage that outlasts the wait for a delay to be stored", function()
    program(function(queue)
      assert(queue:put("a"))
      local times = {}
      assert(queue:each(function(item)
        times[item.tries] = world.time
        if item.tries == 1 then
          outage(8)
          return nil, "failed"
        end
        queue:close()
      end, { backoff = 100 }))
      between(100, 140, times[2] - times[1])
    end)
  end)

  it("forgets the requeued items that other clients have removed #heavy", function()
    program(function(queue, _, c)
      assert(queue:put("first"))
      for _ = 1, 400 do
        assert(queue:put("next"))
        local item = assert(queue:take())
        assert(item:release() and c:delete(item.path))
        between(0, 140, queue._consumer.supply.view.requeued_count)
      end
    end)
  end)

  it("retries an item although new ones keep coming #heavy", function()
    program(function(queue, zk)
      local runs = 0
      zk.spawn(function() -- the worker is idle first, so it follows the queue by watches
        assert(zk.sleep(1) and queue:put("first") and zk.sleep(1) and queue:put_all({ "bad", "new" }))
      end)
      assert(queue:each(function(item)
        runs = runs + 1
        if runs == 1 then
          return
        elseif runs > 2 and item.data == "bad" or runs > 300 then
          return queue:close()
        end
        return item.data == "new" and queue:put("new") or nil, "no paper"
      end, { pause = 0 }))
      between(4, 200, runs)
    end)
  end)

  -- How many crashes the neighbours share with the fatal item, how often that runs, and the dead letters.
  for name, case in pairs({
    ["tries = 1"] = { { tries = 1 }, shared = 1, fatal = 1, dead = 4 },
    ["tries = 2"] = { { tries = 2 }, shared = 1, fatal = 2, dead = 1 },
    ["tries = 3"] = { { tries = 3 }, shared = 2, fatal = 3, dead = 1 },
    ["tries = 5"] = { { tries = 5 }, shared = 2, fatal = 5, dead = 1 },
    ["backoff alone"] = { { backoff = 1 }, shared = 2, fatal = 6, dead = 0 },
  }) do
    for _, list in ipairs({ { "fatal", "a", "b", "c" }, { "a", "b", "c", "fatal" } }) do
      local tag = name == "tries = 2" and list[1] == "fatal" and "" or " #heavy"
      it(("isolates an item that crashes its worker: %s, %s"):format(name, table.concat(list, " ")) .. tag, function()
        program(function(queue) assert(queue:put_all(list)) end)
        local runs = {}
        for _ = 1, 7 do
          local process
          process = start("worker", function(zk)
            assert(zk.connect()):queue("/q"):each(function(item)
              runs[item.data] = (runs[item.data] or 0) + 1
              if item.data == "fatal" and runs.fatal < 6 then
                world:at(world.time + 0.5, process.kill, process)
              end
              zk.sleep(1)
            end, { tasks = 4, tries = case[1].tries, backoff = case[1].backoff, wait = 1 })
          end, 5)
          world:run(world.time + 30)
        end
        local others = case.shared + (case.dead == 4 and 0 or 1)
        assert.same({ fatal = case.fatal, a = others, b = others, c = others }, runs)
        program(function(queue) assert.same({ case.dead, 0 }, { #assert(queue:failed()), (queue:size()) }) end)
      end)
    end
  end

  it("runs the items of one crash together, and a cancelled attempt keeps their mark", function()
    program(function(queue) assert(queue:put_all({ "a", "b", "c", "d" })) end)
    local first = start("first", function(zk)
      assert(zk.connect()):queue("/q"):each(function() zk.sleep(100) end, { tasks = 4, tries = 3 })
    end, 5)
    world:run(world.time + 3)
    first:kill()
    program(function(queue, zk, c)
      local counts = {}
      zk.timeout(20, queue.each, queue, function(item)
        table.insert(counts, assert(c:get((item.path:gsub("/q/", "/q-tries/")))):match("%d+"))
        zk.sleep(100)
      end, { tasks = 4, tries = 3 })
      assert.same({ "002", "002", "002", "002" }, counts)
      assert.matches("^01 ", (c:get("/q-tries/qn-0000000000")))
    end)
  end)

  describe("after a crash #heavy", function()
    local started, beside

    local function put_suspect(queue, c, data)
      local path = assert(queue:put(data))
      assert(c:create(path:gsub("/q/", "/q-tries/"), ("002 0x%x"):format(c:exists(path).czxid), { parents = true }))
    end

    -- The data of an item are its name and how long it runs. Records when it starts, and how many others run then.
    local function work(queue, zk, options)
      local began, running = zk.now(), 0
      started, beside = {}, {}
      options.tries, options.wait = 5, 200
      assert(queue:each(function(item)
        local name, seconds = item.data:match("^(%S+) (%d+)$")
        started[name], beside[name], running = zk.now() - began, running, running + 1
        zk.sleep(tonumber(seconds))
        running = running - 1
      end, options))
    end

    for _, job in ipairs({ 20, 200 }) do
      it(("runs other items while a suspect has to wait for a job of %d s"):format(job), function()
        program(function(queue, zk, c)
          assert(queue:put("long " .. job))
          put_suspect(queue, c, "suspect 0")
          for delay = 5, 100, 5 do
            assert(queue:put(delay .. " 0", { delay = delay }))
          end
          work(queue, zk, { tasks = 3 })
          for delay = 5, 25, 5 do
            between(delay - 0.5, delay + 1.5, started[tostring(delay)])
          end
          between(job, job + 0.2, started.suspect)
          assert.equal(0, beside.suspect)
        end)
      end)
    end

    it("empties a worker whose jobs always overlap, to run the suspect", function()
      program(function(queue, zk, c)
        assert(queue:put("first 10"))
        put_suspect(queue, c, "suspect 0")
        for i = 1, 30 do
          assert(queue:put(i .. " 20"))
        end
        work(queue, zk, { tasks = 2 })
        between(30, 110, started.suspect)
        assert.equal(0, beside.suspect)
      end)
    end)

    for name, case in pairs({
      ["by default"] = { other = 300, second = 332 },
      ["with isolate = 100"] = { isolate = 100, other = 100, second = 132 },
      ["with isolate = 0"] = { isolate = 0, other = 0, second = 0 },
      ["with isolate = math.huge"] = { isolate = math.huge, other = 600, second = 600 },
    }) do
      it("limits how long a suspect holds other items back: " .. name, function()
        program(function(queue, zk, c)
          put_suspect(queue, c, "hung 600")
          put_suspect(queue, c, "second 0")
          assert(queue:put("other 0"))
          work(queue, zk, { tasks = 3, isolate = case.isolate })
          between(case.other, case.other + 2, started.other)
          between(case.second - 1, case.second + 30, started.second)
        end)
        assert.equal(case.second > case.other, table.concat(logged):find("raise the option isolate") ~= nil)
      end)
    end
  end)

  it("finishes a job and the sub-job that it waits for, after both were running in a crash", function()
    program(function(queue) assert(queue:put_all({ "parent", "child" })) end)
    local finished = {}
    local function work(zk)
      assert(zk.connect()):queue("/q"):each(function(item)
        repeat zk.sleep(10) until item.data == "child" or finished.child
        finished[item.data] = true
      end, { tasks = 4, tries = 2 })
    end
    local first = start("first", work, 5)
    world:run(world.time + 3)
    first:kill()
    start("second", work, 5)
    world:run(world.time + 400)
    assert.same({ parent = true, child = true }, finished)
  end)

  it("does not give a count to another item that was restored in the same transaction", function()
    program(function(queue, _, c)
      assert(c:transaction():create("/q", ""):create("/q/qn-0000000000", "a")
        :create("/q-tries", ""):create("/q-tries/qn-0000000000", "2 0x7777"):commit())
      assert.equal(0, assert(queue:take()).tries)
    end)
  end)

  for name, options in pairs({ backoff = { backoff = 10, pause = 60 }, drain = { drain = 100, pause = 60 },
    ["no other option"] = { pause = 60 } }) do
    it("ends a pause when the handle is closed, with " .. name, function()
      program(function(queue, zk)
        assert(queue:put("a"))
        zk.spawn(function() return zk.sleep(1) and queue:close() end)
        local began = zk.now()
        assert(queue:each(function() return nil, "no paper" end, options))
        between(1, 1.2, zk.now() - began)
        assert.same({ 1, 0 }, { queue:size(), (queue:size({ state = "leased" })) })
      end)
    end)
  end

  it("does not run items alone that have failed or were released without a crash", function()
    program(function(queue, zk)
      local began = zk.now()
      assert(queue:put_all({ "fail", "fail", "release", "release" }))
      assert(queue:each(function(item)
        zk.sleep(10)
        return item.tries == 2 or item.data == "release" and item:release() or nil, "no paper"
      end, { tasks = 4, tries = 3, wait = 2 }))
      between(20, 25, zk.now() - began)
    end)
  end)

  it("does not blame a crash for attempts that the function has released", function()
    program(function(queue)
      assert(queue:put("a"))
      assert(queue:each(function(item) item:retry({ delay = 1 }) end, { tries = 2, wait = 5 }))
      assert.equal("tried 2 times without being acknowledged", assert(queue:failed())[1].reason)
    end)
  end)

  for name, job in pairs({
    ["ignores the timeout"] = function(zk) zk.sleep(100) end,
    ["raises the timeout"] = function(zk) error((select(2, zk.sleep(100)))) end,
  }) do
    for lease, options in pairs({ [true] = { timeout = 2, tries = 2, backoff = 10, wait = 20 },
      [false] = { timeout = 2, wait = 0 } }) do
      it(("fails an attempt at its time limit: it %s, lease = %s"):format(name, tostring(lease)), function()
        program(function(queue, zk)
          local runs = {}
          assert(queue:put_all({ "slow", "quick" }))
          assert(queue:each(function(item)
            runs[#runs + 1] = zk.now()
            return item.data == "quick" and zk.sleep(1.9) or job(zk)
          end, options))
          between(2, 2.2, runs[2] - runs[1])
          local failed = assert(queue:failed())
          assert.same({ lease and 3 or 2, 1, "slow", "TIMEOUT: the run exceeded its time limit of 2 s", 0 },
            { #runs, #failed, failed[1].data, failed[1].reason, (queue:size()) })
        end, { lease = lease })
      end)
    end
  end

  it("does not count an attempt that is cancelled before its time limit", function()
    program(function(queue, zk)
      assert(queue:put("a"))
      zk.timeout(1, queue.each, queue, function() zk.sleep(100) end, { timeout = 2, tries = 1 })
      assert.equal(0, assert(queue:take(5)).tries)
    end)
  end)

  it("rejects options that could have no effect", function()
    program(function(queue, _, c)
      for pattern, case in pairs({
        ["max_backoff requires"] = { queue, { max_backoff = 1 } },
        ["at least backoff"] = { queue, { backoff = 2, max_backoff = 1 } },
        ["greater than 0"] = { queue, { backoff = 0 } },
        ["requires leases"] = { c:queue("/q", { lease = false }), { backoff = 1 } },
        ["kazoo"] = { c:queue("/q", { dialect = "kazoo" }), { backoff = 1 } },
      }) do
        assert.matches(pattern, (select(2, pcall(queue.each, case[1], print, case[2]))))
      end
    end)
  end)
end)

describe("an item with an id", function()
  local ID = { id = "订单/7 ..\0" }
  before_each(begin)

  local function holder(queue)
    local path, _, code, existing = queue:put("again", ID)
    assert.same({ [2] = "NODEEXISTS" }, { path, code })
    return existing
  end

  -- As a producer that dies after its transaction.
  local function put_unlinked(c, queue)
    c.read_parts = function() end
    local path = assert(queue:put("a", ID))
    c.read_parts = nil
    assert.equal(1, #assert(c:children("/q-ids/new")))
    return path
  end

  local function put_linked(_, queue)
    return assert(queue:put("a", ID))
  end

  for name, put in pairs({ linked = put_linked, unlinked = put_unlinked }) do
    it("has no duplicate while it waits, runs or is delayed, and leaves nothing: " .. name, function()
      program(function(queue, zk, c)
        assert(queue:put_all({ "1", "2", "3" }))
        local path = put(c, queue)
        assert(queue:put("4"))
        assert.equal(path, holder(queue))
        assert(queue:each(function(item)
          if item.data == "a" then
            assert.equal(item.path, holder(queue))
            assert(item.tries == 3 or item:retry({ delay = 5 }))
            assert(c:exists(holder(queue)))
          end
        end, { tries = 3, wait = 10 }))
        zk.sleep(400)
        assert.same({ "zookeeper" }, (c:children("/")))
      end, { container = true })
    end)

    it("frees the id however it is removed: " .. name, function()
      program(function(queue, _, c)
        for _, remove in ipairs({
          function() return c:delete("/q", { recursive = true }) and queue:put("the same name") and queue:take() end,
          function(path) return c:delete(path) end,
          function() return queue:take():done() end,
          function() return queue:take():fail("no paper") end,
          function() return c:queue("/q", { lease = false }):take() end,
        }) do
          assert(remove(put(c, queue)))
        end
        assert.equal(1, (c:count("/q-ids")))
      end)
    end)
  end

  for _, is_linked_late in ipairs({ false, true }) do
    it("finds its own new link among others; linked meanwhile: " .. tostring(is_linked_late), function()
      program(function(queue, zk, c)
        local producer, go = assert(zk.connect()), {}
        local read_parts = c.read_parts
        function producer.read_parts(...) -- each put stops after its transaction
          go[#go + 1] = zk.event()
          go[#go]:wait(100)
          return read_parts(...)
        end
        for i = 1, 8 do
          zk.spawn(function() producer:queue("/q"):put("a", { id = "job" .. i }) end)
          zk.sleep(1)
        end
        for i = 1, 4 do
          local item = assert(queue:take())
          function c.read_parts(...)
            local results = read_parts(...)
            c.read_parts = nil
            return (not is_linked_late or go[i]:set() and zk.sleep(1)) and results
          end
          assert(item:done())
          assert.equal(1 + 2 * (8 - i), (c:count("/q-ids")))
        end
      end)
    end)
  end

  it("is added once by producers that race, also over a stale id", function()
    program(function(queue, zk, c)
      for _ = 1, 3 do
        local added = {}
        assert(zk.group(function(group)
          for _ = 1, 10 do
            group:spawn(function()
              local path, message, code = assert(zk.connect()):queue("/q"):put("a", ID)
              assert(path or code == "NODEEXISTS", message)
              added[#added + 1] = path
            end)
          end
        end))
        assert.same({ 1, 1 }, { #added, (queue:size()) })
        assert(c:delete(added[1]))
      end
    end)
  end)

  it("is acknowledged by a consumer that may not delete ids", function()
    program(function(queue, zk, c)
      assert(queue:put("a", { id = "x" }))
      assert(c:set_acl("/q-ids", zk.acl.world("cra")))
      assert(assert(queue:take()):done())
      assert(c:set_acl("/q-ids", "open"))
      assert(queue:put("b", { id = "x" }))
      assert.equal(1, (queue:size()))
    end)
  end)

  it("warns a producer once if it may not link the id", function()
    program(function(queue, zk, c)
      assert(c:create("/q-ids/new", "", { parents = true, acl = zk.acl.world("cr") }))
      assert(queue:put("a", { id = "x" }) and queue:put("b", { id = "y" }))
      assert.equal("NODEEXISTS", (select(3, queue:put("c", { id = "x" }))))
    end)
    assert.equal(1, select(2, table.concat(logged):gsub("permission to delete below /q%-ids", "")))
  end)

  it("names the node to delete if an operator has deleted the id's other node", function()
    program(function(queue, _, c)
      local path = assert(queue:put("a", { id = "x" }))
      assert(c:delete(("/q-ids/0x%x"):format(c:exists(path).czxid)) and c:delete(path))
      local _, message, code = queue:put("b", { id = "x" })
      assert.same({ "BADDATA", "delete /q-ids/id-x too" }, { code, message:match("delete.*") })
    end)
  end)

  it("does not pile up behind a consumer that knows no ids #heavy", function()
    program(function(queue, _, c)
      local kept = assert(queue:put("a", ID))
      for i = 1, 100 do
        assert(c:delete(assert(queue:put("a", { id = "job " .. i }))))
        between(0, 45, (c:count("/q-ids")))
      end
      assert.same({ kept, kept }, { holder(queue), holder(c:queue("/q", { limit = 1 })) })
    end)
  end)

  it("must have a valid id, and be put alone", function()
    program(function(queue)
      assert.matches("1 to 200 bytes", (select(2, pcall(queue.put, queue, "a", { id = "" }))))
      assert.matches("1 to 200 bytes", (select(2, pcall(queue.put, queue, "a", { id = ("x"):rep(201) }))))
      assert.matches("unknown option", (select(2, pcall(queue.put_all, queue, { "a" }, ID))))
    end)
  end)
end)
