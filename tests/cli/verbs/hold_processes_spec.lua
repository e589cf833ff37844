-- The processes around a command under something held: which signals go where, who is ended with the
-- command, and who cannot be. #once
local capabilities = require("support.capabilities")
local file = require("support.file")
local full_pipe = require("support.full_pipe")
local places = require("support.local")
local preload = require("support.preload")
local proc = require("support.proc")
local program = require("support.program")
local proxies = require("support.proxy")
local uv = require("luv")
local zkserver = require("support.zkserver")

local lives = proc.lives

local ZKLUA = program.zklua()
local AS_NOBODY = { "env", "-u", "XDG_CONFIG_HOME", "HOME=/", "setpriv", "--reuid=65534", "--regid=65534",
  "--clear-groups" }

describe("the processes of a command under a lock #once", function()
  local server, path, dir

  setup(function()
    server = zkserver.shared()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-hold-XXXXXX"))
    uv.fs_chmod(dir, tonumber("755", 8))
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  before_each(function()
    path = zkserver.fresh_path("hold")
  end)

  local function join(...)
    local all = {}
    for _, list in ipairs({ ... }) do
      for _, word in ipairs(list) do
        all[#all + 1] = word
      end
    end
    return all
  end

  local function start(words, options)
    return program.start(join({ ZKLUA, "-s", server.connect_string, "-timeout", "30000" }, words), options)
  end

  local function child_of(pid, name)
    return proc.child_named(pid, name) or error(("%d has no child %s"):format(pid, name))
  end

  it("give up their place in line by whatever signal they end #heavy", function()
    local holder = start({ "lock", path, "--", "sh", "-c", "echo mine; cat" }, { stdin = true })
    holder:says("mine")
    local function line()
      local _, count = start({ "ls", path }):finish().stdout:gsub("lock", "")
      return count
    end
    for number, name in pairs({ [1] = "sighup", [3] = "sigquit", [10] = "sigusr1", [12] = "sigusr2",
      [14] = "sigalrm", [15] = "sigterm" }) do
      local waiting = start({ "lock", path, "--", "echo", "never" })
      assert(zkserver.wait_for(10, function()
        return line() == 2
      end))
      waiting:kill(name)
      local result = waiting:finish()
      assert.same({ number, "", "" }, { result.signal, result.stdout, result.stderr })
      assert(zkserver.wait_for(2, function() -- the front may have ended first
        return line() == 1
      end))
    end
    holder:kill("sigkill")
    holder:finish()
  end)

  for _, alone in ipairs({ "front", "keeper", "guard" }) do
    it("kill the command although standard error is full, and lose no message: the " .. alone .. " #heavy", function()
      local pipe, proxy = full_pipe(), proxies.start(server)
      local front = pipe:start({ ZKLUA, "-s", proxy.connect_string, "-timeout", "4000", "lock", path, "--",
        "sh", "-c", "trap '' TERM; echo $$ begun; exec sleep 600" })
      finally(function()
        pipe:close()
        proxy:stop()
      end)
      local command = front:says("(%d+) begun")
      local keeper = child_of(front.pid, "zk-keeper")
      local others = { front = front.pid, keeper = keeper, guard = child_of(keeper, "zk-guard") }
      -- The keeper waits until the guard has closed its copies of the descriptors. Only then does the guard sleep.
      assert(zkserver.wait_for(10, function() return proc.state(others.guard) == "S" end))
      others[alone] = nil
      for _, pid in pairs(others) do
        uv.kill(pid, "sigstop")
      end
      proxy:pause()
      local is_killed = zkserver.wait_for(30, function() -- a running guard logs the kill, and then reaps the command
        return proc.state(command) == nil or alone ~= "guard" and not lives(command)
      end)
      proxy:resume()
      for _, pid in pairs(others) do
        uv.kill(pid, "sigcont")
      end
      assert.is_true(is_killed)
      local result = pipe:finish()
      assert.equal(70, result.code)
      assert.matches("responding: terminating the command\n.*another client: killing the command\n", result.stderr)
    end)
  end

  it("search for a killed process less and less often while it cannot exit #extra", function()
    capabilities.need(pending, "ptrace")
    local front = start({ "lock", path, "--", "sh", "-c", "sleep 600 & echo $! begun; wait" })
    local stuck = front:says("(%d+) begun")
    local keeper = child_of(front.pid, "zk-keeper")
    local tracer = program.start({ "python3", "-uc", ([[
import ctypes, sys
SEIZE, STOP_AT_EXIT = 0x4206, 0x40
print("traced", ctypes.CDLL(None).ptrace(SEIZE, %s, 0, STOP_AT_EXIT))
sys.stdin.read()]]):format(stuck) }, { stdin = true })
    finally(function()
      tracer:kill("sigkill")
      tracer:finish()
    end)
    tracer:says("traced 0")
    uv.kill(keeper, "sigkill") -- the others then send SIGKILL at once
    front:says("killing the command", "stderr")
    local function wakeups()
      return proc.read(front.pid, "status"):match("\nvoluntary_ctxt_switches:%s*(%d+)")
    end
    assert(zkserver.wait_for(10, function()
      local before, is_asleep = wakeups(), proc.state(front.pid) == "S"
      uv.sleep(50)
      return is_asleep and proc.state(front.pid) == "S" and wakeups() == before
    end))
    tracer:kill("sigkill")
    assert.equal(70, front:finish().code)
  end)

  -- As `systemctl kill` does it.
  it("leave a signal that all of them get to the command #heavy", function()
    for _, name in ipairs({ "sigusr1", "sigquit", "sigterm" }) do
      local child = start({ "lock", path, "--", "sh", "-c", ([[
        trap 'echo heard; sleep 0.5; exit 3' %s
        echo $$ begun
        while :; do sleep 0.01; done]]):format(name:sub(4):upper()) })
      local command = tonumber((child:says("(%d+) begun")))
      local keeper = child_of(child.pid, "zk-keeper")
      -- The command last, and it takes its time: a signal that comes when it has ended is for zklua.
      for _, pid in ipairs({ child.pid, child_of(keeper, "zk-guard"), keeper, command }) do
        uv.kill(pid, name)
      end
      local result = child:finish()
      assert.same({ 3, 0, "" }, { result.code, result.signal, result.stderr }, name)
      assert.matches("heard", result.stdout)
    end
  end)

  it("leave no command behind when all of them are killed", function()
    local child = start({ "lock", path, "--", "sh", "-c", "echo $$ begun; read x" }, { stdin = true })
    local command = child:says("(%d+) begun")
    local keeper = child_of(child.pid, "zk-keeper")
    local all = { child.pid, keeper, child_of(keeper, "zk-guard") }
    for _, signal in ipairs({ "sigstop", "sigkill" }) do -- so that none can do anything
      for _, pid in ipairs(all) do
        uv.kill(pid, signal)
      end
    end
    child:finish()
    assert(zkserver.wait_for(2, function()
      return not lives(command)
    end))
  end)

  it("run one command after another under the same lock on local:", function()
    local place = places.new()
    finally(function() place:remove() end)
    assert.equal(0, program.run({ ZKLUA, "-s", place.servers, "queue", "put", path, "a" }).code)
    local result = program.run({ ZKLUA, "-s", place.servers, "queue", "take", "-n", "-a", "-t", "2", path, "--",
      "sh", "-c", "echo try; exit 1" })
    assert.same({ 1, "try\ntry\n" }, { result.code, result.stdout })
  end)

  it("signal the command well before a session of any length can expire", function()
    local signal_times = require("zklua.cli.verbs.hold.run").signal_times
    local expected = { [1.2] = { 0.5, 0.3 }, [3] = { 1.25, 0.75 }, [4.8] = { 1.8, 1 }, [30] = { 10, 5 } }
    for timeout, before in pairs(expected) do
      local term_at, kill_at = signal_times(100, timeout)
      assert.near(before[1], 100 - term_at, 1e-9)
      assert.near(before[2], 100 - kill_at, 1e-9)
    end
  end)

  it("do not add a follower's delay to a lease that already allows for it", function()
    local signal_times = require("zklua.cli.verbs.hold.run").signal_times
    for timeout, kill_margin in pairs({ [4] = 0.1, [30] = 0.75 }) do
      local term_at, kill_at = signal_times(100, timeout, true)
      assert.near(kill_margin, 100 - kill_at, 1e-9)
      assert.near(timeout / 6, kill_at - term_at, 1e-9)
    end
  end)

  it("wait for what a command has left", function()
    local child = start({ "watch", "-i", path, "--", "sh", "-c", "sleep 0.1 & echo $! $ZKLUA_VERSION." })
    local left = { (child:says("(%d+) %.")) }
    for i = 0, 2 do
      assert.equal(0, start({ i == 0 and "create" or "set", path, "x" }):finish().code)
      left[#left + 1] = child:says("(%d+) " .. i .. "%.")
    end
    for _, pid in ipairs(left) do
      assert(zkserver.wait_for(2, function()
        return not proc.state(pid)
      end))
    end
    child:kill("sigterm")
    child:finish()
  end)

  it("spare nobody who is called as this machine's own server is #heavy", function()
    file.write(dir .. "/server", "echo $$ begun; trap '' TERM; while :; do sleep 0.01; done")
    local child = start({ "lock", path, "--", "sh", "-c", "sh server --local & wait" }, { cwd = dir })
    local escaped = child:says("(%d+) begun")
    child:kill("sigterm")
    zkserver.wait_for(10, function()
      return child.code or not lives(child.pid)
    end)
    local has_escaped = lives(escaped)
    uv.kill(tonumber(escaped), "sigkill")
    child:finish()
    assert.is_false(has_escaped)
  end)

  it("show no password in the list of processes", function()
    local child = program.start({ ZKLUA, "--auth", "digest:ann:secret", "-s", server.connect_string,
      "lock", path, "--", ZKLUA, "-s", server.connect_string, "--auth", "digest:ann:secret", "-e",
      [[print(zk.connect():get("/") and "begun"); zk.sleep(77)]] }, { stdin = true })
    child:says("begun")
    local keeper = child_of(child.pid, "zk-keeper")
    local lines = { proc.read(child.pid, "cmdline"), proc.read(keeper, "cmdline") }
    for _, pid in ipairs(proc.children(child_of(keeper, "zk-guard"))) do
      lines[#lines + 1] = proc.read(pid, "cmdline")
    end
    assert.equal(3, #lines)
    assert.not_matches("secret", table.concat(lines, "\n"))
    assert.matches("%z%-%-auth%zdigest:x+%z%-s%z.*%zlock%z", lines[1])
    child:kill("sigterm")
    child:finish()
  end)

  it("tell the command of each outage, and forget one that has passed #heavy", function()
    local proxy = proxies.start(server)
    local child = program.start({ ZKLUA, "-s", proxy.connect_string, "-timeout", "12000", "lock", path, "--",
      "sh", "-c", [[
        trap 'n=$((n + 1)); echo told $n' TERM
        echo begun
        while [ "$n" != 2 ]; do sleep 0.05; done
        sleep 4; exit 4]] })
    child:says("begun")
    proxy:pause()
    child:says("told 1")
    proxy:resume()
    local asked = proxy.counts.sync
    repeat -- until it has been answered twice
      assert.equal(0, program.run({ ZKLUA, "-s", proxy.connect_string, "ls", "/" }).code)
      assert.is_nil(child.code, child.stderr)
    until proxy.counts.sync >= asked + 2
    proxy:pause()
    child:says("told 2")
    proxy:resume()
    assert.same({ 4, 0 }, { child:finish().code, child.signal_number })
    proxy:stop()
  end)

  it("run no command where they cannot see what it starts #extra", function()
    capabilities.need(pending, "mount_namespace", "pid_namespace")
    for _, place in ipairs({
      { "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$0" "$@"' },
      { "--pid", "--fork" }, -- /proc shows the processes outside
    }) do
      local result = program.run(join({ "unshare" }, place, { ZKLUA, "-s", server.connect_string, "lock", path,
        "--", "echo", "never" }))
      assert.same({ 126, "" }, { result.code, result.stdout })
      assert.matches("^zklua: cannot run the command: /proc does not list zklua's processes", result.stderr)
    end
  end)

  it("run no command if /proc cannot be read", function()
    local env = preload(dir .. "/no_proc", [[
      #include <errno.h>
      #include <string.h>
      int openat(int directory, const char *name, int flags, ...);
      int open(const char *name, int flags, int mode) {
        return strncmp(name, "/proc/", 6) == 0 ? errno = ENOENT, -1 : openat(-100, name, flags, mode);
      }
      int open64(const char *name, int flags, int mode) { return open(name, flags, mode); }]])
    local result = start({ "lock", path, "--", "echo", "never" }, { env = env }):finish()
    assert.same({ 126, "" }, { result.code, result.stdout })
    assert.matches("^zklua: cannot run the command: /proc does not list zklua's processes", result.stderr)
  end)

  it("run no command where they cannot become subreapers, and name the cause", function()
    local env = preload(dir .. "/old_qemu", [[
      #include <errno.h>
      int prctl(int option) { errno = EINVAL; return option == 36 ? -1 : 0; }]])
    local result = start({ "lock", path, "--", "echo", "never" }, { env = env }):finish()
    assert.same({ 1, "" }, { result.code, result.stdout })
    assert.matches("^zklua: cannot supervise a command: .*PR_SET_CHILD_SUBREAPER.*qemu.*: Invalid argument\n$",
      result.stderr)
  end)

  -- Programs that run as another user do not appear in /proc then.
  it("find what is hidden from them #extra", function()
    capabilities.need(pending, "mount_namespace", "change_user", "setuid")
    os.execute(("cp $(command -v sleep) '%s/hidden'; chmod 4755 '%s/hidden'"):format(dir, dir))
    local result = program.run(join({ "unshare", "--mount", "sh", "-c",
      'mount -t proc -o hidepid=2 proc /proc && exec "$@"', "sh" }, AS_NOBODY, { ZKLUA, "-s",
      server.connect_string, "lock", path, "--", "sh", "-c", dir .. "/hidden 77 & echo $!; kill $$" }))
    assert.equal(15, result.signal, result.stderr)
    local hidden = result.stdout:match("%d+")
    assert.is_false(lives(hidden))
  end)

  describe("when the command has become another user #extra", function()
    local it = capabilities.guard("change_user", "setuid")
    local command

    lazy_setup(function()
      os.execute(("cp $(command -v setpriv) '%s/become'; chmod 4755 '%s/become'"):format(dir, dir))
      command = { dir .. "/become", "--reuid=0", "--regid=0", "--clear-groups", "sh", "-c",
        "echo $$ begun; read x; echo it has ended; exit 3" }
    end)

    local function begin(servers, timeout)
      local child = program.start(join(AS_NOBODY, { ZKLUA, "-s", servers, "-timeout", timeout, "lock", path,
        "--" }, command), { stdin = true })
      return child, tonumber((child:says("(%d+) begun")))
    end

    local function finish(child)
      uv.write(child.input, "x\n")
      local result = child:finish()
      assert.matches("it has ended", result.stdout)
      return result
    end

    local function is_free()
      return start({ "lock", "-n", path, "--", "true" }):finish().code == 0
    end

    it("keep the lock until that has ended, and say why", function()
      local child, pid = begin(server.connect_string, "30000")
      child:kill("sigterm")
      child:says(("cannot signal process %d %%(sh%%), which belongs to another user"):format(pid), "stderr")
      assert.is_false(is_free())
      assert.equal(3, finish(child).code)
      assert.is_true(is_free())
    end)

    it("claim of none that it was ended", function()
      local proxy = proxies.start(server)
      local child, pid = begin(proxy.connect_string, "6000")
      proxy:pause()
      child:says("may now be held by another client\n", "stderr")
      assert.is_true(lives(pid))
      local result = finish(child)
      assert.equal(70, result.code)
      assert.not_matches("the command", result.stderr)
      local _, times = result.stderr:gsub("cannot signal process", "")
      assert.equal(1, times)
      proxy:stop()
    end)

    it("wait for it also when they are killed", function()
      for _, name in ipairs({ "zk-keeper", "zk-guard" }) do
        local child, pid = begin(server.connect_string, "30000")
        local keeper = child_of(child.pid, "zk-keeper")
        uv.kill(name == "zk-keeper" and keeper or child_of(keeper, name), "sigkill")
        child:says("cannot signal process " .. pid, "stderr")
        assert.is_true(lives(pid))
        finish(child)
        path = path .. "-2" -- a session that was killed keeps the lock for a while
      end
    end)
  end)
end)
