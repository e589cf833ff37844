-- The processes of zk.run: how they start, and which of them are stopped, and when.
local capabilities = require("support.capabilities")
local child = require("support.child")
local file = require("support.file")
local guarded = require("support.guarded")
local places = require("support.local")
local proc = require("support.proc").read
local program = require("support.program")
local terminal = require("support.terminal")
local uv = require("luv")
local zk = require("zklua")

local STUBBORN = guarded.STUBBORN
local TREE = guarded.TREE
local descriptors = guarded.descriptors
local eventually = guarded.eventually
local living = guarded.living
local returns = guarded.returns
local sh = guarded.sh
local start = guarded.start
local tell = guarded.tell
local wait_until_gone = guarded.wait_until_gone

describe("zk.run", function()
  local fixture = guarded.prepare()

  it("reports why a program cannot start", function()
    assert.equal("ENOENT", select(3, zk.run({ "zklua-no-such-program" })))
    assert.equal("EACCES", select(3, zk.run({ file.write(fixture.dir .. "/text", "") })))
    assert.equal("ENOENT", select(3, zk.run({ "true" }, { cwd = fixture.dir .. "/missing" })))
  end)

  describe("standard files", function()
    local function lua(code)
      return program.run({ child.INTERPRETER, "-e", 'local zk, uv = require "zklua", require "luv" ' .. code },
        { env = { LUA_PATH = package.path, LUA_CPATH = package.cpath } })
    end

    local function finish_while_blocked(task)
      require("support.patience").eventually(zk, function() return uv.fs_stat(fixture.dir .. "/started") end)
      os.execute(("cd '%s'; touch go; timeout 30 sh -c 'until [ -e done ]; do sleep 0.01; done'"):format(fixture.dir))
      local is_done, result = uv.fs_stat(fixture.dir .. "/done"), select(-1, task:wait())
      return assert(is_done) and result
    end

    it("can be opened by name", function()
      local result = zk.run({ "sh", "-c", "read a; cat /dev/stdin; echo $a >/dev/stdout; echo c >/dev/stderr" },
        { stdin = "a\nb\n", stderr = "capture" })
      assert.same({ "b\na\n", "c\n" }, { result.stdout, result.stderr })
    end)

    it("hold 256 KiB each while the program is blocked", function()
      local text = ("x"):rep(256 * 1024)
      local task = zk.spawn(zk.run, { "sh", "-c", "touch started; until [ -e go ]; do sleep 0.01; done; "
        .. "head -c 262144 >text; cat text; cat text >&2; touch done" },
        { stdin = text, stderr = "capture", cwd = fixture.dir })
      local result = finish_while_blocked(task)
      assert.truthy(result.stdout == text and result.stderr == text)
    end)

    it("hold all of a shorter input while the program is blocked", function()
      local task = zk.spawn(zk.run, { "sh", "-c", "touch started; until [ -e go ]; do sleep 0.01; done; "
        .. "head -c 70000 | wc -c; touch done" }, { stdin = ("x"):rep(70000), cwd = fixture.dir })
      assert.equal("70000\n", finish_while_blocked(task).stdout)
    end)

    it("can be closed early in a host that has reset SIGPIPE, which keeps its default action", function()
      local result = lua([[zk.sleep(0)
        local signal = uv.new_signal()
        signal:start("sigpipe", print)
        signal:stop()
        local options = { stdin = ("x"):rep(1e6) }
        local later = zk.spawn(zk.run, { "sh", "-c", "sleep 0.05; exec sleep 0.01 <&-" }, options)
        io.stderr:write(zk.run({ "sh", "-c", "kill -PIPE $$", check = false }, options).code)
        later:wait()
        zk.sleep(0.01)
        io.stderr:write(" survived")
        uv.kill(uv.os_getpid(), "sigpipe")]])
      assert.same({ "141 survived", uv.constants.SIGPIPE }, { result.stderr, result.signal })
    end)

    -- The limit applies to a user, so the test takes one that nothing else uses.
    it("are sockets when the user is close to the limit on pipe memory #extra #once", function()
      capabilities.need(pending, "change_user")
      local result = program.run({ "python3", "-c", [[if True:
        import fcntl, os, sys
        zklua = os.open(sys.argv[1], os.O_RDONLY)
        os.setuid(40000 + os.getpid() % 20000)
        pages = int(open("/proc/sys/fs/pipe-user-pages-soft").read())
        for _ in range(pages * os.sysconf("SC_PAGESIZE") // 2**20 - 3):
            end = os.pipe()[0]
            fcntl.fcntl(end, fcntl.F_SETPIPE_SZ, 2**20)
            os.set_inheritable(end, True)
        os.execve(zklua, sys.argv[1:], {"PATH": os.defpath})]], program.zklua(), "-e",
        'io.write(zk.run({ "sh", "-c", "test -S /dev/stdout && cat" }, { stdin = "a" }).stdout)' }, { cwd = "/" })
      assert.equal("a", result.stdout, result.stderr)
    end)
  end)

  describe("by default", function()
    local function failure(script, options)
      local result, message, code = zk.run({ "sh", "-c", script }, options)
      assert.same({ nil, "COMMANDFAILED" }, { result, code })
      return message
    end

    it("fails when the command does, and returns the result as a fourth value", function()
      local failed = { nil, "COMMANDFAILED: sh exited with status 1 (run)", "COMMANDFAILED",
        { code = 1, signal = 0, stdout = "a\n" } }
      assert.same(failed, { zk.run({ "sh", "-c", "echo a; false" }) })
      assert.same(failed, { zk.run({ "sh", "-c", "echo a; false", check = true }) })
      assert.equal(1, zk.run({ "false" }, { check = false }).code)
      assert.equal("COMMANDFAILED: sh was killed by signal 9 (run)", failure("kill -9 $$"))
      assert.equal("a\n", zk.run({ "echo", "a" }).stdout)
      assert.equal(1, zk.run({ "false", check = false }).code)
      assert.equal("ENOENT", select(3, zk.run({ "zklua-no-such-program" })))
    end)

    it("quotes the end of captured stderr on one line", function()
      local exited = "COMMANDFAILED: sh exited with status 3 (run)"
      local function quoted(text)
        return failure("cat >&2; exit 3", { stdin = text, stderr = "capture" })
      end
      assert.equal(exited, quoted(" \n"))
      assert.equal(exited .. "; stderr: a\\n\\x1B[0m 100%", quoted("a\n\27[0m 100%\n"))
      assert.equal(exited .. "; stderr: ..." .. ("é"):rep(148) .. "end", quoted(("é"):rep(5000) .. "end"))
    end)

    it("changes neither table", function()
      local argv, options = { "pwd", check = true }, { cwd = "/" }
      assert.equal("/\n", zk.run(argv, options).stdout)
      assert.same({ { "pwd", check = true }, { cwd = "/" } }, { argv, options })
    end)

    it("rejects the other keys of the list", function()
      assert.error_matches(function() zk.run({ "cat", stdin = "a" }) end, 'has the key "stdin"')
    end)
  end)

  it("searches the PATH of env, and passes cwd and stdin on", function()
    uv.fs_chmod(file.write(fixture.dir .. "/mine", '#!/bin/sh\nread line; echo "$line $1 $PWD"'), tonumber("755", 8))
    assert.equal("a 1 /\n", zk.run({ "mine", 1 }, { env = { PATH = fixture.dir }, cwd = "/", stdin = "a\n" }).stdout)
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

  it("works in a host whose standard files are closed #heavy", function()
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

  it("prints nothing when an order races with the guard's exit #heavy", function()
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
    local mark = file.write(fixture.dir .. "/mark", "")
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
      local one = start("run_in_loop({ stdout = 'inherit' })", TREE .. "wait", { host = { host } })
      one:says("looping")
      eventually(function() return proc(one.pid, "stat"):find("%) S") end)
      uv.kill(-one.pid, "sigint")
      wait_until_gone(one.tree)
    end
  end)

  it("spares a SIGINT handler's commands after Ctrl-C, but not after a SIGINT to the program alone #heavy", function()
    local script = [[sh -c 'trap "echo got TERM. >&2; exit" TERM; trap "sleep 0.3; echo got INT\$?. >&2; exit" INT
      sleep 300 & echo "guard $0 tree $$ $!." >&2; wait' $PPID; true]]
    for _, host in ipairs({ child.INTERPRETER, program.zklua() }) do
      for sign, expected in pairs({ [-1] = "INT0", [1] = "TERM" }) do
        local one = start("lock():with(function() run_in_loop() end)", script, { host = { host } })
        one:says("looping")
        eventually(function() return proc(one.pid, "stat"):find("%) S") end)
        eventually(function() return proc(one.tree[2], "comm") == "sleep\n" end)
        uv.kill(sign * one.pid, "sigint")
        assert.equal(expected, one:says("got (%w+)%.", "stderr"))
        returns(one, "CANCELLED")
      end
    end
  end)

  it("spares a SIGTERM handler's commands after a SIGTERM to the process group", function()
    local one = start("lock():with(function() run_in_loop() end)", [[
      trap 'trap : TERM; sh -c "echo cleaning >&2; sleep 0.5 && echo got 0. >&2"; echo got end. >&2; exit' TERM
      sleep 300 & echo "guard $PPID tree $$ $!." >&2; wait]], { host = { program.zklua() } })
    one:says("looping")
    eventually(function() return proc(one.tree[2], "comm") == "sleep\n" end)
    uv.kill(one.guard, "sigstop") -- so that the handler comes first
    uv.kill(-one.pid, "sigterm")
    one:says("cleaning", "stderr")
    uv.kill(one.guard, "sigcont")
    assert.equal("0", one:says("got (%w+)%.", "stderr"))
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
    local script = file.write(fixture.dir .. "/prompt.lua", [[io.write(require("zklua").run({ "sh", "-c",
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
end)
