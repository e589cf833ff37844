-- What one of many does in a period, against a real server. tests/sim/once_trial.lua has what goes wrong.
local company = require("support.company")
local records = require("zklua.recipes.once.records")

describe("once", function()
  local us, zk = company.for_each(before_each, after_each)

  it("runs for one of those who try, and tells the others who", function()
    local count, results = 0, {}
    assert(zk.group(function(group)
      for i = 1, 3 do
        local c = us:client({ id = "host-" .. i })
        group:spawn(function()
          results[i] = { c:once("/job", { every = 3600 }, function(held)
            count = count + 1
            assert(held:sleep(0.05))
            return c.id, nil, "all"
          end) }
        end)
      end
    end))
    assert.equal(1, count)
    local by
    for i = 1, 3 do
      by = results[i][1] and results[i] or by
    end
    assert.same({ true, by[2], nil, "all" }, by)
    for i = 1, 3 do
      assert.is_true(results[i] == by or results[i][1] == false)
      assert.is_true(results[i] == by or results[i][2] == "/job was already run by " .. by[2])
    end
  end)

  it("waits no longer for another than it is told", function()
    local begun, go = zk.event(), zk.event()
    local first = us:client({ id = "ann" })
    local running = zk.spawn(first.once, first, "/job", function()
      begun:set()
      go:wait()
    end)
    assert(begun:wait(25))
    local done, message, code = us:client():once("/job"):run(0.01, print)
    assert.same({ nil, "BUSY" }, { done, code })
    assert.matches("is held by ann since 20", message, 1, true)
    go:set()
    assert(running:wait(25))
  end)

  it("runs again when its period is over, by the start of the last run", function()
    local c = us:client()
    assert.is_true((c:once("/first", function() end)))
    local once = c:once("/job", { every = 0.3 })
    assert.is_true((once:run(function() return zk.sleep(0.2) end)))
    assert.is_false((c:once("/job", { every = 3600 }, error)))
    assert(zk.sleep(0.15))
    assert.is_true((once:run(function() end)))
    assert.is_false((c:once("/job", nil, error))) -- once for ever
  end)

  it("lets others try what has failed, and not for ever", function()
    local once = us:client({ id = "ann" }):once("/job", { every = 3600, tries = 3 })
    assert.same({ nil, "no paper", "PRINTER" }, { once:run(function() return nil, "no paper", "PRINTER" end) })
    assert.has_error(function() once:run(function() error("a mistake", 0) end) end, "a mistake")
    local dying, done = us:client({ id = "bob" }), zk.event()
    zk.spawn(function()
      dying:once("/job", { every = 3600 }, function(held)
        done:set()
        held:sleep(60)
      end)
    end)
    assert(done:wait(25))
    assert.equal("running", assert(once:runs())[3].state)
    us:expire(dying)
    assert.same({ nil, "EXHAUSTED: /job has failed 3 times in this period; the last attempt was by bob: killed, or cut "
      .. "off from the server", "EXHAUSTED" }, { once:run(error) })
    assert.has_error(function() us:client():once("/job", { tries = 0 }) end, "tries must be at least 1")
    local reasons = {}
    for i, run in ipairs(assert(once:runs())) do
      reasons[i] = ("%s %s: %s"):format(run.id, run.state, run.reason)
      assert.is_true(run.seconds >= 0 and math.abs(run.start - os.time()) < 60)
    end
    assert.same({ "ann failed: no paper", "ann failed: a mistake",
      "bob failed: killed, or cut off from the server" }, reasons)
  end)

  it("has done what was done when its task is cancelled, and nothing that this has cut short", function()
    local once = us:client():once("/job", { every = 3600 })
    local function cancelled(fn)
      local task
      task = zk.spawn(function()
        return once:run(function(held)
          task:cancel("CANCELLED: enough")
          return fn(held)
        end)
      end)
      local results = { task:wait() }
      local runs = assert(once:runs())
      return results, runs[#runs].state, runs[#runs].reason
    end
    assert.same({ { nil, "CANCELLED: enough", "CANCELLED" }, "failed", "CANCELLED: enough" }, {
      cancelled(function(held)
        held:sleep(60)
        return "as if nothing had happened"
      end) })
    assert.same({ { true, true, "all" }, "ok" }, { cancelled(function() return "all" end) })
  end)

  it("remembers the last runs, and the last that has succeeded", function()
    local once = us:client():once("/job", { every = 0, tries = 100 })
    assert.is_true((once:run(function() end)))
    for _ = 1, 25 do
      assert.is_nil((once:run(function() return nil, "no" end)))
    end
    local runs = assert(once:runs())
    assert.is_true(#runs <= 22, #runs)
    assert.equal("ok", runs[1].state)
  end)

  local function fail()
    return nil, "no paper", "PRINTER"
  end

  for _, tries in ipairs({ 20, 23 }) do
    it(("stays exhausted after %d tries, and after a forced run has failed too #heavy"):format(tries), function()
      local c = us:client()
      local once = c:once("/job", { tries = tries })
      for _ = 1, tries do
        assert.equal("PRINTER", select(3, once:run(fail)))
      end
      for _ = 1, 3 do
        assert.equal("EXHAUSTED", select(3, once:run(fail)))
        assert.equal("PRINTER", select(3, c:once("/job", { force = true }, fail)))
      end
      assert.equal(tries + 1, #assert(once:runs()))
    end)
  end

  it("delays each attempt of any client by the backoff, which doubles up to max_backoff", function()
    local options = { tries = 4, backoff = 0.1, max_backoff = 0.25 }
    assert(zk.group(function(group)
      for _ = 1, 5 do
        local c = us:client()
        group:spawn(c.once, c, "/job", options, fail)
      end
    end))
    local runs = assert(us:client():once("/job"):runs())
    assert.equal(4, #runs)
    for i, least in ipairs({ 0.1, 0.2, 0.25 }) do
      local gap = runs[i + 1].start - runs[i].start - runs[i].seconds
      assert.is_true(gap >= least - 0.002, gap)
    end
  end)

  it("returns BUSY with the remaining backoff if it may not wait that long", function()
    local c = us:client()
    for _, case in ipairs({ { 1000 }, { 2000 }, { 3600 }, { 5000, 5000 } }) do
      assert.is_nil((c:once("/job", { force = true }, fail)))
      local _, message, code = c:once("/job", { tries = 9, backoff = 1000, max_backoff = case[2] }):run(60, error)
      local due = tonumber(message:match("^BUSY: /job has failed, and its next attempt is due in (%S+) s$"))
      assert.is_true(code == "BUSY" and due <= case[1] and due > case[1] - 100, message)
    end
  end)

  it("does not hold the lock during the backoff, which a cancellation ends", function()
    local c = us:client()
    assert.is_nil((c:once("/job", fail)))
    local waiter = zk.spawn(c.once, c, "/job", { tries = 7, backoff = 3000 }, error)
    while assert(c:get("/job/runs")) ~= "tries=7" do
      assert(zk.sleep(0.01))
    end
    assert.is_true((us:client():once("/job", { force = true }):run(25, function() end)))
    waiter:cancel("CANCELLED: enough")
    assert.same({ nil, "CANCELLED: enough", "CANCELLED" }, { waiter:wait(25) })
  end)

  it("records a run that exceeds its time limit as failed, however the function ends", function()
    local once = us:client():once("/job", { timeout = 0.05 })
    local message = "TIMEOUT: the run exceeded its time limit of 0.05 s"
    for i, fn in ipairs({
      function() zk.sleep(60) end,
      function() error((select(2, zk.sleep(60)))) end,
      function() return zk.run({ "sleep", "60" }) end,
    }) do
      assert.same({ nil, message, "TIMEOUT" }, { once:run(fn) })
      assert.equal(message, assert(once:runs())[i].reason)
    end
    assert.equal("EXHAUSTED", select(3, once:run(error)))
    assert.same({ true, 1, 2 }, { us:client():once("/other", { timeout = 60 }, function() return 1, 2 end) })
  end)

  it("runs a forced job that is exhausted or done, and the others see that run", function()
    local c = us:client({ id = "ann" })
    local usual, forced = c:once("/job", { every = 3600, tries = 1 }), c:once("/job", { force = true, id = "bob" })
    assert.is_nil((usual:run(fail)))
    assert.equal("EXHAUSTED", select(3, usual:run(error)))
    assert.same({ true, 1 }, { forced:run(function()
      assert.equal("BUSY", select(3, us:client():once("/job", { force = true }):run(0, error)))
      return 1
    end) })
    assert.equal("PRINTER", select(3, forced:run(fail)))
    assert.same({ false, "/job was already run by bob" }, { usual:run(error) })
    assert.equal("tries=1 every=3600", (c:get("/job/runs")))
  end)

  for _, job in ipairs({ { "succeeded", function() end }, { "failed", fail } }) do
    it("runs in the next period after a forced run that has " .. job[1], function()
      local c = us:client()
      c:once("/job", { tries = 1 }, fail)
      zk.sleep(0.05)
      c:once("/job", { force = true }, job[2])
      local runs = assert(c:once("/job"):runs())
      local settings = { tries = 1, every = 3600 }
      local period = records.period(runs, settings, runs[1].start + 3599)
      assert.is_true(period.is_done or period.is_exhausted)
      period = records.period(runs, settings, runs[1].start + 3600.01)
      assert.same({ false, false }, { period.is_done, period.is_exhausted })
    end)
  end

  it("keeps the run that started the period of a forced success", function()
    local c = us:client()
    c:once("/job", fail)
    local first = assert(c:once("/job"):runs())[1].path
    assert(c:once("/job", { force = true }, function() end))
    for _ = 1, 22 do
      c:once("/job", { force = true }, fail)
    end
    assert.equal(first, assert(c:once("/job"):runs())[1].path)
  end)

  it("does not count failures whose period has ended during the backoff", function()
    local c = us:client()
    c:once("/job", fail)
    assert(zk.group(function(group)
      for _ = 1, 2 do
        group:spawn(function()
          local job = us:client():once("/job", { every = 0.5, tries = 2, backoff = 0.6 })
          assert.equal("PRINTER", select(3, job:run(fail)))
        end)
      end
    end))
  end)

  it("runs although an ACL forbids storing its settings", function()
    local c = us:client()
    assert(c:ensure("/job"))
    assert(c:create("/job/runs", "", { acl = { { scheme = "world", id = "anyone", perms = "cdr" } } }))
    assert.is_nil((c:once("/job", fail)))
    assert.is_true((c:once("/job", { backoff = 0.05 }, function() end)))
  end)

  it("rejects invalid times", function()
    for message, options in pairs({
      ["backoff must be greater than 0"] = { backoff = 0 },
      ["timeout must be greater than 0"] = { timeout = -1 },
      ["max_backoff requires backoff"] = { max_backoff = 1 },
      ["max_backoff must be at least backoff (2), not 1"] = { backoff = 2, max_backoff = 1 },
    }) do
      assert.has_error(function() us:client():once("/job", options) end, message)
    end
  end)
end)
