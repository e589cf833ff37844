--- A rolling upgrade of Apache ZooKeeper: the leader is 3.9 and its follower is still 3.8.0. The old release silently
--- skips the rest of a logged multi at a create2 (ZOOKEEPER-4026), so zklua must never make the leader log one.
--- workload_spec.lua checks that workload.lua has every recipe and every writing command.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local files = require("support.file")
local java = require("support.java")
local program = require("support.program")
local sorted_keys = require("zklua.base.sorted_keys")
local stored = require("package.releases.stored")
local workload = require("interop.workload")
local zk = require("zklua")

local OBSTACLE = capabilities.missing("apache_3_8")
  or not java.at_least("3.9.0") and "the reference build of Apache ZooKeeper is older than 3.9"
if OBSTACLE then
  describe("an Apache 3.9 leader with a 3.8.0 follower #once", function() pending(OBSTACLE) end)
  return
end

-- Nodes must not vanish between two reads: no session expires, and no empty container is deleted.
local SESSION_TIMEOUT = 3600
local KEEP_CONTAINERS = { ["znode.container.checkIntervalMs"] = SESSION_TIMEOUT * 1000 }
local SUPERUSER, SUPER_DIGEST = "digest:super:test", "super:D/InIHSb7yEEbrWz8b9l71RjZJU="

local function last_zxid(server)
  return assert(tonumber(assert(server:four_letter("srvr")):match("Zxid: (0x%x+)")))
end

--- Returns the data, stat and ACL of each node in the subtrees of `roots`, by path.
local function read_trees(c, roots)
  local nodes = {}
  local function read(path)
    local data, stat = c:get(path)
    if path == "/zookeeper/config" then
      stat.mtime = nil -- each member writes this node itself when it starts to serve
    end
    nodes[path] = data and { data = data, stat = stat, acl = c:get_acl(path) }
    for _, name in ipairs(data and stat.children_count > 0 and c:children(path) or {}) do
      read((path == "/" and "" or path) .. "/" .. name)
    end
  end
  assert(c:sync("/"))
  for _, root in ipairs(roots) do
    read(root)
    assert(nodes[root], "cannot read " .. root)
  end
  return nodes
end

local function assert_same_nodes(expected, actual)
  assert.are.same(sorted_keys(expected), sorted_keys(actual))
  for path, node in pairs(expected) do
    assert.are.same(node, actual[path], path)
  end
end

