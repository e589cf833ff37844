-- A real member accepts a connection from a mock member, and answers its votes and requests only after SASL.
local certificates = require("support.certificates")
local core = require("zklua.core")
local kdcs = require("support.kdc")
local learner = require("c.ensemble.learner")
local mock = require("c.sasl.mock_member")
local processes = require("c.ensemble.processes")
local talk = require("support.talk")
local uv = require("luv")

local packet, ERROR, IN_PROGRESS, SUCCESS = mock.packet, mock.ERROR, mock.IN_PROGRESS, mock.SUCCESS
local MOCK = 3 -- its server id
local CUTS = { 0, 7, 8, 9 } -- the first 8 bytes after the hello show whether a peer uses SASL
local UNAUTHENTICATED = "the peer does not authenticate"

--- A port of a real member. An admitted peer sends `request`, and the member's answer passes `is_answer`.
local function election_port(members, id, tls)
  return {
    members = members, id = id, number = select(2, mock.ports(members, id)), tls = tls,
    hello = mock.hello(members, MOCK), request = mock.vote(mock.LOOKING, MOCK, 0),
    is_answer = function(c) return mock.read(c, (">i4"):unpack(mock.read(c, 4))):find("server.1=", 1, true) ~= nil end,
  }
end

local function quorum_port(members, id, number)
  return {
    members = members, id = id, number = number, hello = "", request = mock.observer_info(MOCK),
    is_answer = function(c) return (">i4"):unpack(mock.read(c, 4)) == learner.types.LEADERINFO end,
  }
end

local port, connections -- the port under test, and the connections of this test

