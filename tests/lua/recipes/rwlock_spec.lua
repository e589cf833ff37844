-- Many readers or one writer, on a server inside the process. tests/interop/locks_spec.lua has kazoo and
-- Curator at the same nodes, tests/sim/rwlock_trial.lua what goes wrong.
local served = require("support.served")
local zk = require("zklua")

describe("a rwlock", function()
  -- Takes `lock` in a task of its own, which says when it has it.
  local function take(lock)
    local task = zk.spawn(function() return assert(lock:acquire()) end)
    zk.sleep(0.02)
    return task
  end

  local function held_by(task)
    return select(2, assert(task:wait(25)))
  end

  for _, dialect in ipairs({ "curator", "kazoo" }) do
    it("does not fail a reader's try because of a writer's try that fails: " .. dialect, served(function(server, c)
      local function try(kind)
        local library = assert(server:client()):rwlock("/library", { dialect = dialect })
        return function() return library[kind](library):try() end
      end
      local held = assert(c:rwlock("/library", { dialect = dialect }):read():acquire())
      local tasks = {}
      for i = 1, 8 do
        tasks[i] = try(i % 2 == 0 and "read" or "write")
      end
      for i = 1, 8 do
        tasks[i] = zk.spawn(tasks[i])
      end
      for i = 1, 8 do
        local result = held_by(tasks[i])
        assert.equal(i % 2 == 0, result ~= false)
        assert(not result or result:release())
      end
      assert(held:release())
      assert(try("write")())
      assert.is_false((try("read")()))
    end))
  end

  it("lets in readers together, and a writer alone", served(function(_, c)
    local library = c:rwlock("/library")
    local first, second = held_by(take(library:read())), held_by(take(library:read()))
    local writer = take(library:write())
    local late = take(library:read()) -- behind the writer, or none would ever have its turn
    assert.is_false(writer:done() or late:done())
    assert(first:release())
    assert.is_false(writer:done())
    assert(second:release())
    local writing = held_by(writer)
    assert.is_false(late:done())
    assert(c:create("/catalogue", "1"))
    assert(writing:set("/catalogue", "2"))
    assert(writing:release())
    assert.is_true(held_by(late):valid())
  end))

  it("has Curator's nodes, or kazoo's", served(function(_, c)
    for dialect, names in pairs({ curator = { "__READ__", "__WRIT__" }, kazoo = { "__rlock__", "__lock__" } }) do
      local lock = c:rwlock("/" .. dialect, { dialect = dialect })
      for i, kind in ipairs({ "read", "write" }) do
        assert(lock[kind](lock):with(function()
          assert.matches(names[i] .. "%d+$", assert(c:children("/" .. dialect))[1])
        end))
      end
    end
  end))

  it("says who has it, and leaves nothing of who was impatient", served(function(server, c)
    local held = assert(c:rwlock("/l"):read():acquire())
    local bob = assert(server:client({ id = "bob" })):rwlock("/l")
    local busy, message, code = bob:write():try()
    assert.same({ false, "BUSY" }, { busy, code })
    assert.matches("BUSY: rwlock /l is held by ann since", message, 1, true)
    assert.equal("BUSY", select(3, bob:write():acquire(0.01)))
    assert.equal(1, #assert(c:children("/l")))
    assert.matches("^rwlock /l, held by ann for %d+ s$", tostring(held))
    assert.equal("rwlock /l", tostring(bob))
  end))

  it("lets who writes read, and not the other way round", served(function(_, c)
    local lock = c:rwlock("/l")
    assert(lock:write():with(function(held)
      assert(lock:read():with(function(same) assert.equal(held, same) end))
      assert.is_true(held:valid())
      assert.has_error(function() lock:write():acquire() end)
    end))
    assert(lock:read():with(function()
      assert.error_matches(function() lock:write():acquire() end, "release it before acquiring the write lock, which "
        .. "would otherwise deadlock")
    end))
    assert.same({}, assert(c:children("/l")))
  end))

  it("lets readers in when the writer goes on as one", served(function(_, c)
    for _, dialect in ipairs({ "curator", "kazoo" }) do
      local path = "/" .. dialect
      local lock = c:rwlock(path, { dialect = dialect })
      local held = assert(lock:write():acquire())
      local token, reader, writer = held.token, take(lock:read()), take(lock:write())
      assert.is_true(held:downgrade())
      assert.is_true(held:downgrade()) -- once more is no mistake
      local other = held_by(reader)
      assert.is_true(held:valid())
      assert.equal(token, held.token)
      assert(other:release())
      zk.sleep(0.02)
      assert.is_false(writer:done())
      assert(held:set(path .. "-data", "y", { create = true })) -- its guard is the new node
      assert(held:release())
      local last = held_by(writer)
      assert.is_true(last.token > token)
      assert(last:release())
      assert.same({}, assert(c:children(path)))
    end
  end))

  it("knows after a downgrade when it is lost", served(function(_, c)
    local lock = c:rwlock("/l")
    local held = assert(lock:write():acquire())
    zk.sleep(0.02) -- its node is watched by now
    assert(held:downgrade())
    zk.sleep(0.02)
    assert.is_true(held:valid())
    assert(c:delete("/l/" .. assert(c:children("/l"))[1]))
    assert.is_true(held.lost:wait(30))
    assert.equal("LOST", select(3, held:downgrade()) or "LOST")
  end))

  it("downgrades once, whatever is lost on the way", served(function(server, c)
    for _, what in ipairs({ "drop_reply", "drop_request" }) do
      for count = 1, 2 do
        local held = assert(c:rwlock("/l"):write():acquire())
        server[what](server, c, count)
        assert.is_true(held:downgrade())
        zk.sleep(0.1)
        assert.is_true(held:valid())
        assert.matches("__READ__", table.concat(assert(c:children("/l")), " "))
        assert.equal(1, #assert(c:children("/l")))
        assert(held:release())
      end
    end
  end))

  it("cannot be downgraded once it is another's", served(function(server, c)
    local lock = c:rwlock("/l")
    local held = assert(lock:write():acquire())
    assert(c:delete("/l/" .. assert(c:children("/l"))[1]))
    local other = assert(server:client():rwlock("/l"):write():acquire())
    local ok, message, code = held:downgrade()
    assert.same({ n = 2, nil, "LOST" }, { n = 2, ok, code })
    assert.matches("rwlock /l is no longer held", message, 1, true)
    zk.sleep(0.02)
    assert.equal(1, #assert(c:children("/l")))
    assert.is_true(other:valid())
  end))

  it("does not overlook what else contends there", served(function(server, c)
    local held = assert(assert(server:client()):lock("/l"):acquire())
    assert.equal("FOREIGN", select(3, c:rwlock("/l"):read():try()))
    assert(held:release())
    assert.error_matches(function() c:rwlock("/l", { dialect = "apache" }) end, "has no read")
  end))

  it("wakes each reader once when a writer goes", served(function(server, c)
    local lock, readers = c:rwlock("/l"), {}
    local held = assert(lock:write():acquire())
    local others = assert(server:client())
    for i = 1, 20 do
      readers[i] = zk.spawn(function() return assert(others:rwlock("/l"):read():acquire()) end)
    end
    zk.sleep(0.05)
    local function asked() return assert(others:metrics().operations.children).count end
    local before = asked()
    assert(held:release())
    for i = 1, 20 do
      held_by(readers[i])
    end
    assert.equal(20, asked() - before)
  end))
end)

describe("to revoke a lock", function()
  for name, dialect in pairs({ curator = "curator", kazoo = "kazoo", apache = "apache",
    ["somebody's own"] = { prefix = "sub" } }) do
    it("asks its holder, who may give it up: " .. name, served(function(_, ann, bob)
      local options = { dialect = dialect }
      local held = assert(ann:lock("/l", options):acquire())
      assert.is_false(held.asked:is_set())
      local lock = bob:lock("/l", options)
      local waiter = zk.spawn(function() return assert(lock:acquire()) end)
      assert.is_true(lock:revoke())
      assert.is_true(held.asked:wait(30))
      assert.is_true(held:valid()) -- he need not
      assert.is_true(lock:revoke()) -- once more is no mistake
      assert.matches(name == "curator" and "by an unknown client since" or "by ann since", (select(2, lock:try())))
      assert(held:release())
      local _, next_held = assert(waiter:wait(30))
      zk.sleep(0.02)
      assert.is_false(next_held.asked:is_set())
      assert(next_held:release())
      assert.same({}, assert(ann:children("/l")))
    end))
  end

  it("writes what Curator's holders listen for", served(function(_, ann, bob)
    assert(ann:lock("/l"):acquire())
    assert(bob:lock("/l"):revoke())
    assert.equal("__REVOKE__", (ann:get("/l/" .. assert(ann:children("/l"))[1])))
  end))

  it("asks all readers, and nobody who waits", served(function(_, ann, bob)
    local readers = { assert(ann:rwlock("/l"):read():acquire()), assert(bob:rwlock("/l"):read():acquire()) }
    local writer = zk.spawn(function() return assert(ann:rwlock("/l"):write():acquire()) end)
    zk.sleep(0.02)
    assert(bob:rwlock("/l"):write():revoke())
    for _, held in ipairs(readers) do
      assert.is_true(held.asked:wait(30))
      assert(held:release())
    end
    local _, writing = assert(writer:wait(30))
    zk.sleep(0.02)
    assert.is_false(writing.asked:is_set())
  end))

  it("is no mistake when nobody holds it", served(function(_, ann)
    assert.is_true(ann:lock("/never"):revoke())
    assert(ann:lock("/l"):with(function() end))
    assert.is_true(ann:lock("/l"):revoke())
  end))
end)
