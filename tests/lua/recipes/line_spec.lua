-- The line of contenders: lost replies, lost places, cancellation at every wait.
local company = require("support.company")
local dialect = require("zklua.contender.dialect")
local Line = require("zklua.contender.line")

describe("order in a line", function()
  for _, case in ipairs({
    { 7, 8, "before" },
    { 8, 7, "after" },
    { 2147483646, 2147483647, "before" },
    { 2147483647, -2147483648, "before" }, -- the counter of the server is 32 bits with a sign
    { -2147483648, 2147483647, "after" },
    { -1, 0, "before" },
  }) do
    it(("puts %d %s %d"):format(case[1], case[3], case[2]), function()
      assert.equal(case[3], Line.distance(case[1], case[2]) < 0 and "before" or "after")
    end)
  end
end)

describe("the shape of a name", function()
  for _, case in ipairs({
    { "_c_0a1b2c3d-0000-1111-2222-333344445555-lock-0000000007", "curator/lock", 7 },
    { "_c_00112233445566778899aabbccddeeff-lock-0000000007", "curator/lock", 7 }, -- Go
    { "lock-0000000003", "curator/lock", 3 },
    { "_c_x-__WRIT__0000000001", "curator/write", 1 },
    { "_c_x-__READ__0000000001", "curator/read", 1 },
    { "_c_x-latch-0000000001", "curator/latch", 1 },
    { "00112233445566778899aabbccddeeff__lock__0000000002", "kazoo/lock", 2 },
    { "00112233445566778899aabbccddeeff__rlock__0000000002", "kazoo/read", 2 },
    { "x-72057594037927936-0000000004", "apache/lock", 4 },
    { "n_0000000004", "apache/election", 4 },
    { "lock--2147483648", "curator/lock", -2147483648 },
    { "00112233445566778899aabbccddeeff__lock__-2147483646", "kazoo/lock", -2147483646 },
    { "leases" },
    { "qn-0000000001", "apache/item", 1 },
    { "0a1b2c3d-0000-1111-2222-331044445555", "curator/party", 1044445555 },
    { "lock-7" }, -- no number of the server's
    { "block0000000001", "own/lock", 1 },
    { "0000000001", "own/lock", 1 },
  }) do
    it(("of %s is %s"):format(case[1], case[2] or "none"), function()
      local shape, sequence = dialect.shape(case[1])
      assert.same({ case[2], case[3] }, { shape, sequence })
    end)
  end

  it("is recognised in what each dialect makes itself", function()
    for _, name in ipairs({ "curator", "kazoo", "apache" }) do
      local id, suffix = dialect.new_name(dialect.words(name, "lock"), "lock")
      assert.equal(name .. "/lock", (dialect.shape(id .. suffix .. "0000000001")))
    end
  end)
end)

