-- Ids, priorities and appointments of elections, from the command line.
local apache = require "support.apache"
local desks = require "support.shell"
local json = require "zklua.cli.display.json"
local program = require "support.program"
local rules = require "zklua.cli.page.rules"
local terminal = require "support.terminal"
local uv = require "luv"
local verbs = require "zklua.cli.verbs"
local zk = require "zklua"

describe("elect and elections --appoint, as processes #once", function()
  local server, address, log, running

  -- Stopping takes a while, so that a successor that started too early would show in the log.
  local SERVICE = [[trap 'sleep 0.2; echo "stop $ZKLUA_HOLDER" >> "$0"; exit 0' TERM
    echo "start $ZKLUA_HOLDER" >> "$0"; echo leading; while :; do sleep 0.02; done]]

  setup(function()
    server = program.start({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0" })
    address = server:says("serving at (127%.0%.0%.1:%d+)", "stderr")
  end)

  teardown(function()
    server:kill("sigterm")
    server:finish()
  end)

  before_each(function()
    log, running = os.tmpname(), {}
  end)

  after_each(function()
    for _, child in ipairs(running) do
      child:kill("sigkill")
      child:finish()
    end
    os.remove(log)
  end)

  local function run(...)
    return program.run({ program.zklua(), "--server", address, ... })
  end

  local function await_listing(path, pattern)
    local found
    assert(apache.wait_for(60, function()
      found = run("elections", path).stdout:match(pattern)
      return found
    end), pattern)
    return found
  end

  local function candidate(path, ...)
    local line = { program.zklua(), "--server=" .. address, "elect", path, ... }
    for _, word in ipairs({ "--", "sh", "-c", SERVICE, log }) do
      line[#line + 1] = word
    end
    running[#running + 1] = program.start(line)
    return running[#running]
  end

  local function logged()
    local file = assert(io.open(log))
    local text = file:read("*a")
    file:close()
    return (text:gsub("\n", ", "))
  end

  it("hands over without overlap; a preferred candidate wins the next election, but preempts nobody", function()
    local a = candidate("/db", "--id", "a", "--priority", "10")
    a:says("leading")
    local b = candidate("/db", "--id", "b")
    await_listing("/db", "1 waiting: b")
    candidate("/db", "--id", "c")
    await_listing("/db", "2 waiting")
    assert.equal("appointed b; it leads /db when a has stepped down\n",
      run("elections", "--appoint", "b", "/db").stdout)
    b:says("leading")
    await_listing("/db", "^/db +b .* 2 waiting: a[^,]* %(priority 10%), c")
    assert.equal("start a, stop a, start b, ", logged())
    b:kill("sigterm")
    a:says("leading.*leading")
    assert.equal("start a, stop a, start b, stop b, start a, ", logged())
  end)

  describe("with --check", function()
    local function checked(path, check, service, ...)
      local line = { program.zklua(), "-s", address, "elect", path, "--check", check, "--check-interval", "100ms", ... }
      for _, word in ipairs({ "--", "sh", "-c", service, log }) do
        line[#line + 1] = word
      end
      running[#running + 1] = program.start(line, { env = { LOG = log } })
      return running[#running]
    end

    it("terminates a stopped service, and only then hands over; a standby runs no check", function()
      -- The check needs an answer from the service.
      local a = checked("/hung", [[: > "$LOG.asked"; while [ -e "$LOG.asked" ]; do sleep 0.02; done]],
        [[trap 'sleep 0.2; echo "stop a" >> "$0"; exit 0' TERM; echo "pid $$"
          while :; do rm -f "$0.asked"; sleep 0.02; done]], "--check-timeout", "1s")
      finally(function() os.remove(log .. ".asked") end)
      local pid = a:says("pid (%d+)")
      a:says("health check passed", "stderr")
      local b = checked("/hung", 'echo "check $ZKLUA_HOLDER" >> "$LOG"', SERVICE, "--id", "b")
      await_listing("/hung", "1 waiting: b")
      uv.kill(tonumber(pid), "sigstop")
      local result = a:finish()
      assert.equal(79, result.code)
      assert.matches("failed %(3 of 3%): timed out after 1 s\n[^\n]*stepping down", result.stderr)
      b:says("health check passed", "stderr")
      assert.matches("^stop a, .*check b, ", logged())
    end)

    it("kills what ignores SIGTERM after 5 s, before a standby starts #heavy", function()
      local stubborn = [[trap '' TERM; echo leading; while :; do echo old >> "$0"; sleep 0.02; done]]
      local parent = checked("/parent", '[ ! -e "$LOG.sick" ]', stubborn)
      local child = checked("/child", '[ ! -e "$LOG.sick" ]', "(" .. stubborn .. ") & wait")
      finally(function() os.remove(log .. ".sick") end)
      parent:says("health check passed", "stderr")
      child:says("health check passed", "stderr")
      local standbys = { candidate("/parent", "--id", "b"), candidate("/child", "--id", "b") }
      local began = zk.now()
      assert(io.open(log .. ".sick", "w")):close()
      for _, standby in ipairs(standbys) do
        standby:says("leading")
        assert.is_true(zk.now() - began >= 5)
      end
      assert.same({ 79, 79 }, { child:finish().code, parent:finish().code })
      assert.matches("start b, $", logged())
    end)

    it("still terminates a failing service after another candidate was appointed", function()
      local a = checked("/appointed", '[ ! -e "$LOG.sick" ]', [[trap 'trap - TERM' TERM; echo leading
        while :; do sleep 0.02; done]], "--fall", "15")
      finally(function() os.remove(log .. ".sick") end)
      a:says("leading")
      a:says("health check passed", "stderr")
      local b = candidate("/appointed", "--id", "b")
      await_listing("/appointed", "1 waiting: b")
      assert(io.open(log .. ".sick", "w")):close()
      a:says("health check failed", "stderr")
      assert.equal(0, run("elections", "--appoint", "b", "/appointed").code)
      b:says("leading")
    end)

    it("ignores the failures of a slow start, and a failure between passes", function()
      local a = checked("/slow", [[echo >> "$LOG"; n=$(wc -l < "$LOG"); [ $n -gt 6 ] && [ $n -ne 8 ] && [ $n -ne 9 ] ]],
        [[until [ $(wc -l < "$0") -gt 11 ]; do sleep 0.02; done]])
      local result = a:finish()
      assert.equal(0, result.code)
      assert.equal("failed: passed failed (1 of 3): failed (2 of 3): passed ",
        (result.stderr:gsub("[^\n]*health check ([^:\n]*:?)[^\n]*\n", "%1 ")))
    end)

    it("counts failures after the start period", function()
      local result = checked("/never", "false", "sleep 60", "--check-start-period", "500ms", "--fall", "1"):finish()
      assert.equal(79, result.code)
      assert.is_true(result.seconds >= 0.5)
    end)

    it("continues after SIGHUP, and does not cut a shutdown short", function()
      local a = checked("/graceful", '[ ! -s "$LOG" ]', [[trap 'echo reloaded' HUP; echo leading
        trap 'echo closed > "$0"; sleep 0.6; exit 3' TERM; while :; do sleep 0.02; done]], "--fall", "1")
      a:says("leading")
      a:says("health check passed", "stderr")
      a:kill("sighup")
      a:says("reloaded")
      a:kill("sigterm")
      assert.equal(3, a:finish().code)

      local b = checked("/reloaded", '[ ! -e "$LOG.sick" ]',
        [[trap ': > "$0.sick"' HUP; echo leading; while :; do sleep 0.02; done]])
      finally(function() os.remove(log .. ".sick") end)
      b:says("leading")
      b:says("health check passed", "stderr")
      b:kill("sighup")
      assert.equal(79, b:finish().code)
    end)
  end)

  it("exits after SIGHUP and SIGTERM, even if it loses the leadership while its command stops", function()
    local a = program.start({ program.zklua(), "-s", address, "elect", "/reload", "--", "sh", "-c",
      [[trap 'echo reloaded' HUP; trap 'trap - TERM; echo stopping' TERM; echo leading
        while :; do sleep 0.02; done]] })
    running[1] = a
    a:says("leading")
    candidate("/reload", "--id", "b")
    await_listing("/reload", "1 waiting: b")
    a:kill("sighup")
    a:says("reloaded")
    a:kill("sigterm")
    a:says("stopping")
    assert.equal(0, run("elections", "--appoint", "b", "/reload").code)
    assert.equal(70, a:finish().code)
  end)

  it("appoints by the default id", function()
    candidate("/default", "--id", "a"):says("leading")
    local standby = candidate("/default")
    local id = await_listing("/default", "1 waiting: (%S+)")
    assert.equal(0, run("elections", "/default", "--appoint", id).code)
    standby:says("leading")
    assert.matches("^start a, stop a, start [^/]+/" .. standby.pid .. ", $", logged())
  end)

  it("keeps an id that equals a relative path in the console", function()
    local result = program.run({ program.zklua(), "-s", address },
      { stdin = "elect --id web web -- printenv ZKLUA_HOLDER\n" })
    assert.equal("web\n", result.stdout, result.stderr)
  end)

  it("completes an action in the console #extra", function()
    local console = terminal.start({ program.zklua(), "--server", address }, { env = { XDG_STATE_HOME = log } })
    console:shows(">")
    console:type("queue ta\t/zookeeper/c\t")
    console:shows("queue take /zookeeper/config")
    console:hang_up()
  end)
end)

describe("elect", function()
  for options, wanted in pairs({
    ["--id ''"] = "--id is empty",
    ["--id " .. ("x"):rep(201)] = "expected 1 to 200 bytes, got 201",
    ["--id a__REVOKE__"] = "its ending is reserved",
    ["--fall 2"] = "--fall requires --check",
    ["--check-start-period 1"] = "--check-start-period requires --check",
    ["--check ' '"] = "--check is empty",
    ["--check true --check-start-period soon"] = "--check-start-period: ",
    ["--check true --check-interval 0"] = "expected at least 100ms",
    ["--priority -1"] = "invalid --priority -1: expected 0 to 999",
    ["--priority 1000"] = "invalid --priority 1000: expected 0 to 999",
    ["--priority high"] = "expected an integer",
    ["--priority 1 --dialect prefix=n"] = "--priority cannot be used with --dialect prefix",
  }) do
    it("rejects " .. options:sub(1, 40), function()
      local _, message, code = desks.new():run("elect /e " .. options .. " -- true")
      assert.equal("USAGE", code)
      assert.matches(wanted, message, 1, true)
    end)
  end
end)

describe("elections --appoint", function()
  local desk, elections, tasks

  -- Returns the term of the first id; the others stand by.
  local function stand(options, ...)
    local term
    for i, id in ipairs({ ... }) do
      local election = desk.client:election("/e", { id = id, dialect = options.dialect, mode = options.mode })
      elections[i] = election
      term = term or assert(election:latch())
      tasks[#tasks + 1] = i > 1 and zk.spawn(election.latch, election) or nil
      while not options.mode and #election:candidates() < i do
        zk.sleep(0.001)
      end
    end
    return term
  end

  local function refused(line, code, text)
    local _, message, actual = desk:run(line)
    assert.equal(code, actual, message)
    assert.matches(text, message, 1, true)
  end

  before_each(function()
    desk, elections, tasks = desks.new(), {}, {}
  end)

  after_each(function()
    for _, election in ipairs(elections) do
      election:resign()
    end
    desk.client:close()
  end)

  for _, dialect in ipairs({ "curator", "kazoo", "apache", { prefix = "n_" }, { prefix = "node" }, { prefix = "" } }) do
    it("finds the dialect " .. (dialect.prefix or dialect), function()
      local term = stand({ dialect = dialect }, "a", "b", "c")
      assert(desk:run("elections --appoint c /e"))
      assert(term.asked:wait(30))
      refused("elections --appoint a /e", "BUSY", "a is stepping down")
      term:release()
      assert(tasks[2]:wait(30))
      assert.equal("c", elections[1]:leader().id)
    end)
  end

  it("takes a long id as it is listed", function()
    local term = stand({}, "a", ("h"):rep(63) .. "/4711")
    assert(desk:run(("elections --appoint %s /e"):format(desk:run("elections /e"):match("waiting: (%S+)"))))
    assert(term.asked:wait(30))
  end)

  it("prints JSON", function()
    stand({}, "a", "b")
    local record = json.decode(assert(desk:run("elections --json --appoint b /e")))
    assert.same({ "/e", "b", "a" }, { record.path, record.appointed.id, record.previous.id })
  end)

  it("writes nothing for the leader, a dry run, --readonly or a mistake", function()
    stand({}, "a", "b", "twin", "twin")
    assert(desk.client:lock("/l"):acquire())
    assert.equal("a is already the leader of /e\n", desk:run("elections --appoint a /e"))
    assert.equal("", desk:run("elections --dry-run --appoint b /e"))
    assert.equal("would hand /e over from a to b\n", desk.said)
    refused("elections --appoint x /e", "NONODE", '"x" is not a candidate in election /e; the candidates are:\n  a ')
    refused("elections --appoint twin /e", "USAGE", '"twin" is ambiguous')
    refused("elections --appoint b /missing", "NONODE", "no election at /missing")
    refused("elections --appoint b /", "NONODE", "no election at /;")
    refused("elections --appoint b /l", "NONODE", "no election at /l, only a lock")
    refused("elections --appoint b /e*", "NONODE", "takes no wildcards")
    refused("elections --appoint b", "USAGE", "exactly one PATH")
    refused("elections --appoint '' /e", "USAGE", "--appoint is empty")
    refused("elections --appoint b --break /e", "USAGE", "cannot be used with --break")
    desk.shell.readonly = true
    refused("elections --appoint b /e", "READONLY", "--readonly")
    for _, one in ipairs(elections[1]:candidates()) do
      assert.equal(0, desk.client:exists(one.path).version)
    end
  end)

  it("rejects a LeaderLatch", function()
    stand({ dialect = "curator-latch" }, "a", "b")
    refused("elections --appoint b /e", "USAGE", "a LeaderLatch would miss its turn")
  end)

  it("rejects a static election", function()
    stand({ mode = "static" }, "a")
    refused("elections --appoint a /e", "USAGE", "a static election")
  end)

  it("rejects the election of another program", function()
    assert(desk.client:create("/controller", '{"version":1,"brokerid":3,"timestamp":"1"}', { ephemeral = true }))
    refused("elections --appoint 3 /controller", "USAGE", "it belongs to kafka")
  end)

  it("needs a web UI that may write", function()
    local verb, args = verbs.find("elections"), { path = { "/e" }, appoint = "b" }
    assert.equal("READONLY", select(2, rules.new({}, {})("elections", verb, args)))
    assert.is_nil(rules.new({ write = true }, {})("elections", verb, args))
  end)
end)
