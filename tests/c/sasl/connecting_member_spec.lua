-- A real member connects to a mock member, and votes or follows only once that has proved its identity.
local core = require("zklua.core")
local kdcs = require("support.kdc")
local learner = require("c.ensemble.learner")
local mock = require("c.sasl.mock_member")
local processes = require("c.ensemble.processes")
local talk = require("support.talk")
local uv = require("luv")

local packet, ERROR, IN_PROGRESS, SUCCESS = mock.packet, mock.ERROR, mock.IN_PROGRESS, mock.SUCCESS
local MOCK, REAL = 1, 2 -- the member with the higher id keeps the election connection that it opens
local UNPROVEN, REJECTED = "without proving its own identity", "it rejected this server's credentials"
local WRONG_PROOF, UNSUPPORTED = "failed to prove that it knows the password", "does not take part in the exchange"

--- Sends a packet, and returns the member's next token.
local function ask(c, token)
  c.socket:write(packet(IN_PROGRESS, token))
  local status, reply = mock.read_packet(c)
  assert.equal(IN_PROGRESS, status)
  return reply
end

local function rspauth(c, password)
  return mock.rspauth(ask(c, mock.CHALLENGE), password)
end

-- Each function plays the accepting peer up to its last message, which it returns; "" closes the connection.
-- With a reason, the member must log that and close the connection. Without one, it must continue.
local DIGEST_CASES = {
  { "proves that it knows the password", function(c) return packet(SUCCESS, rspauth(c, "own")) end },
  { "reports success after its proof", function(c)
    assert.equal("", ask(c, rspauth(c, "own")))
    return packet(SUCCESS)
  end },
  { "reports success at once", function() return packet(SUCCESS) end, "" },
  { "reports success with its challenge", function() return packet(SUCCESS, mock.CHALLENGE) end, UNPROVEN },
  { "reports success without a proof", function(c) return ask(c, mock.CHALLENGE) and packet(SUCCESS) end, "" },
  { "has a wrong password", function(c) return packet(SUCCESS, rspauth(c, "guess")) end, WRONG_PROOF },
  { "sends its proof in pieces", function(c) return packet(SUCCESS, rspauth(c, "own")) end, in_pieces = true },
  { "sends a wrong proof in pieces", function(c) return packet(SUCCESS, rspauth(c, "guess")) end, WRONG_PROOF,
    in_pieces = true },
  { "sends an error in pieces after its proof", function(c) return ask(c, rspauth(c, "own")) and packet(ERROR) end,
    REJECTED, in_pieces = true },
  { "reports success after a wrong proof", function(c)
    return packet(IN_PROGRESS, rspauth(c, "accepted")) .. packet(SUCCESS)
  end, WRONG_PROOF },
  { "returns the member's own proof", function(c)
    return packet(SUCCESS, "rspauth=" .. ask(c, mock.CHALLENGE):match("response=(%x+)"))
  end, WRONG_PROOF },
  { "reports an error at once", function() return packet(ERROR, "") end, "before it asked for the password" },
  { "reports an error with its proof", function(c) return packet(ERROR, rspauth(c, "own")) end, REJECTED },
  { "reports an error after its proof", function(c) return ask(c, rspauth(c, "own")) and packet(ERROR) end, REJECTED },
  { "continues after its proof", function(c) return ask(c, rspauth(c, "own")) and packet(IN_PROGRESS) end, REJECTED },
  { "sends an unknown status", function(c) return packet(2, rspauth(c, "own")) end, UNSUPPORTED },
  { "skips SASL", function() return mock.vote(mock.LEADING, MOCK, 1) end, UNSUPPORTED },
  { "closes the connection", function() return "" end, UNSUPPORTED },
}

local kdc, keytab

--- Answers `rounds` of the member's Kerberos tokens. Returns the answer to the next one.
local function kerberos(c, token, rounds)
  local exchange = assert(core.sasl({ mechanism = "GSSAPI", server = true, keytab = keytab }))
  for _ = 1, rounds do
    token = ask(c, (select(2, mock.step(exchange, token))))
  end
  local state, answer = mock.step(exchange, token)
  assert.equal(rounds == 2 and "done" or "more", state)
  return answer
end

local KERBEROS_CASES = {
  { "has the key", function(c, ticket) return packet(SUCCESS, kerberos(c, ticket, 2)) end },
  { "reports success at once", function() return packet(SUCCESS) end, "" },
  { "returns the member's own ticket", function(_, ticket) return packet(SUCCESS, ticket) end, "" },
  { "reports success too early", function(c, ticket) return packet(SUCCESS, kerberos(c, ticket, 0)) end, UNPROVEN },
  { "reports success instead of its last token", function(c, ticket)
    return kerberos(c, ticket, 1) and packet(SUCCESS)
  end, "" },
  { "reports an error at once", function() return packet(ERROR, "") end, REJECTED },
  { "reports an error at the end", function(c, ticket) return packet(ERROR, kerberos(c, ticket, 2)) end, REJECTED },
}

