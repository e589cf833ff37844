-- Pending changes of a counter share one write, and each call keeps its own outcome. In virtual time.
local new_world = require("support.world")

local SYNC = 0.01 -- seconds that a write takes; a read takes less than 0.002

-- A test whose body runs as main(zk, c, other, world, server) in a simulated process.
local function simulated(main)
  return function()
    local world, server, start = new_world()
    server.sync_min, server.sync_max = SYNC, SYNC
    local process = start("main", function(zk)
      main(zk, assert(zk.connect()), assert(zk.connect()), world, server)
    end, 30)
    world:run(300)
    assert.equal(0, process.status, process.failure)
  end
end

-- Starts all functions at once. Returns the tasks, and a function that waits for their results or error codes.
local function together(zk, list)
  local tasks = {}
  for i, fn in ipairs(list) do
    tasks[i] = zk.spawn(function()
      local value, message, code = fn()
      return { value or code, message }
    end)
  end
  return tasks, function()
    local results, messages = {}, {}
    for i, task in ipairs(tasks) do
      local outcome = select(2, assert(task:wait()))
      results[i], messages[i] = outcome[1], outcome[2]
    end
    return results, messages
  end
end

local function all(zk, list)
  return select(2, together(zk, list))()
end

local function adding(c, by, options)
  return function()
    return c:counter("/n"):add(by, options)
  end
end

