--- Whatever zklua makes Apache ZooKeeper log, zklua can read: as an observer, as the next server on the directory, and
--- in `history` and `restore`. workload.lua has what is written.
local apache = require("support.apache")
local check = dofile("tools/check_docs.lua")
local capabilities = require("support.capabilities")
local files = require("support.file")
local frames = require("support.frames")
local java = require("support.java")
local json = require("zklua.base.json")
local observer = require("support.observer")
local program = require("support.program")
local txn = require("zklua_testing").txn
local workload = require("interop.workload")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local NOT_LOGGED = [[
  NOTIFICATION EXISTS GET_DATA GET_ACL GET_CHILDREN SYNC PING GET_CHILDREN2 CHECK_WATCHES REMOVE_WATCHES MULTI_READ AUTH
  SET_WATCHES SASL GET_EPHEMERALS GET_ALL_CHILDREN_NUMBER SET_WATCHES2 ADD_WATCH WHO_AM_I
]]
local NOT_IN_MULTI = " SET_ACL MULTI RECONFIG DELETE_CONTAINER CREATE_SESSION CLOSE_SESSION "
local SUPERUSER, SUPER_DIGEST = "super:test", "super:D/InIHSb7yEEbrWz8b9l71RjZJU="

local function zklua(argv, options)
  local result = program.run({ program.zklua(), (table.unpack or unpack)(argv) }, options)
  assert.are.equal(0, result.code, result.stderr)
  return result.stdout, result.stderr
end

--- Returns every node but /zookeeper and its descendants, by path: data, stat and ACL.
local function tree_of(server)
  local c, tree = assert(zk.connect(server.connect_string)), {}
  assert(c:sync("/"))
  local function visit(path)
    local data, stat = c:get(path)
    tree[path] = { data = data, stat = stat, acl = assert(c:get_acl(path)) }
    for _, name in ipairs((assert(c:children(path)))) do
      if path .. name ~= "/zookeeper" then
        visit(path:gsub("/$", "") .. "/" .. name)
      end
    end
  end
  visit("/")
  c:close()
  return tree
end

local function assert_holds(server, expected)
  local tree = tree_of(server)
  for path, node in pairs(expected) do
    assert.are.same(node, tree[path], path) -- stats count children, so there is no other node
  end
end

--- Waits until Apache has deleted all containers that it is going to. It deletes one level in a round, so a chain
--- that is deeper than those of the recipes goes last.
local function wait_for_containers(c)
  local path = ""
  for _ = 1, 8 do
    path = assert(c:create(path .. "/chain", "", { container = true }))
  end
  assert(c:delete((assert(c:create(path .. "/leaf", "")))))
  assert.is_true(apache.wait_for(60, function() return not c:exists("/chain") end))
end

--- Returns the types of transactions in a directory's logs, and those of the parts of multis, as sets.
local function logged_types(data)
  local alone, in_multi = {}, {}
  for _, name in ipairs(files.names(data .. "/version-2", "^log%.")) do
    local log, at = files.read(data .. "/version-2/" .. name), 17
    while at + 12 <= #log and frames.read_i32(log, at + 8) > 0 do
      local size = frames.read_i32(log, at + 8)
      local entry = assert(txn.decode(log:sub(at + 12, at + 11 + size)))
      alone[entry.type] = true
      for _, part in ipairs(entry.parts or {}) do
        in_multi[part.type] = true
      end
      at = at + 13 + size
    end
  end
  return alone, in_multi
end

describe("Apache 3.8.0 #once", function() capabilities.need(pending, "apache_3_8") end)

