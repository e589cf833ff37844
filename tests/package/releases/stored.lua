--- What each recipe stores. A release runs `write` on its own server. The current library runs `read` on the same
--- data directory while the writer's session still exists, and must find and use everything.
--- `write` may use only the API of the oldest release that lists the entry in list.lua. `read` also gets the
--- list of the messages that its client has logged.
local stored = {}

local function equal(expected, actual)
  assert(expected == actual, ("expected %s, got %s"):format(tostring(expected), tostring(actual)))
end

local function code_of(...)
  return (select(3, ...))
end

local function bytes()
  local all = {}
  for i = 0, 255 do
    all[i + 1] = string.char(i)
  end
  return table.concat(all)
end

stored.nodes = {
  write = function(c, zk)
    assert(c:create("/binary", bytes()))
    assert(c:create("/null", zk.null))
    assert(c:create("/größe 大", "text\n\"quoted\""))
    assert(c:create("/large", ("x"):rep(500000)))
    assert(c:create("/acl", "r", { acl = { zk.acl.world("ra"), zk.acl.digest("user", "secret") } }))
    assert(c:transaction():create("/multi", "0"):set("/multi", "1"):create("/gone"):delete("/gone"):commit())
    assert(c:create("/sequence/n-", "", { sequential = true, parents = true }))
    assert(c:create("/container", "", { container = true }))
    assert(c:create("/container/child"))
    assert(c:create("/ttl", "", { ttl = 10 ^ 9 })) -- long in milliseconds and in seconds
  end,
  read = function(c)
    equal(bytes(), c:get("/binary"))
    equal(true, select(2, assert(c:get("/null"))).null)
    equal("text\n\"quoted\"", c:get("/größe 大"))
    equal("NOAUTH", code_of(c:set("/acl", "w")))
    equal(1, assert(c:exists("/multi")).version)
    equal("/sequence/n-0000000001", c:create("/sequence/n-", "", { sequential = true }))
    assert(c:exists("/ttl"))
  end,
}

stored.lock = {
  write = function(c)
    local held = {}
    for _, dialect in ipairs({ "curator", "kazoo", "apache" }) do
      held[dialect] = assert(c:lock("/" .. dialect, { dialect = dialect }):acquire())
    end
    return held
  end,
  read = function(c)
    for _, dialect in ipairs({ "curator", "kazoo", "apache" }) do
      local lock = c:lock("/" .. dialect, { dialect = dialect })
      equal("BUSY", code_of(lock:try()))
      equal("writer", assert(lock:contenders())[1].id)
    end
  end,
}

stored.election = {
  write = function(c)
    return { assert(c:election("/dynamic"):latch()), assert(c:election("/static", { mode = "static" }):latch()) }
  end,
  read = function(c)
    for _, mode in ipairs({ "dynamic", "static" }) do
      local election = c:election("/" .. mode, { mode = mode })
      equal("writer", assert(election:leader()).id)
      equal("BUSY", code_of(election:latch(0)))
    end
  end,
}

stored.queue = {
  write = function(c)
    local queue = c:queue("/q")
    assert(queue:put_all({ "failed", "leased", "first", "second" }))
    assert(assert(queue:take()):fail("a reason"))
    return assert(queue:take())
  end,
  read = function(c)
    local queue = c:queue("/q")
    assert(queue:put("third"))
    for _, data in ipairs({ "first", "second", "third" }) do
      equal(data, assert(queue:take(0)).data)
    end
    equal("EMPTY", code_of(queue:take(0)))
    local failed = assert(queue:failed())[1]
    equal("failed, a reason", failed.data .. ", " .. failed.reason)
  end,
}

stored.queue_order = {
  write = function(c)
    local queue = c:queue("/q")
    assert(queue:put("delayed", { delay = 86400 }))
    assert(queue:put("last", { priority = 500 }))
    assert(queue:put("plain"))
    assert(queue:put("urgent", { priority = 7 }))
  end,
  read = function(c)
    local queue = c:queue("/q")
    for _, data in ipairs({ "urgent", "plain", "last" }) do
      equal(data, assert(queue:take(0)).data)
    end
    equal("EMPTY", code_of(queue:take(0)))
  end,
}

