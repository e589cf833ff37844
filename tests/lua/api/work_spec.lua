-- Programs that share work: queues, barriers, members.
local patience = require("support.patience")
local program = require("lua.api.program")(it)

describe("a program", function()
  program("works through a queue, each item until it is done", function(servers, zk)
    local c = assert(zk.connect(servers))
    local outbox = c:queue("/outbox")
    assert(outbox:put_all({ "to ann", "to bob", "to cid" }))

    local sent = {}
    for item in outbox:items() do
      sent[#sent + 1] = item.data
      assert(item:done())
      if #sent == 3 then outbox:close() end
    end
    assert.same({ "to ann", "to bob", "to cid" }, sent)
    assert(c:close())
  end)

  program("waits for work that comes later", function(servers, zk)
    local producer, consumer = assert(zk.connect(servers)), assert(zk.connect(servers))
    local worker = zk.spawn(function()
      local item = assert(consumer:queue("/mail"):take())
      assert(item:done())
      return item.data
    end)
    assert(zk.sleep(0.05))
    assert(producer:queue("/mail"):put("late letter"))
    assert.same({ true, "late letter" }, { worker:wait(25) })
    assert(producer:close())
    assert(consumer:close())
  end)

  program("finds nothing to do and goes home", function(servers, zk)
    local c = assert(zk.connect(servers))
    local item, message, code = c:queue("/mail"):take({ wait = 0.1 })
    assert.is_nil(item)
    assert.equal("EMPTY", code)
    assert.is_string(message)
    assert(c:close())
  end)

  program("gives an item back that it could not do", function(servers, zk)
    local c = assert(zk.connect(servers))
    local queue = c:queue("/mail")
    assert(queue:put("letter"))
    assert(assert(queue:take({ wait = 25 })):release())

    local item = assert(queue:take({ wait = 25 }))
    assert.equal("letter", item.data)
    assert(item:fail("no such address"))
    assert.is_nil((queue:take({ wait = 0.1 })))
    assert(c:close())
  end)

  program("inherits the item of a worker that died", function(servers, zk)
    local doomed, heir = assert(zk.connect(servers)), assert(zk.connect(servers))
    assert(heir:queue("/mail"):put("letter"))
    assert(doomed:queue("/mail"):take({ wait = 25 }))
    assert.is_nil((heir:queue("/mail"):take({ wait = 0.1 })))

    assert(doomed:close())
    local item = assert(heir:queue("/mail"):take({ wait = 25 }))
    assert.equal("letter", item.data)
    assert(item:done())
    assert(heir:close())
  end)

  program("takes each item at most once", function(servers, zk)
    local c = assert(zk.connect(servers))
    local queue = c:queue("/tickets", { lease = false })
    for i = 1, 10 do
      assert(queue:put("ticket " .. i))
    end

    local seen, count = {}, 0
    zk.group(function(g)
      for _ = 1, 3 do
        g:spawn(function()
          while true do
            local item, _, code = queue:take({ wait = 0.2 })
            if code == "EMPTY" then return end
            assert.is_nil(seen[assert(item).data])
            seen[item.data] = true
            count = count + 1
          end
        end)
      end
    end)
    assert.equal(10, count)
    assert(c:close())
  end)

  program("starts when all three are there", function(servers, zk)
    local waiting, passed = 0, 0
    zk.group(function(g)
      for i = 1, 3 do
        g:spawn(function()
          local c = assert(zk.connect(servers))
          local barrier = c:barrier("/step-1", { parties = 3, id = "node-" .. i })
          waiting = waiting + 1
          assert(barrier:enter({ wait = 25 }))
          assert.equal(3, waiting)
          passed = passed + 1
          assert(barrier:leave({ wait = 25 }))
          assert.equal(3, passed)
          assert(c:close())
        end)
      end
    end)
    assert.equal(3, passed)
  end)

  program("does not start alone", function(servers, zk)
    local c = assert(zk.connect(servers))
    local ok, message, code = patience.until_message(0.25, "1 of 2", function(wait)
      return c:barrier("/step-1", { parties = 2 }):enter({ wait = wait })
    end)
    assert.is_nil(ok)
    assert.equal("TIMEOUT", code)
    assert.matches("1 of 2", message, 1, true)
    assert(c:close())
  end)

  program("registers itself, and a client sees the live list", function(servers, zk)
    local server = assert(zk.connect(servers))
    local me = assert(server:member("/servers/web-1", "10.0.0.1:80"))
    local client = assert(zk.connect(servers))
    assert.same({ "web-1" }, assert(client:children("/servers")))

    assert(me:set("10.0.0.1:8080"))
    assert.equal("10.0.0.1:8080", (assert(client:get("/servers/web-1", { fresh = true }))))
    assert(me:close())
    assert(client:sync("/servers"))
    assert.same({}, assert(client:children("/servers")))
    assert(server:close())
    assert(client:close())
  end)

  program("comes back to the list after an expiry", function(servers, zk)
    local server, client = assert(zk.connect(servers)), assert(zk.connect(servers))
    assert(server:member("/servers/web-1", "10.0.0.1:80"))
    local old = server:session()
    local entry = assert(client:live("/servers/web-1"))
    assert.equal(old.id, entry.stat.ephemeral_owner)

    -- Whoever closes a session that is not its own races with the owner, who takes it back.
    local other, _, code
    repeat
      other, _, code = zk.connect(servers, {
        session = { id = old.id, password = old.password }, on_expire = "stop",
      })
      if other then assert(other:close()) end
    until not other
    assert.equal("SESSIONEXPIRED", code)
    local data, stat = assert(entry:wait(function(_, now)
      return now ~= nil and now.ephemeral_owner ~= old.id
    end, 20))
    assert.equal("10.0.0.1:80", data)
    assert.not_equal(old.id, stat.ephemeral_owner)
    assert(server:close())
    assert(client:close())
  end)

  program("counts without losing one", function(servers, zk)
    local c = assert(zk.connect(servers))
    assert.equal(1, assert(c:counter("/visits"):add(1)))
  end)

  program("finds a service", function(servers, zk)
    local payments, shop = assert(zk.connect(servers)), assert(zk.connect(servers))
    assert(payments:discovery("/services"):register("payments", { address = "10.0.0.1", port = 80 }))
    local one = assert(shop:discovery("/services"):pick("payments"))
    assert.same({ "10.0.0.1", 80 }, { one.address, one.port })
    assert(payments:close())
    assert(shop:close())
  end)

  program("computes once, and all have the result", function(servers, zk)
    local count, results = 0, {}
    zk.group(function(g)
      for i = 1, 3 do
        g:spawn(function()
          local c = assert(zk.connect(servers))
          results[i] = assert(c:share("/reports/today", function()
            count = count + 1
            zk.sleep(0.1)
            return "report " .. i
          end))
          assert(c:close())
        end)
      end
    end)
    assert.equal(1, count)
    assert.same({ results[1], results[1], results[1] }, results)
  end)

  program("goes on in a log after what it had", function(servers, zk)
    local shop, billing = assert(zk.connect(servers)), assert(zk.connect(servers))
    local log = shop:journal("/orders/log", { keep = 3 * 86400 })
    for i = 1, 3 do
      assert.equal(i - 1, assert(log:append("order " .. i)))
    end
    assert.equal("order 2", assert(billing:journal("/orders/log"):each("billing", function(entry)
      return entry.number == 1 and entry.data or nil
    end)))
    assert(billing:close())
    assert.equal("order 3", assert(log:each("billing", function(entry) return entry.data end)))
    assert(shop:close())
  end)

  program("changes a setting, and takes it back", function(servers, zk)
    local c = assert(zk.connect(servers))
    local limit = c:settings("/app/limit", { check = tonumber })
    assert(limit:publish("10"))
    assert(limit:publish("1000", { note = "too much" }))
    assert(limit:roll_back(0))
    assert.equal(10, assert(limit:each(function(value) return value end)))
    assert.equal("too much", assert(limit:history())[2].note)
    assert(c:close())
  end)
end)
