-- When a running command is stopped: it and all its processes are gone before another client can hold its lock, and
-- the run does not count as done.
local apache = require("support.apache")
local supervised = require("support.supervised")
local uv = require("luv")
local zkserver = require("support.zkserver")

local lives = supervised.lives

-- A child that survives SIGTERM. The command itself exits with status 0 at the first SIGTERM, at the second, or never.
local CHILD = [[sh -c 'trap "echo child got TERM" TERM; echo child $$; while :; do sleep 60 & wait; done' & ]]
local POLITE = "trap 'exit 0' TERM INT; " .. CHILD .. "echo command $$; wait"
local LOOP = CHILD .. "echo command $$; while :; do wait; done"
local RELUCTANT = [[trap 'trap "exit 0" TERM; echo command got TERM' TERM; ]] .. LOOP
local STUBBORN = "trap 'echo command got TERM' TERM; " .. LOOP

describe("a running command #once", function()
  local runs, server

  setup(function()
    runs, server = supervised.new(), zkserver.shared()
  end)

  teardown(function()
    runs:remove()
  end)

  local function start(words, script)
    local run = runs:start(words, script)
    run.command, run.child = tonumber(run:prints("command (%d+)\n")), tonumber(run:prints("child (%d+)\n"))
    run:wake()
    return run
  end

  local function is_gone(run, pid)
    return run:expect(function() return not lives(pid) end)
  end

  local function got_sigterm(run, name)
    return run:expect(function() return run.front.stdout:find(name .. " got TERM") ~= nil end)
  end

  -- The nodes that sessions have for their holds.
  local function held_nodes(path)
    local found = {}
    for _, name in ipairs(assert(runs.client:children(path or "/"))) do
      local child = (path or "") .. "/" .. name
      local stat = runs.client:exists(child)
      found[#found + 1] = stat and stat.ephemeral_owner and child or nil
      for _, below in ipairs(stat and stat.children_count > 0 and held_nodes(child) or {}) do
        found[#found + 1] = below
      end
    end
    table.sort(found)
    return found
  end

  local function break_hold(run)
    local nodes = held_nodes()
    run:advance(1) -- a new hold is not watched at once
    for _, node in ipairs(nodes) do
      assert(runs.client:delete(node, { missing_ok = true }))
    end
  end

  -- Waits until zklua exits. `once` and `queue` must not have recorded the command as done.
  local function assert_exits(run, code, signal)
    local result = run:finish()
    assert.same({ code, signal or 0 }, { result.code, result.signal }, result.stderr)
    if run.records_work then
      assert.is_false(runs:has_finished_work())
    end
  end

  -- `advance` moves the clock, and wakes the process that is to send the signals.
  local function assert_signals(run, term_at, kill_at, advance)
    advance = advance or run.advance
    advance(run, term_at - 0.01)
    assert.not_matches("TERM", run.front.stdout)
    assert.not_matches("may be lost", run.front.stderr)
    advance(run, 0.011)
    assert.is_true(got_sigterm(run, "command") and got_sigterm(run, "child"))
    advance(run, kill_at - term_at - 0.01)
    assert.same({ true, true }, { lives(run.command), lives(run.child) })
    advance(run, 0.011)
    assert.is_true(is_gone(run, run.command) and is_gone(run, run.child))
  end

  describe("on a standalone server", function()
    before_each(function()
      runs:use(server)
    end)

    after_each(function()
      runs:reset()
    end)

    describe("in an outage", function()
      for _, words in ipairs(supervised.HOLDERS) do
        it("gets SIGTERM and SIGKILL before the lease ends: " .. words, function()
          local run = start(words, STUBBORN)
          runs.proxy:pause()
          assert_signals(run, 40, 50)
          run:prints("may be lost.*may now be held by another client: killing the command", "stderr")
        end)
      end

      it("gets those signals from the guard if the keeper is stopped", function()
        local run = start("lock /p", STUBBORN)
        run:stop(run.keeper)
        assert_signals(run, 40, 50, function(_, seconds)
          runs.clock:advance(seconds)
          run:wake(run:guard())
        end)
      end)

      -- The command exits with status 0 at the SIGTERM of the outage.
      local function assert_lost(run)
        runs.proxy:pause()
        run:advance(40.001)
        assert.is_true(is_gone(run, run.child))
        runs.proxy:resume()
        assert_exits(run, 70)
      end

      for _, words in ipairs({ "lock /p", "once /p", "queue take -t 1 /q" }) do
        it("counts as lost even with status 0, and its child is killed at once: " .. words, function()
          assert_lost(start(words, POLITE))
        end)
      end

      for _, words in ipairs({ "once /p", "elect /p" }) do
        it("counts as lost also if zklua has received SIGTERM before: " .. words, function()
          local run = start(words, RELUCTANT)
          run.front:kill("sigterm")
          assert.is_true(got_sigterm(run, "command"))
          assert_lost(run)
        end)
      end

      for _, words in ipairs({ "member /p data", "register web 127.0.0.1:80" }) do
        it("keeps running if it needs no lease: " .. words, function()
          local run = start(words, STUBBORN)
          runs.proxy:pause()
          run:advance(61)
          run:advance(61)
          assert.same({ true, true }, { lives(run.command), lives(run.child) })
          assert.not_matches("TERM", run.front.stdout)
        end)
      end
    end)

    for _, words in ipairs(supervised.HOLDERS) do
      it("is killed at once if the holder's node is deleted: " .. words, function()
        local run = start(words, STUBBORN)
        break_hold(run)
        run:run_until(function() return not lives(run.command) and not lives(run.child) end)
        assert.not_matches("TERM", run.front.stdout)
        if words:find("^elect") then
          run:run_until(function() return run.front.stdout:find("command %d+.*command %d+") end)
        else
          assert_exits(run, 70)
        end
      end)
    end

    it("is started again by elect after a lost term, also if it has survived SIGHUP", function()
      local run = start("elect /p", "trap 'echo reloaded' HUP; " .. STUBBORN)
      run.front:kill("sighup")
      run:prints("reloaded")
      break_hold(run)
      run:run_until(function() return run.front.stdout:find("command %d+.*command %d+") end)
    end)

    it("is started again by a worker whose item was lost", function()
      local run = start("queue take -a /q", STUBBORN)
      break_hold(run)
      run:run_until(function() return run.front.stdout:find("command %d+.*command %d+") end)
    end)

    -- The child survives SIGTERM, and is stopped too. It gets 2 s, during which nothing is released.
    local function assert_child_outlived(run, cause)
      local nodes = held_nodes()
      run:stop(run.child)
      cause(run)
      assert.is_true(is_gone(run, run.command) and got_sigterm(run, "child"))
      run:advance(1.9)
      local now = table.concat(held_nodes(), " ")
      assert.same({ true, true }, { lives(run.child), now:find(nodes[1], 1, true) ~= nil })
      run:advance(0.2)
      assert.is_true(is_gone(run, run.child))
    end

    local function signal(name)
      return function(run) run.front:kill(name) end
    end

    local function time_out(run)
      run:advance(10)
    end

    for _, case in ipairs({
      { "a crash", "lock /p", function(run) uv.kill(run.command, "sigkill") end, signal = 9 },
      { "SIGTERM", "lock /p", signal("sigterm") },
      { "SIGTERM", "elect /p", signal("sigterm") },
      { "SIGTERM", "once /p", signal("sigterm"), signal = 15 },
      { "SIGTERM with status 3", "once /p", signal("sigterm"), script = POLITE:gsub("exit 0", "exit 3"), code = 3 },
      { "SIGINT", "once /p", signal("sigint"), signal = 2 },
      { "SIGTERM", "queue take -a -t 1 /q", signal("sigterm"), signal = 15 },
      { "its time limit", "once /p --timeout 10", time_out, code = 124 },
      { "its time limit", "queue take --timeout 10 /q", time_out, code = 124 },
    }) do
      it(("is ended by %s together with its child, and leaves no hold: %s"):format(case[1], case[2]), function()
        local run = start(case[2], case.script or POLITE)
        assert_child_outlived(run, case[3])
        assert_exits(run, case.code or 0, case.signal)
        assert.same({}, held_nodes())
      end)
    end

    it("has its child killed at once if it has crashed and the holder's node is deleted", function()
      local run = start("lock /p", POLITE)
      run:advance(1)
      uv.kill(run.command, "sigkill")
      assert.is_true(got_sigterm(run, "child"))
      assert(runs.client:delete(held_nodes()[1]))
      run:await(function() return not lives(run.child) end)
    end)

    it("is deregistered after a crash, before its child has exited", function()
      local run = start("register web 127.0.0.1:80", POLITE)
      run:await(function() return held_nodes()[1] end)
      uv.kill(run.command, "sigkill")
      run:prints("child got TERM")
      assert.same({ true, {} }, { lives(run.child), held_nodes() })
    end)

    it("is terminated with its child before an appointed candidate leads", function()
      local run = start("elect /p", POLITE)
      run:advance(1)
      local next_one = runs:start("elect /p --id next", ("kill -0 %d 2>&- || echo alone"):format(run.child))
      local election = runs.client:election("/p")
      next_one:await(function() return #election:candidates() == 2 end)
      run:stop(run.command)
      run:stop(run.child)
      assert(election:appoint("next"))
      run:prints("another candidate was appointed", "stderr")
      assert.is_true(is_gone(run, run.command) and got_sigterm(run, "child"))
      run:advance(1)
      assert.same({ true, "" }, { lives(run.child), next_one.front.stdout })
      run:advance(1.1)
      assert.equal("alone\n", next_one:finish().stdout)
      run:run_until(function() return run.front.stdout:find("command %d+.*command %d+") end)
    end)

    it("is reported as crashed although another candidate is appointed before its child has exited", function()
      local run = start("elect /p", POLITE)
      run:advance(1)
      local election = runs.client:election("/p")
      runs:start("elect /p --id next", "true"):await(function() return #election:candidates() == 2 end)
      uv.kill(run.command, "sigkill")
      assert.is_true(got_sigterm(run, "child"))
      local reads = runs.proxy.counts.get or 0
      assert(election:appoint("next"))
      run:await(function() return (runs.proxy.counts.get or 0) > reads end)
      assert(runs.client:sync("/"))
      run:advance(1)
      assert.not_matches("appointed", run.front.stderr)
      run:advance(1.1)
      assert.equal(9, run:finish().signal)
    end)

    for _, words in ipairs({ "once /p --timeout 10", "queue take --timeout 10 /q" }) do
      it("gets SIGKILL 5 s after its time limit: " .. words, function()
        local run = start(words, STUBBORN)
        run:stop(run.command)
        assert_signals(run, 10, 15)
        assert_exits(run, 124)
      end)
    end

    for _, victim in ipairs({ "front", "keeper", "guard" }) do
      it("gets SIGKILL at once if the " .. victim .. " is killed", function()
        local run = start("once /p", STUBBORN)
        uv.kill(({ front = run.front.pid, keeper = run.keeper, guard = run:guard() })[victim], "sigkill")
        assert.is_true(is_gone(run, run.command) and is_gone(run, run.child))
        assert_exits(run, victim == "keeper" and 70 or 0, victim == "keeper" and 0 or 9)
      end)
    end

    it("does not count as a failure of its item if the front is killed", function()
      local run = start("queue take -t 1 /q", STUBBORN)
      run.front:kill("sigkill")
      run:finish()
      assert.is_false(runs:has_finished_work())
    end)

    it("leaves its child running if it exits on its own", function()
      local run = runs:start("once /p", "sleep 60 >&- 2>&- & echo $!")
      local result = run:finish()
      local is_alive = lives(tonumber(result.stdout)) and uv.kill(tonumber(result.stdout), "sigkill") == 0
      assert.same({ 0, true, true }, { result.code, is_alive, runs:has_finished_work() })
    end)

    it("keeps running while its lease is renewed, past the lease and time limit of an earlier item", function()
      assert(runs.client:queue("/q"):put("second"))
      local run = runs:start("queue take -a --timeout 100 /q",
        "trap 'kill $!; exit 0' USR1; sleep 60 & echo $(cat) $$; wait")
      local function renewals()
        return (runs.proxy.counts.sync or 0) + (runs.proxy.counts.ping or 0)
      end
      local function pass(seconds)
        for _ = 1, seconds / 10 do
          local before = renewals()
          runs.clock:advance(10)
          run:wake(run:guard()) -- it knows only the times that the keeper has stored
          run:wake()
          run:await(function() return renewals() > before end)
        end
      end
      for _, item in ipairs({ "item", "second" }) do
        local command = tonumber(run:prints(item .. " (%d+)\n"))
        run:wake()
        pass(60)
        assert.is_true(lives(command))
        uv.kill(command, "sigusr1")
      end
      run:await(function() return runs:has_finished_work() end)
    end)
  end)

  describe("in an ensemble", function()
    it("gets its signals later in an outage, because the lease allows for a follower's delay", function()
      local ensemble = apache.ensemble(1, { command = zkserver.command, config = { standaloneEnabled = "false" } })
      runs:use(ensemble.servers[1])
      finally(function()
        runs:reset()
        ensemble:stop()
      end)
      local run = start("lock /p", STUBBORN)
      runs.proxy:pause()
      assert_signals(run, 48.5, 58.5)
    end)
  end)
end)
