--- The two compatibility promises, for one release of list.lua: its programs run on the current library, and the
--- data that it wrote opens whole. Releases come from git history; tools/build_release caches them in build/releases.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local assert = require("luassert")
local busted = require("busted")
local capabilities = require("support.capabilities")
local command_lines = require("package.releases.command_lines")
local comparison = require("package.releases.comparison")
local files = require("support.file")
local local_place = require("support.local")
local mixed_recipes = require("package.releases.mixed_recipes")
local mixed_workers = require("package.releases.mixed_workers")
local nginx = require("support.nginx")
local nginx_cache = require("package.releases.nginx_cache")
local program = require("support.program")
local programs_0_1 = require("package.releases.programs_0_1")
local releases = require("package.releases.list")
local restricted_copies = require("package.releases.restricted_copies")
local stored = require("package.releases.stored")
local uv = require("luv")
local wording = require("package.releases.wording")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local AT_ONCE = 3 -- child processes for each release; most of them wait more than they compute
local LIMIT = 900 -- seconds for a build or a spec file, on a busy machine
local TESTS = uv.cwd() .. "/tests/?.lua;;"

-- Runs the jobs { name, argv, options }, AT_ONCE at a time. Returns their results by name.
local function run_all(jobs)
  local results, running, started = {}, {}, 0
  repeat
    while started < #jobs and #running < AT_ONCE do
      started = started + 1
      local job = jobs[started]
      running[#running + 1] = { name = job.name,
        process = program.start({ "timeout", "--kill-after=10", LIMIT, (table.unpack or unpack)(job.argv) },
          job.options) }
    end
    uv.run("once")
    for i = #running, 1, -1 do
      if running[i].process.open == 0 then
        local ended = table.remove(running, i)
        results[ended.name] = ended.process:finish()
      end
    end
  until started == #jobs and not running[1]
  return results
end

local function succeeded(result)
  assert(result.code == 0 and result.signal == 0,
    ("status %d:\n%s%s"):format(result.code, result.stdout, result.stderr))
  return result.stdout
end

local function run(argv, options)
  return succeeded(program.run(argv, options))
end

local function root_of(release)
  return uv.cwd() .. "/build/releases/" .. release.commit
end

