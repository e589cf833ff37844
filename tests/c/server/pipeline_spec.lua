-- Pipelines whose replies do not fit into a connection's output.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local LARGE = ("x"):rep(500000)
local MIB = 1024 * 1024

for _, role in ipairs({ "standalone server", "leader", "follower" }) do
  describe("a pipeline at a " .. role, function()
    local all, h, c, other

    before_each(function()
      if role == "standalone server" then
        h = host.new()
        all, c, other = h, h:attach(), h:attach()
      else
        all = ensemble.new(1)
        h = all.members[role == "leader" and 1 or 2]
        c, other = all:attach(h), all:attach(h)
      end
      other:create("/x")
      other:create("/big")
      all:settle()
      other:receive()
    end)

    after_each(function()
      all:free()
    end)

    --- Sends a write, `count` reads of /big, and a read and a write of /x. The client reads no reply yet.
    local function send(count, name, fields)
      c.stuck = true
      c:set("/x", "old")
      for _ = 1, count do
        c:send(name or "get", fields or { path = "/big" })
      end
      c:get("/x", true)
      c:set("/x", "new")
      all:settle()
    end

    local function expect_order()
      c.stuck = false
      c:take_output()
      all:settle()
      local replies = c:receive()
      assert.are.equal("changed", table.remove(replies, #replies - 1).event)
      assert.are.equal("old", replies[#replies - 1].result.data)
      assert.are.equal(c.xid, #replies)
      for i, reply in ipairs(replies) do
        assert.are.same({ i, 0 }, { reply.xid, reply.code })
        assert.is_true(i == 1 or tonumber(reply.zxid) >= tonumber(replies[i - 1].zxid))
      end
    end

    local function expect_bounded_order()
      assert.is_true(h.server:count().memory_bytes < 16 * MIB)
      expect_order()
    end

    it("does not let a write pass large reads #heavy", function()
      other:set("/big", LARGE)
      all:settle()
      send(40)
      expect_bounded_order()
    end)

    it("does not let it pass reads of a value that the pipeline itself makes large #heavy", function()
      c:set("/big", LARGE)
      send(40, "multi_read", { operations = { { op = host.op.get, path = "/big" } } })
      expect_bounded_order()
    end)

    it("does not let it pass listings that the pipeline itself makes large #heavy", function()
      for i = 1, 50 do
        c:create("/big/" .. LARGE:sub(1, 10000) .. i)
      end
      send(40, "get_children")
      expect_bounded_order()
    end)

    it("does not let it pass listings that are large already #heavy", function()
      other:create("/big/" .. LARGE)
      all:settle()
      send(40, "get_children")
      expect_bounded_order()
    end)

    it("does not let it pass reads of a value that another session is making large #heavy", function()
      other:set("/big", LARGE:sub(1, 100000))
      send(200)
      expect_bounded_order()
    end)

    it("does not let it pass reads of that value after a sync #heavy", function()
      other:set("/big", LARGE)
      c:send("sync", { path = "/" })
      send(40)
      expect_bounded_order()
    end)

    it("does not let it pass reads of a node that another session is creating #heavy", function()
      other:create("/new", { data = LARGE:sub(1, 100000) })
      send(200, "get", { path = "/new" })
      expect_bounded_order()
    end)

    it("does not let a close force out large reads after a sync #heavy", function()
      other:set("/big", LARGE)
      c.stuck = true
      c:send("sync", { path = "/" })
      for _ = 1, 40 do
        c:get("/big")
      end
      c:send("close")
      all:settle()
      assert.is_true(h.server:count().memory_bytes < 16 * MIB)
      c.stuck = false
      c:take_output()
      all:settle()
      assert.are.equal("42 OK", c:brief()[42])
    end)

    it("has its pings answered in their places", function()
      c:send("ping")
      c:get("/x")
      c:set("/x", "new")
      c:send("ping")
      c:send("ping")
      c:send("sync", { path = "/" })
      c:send("ping")
      c:send("close")
      all:settle()
      assert.are.same({ "-2 OK", "1 OK", "2 OK", "-2 OK", "-2 OK", "3 OK", "-2 OK", "4 OK" }, c:brief())
    end)

    it("keeps its order when events fill the output before its reads run #heavy", function()
      local path = "/" .. LARGE
      c:send("add_watch", { path = path, kind = 0 })
      other:create(path)
      for _ = 1, 10 do
        other:set(path, "")
      end
      send(0)
      c.stuck = false
      c:take_output()
      local replies = c:receive()
      assert.are.equal("old", replies[#replies - 2].result.data)
    end)

    it("commits small writes together, although there are reads between them", function()
      c:send("sync", { path = "/" }) -- once answered, it holds up no write
      all:settle()
      local count = role == "follower" and 60 or 400
      for _ = 1, count do
        c:set("/x", "value")
        c:get("/x")
      end
      assert.are.equal(2 * count, h.server:count().outstanding)
    end)

    it("of a client that does not read leaves the other sessions their pipelines", function()
      c:set("/big", LARGE)
      send(2000)
      local before = h.server:count().outstanding
      for _ = 1, 100 do
        other:set("/x", "other")
      end
      assert.are.equal(before + 100, h.server:count().outstanding)
      all:settle()
      assert.are.equal(100, #other:receive())
    end)

    it("does not keep the session of a client that has stopped reading", function()
      other:set("/big", LARGE)
      other:send("close")
      send(2000)
      for _ = 1, 130 do
        all:set_time(h.now + 100)
        for _, member in ipairs(all.members or { h }) do
          member.server:tick()
        end
        all:settle()
      end
      assert.are.equal(0, h.server:count().sessions)
    end)
  end)
end

describe("a pipeline with syncs at a learner", function()
  local all, h, learner, c, other

  local function start(options)
    all = ensemble.new(1, options)
    h, learner = all.members[2], all.learners[1]
    c, other = all:attach(h), all:attach(all.leader)
    other:create("/x")
    other:create("/big")
    all:settle()
  end

  before_each(start)

  after_each(function()
    all:free()
  end)

  --- The leader answers what the learner has forwarded so far.
  local function exchange()
    all:forward(learner)
    while all:answer(learner) do end
    all:propose()
    all:commit()
    while all:hear(learner) do end
    all:sync(learner)
  end

  local FIELDS = {
    create = { path = "/new", data = "", flags = 2, acl = host.OPEN_ACL },
    multi = { operations = { { op = host.op.set, path = "/x", data = "", version = -1 } } },
    multi_read = { operations = { { op = host.op.get, path = "/x" } } },
    set = { path = "/x", data = "value", version = -1 },
  }

  --- Sends the named requests `count` times. Like a socket, it passes on several at once.
  local function send(count, names, path)
    local frames = {}
    for _ = 1, count do
      for name in names:gmatch("%S+") do
        c.xid = c.xid + 1
        c:expect(c.xid, host.op[name])
        frames[#frames + 1] = host.request_frame(c.xid, host.op[name], FIELDS[name] or { path = path or "/x" })
      end
    end
    c:feed(table.concat(frames))
  end

  local function expect_replies(first)
    local replies = c:receive()
    assert.are.equal(c.xid - first + 1, #replies)
    for i, reply in ipairs(replies) do
      assert.are.equal(first + i - 1, reply.xid)
    end
    return replies
  end

  for _, case in ipairs({
    { "sync get set", 1, exchanges = 1 },
    { "sync get set", 200, exchanges = 14 },
    { "sync get create", 200, exchanges = 14, path = "/missing" },
    { "sync get_children multi", 200, exchanges = 14 },
    { "sync multi_read set", 200, exchanges = 14 },
    { "sync exists set", 200, exchanges = 1 },
    { "sync set", 200, exchanges = 1 },
    { "sync get", 200, exchanges = 1 },
  }) do
    it(("answers %d times %s by round trip %d"):format(case[2], case[1], case.exchanges), function()
      send(case[2], case[1], case.path)
      for _ = 1, case.exchanges do
        exchange()
      end
      expect_replies(1)
    end)
  end

  it("needs a few more if the requests arrive one by one, and each read sees the write before it", function()
    for _ = 1, 200 do
      send(1, "sync")
      send(1, "get")
      send(1, "set")
    end
    for _ = 1, 20 do
      exchange()
    end
    local replies = expect_replies(1)
    for i = 1, 200 do
      assert.are.equal(i - 1, replies[3 * i - 1].result.stat.version or 0)
    end
  end)

  local function expect_bounded_output()
    c.stuck = true
    all:settle()
    assert.is_true(h.server:count().memory_bytes < 16 * MIB)
    c.stuck = false
    for _ = 1, 10 do
      c:take_output()
      all:settle()
    end
    assert.are.equal(#LARGE, #expect_replies(1)[c.xid - 1].result.data)
  end

  it("has bounded output if the learner lacks a large value #heavy", function()
    other:set("/big", LARGE)
    send(60, "sync get set", "/big")
    expect_bounded_output()
  end)

  it("has bounded output if the value became large after an earlier sync #heavy", function()
    send(10, "sync get set")
    all:forward(learner)
    while all:answer(learner) do end
    all:propose()
    all:commit()
    other:set("/big", LARGE)
    send(60, "sync get set", "/big")
    while all:hear(learner) do end
    all:sync(learner)
    expect_bounded_output()
  end)

  for name, case in pairs({
    ["one client"] = { count = 1 },
    ["several clients"] = { count = 6 },
    ["a client under a memory limit"] = { count = 1, options = { memory_max = 16 * MIB } },
  }) do
    it("does not disconnect " .. name .. " if the value becomes large while it runs", function()
      all:free()
      start(case.options)
      local clients = {}
      for i = 1, case.count do
        clients[i] = all:attach(h)
      end
      for _, client in ipairs(clients) do
        c, client.stuck = client, true
        send(70, "sync get set", "/big")
      end
      all:forward(learner)
      while all:answer(learner) do end
      all:propose()
      all:commit()
      other:set("/big", LARGE)
      while all:hear(learner) do end
      all:sync(learner)
      all:settle()
      assert.are.equal(1 + case.count, h.server:count().connections)
      -- Beyond 16 MiB, an event would close a connection once the time for bursts is over.
      assert.is_true(h.server:count().memory_bytes < case.count * 16 * MIB)
    end)
  end
end)
