--- Logins by SASL as a server core knows them: tokens go to the host, whose answer may take its time.
local ensemble = require("c.server.ensemble")
local frames = require("support.frames")
local host = require("c.server.host")

local ADDRESS = "\10\1\2\3"

describe("a server that offers SASL", function()
  local c
  local h, begin = host.for_each(after_each, { schemes = 2 }) -- SASL
  local function new(options)
    begin(options)
    c = h:attach()
  end

  --- The host's next login is that of `client`; answers it.
  local function answer(client, said, token)
    local number, sent = h.server:next_login()
    assert.are.equal(client.number, number)
    assert.are.equal(token or "", sent)
    h.server:login(number, said)
    h:settle()
  end

  local function log_in(client, name, super)
    client:send("sasl", { data = "" })
    answer(client, { name = name, super = super })
    client:receive()
  end

  it("gives each token to its host, once, and its answer to the client", function()
    new()
    c:send("sasl", { data = "" }, 7)
    assert.is_nil(c:receive()[1])
    answer(c, { token = "challenge" })
    assert.is_nil(h.server:next_login())
    local got = c:receive()[1]
    assert.are.same({ 7, 0, "0x0", "challenge" }, { got.xid, got.code, got.zxid, got.result.data })
    c:send("sasl", { data = "response" }, 8)
    answer(c, { token = "proof", name = "bob" }, "response")
    assert.are.equal("proof", c:receive()[1].result.data)
    assert.are.same({ scheme = "sasl", user = "bob" }, c:ask("whoami").result.items[2])
  end)

  it("answers nothing behind a token before the host has, and others at once", function()
    new()
    local other = h:attach()
    c:send("sasl", { data = "" })
    c:send("exists", { path = "/" })
    c:create("/a")
    assert.are.equal(0, #c:receive())
    assert.is_false(h.server:reads(c.number))
    assert.are.equal("OK", other:code("exists", { path = "/" }))
    answer(c, { name = "bob" })
    assert.are.equal(3, #c:receive())
    assert.is_true(h.server:reads(c.number))
  end)

  it("forgets a login whose client has gone, before and after the host has it", function()
    new()
    local other = h:attach()
    c:send("sasl", { data = "x" })
    other:send("sasl", { data = "y" })
    c:close()
    assert.are.equal(other.number, (h.server:next_login()))
    other:close()
    assert.is_nil(h.server:next_login())
  end)

  it("refuses who fails, by a null token, and closes", function()
    new()
    c:send("sasl", { data = "" }, 1)
    answer(c, { why = "bob has another password" })
    local got = c:receive()[1]
    assert.are.equal(-115, got.code)
    assert.are.equal("after output", c.gone)
    repeat
      got = h.server:event()
    until got.kind == "login"
    assert.are.same({ 0, "bob has another password" }, { got.number, got.detail })
  end)

  it("refuses a token that is too long, and does not show it to the host", function()
    new()
    c:send("sasl", { data = ("x"):rep(65537) })
    assert.is_nil(h.server:next_login())
    assert.are.equal("after output", c.gone)
  end)

  it("tells one failure a second, and how many others there were", function()
    new()
    local told = {}
    for i = 1, 6 do
      local client = h:attach()
      client:send("sasl", { data = "" })
      answer(client, { why = "no " .. i })
      for event in function() return h.server:event() end do
        if event.kind == "login" then
          told[#told + 1] = ("%s, %d"):format(event.detail, event.number)
        end
      end
      h:after(i == 5 and 1000 or 0)
    end
    assert.are.same({ "no 1, 0", "no 6, 4" }, told)
  end)

  describe("where a hundred logins have failed", function()
    local function fail(peer)
      local client = h:attach(nil, peer)
      client:send("sasl", { data = "" })
      local number = h.server:next_login()
      if number then
        h.server:login(number, { why = "no" })
        h:settle()
      end
      return number ~= nil
    end

    before_each(function()
      new()
      for _ = 1, 100 do
        assert.is_true(fail({ address = ADDRESS }))
      end
    end)

    it("closes the next one unheard, and lets ten in a second try again", function()
      for _ = 1, 10 do
        assert.is_false(fail({ address = ADDRESS }))
      end
      h:after(1000)
      for _ = 1, 10 do
        assert.is_true(fail({ address = ADDRESS }))
      end
      assert.is_false(fail({ address = ADDRESS }))
    end)

    it("takes the addresses of one network of IPv6 for one", function()
      local network = "\32\1\13\184\0\0\0\1"
      for i = 1, 100 do
        assert.is_true(fail({ address = network .. ("\0"):rep(7) .. string.char(i) }))
      end
      assert.is_false(fail({ address = network .. ("\1"):rep(8) }))
      assert.is_true(fail({ address = network:sub(1, 7) .. "\2" .. ("\1"):rep(8) }))
    end)

    it("serves all others as ever, and from there who does not log in", function()
      assert.is_true(fail({ address = "\10\1\2\4" }))
      assert.is_true(fail({ address = "" }))
      assert.are.equal("OK", h:attach(nil, { address = ADDRESS }):code("exists", { path = "/" }))
    end)
  end)

  describe("as to lists", function()
    local function bob(permissions, name)
      return { { permissions = permissions or 31, scheme = "sasl", id = name or "bob" } }
    end

    it("lets in who they name", function()
      new()
      assert.are.equal("OK", c:code("create", { path = "/a", data = "d", acl = bob() }))
      assert.are.equal("NOAUTH", c:code("get", { path = "/a" }))
      log_in(c, "alice")
      assert.are.equal("NOAUTH", c:code("get", { path = "/a" }))
      log_in(c, "bob")
      assert.are.equal("OK", c:code("get", { path = "/a" }))
    end)

    it("writes an entry for each identity in the place of auth", function()
      new()
      log_in(c, "bob")
      c:ask("auth", { scheme = "digest", data = "u:p" })
      c:ask("create", { path = "/a", data = "d",
        acl = { { permissions = 3, scheme = "auth", id = "" } } })
      local list = c:ask("get_acl", { path = "/a" }).result.items
      assert.are.same({ "sasl:bob", "digest:u:x" },
        { list[1].scheme .. ":" .. list[1].id, list[2].scheme .. ":" .. list[2].id })
    end)

    it("lets the superuser in everywhere, and the user super where somebody of SASL may be", function()
      new()
      c:ask("create", { path = "/a", data = "d", acl = bob(1) })
      c:ask("create", { path = "/b", data = "d",
        acl = { { permissions = 31, scheme = "digest", id = "u:x" } } })
      log_in(c, "super")
      assert.are.equal("OK", c:code("get", { path = "/a" }))
      assert.are.equal("NOAUTH", c:code("set", { path = "/a", data = "x", version = -1 }))
      assert.are.equal("NOAUTH", c:code("get", { path = "/b" }))
      log_in(c, "admin", true)
      assert.are.equal("OK", c:code("get", { path = "/b" }))
      assert.are.equal("OK", c:code("set", { path = "/a", data = "x", version = -1 }))
    end)

    for name, good in pairs({ ["bob"] = true, ["app/host@REALM"] = true, ["a@B@C"] = false,
      ["a/b/c@R"] = false, ["a@b/c"] = false, [""] = true }) do
      it(("%s %q"):format(good and "take" or "refuse", name), function()
        new()
        assert.are.equal(good and "OK" or "INVALIDACL",
          c:code("create", { path = "/a", data = "d", acl = bob(31, name) }))
      end)
    end
  end)

  describe("and wants it of everybody", function()
    before_each(function()
      new({ auth_schemes = "sasl" })
    end)

    for _, name in ipairs({ "ping", "exists", "create", "close" }) do
      it("refuses " .. name .. " before", function()
        c:send(name, { path = "/a", data = "", acl = host.OPEN_ACL }, 5)
        assert.are.equal(-124, c:receive()[1].code)
        assert.are.equal("after output", c.gone)
      end)
    end

    it("tells of who has not even tried, as of a login that failed", function()
      c:send("exists", { path = "/" }, 5)
      local told
      for event in function() return h.server:event() end do
        told = event.kind == "login" and event.detail or told
      end
      assert.equal("request sent before authenticating", told)
    end)

    it("is not content with a password of the scheme digest", function()
      assert.are.equal("OK", c:code("auth", { scheme = "digest", data = "u:p" }))
      assert.are.equal("SESSIONCLOSEDREQUIRESASLAUTH", c:code("exists", { path = "/" }))
    end)

    it("says so to whose login fails, too", function()
      c:send("sasl", { data = "" }, 1)
      answer(c, { why = "no" })
      assert.are.equal(-124, c:receive()[1].code)
    end)

    it("serves who has logged in", function()
      log_in(c, "bob")
      assert.are.equal("OK", c:code("exists", { path = "/" }))
    end)

    -- A megabyte for each connection that anybody makes would be memory for anybody.
    it("reads no long request of who has not, and refuses it at its first bytes", function()
      c:feed(frames.i32(66 * 1024) .. "\0\0\0")
      assert.is_nil(c.gone)
      c:expect(7, host.op.create)
      c:feed("\7")
      local answer_to = c:receive()[1]
      assert.are.same({ 7, -124 }, { answer_to.xid, answer_to.code })
      assert.are.equal("after output", c.gone)
    end)

    it("reads long ones of who has", function()
      log_in(c, "bob")
      assert.are.equal("OK", c:code("create", { path = "/a", data = ("x"):rep(500000), acl = host.OPEN_ACL }))
    end)
  end)

  it("that learns tells its leader who asks", function()
    new()
    local e = ensemble.new(1, { schemes = 2 })
    local here = e.learners[1].host
    local client = e:attach(here)
    client:send("sasl", { data = "" })
    here.server:login(here.server:next_login(), { name = "bob" })
    client:send("create", { path = "/a", data = "",
      acl = { { permissions = 31, scheme = "auth", id = "" } } })
    client:send("set", { path = "/a", data = "x", version = 0 })
    client:send("get_acl", { path = "/a" })
    e:settle()
    local answers = client:receive()
    assert.are.equal(0, answers[3].code)
    assert.are.same({ permissions = 31, scheme = "sasl", id = "bob" }, answers[4].result.items[1])
    assert.are.equal("NOAUTH", e:attach(here):code("get", { path = "/a" }))
    e:free()
  end)

  it("loses nothing where memory ends", function()
    new()
    for at = 1, 3 do
      local client = h:attach()
      h.server:fail(at, at)
      client:send("sasl", { data = "x" })
      local number = h.server:next_login()
      if number then
        h.server:login(number, { name = "bob", token = "t" })
      end
      h.server:fail(0, 0)
      h:settle()
    end
  end)
end)