for _, build in ipairs(java.BUILDS) do
  local voters = build == java.REFERENCE and 3 or 1

  -- The tests build on each other: one ensemble is written to, and then its directory is read.
  describe(("Apache %s with a zklua observer #once"):format(build.name), function()
    local ensemble, leader, ours, data, expected
    local clients, disconnects = {}, 0

    setup(function()
      ensemble = observer.ensemble(voters, {
        build = build,
        properties = { ["znode.container.checkIntervalMs"] = 50 },
        config = { reconfigEnabled = true, ["DigestAuthenticationProvider.superDigest"] = SUPER_DIGEST },
      })
      leader, ours = ensemble:leader(), ensemble.servers[voters + 1]
      data = leader.dir .. "/data"
      clients[1] = assert(zk.connect(ours.connect_string))
      clients[1]:on("state", function(state)
        disconnects = disconnects + (state == "connected" and 0 or 1)
      end)
    end)

    teardown(function()
      for _, c in ipairs(clients) do
        c:close()
      end
      ensemble:stop()
    end)

    it("runs the README's first lock, a queue and an election", function()
      local lock = check.blocks("README.md", files.read("README.md"):match("## The first lock.*"))[1].code
      for _, server in ipairs(ensemble.servers) do
        assert.matches("acquired, fencing token", (zklua({ "-s", server.connect_string, "-" }, { stdin = lock })))
        zklua({ "-s", server.connect_string, "queue", "put", "/jobs", "a job" })
        assert.matches("a job", (zklua({ "-s", server.connect_string, "queue", "take", "/jobs" })))
        assert.matches("leading", (zklua({ "-s", server.connect_string, "elect", "/boss", "--", "echo", "leading" })))
      end
      assert(clients[1]:sync("/"))
      assert.are.equal("all well", (clients[1]:get("/report")))
    end)

    it("keeps the observer serving the same tree through the workload, sent to either of them", function()
      clients[2] = workload.run(leader, "/at-apache")
      clients[3] = workload.run(ours, "/at-observer")
      wait_for_containers(clients[2])
      expected = tree_of(leader)
      assert_holds(ours, expected)
      assert(clients[1]:sync("/"))
      assert.are.equal(0, disconnects, ours:log())
      assert.are.equal("0", ours:metrics().digest_mismatches_count)
    end)

    it("gives the same tree to an observer that restarts, and to one without data", function()
      assert_holds(ours:restart(), expected)
      ours:kill()
      assert(os.execute(("rm -r %s/data/version-2"):format(ours.dir)))
      assert_holds(ours:restart(), expected)
    end)

    it("has logged every operation, alone and in a multi", function()
      ours:terminate()
      zklua({ "-s", leader.connect_string, "--auth", "digest:" .. SUPERUSER,
        "reconfig", "--yes", "--remove", tostring(voters + 1) })
      local alone, in_multi = logged_types(data)
      for name, number in files.read("src/include/zklua/wire.h"):gmatch("ZKL_OP_([%u%d_]+) = (%-?%d+)") do
        local word = "%s" .. name .. "%s"
        if not NOT_LOGGED:find(word) then
          local never_in_multi = NOT_IN_MULTI:find(word) or name == "CREATE2" and not java.at_least("3.8.2", build)
          assert.are.same({ name, name ~= "CHECK", not never_in_multi },
            { name, alone[tonumber(number)] or false, in_multi[tonumber(number)] or false })
        end
      end
    end)

    it("leaves a directory in which `history` finds every node", function()
      local lines, warnings = zklua({ "history", "/", "--recursive", "--json", "--data", data })
      assert.are.equal("", warnings)
      local found = { ["/"] = true }
      for line in lines:gmatch("[^\n]+") do
        local record = json.decode(line)
        if record.path and not record.path:find("^/zookeeper") then
          found[record.path] = record.change ~= "deleted" or nil
        end
      end
      local paths = {}
      for path in pairs(expected) do
        paths[path] = true
      end
      assert.are.same(paths, found)
    end)

    it("leaves a directory that `restore` copies, and that a zklua server opens", function()
      local server = zkserver.start()
      finally(function()
        server:stop()
      end)
      for _, root in ipairs({ "/at-apache", "/at-observer", "/report" }) do
        zklua({ "restore", "--yes", root, "--at", "now", "--data", data, "--to", server.connect_string })
      end
      local restored = tree_of(server)
      for path, node in pairs(expected) do
        if (path:find("^/at%-") or path == "/report") and not node.stat.ephemeral_owner then
          local copy = restored[path] or {}
          assert.are.same({ node.data, node.acl }, { copy.data, copy.acl }, path)
        end
      end
      server:kill()
      leader:kill()
      assert(os.execute(("rm -r %s/data && cp -r %s %s"):format(server.dir, data, server.dir)))
      assert_holds(server:restart(), expected)
    end)
  end)
end
