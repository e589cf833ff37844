-- kazoo and zklua contend for the same lock and meet at the same barrier.
local apache = require("support.apache")
local company = require("support.company")

-- Run by kazoo's own Python. Steps are told and waited for by nodes: `tell(name)`, `await(name)`.
local PRELUDE = [[
import sys, time
from kazoo.client import KazooClient
from kazoo.exceptions import LockTimeout
zk = KazooClient(sys.argv[1], timeout=10)
zk.start()
def tell(name): zk.ensure_path("/said/" + name)
def await_(name):
    end = time.time() + 20
    while not zk.exists("/said/" + name):
        if time.time() > end: sys.exit("never came: " + name)
        time.sleep(0.02)
]]

describe("together with kazoo", function()
  local us, zk = company.for_each(before_each, after_each, "/said")

  local function python(script, servers)
    local task = zk.spawn(function()
      local result = assert(zk.run({ "/usr/bin/python3", "-c", PRELUDE .. script .. "\nzk.stop()\n",
        servers or us:connect_string() }, { timeout = 40 }))
      assert.equal(0, result.code)
      return result.stdout
    end)
    return task
  end

  local function heard(name)
    us:eventually(function() return us.observer:exists("/said/" .. name) end, "kazoo's " .. name)
  end

  local function tell(name)
    assert(us.observer:ensure("/said/" .. name))
  end

  -- Each pairing in which the two see each other.
  for _, case in ipairs({
    { name = "kazoo's own dialect", ours = { dialect = "kazoo" }, theirs = "" },
    { name = "Curator's dialect, known to kazoo", ours = { sees = { "kazoo" } },
      theirs = ', extra_lock_patterns=["-lock-"]' },
  }) do
    local lock = 'lock = zk.Lock("/l", "the python"' .. case.theirs .. ")\n"

    it("waits for a lock that kazoo holds, in " .. case.name, function()
      local peer = python(lock .. [[
lock.acquire()
tell("held")
await_("go")
lock.release()
tell("released")
]])
      heard("held")
      local ours = us:client():lock("/l", case.ours)
      local none, message, code = ours:acquire({ wait = 0.3 })
      assert.is_nil(none)
      assert.equal("BUSY", code)
      assert.matches("the python", message, 1, true)

      local waiter = zk.spawn(function() return ours:acquire() end)
      us:has_children("/l", 2)
      assert.is_false(waiter:done())
      tell("go")
      select(2, assert(waiter:wait(25))):release()
      peer:wait(25)
    end)

    it("keeps kazoo waiting for a lock that we hold, in " .. case.name, function()
      local options = { id = "the lua" }
      for key, value in pairs(case.ours) do options[key] = value end
      local held = assert(us:client():lock("/l", options):acquire())
      local peer = python(lock .. [[
try:
    lock.acquire(timeout=0.5)
    print("got it too early")
except LockTimeout:
    print("timed out")
print(",".join(lock.contenders()))
tell("tried")
lock = zk.Lock("/l", "the python"]] .. case.theirs .. [[)
lock.acquire(timeout=20)
print("got it")
lock.release()
]])
      heard("tried")
      assert.is_true(held:valid())
      assert(held:release())
      assert.same({ true, "timed out\nthe lua\ngot it\n" }, { peer:wait(30) })
    end)
  end

  it("refuses a lock that kazoo would not see us hold", function()
    local peer = python([[
lock = zk.Lock("/l", "the python")
lock.acquire()
tell("held")
await_("go")
]])
    heard("held")
    local held, message, code = us:client():lock("/l"):acquire({ wait = 25 })
    assert.is_nil(held)
    assert.equal("FOREIGN", code)
    assert.matches("__lock__", message, 1, true)
    us:has_children("/l", 1)
    tell("go")
    peer:wait(25)
  end)

  it("needs `sees` even if kazoo has extra_lock_patterns", function()
    local peer = python([[
zk.Lock("/l", "the python", extra_lock_patterns=["-lock-"]).acquire()
tell("held")
await_("go")
]])
    heard("held")
    assert.equal("FOREIGN", (select(3, us:client():lock("/l"):try())))
    assert.equal("BUSY", (select(3, us:client():lock("/l", { sees = { "kazoo" } }):try())))
    tell("go")
    assert(peer:wait(25))
  end)

  it("follows settings that kazoo sets, and kazoo those that we publish", function()
    local settings = us:client():settings("/app/limit")
    assert.equal(0, settings:publish("10"))
    local peer = python([[
@zk.DataWatch("/app/limit")
def follow(data, stat):
    print(data.decode(), stat.version)
    if data == b"30": tell("had")
zk.set("/app/limit", b"20")
await_("had")
]])
    assert.equal(1, settings:each(function(data, stat) return data == "20" and stat.version or nil end))
    assert.equal(2, settings:publish("30"))
    local _, output = peer:wait(25)
    assert.matches("^10 0\n.*30 2\n$", output)
    assert.equal("20", settings:history()[2].data)
  end)

  it("writes to one journal with kazoo, and reads from it", function()
    local log, had = us:client():journal("/log"), {}
    assert.equal(0, log:append("of the lua"))
    local reading = zk.spawn(log.each, log, "r", function(entry)
      had[#had + 1] = entry.data
      return had[3]
    end)
    local peer = python([[
with zk.transaction() as both:
    both.create("/log/entry-", b"of the python", sequence=True)
    both.set_data("/log", b"")
await_("go")
print(b", ".join(zk.get("/log/" + name)[0] for name in sorted(zk.get_children("/log"))).decode())
]])
    us:eventually(function() return had[2] end, "kazoo's entry")
    assert.equal(2, log:append("of both"))
    tell("go")
    assert.same({ true, "of both" }, { reading:wait(25) })
    assert.same({ true, "of the lua, of the python, of both\n" }, { peer:wait(25) })
    assert.equal("of the python", had[2])
  end)

  it("leaves kazoo's objects working on paths that zklua created, when empty containers are deleted", function()
    local server = apache.start({ properties = { ["znode.container.checkIntervalMs"] = 50 } })
    local c = assert(zk.connect(server.connect_string))
    finally(function()
      c:close()
      server:stop()
    end)
    local kazoo = { dialect = "kazoo" }
    for _, lock in ipairs({ c:lock("/lock", kazoo), c:rwlock("/read", kazoo):read(), c:rwlock("/write", kazoo):write(),
      c:semaphore("/semaphore", { permits = 2, dialect = "kazoo" }), c:lock("/container") }) do
      assert(lock:acquire(25))
    end
    assert(c:election("/election", kazoo):campaign(function() end))
    assert(c:barrier("/double", { parties = 1, container = false }):wait(25))
    assert(c:group("/party", { container = false }):join("ann__party__", "ann"))
    assert(c:gate("/gates/one"):close())
    assert(c:counter("/counters/one"):add(1))
    local peer = python([[
locks = [zk.Lock("/lock"), zk.ReadLock("/read"), zk.WriteLock("/write"), zk.Semaphore("/semaphore", max_leases=2)]
election, double = zk.Election("/election"), zk.DoubleBarrier("/double", 1)
gate, counter, party = zk.Barrier("/gates/one"), zk.Counter("/counters/one"), zk.Party("/party", "bob")
def use(blocking):
    global counter
    for lock in locks:
        if lock.acquire(blocking=blocking): lock.release()
    election.run(lambda: None)
    double.enter()
    assert double.participating
    double.leave()
    party.join()
    party.leave()
    gate.create()
    gate.remove()
    counter += 1
use(False)
tell("used")
await_("swept")
use(True)
print(counter.value)
]], server.connect_string)
    us:eventually(function() return c:exists("/said/used") or peer:done() end)
    c:close()
    c = assert(zk.connect(server.connect_string))
    us:eventually(function() return c:exists("/container") == false end)
    assert(zk.sleep(0.2))
    assert(c:ensure("/said/swept"))
    assert.same({ true, "3\n" }, { peer:wait(40) })
  end)

  it("meets at a double barrier, and leaves it", function()
    local peer = python([[
barrier = zk.DoubleBarrier("/b", 3, "the python")
tell("enters")
barrier.enter()
print("in" if barrier.participating else "not in")
tell("in")
await_("leave")
barrier.leave()
print("out")
]])
    heard("enters")
    local first = us:client():barrier("/b", { parties = 3 })
    local entering = zk.spawn(function() return first:enter({ wait = 25 }) end)
    us:has_children("/b", 2)
    assert(zk.sleep(0.2))
    assert.is_false(entering:done())
    local second = us:client():barrier("/b", { parties = 3 })
    assert.is_true(second:enter({ wait = 25 }))
    assert.same({ true, true }, { entering:wait(25) })
    heard("in")

    local a = zk.spawn(function() return first:leave({ wait = 25 }) end)
    local b = zk.spawn(function() return second:leave({ wait = 25 }) end)
    assert(zk.sleep(0.2))
    assert.is_false(a:done())
    assert.is_false(b:done())
    tell("leave")
    assert.same({ true, true }, { a:wait(25) })
    assert.same({ true, true }, { b:wait(25) })
    assert.same({ true, "in\nout\n" }, { peer:wait(30) })
    us:has_children("/b", 0)
  end)
end)