stored.queue_ids = {
  write = function(c)
    assert(c:queue("/q"):put("plain"))
    assert(c:create("/path", assert(c:queue("/q"):put("unique", { id = "größe/1" }))))
  end,
  read = function(c)
    local queue = c:queue("/q")
    local _, _, code, existing = queue:put("duplicate", { id = "größe/1" })
    equal("NODEEXISTS", code)
    equal(c:get("/path"), existing)
    for _, data in ipairs({ "plain", "unique" }) do
      local item = assert(queue:take(0))
      equal(data, item.data)
      assert(item:done())
    end
    equal(false, c:exists("/q-ids/id-gr%C3%B6%C3%9Fe%2F1"))
    assert(queue:put("again", { id = "größe/1" }))
  end,
}

stored.queue_retries = {
  write = function(c)
    for _, retry in ipairs({ { id = "tomorrow", backoff = 86400 }, { id = "soon", backoff = 0.01 } }) do
      local queue = c:queue("/q")
      assert(queue:put(retry.id, { id = retry.id }))
      assert(queue:each(function()
        queue:close()
        return nil, "it has failed"
      end, { tries = 3, backoff = retry.backoff }))
    end
  end,
  read = function(c)
    local queue = c:queue("/q")
    equal("NODEEXISTS", code_of(queue:put("duplicate", { id = "soon" })))
    local item = assert(queue:take(30))
    equal("soon 1", ("%s %d"):format(item.data, item.tries))
    assert(item:done())
    equal("EMPTY", code_of(queue:take(0)))
    equal(1, queue:size({ state = "delayed" }))
    equal("NODEEXISTS", code_of(queue:put("duplicate", { id = "tomorrow" })))
    assert(queue:put("again", { id = "soon" }))
  end,
}

-- Starts a consumer of the empty queue. Returns its task, and its ticket once that has this position in line.
local function wait_in_line(c, zk, position)
  local task, ticket = zk.spawn(function() return c:queue("/q"):take() end), nil
  repeat
    assert(zk.sleep(0.005))
    ticket = table.concat(c:children("/q-claims") or {}, " "):match("~idle%-" .. position .. "%-%S+")
  until ticket
  return task, "/q-claims/" .. ticket
end

stored.queue_tickets = {
  write = function(c, zk)
    assert(c:create("/ticket", (select(2, wait_in_line(c, zk, 1)))))
  end,
  -- The writer does not use its turn, so the second consumer takes the item and deletes the writer's ticket.
  read = function(c, zk)
    local consumer, ticket = wait_in_line(c, zk, 2), c:get("/ticket")
    assert(c:exists(ticket))
    assert(c:queue("/q"):put("job"))
    equal("job", select(2, assert(consumer:wait())).data)
    repeat assert(zk.sleep(0.005)) until c:exists(ticket) == false
  end,
}

stored.barrier = {
  write = function(c, zk)
    zk.spawn(function() c:barrier("/b", { parties = 2 }):enter() end)
    repeat zk.sleep(0.005) until #(c:children("/b") or {}) == 1
  end,
  read = function(c)
    assert(c:barrier("/b", { parties = 2 }):enter(30))
  end,
}

stored.barrier_parties = {
  write = function(c, zk)
    zk.spawn(function() c:barrier("/b", { parties = 1000 }):enter() end)
    repeat zk.sleep(0.005) until #(c:children("/b") or {}) == 1
  end,
  read = function(c, _, logged)
    local count = #logged
    assert(c:barrier("/b", { parties = 2 }):enter(30))
    equal("writer has 1000", table.concat(logged, "\n", count + 1):match("writer has %d+"))
  end,
}

stored.member = {
  write = function(c)
    return assert(c:member("/m", "address"))
  end,
  read = function(c)
    equal("NODEEXISTS", code_of(c:member("/m", "other", 0)))
    equal("address", c:get("/m"))
  end,
}

stored.rwlock = {
  write = function(c)
    return assert(c:rwlock("/l"):read():acquire())
  end,
  read = function(c)
    equal("BUSY", code_of(c:rwlock("/l"):write():try()))
    assert(c:rwlock("/l"):read():try())
  end,
}

stored.semaphore = {
  write = function(c)
    return assert(c:semaphore("/s", { permits = 2 }):acquire())
  end,
  read = function(c)
    assert(c:semaphore("/s", { permits = 2 }):try())
    equal("BUSY", code_of(c:semaphore("/s", { permits = 2 }):try()))
  end,
}

local other_size = 100 -- a new one for each read: a process warns once for each path and number

