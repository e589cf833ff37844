-- Read-only mode, with the real client and three members in virtual time. Member 1 is cut off from the others.
local members = require("zklua.sim.member")
local nets = require("zklua.scheduler.sim_net")
local processes = require("zklua.sim.process")
local worlds = require("zklua.scheduler.sim_world")

local ALONE = members.address(1)
local QUORUM = members.address(2) .. "," .. members.address(3)

describe("read-only mode", function()
  local world, list

  local function start(read_only)
    world, list = worlds.new({ seed = 1 }), {}
    for id = 1, 3 do
      list[id] = members.new(world, { id = id, ensemble = members.lines(3), tick_time = 0.5, read_only = read_only })
    end
    world:run(2)
  end

  local function run(main)
    local client = processes.start(world, {
      name = "client", servers = ALONE, connect = { session_timeout = 10, log = function() end }, main = main,
    })
    world:run(200)
    assert.equal(0, client.status, client.failure)
  end

  local function lose_quorum()
    list[2]:crash()
    list[3]:crash()
  end

  local function await(zk, c, state)
    assert(zk.timeout(40, function()
      while c:state() ~= state do
        assert(zk.sleep(0.05))
      end
    end))
  end

  local function code_of(...)
    return (select(3, ...))
  end

  it("resumes a session after the grace period, rejects writes, and ends when the quorum is back", function()
    start(true)
    run(function(zk)
      local c = assert(zk.connect(ALONE, { readonly = true }))
      local id = c:session().id
      assert(c:create("/a", "old"))
      lose_quorum()
      local lost_at = world.time
      await(zk, c, "readonly")
      assert.is_true(world.time - lost_at >= 2)
      assert.equal(id, c:session().id)
      assert.equal("old", (c:get("/a")))
      assert.equal("NOTREADONLY", code_of(c:set("/a", "new")))
      assert.equal("NOTREADONLY", code_of(c:sync("/a")))
      assert.equal("NOTREADONLY", code_of(c:transaction():check("/a"):commit()))
      zk.sleep(30) -- heartbeats are answered
      assert.equal("readonly", c:state())
      list[2]:start()
      await(zk, c, "connected")
      assert.equal(id, c:session().id)
      assert(c:set("/a", "new"))
    end)
  end)

  it("gives new sessions only to clients that allow it, and logs none of them", function()
    start(true)
    run(function(zk)
      assert(assert(zk.connect()):create("/a", "old"))
      lose_quorum()
      zk.sleep(5)
      local logged = #list[1].disk.log
      assert.is_nil((zk.connect(ALONE, { timeout = 5 })))
      local c = assert(zk.connect(ALONE, { readonly = true }))
      assert.equal("readonly", c:state())
      assert.equal("old", (c:get("/a")))
      c:close()
      assert.equal(logged, #list[1].disk.log)
    end)
  end)

  it("lets no client keep or acquire a lock #heavy", function()
    start(true)
    run(function(zk)
      local c = assert(zk.connect(ALONE, { readonly = true }))
      local id, held = c:session().id, assert(c:lock("/l"):acquire())
      nets.of(world):part({ "zk1", "client" })
      await(zk, c, "disconnected")
      repeat
        assert.is_true(held.doubt)
        zk.sleep(0.1)
      until c:state() == "readonly"
      assert.is_false(held:valid())
      assert.is_true(held.lost:wait(0))
      assert.not_equal(id, c:session().id)
      assert.equal(1, #assert(c:children("/l"))) -- stale: the quorum has deleted it
      assert.is_nil((c:lock("/l"):acquire({ wait = 5 })))
      assert.is_nil((c:lock("/other"):acquire({ wait = 5 })))
      nets.of(world):heal()
      assert(assert(zk.connect(QUORUM)):lock("/l"):acquire({ wait = 1 }))
    end)
  end)

  it("is not entered by a member without data", function()
    world = worlds.new({ seed = 1 })
    members.new(world, { id = 1, ensemble = members.lines(3), read_only = true })
    run(function(zk)
      assert.is_nil((zk.connect(ALONE, { readonly = true, timeout = 20 })))
    end)
  end)

  it("is off by default", function()
    start(nil)
    run(function(zk)
      lose_quorum()
      assert.is_nil((zk.connect(ALONE, { readonly = true, timeout = 20 })))
    end)
  end)
end)
