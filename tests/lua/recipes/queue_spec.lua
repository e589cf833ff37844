-- Queues against a real server: order, what workers leave behind, and lost replies.
local company = require("support.company")

describe("a queue", function()
  local us, zk = company.for_each(before_each, after_each)

  -- Takes until nothing is left; the data, in order.
  local function drain(queue)
    local seen = {}
    while #us:children("/q") > 0 do
      local item = assert(queue:take({ wait = 25 }))
      seen[#seen + 1] = item.data
      assert(item:done())
    end
    return seen
  end

  local CLAIM, DELETE = 2, 3 -- the transactions of a queue's first item; the first marks the queue

  for _, lease in ipairs({ true, false }) do
    local mode = lease and "leases" or "no leases"

    it("is first in, first out, in ZooKeeper's own shape, with " .. mode, function()
      local queue = us:client():queue("/q", { lease = lease })
      assert.equal("/q/qn-0000000000", assert(queue:put("a")))
      assert.same({ "/q/qn-0000000001", "/q/qn-0000000002" }, assert(queue:put_all({ "b", "c" })))
      assert.same({ "qn-0000000000", "qn-0000000001", "qn-0000000002" }, us:children("/q"))
      assert.same({ "a", "b", "c" }, drain(queue))
      assert.same({}, us:children("/q"))
    end)

    it("shares items out, each to one of many, with " .. mode .. (lease and "" or " #heavy"), function()
      local count, seen, taken, queues = 60, {}, 0, {}
      for w = 1, 5 do
        queues[w] = us:client():queue("/q", { lease = lease })
      end
      zk.group(function(group)
        for w, queue in ipairs(queues) do
          group:spawn(function()
            for item in queue:items() do
              assert.is_nil(seen[item.data])
              seen[item.data], taken = w, taken + 1
              assert(item:done())
              for _, other in ipairs(taken == count and queues or {}) do
                other:close()
              end
            end
          end)
        end
        local producer = us:client():queue("/q")
        for i = 1, count do
          assert(producer:put("item " .. i))
        end
      end)
      assert.equal(count, taken)
      assert.same({}, us:children("/q"))
      us:eventually(function() -- nothing but the workers themselves is left among the claims
        return not table.concat(us:children("/q-claims"), " "):find("qn-", 1, true)
      end)
    end)

    it("waits without asking while it is empty, with " .. mode, function()
      local c, proxy = us:proxied({ session_timeout = 20 })
      local task = zk.spawn(function()
        return c:queue("/q", { lease = lease }):take()
      end)
      us:eventually(function() return (proxy.counts.children or 0) >= 2 end)
      us:eventually(function() -- once it has looked
        proxy:take_counts()
        assert(zk.sleep(0.5))
        return proxy:take_counts() == 0
      end, "half a second without a request")
      assert(us:client():queue("/q"):put("late"))
      assert.equal("late", select(2, assert(task:wait(60))).data)
    end)

    it("leaves no watches behind, with " .. mode, function()
      local c = us:client()
      local queue = c:queue("/q", { lease = lease })
      for _ = 1, 3 do
        assert.equal("EMPTY", select(3, queue:take({ wait = 0.02 })))
      end
      assert.equal(0, c:present_session().core:info().watches)
    end)

    it("has taken nothing when cancelled while it waits, with " .. mode, function()
      local c = us:client()
      local queue = c:queue("/q", { lease = lease })
      local task = zk.spawn(function() return queue:take() end)
      assert(zk.sleep(0.1))
      task:cancel()
      assert.equal("CANCELLED", select(3, task:wait(25)))
      assert(queue:put("a"))
      assert.same({ "a" }, drain(queue))
    end)

    -- Each transaction of the first item, cut off before or after it was applied.
    for _, what in ipairs({ "lose_reply", "lose_request" }) do
      for nth, step in ipairs({ "mark", "claim", "delete" }) do
        local tag = lease and what == "lose_reply" and "" or " #heavy"
        it(("takes each item once when its %s meets %s, with %s"):format(step, what, mode) .. tag, function()
          local c, proxy = us:proxied()
          local queue = c:queue("/q", { lease = lease })
          assert(queue:put_all({ "a", "b", "c" }))
          proxy[what](proxy, "multi", nth)
          assert.same({ "a", "b", "c" }, drain(queue))
          assert.equal(1, proxy.hits)
          assert.same({}, us:children("/q"))
        end)
      end
    end

    it("does not take another's claim for its own after a lost request, with " .. mode, function()
      local c, proxy = us:proxied()
      local queue, other = c:queue("/q", { lease = lease }), us:client():queue("/q")
      assert(queue:put("a"))
      proxy:lose_request("multi", CLAIM)
      proxy:refuse() -- before the fault, or the client could reconnect first
      local task = zk.spawn(function() return queue:take() end)
      us:eventually(function() return proxy.hits == 1 end)
      proxy:cut()
      local item = assert(other:take({ wait = 25 }))
      proxy:refuse(false)
      us:eventually(function() return c:state() == "connected" end)
      assert(zk.sleep(0.3))
      assert.is_false(task:done())
      assert(item:release())
      assert.equal("a", select(2, assert(task:wait(25))).data)
    end)

    for _, point in ipairs({ "request", "reply" }) do
      it(("loses nothing when the task is cancelled at the %s of a claim, with %s"):format(
        point, mode), function()
        local c, proxy = us:proxied()
        local queue = c:queue("/q", { lease = lease })
        assert(queue:put("a"))
        proxy["hold_" .. point](proxy, "multi", CLAIM)
        local task = zk.spawn(function() return queue:take() end)
        us:eventually(function() return proxy.hits == 1 end)
        task:cancel()
        assert.equal("CANCELLED", select(3, task:wait(25)))
        proxy:resume()
        assert.equal("a", assert(us:client():queue("/q"):take({ wait = 25 })).data)
      end)
    end

    it("goes on over an expiry while it waits, with " .. mode, function()
      local c, proxy = us:proxied()
      local task = zk.spawn(function()
        return c:queue("/q", { lease = lease }):take()
      end)
      us:eventually(function() return (proxy.counts.children or 0) >= 2 end)
      us:expire(c)
      assert(us:client():queue("/q"):put("a"))
      assert.equal("a", select(2, assert(task:wait(25))).data)
    end)
  end

  for _, point in ipairs({ "request", "reply" }) do
    it(("returns an item although the task is cancelled at the %s of its delete"):format(point), function()
      local c, proxy = us:proxied()
      local queue = c:queue("/q", { lease = false })
      assert(queue:put("a"))
      proxy["hold_" .. point](proxy, "multi", DELETE)
      local task = zk.spawn(function() return queue:take() end)
      us:eventually(function() return proxy.hits == 1 end)
      task:cancel()
      assert(zk.sleep(0.05))
      assert.is_false(task:done())
      proxy:resume()
      assert.equal("a", select(2, assert(task:wait(25))).data)
    end)
  end

  -- The transaction that takes an item for good, cut off before or after it was applied; then the
  -- session ends before anybody could ask.
  for _, what in ipairs({ "lose_reply", "lose_request" }) do
    it(("tells what it may have lost when that meets %s and the session ends"):format(what),
      function()
        local c, proxy = us:proxied()
        local queue = c:queue("/q", { lease = false })
        assert(queue:put("a"))
        proxy[what](proxy, "multi", DELETE)
        proxy:refuse() -- before the fault, or the client could reconnect first
        local task = zk.spawn(function() return queue:take({ wait = 25 }) end)
        us:eventually(function() return proxy.hits == 1 end)
        us:expire(c)
        proxy:refuse(false)
        local _, item, message, code = task:wait(25)
        if what == "lose_request" then
          assert.equal("a", assert(item, message).data)
        else
          assert.is_nil(item)
          assert.equal("SESSIONEXPIRED", code)
          assert.matches("item /q/qn-0000000000; the item may be lost", message, 1, true)
        end
        assert(queue:put("b"))
        assert.equal("b", assert(queue:take({ wait = 25 })).data)
      end)
  end

  it("gives a dead worker's item to another", function()
    local doomed = us:client()
    local queue = us:client():queue("/q")
    assert(queue:put_all({ "a", "b" }))
    local item = assert(doomed:queue("/q"):take())
    assert.equal("a", item.data)
    local other = assert(queue:take())
    assert.equal("b", other.data)
    assert(other:done())
    local heir = zk.spawn(function() return queue:take() end)
    assert(zk.sleep(0.1))
    us:expire(doomed)
    local _, inherited = assert(heir:wait(25))
    assert.equal("a", inherited.data)
    assert.is_true(inherited.token > item.token)

    assert.is_true(item.lost:wait(25))
    local done, message, code = item:done()
    assert.is_nil(done)
    assert.equal("LOST", code)
    assert.matches("item /q/qn-0000000000", message, 1, true)
    assert.equal("LOST", select(3, item:set("/q", "x")))
    assert.is_true(item:release()) -- which it was already
    assert(inherited:set("/q", "written by the heir"))
    assert(inherited:done())
  end)

  it("does not let a worker that lost its claim finish the heir's item", function()
    local c = us:client()
    local queue, heir = c:queue("/q"), us:client():queue("/q")
    assert(queue:put("a"))
    local item = assert(queue:take())
    assert(us.observer:delete("/q-claims/qn-0000000000")) -- somebody's hand
    local inherited = assert(heir:take({ wait = 25 }))
    assert.is_true(item:release()) -- of a claim that is another's now: looked at before it goes
    assert.same({ "qn-0000000000" }, us:children("/q"))
    assert.is_true(inherited:valid())
    assert(inherited:done())
  end)

  it("refuses what a worker does when its node is gone", function()
    local queue = us:client():queue("/q")
    assert(queue:put("a"))
    local item = assert(queue:take())
    for _, name in ipairs(us:children("/q-claims")) do
      if name:find("worker", 1, true) then assert(us.observer:delete("/q-claims/" .. name)) end
    end
    assert.equal("LOST", select(3, item:set("/q", "x")))
    assert.equal("LOST", select(3, item:done()))
    assert.equal("a", assert(us:client():queue("/q"):take(25)).data)
  end)

  it("brings an item back to its place when it is released", function()
    local queue = us:client():queue("/q")
    assert(queue:put_all({ "a", "b" }))
    assert.is_true(assert(queue:take()):release())
    local again = us:client():queue("/q")
    assert.same({ "a", "b" }, drain(again))
  end)

  it("moves an item that failed aside, with the reason", function()
    for _, lease in ipairs({ true, false }) do
      local queue = us:client():queue("/q", { lease = lease })
      local path = assert(queue:put("a"))
      assert.is_true(assert(queue:take()):fail("no such address"))
      local aside = "/q-failed/" .. path:match("[^/]+$")
      assert.equal("a", (assert(us.observer:get(aside))))
      assert.equal("no such address", (assert(us.observer:get(aside .. "/reason"))))
      assert.same({}, us:children("/q"))
    end
  end)

  it("has put nothing aside at first, which is no failure", function()
    local results = { n = select("#", us:client():queue("/new"):failed()),
      us:client():queue("/new"):failed() }
    assert.same({ n = 1, {} }, results)
  end)

  it("moves an item aside although one of its name is there from an earlier queue", function()
    for _, lease in ipairs({ true, false }) do
      for _, data in ipairs({ "old", "new" }) do
        local queue = us:client():queue("/again", { lease = lease })
        assert(queue:put(data))
        assert.is_true(assert(queue:take()):fail("no such address"))
        assert(us.observer:delete("/again", { recursive = true }))
      end
      local aside = {}
      for i, name in ipairs(us:children("/again-failed")) do
        aside[i] = assert(us.observer:get("/again-failed/" .. name))
        assert(us.observer:get("/again-failed/" .. name .. "/reason"))
      end
      assert.same({ "old", "new" }, aside)
      assert(us.observer:delete("/again-failed", { recursive = true }))
    end
  end)

  for _, what in ipairs({ "lose_reply", "lose_request" }) do
    it("knows that an item is done when that meets " .. what .. " #heavy", function()
      local c, proxy = us:proxied()
      local queue = c:queue("/q")
      assert(queue:put("a"))
      local item = assert(queue:take())
      proxy[what](proxy, "multi")
      assert.is_true(item:done())
      assert.equal(1, proxy.hits)
      assert.same({}, us:children("/q"))
      us:has_children("/q-claims", 0) -- the worker goes too, once it is idle
    end)

    it("gives an item back when that meets " .. what, function()
      local c, proxy = us:proxied()
      local queue = c:queue("/q")
      assert(queue:put("a"))
      local item = assert(queue:take())
      proxy[what](proxy, "multi")
      assert.is_true(item:release())
      assert.equal("a", assert(us:client():queue("/q"):take({ wait = 25 })).data)
      assert.equal(1, proxy.hits)
    end)
  end

  it("keeps a leased item from a consumer without leases", function()
    local leasing, other = us:client():queue("/q"), us:client():queue("/q", { lease = false })
    assert(leasing:put("a"))
    local item = assert(leasing:take())
    assert.equal("EMPTY", select(3, other:take({ wait = 0.1 })))
    assert(item:release())
    assert.equal("a", assert(other:take({ wait = 25 })).data)
  end)

  it("is FULL at its limit", function()
    local queue = us:client():queue("/q", { limit = 2 })
    assert(queue:put_all({ "a", "b" }))
    local path, message, code = queue:put("c")
    assert.is_nil(path)
    assert.equal("FULL", code)
    assert.matches("limit of 2", message, 1, true)
    assert(assert(queue:take()):done())
    assert.equal("FULL", select(3, queue:put_all({ "c", "d" })))
    assert(queue:put("c"))
  end)

  for _, lease in ipairs({ true, false }) do
    it("finds without waiting what there is, though the server is slow; lease = "
      .. tostring(lease), function()
      us.zk.test(function()
        local server = us.zk.server()
        local c = assert(server:client())
        local queue = c:queue("/q", { lease = lease })
        assert(queue:put("a"))
        server:delay(c, 0.005)
        assert.equal("a", assert(queue:take({ wait = 0 })).data)
        assert.equal("EMPTY", select(3, queue:take({ wait = 0 })))
      end)()
    end)
  end

  it("ignores children that are no items", function()
    local c = us:client()
    local queue = c:queue("/q")
    assert(us.observer:ensure("/q/readme"))
    assert(c:lock("/q"):acquire())
    assert(queue:put("a"))
    assert.equal("a", assert(queue:take({ wait = 25 })).data)
    assert.equal("EMPTY", select(3, queue:take({ wait = 0.5 })))
  end)

  for _, prefix in ipairs({ "element", "entry-100-", "queue-" }) do
    it(("is not empty when its items are called %q, but FOREIGN"):format(prefix), function()
      local theirs = assert(us.observer:create("/q/" .. prefix, "x",
        { sequential = true, parents = true }))
      local item, message, code = us:client():queue("/q"):take({ wait = 25 })
      assert.same({ n = 2, nil, "FOREIGN" }, { n = 2, item, code })
      assert.matches(theirs, message, 1, true)
    end)

    for _, lease in ipairs({ true, false }) do
      it(("shares one of %q with programs that have made it; lease = %s"):format(prefix,
        tostring(lease)), function()
        assert(us.observer:create("/q/" .. prefix, "theirs", { sequential = true, parents = true }))
        local options = { dialect = { prefix = prefix }, lease = lease }
        local queue = us:client():queue("/q", options)
        assert.equal("/q/" .. prefix .. "0000000001", assert(queue:put("ours")))
        local item = assert(queue:take({ wait = 25 }))
        assert.equal("theirs", item.data)
        assert(item:release()) -- to where it was, or to the end
        assert.same(lease and { "theirs", "ours" } or { "ours", "theirs" },
          drain(us:client():queue("/q", options)))
      end)
    end
  end

  it("wakes all who take from a handle that is closed, and them alone", function()
    local c = us:client()
    local queue, other = c:queue("/q"), c:queue("/q")
    local tasks = {}
    for i = 1, 3 do
      tasks[i] = zk.spawn(function() return queue:take() end)
    end
    local items = zk.spawn(function()
      for _ in queue:items() do end
      return "ended"
    end)
    local staying = zk.spawn(function() return other:take() end)
    assert(zk.sleep(0.1))
    assert.is_true(queue:close())
    for _, task in ipairs(tasks) do
      assert.equal("CLOSED", (select(4, task:wait(25))))
    end
    assert.same({ true, "ended" }, { items:wait(25) })
    assert.is_false(staying:done())
    assert(other:put("a"))
    assert.equal("a", select(2, assert(staying:wait(25))).data)
  end)

  it("loses and doubles nothing when workers die and connections break", function()
    local count, done = 40, {}
    assert(us:client():queue("/q"):put_all({ "0" }))
    for i = 1, count - 1 do
      assert(us.observer:create("/q/qn-", tostring(i), { sequential = true }))
    end
    local left = count
    zk.group(function(group)
      for w = 1, 3 do
        group:spawn(function()
          local c, proxy = us:proxied()
          local queue, steps = c:queue("/q"), 0
          while left > 0 do
            steps = steps + 1
            if steps % 4 == w then
              proxy[steps % 8 < 4 and "lose_reply" or "lose_request"](proxy, "multi")
            end
            local item = queue:take({ wait = 0.5 })
            if item and steps % 9 == w then
              c:close() -- with the item in hand
              c = us:client()
              queue = c:queue("/q")
            elseif item and item:done() then
              assert.is_nil(done[item.data])
              done[item.data] = true
              left = left - 1
            end
          end
        end)
      end
    end)
    for i = 0, count - 1 do
      assert.is_true(done[tostring(i)])
    end
    assert.same({}, us:children("/q"))
  end)

  for name, case in pairs({
    ["data that is no string"] = { "data must be a string", function(c) c:queue("/q"):put(7) end },
    ["one of many that is no string"] =
      { "list[2] must be a string", function(c) c:queue("/q"):put_all({ "a", {} }) end },
    ["an unknown option"] = { "unknown option", function(c) c:queue("/q", { priority = 1 }) end },
    ["a dialect that is no prefix"] =
      { "dialect of a queue", function(c) c:queue("/q", { dialect = { "element" } }) end },
    ["the root as a path"] = { "path", function(c) c:queue("/") end },
    ["an option of take"] = { "unknown option", function(c) c:queue("/q"):take({ whait = 1 }) end },
    ["an option of put"] =
      { "unknown option", function(c) c:queue("/q"):put("a", { whait = 1 }) end },
  }) do
    it("blames the caller's line for " .. name, function()
      local c = us:client()
      local ok, message = pcall(case[2], c)
      assert.is_false(ok)
      assert.matches("queue_spec.lua:%d+: ", message)
      assert.matches(case[1], message, 1, true)
    end)
  end
end)
