-- Commands under something held, as whole programs on a real server. What happens to them when
-- processes are killed and stopped is in hold_storm_spec.lua. #once
local program = require("support.program")
local file = require("support.file")
local ports = require("support.ports")
local proxies = require("support.proxy")
local suspended = require("support.suspend")
local terminal = require("support.terminal")
local uv = require("luv")
local verbs = require("zklua.cli.verbs")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()

describe("a command under a lock #once", function()
  local server, path, dir

  setup(function()
    server = zkserver.shared()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-hold-XXXXXX"))
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  before_each(function()
    path = zkserver.fresh_path("hold")
  end)

  -- Sessions through a proxy are short, since it is there to have them end.
  local function start(words, options, proxy)
    local line = { ZKLUA, "-s", (proxy or server).connect_string, "-timeout", proxy and "6000" or "30000" }
    for _, word in ipairs(words) do
      line[#line + 1] = word
    end
    return program.start(line, options)
  end

  local function run(words, options)
    return start(words, options):finish()
  end

  -- A lock that somebody has, until `release`.
  local function hold(of)
    local holder = start({ "lock", of, "--", "sh", "-c", "echo mine; cat" }, { stdin = true })
    holder:says("mine")
    return holder
  end

  it("ends as the command does", function()
    for _, case in ipairs({
      { { "true" }, 0 }, { { "sh", "-c", "exit 7" }, 7 },
      { { "no-such-command" }, 127, stderr = "zklua: no-such-command: command not found\n" },
      { { "/etc/passwd" }, 126, stderr = "zklua: /etc/passwd: Permission denied\n" },
      { { "sh", "-c", "kill -TERM $$" }, 0, 15 }, { { "sh", "-c", "kill -KILL $$" }, 0, 9 },
    }) do
      local result = run({ "lock", path, "--", (table.unpack or unpack)(case[1]) })
      assert.same({ case[2], case[3] or 0, case.stderr or "" },
        { result.code, result.signal, result.stderr }, case[1][1])
    end
  end)

  it("begins behind a dash as web pages have it", function()
    for _, dash in ipairs({ "\226\128\147", "\226\128\148" }) do
      assert.equal("one \226\128\147x\n", run({ "lock", path, dash, "echo", "one", "\226\128\147x" }).stdout)
    end
  end)

  it("has what the caller has, and its token", function()
    local script = [[echo "$ZKLUA_TOKEN" "$ZKLUA_HOLDER"; cat; ls /proc/self/fd | tr '\n' ' '
      grep -E 'Sig(Blk|Ign)|NoNewPrivs' /proc/self/status]]
    local plain = program.run({ "sh", "-c", "trap '' HUP; exec sh -c \"$0\"", script }, { stdin = "in\n" })
    local child = program.start({ "sh", "-c", "trap '' HUP; exec \"$0\" \"$@\"", ZKLUA, "-s",
      server.connect_string, "lock", path, "--", "sh", "-c", script }, { stdin = "in\n" })
    local result = child:finish()
    local token, pid, rest = result.stdout:match("^(0x%x+) [^/]+/(%d+)(\n.*)$")
    assert.is_truthy(token, result.stdout .. result.stderr)
    assert.equal(child.pid, tonumber(pid))
    assert.equal(plain.stdout:match("\n.*$"), rest)
  end)

  it("keeps to flock's letters where others have it", function()
    local holder = hold(path)
    for _, case in ipairs({
      { { "-n" }, 75 }, { { "-w", "0.1" }, 75 }, { { "-n", "-E", "3" }, 3 }, { { "-w", "100ms" }, 75 },
      { { "-w", "soon" }, 64 },
    }) do
      local words = { "lock", path, "--", "echo", "never" }
      for i, word in ipairs(case[1]) do
        table.insert(words, 1 + i, word)
      end
      local result, attempts = nil, 0
      repeat -- on a busy machine the little time can be over before a server is reached
        result, attempts = run(words), attempts + 1
      until result.code ~= 69 or attempts == 20
      assert.same({ "", case[2] }, { result.stdout, result.code }, table.concat(case[1], " "))
      assert.matches(case[2] == 64 and 'invalid duration "soon"' or "BUSY: lock .* held by [^/]+/" .. holder.pid,
        result.stderr)
    end
    local next_one = start({ "lock", path, "--", "echo", "my turn" })
    uv.close(holder.input)
    holder.input = nil
    assert.equal(0, holder:finish().code)
    assert.equal("my turn\n", next_one:finish().stdout)
  end)

  it("has one of several permits", function()
    local holders = {}
    for i = 1, 2 do
      holders[i] = start({ "semaphore", path, "2", "--", "sh", "-c", "echo mine; cat" }, { stdin = true })
      holders[i]:says("mine")
    end
    local result = run({ "semaphore", "-n", "-E", "3", path, "2", "--", "echo", "never" })
    assert.same({ "", 3 }, { result.stdout, result.code })
    assert.matches("BUSY: semaphore .* held by [^/]+/%d+ since", result.stderr)
    local next_one = start({ "semaphore", path, "2", "--", "echo", "my turn" })
    for _, holder in ipairs(holders) do
      uv.close(holder.input)
      holder.input = nil
      assert.equal(0, holder:finish().code)
    end
    assert.equal("my turn\n", next_one:finish().stdout)
    assert.equal(64, run({ "semaphore", path, "0", "--", "true" }).code)
  end)

  it("needs a server that is named, and one that answers", function()
    -- The invalid delay fails every connection, so this cannot reach the user's own `local:` if the check is broken.
    local nobody = { ZKLUA_SERVER = false, HOME = dir, XDG_CONFIG_HOME = false, ZKLUA_FAILOVER_DELAY = "invalid" }
    for _, line in ipairs({ { ZKLUA, "lock", path, "--", "true" }, { ZKLUA, "lock", "-w", "30", path, "--", "true" },
      { ZKLUA, "register", "web", "127.0.0.1:80", "--", "true" } }) do
      local result = program.run(line, { env = nobody })
      assert.equal(64, result.code)
      assert.matches("^zklua: no server specified, .* set one with %-s HOST:PORT, ZKLUA_SERVER.*"
        .. "%-s local: to coordinate only your own processes on this host\n$", result.stderr)
    end
    nobody.ZKLUA_SERVER = "local:"
    assert.matches("^zklua: ZKLUA_FAILOVER_DELAY must be",
      program.run({ ZKLUA, "lock", path, "--", "true" }, { env = nobody }).stderr)
    local dead = "127.0.0.1:" .. ports.reserve(1)[1]
    local result = program.run({ ZKLUA, "-s", dead, "-timeout", "300", "lock", path, "--", "true" })
    assert.equal(69, result.code)
    result = program.run({ ZKLUA, "-s", dead, "lock", "-w", "0.5", path, "--", "true" })
    assert.same({ 69, "zklua: TIMEOUT: could not connect to a server within 1 s\n" }, { result.code, result.stderr })
    for _, words in ipairs({ { "lock", path }, { "lock", path, "--" }, { "lock", "--", "true" },
      { "lock", "-x", path, "--", "true" } }) do
      result = run(words)
      assert.equal(64, result.code, result.stderr)
      assert.matches("usage: lock .*PATH %-%- COMMAND%.%.%.", result.stderr)
    end
  end)

  it("is run apart whichever verb runs it: else it would begin itself for ever", function()
    local known, wanted = file.read("src/main/supervisor/front.c"):match("verbs%[%] = (%b{})"), {}
    for _, group in ipairs(verbs.groups()) do
      for _, name in ipairs(group.names) do
        if verbs.find(name).command and name ~= "task" then -- it runs its commands as zk.run does
          wanted[#wanted + 1] = ('"%s"'):format(name)
        end
      end
    end
    table.sort(wanted)
    local list = {}
    for name in known:gmatch('"[^"]+"') do
      list[#list + 1] = name
    end
    table.sort(list)
    assert.same(wanted, list)
  end)

  it("is run again and again, and holds nothing in between", function()
    local result = run({ "every", "-n", "2", "100ms", "lock", path, "--", "sh", "-c", "echo $ZKLUA_TOKEN" })
    local first, second = result.stdout:match("^(0x%x+)\n(0x%x+)\n$")
    assert.is_truthy(first and first ~= second, result.stdout .. result.stderr)
  end)

  it("is the same behind an alias: timeout and logins go with it", function()
    local settings = dir .. "/zklua"
    assert(uv.fs_mkdir(settings, 448))
    file.write(settings .. "/rc.lua", 'aliases = { alone = "lock" }\n')
    local function as_ann(...)
      return program.run({ ZKLUA, "-s", server.connect_string, "-timeout", "7000", ... },
        { env = { XDG_CONFIG_HOME = dir, ZKLUA_AUTH = "digest:ann:secret" } })
    end
    assert.equal(0, as_ann("create", path .. "-anns", "", "auth::cdrwa").code)
    local result = as_ann("alone", path .. "-anns", "--", "sh", "-c",
      'tr "\\0" " " </proc/${ZKLUA_HOLDER##*/}/cmdline')
    assert.same({ "", 0 }, { result.stderr, result.code })
    assert.matches(" %-timeout 7000 %-%-request%-max %d+ lock ", result.stdout)
  end)

  it("is told when ZooKeeper does not answer, and killed before another can begin", function()
    local proxy = proxies.start(server)
    local log = dir .. "/log"
    local script = ([[trap 'echo $$ >>%s' TERM; echo begun
      while :; do sleep 0.05; done]]):format(log)
    local cut = program.start({ ZKLUA, "-s", proxy.connect_string, "-timeout", "8000", "lock", path, "--",
      "sh", "-c", script })
    cut:says("begun")
    local waiting = start({ "lock", path, "--", "sh", "-c",
      ('read old <%s; kill -0 "$old" 2>/dev/null || echo it has ended'):format(log) })
    proxy:pause()
    local result = cut:finish()
    assert.same({ 70, 0 }, { result.code, result.signal })
    assert.matches("lock " .. path .. " may be lost, ZooKeeper is not responding", result.stderr, 1, true)
    assert.equal("it has ended\n", waiting:finish().stdout)
    proxy:resume()
    proxy:stop()
  end)

  it("is killed when the machine wakes up too late #heavy", function()
    local suspend, proxy = suspended(dir), proxies.start(server)
    local child = program.start({ ZKLUA, "-s", proxy.connect_string, "-timeout", "30000", "lock", path, "--",
      "sh", "-c", "echo begun; sleep 77" }, { env = suspend.env })
    child:says("begun")
    proxy:pause() -- a server that answers at once would say that the lock is still had
    suspend:set(3600)
    local result = child:finish()
    assert.equal(70, result.code)
    assert.matches("may now be held by another client: killing the command", result.stderr, 1, true)
    proxy:stop()
  end)

  it("gets the signals of its caller, and takes what it has started with it", function()
    local child = start({ "lock", path, "--", "sh", "-c",
      "trap 'echo bye; exit 4' TERM; setsid sleep 77 & echo $! begun; wait" })
    local sleeper = child:says("(%d+) begun")
    child:kill("sigterm")
    local result = child:finish()
    assert.same({ 4, "bye" }, { result.code, result.stdout:match("bye") })
    local command = io.open("/proc/" .. sleeper .. "/cmdline")
    assert.equal("", command and command:read("*a") or "") -- or nobody has waited for it yet
  end)

  it("is a job as any other at a terminal, and still has the lock while it is stopped #extra", function()
    local shell = terminal.start({ "bash", "--norc", "--noprofile", "-i" }, { env = { PS1 = "> ",
      ZKLUA_SERVER = server.connect_string, HISTFILE = "/dev/null", Z = ZKLUA, P = path } })
    shell:shows(">")
    shell:type('$Z lock $P -- sh -c \'while read a; do echo "got $a"; done\'\n')
    shell:type("this\n")
    shell:shows("got this")
    shell:type("\26") -- Ctrl-Z
    shell:shows("Stopped")
    shell:type("$Z lock -n $P -- true 2>&- ; echo busy $?\n")
    shell:shows("busy 75")
    shell:type("fg\n")
    shell:type("more\n")
    shell:shows("got more") -- bash prints the job's line before it hands over the terminal
    shell:type("\3") -- Ctrl-C
    shell:shows("%^C")
    shell:type("echo ended $?\n")
    shell:shows("ended 130")
    shell:type("$Z\n")
    shell:shows("/>")
    shell:type("lock " .. path .. " -- sh -c 'read a; echo again $a'\n")
    shell:type("here\n")
    shell:shows("again here\n[^\n]*/>")
    shell:type("\4")
    shell:shows("/>%s+>")
    shell:type("exit 4\n")
    assert.equal(4, shell:finish())
  end)

  it("waits in line until a signal ends it", function()
    local holder, waiting = hold(path), start({ "lock", path, "--", "echo", "never" })
    zkserver.wait_for(10, function()
      return run({ "ls", path }).stdout:find("lock.*lock")
    end)
    waiting:kill("sigint")
    local result = waiting:finish()
    assert.same({ 2, "", "" }, { result.signal, result.stdout, result.stderr })
    holder:kill("sigkill")
    holder:finish()
  end)

  it("prints nothing after a signal while a request is in flight #heavy", function()
    local proxy = proxies.start(server)
    finally(function() proxy:stop() end)
    proxy:hold_reply("create")
    local waiting = start({ "lock", path, "--", "echo", "never" }, nil, proxy)
    assert(program.turn_until(function() return proxy.hits > 0 end))
    waiting:kill("sigint")
    local result = waiting:finish()
    assert.same({ 2, "", "" }, { result.signal, result.stdout, result.stderr })
  end)

  it("runs once in a period, and again where it has failed", function()
    local all = {}
    for i = 1, 4 do
      all[i] = start({ "once", path, "--every", "1h", "--", "sh", "-c",
        ("echo . >>%s/runs; [ $(wc -l <%s/runs) -ge 2 ]"):format(dir, dir) })
    end
    local codes = {}
    for i, one in ipairs(all) do
      local result = one:finish()
      codes[i] = result.code
      assert.equal("", result.stdout .. result.stderr)
    end
    table.sort(codes)
    assert.same({ 0, 0, 0, 1 }, codes)
    assert.equal(".\n.\n", file.read(dir .. "/runs"))
    local runs = run({ "once", "--status", path }).stdout
    assert.matches("^%S+/%d+  %d+%-%d+%-%S+Z +%S+s  exit status 1\n[^\n]+  exit status 0\n$", runs)
  end)

  it("has done its work only when it has ended by itself #heavy", function()
    local proxy = proxies.start(server)
    local polite = "trap 'exit 0' TERM; echo begun; while :; do sleep 0.02; done"
    local function stop(child)
      child:kill("sigterm")
    end
    local function cut_off(child)
      proxy:pause()
      child:says("may be lost", "stderr")
      proxy:resume()
    end
    for _, case in ipairs({
      { stop, 0, 15, "was told to end: exit status 0" },
      { cut_off, 70, 0, "was cut short, for what it ran under was in doubt", proxy = proxy },
    }) do
      local place = zkserver.fresh_path("work")
      assert.equal(0, run({ "queue", "put", place .. "/queue", "a" }).code)
      for _, words in ipairs({ { "once", place .. "/job" }, { "queue", "take", "-t", "1", place .. "/queue" } }) do
        for _, word in ipairs({ "--", "sh", "-c", polite }) do
          words[#words + 1] = word
        end
        local child = start(words, nil, case.proxy)
        child:says("begun")
        case[1](child)
        local result = child:finish()
        assert.same({ case[2], case[3] }, { result.code, result.signal }, words[1] .. ": " .. result.stderr)
      end
      assert.matches("  " .. case[4] .. "\n$", run({ "once", "--status", place .. "/job" }).stdout)
      assert.equal("a\n", run({ "queue", "take", "-n", place .. "/queue" }).stdout)
    end
    proxy:stop()
  end)

  it("has done its work when the signal comes behind its end #heavy", function()
    local proxy = proxies.start(server)
    local child = program.start({ ZKLUA, "-s", proxy.connect_string, "once", path, "--", "sh", "-c",
      "echo begun; read x" }, { stdin = true })
    child:says("begun")
    proxy:hold_request("multi")
    uv.write(child.input, "x\n")
    -- Whether the proxy, which moves only while something runs, has seen the note of its end so often.
    local function is_noted(count)
      return zkserver.wait_for(10, function()
        return run({ "ls", "/" }) and (proxy.counts.multi or 0) + proxy.hits > count
      end)
    end
    local before = proxy.counts.multi
    assert.is_true(is_noted(before))
    child:kill("sigterm")
    assert.is_true(is_noted(before + 1))
    proxy:resume()
    local result = child:finish()
    proxy:stop()
    assert.equal(0, result.code)
    assert.matches("  exit status 0\n$", run({ "once", "--status", path }).stdout)
  end)

  it("says so when it has done its work and that cannot be noted #heavy", function()
    assert.equal(0, run({ "queue", "put", path .. "/queue", "a" }).code)
    for _, words in ipairs({ { "once", path .. "/job" }, { "queue", "take", path .. "/queue" } }) do
      local proxy = proxies.start(server)
      local go = dir .. "/go-" .. words[1]
      for _, word in ipairs({ "--", "sh", "-c", "echo begun; until [ -e " .. go .. " ]; do sleep 0.01; done" }) do
        words[#words + 1] = word
      end
      local child = start(words, nil, proxy)
      child:says("begun")
      proxy:hold_request("multi")
      file.write(go, "")
      local result = child:finish()
      proxy:stop()
      assert.equal(70, result.code)
      assert.matches("\nzklua: LOST: .*; the command succeeded, but this could not be recorded, so it will "
        .. "run again\n$",
        result.stderr)
    end
  end)

  it("is not blamed on an item when somebody stops it, or it cannot begin #heavy", function()
    assert.equal(0, run({ "queue", "put", path, "a" }).code)
    local child = start({ "queue", "take", "-a", "-t", "1", path, "--", "sh", "-c", "echo begun; exec sleep 77" })
    child:says("begun")
    child:kill("sigterm")
    assert.equal(15, child:finish().signal)
    assert.equal(127, run({ "queue", "take", "-n", "-t", "1", path, "--", "no-such-command" }).code)
    assert.equal("", run({ "queue", "failed", path }).stdout)
    assert.equal("a", run({ "queue", "take", "-n", "-t", "1", path, "--", "cat" }).stdout)
  end)

  it("is not begun again in a period in which it has failed too often, and says so #heavy", function()
    assert.equal(3, run({ "once", "-t", "1", path, "--", "sh", "-c", "exit 3" }).code)
    local result = run({ "once", "-t", "1", path, "--", "echo", "never" })
    assert.same({ 76, "" }, { result.code, result.stdout })
    assert.matches("^zklua: EXHAUSTED: %S+ has failed 1 time in this period; the last attempt was by %S+/%d+: exit "
      .. "status 3\n$",
      result.stderr)
    for _, line in ipairs({ { "once", path, "-t", "0", "--", "true" },
      { "queue", "take", path, "-t", "0", "--", "true" } }) do
      result = run(line)
      assert.same({ 64, ("zklua: %s: invalid --tries 0: expected 1 to 9007199254740992\n"):format(line[1]) },
        { result.code, result.stderr })
    end
  end)

  it("gets a signal that arrives before its parent has returned from fork #heavy", function()
    file.write(dir .. "/slow_fork.c", [[
      #define _GNU_SOURCE
      #include <dlfcn.h>
      #include <unistd.h>
      pid_t fork(void) {
        pid_t child = ((pid_t (*)(void))dlsym(RTLD_NEXT, "fork"))();
        if (child > 0) usleep(300000);
        return child;
      }]])
    assert.equal(0, program.run({ "cc", "-shared", "-fPIC", "-o", dir .. "/slow_fork.so", dir .. "/slow_fork.c" },
      { env = { LD_PRELOAD = false } }).code)
    local script = "trap 'exit 5' HUP; kill -HUP ${ZKLUA_HOLDER##*/}; while :; do sleep 0.02; done"
    local result = run({ "lock", path, "--", "sh", "-c", script }, { env = { LD_PRELOAD = dir .. "/slow_fork.so" } })
    assert.same({ 5, 0 }, { result.code, result.signal })
  end)

  it("leads again after another has, but not when it has ended by itself #heavy", function()
    local proxy = proxies.start(server)
    -- It polls, because a signal that arrives just before `read` blocks is not handled until `read` returns.
    local script = "trap 'echo reading' HUP; echo leading; until [ -e \"$0\" ]; do sleep 0.02; done; exit 5"
    local child = start({ "elect", path, "--", "sh", "-c", script, dir .. "/resign" }, nil, proxy)
    child:says("leading")
    child:kill("sighup") -- as a service is told to read its files again
    child:says("reading")
    proxy:pause()
    child:says("may be lost", "stderr")
    proxy:resume()
    child:says("leading.*leading")
    local keeper = tonumber(file.read(("/proc/%d/task/%d/children"):format(child.pid, child.pid)):match("%d+"))
    uv.kill(keeper, "sigstop") -- who would know that it is lost
    child:says("may be lost.*may be lost", "stderr")
    uv.kill(keeper, "sigcont")
    child:says("leading.*leading.*leading")
    file.write(dir .. "/resign", "")
    assert.equal(5, child:finish().code)
    proxy:stop()
  end)

  it("leaves the lead to who is appointed, and stands again", function()
    local leader = start({ "elect", path, "--", "sh", "-c", "echo leading; while :; do sleep 0.02; done" })
    leader:says("leading")
    local other = start({ "elect", path, "--", "echo", "appointed" })
    local result = run({ "-e", ("local e = zk.connect():election(%q) local l repeat l = e:candidates() "
      .. "until #l == 2 assert(e:appoint(l[2].id))"):format(path) })
    assert.equal(0, result.code, result.stderr)
    other:says("appointed")
    assert.equal(0, other:finish().code)
    leader:says("another candidate was appointed", "stderr")
    leader:says("leading.*leading")
    leader:kill("sigterm")
    assert.equal(15, leader:finish().signal)
  end)

  it("is a member of a group while it runs", function()
    local zklua = ("'%s' -s %s"):format(ZKLUA, server.connect_string)
    local result = run({ "member", path .. "/a", "10.0.0.7:25", "--", "sh", "-c",
      zklua .. " get " .. path .. "/a" })
    assert.equal("10.0.0.7:25\n", result.stdout, result.stderr)
    assert.equal("", run({ "ls", path }).stdout)
  end)

  it("waits for the node of an earlier member, unless -w forbids it", function()
    local first = start({ "member", path .. "/a", "1", "--", "sh", "-c", "echo first; exec sleep 60" })
    first:says("first")
    assert.equal(75, run({ "member", "-w", "0", path .. "/a", "2", "--", "true" }).code)
    local second = start({ "member", path .. "/a", "2", "--", "echo", "second" })
    second:says("already exists; waiting up to", "stderr")
    first:kill("sigterm")
    first:finish()
    assert.equal("second\n", second:finish().stdout)
  end)

  it("runs at each change", function()
    local child = start({ "watch", "-i", path, "--", "sh", "-c", 'echo "[$(cat)] $ZKLUA_VERSION."' })
    child:says("%[%] %.")
    assert.equal(0, run({ "create", path, "one" }).code)
    child:says("%[one%] 0%.")
    assert.equal(0, run({ "set", path, "two" }).code)
    child:says("%[two%] 1%.")
    child:kill("sigterm")
    assert.equal(15, child:finish().signal)
  end)

  it("gets items of a queue by their priority, and when they are due #heavy", function()
    assert.equal(0, run({ "queue", "put", path, "plain" }).code)
    assert.equal(0, run({ "queue", "put", "-d", "100ms", path, "late" }).code)
    assert.equal(0, run({ "queue", "put", "-p", "7", path, "urgent" }).code)
    for _, data in ipairs({ "urgent", "plain", "late" }) do
      assert.equal(data .. "\n", run({ "queue", "take", path }).stdout)
    end
    local result = run({ "queue", "put", "-p", "1000", path, "x" })
    assert.same({ 64, "zklua: queue: invalid --priority 1000: expected 0 to 999\n" }, { result.code, result.stderr })
    assert.equal(64, run({ "queue", "put", "-d", "soon", path, "x" }).code)
  end)

  it("gets items of a queue, which are done when it succeeds", function()
    assert.equal(0, run({ "queue", "put", path, "a", "b", "c" }).code)
    assert.equal("a", run({ "queue", "take", path, "--", "cat" }).stdout)
    assert.equal(3, run({ "queue", "take", path, "--", "sh", "-c", "exit 3" }).code)
    assert.equal("b", run({ "queue", "take", path, "--", "cat" }).stdout)
    assert.equal(3, run({ "queue", "take", "-t", "1", path, "--", "sh", "-c", "exit 3" }).code)
    assert.equal(75, run({ "queue", "take", "-n", path, "--", "cat" }).code)
    assert.matches("exit status 3\tc\n", run({ "queue", "failed", path }).stdout)
    assert.equal(0, run({ "queue", "retry", path }).code)
    assert.equal("c\n", run({ "queue", "take", "-n", path }).stdout)
    assert.equal(0, run({ "queue", "put", path, "has its own end\n", "has none" }).code)
    local all = run({ "queue", "take", "-a", "-n", path })
    assert.same({ "has its own end\nhas none\n", 0 }, { all.stdout, all.code })
    assert.equal(75, run({ "queue", "take", "-a", "-n", path }).code)
  end)
end)
