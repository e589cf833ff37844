-- What is over says so, whichever of its methods is called: nobody believes that something was done.
local zk = require("zklua")

describe("what is over:", function()
  local server, c

  before_each(function()
    server = zk.server()
    c = assert(server:client())
  end)

  after_each(function()
    server:close()
  end)

  it("a member that was closed has no data to set", zk.test(function()
    local member = assert(c:member("/m", "1"))
    assert(member:close())
    assert.equal("CLOSED", select(3, member:set("2")))
    assert.is_false(c:exists("/m"))
    assert.is_true(member:close())
  end))

  local STEPS = {
    done = function(item) return item:done() end,
    release = function(item) return item:release() end,
    fail = function(item) return item:fail("no paper") end,
  }
  for _, lease in ipairs({ true, false }) do
    for first, one in pairs(STEPS) do
      for second, another in pairs(STEPS) do
        local name = ("an item is dealt with once: %s, then %s; lease = %s"):format(
          first, second, tostring(lease))
        it(name, zk.test(function()
          local queue = c:queue("/q", { lease = lease })
          assert(queue:put("letter"))
          local item = assert(queue:take({ wait = 1 }))
          assert.is_true(one(item))
          if second == "release" then -- no mistake, whatever came before
            assert.is_true(another(item))
          else
            assert.equal("LOST", select(3, another(item)))
          end
          assert.equal(first == "release" and 1 or 0, #assert(c:children("/q")))
          assert.equal(first == "fail" and 1 or 0, #(c:children("/q-failed") or {}))
        end))
      end
    end

    -- A program may keep what it has made of the data in its place.
    it("an item goes aside as it came; lease = " .. tostring(lease), zk.test(function()
      local queue = c:queue("/q", { lease = lease })
      assert(queue:put("letter"))
      local item = assert(queue:take({ wait = 1 }))
      item.data, item.path = { text = item.data }, nil
      assert.is_true(item:fail("no paper"))
      local failed = assert(c:children("/q-failed"))
      assert.equal("letter", (assert(c:get("/q-failed/" .. failed[1]))))
    end))
  end

  it("a lock that was released writes nothing and does not wait", zk.test(function()
    local held = assert(c:lock("/l"):acquire())
    assert(held:release())
    assert.is_false(held:valid())
    assert.is_false(held:sleep(60))
    assert.equal("LOST", select(3, held:set("/l", "x")))
    assert.equal("LOST", select(3, held:transaction():commit()))
    assert.is_true(held:release())
  end))

  it("streams, live values and caches that were closed", zk.test(function()
    local stream, live, cache = assert(c:watch("/")), assert(c:live("/")), c:cache("/")
    local changes = cache:changes()
    for _, closed in ipairs({ stream, live, cache, changes }) do
      closed:close()
      closed:close()
    end
    assert.equal("CLOSED", select(3, stream:next()))
    assert.equal("CLOSED", select(3, live:wait()))
    assert.equal("CLOSED", select(3, cache:ready()))
    assert.equal("CLOSED", select(3, changes:next()))
  end))

  it("a session that is not renewed", zk.test(function()
    local last = assert(server:client({ on_expire = "stop" }))
    local live, cache = assert(last:live("/")), last:cache("/")
    assert(cache:ready(1))
    server:expire(last)
    assert.equal("SESSIONEXPIRED", select(3, live:wait()))
    local calls = {
      get = function() return last:get("/") end,
      watch = function() return last:watch("/") end,
      live = function() return last:live("/") end,
      cache = function() return last:cache("/"):ready() end,
      changes = function() return last:election("/e"):changes():next() end,
      lock = function() return last:lock("/l"):acquire() end,
      campaign = function() return last:election("/e"):campaign(error) end,
      take = function() return last:queue("/q"):take() end,
      put = function() return last:queue("/q"):put("x") end,
      enter = function() return last:barrier("/b", { parties = 1 }):enter() end,
      member = function() return last:member("/m", "x") end,
    }
    for name, call in pairs(calls) do
      local ok, _, code = call()
      assert.same({ name, nil, "SESSIONEXPIRED" }, { name, ok, code })
    end
    assert.equal("expired", last:state())
    assert(last:close())
    assert.equal("closed", last:state())
  end, { timeout = 2 }))

  it("a watch that was taken off is never told, and is taken off once", zk.test(function()
    assert(c:create("/a"))
    local event = zk.event()
    assert(c:get("/a", { watch = event }))
    assert.is_true(c:unwatch("/a", event))
    assert.is_false(c:unwatch("/a", event))
    assert(c:set("/a", "x"))
    assert.is_false(event:wait(0.001))
  end))

  it("putting into a queue fails fast when it is told to", zk.test(function()
    local queue = c:queue("/q")
    assert(queue:put("1", { fail_fast = true }))
    server:stop()
    repeat assert(zk.sleep(0.001)) until c:state() ~= "connected"
    assert.equal("NOTCONNECTED", select(3, queue:put("2", { fail_fast = true })))
    assert.equal("NOTCONNECTED", select(3, queue:put_all({ "2" }, { fail_fast = true })))
  end))
end)
