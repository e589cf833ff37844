-- Names and data that another program has written, by mistake or to do harm: whoever reads them says so, or
-- passes over them, and goes on. What is long here took hours where a pattern looked at it again from each byte.
local core = require("zklua.core")
local zk = require("zklua")

local HUGE = ("9"):rep(25)

describe("nodes of others", function()
  local function spec(title, work)
    it(title, zk.test(function()
      local server = zk.server()
      work(assert(server:client()), assert(server:client()))
    end, { timeout = 60 }))
  end

  -- The zxid of a node's creation, as recipes note it.
  local function birth(c, path)
    return core.format_zxid(assert(c:exists(path)).czxid)
  end

  -- What a worker makes of one task about which `note(czxid)` says how it stands.
  local function work_on(c, other, note)
    local tasks = c:tasks("/tasks")
    local name = assert(tasks:submit("crawl"))
    assert(other:create("/tasks/Status/" .. name, note(birth(other, "/tasks/Tasks/" .. name)), { parents = true }))
    zk.spawn(function()
      return assert(tasks:work({ settle = 0, pause = 0, handlers = { crawl = function() return "done" end } }))
    end)
    return tasks:result(name, 20)
  end

  spec("say that a task was tried more often than there are numbers", function(c, other)
    assert.equal("EXHAUSTED", select(3, work_on(c, other, function(czxid)
      return ("running %s %s me\n\n"):format(HUGE, czxid)
    end)))
  end)

  spec("say with very many blanks why a task has failed #heavy", function(c, other)
    assert.equal("done", (work_on(c, other, function(czxid)
      return ("running 1 %s me\n%s\n"):format(czxid, (" "):rep(900000))
    end)))
  end)

  spec("say that an item was tried more often than there are numbers", function(c, other)
    local queue, seen = c:queue("/queue"), {}
    local path = assert(queue:put("first"))
    assert(queue:put("second"))
    assert(other:create("/queue-tries" .. path:match("/[^/]*$"), HUGE .. " " .. birth(other, path), { parents = true }))
    assert(queue:each(function(item)
      seen[#seen + 1] = item.data
    end, { tries = 3, wait = 0 }))
    assert.same({ "second" }, seen)
    assert.equal("first", assert(queue:failed())[1].data)
  end)

  spec("say that a reader had more entries than there are numbers", function(c, other)
    local journal = c:journal("/journal")
    assert(journal:append("first"))
    assert(other:create("/journal-readers/me", HUGE .. " " .. birth(other, "/journal"), { parents = true }))
    assert.equal("first", journal:each("me", function(entry)
      return entry.data
    end))
  end)

  spec("have long names below which there are others #heavy", function(c, other)
    assert(other:create("/group/" .. ("x"):rep(500000) .. "/child", "", { parents = true }))
    assert.equal(3, #(function()
      local cache = c:cache("/group")
      assert(cache:ready())
      return cache:list()
    end)())
  end)

  spec("are URLs without an end #heavy", function(c, other)
    assert(other:create("/dubbo/mail/providers/dubbo%3A%2F%2Fhost%3A1%2Fmail%3F" .. ("x"):rep(900000), "",
      { parents = true }))
    assert.equal("host", assert(c:discovery("/dubbo", { dialect = "dubbo" }):instances("mail"))[1].address)
  end)

  spec("have names that are nearly those of a layout, again and again #heavy", function(c, other)
    assert(other:create("/place/|" .. ("|qn-"):rep(200000), "", { parents = true }))
    assert.same({}, assert(c:inspect("/place")))
  end)

  spec("are named as somebody's place in line", function(c, other)
    local held, before = assert(other:lock("/lock"):acquire()), {}
    local leaving = zk.spawn(function()
      return other:lock("/lock"):acquire()
    end)
    while #other:children("/lock") < 2 do
      assert(zk.sleep(0.001))
    end
    for _, name in ipairs(other:children("/lock")) do
      before[name] = true
    end
    local waiting = zk.spawn(function()
      return assert(c:lock("/lock"):acquire())
    end)
    while #other:children("/lock") < 3 do
      assert(zk.sleep(0.001))
    end
    for _, name in ipairs(other:children("/lock")) do
      if not before[name] then
        assert(other:create("/lock/" .. name:gsub("%d+$", "0000000099"), ""))
      end
    end
    leaving:cancel() -- the third looks again, and waits for the first
    assert(zk.sleep(0.2))
    local asked = c:metrics().frames_out
    assert(zk.sleep(0.2))
    assert.is_true(c:metrics().frames_out - asked < 10)
    assert(held:release())
    assert(waiting:wait())
  end)

  spec("are a preferred candidate with a number that comes last for ever", function(c, other)
    assert(other:create("/election/_c_x-p000-lock-1073741824", "", { parents = true }))
    assert(c:election("/election", { priority = 5 }):latch(25))
  end)

  for title, path in pairs({ ["a member that nobody is"] = "/shards/members/gone", ["below an item's lock"] =
    "/shards/locks/a/note" }) do
    spec("are " .. title, function(c, other)
      assert(other:create(path, "1", { parents = true }))
      local partition, seen = c:partition("/shards", { "a", "b" }, { settle = 0 }), 0
      assert(partition:each(function()
        seen = seen + 1
        if seen == 2 then
          partition:close()
        end
      end))
    end)
  end

  local SETTINGS = "/" .. ("s"):rep(1000) -- so that few of its nodes fill a request

  for title, put in pairs({
    ["too long to be noted beside the next"] = function(other)
      assert(other:set(SETTINGS, ("x"):rep(900000)))
    end,
    ["below an old version, and below the next one"] = function(other)
      assert(other:create(SETTINGS .. "/history/0000000000/note", "", { parents = true }))
      assert(other:create(SETTINGS .. "/history/0000000052/note", "", { parents = true }))
    end,
    ["versions that nobody has published, and more than one request can take away"] = function(other)
      local transaction = other:transaction()
      for i = 1, 900 do
        transaction:create(("%s/history/%010d"):format(SETTINGS, 1000 + i), "")
      end
      assert(transaction:commit())
    end,
  }) do
    spec("are settings " .. title .. " #heavy", function(c, other)
      local settings = c:settings(SETTINGS)
      for i = 0, 50 do
        assert.equal(i, settings:publish("mine"))
      end
      put(other)
      for _ = 1, 3 do
        local version = assert(settings:publish(("y"):rep(100000)))
        local history = assert(settings:history())
        assert.equal(version, history[#history].version)
        assert.equal(100000, #history[#history].data)
        assert.is_true(#history <= 50)
      end
    end)
  end

  -- What Curator's putMulti writes.
  local function packed(count)
    return "\0\1\0\1" .. ("\1\0\0\0\1x"):rep(count) .. "\2"
  end

  spec("are more items in one than a request can part #heavy", function(c, other)
    local queue = c:queue("/queue", { dialect = "curator" })
    assert(other:create("/queue/queue-", packed(100000), { sequential = true, parents = true }))
    assert(queue:put("mine"))
    assert.equal("mine", assert(queue:take(25)).data)
    assert.matches("^LIMIT", assert(queue:failed())[1].reason)
  end)

  for _, lease in ipairs({ true, false }) do
    local title = "are an item too large to be put aside, " .. (lease and "with leases" or "without") .. " #heavy"
    spec(title, function(c, other)
      local size, seen = 2 ^ 20, {}
      while not other:create("/queue/qn-", ("x"):rep(size), { sequential = true, parents = true }) do
        size = size - 10
      end
      local queue = c:queue("/queue", { lease = lease })
      assert(queue:put("mine"))
      assert(queue:each(function(item)
        seen[#item.data] = (seen[#item.data] or 0) + 1
        if seen[4] and seen[size] then
          queue:close()
        end
        return nil, item.data ~= "mine" and "too much" or nil
      end, { tries = lease and 1 or nil, pause = 0 }))
      assert.equal(1, #other:children("/queue")) -- it is there still
    end)
  end

  -- Makes nodes whose data do not fit into one answer.
  local function fill(other, prefix, data, options)
    assert(other:ensure(prefix:match("^(.+)/")))
    for i = 1, 6 do
      assert(other:create(prefix .. i, data .. ("x"):rep(900000), options))
    end
  end

  spec("are long, and stand where others wait, work, read or have run #heavy", function(c, other)
    fill(other, "/once/runs/run-", "ok me\n")
    assert.is_true((assert(c:once("/once", { every = 0 }, function() end))))
    assert(other:create("/barrier/ready", "", { parents = true }))
    fill(other, "/barrier/", "", { ephemeral = true })
    assert(c:barrier("/barrier", { parties = 7 }):enter({ wait = 25 }))
    fill(other, "/journal-readers/", "")
    assert.equal(-1, assert(c:journal("/journal"):readers())["1"])
  end)

  spec("are so many names of tasks that they do not fit into one answer #heavy", function(c, other)
    assert(other:ensure("/tasks/Status"))
    for i = 1, 9 do
      assert(other:create("/tasks/Status/" .. ("x"):rep(500000) .. i, "done 1 0x1 me\n\n"))
    end
    assert.equal(9, #assert(c:tasks("/tasks"):list()))
  end)

  spec("have the number that comes next", function(c, other)
    local journal, once = c:journal("/journal"), c:once("/once", { every = 0 })
    assert(other:create("/journal/entry-0000000002", "theirs", { parents = true }))
    assert(other:create("/once/runs/run-0000000002", "ok they", { parents = true }))
    for _ = 1, 4 do
      assert(journal:append("mine"))
      assert.is_true((assert(once:run(function() end))))
    end
    assert.equal(5, #assert(journal:read()))
    assert.equal(5, #assert(once:runs()))
    assert(other:create("/count/numbers/0000000002", "", { parents = true }))
    assert(c:countdown("/count", { count = 9 }):report("a"))
    assert.equal("NODEEXISTS", select(3, c:countdown("/count", { count = 9 }):report("b"))) -- it does not count
  end)

  spec("have a number far ahead, as a run that was long ago", function(c, other)
    assert(other:create("/once/runs/run-0000000100", "ok they", { parents = true }))
    assert(zk.sleep(0.01))
    assert.is_true((c:once("/once", { every = 0.005 }, function() end)))
    assert.is_false((c:once("/once", { every = 600 }, function() end)))
    local runs = assert(c:once("/once"):runs())
    assert.equal("they", runs[1].id)
  end)

  spec("are below an entry that is to be trimmed", function(c, other)
    local journal = c:journal("/journal", { keep = 0.01 })
    assert(journal:append("first"))
    assert(other:create("/journal/entry-0000000000/note", ""))
    repeat
      assert(zk.sleep(0.02))
      assert(journal:append("next"))
    until not other:exists("/journal/entry-0000000000")
  end)

  spec("say what a terminal would obey, at length", function(c, other)
    local name = "\27[2J\194\155H" .. ("x"):rep(1000)
    assert(other:lock("/lock", { id = name }):acquire())
    assert(other:create("/once/runs/run-", "ok " .. name, { sequential = true, parents = true }))
    assert(other:create("/failed/runs/run-", "failed me\n" .. name, { sequential = true, parents = true }))
    assert(other:create("/tasks/Status/a", ("failed 1 0x1 me\n%s\n"):format(name), { parents = true }))
    assert(other:create("/service/a", '{"id":"\\u001b[2J\\u009bH' .. ("x"):rep(1000) .. '"}', { parents = true }))
    for _, text in ipairs({
      select(2, c:lock("/lock"):acquire(0)),
      select(2, c:once("/once", function() end)),
      select(2, c:once("/failed", { tries = 1 }, function() end)),
      select(2, c:tasks("/tasks"):result("a", 1)),
      tostring(assert(c:lock("/lock"):contenders())[1]),
      tostring(assert(c:discovery("/"):instances("service"))[1]),
    }) do
      assert.matches("\\x1B[2J\\x9BHxxx", text, 1, true)
      assert.is_true(#text < 500)
    end
  end)

  it("are services that come and go all the time, and leave nothing with who looks at them #heavy", zk.test(function()
    local c, other = assert(zk.connect("memory:")), assert(zk.connect("memory:")) -- one that keeps no log
    local present, news = nil, zk.event()
    assert(other:ensure("/services"))
    zk.spawn(function()
      for services in c:discovery("/services"):changes() do
        present = next(services) ~= nil
        news:set()
      end
    end)
    local function wait_until(expected)
      while present ~= expected do
        assert(news:wait())
      end
    end
    local function come_and_go(from)
      for i = from, from + 99 do
        local path = ("/services/%s%d"):format(("x"):rep(10000), i)
        assert(other:create(path, ""))
        wait_until(true)
        assert(other:delete(path))
        wait_until(false)
      end
      collectgarbage()
      collectgarbage()
      return collectgarbage("count")
    end
    local before = come_and_go(1)
    assert.is_true(come_and_go(101) - before < 500) -- KiB; the names alone have 1000
  end, { timeout = 60 }))

  for _, name in ipairs({ "!first", "~last" }) do
    spec("stay at a barrier for ever: " .. name, function(c, other)
      assert(other:create("/barrier/" .. name, "", { parents = true }))
      local barrier = c:barrier("/barrier", { parties = 1 })
      assert(barrier:enter(20))
      assert(barrier:leave(20))
    end)
  end
end)
