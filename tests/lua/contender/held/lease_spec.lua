-- A function under a hold gets LOST by the end of the lease. All cases run in virtual time.
local new_scene = require("support.lapse")

-- Lua's own `assert`: that of busted raises a table.
local function must(ok, message)
  return ok or error(message, 0)
end

-- Each runs fn(held) with the option `grace`. Only the `first` client adds work.
local RECIPES = {
  lock = function(c, grace, fn) return c:lock("/x", { grace = grace }):with(fn) end,
  ["held:with"] = function(c, grace, fn) return must(c:lock("/x", { grace = grace }):acquire()):with(fn) end,
  ["a protected node"] = function(c, grace, fn)
    local node = must(c:create_protected("/x/n-"))
    local before = must(node:predecessors())
    return (not before[1] or node:wait_for(before[1])) and node:hold():with({ grace = grace }, fn)
  end,
  rwlock = function(c, grace, fn) return c:rwlock("/x"):write():with({ grace = grace }, fn) end,
  semaphore = function(c, grace, fn)
    return c:semaphore("/x", { permits = 2, grace = grace }):with({ count = 2 }, fn)
  end,
  multilock = function(c, grace, fn) return c:multilock({ "/x", "/y" }, { grace = grace }):with(fn) end,
  election = function(c, grace, fn) return c:election("/x", { grace = grace }):campaign(fn) end,
  static = function(c, grace, fn) return c:election("/x", { mode = "static" }):campaign(fn, { grace = grace }) end,
  once = function(c, grace, fn) return c:once("/x", { grace = grace }, fn) end,
  share = function(c, grace, fn) return c:share("/x", { grace = grace }, fn) end,
  partition = function(c, grace, fn)
    return c:partition("/x", { "a" }):each(function(_, held) return fn(held) end, { grace = grace })
  end,
  queue = function(c, grace, fn, first)
    assert(not first or c:queue("/x"):put("a"))
    return c:queue("/x"):each(fn, { grace = grace, tries = 2 })
  end,
  tasks = function(c, grace, fn, first)
    assert(not first or c:tasks("/x"):submit("a", ""))
    return c:tasks("/x"):work({ grace = grace, handlers = { a = function(task) return fn(task.held) end } })
  end,
}

