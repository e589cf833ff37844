-- `zklua task` and `queue put --lines`, as processes beside a real server.
local commands = require("support.commands")
local json = require("zklua.cli.display.json")
local patience = require("support.patience")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- Runs until the file `done` exists. On SIGTERM it aborts with status 0.
local JOB = [[trap 'exit 0' TERM; echo "started $ZKLUA_TASK $$" >&2; until [ -e done ]; do sleep 0.02; done; cat]]

describe("jobs from a shell #once", function()
  local c, tasks, shell, started

  before_each(function()
    local address = zkserver.shared().connect_string .. zkserver.fresh_path("task")
    c = assert(zk.connect(address))
    assert(c:ensure("/"))
    tasks, shell, started = c:tasks("/p"), commands.new(address), {}
  end)

  after_each(function()
    for _, process in ipairs(started) do
      process:kill("sigkill")
      process:finish()
    end
    c:close()
    shell:close()
  end)

  local function start(words, last, stdin)
    local line = { stdin = stdin }
    for word in words:gmatch("%S+") do
      line[#line + 1] = word
    end
    line[#line + 1] = last
    started[#started + 1] = shell:start(line)
    return started[#started]
  end

  local function run(status, ...)
    local result = start(...):finish()
    assert.same({ status, 0 }, { result.code, result.signal }, result.stderr)
    return result.stdout, result.stderr
  end

  local function states()
    local list = {}
    for i, task in ipairs(assert(tasks:list())) do
      list[i] = task.state .. " " .. task.tries
    end
    return table.concat(list, ", ")
  end

  describe("zklua task", function()
    it("passes data and results through a worker", function()
      start("task work /p cat -- cat")
      assert.equal("cat-0000000000\n", (run(0, "task submit /p cat", nil, "text\n\n")))
      assert.equal("text\n", (run(0, "task result /p cat-0000000000")))
      assert.same({ name = "cat-0000000000", result = "text" },
        json.decode((run(0, "task result -n --json /p cat-0000000000"))))
      assert.equal("a\0\255", (run(0, "task submit -r /p cat", "@" .. shell:file("binary", "a\0\255"))))
      assert.equal("@x\n", (run(0, "task submit -w 1h /p cat -- @x")))
    end)

    it("keeps and names a task whose result has not come", function()
      assert.matches("k-0000000000", select(2, run(75, "task submit -w 10ms /p k x")), 1, true)
      assert.same({ "", "" }, { run(75, "task result -n --quiet /p k-0000000000") })
      assert.matches("has no task", select(2, run(1, "task result /p k-0000000009")))
      local waiter = start("task submit -r /p k x")
      patience.eventually(zk, function() return c:exists("/p/Tasks/k-0000000001") end)
      run(0, "task submit /p k x") -- meanwhile the waiter has got its reply
      waiter:kill("sigint")
      assert.matches("k-0000000001", waiter:finish().stderr, 1, true)
      assert.equal("waiting 0, waiting 0, waiting 0", states())
    end)

    it("reports a failed task, and retries and removes only known ones #heavy", function()
      local worker = start("task work -t 1 --timeout 0.1 /p k -- sleep 100")
      assert.matches("k%-0000000000 has failed.*time limit", select(2, run(76, "task submit -r /p k x")))
      worker:kill("sigterm")
      worker:finish()
      run(0, "task submit /p k x")
      run(1, "task retry /p k-0000000000 k-0000000001")
      run(1, "task remove /p k-0000000000 other")
      run(1, "--readonly task remove /p k-0000000000")
      run(64, "task retry --dry-run --all /p")
      for _, line in ipairs({ "retry /p --", "remove /p --", "submit /p k --" }) do
        assert.equal("", (run(0, "task " .. line)))
      end
      assert.equal("failed 1, waiting 0", states())
      assert.equal("k-0000000000\n", (run(0, "task retry --all /p")))
      shell:file("zklua/rc.lua", ("servers = { prod = { %q, production = true } }"):format(shell.server))
      assert.matches("--yes", select(2, run(64, "task remove /p k-0000000000")), 1, true)
      assert.equal("waiting 0, waiting 0", states())
      run(0, "task remove --yes /p -- k-0000000000 k-0000000001")
      assert.equal("", states())
    end)

    it("rejects invalid arguments", function()
      for line, message in pairs({
        ["list /p"] = "unknown action", ["submit /p"] = "missing KIND", ["submit /p a,b x"] = "invalid KIND",
        ["submit /p k a b"] = "one DATA", ["submit /p k"] = "standard input is empty",
        ["result /p a/b"] = "invalid NAME", ["retry /p"] = "or use --all", ["retry -a /p a"] = "not both",
        ["remove -a /p"] = "--all applies only", ["work /p k cat"] = "put -- before it",
        ["work /p k"] = "missing the command", ["work --dry-run /p k -- cat"] = "--dry-run",
        ["work --timeout 0 /p k -- cat"] = "greater than 0",
      }) do
        assert.matches(message, select(2, run(64, "task " .. line, nil, "")), 1, true)
      end
      assert.is_false((c:exists("/p")))
    end)

    it("numbers the attempts, and counts none for a command that cannot start #heavy", function()
      run(0, "task submit /p k x")
      local worker = start("task work /p k -- sh -c", '[ $ZKLUA_ATTEMPT = 2 ] && echo again >&2 && exec sleep 60')
      worker:says("again", "stderr")
      worker:kill("sigterm")
      worker:finish()
      run(127, "task work /p k -- ./missing")
      run(126, "task work /p k --", shell:file("plain", ""))
      start("task work /p k -- sh -c", "echo $ZKLUA_ATTEMPT $ZKLUA_PATH")
      assert.equal("2 /p/Tasks/k-0000000000\n", (run(0, "task result /p k-0000000000")))
    end)

    it("runs one task at a time, and requeues it on SIGTERM although its command exits with 0", function()
      assert(tasks:submit("k") and tasks:submit("k"))
      local worker = start("task work /p k -- sh -c", JOB)
      worker:says("started", "stderr")
      worker:kill("sigterm")
      local result = worker:finish()
      assert.same({ 15, 1 }, { result.signal, select(2, result.stderr:gsub("started", "")) })
      assert.equal("waiting 0, waiting 0", states())
    end)

    it("passes SIGUSR1 on, and waits for a slow cleanup after SIGTERM #heavy", function()
      assert(tasks:submit("k"))
      local stubborn = "trap '' TERM; echo started >&2; exec sleep 600" -- these two get SIGKILL meanwhile
      local others = { start("task work --timeout 1 /other a -- sh -c", stubborn),
        start("task work /other b -- sh -c", "(" .. stubborn .. ") & wait") }
      for i, kind in ipairs({ "a", "b" }) do
        assert(c:tasks("/other"):submit(kind))
        others[i]:says("started", "stderr")
        others[i]:kill("sigterm")
      end
      local worker = start("task work /p k -- sh -c", [[trap 'echo rotated >&2' USR1
        trap 'sleep 5.5; echo cleaned >&2; exit 0' TERM; echo started >&2; while :; do sleep 0.02; done]])
      worker:says("started", "stderr")
      worker:kill("sigusr1")
      worker:says("rotated", "stderr")
      worker:kill("sigterm")
      assert.matches("cleaned", worker:finish().stderr)
      assert.equal("waiting 0", states())
      assert.same({ 15, 15 }, { others[1]:finish().signal, others[2]:finish().signal })
    end)

    it("lets its --jobs finish with --drain", function()
      assert(tasks:submit("k") and tasks:submit("k") and tasks:submit("k"))
      local worker = start("task work -j 2 --drain 1h /p k -- sh -c", JOB)
      worker:says("started.*started", "stderr")
      local node = "/p/Workers/" .. assert(c:children("/p/Workers"))[1]
      local before = assert(c:get(node))
      worker:kill("sigterm")
      patience.eventually(zk, function() return c:get(node) ~= before end)
      shell:file("done", "")
      assert.equal(15, worker:finish().signal)
      assert.matches("received SIGTERM; waiting up to 3600 s", worker.stderr)
      assert.equal("done 1, done 1, waiting 0", states())
    end)

    it("takes its command with it when it is killed, also if the kind is named as a command", function()
      assert(tasks:submit("lock"))
      local worker = start("task work --drain 1h /p lock -- sh -c", JOB)
      local pid = tonumber(worker:says("started %S+ (%d+)\n", "stderr"))
      worker:kill("sigkill")
      worker:finish()
      patience.eventually(zk, function() return not uv.fs_readlink(("/proc/%d/cwd"):format(pid)) end)
    end)
  end)

  describe("zklua queue put --lines", function()
    it("adds the lines in order, without line ends, a byte-order mark and empty lines", function()
      assert.equal("", (run(0, "queue put --lines /q", nil, "")))
      local printed = run(0, "queue put --lines /q", nil, "\239\187\191a\r\n\r\n\n@b \n-")
      assert.equal("/q/qn-0000000000\n/q/qn-0000000001\n/q/qn-0000000002\n", printed)
      assert.equal("a\n@b \n-\n", (run(0, "queue take -a -n /q")))
      run(0, "--request-max 4K queue put --lines --delay 1h /q", nil, ("x\n"):rep(200))
      assert.equal(200, c:queue("/q"):size({ state = "delayed" }))
    end)

    it("adds a line before the input has ended", function()
      start("queue put --lines /q", nil, true)
      uv.write(started[1].input, "one\ntw")
      started[1]:says("qn%-0000000000\n")
      assert.equal("one\n", (run(0, "queue take -a -n /q")))
    end)

    it("says why it has stopped, and how many lines it has added", function()
      for _, size in ipairs({ 5000, 600000 }) do
        assert.matches("limit.*2 lines were added before that, up to line 3", select(2,
          run(1, "--request-max 4K queue put --lines /q", nil, "a\n\nb\n" .. ("x"):rep(size) .. "\nc\n")))
      end
      assert.matches("UTF-16", select(2, run(1, "queue put --lines /q", nil, "\255\254a\0\n\0")), 1, true)
      for _, words in ipairs({ "/q a", "/q --", "--id a /q" }) do
        run(64, "queue put --lines " .. words, nil, "a\n")
      end
      assert.equal(4, c:queue("/q"):size())
    end)
  end)
end)
