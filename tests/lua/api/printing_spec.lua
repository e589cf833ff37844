-- What print shows of each thing that the library gives.
local zk = require("zklua")

-- Name, how it is had of a client `c` with a node /a that has the children b and c; and its text.
local THINGS = {
  { "the module", function() return zk end, "^zklua %d" },
  { "a server", function(_, server) return server end, "^server memory:%d+, running$" },
  { "a client", function(c) return c end, "^client me of memory:%d+, connected, session 0x%x+$" },
  { "a view", function(c) return c:at("/a") end, "^client me of memory:%d+ at /a, connected" },
  { "a session", function(c) return c:session() end, "^session 0x%x+, for 30 s$" },
  { "a stat", function(c) return c:exists("/a") end,
    "^version 0, 2 bytes, 2 children, changed %d+%-%d+%-%d+T%d+:%d+:%d+Z$" },
  { "the stat of an ephemeral", function(c)
    return select(2, c:create("/mine", zk.null, { ephemeral = true }))
  end, "^version 0, 0 bytes, 0 children, changed [%dTZ:-]+, ephemeral, owner 0x%x+$" },
  { "the stat of null data", function(c)
    assert(c:set("/a", zk.null))
    return select(2, c:get("/a"))
  end, "^version 1, null, 2 children" },
  { "a stat in a result", function(c) return c:read_many({ { "get", "/a" } }) end,
    '^{ { data = "42", op = "get", stat = version 0, 2 bytes' },
  { "names", function(c) return (c:children("/a")) end, "^b, c$" },
  { "no names", function(c) return (c:children("/a/b")) end, "^%(none%)$" },
  { "names in a cache", function(c)
    local cache = c:cache("/a")
    assert(cache:ready(5))
    return cache:children("/")
  end, "^b, c$" },
  { "ephemerals", function(c)
    assert(c:create("/mine", "", { ephemeral = true }))
    return c:ephemerals()
  end, "^/mine$" },
  { "an acl", function(c) return (c:get_acl("/a")) end, '^{ { id = "anyone", perms = 31' },
  { "identities", function(c) return c:whoami() end, 'scheme = "ip"' },
  { "many readings", function(c) return c:read_many({ { "children", "/a" } }) end,
    '^{ { children = b, c, op = "children" } }$' },
  { "a transaction", function(c) return c:transaction():create("/x"):check("/a") end,
    "^transaction: create /x, check /a$" },
  { "its results", function(c) return c:transaction():check("/a"):commit() end,
    '^{ { op = "check" } }$' },
  { "the end of a child process", function() return zk.run({ "echo", "hi" }) end,
    '^{ code = 0, signal = 0, stdout = "hi\\n" }$' },
  { "a live value", function(c) return c:live("/a") end, '^live value /a: "42"$' },
  { "a live value of nothing", function(c) return c:live("/x") end, "^live value /x: absent$" },
  { "a cache", function(c)
    local cache = c:cache("/a")
    assert(cache:ready(5))
    return cache
  end, "^cache /a: 3 nodes$" },
  { "the changes of a cache", function(c) return (c:cache("/a"):changes()) end,
    "^changes of cache /a, 1 waiting$" },
  { "a stream", function(c) return (c:watch("/a")) end, "^stream of /a, 0 events waiting$" },
  { "an event of a stream", function(c)
    local stream = c:watch("/a")
    assert(c:set("/a", "43"))
    return stream:next(25)
  end, "^changed /a$" },
  { "a lock", function(c) return c:lock("/l") end, "^lock /l, not held by this object$" },
  { "a lock that is held", function(c)
    local lock = c:lock("/l")
    assert(lock:acquire())
    return lock
  end, "^lock /l, held by me for 0 s$" },
  { "what holds a lock", function(c) return c:lock("/l", { id = "I" }):acquire() end,
    "^lock /l, held by I for 0 s$" },
  { "what held a lock", function(c)
    local held = c:lock("/l"):acquire()
    held:release()
    return held
  end, "^lock /l, no longer held$" },
  { "a guarded transaction", function(c)
    return c:lock("/l"):acquire():transaction():set("/a", "x")
  end, "^transaction: set /a, fenced by lock /l$" },
  { "who stands in line", function(c)
    local lock = c:lock("/l")
    assert(lock:acquire())
    return lock:contenders()[1]
  end, "^me since 20%d%d%-%d+%-%d+T%d+:%d+:%d+Z$" },
  { "who is somewhere else", function(c)
    assert(c:member("/g/ann", "10.0.0.7:80"))
    return c:inspect("/g")[1].holders[1]
  end, "^ann on 10%.0%.0%.7 since 20" },
  { "an election", function(c) return c:election("/e") end, "^election /e, not a candidate$" },
  { "a term", function(c) return c:election("/e"):latch() end, "^election /e, held by me for 0 s$" },
  { "an office", function(c) return c:election("/e", { mode = "static" }):latch() end,
    "^election /e, held by me for 0 s$" },
  { "a stream of leaders", function(c) return (c:election("/e"):changes()) end,
    "^changes of election /e$" },
  { "a queue", function(c) return c:queue("/q") end, "^queue /q$" },
  { "an item", function(c)
    assert(c:queue("/q"):put("x"))
    return c:queue("/q"):take()
  end, "^item /q/qn%-0000000000, held by me for 0 s$" },
  { "an item that is had for good", function(c)
    assert(c:queue("/q"):put("x"))
    return c:queue("/q", { lease = false }):take()
  end, "^item /q/qn%-0000000000, removed from the queue$" },
  { "a barrier", function(c) return c:barrier("/b", { parties = 3 }) end,
    "^barrier /b of 3 parties$" },
  { "a gate", function(c) return c:gate("/g") end, "^gate /g$" },
  { "a countdown", function(c) return c:countdown("/c", { count = 5 }) end, "^countdown /c of 5$" },
  { "a counter", function(c) return c:counter("/n") end, "^counter /n, text$" },
  { "ids", function(c) return c:ids("/n") end, "^ids /n, 0 left of a block of 1000$" },
  { "a member", function(c) return c:member("/m", "10.0.0.7") end, '^member /m: "10.0.0.7"$' },
  { "a group of members", function(c) return c:group("/g") end, "^group /g$" },
  { "who is there", function(c)
    assert(c:group("/g"):join("ann"))
    return c:group("/g"):members()
  end, '^{ { data = "", name = "ann", path = "/g/ann", since = %d+%.?%d* } }$' },
  { "changes of a group", function(c) return (c:group("/g"):changes()) end, "^changes of group /g$" },
  { "a partition", function(c) return c:partition("/p", { "x" }) end,
    "^partition /p, 0 items assigned to this member$" },
  { "tasks", function(c) return c:tasks("/t") end, "^tasks /t, none assigned to this worker$" },
  { "a task", function() return zk.spawn(function() end) end, "^task .*_spec.lua:%d+, running$" },
  { "a task that failed", function()
    local task = zk.spawn(function() error("oh", 0) end)
    pcall(task.wait, task)
    return task
  end, "^task .*_spec.lua:%d+, failed: oh$" },
  { "a group", function()
    local group
    zk.group(function(g) group = g end)
    return group
  end, "^group, 0 of 0 tasks running$" },
  { "an event", function() return zk.event() end, "^event, not set$" },
  { "a flag", function()
    local flag = zk.flag()
    flag:set("noon")
    return flag
  end, "^flag, set: noon$" },
  { "a channel", function() return zk.channel(3) end, "^channel, 0 of 3 values$" },
}