local function connect(bytes)
  local c = talk.open(port.number, { tls = port.tls })
  connections[#connections + 1] = c
  c.socket:nodelay(true)
  c:write(bytes)
  return c
end

local function round_trip()
  mock.round_trip(port.members.ports[port.id])
end

--- Connects, and sends the hello and `message`. The member reads the first `size` bytes of `message` on their own.
local function connect_cut(message, size)
  local c = connect(port.hello .. message:sub(1, size))
  round_trip()
  c:write(message:sub(size + 1))
  return c
end

local function logs(text)
  mock.logs(port.members.running[port.id], text)
end

--- Starts DIGEST-MD5. Returns the connection and the member's challenge.
local function begin()
  local c = connect(port.hello .. packet(IN_PROGRESS, ""))
  local status, challenge = mock.read_packet(c)
  assert.equal(IN_PROGRESS, status)
  return c, challenge
end

local function assert_closed(c)
  assert.equal("", mock.next_bytes(c))
end

--- Sends a last token with the request right after it. The member must send only its verdict.
local function assert_rejected(c, status, token)
  c:write(packet(status, token) .. port.request)
  assert.same({ ERROR, "" }, { mock.read_packet(c) })
  assert_closed(c)
end

local function admits_the_password()
  it("admits a peer that knows the password, and proves that it knows it too", function()
    local c, challenge = begin()
    local response = mock.response(challenge, "member", "accepted")
    c:write(packet(IN_PROGRESS, response) .. port.request)
    assert.same({ SUCCESS, mock.rspauth(response, "accepted") }, { mock.read_packet(c) })
    assert.is_true(port.is_answer(c))
  end)
end

local function admits_pieces()
  it("admits a peer whose messages arrive in pieces", function()
    local c = connect("")
    local function send(message)
      for _, piece in ipairs(mock.pieces(message)) do
        round_trip()
        c:write(piece)
      end
    end
    send(port.hello)
    send(packet(IN_PROGRESS, ""))
    send(packet(IN_PROGRESS, mock.response(select(2, mock.read_packet(c)), "member", "accepted")))
    assert.equal(SUCCESS, (mock.read_packet(c)))
    c:write(port.request)
    assert.is_true(port.is_answer(c))
  end)
end

local function rejects_false_credentials()
  for name, case in pairs({
    ["a wrong password"] = { "member", "guess", logs = "wrong password" },
    ["an empty password"] = { "member", "" },
    ["the password that the member itself sends"] = { "member", "own" },
    ["an unknown user"] = { "stranger", "accepted", logs = "unknown user" },
    ["an unknown user without a password"] = { "stranger", "" },
    ["a response that was meant for the client port"] = { "member", "accepted", "zookeeper/zk-sasl-md5" },
  }) do
    it("rejects " .. name, function()
      local c, challenge = begin()
      assert_rejected(c, IN_PROGRESS, mock.response(challenge, table.unpack(case)))
      logs("SASL authentication failed: " .. (case.logs or ""))
    end)
  end

  it("rejects the response to another connection's challenge", function()
    local response = mock.response(select(2, begin()), "member", "accepted")
    assert_rejected(begin(), IN_PROGRESS, response)
  end)

  it("does not believe a peer that reports success itself", function()
    local c, challenge = begin()
    assert_rejected(c, SUCCESS, mock.response(challenge, "member", "guess"))
    c = connect(port.hello .. packet(SUCCESS) .. port.request)
    assert.equal(IN_PROGRESS, (mock.read_packet(c)))
    assert_closed(c)
  end)

  it("closes the connection of a peer that sends its request instead of a response", function()
    local c = begin()
    c:write(port.request)
    assert_closed(c)
    logs("invalid packet")
  end)
end

local function requires_sasl()
  admits_the_password()
  rejects_false_credentials()

  it("closes the connection of a peer that skips SASL", function()
    assert_closed(connect(port.hello .. port.request))
    logs(UNAUTHENTICATED)
    for _, size in ipairs(CUTS) do
      assert_closed(connect_cut(port.request, size))
    end
  end)

  it("challenges a peer whose first packet is cut", function()
    for _, size in ipairs(CUTS) do
      assert.equal(IN_PROGRESS, (mock.read_packet(connect_cut(packet(IN_PROGRESS, ""), size))))
    end
  end)
end

describe("a member that accepts a connection", function()
  local members

  before_each(function()
    connections = {}
  end)
  after_each(function()
    for _, c in ipairs(connections) do
      c:close()
    end
  end)

  --- Defines a group of tests that share the members which `start` starts.
  local function with_members(name, start, define)
    describe(name, function()
      setup(function()
        members = processes.new()
        start()
      end)
      teardown(function()
        members:close()
      end)
      define()
    end)
  end

  local function alone(options)
    return function()
      mock.start(members, 1, { 1, 2, MOCK }, options)
      port = election_port(members, 1)
    end
  end

  with_members("during an election", alone(), function()
    requires_sasl()
    admits_pieces()

    -- Where SASL is optional, a peer is admitted after a second of silence.
    it("does not admit a peer for being silent", function()
      local silent, greeted, challenged = connect(""), connect(port.hello), begin()
      round_trip()
      uv.sleep(1100)
      round_trip()
      silent:write(port.hello)
      for _, c in ipairs({ silent, greeted, challenged }) do
        c:write(port.request)
        assert_closed(c)
      end
    end)

    it("closes the connection at an invalid hello, an unknown status, or a token above 64 KiB", function()
      assert_closed(connect(packet(IN_PROGRESS, "")))
      logs("invalid handshake on the election port")
      assert_closed(connect(port.hello .. packet(2, "")))
      assert_closed(connect(port.hello .. packet(IN_PROGRESS, ("x"):rep(64 * 1024 + 1)):sub(1, 16)))
    end)

    it("has threads left after more exchanges than may run at once", function()
      for _ = 1, 260 do
        begin():close()
      end
    end)

    --- Calls `act` with a connection whose first step waits for the JAAS file, which is a pipe meanwhile.
    local function during_a_step(act)
      local jaas = members.directory .. "/1.jaas"
      assert(os.rename(jaas, jaas .. ".away"))
      assert(os.execute(("mkfifo -m 600 '%s'"):format(jaas)))
      local pipe = assert(uv.fs_open(jaas, "r+", 0))
      local c = connect(port.hello .. packet(IN_PROGRESS, ""))
      round_trip()
      act(c)
      assert(os.rename(jaas .. ".away", jaas))
      uv.fs_write(pipe, mock.DIGEST_JAAS)
      uv.fs_close(pipe)
      return c
    end

    it("finishes a step before it takes more input", function()
      local c = during_a_step(function(c)
        c:write(port.request)
        round_trip()
      end)
      assert.not_equal(SUCCESS, (mock.read_packet(c)))
      assert_closed(c)
    end)

    it("survives closing a connection during a step", function()
      during_a_step(function(oldest)
        for _ = 1, 64 do -- as many as it keeps
          connect("")
        end
        oldest:drain()
      end)
      for _ = 1, 10 do
        begin()
      end
    end)

    it("rejects every peer while its JAAS file cannot be read", function()
      local jaas = members.directory .. "/1.jaas"
      local c, challenge = begin()
      assert(os.rename(jaas, jaas .. ".away"))
      finally(function() assert(os.rename(jaas .. ".away", jaas)) end)
      assert_rejected(c, IN_PROGRESS, mock.response(challenge, "member", "accepted"))
      assert_rejected(connect(port.hello), IN_PROGRESS, "")
    end)
  end)

  with_members("from a peer that gives up", alone(), function()
    it("logs at which step it did, and nothing for a connection without data", function()
      local function hang_up(c)
        c:shutdown()
        assert_closed(c)
      end
      hang_up(connect(""))
      hang_up(connect(port.hello))
      logs(UNAUTHENTICATED)
      assert.equal(1, select(2, members.running[1].stderr:gsub("rejected 127", "")))
      hang_up((begin()))
      logs("closed the connection during the exchange")
    end)
  end)

  local function observer_line()
    return (members:line(MOCK):gsub("participant", "observer"))
  end

  with_members("with serverRequireSasl=false", function()
    mock.start(members, 1, { 1 }, { optional = true, more = "standaloneEnabled=false\n" .. observer_line() })
    members:leader({ 1 })
  end, function()
    local function allows_sasl()
      admits_the_password()
      rejects_false_credentials()

      it("admits a peer that skips SASL", function()
        assert.is_true(port.is_answer(connect(port.hello .. port.request)))
      end)

      for _, size in ipairs(CUTS) do
        it(("admits a peer that skips SASL, and first sends only %d bytes"):format(size), function()
          assert.is_true(port.is_answer(connect_cut(port.request, size)))
        end)
      end
    end

    describe("on the election port", function()
      setup(function() port = election_port(members, 1) end)
      allows_sasl()

      it("admits a peer that is silent after its hello", function()
        assert.is_true(port.is_answer(connect(port.hello)))
      end)
    end)

    describe("on the quorum port", function()
      setup(function() port = quorum_port(members, 1, (mock.ports(members, 1))) end)
      allows_sasl()
      admits_pieces()
    end)
  end)

  local made
  with_members("with sslQuorum and portUnification", function()
    made = certificates.new()
    made:issue("member", { hosts = "DNS:localhost,IP:127.0.0.1" })
    made:pkcs12("member", "secret")
    alone({ more = table.concat({ "sslQuorum=true", "portUnification=true",
      "ssl.quorum.keyStore.location=" .. made:file("member.p12"), "ssl.quorum.keyStore.password=secret",
      "ssl.quorum.trustStore.location=" .. made:file("ca.pem") }, "\n") })()
  end, function()
    teardown(function() made:remove() end)
    describe("in plaintext", requires_sasl)
    describe("with a trusted certificate", function()
      setup(function()
        port = election_port(members, 1,
          assert(core.tls({ ca = made:file("ca.pem"), cert = made:file("member.pem"), key = made:file("member.key") })))
      end)
      requires_sasl()
    end)
  end)

  local leader, follower, master_port
  with_members("in a quorum", function()
    master_port = members.ports[5] -- the client port of a member that is never started
    members.settings = ("observerMasterPort=%d\n%s"):format(master_port, observer_line())
    for id = 1, 2 do -- the real members accept each other as another user
      mock.start(members, id, { 1, 2 }, {
        jaas = mock.DIGEST_JAAS:gsub("user_member", 'user_real="own" %0'):gsub('username="member"', 'username="real"'),
      })
    end
    leader = members:leader({ 1, 2 })
    follower = 3 - leader
    mock.logs(members.running[follower], "serving observers on port")
  end, function()
    for name, find in pairs({
      ["the leader's election port"] = function() return election_port(members, leader) end,
      ["a follower's election port"] = function() return election_port(members, follower) end,
      ["the leader's quorum port"] = function() return quorum_port(members, leader, (mock.ports(members, leader))) end,
      ["a follower's observerMasterPort"] = function() return quorum_port(members, follower, master_port) end,
    }) do
      describe("on " .. name, function()
        setup(function() port = find() end)
        requires_sasl()
      end)
    end
  end)

  local kdc
  with_members("with Kerberos", function()
    kdc = kdcs.new()
    kdc:admin("modprinc +no_auth_data_required krbtgt/" .. kdcs.REALM) -- or it rejects a name with an escaped slash
    kdc:add("other/127.0.0.1", "member")
    alone({ jaas = mock.kerberos_jaas(kdc:add("zkquorum/127.0.0.1", "member"), "zkquorum/127.0.0.1"),
      more = "server.4=localhost:" .. members:line(4):match(":(%d+:%d+):") })()
  end, function()
    teardown(function() kdc:stop() end)

    local count = 0
    local function new_exchange(principal, service)
      count = count + 1
      return assert(core.sasl({ mechanism = "GSSAPI", keytab = kdc:add(principal, "peer" .. count),
        service = (service or "zkquorum") .. "/127.0.0.1@" .. kdcs.REALM }))
    end

    --- Exchanges all tokens but the last. Returns the connection and that token.
    local function authenticate(principal)
      local c, exchange = connect(port.hello), new_exchange(principal)
      local state, token = mock.step(exchange)
      while state == "more" do
        c:write(packet(IN_PROGRESS, token))
        local status, reply = mock.read_packet(c)
        assert.equal(IN_PROGRESS, status)
        state, token = mock.step(exchange, reply)
      end
      assert.equal("done", state, token)
      return c, token
    end

    for _, principal in ipairs({ "any/127.0.0.1", "zkquorum/LocalHost" }) do
      it("admits " .. principal .. ", whose host is that of a member", function()
        local c, token = authenticate(principal)
        c:write(packet(IN_PROGRESS, token) .. port.request)
        assert.equal(SUCCESS, (mock.read_packet(c)))
        assert.is_true(port.is_answer(c))
      end)
    end

    for _, principal in ipairs({
      "bob", "127.0.0.1", "zkquorum/elsewhere", "zkquorum/127.0.0.2", "zkquorum/127.0.0.", "zkquorum/127.0.0.11",
      "zkquorum/127.0.0.1/admin", "zkquorum/x/127.0.0.1", "zkquorum\\/127.0.0.1",
    }) do
      it("rejects the valid ticket of " .. principal, function()
        local c, token = authenticate(principal)
        assert_rejected(c, IN_PROGRESS, token)
        logs(("%s@%s is not a member's principal"):format(principal, kdcs.REALM))
      end)
    end

    it("rejects a changed last token, a ticket for another service, and DIGEST-MD5", function()
      local c, token = authenticate("changed/127.0.0.1")
      assert_rejected(c, SUCCESS, token:sub(1, -2) .. string.char(255 - token:byte(-1)))
      assert_rejected(connect(port.hello), IN_PROGRESS, select(2, mock.step(new_exchange("lost/127.0.0.1", "other"))))
      assert_rejected(connect(port.hello), IN_PROGRESS, "")
    end)
  end)
end)
