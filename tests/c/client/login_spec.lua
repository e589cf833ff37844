-- A login by SASL: the core carries tokens, and keeps everything else back until both sides are content.
local world = require("c.client.world")

local op = world.op

describe("a login", function()
  local w
  before_each(function()
    w = world.new({ login = true })
  end)
  after_each(function()
    w:free()
  end)

  local function asked(events)
    assert.equal(1, #events)
    assert.equal("login", events[1].kind)
    assert.equal(w.link, events[1].link)
    return events[1]
  end

  local function send(token)
    assert.equal(0, w.client:login(w.link, token))
    local taken = w:take()
    assert.equal(1, #taken)
    assert.equal(op.sasl, taken[1].op)
    assert.equal(token, taken[1].request.data)
    return taken[1].xid
  end

  local function answer(xid, token)
    w:feed(world.frame({ "reply_header", { xid = xid, code = 0, zxid = 0 } },
      { "result", { op = op.sasl, data = token } }))
  end

  it("is over before credentials, watches and requests are sent", function()
    assert(w:auth("u:p"))
    assert(w:get("/a"))
    local event = asked((w:attach()))
    assert.equal(0, event.round)
    assert.is_nil(event.token)
    local xid = send("")
    answer(xid, "challenge")
    event = asked(w:drain())
    assert.same({ 1, "challenge" }, { event.round, event.token })
    answer(send("response"), "proof")
    asked(w:drain())
    assert.same({}, w:take())
    w.client:logged_in(w.link)
    assert.same({}, w:events())
    local taken = w:take()
    assert.same({ op.auth }, { taken[1].op })
    w:answer(taken[1])
    assert.same({ "reply 1 OK", "state connected" }, w:events())
    assert.equal(op.get, w:take()[1].op)
  end)

  it("begins anew on each connection, and tokens for an old one are dropped", function()
    w:attach()
    local old = w.link
    send("")
    w:lose()
    assert.equal(0, asked((w:attach())).round)
    assert.equal(0, w.client:login(old, "late"))
    w.client:logged_in(old)
    w.client:login_failed(old)
    assert.same({}, w:events())
    assert.same({}, w:take())
    send("")
  end)

  it("that the server refuses ends the session", function()
    assert(w:get("/a"))
    w:attach()
    w:feed(world.reply_frame(send("x"), op.sasl, nil, -115))
    assert.same({ "disconnect auth", "state authfailed", "reply 1 AUTHFAILED", "end" }, w:events())
  end)

  it("that the host gives up ends the session", function()
    w:attach()
    w.client:login_failed(w.link)
    local events = w:drain()
    assert.same({ "disconnect auth", "state authfailed", "end" }, world.brief(events))
    assert.equal("says the host", events[2].detail)
  end)

  it("shows a null token as none", function()
    w:attach()
    w:feed(world.frame({ "reply_header", { xid = send(""), code = 0, zxid = 0 } }, { "result", { op = op.sasl } }))
    local event = asked(w:drain())
    assert.equal(1, event.round)
    assert.is_nil(event.token)
  end)

  it("takes no token that is too long", function()
    w:attach()
    assert.equal(2, w.client:login(w.link, ("x"):rep(65537)))
    send(("x"):rep(65536))
  end)

  it("that takes too long costs the connection", function()
    w:attach()
    assert.same({}, w:take()) -- and no ping meanwhile
    w:after(6000)
    local events = w:events()
    assert.same({ "disconnect timeout", "connect" }, events)
  end)

  for name, bytes in pairs({
    ["to another token"] = world.frame({ "reply_header", { xid = 7, code = 0, zxid = 0 } },
      { "result", { op = op.sasl, data = "x" } }),
    ["that is no token"] = world.frame({ "reply_header", { xid = 1, code = 0, zxid = 0 } }),
    ["whose token has a wrong length"] = "\0\0\0\24\0\0\0\1" .. ("\0"):rep(12) .. "\127\255\255\255abcd",
    ["with more behind it"] = "\0\0\0\24\0\0\0\1" .. ("\0"):rep(12) .. "\0\0\0\1abcd",
  }) do
    it("is left at an answer " .. name, function()
      w:attach()
      send("")
      w:feed(bytes)
      assert.same({ "disconnect protocol", "connect" }, w:events())
    end)
  end

  it("is left at an answer to no token", function()
    w:attach()
    answer(1, "early")
    assert.same({ "disconnect protocol", "connect" }, w:events())
  end)
end)