describe("a place in line", function()
  local us, zk = company.for_each(before_each, after_each, "/line")

  local function line_of(c, dialect_of_ours)
    return Line.new(c, "/line", { dialect = dialect_of_ours })
  end

  local function soon()
    return zk.now() + 25
  end

  -- create: the reply that is lost is to a write that happened, or the request never arrives. In a
  -- dialect whose names are not unique another node of our own session looks like the one.
  for _, what in ipairs({ "lose_reply", "lose_request" }) do
    for name, ours in pairs({ curator = "curator", ["somebody's own"] = { prefix = "sub" } }) do
      local tag = what == "lose_reply" and "" or " #heavy"
      it(("is one node when the create meets %s, in the dialect %s"):format(what, name) .. tag, function()
        local c, proxy = us:proxied()
        local ahead = assert(line_of(c, ours):join(soon()))
        proxy[what](proxy, "create")
        local place = assert(line_of(c, ours):join(soon()))
        assert.equal(1, proxy.hits)
        us:has_children("/line", 2)
        assert.is_false((place:wait(zk.now() + 1, true)))
        us:has_children("/line", 1)
        place = assert(line_of(c, ours):join(soon()))
        assert(ahead:leave())
        assert.is_true(place:wait(soon(), true))
        assert.same({ place.node.name }, us:children("/line"))
        assert(place:leave())
        us:has_children("/line", 0)
      end)

      it(("is given up for good when the delete meets %s, in the dialect %s"):format(what, name),
        function()
          local c, proxy = us:proxied()
          local place = assert(line_of(c, ours):join(soon()))
          proxy[what](proxy, "delete")
          assert.is_true(place:leave())
          us:has_children("/line", 0)
          assert.equal(1, proxy.hits)
          assert.equal(place.node.session, c:present_session())
        end)
    end
  end

  it("is found again when replies are lost one after the other #heavy", function()
    local c, proxy = us:proxied()
    proxy:lose_reply("create")
    proxy:lose_reply("sync")
    proxy:lose_reply("children")
    proxy:lose_reply("exists")
    local place = assert(line_of(c):join(soon()))
    assert.equal(4, proxy.hits)
    assert.same({ place.node.name }, us:children("/line"))
  end)

  it("is not the node that an older session has left #heavy", function()
    local c, proxy = us:proxied({ session_timeout = 2, timeout = 25 })
    local old = c:session().id
    proxy:lose_reply("create")
    proxy:refuse() -- applied, and no way back within the session's time
    local task = zk.spawn(function()
      return line_of(c):join(soon())
    end)
    us:eventually(function() return c:session().id ~= old end, "expiry by our own clock")
    local _, place, _, code = assert(task:wait(25))
    assert.is_nil(place)
    assert.equal("SESSIONEXPIRED", code)
    proxy:refuse(false)
    us:has_children("/line", 0) -- the server expires it
  end)

  it("is kept over a broken connection", function()
    local ahead = assert(line_of(us:client()):join(soon()))
    local c, proxy = us:proxied()
    local place = assert(line_of(c):join(soon()))
    local task = zk.spawn(function()
      return place:wait(soon(), true)
    end)
    us:eventually(function() return (proxy.counts.get or 0) > 0 end)
    proxy:cut()
    us:eventually(function() return proxy.accepted == 2 end)
    assert.equal(2, #us:children("/line"))
    assert(ahead:leave())
    assert.same({ true, true }, { task:wait(25) })
    assert.same({ place.node.name }, us:children("/line"))
  end)

  it("comes to the front while the connection is away", function()
    local ahead = assert(line_of(us:client()):join(soon()))
    local c, proxy = us:proxied()
    local place = assert(line_of(c):join(soon()))
    local task = zk.spawn(function()
      return place:wait(soon(), true)
    end)
    us:eventually(function() return (proxy.counts.get or 0) > 0 end)
    proxy:refuse()
    proxy:cut()
    assert(ahead:leave())
    us:has_children("/line", 1)
    proxy:refuse(false)
    assert.same({ true, true }, { task:wait(25) })
  end)

  it("ends with the session", function()
    assert(line_of(us:client()):join(soon()))
    local c = us:client()
    local place = assert(line_of(c):join(soon()))
    local task = zk.spawn(function()
      return place:wait(soon(), true)
    end)
    assert(zk.sleep(0.05))
    us:expire(c)
    local _, front, _, code = assert(task:wait(25))
    assert.is_nil(front)
    assert.equal("SESSIONEXPIRED", code)
    us:has_children("/line", 1)
  end)

  it("is lost when somebody deletes it", function()
    local ahead = assert(line_of(us:client()):join(soon()))
    local place = assert(line_of(us:client()):join(soon()))
    local task = zk.spawn(function()
      return place:wait(soon(), true)
    end)
    assert(zk.sleep(0.1))
    assert(us.observer:delete("/line/" .. place.node.name))
    assert(ahead:leave())
    local _, front, message, code = assert(task:wait(25))
    assert.is_nil(front)
    assert.equal("LOST", code)
    assert.matches(place.node.name, message, 1, true)
  end)

  it("gets rid of a second node of ours that arrives late", function()
    local c = us:client()
    local ahead = assert(line_of(us:client()):join(soon()))
    local place = assert(line_of(c):join(soon()))
    assert(c:create("/line/" .. place.node.id .. "lock-", "",
      { ephemeral = true, sequential = true }))
    place.node.unsure = true -- as after a create whose reply was lost
    local task = zk.spawn(function()
      return place:wait(soon(), true)
    end)
    us:has_children("/line", 2)
    assert(ahead:leave())
    assert.same({ true, true }, { task:wait(25) })
    assert.same({ place.node.name }, us:children("/line"))
  end)

  it("takes a late second node with it when it leaves from the front", function()
    local c = us:client()
    local place = assert(line_of(c):join(soon()))
    assert(c:create("/line/" .. place.node.id .. "lock-", "",
      { ephemeral = true, sequential = true }))
    place.node.unsure = true -- as after a create whose reply was lost
    assert.is_true(place:wait(soon(), true))
    assert(place:leave())
    us:has_children("/line", 0)
  end)

  it("does not wait behind somebody who leaves in the middle", function()
    local first = assert(line_of(us:client()):join(soon()))
    local middle = assert(line_of(us:client()):join(soon()))
    local last = assert(line_of(us:client()):join(soon()))
    local task = zk.spawn(function()
      return last:wait(soon(), true)
    end)
    assert(middle:leave())
    assert(zk.sleep(0.05))
    assert.is_false(task:done())
    assert(first:leave())
    assert.same({ true, true }, { task:wait(25) })
  end)

  for name, its_dialect in pairs({ ["0011__lock__"] = "kazoo", ["_c_0011-latch-"] = "curator-latch" }) do
    it("refuses a line in which another dialect stands: " .. its_dialect, function()
      assert(us.observer:create("/line/" .. name, "", { sequential = true }))
      local place = assert(line_of(us:client()):join(soon()))
      local front, message, code = place:wait(soon(), true)
      assert.is_nil(front)
      assert.equal("FOREIGN", code)
      assert.matches(name .. "0000000000 is a contender in the dialect " .. its_dialect .. ",", message, 1, true)
      us:has_children("/line", 1)
    end)
  end

  for _, prefix in ipairs({ "sub", "write-", "member-", "" }) do
    local as_theirs = { sequential = true, ephemeral = prefix == "" }

    it(("refuses a line in which a program of somebody's own stands as %q"):format(prefix),
      function()
        local theirs = assert(us.observer:create("/line/" .. prefix, "", as_theirs))
        local c = us:client()
        local front, message, code = assert(line_of(c):join(soon())):wait(soon(), true)
        assert.same({ n = 2, nil, "FOREIGN" }, { n = 2, front, code })
        assert.matches(theirs, message, 1, true)
        assert.matches(("dialect = { prefix = %q }"):format(prefix), message, 1, true)
        us:has_children("/line", 1)
      end)

    it(("stands in one line with a program of somebody's own as %q"):format(prefix), function()
      local theirs = assert(us.observer:create("/line/" .. prefix, "", as_theirs))
      local c = us:client({ id = "ann" })
      local line = line_of(c, { prefix = prefix })
      local place = assert(line:join(soon()))
      assert.equal(prefix .. "0000000001", place.node.name) -- whatever they sort by
      local task = zk.spawn(function()
        return place:wait(soon(), true)
      end)
      assert(zk.sleep(0.1))
      assert.is_false(task:done())
      assert.equal("ann", assert(line:contenders(soon()))[2].id)
      assert(us.observer:delete(theirs))
      assert.same({ true, true }, { task:wait(25) })
    end)
  end

  it("does not mind the items of a queue and the parties of a barrier", function()
    assert(us.observer:create("/line/qn-", "", { sequential = true }))
    assert(us.observer:create("/line/0a1b2c3d-0000-1111-2222-331044445555", ""))
    assert(us.observer:create("/line/0a1b2c3d000011112222331044445555", ""))
    assert.is_true(assert(line_of(us:client()):join(soon())):wait(soon(), true))
  end)

  it("counts another dialect when it is told to", function()
    local foreign = assert(us.observer:create("/line/0011__lock__", "", { sequential = true }))
    local c = us:client()
    local line = Line.new(c, "/line", { sees = { "kazoo" } })
    local front, name = assert(line:join(soon())):wait(zk.now() + 0.1, true)
    assert.is_false(front)
    assert.equal("/line/" .. name, foreign)
  end)

  -- Each point at which a task that takes a place waits for the server.
  for _, point in ipairs({
    { "request", "create" }, { "reply", "create" }, { "request", "children" },
    { "reply", "children" }, { "request", "get" }, { "reply", "get" },
  }) do
    for _, ending in ipairs({ "CANCELLED", "TIMEOUT" }) do
      local name = ("leaves nothing when %s comes at the %s of %s"):format(ending, point[1],
        point[2])
      it(name, function()
        assert(line_of(us:client()):join(soon()))
        local c, proxy = us:proxied()
        proxy["hold_" .. point[1]](proxy, point[2])
        local line = line_of(c)
        local task = us:reach(proxy, ending == "TIMEOUT" and 0.2 or 60, function(timeout)
          local deadline = zk.now() + timeout
          local place, message, code = line:join(deadline)
          if not place then
            return nil, message, code
          end
          return place:wait(deadline, true)
        end)
        if ending == "CANCELLED" then
          task:cancel()
        end
        local ended, result, message, code = task:wait(25)
        code = ended and code or message
        if ending == "TIMEOUT" and result == false then
          code = "TIMEOUT" -- we know already who is in front: BUSY to the user
        end
        assert.equal(ending, code)
        proxy:resume()
        us:eventually(function() return #assert(c:ephemerals()) == 0 end)
        us:has_children("/line", 1)
      end)
    end
  end
end)