describe("changes of one counter", function()
  it("cost one read and one write for all tasks, handles and views", simulated(function(zk, c)
    assert(c:create("/app/n", "0", { parents = true }))
    local shared, list, expected = c:counter("/app/n"), {}, {}
    for i = 1, 32 do
      local counter = i % 3 == 0 and shared or i % 3 == 1 and c:counter("/app/n") or c:at("/app"):counter("/n")
      list[i], expected[i] = function() return counter:add() end, i
    end
    local sent = c:metrics().frames_out
    assert.same(expected, (all(zk, list)))
    assert.equal(2, c:metrics().frames_out - sent)
    assert.is_nil(next(c.connection.counter_writers))
  end))

  it("are kept apart from those of the same path in another view", simulated(function(zk, c)
    assert.same({ 1, 10, 2 }, (all(zk, { adding(c, 1), adding(c:at("/app"), 10), adding(c, 1) })))
  end))

  it("get their own values: fractions, set and reserve", simulated(function(zk, c)
    local counter = c:counter("/n")
    assert.same({ 0.1, 0.1 + 0.2, 7, 4 }, (all(zk, {
      adding(c, 0.1), adding(c, 0.2), function() return counter:set(7) end, adding(c, -3),
    })))
    local function reserving()
      return counter:reserve(10)
    end
    assert.same({ 5, 25, 15 }, (all(zk, { reserving, adding(c, 1), reserving })))
    assert.equal(25, counter:get())
  end))

  it("fail alone when they overflow or have another encoding", simulated(function(zk, c)
    assert(c:create("/n", "5"))
    local results, messages = all(zk, {
      adding(c, 1), adding(c, 2 ^ 53), adding(c, 0 / 0),
      function() return c:at("/n"):counter("/", { encoding = "int32" }):add() end, adding(c, 1),
    })
    assert.same({ 6, "LIMIT", "LIMIT", "BADDATA", 7 }, results)
    assert.matches("counter / contains", messages[4], 1, true)
  end))

  it("are not rejected for a value that was never written", simulated(function(zk, c, other)
    assert(c:create("/n", "9007199254740990"))
    local _, results = together(zk, { adding(c, 1), adding(c, 1) })
    assert(other:set("/n", "0")) -- between their read and their write
    assert.same({ 1, 2 }, (results()))
  end))

  it("all get the error of their write, with their own paths", simulated(function(zk, c)
    assert(c:create("/n", "0", { acl = "read" }))
    local results, messages = all(zk, { adding(c, 1), function() return c:at("/n"):counter("/"):add() end })
    assert.same({ "NOAUTH", "NOAUTH" }, results)
    assert.matches("for /n ", messages[1], 1, true)
    assert.matches("for / ", messages[2], 1, true)
  end))

  it("need no permission below /zookeeper for reserve, also beside an add", simulated(function(zk, c)
    assert(c:set_acl("/zookeeper", "read"))
    assert.same({ "NOAUTH", 1 }, (all(zk, { adding(c, 1), function() return c:counter("/n"):reserve(5) end })))
  end))

  it("have no effect when they end before their write is sent", simulated(function(zk, c)
    assert(c:create("/n", "0"))
    local tasks, results = together(zk, { adding(c, 100), adding(c, 10, { timeout = 0.0001 }), adding(c, 1) })
    assert(zk.sleep(0.00005))
    tasks[1]:cancel()
    local values, messages = results()
    assert.same({ "CANCELLED", "TIMEOUT", 1 }, values)
    assert.is_nil((messages[1] .. messages[2]):find("may have been applied", 1, true))
    assert.equal(1, c:counter("/n"):get())
  end))

  it("say that they may have been applied when they end during their write", simulated(function(zk, c)
    assert(c:create("/n", "0"))
    local tasks, results = together(zk, { adding(c, 100), adding(c, 10, { timeout = SYNC / 2 }), adding(c, 1) })
    assert(zk.sleep(SYNC / 2))
    tasks[1]:cancel()
    local values, messages = results()
    assert.same({ "CANCELLED", "TIMEOUT", 111 }, values)
    assert.matches("may have been applied", messages[1], 1, true)
    assert.matches("may have been applied", messages[2], 1, true)
  end))

  for moment, sum in pairs({ [0.00005] = 1, [SYNC / 2] = 101 }) do
    it(("go on when the host kills the first caller after %g s"):format(moment), simulated(function(zk, c)
      assert(c:create("/n", "0"))
      local scheduler = c.runtime.scheduler
      local request = scheduler.request(adding(c, 100))
      assert(zk.sleep(0.00001))
      local _, results = together(zk, { adding(c, 1) })
      assert(zk.sleep(moment))
      scheduler.abort(request)
      assert.same({ sum }, (results()))
      assert.is_nil(next(c.connection.counter_writers))
    end))
  end

  it("fail fast only if they ask for it", simulated(function(zk, c, _, world, server)
    local _, results = together(zk, { adding(c, 1), adding(c, 10, { fail_fast = true }) })
    assert(zk.sleep(0.00005))
    server:crash()
    world:at(world.time + 2, server.start, server)
    assert(zk.sleep(1))
    local began = zk.now()
    assert.equal("NOTCONNECTED", select(3, adding(c, 100, { fail_fast = true })()))
    assert.equal(began, zk.now())
    assert.same({ 1, "NOTCONNECTED" }, (results()))
  end))

  it("are not applied after a reconnection once their call has ended", simulated(function(zk, c, _, world, server)
    assert(c:create("/n", "0"))
    server:crash()
    world:at(world.time + 2, server.start, server)
    assert.same({ "NOTCONNECTED", 1 }, (all(zk, { adding(c, 10, { timeout = 1 }), adding(c, 1) })))
  end))

  it("happen once, at whatever moment the server crashes", simulated(function(zk, c, _, world, server)
    for step = 0, 29 do
      world:at(world.time + step * SYNC / 20, server.crash, server)
      world:at(world.time + 1, server.start, server)
      assert.same({ 3 * step + 1, 3 * step + 3 }, (all(zk, { adding(c, 1), adding(c, 2) })))
      assert(zk.sleep(1.5) and c:sync())
    end
  end))

  it("end when another task closes the client", simulated(function(zk, c)
    local _, results = together(zk, { adding(c, 1), adding(c, 1) })
    assert(zk.sleep(0.00005) and c:close())
    assert.same({ "CLOSED", "CLOSED" }, (results()))
  end))
end)

describe("sixty clients that add at once", function()
  it("need few requests each #heavy", simulated(function(zk, c, _, _, server)
    server.sync_min, server.sync_max = 0.002, 0.002
    local clients, calls, sent = {}, {}, 0
    for i = 1, 60 do
      clients[i] = assert(zk.connect())
      assert(clients[i]:sync())
      calls[i], sent = adding(clients[i], 1), sent - clients[i]:metrics().frames_out
    end
    all(zk, calls)
    for _, client in ipairs(clients) do
      sent = sent + client:metrics().frames_out
    end
    assert.equal(#clients, c:counter("/n"):get())
    assert.is_true(sent / #clients < 20, sent / #clients)
  end))
end)
