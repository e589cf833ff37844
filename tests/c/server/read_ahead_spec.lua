-- Pings and sessions of connections that the server has stopped because its disk hangs, or because
-- their clients do not read.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local LARGE = ("x"):rep(600000)

--- Time passes, and nothing becomes durable.
local function hang(h, ms)
  local until_ms = h.now + ms
  while h.now < until_ms do
    h:set_time(math.max(h.now + 1, math.min(until_ms, h.server:deadline() or until_ms)))
    h.server:tick()
    h:drain()
  end
end

local function stop(h, c)
  for i = 1, 5 do
    c:create("/n" .. i)
  end
  assert.is_false(h.server:reads(c.number))
end

describe("a stopped connection", function()
  local h, new = host.for_each(after_each, { outstanding_max = 2 })

  for _, split in ipairs({ false, true }) do
    it("has each ping answered once, and its requests in order" .. (split and ", byte by byte" or ""), function()
      new({ split = split })
      local c = h:attach()
      stop(h, c)
      c:ping_early()
      hang(h, 100)
      assert.are.same({ "-2 OK" }, c:brief())
      assert.is_true(h.server:reads(c.number))
      c:get("/n5")
      c:ping_early()
      assert.are.same({ "-2 OK" }, c:brief())
      assert.are.equal(3, h:log())
      h:settle()
      assert.are.same({ "1 OK", "2 OK", "3 OK", "4 OK", "5 OK", "6 OK" }, c:brief())
      c:ping_early()
      assert.are.same({ "-2 OK" }, c:brief())
    end)
  end

  it("keeps its session while the client pings, and no longer", function()
    new()
    local c = h:attach()
    stop(h, c)
    for _ = 1, 10 do
      hang(h, 3000)
      c:ping_early()
      assert.are.same({ "-2 OK" }, c:brief())
    end
    assert.are.equal(3, h:log())
    hang(h, 12001)
    assert.are.equal(1, h:log())
    c:ping_early()
    hang(h, 1000)
    assert.are.same({}, c:brief())
  end)

  it("keeps its session with ordered pings, which are answered in their turn", function()
    new()
    local c = h:attach()
    stop(h, c)
    for _ = 1, 3 do
      hang(h, 6000)
      c:send("ping")
    end
    assert.are.same({}, c:brief())
    h:settle()
    assert.are.same({ "1 OK", "2 OK", "3 OK", "4 OK", "5 OK", "-2 OK", "-2 OK", "-2 OK" }, c:brief())
  end)

  it("has early pings answered while its reads wait for room", function()
    new({ outstanding_max = 1000 })
    local c = h:attach()
    c:create("/large", { data = LARGE })
    for _ = 1, 10 do
      c:get("/large")
    end
    assert.is_false(h.server:reads(c.number))
    c:ping_early()
    hang(h, 100)
    assert.are.same({ "-2 OK" }, c:brief())
  end)

  it("is read up to 1 MiB beyond its first frame, and then keeps its session unheard", function()
    new()
    local c = h:attach()
    for i = 1, 3 do
      c:create("/n" .. i)
    end
    hang(h, 100)
    for _ = 1, 3 do
      assert.is_true(h.server:reads(c.number))
      c:set("/n1", LARGE)
    end
    assert.is_false(h.server:reads(c.number))
    hang(h, 60000)
    h:settle()
    assert.are.equal(6, #c:brief())
    assert.are.equal("OK", c:code("exists", { path = "/n1" }))
  end)

  it("shares 64 MiB with the others", function()
    new()
    local clients = {}
    for i = 1, 130 do
      clients[i] = h:attach()
    end
    for i, c in ipairs(clients) do
      c:create("/n" .. i)
    end
    hang(h, 100)
    local c = clients[130]
    c:get("/")
    assert.is_true(h.server:reads(c.number))
    c:set("/n1", LARGE)
    assert.is_false(h.server:reads(c.number))
  end)

  it("is not read past an invalid frame, which closes it in its turn", function()
    new()
    local c = h:attach()
    stop(h, c)
    c:feed("\255\255\255\255")
    c:ping_early()
    hang(h, 100)
    assert.is_false(h.server:reads(c.number))
    assert.is_nil(c.gone)
    h:settle()
    assert.are.equal("after output", c.gone)
    assert.are.equal("1 OK", c:brief()[1])
  end)
end)

describe("a connection whose client does not read", function()
  local MIB = 1024 * 1024
  local h, new = host.for_each(after_each)

  local function attach_with_full_output()
    local c = h:attach()
    c:ask("create", { path = "/large", data = LARGE, acl = host.OPEN_ACL })
    c.stuck = true
    for _ = 1, 10 do
      c:get("/large")
    end
    return c
  end

  --- Sends writes as a client does that blocks in each send. Returns how many the server has read.
  local function send_writes(c, count)
    for sent = 0, count - 1 do
      if not h.server:reads(c.number) then
        hang(h, 200)
      end
      if not h.server:reads(c.number) then
        return sent
      end
      c:set("/large", LARGE)
    end
    return count
  end

  it("is read on, and has all requests answered in order later", function()
    new()
    local c = attach_with_full_output()
    assert.are.equal(30, send_writes(c, 30))
    c.stuck = false
    c:take_output()
    h:settle()
    local replies = c:receive()
    assert.are.equal(40, #replies)
    for i, reply in ipairs(replies) do
      assert.are.same({ i + 1, 0 }, { reply.xid, reply.code })
    end
  end)

  it("is still read while those requests wait for a slow disk", function()
    new({ outstanding_max = 2 })
    local c = attach_with_full_output()
    send_writes(c, 30)
    c.stuck = false
    c:take_output()
    send_writes(c, 30)
    h:log()
    h:commit()
    assert.are.equal(1, send_writes(c, 1))
  end)

  it("keeps its session by pings behind a long pipeline, and no longer", function()
    new()
    local c = attach_with_full_output()
    send_writes(c, 5)
    for _ = 1, 5 do
      hang(h, 8000)
      assert.is_true(h.server:reads(c.number))
      c:send("ping")
    end
    assert.is_nil(c.gone)
    h:after(12001)
    assert.are.equal(0, h.server:count().sessions)
  end)

  it("is read only 1 MiB ahead while its output moves", function()
    new()
    local c = attach_with_full_output()
    for _ = 1, 20 do
      h.server:sent(c.number, 1)
      hang(h, 50)
      if h.server:reads(c.number) then
        c:set("/large", LARGE)
      end
    end
    assert.are.equal(1 + 10 + 2, c.xid)
  end)

  it("leaves a part of the budget to the next one, within the memory limit", function()
    new({ memory_max = 128 * MIB })
    local first = send_writes(attach_with_full_output(), 200) * #LARGE
    local second = send_writes(attach_with_full_output(), 200) * #LARGE
    assert.is_true(first > 16 * MIB and second > 4 * MIB, first .. " " .. second)
    assert.is_true(h.server:count().memory_bytes < 96 * MIB)
    assert.are.equal("OK", h:attach():code("get", { path = "/large" }))
  end)

  it("is closed at the end of the budget, in time to resume its session", function()
    new({ memory_max = 32 * MIB })
    local c = attach_with_full_output()
    assert.is_true(send_writes(c, 200) < 200)
    h:after(7600)
    assert.is_nil(c.gone)
    h:after(1000)
    assert.are.equal("at once", c.gone)
    assert.are.equal(c.session, h:attach({ session_id = c.session, password = c.password }).session)
  end)
end)

describe("a stopped connection in an ensemble", function()
  it("gets pings answered at the limit of pending bytes, and holds up no client that resumes", function()
    local all = ensemble.new(1, { memory_max = 8 * 1024 * 1024 })
    finally(function() all:free() end)
    local h = all.leader
    local c, old = all:attach(h), all:attach(h)
    for i = 1, 5 do
      c:create("/n" .. i, { data = LARGE })
    end
    assert.is_false(h.server:reads(c.number))
    c:ping_early()
    hang(h, 100)
    local resumed = h:connect()
    resumed:handshake({ session_id = old.session, password = old.password })
    while all:confirm() do end
    resumed:get("/")
    assert.are.same({ "session", "1 OK" }, resumed:brief())
    assert.are.same({ "-2 OK" }, c:brief())
  end)

  for number, role in ipairs({ "leader", "follower" }) do
    it("has an ordered ping and a later early one each answered once at a " .. role, function()
      local all = ensemble.new(1)
      finally(function() all:free() end)
      local h = all.members[number]
      local c = all:attach(h)
      c:send("ping")
      c:get("/")
      c:ping_early()
      hang(h, 100)
      all:settle()
      assert.are.same({ "-2 OK", "1 OK", "-2 OK" }, c:brief())
    end)

    it("has its ping answered after confirmation at a " .. role, function()
      local all = ensemble.new(1, { outstanding_max = 2 })
      finally(function() all:free() end)
      local h, learner = all.members[number], all.learners[1]
      local c = all:attach(h)
      stop(h, c)
      c:ping_early()
      hang(h, 100)
      assert.are.same({}, c:brief())
      all:confirm()
      all:forward(learner)
      while all:answer(learner) or all:hear(learner) do end
      assert.are.same({ "-2 OK" }, c:brief())
      all:settle()
      assert.are.same({ "1 OK", "2 OK", "3 OK", "4 OK", "5 OK" }, c:brief())
    end)
  end
end)
