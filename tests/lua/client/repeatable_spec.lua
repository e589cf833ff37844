-- Writes that happen once. Whichever request or reply of a call is lost, its results and the nodes
-- it leaves are those of the same call with nothing lost.
local company = require("support.company")
local zk = require("zklua")

-- Each begins with /p, and in it /p/old with "1" and /p/gone.
local CALLS = {
  { "a create", function(c)
    return c:create("/p/new", "data", { repeatable = true })
  end },
  { "a create without data", function(c)
    return c:create("/p/new", zk.null, { repeatable = true })
  end },
  { "an ephemeral create", function(c)
    return c:create("/p/new", "data", { ephemeral = true, repeatable = true })
  end },
  { "a create of what expires", function(c)
    return c:create("/p/new", "data", { ttl = 1000, repeatable = true })
  end },
  { "a create of a container", function(c)
    return c:create("/p/new", "data", { container = true, repeatable = true })
  end },
  { "a sequential create", function(c)
    return c:create("/p/new-", "data", { sequential = true, repeatable = true })
  end },
  { "a sequential create without a name", function(c)
    return c:create("/p/", "data", { sequential = true, repeatable = true })
  end },
  { "a create with its parents", function(c)
    return c:create("/p/a/b/c", "data", { parents = true, repeatable = true })
  end },
  { "a create of what is there", function(c)
    return c:create("/p/old", "data", { repeatable = true })
  end },
  { "a set", function(c)
    return c:set("/p/old", "data", { repeatable = true })
  end },
  { "a set of a version", function(c)
    return c:set("/p/old", "data", { version = 0, repeatable = true })
  end },
  { "a set of the wrong version", function(c)
    return c:set("/p/old", "data", { version = 7, repeatable = true })
  end },
  { "a set that creates", function(c)
    return c:set("/p/a/new", "data", { create = true, repeatable = true })
  end },
  { "a delete", function(c)
    return c:delete("/p/old", { repeatable = true })
  end },
  { "a delete of a version", function(c)
    return c:delete("/p/old", { version = 0, repeatable = true })
  end },
  { "a delete of what is not there", function(c)
    return c:delete("/p/new", { repeatable = true })
  end },
  { "a delete of a subtree", function(c)
    return c:delete("/p", { recursive = true, repeatable = true })
  end },
  { "an update", function(c)
    return c:update("/p/old", function(data)
      return ("%d"):format(data + 1)
    end, { repeatable = true })
  end },
  { "an update that creates", function(c)
    return c:update("/p/new", function(data)
      return data .. "1"
    end, { create = true, repeatable = true })
  end },
  { "a transaction", function(c)
    return c:transaction():check("/p", { version = 0 })
      :create("/p/n-", "1", { sequential = true }):create("/p/m-", "2", { sequential = true })
      :create("/p/n-", "3", { sequential = true, ephemeral = true })
      :set("/p/old", "data"):delete("/p/gone", { version = 0 }):commit({ repeatable = true })
  end },
  { "a transaction that fails", function(c)
    return c:transaction():create("/p/new"):set("/p/old", "data", { version = 7 })
      :commit({ repeatable = true })
  end },
}

