local host = require("c.server.host")
local prepared = require("c.server.prepared")

local create, delete, set = prepared.create, prepared.delete, prepared.set

local function container(path)
  return create(path, { op = 19, flags = 4 })
end

local function ttl(path, ttl_ms)
  return create(path, { op = 21, flags = 5, ttl_ms = ttl_ms })
end

--- now and wall go on alike; the session of a world may end on the way.
local function new(options)
  options.ttl_nodes, options.now, options.wall = true, 1000, 100000
  local world = prepared.new(options)
  world.now = 1000
  return world
end

--- Ticks at every deadline up to `ms` later, all durable at once. Gives the paths that were reaped.
local function pass(world, ms)
  local stop, reaped = world.now + ms, {}
  world.core:commit()
  while true do
    local deadline = world.core:reap_deadline()
    local ended = not deadline or deadline > stop
    world.now = ended and stop or math.max(world.now, deadline)
    world.core:set_time(world.now, world.now + 99000)
    world.core:tick()
    for _, entry in ipairs(world:log()) do
      local fields = prepared.decode(entry.payload)
      if fields.type == 20 then
        assert.is_nil(fields.session_id)
        assert.is_nil(fields.cxid)
        reaped[#reaped + 1] = fields.path
      end
    end
    world.core:commit()
    if ended then
      return reaped
    end
  end
end

describe("a container", function()
  it("is made by a flag or by an operation", function()
    local world = new({})
    world:made(container("/a"), create("/b", { flags = 4 }), create("/c", { op = 15, flags = 4 }),
      create("/d", { op = 19 }))
    world.core:commit()
    for _, path in ipairs({ "/a", "/b", "/c", "/d" }) do
      assert.are.equal("0x8000000000000000", world.core:node(path).stat.ephemeral_owner)
    end
    world:free()
  end)

  it("goes when it has lost its last child, at the next round", function()
    local world = new({ reap_interval = 60000 })
    world:made(container("/c"), create("/c/a"), create("/c/b"), create("/plain"),
      create("/plain/x"), delete("/plain/x"))
    world.core:commit()
    assert.are.same({}, pass(world, 70000))
    world:made(delete("/c/a"))
    assert.are.same({}, pass(world, 60000))
    world:made(delete("/c/b"))
    assert.are.same({ "/c" }, pass(world, 60000))
    assert.is_nil(world.core:node("/c"))
    assert.is_truthy(world.core:node("/plain"))
    world:free()
  end)

  it("that never had one stays", function()
    local world = new({ reap_interval = 1000 })
    world:made(container("/c"))
    assert.are.same({}, pass(world, 100000))
    world:free()
  end)

  it("that never had one goes where that is limited, and a setData counts as use", function()
    local world = new({ reap_interval = 1000, container_unused = 5000 })
    world:made(container("/c"), container("/d"))
    world.core:commit()
    assert.are.same({}, pass(world, 5000))
    world:made(set("/d", "x"))
    assert.are.same({ "/c" }, pass(world, 3000))
    assert.are.same({ "/d" }, pass(world, 5000))
    world:free()
  end)

  it("with news on their way is left to the next round", function()
    local world = new({ reap_interval = 1000 })
    world:made(container("/c"), create("/c/a"), delete("/c/a"))
    world.core:commit()
    world:made(create("/c/b")) -- prepared, not durable
    world.core:set_time(2000, 101000)
    world.core:tick()
    local waiting = world.core:waiting()
    assert.are.equal(1, #waiting)
    world.now = 2000
    assert.are.same({}, pass(world, 5000))
    world:made(delete("/c/b"))
    assert.are.same({ "/c" }, pass(world, 2000))
    world:free()
  end)
end)

describe("a node with a time to live", function()
  it("goes when the time since its last setData is over and it has no children", function()
    local world = new({ reap_interval = 100 })
    world:made(ttl("/t", 1000), ttl("/u", 1000), ttl("/v", 1000))
    world.core:commit()
    assert.are.same({}, pass(world, 900))
    world:made(set("/u", "x"), create("/v/child"))
    assert.are.same({ "/t" }, pass(world, 900))
    assert.are.same({ "/u" }, pass(world, 300))
    world:made(delete("/v/child")) -- children do not move its time
    assert.are.same({ "/v" }, pass(world, 200))
    world:free()
  end)

  it("expires if a faulty leader has given it the earliest possible time, as an unused container does", function()
    local world = new({ reap_interval = 100, container_unused = 1000 })
    world.core:set_time(world.now, -2 ^ 63)
    world:made(container("/c"), ttl("/t", 1000))
    assert.are.same({ "/c", "/t" }, pass(world, 200))
    world:free()
  end)

  it("is gone one millisecond past its time, not at it", function()
    local world = new({ reap_interval = 1 })
    world:made(ttl("/t", 500))
    world.core:commit()
    assert.are.same({}, pass(world, 500))
    assert.are.same({ "/t" }, pass(world, 1))
    world:free()
  end)

  it("takes its longest time as it is", function()
    local world = new({ reap_interval = 1000 })
    world:made(ttl("/t", "0xffffffffff"))
    world.core:commit()
    world.core:set_time(1e6, 2 ^ 39)
    world.core:tick()
    assert.are.equal(0, #world.core:waiting())
    world:free()
  end)
end)

describe("the reaper", function()
  it("has nothing to wait for where there is no such node", function()
    local world = new({})
    assert.is_nil(world.core:reap_deadline())
    world:made(create("/a"))
    world.core:commit()
    assert.is_nil(world.core:reap_deadline())
    world:made(container("/c"))
    world.core:commit()
    assert.are.equal(61000, world.core:reap_deadline())
    world:free()
  end)

  it("deletes at its rate, and looks at many in small steps", function()
    local world = new({ reap_interval = 60000, reap_per_minute = 600 }) -- one each 100 ms
    for i = 1, 400 do
      world:made(ttl("/t" .. i, 10 ^ 9), container("/c" .. i))
    end
    for i = 1, 50 do
      world:made(ttl("/gone" .. i, 1))
    end
    world.core:commit()
    assert.are.equal(0, #pass(world, 59000))
    local count = #pass(world, 1000 + 2000)
    assert.is_true(count >= 18 and count <= 21, count)
    assert.are.equal(50 - count, #pass(world, 4000))
    assert.are.equal(0, #pass(world, 40000))
    world:free()
  end)

  it("keeps its place while nodes come and go", function()
    local world = new({ reap_interval = 1000, reap_per_minute = 60000 })
    for i = 1, 600 do
      world:made(ttl("/t" .. i, 1))
    end
    world.core:commit()
    local gone = {}
    for round = 1, 700 do
      world.now = world.now + 2
      world.core:set_time(world.now + 1000, world.now + 100000)
      world.core:tick()
      for _, entry in ipairs(world:log()) do
        gone[#gone + 1] = prepared.decode(entry.payload).path
      end
      world.core:commit()
      if round % 3 == 0 then -- somebody else deletes, and creates
        for _, path in ipairs({ "/t" .. round, "/t" .. round + 1 }) do
          if world.core:node(path) then
            world:made(delete(path))
          end
        end
        world:made(create("/x" .. round), delete("/x" .. round))
        world.core:commit()
        world:log()
      end
    end
    for path in pairs(world.core:tree()) do
      assert.is_nil(path:find("^/t"), path)
    end
    assert.is_true(#gone > 300)
    assert.are.equal(0, world:free().bytes)
  end)

  --- A server whose `count` TTL nodes are all due at its next tick.
  local function with_expired(count, options, prefix)
    local world = new(options)
    for i = 1, count do
      world:made(ttl((prefix or "/t") .. i, 1))
    end
    pass(world, (options.reap_interval or 60000) - 1)
    return world
  end

  --- Ticks `count` times, `ms` apart, and commits nothing. Returns the number of new transactions.
  local function tick(world, count, ms)
    for _ = 1, count do
      world.now = world.now + ms
      world.core:set_time(world.now, world.now + 99000)
      world.core:tick()
    end
    return #world:log()
  end

  --- Raises the budget for uncommitted deletes.
  local function add_pending_write(world)
    world:made(create("/large", { data = ("x"):rep(1000000) }))
    world:log()
  end

  -- Apache ZooKeeper also treats 45000 as one per millisecond.
  for rate, expected in pairs({ [10000] = 10, [45000] = 60, [60000] = 60, [100000] = 100, [250000] = 250 }) do
    it(("deletes %d nodes in 60 ms with maxPerMinute=%d"):format(expected, rate), function()
      local world = with_expired(300, { reap_per_minute = rate })
      assert.are.equal(expected, #pass(world, 60))
      world:free()
    end)
  end

  -- The first is Apache ZooKeeper's rate; the second takes half the interval; the third is the highest.
  for interval, expected in pairs({ [4000] = 5, [400] = 90, [20] = 450 }) do
    it(("deletes %d of 600 nodes in 30 ms by default, with checkIntervalMs=%d"):format(expected, interval), function()
      local world = with_expired(600, { reap_interval = interval })
      for i = 1, 300 do -- these are not due, and do not count
        world:made(ttl("/live" .. i, 10 ^ 9))
      end
      world.core:commit()
      pass(world, 8)
      assert.is_near(expected, #pass(world, 30), 1)
      world:free()
    end)
  end

  it("deletes an expired node behind 2000 live ones in a few steps", function()
    local world = new({ reap_interval = 100 })
    for i = 1, 2000 do
      world:made(ttl("/live" .. i, 10 ^ 9))
    end
    world:made(ttl("/t", 1))
    pass(world, 99)
    assert.are.same({ "/t" }, pass(world, 5))
    world:free()
  end)

  it("ends a round although containers are emptied faster than it deletes them", function()
    local world = new({ reap_interval = 100, reap_per_minute = 6000 })
    world:made(ttl("/t", 1))
    for i = 1, 100 do
      world:made(container("/c" .. i), create("/c" .. i .. "/a"), delete("/c" .. i .. "/a"))
      pass(world, 5)
    end
    assert.is_nil(world.core:node("/t"))
    world:free()
  end)

  it("keeps pace with nodes that become due after it has counted", function()
    for _, is_ttl in ipairs({ true, false }) do
      local world = new({ reap_interval = 100 })
      for i = 1, 400 do
        if is_ttl then
          world:made(ttl("/n" .. i, 90 + i))
        else
          world:made(container("/n" .. i), create("/n" .. i .. "/a"))
        end
      end
      pass(world, 90)
      for i = 1, 600 do
        if not is_ttl and i <= 400 then
          world:made(delete("/n" .. i .. "/a"))
        end
        pass(world, 1)
      end
      assert.is_nil(world.core:node("/n400"))
      world:free()
    end
  end)

  it("keeps its rate if its ticks are late", function()
    local world = with_expired(600, { reap_per_minute = 900000 })
    add_pending_write(world)
    assert.is_near(150, tick(world, 10, 1), 1)
    assert.is_near(300, tick(world, 2, 10), 1)
    world:free()
  end)

  it("does not make up for a long pause, and takes small steps at any rate", function()
    for rate, expected in pairs({ [10000] = 3, [0x7fffffff] = 256 }) do
      local world = with_expired(600, { reap_per_minute = rate })
      add_pending_write(world)
      tick(world, 1, 1)
      assert.are.equal(expected, tick(world, 1, 30000))
      world:free()
    end
  end)

  it("continues while clients use all of globalOutstandingLimit", function()
    local world = with_expired(50, { outstanding_max = 3, reap_per_minute = 900000 })
    world:made(create("/a"), create("/b"), create("/c"))
    world:log()
    assert.are.equal(50, tick(world, 10, 1))
    world:free()
  end)

  it("deletes one node per step while its uncommitted deletes exceed the clients' writes by 32 KiB", function()
    local world = with_expired(200, { reap_per_minute = 900000 }, "/" .. ("t"):rep(2000))
    tick(world, 3, 1)
    assert.are.equal(10, tick(world, 10, 1))
    add_pending_write(world)
    assert.is_true(tick(world, 1, 1) >= 15)
    world:free()
  end)

  it("limits its uncommitted deletes to 2 MiB", function()
    local world = with_expired(60, { reap_per_minute = 900000 }, "/" .. ("t"):rep(50000))
    local count = tick(world, 100, 1)
    assert.is_true(count >= 20 and count <= 42, count)
    assert.are.equal(60 - count, #pass(world, 100))
    world:free()
  end)

  it("ends a step after 1024 watch events", function()
    local h = host.new({ ttl_nodes = true, reap_interval = 100, reap_per_minute = 900000 })
    local c = h:attach()
    for i = 1, 15 do
      c:send("ttl", { path = "/t" .. i, data = "", acl = host.OPEN_ACL, flags = 5, ttl_ms = 1 })
    end
    h:settle()
    for _ = 1, 128 do
      c = h:attach()
      c:send("add_watch", { path = "/", kind = 1 })
    end
    c:receive()
    h:after(100)
    assert.are.equal(8, #c:receive())
    h:after(1)
    assert.are.equal(7, #c:receive())
    h:free()
  end)

  it("without memory tries again", function()
    local world = new({ reap_interval = 100 })
    local path = "/" .. ("t"):rep(600) -- Too long for a spare proposal, so the delete must allocate.
    world:made(ttl(path, 1))
    world.core:commit()
    world.core:set_time(2000, 102000)
    world.core:fail(1, 1e9)
    world.core:tick()
    world.core:fail(0)
    assert.are.equal(0, #world.core:waiting())
    world.now = 2000
    assert.are.same({ path }, pass(world, 200))
    world:free()
  end)
end)
