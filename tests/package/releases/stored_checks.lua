--- The current version opens every format that a release of list.lua writes. Each release is built from git history,
--- and writes its data during the test.
local Fixture = require("package.releases.fixture")
local Processes = require("c.ensemble.processes")
local assert = require("luassert")
local busted = require("busted")
local nginx_cache = require("package.releases.nginx_cache")
local program = require("support.program")
local zk = require("zklua")

local function check_ensemble(release)
  local members = Processes.new("reconfigEnabled=true\nmaxSessionTimeout=900000\nsnapCount=20\n"
    .. "extendedTypesEnabled=true\nDigestAuthenticationProvider.superDigest=" .. zk.acl.digest("super", "word").id)
  release.members = members
  local old, run, tree_of, first = release.old, release.run, release.tree_of, members:address(1)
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
  release:write(old, first)
  local tree, list = tree_of(first), command(old, 1, "config")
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
  release:read(program.zklua(), first)

  -- A new member gets its identity from the leader, which has read it from the release's file.
  members:start(4, { 1, 2, 4 })
  members:await(4, "Mode: ")
  command(program.zklua(), 1, "reconfig", "--force", "--add", members:line(4))
  assert.equal(identity, identity_of(4))
end

local function define_tests(version)
  local release, new = Fixture.new(version), program.zklua()
  local function if_it_writes(format, name, test)
    if release.writes[format] then
      release.it(name, test)
    end
  end

  for _, signal in ipairs({ "sigterm", "sigkill" }) do
    release.it("its data directory and recipe nodes open whole after " .. signal, function()
      release:check_directory(release.old, new, signal)
    end)
  end
  if_it_writes("dump", "its dump file loads whole", function() release:check_dump(release.old, new) end)
  if_it_writes("local", "its `local:` directory opens whole, with any recorded owners of sessions", function()
    release:check_local(release.old, new)
  end)
  if_it_writes("ensemble", "its ensemble's directories open whole, with their identity and member list", function()
    check_ensemble(release)
  end)
  if_it_writes("auth", "its zklua.auth stays in force", function() release:check_auth(release.old, new) end)
  if_it_writes("nginx_cache", "its nginx cache file opens whole, with any kept instances", function()
    nginx_cache(release.directory .. "/cache", release:nginx_library(), {}, release.writes.kept_instances)
  end)
  if_it_writes("pending", "a command that its `watch --output` has left pending runs", function()
    release:check_pending(release.old, new)
  end)
end

--- Defines the tests of a release. Each release has its own spec file, so that they can run in parallel.
---@param version string
return function(version)
  busted.describe(("release %s: #slow #once"):format(version), function() define_tests(version) end)
end