-- The arguments of busted for each run of a release's own specs, by name.
local function spec_runs(release)
  local docs_spec = release.docs_spec or "tests/docs_spec.lua"
  local runs = { { name = "documented examples", docs_spec, "--filter=^the.example.at" } }
  for _, spec in ipairs(release.specs) do
    runs[#runs + 1] = { name = spec, spec }
  end
  for _, spec in ipairs(release.api_specs or {}) do
    runs[#runs + 1] = { name = spec .. " with ZKLUA_API", api = release.version, spec }
  end
  for _, page in ipairs(release.pages or {}) do
    local name = "docs/" .. page .. ".md"
    runs[#runs + 1] = { name = name, docs_spec, "--filter=" .. name:gsub("%-", ".") .. ".work" }
  end
  return runs
end

-- Every node with its data, stat and ACL, by path.
local function tree_of(servers)
  local c, tree = assert(zk.connect(servers)), {}
  local function add(path)
    local data, stat = assert(c:get(path))
    tree[path] = { data = data, stat = stat, acl = (assert(c:get_acl(path))) }
    for _, name in ipairs((assert(c:children(path)))) do
      add(path .. "/" .. name)
    end
  end
  add("/stored")
  c:close()
  return tree
end

-- Raises unless the text `new` has every match of `pattern` in `old`.
local function keeps_all(pattern, old, new)
  local found, count = {}, 0
  for word in new:gmatch(pattern) do
    found[word] = true
  end
  for word in old:gmatch(pattern) do
    count = count + 1
    assert(found[word], ("%s is missing from:\n%s"):format(word, new:sub(1, 2000)))
  end
  return count
end

local FLAG = "[%s%[|](%-%-?%a[%w-]*)"

-- Builds the release, and runs its own specs on the current library. Returns the results by name.
local function build_and_run(release)
  local root, specs = root_of(release), {}
  run({ "tools/build_release", release.commit, "--no-build" })
  -- The copy is cached, so first undo the rewording of the previous run.
  run({ "cp", "-R", "source/docs", "source/tests", "current" }, { cwd = root })
  -- The releases expect nginx and promtool where an older tools/setup put them.
  run({ "cp", "tests/support/nginx.lua", "tests/support/promtool.lua", "tests/support/unpacked.lua",
    root .. "/current/tests/support" })
  wording.apply(release.version, root .. "/current")
  for i, one in ipairs(spec_runs(release)) do
    specs[i] = { name = one.name, argv = { "lua5.4", "/usr/bin/busted", (table.unpack or unpack)(one) },
      options = { cwd = root .. "/current", env = { ZKLUA_API = one.api or release.api or false,
        ZKLUA_SPECS_SERVER = "zklua", LUA_PATH = false, LUA_CPATH = false,
        ZKLUA_SPECS_APACHE = "/dev/null", -- 0.4 checks that this class path exists, but these specs start no JVM
        SHLVL = "1" } } } -- or `bash -c` with a socket as its input reads the user's ~/.bashrc
  end
  local results = run_all({ { name = "build", argv = { "tools/build_release", release.commit } },
    (table.unpack or unpack)(specs) })
  -- Released specs cannot be corrected, and some assume a fast machine: one that failed runs once more, alone.
  for _, job in ipairs(specs) do
    if results[job.name].code ~= 0 then
      results[job.name] = run_all({ job })[job.name]
    end
  end
  return results
end

local function define_tests(release)
  local source = root_of(release) .. "/source/"
  local old = source .. "build/zklua"
  local results
  local directory, processes, members

  -- A source archive or a shallow clone lacks the commit.
  local is_missing = program.run({ "git", "cat-file", "-e", release.commit .. "^{commit}" }).code ~= 0
  local it = capabilities.it_unless(is_missing and "the release is not in the git history" or nil)

  busted.lazy_setup(function()
    results = build_and_run(release)
  end)

  busted.before_each(function()
    succeeded(results.build)
    directory, processes = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-release-XXXXXX")), {}
  end)

  busted.after_each(function()
    for _, process in ipairs(processes or {}) do
      process:kill("sigkill")
      process:finish()
    end
    if members then
      members:close()
      members = nil
    end
    run({ "rm", "-rf", directory })
  end)

  local function serve(zklua, ...)
    local server = zkserver.serve({ zklua, "server", ... })
    processes[#processes + 1] = server.process
    return server
  end

  local function serve_memory()
    return serve(program.zklua(), "--memory", "--listen", "127.0.0.1:0")
  end

  -- Sessions must outlast the test, and a snapshot must be taken between the writes.
  local function serve_data(zklua)
    return serve(zklua, files.write(directory .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\n"
      .. "clientPortAddress=127.0.0.1\nmaxSessionTimeout=900000\nsnapCount=20\nextendedTypesEnabled=true\n")
      :format(directory)))
  end

  -- Has the release write its recipes' nodes. The writer is killed, so its ephemeral nodes stay.
  local function write(server)
    local writer = program.start({ old, "-s", server.connect_string, "-e", [[
      local c, kept = assert(zk.connect({ id = "writer", session_timeout = 900 })), {}
      for _, name in ipairs(arg) do
        assert(c:ensure("/stored/" .. name))
        kept[name] = require("package.releases.stored")[name].write(c:at("/stored/" .. name), zk)
      end
      print("written")
      io.stdout:flush()
      zk.sleep(900)]], (table.unpack or unpack)(release.recipes) }, { env = { LUA_PATH = TESTS } })
    processes[#processes + 1] = writer
    writer:says("written")
    writer:kill("sigkill")
  end

  -- Has the current library use those nodes.
  local function read(server)
    zk.test(function()
      local logged = {}
      local c = assert(zk.connect(server.connect_string, { log = function(_, text) logged[#logged + 1] = text end }))
      for _, name in ipairs(release.recipes) do
        local ok, message = pcall(stored[name].read, c:at("/stored/" .. name), zk, logged)
        assert(ok, name .. ": " .. tostring(message))
      end
    end, { timeout = 120 })()
  end

  for _, one in ipairs(spec_runs(release)) do
    it("the current library passes its " .. one.name, function()
      assert.matches("\n[1-9]%d* success", succeeded(results[one.name]))
    end)
  end

  it("the reference keeps every function and field", function()
    local before, now = files.read(source .. "lua/library/zklua.lua"), files.read("lua/library/zklua.lua")
    assert.is_true(keeps_all("\nfunction ([%w_.:]+)", before, now) > 100)
    assert.is_true(keeps_all("@field ([%w_]+)", before, now) > 100)
  end)

  if release == releases[#releases] then
    -- The last release has passed this test, so it has the commands and flags of all earlier ones.
    it("the executable keeps every command and flag", function()
      local topics = { { "--help" }, { "server", "--help" } }
      for command in files.read(source .. release.commands):gmatch("\n### `?([%w_]+)") do
        topics[#topics + 1] = { "help", command }
      end
      assert.is_true(#topics > 40)
      for _, topic in ipairs(topics) do
        keeps_all(FLAG, run({ old, topic[1], topic[2] }), run({ program.zklua(), topic[1], topic[2] }))
      end
    end)
  end

  if release.version == "0.6" or release == releases[#releases] then
    it("it and today's executable recognise each other's server, and share a `local:` one", function()
      for client, server in pairs({ [old] = program.zklua(), [program.zklua()] = old }) do
        local version = run({ server, "--version" }):match("%d+%.%d+%.%d+")
        local servers = serve(server, "--memory", "--port", "0").connect_string
        assert.matches(('"zklua":"%s"'):format(version), run({ client, "-s", servers, "--json", "status" }), 1, true)

        local place = local_place.new()
        local result = program.run({ server, "-s", place.servers, "lock", "/a", "--", "sh", "-c",
          '"$@" status && "$@" lock -n -E 7 /a -- true', "sh", client, "-s", place.servers })
        place:remove()
        assert.equal(7, result.code, result.stderr)
        assert.matches("zklua " .. version, result.stdout, 1, true)
      end
    end)
  end

  local function kill_server(place)
    place:signal("sigkill")
    assert(apache.wait_for(60, function() return not place:alive() end))
  end

  -- Returns a `local:` directory whose server was killed, and then the owner of the ephemeral node /e.
  local function abandoned_by(zklua)
    local place = local_place.new()
    local holder = program.start({ zklua, "-s", place.servers, "-e", [[
      local c = assert(zk.connect({ session_timeout = 600 }))
      print((assert(c:create("/e", "kept", { ephemeral = true })))); io.stdout:flush()
      require("luv").sleep(600000)]] })
    processes[#processes + 1] = holder
    holder:says("/e")
    kill_server(place)
    holder:kill("sigkill")
    return place
  end

  if release.version == "1.0" then
    it("it opens a `local:` directory with recorded owners, which are not trusted afterwards", function()
      local place = abandoned_by(program.zklua())
      for _, executable in ipairs({ old, program.zklua() }) do
        assert.equal("kept\n", run({ executable, "-s", place.servers, "get", "/e" }))
        kill_server(place)
      end
      place:remove()
    end)
  end

  if release.owners_record then
    it("it and today's executable end a session whose owner the other has recorded", function()
      for writer, reader in pairs({ [old] = program.zklua(), [program.zklua()] = old }) do
        local place = abandoned_by(writer)
        local result = program.run({ reader, "-s", place.servers, "wait", "--gone", "--timeout", "60", "/e" })
        place:remove()
        succeeded(result)
      end
    end)
  end

  for _, case in ipairs(command_lines) do
    if case.releases:find(release.version, 1, true) then
      it("its command lines give the same results: " .. case.name, function()
        comparison.check(case, old, release.commands_api or release.api)
      end)
    end
  end

  for _, signal in ipairs({ "sigterm", "sigkill" }) do
    it("its data directory and recipe nodes open whole after " .. signal, function()
      local server = serve_data(old)
      write(server)
      local before = tree_of(server.connect_string)
      server:stop(signal)
      run({ program.zklua(), "server", "--check", directory .. "/data" })
      server = serve_data(program.zklua())
      assert.same(before, tree_of(server.connect_string))
      read(server)
    end)
  end

  -- Publishes a zoo.cfg as Kubernetes does for a ConfigMap, and returns its path.
  local function publish(version, lines)
    run({ "sh", "-ec", "rm -rf ..v*; mkdir $0; ln -sfn $0 ..data; ln -sf ..data/zoo.cfg .", "..v" .. version },
      { cwd = directory })
    return files.write(directory .. "/zoo.cfg",
      ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n%s"):format(directory, lines or ""))
  end

  local function assert_protected(zklua, config)
    local result = program.run({ zklua, "server", config })
    assert.equal(2, result.code)
    assert.matches("was served with enforce.auth.enabled", result.stderr, 1, true)
  end

  local function serve_with_flags(zklua, config)
    serve(zklua, "-Dzookeeper.enforce.auth.enabled=true", "-Dzookeeper.enforce.auth.schemes=digest", config):stop()
  end

  if release.auth_record then
    it("its record of authentication stays in force through an upgrade and a rollback", function()
      local demand = "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n"
      local other = files.write(directory .. "/other.cfg", files.read(publish(0)))
      for version, zklua in ipairs({ old, program.zklua(), old }) do
        serve(zklua, publish(version, demand)):stop()
        assert_protected(program.zklua(), other)
        assert_protected(old, other)
      end
      local server = serve(program.zklua(), publish(4))
      server:logs("no longer requires authentication")
      server:stop()
      serve_with_flags(old, other)
      assert_protected(program.zklua(), other)
    end)
  else
    it("it opens a directory with a record of authentication, and leaves that in force", function()
      local config = publish(1)
      serve_with_flags(program.zklua(), config)
      serve(old, config):stop()
      assert_protected(program.zklua(), config)
    end)
  end

  if release.cache_file then
    it("its nginx cache file opens whole, and it opens today's", function()
      succeeded(run_all({ { name = "module",
        argv = { "cmake", "--build", source .. "build", "--target", "binding_luajit" } } }).module)
      local library = { path = ("%slua/?.lua;%slua/?/init.lua;%s"):format(source, source, nginx.SYSTEM_PATH),
        cpath = source .. "build/luajit/?.so" }
      nginx_cache(directory .. "/old", library, {}, release.kept_instances)
      nginx_cache(directory .. "/new", {}, library, release.kept_instances)
    end)
  end

  if release.pending_file then
    it("a command that its `watch --output` has left pending runs after an upgrade", function()
      local server, output = serve_memory(), directory .. "/app.conf"
      local function watch(zklua, ...)
        processes[#processes + 1] = program.start({ zklua, "-s", server.connect_string, "watch", "--output", output,
          "/config", "--", ... })
        return processes[#processes]
      end
      local function is_pending()
        return uv.fs_stat(directory .. "/.app.conf.pending") ~= nil
      end

      run({ old, "-s", server.connect_string, "create", "/config", "workers 4" })
      local failing = watch(old, "false")
      failing:says("retrying", "stderr")
      failing:kill("sigterm")
      failing:finish()
      assert.is_true(is_pending())
      assert.equal("workers 4", watch(program.zklua(), "cat", output):says("^[^\n]*4"))
      assert(zkserver.wait_for(60, function() return not is_pending() end))
    end)
  end

  if release.version == "0.4" or release.version == "0.5" then
    it("its consumer takes items with ids and delayed retries, sees their counts, and frees the ids", function()
      local server = serve_memory()
      zk.test(function()
        local c = assert(zk.connect(server.connect_string, { log = function() end }))
        local queue, failing = c:queue("/jobs"), c:queue("/jobs")
        local first = assert(queue:put("retried", { id = "retried" }))
        assert(failing:each(function()
          failing:close()
          return nil, "it has failed"
        end, { tries = 3, backoff = 0.05 }))
        assert.is_false((c:exists(first)))
        assert(queue:put("new", { id = "new" }))
        assert.equal("NODEEXISTS", (select(3, queue:put("duplicate", { id = "retried" }))))
      end, { timeout = 120 })()
      assert.equal("0\t1\n", run({ old, "-s", server.connect_string, "-e", [[
        local queue, tries = assert(zk.connect()):queue("/jobs"), {}
        for _ = 1, 2 do
          local item = assert(queue:take({ wait = 50 }))
          tries[item.data] = item.tries
          assert(item:done())
        end
        print(tries.new, tries.retried)]] }, { env = { LUA_PATH = TESTS } }))
      zk.test(function()
        local queue = assert(zk.connect(server.connect_string)):queue("/jobs")
        assert(queue:put("again", { id = "new" }))
        assert(queue:put("again", { id = "retried" }))
        assert.equal(2, queue:size())
      end, { timeout = 120 })()
    end)

    it("it reports 0.4.0, and the upgrade guide's checks recognise it", function()
      local guide, is_0_5 = files.read("docs/operating/rolling-upgrade.md"), release.version == "0.5"
      local command, metric = guide:match("`zklua help (%a+)`"), guide:match("| grep (zk_[%w_]+)`")
      assert.matches("zklua 0.4.0", run({ old, "--version" }), 1, true)
      assert.equal(is_0_5, program.run({ old, "help", command }).code == 0)
      members = Processes.new()
      for id = 1, 2 do
        members:start(id, { 1, 2 }, { executable = old })
      end
      members:leader({ 1, 2 })
      for _, port in ipairs({ members.ports[1], members.ports[2], serve(old, "--memory", "--port", "0").port }) do
        local metrics = apache.four_letter({ port = port }, "mntr")
        assert.matches("zklua-0.4.0", metrics, 1, true)
        assert.equal(is_0_5, metrics:find(metric, 1, true) ~= nil)
      end
    end)
  end

  if release.ensemble_files then
    it("its ensemble's directories open whole, with their identity and member list", function()
      members = Processes.new("reconfigEnabled=true\nmaxSessionTimeout=900000\nsnapCount=20\n"
        .. "extendedTypesEnabled=true\nDigestAuthenticationProvider.superDigest=" .. zk.acl.digest("super", "word").id)
      local first = { connect_string = members:address(1) }
      local function identity_of(id)
        return members.running[id]:says("data belongs to ensemble (%x+)", "stderr")
      end
      local function command(zklua, id, ...)
        return run({ zklua, "-s", members:address(id), "--auth", "digest:super:word", ... })
      end

      for id = 1, 3 do
        members:start(id, { 1, 2, 3 }, { executable = old })
      end
      members:leader({ 1, 2, 3 })
      local identity = identity_of(1)
      assert.same({ identity, identity }, { identity_of(2), identity_of(3) })
      command(old, 1, "reconfig", "--force", "--remove", "3")
      members:stop(3)
      members:leader({ 1, 2 })
      write(first)
      local tree, list = tree_of(first.connect_string), command(old, 1, "config")
      assert.not_matches("server.3=", list, 1, true)
      members:stop(1)
      members:stop(2, "sigkill")
      for id = 1, 2 do
        run({ program.zklua(), "server", "--check", ("%s/%d"):format(members.directory, id) })
      end

      -- Member 2 gets its first zoo.cfg back, so only its data directory has the new list.
      members:start(2, { 1, 2, 3 }):says("the configured server.N lines are ignored", "stderr")
      members.running[1] = program.start({ program.zklua(), "server", members.directory .. "/1/zoo.cfg" })
      members:leader({ 1, 2 })
      for id = 1, 2 do
        assert.equal(list, command(program.zklua(), id, "config"))
        assert.same(tree, tree_of(members:address(id)))
      end
      read(first)

      -- A new member gets its identity from the leader, which has read it from the release's file.
      members:start(4, { 1, 2, 4 })
      members:await(4, "Mode: ")
      command(program.zklua(), 1, "reconfig", "--force", "--add", members:line(4))
      assert.equal(identity, identity_of(4))
    end)

    it("its leader is replaced early when it hangs, and it takes all directories back afterwards", function()
      members = Processes.new("reconfigEnabled=true\nsyncLimit=2000")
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
  end

  if release.version == "1.1" then
    it("its clients use today's restricted copies, and the upgrade steps restrict its own", function()
      restricted_copies(old, serve_memory().connect_string)
    end)

    it("its workers and members run beside today's, which drain and take free items at once", function()
      mixed_workers(old, serve_memory().connect_string, processes)
    end)
  end

  if release.version == "0.6" then
    it("its running programs share a barrier, a countdown and a partition with today's", function()
      mixed_recipes(old, serve_memory().connect_string, processes)
    end)

    it("it shares, lists and copies a job of once that today's clients run", function()
      local servers, new = serve_memory().connect_string, program.zklua()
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
  end

  if release.version == "0.1" then
    it("passes the programs that define ZKLUA_API=0.1", function()
      local said = "\n" .. run({ old, "-e", 'require("package.releases.programs_0_1").play(zk, print)' },
        { env = { LUA_PATH = TESTS } })
      for _, one in ipairs(programs_0_1) do
        assert(said:find("\n" .. one.name .. ": ok\n", 1, true), said)
      end
    end)
  end

  if release.commands then
    it("its dump file loads whole", function()
      local from, to, dump = serve_data(old), serve_memory(), directory .. "/dump.jsonl"
      write(from)
      run({ old, "-s", from.connect_string, "dump", "/stored", dump })
      run({ program.zklua(), "-s", to.connect_string, "load", dump })
      local function contents(server)
        local nodes = {}
        for path, node in pairs(tree_of(server.connect_string)) do
          nodes[path] = not node.stat.ephemeral_owner and { node.data, node.acl, node.stat.null } or nil
        end
        return nodes
      end
      assert.same(contents(from), contents(to))
    end)
  end

  if release.c_example then
    -- Built with its own headers, it also tests the ABI of the shared library.
    for name, headers in pairs({ ["the current"] = "src/include", ["its own"] = source .. "src/include" }) do
      it(("its C example, built with %s headers, runs on the current libzklua"):format(name), function()
        local server, library = serve_memory(), uv.cwd() .. "/build/release"
        run({ "cc", "-Wall", "-Werror", "-I", headers, source .. release.c_example, "-o", directory .. "/example",
          "-L", library, "-lzklua", "-Wl,-rpath," .. library })
        assert.equal("inside\noutside\n", run({ directory .. "/example", "0", "127.0.0.1", tostring(server.port) }))
      end)
    end

    it("libzklua keeps its soname and every symbol", function()
      assert.matches("SONAME[^\n]*%[libzklua%.so%.0%]", run({ "readelf", "-d", "build/release/libzklua.so" }))
      assert.is_true(keeps_all("zkl_[%w_]+", files.read(source .. "cmake/client.map"),
        run({ "nm", "-D", "--defined-only", "build/release/libzklua.so" })) > 10)
    end)
  end
end

--- Defines the tests of a release. Each release has its own spec file, so that they can run in parallel.
---@param version string
return function(version)
  for _, release in ipairs(releases) do
    if release.version == version then
      return busted.describe(("release %s #slow #once"):format(version), function() define_tests(release) end)
    end
  end
  error(("release %s is not in tests/package/releases/list.lua"):format(version), 2)
end
