-- The processes of zk.run: how they start, and which of them are stopped, and when.
local capabilities = require("support.capabilities")
local child = require("support.child")
local file = require("support.file")
local places = require("support.local")
local program = require("support.program")
local proxies = require("support.proxy")
local terminal = require("support.terminal")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- Prints the ids of the guard, of the shell, and of descendants that are hard to find or to stop.
local TREE = [[
  sleep 300 & plain=$!
  escaped=$(setsid sh -c 'echo $$; exec sleep 300 >&-' &)
  stopped=$(sh -c 'echo $$; exec >&-; kill -STOP $$' &)
  echo "guard $PPID tree $$ $plain $escaped $stopped." >&2
]]
local STUBBORN = "trap '' TERM\n" .. TREE .. "wait"

local PRELUDE = [[
  io.stdout:setvbuf("no")
  local zk = require "zklua"
  local function run(options)
    local result, _, code = zk.run({ "sh", "-c", os.getenv("SCRIPT") }, options)
    print("result " .. (code or result.code))
  end
  local function beside(fn) -- runs the script, and calls fn(task) when the spec says so
    zk.group(function(group)
      local task = group:spawn(run)
      zk.pause()
      io.read()
      fn(task)
    end)
  end
  local c
  local function lock(options)
    c = assert(zk.connect(os.getenv("SERVERS"), options))
    return c:lock(os.getenv("LOCK"))
  end
]]

local function proc(pid, name)
  local opened = io.open(("/proc/%d/%s"):format(pid, name))
  local text = opened and opened:read("*a")
  if opened then
    opened:close()
  end
  return text or ""
end

local function descriptors(pid)
  local count = 0
  for _ in uv.fs_scandir_next, assert(uv.fs_scandir(("/proc/%d/fd"):format(pid))) do
    count = count + 1
  end
  return count
end

