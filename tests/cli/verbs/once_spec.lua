-- `zklua once`: the backoff, the time limits, --force and the listings. Its supervision is in hold_spec.lua.
local json = require("zklua.cli.display.json")
local ports = require("support.ports")
local program = require("support.program")
local proxies = require("support.proxy")
local uv = require("luv")
local zkserver = require("support.zkserver")

describe("zklua once #once", function()
  local server, path

  setup(function()
    server = zkserver.shared()
  end)

  before_each(function()
    path = zkserver.fresh_path("once")
  end)

  -- Runs a shell line in which `z` is zklua and $P a new path.
  local function run(line)
    return program.start({ "sh", "-c", 'z() { "$Z" "$@"; }; ' .. line },
      { env = { Z = program.zklua(), P = path, ZKLUA_SERVER = server.connect_string } }):finish()
  end

  local function expect(line, code, stdout, stderr)
    local result = run(line)
    assert.same({ code, stdout, stderr },
      { result.code, result.stdout, (result.stderr:gsub(path:gsub("%p", "%%%0"), "P")) }, line)
  end

  local function records(line)
    local list = {}
    for text in run(line).stdout:gmatch("[^\n]+") do
      list[#list + 1] = json.decode(text)
    end
    return list
  end

  it("waits for the backoff after another host's failure, and then runs", function()
    expect("z once $P -- false; z once $P --backoff 500ms -- echo again", 0, "again\n", "")
    local runs = records("z once --status --json $P")
    assert.is_true(runs[2].start - runs[1].start - runs[1].seconds >= 0.498)
  end)

  it("is not blocked by a host that was killed during its backoff #heavy", function()
    expect([[z once $P -- false
      "$Z" once $P --tries 7 --backoff 1h -- echo never &
      until [ "$(z get $P/runs)" = tries=7 ] && [ -z "$(z ls $P/lock 2>/dev/null)" ]; do sleep 0.05; done
      kill -9 $!
      z once $P --backoff 1ms -- echo again]], 0, "again\n", "")
  end)

  it("stops a run and its children at --timeout, and counts it as failed even with status 0 #heavy", function()
    local result = run([[z once $P -t 1 --timeout 2 -- sh -c 'trap "exit 0" TERM; sleep 600 & echo $!; wait']])
    local reason = "TIMEOUT: the run exceeded its time limit of 2 s"
    assert.same({ 124, ("zklua: %s; the command of %s was stopped\n"):format(reason, path) },
      { result.code, result.stderr })
    assert.is_nil((uv.kill(assert(tonumber(result.stdout)), 0)))
    local job = records("z once --list --json $P")[1]
    assert.same({ true, reason }, { job.exhausted, job.last.reason })
    expect("z once $P --force --timeout 1h -- sh -c 'exit 3'", 3, "", "")
  end)

  it("runs an exhausted or done job with --force", function()
    expect("z once $P -t 1 -- false; z once $P -t 1 -- echo never 2>/dev/null", 76, "", "")
    expect("z once $P -t 1 --backoff 1h --force -- echo 1; z once $P --force -- echo 2; z once $P -t 1 -- echo never",
      0, "1\n2\n", "")
  end)

  it("reports a call that gives up because three of its host wait, which then take over #heavy", function()
    local result = run([[z once $P -e 100ms -- sh -c 'for n in 2 3 4; do
        "$Z" once $P -e 100ms -- echo again &
        until [ "$("$Z" ls $P/lock | grep -c lock-)" = $n ]; do sleep 0.05; done
      done
      sleep 0.1; "$Z" once $P -e 100ms -- echo never; echo $?; exit 3' | cat]])
    assert.equal("75\nagain\n", result.stdout)
    assert.matches("BUSY: [^\n]+ 3 calls from this host are already waiting", result.stderr)
  end)

  describe("with -n or -w", function()
    -- Returns a shell line that runs `line`, which has no single quotes, while a run of the job is in progress.
    local function during_a_run(line)
      return ("z once $P -- sh -c '%s'"):format((line:gsub("%f[%w]z ", '"$Z" ')))
    end

    it("leaves no call waiting behind a run that hangs", function()
      expect(during_a_run([[for flags in -n --nonblock "-w 0" "--wait 50ms" "-n --force"; do
          { z once $P $flags --quiet -- echo never; echo $?; } &
        done; wait; z ls $P/lock | grep -c lock-]]), 0, "75\n75\n75\n75\n75\n1\n", "")
      assert.equal(1, #records("z once --status --json $P"))
    end)

    it("reports the holder, and exits with the status of -E", function()
      local result = run(during_a_run([[z once $P -n -- echo never; echo $?
        z once $P -w 0 -E 9 -- echo never; echo $?
        z once $P -n --conflict-exit-code 0 --quiet -- echo never; echo $?]]))
      assert.equal("75\n9\n0\n", result.stdout)
      assert.matches("^zklua: BUSY: [^\n]+ held by [^\n]+\nzklua: BUSY: [^\n]+\n$", result.stderr)
    end)

    it("takes over a run that fails within the wait #heavy", function()
      expect(during_a_run([[z once $P -w 1h -- echo again &
        while kill -0 $! && [ "$(z ls $P/lock | grep -c lock-)" != 2 ]; do sleep 0.05; done
        exit 3]]) .. " | cat", 0, "again\n", "")
    end)

    it("exits at once if the backoff is longer than the wait, and waits for a shorter one", function()
      expect("z once $P -- false; z once $P --backoff 1h -w 30m --quiet -- echo never", 75, "", "")
      local result = run("z once $P --backoff 1h -n -E 9 -- echo never")
      assert.same({ 9, "" }, { result.code, result.stdout })
      assert.matches("its next attempt is due in", result.stderr, 1, true)
      expect("z once $P --backoff 1h -n --force -- false; z once $P --backoff 50ms -w 1h -- echo again",
        0, "again\n", "")
    end)

    it("keeps the status of COMMAND, of a done job and of an exhausted one", function()
      local once = "z once -t 1 -n -E 9 --quiet "
      expect(once .. "$P/a -- echo ran; " .. once .. "$P/a -- echo never", 0, "ran\n", "")
      expect(once .. "$P/b -- sh -c 'exit 75'", 75, "", "")
      local result = run(once .. "$P/b -- echo never")
      assert.same({ 76, "" }, { result.code, result.stdout })
      assert.matches("EXHAUSTED", result.stderr, 1, true)
    end)

    it("reports a dead or hung server with status 69, even with -E and --quiet #heavy", function()
      local hung = uv.new_tcp()
      finally(function() hung:close() end)
      assert(hung:bind("127.0.0.1", 0) and hung:listen(8, function() end))
      for _, port in ipairs({ ports.reserve(1)[1], hung:getsockname().port }) do
        for _, words in ipairs({ "once -w 0", "-timeout 300 once -n" }) do
          local result = run(("z -s 127.0.0.1:%d %s -E 0 --quiet $P -- echo never"):format(port, words))
          assert.same({ 69, "" }, { result.code, result.stdout })
          assert.matches("could not connect", result.stderr, 1, true)
        end
      end
    end)

    it("behaves as lock does, also in piped commands and with global options #heavy", function()
      for _, line in ipairs({ "z --json @ -n -- true", "z @ --json -n --quiet -- true", "z --compat @ -n -- true",
        "z @ -n -w 1h --quiet -- true", "z @ -n -E 256 -- true", "z @ -w soon -- true",
        'echo "@ -n --quiet -- true" | z ', 'echo "@ -w 0 -E 9 --quiet -- true" | z ' }) do
        local results = {}
        for i, words in ipairs({ "lock $P/lock", "once $P" }) do
          local result = run(('z lock $P/lock -- sh -c \'%s\''):format((line:gsub("@", words):gsub("z ", '"$Z" '))))
          results[i] = { result.code, (result.stdout .. result.stderr):gsub("once", "lock"):gsub("%d+", "N") .. "" }
        end
        assert.same(results[1], results[2], line)
      end
    end)

    it("does not take the global -n or an argument of COMMAND for its own", function()
      expect("z once $P -- false; z -n once $P --backoff 500ms -- printf '%s ' -n -w -E --quiet",
        0, "-n -w -E --quiet ", "")
    end)
  end)

  it("lists jobs with their last run, and marks the failed and exhausted ones", function()
    expect([[z once $P/a -e 1h -- true; z once $P/b/c -e 1h -- false; z once $P/d -e 1h -t 1 -- false
      z once $P/e -e 1ms -t 1 -- false; sleep 1
      z create -p $P/old/runs/run-0000000000 'failed ann/1' >/dev/null 2>&1
      z create -p $P/other/runs/run-0000000000 '{"build": 1}' >/dev/null 2>&1]], 0, "", "")
    local result = run("z once $P/f -- \"$Z\" --readonly once --list $P")
    assert.same({ 0, "" }, { result.code, result.stderr })
    assert.equal([[
/a ok ID exit status 0
/b/c FAILED ID exit status 1 (1 of 3 attempts failed)
/d EXHAUSTED ID exit status 1 (1 of 1 attempts failed)
/e FAILED ID exit status 1
/f running ID running
/old FAILED ID failed
]], (result.stdout:gsub(path:gsub("%p", "%%%0"), ""):gsub(" +", " "):gsub("%S+/%d+ %S+Z %S+", "ID")))
    local job = records("z once --list --json $P/d")[1]
    assert.same({ path = path .. "/d", running = false, failed = true, exhausted = true, failed_attempts = 1, tries = 1,
      every = 3600, last = { id = job.last.id, start = job.last.start, seconds = job.last.seconds, state = "failed",
        reason = "exit status 1" }, runs = 1 }, job)
  end)

  for name, copy in pairs({ cp = "z cp $P/a $P/b", load = "z dump $P/a - | z load - $P/b" }) do
    it("runs and lists a job like its original after " .. name .. " #heavy", function()
      expect("z once $P/a -- true; z once $P/a --force -- true; sleep 0.3; z once $P/a -e 1ms -- false; "
        .. "{ " .. copy .. "; } >/dev/null 2>&1", 0, "", "")
      local original, copied = records("z once --list --json $P/a")[1], records("z once --list --json $P/b")[1]
      assert.same({ true, original.last.start, original.last_success },
        { copied.failed, copied.last.start, copied.last_success })
      expect("z once $P/b -e 1h -- echo early; z once $P/b -e 0.3 -- echo due", 0, "due\n", "")
    end)
  end

  it("warns about a run that was copied without its start #heavy", function()
    expect("z once $P/a -e 1h -- true; z delete $P/a/zklua-starts; z cp $P/a $P/b >/dev/null 2>&1", 0, "", "")
    for line, warning in pairs({
      ["z once $P/b -e 1h -- false"] = "run-0000000000 was copied without its start",
      ["z once --list $P/b"] = "run-0000000000 was copied without its start",
      ["z once --status $P/b"] = "the start of 1 of these runs is unknown",
    }) do
      local result = run(line)
      assert.equal(0, result.code)
      assert.matches(warning, result.stderr, 1, true)
    end
    expect("z once $P/a -e 1h -- false; z once $P/b -- false", 0, "", "")
  end)

  it("asks for the ephemeral nodes only once, however many paths a wildcard matches #heavy", function()
    run("for job in a1 b1 b2 b3; do z once $P/$job -- true; done")
    local proxy = proxies.start(server, nil, 0)
    finally(function() proxy:stop() end)
    for _, command in ipairs({ "once --list", "locks", "queues" }) do
      local connections = {}
      for i, pattern in ipairs({ "a*", "b*" }) do
        local before = proxy.accepted
        assert.equal(0, run(('z -s %s %s "$P/%s"'):format(proxy.connect_string, command, pattern)).code)
        connections[i] = proxy.accepted - before
      end
      assert.same({ 2, 2 }, connections, command)
    end
  end)

  it("reports on standard error that a path has no job", function()
    expect("z once --status $P", 0, "", "zklua: no job has run at P; use `once --list` to find jobs\n")
    expect("z once --list $P", 0, "", "zklua: no jobs found at P, which does not exist\n")
    expect("z create -p $P >/dev/null 2>&1; z once --list $P", 0, "", "zklua: no jobs found at or below P\n")
  end)

  it("rejects meaningless options #heavy", function()
    for line, message in pairs({
      ["-- true"] = "missing argument 'PATH'",
      ["--list --status $P"] = "--list cannot be used with --status; remove one of them",
      ["--list -- true"] = "the text after -- applies only without --status and --list; remove it",
      ["$P --timeout 0 -- true"] = "--timeout must be greater than 0",
      ["$P --max-backoff 1 -- true"] = "--max-backoff requires --backoff",
      ["$P --backoff 2 --max-backoff 1 -- true"] = "--max-backoff (1 s) must be at least --backoff (2 s)",
    }) do
      expect("z once " .. line, 64, "", "zklua: once: " .. message .. "\n")
    end
  end)
end)
