-- Long-lived views when nodes cannot be read, in virtual time. A change of ACL fires no watch, and neither does a
-- change of a node that the client may not read.
local world_of = require("support.world")

local SETTLED = 11 -- seconds: two rechecks

-- Runs fn(zk, owner, user, warnings). `owner` can read what has the ACL "creator", and `user` cannot.
local function scene(fn)
  return function()
    local world, _, start = world_of()
    local result
    start("program", function(zk)
      local warnings = {}
      local owner = assert(zk.connect({ auth = { { "digest", "owner:secret" } } }))
      local user = assert(zk.connect({ log = function(level, line)
        warnings[#warnings + 1] = level == "warning" and line or nil
      end }))
      assert(owner:create("/a/b/c", "1", { parents = true }))
      result = { xpcall(fn, debug.traceback, zk, owner, user, warnings) }
    end)
    world:run(3600)
    assert(result, "the scene did not end")
    assert(result[1], type(result[2]) == "table" and result[2].message or result[2])
  end
end

local function paths(cache)
  local list = {}
  for path in cache:pairs() do
    list[#list + 1] = path
  end
  return table.concat(list, " ")
end

describe("a cache", function()
  it("skips an unreadable node, logs it once, and reads its subtree when the ACL is opened",
    scene(function(zk, owner, user, warnings)
      assert(owner:set_acl("/a/b", "creator"))
      local cache = user:cache("/a")
      assert(cache:ready())
      assert(owner:create("/a/d"))
      zk.sleep(60)
      assert.same({ "/ /d", { "/b" }, false, 1 }, { paths(cache), cache:skipped(), cache.stale, #warnings })
      assert.matches("^NOAUTH: .*/a/b.*is skipped", warnings[1])
      assert(owner:set_acl("/a/b", "open"))
      zk.sleep(2.5)
      assert.same({ "/ /b /b/c /d", {} }, { paths(cache), cache:skipped() })
    end))

  it("reports a node that becomes unreadable as removed, with the code", scene(function(_, owner, user)
    local cache = user:cache("/a")
    assert(cache:ready())
    local changes = cache:changes()
    assert(changes:next())
    assert(owner:set_acl("/a/b/c", "creator"))
    local change = assert(changes:next(SETTLED))
    assert.same({ "removed", "/b/c", "NOAUTH" }, { change.type, change.path, change.code })
  end))

  it("finds changes that were made behind a closed ACL", scene(function(zk, owner, user)
    assert(owner:create("/a/dead"))
    local cache = user:cache("/a")
    assert(cache:ready())
    assert(owner:set_acl("/a/dead", "creator") and owner:delete("/a/dead"))
    assert(owner:create("/a/b/new", "", { acl = "creator" }) and owner:set_acl("/a/b/new", "open"))
    assert(owner:set_acl("/a/b/c", "creator") and owner:set("/a/b/c", "2") and owner:set_acl("/a/b/c", "open"))
    zk.sleep(SETTLED)
    assert.same({ "/ /b /b/c /b/new", "2" }, { paths(cache), (cache:get("/b/c")) })
  end))

  it("finds a write behind a closed ACL when no child has come or gone", scene(function(zk, owner, user)
    local cache, live = user:cache("/a"), assert(user:live("/a/b/c"))
    assert(cache:ready())
    assert(owner:set_acl("/a/b/c", "creator") and owner:set("/a/b/c", "2") and owner:set_acl("/a/b/c", "open"))
    zk.sleep(SETTLED)
    assert.same({ "2", "2" }, { cache:get("/b/c"), live.data })
  end))

  it("is stale while its root is unreadable, and then catches up", scene(function(zk, owner, user, warnings)
    local cache = user:cache("/a")
    assert(cache:ready())
    assert(owner:set_acl("/a", "creator"))
    zk.sleep(60)
    assert.same({ "/ /b /b/c", true, 1 }, { paths(cache), cache.stale, #warnings })
    assert.matches("^NOAUTH: ", cache.error)
    assert(owner:delete("/a/b/c") and owner:set_acl("/a", "open"))
    zk.sleep(2.5)
    assert.same({ "/ /b", false }, { paths(cache), cache.stale, cache.error })
  end))

  it("fails `ready` for as long as its root is unreadable", scene(function(_, owner, user)
    assert(owner:set_acl("/a", "creator"))
    local cache = user:cache("/a")
    assert.equal("NOAUTH", select(3, cache:ready()))
    assert.equal("NOAUTH", select(3, cache:ready()))
    assert(owner:set_acl("/a", "open"))
    assert.is_true(cache:ready())
  end))

  it("logs ten unreadable nodes of many, and lists all", scene(function(zk, owner, user, warnings)
    for i = 1, 250 do
      assert(owner:create("/a/n" .. i, "", { acl = "creator" }))
    end
    local cache = user:cache("/a")
    assert(cache:ready())
    zk.sleep(1)
    assert.same({ 250, 10 }, { #cache:skipped(), #warnings })
    assert(owner:delete("/a", { recursive = true }))
    zk.sleep(SETTLED)
    assert.same({ "", {} }, { paths(cache), cache:skipped() })
  end))
end)

describe("rechecks", function()
  it("cost the same for any number of views, reach each, and stop with the last", scene(function(zk, owner, user)
    local values = {}
    for i = 1, 100 do
      values[i] = assert(user:live("/a/b/c"))
    end
    assert(owner:set_acl("/a/b/c", "creator") and owner:delete("/a/b/c"))
    local function noticed()
      local count = 0
      for _, value in ipairs(values) do
        count = count + (value.exists and 0 or 1)
      end
      return count
    end
    zk.sleep(7)
    assert.equal(20, noticed())
    zk.sleep(30)
    assert.equal(100, noticed())
    for _, value in ipairs(values) do
      value:close()
    end
    zk.sleep(SETTLED)
    assert.is_nil(user.connection.rechecked)
  end))
end)

describe("a live value", function()
  it("keeps its last value while it is unreadable, and its waits continue", scene(function(zk, owner, user, warnings)
    local live = assert(user:live("/a/b/c"))
    local waiter = zk.spawn(live.wait, live, function(data) return data == "2" end)
    assert(owner:set_acl("/a/b/c", "creator") and owner:set("/a/b/c", "2"))
    zk.sleep(60)
    assert.same({ "1", true, 1 }, { live.data, live.stale, #warnings })
    assert.matches("^NOAUTH: ", live.error)
    assert(owner:set_acl("/a/b/c", "open"))
    assert.equal("2", (select(2, waiter:wait(2.5))))
    assert.same({ false }, { live.stale, live.error })
  end))

  it("ends with its client while it is unreadable", scene(function(zk, owner, user)
    local live = assert(user:live("/a/b/c"))
    assert(owner:set_acl("/a/b/c", "creator"))
    zk.sleep(SETTLED)
    local waiter = zk.spawn(live.wait, live)
    user:close()
    assert.equal("CLOSED", (select(4, waiter:wait(1))))
  end))
end)

describe("with an unreadable node,", function()
  it("discovery skips the instance, and fails while the service is unreadable", scene(function(zk, owner, user)
    local services, registry = user:discovery("/s"), owner:discovery("/s")
    local old = assert(registry:register("mail", { id = "old" }))
    assert(owner:create("/s/mail/private", "{}", { acl = "creator" }))
    assert.equal("old", assert(services:pick("mail")).id)
    assert(old:close() and registry:register("mail", { id = "new" }) and owner:set_acl("/s/mail", "creator"))
    zk.sleep(SETTLED)
    assert.equal("NOAUTH", select(3, services:pick("mail")))
    assert(owner:set_acl("/s/mail", "open"))
    zk.sleep(2.5)
    assert.equal("new", assert(services:pick("mail")).id)
  end))

  it("the lists of contenders and members mark it", scene(function(_, owner, user)
    local function hide(parent)
      local path = parent .. "/" .. assert(owner:children(parent))[1]
      assert(owner:set_acl(path, "creator"))
      return { { path = path, unreadable = true } }
    end
    assert(owner:lock("/l"):acquire() and owner:election("/e"):latch())
    assert(owner:semaphore("/s", { permits = 2 }):acquire())
    assert.same(hide("/l"), (user:lock("/l"):contenders()))
    assert.matches("^/l/.* %(no permission%)$", tostring(user:lock("/l"):contenders()[1]))
    assert.same(hide("/e"), (user:election("/e"):candidates()))
    assert.equal("NOAUTH", select(3, user:election("/e"):appoint("any")))
    local permits = hide("/s/leases")
    assert(user:semaphore("/s", { permits = 2 }):acquire())
    assert.same(permits[1], user:semaphore("/s", { permits = 2 }):contenders()[2])
    assert(owner:group("/g"):join("ann") and owner:set_acl("/g/ann", "creator"))
    assert.same({ { name = "ann", path = "/g/ann", unreadable = true } }, (user:group("/g"):members()))
  end))

  it("a group is followed", scene(function(_, owner, user)
    assert(owner:ensure("/g") and owner:create("/g/private", "", { acl = "creator", ephemeral = true }))
    local changes = user:group("/g"):changes()
    assert.equal(0, #assert(changes:next(1)))
    assert(owner:set_acl("/g/private", "open"))
    assert.equal("private", assert(changes:next(SETTLED))[1].name)
  end))

  it("settings reach their follower afterwards", scene(function(zk, owner, user)
    local settings = user:settings("/a/b/c")
    local follower = zk.spawn(settings.each, settings, function(data) return data == "2" or nil end)
    zk.sleep(1)
    assert(owner:set_acl("/a/b/c", "creator") and owner:set("/a/b/c", "2"))
    zk.sleep(SETTLED)
    assert(owner:set_acl("/a/b/c", "open"))
    assert.same({ true, true }, { follower:wait(SETTLED) })
  end))

  it("a partition takes the other items", scene(function(zk, owner, user)
    assert(owner:create("/a/private", "", { acl = "creator" }))
    local partition = user:partition("/p", "/a")
    zk.spawn(partition.each, partition, function() end)
    zk.sleep(SETTLED)
    assert.same({ "b" }, partition:mine())
    assert(owner:set_acl("/a/private", "open"))
    zk.sleep(SETTLED)
    assert.same({ "b", "private" }, partition:mine())
    partition:close()
  end))

  it("a journal reader stops at the entry, and continues from it", scene(function(_, owner, user)
    for _, data in ipairs({ "one", "two", "three" }) do
      assert(owner:journal("/j"):append(data))
    end
    local second, seen = assert(owner:journal("/j"):read(0))[2].path, {}
    local function take(entry)
      seen[#seen + 1] = entry.data
      return entry.data == "three" or nil
    end
    assert(owner:set_acl(second, "creator"))
    assert.equal("NOAUTH", select(3, user:journal("/j"):each("r", take)))
    assert(owner:set_acl(second, "open"))
    assert.is_true(user:journal("/j"):each("r", take))
    assert.same({ "one", "two", "three" }, seen)
  end))

  for _, pause in ipairs({ 0, 60 }) do
    it(("an election's observer sees the leader go %d s after its ACL was closed"):format(pause),
      scene(function(zk, owner, user, warnings)
        local election = owner:election("/e")
        zk.spawn(election.campaign, election, function(term)
          zk.sleep(2)
          assert(owner:set_acl(assert(election:leader()).path, "creator"))
          term:sleep(pause)
        end)
        zk.sleep(1)
        local changes = user:election("/e"):changes()
        assert(changes:next(1))
        assert.is_false(changes:next(pause + SETTLED))
        assert.equal(pause > 0 and 1 or 0, #warnings)
      end))
  end

  it("a member that cannot be restored is logged once, and restored later", scene(function(zk, owner, user, warnings)
    assert(user:member("/a/m", ""))
    assert(owner:set_acl("/a", "creator") and owner:delete("/a/m"))
    zk.sleep(60)
    assert.equal(1, #warnings)
    assert(owner:set_acl("/a", "open"))
    zk.sleep(2)
    assert(owner:exists("/a/m"))
  end))
end)