local function living(pids)
  local list = {}
  for _, pid in ipairs(pids) do
    list[#list + 1] = proc(pid, "stat"):find("%) [^ZX]") and pid or nil
  end
  return list
end

local function eventually(condition)
  require("support.patience").eventually(zk, condition)
end

local function wait_until_gone(pids)
  eventually(function() return not living(pids)[1] end)
end

local function sh(script, options)
  return assert(zk.run({ "sh", "-c", script }, options))
end

describe("zk.run", function()
  local server, dir, started

  setup(function()
    server = zkserver.shared()
    dir = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-child-XXXXXX"))
    uv.fs_chmod(dir, tonumber("755", 8))
  end)

  teardown(function()
    program.run({ "rm", "-rf", dir })
  end)

  before_each(function()
    started = {}
  end)

  after_each(function()
    for _, one in ipairs(started) do
      one:kill("sigkill")
      for _, pid in ipairs(living(one.tree or {})) do
        uv.kill(pid, "sigkill")
      end
      one:finish()
    end
  end)

  -- Starts a program that leads a process group, and waits for the ids that its script prints.
  local function start(code, script, how)
    how = how or {}
    local argv = { "setsid", (table.unpack or unpack)(how.host or { child.INTERPRETER }) }
    argv[#argv + 1] = "-e"
    argv[#argv + 1] = PRELUDE .. code
    local one = program.start(argv, { stdin = true, env = { LUA_PATH = package.path, LUA_CPATH = package.cpath,
      SCRIPT = script, SERVERS = how.servers or server.connect_string, LOCK = zkserver.fresh_path("child"),
      DIR = dir, XDG_CONFIG_HOME = dir, ZKLUA = program.zklua() } })
    started[#started + 1] = one
    local guard, tree = one:says("guard (%d+) tree ([%d ]+)%.", "stderr")
    one.guard, one.tree = tonumber(guard), {}
    for pid in tree:gmatch("%d+") do
      table.insert(one.tree, tonumber(pid))
    end
    return one
  end

  local function tell(one)
    uv.write(one.input, "\n")
  end

  local function returns(one, result, left)
    assert.equal(result, one:says("result (%w+)\n"))
    assert.same(left or {}, living(one.tree))
  end

  it("reports why a program cannot start", function()
    assert.equal("ENOENT", select(3, zk.run({ "zklua-no-such-program" })))
    assert.equal("EACCES", select(3, zk.run({ file.write(dir .. "/text", "") })))
    assert.equal("ENOENT", select(3, zk.run({ "true" }, { cwd = dir .. "/missing" })))
  end)

  it("searches the PATH of env, and passes cwd and stdin on", function()
    uv.fs_chmod(file.write(dir .. "/mine", '#!/bin/sh\nread line; echo "$line $1 $PWD"'), tonumber("755", 8))
    assert.equal("a 1 /\n", zk.run({ "mine", 1 }, { env = { PATH = dir }, cwd = "/", stdin = "a\n" }).stdout)
    assert.equal("", sh("cat").stdout)
  end)

  it("gives the child the process group, session, signals and descriptors that luv gives it", function()
    for _, argv in ipairs({ { "cut", "-d ", "-f5-7", "/proc/self/stat" }, { "ls", "/proc/self/fd" },
      { "grep", "^Sig[BI]", "/proc/self/status" } }) do
      assert.equal(program.run(argv).stdout, zk.run(argv).stdout)
    end
  end)

  it("waits for the output of a background process", function()
    assert.equal("late\n", sh("(while kill -0 $$ 2>&-; do sleep 0.01; done; echo late) &").stdout)
  end)

  it("leaves no descriptor or zombie", function()
    local pid = uv.os_getpid()
    local function count()
      return { descriptors(pid), proc(pid, ("task/%d/children"):format(pid)) }
    end
    local before = count()
    sh("cat", { stdin = "x", stderr = "capture" })
    zk.run({ "zklua-no-such-program" }, { stdin = "x" })
    assert.equal("TIMEOUT", select(3, zk.run({ "sleep", "300" }, { timeout = 0.01, stdin = ("x"):rep(1e6) })))
    assert.same(before, count())
  end)

  it("works in a host whose standard files are closed", function()
    local code = [[assert(require("zklua").run({ "sh", "-c", "true >&2 && cat" }, { stdin = "x" }).stdout == "x")]]
    for _, closed in ipairs({ "<&-", ">&-", "2>&-", "<&- >&- 2>&-" }) do
      assert.equal(0, sh('"$LUA" -e "$CODE" ' .. closed, { env = { LUA = child.INTERPRETER, CODE = code,
        LUA_PATH = package.path, LUA_CPATH = package.cpath } }).code, closed)
    end
  end)

  it("lets the loop poll during a burst of starts", function()
    local core, starts, seen = require("zklua.core"), 0, nil
    local spawn = core.spawn
    finally(function() core.spawn = spawn end)
    function core.spawn(...)
      starts = starts + 1
      uv.sleep(20)
      return spawn(...)
    end
    zk.group(function(group)
      for _ = 1, 5 do
        group:spawn(sh, "true")
      end
      group:spawn(function() zk.pause() seen = starts end)
    end)
    assert.equal(5, starts)
    assert.is_true(seen < 5)
  end)

  it("prints nothing when an order races with the guard's exit", function()
    assert.equal("", program.run({ program.zklua(), "-e",
      'for i = 1, 100 do zk.run({ "true" }, { timeout = i / 1e5 }) end' }).stderr)
  end)

  it("stops all descendants, also after the child has exited", function()
    for _, last in ipairs({ "wait", "exit" }) do
      local one = start("beside(function(task) task:cancel() end)", TREE .. last)
      wait_until_gone({ last == "exit" and one.tree[1] or nil })
      tell(one)
      returns(one, "CANCELLED")
    end
  end)

  it("spares the commands of the child's SIGTERM handler", function()
    local one = start("beside(function(task) task:cancel() end)", [[
      trap 'sleep 0.2; echo cleanup $?. >&2; exit' TERM
      for i in $(seq 200); do sleep 300 & done # they make the search slow
      (echo "guard $PPID tree $$." >&2); wait]])
    tell(one)
    assert.equal("0", one:says("cleanup (%d+)%.", "stderr"))
  end)

  it("kills what ignores SIGTERM #slow #once", function()
    local one = start("beside(function(task) task:cancel() end)", STUBBORN)
    tell(one)
    returns(one, "CANCELLED")
  end)

  it("spares another call's child and an earlier daemon", function()
    local daemon = tonumber(sh("sleep 300 >&- 2>&- & echo $!").stdout)
    finally(function() uv.kill(daemon, "sigkill") end)
    local mark = file.write(dir .. "/mark", "")
    local other = zk.spawn(zk.run, { "sh", "-c", 'while [ -e "$0" ]; do sleep 0.01; done', mark })
    assert.equal("TIMEOUT", select(3, zk.run({ "sh", "-c", "sleep 300; true" }, { timeout = 0.1 })))
    os.remove(mark)
    assert.equal(0, select(2, other:wait()).code)
    assert.same({ daemon }, living({ daemon }))
  end)

  it("spares the server of local: that the child has started", function()
    local place = places.new()
    finally(function() place:remove() end)
    local one = start("beside(function(task) task:cancel() end)", [[
      exec "$ZKLUA" -s "$SERVERS" -e "local zk = require 'zklua'
        local c = assert(zk.connect())
        local pid = io.open('${SERVERS#local:}/local.lock'):read():match(' (%d+)')
        io.stderr:write('guard $PPID tree ' .. pid .. '.') zk.sleep(300)"]], { servers = place.servers })
    tell(one)
    returns(one, "CANCELLED", one.tree)
  end)

  it("stops background processes at Ctrl-C", function()
    for _, host in ipairs({ child.INTERPRETER, program.zklua() }) do
      local one = start("run({ stdout = 'inherit' })", TREE .. "wait", { host = { host } })
      eventually(function() return proc(one.pid, "stat"):find("%) S") end)
      uv.kill(-one.pid, "sigint")
      wait_until_gone(one.tree)
    end
  end)

  it("spares a SIGINT handler's commands after Ctrl-C, but not after a SIGINT to the program alone", function()
    local script = [[sh -c 'trap "echo got TERM. >&2; exit" TERM; trap "sleep 0.3; echo got INT\$?. >&2; exit" INT
      sleep 300 & echo "guard $0 tree $$ $!." >&2; wait' $PPID; true]]
    for _, host in ipairs({ child.INTERPRETER, program.zklua() }) do
      for sign, expected in pairs({ [-1] = "INT0", [1] = "TERM" }) do
        local one = start("lock():with(function() run() end)", script, { host = { host } })
        eventually(function() return proc(one.pid, "stat"):find("%) S") end)
        eventually(function() return proc(one.tree[2], "comm") == "sleep\n" end)
        uv.kill(sign * one.pid, "sigint")
        assert.equal(expected, one:says("got (%w+)%.", "stderr"))
        returns(one, "CANCELLED")
      end
    end
  end)

  it("forwards the child's signal to $PPID", function()
    local one = start("run()", TREE .. "kill -USR1 $PPID; wait")
    eventually(function() return one.code end)
    assert.equal(uv.constants.SIGUSR1, one.signal_number)
  end)

  it("kills the child's tree if the guard is killed", function()
    local one = start("run()", 'sleep 300 & echo "guard $PPID tree $$ $!." >&2; wait')
    uv.kill(one.guard, "sigkill")
    assert.equal("137", one:says("result (%w+)\n"))
    one:says("its guard process was killed", "stderr")
    wait_until_gone(one.tree)
  end)

  it("has a guard without the program's name, descriptors and heap", function()
    local one = start("local heap = {} for i = 1, 1e5 do heap[i] = ('x'):rep(600) .. i end lock():with(function() "
      .. "beside(function(task) task:cancel() end) end)", TREE .. "wait")
    assert.equal("zk-guard\n", proc(one.guard, "comm"))
    assert.matches("^zk%-guard%z*$", proc(one.guard, "cmdline"))
    eventually(function() return descriptors(one.guard) == 4 end)
    local keeps_heap = proc(one.pid, "environ"):find("LD_PRELOAD=") or uv.fs_stat("/etc/ld.so.preload")
    eventually(function()
      return keeps_heap or tonumber(proc(one.guard, "status"):match("RssAnon:%s*(%d+)")) < 16000
    end)
    tell(one)
    returns(one, "CANCELLED")
  end)

  it("lets the child prompt on the terminal, before and after Ctrl-Z #extra #once", function()
    local script = file.write(dir .. "/prompt.lua", [[io.write(require("zklua").run({ "sh", "-c",
      "echo $$ name? >/dev/tty; read name </dev/tty; echo hello $name" }).stdout)]])
    local shell = terminal.start({ "bash", "--norc", "+o", "history" }, { env = { Z = program.zklua(), S = script } })
    shell:type('"$Z" "$S"\n')
    shell:shows("name%?")
    local pid = tonumber(shell.screen:match("(%d+) name"))
    shell:type("\26")
    shell:shows("Stopped.*bash")
    eventually(function() return proc(pid, "stat"):find("%) T") end)
    shell:type("fg\n")
    shell:shows('fg\n"%$Z')
    shell:type("you\n")
    shell:shows("hello you")
    shell:type("exit\n")
    shell:finish()
  end)

  describe("under a hold", function()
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

    it("kills them at os.exit", function()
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

    it("leaves the daemon of a command only if that succeeds", function()
      for last, result in pairs({ ["exit 0"] = "0", ["exit 3"] = "3", ["kill -9 $$"] = "137" }) do
        local one = start(HOLD, 'sleep 300 >&- 2>&- & echo "guard $PPID tree $!." >&2; ' .. last)
        one:finish()
        returns(one, result, result == "0" and one.tree)
      end
    end)

    it("reads the output of a failed command to its end", function()
      local c = assert(zk.connect("memory:"))
      finally(function() c:close() end)
      assert(c:lock("/child"):with(function()
        assert.equal("late\n", sh("(sleep 0.1; echo late) & exit 3").stdout)
      end))
    end)

    it("keeps the child of a blocked program on memory:", function()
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
      local proxy = proxies.start(server)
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
      for _, one in ipairs(started) do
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
        { cwd = dir, env = { Z = program.zklua() } })
      local script = [["$DIR/become" --reuid=0 sh -c "echo guard $PPID tree \$\$. >&2; exec sleep 300" & wait]]
      local code = "beside(function(task) task:cancel() end)"
      local how = { host = capabilities.as_ordinary_user(dir .. "/zklua") }
      local free, bound = start(code, script, how), start("lock():with(function() " .. code .. " end)", script, how)
      tell(bound)
      tell(free)
      returns(free, "CANCELLED", free.tree)
      for _, one in ipairs(started) do
        one:says("cannot signal process " .. one.tree[1], "stderr")
      end
      assert.equal("", bound.stdout)
      uv.kill(bound.tree[1], "sigkill")
      returns(bound, "CANCELLED")
    end)
  end)
end)
