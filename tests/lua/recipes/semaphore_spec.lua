-- Several holders at a time, on a server inside the process. tests/interop/locks_spec.lua has kazoo and
-- Curator at the same nodes, tests/sim/semaphore_trial.lua what goes wrong.
local served = require("support.served")
local zk = require("zklua")

describe("a semaphore", function()
  local function take(semaphore, options)
    local task = zk.spawn(function() return assert(semaphore:acquire(options)) end)
    zk.sleep(0.02)
    return task
  end

  local function children(c, path)
    return c:children(path) or {}
  end

  -- Requests of `c` so far.
  local function asked(c)
    local count = 0
    for _, operation in pairs(c:metrics().operations) do
      count = count + operation.count
    end
    return count
  end

  for dialect, nodes in pairs({
    curator = { held = "/s/leases", waiting = "/s/locks", name = "^_c_%x+%-%x+%-%x+%-%x+%-%x+%-lease%-%d+$" },
    kazoo = { held = "/s", waiting = "/s-__lock__", name = "^%x+$" },
  }) do
    it("has as many holders as permits, in order of arrival: " .. dialect, served(function(_, c)
      local semaphore = c:semaphore("/s", { permits = 2, dialect = dialect })
      local first, second = assert(semaphore:acquire()), assert(semaphore:acquire())
      assert.matches(nodes.name, children(c, nodes.held)[1])
      assert.is_true(second.token > first.token)
      local third, fourth = take(semaphore), take(semaphore)
      assert.is_false(third:done() or fourth:done())
      assert.same({ 2, 2 }, { #children(c, nodes.held), #children(c, nodes.waiting) })
      assert(second:release())
      local _, held = assert(third:wait(30))
      assert.is_true(held:valid())
      assert.is_false(fourth:done())
      assert(first:release())
      assert(select(2, assert(fourth:wait(30))):release())
      assert(held:release())
      assert.same({ 0, 0 }, { #children(c, nodes.held), #children(c, nodes.waiting) })
    end))
  end

  -- How many of `count` clients get permits when all call `ask(semaphore)` at once.
  local function winners(server, count, options, ask)
    local clients, tasks, won = {}, {}, 0
    for i = 1, count do
      clients[i] = assert(server:client())
    end
    for i = 1, count do
      tasks[i] = zk.spawn(ask, clients[i]:semaphore("/s", options))
    end
    for i = 1, count do
      local _, held, message, code = assert(tasks[i]:wait(50))
      assert(held or code == "BUSY", message)
      won = won + (held and 1 or 0)
    end
    for i = 1, count do
      clients[i]:close()
    end
    return won
  end

  for dialect, nodes in pairs({
    curator = { held = "/s/leases", waiting = "/s/locks", contender = "_c_0-lock-" },
    kazoo = { held = "/s", waiting = "/s-__lock__", contender = "0__lock__" },
  }) do
    local function options(permits)
      return { permits = permits, dialect = dialect }
    end

    for name, ask in pairs({
      ["tries"] = function(semaphore, count) return semaphore:try({ count = count }) end,
      ["waits of 0 s"] = function(semaphore, count) return semaphore:acquire({ count = count, wait = 0 }) end,
      ["waits of 2 ms"] = function(semaphore, count) return semaphore:acquire({ count = count, wait = 0.002 }) end,
    }) do
      local tag = name == "tries" and "" or " #heavy"
      it(("gives every free permit to simultaneous %s: %s"):format(name, dialect) .. tag, served(function(server, c)
        assert(c:create("/s", "7"))
        for _, case in ipairs({
          { clients = 4, permits = 10, count = 1, won = 4 }, { clients = 20, permits = 5, count = 1, won = 5 },
          { clients = 6, permits = 1, count = 1, won = 1 }, { clients = 6, permits = 7, count = 2, won = 3 },
          { clients = 12, count = 1, won = 7 }, { clients = 5, count = 3, won = 2 },
        }) do
          assert(c:set("/s", case.permits and "" or "7"))
          assert.equal(case.won, winners(server, case.clients, options(case.permits), function(semaphore)
            return ask(semaphore, case.count)
          end))
        end
      end))
    end

    it("fails a try without waiting when it is full, or a waiter needs more than is free: " .. dialect,
      served(function(_, c, other)
        local semaphore = c:semaphore("/s", options(3))
        for _, case in ipairs({ { held = 3, wanted = 1 }, { held = 1, wanted = 3 } }) do
          local held = assert(semaphore:acquire({ count = case.held }))
          local first, second = take(semaphore, { count = case.wanted }), take(semaphore)
          zk.sleep(0.1)
          local before = asked(other)
          assert.is_false((other:semaphore("/s", options(3)):try()))
          assert.is_true(asked(other) - before <= 8) -- it has checked once
          assert(held:release())
          assert(select(2, assert(first:wait(30))):release())
          assert(select(2, assert(second:wait(30))):release())
        end
      end))

    it("gives up behind a contender that does not move: " .. dialect .. " #heavy", served(function(_, c, other)
      local stuck = assert(other:create(nodes.waiting .. "/" .. nodes.contender, "",
        { ephemeral = true, sequential = true, parents = true }))
      local semaphore = c:semaphore("/s", options(3))
      local expected = ("BUSY: semaphore /s has free permits, but %s is ahead in the wait queue"):format(stuck)
      assert.same({ false, expected, "BUSY" }, { semaphore:try({ timeout = 1000 }) })
      assert.same({ nil, expected, "BUSY" }, { semaphore:acquire(0.05) })
      local before = asked(c)
      assert.is_false((semaphore:try({ timeout = 0.3 })))
      assert.is_true(asked(c) - before < 30) -- at most three checks
      assert.same({ 0, 1 }, { #children(c, nodes.held), #children(c, nodes.waiting) })
    end))

    it("serves its waiters within the limit after a recursive delete: " .. dialect, served(function(server, c, other)
      local stuck = assert(c:semaphore("/s", options(1)):acquire())
      local tasks, inside = {}, 0
      for i = 1, 3 do
        local semaphore = assert(server:client()):semaphore("/s", options(1))
        tasks[i] = zk.spawn(semaphore.with, semaphore, function(held)
          inside = inside + 1
          assert.equal(1, inside)
          assert(held:sleep(0.05))
          inside = inside - 1
        end)
      end
      zk.sleep(0.1)
      assert(other:delete("/s", { recursive = true }))
      assert.is_true(stuck.lost:wait(25))
      for _, task in ipairs(tasks) do
        assert.same({ true, true }, { task:wait(25) })
      end
    end))

    it("does not count a persistent child as a permit: " .. dialect, served(function(_, c)
      assert(c:ensure(nodes.held .. "/reports"))
      assert(c:ensure(nodes.held .. "/job-0000000001"))
      local semaphore = c:semaphore("/s", options(2))
      assert(c:create(nodes.held .. "/another-library", "", { ephemeral = true }))
      assert(semaphore:try())
      assert.is_false((semaphore:try()))
      assert.equal(2, #assert(semaphore:contenders()))
    end))

    it("lists no contenders, and creates nothing, where it may only read: " .. dialect, served(function(_, c)
      assert(c:create("/app", "", { acl = zk.acl.world("r") }))
      assert.same({ {}, {} }, { c:semaphore("/app/s", options(1)):contenders() })
    end))
  end

  it("is not held under a number whose node was replaced at the same version", served(function(_, c, other)
    assert(c:create("/s", "2"))
    local semaphore = c:semaphore("/s", { dialect = "kazoo" })
    local client, replaced = semaphore._client, false
    local transaction = client.transaction
    function client.transaction(self)
      replaced = replaced or assert(other:transaction():delete("/s"):create("/s", "0"):commit())
      return transaction(self)
    end
    assert.is_falsy((semaphore:try()))
    while children(c, "/s")[1] do
      zk.sleep(0.01)
    end
  end))

  it("gives several at once, or none", served(function(_, c)
    local semaphore = c:semaphore("/s", { permits = 3 })
    local one = assert(semaphore:acquire())
    local all = take(semaphore, { count = 3 })
    local late = take(semaphore) -- though two are free: else who wants three would wait for ever
    assert.is_false(all:done() or late:done())
    assert.equal(1, #children(c, "/s/leases"))
    assert(one:release())
    local _, held = assert(all:wait(30))
    assert.equal(3, #held.parts)
    assert.equal("semaphore /s, held by ann for 0 s", tostring(held))
    assert(c:create("/x", "1"))
    assert(held:set("/x", "2"))
    zk.sleep(0.02)
    assert(c:delete("/s/leases/" .. children(c, "/s/leases")[1]))
    assert.is_true(held.lost:wait(30))
    assert.equal("LOST", select(3, held:set("/x", "3")))
    assert(held:release())
    assert(select(2, assert(late:wait(30))):release())
    assert.same({}, children(c, "/s/leases"))
  end))

  it("says who has one, and leaves nothing of who was impatient", served(function(_, c, other)
    local held = assert(c:semaphore("/s", { permits = 1 }):acquire())
    local semaphore = other:semaphore("/s", { permits = 1 })
    for _, answer in ipairs({ { semaphore:try() }, { semaphore:acquire(0) }, { semaphore:acquire(0.01) } }) do
      assert.equal("BUSY", answer[3])
      assert.matches("BUSY: semaphore /s is held by ann since", answer[2], 1, true)
    end
    assert.is_false((semaphore:try()))
    local waiter = zk.spawn(function() return semaphore:acquire() end)
    zk.sleep(0.02)
    local busy, why = other:semaphore("/s", { permits = 2 }):try() -- somebody waits before it
    assert.is_false(busy)
    assert.matches("by ann since", why, 1, true)
    local holders, waiting = assert(semaphore:contenders())
    assert.same({ 1, "ann", 1, "bob" }, { #holders, holders[1].id, #waiting, waiting[1].id })
    assert.equal(held.token, holders[1].token)
    waiter:cancel()
    assert.equal("CANCELLED", select(3, waiter:wait(30)))
    assert.same({ 1, 0 }, { #children(c, "/s/leases"), #children(c, "/s/locks") })
    assert(held:release())
    for _, wait in ipairs({ 0, 0.0001 }) do -- less than the questions take
      assert(assert(semaphore:acquire(wait)):release())
    end
  end))

  it("follows the number that its node has", served(function(_, c)
    local semaphore = c:semaphore("/s")
    assert.equal("BADDATA", select(3, semaphore:acquire()))
    assert.equal("BADDATA", select(3, c:semaphore("/never", { dialect = "kazoo" }):acquire()))
    assert(c:create("/s", "many")) -- the failure has left no container
    local nothing, message, code = semaphore:acquire()
    assert.same({ n = 2, nil, "BADDATA" }, { n = 2, nothing, code })
    assert.matches("BADDATA: /s does not contain a valid number of permits", message, 1, true)
    assert(c:set("/s", "0\n"))
    local first, second = take(semaphore), take(semaphore)
    assert.is_false(first:done())
    assert(c:set("/s", "1"))
    local _, held = assert(first:wait(30))
    zk.sleep(0.02)
    assert.is_false(second:done())
    assert(c:set("/s", "\0\0\0\2")) -- as Curator's SharedCount writes it
    assert(select(2, assert(second:wait(30))):release())
    assert(held:release())
    assert.same({}, children(c, "/s/locks"))
  end))

  it("costs six requests where a permit is free, and leaves no watch", served(function(_, c)
    local semaphore = c:semaphore("/s", { permits = 5 })
    assert(semaphore:with(function() end))
    local before = asked(c)
    local held = assert(semaphore:acquire())
    assert.equal(6, asked(c) - before)
    assert(held:release())
    assert.equal(7, asked(c) - before)
  end))

  it("is handed on with six requests, whoever waits", served(function(_, c)
    local semaphore, waiting = c:semaphore("/s", { permits = 1 }), {}
    local held = assert(semaphore:acquire())
    for i = 1, 20 do
      waiting[i] = zk.spawn(function() return assert(semaphore:acquire()):release() end)
    end
    zk.sleep(0.05)
    local before = asked(c)
    assert(held:release())
    for i = 1, 20 do
      assert(waiting[i]:wait(25))
    end
    assert.equal(6 * 20, asked(c) - before)
  end))

  for _, what in ipairs({ "drop_reply", "drop_request" }) do
    it("has one permit whatever is lost on the way: " .. what, served(function(server, c)
      local semaphore = c:semaphore("/s", { permits = 1 })
      for count = 1, 8 do
        server[what](server, c, count)
        local held = assert(semaphore:acquire(25))
        assert.same({ 1, 0 }, { #children(c, "/s/leases"), #children(c, "/s/locks") })
        assert(held:release())
        while children(c, "/s/leases")[1] do
          zk.sleep(0.01)
        end
      end
    end))
  end

  it("waits on over a new session", served(function(server, c, other)
    local semaphore = c:semaphore("/s", { permits = 1 })
    local held = assert(other:semaphore("/s", { permits = 1 }):acquire())
    local waiter = take(semaphore)
    assert.is_true(server:expire(c))
    zk.sleep(0.1)
    assert.is_false(waiter:done())
    assert.is_true(server:expire(other))
    assert.is_true(held.lost:wait(30))
    assert.is_true(select(2, assert(waiter:wait(30))):valid())
  end))

  it("is a part of a multilock", served(function(_, c)
    local semaphore = c:semaphore("/s", { permits = 2 })
    assert(c:multilock({ semaphore, "/l" }):with(function()
      assert.same({ 1, 1 }, { #children(c, "/s/leases"), #children(c, "/l") })
    end))
    assert.same({ 0, 0 }, { #children(c, "/s/leases"), #children(c, "/l") })
  end))

  for name, case in pairs({
    ["no permits"] = { "permits must be at least 1; only a permit count stored in a node can be 0",
      function(c) c:semaphore("/s", { permits = 0 }) end },
    ["half a permit"] = { "permits must be a non-negative integer", function(c) c:semaphore("/s",
      { permits = 1.5 }) end },
    ["a dialect without one"] = { "has no semaphore", function(c) c:semaphore("/s", { dialect = "apache" }) end },
    ["the root"] = { "path must not be", function(c) c:semaphore("/", { permits = 1 }) end },
    ["more than there are"] = { "count must be from 1",
      function(c) c:semaphore("/s", { permits = 2 }):acquire({ count = 3 }) end },
    ["an unknown option"] = { "unknown option \"cuont\"",
      function(c) c:semaphore("/s", { permits = 2 }):acquire({ cuont = 3 }) end },
    ["an option of try"] = { "unknown option", function(c) c:semaphore("/s", { permits = 2 }):try({ wait = 3 }) end },
  }) do
    it("blames the caller's line for " .. name, served(function(_, c)
      local ok, message = pcall(case[2], c)
      assert.is_false(ok)
      assert.matches("semaphore_spec.lua:%d+: ", message)
      assert.matches(case[1], message, 1, true)
    end))
  end

  for _, dialect in ipairs({ "curator", "kazoo" }) do
    it("lets a try wait for a slow request for several permits only if they are free: " .. dialect, function()
      local world, _, start = require("support.world")()
      local function open(own)
        return assert(own.connect()):semaphore("/s", { permits = 5, dialect = dialect })
      end
      local waiter = start("waiter", function(own)
        own.sleep(1)
        assert(open(own):acquire({ count = 2 }))
        own.sleep(10)
      end, 30)
      local main = start("main", function(own)
        local semaphore = open(own)
        local held = assert(semaphore:acquire({ count = 4 }))
        own.sleep(2 - own.now())
        assert(select(3, semaphore:try()) == "BUSY" and own.now() < 2.1)
        own.sleep(3 - own.now())
        assert(held:release())
        assert(semaphore:try())
      end, 30)
      world:run(2.9)
      waiter:pause(0.4)
      world:run(20)
      assert.equal(0, main.status, main.failure)
    end)
  end
end)
