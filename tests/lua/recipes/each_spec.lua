-- queue:each: what becomes of an item when its worker does well, fails, is stopped or dies. Programs
-- on virtual time.
local worlds = require("support.world")
local library = require("zklua")

describe("queue:each", function()
  local world, start, tried, logged

  before_each(function()
    local _
    world, _, start = worlds()
    tried, logged = {}, {}
  end)

  -- Runs `main(queue, zk, c)` as a program to its end; what it raises is raised here.
  local function program(main, options)
    local ok, failure
    local process = start("user", function(zk)
      local c = assert(zk.connect({ log = function(_, line) logged[#logged + 1] = line end }))
      ok, failure = pcall(main, c:queue("/q", options), zk, c)
    end)
    world:run(world.time + 1000)
    assert(ok, failure or "it has not ended")
    return process
  end

  -- A worker in the background, which fails at `bad` items and sleeps over "slow" ones.
  local function worker(name, options)
    return start(name, function(zk)
      local c = assert(zk.connect())
      c:queue("/q"):each(function(item)
        tried[#tried + 1] = item.data
        if item.data == "slow" then
          assert(zk.sleep(60))
        end
      end, options)
    end, 5)
  end

  it("does so many items at a time, and ends when nothing comes", function()
    program(function(queue, zk, c)
      assert(queue:put_all({ "1", "2", "3", "4", "5", "6" }))
      local began, at_once, most = zk.now(), 0, 0
      assert.is_true(queue:each(function(item)
        at_once = at_once + 1
        most = math.max(most, at_once)
        zk.sleep(10)
        at_once = at_once - 1
        tried[#tried + 1] = item.data
      end, { tasks = 3, wait = 5 }))
      assert.same({ "1", "2", "3", "4", "5", "6" }, tried)
      assert.equal(3, most)
      assert.is_true(zk.now() - began >= 25 and zk.now() - began < 26)
      assert.same({}, assert(c:children("/q")))
    end)
  end)

  local FAILURES = {
    ["raises"] = function() error("no paper") end,
    ["returns what a call did that failed"] = function(_, c) return c:set("/no paper", "") end,
  }
  for how, fail in pairs(FAILURES) do
    it("gives an item back that " .. how .. ", and puts it aside after so many tries", function()
      local process = program(function(queue, zk, c)
        assert(queue:put_all({ "bad", "good" }))
        local began = zk.now()
        assert.is_true(queue:each(function(item)
          tried[#tried + 1] = item.data .. item.tries
          if item.data == "bad" then
            return fail(item, c)
          end
        end, { tries = 3, pause = 7, wait = 1 }))
        assert.same({ "bad1", "good1", "bad2", "bad3" }, tried)
        assert.is_true(zk.now() - began > 14)
        assert.same({}, assert(c:children("/q")))
        assert.same({}, assert(c:children("/q-tries")))

        local failed = assert(queue:failed())
        assert.equal(1, #failed)
        assert.equal("bad", failed[1].data)
        assert.matches("no paper", failed[1].reason, 1, true)
        assert.equal("failed item /q-failed/qn-0000000000: " .. failed[1].reason,
          tostring(failed[1]))
        assert.is_true(failed[1]:release())
        assert.equal("LOST", select(3, failed[1]:release()))
        assert.same({}, assert(queue:failed()))
        local item = assert(queue:take(0))
        assert.same({ "bad", 0 }, { item.data, item.tries })
        assert(item:fail("once more"))
        assert.is_true(assert(queue:failed(5))[1]:done())
        assert.same({}, assert(c:children("/q-failed")))
      end)
      local told = process.errors[3] or table.concat(logged, "\n")
      assert.matches("item /q/qn-0000000000 has failed: ", told, 1, true)
      assert.matches("no paper", told, 1, true)
    end)
  end

  it("counts the tries of workers that were killed", function()
    program(function(queue) assert(queue:put("slow")) end)
    for i = 1, 2 do
      local process = worker("worker " .. i, { tries = 2 })
      world:run(world.time + 20)
      process:kill()
      assert.equal(i, #tried)
    end
    worker("worker 3", { tries = 2 })
    world:run(world.time + 20)
    assert.equal(2, #tried)
    program(function(queue)
      assert.matches("tried 2 times; the last worker was killed", assert(queue:failed())[1].reason)
    end)
  end)

  it("does not count the tries of workers that were stopped", function()
    program(function(queue) assert(queue:put("slow")) end)
    for i = 1, 3 do
      local process = worker("worker " .. i, { tries = 2 })
      world:run(world.time + 20)
      process:interrupt()
      world:run(world.time + 1)
      assert.equal(0, process.status)
      assert.same({}, process.errors)
      assert.equal(i, #tried)
    end
    program(function(queue)
      assert.same({}, assert(queue:failed()))
      assert.equal(0, assert(queue:take(0)).tries) -- at once: it was given back
    end)
  end)

  it("gives back what a function has cut short without a word", function()
    program(function(queue, zk, c)
      local function stopped_while(fn)
        assert(queue:put("order"))
        local working = zk.spawn(queue.each, queue, fn, { tries = 2 })
        zk.sleep(5)
        working:cancel()
        assert.equal("CANCELLED", select(3, working:wait(5)))
        return #assert(c:children("/q"))
      end
      assert.equal(0, stopped_while(function() -- all was done when it returned
        zk.shield(zk.sleep, 7)
      end))
      assert.equal(0, stopped_while(function(item)
        assert(zk.sleep(60) or zk.shield(item.done, item))
      end))
      assert.equal(1, stopped_while(function(item)
        zk.sleep(60)
        c:create("/report", item.data) -- nobody looks at what these return
      end))
      assert.equal(0, assert(queue:take(0)).tries)
    end)
  end)

  it("leaves an item alone with which its function has dealt", function()
    for _, lease in ipairs({ true, false }) do
      program(function(queue, _, c)
        assert(queue:put_all({ "done", "fail", "release" }))
        tried = {}
        assert.is_true(queue:each(function(item)
          tried[#tried + 1] = item.data
          if #tried <= 3 then
            assert(item[item.data](item, item.data == "fail" and "for a reason" or nil))
          end
        end, { wait = 1 }))
        assert.same({ "done", "fail", "release", "release" }, tried)
        local failed = assert(queue:failed())
        assert.same({ 1, "fail", "for a reason" }, { #failed, failed[1].data, failed[1].reason })
        assert.is_true(failed[1]:done())
        assert.same({}, assert(c:children("/q")))
      end, { lease = lease })
    end
  end)

  it("ends when the queue is closed, once what is in hand is done", function()
    program(function(queue, zk, c)
      assert(queue:put_all({ "1", "2", "3" }))
      local task = zk.spawn(function()
        return queue:each(function(item)
          assert(zk.sleep(10))
          tried[#tried + 1] = item.data
        end, { tasks = 2 })
      end)
      zk.sleep(5)
      queue:close()
      assert.same({ true, true }, { task:wait(6) })
      assert.same({ "1", "2" }, tried)
      assert.equal(1, #assert(c:children("/q")))
    end)
  end)

  it("says why it cannot go on, and gives back what others have in hand", function()
    program(function(queue, zk, c)
      assert(queue:put("slow"))
      local task = zk.spawn(function()
        return queue:each(function() assert(zk.sleep(60)) end, { tasks = 2 })
      end)
      zk.sleep(5)
      assert(c:create("/q/job-", "another program's", { sequential = true }))
      local _, ok, message, code = assert(task:wait(5))
      assert.same({ nil, "FOREIGN" }, { ok, code })
      assert.matches("/q/job-", message, 1, true)
      assert.is_nil(table.concat(assert(c:children("/q-claims")), " "):find("qn-", 1, true))
    end)
  end)

  it("puts what fails aside at once where there are no leases", function()
    program(function(queue)
      assert(queue:put("ticket"))
      assert.is_true(queue:each(function() error("torn") end, { wait = 1 }))
      assert.matches("torn", assert(queue:failed())[1].reason, 1, true)
      assert.is_false((pcall(queue.each, queue, print, { tries = 2 })))
    end, { lease = false })
  end)

  it("leaves an item whose session has ended to others", function()
    local process = program(function(queue, zk, c)
      assert(queue:put("a"))
      assert.is_true(queue:each(function(item)
        tried[#tried + 1] = item.tries
        if #tried == 1 then
          local other = assert(zk.connect({ session = c:session(), on_expire = "stop" }))
          other:close() -- as an expiry would
          assert(zk.sleep(60))
        end
      end, { tries = 3, wait = 30 }))
      assert.same({ 1, 2 }, tried)
      assert.same({}, assert(c:children("/q")))
    end)
    assert.same({}, process.errors)
  end)

  it("counts the tries of an item, not of its name", function()
    program(function(queue) assert(queue:put("slow")) end)
    local process = worker("worker", { tries = 2 })
    world:run(world.time + 20)
    process:kill()
    program(function(queue, _, c)
      assert(c:delete("/q", { recursive = true }))
      assert.matches("qn-0000000000", assert(queue:put("another")), 1, true)
      assert.equal(1, #assert(c:children("/q-tries")))
      assert.equal(0, assert(queue:take(30)).tries)
    end)
  end)

  it("gives an item back whose tries it cannot count", function()
    program(function(queue, _, c)
      assert(queue:put("a"))
      assert(c:create("/q-tries", "", { acl = "read" }))
      assert.equal("NOAUTH", select(3, queue:each(print, { tries = 2 })))
      assert.equal("a", assert(queue:take(0)).data)
    end)
  end)

  it("tells the log of an item that may have gone with the session", library.test(function()
    local server, lines = library.server(), {}
    local c = assert(server:client({ log = function(_, line) lines[#lines + 1] = line end }))
    local other, taken = assert(server:client()), library.event()
    local queue = c:queue("/q", { lease = false })
    local item = assert(queue:put("ticket"))
    assert(other:exists(item, { watch = taken }))
    server:delay(c, 0.1)
    local working = library.spawn(queue.each, queue, error, { wait = 0.5 })
    assert(taken:wait(10))
    server:expire(c) -- the answer is still on its way
    server:delay(c, 0)
    server:cut(c)
    assert.is_true(select(2, working:wait(10)))
    assert.matches(item .. "; the item may be lost", table.concat(lines, "\n"), 1, true)
  end))
end)
