-- The warnings of barriers and countdowns, and the messages of their timeouts, in virtual time.
local new_world = require("support.world")

describe("the arrivals", function()
  local world, start, warnings

  before_each(function()
    local _
    world, _, start = new_world()
    warnings = {}
  end)

  local function connect(zk, id)
    return assert(zk.connect({ id = id, log = function(level, message)
      warnings[#warnings + 1] = level == "warning" and message:match("^[bc]%l+ /b.*") or nil
    end }))
  end

  -- Starts fn(c, zk) as a process, which then stays, and lets a moment pass. Its `results` are those of fn.
  local function run(name, fn, id)
    local process
    process = start(name, function(zk)
      process.results = { fn(connect(zk, id), zk) }
      process.ended = world.time
      zk.sleep(1000)
    end, 10)
    world:run(world.time + 0.2)
    return process
  end

  local function party(name, options, wait, id)
    return run(name, function(c) return c:barrier("/b", options):enter(wait) end, id)
  end

  local function pass(seconds)
    world:run(world.time + seconds)
  end

  -- Starts parties w1, w2, ... on one client. Returns their process and their results.
  local function crowd(count, options, wait)
    local results, client = {}, nil
    local process = run("crowd" .. world.time, function(c, zk)
      client = c
      for i = 1, count do
        local barrier = c:barrier("/b", { parties = options.parties, id = "w" .. i })
        zk.spawn(function() results[i] = { barrier:enter(wait) } end)
      end
    end)
    process.client = client
    return process, results
  end

  -- Runs fn(server, client, other client, zk) as a process with a server of its own, which can delay a client.
  local function zk_test(fn)
    local process = start("test", function(zk)
      local server = zk.server()
      fn(server, assert(server:client()), assert(server:client()), zk)
      server:close()
    end)
    pass(30)
    assert.equal(0, process.status, process.failure)
  end

  describe("at a barrier", function()
    local DISAGREE = "barrier /b: this party has `parties` = %d, but %s has %d; set the same `parties` in every party"

    it("are reported by the party that opens it with a lower `parties`", function()
      local ann, bob = party("ann", { parties = 3, id = "ann" }), party("bob", { parties = 2, id = "bob" })
      assert.same({ { true }, { true } }, { ann.results, bob.results })
      assert.same({ DISAGREE:format(2, "ann", 3) }, warnings)
    end)

    it("are reported once if they disagree and all keep waiting", function()
      party("ann", { parties = 2, id = "ann" }, 30)
      pass(5)
      party("bob", { parties = 1000000, id = "bob" }, 10)
      pass(2)
      assert.same({ DISAGREE:format(1000000, "ann", 2) }, warnings)
      pass(10)
      assert.equal(1, #warnings)
    end)

    it("are reported if they disagree and time out at once", function()
      party("ann", { parties = 4, id = "ann" })
      party("bob", { parties = 3, id = "bob" }, 0.1)
      assert.same({ DISAGREE:format(3, "ann", 4) }, warnings)
    end)

    for name, ids in pairs({ ["the barrier"] = { "one" }, ["the client"] = { nil, "one" } }) do
      it("are reported if a restarted party counts twice, with the id of " .. name, function()
        party("first", { parties = 3, id = ids[1] }, nil, ids[2]):kill()
        party("again", { parties = 3, id = ids[1] }, nil, ids[2])
        assert.same({ true }, party("two", { parties = 3 }).results)
        assert.same({ "barrier /b counts an id more than once: one; give each party a unique id, "
          .. "and use a countdown if parties can restart" }, warnings)
      end)
    end

    it("are not reported for the tasks and clients of one program, or for other clients' parties", function()
      local process = run("main", function(c, zk)
        for _, name in ipairs({ ("a"):rep(32), "01234567-0123-0123-0123-0123456789ab" }) do
          assert(c:create("/b/" .. name, "10.0.0.7", { ephemeral = true, parents = true }))
        end
        return zk.group(function(group)
          for _, client in ipairs({ c, c, connect(zk) }) do
            group:spawn(function() assert(client:barrier("/b", { parties = 5 }):enter()) end)
            zk.sleep(2)
          end
        end)
      end)
      pass(10)
      assert.is_true(process.results[1])
      assert.same({}, warnings)
    end)

    it("are not reported for a party that rejoins after its session has expired", function()
      local ann = party("ann", { parties = 2, id = "ann" })
      ann:pause(15)
      pass(20)
      party("bob", { parties = 2, id = "bob" })
      assert.same({ true }, ann.results)
      assert.same({}, warnings)
    end)

    it("are not compared with those of an earlier round", function()
      party("ann", { parties = 2, id = "ann" })
      party("bob", { parties = 2, id = "bob" })
      for _, id in ipairs({ "ann", "bob" }) do
        party(id .. "-next", { parties = 3, id = id })
        pass(2)
      end
      assert.same({ true }, party("cid", { parties = 3, id = "cid" }).results)
      assert.matches("only 1 of 2 .*: dan$", party("dan", { parties = 2, id = "dan" }, 0.1).results[2])
      assert.same({}, warnings)
    end)

    it("are named by a timeout: escaped, and all of up to 100", function()
      party("odd", { parties = 200, id = "\27[2J\n" })
      assert.same({ nil, "TIMEOUT: only 2 of 200 parties reached barrier /b before the timeout: \\x1B[2J\\x0A, ann",
        "TIMEOUT" }, party("ann", { parties = 200, id = "ann" }, 0.1).results)
      local first = party("first", { parties = 200, id = "first" }, 5)
      crowd(98, { parties = 200 })
      pass(6)
      assert.equal(98, select(2, first.results[2]:gsub(", w%d+", "")))
      local second = party("second", { parties = 200 }, 5)
      crowd(20, { parties = 200 })
      pass(6)
      assert.matches("only 120 of 200 .* before the timeout$", second.results[2])
    end)

    it("are named by a timeout even if they came at the last moment", function()
      local first = party("first", { parties = 3, id = "first" }, 4)
      pass(3.65)
      party("late", { parties = 3, id = "late" })
      pass(1)
      assert.matches("only 2 of 3 parties .*: first, late$", first.results[2])
    end)

    it("are counted without the data of other children", function()
      run("owner", function(c) return c:create("/b/config", ("x"):rep(500000), { parents = true }) end)
      pass(1)
      assert.is_true(run("party", function(c)
        return c:barrier("/b", { parties = 1 }):enter() and c:metrics().bytes_in < 10000
      end).results[1])
    end)

    it("are all named by parties that time out together", function()
      local _, results = crowd(3, { parties = 4 }, 5)
      pass(6)
      for i = 1, 3 do
        assert.matches("only 3 of 4 .*: w1, w2, w3$", results[i][2])
      end
    end)

    for name, wait in pairs({ waits = 60, ["times out"] = 5 }) do
      it("cost a party that " .. name .. " a number of bytes that does not grow with theirs", function()
        local process = crowd(200, { parties = 201 }, wait)
        pass(30)
        assert.is_true(process.client:metrics().bytes_in < 200 * 1500)
      end)
    end

    it("do not include a party that has timed out and is still reading", function()
      zk_test(function(server, slow, c, zk)
        assert(c:ensure("/b"))
        server:delay(slow, 0.2)
        local deadline = zk.now() + 1.5
        local first = zk.spawn(function() return slow:barrier("/b", { parties = 2 }):enter({ deadline = deadline }) end)
        zk.sleep(deadline + 0.3 - zk.now())
        assert.equal("TIMEOUT", select(3, c:barrier("/b", { parties = 2 }):enter(0.5)))
        assert.equal("TIMEOUT", select(4, first:wait()))
      end)
    end)

    it("are named by a timeout of leave, without those of the next round", function()
      for _, name in ipairs({ "ann", "bob", "cid" }) do
        party(name, { parties = 4, id = name })
      end
      local dan = run("dan", function(c, zk)
        local barrier = c:barrier("/b", { parties = 4 })
        assert(barrier:enter())
        zk.sleep(1)
        return barrier:leave(1)
      end)
      party("next", { parties = 4 })
      pass(3)
      assert.same({ nil, "TIMEOUT: not all parties have left barrier /b; 3 still inside: ann, bob, cid", "TIMEOUT" },
        dan.results)
    end)
  end)

  describe("at a countdown", function()
    local function report(name, options, as)
      assert.same({ true }, run(name, function(c) return c:countdown("/b", options):report(as) end).results)
    end

    local function timeout(count)
      return run("waiter", function(c) return c:countdown("/b", { count = count }):wait(0.1) end).results[2]
    end

    it("are counted and named by a timeout, by their id if they have no name", function()
      assert.equal("TIMEOUT: fewer than 3 reports reached countdown /b before the timeout; 0 arrived", timeout(3))
      report("ann", { count = 3 }, "east")
      report("bob", { count = 3, id = "bob\n" })
      assert.matches("; 2 arrived: bob\\x0A, east$", timeout(3))
    end)

    it("are only counted if there are very many", function()
      run("many", function(c)
        for i = 1, 101 do
          assert(c:create("/b/reports/" .. i, "", { parents = true }))
        end
      end)
      pass(60)
      assert.matches("; 101 arrived$", timeout(2000))
    end)

    it("cost no request in a report or a poll", function()
      report("ann", { count = 9 })
      local process = run("bob", function(c)
        local countdown, before = c:countdown("/b", { count = 9, id = "bob" }), c:metrics().frames_out
        assert(countdown:report())
        local reported = c:metrics().frames_out
        local _, message = countdown:wait(0)
        return reported - before, c:metrics().frames_out - reported, message:match(";.*")
      end)
      assert.same({ 1, 2, "; 2 arrived" }, process.results)
    end)

    it("are not read at the expense of the caller's time limit", function()
      zk_test(function(server, slow, _, zk)
        local countdown = slow:countdown("/b", { count = 2 })
        assert(countdown:report())
        server:delay(slow, 0.1)
        local ok, _, message = zk.timeout(1.2, countdown.wait, countdown, 1)
        assert.same({ true, "; 1 arrived" }, { ok, message:match("; %d+ arrived") })
      end)
    end)
  end)

  for name, wait in pairs({
    enter = function(c) return c:barrier("/b", { parties = 2 }):enter(3) end,
    leave = function(c, zk)
      local barrier = c:barrier("/b", { parties = 2 })
      zk.spawn(function() return c:barrier("/b", { parties = 2 }):enter() end)
      assert(barrier:enter())
      return barrier:leave(3)
    end,
    countdown = function(c) return c:countdown("/b", { count = 2 }):wait(3) end,
  }) do
    it("do not delay a timeout without a connection: " .. name, function()
      local server
      world, server, start = new_world()
      local process = run("main", wait)
      pass(2)
      server:crash()
      pass(5)
      assert.equal("TIMEOUT", process.results[3])
      assert.is_true(process.ended < 3.2)
    end)
  end
end)
