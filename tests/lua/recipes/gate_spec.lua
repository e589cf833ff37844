-- One node that stops everybody.
local patience = require("support.patience")
local zk = require("zklua")

describe("a gate", function()
  local function it_waits(name, fn)
    it(name, zk.test(function()
      local server = zk.server()
      local c = assert(server:client({ id = "ann" }))
      fn(server, c, c:gate("/app/gate"))
    end, { timeout = 60 }))
  end

  -- Until somebody who waits will hear of it.
  local function watched(client)
    while client:present_session().core:info().watches == 0 do
      assert(zk.sleep(0.002))
    end
  end

  it_waits("is open until somebody closes it, and closed until somebody opens it", function(_, c, gate)
    assert.is_true(gate:wait(0))
    assert.is_true(gate:open())
    assert.is_true(gate:close())
    assert.is_true(gate:close())
    local passed, message, code = c:gate("/app/gate"):wait(0)
    assert.same({ nil, "TIMEOUT" }, { passed, code })
    assert.matches('^TIMEOUT: gate /app/gate has been closed by "ann" since 20', message)
    assert.is_true(gate:open())
    assert.is_true(gate:wait(0))
  end)

  it_waits("lets all pass who wait, also when it is closed again at once", function(server, c, gate)
    assert(gate:close())
    local tasks = {}
    for i = 1, 20 do
      local waiter = assert(server:client())
      tasks[i] = zk.spawn(function() return waiter:gate("/app/gate"):wait() end)
      watched(waiter)
    end
    assert(c:transaction():delete("/app/gate"):create("/app/gate"):commit())
    for _, task in ipairs(tasks) do
      assert.same({ true, true }, { task:wait(25) })
    end
    assert.equal("TIMEOUT", select(3, gate:wait(0)))
  end)

  for _, fault in ipairs({ "cut", "expire" }) do
    it_waits("lets who waits pass when it was closed again behind his back: " .. fault, function(server, _, gate)
      assert(gate:close())
      local waiter = assert(server:client())
      local task = zk.spawn(function() return waiter:gate("/app/gate"):wait(30) end)
      watched(waiter)
      server[fault](server, waiter)
      assert(gate:open())
      assert(gate:close())
      assert.same({ true, true }, { task:wait(25) })
      assert.equal(0, waiter:present_session().core:info().watches)
    end)
  end

  it_waits("lets a waiter pass when it was closed again under a lower zxid, as on a rebuilt server",
    function(server, _, gate)
      assert(gate:close())
      local waiter = assert(server:client())
      local get, shift = waiter.get, 1000
      function waiter.get(...)
        local data, stat, code = get(...)
        if data then
          stat.czxid, shift = stat.czxid + shift, 0
        end
        return data, stat, code
      end
      local task = zk.spawn(function() return waiter:gate("/app/gate"):wait(30) end)
      watched(waiter)
      assert(zk.sleep(0.005))
      server:expire(waiter)
      assert(gate:open())
      assert(gate:close())
      assert.same({ true, true }, { task:wait(25) })
    end)

  it_waits("is waited for without the permission to create", function(_, c, gate)
    assert(c:create("/app", "", { acl = zk.acl.world("r") }))
    assert.is_true(gate:wait(0))
  end)

  it_waits("is waited for once, and is no more than a request", function(server, _, gate)
    assert(gate:close())
    local waiter = assert(server:client())
    waiter:exists("/")
    local before = waiter:metrics().frames_out
    local task = zk.spawn(function() return waiter:gate("/app/gate"):wait() end)
    watched(waiter)
    assert(gate:open())
    assert.same({ true, true }, { task:wait(25) })
    assert.equal(1, waiter:metrics().frames_out - before)
  end)

  it_waits("stays closed to who hears of another change", function(_, c, gate)
    assert(gate:close())
    local passed, message = patience.until_message(0.5, 'closed by "bob"', function(timeout)
      assert(c:set("/app/gate", "ann"))
      local task = zk.spawn(function() return gate:wait(timeout) end)
      patience.eventually(zk, function() return task:done() or c:present_session().core:info().watches > 0 end)
      assert(c:set("/app/gate", "bob"))
      return select(2, task:wait(60))
    end)
    assert.is_nil(passed)
    assert.matches('closed by "bob"', message, 1, true)
  end)

  it_waits("is waited for over sessions, and cancelled without a trace", function(server, c, gate)
    assert(gate:close())
    local first, second = zk.spawn(gate.wait, gate), zk.spawn(gate.wait, gate)
    assert(zk.sleep(0.02))
    first:cancel()
    assert.equal("CANCELLED", select(3, first:wait(25)))
    server:expire(c)
    assert(zk.sleep(0.1))
    assert.is_false(second:done())
    assert(gate:open())
    assert.same({ true, true }, { second:wait(25) })
    assert.equal(0, c:present_session().core:info().watches)
  end)

  it_waits("is closed and opened once, whatever is lost", function(server, c, gate)
    for _, drop in ipairs({ "drop_reply", "drop_request" }) do
      for _, step in ipairs({ "close", "open" }) do
        server[drop](server, c)
        assert.is_true(gate[step](gate))
        assert.equal(step == "close", c:exists("/app/gate") ~= false)
      end
    end
  end)

  it_waits("takes no node away that others are below", function(_, c, gate)
    assert(c:ensure("/app/gate/lock-1"))
    assert.equal("NOTEMPTY", select(3, gate:open()))
  end)
end)
