-- A node that is deleted and created again under the same name is another node.
local company = require("support.company")

describe("a reused name", function()
  local us, zk = company.for_each(before_each, after_each, "/data")

  local function static(c, id)
    return c:election("/top/e", { id = id, mode = "static" })
  end

  local function guard()
    return "/top/" .. us:children("/top")[2]
  end

  -- Each creates the leader node again, and returns the client that owns it.
  local SUCCESSORS = {
    ["a candidate"] = function()
      local c = us:client()
      return c, assert(static(c, "b"):latch(25))
    end,
    ["a candidate that leaves the version at 0"] = function()
      local c, mine = us:client(), { ephemeral = true }
      assert(c:transaction():create("/top/e", "b", mine)
        :create("/top/e-_c_00000000-0000-0000-0000-000000000000", "b", mine):commit())
      return c
    end,
    ["another library"] = function()
      local c = us:client()
      assert(c:create("/top/e", "b", { ephemeral = true }))
      return c
    end,
  }

  for name, succeed in pairs(SUCCESSORS) do
    describe("of a static election's node, by " .. name, function()
      -- Runs fn(term). Its transaction reaches the server after the successor has taken over.
      local function late(fn)
        local c, proxy = us:proxied()
        local term = assert(static(c, "a"):latch(25))
        proxy:hold_request("multi")
        local task = us:reach(proxy, 25, function() return fn(term) end)
        assert(us.observer:delete("/top/e"))
        local successor = succeed()
        proxy:resume()
        local results = { task:wait(25) }
        us:eventually(function() return #assert(c:ephemerals()) == 0 end, "the deletion of the old guard")
        local data, stat = assert(us.observer:get("/top/e"))
        assert.same({ "b", successor:session().id }, { data, stat.ephemeral_owner })
        return results
      end

      it("fails a fenced write at the server", function()
        assert.equal("LOST", late(function(term) return term:set("/data", "a") end)[4])
        assert.equal("", (us.observer:get("/data")))
      end)

      it("is not deleted by a release", function()
        assert.is_true(late(function(term) return term:release() end)[2])
      end)
    end)
  end

  it("ends a static term when either node is deleted, and the other one is deleted too", function()
    for _, victim in ipairs({ function() return "/top/e" end, guard }) do
      local c = us:client()
      local term = assert(static(c, "a"):latch(25))
      us:eventually(function() return c:present_session().core:info().watches == 2 end)
      assert(us.observer:delete(victim()))
      assert.is_true(term.lost:wait(25))
      assert.is_false(term:valid())
      assert.equal("LOST", select(3, term:set("/data", "a")))
      us:has_children("/top", 0)
      assert.equal(0, c:present_session().core:info().watches)
    end
  end)

  it("ends a static term when the same session leads again", function()
    local c = us:client()
    local old = assert(static(c, "a"):latch(25))
    assert(c:delete("/top/e"))
    local new = assert(static(c, "a"):latch(25))
    assert.equal("LOST", select(3, old:set("/data", "old")))
    assert(old:release())
    assert(new:set("/data", "new"))
    assert.equal(2, #us:children("/top"))
  end)

  it("deletes old guards, and no other siblings", function()
    local c, proxy = us:proxied()
    assert(us.observer:ensure("/top"))
    proxy:hold_request("multi")
    local task = us:reach(proxy, 25, function() return static(c, "b"):latch(25) end)
    local stale = assert(us.observer:create("/top/e-_c_00000000-0000-0000-0000-000000000000"))
    assert(us.observer:create("/top/e-_c_other"))
    proxy:resume()
    assert(select(2, task:wait(25)))
    assert.is_false((us.observer:exists(stale)))
    assert(us.observer:exists("/top/e-_c_other"))
  end)

  it("fails the old leader's write while its successor has not deleted the old guard yet", function()
    local old, old_proxy = us:proxied()
    local term = assert(static(old, "a"):latch(25))
    old_proxy:hold_request("multi")
    local write = us:reach(old_proxy, 25, function() return term:set("/data", "a") end)
    assert(us.observer:delete("/top/e"))
    local c, proxy = us:proxied()
    proxy:hold_request("children")
    local successor = us:reach(proxy, 25, function() return static(c, "b"):latch(25) end)
    old_proxy:resume()
    assert.equal("LOST", select(4, write:wait(25)))
    proxy:resume()
    assert(select(2, successor:wait(25)))
  end)

  it("keeps a static term whose node is written", function()
    local c, proxy = us:proxied()
    local term = assert(static(c, "a"):latch(25))
    assert(term:set("/top/e", "a:80"))
    proxy:hold_request("multi")
    local task = us:reach(proxy, 25, function() return term:set("/data", "a") end)
    assert(us.observer:set("/top/e", "a:81"))
    proxy:resume()
    assert(select(2, task:wait(25)))
    assert(term:release())
    us:has_children("/top", 0)
  end)

  it("elects a static leader that may not write its own node", function()
    assert(us.observer:ensure("/top"))
    local term = assert(static(us:client({ acl = "read" }), "a"):latch(25))
    assert(term:set("/data", "a"))
    assert(term:release())
    us:has_children("/top", 0)
  end)

  it("ends the computation of share", function()
    local runs = 0
    assert.equal("second", (us:client():share("/top/r", 25, function(held)
      runs = runs + 1
      if runs > 1 then
        return "second"
      end
      assert(us.observer:delete("/top/r-computing"))
      assert.equal("LOST", select(3, held:set("/data", "first")))
      return "first"
    end)))
  end)

  local PREFIX = { dialect = { prefix = "n" } }

  it("of a holder with a custom prefix ends its hold, in any session", function()
    local c = us:client()
    for _, successor in ipairs({ c, us:client() }) do
      for _, take in ipairs({
        function() return c:lock("/l", PREFIX):acquire(25) end,
        function() return c:multilock({ c:lock("/l", PREFIX), "/m" }):acquire(25) end,
      }) do
        local held = assert(take())
        assert(successor:transaction():delete("/l/n0000000000"):delete("/l"):create("/l")
          :create("/l/n", "b", { ephemeral = true, sequential = true }):commit())
        assert.equal("LOST", select(3, held:set("/data", "a")))
        assert(held:release())
        assert.same({ "n0000000000" }, us:children("/l"))
        assert(us.observer:delete("/l", { recursive = true }))
      end
    end
  end)

  it("is noticed by the watch of a holder in the same session", function()
    local c = us:client()
    local held = assert(c:lock("/l"):acquire())
    local path = "/l/" .. us:children("/l")[1]
    assert(c:transaction():delete(path):create(path, "", { ephemeral = true }):commit())
    assert.is_true(held.lost:wait(25))
  end)

  it("of a waiter with a custom prefix does not give it the lock", function()
    local other, node = us:client(), { ephemeral = true, sequential = true }
    assert(other:ensure("/l"))
    assert(other:create("/l/n", "", node))
    local c = us:client()
    local waiter = zk.spawn(function() return c:lock("/l", PREFIX):acquire(2) end)
    us:eventually(function() return c:present_session().core:info().watches == 1 or waiter:done() end)
    assert(other:transaction():delete("/l/n0000000000"):delete("/l/n0000000001"):delete("/l"):create("/l")
      :create("/l/n", "", node):create("/l/n", "", node):delete("/l/n0000000000"):commit())
    assert.is_nil((select(2, waiter:wait(25))))
    assert(other:exists("/l/n0000000001"))
  end)

  it("of a predecessor does not keep a protected node waiting", function()
    local c = us:client()
    assert(c:create("/l/n", "", { sequential = true, parents = true }))
    local node = assert(c:create_protected("/l/n"))
    assert(c:delete("/l", { recursive = true }))
    assert(c:create("/l/n", "", { sequential = true, parents = true }))
    assert.is_true(node:wait_for("n0000000000", 25))
    assert.equal("LOST", select(3, node:predecessors()))
  end)
end)