-- The tests build on each other: one ensemble is written to, and then its directory is read.
describe("an Apache 3.9 leader with a 3.8.0 follower #once", function()
  local ensemble, leader, follower, first_zxid
  local readers, writers = {}, {} -- by server
  local held = {} -- keeps the garbage collector from holds that stored.lua returns

  local function connect(server)
    return assert(zk.connect(server.connect_string, { session_timeout = SESSION_TIMEOUT }))
  end

  --- Calls `read` until neither member applies a write meanwhile; a recipe may still write in the background.
  local function between_writes(read)
    return assert(apache.wait_for(60, function()
      local zxid = last_zxid(leader)
      local result = read()
      return zxid == last_zxid(leader) and zxid == last_zxid(follower) and result
    end), "the writes do not stop")
  end

  local function assert_same_trees(...)
    local roots = { ... }
    local trees = between_writes(function()
      return { read_trees(readers[leader], roots), read_trees(readers[follower], roots) }
    end)
    assert_same_nodes(trees[1], trees[2])
  end

  --- The follower compares its tree's digest with the leader's after each transaction. That reveals a skipped create
  --- even if the node was deleted again. Digests leave out the nodes below /zookeeper.
  local function digest_mismatches()
    return assert(tonumber(follower:metrics().digest_mismatches_count))
  end

  setup(function()
    -- With equal zxids the higher id is elected. Each write needs both voters, so the follower receives no snapshot.
    ensemble = apache.ensemble(2, {
      builds = { java.OLDEST }, session_max = SESSION_TIMEOUT * 1000, properties = KEEP_CONTAINERS,
      config = {
        syncLimit = 60, -- ticks; a busy machine must not cause another election
        reconfigEnabled = true, ["DigestAuthenticationProvider.superDigest"] = SUPER_DIGEST,
      },
    })
    follower, leader = ensemble.servers[1], ensemble.servers[2]
    assert.matches("version: 3%.8%.0.*Mode: follower", follower:four_letter("srvr"))
    for _, server in ipairs(ensemble.servers) do
      readers[server], writers[server] = connect(server), connect(server)
    end
    first_zxid = last_zxid(leader)
  end)

  teardown(function()
    for server, reader in pairs(readers) do
      reader:close()
      writers[server]:close()
    end
    ensemble:stop()
  end)

  for _, role in ipairs({ "leader", "follower" }) do
    describe("keeps the same nodes on both members, when a client of the " .. role, function()
      local function case(verb, kind, name, write)
        it(("%s %s %s"):format(verb, kind, name), function()
          local server, root = role == "leader" and leader or follower, ("/%s/%s/%s"):format(role, kind, name)
          assert.are.equal(0, digest_mismatches(), "an earlier test has lost a write") -- a recipe could wait forever
          assert(writers[server]:ensure(root))
          write(writers[server], root .. "/node", server)
          assert_same_trees(root, "/zookeeper")
          assert.are.equal(0, digest_mismatches(), "the follower's digest differed")
        end)
      end

      for _, name in ipairs(sorted_keys(workload.WRITES)) do
        case("sends the", "writes", name, function(c, path) workload.WRITES[name](c, path) end)
      end
      for _, name in ipairs(sorted_keys(workload.RECIPES)) do
        case("uses the", "recipe", name, workload.RECIPES[name])
      end
      for _, name in ipairs(sorted_keys(stored)) do
        case("leaves the stored", "state", name, function(c, path)
          assert(c:create(path))
          held[#held + 1] = stored[name].write(c:at(path), zk)
        end)
      end
      for _, name in ipairs(sorted_keys(workload.COMMANDS)) do
        case("runs the", "command", name, function(c, path, server) workload.run_command(name, c, server, path) end)
      end
    end)
  end

  it("keeps the same configuration on both members after `reconfig`", function()
    local ports = apache.unused_ports(3)
    local observer = ("server.3=127.0.0.1:%d:%d:observer;127.0.0.1:%d"):format(ports[1], ports[2], ports[3])
    local result = program.run({ program.zklua(), "-s", follower.connect_string, "--auth", SUPERUSER,
      "reconfig", "--yes", "--add", observer })
    assert.are.equal(0, result.code, result.stderr)
    assert_same_trees("/zookeeper")
  end)

  it("ends with the same whole tree on both members", function()
    assert_same_trees("/")
    assert.are.equal(0, digest_mismatches())
  end)

  it("leaves a log from which 3.8.0 rebuilds the leader's tree", function()
    local old = apache.start({ build = java.OLDEST, properties = KEEP_CONTAINERS })
    local c
    finally(function()
      if c then
        c:close()
      end
      old:stop()
    end)
    old:kill()
    local expected = between_writes(function()
      assert(os.execute(("rm -r %s/data && cp -r %s/data %s"):format(old.dir, leader.dir, old.dir)))
      return read_trees(readers[leader], { "/" })
    end)
    for _, name in ipairs(files.names(old.dir .. "/data/version-2", "^snapshot%.")) do
      assert(tonumber(name:match("%.(%x+)"), 16) <= first_zxid, name .. " hides a part of the log")
    end
    c = connect(old:restart())
    assert_same_nodes(expected, read_trees(c, { "/" })) -- /zookeeper/config too, because `reconfig` has logged it
    assert.are.equal("0", old:metrics().digest_mismatches_count)
  end)

  it("loses a create2 that another client sends in a multi, which both checks detect", function()
    assert(writers[leader]:create("/raw"))
    workload.send_requests(leader, "/raw")
    assert.has_error(function() assert_same_trees("/raw") end)
    assert.is_true(digest_mismatches() > 0)
  end)
end)
