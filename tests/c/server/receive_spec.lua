--- A leader's tree on its way to a learner: what one server sends is what the other has then, in
--- whichever pieces it comes.
local codec = require("c.wire.codec")
local host = require("c.server.host")
local testing = require("zklua_testing")

local function empty(more)
  local options = { now = 1, wall = 1, seed = 5, history_max = 100000, ttl_nodes = true }
  for name, value in pairs(more or {}) do
    options[name] = value
  end
  return (assert(testing.server.new(options)))
end

--- A server with nodes of all kinds, whose last transactions wait for the disk.
local function leader()
  local world = host.new({ history_max = 100000, ttl_nodes = true })
  local one, other = world:attach(), world:attach()
  one:create("/p", { data = ("d"):rep(300) })
  one:create("/p/e", { flags = 1, data = "" })
  other:create("/f", { flags = 1, acl = { { permissions = 1, scheme = "ip", id = "::1" } } })
  one:ask("container", { path = "/c", flags = 4, acl = host.OPEN_ACL })
  one:ask("ttl", { path = "/t", flags = 5, ttl_ms = 900, acl = host.OPEN_ACL })
  one:set("/p", "new")
  world:settle()
  return world, one
end

local function assert_same(sender, receiver)
  assert.are.equal(sender:zxid(), receiver:zxid())
  assert.are.equal(sender:digest(), receiver:digest())
  local theirs, ours = sender:count(), receiver:count()
  for _, name in ipairs({ "nodes", "ephemerals", "sessions", "data_bytes" }) do
    assert.are.equal(theirs[name], ours[name], name)
  end
end

--- Feeds pieces of `step` bytes, each with what was left of those before. The last status, whether
--- it was whole, and what was left then.
local function receive(core, bytes, step)
  local left, at, status, taken, whole = "", 1, "OK", nil, false
  while at <= #bytes and status == "OK" and not whole do
    left = left .. bytes:sub(at, at + step - 1)
    at = at + step
    status, taken, whole = core:receive(left)
    left = left:sub(taken + 1)
  end
  return status, whole, left .. bytes:sub(at)
end

