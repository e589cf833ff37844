--- One short use of each recipe, for several specs. A case gets two clients with the same empty chroot.
local assert = require("luassert")
local zk = require("zklua")

local PATIENCE = 60

local function eventually(condition)
  local deadline = zk.now() + PATIENCE
  while not condition() do
    assert(zk.now() < deadline, "did not happen in time")
    zk.sleep(0.01)
  end
end

local function result(task)
  return select(2, assert(task:wait(PATIENCE)))
end

local cases = { eventually = eventually, result = result }

local function case(name, run)
  cases[#cases + 1] = { name = name, run = run }
end

local function code_of(_, _, code)
  return code
end

case("lock", function(ann, bob)
  local held = assert(ann:lock("/a/lock"):acquire())
  assert.equal("BUSY", code_of(bob:lock("/a/lock"):try()))
  local waiter = zk.spawn(function() return bob:lock("/a/lock"):acquire() end)
  eventually(function() return #assert(ann:lock("/a/lock"):contenders()) == 2 end)
  assert.equal(0, assert(held:set("/guarded", "x", { create = true })).version)
  assert(held:release())
  local second = assert(result(waiter))
  assert.is_true(second.token > held.token)
  assert(second:release())
end)

case("rwlock", function(ann, bob)
  local one, two = assert(ann:rwlock("/rw"):read():acquire()), assert(bob:rwlock("/rw"):read():acquire())
  assert(one:release())
  assert.equal("BUSY", code_of(ann:rwlock("/rw"):write():try()))
  assert(two:release())
  assert(assert(ann:rwlock("/rw"):write():try()):release())
end)

case("semaphore", function(ann, bob)
  local function semaphore(c) return c:semaphore("/s", { permits = 2 }) end
  local one, two = assert(semaphore(ann):acquire()), assert(semaphore(bob):acquire())
  assert.is_true(two.token > one.token)
  assert.equal("BUSY", code_of(semaphore(bob):try()))
  assert(one:release())
  assert(assert(semaphore(bob):try()):release())
  assert(two:release())
end)

case("multilock", function(ann, bob)
  local held = assert(ann:multilock({ "/m1", "/m2" }):acquire())
  assert.equal("BUSY", code_of(bob:lock("/m2"):try()))
  assert(held:release())
  assert(bob:lock("/m2"):try())
end)

case("election", function(ann, bob)
  local changes = bob:election("/e"):changes()
  local term = assert(ann:election("/e"):latch())
  eventually(function() return (changes:next(PATIENCE) or {}).id == "ann" end)
  local standby = zk.spawn(function()
    return bob:election("/e"):campaign(function(held) return held.token end)
  end)
  eventually(function() return #assert(ann:election("/e"):candidates()) == 2 end)
  assert.equal("ann", assert(bob:election("/e"):leader()).id)
  assert(term:release())
  assert.is_true(select(2, assert(result(standby))) > term.token)
  changes:close()
end)

case("static election", function(ann, bob)
  local term = assert(ann:election("/e", { mode = "static" }):latch())
  assert.equal(term.token, assert(bob:sync("/") and bob:election("/e", { mode = "static" }):leader()).token)
  assert(term:release())
end)

case("queue", function(ann, bob)
  for _, lease in ipairs({ true, false }) do
    local path = "/q-" .. tostring(lease)
    local producer, consumer = ann:queue(path), bob:queue(path, { lease = lease })
    local taker = zk.spawn(function() return consumer:take() end)
    assert(producer:put_all({ "1", "2" }))
    local item = assert(result(taker))
    assert.equal("1", item.data)
    assert(item:done())
    assert(assert(consumer:take()):fail("why"))
    assert.equal("2", assert(producer:failed())[1].data)
    assert(producer:put("late", { delay = 0.01 }))
    assert.equal("late", assert(consumer:take(PATIENCE)).data)
  end
end)

case("queue with ids and retries", function(ann)
  local queue = ann:queue("/q")
  assert(queue:put("job", { id = "a" }))
  assert(assert(queue:take()):release({ delay = 0.01 }))
  assert(assert(queue:take(PATIENCE)):fail("why"))
  assert(assert(queue:failed())[1]:release())
  assert(assert(queue:take()):done())
  assert.equal(0, (queue:size()))
end)

case("queue size and peek", function(ann)
  local queue = ann:queue("/q")
  assert.same({ 0, "EMPTY" }, { assert(queue:size()), code_of(queue:peek()) })
  assert(queue:put("late", { delay = 3600 }) and queue:put_all({ "1", "2" }))
  assert(queue:take())
  for _, state in ipairs({ "ready", "delayed", "leased" }) do
    assert.equal(1, (queue:size({ state = state })))
  end
  assert.same({ 3, "2" }, { assert(queue:size()), assert(queue:peek()).data })
end)

case("create_protected", function(ann, bob)
  local first, second = assert(ann:create_protected("/p/n-")), assert(bob:create_protected("/p/n-"))
  assert.equal(1, #assert(second:predecessors()))
  assert(first:delete())
  assert(bob:sync("/"))
  assert.same({}, (second:predecessors()))
  assert(assert(second:hold()):with(function(held) assert(bob:retry(held.create, held, "/guarded")) end))
  assert(ann:wait_until(function(read) return not (read:children("/p") or {})[1] and read:exists("/guarded") end))
end)

case("barrier", function(ann, bob)
  local function pass(c)
    local barrier = c:barrier("/b", { parties = 2 })
    for _ = 1, 2 do
      assert(barrier:enter(PATIENCE))
      assert(barrier:leave(PATIENCE))
    end
    return true
  end
  assert.equal("TIMEOUT", code_of(ann:barrier("/b", { parties = 2 }):enter(0.05)))
  eventually(function() return not (ann:children("/b") or {})[1] end)
  local other = zk.spawn(pass, bob)
  assert(pass(ann) and result(other))
end)

case("gate", function(ann, bob)
  assert(ann:gate("/g"):close())
  assert.equal("TIMEOUT", code_of(bob:gate("/g"):wait(0.05)))
  local waiter = zk.spawn(function() return bob:gate("/g"):wait() end)
  assert(ann:gate("/g"):open())
  assert.is_true((result(waiter)))
end)

case("countdown", function(ann, bob)
  local waiter = zk.spawn(function() return bob:countdown("/c", { count = 2 }):wait() end)
  local countdown = ann:countdown("/c", { count = 2 })
  assert(countdown:report("a") and countdown:report("b"))
  assert.is_true((result(waiter)))
  assert.same({ "a", "b" }, countdown:reports())
end)

case("counter and ids", function(ann, bob)
  assert(ann:counter("/n"):add(2))
  assert(bob:counter("/n"):add(3))
  assert.equal(5, (ann:counter("/n"):get()))
  assert.are_not.equal(assert(ann:ids("/ids"):next()), (assert(bob:ids("/ids"):next())))
end)

case("member and group", function(ann, bob)
  local waiter = zk.spawn(function() return bob:group("/web"):wait(2) end)
  local member = assert(ann:member("/web/a", "1"))
  assert(ann:group("/web"):join("b", "2"))
  assert.equal(2, #assert(result(waiter)))
  assert(member:close())
  eventually(function() return #assert(bob:group("/web"):members()) == 1 end)
end)

case("discovery", function(ann, bob)
  local discovery = bob:discovery("/services")
  local registration = assert(ann:discovery("/services"):register("mail", { address = "10.0.0.7", port = 25 }))
  eventually(function() return (discovery:pick("mail") or {}).port == 25 end)
  assert(registration:close())
  eventually(function() return #assert(discovery:instances("mail")) == 0 end)
  discovery:close()
end)

case("settings", function(ann, bob)
  local settings = ann:settings("/conf")
  local first = assert(settings:publish("one"))
  local follower = zk.spawn(function()
    return bob:settings("/conf"):each(function(value) return value == "two" or nil end)
  end)
  assert(settings:publish("two"))
  assert.is_true((result(follower)))
  assert(settings:roll_back(first))
  assert.equal("one", (bob:sync("/") and bob:get("/conf")))
end)

case("share and once", function(ann, bob)
  assert.equal("ann's", (ann:share("/shared", function() return "ann's" end)))
  assert.equal("ann's", (bob:share("/shared", function() return "bob's" end)))
  assert.is_true((ann:once("/job", function() end)))
  assert.is_false((bob:once("/job", function() end)))
end)

case("journal", function(ann, bob)
  local reader = zk.spawn(function()
    return bob:journal("/j"):each("bob", function(entry) return entry.data == "b" or nil end)
  end)
  assert(ann:journal("/j"):append("a") and ann:journal("/j"):append("b"))
  assert.is_true((result(reader)))
  assert.equal("a", assert(bob:journal("/j"):read())[1].data)
end)

case("partition", function(ann)
  local partition, seen = ann:partition("/p", { "x", "y" }, { settle = 0.01 }), {}
  local worker = zk.spawn(function()
    return partition:each(function(item, held)
      seen[item] = true
      held:sleep(PATIENCE)
    end)
  end)
  eventually(function() return seen.x and seen.y end)
  assert.same({ "x", "y" }, partition:mine())
  partition:close()
  worker:wait(PATIENCE)
end)

case("tasks", function(ann, bob)
  local pool = bob:tasks("/t")
  local worker = zk.spawn(function()
    return pool:work({ settle = 0.01, handlers = { upper = function(task) return task.data:upper() end } })
  end)
  assert.equal("X", (ann:tasks("/t"):result(assert(ann:tasks("/t"):submit("upper", "x")), PATIENCE)))
  pool:close()
  worker:wait(PATIENCE)
end)

case("inspect", function(ann, bob)
  assert(ann:lock("/l"):acquire())
  local found = assert(bob:inspect("/l"))
  assert.same({ "lock", "/l", "ann" }, { found[1].kind, found[1].path, found[1].holders[1].id })
end)

return cases
