-- An argument or option that has no effect is a usage error, except for those that wrappers and aliases need.
local desks = require "support.shell"
local files = require "support.file"
local program = require "support.program"
local uv = require "luv"
local verbs = require "zklua.cli.verbs"
local words = require "zklua.cli.shell.words"

local unpack = table.unpack or unpack

local ZKLUA = program.zklua()

-- Returns a line with and without the parts in brackets.
local function variants(line)
  return (line:gsub("[][]", "")), (line:gsub("%b[]", ""))
end

describe("in a command #once", function()
  -- Returns the outcome of a line on a new server, and its standard error.
  local function run(line, options)
    local desk = desks.new(options)
    desk.shell:use(desk.client, { servers = "memory:" }) -- `queue` requires that servers are named
    for _, preparation in ipairs({ "create -p /a/b text", "queue put /q one two three" }) do
      assert(desk:run(preparation))
    end
    assert(assert(desk.client:queue("/q"):take()):fail("broken"))
    local out, message, code = desk:run(line)
    local said = desk.said
    local outcome = { code = code, out = out and out:gsub("%d", ""):gsub("/[%w_-]*%-[%w_-]*", "/ITEM"),
      data = desk.client:get("/a/b"), ready = desk.client:queue("/q"):size({ state = "ready" }),
      dead = #desk.client:queue("/q"):failed() }
    desk.client:close()
    return outcome, said, message
  end

  local COMPAT, ZKCLI = { compat = true }, { zkcli = true, compat = true }
  local SEPARATOR = "to run a program, put -- before it"

  for _, row in ipairs({
    { "queue take /q cat", "queue: the argument DATA applies only to `queue put`, `remove`, `retry` and `discard`; "
      .. SEPARATOR .. ": queue take PATH -- COMMAND" },
    { "queue take -a -n --tries 3 /q ./send.sh", SEPARATOR },
    { "queue take /q a -- cat", "the argument DATA applies only" },
    { "queue take -a -n /q --", "missing the command to run" },
    { "watch -i /a --", "missing the command to run" },
    { "watch /a ./reload.sh", SEPARATOR },
    { "once /job ./report.sh", SEPARATOR },
    { "register web h:80 ./server", SEPARATOR },
    { "lock /l ./report.sh", "put it after --" },
    { "queue retry -d 1h /q", "queue: --delay applies only to `queue put`; remove it" },
    { "queue retry -p 1 /q", "--priority applies only" },
    { "queue retry --all /q name", "name the dead letters or use --all, not both" },
    { "queue retry --all /q -- name", "name the dead letters or use --all, not both" },
    { "queue failed /q name", "the argument DATA applies only" },
    { "queue failed /q -- cat", "the text after -- applies only" },
    { "queue take --delay 1h /q", "--delay applies only" },
    { "queue take -np1 /q", "--priority applies only" },
    { "queue take -t 3 /q", "--tries applies only to `queue take PATH -- COMMAND`" },
    { "queue take --drain 1 /q", "--drain applies only" },
    { "queue put --tries 3 /q x", "--tries applies only" },
    { "queue put -a /q x", "--all applies only" },
    { "queue put /q x -- y", "put all items before --, or all after it" },
    { "queue discard --all -d 5 /q", "--delay applies only" },
    { "queue discard -n --all /q", "--nonblock applies only to `queue take`" },
    { "queue put -w 10m /q x", "--wait applies only" },
    { "queue remove --id a --id b /q", "give --id only once" },
    { "queue retry -n /q", "--nonblock applies only" },
    { "queue remove -w 1h --id a /q", "--wait applies only" },
    { "queue peek -p 1 /q", "unknown action" },
    { "once --status -e 1h /job", "once: --every cannot be used with --status; remove one of them" },
    { "once --status --no-container /job", "--no-container cannot be used with --status" },
    { "once --status /job -- true", "the text after -- applies only without --status" },
    { "once --list --force", "--force cannot be used with --list" },
    { "watch -i /a", "--initial applies only with a command after --" },
    { "cp -A @/none/a @/none/b", "--no-acl applies only if FROM or TO is on a server" },
    { "top -d 0", "invalid --delay 0: expected at least 1" },
    { "every 0 pwd", 'invalid TIME "0": expected at least 100ms' },
    { "doctor --data /none zk1:2181", "the argument WHERE cannot be used with --data" },
    { "doctor /none --skip disc", 'invalid --skip "disc"' },
    { "removewatches -c -d /a", "--data cannot be used with --children" },
    { "removewatches -p -a /a", "--any cannot be used with --persistent" },
    { "page --write --dry-run", "--dry-run cannot be used with --write" },
    { "redo --literal 1", "--literal applies only as part of the repeated line" },
    { "locks --break -w /a", "locks: --watch cannot be used with --break" },
    { "cd --dry-run /a", "--dry-run applies only to commands that write" },
    { "addauth --dry-run digest a:b", "--dry-run applies only" },
    { "addWatch --dry-run /a", "--dry-run applies only", { interactive = true } },
    { "removewatches --dry-run /a", "--dry-run applies only" },
    { "printwatches --dry-run off", "--dry-run applies only" },
    { "quit --dry-run", "--dry-run applies only" },
    { "set -v 7 /a/b offset -1", "too many arguments" }, { "set -v 0 /a/b new 7", "too many arguments" },
    { "delete -v 0 /a/b 7", "must begin with /" },
    { "set --acl read /a/b x", "set: --acl requires --create" },
    { "set --acl read /a/b x", "set: --acl requires --create", ZKCLI },
    { "wait --exact /a", "wait: --exact requires --value" },
    { "register --dialect spring --scheme tri web h:80", "register: --scheme requires --dialect dubbo" },
  }) do
    it("rejects " .. row[1] .. (row[3] == ZKCLI and " as zkCli.sh" or ""), function()
      local outcome, said, message = run(row[1], row[3])
      assert.same({ "USAGE", "text", 2, 1, "" }, { outcome.code, outcome.data, outcome.ready, outcome.dead, said })
      assert.matches(row[2], message, 1, true)
    end)
  end

  -- Each line must do and print the same with and without the parts in brackets. The last field is its error code.
  for _, row in ipairs({
    { "queue take -n [-w 60] /q" }, { "queue take [--quiet] /q" }, { "queue put [--quiet] /q x" },
    { "queue failed [-a --container] /q" }, { "queue retry [--all --yes] /q" }, { "queue put [--id a] --id b /q x" },
    { "once --status [-n -w 1 -E 3 --quiet] /job" }, { "once --list [-w 1]" },
    { "get -b [-x] /a/b" }, { "get -x [--as text] /a/b" }, { "get --json [-b] /a/b" },
    { "get [-x] /a/b", { json = true } }, { "get [--as json] /a/b", COMPAT }, { "get /a/b [watch]", COMPAT },
    { "get [--literal --dry-run] /a/b" }, { "config --json [-c]" }, { "ls -R [-s] /a" }, { "ls -s [-s] /a" },
    { "setAcl -R [-s] /a open", COMPAT }, { "elections --break [-l] /a", nil, "EMPTY" },
    { "find [-n a] --name=b /a" }, { "set [-v 7] /a/b new -v 0" }, { "every -n 1 1 tree [-L 0] -L 1 /a" },
    { "get [-w] /a/b", COMPAT }, { "ls [-w] /a", COMPAT }, { "stat [-w] /a", COMPAT }, { "config [-w]", COMPAT },
    { "set -v 0 [-v 7] /a/b new", ZKCLI }, { "removewatches -c [-d] /a", ZKCLI, "NOWATCHER" },
  }) do
    it("accepts " .. row[1], function()
      local with, without = variants(row[1])
      local outcome, said = run(with, row[2])
      assert.same({ run(without, row[2]) }, { outcome, said, (select(3, run(with, row[2]))) })
      assert.equal(row[3], outcome.code)
    end)
  end

  it("knows the checks of `doctor` that are not in its lists", function()
    local _, _, message = run("doctor /none --skip start,certificate,coverage,majority,sequences,returns")
    assert.not_matches("--skip", message, 1, true)
  end)

  describe("with an alias", function()
    -- Runs `line`, whose command is an alias that has the words `defaults`.
    local function run_alias(defaults, line)
      local function find(name)
        local verb, real, before = verbs.find(name == "alias" and defaults:match("%S+") or name)
        return verb, real, name == "alias" and words.texts(defaults:match(" .*")) or before
      end
      return run("alias " .. line, { find = find })
    end

    for _, row in ipairs({
      { "tree -L 0", "-L 1 /a", "tree -L 1 /a" },
      { "queue -at3 --backoff 1 --max-backoff 2", "put /q x", "queue put /q x" },
      { "queue --container", "put --no-container /q x", "queue put /q x" },
      { "queue -n", "put /q x", "queue put /q x" },
      { "once -e 1h --force", "--list", "once --list" },
    }) do
      it(("ignores the options of `%s` that have no effect in `%s`"):format(row[1], row[2]), function()
        assert.same({ run(row[3]) }, { run_alias(row[1], row[2]) })
      end)
    end

    for _, row in ipairs({
      { "queue take -a -n --tries 3", "/q", "--tries applies only to `queue take PATH -- COMMAND`; " .. SEPARATOR },
      { "queue -n --timeout 5m", "take /q", "--timeout applies only" },
      { "queue discard -n --all", "/q", "--nonblock applies only" },
      { "set --acl creator", "/a/b secret", "--acl requires --create" },
      { "queue discard --all -d 1h", "/q", "--delay applies only" },
      { "queue discard --all -t 5", "/q", "--tries applies only" },
      { "page --dry-run", "--write", "--dry-run cannot be used with --write" },
      { "queue --id x", "retry /q", "--id applies only" },
      { "watch --output app.conf", "-R /a -- true", "--output cannot be used with --recursive" },
      { "elections --appoint b", "--break --yes /e", "--appoint cannot be used with --break" },
    }) do
      it(("rejects `%s` after `%s`, which has asked for another action"):format(row[2], row[1]), function()
        local outcome, _, message = run_alias(row[1], row[2])
        assert.same({ "USAGE", 2, 1 }, { outcome.code, outcome.ready, outcome.dead })
        assert.matches(row[3], message, 1, true)
      end)
    end

    it("rejects such an option if it is also typed, and an argument of the alias", function()
      assert.matches("--tries applies only", select(3, run_alias("queue -t 3", "put -t 5 /q x")), 1, true)
      assert.matches(SEPARATOR, select(3, run_alias("queue take /q ./send.sh", "-a -n")), 1, true)
    end)
  end)
end)

describe("the executable #once", function()
  local server, address, folder

  setup(function()
    server = program.start({ ZKLUA, "server", "--memory", "--port", "0" })
    address = "127.0.0.1:" .. server:says("127%.0%.0%.1:(%d+)", "stderr")
    folder = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/no-effect-XXXXXX"))
  end)

  teardown(function()
    server:kill("sigterm")
    server:finish()
    program.run({ "rm", "-r", folder })
  end)

  local function run(line, stdin)
    return program.run({ ZKLUA, "-s", address, unpack(words.texts(line)) }, { stdin = stdin })
  end

  for _, row in ipairs({
    { "lock [-E 3 --quiet] /l -- echo ran" }, { "semaphore -n [-w 60] /s 2 -- echo ran" },
    { "[--json --compat -n] -", "print(1)" }, { "[--readonly] -e 'print(1)'" },
    { "[-timeout 9000] -timeout 8000 ls /zookeeper" }, { "[--request-max 2M] ls --request-max 3M /zookeeper" },
  }) do
    it("accepts " .. row[1] .. (row[1]:find("^lock") and "" or " #heavy"), function()
      local with, without = variants(row[1])
      local result, expected = run(with, row[2]), run(without, row[2])
      assert.same({ 0, expected.stdout, "" }, { result.code, result.stdout, result.stderr })
    end)
  end

  it("leaves the items in the queue if the -- before a worker's program is missing", function()
    assert.equal(0, run("queue put /mail one two three").code)
    local result = run("queue take -a -n --tries 3 /mail ./send.sh")
    assert.same({ 64, "" }, { result.code, result.stdout })
    assert.matches("put -- before it", result.stderr, 1, true)
    assert.equal("one\ntwo\nthree\n", run("queue take -a -n /mail").stdout)
  end)

  it("rejects a line before it connects", function()
    local result = program.run({ ZKLUA, "-s", "local:" .. folder .. "/unused", "queue", "take", "/q", "cat" })
    assert.same({ 64 }, { result.code, (uv.fs_stat(folder .. "/unused")) })
  end)

  it("rejects arguments that the code of -e cannot read", function()
    local result = run("-e 'print(1)' job.lua")
    assert.same({ 2, "" }, { result.code, result.stdout })
    assert.matches("the arguments after -e CODE are not run", result.stderr, 1, true)
  end)

  it("uses the last -s", function()
    local result = program.run({ ZKLUA, "-s", "memory:", "-server", address, "create", "/second" })
    assert.same({ "", 0 }, { result.stderr, run("get /second").code })
  end)

  it("accepts the options that zkCli.sh skips, with a warning", function()
    assert(uv.fs_symlink(assert(uv.fs_realpath(ZKLUA)), folder .. "/zkCli.sh"))
    local result = program.run({ folder .. "/zkCli.sh", "-server", address, "-client-configuration", "x",
      "--auth=a:b", "-waitforconnection", "ls", "-w", "/zookeeper" })
    assert.same({ 0, "[config, quota]\n" }, { result.code, result.stdout })
    assert.equal("zklua: warning: -client-configuration has no effect: zklua does not read that file; use -server "
      .. "tls:HOST:PORT for TLS\nzklua: warning: --auth has no effect: zkCli.sh has no such option\n", result.stderr)
  end)

  it("is silent about options that Lua code obeys", function()
    local result = run("--literal -r -timeout 9000 -e 'io.write(1)' -e 'io.write(arg[1])' 2")
    assert.same({ "12", "" }, { result.stdout, result.stderr })
  end)

  it("does not pass an alias's option that has no effect to the process that runs the command", function()
    assert(os.execute("mkdir " .. folder .. "/zklua"))
    files.write(folder .. "/zklua/rc.lua", 'aliases = { job = "once --container -e 1h" }')
    local result = program.run({ ZKLUA, "-s", address }, { env = { XDG_CONFIG_HOME = folder },
      stdin = ("job --no-container -t 2 /job -- echo ran -t\n"):rep(2) })
    assert.same({ 0, "ran -t\n", "" }, { result.code, result.stdout, result.stderr })
  end)

  it("rejects the options of `history PATH` where it lists input lines", function()
    local result = run("", "history -n 3\n")
    assert.equal(2, result.code)
    assert.matches("line 1: history: --last applies only to `history PATH`", result.stderr, 1, true)
  end)

  it("writes nothing in a dry run of redo, close or connect", function()
    local result = run("", "create -e /f x\nclose --dry-run\nconnect --dry-run\nget /f\n")
    assert.same({ 0, "/f\nx\n" }, { result.code, result.stdout })
    local desk = desks.new()
    desk.shell.console = { history = { lines = { "create /r" } }, run = function(_, line) return desk:run(line) end }
    assert(desk:run("redo --dry-run 0"))
    assert.same({ "would run create /r\n", false }, { desk.said, (desk.client:exists("/r")) })
  end)

  it("lets `page` name other servers than -s", function()
    local page = program.start({ ZKLUA, "-s", "memory:", "page", "-n", "-s", address })
    page:says("http://")
    page:kill("sigterm")
    assert.not_matches("warning", page:finish().stderr)
  end)

  for _, line in ipairs({
    "--memory --listen 127.0.0.2:0 --listen 127.0.0.1:0",
    "--memory --port 0 --slow 1 --slow 2 --slow 3",
    "--memory --port 0 --port 0 --history 0",
    "--data DIR --port 0 --history 1d --history-size 1G",
  }) do
    it("accepts server " .. line, function()
      local started = program.start({ ZKLUA, "server", unpack(words.texts((line:gsub("DIR", folder .. "/data")))) })
      started:says("127%.0%.0%.1:%d+", "stderr")
      started:kill("sigterm")
      local result = started:finish()
      assert.equal(0, result.code, result.stderr)
      assert.not_matches("warning: ", result.stderr, 1, true)
    end)
  end
end)