-- As text, with numbers that depend on the moment left out.
local function text(value)
  if type(value) ~= "table" then
    return tostring(value)
  end
  local fields = {}
  for name, field in pairs(value) do
    local of_the_moment = tostring(name):find("zxid$") or name == "ctime" or name == "mtime"
      or name == "ephemeral_owner"
    fields[#fields + 1] = name .. "=" .. (of_the_moment and type(field) or text(field))
  end
  table.sort(fields)
  return "{" .. table.concat(fields, " ") .. "}"
end

local function add_nodes(c, path, list)
  local data, stat = c:get(path)
  if data then
    list[#list + 1] = ("%s %s %s"):format(path, data, text(stat))
    for _, name in ipairs(assert(c:children(path))) do
      add_nodes(c, path .. "/" .. name, list)
    end
  end
end

-- What a call returns and leaves, as text. The stat that it gives is what the node has.
local function outcome(c, call, prepare)
  assert(c:create("/p"))
  assert(c:create("/p/old", "1"))
  assert(c:create("/p/gone"))
  prepare()
  local results, lines = { call(c) }, {}
  for i = 1, 4 do
    lines[i] = text(results[i])
  end
  add_nodes(c, "/p", lines)
  if type(results[1]) == "string" and results[1]:find("^/") then
    local stat = assert(c:exists(results[1]))
    assert.same(stat, results[2])
    assert.equal(tostring(stat), tostring(results[2]))
  end
  return table.concat(lines, "\n")
end

describe("whatever is lost of it,", function()
  for _, case in ipairs(CALLS) do
    it(case[1] .. " happens once", zk.test(function()
      local function play(mishap, n)
        local server = zk.server()
        local c = assert(server:client())
        local result = outcome(c, case[2], function()
          if mishap then
            server[mishap](server, c, n)
          end
        end)
        server:close()
        return result
      end
      local expected = play()
      for n = 1, 6 do
        assert.equal(expected, play("drop_reply", n))
        assert.equal(expected, play("drop_request", n))
      end
    end))
  end
end)

describe("with Apache's server,", function()
  local us = company.for_each(before_each, after_each)

  it("the same calls happen once, below a chroot #heavy", function()
    local c, proxy = us:proxied()
    for _, case in ipairs(CALLS) do
      local expected = outcome(c, case[2], function() end)
      assert(us.observer:delete("/p", { recursive = true, missing_ok = true }))
      local hits = proxy.hits
      local result = outcome(c, case[2], function()
        proxy:lose_reply("multi")
      end)
      assert.equal(expected, result)
      assert.equal(hits + 1, proxy.hits, case[1])
      assert(us.observer:delete("/p", { recursive = true, missing_ok = true }))
    end
  end)

  it("they are one request each while nothing is lost", function()
    local c, proxy = us:proxied({ repeatable = true })
    proxy:take_counts()
    for i = 1, 5 do
      assert(c:create("/" .. i, "x"))
      assert(c:set("/" .. i, "y", { version = 0 }))
      assert(c:delete("/" .. i))
    end
    assert.same({ 15, { multi = 15 } }, { proxy:take_counts() })
  end)
end)

local server, c, other

-- A test with a client whose writes are repeatable, and another.
local function with(fn)
  return zk.test(function()
    server = zk.server()
    c, other = assert(server:client({ repeatable = true })), assert(server:client())
    fn()
  end)
end

-- How many proofs there are, and the path of one.
local function proofs()
  local names = assert(other:children("/zookeeper"))
  return #names - 2, names[3] and "/zookeeper/" .. names[3]
end

describe("a write whose reply is lost", function()

  -- Runs write(), which changes `path`; when it has happened meddle() comes, and then the connection
  -- breaks with the answer still on its way. What write() returned.
  local function lose(path, write, meddle)
    local before = text((other:exists(path)))
    server:delay(c, 60)
    local task = zk.spawn(write)
    repeat
      assert(zk.pause())
    until text((other:exists(path))) ~= before
    meddle()
    server:delay(c, 0)
    server:cut(c)
    return select(2, task:wait())
  end

  it("does not undo what others have done since", with(function()
    assert(c:create("/a", "1"))
    local stat = lose("/a", function()
      return c:set("/a", "ours")
    end, function()
      assert(other:set("/a", "theirs"))
    end)
    assert.equal("theirs", (assert(other:get("/a"))))
    assert.same({ 1, 4 }, { stat.version, stat.data_length })
    assert.equal("BADVERSION", select(3, c:set("/a", "again", { version = stat.version })))

    assert.is_true(lose("/a", function()
      return c:delete("/a")
    end, function()
      assert(other:create("/a", "new"))
    end))
    assert.equal("new", (assert(other:get("/a"))))
  end))

  it("gives no version of a node that another has made in its place", with(function()
    assert(c:create("/a", "1"))
    for _, anew in ipairs({ "before we look", "after it" }) do
      local stat = lose("/a", function()
        return c:set("/a", "ours")
      end, function()
        assert(other:delete("/a"))
        if anew == "before we look" then
          assert(other:create("/a", "theirs"))
        end
      end)
      if anew == "after it" then
        assert(other:create("/a", "theirs"))
      end
      assert.equal("BADVERSION", select(3, c:set("/a", "again", { version = stat.version })), anew)
      assert.equal("theirs", (assert(other:get("/a"))))
    end
  end))

  it("does not take one of its nodes for another", with(function()
    for gone = 0, 1 do
      local queue = "/q" .. gone
      assert(c:ensure(queue) and c:queue(queue):put_all({})) -- the first put waits for the queue's ACL
      local paths = lose(queue, function()
        return c:queue(queue):put_all({ "first", "second" })
      end, function()
        assert(other:delete(("%s/qn-%010d"):format(queue, gone)))
      end)
      assert.same({ queue .. "/qn-", queue .. "/qn-" }, paths) -- which is left, nobody knows
    end
  end))

  it("is known to have made what has gone since", with(function()
    assert(c:ensure("/q"))
    local path, stat = lose("/q", function()
      return c:create("/q/item-", "x", { sequential = true })
    end, function()
      assert(other:delete("/q/item-0000000000"))
    end)
    assert.equal("/q/item-", path) -- nobody knows its number any more
    assert.equal(0, stat.version)
    path = lose("/q", function()
      return c:create("/q/item-", "x", { sequential = true })
    end, function()
      assert(other:create("/q/item-", "theirs", { sequential = true }))
    end)
    assert.equal("/q/item-0000000001", path)
  end))

  it("does not take the node of the same name below a new parent for its own", with(function()
    assert(c:ensure("/q"))
    assert.equal("/q/item-", (lose("/q", function()
      return c:create("/q/item-", "x", { sequential = true })
    end, function()
      assert(other:delete("/q", { recursive = true }))
      assert.equal("/q/item-0000000000", (other:create("/q/item-", "theirs", { sequential = true, parents = true })))
    end)))
  end))

  it("finds its nodes among many with few questions", with(function()
    local queue, list = other:queue("/q"), {}
    for i = 1, 500 do
      list[i] = "theirs"
    end
    assert(queue:put_all(list) and c:queue("/q"):put_all({}))
    local paths = lose("/q", function()
      return c:queue("/q"):put_all({ "a", "b", "c" })
    end, function()
      assert(queue:put_all(list))
    end)
    assert.same({ "/q/qn-0000000500", "/q/qn-0000000501", "/q/qn-0000000502" }, paths)
    assert.is_true(c:metrics().operations.exists.count < 15)
  end))

  it("leaves it to a recipe to look for its own nodes", with(function()
    assert(c:ensure("/lock"))
    local held = assert(lose("/lock", function()
      return c:lock("/lock"):acquire(25)
    end, function()
      assert(other:delete("/lock/" .. assert(other:children("/lock"))[1]))
    end))
    assert.equal(1, #assert(other:children("/lock")))
    assert(held:release())
  end))

  it("may have happened when its session has ended", with(function()
    local made, message, code = lose("/a", function()
      return c:create("/a", "x")
    end, function()
      server:expire(c)
    end)
    assert.same({ nil, "SESSIONEXPIRED" }, { made, code })
    assert.matches("the write may have been applied", message, 1, true)
    assert(c:set("/a", "on the next one"))
  end))

  it("may have happened when its time is up", with(function()
    assert(c:create("/a", "x"))
    for _, write in ipairs({
      function() return c:set("/a", "yy", { timeout = 0.02 }) end,
      function() return c:set("/a", "yyy", { timeout = 0.02, fail_fast = true }) end,
      function() return zk.timeout(0.02, c.set, c, "/a", "yyyy") end,
    }) do
      local done, message, code = lose("/a", write, function()
        server:stop()
      end)
      server:start()
      assert.is_nil(done)
      assert.is_true(code == "CONNECTIONLOSS" or code == "TIMEOUT", code)
      assert.matches("the write may have been applied", message, 1, true)
      repeat
        assert(zk.sleep(0.001))
      until proofs() == 0 -- nothing is left of it
    end
  end))
end)

describe("a proof", function()
  it("is there for each write under way, and goes with the session", with(function()
    for i = 1, 20 do
      assert(c:create("/" .. i))
    end
    assert.equal(1, (proofs()))
    zk.group(function(g)
      for i = 1, 5 do
        g:spawn(c.delete, c, "/" .. i)
      end
    end)
    assert.equal(5, (proofs()))
    assert.same({}, assert(c:ephemerals()))
    assert(c:close())
    assert.equal(0, (proofs()))
  end))

  it("is not kept when there was a crowd that has gone", with(function()
    zk.group(function(g)
      for i = 1, 130 do
        g:spawn(c.create, c, "/" .. i)
      end
    end)
    assert(c:sync())
    assert.equal(100, (proofs()))
  end))

  it("that somebody has deleted is made anew", with(function()
    assert(c:create("/a"))
    assert(other:delete(select(2, proofs())))
    assert(c:set("/a", "x"))
    assert.equal(1, (proofs()))
  end))

  it("needs a place", with(function()
    assert(other:set_acl("/zookeeper", "read"))
    local made, message, code = c:create("/a")
    assert.same({ nil, "NOAUTH" }, { made, code })
    assert.matches("/zookeeper", message, 1, true)
    assert(c:create("/a", "", { repeatable = false }))
  end))

  it("is not made by a client that has not asked for it", with(function()
    assert(other:create("/a"))
    assert(c:set("/a", "x", { repeatable = false }))
    assert.equal(0, (proofs()))
    assert(other:set("/a", "x", { repeatable = true }))
    assert.equal(1, (proofs()))
  end))
end)
