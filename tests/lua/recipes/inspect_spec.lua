-- What c:inspect says of the nodes that our recipes make, and of what nobody makes on purpose.
-- tests/interop/layouts_spec.lua has those of kazoo and Curator.
local zk = require("zklua")

describe("inspect", function()
  local server, c, other

  local function test(name, fn)
    it(name, zk.test(function()
      server = assert(zk.server())
      c, other = assert(server:client({ id = "web-1/4711" })), assert(server:client({ id = "bob" }))
      fn()
      server:close()
    end, { timeout = 60 })) -- one fills a parent with 100,000 children
  end

  local function ids(list)
    local found = {}
    for i, one in ipairs(list) do
      found[i] = one.id .. (one.code and " " .. one.code or "")
    end
    return found
  end

  -- { kind, by, ids of holders, ids of those who wait } for each thing at `path`.
  local function seen(path)
    local found = {}
    for i, thing in ipairs(assert(c:inspect(path))) do
      assert.equal(path, thing.path)
      found[i] = { thing.kind, thing.by or "anybody", ids(thing.holders), ids(thing.waiting) }
    end
    return found
  end

  -- As the server has it in the end, since who waits takes a moment.
  local function shows(path, ...)
    local expected, deadline = { ... }, zk.now() + 25
    while zk.now() < deadline and not (c:exists(path) and pcall(assert.same, expected, seen(path))) do
      zk.sleep(0.005)
    end
    assert.same(expected, seen(path))
  end

  local function take(recipe)
    zk.spawn(function() return recipe:acquire() end)
  end

  local function put(path, data, options)
    options = options or {}
    options.parents = true
    return assert(c:create(path, data or "", options))
  end

  for _, dialect in ipairs({ "curator", "kazoo", "apache" }) do
    test("tells who has a lock and who waits: " .. dialect, function()
      local held = assert(c:lock("/x", { dialect = dialect }):acquire())
      take(other:lock("/x", { dialect = dialect }))
      shows("/x", { "lock", dialect, { "web-1/4711" }, { "bob" } })
      local holder = assert(c:inspect("/x"))[1].holders[1]
      assert.same({ "web-1", held.token, c:session().id }, { holder.host, holder.token, holder.session })
      assert.same({ holder.path }, { assert(c:lock("/x", { dialect = dialect }):contenders())[1].path })
    end)
  end

  test("tells who leads in the names of a LeaderLatch, and who stands by", function()
    local options = { dialect = "curator-latch" }
    assert(c:election("/x", options):latch())
    zk.spawn(function() return other:election("/x", options):latch() end)
    shows("/x", { "election", "curator", { "web-1/4711" }, { "bob" } })
  end)

  test("tells who shares work", function()
    local partition, tasks = c:partition("/p", { "x" }, { id = "ann" }), c:tasks("/t")
    zk.spawn(partition.each, partition, print)
    zk.spawn(tasks.work, tasks, { id = "bob", handlers = { ["*"] = print } })
    shows("/p", { "partition", "anybody", { "ann" }, {} })
    shows("/t", { "tasks", "anybody", { "bob" }, {} })
  end)

  test("takes a lock for a lock, whatever others call their folders", function()
    for _, name in ipairs({ "taken", "entries", "locks", "members", "Workers" }) do
      local path = "/app/" .. name
      assert(c:lock(path):acquire())
      shows("/app")
      shows(path, { "lock", "curator", { "web-1/4711" }, {} })
    end
  end)

  for _, dialect in ipairs({ "curator", "kazoo" }) do
    test("tells readers from writers: " .. dialect, function()
      local here, there = c:rwlock("/x", { dialect = dialect }), other:rwlock("/x", { dialect = dialect })
      local held = assert(here:read():acquire())
      assert(there:read():acquire())
      take(server:client({ id = "ann" }):rwlock("/x", { dialect = dialect }):write())
      shows("/x", { "rwlock", dialect, { "web-1/4711", "bob" }, { "ann" } })
      take(server:client({ id = "eve" }):rwlock("/x", { dialect = dialect }):read())
      shows("/x", { "rwlock", dialect, { "web-1/4711", "bob" }, { "ann", "eve" } })
      assert(held:release())
      shows("/x", { "rwlock", dialect, { "bob" }, { "ann", "eve" } })
    end)

    test("tells who has permits: " .. dialect, function()
      put("/x", "2")
      assert(c:semaphore("/x", { dialect = dialect }):acquire({ count = 2 }))
      take(other:semaphore("/x", { dialect = dialect }))
      shows("/x", { "semaphore", dialect, { "web-1/4711", "web-1/4711" }, { "bob" } })
      assert.equal(2, assert(c:inspect("/x"))[1].number)
    end)
  end

  test("tells who works on a queue, and what waits there", function()
    local queue = c:queue("/x")
    assert(queue:put_all({ "a", "b", "c" }))
    shows("/x", { "queue", "apache", {}, { "qn-0000000000", "qn-0000000001", "qn-0000000002" } })
    local item = assert(queue:take())
    assert(other:queue("/x"):take())
    shows("/x", { "queue", "apache", { "web-1/4711", "bob" }, { "qn-0000000002" } })
    assert.equal("web-1", assert(c:inspect("/x"))[1].holders[1].host)
    assert(item:done())
    shows("/x", { "queue", "apache", { "bob" }, { "qn-0000000002" } })
  end)

  test("has the order of a queue", function()
    local queue = c:queue("/x")
    assert(queue:put("later", { delay = 60 }))
    assert(queue:put("less", { priority = 500 }))
    assert(queue:put("as others"))
    assert(queue:put("now", { priority = 1 }))
    local data = {}
    for i, one in ipairs(assert(c:inspect("/x"))[1].waiting) do
      data[i] = c:get(one.path)
    end
    assert.same({ "now", "as others", "less", "later" }, data)
  end)

  test("tells members, parties, and one by itself", function()
    assert(c:member("/group/ann", "10.0.0.7:80"))
    put("/group/notes")
    shows("/group", { "group", "anybody", { "ann" }, {} })
    assert.equal("10.0.0.7", assert(c:inspect("/group"))[1].holders[1].host)
    zk.spawn(function() return other:barrier("/gate", { parties = 2 }):enter() end)
    shows("/gate", { "barrier", "curator", { "bob" }, {} })
    zk.spawn(function() return other:election("/office", { mode = "static" }):latch() end)
    zk.sleep(0.02)
    shows("/office", { "election", "anybody", { "bob" }, {} })
  end)

  for data, expected in pairs({
    ["7"] = { "kazoo", 7 }, ["-7"] = { "kazoo", -7 },
    ["\0\0\1\0"] = { "curator", 256 }, ["\255\255\255\254"] = { "curator", -2 },
    ["\0\0\0\0\0\0\0\5"] = { "curator", 5 },
    ["7 dwarfs"] = {}, ["10.0.0.1"] = {}, ["1234567890123456789012"] = {}, [""] = {},
  }) do
    test(("takes %q for %s"):format(data, expected[2] or "no counter"), function()
      put("/x", data)
      local thing = assert(c:inspect("/x"))[1] or {}
      assert.same(expected, { thing.by, thing.number })
    end)
  end

  test("tells the instances of services, of Curator's and of Dubbo's", function()
    local services = c:discovery("/services")
    assert(services:register("mail", { id = "1", address = "10.0.0.1", port = 25 }))
    assert(services:register("mail", { id = "2", address = "10.0.0.2" }))
    shows("/services/mail", { "service", "curator", { "10.0.0.1:25", "10.0.0.2" }, {} })
    services = c:discovery("/dubbo", { dialect = "dubbo" })
    assert(services:register("Mail", { address = "10.0.0.7", port = 20880 }))
    assert(services:register("Mail", { address = "10.0.0.8", consumer = true }))
    shows("/dubbo/Mail", { "service", "dubbo", { "10.0.0.7:20880" }, { "10.0.0.8" } })
    assert.equal("10.0.0.7", assert(c:inspect("/dubbo/Mail"))[1].holders[1].host)
  end)

  test("shows two locks where another dialect stands among the contenders", function()
    assert(c:lock("/x"):acquire())
    put("/x/00112233445566778899aabbccddeeff__lock__", "bob", { ephemeral = true, sequential = true })
    put("/x/sub", "somebody's own", { ephemeral = true, sequential = true })
    put("/x/notes")
    shows("/x", { "lock", "curator", { "web-1/4711" }, {} }, { "lock", "kazoo", { "bob" }, {} },
      { "group", "anybody", { "sub0000000002" }, {} })
  end)

  test("tells of data that do not parse, and of the others", function()
    put("/mail/1", '{"id":"1","address":"10.0.0.1","registrationTimeUTC":1}')
    put("/mail/2", '{"addr')
    put("/mail/3", "\255\0")
    shows("/mail", { "service", "curator", { "10.0.0.1", "2 BADDATA", "3 BADDATA" }, {} })
    put("/dubbo/Mail/providers/%zz")
    put("/dubbo/Mail/providers/dubbo%3A%2F%2F10.0.0.7%3A20880")
    shows("/dubbo/Mail", { "service", "dubbo", { "%zz BADDATA", "10.0.0.7:20880" }, {} })
    put("/x/lock-", "\255\0", { ephemeral = true, sequential = true })
    shows("/x", { "lock", "curator", { "\255\0" }, {} })
  end)

  test("tells of a contender that may not be read", function()
    put("/x/lock-", "", { ephemeral = true, sequential = true, acl = { zk.acl.world("d") } })
    assert(other:create("/x/lock-", "bob", { ephemeral = true, sequential = true }))
    shows("/x", { "lock", "curator", { "lock-0000000000 NOAUTH" }, { "bob" } })
  end)

  test("finds nothing where nobody is, and says so where nothing is", function()
    put("/app/settings", "verbose")
    shows("/app")
    shows("/app/settings")
    for i = 1, 150 do -- as others call their users
      put(("/users/0a1b2c3d-0000-1111-2222-%012x"):format(i))
    end
    shows("/users")
    shows("/")
    assert.same({ n = 3, nil, "NONODE" }, { n = 3, c:inspect("/never"), (select(3, c:inspect("/never"))) })
    assert.has_error(function() c:inspect("/app", { limit = 1 }) end)
  end)

  test("goes on over a lost connection, and ends when there is none", function()
    assert(other:at("/app"):lock("/x"):acquire())
    for count = 1, 4 do
      server:drop_reply(c, count)
      assert.equal("bob", assert(c:at("/app"):inspect("/x"))[1].holders[1].id)
    end
    server:stop()
    assert.same({ n = 2, nil, "NOTCONNECTED" }, { n = 2, (c:inspect("/app/x", { timeout = 0.05 })),
      (select(3, c:inspect("/app/x", { timeout = 0.05 }))) })
    server:start()
  end)

  -- A node with so many children, made as quickly as the server takes them.
  local function fill(path, name, count, data)
    put(path)
    local at_once = data and 1 or 1000
    for from = 1, count, at_once do
      local transaction = c:transaction()
      for _ = from, math.min(from + at_once - 1, count) do
        transaction:create(path .. "/" .. name, data or "", { sequential = true })
      end
      assert(transaction:commit())
    end
  end

  local function requests(fn)
    local function count()
      local sum = 0
      for _, operation in pairs(c:metrics().operations) do
        sum = sum + operation.count
      end
      return sum
    end
    local before = count()
    fn()
    return count() - before
  end

  test("reads the first of many, and says how many more there are", function()
    fill("/x", "lock-", 1234)
    local cost = requests(function()
      local thing = assert(c:inspect("/x"))[1]
      assert.same({ 1, 99, 1134 }, { #thing.holders, #thing.waiting, thing.unread })
      assert.equal("/x/lock-0000000099", thing.waiting[99].path)
    end)
    assert.is_true(cost <= 12, cost)
  end)

  test("reads little where much is #heavy", function()
    fill("/x", "qn-", 50, ("x"):rep(200000))
    assert(other:queue("/x"):take())
    local thing = assert(c:inspect("/x"))[1]
    assert.same({ { "bob" }, 9, 40 }, { ids(thing.holders), #thing.waiting, thing.unread })
  end)

  test("does not ask for the names of too many children #heavy", function()
    fill("/x", "qn-", 100000)
    assert.equal("queue", assert(c:inspect("/x"))[1].kind)
    put("/x/one-more")
    local cost = requests(function()
      assert.same({ { kind = "unknown", path = "/x", holders = {}, waiting = {}, unread = 100001 } },
        assert(c:inspect("/x")))
    end)
    assert.equal(1, cost)
  end)

  test("knows the layouts that a program has added, before all others", function()
    table.insert(zk.layouts, { by = "us", kind = "election", line = "", names = { chief = "chief-#" },
      read = function(data) return assert(data:match("^name=(%w+)$")) end })
    table.insert(zk.layouts, { by = "us", kind = "election", at = "*/controller", holders = "." })
    finally(function() zk.layouts[1], zk.layouts[2] = nil, nil end)
    put("/app/controller", "ann", { ephemeral = true })
    put("/app/other", "bob", { ephemeral = true })
    shows("/app/controller", { "election", "us", { "ann" }, {} })
    shows("/app/other", { "member", "anybody", { "bob" }, {} })
    put("/x/chief-", "name=ann", { ephemeral = true, sequential = true })
    put("/x/chief-", "?", { ephemeral = true, sequential = true })
    shows("/x", { "election", "us", { "ann" }, { "chief-0000000001 BADDATA" } })
  end)
end)
