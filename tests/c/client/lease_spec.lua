-- The lease (valid_until_ms) across reconnections.
local world = require("c.client.world")

local op = world.op

describe("the lease", function()
  local w, granted_until
  before_each(function()
    w = world.new()
    w:attach()
    granted_until = w.now + 9000
  end)
  after_each(function()
    w:free()
  end)

  local function lease()
    return w.client:info().valid_until
  end

  it("is not extended by reconnections", function()
    for _ = 1, 4 do
      w:after(1500)
      w:lose()
      w:attach()
      assert.are.equal(granted_until, lease())
    end
  end)

  it("costs no ping after a reconnection while it is fresh", function()
    w:lose()
    assert.are.same({ "state connected" }, world.brief((w:attach())))
    assert.are.same({}, w:take())
  end)

  it("is renewed by a ping ahead of the waiting requests", function()
    w:after(4000)
    w:lose()
    w:get("/a")
    assert.are.same({ "state connected" }, world.brief((w:attach())))
    local sent, taken = w.now, w:take()
    assert.are.same({ op.ping, op.get }, { taken[1].op, taken[2].op })
    w:after(20)
    w:answer(taken[1])
    w:drain()
    assert.are.equal(sent + 9000, lease())
  end)

  it("is valid again before the client reports CONNECTED", function()
    w:after(9500)
    w:drain()
    w:get("/a")
    assert.are.same({}, (w:attach()))
    local taken = w:take()
    assert.are.same({ 1, op.ping }, { #taken, taken[1].op })
    w:answer(taken[1])
    assert.are.same({ "state connected" }, w:events())
    assert.are.equal(w.now + 9000, lease())
    assert.are.equal(op.get, w:take()[1].op)
  end)

  it("starts with a ping for a session that the program resumes", function()
    w:free()
    w = world.new({ session_id = world.SESSION, password = world.PASSWORD, timeout = 30000 })
    assert.are.same({}, (w:attach({ timeout_ms = 30000 })))
    assert.are.equal(0, lease())
    w:answer_all()
    assert.are.same({ "state connected" }, w:events())
    assert.are.equal(w.now + 30000, lease())
  end)

  it("does not hold requests back from a server that rejects pings for lack of authentication", function()
    w:after(9500)
    w:drain()
    local xid = w:get("/a")
    w:attach()
    w:answer(w:take()[1], -124)
    assert.are.same({ "state connected" }, world.brief((w:attach())))
    local taken = w:take()
    assert.are.same({ 1, xid }, { #taken, taken[1].xid })
    assert.are.equal(granted_until, lease())
  end)

  it("is shortened by a server that grants a shorter timeout", function()
    w:lose()
    w:attach({ timeout_ms = 2000 })
    assert.are.equal(w.now + 2000, lease())
  end)

  it("shortens the pauses between attempts as it runs out", function()
    local attempts = 0
    w:lose()
    while w.now < granted_until do
      assert.is_true(w.waiting_connect.not_before - w.now <= math.max((granted_until - w.now) / 8, 200))
      w:open()
      w:lose()
      attempts = attempts + 1
    end
    assert.is_true(attempts < 60)
  end)

  it("restarts a silent attempt once, for its last twelfth", function()
    w:after(5500)
    w:lose()
    w:open()
    local began = w.now
    assert.are.equal(granted_until - 750, w.client:deadline())
    w:at(granted_until - 750)
    w:open()
    assert.are.same({ granted_until - 750, began + 3000 }, { w.now, w.client:deadline() })
  end)

  it("leaves a second to an attempt that begins just before its last twelfth", function()
    w:after(7800)
    w:open()
    assert.are.equal(w.now + 1000, w.client:deadline())
  end)

  for name, code in pairs({ CONNECTIONLOSS = -4, OPERATIONTIMEOUT = -7 }) do
    it("is renewed by another ping on the same connection after one fails with " .. name, function()
      w:after(3000)
      w:drain()
      w:answer(w:take()[1], code)
      assert.are.same({}, w:events())
      assert.are.same({ granted_until, w.now + 500 }, { lease(), w.client:deadline() })
      w:after(500)
      w:drain()
      w:answer_all()
      w:drain()
      assert.are.equal(w.now + 9000, lease())
    end)
  end

  for name, code in pairs({ SESSIONEXPIRED = -112, SESSIONMOVED = -118 }) do
    it("is not extended by a ping that fails with " .. name, function()
      w:after(3000)
      w:drain()
      w:answer(w:take()[1], code)
      assert.are.same({ "disconnect refused", "state disconnected", "connect" }, w:events())
      assert.are.equal(granted_until, lease())
    end)

    it("is not extended by a sync that fails with " .. name, function()
      w:after(1000)
      w:submit({ op = op.sync, path = "/" })
      w:answer(w:take()[1], code)
      w:drain()
      assert.are.equal(granted_until, lease())
    end)
  end
end)
