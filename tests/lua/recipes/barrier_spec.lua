-- Barriers against a real server: nobody passes before all are there.
local company = require("support.company")
local patience = require("support.patience")

describe("a barrier", function()
  local us, zk = company.for_each(before_each, after_each)

  local function enter(c, parties, wait)
    local barrier = c:barrier("/b", { parties = parties })
    return barrier, zk.spawn(function() return barrier:enter({ wait = wait or 20 }) end)
  end

  it("lets all in when the last has come, and out when all are done", function()
    local barriers, tasks = {}, {}
    for i = 1, 4 do
      barriers[i], tasks[i] = enter(us:client(), 5)
    end
    us:has_children("/b", 4)
    assert(zk.sleep(0.1))
    for _, task in ipairs(tasks) do
      assert.is_false(task:done())
    end
    barriers[5], tasks[5] = enter(us:client(), 5)
    for _, task in ipairs(tasks) do
      assert.same({ true, true }, { task:wait(25) })
    end

    local left = {}
    for i = 1, 4 do
      left[i] = zk.spawn(function() return barriers[i]:leave({ wait = 25 }) end)
    end
    assert(zk.sleep(0.2))
    for i = 1, 4 do
      assert.is_false(left[i]:done())
    end
    assert.is_true(barriers[5]:leave({ wait = 25 }))
    for i = 1, 4 do
      assert.same({ true, true }, { left[i]:wait(25) })
    end
    assert.same({}, us:children("/b"))
  end)

  it("serves one round after the other", function()
    local round = { 0, 0, 0 }
    zk.group(function(group)
      for i = 1, 3 do
        group:spawn(function()
          local barrier = us:client():barrier("/b", { parties = 3 })
          for n = 1, 6 do
            round[i] = n
            assert(barrier:enter({ wait = 25 }))
            for j = 1, 3 do
              assert.is_true(round[j] == n) -- nobody behind, nobody ahead
            end
            assert(barrier:leave({ wait = 25 }))
          end
        end)
      end
    end)
    assert.same({}, us:children("/b"))
  end)

  it("is not opened by what an earlier round has left", function()
    assert(us.observer:ensure("/b/ready"))
    assert(us.observer:create("/b/0-dead", "")) -- of a program that never took it away
    assert(us.observer:delete("/b/ready"))
    assert(us.observer:create("/b/ready", ""))
    local _, first = enter(us:client(), 2)
    us:has_children("/b", 3)
    assert(zk.sleep(0.2))
    assert.is_false(first:done()) -- neither by the old `ready` nor by the old party
    local _, second = enter(us:client(), 2)
    assert.same({ true, true }, { first:wait(25) })
    assert.same({ true, true }, { second:wait(25) })
  end)

  for name, add in pairs({
    ["a folder"] = function(c) return c:ensure("/b/phase-2") end,
    ["a folder that is named like a party"] = function(c) return c:ensure("/b/" .. ("0"):rep(32)) end,
    ["a lock's contender"] = function(c) return c:lock("/b"):acquire() end,
    ["a member of kazoo's Party"] = function(c)
      return c:create("/b/" .. ("f"):rep(32) .. "__party__", "", { ephemeral = true, parents = true })
    end,
  }) do
    it("neither counts nor waits for " .. name .. " #heavy", function()
      assert(add(us:client()))
      for _ = 1, 2 do
        local _, _, code = patience.until_message(0.3, "only 1 of 5 parties", function(wait)
          return us:client():barrier("/b", { parties = 5 }):enter(wait)
        end)
        assert.equal("TIMEOUT", code)
        local first, a = enter(us:client(), 2)
        assert(zk.sleep(0.2))
        assert.is_false(a:done())
        local second, b = enter(us:client(), 2)
        assert.same({ true, true }, { a:wait(25) })
        assert.same({ true, true }, { b:wait(25) })
        local leaving = zk.spawn(first.leave, first)
        assert(second:leave(25))
        assert.same({ true, true }, { leaving:wait(25) })
      end
    end)
  end

  it("opens although the last to arrive never counts, and leaves no watch where it does not open", function()
    assert(us.observer:ensure("/b"))
    for name, expected in pairs({ [("a"):rep(32)] = true, stray = false }) do
      local c, proxy = us:proxied()
      proxy:hold_request("exists")
      local barrier, task = enter(c, 2)
      us:eventually(function() return proxy.hits == 1 end)
      assert(us.observer:create("/b/" .. name, "", { ephemeral = expected }))
      proxy:resume()
      task:wait(expected and 25 or 0.3)
      assert.equal(expected, task:done())
      task:cancel()
      task:wait(25)
      assert.equal(0, c:present_session().core:info().watches)
      assert(us.observer:delete("/b/" .. name))
      assert(not expected or barrier:leave(25))
    end
  end)

  it("is not opened by a `ready` that was restored from a server with higher zxids", function()
    assert(us.observer:create("/b/ready", "counted to 999999999999999", { parents = true }))
    local _, first = enter(us:client(), 2)
    us:has_children("/b", 2)
    assert(zk.sleep(0.2))
    assert.is_false(first:done())
    local _, second = enter(us:client(), 2)
    assert.same({ true, true }, { first:wait(25) })
    assert.same({ true, true }, { second:wait(25) })
  end)

  it("is entered again by waiting parties when its path is deleted", function()
    local c = us:client()
    local _, first = enter(c, 2)
    us:has_children("/b", 1)
    assert(us.observer:transaction():delete("/b/" .. us:children("/b")[1]):delete("/b"):commit())
    us:has_children("/b", 1)
    assert.is_false(first:done())
    local _, second = enter(us:client(), 2)
    assert.same({ true, true }, { first:wait(25) })
    assert.same({ true, true }, { second:wait(25) })
    assert.equal(0, c:present_session().core:info().watches)
  end)

  it("is not opened on a count from before its path was deleted", function()
    assert(us.observer:create("/b/" .. ("a"):rep(32), "", { ephemeral = true, parents = true }))
    local c, proxy = us:proxied()
    proxy:hold_request("multi")
    local _, task = enter(c, 2)
    us:eventually(function() return proxy.hits == 1 end)
    assert(us.observer:delete("/b", { recursive = true }))
    assert(us.observer:create("/b"))
    proxy:resume()
    us:has_children("/b", 1)
    assert(zk.sleep(0.1))
    assert.is_false(task:done())
    task:cancel()
  end)

  it("reports LOST to a party whose node was deleted inside", function()
    local barrier = us:client():barrier("/b", { parties = 1 })
    assert(barrier:enter(25))
    assert(us.observer:delete("/b", { recursive = true }))
    assert.equal("LOST", select(3, barrier:leave(25)))
    assert(barrier:wait(25))
  end)

  it("is not entered again under a lock that is lost", function()
    local c = us:client()
    local task = zk.spawn(function()
      return c:lock("/l"):with(function() return c:barrier("/b", { parties = 2 }):enter() end)
    end)
    us:has_children("/b", 1)
    assert(us.observer:delete("/l", { recursive = true }))
    assert.equal("LOST", select(4, task:wait(25)))
  end)

  it("lets a party pass that wakes after the first have left", function()
    -- A program that takes `ready` away as soon as it leaves, as kazoo does.
    local party = us:client()
    local _, task = enter(party, 2)
    us:eventually(function() -- it has looked for `ready`, and is told of it from now on
      return party:present_session().core:info().watches > 0
    end, "watch")
    assert(us.observer:transaction():create("/b/other", ""):create("/b/ready", "")
      :delete("/b/ready"):delete("/b/other"):commit())
    assert.same({ true, true }, { task:wait(25) })
  end)

  it("does not let in who came between the count and `ready`, and looks when both have gone", function()
    for i = 1, 4 do -- the names of the nodes have another order each time
      local path = "/b" .. i
      local function party(c)
        local barrier = c:barrier(path, { parties = 2 })
        return barrier, zk.spawn(function() return barrier:enter({ wait = 25 }) end)
      end
      local c, opening = us:proxied()
      local first, a = party(c)
      us:eventually(function() return (opening.counts.exists or 0) >= 2 end, "the first to have counted")
      c, opening = us:proxied({ session_timeout = 20 })
      opening:hold_request("multi")
      local second, b = party(c)
      us:eventually(function() return opening.hits == 1 end)
      local still
      c, still = us:proxied({ session_timeout = 20 })
      still:hold_request("exists", 2) -- the count; the first looks for `ready`
      local _, late = party(c)
      us:eventually(function() return still.hits == 1 end)
      opening:resume()
      assert.same({ true, true }, { a:wait(25) })
      assert.same({ true, true }, { b:wait(25) })
      local leaving = zk.spawn(first.leave, first)
      assert(second:leave({ wait = 25 }))
      assert.same({ true, true }, { leaving:wait(25) })
      still:resume()
      assert(zk.sleep(0.2))
      assert.is_false(late:done())
      local _, last = party(us:client())
      assert.same({ true, true }, { last:wait(25) })
      assert.same({ true, true }, { late:wait(25) })
    end
  end)

  it("does not count as a party the `ready` of an earlier round that exists only during the count", function()
    assert(us.observer:ensure("/b"))
    local c, counts = us:client(), 0
    local exists = c.exists
    function c.exists(self, path, options)
      counts = counts + (path == "/b" and 1 or 0)
      if path ~= "/b" or counts > 1 then
        return exists(self, path, options)
      end
      local party = "/b/" .. us:children("/b")[1]
      assert(us.observer:create("/b/ready", "counted to 0"))
      local stat = assert(exists(self, path, options))
      assert(us.observer:transaction():delete("/b/ready"):set(party, ""):commit())
      return stat
    end
    local _, first = enter(c, 2, 25)
    us:eventually(function() return counts > 1 or first:done() end, "a second count")
    assert.is_false(first:done())
    local _, second = enter(us:client(), 2)
    assert.same({ true, true }, { first:wait(25) })
    assert.same({ true, true }, { second:wait(25) })
  end)

  it("says how many came, and leaves no node, when the time is over", function()
    local c = us:client()
    local barrier = c:barrier("/b", { parties = 3 })
    local ok, message, code = patience.until_message(0.3, "of 3 parties", function(wait)
      us:has_children("/b", 0)
      return barrier:enter({ wait = wait })
    end)
    assert.is_nil(ok)
    assert.equal("TIMEOUT", code)
    assert.matches("1 of 3 parties", message, 1, true)
    us:has_children("/b", 0)
    assert.equal(0, c:present_session().core:info().watches)
    assert.equal("TIMEOUT", select(3, barrier:enter({ wait = 0.3 }))) -- it can be tried again
  end)

  it("does not count a party whose session has ended", function()
    local dead = us:client({ on_expire = "stop" })
    local _, doomed = enter(dead, 2)
    us:has_children("/b", 1)
    us:expire(dead)
    assert.equal("SESSIONEXPIRED", (select(4, doomed:wait(25))))
    local _, task = enter(us:client(), 2)
    us:has_children("/b", 1)
    assert(zk.sleep(0.1))
    assert.is_false(task:done())
    local _, last = enter(us:client(), 2)
    assert.same({ true, true }, { task:wait(25) })
    assert.same({ true, true }, { last:wait(25) })
  end)

  it("counts a party that died inside as gone", function()
    local dead, alive = us:client(), us:client()
    local _, a = enter(dead, 2)
    local barrier, b = enter(alive, 2)
    assert.same({ true, true }, { a:wait(25) })
    assert.same({ true, true }, { b:wait(25) })
    local leaving = zk.spawn(function() return barrier:leave({ wait = 25 }) end)
    assert(zk.sleep(0.1))
    assert.is_false(leaving:done())
    us:expire(dead)
    assert.same({ true, true }, { leaving:wait(25) })
  end)

  -- What opens it is a transaction; a party comes with a create.
  for _, op in ipairs({ "create", "multi", "exists" }) do
    for _, what in ipairs({ "lose_reply", "lose_request" }) do
      it(("opens when the %s of the last to come meets %s"):format(op, what), function()
        local _, first = enter(us:client(), 2)
        us:has_children("/b", 1)
        local c, proxy = us:proxied()
        proxy[what](proxy, op)
        local barrier, second = enter(c, 2)
        assert.same({ true, true }, { first:wait(25) })
        assert.same({ true, true }, { second:wait(25) })
        assert.equal(1, proxy.hits)
        assert.equal(3, #us:children("/b")) -- two parties and `ready`
        assert.equal("TIMEOUT", select(3, barrier:leave({ wait = 0.2 })))
      end)
    end
  end

  for _, point in ipairs({
    { "request", "create" }, { "reply", "create" }, { "reply", "exists" },
  }) do
    it(("leaves nothing when cancelled at the %s of %s"):format(point[1], point[2]), function()
      assert(us.observer:ensure("/b"))
      local c, proxy = us:proxied()
      proxy["hold_" .. point[1]](proxy, point[2])
      local _, task = enter(c, 2)
      us:eventually(function() return proxy.hits == 1 end)
      task:cancel()
      assert.equal("CANCELLED", select(3, task:wait(25)))
      proxy:resume()
      us:eventually(function() return #assert(c:ephemerals()) == 0 end)
      us:has_children("/b", 0)
    end)
  end

  for name, case in pairs({
    ["a missing number of parties"] = { "parties", function(c) c:barrier("/b") end },
    ["a fraction of a party"] = { "parties", function(c) c:barrier("/b", { parties = 1.5 }) end },
    ["leaving before entering"] =
      { "not entered", function(c) c:barrier("/b", { parties = 1 }):leave() end },
    ["entering twice"] = { "already entered: call leave first, or create one object per party", function(c)
      local barrier = c:barrier("/b", { parties = 1 })
      assert(barrier:enter())
      barrier:enter()
    end },
  }) do
    it("blames the caller's line for " .. name, function()
      local c = us:client()
      local ok, message = pcall(case[2], c)
      assert.is_false(ok)
      assert.matches("barrier_spec.lua:%d+: ", message)
      assert.matches(case[1], message, 1, true)
    end)
  end

  for name, create in pairs({
    ["a child that it may not read"] = function(c)
      return c:create("/b/config", "", { acl = { zk.acl.digest("ops", "secret") } })
    end,
    ["the nodes of a static election"] = function(c) return c:election("/b/leader", { mode = "static" }):latch() end,
  }) do
    it("neither counts nor waits for " .. name, function()
      assert(us.observer:ensure("/b"))
      assert(create(us:client()))
      local barrier = us:client():barrier("/b", { parties = 2 })
      assert.equal("TIMEOUT", select(3, barrier:enter(0.3)))
      local other = zk.spawn(function() return us:client():barrier("/b", { parties = 2 }):wait(20) end)
      assert(barrier:wait(20))
      assert.same({ true, true }, { other:wait(25) })
    end)
  end

  it("fails with NOAUTH if a party may not read its own nodes", function()
    assert(us.observer:ensure("/b"))
    local barrier = us:client({ acl = { zk.acl.world("w") } }):barrier("/b", { parties = 2 })
    assert.equal("NOAUTH", select(3, barrier:enter(20)))
    assert.same({}, us:children("/b"))
  end)
end)
