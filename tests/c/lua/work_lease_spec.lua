-- The rule of the work lease (src/client/lease.h), with scripted replies and a simulated clock.
-- Unless a case says otherwise, a session of 30 s is created at time 100, so the lag is 2 s.
local core = require("zklua.core")
local frames = require("support.frames")
local peer = require("support.peer")

local i32, str = frames.i32, frames.string
local SYNC, PING, CHECK, MULTI = 9, 11, 13, 14
local NONODE, NOAUTH, SESSIONEXPIRED, SESSIONMOVED, NOTREADONLY = -101, -102, -112, -118, -119
local ENSEMBLE_ZXID, STANDALONE_ZXID = 0x100000001, 7
local STAT = frames.stat({})
local CHECKED = frames.multi_result(CHECK) .. frames.multi_end

describe("the work lease", function()
  local system, client, server, zxid

  local function drain()
    for kind, link in client.event, client do
      server.next_link = kind == "connect" and link or server.next_link
    end
  end

  local function at(time)
    system.set_time(time, 1e9 + time)
    client:tick()
    drain()
  end

  -- Returns the requests that the client has written since the last call.
  local function written()
    local requests = {}
    for i, body in ipairs(server:take()) do
      requests[i] = { xid = frames.read_i32(body, 1), op = frames.read_i32(body, 5), record = body:sub(9) }
    end
    return requests
  end

  local function answer(request, body, code)
    server:reply(request.xid, code or 0, body, zxid)
    drain()
  end

  local function answer_pings()
    for _, request in ipairs(written()) do
      assert.equal(PING, request.op)
      answer(request)
    end
  end

  -- Calls a method of the client at `time`, and returns its request.
  local function send(time, method, ...)
    at(time)
    answer_pings()
    assert(client[method](client, ...))
    local requests = written()
    assert.equal(1, #requests)
    return requests[1]
  end

  local function read(time)
    answer(send(time, "exists", "/"), STAT)
  end

  local function prove(time)
    answer(send(time, "renew"), CHECKED)
  end

  local function reconnect(time, timeout)
    client:disconnected(server.link)
    drain()
    at(time)
    server.link = server.next_link
    client:connected(server.link)
    server:take()
    at(time + 0.5)
    assert(client:feed(server.link, frames.connect_response({ timeout = timeout * 1000, id = "0x1234567890abcdef" })))
    drain()
  end

  local function start(options)
    options = options or {}
    system, zxid = core.simulate({ seed = 1, hostname = "client" }), options.zxid or ENSEMBLE_ZXID
    system.set_time(100, 1e9)
    client = system.client({ endpoints = { "one:2181" }, session_timeout = options.timeout or 30,
      failover_delay = false, chroot = options.chroot, trusts_sync = options.trusts_sync })
    server = peer.attach(client, { timeout = (options.timeout or 30) * 1000, password = options.password })
  end

  local function ends_at(time)
    assert.near(time, client:lease(0), 0.0011)
  end

  before_each(function() start() end)

  it("starts with the creation of the session", function()
    assert.same({ 130, false }, { client:lease(0) })
  end)

  it("is not extended by pings, reads, sync or a handshake", function()
    at(110)
    answer_pings()
    read(113)
    answer(send(116, "sync", "/"), str("/"))
    reconnect(119, 30)
    answer_pings()
    read(123)
    ends_at(130)
  end)

  it("leaves the session's own lease to pings and sync", function()
    at(110)
    answer_pings()
    assert.equal(140, client:info().valid_until)
    read(113)
    assert.equal(140, client:info().valid_until)
    answer(send(116, "sync", "/"), str("/"))
    assert.equal(146, client:info().valid_until)
    prove(117)
    assert.equal(146, client:info().valid_until)
    ends_at(143)
  end)

  it("is extended by each proof to one timeout after the previous proof was sent", function()
    for time = 103, 160, 3 do
      prove(time)
      ends_at(time - 3 + 30)
      assert.is_true(client:valid())
    end
  end)

  it("counts a request from when it was sent, once its answer is as old as the lag", function()
    for proof_time, ends in pairs({ [105.99] = 130, [106] = 133 }) do
      start()
      local request = send(103, "exists", "/")
      at(104)
      answer(request, STAT)
      prove(proof_time)
      ends_at(ends)
    end
  end)

  it("counts a ping as such a request", function()
    at(110)
    answer_pings()
    prove(112)
    ends_at(140)
  end)

  it("judges a slow proof by the time at which it was sent", function()
    read(101)
    read(103)
    local proof = send(104, "renew")
    at(109)
    answer(proof, CHECKED)
    ends_at(131)
  end)

  it("is never too long under dense traffic, and at most a quarter of the lag too short", function()
    for _, gap in ipairs({ 5, 60, 130, 260 }) do -- milliseconds
      start()
      for now = 100000 + gap, 108000, gap do
        answer(send(now / 1000, "delete", "/a", -1))
        local exact = math.max(now - math.ceil(2000 / gap) * gap, 100000) / 1000 + 30
        local ends = client:lease(0)
        assert(ends <= exact + 0.0011 and ends >= exact - 0.5, ("gap %d: %g for %g"):format(gap, ends, exact))
      end
    end
  end)

  it("counts a handshake without the lag, from when it was sent", function()
    reconnect(108, 30)
    prove(108.5)
    ends_at(138)
  end)

  it("has a lag of a fifteenth of the timeout, at least 1.25 s and at most a third", function()
    for timeout, lag in pairs({ [1.5] = 0.5, [3] = 1, [4] = 1.25, [18] = 1.25, [30] = 2, [60] = 4 }) do
      start({ timeout = timeout })
      assert.equal(lag, client:lease_plan(0).lag)
      read(100.125)
      prove(100.115 + lag)
      ends_at(100 + timeout)
      prove(100.126 + lag)
      ends_at(100.125 + timeout)
    end
  end)

  it("uses the smallest timeout that was granted", function()
    for _, granted in ipairs({ { 30, 40 }, { 40, 30 } }) do
      start({ timeout = granted[1] })
      reconnect(105, granted[2])
      prove(106)
      ends_at(135)
      assert.equal(30, client:lease_plan(0).timeout)
    end
  end)

  it("shrinks at once with the granted timeout", function()
    reconnect(105, 10)
    assert.is_true(client:lease(0) <= 115)
  end)

  it("is over when the session has expired", function()
    reconnect(105, 0)
    assert.equal("expired", client:info().state)
    ends_at(0)
  end)

  describe("takes as a proof", function()
    local function failed(code)
      return frames.multi_error(code) .. frames.multi_end
    end
    local check = { { "check", "/", -1 } }
    for _, case in ipairs({
      { true, "a check that fails with NONODE", { "renew" }, failed(NONODE) },
      { true, "a check that fails with NOAUTH", { "renew" }, failed(NOAUTH) },
      { true, "the program's multi", { "multi", check }, CHECKED },
      { true, "a create", { "create", "/a", "", nil, 0 }, str("/a") .. STAT },
      { true, "a set", { "set", "/a", "", -1 }, STAT },
      { true, "a delete", { "delete", "/a", -1 } },
      { false, "a check of an expired session", { "renew" }, failed(SESSIONEXPIRED) },
      { false, "a check of a moved session", { "renew" }, failed(SESSIONMOVED) },
      { false, "a check at a read-only server", { "renew" }, nil, NOTREADONLY },
      { false, "a multi that the member rejects", { "renew" }, nil, NOAUTH },
      { false, "a multi without results", { "multi", check }, frames.multi_end },
      { false, "a set that fails with NOAUTH", { "set", "/a", "", -1 }, nil, NOAUTH },
      { false, "a delete that fails with NONODE", { "delete", "/a", -1 }, nil, NONODE },
      { false, "a multiRead", { "multi_read", { { "get", "/" } } },
        frames.multi_result(4, str("") .. STAT) .. frames.multi_end },
      { false, "a multiRead that fails with NONODE", { "multi_read", { { "get", "/a" } } }, failed(NONODE) },
      { false, "a get", { "get", "/" }, str("") .. STAT },
      { false, "a new watch", { "add_watch", "/", false }, i32(0) },
      { false, "whoami", { "whoami" }, i32(0) },
    }) do
      it((case[1] and "" or "not ") .. case[2], function()
        local call = case[3]
        read(103)
        answer(send(106, call[1], call[2], call[3], call[4], call[5]), case[4], case[5])
        ends_at(case[1] and 133 or 130)
      end)
    end
  end)

  describe("is renewed", function()
    it("by a multi that checks the chroot, or /zookeeper without one", function()
      for _, chroot in ipairs({ false, "/app/one" }) do
        start({ chroot = chroot or nil })
        local proof = send(103, "renew")
        assert.equal(MULTI, proof.op)
        assert.equal(i32(CHECK) .. "\0" .. i32(-1) .. str(chroot or "/zookeeper") .. i32(-1) .. frames.multi_end,
          proof.record)
      end
    end)

    it("by a check of the other node, whenever a renewal has failed with NOAUTH", function()
      local denied = frames.multi_error(NOAUTH) .. frames.multi_end
      local function renew(time, body)
        local proof = send(time, "renew")
        answer(proof, body)
        return proof.record:sub(14, 13 + frames.read_i32(proof.record, 10))
      end
      for _, chroot in ipairs({ false, "/app" }) do
        local first, other = chroot or "/zookeeper", chroot and "/zookeeper" or "/"
        start({ chroot = chroot or nil })
        answer(send(101, "multi", { { "check", "/a", -1 } }), denied)
        assert.equal(first, renew(102, frames.multi_error(NONODE) .. frames.multi_end))
        local earlier, later = send(103, "renew"), send(103, "renew")
        answer(earlier, denied)
        answer(later, denied)
        assert.equal(other, renew(105, CHECKED))
        reconnect(106, 30)
        assert.equal(other, renew(107, denied))
        assert.equal(first, renew(108, CHECKED))
      end
    end)

    it("under a very long chroot too", function()
      for _, size in ipairs({ 1023, 1024, 5000 }) do
        start({ chroot = "/" .. ("a"):rep(size) })
        read(103)
        prove(106)
        ends_at(133)
      end
    end)

    for name, options in pairs({
      ["on a standalone server"] = { zxid = STANDALONE_ZXID },
      ["on Keeper, whose sessions have no password"] = { password = ("\0"):rep(16) },
      ["on a server whose sessions end with their connection"] = { is_single_link = true },
      ["with trusts_sync"] = { trusts_sync = true },
    }) do
      it("by sync and pings, without a lag, " .. name, function()
        start(options)
        if options.is_single_link then
          client:adapt(false, true, {})
        end
        read(101)
        local renewal = send(103, "renew")
        assert.equal(SYNC, renewal.op)
        answer(renewal, str("/"))
        ends_at(133)
        at(113)
        answer_pings()
        ends_at(143)
        assert.equal(0, client:lease_plan(0).lag)
      end)
    end

    it("by proofs once a standalone server has become an ensemble", function()
      start({ zxid = STANDALONE_ZXID })
      read(101)
      reconnect(102, 30)
      zxid = ENSEMBLE_ZXID
      answer(send(104, "renew"), str("/"))
      assert.is_true(client:lease(0) <= 132)
      assert.equal(MULTI, send(107, "renew").op)
    end)

    -- Renews whenever the plan says so, and returns the times at which it did.
    local function follow_plan(from, to, on_renewal)
      local times = {}
      for time = from, to, 0.25 do
        at(time)
        if (client:lease_plan(0).send_at or math.huge) <= time then
          times[#times + 1] = time
          assert(client:renew())
          on_renewal()
        end
      end
      return times
    end

    it("every tenth of the timeout", function()
      assert.same({ 103, 106, 109, 112 }, follow_plan(100, 114, function()
        answer(written()[1], CHECKED)
      end))
    end)

    it("as often while no proof is answered", function()
      assert.same({ 103, 106, 109, 112 }, follow_plan(100, 114, written))
    end)

    it("by one waiting proof while there is no connection", function()
      client:disconnected(server.link)
      assert.same({ 103 }, follow_plan(100, 125, function() end))
      assert.equal(1, client:pending())
    end)
  end)
end)
