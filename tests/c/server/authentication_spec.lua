-- Each check of a client's credentials, in each role of a server core. c/uv/authentication_spec.lua repeats the main
-- ones on the executable, and c/server/read_only_spec.lua has read-only mode.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")
local digest_id = require("zklua.core").digest_id
local password_of = require("zklua_testing").sessions.password

local SASL = 2 -- in the option `schemes`
local BOB, SUPER = digest_id("bob", "secret"), digest_id("super", "secret")
local BOBS_ACL = { { permissions = 31, scheme = "digest", id = BOB } }

-- Each returns a server in that role, and its ensemble if it has one.
local ROLES = {
  ["a standalone server"] = function(options)
    return host.new(options)
  end,
  ["a leader"] = function(options)
    local e = ensemble.new(1, options)
    return e.leader, e
  end,
  ["a follower"] = function(options)
    local e = ensemble.new(1, options)
    return e.learners[1].host, e
  end,
  ["an observer"] = function(options)
    local e = ensemble.new(1, options)
    local h = e.learners[1].host
    h.server:retire()
    h.server:serve("observer", e.epoch)
    return h, e
  end,
  ["a leader with local sessions"] = function(options)
    options.local_sessions = true
    local e = ensemble.new(1, options)
    return e.leader, e
  end,
}

