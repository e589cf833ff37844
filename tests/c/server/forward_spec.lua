--- What a client of a learner sees while its writes are judged by another server, and what the two
--- servers say to each other for that.
local codec = require("c.wire.codec")
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")
local txn = require("zklua_testing").txn
local txn_golden = require("c.server.txn_golden")

local op = host.op

describe("a client of a learner", function()
  local e, here, c
  before_each(function()
    e = ensemble.new(2, { tick = 2000, commands = "*", reconfig_enabled = true })
    here = e.learners[1].host
    c = assert(e:attach(here))
  end)
  after_each(function()
    e:free()
  end)

  --- One request and what comes of it.
  local function ask(client, name, fields)
    local xid = client:send(name, fields)
    e:settle()
    local list = client:receive()
    assert.are.equal(1, #list)
    assert.are.equal(xid, list[1].xid)
    return list[1]
  end

  it("has a session that every member knows, with an id of its own server", function()
    assert.are.equal("0x2", c.session:sub(1, 3))
    for _, member in ipairs(e.members) do
      assert.is_true(member.server:has_session(c.session))
    end
  end)

  it("is answered as by a server that stands alone", function()
    local created = ask(c, "create", { path = "/a", data = "1", acl = host.OPEN_ACL })
    assert.are.equal("/a", created.result.path)
    local made = ask(c, "create2", { path = "/s-", data = "", acl = host.OPEN_ACL, flags = 2 })
    assert.are.equal("/s-0000000001", made.result.path)
    assert.are.equal(made.zxid, made.result.stat.czxid)
    local set = ask(c, "set", { path = "/a", data = "22", version = 0 })
    assert.are.equal(1, set.result.stat.version)
    assert.are.equal(2, set.result.stat.data_length)
    assert.are.equal(-103, ask(c, "set", { path = "/a", data = "3", version = 0 }).code)
    assert.are.equal(-101, ask(c, "delete", { path = "/none", version = -1 }).code)
    local lists = ask(c, "set_acl", { path = "/a", acl = host.OPEN_ACL, version = -1 })
    assert.are.equal(1, lists.result.stat.aversion)
    assert.are.equal("22", ask(c, "get", { path = "/a" }).result.data)
    assert.are.equal(0, ask(c, "delete", { path = "/a", version = -1 }).code)
    assert.are.equal(-6, ask(c, "reconfig", { joining = "x" }).code)
  end)

  it("gets the results of a multi by what it asked for", function()
    local function create(number, path)
      return { op = number, path = path, data = "", acl = host.OPEN_ACL }
    end
    local made = ask(c, "multi", { operations = {
      create(op.create, "/m"), create(op.create2, "/m/a"),
      { op = op.set, path = "/m", data = "x", version = -1 }, { op = op.check, path = "/m", version = 1 },
    } }).result.items
    assert.are.same({ op.create, op.create2, op.set, op.check },
      { made[1].op, made[2].op, made[3].op, made[4].op })
    assert.are.equal(made[3].stat.mzxid, made[2].stat.czxid)
    local failed = ask(c, "multi", { operations = {
      create(op.create, "/m/b"), create(op.create, "/m/a"), create(op.create, "/m/c"),
    } }).result.items
    assert.are.same({ 0, -110, -2 }, { failed[1].number or 0, failed[2].number, failed[3].number })
  end)

  it("is judged by who it is, not by the connection between the servers", function()
    ask(c, "auth", { scheme = "digest", data = "u:p" })
    ask(c, "create", { path = "/mine", data = "", acl = { { permissions = 31, scheme = "auth", id = "" } } })
    local d = assert(e:attach(e.leader))
    assert.are.equal(-102, ask(d, "set", { path = "/mine", data = "d", version = -1 }).code)
    assert.are.equal(0, ask(c, "set", { path = "/mine", data = "c", version = -1 }).code)
    ask(d, "auth", { scheme = "digest", data = "u:p" })
    assert.are.equal("c", ask(d, "get", { path = "/mine" }).result.data)
  end)

  it("may name whom only another member vouches for", function()
    for i, entry in ipairs({ { scheme = "sasl", id = "bob" }, { scheme = "x509", id = "CN=bob" } }) do
      entry.permissions = 31
      assert.are.equal(0, ask(c, "create", { path = "/for" .. i, data = "", acl = { entry } }).code)
    end
  end)

  it("hears of what others write, before it reads it", function()
    c:send("exists", { path = "/w", watch = true })
    local d = assert(e:attach(e.leader))
    ask(d, "create", { path = "/w", data = "", acl = host.OPEN_ACL })
    c:get("/w")
    assert.are.same({ "1 NONODE", "event created /w", "2 OK" }, c:brief())
  end)

  it("waits for its writes and no one else's", function()
    local d = assert(e:attach(here))
    c:create("/a")
    c:get("/a")
    d:get("/a")
    assert.are.same({ "1 NONODE" }, d:brief())
    assert.are.same({}, c:brief())
    e:settle()
    assert.are.same({ "1 OK", "2 OK" }, c:brief())
  end)

  it("sees after a sync what the leader had committed before", function()
    local d = assert(e:attach(e.leader))
    d:create("/new")
    e:propose()
    e:commit()
    assert.are.same({ "1 OK" }, d:brief())
    c:get("/new")
    c:send("sync", { path = "/" })
    c:get("/new")
    assert.are.same({ "1 NONODE" }, c:brief())
    e:settle()
    assert.are.same({ "2 OK", "3 OK" }, c:brief())
  end)

  it("is told here what no leader should see", function()
    c:feed(host.frame({ "request_header", { xid = 1, op = op.create } }))
    c:expect(1, op.create)
    c.xid = 1
    c:create("/zookeeper/quota/zookeeper_limits")
    c:send("ttl", { path = "/t", data = "", acl = host.OPEN_ACL, flags = 0, ttl_ms = -1 })
    c:send("multi", { operations = { { op = op.delete, version = -1 } } }) -- no path
    c:send("check", { path = "/", version = -1 })
    assert.is_nil(here.server:next_forward())
    assert.are.same({ "1 MARSHALLINGERROR", "2 BADARGUMENTS", "3 BADARGUMENTS", "4 BADARGUMENTS", "5 UNIMPLEMENTED" },
      c:brief())
    assert.are.equal("after output", c.gone)
  end)

  describe("and its session", function()
    it("end by its own wish, with an answer", function()
      ask(c, "create", { path = "/e", data = "", acl = host.OPEN_ACL, flags = 1 })
      c:send("close")
      c:get("/never")
      e:settle()
      assert.are.same({ "2 OK" }, c:brief())
      assert.are.equal("after output", c.gone)
      for _, member in ipairs(e.members) do
        assert.are.equal(0, member.server:count().sessions + member.server:count().ephemerals)
      end
    end)

    it("are kept alive by what is heard here, and end at the leader's word", function()
      local function pass(ms)
        for _ = 1, ms / 1000 do
          e:set_time(here.now + 1000)
          e.leader.server:tick()
          here.server:tick()
          e:settle()
        end
      end
      for _ = 1, 10 do
        pass(5000)
        assert.are.equal(0, ask(c, "ping").code)
      end
      c:create("/late")
      local late = host.request_frame(9, op.create, { path = "/x", data = "", acl = host.OPEN_ACL })
      assert.is_nil(here.server:expire(c.session) or nil)
      e:settle()
      c:receive()
      pass(13000)
      assert.are.equal("at once", c.gone)
      c:feed(late)
      assert.are.equal(0, e.leader.server:count().sessions)
    end)

    -- A client counts from its pings until when nobody can have ended its session.
    it("live for certain when the leader has heard of it, and their pings are answered then", function()
      local learner = e.learners[1]
      c:ping_early()
      c:get("/")
      assert.are.same({ "1 OK" }, c:brief()) -- reads are answered here
      e:forward(learner)
      c:send("ping")
      c:send("ping")
      assert.is_false(e:forward(learner)) -- one question at a time
      assert.are.equal("0xffffffffffffffff", learner.asked[1].session)
      e:answer(learner)
      e:hear(learner)
      assert.are.same({ "-2 OK" }, c:brief())
      e:settle()
      assert.are.same({ "-2 OK", "-2 OK" }, c:brief())
    end)

    it("cannot have an id that members use for their own questions", function()
      for _, id in ipairs({ "0xffffffffffffffff", "0xfffffffffffffffe" }) do
        local d = assert(here:connect())
        d:handshake({ session_id = id, password = require("zklua_testing").sessions.password(id) })
        assert.are.same({ "refused" }, d:brief())
      end
      assert.is_nil(here.server:next_forward())
    end)

    it("outlast their lease although a late report has a shorter timeout", function()
      local server = e.leader.server
      server:touch(c.session, 10000)
      server:touch(c.session, 4000)
      e.leader:after(10000)
      assert.are.equal(1, server:count().sessions)
      e.leader:after(2000)
      assert.are.equal(0, server:count().sessions)
    end)

    it("have a lease that counts from the last request, not from its later confirmation", function()
      here:after(100)
      c:get("/")
      here:after(1000)
      e:settle()
      here:after(8499)
      assert.is_nil(c.gone)
      here:after(1)
      assert.are.equal("at once", c.gone)
    end)

    it("gain no time from a slow confirmation after resuming with a longer timeout", function()
      local learner = e.learners[1]
      local resumed = assert(e:attach(here, { session_id = c.session, password = c.password, timeout_ms = 40000 }))
      resumed:send("ping")
      e:forward(learner)
      e:answer(learner)
      here:after(6000)
      e:hear(learner)
      assert.are.same({ "-2 OK" }, resumed:brief())
      here:after(3999) -- a later leader may expire the session 10 s after the ping
      assert.are.equal("at once", resumed.gone)
    end)

    it("are disconnected if the learner pauses beyond the lease, although a confirmation has arrived", function()
      here:after(5000)
      c:send("ping")
      e:forward(e.learners[1])
      here:set_time(here.now + 5000)
      e:settle()
      assert.are.same({}, c:brief())
      assert.are.equal("at once", c.gone)
    end)

    it("have at least their original timeout after an election", function()
      e.leader:after(6000)
      e.leader.server:touch(c.session, 4000)
      e:hold()
      e.leader.server:serve("leader", 2)
      e.leader:after(10000)
      assert.are.equal(1, e.leader.server:count().sessions)
      e.leader:after(2000)
      assert.are.equal(0, e.leader.server:count().sessions)
    end)

    it("have no reply to an early ping once their expiry is proposed", function()
      local learner = e.learners[1]
      assert(e.leader.server:expire(c.session))
      e:propose()
      c:ping_early()
      e:forward(learner)
      while e:answer(learner) or e:hear(learner) do end
      assert.are.same({}, c:brief())
    end)

    it("have no answer to a ping that came after their end", function()
      assert(e.leader.server:expire(c.session))
      e:propose()
      c:send("ping")
      e:forward(e.learners[1])
      e:hear(e.learners[1]) -- the end is on its way
      e:answer(e.learners[1])
      e:hear(e.learners[1])
      assert.are.same({}, c:brief())
      e:settle()
      assert.are.same({}, c:brief())
      assert.are.equal("after output", c.gone)
    end)

    it("leave with their pings, and no other is answered for that", function()
      local learner = e.learners[1]
      c:send("ping")
      e:forward(learner)
      c:close()
      local d = assert(here:connect())
      d:handshake()
      e:forward(learner)
      e:answer(learner)
      e:settle()
      d:brief()
      for _ = 1, 300 do
        d:ping_early()
      end
      e:settle()
      assert.are.equal(100, #d:brief())
    end)

    it("are listed once for the leader, with the timeout", function()
      for _ = 1, 3 do
        c:send("ping")
      end
      assert.are.same({ c.session, 10000 }, { here.server:next_touched() })
      assert.is_nil(here.server:next_touched())
    end)

    it("move to another server", function()
      local there = e.learners[2].host
      c:create("/before")
      e:forward(e.learners[1])
      local d = assert(there:connect())
      d:handshake({ session_id = c.session, password = c.password })
      e:forward(e.learners[2])
      e:answer(e.learners[2])
      e:settle() -- the write came to the leader too late
      assert.are.same({ "session" }, d:brief())
      assert.are.same({}, c:brief())
      assert.are.equal("after output", c.gone)
      assert.are.equal(-101, ask(d, "get", { path = "/before" }).code)
      assert.are.equal(0, ask(d, "create", { path = "/after", data = "", acl = host.OPEN_ACL }).code)
    end)

    -- As Kazoo does on each connection.
    it("are told of what they ask there, when they count anew", function()
      local before, there = e.learners[1], e.learners[2]
      c:create("/a")
      e:settle()
      local old = c:set("/a", "old")
      e:forward(before)
      e:answer(before)
      local d = assert(there.host:connect())
      d:handshake({ session_id = c.session, password = c.password })
      e:forward(there)
      e:answer(there)
      while e:hear(there) do end
      d.xid = old - 1
      d:set("/a", "new")
      d:get("/a")
      e:forward(there) -- not yet with the leader
      e:commit()
      while e:hear(there) or e:sync(there) do end
      assert.are.same({ "session" }, d:brief())
      e:settle()
      local answers = d:receive()
      assert.are.same({ old, "new" }, { answers[1].xid, answers[2].result.data })
    end)

    it("move to the leader and back", function()
      local d = assert(e:attach(e.leader, { session_id = c.session, password = c.password }))
      assert.are.equal(0, ask(d, "create", { path = "/d", data = "", acl = host.OPEN_ACL }).code)
      c:create("/c")
      e:settle()
      assert.are.equal("after output", c.gone)
      local back = assert(e:attach(here, { session_id = c.session, password = c.password }))
      assert.are.equal("at once", d.gone)
      assert.are.equal(0, ask(back, "create", { path = "/c", data = "", acl = host.OPEN_ACL }).code)
    end)

    it("are refused with a wrong password, without a word to the leader", function()
      local d = assert(here:connect())
      d:handshake({ session_id = c.session, password = ("x"):rep(16) })
      assert.is_nil(here.server:next_forward())
      assert.are.same({ "refused" }, d:brief())
    end)

    it("are refused when the end has happened here, not before", function()
      e.leader.server:expire(c.session)
      local d = assert(here:connect())
      d:handshake({ session_id = c.session, password = c.password })
      e:forward(e.learners[1])
      e:answer(e.learners[1])
      e:hear(e.learners[1])
      assert.are.same({}, d:brief())
      e:settle()
      assert.are.same({ "refused" }, d:brief())
    end)

    it("are found by a server that does not have them yet", function()
      local made = assert(e.leader:connect())
      made:handshake()
      e:propose()
      e:commit()
      local answer = made:receive()[1]
      local d = assert(here:connect())
      d:handshake({ session_id = answer.session, password = answer.password })
      e:forward(e.learners[1])
      e:answer(e.learners[1])
      e:settle()
      assert.are.same({ "session" }, d:brief())
    end)
  end)

  describe("that has seen more than this server", function()
    local seen
    before_each(function()
      local d = assert(e:attach(e.leader))
      d:create("/x")
      e:propose()
      e:commit()
      seen = d:receive()[1].zxid
    end)

    it("waits until it is here", function()
      local d = assert(here:connect())
      d:handshake({ last_zxid_seen = seen })
      here:after(1500)
      assert.is_nil(here.server:next_forward())
      assert.are.equal(here.now + 500, here.server:deadline())
      e:settle()
      assert.are.same({ "session" }, d:brief())
    end)

    it("is turned away after a tick", function()
      local d = assert(here:connect())
      d:handshake({ last_zxid_seen = seen })
      e:set_time(here.now + 2000)
      here.server:tick()
      here:drain()
      assert.are.equal("at once", d.gone)
    end)
  end)

  it("is told by `dump` and `srvr` what its server is", function()
    local word = assert(here:connect())
    word:feed("dump")
    assert.are.equal(("SessionTracker dump:\nGlobal Sessions(1):\n%s\t10000ms\n"):format(c.session),
      word.bytes:match("^.-ms\n"))
    word = assert(here:connect())
    word:feed("srvr")
    assert.is_truthy(word.bytes:find("\nMode: follower\n", 1, true))
  end)

  it("is closed when its server loses its leader, whatever it waits for", function()
    c:create("/a")
    c:get("/a")
    e:forward(e.learners[1])
    local comer = assert(here:connect())
    comer:handshake({ session_id = c.session, password = c.password })
    e:retire()
    assert.are.equal("at once", c.gone)
    assert.are.equal("at once", comer.gone)
    local word = assert(here:connect())
    word:feed("srvr")
    assert.are.equal("This ZooKeeper instance is not currently serving requests\n", word.bytes)
    word = assert(here:connect())
    word:feed("ruok")
    assert.are.equal("imok", word.bytes)
    local early = assert(here:connect())
    early:handshake()
    assert.are.equal("at once", early.gone)
    e:elect(2)
    assert.are.equal("0x200000001", here.server:zxid())
    c = assert(e:attach(e.members[1], { session_id = c.session, password = c.password }))
    assert.are.equal(0, ask(c, "create", { path = "/b", data = "", acl = host.OPEN_ACL }).code)
  end)

  it("survives each allocation that fails on the way", function()
    for fail = 1, 12 do
      local d = assert(e:attach(here))
      here.server:fail(fail, fail)
      d:create("/f" .. fail)
      here.server:fail(0, 0)
      e:settle()
      assert.is_true(d.gone == "at once" or d:brief()[1] == "1 OK")
    end
  end)
end)

describe("a learner of a strange leader", function()
  --- Whatever comes back in the name of its request, a client is answered with a frame of that
  --- request, or waits for one.
  it("takes each transaction for what it is", function()
    local asked = {
      { "create", { path = "/e", data = "", acl = host.OPEN_ACL } },
      { "create2", { path = "/e", data = "", acl = host.OPEN_ACL } },
      { "delete", { path = "/e", version = -1 } },
      { "set", { path = "/e", data = "", version = -1 } },
      { "set_acl", { path = "/e", acl = host.OPEN_ACL, version = -1 } },
      { "reconfig", { joining = "x" } },
      { "multi", { operations = { { op = op.check, path = "/", version = -1 } } } },
      { "multi", { operations = {} } },
      { "close" },
    }
    local answered = 0
    for _, golden in ipairs(txn_golden.entries) do
      for _, request in ipairs(asked) do
        local e = ensemble.new(1)
        local here = e.learners[1].host
        local c = assert(e:attach(here))
        c:send(request[1], request[2])
        local forward = assert(here.server:next_forward())
        local entry = {}
        for name, value in pairs(golden.entry) do
          entry[name] = value
        end
        entry.session_id, entry.cxid = c.session, forward.cxid
        entry.zxid = ("0x%x"):format(tonumber(here.server:zxid()) + 1)
        entry.time_ms = "0x1"
        here.server:learn((txn.encode(entry)))
        here:log()
        here:commit()
        answered = answered + #c:receive()
        e:free()
      end
    end
    assert.is_true(answered > #asked)
  end)

  it("has a result for each part of a multi, also for those that the client did not request", function()
    local e = ensemble.new(1)
    local here = e.learners[1].host
    local c = assert(e:attach(here))
    c:send("multi", { operations = {} })
    assert.are.equal("OK", (here.server:learn((txn.encode({
      type = op.multi, session_id = c.session, cxid = assert(here.server:next_forward()).cxid,
      zxid = ("0x%x"):format(tonumber(here.server:zxid()) + 1),
      parts = {
        { type = 19, path = "/container", data = "", acl = host.OPEN_ACL, parent_cversion = 1 },
        { type = 21, path = "/ttl", data = "", acl = host.OPEN_ACL, parent_cversion = 2, ttl_ms = 1000 },
        { type = 20, path = "/container" },
      },
    })))))
    here:log()
    here:commit()
    local results = c:receive()[1].result.items
    assert.are.same({ op.create2, op.create2, op.delete }, { results[1].op, results[2].op, results[3].op })
    e:free()
  end)
end)

describe("what a learner gives to its leader", function()
  it("has a limit, and the rest waits", function()
    local e = ensemble.new(1)
    local here = e.learners[1].host
    local c = assert(e:attach(here))
    for i = 1, 20 do
      c:create("/n" .. i, { data = ("x"):rep(1000000) })
    end
    e:forward(e.learners[1])
    assert.are.equal(9, #e.learners[1].asked)
    assert.are.equal(here.now, here.server:forwarded_ms())
    e:settle()
    assert.are.equal(20, #c:receive())
    e:free()
  end)
end)

describe("a leader", function()
  local h
  before_each(function()
    h = host.new({ waits = true, apache_passwords = true, history_max = 100000 })
    h.server:serve("leader", 7)
  end)
  after_each(function()
    h:free()
  end)

  it("lets clients in once its first transaction is committed", function()
    local early = assert(h:connect())
    early:handshake()
    assert.are.equal("at once", early.gone)
    assert.are.equal(1, h:log())
    assert.are.same({ "0x700000001" }, h.shown)
    h:commit()
    h:attach()
    assert.are.equal("0x700000002", h.server:zxid())
  end)

  it("takes nothing in when its epoch has no zxid left", function()
    h:settle()
    local c = h:attach()
    h.server:spend(2)
    for i = 1, 3 do
      c:create("/" .. i)
    end
    h:settle()
    assert.are.same({ "1 OK", "2 OK" }, c:brief())
    assert.is_true(h.server:epoch_spent())
    assert.is_false(h.server:reads(c.number))
    h.server:retire()
    h:drain()
    h.server:serve("leader", 8)
    h:settle()
    assert.are.equal("0x800000001", h.server:zxid())
  end)

  it("forgets what it did not give to its log, and keeps the rest", function()
    h:settle()
    local c = h:attach()
    c:create("/kept")
    h:log()
    c:create("/forgotten")
    c:send("close")
    h.server:retire()
    h:drain()
    assert.are.equal("0x700000003", h.server:last_zxid())
    assert.are.equal("0x700000003", (h.server:history("0x700000002")))
    assert.is_nil(h.server:history("0x700000003"))
    h:commit()
    h.server:serve("leader", 8)
    h:settle()
    local d = h:connect()
    d:handshake({ session_id = c.session, password = c.password })
    h.server:confirm()
    h:drain()
    assert.are.same({ "session" }, d:brief())
    assert.are.equal(0, d:ask("exists", { path = "/kept" }).code)
    assert.are.equal(-101, d:ask("exists", { path = "/forgotten" }).code)
  end)

  --- Requests as a learner of any make would send them.
  local function forwarded(fields)
    fields.session, fields.cxid = fields.session or "0x900000000000001", fields.cxid or 1
    return h.server:forwarded(fields.learner or 5, fields)
  end

  --- Type and code of the only transaction that came of it.
  local function made()
    assert.are.equal(1, h:log())
    h:commit()
    local entry = txn.decode(table.remove(h.payloads))
    return entry.type, entry.code
  end

  it("makes one transaction of each request, whatever it is", function()
    h:settle()
    h.payloads = {}
    local body = host.request_frame(1, op.create, { path = "/a", data = "", acl = host.OPEN_ACL }):sub(13)
    assert.are.equal("OK", forwarded({ op = op.create, body = body }))
    assert.are.same({ -1, -112 }, { made() }) -- no such session
    assert.are.equal("OK", forwarded({ op = -10, cxid = 0, body = codec.int(10000) }))
    assert.are.equal(-10, (made()))
    assert.are.equal("OK", forwarded({ op = -10, cxid = 0, body = codec.int(10000) }))
    assert.are.same({ -1, -8 }, { made() }) -- twice
    for _ = 1, 2 do
      forwarded({ op = -10, cxid = 0, body = codec.int(10000), session = "0x900000000000002" })
    end
    assert.are.equal(2, h:log())
    h:commit()
    assert.are.equal(2, h.server:count().sessions)
    h.payloads = {}
    assert.are.equal("OK", forwarded({ op = op.create, body = body }))
    assert.are.equal(1, (made()))
    for size = 0, #body - 1 do
      assert.are.equal("OK", forwarded({ op = op.create, body = body:sub(1, size) }))
      assert.are.same({ -1, -5 }, { made() })
    end
    assert.are.equal("OK", forwarded({ op = op.create, body = body, learner = 6 }))
    assert.are.same({ -1, -118 }, { made() })
    assert.are.equal("OK", forwarded({ op = op.check, body = codec.str("/") .. codec.int(0) }))
    assert.are.same({ -1, -6 }, { made() })
    assert.are.equal("OK", forwarded({ op = -11, body = "" }))
    assert.are.equal("OK", forwarded({ op = -11, body = "" }))
    assert.are.equal(2, h:log())
    h:commit()
    assert.are.equal(1, h.server:count().sessions)
  end)

  it("drops a learner that sends what is no request", function()
    h:settle()
    h.payloads = {}
    assert.are.equal("CORRUPT", forwarded({ op = op.get, body = "" }))
    assert.are.equal("CORRUPT", forwarded({ op = 12345, body = "" }))
    forwarded({ op = -10, cxid = 0, body = codec.int(10000) })
    made()
    for _, identities in ipairs({ "\0\0\0\1", "\0\0\0\0x" }) do
      assert.are.equal("CORRUPT", forwarded({ op = op.delete, body = "", identities = identities }))
    end
    assert.are.equal(0, h:log())
  end)
end)
