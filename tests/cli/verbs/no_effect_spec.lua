-- Arguments and options that have no effect cause one warning, or a usage error. Ordinary uses cause neither.
local desks = require "support.shell"
local program = require "support.program"
local uv = require "luv"
local verbs = require "zklua.cli.verbs"
local words = require "zklua.cli.shell.words"

local unpack = table.unpack or unpack

local ZKLUA = program.zklua()

local function warnings_in(text)
  local list = {}
  for line in text:gmatch("[^\n]+") do
    list[#list + 1] = line:match("warning: (.*)") or line:match("ignored extra arguments.*")
  end
  return list
end

local function assert_one_warning(expected, text)
  local list = warnings_in(text)
  assert.equal(1, #list, text)
  assert.matches(expected, list[1], 1, true)
end

-- Each row is a line, with what has no effect in brackets, and its warning. The line must do the same without that.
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

  for _, row in ipairs({
    { "queue retry [-d 1h] /q", "queue: --delay has no effect: it applies only to `queue put`" },
    { "queue retry [-p 1] /q", "--priority has no effect" },
    { "queue retry --all /q [name]", "the argument DATA has no effect" },
    { "queue retry --all /q [-- name]", "the text after -- has no effect" },
    { "queue failed /q [name]", "the argument DATA has no effect" },
    { "queue failed /q [-- cat]", "the text after -- has no effect" },
    { "queue take /q [cat]", "the argument DATA has no effect" },
    { "queue take [--delay 1h] /q", "--delay has no effect" },
    { "queue take [-p 1] /q", "--priority has no effect" },
    { "queue take [-t 3] /q", "--tries has no effect: it applies only to `queue take PATH -- COMMAND`" },
    { "queue take -n [-w 60] /q", "--wait limits only the time to connect with --nonblock" },
    { "queue put [--tries 3] /q x", "--tries has no effect" },
    { "queue put [-n] /q x", "--nonblock has no effect" },
    { "queue put [-w 60] /q x", "--wait limits only the time to connect: it applies only to `queue take`" },
    { "queue put [-a] /q x", "--all has no effect" },
    { "queue put /q x [-- y]", "the text after -- has no effect" },
    { "get -b [-x] /a/b", "get: --hex has no effect with --base64" },
    { "get -x [--as text] /a/b", "--as has no effect with --hex" },
    { "get --json [-b] /a/b", "--base64 has no effect with --json" },
    { "get [-x] /a/b", "--hex has no effect with --json", { json = true } },
    { "get [--as json] /a/b", "--as has no effect: it applies only without --compat", { compat = true } },
    { "get [-w] /a/b", "--watch has no effect", { compat = true } },
    { "ls [-w] /a", "--watch has no effect", { compat = true } },
    { "stat [-w] /none", "--watch has no effect", { compat = true } },
    { "config [-w]", "--watch has no effect", { compat = true } },
    { "config --json [-c]", "--connect has no effect with --json" },
    { "ls -R [-s] /a", "--stat has no effect with --recursive" },
    { "setAcl -R [-s] /a open", "--stat has no effect", { compat = true } },
    { "show --at never -b [-x] /a", "--hex has no effect with --base64" },
    { "show --at never --json [--as text] /a", "--as has no effect with --json" },
    { "cp [-A] @/none/a @/none/b", "--no-acl has no effect: it applies only if FROM or TO is on a server" },
    { "top -o none -n 1 [-d 5]", "--delay has no effect with --times 1" },
    { "top -o none [-d 0]", "--delay below 1 s has no effect" },
    { "doctor --data /none [zk1:2181]", "the argument WHERE has no effect with --data" },
    { "doctor /none [--skip disc]", '--skip "disc" has no effect' },
    { "removewatches -c [-d] /a", "--data has no effect with --children" },
    { "removewatches -p [-a] /a", "--any has no effect with --persistent" },
    { "page --write [--dry-run]", "--dry-run has no effect with --write" },
    { "page [-s a:1] --server b:1", "--servers is given more than once" },
    { "queue failed [-a] /q", "--all has no effect" },
    { "redo [--yes] 1", "--yes has no effect" },
    { "locks --break [-w] /a", "locks: --watch has no effect with --break" },
    { "elections --break [-l] /a", "elections: --long has no effect with --break" },
    { "cd [--dry-run] /a", "--dry-run has no effect" },
    { "addauth [--dry-run] digest a:b", "--dry-run has no effect" },
    { "addWatch [--dry-run] /a", "--dry-run has no effect", { interactive = true } },
    { "removewatches [--dry-run] /a", "--dry-run has no effect" },
    { "printwatches [--dry-run] off", "--dry-run has no effect" },
    { "quit [--dry-run]", "--dry-run has no effect" },
    { "find [-n a] --name=b /a", "find: --name is given more than once; only the last value is used" },
    { "set [-v 7] /a/b new -v 0", "--version is given more than once" },
    { "every -n 1 1 tree [-L 0] -L 1 /a", "tree: --depth is given more than once" },
    { "set -v 0 [-v 7] /a/b new", "only the first value is used", { zkcli = true, compat = true } },
    { "getAcl /a [/b]", "ignored extra arguments, as Apache's zkCli does: /b;", { zkcli = true, compat = true } },
    { "get /a/b [/c]", "does: /c;", { zkcli = true, compat = true } },
    { "addauth digest a:b [secret]", "does: ...;", { zkcli = true, compat = true } },
  }) do
    it("warns of " .. row[1], function()
      local with, without = variants(row[1])
      local outcome, said = run(with, row[3])
      assert_one_warning(row[2], said)
      local expected, quiet = run(without, row[3])
      assert.same({ expected, {} }, { outcome, warnings_in(quiet) })
    end)
  end

  for line, expected in pairs({
    ["queue discard --all -d 5 /q"] = "queue: --delay applies only to `queue put`",
    ["queue put --id a --id b /q x"] = "queue: --id may be given only once",
    ["queue take --drain 1 /q"] = "queue: --drain applies only to `queue take PATH -- COMMAND`",
    ["queue peek -p 1 /q"] = "unknown action",
    ["set --acl read /a/b x"] = "set: --acl requires --create",
    ["wait --exact /a"] = "wait: --exact requires --value",
    ["register --dialect spring --scheme tri web h:80"] = "register: --scheme requires --dialect dubbo",
  }) do
    it("rejects " .. line, function()
      local outcome, said, message = run(line)
      assert.same({ "USAGE", "text", 2, 1, "" }, { outcome.code, outcome.data, outcome.ready, outcome.dead, said })
      assert.matches(expected, message, 1, true)
    end)
  end

  it("is silent about ordinary uses, and about requests that are met anyway", function()
    for _, line in ipairs({ "queue put -p 1 -d 5 --container /q x", "queue take -a -n /q", "queue take -w 5 /q",
      "queue failed --container /q", "queue retry --all --yes /q", "queue discard --all /q",
      "get -s --json --literal --dry-run /a/b", "ls -s -s /a", "tree -L 1 --depth 1 /a", "delete --yes --json /a/b",
      "set -c --acl open /a/c x", "wait --exact -v text /a/b", "sync /a", "cp -A /a /c", "config -s" }) do
      local outcome, said = run(line)
      assert.same({ "" }, { said, outcome.code }, line)
    end
    assert.equal("", select(2, run("doctor /none --skip start,certificate,coverage,majority,sequences,returns")))
  end)

  it("lets a line override the options of an alias", function()
    local function find(name)
      local verb, real, before = verbs.find(name)
      return verb, real, name == "tree" and { "-L", "0" } or before
    end
    local outcome, said = run("tree -L 1 /a", { find = find })
    assert.same({ "/a\n  b\n", "" }, { outcome.out, said })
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
    { "lock [-E 3] /l -- echo ran", "lock: --conflict-exit-code has no effect: it applies only with --nonblock" },
    { "semaphore -n [-w 60] /s 2 -- echo ran", "--wait limits only the time to connect with --nonblock" },
    { "[--readonly] -e 'print(1)'", "--readonly has no effect on Lua code: it applies only to commands" },
    { "[--json] -", "--json has no effect on Lua code", "print(1)" },
    { "[--compat] -", "--compat has no effect on Lua code", "print(1)" },
    { "[-timeout 9000] -timeout 8000 ls /zookeeper", "-timeout is given more than once" },
    { "[--request-max 2M] ls --request-max 3M /zookeeper", "--request-max is given more than once" },
    { "[-n] -e 'print(1)'", "-n has no effect on Lua code" },
    { "-e 'print(1)' [job.lua]", "the arguments after -e CODE have no effect" },
  }) do
    it("warns of " .. row[1] .. (row[1]:find("^lock") and "" or " #heavy"), function()
      local with, without = variants(row[1])
      local result, expected = run(with, row[3]), run(without, row[3])
      assert_one_warning(row[2], result.stderr)
      assert.same({ 0, 0, expected.stdout, "" }, { result.code, expected.code, result.stdout, expected.stderr })
    end)
  end

  it("warns of a pause of `every` that is below the minimum", function()
    local result = run("every -n 2 0 pwd")
    assert.equal("/\n/\n", result.stdout)
    assert_one_warning("TIME below 0.1 s has no effect", result.stderr)
  end)

  it("warns of a second -s, and uses it", function()
    local result = program.run({ ZKLUA, "-s", "memory:", "-server", address, "create", "/second" })
    assert_one_warning("-server is given more than once", result.stderr)
    assert.equal(0, run("get /second").code)
  end)

  it("warns of the options that zkCli.sh skips", function()
    assert(uv.fs_symlink(assert(uv.fs_realpath(ZKLUA)), folder .. "/zkCli.sh"))
    local function zkcli(line)
      return program.run({ folder .. "/zkCli.sh", "-server", address, unpack(words.texts(line)) })
    end
    assert_one_warning("-client-configuration has no effect", zkcli("-client-configuration x ls /").stderr)
    assert_one_warning("--auth has no effect: zkCli.sh has no such option", zkcli("--auth=a:b ls /").stderr)
    assert.equal("", zkcli("-waitforconnection ls -w /").stderr)
    assert_one_warning("--dry-run has no effect", zkcli("--dry-run ls /").stderr)
  end)

  it("is silent about options that Lua code obeys", function()
    local result = run("--literal -r -timeout 9000 -e 'io.write(1)' -e 'io.write(arg[1])' 2")
    assert.same({ "12", "" }, { result.stdout, result.stderr })
  end)

  it("warns once of a line whose command runs in a second process", function()
    local result = run("", "lock -E 3 /l -- echo ran\n")
    assert.equal("ran\n", result.stdout)
    assert_one_warning("--conflict-exit-code has no effect", result.stderr)
  end)

  it("warns of the options of `history` where it lists input lines", function()
    assert_one_warning("--last has no effect: it applies only to `history PATH`", run("", "history -n 3\n").stderr)
  end)

  it("writes nothing in a dry run of redo, close or connect", function()
    local result = run("", "create -e /f x\nclose --dry-run\nconnect --dry-run\nget /f\n")
    assert.same({ 0, "/f\nx\n" }, { result.code, result.stdout })
    local desk = desks.new()
    desk.shell.console = { history = { lines = { "create /r" } }, run = function(_, line) return desk:run(line) end }
    assert(desk:run("redo --dry-run 0"))
    assert.same({ "would run create /r\n", false }, { desk.said, (desk.client:exists("/r")) })
  end)

  it("warns if `page` names other servers than -s", function()
    local page = program.start({ ZKLUA, "-s", "memory:", "page", "-n", "-s", address })
    page:says("http://")
    page:kill("sigterm")
    assert_one_warning("-s before the command has no effect with --servers", page:finish().stderr)
  end)

  for _, row in ipairs({
    { "--memory --listen 127.0.0.2:0 --listen 127.0.0.1:0", "only the last value is used: separate addresses" },
    { "--memory --port 0 --slow 1 --slow 2 --slow 3", "--slow is given more than once" },
    { "--memory --port 0 --history 1d", "--history has no effect with --memory" },
    { "--memory --port 0 --history-size 1G", "--history-size has no effect with --memory" },
    { "--data DIR --port 0 --history 0 --history-size 1G", "--history-size has no effect with --history 0" },
    { "--memory --port 0 --port 0 --history 0" },
    { "--data DIR --port 0 --history 1d --history-size 1G" },
  }) do
    it((row[2] and "warns of" or "is silent about") .. " server " .. row[1], function()
      local started = program.start({ ZKLUA, "server", unpack(words.texts((row[1]:gsub("DIR", folder .. "/data")))) })
      started:says("127%.0%.0%.1:%d+", "stderr")
      started:kill("sigterm")
      local result = started:finish()
      local said = result.stderr:gsub("[^\n]*%d%d:%d%d:%d%d[^\n]*", "") -- without the log
      assert.same({ 0, row[2] and 1 or 0 }, { result.code, #warnings_in(said) }, said)
      assert.matches(row[2] or "", said, 1, true)
    end)
  end
end)