for role, start in pairs(ROLES) do
  describe(role, function()
    local h, e

    local function new(options)
      h, e = start(options or {})
    end

    after_each(function()
      (e or h):free()
    end)

    local function settle()
      (e or h):settle()
    end

    local function attach(fields)
      return e and assert(e:attach(h, fields)) or h:attach(fields)
    end

    local function resume(session, password)
      local c = h:connect()
      c:feed(host.frame({ "connect_request",
        { timeout_ms = 40000, session_id = session, password = password, has_readonly = true } }))
      return c
    end

    local function request(xid, name, fields)
      return { xid = xid, op = host.op[name], frame = host.request_frame(xid, host.op[name], fields) }
    end

    local function auth(credentials)
      return request(-4, "auth", { scheme = "digest", data = credentials })
    end

    local GET = request(1, "get", { path = "/a" })
    local SET = request(2, "set", { path = "/a", data = "changed", version = -1 })
    local CREATE = request(3, "create", { path = "/a", data = "", acl = host.OPEN_ACL })
    local TOKEN = request(4, "sasl", { data = "" })

    --- Sends the requests in one piece.
    local function send(c, ...)
      local bytes = ""
      for _, one in ipairs({ ... }) do
        c:expect(one.xid, one.op)
        bytes = bytes .. one.frame
      end
      c:feed(bytes)
    end

    local function ask(c, ...)
      send(c, ...)
      settle()
      return c:brief()
    end

    local function assert_rejected(c, replies, ...)
      local nodes = h.server:count().nodes
      assert.same(replies, ask(c, ...))
      assert.same({ "after output", nodes }, { c.gone, h.server:count().nodes })
    end

    local function create_bobs_node()
      assert.same({ "1 OK" }, ask(attach(), request(1, "create", { path = "/a", data = "", acl = BOBS_ACL })))
    end

    it("lets only the whole password of a session resume it", function()
      new()
      local owner, other = attach(), attach()
      local right, zxid = owner.password, h.server:zxid()
      local function changed(at)
        return right:sub(1, at - 1) .. string.char(255 - right:byte(at)) .. right:sub(at + 1)
      end
      for _, password in ipairs({ false, "", ("\0"):rep(16), right:sub(1, 15), right .. "\0", changed(1), changed(16),
        other.password, password_of(owner.session, ("\0"):rep(20)) }) do
        local c = resume(owner.session, password or nil)
        assert.same({ { refused = true, session = nil, password = ("\0"):rep(16), size = 37 } }, c:receive())
        assert.equal("after output", c.gone)
        assert.is_nil(e and h.server:next_forward())
      end
      assert.same({ "1 NONODE" }, ask(owner, GET))
      assert.equal(zxid, h.server:zxid())
      local c = resume(owner.session, right)
      settle()
      assert.same({ owner.session, "at once" }, { c:receive()[1].session, owner.gone })
    end)

    it("does not renew a session for a wrong password", function()
      new()
      local owner, judge = attach(), e and e.leader or h
      owner:close()
      for _ = 1, 14 do
        (e or h):set_time(h.now + 1000)
        resume(owner.session, ("x"):rep(16))
        h.server:tick()
        judge.server:tick()
        settle()
      end
      assert.is_false(judge.server:has_session(owner.session))
    end)

    it("rejects the right password of a session that does not exist, or has been closed", function()
      new({ apache_passwords = true })
      local owner = attach()
      assert.same({ "1 OK" }, ask(owner, request(1, "close")))
      for _, session in ipairs({ owner.session, "0x900000000000001" }) do
        local c = resume(session, password_of(session))
        settle()
        assert.same({ { "refused" }, "after output" }, { c:brief(), c.gone })
      end
    end)

    it("grants nothing for a wrong digest password, a user's or the superuser's", function()
      new({ super_digest = SUPER })
      create_bobs_node()
      for _, credentials in ipairs({ "bob:guess", "bob:", "bob", "eve:secret", BOB, "super:guess", "super:", SUPER }) do
        assert.same({ "-4 OK", "1 NOAUTH", "2 NOAUTH" }, ask(attach(), auth(credentials), GET, SET))
      end
      for _, credentials in ipairs({ "bob:secret", "super:secret" }) do
        assert.same({ "-4 OK", "1 OK", "2 OK" }, ask(attach(), auth(credentials), GET, SET))
      end
    end)

    it("accepts no identity that a client only claims", function()
      new({ super_digest = SUPER, schemes = SASL })
      for _, scheme in ipairs({ "super", "sasl", "x509", "auth", "" }) do
        assert_rejected(attach(), { "-4 AUTHFAILED" }, request(-4, "auth", { scheme = scheme, data = "super" }), CREATE)
      end
    end)

    it("closes the connection at a password that is not in its list of users", function()
      new({ super_digest = SUPER, digest_users = BOB .. "\n", auth_schemes = "digest" })
      for _, credentials in ipairs({ "bob:guess", "bob:secre", "eve:secret", BOB, "super:guess", "" }) do
        assert_rejected(attach(), { "-4 AUTHFAILED" }, auth(credentials), CREATE)
      end
      assert_rejected(attach(), { "-4 OK", "-4 AUTHFAILED" }, auth("bob:secret"), auth("eve:secret"), CREATE)
      assert.same({ "-4 OK", "3 OK" }, ask(attach(), auth("bob:secret"), CREATE))
    end)

    it("answers no request before the required authentication", function()
      new({ auth_schemes = "digest" })
      for name in pairs(host.op) do
        if name ~= "auth" and name ~= "sasl" then
          local bare = { xid = 5, op = host.op[name], frame = (">s4"):pack((">i4i4"):pack(5, host.op[name])) }
          assert_rejected(attach(), { "5 SESSIONCLOSEDREQUIRESASLAUTH" }, bare, auth("bob:secret"), CREATE)
        end
      end
      local claim = request(-4, "auth", { scheme = "ip", data = "127.0.0.1" })
      assert_rejected(attach(), { "-4 OK", "4 OK", "3 SESSIONCLOSEDREQUIRESASLAUTH" }, claim, TOKEN, CREATE)
    end)

    it("wants the credentials again on a session's next connection", function()
      new({ auth_schemes = "digest", super_digest = SUPER })
      local owner = attach()
      assert.same({ "-4 OK" }, ask(owner, auth("super:secret")))
      assert_rejected(attach({ session_id = owner.session, password = owner.password }),
        { "3 SESSIONCLOSEDREQUIRESASLAUTH" }, CREATE)
    end)

    it("takes neither a failed nor an unfinished SASL exchange for a required one", function()
      new({ auth_schemes = "sasl", schemes = SASL })
      for _, case in ipairs({
        { { why = "wrong password" }, { "4 SESSIONCLOSEDREQUIRESASLAUTH" } },
        { { token = "challenge" }, { "4 OK", "3 SESSIONCLOSEDREQUIRESASLAUTH" } },
        { { name = "bob" }, { "4 OK", "3 OK" } },
      }) do
        local c = attach()
        assert.same({}, ask(c, TOKEN, CREATE))
        h.server:login(h.server:next_login(), case[1])
        settle()
        assert.same(case[2], c:brief())
      end
    end)

    if role == "a leader" or role == "a follower" then
      it("keeps checking credentials while it holds connections during an election", function()
        new({ digest_users = BOB .. "\n", auth_schemes = "digest" })
        local bob, silent, guesser = attach(), attach(), attach()
        assert.same({ "-4 OK" }, ask(bob, auth("bob:secret")))
        e:hold()
        send(silent, CREATE)
        send(guesser, auth("bob:guess"), CREATE)
        for _, password in ipairs({ bob.password, silent.password }) do
          local c = resume(bob.session, password)
          assert.same({ {}, "at once" }, { c:brief(), c.gone })
        end
        e:elect(2)
        assert_rejected(silent, { "3 SESSIONCLOSEDREQUIRESASLAUTH" })
        assert_rejected(guesser, { "-4 AUTHFAILED" })
        assert.same({ "3 OK" }, ask(bob, CREATE))
      end)
    end
  end)
end
