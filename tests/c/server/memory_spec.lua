--- The memory limit: any use can take what is free, and a flood leaves other clients a reserve.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local MIB = 1024 * 1024
local LONG_MS = 3000000

describe("a limit of memory", function()
  local h, other
  before_each(function()
    h = host.new({ memory_max = 32 * MIB, timeout_max = 600000, commands = "ruok" })
    other = h:attach()
    assert.are.equal("OK", other:code("create", { path = "/a", data = "1", acl = host.OPEN_ACL }))
  end)
  after_each(function()
    h:free()
  end)

  local function count()
    return h.server:count()
  end

  --- With what is kept for later.
  local function held()
    return h.server:memory().bytes
  end

  --- Whoever was there before the flood goes on with all that he may do.
  local function others_do_not_notice()
    assert.are.equal("OK", other:code("create", { path = "/b", data = ("x"):rep(100000),
      acl = host.OPEN_ACL }))
    assert.are.equal("1", other:ask("get", { path = "/a" }).result.data)
    assert.are.equal("OK", other:code("set", { path = "/a", data = "2", version = -1 }))
    assert.are.equal("OK", other:code("delete", { path = "/b", version = -1 }))
    assert.is_true(held() < 32 * MIB)
  end

  local function is_last_news(kind)
    local news = h:news()
    assert.are.equal(kind, news[#news])
  end

  local function restart(memory_max)
    h:free()
    h = host.new({ memory_max = memory_max, timeout_max = LONG_MS, commands = "ruok" })
    other = h:attach({ timeout_ms = LONG_MS })
    assert.are.equal("OK", other:code("create", { path = "/a", data = "1", acl = host.OPEN_ACL }))
  end

  --- Creates nodes with this much data until one is refused. Returns how many there are.
  local function fill_nodes(c, prefix, size)
    for number = 1, 10000 do
      if c:code("create", { path = prefix .. number, data = ("x"):rep(size), acl = host.OPEN_ACL }) ~= "OK" then
        return number - 1
      end
    end
    error("no node was refused")
  end

  it("gives nodes seven eighths of it, and leaves other clients locks, watches and deletes", function()
    assert.are.equal(58, fill_nodes(other, "/large", 500000))
    fill_nodes(other, "/small", 100)
    local late = h:attach()
    assert.are.equal("QUOTAEXCEEDED", late:code("create", { path = "/p", data = ("x"):rep(500), acl = host.OPEN_ACL }))
    assert.are.equal("OK", late:code("create", { path = "/lock-", data = "me", acl = host.OPEN_ACL, flags = 3 }))
    assert.are.equal(500000, #late:ask("get", { path = "/large1", watch = true }).result.data)
    assert.are.equal("OK", late:code("delete", { path = "/large1", version = -1 }))
    others_do_not_notice()
  end)

  describe("when nodes have filled their share,", function()
    local worker
    local FENCE = { op = host.op.check, path = "/claim", version = -1 }

    local function create(path, size, flags)
      return { op = host.op.create, path = path, data = ("x"):rep(size), acl = host.OPEN_ACL, flags = flags or 0 }
    end

    local function is_applied(c, ...)
      local before = c:ask("exists", { path = "/a" }).result.stat.version
      c:ask("multi", { operations = { { op = host.op.set, path = "/a", data = "1", version = -1 }, ... } })
      return c:ask("exists", { path = "/a" }).result.stat.version ~= before
    end

    before_each(function()
      restart(MIB)
      fill_nodes(other, "/large", 10000)
      fill_nodes(other, "/small", 10)
      worker = h:attach({ timeout_ms = LONG_MS })
      assert.is_true(is_applied(worker, create("/claim", 10, 1)))
    end)

    it("admits a session's first empty nodes, unless they are sequential", function()
      assert.is_false(is_applied(other, create("/item-", 0, 2)))
      assert.equal(100, fill_nodes(other, "/empty", 0))
      assert.is_true(is_applied(worker, create("/parent", 0)))
    end)

    it("admits small writes that check an ephemeral node of the same session", function()
      assert.is_false(is_applied(worker, create("/count", 20)))
      assert.is_false(is_applied(other, FENCE, create("/count", 20)))
      assert.is_false(is_applied(worker, FENCE, create("/item-", 20, 2)))
      assert.is_true(is_applied(worker, FENCE, create("/count", 20)))
      assert.is_true(is_applied(worker, FENCE,
        { op = host.op.set, path = "/count", data = ("x"):rep(99), version = -1 }))
    end)

    it("admits a large one only in place of what it deletes", function()
      assert.is_false(is_applied(worker, FENCE, create("/moved", 1000)))
      assert.is_true(is_applied(worker, FENCE, { op = host.op.delete, path = "/large1", version = -1 },
        create("/moved", 10000), create("/moved/reason", 1000)))
    end)

    it("keeps half of the reserve from those, for locks", function()
      local number = 0
      repeat
        number = number + 1
      until number == 500 or not is_applied(worker, FENCE, create("/count" .. number, 100))
      assert.is_true(number > 80 and number < 330, number .. " nodes")
      for _ = 1, 20 do
        assert.is_true(is_applied(other, create("/lock-", 1000, 3)))
      end
    end)
  end)

  it("uses what values have freed for values of any other size #heavy", function()
    restart(2 * MIB)
    for i = 1, 3000 do
      other:create("/n" .. i, { data = "" })
      h:settle()
    end
    other:receive()
    for size = 60, 380, 40 do
      for i = 1, 3000 do
        other:set("/n" .. i, ("x"):rep(size))
        h:settle()
      end
      assert.is_nil(table.concat(other:brief()):find("QUOTAEXCEEDED"))
    end
    assert.is_true(held() < 4 * MIB, held() .. " bytes") -- 1.5 MiB of them are for `rate`
  end)

  it("returns the pages in which only a few values are left, and keeps those values #heavy", function()
    for i = 1, 20000 do
      other:create("/n" .. i, { data = ("%05d"):format(i):rep(100) })
      h:settle()
      other.bytes = ""
    end
    for first = 1, 20000, 10 do
      for i = first + 1, first + 9 do
        other:set("/n" .. i, "")
      end
      h:settle()
      other.bytes = ""
    end
    h:after(1000)
    assert.is_true(held() - 1.5 * MIB < 1.6 * count().memory_bytes, held() .. " for " .. count().memory_bytes)
    other.asked = {}
    for i = 1, 20000, 1010 do
      assert.are.equal(("%05d"):format(i):rep(100), other:ask("get", { path = "/n" .. i }).result.data)
    end
  end)

  it("lets a delete make room for a node of any size #heavy", function()
    restart(MIB)
    local created = fill_nodes(other, "/n", 100)
    for i = 1, created, 2 do
      assert.are.equal("OK", other:code("delete", { path = "/n" .. i, version = -1 }))
    end
    assert.is_true(fill_nodes(other, "/m", 400) * (104 + 400) > 0.95 * created / 2 * (104 + 100))
  end)

  it("refuses nodes by an error, and lets everything else be", function()
    local code, number = "OK", 0
    while code == "OK" do
      number = number + 1
      assert.is_true(number < 400)
      code = other:code("create", { path = "/n" .. number, data = ("x"):rep(100000),
        acl = host.OPEN_ACL })
    end
    assert.are.equal("QUOTAEXCEEDED", code)
    assert.is_true(held() > 20 * MIB)
    is_last_news("full")
    for _, ms in ipairs({ 0, 59999, 1 }) do -- said once a minute
      assert.are.same({}, h:news())
      h:set_time(h.now + ms)
      assert.are.equal(code, other:code("create", { path = "/n", data = ("x"):rep(100000),
        acl = host.OPEN_ACL }))
    end
    assert.are.same({ "full" }, h:news())
    local late = h:attach()
    assert.are.equal("OK", late:code("exists", { path = "/a", watch = true }))
    assert.are.equal("OK", late:code("delete", { path = "/n1", version = -1 }))
    assert.are.equal("OK", late:code("delete", { path = "/n2", version = -1 }))
    others_do_not_notice()
  end)

  it("takes as many small nodes again as were deleted #heavy", function()
    h:free()
    h = host.new({ memory_max = MIB })
    other = h:attach()
    local answer, number = "OK", 0
    local function create(path, data)
      other:create(path, { data = data })
      h:settle()
      return other:brief()[1]:match(" (.*)$")
    end
    while answer == "OK" do
      number = number + 1
      assert.is_true(number < 10000)
      answer = create(("/n%06d"):format(number), ("x"):rep(100))
    end
    assert.are.equal("QUOTAEXCEEDED", answer)
    local full = held()
    for i = 1, 100 do
      assert.are.equal("OK", other:code("delete", { path = ("/n%06d"):format(i), version = -1 }))
    end
    for i = 1, 100 do
      assert.are.equal("OK", create(("/m%06d"):format(i), ("y"):rep(100)))
    end
    assert.are.equal("QUOTAEXCEEDED", create("/m000101", ("y"):rep(100)))
    assert.are.equal("QUOTAEXCEEDED", other:code("set", { path = "/m000001", version = -1,
      data = ("z"):rep(300) }))
    assert.are.equal("OK", other:code("delete", { path = "/m000002", version = -1 }))
    assert.are.equal("OK", other:code("set", { path = "/m000001", version = -1,
      data = ("z"):rep(104) })) -- the block that has just become free
    assert.is_true(held() <= full + 10000)
  end)

  describe("counts access lists", function()
    --- Open, and 100 KB of text that no other has.
    local function large(i)
      return { { permissions = 31, scheme = "world", id = "anyone" },
        { permissions = 31, scheme = "digest", id = ("u"):rep(100000) .. ("%04d:x"):format(i) } }
    end

    --- Asks ask(i) until it is refused, and sees to it that this comes in time.
    local function fill(ask)
      local number, answer = 0, "OK"
      while answer == "OK" do
        number = number + 1
        assert.is_true(number < 400)
        answer = ask(number)
      end
      assert.are.equal("QUOTAEXCEEDED", answer)
      assert.is_true(count().memory_bytes < 32 * MIB)
    end

    it("of nodes that take the place of deleted ones #heavy", function()
      for i = 1, 400 do
        other:code("create", { path = "/n" .. i, data = "", acl = host.OPEN_ACL })
      end
      for i = 1, 400 do
        other:code("delete", { path = "/n" .. i, version = -1 })
      end
      fill(function(i)
        return other:code("create", { path = "/n" .. i, data = "", acl = large(i) })
      end)
    end)

    it("that take the place of one that others have too #heavy", function()
      for i = 1, 400 do
        assert.are.equal("OK",
          other:code("create", { path = "/n" .. i, data = "", acl = large(0) }))
      end
      fill(function(i)
        return other:code("set_acl", { path = "/n" .. i, version = -1, acl = large(i) })
      end)
      assert.are.equal("OK",
        other:code("set_acl", { path = "/n1", version = -1, acl = large(1000) })) -- n1's own goes
    end)
  end)

  --- Opens and drops sessions until one has to wait, and returns that one's connection.
  local function flood_with_sessions()
    for _ = 1, 40000 do
      local c = assert(h:connect())
      c:handshake({ timeout_ms = 600000 })
      h:settle()
      if #c:receive() == 0 then
        return c
      end
      c:close()
    end
    error("no session had to wait")
  end

  it("opens sessions slowly after a flood of them, so that another client gets one #heavy", function()
    restart(2 * MIB)
    local flooder = flood_with_sessions()
    assert.is_true(count().sessions > 8000)
    local operator = assert(h:connect())
    operator:handshake()
    h:after(200)
    assert.are.same({ "session" }, flooder:brief())
    assert.are.same({ "session" }, operator:brief())
    assert.are.equal("OK", other:code("get", { path = "/a", watch = true }))
    others_do_not_notice()
    h:after(700000)
    assert.are.equal(1, count().sessions)
    assert.is_truthy(h:attach())
  end)

  it("lets a client connect and delete after floods of nodes and of sessions #heavy", function()
    restart(MIB)
    fill_nodes(other, "/n", 1000)
    flood_with_sessions():close()
    for _ = 1, 1000 do
      local c = assert(h:connect())
      c:handshake({ timeout_ms = 600000 })
      h:after(100)
      assert.are.same({ "session" }, c:brief())
      c:close()
    end
    h:after(100)
    assert.are.equal("OK", h:attach():code("delete", { path = "/n1", version = -1 }))
  end)

  it("lets a client restore watches of a sixteenth of it after a flood of nodes #heavy", function()
    fill_nodes(other, "/large", 500000)
    fill_nodes(other, "/small", 1000)
    local c = h:attach()
    for i = 1, 8000 do
      c:send("exists", { path = "/w" .. i, watch = true })
    end
    assert.are.equal(8000, count().watches)
  end)

  it("refuses sessions when the reserve is used up too, and still lets a client resume #heavy", function()
    restart(MIB / 2)
    local c = flood_with_sessions()
    while not c.gone do
      c:close()
      c = assert(h:connect())
      c:handshake({ timeout_ms = LONG_MS })
      h:after(100)
    end
    is_last_news("nomem")
    local again = assert(h:connect())
    again:handshake({ session_id = other.session, password = other.password })
    h:settle()
    assert.are.equal(other.session, again:receive()[1].session)
    assert.are.equal("OK", again:code("delete", { path = "/a", version = -1 }))
  end)

  it("refuses a learner's new session by a transaction, and goes on replicating", function()
    local all = ensemble.new(1, { memory_max = MIB / 4 })
    finally(function() all:free() end)
    local c, opened = all:attach(all.members[2]), 0
    repeat
      local id = ("0x9%014x"):format(opened + 1)
      local before = all.leader.server:count().sessions
      assert.are.equal("OK", all.leader.server:forwarded(3, { kind = "request", session = id, cxid = 0, op = -10,
        body = "\0\0\39\16", identities = "" }))
      all:settle()
      opened = opened + 1
    until all.leader.server:count().sessions == before or opened == 5000
    assert.is_true(opened > 500 and opened < 5000, opened .. " sessions")
    c:create("/a")
    all:settle()
    assert.are.same({ "1 OK" }, c:brief())
  end)

  it("refuses watches by an error, and keeps those that there are #heavy", function()
    restart(4 * MIB)
    local c, number = h:attach(), 0
    local answer = "OK"
    while answer == "OK" or answer == "NONODE" do
      number = number + 1
      assert.is_true(number < 40000)
      c:send("exists", { path = "/w" .. number, watch = true }, 1)
      answer = c:brief()[1]:match("^1 (.*)$")
    end
    assert.are.equal("QUOTAEXCEEDED", answer)
    is_last_news("full")
    assert.are.equal(number - 1, count().watches)
    assert.is_true(number > 15000)
    assert.are.equal("OK", other:code("get", { path = "/zookeeper", watch = true }))
    assert.are.equal("QUOTAEXCEEDED", c:code("add_watch", { path = "/x", kind = 1 }))
    assert.are.equal("QUOTAEXCEEDED", c:code("get", { path = "/a", watch = true }))
    assert.are.equal("1", c:ask("get", { path = "/a" }).result.data)
    assert.are.equal("NONODE", c:code("exists", { path = "/w1", watch = true })) -- it has that one
    others_do_not_notice()
    assert.is_truthy(h:attach())
    assert.are.equal("OK", other:code("create", { path = "/w1", data = "", acl = host.OPEN_ACL }))
    assert.are.same({ "event created /w1" }, c:brief())
    c:close()
    assert.is_true(fill_nodes(other, "/n", 100000) >= 35)
  end)

  it("turns connections away when there are too many of them #heavy", function()
    restart(8 * MIB)
    local list, number, status = {}, nil, nil
    repeat
      number, status = h:connect()
      list[#list + 1] = number
      assert.is_true(#list < 40000)
    until not number
    assert.are.equal("NOMEM", status)
    assert.is_true(#list > 4000)
    is_last_news("nomem")
    for i = 1, 100 do -- all at once, so that each needs a buffer of its own
      list[i].stuck = true
      list[i]:feed("ruok")
    end
    for i = 1, 100 do
      list[i]:take_output()
      assert.are.equal("imok", list[i].bytes)
    end
    others_do_not_notice()
    for i = 101, 2100 do
      list[i]:close()
    end
    assert.is_truthy(h:connect())
  end)

  local CREATE = host.request_frame(1, host.op.create, { path = "/x", acl = host.OPEN_ACL, data = ("x"):rep(1000000) })

  --- Feeds as a driver does: in pieces, and only while the server reads.
  local function send_on(c, bytes)
    c.fed = c.fed or 0
    while c.fed < #bytes and not c.gone and h.server:reads(c.number) do
      local piece = bytes:sub(c.fed + 1, c.fed + h.server:feed_size())
      c.fed = c.fed + #piece
      c:feed(piece)
    end
  end

  local function gone(list)
    local number = 0
    for _, c in ipairs(list) do
      number = number + (c.gone and 1 or 0)
    end
    return number
  end

  it("reads more large requests than fit at once one after the other", function()
    local list, answered = {}, 0
    for i = 1, 60 do
      list[i] = h:attach()
      list[i]:expect(1, host.op.create)
      send_on(list[i], CREATE:sub(1, 13 * 65536))
    end
    assert.is_true(count().memory_bytes < 33 * MIB, count().memory_bytes .. " bytes")
    for _ = 1, 60 do
      for _, c in ipairs(list) do
        send_on(c, CREATE)
        answered = answered + #c:receive()
      end
      h:settle()
    end
    assert.are.same({ 60, 0 }, { answered, gone(list) })
  end)

  it("disconnects clients that leave large requests incomplete, but only after five seconds", function()
    restart(32 * MIB)
    other:code("create", { path = "/large", data = ("x"):rep(100000), acl = host.OPEN_ACL })
    local list = {}
    for i = 1, 30 do
      list[i] = h:attach({ timeout_ms = 600000 })
      send_on(list[i], CREATE:sub(1, 13 * 65536))
    end
    assert.are.equal("1", other:ask("get", { path = "/a" }).result.data)
    assert.are.equal("OK", h:attach():code("set", { path = "/a", data = "1", version = -1 }))
    assert.are.equal(100000, #other:ask("get", { path = "/large" }).result.data)
    other:expect(1, host.op.create)
    send_on(other, CREATE)
    h:after(4900)
    assert.are.equal(0, gone(list))
    h:after(4000)
    assert.is_true(gone(list) > 10)
    send_on(other, CREATE)
    h:settle()
    assert.are.same({ "1 OK" }, other:brief())
  end)

  describe("with more large replies than fit at once", function()
    local list

    before_each(function()
      restart(32 * MIB)
      assert.are.equal("OK", other:code("create", { path = "/large", data = ("x"):rep(500000), acl = host.OPEN_ACL }))
      list = {}
      for i = 1, 60 do
        list[i] = h:attach({ timeout_ms = 600000 })
        list[i].stuck = true
        list[i]:get("/large")
        list[i]:get("/large")
      end
      assert.is_true(held() < 32 * MIB, held() .. " bytes")
    end)

    it("delays them, and disconnects no client that reads #heavy", function()
      h:after(4000)
      assert.are.equal("1", other:ask("get", { path = "/a" }).result.data)
      for _, c in ipairs(list) do
        c.stuck = false
        c:take_output()
      end
      h:settle()
      for _, c in ipairs(list) do
        assert.are.same({ "1 OK", "2 OK" }, c:brief())
      end
    end)

    it("disconnects the clients that never read, and not the one that waits behind them", function()
      other:get("/large")
      h:after(12000)
      assert.are.equal(500000, #other:receive()[1].result.data)
      assert.is_true(gone(list) > 10)
      others_do_not_notice()
    end)
  end)

  it("reads a large request while the client of an earlier one has unread replies", function()
    restart(8 * MIB)
    fill_nodes(other, "/n", 500000)
    local stuck, writer = h:attach(), h:attach()
    stuck.stuck = true
    stuck:get("/n1")
    send_on(stuck, CREATE)
    h:settle()
    writer:expect(1, host.op.create)
    send_on(writer, CREATE)
    h:settle()
    assert.are.same({ "1 QUOTAEXCEEDED" }, writer:brief())
  end)

  it("sends a listing that is larger than the free memory #heavy", function()
    restart(16 * MIB)
    local children = fill_nodes(other, "/a/" .. ("n"):rep(100000), 0)
    assert.is_true(children > 130)
    other:send("get_children", { path = "/a" })
    assert.is_true(#other.bytes > children * 100000)
    assert.is_nil(other.gone)
  end)

  it("holds requests back that wait for the disk, and answers all of them", function()
    restart(8 * MIB)
    local list = {}
    for i = 1, 20 do
      list[i] = h:attach()
    end
    for i, c in ipairs(list) do
      for j = 1, 4 do -- more than 2 MiB of them in all
        c:create(("/s%d-%d"):format(i, j), { data = ("x"):rep(50000) })
      end
    end
    assert.is_true(h:log() < 60)
    assert.is_true(held() < 32 * MIB)
    h:settle()
    for _, c in ipairs(list) do
      assert.are.equal(4, #c:receive())
    end
  end)

  -- The smallest operations, each of which is a change like any other.
  describe("counts the changes of a multi:", function()
    before_each(function()
      restart(8 * MIB)
    end)

    local function checks(number)
      local operations = {}
      for i = 1, number do
        operations[i] = { op = host.op.check, path = "/a", version = -1 }
      end
      return host.request_frame(1, host.op.multi, { operations = operations })
    end

    local function ask(c, frame)
      c:expect(1, host.op.multi)
      c:feed(frame)
    end

    it("many of one client #heavy", function()
      local c, before, frame = h:attach(), held(), checks(1500)
      for _ = 1, 40 do
        ask(c, frame)
      end
      assert.is_true(held() - before < 5 * MIB, tostring(held() - before))
      h:settle()
      assert.are.equal(40, #c:receive())
    end)

    it("one of each of many #heavy", function()
      local list, frame = {}, checks(1500)
      for i = 1, 40 do
        list[i] = h:attach()
      end
      local before = held()
      for _, c in ipairs(list) do
        ask(c, frame)
      end
      assert.is_true(held() - before < 5 * MIB, tostring(held() - before))
      assert.are.equal("1", other:ask("get", { path = "/a" }).result.data) -- who reads goes on
      h:settle()
      for _, c in ipairs(list) do
        assert.are.equal(1, #c:receive())
      end
    end)

    it("one that alone is too much is refused #heavy", function()
      local c, before = h:attach(), held()
      ask(c, checks(20000))
      assert.is_true(held() - before < MIB)
      h:settle()
      assert.are.same({ "1 QUOTAEXCEEDED" }, c:brief())
      is_last_news("full")
      others_do_not_notice()
    end)
  end)

  it("lets in whole what comes from disk", function()
    h:free()
    h = host.new({ memory_max = 32 * MIB })
    other = h:attach()
    other:code("create", { path = "/a", data = "1", acl = host.OPEN_ACL })
    local small = require("zklua_testing").server.new({ now = host.NOW, wall = host.WALL,
      tick = 2000, seed = 8, memory_max = 64 * 1024, secret = ("s"):rep(20) })
    small:set_time(host.NOW, host.WALL)
    for _, payload in ipairs(h.payloads) do
      assert(small:replay(payload))
    end
    small:start()
    assert.are.equal(h.server:count().nodes, small:count().nodes)
    assert.are.equal(1, small:count().sessions)
    assert.are.equal(0, small:free().bytes)
  end)
end)