describe("print shows", function()
  local server, c

  before_each(function()
    server = zk.server()
    c = assert(server:client({ id = "me" }))
    assert(c:create("/a", "42"))
    assert(c:create("/a/b"))
    assert(c:create("/a/c"))
  end)

  for _, thing in ipairs(THINGS) do
    local name, make, pattern = thing[1], thing[2], thing[3]
    it(name .. ", also when all is over", zk.test(function()
      local object = make(c, server)
      assert.matches(pattern, tostring(object))
      server:cut(c)
      assert.is_string(tostring(object))
      c:close()
      assert.is_string(tostring(object))
      server:close()
      assert.is_string(coroutine.wrap(function() return tostring(object) end)()) -- nothing can wait
    end))
  end

  it("names that are a plain table to all others", zk.test(function()
    local names = assert(c:children("/a"))
    assert.same({ "b", "c" }, names)
    assert.equal(2, #names)
    assert.equal("b c", table.concat(names, " "))
    assert.is_nil(getmetatable(names).__index)
    local seen = {}
    for key in pairs(names) do
      seen[#seen + 1] = key
    end
    assert.same({ 1, 2 }, seen)
    server:close()
  end))

  it("results of which the program has made something else", zk.test(function()
    local names, record = assert(c:children("/a")), assert(c:whoami())
    names[1], names[3], record[1].self = {}, 5, record
    assert.matches("^table: .*, c, 5$", tostring(names))
    assert.is_string(tostring(record))
    local stat = assert(c:exists("/a"))
    for field in pairs(stat) do
      stat[field] = nil
    end
    assert.matches("^version nil", tostring(stat))
    server:close()
  end))
end)
