-- A client with SASL sends nothing else to a mock server that does not prove its identity: when it first connects,
-- when it reconnects, and from the thread of max_block, which has its own implementation.
local core = require("zklua.core")
local frames = require("support.frames")
local kdcs = require("support.kdc")
local program = require("support.program")
local step = require("c.sasl.mock_member").step
local talk = require("support.talk")
local uv = require("luv")

local SASL, AUTH = 102, 100
-- Seconds. It is not under test, but the pauses between attempts and the thread's takeover are fractions of it.
local SESSION_TIMEOUT = 6
local CHALLENGE = 'realm="x",nonce="n",charset=utf-8,algorithm=md5-sess'

-- In a case, `round` is the first token that the server does not answer correctly. It sends `token` instead, which
-- may be null or a function of the client's token.
local DIGEST_CASES = {
  { "has no SASL", round = 1 },
  { "sends a proof instead of a challenge", round = 1, token = "rspauth=" .. ("0"):rep(32) },
  { "sends a wrong proof", round = 2, token = "rspauth=" .. ("0"):rep(32) },
  { "returns the client's own proof", round = 2, token = function(own)
    return "rspauth=" .. (own:match("response=(%x+)") or "")
  end },
  { "sends an empty proof", round = 2, token = "" },
  { "sends a null proof", round = 2 },
  { "sends another challenge", round = 2, token = CHALLENGE },
  { "sends a token that is too long", round = 2, token = ("x"):rep(65537) },
}
local KERBEROS_CASES = {
  { "has no SASL", round = 1 },
  { "sends an empty proof", round = 1, token = "" },
  { "returns the client's own ticket", round = 1, token = function(own) return own end },
  { "sends a null token after its proof", round = 2 },
  { "sends an unsigned security layer", round = 2, token = "\1\0\0\0" },
}

describe("a client with SASL", function()
  local server, client

  --- A server that grants every session. Each connection plays the next of `cases`, or else authenticates correctly.
  --- `outcomes` has what the client did after each case.
  local function serve(sasl_options)
    local self = { listener = uv.new_tcp(), cases = {}, outcomes = {}, sockets = {}, logins = 0 }
    assert(self.listener:bind("127.0.0.1", 0))
    self.listener:listen(8, function()
      local socket, input, round, exchange, case, is_decided = uv.new_tcp(), "", nil, assert(core.sasl(sasl_options))
      self.listener:accept(socket)
      self.sockets[#self.sockets + 1] = socket
      local function decide(outcome)
        if case and round >= case.round and not is_decided then
          self.outcomes[case[1]], is_decided = outcome, true
          self.cases = { table.unpack(self.cases, 2) }
        end
      end
      local function answer(body)
        if not round then
          round, case = 0, self.cases[1]
          return frames.connect_response({ timeout = frames.read_i32(body, 13), id = 7 })
        end
        local xid, op = frames.read_i32(body, 1), frames.read_i32(body, 5)
        if op ~= SASL then
          decide("sent a request")
          self.logins = self.logins + (op == AUTH and not case and 1 or 0)
          return frames.reply(xid, 0, 0)
        end
        local token = body:sub(13)
        decide("sent another token")
        round = round + 1
        if not case or round < case.round then
          token = select(2, step(exchange, token))
        else
          token = type(case.token) == "function" and case.token(token) or case.token
        end
        return frames.reply(xid, 0, 0, frames.string(token))
      end
      socket:read_start(function(_, bytes)
        local bodies
        bodies, input = frames.split(input .. (bytes or ""))
        for _, body in ipairs(bodies) do
          socket:write(answer(body))
        end
        if not bytes then
          decide("left")
        end
      end)
    end)
    return self
  end

  local function disconnect()
    for _, socket in ipairs(server.sockets) do
      socket:close()
    end
    server.sockets = {}
  end

  after_each(function()
    client:kill("sigkill")
    client:finish()
    disconnect()
    server.listener:close()
    uv.run("nowait")
  end)

  --- Starts a client, whose first request after SASL would be its digest password.
  local function start(options, code)
    client = program.start({ program.zklua(), "-s", "127.0.0.1:" .. server.listener:getsockname().port, "-e", ([[
      io.stdout:setvbuf("no")
      local zk = require("zklua")
      local function connect()
        return zk.connect({ auth = { { "digest", "user:password" } }, timeout = 60, %s })
      end
    ]]):format(options) .. code }, { stdin = true })
  end

  local function assert_leaves(cases)
    local expected = {}
    for _, case in ipairs(cases) do
      expected[case[1]] = "left"
    end
    talk.wait_until("the last case", function() return #server.cases == 0 end)
    assert.same(expected, server.outcomes)
  end

  --- `options` returns the mock's options for core.sasl, and the client's `sasl` as Lua text.
  local function define(cases, options)
    local sasl
    before_each(function()
      local own
      own, sasl = options()
      server = serve(own)
    end)

    it("fails to connect to each false server", function()
      server.cases = cases
      start(sasl, ("for _ = 1, %d do print(select(3, connect())) end"):format(#cases))
      assert_leaves(cases)
      assert.equal(("AUTHFAILED\n"):rep(#cases), client:finish().stdout)
    end)

    for name, how in pairs({
      ["when it reconnects"] = { "", "zk.sleep(600)" },
      ["in the thread of max_block"] = { ", max_block = 600", "io.read()" },
    }) do
      it("leaves each false server " .. name .. ", and returns to the true one", function()
        start(sasl .. ", session_timeout = " .. SESSION_TIMEOUT .. how[1],
          "local c = assert(connect()) print('connected') " .. how[2])
        client:says("connected")
        server.cases, server.logins = cases, 0
        disconnect()
        assert_leaves(cases)
        talk.wait_until("the next login", function() return server.logins > 0 end)
      end)
    end
  end

  local function digest(more)
    return function()
      return { server = true, user = "bob", password = "secret" },
        ("sasl = { user = 'bob', password = 'secret', %s }"):format(more)
    end
  end

  describe("and DIGEST-MD5", function()
    define(DIGEST_CASES, digest(""))
  end)

  describe("that is optional", function()
    define({ DIGEST_CASES[3], DIGEST_CASES[6] }, digest("required = false"))
  end)

  describe("and Kerberos", function()
    local kdc, server_keytab, keytab
    setup(function()
      kdc = kdcs.new()
      server_keytab, keytab = kdc:add("zookeeper/127.0.0.1", "server"), kdc:add("app", "app")
    end)
    teardown(function()
      kdc:stop()
    end)
    define(KERBEROS_CASES, function()
      return { server = true, mechanism = "GSSAPI", keytab = server_keytab },
        ("sasl = { keytab = %q, service = 'zookeeper/127.0.0.1@%s' }"):format(keytab, kdcs.REALM)
    end)
  end)
end)
