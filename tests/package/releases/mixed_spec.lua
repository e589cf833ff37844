-- A rolling upgrade and its rollback: the last release runs beside the current version, and opens what that wrote.
local Fixture = require("package.releases.fixture")
local Processes = require("c.ensemble.processes")
local lost_disk = require("c.ensemble.lost_disk")
local mixed_recipes = require("package.releases.mixed_recipes")
local mixed_workers = require("package.releases.mixed_workers")
local nginx_cache = require("package.releases.nginx_cache")
local nginx_reload = require("package.releases.nginx_reload")
local program = require("support.program")

local RESTRICTED = [[
  local c = assert(zk.connect({ log = function() end }))
  local pool, settings = c:tasks("/pool"), c:settings("/s")
  local acl = { zk.acl.digest("ann", "x"), zk.acl.digest("bob", "x", "rwa") }
]]

describe("the last release #slow #once", function()
  local release, new = Fixture.new(), program.zklua()
  local it, old, run = release.it, release.old, release.run

  describe("after a rollback", function()
    it("opens the data directory and the recipe nodes", function() release:check_directory(new, old, "sigkill") end)
    it("loads a dump file", function() release:check_dump(new, old) end)
    it("opens a `local:` directory, with the owners of its sessions", function() release:check_local(new, old) end)
    it("enforces zklua.auth", function() release:check_auth(new, old) end)
    it("runs the command that `watch --output` has left pending", function() release:check_pending(new, old) end)
    it("opens nginx's cache file", function()
      nginx_cache(release.directory .. "/cache", {}, release:nginx_library(), true)
    end)
  end)

  it("and the current version recognise each other's server, and share a `local:` one", function()
    for client, server in pairs({ [old] = new, [new] = old }) do
      local version = run({ server, "--version" }):match("%d+%.%d+%.%d+")
      local servers = release:serve(server, "--memory", "--port", "0").connect_string
      assert.matches(('"zklua":"%s"'):format(version), run({ client, "-s", servers, "--json", "status" }), 1, true)

      servers = release:place().servers
      local result = program.run({ server, "-s", servers, "lock", "/a", "--", "sh", "-c",
        '"$@" status && "$@" lock -n -E 7 /a -- true', "sh", client, "-s", servers })
      assert.equal(7, result.code, result.stderr)
      assert.matches("zklua " .. version, result.stdout, 1, true)
    end
  end)

  it("loses no acknowledged write beside a current member that has lost its disk", function()
    release.members = Processes.new()
    lost_disk(release.members, { executable = old })
  end)

  it("is replaced early as a leader that hangs, and takes all members' directories back afterwards", function()
    local members = Processes.new("reconfigEnabled=true\nsyncLimit=2000")
    release.members = members
    members:start(3, { 1, 2, 3 }, { executable = old })
    members:start(2, { 1, 2, 3 })
    assert.equal(3, members:leader({ 2, 3 }))
    members:start(1, { 1, 2, 3 })
    members:leader({ 1, 2, 3 })
    members.running[3]:kill("sigstop")
    members.running[1]:says("within failoverDelay", "stderr")
    members:leader({ 1, 2 })
    assert.equal(0, members:run(1, "create", "/a", "kept").code)
    members.running[3]:kill("sigcont")
    members:await(3, "Mode: follower")
    for id = 1, 3 do
      members:start(id, { 1, 2, 3 }, { executable = old })
      members:leader({ 1, 2, 3 })
      assert.equal("kept\n", members:run(id, "get", "/a").stdout)
    end
  end)

  it("and the current version take over each other's cache in a reload of nginx", function()
    local last, current = release:nginx_library(), { path = false, cpath = false }
    last.version, current.version = run({ old, "--version" }):match("[%d.]+"), run({ new, "--version" }):match("[%d.]+")
    nginx_reload(release:serve_memory().connect_string, { last, current, last })
    nginx_reload(release:serve_memory().connect_string, { current, last })
  end)

  it("shares a barrier, a countdown and a partition with current clients", function()
    mixed_recipes(old, release:serve_memory().connect_string, release.processes)
  end)

  it("runs workers and members beside current ones, which drain and take free items at once", function()
    mixed_workers(old, release:serve_memory().connect_string, release.processes)
  end)

  it("shares the count of attempts at an item whose failures a current worker records", function()
    local servers = release:serve_memory().connect_string
    local function fail(executable, ...)
      return program.run({ executable, "-s", servers, "queue", "take", "/q", ... }).stdout
    end
    run({ old, "-s", servers, "queue", "put", "/q", "a" })
    fail(new, "--", "false")
    for attempt, executable in ipairs({ old, new, old, new }) do
      assert.equal(attempt .. "\n", fail(executable, "-t", "9", "--", "sh", "-c", "echo $ZKLUA_ATTEMPT; false"))
    end
    assert.matches("^/q +1 item[^\n]*\n$", run({ old, "-s", servers, "queues" }))
    assert.equal("a", (run({ old, "-s", servers, "queue", "take", "/q", "--", "cat" })))
  end)

  it("shares, lists and copies a job of once that current clients run", function()
    local servers = release:serve_memory().connect_string
    local function command(executable, ...)
      return run({ executable, "-s", servers, ... })
    end
    assert.equal("1\n", command(new, "once", "/a", "--every", "1h", "--", "echo", "1"))
    assert.equal("", command(old, "once", "/a", "--every", "1h", "--", "echo", "2"))
    assert.matches("^/a +ok", command(old, "once", "--list"))
    assert.equal("3\n", command(old, "once", "/a", "--force", "--", "echo", "3"))
    assert.equal("4\n", command(new, "once", "/a", "--force", "--", "echo", "4"))
    command(old, "cp", "/a", "/b")
    local function starts(path)
      return (command(new, "once", "--status", "--json", path):gsub('"seconds":[%d.e-]+', ""))
    end
    assert.equal(starts("/a"), starts("/b"))
  end)

  it("reads the recorded calls and the early run of a current client of once", function()
    local servers = release:serve_memory().connect_string
    local function command(executable, ...)
      return run({ executable, "-s", servers, ... })
    end
    command(old, "once", "/a", "--every", "100s", "--", "true")
    local name, start = command(new, "get", "/a/zklua-starts"):match("^(%S+) (%d+)")
    command(new, "set", "/a/zklua-starts", ("%s %.0f +2000\n"):format(name, start - 71000))
    assert.equal("", command(old, "once", "/a", "--every", "100s", "--", "echo", "1"))
    assert.equal("2\n", command(new, "once", "/a", "--every", "100s", "--", "echo", "2"))
    command(new, "set", "/a/runs", "tries=3 every=100 called=" .. start)
    assert.equal("", command(old, "once", "/a", "--every", "100s", "--", "echo", "3"))
    assert.matches('"every":100[,}]', command(old, "once", "--list", "--json"))
  end)

  it("gets a task that a current worker may not run", function()
    local servers = release:serve_memory().connect_string
    assert.equal("old\tnew\n", run({ new, "-s", servers, "-e", RESTRICTED .. ([[
      local WORK = "zk.connect():tasks('/pool'):work{ id = 'z', settle = 0, "
        .. "handlers = { pay = function() return 'old' end } }"
      local old = zk.spawn(zk.run, { %q, "-s", %q, "-e", WORK }, { env = { ZKLUA_AUTH = "digest:ann:x" } })
      zk.spawn(pool.work, pool, { id = "a", settle = 0, handlers = { ["*"] = function() return "new" end } })
      repeat zk.sleep(0.05) until #(c:children("/pool/Workers") or {}) == 2
      acl[2] = zk.acl.digest("bob", "x", "rw")
      print(assert(pool:result(assert(pool:submit("pay", "", { acl = acl })), 50)),
        assert(pool:result(assert(pool:submit("other")), 50)))
      pool:close()
      old:cancel()]]):format(old, servers) }, { env = { ZKLUA_AUTH = "digest:bob:x" } }))
  end)

  it("shares restricted settings, dead letters and failed tasks with a current client of another user", function()
    for owner, other in pairs({ [old] = new, [new] = old }) do
      local servers = release:serve_memory().connect_string
      local function run_as(zklua, user, code)
        return run({ zklua, "-s", servers, "-e", RESTRICTED .. code },
          { env = { ZKLUA_AUTH = "digest:" .. user .. ":x" } })
      end
      run_as(owner, "ann", [[
        assert(c:create("/s", "zero", { acl = acl }) and settings:publish("one"))
        assert(c:create("/q/qn-", "item", { sequential = true, parents = true, acl = acl }))
        assert(assert(c:queue("/q"):take(60)):fail("no"))
        assert(c:create("/pool/Tasks/pay", "task", { parents = true, acl = acl }))
        zk.spawn(pool.work, pool, { tries = 1, settle = 0, handlers = { pay = function() return nil, "no" end } })
        assert(select(3, pool:result("pay", 60)) == "EXHAUSTED")]])
      assert.equal("2\t3\tzero\titem\ttask\n", run_as(other, "bob", [[
        assert(assert(c:queue("/q"):failed())[1]:release() and pool:retry("pay"))
        print(assert(settings:publish("two")), assert(settings:roll_back(0)), c:get("/s"),
          assert(c:queue("/q"):take(60)).data, (c:get("/pool/Tasks/pay")))]]))
      assert.equal("4\t5\n", run_as(owner, "ann", 'print(assert(settings:roll_back(2)), #assert(settings:history()))'))
    end
  end)
end)