describe("a leader's tree", function()
  it("is the same behind the wire, in pieces of any size", function()
    local world = leader()
    local tree, zxid = world.server:send()
    assert.are.equal("BenWasHere", tree:sub(-10))
    for _, step in ipairs({ 1, 2, 7, 100, 5000 }) do
      local core = empty()
      core:receive_begin(zxid)
      assert.are.same({ "OK", true, "next" }, { receive(core, tree .. "next", step) })
      assert_same(world.server, core)
      assert.are.equal(zxid, core:last_zxid())
      assert.are.equal(zxid, core:history_start())
      assert.are.equal(0, core:free().bytes)
    end
    world:free()
  end)

  it("takes the place of whatever was there", function()
    local world = leader()
    local tree, zxid = world.server:send()
    local core = empty()
    core:receive_begin("0x900000000")
    receive(core, tree, 100)
    local payload = testing.txn.encode({ type = 1, path = "/other", data = "", parent_cversion = -1,
      acl = host.OPEN_ACL, zxid = "0x900000001", session_id = "0x7" })
    assert.are.equal("OK", (core:learn(payload))) -- and is never committed
    core:receive_begin(zxid)
    assert.are.same({ "OK", true, "" }, { receive(core, tree, 1000) })
    assert_same(world.server, core)
    assert.is_nil(core:next_txn())
    assert.are.equal(0, core:free().bytes)
    world:free()
  end)

  it("goes on with what the leader decides behind it, and its digests are compared", function()
    local world, client = leader()
    local tree, zxid = world.server:send()
    client:create("/p/x")
    client:set("/p", "changed")
    world:log()
    world:commit()
    for _, damaged in ipairs({ false, true }) do
      local core = empty()
      core:receive_begin(zxid)
      receive(core, damaged and tree:gsub("new", "old") or tree, 1000)
      core:start()
      local after = zxid
      for _ = 1, 2 do
        local payload
        after, payload = world.server:history(after)
        assert.are.equal("OK", (core:learn(payload)))
      end
      core:next_txn()
      core:next_txn()
      core:committed(after)
      -- What was damaged is written over by the second of them.
      assert.are.equal(damaged and 1 or 0, core:count().contradictions)
      assert.are.equal(world.server:digest(), core:digest())
      core:free()
    end
    world:free()
  end)

  it("is compared as well when it comes from the disk, which says nothing of its digest", function()
    local core = empty()
    core:restore_begin()
    core:restore_node({ path = "", data = "", acl_id = -1, stat = {} })
    core:restore_end("0x5")
    local function learn(zxid)
      local payload = testing.txn.encode({ type = 5, path = "/", data = "x", version = 1, zxid = zxid,
        session_id = "0x7", digest = "0x77" })
      assert.are.equal("OK", (core:learn(payload)))
      core:next_txn()
      core:committed(zxid)
      return core:count().contradictions
    end
    assert.are.equal(0, learn("0x6"))
    core:serve("observer")
    assert.are.equal(1, learn("0x7"))
    assert.are.equal("digest", core:event().kind)
    assert.are.equal(2, learn("0x8"))
    assert.is_nil(core:event())
    core:free()
  end)

  it("is not whole before its last byte, and damage is refused or harmless", function()
    local world = leader()
    local tree, zxid = world.server:send()
    local core = empty()
    for size = 0, #tree - 1 do
      core:receive_begin(zxid)
      local status, _, whole = core:receive(tree:sub(1, size))
      assert.are.same({ "OK", false }, { status, whole })
    end
    local random, refused = codec.random(3), 0
    for _ = 1, 3000 do
      local at = random.below(#tree) + 1
      core:receive_begin(zxid)
      local status = core:receive(tree:sub(1, at - 1) .. string.char(random.below(256))
        .. tree:sub(at + 1))
      if status ~= "OK" then
        refused = refused + 1
        assert.are.equal("CORRUPT", status)
        assert.is_true(#core:why() > 0)
      end
    end
    assert.is_true(refused > 100)
    assert.are.equal(0, core:free().bytes)
    world:free()
  end)

  it("is refused where it takes more than there is, though it never ends", function()
    local core, stat = empty({ received_max = 2000000 }), ("\255"):rep(8) .. ("\0"):rep(60)
    core:receive_begin(9)
    local count, status = 0, receive(core, ("\0"):rep(8) .. codec.str("") .. codec.str("") .. stat, 100)
    while status == "OK" and count < 1000 do
      count = count + 1
      status = receive(core, codec.str("/" .. count) .. codec.str(("x"):rep(10000)) .. stat, 20000)
    end
    assert.are.equal("CORRUPT", status)
    assert.are.equal("the leader's snapshot does not fit into this machine's memory", core:why())
    assert.is_true(count < 250)
    core:free()
  end)

  for _, case in ipairs({
    { "\255\255\255\255", "the leader's snapshot has an invalid count" },
    { "\0\0\0\0\0\0\0\1" .. ("\0"):rep(8) .. "\255\255\255\255",
      "the leader's snapshot has an invalid length field" },
    { "\0\0\0\0\0\0\0\0\255\255\255\255", "the leader's snapshot has an invalid length field" },
    { "\0\0\0\0\0\0\0\0\127\255\255\255", "the leader's snapshot has an invalid length field" },
    { "\0\0\0\0\0\0\0\0\0\0\0\1/\0\0\0\1x", "the leader's snapshot has an invalid end marker" },
    { "\0\0\0\0\0\0\0\0\0\0\0\1/\0\0\0\nBenWasHere", "there is no root node" },
  }) do
    it("is refused: " .. case[2] .. " (" .. #case[1] .. " bytes)", function()
      local core = empty()
      core:receive_begin("0x1")
      assert.are.equal("CORRUPT", (core:receive(case[1])))
      assert.are.equal(case[2], core:why())
      core:free()
    end)
  end

  it("without memory begins again: each allocation in turn", function()
    local world = leader()
    local tree, zxid = world.server:send()
    local request, status = 0, nil
    repeat
      request = request + 1
      local core = empty()
      core:fail(request)
      core:receive_begin(zxid)
      status = core:receive(tree)
      core:fail(0)
      if status ~= "OK" then
        assert.are.equal("NOMEM", status)
        core:receive_begin(zxid)
        assert.are.equal("OK", (core:receive(tree)))
      end
      assert_same(world.server, core)
      assert.are.equal(0, core:free().bytes)
    until status == "OK"
    assert.is_true(request > 10)
    world:free()
  end)
end)
