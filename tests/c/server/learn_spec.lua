--- What a leader has decided, in a server that serves clients of its own or none yet: learned, given
--- to the disk, and committed.
local codec = require("c.wire.codec")
local fast = require("c.fast")
local history = require("c.server.history")
local prep = require("zklua_testing").prep
local prepared = require("c.server.prepared")
local txn = require("zklua_testing").txn

local create, delete, set = prepared.create, prepared.delete, prepared.set
local entry, create_entry = prepared.entry, prepared.create_entry
local DATA, CHILD, PERSISTENT = 1, 2, 4
local CREATED, DELETED, CHANGED, CHILDREN = 1, 2, 3, 4

local function fresh(more)
  local options = { seed = 3, ttl_nodes = true, now = 1, wall = 1 }
  for name, value in pairs(more or {}) do
    options[name] = value
  end
  return prep.new(options)
end

local function learn(core, ...)
  for _, payload in ipairs({ ... }) do
    assert.are.same({ "OK", false }, { core:learn(payload) })
  end
end

describe("what is learned", function()
  for _, served in ipairs({ false, true }) do
    it(served and "while clients are served gives the leader's tree"
      or "before anybody is served gives the leader's tree #heavy", function()
      for seed = 1, 12 do
        local random = codec.random(seed)
        local world, steps = history.run(seed, 150, seed % 4 * 3)
        local core = fresh()
        if served then
          core:start()
        end
        local committed = 0
        for i, step in ipairs(steps) do
          fast.same({ "OK", false }, { core:learn(step.payload) })
          local zxid, payload = core:next()
          fast.equal(("0x%x"):format(i), zxid)
          fast.equal(step.payload, payload)
          if random.below(4) == 0 or i == #steps then
            local before = committed
            committed = i - (i < #steps and random.below(i - committed + 1) or 0)
            core:commit(committed - before)
            if committed > 0 then
              local note = ("seed %d, zxid %d"):format(seed, committed)
              fast.same(steps[committed].tree, core:tree(), note)
              fast.equal(steps[committed].digest, core:state().digest, note)
              fast.same(steps[committed].sessions, core:sessions(), note)
            end
          end
        end
        assert.are.equal(0, core:free().bytes)
        assert.are.equal(0, world:free().bytes)
      end
    end)
  end

  it("happens when it is committed, and watches hear of it", function()
    local world = prepared.new()
    local core = world.core
    core:watch(1, "/a", DATA)
    core:watch(1, "/", CHILD)
    core:watch(1, "/a/b", PERSISTENT)
    world:heard()
    learn(core, create_entry("/a", "0x2"), create_entry("/a/b", "0x3"),
      entry({ type = 5, path = "/a/b", data = "x", version = 1, zxid = "0x4" }),
      entry({ type = 2, path = "/a/b", zxid = "0x5" }))
    assert.are.same({}, world:heard())
    assert.is_nil(core:node("/a"))
    core:commit()
    assert.are.same({
      { CREATED, "/a", zxid = "0x2" }, { CHILDREN, "/", zxid = "0x2" },
      { CREATED, "/a/b", zxid = "0x3" }, { CHANGED, "/a/b", zxid = "0x4" },
      { DELETED, "/a/b", zxid = "0x5" },
    }, world:heard())
    world:free()
  end)

  it("and meets its own effect is told to nobody", function()
    local world = prepared.new()
    world:made(create("/a"), create("/b"), delete("/b"))
    world.core:commit()
    world.core:watch(1, "/a", PERSISTENT)
    world.core:watch(1, "/b", PERSISTENT)
    world.core:watch(1, "/", PERSISTENT)
    world:heard()
    learn(world.core, create_entry("/a", "0x5", { acl = prepared.read_acl }),
      entry({ type = 2, path = "/b", zxid = "0x6" }),
      entry({ type = 5, path = "/b", data = "x", version = 1, zxid = "0x7" }))
    world.core:commit()
    assert.are.same({}, world:heard())
    assert.are.same(prepared.read_acl, world.core:node("/a").items)
    world:free()
  end)

  it("deletes with what is below, and all of that is told", function()
    local world = prepared.new()
    local long = "/a/" .. ("x"):rep(3000)
    world:made(create("/a"), create(long), create(long .. "/y"))
    world.core:commit()
    world.core:watch(1, "/a", DATA)
    world.core:watch(1, long, DATA)
    world.core:watch(1, long .. "/y", DATA)
    world:heard()
    learn(world.core, entry({ type = 2, path = "/a", zxid = "0x5" }))
    world.core:commit()
    assert.are.same({ { DELETED, long .. "/y", zxid = "0x5" }, { DELETED, long, zxid = "0x5" },
      { DELETED, "/a", zxid = "0x5" } }, world:heard())
    assert.are.equal(0, world:free().bytes)
  end)

  it("deletes the nodes of a new tree, before any other node was created", function()
    for _, fields in ipairs({
      { type = 2, path = "/zookeeper" },
      { type = 20, path = "/zookeeper" },
      { type = -11, paths = { "/zookeeper" } },
      { type = 14, parts = { { type = 2, path = "/zookeeper" } } },
    }) do
      local core = fresh()
      core:start()
      learn(core, entry(fields))
      core:commit()
      assert.is_nil(core:node("/zookeeper"))
      assert.are.equal(0, core:free().bytes)
    end
  end)

  it("may give an ephemeral node a child, and its session then expires only without that child", function()
    local core = fresh()
    learn(core, entry({ type = -10, timeout_ms = 4000 }), create_entry("/leaf", "0x2", { ephemeral = true }),
      create_entry("/e", "0x3", { ephemeral = true }), create_entry("/e/child", "0x4"))
    core:commit()
    core:start()
    local now = 1
    local function pass_time()
      for _ = 1, 8 do
        now = now + 1000
        core:set_time(now, now)
        core:tick()
        core:commit()
      end
    end
    pass_time()
    assert.is_not_nil(core:node("/leaf"))
    assert.is_not_nil(core:node("/e/child"))
    assert.are.equal("OK", (core:ask(core:open(), delete("/e/child"))))
    pass_time()
    assert.is_nil(core:node("/leaf"))
    assert.is_nil(core:node("/e"))
    assert.are.equal(0, core:free().bytes)
  end)

  it("ends a session with all its nodes, also where none is named", function()
    local world = prepared.new()
    world:made(create("/e", { flags = 1 }), create("/f", { flags = 1 }))
    world.core:commit()
    local watcher = world.core:open()
    world.core:watch(watcher, "/e", DATA)
    world:heard(watcher)
    learn(world.core, entry({ type = -11, paths = false, zxid = "0x5",
      session_id = world.session_id }))
    world.core:commit()
    assert.are.same({ { DELETED, "/e", zxid = "0x5" } }, world:heard(watcher))
    assert.is_nil(world.core:node("/f"))
    assert.is_nil(world.core:sessions()[world.session_id])
    assert.are.equal(0, world:free().bytes)
  end)

  it("keeps the usage of quotas right", function()
    local world = prepared.new()
    world:made(create("/q"), create("/zookeeper/quota/q"),
      create("/zookeeper/quota/q/zookeeper_limits", { data = "count=9,bytes=99" }),
      create("/zookeeper/quota/q/zookeeper_stats", { data = "count=0,bytes=0" }))
    world.core:commit()
    learn(world.core, create_entry("/q/a", "0x6", { data = "abc" }),
      create_entry("/q/b", "0x7", { data = "d" }), entry({ type = 2, path = "/q/b", zxid = "0x8" }))
    world.core:commit()
    assert.are.equal("count=2,bytes=3",
      world.core:node("/zookeeper/quota/q/zookeeper_stats").data)
    world:free()
  end)

  for _, case in ipairs({
    { "what comes again is skipped", { "0x1", "0x2" }, "0x2", "OK", true },
    { "a gap is refused", { "0x1" }, "0x3", "CORRUPT" },
    { "a gap behind what is not committed", { "0x1", "0x2" }, "0x4", "CORRUPT" },
    { "an epoch begins with 1", { "0x1" }, "0x100000001", "OK" },
    { "an epoch that begins with 2 has lost something", { "0x1" }, "0x100000002", "CORRUPT" },
    { "an earlier epoch is skipped", { "0x200000001" }, "0x100000002", "OK", true },
  }) do
    it("in order: " .. case[1], function()
      local core = fresh()
      for i, zxid in ipairs(case[2]) do
        learn(core, create_entry("/n" .. i, zxid))
      end
      local status, skipped = core:learn(create_entry("/new", case[3]))
      assert.are.same({ case[4], case[5] or false }, { status, skipped })
      assert.are.equal(0, core:free().bytes)
    end)
  end

  it("is refused when it is no transaction: every beginning of one", function()
    local core = fresh()
    local payload = entry({ type = 5, path = "/a", data = "abc", version = 1, zxid = "0x1" })
    for size = 0, #payload - 1 do
      local status, _, why = core:learn(payload:sub(1, size))
      assert.are.equal("CORRUPT", status)
      assert.is_true(#why > 0)
    end
    for _, path in ipairs({ "", "/", "a", "//a" }) do
      assert.are.equal("CORRUPT", (core:learn(create_entry(path, "0x1"))))
    end
    for _, fields in ipairs({ { type = 2, path = "/" }, { type = 2, path = "" },
      { type = 20, path = "/" }, { type = -11, paths = { "/a", "/" } } }) do
      fields.zxid = "0x1"
      assert.are.equal("CORRUPT", (core:learn(entry(fields))))
    end
    assert.is_nil(core:next())
    assert.are.equal(0, core:free().bytes)
  end)

  it("without memory is not learned: each allocation in turn; committing takes none", function()
    for _, fields in ipairs({
      { type = 1, path = "/p/new", data = "data", acl = prepared.read_acl, parent_cversion = 1,
        ephemeral = true },
      { type = 5, path = "/p", data = ("x"):rep(2000), version = 1 },
      { type = 7, path = "/p", acl = prepared.read_acl, version = 1 },
      { type = -10, timeout_ms = 5000, session_id = "0x77" },
      { type = -11, paths = false },
      { type = 2, path = "/p" },
      { type = 14, parts = { { type = 1, path = "/p/a", data = "d", acl = prepared.read_acl,
        parent_cversion = 1 }, { type = 5, path = "/p/a", data = ("y"):rep(900), version = 1 } } },
    }) do
      fields.zxid = "0x2"
      local payload, request, status = entry(fields), 0, nil
      repeat
        request = request + 1
        local core = fresh()
        core:start()
        learn(core, create_entry("/p", "0x1", { ephemeral = true }))
        core:fail(request)
        status = core:learn(payload)
        core:fail(0)
        if status ~= "OK" then
          assert.are.equal("NOMEM", status)
          learn(core, payload)
        end
        core:exhaust()
        core:commit()
        core:relieve()
        assert.are.equal("0x2", core:state().zxid)
        assert.are.equal(0, core:free().bytes)
      until status == "OK"
      assert.is_true(request > 2)
    end
  end)
end)

describe("the leader's digest", function()
  local CONTRADICTS = 14 -- ZKL_NEWS_DIGEST

  --- Two servers, one of which has lost a node; and the entries of what is asked of the other.
  local function apart(...)
    local leader, core = prepared.new(), fresh()
    leader:made(create("/a"), create("/lost"))
    local before = leader:log()
    leader.core:commit()
    core:replay(leader.first_entry)
    core:replay(before[1].payload)
    local other = txn.decode(before[2].payload)
    other.path, other.digest = "/found", nil
    core:replay((txn.encode(other)))
    leader:made(...)
    return leader, core, leader:log()
  end

  it("contradicts: told once, counted each time, and again after it has agreed", function()
    local leader, core, entries = apart(set("/a", "1"), set("/a", "2"), create("/found"),
      delete("/lost"), set("/a", "3"))
    core:start()
    for _, one in ipairs(entries) do
      learn(core, one.payload)
    end
    core:commit()
    assert.are.same({ CONTRADICTS }, core:news())
    assert.is_true(core:state().contradictions >= 3)
    leader:free()
    core:free()
  end)

  it("says nothing while nobody is served", function()
    local leader, core, entries = apart(set("/a", "1"))
    learn(core, entries[1].payload)
    core:commit()
    assert.are.same({}, core:news())
    assert.are.equal(0, core:state().contradictions)
    leader:free()
    core:free()
  end)
end)
