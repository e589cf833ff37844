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

  describe("at a barrier", function()
    local DISAGREE = "barrier /b: the parties disagree about `parties`: %s has %d, but %s has %d; "
      .. "give all the same number"

    it("are reported by the party that opens it with a lower `parties`", function()
      local ann, bob = party("ann", { parties = 3, id = "ann" }), party("bob", { parties = 2, id = "bob" })
      assert.same({ { true }, { true } }, { ann.results, bob.results })
      assert.same({ DISAGREE:format("bob", 2, "ann", 3) }, warnings)
    end)

    it("are reported once if they disagree and all keep waiting", function()
      party("ann", { parties = 2, id = "ann" }, 30)
      pass(5)
      party("bob", { parties = 1000000, id = "bob" }, 10)
      pass(2)
      assert.same({ DISAGREE:format("bob", 1000000, "ann", 2) }, warnings)
      pass(10)
      assert.equal(1, #warnings)
    end)

    it("are reported if they disagree and time out at once", function()
      party("ann", { parties = 4, id = "ann" })
      party("bob", { parties = 3, id = "bob" }, 0.1)
      assert.same({ DISAGREE:format("bob", 3, "ann", 4) }, warnings)
    end)

    for name, ids in pairs({ ["the barrier"] = { "one" }, ["the client"] = { nil, "one" } }) do
      it("are reported if a restarted party counts twice, with the id of " .. name, function()
        party("first", { parties = 3, id = ids[1] }, nil, ids[2]):kill()
        party("again", { parties = 3, id = ids[1] }, nil, ids[2])
        assert.same({ true }, party("two", { parties = 3 }).results)
        assert.same({ "barrier /b counts an id more than once: one; give each party its own id, "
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

    it("are named by a timeout: escaped, and only some of many", function()
      party("odd", { parties = 200, id = "\27[2J\n" })
      assert.same({ nil, "TIMEOUT: only 2 of 200 parties reached barrier /b before the timeout: \\x1B[2J\\x0A, ann",
        "TIMEOUT" }, party("ann", { parties = 200, id = "ann" }, 0.1).results)
      local first = party("first", { parties = 200 }, 5)
      run("many", function(c, zk)
        for i = 1, 120 do
          zk.spawn(function() return c:barrier("/b", { parties = 200, id = "w" .. i }):enter() end)
        end
      end)
      pass(6)
      assert.matches("only 122 of 200 .* and 102 more$", first.results[2])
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
      return run("waiter", function(c) return c:countdown("/b", { count = count }):wait(0) end).results[2]
    end

    it("are counted and named by a timeout, by their id if they have no name", function()
      assert.equal("TIMEOUT: fewer than 3 reports reached countdown /b before the timeout; 0 arrived", timeout(3))
      report("ann", { count = 3 }, "east")
      report("bob", { count = 3, id = "bob\n" })
      assert.matches("; 2 arrived: bob\\x0A, east$", timeout(3))
    end)

    it("are only counted if there are very many", function()
      run("many", function(c)
        for i = 1, 1001 do
          assert(c:create("/b/reports/" .. i, "", { parents = true }))
        end
      end)
      pass(60)
      assert.matches("; 1001 arrived$", timeout(2000))
    end)

    it("are reported if a restarted reporter counts twice, but not if it names its reports", function()
      report("first", { count = 9, id = "one" }, "east")
      report("again", { count = 9, id = "one" }, "west")
      run("twice", function(c)
        assert(c:countdown("/b", { count = 9, id = "one" }):report())
        assert(c:countdown("/b", { count = 9, id = "one" }):report())
      end)
      assert.same({}, warnings)
      report("restarted", { count = 9, id = "one" })
      assert.same({ "countdown /b counts an id more than once: one; pass a name to `report`: each name counts once" },
        warnings)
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
