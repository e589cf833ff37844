-- The processes of a zk.run that a lease binds.
local capabilities = require("support.capabilities")
local child = require("support.child")
local guarded = require("support.guarded")
local program = require("support.program")
local proxies = require("support.proxy")
local uv = require("luv")
local zk = require("zklua")

local STUBBORN = guarded.STUBBORN
local TREE = guarded.TREE
local living = guarded.living
local returns = guarded.returns
local sh = guarded.sh
local start = guarded.start
local tell = guarded.tell
local wait_until_gone = guarded.wait_until_gone

describe("zk.run under a hold", function()
  local fixture = guarded.prepare()
  local HOLD = "lock():with(function() run() end)"

  it("kills the processes when the program or its group is killed", function()
    for _, how in ipairs({ { 1, HOLD }, { -1, HOLD }, { 1, HOLD, host = { program.zklua() } },
      { 1, "lock({ grace = false }):with(function() run() end)" } }) do
      local one = start(how[2], STUBBORN, how)
      uv.kill(how[1] * one.pid, "sigkill")
      wait_until_gone({ one.guard })
      assert.same({}, living(one.tree))
    end
  end)

  it("kills them at os.exit #heavy", function()
    for _, host in ipairs({ child.INTERPRETER, program.zklua() }) do
      for _, exit in ipairs({ "os.exit(0)", "os.exit(0, true)" }) do
        local one = start(("lock():with(function() beside(function() %s end) end)"):format(exit), STUBBORN,
          { host = { host } })
        tell(one)
        local result = one:finish()
        assert.same({ 0, 0 }, { result.code, result.signal })
        wait_until_gone(one.tree)
      end
    end
  end)

  it("kills them before it closes the session", function()
    local one = start("lock():with(function() beside(function() c.connection:close_soon(1) io.read() end) end)",
      STUBBORN)
    tell(one)
    wait_until_gone(one.tree)
    tell(one)
    returns(one, "LOST")
  end)

  it("does not bind a child in zk.shield, after a release, or under acquire", function()
    for _, code in ipairs({ "print('free') run()", "lock():acquire() print('free') run()",
      "lock():with(function() print('free') zk.shield(run) end)",
      "lock():with(function(held) held:release() print('free') run() end)",
      "lock():with(function(held) beside(function() held:release() print('free') end) end)" }) do
      local one = start(code, TREE .. "wait")
      tell(one)
      one:says("free")
      one:kill("sigkill")
      wait_until_gone({ one.guard })
      assert.same(one.tree, living(one.tree), code)
    end
  end)

  it("leaves the daemon of a command only if that succeeds #heavy", function()
    for last, result in pairs({ ["exit 0"] = "0", ["exit 3"] = "3", ["kill -9 $$"] = "137" }) do
      local one = start(HOLD, 'sleep 300 >&- 2>&- & echo "guard $PPID tree $!." >&2; ' .. last)
      one:finish()
      returns(one, result, result == "0" and one.tree)
      assert.equal(result ~= "0", one.stderr:find("leftover process " .. one.tree[1] .. " (", 1, true) ~= nil)
    end
  end)

  it("logs the processes that it stops after a failure, and nothing if there are none #heavy", function()
    local one = start(HOLD, [[sleep 300 >&- 2>&- & first=$!; sleep 300 >&- 2>&- &
      for pid in $first $!; do until grep -q sleep /proc/$pid/comm; do :; done; done
      echo "guard $PPID tree $first $!." >&2; exit 1]])
    assert.equal(("zklua: sh: failed under a hold, so its leftover processes %d (sleep) and 1 more were stopped; "
      .. "to keep daemons running, pass keep_daemons = true to zk.run (run)\n")
      :format(math.min(one.tree[1], one.tree[2])), one:finish().stderr:match("\n(.*)"))
    one = start(HOLD, 'echo "guard $PPID tree $$." >&2; exit 1')
    assert.equal("", one:finish().stderr:match("\n(.*)"))
  end)

  it("logs them with the log function of the hold's client #heavy", function()
    local one = start("lock({ log = print }):with(function() run() zk.sleep(0.05) end)",
      'sleep 300 >&- 2>&- & echo "guard $PPID tree $!." >&2; exit 1')
    assert.matches("warning\tsh: failed under a hold, so its leftover process " .. one.tree[1], one:finish().stdout)
  end)

  it("leaves the daemon of a failed command with keep_daemons #once #heavy", function()
    for _, how in ipairs({ { "true", true }, { "nil", false } }) do
      for last, result in pairs({ ["exit 3"] = "3", ["kill -9 $$"] = "137" }) do
        local one = start(("lock():with(function() run({ keep_daemons = %s }) end)"):format(how[1]),
          'setsid sleep 300 >&- 2>&- & echo "guard $PPID tree $!." >&2; ' .. last, how)
        assert.equal(how[2], not one:finish().stderr:find("leftover"))
        returns(one, result, how[2] and one.tree)
      end
    end
  end)

  it("keeps the daemons of a failed command while the program is blocked, and after it is killed #heavy", function()
    local one = start("lock():with(function() beside(print, { keep_daemons = true }) end)",
      'sleep 300 >&- 2>&- & echo "guard $PPID tree $!." >&2; exit 3')
    wait_until_gone({ one.guard })
    one:kill("sigkill")
    one:finish()
    assert.same(one.tree, living(one.tree))
  end)

  it("stops daemons in spite of keep_daemons at a cancellation, at Ctrl-C and when the program is killed", function()
    local script = 'setsid sleep 300 >&- 2>&- & echo "guard $PPID tree $$ $!." >&2; wait'
    local one = start("lock():with(function() beside(function(task) task:cancel() end, "
      .. "{ keep_daemons = true }) end)", script)
    tell(one)
    returns(one, "CANCELLED")
    for _, signal in ipairs({ "sigint", "sigkill" }) do
      one = start("lock():with(function() run_in_loop({ keep_daemons = true }) end)", script,
        { host = { program.zklua() } })
      one:says("looping")
      uv.kill(-one.pid, signal)
      wait_until_gone(one.tree)
    end
  end)

  it("reads the output of a failed command to its end", function()
    local c = assert(zk.connect("memory:"))
    finally(function() c:close() end)
    assert(c:lock("/child"):with(function()
      assert.equal("late\n", sh("(sleep 0.1; echo late) & exit 3").stdout)
    end))
  end)

  it("lets the descendants of a failed command finish writing to an inherited output", function()
    local one = start("lock():with(function() run({ stdout = 'inherit' }) end)",
      '(sleep 0.05; echo late) & echo "guard $PPID tree $!." >&2; exit 3')
    returns(one, "3")
    assert.matches("^late", one.stdout)
  end)

  it("keeps the child of a blocked program on memory: #heavy", function()
    local one = start("lock({ session_timeout = 1 }):with(function() beside(print) end)",
      'echo "guard $PPID tree $$." >&2; sleep 1.2', { servers = "memory:" })
    wait_until_gone(one.tree)
    tell(one)
    returns(one, "0")
  end)

  it("gives the child five sixths of the grace", function()
    local core, c = require("zklua.core"), assert(zk.connect("memory:", { session_timeout = 30 }))
    local spawn, times = core.spawn, nil
    finally(function() core.spawn = spawn c:close() end)
    function core.spawn(options, ...)
      times = { options.leases[1].stop_margin, options.leases[1].kill_margin, options.kill_after }
      return spawn(options, ...)
    end
    for grace, expected in pairs({ [0] = { 1, 0.25, 5 }, [3] = { 3, 0.5, 5 }, [12] = { 12, 2, 10 } }) do
      assert(c:lock("/child"):with({ grace = grace }, function() sh("true") end))
      assert.same(expected, times)
    end
  end)

  it("ends them with the lease of a program that is cut off, blocked or stopped #slow", function()
    local proxy = proxies.start(fixture.server)
    finally(function() proxy:stop() end)
    local code = "lock({ session_timeout = 4 }):with(function() %s end)"
    start(code:format("run()"), STUBBORN, { servers = proxy.connect_string })
    local blocked = start(code:format("beside(print)"), "trap 'exit 0' TERM\n" .. TREE .. "wait")
    local stopped = start(code:format("run()"), STUBBORN)
    proxy:pause()
    uv.kill(-stopped.pid, "sigstop")
    wait_until_gone({ blocked.guard, stopped.guard })
    tell(blocked)
    stopped:kill("sigcont")
    for _, one in ipairs(fixture.started) do
      returns(one, "LOST")
    end
  end)

  it("follows the renewals of the program and of max_block #slow #once", function()
    local code = "lock({ session_timeout = 9, grace = 5, max_block = %s }):with(function() %s end)"
    local script = 'echo "guard $PPID tree $$." >&2; sleep 7'
    local waiting = start(code:format("false", "run()"), script)
    local blocked = start(code:format("100", "beside(print)"), script)
    wait_until_gone(blocked.tree)
    tell(blocked)
    returns(waiting, "0")
    returns(blocked, "0")
  end)

  it("waits for a process of another user, which it otherwise leaves #extra #slow #once", function()
    capabilities.need(pending, "change_user", "setuid")
    sh('cp "$(command -v setpriv)" become && chmod 4755 become && cp "$Z" .',
      { cwd = fixture.dir, env = { Z = program.zklua() } })
    local script = [["$DIR/become" --reuid=0 sh -c "echo guard $PPID tree \$\$. >&2; exec sleep 300" & wait]]
    local code = "beside(function(task) task:cancel() end)"
    local how = { host = capabilities.as_ordinary_user(fixture.dir .. "/zklua") }
    local free, bound = start(code, script, how), start("lock():with(function() " .. code .. " end)", script, how)
    tell(bound)
    tell(free)
    returns(free, "CANCELLED", free.tree)
    for _, one in ipairs(fixture.started) do
      one:says("cannot signal process " .. one.tree[1], "stderr")
    end
    assert.equal("", bound.stdout)
    uv.kill(bound.tree[1], "sigkill")
    returns(bound, "CANCELLED")
  end)
end)
