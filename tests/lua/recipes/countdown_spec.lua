-- Waits until so many have reported.
local company = require("support.company")
local served = require("support.served")
local zk = require("zklua")

describe("a countdown", function()
  it("is over when all have reported, the dead among them", served(function(server, c)
    local waiting = zk.spawn(function() return c:countdown("/app/start", { count = 5 }):wait() end)
    for i = 1, 5 do
      assert(zk.sleep(0.01))
      assert.is_false(waiting:done())
      local reporter = assert(server:client())
      assert(reporter:countdown("/app/start", { count = 5 }):report())
      assert(reporter:close())
      assert.equal(i, #assert(c:countdown("/app/start", { count = 5 }):reports()))
    end
    assert.same({ true, true }, { waiting:wait(25) })
    assert.is_true(c:countdown("/app/start", { count = 5 }):wait(0))
    assert.equal("TIMEOUT", select(3, c:countdown("/app/start", { count = 6 }):wait(0)))
  end))

  it("counts a name once, and an object that gives none", served(function(_, c)
    local countdown = c:countdown("/start", { count = 3, id = "bob" })
    assert.same({}, countdown:reports())
    for _ = 1, 3 do
      assert.is_true(countdown:report())
      assert.is_true(countdown:report("web-1"))
      assert.is_true(c:countdown("/start", { count = 3 }):report("web-1"))
    end
    local names = countdown:reports()
    assert.equal(2, #names)
    assert.equal("web-1", names[2])
    assert.equal("bob", (c:get("/start/reports/web-1")))
    local passed, message, code = countdown:wait(0.01)
    assert.same({ nil, "TIMEOUT" }, { passed, code })
    assert.matches("TIMEOUT: fewer than 3 reports reached countdown /start before the timeout", message, 1, true)
  end))

  it("counts a report once, whatever is lost and whatever session it comes by", served(function(server, c)
    local names = 0
    for _, drop in ipairs({ "drop_reply", "drop_request" }) do
      for lost = 1, 3 do
        names = names + 1
        server[drop](server, c, lost)
        assert(c:countdown("/start", { count = 10 }):report("name " .. names))
        assert(c:exists("/"))
        assert(c:exists("/"))
      end
    end
    server:expire(c)
    assert(c:countdown("/start", { count = 10 }):report())
    assert.equal(7, #c:countdown("/start", { count = 10 }):reports())
    assert.equal(7, #c:children("/start/numbers"))
  end))

  it("wakes who waits once, however many report", served(function(server, c)
    local COUNT = 50
    local waiter = assert(server:client())
    waiter:exists("/")
    local before = waiter:metrics().frames_out
    local task = zk.spawn(function() return waiter:countdown("/start", { count = COUNT }):wait() end)
    for _ = 1, COUNT do
      assert(c:countdown("/start", { count = COUNT }):report())
    end
    assert.same({ true, true }, { task:wait(25) })
    assert.equal(3, waiter:metrics().frames_out - before)
  end))

  it("rests although somebody has made its last number himself", served(function(_, c)
    assert(c:create("/start/numbers/0000000001", "", { parents = true }))
    local before = c:metrics().frames_out
    assert.equal("TIMEOUT", select(3, c:countdown("/start", { count = 2 }):wait(0.2)))
    assert.is_true(c:metrics().frames_out - before < 10)
  end))

  local function delete_one(c)
    local countdown = c:countdown("/start", { count = 3 })
    assert(countdown:report("a"))
    assert(countdown:report("b"))
    local waiting = { zk.spawn(countdown.wait, countdown) }
    assert(zk.sleep(0.02))
    assert(c:transaction():delete("/start/reports/a"):delete("/start/numbers/0000000000"):commit())
    waiting[2] = zk.spawn(countdown.wait, countdown)
    assert(zk.sleep(0.02))
    assert(countdown:report("c"))
    assert(zk.sleep(0.02))
    assert.is_false(waiting[1]:done() or waiting[2]:done())
    assert(countdown:report("a"))
    assert.same({ true, true }, { waiting[1]:wait(25) })
    assert.same({ true, true }, { waiting[2]:wait(25) })
    assert.equal(0, c:present_session().core:info().watches)
  end

  it("waits for another where one was deleted", served(function(_, c)
    delete_one(c)
  end))

  it("does so by the numbers that an Apache server gives", function()
    local us = company.new()
    finally(function() us:finish() end)
    delete_one(us:client())
  end)

  it("begins anew when its path was deleted", served(function(_, c)
    local countdown = c:countdown("/start", { count = 1 })
    assert(countdown:report("a"))
    assert(c:delete("/start", { recursive = true }))
    assert.equal("TIMEOUT", select(3, countdown:wait(0)))
    assert(countdown:report("a"))
    assert.is_true(countdown:wait(0))
  end))

  for _, folder in ipairs({ "/start", "/start/numbers", "/start/reports" }) do
    it("does not count a stray child of " .. folder, served(function(_, c)
      local countdown = c:countdown("/start", { count = 2 })
      assert(c:ensure(folder .. "/stray"))
      assert(countdown:report("a"))
      assert.equal("TIMEOUT", select(3, countdown:wait(0)))
      local waiting = zk.spawn(countdown.wait, countdown)
      assert(zk.sleep(0.02))
      assert(countdown:report("b"))
      assert.same({ true, true }, { waiting:wait(5) })
    end))
  end

  it("counts a name once although its report was deleted and made again", served(function(_, c)
    local countdown = c:countdown("/start", { count = 2 })
    assert(countdown:report("a"))
    assert(c:delete("/start/reports/a"))
    assert(countdown:report("a"))
    assert.equal("TIMEOUT", select(3, countdown:wait(0)))
  end))

  it("wakes a waiter although the numbers start again", served(function(_, c)
    local countdown = c:countdown("/start", { count = 2 })
    assert(countdown:report("a"))
    assert(c:transaction():delete("/start/reports/a"):delete("/start/numbers/0000000000"):commit())
    local waiting = zk.spawn(countdown.wait, countdown)
    assert(zk.sleep(0.02))
    assert(c:delete("/start", { recursive = true }))
    assert(countdown:report("a"))
    assert(countdown:report("b"))
    assert.same({ true, true }, { waiting:wait(5) })
    assert.equal(0, c:present_session().core:info().watches)
  end))

  it("is waited for without the permission to create", served(function(_, c)
    assert(c:create("/app", "", { acl = zk.acl.world("r") }))
    local countdown = c:countdown("/app/start", { count = 1 })
    assert.equal("TIMEOUT", select(3, countdown:wait(0.01)))
    assert.same({}, countdown:reports())
  end))

  it("blames the line that uses it wrongly", served(function(_, c)
    for message, wrong in pairs({
      ["count must be a positive integer"] = function() c:countdown("/c") end,
      ["count must be a non-negative integer, not 1.5"] = function() c:countdown("/c", { count = 1.5 }) end,
      ['name must not contain "/": "a/b"'] = function() c:countdown("/c", { count = 1 }):report("a/b") end,
      ["name must be a string, not a table"] = function()
        c:countdown("/c", { count = 1 }):report({ timeout = 1 })
      end,
    }) do
      local ok, raised = pcall(wrong)
      assert.is_false(ok)
      assert.matches("countdown_spec.lua:%d+: ", raised)
      assert.truthy(raised:find(message, 1, true), raised)
    end
  end))
end)
