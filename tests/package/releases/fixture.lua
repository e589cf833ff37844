--- What the tests of one release share: its build, a directory for each case, and the steps that write and open data.
--- Most steps take an executable, so that they serve for an upgrade and for a rollback.
local apache = require("support.apache")
local assert = require("luassert")
local busted = require("busted")
local capabilities = require("support.capabilities")
local files = require("support.file")
local local_place = require("support.local")
local nginx = require("support.nginx")
local program = require("support.program")
local releases = require("package.releases.list")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local WITH_TESTS = { env = { LUA_PATH = uv.cwd() .. "/tests/?.lua;;" } }

local WRITE = [[
  local c, kept = assert(zk.connect({ id = "writer", session_timeout = 900 })), {}
  for _, name in ipairs(arg) do
    assert(c:ensure("/stored/" .. name))
    kept[name] = require("package.releases.stored")[name].write(c:at("/stored/" .. name), zk)
  end
  print("written")
  io.stdout:flush()
  zk.sleep(900)]]

local READ = [[
  local logged = {}
  local c = assert(zk.connect({ log = function(_, text) logged[#logged + 1] = text end }))
  for _, name in ipairs(arg) do
    local ok, message = pcall(require("package.releases.stored")[name].read, c:at("/stored/" .. name), zk, logged)
    assert(ok, name .. ": " .. tostring(message))
  end
  print("read")
  os.exit(0)]]

local Fixture = {}
Fixture.__index = Fixture

local function output_of(result)
  assert(result.code == 0 and result.signal == 0,
    ("status %d:\n%s%s"):format(result.code, result.stdout, result.stderr))
  return result.stdout
end

--- Runs a command that must succeed, and returns its output.
function Fixture.run(argv, options)
  return output_of(program.run(argv, options))
end

--- Returns every node of the recipes with its data, stat and ACL, by path.
function Fixture.tree_of(servers)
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

--- Adds the hooks to the current `describe`. Define the cases with the field `it`, which skips them if the clone lacks
--- the release. `recipes` lists the entries of stored.lua that the release writes, and `writes` is its set of files.
---@param version string|nil  default: the last release
function Fixture.new(version)
  local self = setmetatable({ version = version or releases[#releases].version, recipes = {}, writes = {} }, Fixture)
  for _, release in ipairs(releases) do
    for name in (release.recipes or ""):gmatch("%S+") do
      self.recipes[#self.recipes + 1] = name
    end
    for name in (release.files or ""):gmatch("%S+") do
      self.writes[name] = true
    end
    if release.version == self.version then
      self.commit = release.commit
      break
    end
  end
  assert(self.commit, ("release %s is not in tests/package/releases/list.lua"):format(self.version))
  self.source = ("%s/build/releases/%s/source"):format(uv.cwd(), self.commit)
  self.old = self.source .. "/build/zklua"
  local is_missing = program.run({ "git", "cat-file", "-e", self.commit .. "^{commit}" }).code ~= 0
  self.it = capabilities.it_unless(is_missing and "the release is not in the git history" or nil)

  busted.lazy_setup(function() self:build() end)
  busted.before_each(function()
    self.directory = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-release-XXXXXX"))
    self.processes, self.places, self.members = {}, {}, nil
  end)
  busted.after_each(function()
    for _, process in ipairs(self.processes) do
      process:kill("sigkill")
      process:finish()
    end
    for _, place in ipairs(self.places) do
      place:remove()
    end
    if self.members then
      self.members:close()
    end
    self.run({ "rm", "-rf", self.directory })
  end)
  return self
end

--- Builds the release's executable and these CMake targets, which can outlast the time limit of program.run.
function Fixture:build(...)
  local process = program.start({ "tools/build_release", self.commit, ... })
  while process.open > 0 do
    uv.run("once")
  end
  output_of(process:finish())
end

--- Starts a process that is killed at the end of the case.
function Fixture:start(argv, options)
  self.processes[#self.processes + 1] = program.start(argv, options)
  return self.processes[#self.processes]
end

function Fixture:serve(zklua, ...)
  local server = zkserver.serve({ zklua, "server", ... })
  self.processes[#self.processes + 1] = server.process
  return server
end

function Fixture:serve_memory()
  return self:serve(program.zklua(), "--memory", "--listen", "127.0.0.1:0")
end

--- Writes a zoo.cfg for the case's data directory, and returns its path.
function Fixture:config(lines, name)
  return files.write(self.directory .. "/" .. (name or "zoo.cfg"),
    ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n%s"):format(self.directory, lines or ""))
end

--- Sessions outlast the test, and a snapshot is taken between the writes.
function Fixture:serve_data(zklua)
  return self:serve(zklua, self:config("maxSessionTimeout=900000\nsnapCount=20\nextendedTypesEnabled=true\n"))
end

--- Writes the recipes' nodes. The writer is killed, so its ephemeral nodes stay.
function Fixture:write(zklua, servers)
  local writer = self:start({ zklua, "-s", servers, "-e", WRITE, (table.unpack or unpack)(self.recipes) }, WITH_TESTS)
  writer:says("written")
  writer:kill("sigkill")
end

--- Checks that the library of an executable finds and uses those nodes.
function Fixture:read(zklua, servers)
  assert.equal("read\n",
    self.run({ zklua, "-s", servers, "-e", READ, (table.unpack or unpack)(self.recipes) }, WITH_TESTS))
end

--- Checks that `reader` opens the data directory and the recipes' nodes of `writer`, whose server got `signal`.
function Fixture:check_directory(writer, reader, signal)
  local server = self:serve_data(writer)
  self:write(writer, server.connect_string)
  local before = self.tree_of(server.connect_string)
  server:stop(signal)
  self.run({ reader, "server", "--check", self.directory .. "/data" })
  server = self:serve_data(reader)
  assert.same(before, self.tree_of(server.connect_string))
  self:read(reader, server.connect_string)
end

--- Checks that `reader` loads the dump file of `writer`.
function Fixture:check_dump(writer, reader)
  local from, to = self:serve_data(writer).connect_string, self:serve_memory().connect_string
  local dump = self.directory .. "/dump.jsonl"
  self:write(writer, from)
  self.run({ writer, "-s", from, "dump", "/stored", dump })
  self.run({ reader, "-s", to, "load", dump })
  local function contents(servers)
    local nodes = {}
    for path, node in pairs(self.tree_of(servers)) do
      nodes[path] = not node.stat.ephemeral_owner and { node.data, node.acl, node.stat.null } or nil
    end
    return nodes
  end
  assert.same(contents(from), contents(to))
end

--- Returns a new `local:` directory, which is removed at the end of the case.
function Fixture:place()
  self.places[#self.places + 1] = local_place.new()
  return self.places[#self.places]
end

--- Checks that `reader` opens a `local:` directory whose server and client, both of `writer`, were killed. The
--- client's session ends at once if zklua.lock has its owner, and otherwise stays.
function Fixture:check_local(writer, reader)
  local place = self:place()
  local holder = self:start({ writer, "-s", place.servers, "-e", [[
    local c = assert(zk.connect({ session_timeout = 600 }))
    assert(c:create("/p", "persistent"))
    print((assert(c:create("/e", "ephemeral", { ephemeral = true })))); io.stdout:flush()
    require("luv").sleep(600000)]] })
  holder:says("/e")
  place:signal("sigkill")
  assert(apache.wait_for(60, function() return not place:alive() end))
  holder:kill("sigkill")
  holder:finish()
  if self.writes.owners then
    self.run({ reader, "-s", place.servers, "wait", "--gone", "--timeout", "60", "/e" })
  else
    assert.equal("ephemeral\n", self.run({ reader, "-s", place.servers, "get", "/e" }))
  end
  assert.equal("persistent\n", self.run({ reader, "-s", place.servers, "get", "/p" }))
end

--- Checks that `reader` enforces the zklua.auth of `writer`, until a zoo.cfg turns authentication off.
function Fixture:check_auth(writer, reader)
  local other = self:config(nil, "other.cfg")
  local function assert_protected()
    local result = program.run({ reader, "server", other })
    assert.equal(2, result.code)
    assert.matches("was served with enforce.auth.enabled", result.stderr, 1, true)
  end

  local required = "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n"
  for _, zklua in ipairs({ writer, reader, writer }) do
    self:serve(zklua, self:config(required)):stop()
    assert_protected()
  end
  local server = self:serve(reader, self:config("enforce.auth.enabled=false\n"))
  server:logs("no longer requires authentication")
  server:stop()
  self:serve(writer, "-Dzookeeper.enforce.auth.enabled=true", "-Dzookeeper.enforce.auth.schemes=digest", other):stop()
  assert_protected()
end

--- Checks that `reader` runs the command that `watch --output` of `writer` has left pending.
function Fixture:check_pending(writer, reader)
  local servers, output = self:serve_memory().connect_string, self.directory .. "/app.conf"
  local function watch(zklua, ...)
    return self:start({ zklua, "-s", servers, "watch", "--output", output, "/config", "--", ... })
  end
  local function is_pending()
    return uv.fs_stat(self.directory .. "/.app.conf.pending") ~= nil
  end

  self.run({ writer, "-s", servers, "create", "/config", "workers 4" })
  local failing = watch(writer, "false")
  failing:says("retrying", "stderr")
  failing:kill("sigterm")
  failing:finish()
  assert.is_true(is_pending())
  assert.equal("workers 4", watch(reader, "cat", output):says("^[^\n]*4"))
  assert(zkserver.wait_for(60, function() return not is_pending() end))
end

--- Builds the release's module for LuaJIT, and returns the options that make nginx load its library.
---@return tests.NginxOptions
function Fixture:nginx_library()
  self:build("binding_luajit")
  return { path = ("%s/lua/?.lua;%s/lua/?/init.lua;%s"):format(self.source, self.source, nginx.SYSTEM_PATH),
    cpath = self.source .. "/build/luajit/?.so" }
end

return Fixture