describe("a member that connects", function()
  local members, sockets

  before_each(function()
    members, sockets = processes.new(), {}
  end)
  after_each(function()
    members:close()
    for _, socket in ipairs(sockets) do
      socket:close()
    end
    uv.run("nowait")
  end)

  --- Listens on a port of the mock. Returns a function that waits for the first connection.
  local function listen(port)
    local listener, c = uv.new_tcp(), { socket = uv.new_tcp(), input = "" }
    table.move({ listener, c.socket }, 1, 2, #sockets + 1, sockets)
    assert(listener:bind("127.0.0.1", port))
    assert(listener:listen(8, function()
      c.accepted = c.accepted or assert(listener:accept(c.socket)) and c.socket:read_start(function(_, bytes)
        c.input, c.ended = c.input .. (bytes or ""), not bytes
      end)
    end))
    return function()
      talk.wait_until("waiting for the member to connect", function() return c.accepted end)
      return c
    end
  end

  local function play(c, case)
    local status, token = mock.read_packet(c)
    assert.equal(IN_PROGRESS, status)
    local last = case[2](c, token)
    if last == "" then
      c.socket:shutdown()
    elseif case.in_pieces then
      c.socket:nodelay(true)
      for _, piece in ipairs(mock.pieces(last)) do
        mock.round_trip(members.ports[REAL])
        c.socket:write(piece)
      end
    else
      c.socket:write(last)
    end
  end

  local function assert_closed(c, reason)
    assert.equal("", mock.next_bytes(c))
    mock.logs(members.running[REAL], "server 1 (127.0.0.1): SASL authentication failed: ")
    mock.logs(members.running[REAL], reason)
  end

  --- Plays `case` on one port. To get to the quorum port, it plays `honest` on the election port.
  local function check(port, case, honest, options)
    local quorum_port, election_port = mock.ports(members, MOCK)
    local accept_learner, accept_voter = listen(quorum_port), listen(election_port)
    mock.start(members, REAL, { MOCK, REAL }, options)
    local c, hello = accept_voter(), mock.hello(members, REAL)
    assert.equal(hello, mock.read(c, #hello))
    play(c, port == "election" and case or honest)
    if port == "election" and case[3] then
      return assert_closed(c, case[3])
    end
    local state, candidate, _, round = (">i4i8i8i8"):unpack(mock.read(c, 32), 5)
    assert.same({ mock.LOOKING, REAL }, { state, candidate })
    if port == "quorum" then
      c.socket:write(mock.vote(mock.LEADING, MOCK, round))
      c = accept_learner()
      play(c, case)
      if case[3] then
        return assert_closed(c, case[3])
      end
      assert.equal(learner.types.FOLLOWERINFO, (">i4"):unpack(mock.read(c, 4)))
    end
  end

  local function define(cases, options)
    for _, port in ipairs({ "election", "quorum" }) do
      for _, case in ipairs(cases) do
        it(("%s a peer on the %s port that %s"):format(case[3] and "leaves" or "accepts", port, case[1]), function()
          check(port, case, cases[1], options)
        end)
      end
    end
  end

  describe("with DIGEST-MD5", function()
    define(DIGEST_CASES)
  end)

  describe("with serverRequireSasl=false", function()
    define({ DIGEST_CASES[1], DIGEST_CASES[4], DIGEST_CASES[#DIGEST_CASES - 1], DIGEST_CASES[#DIGEST_CASES] },
      { optional = true })
  end)

  describe("with Kerberos", function()
    local options = {}
    setup(function()
      kdc = kdcs.new()
      keytab = kdc:add("zkquorum/127.0.0.1", "mock")
      options.jaas = mock.kerberos_jaas(kdc:add("real/127.0.0.1", "real"), "real/127.0.0.1")
    end)
    teardown(function()
      kdc:stop()
    end)
    define(KERBEROS_CASES, options)

    it("logs that no KDC answers, and sends no token", function()
      kdc:kill()
      finally(function() kdc:start() end)
      local accept = listen(select(2, mock.ports(members, MOCK)))
      mock.start(members, REAL, { MOCK, REAL }, options)
      assert_closed(accept(), "Cannot contact any KDC")
    end)
  end)
end)
