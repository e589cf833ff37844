-- held:with, c:retry and c:wait_until. contender/held/lease_spec.lua has the lease of held:with, and
-- tests/sim/examples.lua faults.
local patience = require("support.patience")
local zk = require("zklua")

local function spec(name, body, options)
  it(name, patience.test(function()
    local server, log = zk.server(), {}
    local own = { log = function(level, message) log[#log + 1] = level == "warning" and message or nil end }
    for key, value in pairs(options or {}) do
      own[key] = value
    end
    body(assert(server:client(own)), assert(server:client()), server, log)
  end))
end

-- As `spec`, in virtual time, for cases that a pause of the machine would change.
local function timed_spec(name, body)
  it(name, function()
    local world, _, start = require("support.world")()
    local process = start("test", function(own)
      local server = own.server()
      body(assert(server:client()), own, server)
    end)
    world:run(30)
    assert.equal(0, process.status, process.failure)
  end)
end

local function code_of(result, _, code)
  assert.is_nil(result)
  return code
end

local function raises(expected, fn, ...)
  local ok, message = pcall(fn, ...)
  assert.is_false(ok)
  assert.matches(expected, message, 1, true)
end

local function never()
  error("must not be called")
end

describe("held:with", function()
  for name, take in pairs({
    ["node:hold"] = function(c) return assert(c:create_protected("/l/lock-")):hold() end,
    acquire = function(c) return c:lock("/l"):acquire() end,
    ["try with a grace"] = function(c) return c:lock("/l"):try({ grace = 1 }) end,
    latch = function(c) return c:election("/l"):latch() end,
    ["a write lock"] = function(c) return c:rwlock("/l"):write():acquire() end,
    ["a multilock"] = function(c) return c:multilock({ "/l", "/m" }):acquire() end,
  }) do
    spec("returns the results and releases the hold of " .. name, function(c)
      local held = assert(take(c))
      assert.same({ true, "a", nil, 3 }, { held:with(function(given)
        assert(rawequal(given, held) and given:set("/data", "x", { create = true }))
        return "a", nil, 3
      end) })
      assert.same({}, (c:children("/l")))
      assert.equal("LOST", code_of(held:with(never)))
    end)

    spec("releases before it raises, for " .. name, function(c)
      local held = assert(take(c))
      raises("must not be called", held.with, held, never)
      held = assert(take(c))
      raises("unknown option", held.with, held, { bogus = 1 }, never)
      assert.same({}, (c:children("/l")))
    end)
  end

  spec("stops a child process when the node is deleted", function(c, other)
    local node = assert(c:create_protected("/l/lock-"))
    assert.equal("LOST", code_of(node:hold():with(function()
      zk.spawn(other.delete, other, node.path)
      zk.run({ "sleep", "600" })
    end)))
  end)

  spec("does not call the function of a lost hold, or in a cancelled task", function(c, _, server)
    local held = assert(c:lock("/l"):acquire())
    server:expire(c)
    assert(held.lost:wait())
    assert.equal("LOST", code_of(held:with(never)))
    held = assert(c:lock("/l"):acquire())
    assert.equal("TIMEOUT", code_of(zk.timeout(0, held.with, held, never)))
    assert.same({}, (c:children("/l")))
  end)

  spec("releases only an inner hold", function(c)
    local lock = c:lock("/l", { reentrant = true })
    local outer, inner = assert(lock:acquire()), assert(lock:acquire())
    assert(inner:with(function() end))
    assert.same({ nil, "LOST: lock /l was released", "LOST" }, { inner:with(never) })
    assert.is_true(outer:valid())
  end)

  spec("refuses a hold that something else will release, and a queue item", function(c)
    assert(c:lock("/l"):with(function(held) raises("will release it", held.with, held, never) end))
    local part = assert(c:multilock({ "/l", "/m" }):acquire()).parts[1]
    raises("will release it", part.with, part, never)
    for _, lease in ipairs({ true, false }) do
      local queue = c:queue("/q", { lease = lease })
      local item = assert(queue:put("x") and queue:take())
      raises("use queue:each", item.with, item, never)
      assert(item:done())
    end
  end)
end)

describe("c:retry", function()
  -- Returns the number of calls, and the results, of a step that returns `...` twice and then succeeds.
  local function attempts(c, limits, ...)
    local count, a, b, code = 0, ...
    local result = c:retry(limits, function()
      count = count + 1
      if count > 2 then
        return "done"
      end
      return a, b, code
    end)
    return { count, result }
  end

  spec("repeats after the transient codes only", function(c)
    for _, code in ipairs({ "CONNECTIONLOSS", "SESSIONMOVED", "THROTTLEDOP", "REQUESTTIMEOUT", "NOTREADONLY" }) do
      assert.same({ 3, "done" }, attempts(c, nil, nil, "failed", code))
      assert.same({ 1, false }, attempts(c, nil, false, "failed", code))
    end
    for _, code in ipairs({ "NONODE", "BADVERSION", "TIMEOUT", "LOST", "CANCELLED", "NOTCONNECTED", false }) do
      assert.same({ 1 }, attempts(c, 30, nil, "failed", code or nil))
    end
    assert.same({ 1, nil, 3 }, { c:retry(function(...) return ... end, 1, nil, 3) })
    raises("must not be called", c.retry, c, never)
    raises("follows the time limit, must be a function", c.retry, c, 5)
  end)

  spec("repeats a write whose reply was lost", function(c, _, server)
    assert(c:create("/a"))
    server:drop_reply(c)
    assert.equal(2, assert(c:retry(c.set, c, "/a", "x")).version)
  end)

  local function expiring(c, server)
    local is_first = true
    return c:retry(function()
      if is_first then
        is_first = false
        server:expire(c)
      end
      return c:create("/a")
    end)
  end

  spec("continues on a new session, but not for ever with a node of the old one", function(c, _, server)
    local node = assert(c:create_protected("/l/lock-"))
    assert.equal("/a", (expiring(c, server)))
    assert.equal("SESSIONEXPIRED", code_of(c:retry(node.predecessors, node)))
  end)

  spec("ends with the session if on_expire is stop", function(c, _, server)
    assert.equal("SESSIONEXPIRED", code_of(expiring(c, server)))
  end, { on_expire = "stop" })

  spec("outlasts the timeout of a request only with a limit of its own", function(c, _, server)
    server:stop()
    local count = 0
    local function step()
      count = count + 1
      if count == 3 then
        server:start()
      end
      return c:exists("/", { timeout = count < 3 and 0.02 or 30 })
    end
    assert.is_string(code_of(c:retry(step)))
    assert.equal(1, count)
    assert(c:retry(math.huge, step))
  end)

  timed_spec("names the last error at its time limit, and interrupts the step", function(c, own)
    for _, limits in ipairs({ 0, 0.1, { timeout = 0.1 }, { deadline = own.now() } }) do
      local result, message, code = c:retry(limits, function() return nil, "why", "CONNECTIONLOSS" end)
      assert.same({ nil, "TIMEOUT" }, { result, code })
      assert.matches("^TIMEOUT: c:retry at .*kit_spec.lua:%d+ did not succeed .*; the last error was why$", message)
    end
    assert.equal("TIMEOUT", code_of(c:retry(0.1, own.sleep, 600)))
    assert.equal("/a", (c:retry(0, c.create, c, "/a")))
  end)

  spec("fails if its step has ignored an interruption", function(c)
    local function careless() return not zk.sleep(600) end
    assert.equal("TIMEOUT", code_of(c:retry(0.05, careless)))
    assert.equal("TIMEOUT", code_of(c:wait_until(0.05, careless)))
    local task = zk.spawn(c.retry, c, careless)
    zk.sleep(0.01)
    task:cancel()
    assert.equal("CANCELLED", code_of(task:wait()))
  end)

  spec("pauses between attempts", function(c)
    local count = 0
    c:retry(0.1, function()
      count = count + 1
      return nil, "why", "CONNECTIONLOSS"
    end)
    assert.is_true(count <= 12)
  end)

  timed_spec("repeats a request that a connected server has not answered", function(c, _, server)
    local count = 0
    assert(c:retry(30, function()
      count = count + 1
      server:delay(c, count == 1 and 0.5 or 0)
      return c:exists("/", { timeout = count == 1 and 0.01 or 30 })
    end))
    assert.equal(2, count)
  end)
end)

describe("c:wait_until", function()
  local function watches(c)
    assert(c:sync())
    return c:present_session().core:info().watches
  end

  local function waiting(c, fn)
    local task = zk.spawn(c.wait_until, c, fn)
    patience.until_quiet(c)
    assert.is_false(task:done())
    return task
  end

  for _, op in ipairs({ "get", "exists", "children" }) do
    spec(("sees a node come, change and go through read:%s"):format(op), function(c, other)
      local seen = {}
      local task = waiting(c, function(read)
        assert(read:exists("/quiet") == false and read:children("/"))
        seen[#seen + 1] = read[op](read, "/p/a") and "there" or "missing"
        return #seen == 6 and "done", "second"
      end)
      for _, change in ipairs({ { "create", "/p" }, { "create", "/p/a" },
        op == "children" and { "create", "/p/a/b" } or { "set", "/p/a", "x" },
        { "delete", "/p/a", { recursive = true } }, { "create", "/end" }, { "create", "/end2" } }) do
        assert(other[change[1]](other, change[2], change[3]))
        patience.until_quiet(c)
      end
      assert.same({ true, "done", "second" }, { task:wait() })
      assert.same({ "missing", "missing", "there", "there" }, { seen[1], seen[2], seen[3], seen[4] })
      assert.same({ "missing", 0 }, { seen[6], watches(c) })
    end)
  end

  spec("misses no change that comes while the function runs", function(c, other)
    assert.equal("x", (c:wait_until(function(read)
      local data = read:get("/a")
      return data or not other:create("/a", "x")
    end)))
  end)

  spec("misses no node that is created just after a read has not found it", function(c, other)
    local exists = c.exists
    function c.exists(...)
      other:create("/a", "x")
      return exists(...)
    end
    assert.equal("x", (c:wait_until(30, function(read) return (read:get("/a")) end)))
  end)

  spec("waits through an outage, whatever the client's own limits", function(c, _, server)
    server:stop()
    c.connection.timeout = 0.05
    local task = zk.spawn(c.wait_until, c, function(read) return read:exists("/") end)
    assert.equal("TIMEOUT", code_of(task:wait(0.2)))
    server:start()
    assert.is_table((select(2, task:wait())))
  end, { fail_fast = true })

  spec("syncs before a fresh read", function(c)
    local function requests(fresh)
      local before = c:metrics().frames_in
      assert(c:wait_until(function(read) return read:get("/", { fresh = fresh }) end) and c:sync())
      return c:metrics().frames_in - before
    end
    assert.equal(1, requests(true) - requests(false))
  end)

  spec("keeps one watch for each node of the last call", function(c, other)
    assert(other:create("/n", "0"))
    local task = waiting(c, function(read)
      return read:exists("/other-" .. read:get("/n"))
    end)
    for i = 1, 5 do
      assert(other:set("/n", tostring(i)))
      patience.until_quiet(c)
    end
    assert.equal(2, watches(c))
    task:cancel()
    assert.same({ "CANCELLED", 0 }, { code_of(task:wait()), watches(c) })
  end)

  spec("leaves no watch after a timeout, a permanent error or a raised one", function(c)
    assert.equal("TIMEOUT", code_of(c:wait_until(0.1, function(read) return read:exists("/a") end)))
    assert.equal("TIMEOUT", code_of(c:wait_until(0, function(read) return (read:get("/a")) end)))
    assert.equal("NONODE", code_of(c:wait_until(function(read) return read:get("/a") end)))
    assert.same({ nil, "bad" }, { c:wait_until(function(read) return read:exists("/a") or nil, "bad" end) })
    raises("must not be called", c.wait_until, c, function(read) return read:exists("/a") or never() end)
    assert(c:wait_until(0, function(read) return read:children("/") end))
    assert.equal(0, watches(c))
  end)

  spec("does not let a failed read pass for an answer", function(c, other, server)
    assert(other:create("/secret", "", { acl = { { scheme = "world", id = "anyone", perms = "w" } } }))
    assert.equal("NOAUTH", code_of(c:wait_until(function(read) return #read:children("/secret") == 0 end)))
    server:stop()
    assert.equal("TIMEOUT", code_of(c:wait_until(0.1, function(read) return not read:exists("/secret") end)))
  end)

  spec("continues on a new session, and in a view", function(c, other, server)
    local task = waiting(c:at("/view"), function(read) return read:exists("/a") end)
    server:expire(c)
    assert(other:ensure("/view/a"))
    assert.is_table((select(2, task:wait())))
    assert.equal(0, watches(c))
  end)

  spec("ends with the session if on_expire is stop", function(c, _, server)
    local task = waiting(c, function(read) return not read:exists("/") end)
    server:expire(c)
    assert.equal("SESSIONEXPIRED", code_of(select(2, task:wait())))
  end, { on_expire = "stop" })

  spec("ends with LOST under a hold", function(c, other)
    local node, code = assert(c:create_protected("/l/lock-")), nil
    assert.equal("LOST", code_of(node:hold():with(function()
      zk.spawn(other.delete, other, node.path)
      code = code_of(c:wait_until(function(read) return read:exists("/a") end))
    end)))
    assert.equal("LOST", code)
  end)

  spec("warns about a condition that sets no watch, and ends when the client is closed", function(c, _, _, log)
    local task = waiting(c, function() return c:exists("/a") end)
    assert.matches("read nothing through its argument", log[1], 1, true)
    c:close()
    assert.equal("CLOSED", code_of(select(2, task:wait())))
  end)

  spec("refuses a read after the function has returned", function(c)
    local read = c:wait_until(function(read) return read end)
    raises("only until the function", read.get, read, "/")
  end)
end)