describe("the lease of a hold", function()
  local scene
  before_each(function()
    scene = new_scene()
  end)

  -- Starts a holder and a rival, whose functions step down for `seconds`. Returns the list of their runs.
  local function contend(recipe, grace, seconds, options)
    local runs = {}
    for _, name in ipairs({ "holder", "rival" }) do
      scene:start(name, function(c, zk)
        recipe(c, grace, function(held)
          local run = { from = scene.world.time }
          runs[#runs + 1] = run
          run.code = select(3, zk.sleep(1000))
          run.left, run.lost, run.valid = held:valid_until() - zk.now(), held.lost:is_set(), held:valid()
          zk.shield(zk.sleep, seconds)
          run.to = scene.world.time
        end, name == "holder")
        zk.sleep(1000)
      end, options)
    end
    return runs
  end

  for name, recipe in pairs(RECIPES) do
    for _, grace in ipairs({ 0, 5, 20 }) do
      local tag = grace == 5 and "" or " #heavy"
      local title = ("stops a partitioned function of %s before its successor, with a grace of %d"):format(name, grace)
      it(title .. tag, function()
        local runs = contend(recipe, grace > 0 and grace or nil, grace)
        scene:partition()
        assert.same({ "LOST", true, false }, { runs[1].code, runs[1].lost, runs[1].valid })
        assert.near(math.max(grace, 1), runs[1].left, 0.01)
        assert.is_true(runs[1].to <= runs[2].from)
      end)
    end

    local tag = name == "lock" and "" or " #heavy"
    it(("releases the node of %s after the function, if the session survives"):format(name) .. tag, function()
      local runs = contend(recipe, nil, 20)
      local sessions = scene.holder:sessions()
      scene:outage()
      scene:run(30)
      assert.same(sessions, scene.holder:sessions())
      assert.equal("LOST", runs[1].code)
      assert.near(runs[1].to + 1, runs[2].from, 1)
    end)

    it(("leaves a function of %s running with grace = false"):format(name) .. tag, function()
      local runs = contend(recipe, false, 0)
      scene:outage()
      scene:run(30)
      assert.same({ { from = runs[1].from } }, runs)
    end)

    it(("reaches a leader in time that runs %s"):format(name) .. tag, function()
      local left
      scene:start("holder", function(c, zk)
        c:election("/e", { grace = 10 }):campaign(function(term)
          recipe(c, nil, function() return zk.sleep(1000) end, true)
          left = left or term:valid_until() - zk.now()
        end)
      end)
      scene:partition()
      assert.near(10, left, 0.01)
    end)
  end

  it("takes its grace from the client, unless the recipe has one", function()
    local runs = contend(RECIPES.lock, nil, 0, { grace = 7 })
    scene:partition()
    assert.near(7, runs[1].left, 0.01)
    scene = new_scene()
    runs = contend(RECIPES.lock, 3, 0, { grace = false })
    scene:partition()
    assert.near(3, runs[1].left, 0.01)
  end)

  it("takes the client's default from ZKLUA_GRACE", function()
    scene = new_scene({ ZKLUA_GRACE = "7s" })
    local runs = contend(RECIPES.lock, nil, 0)
    scene:partition()
    assert.near(7, runs[1].left, 0.01)
    scene = new_scene({ ZKLUA_GRACE = "off" })
    runs = contend(RECIPES.lock, nil, 0)
    scene:partition()
    assert.near(10, runs[1].to - runs[2].from, 2)
    for value, message in pairs({ soon = "ZKLUA_GRACE must be", ["1m"] = "ZKLUA_GRACE is 60 s" }) do
      scene = new_scene({ ZKLUA_GRACE = value })
      assert.error_matches(function() contend(RECIPES.lock, nil, 0) end, message)
    end
  end)

  it("takes the longest grace of a multilock's locks", function()
    local runs = contend(function(c, _, fn)
      return c:multilock({ "/x", c:lock("/y", { grace = 7 }), c:lock("/z", { grace = false }) }):with(fn)
    end, nil, 0)
    scene:partition()
    assert.near(7, runs[1].left, 0.01)
  end)

  it("counts the client's grace for a multilock's locks that have none", function()
    local runs = contend(function(c, _, fn)
      return c:multilock({ "/x", c:lock("/y", { grace = 2 }) }):with(fn)
    end, nil, 0, { grace = 7 })
    scene:partition()
    assert.near(7, runs[1].left, 0.01)
  end)

  it("sets `lost` of a multilock's parts", function()
    local is_lost
    scene:start("holder", function(c)
      RECIPES.multilock(c, nil, function(held)
        held.lost:wait()
        is_lost = held.parts[1].lost:is_set()
      end)
    end)
    scene:outage()
    assert.is_true(is_lost)
  end)

  for name, wait in pairs({
    ["c:journal"] = function(c, fn) c:journal("/j", { grace = 15 }):each("r", fn) end,
    ["journal:each"] = function(c, fn) c:journal("/j"):each("r", fn, { grace = 15 }) end,
    ["queue:items"] = function(c, fn) fn(c:queue("/q"):items({ grace = 15 })()) end,
    ["node:hold"] = function(c, fn) fn(assert(c:create_protected("/q/n-")):hold({ grace = 15 })) end,
  }) do
    it("takes a grace in " .. name, function()
      local left
      scene:start("holder", function(c, zk)
        assert(c:journal("/j"):append("a") and c:queue("/q"):put("a"))
        wait(c, function(held)
          (held.lost or zk.event()):wait()
          left = left or c.connection.session:valid_until() - zk.now()
        end)
      end)
      scene:outage()
      assert.near(15, left, 0.01)
    end)
  end

  it("is logged once when it lapses, and fails an outer `with` whose function asserts an inner one", function()
    local code
    scene:start("holder", function(c, zk)
      code = select(3, c:lock("/x"):with(function()
        must(c:lock("/y"):with(function() zk.sleep(1000) end))
      end))
      zk.sleep(1)
    end)
    scene:outage()
    assert.equal("LOST", code)
    assert.equal(1, select(2, scene.log:gsub("could not be renewed", "")))
  end)

  it("lets a release wait for a slow server if nothing has lapsed", function()
    local held
    scene:start("holder", function(c, zk)
      assert(c:lock("/x"):with(function()
        scene.server:pause(12)
        zk.sleep(11.8)
      end))
      held = c:lock("/x"):try()
    end)
    scene:run(20)
    assert.truthy(held)
  end)

  it("lets `share` compute again after a lapse", function()
    local calls, result = 0, nil
    scene:start("holder", function(c, zk)
      result = c:share("/x", function()
        calls = calls + 1
        return (calls > 1 or must(zk.sleep(1000))) and "done"
      end)
    end)
    scene:outage()
    scene:run(10)
    assert.same({ 2, "done" }, { calls, result })
  end)

  it("lets a client that closes just after a connection loss end its session", function()
    local healed_at, taken_at
    scene:start("holder", function(c, zk)
      c:lock("/x"):with(function(held)
        repeat zk.sleep(0.01) until held.doubt
        healed_at = scene.world.time
        scene.network:heal()
        c:close()
      end)
    end)
    scene:start("rival", function(c)
      taken_at = c:lock("/x"):acquire() and scene.world.time
    end)
    scene:partition()
    assert.near(healed_at, taken_at, 3)
  end)

  it("is renewed every tenth of the timeout, only while a function runs", function()
    local least = {}
    scene:start("holder", function(c, zk)
      local function measure(held)
        local left = math.huge
        for _ = 1, 400 do
          zk.sleep(0.1)
          left = math.min(left, held:valid_until() - zk.now())
        end
        least[#least + 1] = math.floor(left + 0.5)
      end
      assert(c:lock("/x"):with(measure))
      measure(assert(c:lock("/x"):acquire()))
    end)
    scene:run(100)
    assert.same({ 27, 20 }, least)
  end)

  it("ends with a release inside the function", function()
    local results
    scene:start("holder", function(c, zk)
      results = { c:lock("/x"):with(function(held)
        held:release()
        return zk.sleep(50)
      end) }
    end)
    scene:partition()
    assert.same({ true, true }, results)
  end)

  it("makes `with` fail although the function has released the lock after LOST", function()
    local code
    scene:start("holder", function(c)
      code = select(3, c:lock("/x"):with(function(held)
        held.lost:wait()
        held:release()
      end))
    end)
    scene:outage()
    assert.equal("LOST", code)
  end)

  it("cancels the tasks of a group while their owner is shielded", function()
    local left
    scene:start("holder", function(c, zk)
      c:lock("/x"):with(function(held)
        zk.group(function(group)
          group:spawn(function()
            zk.sleep(1000)
            left = held:valid_until() - zk.now()
          end)
          zk.shield(zk.sleep, 50)
        end)
      end)
    end)
    scene:partition()
    assert.near(1, left, 0.01)
  end)

  describe("spends no attempt on a lapse that the session survives", function()
    local JOBS = {
      queue = function(c, fn, first)
        assert(not first or c:queue("/x"):put("a"))
        c:queue("/x"):each(fn, { tries = 1 })
      end,
      tasks = function(c, fn, first)
        assert(not first or c:tasks("/x"):submit("a", ""))
        c:tasks("/x"):work({ tries = 1, handlers = { a = function(task) return fn(task.held) end } })
      end,
      once = function(c, fn) pcall(c.once, c, "/x", { tries = 1 }, fn) end,
    }
    local ENDINGS = {
      returns = function(held) held:sleep(1000) end,
      raises = function(held) must(held:sleep(1000)) end,
      fails = function(held) return nil, tostring(held:sleep(1000)) end,
      ["asserts a request"] = function(held, c)
        while held:sleep(1) do must(c:set("/", "", { timeout = 2 })) end
      end,
      ["asserts an inner lock"] = function(held, c)
        must(c:lock("/inner", { grace = 18 }):with(function() held:sleep(1000) end))
      end,
    }
    for name, job in pairs(JOBS) do
      for how, ending in pairs(ENDINGS) do
        for _, place in ipairs({ "alone", "under a lock" }) do
          local tag = how == "raises" and place == "alone" and "" or " #heavy"
          it(("in %s %s, if the function %s"):format(name, place, how) .. tag, function()
            local calls = 0
            scene:start("holder", function(c)
              local function run()
                job(c, function(held)
                  calls = calls + 1
                  return ending(held, c)
                end, calls == 0)
              end
              for _ = 1, 2 do
                if place == "alone" then run() else c:lock("/outer", { grace = 15 }):with(run) end
              end
            end)
            scene:outage()
            scene:run(30)
            assert.equal(2, calls)
          end)
        end
      end

      it(("but spends one in %s on a failed request without a lapse"):format(name), function()
        local calls = 0
        scene:start("holder", function(c)
          for _ = 1, 2 do
            job(c, function(held)
              calls = calls + 1
              ENDINGS["asserts a request"](held, c)
            end, calls == 0)
          end
        end, { on_error = function() end })
        scene:outage(10)
        scene:run(30)
        assert.equal(1, calls)
      end)
    end

    for _, name in ipairs({ "queue", "tasks", "once" }) do
      it(("but spends one in %s on the use of a hold that lapsed before"):format(name), function()
        local calls = 0
        scene:start("holder", function(c)
          local old = assert(c:lock("/old"):acquire({ grace = 0 }))
          old.lost:wait()
          for _ = 1, 2 do
            JOBS[name](c, function()
              calls = calls + 1
              return nil, calls < 3 and old.lost.reason or nil
            end, true)
          end
        end)
        scene:outage()
        scene:run(30)
        assert.equal(1, calls)
      end)
    end
  end)

  it("records a run of `once` that has finished during the outage", function()
    local results
    scene:start("holder", function(c, zk)
      results = { c:once("/x", { grace = 15 }, function() return zk.sleep(5) end), c:once("/x"):runs()[1].state }
    end)
    scene:outage()
    scene:run(10)
    assert.same({ true, "ok" }, results)
  end)

  describe("of a plain acquire", function()
    local function hold(options)
      local seen = { late = 0 }
      scene:start("holder", function(c, zk)
        seen.held = assert(c:lock("/x"):acquire(options))
        while seen.held:sleep(0.5) do
          seen.late, seen.last = seen.late + (seen.held:valid() and 0 or 1), scene.world.time
        end
        seen.left, seen.lost_at = seen.held:valid_until() - zk.now(), scene.world.time
        zk.sleep(1000)
      end)
      return seen
    end

    it("extends held:sleep through a lapse, and is not lost", function()
      local seen = hold()
      scene:outage(33)
      scene:run(10)
      assert.same({ 0, false }, { seen.late, seen.held.lost:is_set() })
      assert.near(scene.world.time, seen.last, 0.6)
      scene:partition()
      assert.same({ 0, true }, { seen.late, seen.held.lost:is_set() })
    end)

    it("does not extend it with grace = false", function()
      local seen = hold({ grace = false })
      scene:outage(33)
      assert.is_true(seen.late > 0)
    end)

    it("is lost when its grace period begins, and released when that ends", function()
      local seen, taken_at = hold({ grace = 15 }), nil
      scene:start("rival", function(c)
        taken_at = c:lock("/x"):acquire() and scene.world.time
      end)
      scene:outage(16)
      scene:run(30)
      assert.near(15, seen.left, 0.01)
      assert.near(seen.lost_at + 15, taken_at, 0.1)
    end)

    it("is not lost with an inner `with`", function()
      local results
      scene:start("holder", function(c, zk)
        local lock = c:lock("/x", { reentrant = true })
        local held = assert(lock:acquire())
        results = { select(3, lock:with(function() zk.sleep(1000) end)), held:sleep(10), held:valid() }
      end)
      scene:outage()
      scene:run(30)
      assert.same({ "LOST", true, true }, results)
    end)
  end)

  describe("of a blocked program #heavy", function()
    local WAITS = {
      sleep = function(_, zk) return zk.sleep(1) end,
      event = function(_, zk) return zk.event():wait(1) ~= nil end,
      timeout = function(_, zk) return zk.timeout(1, zk.sleep, 5) or zk.pause() end,
    }

    -- Blocks for 40 s under a lock and then calls `after`. Returns the code of `with`, or true.
    local function block(survives, options, after)
      local result
      scene:start("holder", function(c, zk)
        local ok, _, code = c:lock("/x"):with(options, function(held)
          zk.sleep(1)
          assert(survives or scene.server:expire(c:session().id))
          if survives then scene.server:crash() end
          scene:block(40)
          if survives then scene.server:start() end
          return after and after(held, c)
        end)
        result = ok or code
      end)
      scene:run(60)
      return result
    end

    it("keeps its lock through many calls that reach into the grace period", function()
      local rounds = 0
      scene:start("holder", function(c, zk)
        assert(c:lock("/x"):with({ grace = 20 }, function()
          while rounds < 20 and zk.pause() do
            rounds = rounds + 1
            scene:block(7)
          end
        end))
      end)
      scene:run(200)
      assert.same({ 20, 0 }, { rounds, scene.holder.status })
    end)

    for _, seconds in ipairs({ 20, 25, 28 }) do
      it(("ends on time if a call of %d s returns in a partition"):format(seconds), function()
        local left
        scene:start("holder", function(c, zk)
          c:lock("/x"):with(function(held)
            local ends = held:valid_until()
            scene.network:part({ "holder" })
            scene:block(seconds)
            zk.sleep(1000)
            left = ends - zk.now()
          end)
        end)
        scene:run(60)
        assert.near(0.6, left, 0.5)
      end)
    end

    it("leaves time to reconnect after a pause beyond the lease", function()
      local runs = contend(RECIPES.lock, nil, 0)
      scene.holder:pause(31)
      scene:outage(36)
      scene:run(30)
      assert.same({ { from = runs[1].from } }, runs)
    end)

    for name, wait in pairs({
      ["starts a task"] = function(zk, pause, fn) zk.group(function(group) group:spawn(fn) pause() end) end,
      ["returns from a group"] = function(zk, pause, fn) zk.group(function(group) group:spawn(pause) end) fn() end,
    }) do
      it(name .. " only after the server has answered", function()
        local is_valid
        scene:start("holder", function(c, zk)
          c:lock("/x"):with(function(held)
            wait(zk, function()
              scene.server:crash()
              scene:block(35)
              scene.server:start()
            end, function() is_valid = held:valid() end)
          end)
        end)
        scene:run(60)
        assert.is_true(is_valid)
      end)
    end

    it("fails `with` if the last call has outlasted the session", function()
      assert.equal("LOST", block(false))
    end)

    it("fails `with` then with grace = false too", function()
      assert.equal("LOST", block(false, { grace = false }))
    end)

    it("lets `with` succeed if the session has survived that call", function()
      assert.is_true(block(true))
    end)

    it("fails `with` if the function may have returned because valid() was false", function()
      assert.equal("LOST", block(true, nil, function(held) return held:valid() end))
    end)

    it("begins no call before the server has answered", function()
      local code
      assert.equal("LOST", block(false, nil, function(_, c)
        code = select(3, c:create("/late"))
      end))
      assert.equal("LOST", code)
    end)

    for name, wait in pairs(WAITS) do
      for _, place in ipairs({ "function", "group" }) do
        it(("holds a %s back in %s until the server has answered, or stays silent"):format(place, name), function()
          local late, code = 0, nil
          scene:start("holder", function(c, zk)
            code = select(3, c:lock("/x"):with(function(held)
              local function work()
                while wait(c, zk) do
                  late = late + (held:valid() and 0 or 1)
                end
              end
              if place == "group" then zk.group(function(group) group:spawn(work) end) else work() end
            end))
          end)
          scene.holder:pause(40)
          scene:outage(45)
          scene:run(30)
          assert.same({ 0 }, { late, code })
          scene.holder:pause(40)
          scene:outage(56)
          assert.same({ 0, "LOST" }, { late, code })
        end)
      end
    end
  end)

  describe("and an error in the function #heavy", function()
    for _, name in ipairs({ "election", "partition" }) do
      for how, options in pairs({ default = {}, repeatable = { repeatable = true }, fast = { fail_fast = true } }) do
        it(("does not end %s if an outage caused it, with %s requests"):format(name, how), function()
          local terms = 0
          scene:start("holder", function(c)
            RECIPES[name](c, nil, function(held)
              terms = terms + 1
              repeat assert(held:set("/beat", "", { create = true, timeout = 2 })) until not held:sleep(1)
            end)
          end, options)
          scene:outage(45)
          scene:run(60)
          scene.server:pause(5)
          scene:run(20)
          assert.equal(3, terms)
          assert.equal(2, select(2, scene.log:gsub("after this error: [^\n]*lease_spec.lua", "")))
        end)
      end
    end

    for how, write in pairs({
      ["zk.timeout"] = function(term, zk) must(zk.timeout(2, term.set, term, "/", "")) end,
      ["zk.timeout alone"] = function(term, zk) must(zk.timeout(2, function() term:set("/", "") end)) end,
      ["a longer message"] = function(term)
        local ok, message = term:set("/", "", { timeout = 2 })
        must(ok, ("cannot write (%s)"):format(message))
      end,
      ["its code"] = function(term)
        local ok, _, code = term:set("/", "", { timeout = 2 })
        must(ok, code)
      end,
    }) do
      it("does not end a campaign if it reports a hung server through " .. how, function()
        local terms = 0
        scene:start("holder", function(c, zk)
          c:election("/x"):campaign(function(term)
            terms = terms + 1
            while term:sleep(0.1) do write(term, zk) end
          end)
        end)
        scene.server:pause(how == "zk.timeout" and 2.3 or 5)
        scene:run(20)
        assert.equal(2, terms)
      end)
    end

    it("ends a campaign if it uses a hold that was lost before the term", function()
      local failure
      scene:start("holder", function(c)
        local old = assert(c:lock("/old"):acquire({ grace = 0 }))
        old.lost:wait()
        failure = select(2, pcall(RECIPES.election, c, nil, function() must(old:sleep(1)) end))
      end)
      scene:outage()
      scene:run(10)
      assert.matches("LOST: lock /old", failure)
    end)

    for name, fn in pairs({
      NONODE = function(term) assert(term:set("/missing", "")) end,
      TIMEOUT = function(_, zk) assert(zk.timeout(1, zk.sleep, 2)) end,
      ["was released"] = function(term) term:release() must(term:set("/", "")) end,
      ["state is NOTCONNECTED"] = function() error("state is NOTCONNECTED") end,
      ["a bug"] = function(term) error(term:sleep(1000) or "a bug") end,
    }) do
      it("ends a campaign if it has another cause: " .. name, function()
        local failure
        scene:start("holder", function(c, zk)
          failure = select(2, pcall(RECIPES.election, c, nil, function(term) fn(term, zk) end))
        end)
        scene:outage()
        assert.matches(name, failure)
      end)
    end
  end)

  it("keeps a hold that has a grace until the function of held:with returns", function()
    local runs = contend(RECIPES["held:with"], 5, 40)
    scene:outage()
    scene:run(60)
    assert.is_true(runs[1].to <= runs[2].from)
  end)

  for name, recipe in pairs(RECIPES) do
    it("rejects an invalid grace in " .. name, function()
      scene:start("holder", function(c)
        assert.error_matches(function() recipe(c, 20.5, error) end,
          "grace is 20.5 s, but a session timeout of 30 s allows at most 20 s")
        for _, grace in ipairs({ -1, true, "5", 0 / 0 }) do
          assert.error_matches(function() recipe(c, grace, error) end, "grace must be a non%-negative number")
        end
      end)
      assert.equal(0, scene.holder.status)
    end)
  end

  it("rejects a grace that only the requested timeout would allow, and keeps no node", function()
    scene:start("holder", function(c)
      assert.error_matches(function() c:lock("/x"):with({ grace = 5000 }, error) end, "maxSessionTimeout")
      assert.same({}, (c:lock("/x"):contenders()))
      assert.error_matches(function() c:queue("/q", { lease = false, grace = 1 }) end, "grace cannot be used")
    end, { session_timeout = 10000, wait = false })
    assert.equal(0, scene.holder.status)
  end)
end)