stored.semaphore_sizes = {
  write = function(c)
    assert(c:create("/in_node", "4"))
    return { assert(c:semaphore("/given", { permits = 17 }):acquire()), assert(c:semaphore("/in_node"):acquire()) }
  end,
  read = function(c, _, logged)
    local function warning(path, permits)
      local count = #logged
      assert(assert(c:semaphore(path, { permits = permits }):try()):release())
      return table.concat(logged, "\n", count + 1):match("another holder uses [^;]*")
    end
    other_size = other_size + 1
    equal(nil, warning("/given", 17))
    equal("another holder uses 17", warning("/given", other_size))
    equal("another holder uses 4, which the node stores", warning("/in_node", other_size))
  end,
}

stored.multilock = {
  write = function(c)
    return assert(c:multilock({ "/a", "/b" }):acquire())
  end,
  read = function(c)
    equal("BUSY", code_of(c:multilock({ "/b", "/c" }):try()))
  end,
}

stored.gate = {
  write = function(c)
    assert(c:gate("/g"):close())
  end,
  read = function(c)
    equal("TIMEOUT", code_of(c:gate("/g"):wait(0)))
    assert(c:gate("/g"):open())
    assert(c:gate("/g"):wait(30))
  end,
}

stored.countdown = {
  write = function(c)
    assert(c:countdown("/c", { count = 2 }):report("one"))
  end,
  read = function(c)
    local countdown = c:countdown("/c", { count = 2 })
    equal("TIMEOUT", code_of(countdown:wait(0)))
    assert(countdown:report("two"))
    assert(countdown:wait(30))
  end,
}

stored.counter = {
  write = function(c)
    for _, encoding in ipairs({ "text", "int32", "int64" }) do
      assert(c:counter("/" .. encoding, { encoding = encoding }):add(-42))
    end
  end,
  read = function(c)
    for _, encoding in ipairs({ "text", "int32", "int64" }) do
      equal(-42, c:counter("/" .. encoding, { encoding = encoding }):get())
    end
  end,
}

stored.ids = {
  write = function(c)
    assert(c:create("/given", tostring(assert(c:ids("/ids", { block = 10 }):next()))))
  end,
  read = function(c)
    equal(tonumber((c:get("/given"))) + 10, c:ids("/ids"):next())
  end,
}

stored.group = {
  write = function(c)
    return assert(c:group("/g"):join("ann", "address"))
  end,
  read = function(c)
    local member = assert(c:group("/g"):members())[1]
    equal("ann address", member.name .. " " .. member.data)
  end,
}

stored.discovery = {
  write = function(c)
    local registered = {}
    for _, dialect in ipairs({ "curator", "dubbo" }) do
      registered[dialect] = assert(c:discovery("/" .. dialect, { dialect = dialect })
        :register("api", { address = "10.0.0.1", port = 80 }))
    end
    return registered
  end,
  read = function(c)
    for _, dialect in ipairs({ "curator", "dubbo" }) do
      local instance = assert(c:discovery("/" .. dialect, { dialect = dialect }):pick("api"))
      equal("10.0.0.1:80", ("%s:%d"):format(instance.address, instance.port))
    end
  end,
}

stored.settings = {
  write = function(c)
    assert(c:settings("/s"):publish("old", { note = "why" }))
    assert(c:settings("/s"):publish("new"))
  end,
  read = function(c)
    local settings, old = c:settings("/s"), nil
    for _, version in ipairs(assert(settings:history())) do
      old = version.data == "old" and version or old
    end
    equal("writer why", old.author .. " " .. old.note)
    equal("new", c:get("/s"))
    assert(settings:roll_back(old.version))
    equal("old", c:get("/s"))
  end,
}

stored.share = {
  write = function(c)
    assert(c:share("/s", function() return "computed" end))
  end,
  read = function(c)
    equal("computed", c:share("/s", error))
  end,
}

stored.tasks = {
  write = function(c, zk)
    local tasks = c:tasks("/t")
    local done = assert(tasks:submit("a", "input"))
    assert(c:create("/names", done .. " " .. assert(tasks:submit("b", "waiting"))))
    local worker = zk.spawn(tasks.work, tasks, { settle = 0, handlers = { a = function() return "result" end } })
    assert(tasks:result(done))
    tasks:close()
    worker:wait()
  end,
  read = function(c, zk)
    local tasks = c:tasks("/t")
    local done, waiting = c:get("/names"):match("(%S+) (%S+)")
    equal("result", tasks:result(done, 30))
    zk.spawn(tasks.work, tasks, { settle = 0, handlers = { b = function(task) return task.data end } })
    equal("waiting", tasks:result(waiting, 30))
    tasks:close()
  end,
}

