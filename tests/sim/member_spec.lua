-- Members while things go wrong: cases that seeds have found.
local new_world = require("support.world")

local TIMEOUT = 6 -- seconds, of the sessions

-- A member whose node somebody deletes, and which is closed while it is being made again: its first
-- connection falls silent `after` so many seconds, and breaks when it has been closed.
local function closed_while_healing(after)
  local world, server, start = new_world()
  local left, watches
  local main = start("main", function(zk)
    local c = assert(zk.connect({ timeout = 100 }))
    local member = assert(c:member("/m", "data"))
    zk.sleep(2 - zk.now())
    member:close()
    zk.sleep(10 - zk.now())
    left = c:exists("/m")
    watches = server.core:info().watches
  end, TIMEOUT)
  start("other", function(zk)
    local c = assert(zk.connect())
    zk.sleep(1 - zk.now())
    assert(c:delete("/m"))
  end, TIMEOUT)
  world:run(0.9)
  local link = world.network:links_of("main")[1]
  world:run(1 + after)
  link:lose("there")
  link:lose("back")
  world:run(60)
  assert.equal(0, main.status, main.failure)
  return left, watches
end

describe("a member", function()
  it("stays away when it is closed while its node is made again #heavy", function()
    for i = 0, 80 do
      local left, watches = closed_while_healing(i * 1e-4)
      assert.is_false(left, ("silent after %g ms"):format(i / 10))
      assert.equal(0, watches, ("silent after %g ms"):format(i / 10))
    end
  end)
end)

describe("a member whose name is taken", function()
  -- One program has the name and is killed after `dies` seconds; the next wants it from the first second on.
  -- What the next is told, and when.
  local function follow(dies, options, meanwhile)
    local world, server, start = new_world()
    local told = {}
    local first = start("first", function(zk)
      assert(assert(zk.connect()):group("/g"):join("web", "first"))
      zk.sleep(1000)
    end, TIMEOUT)
    start("next", function(zk)
      local c = assert(zk.connect())
      zk.sleep(1 - zk.now())
      local member, _, code = c:group("/g"):join("web", "next", options)
      told.at, told.code = zk.now(), code
      told.data = c:get("/g/web")
      told.watches = server.core:info().watches -- the first has one
      if member then
        zk.sleep(1)
        told.later = c:get("/g/web")
      end
    end, TIMEOUT)
    world:run(dies)
    first:kill()
    if meanwhile then
      meanwhile(world, server)
    end
    world:run(100)
    return told
  end

  it("waits until the session of before a crash has ended", function()
    for _, told in ipairs({ follow(2, { wait = 30 }), follow(1), follow(1, {}) }) do
      assert.is_nil(told.code)
      assert.same({ "next", "next" }, { told.data, told.later })
      assert.is_true(told.at > 2 and told.at < 2 + 2 * TIMEOUT, told.at)
    end
  end)

  it("waits longer by default if a restart of the server renews that session", function()
    local told = follow(1, nil, function(world, server)
      world:run(TIMEOUT - 1)
      server:crash()
      world:run(2 * TIMEOUT - 3)
      server:start()
    end)
    assert.same({ "next" }, { told.data, told.code })
    assert.is_true(told.at > 1 + 2 * TIMEOUT, told.at)
  end)

  it("is refused when the wait is over", function()
    local told = follow(50, { wait = 5 })
    assert.same({ "NODEEXISTS", "first", 1 }, { told.code, told.data, told.watches })
    assert.is_true(told.at >= 6 and told.at < 6.1, told.at)
  end)

  it("is refused after two session timeouts by default", function()
    local told = follow(50)
    assert.same({ "NODEEXISTS", "first", 1 }, { told.code, told.data, told.watches })
    assert.is_true(told.at >= 1 + 2 * TIMEOUT and told.at < 1.1 + 2 * TIMEOUT, told.at)
  end)
end)