stored.once = {
  write = function(c)
    assert(c:once("/o", { every = 86400 }):run(function() end))
  end,
  read = function(c)
    local once = c:once("/o", { every = 86400 })
    once:run(error)
    local runs = assert(once:runs())
    equal("1 writer ok", ("%d %s %s"):format(#runs, runs[1].id, runs[1].state))
  end,
}

local function fails()
  return nil, "disk full"
end

stored.once_settings = {
  write = function(c)
    for _ = 1, 2 do
      c:once("/o", { every = 86400, tries = 2 }):run(fails)
    end
  end,
  read = function(c)
    local job = assert(require("zklua.cli.held.jobs").summary(c, "/o")) -- what `once --list` prints
    equal("86400 2 2 true", ("%d %d %d %s"):format(job.every, job.tries, job.failed_attempts, tostring(job.exhausted)))
  end,
}

stored.once_forced = {
  write = function(c, zk)
    c:once("/o", { every = 86400, tries = 1 }):run(fails)
    zk.sleep(0.01)
    assert(c:once("/o", { every = 86400, tries = 1, force = true }):run(function() end))
  end,
  read = function(c)
    local once = c:once("/o", { every = 86400, tries = 1 })
    equal(false, once:run(error))
    local runs = assert(once:runs())
    equal("2 failed ok", ("%d %s %s"):format(#runs, runs[1].state, runs[2].state))
    -- The period began with the failed run, so it is over less than a day after the forced one.
    local at = (runs[1].start + runs[2].start) / 2 + 86400
    equal(false, require("zklua.recipes.once.records").period(runs, { tries = 1, every = 86400 }, at).is_done)
  end,
}

-- In a copy of a job, only `zklua-starts` has the times of the runs.
stored.once_starts = {
  write = function(c, zk)
    c:once("/o", { every = 86400, tries = 1 }):run(fails)
    assert(c:once("/o", { every = 86400, tries = 1, force = true }):run(function() end))
    zk.sleep(0.01)
    for _, name in ipairs({ "", "/zklua-starts", "/runs", "/runs/run-0000000000", "/runs/run-forced-0000000001" }) do
      assert(c:create("/copy" .. name, (assert(c:get("/o" .. name)))))
    end
  end,
  read = function(c, _, logged)
    local count, copy = #logged, c:once("/copy", { every = 86400, tries = 1 })
    local runs = assert(copy:runs())
    equal(2, #runs)
    for _, run in ipairs(runs) do
      equal(assert(c:exists((run.path:gsub("^/copy", "/o")))).ctime / 1000, run.start)
    end
    equal(false, copy:run(error))
    equal(nil, logged[count + 1])
  end,
}

stored.journal = {
  write = function(c)
    local journal = c:journal("/j")
    assert(journal:append("read"))
    assert(journal:append("unread"))
    assert(journal:each("reader", function() return true end))
  end,
  read = function(c)
    local journal = c:journal("/j")
    equal(2, #assert(journal:read()))
    equal("unread", journal:each("reader", function(entry) return entry.data end))
  end,
}

stored.partition = {
  write = function(c, zk)
    local partition, running = c:partition("/p", { "a", "b" }, { settle = 0 }), 0
    zk.spawn(partition.each, partition, function()
      running = running + 1
      zk.sleep(3600)
    end)
    repeat zk.sleep(0.005) until running == 2
  end,
  read = function(c, zk)
    equal("writer", assert(c:inspect("/p"))[1].holders[1].id)
    for _, item in ipairs({ "a", "b" }) do -- frees both items; the writer stays a member, so one is ours
      local path = "/p/locks/" .. item
      assert(c:delete(path .. "/" .. c:children(path)[1]))
    end
    local partition = c:partition("/p", { "a", "b" }, { settle = 0 })
    zk.spawn(partition.each, partition, function() end)
    repeat assert(zk.sleep(0.005)) until partition:mine()[1]
    equal(1, #partition:mine())
    partition:close()
  end,
}

return stored
