--- Data directories of Apache ZooKeeper that ran with JVM flags which change what it stores. zklua is told none of
--- them, as after a migration that copies zoo.cfg.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local files = require("support.file")
local frames = require("support.frames")
local java = require("support.java")
local observer = require("support.observer")
local program = require("support.program")
local talk = require("support.talk")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local FLAGS = {
  ["zookeeper.digest.enabled"] = false,
  ["zookeeper.closeSessionTxn.enabled"] = false,
  ["zookeeper.snapshot.compression.method"] = "snappy",
}
local CREATE, MULTI, MARSHALLINGERROR = 1, 14, -5
local DAY = 86400

local function zklua(...)
  local result = program.run({ program.zklua(), ... })
  assert.are.equal(0, result.code, result.stderr)
  return result.stdout
end

--- Replaces the data of server `to` with a copy of that of `from`. Both are stopped.
local function hand_over(from, to)
  from:terminate()
  to:terminate()
  assert(os.execute(("rm -r %s/data && cp -r %s/data %s"):format(to.dir, from.dir, to.dir)))
  to:restart()
end

--- Text of several Snappy blocks, with repeats at many distances.
local function document()
  local lines = {}
  for i = 1, 6000 do
    lines[i] = ("line %d of %s"):format(i * 7919 % 10007, ("x"):rep(i % 70))
  end
  return table.concat(lines, "\n")
end

local function write_nodes(server, root)
  local c = assert(zk.connect(server.connect_string))
  assert(c:create(root, document()))
  assert(c:create(root .. "/ttl", "a day", { ttl = DAY }))
  for i = 1, 2 do
    assert(c:create(root .. "/ephemeral" .. i, "", { ephemeral = true }))
  end
  c:close()
end

describe("Apache 3.8.0 #once", function() capabilities.need(pending, "apache_3_8") end)

for _, build in ipairs(java.BUILDS) do
  describe("a directory of Apache " .. build.name .. " #once", function()
    it("with JVM flags opens whole, keeps its TTL nodes, and goes back", function()
      local theirs = apache.start({ build = build, properties = FLAGS })
      local ours = zkserver.start({ config = { extendedTypesEnabled = false } })
      finally(function()
        theirs:stop()
        ours:stop()
      end)
      write_nodes(theirs, "/in-snapshot")
      theirs:restart()
      write_nodes(theirs, "/in-log")
      local expected = zklua("-s", theirs.connect_string, "dump", "/")
      local data = theirs.dir .. "/data"
      assert.are.equal(2, #files.names(data .. "/version-2", "%.snappy$"))
      assert(os.remove(data .. "/version-2/log.1"))
      hand_over(theirs, ours)
      assert.are.equal(expected, zklua("-s", ours.connect_string, "dump", "/"))
      ours:logs("TTL nodes, but extendedTypesEnabled is not set")
      assert.matches('"ttl":' .. DAY, zklua("show", "/in-snapshot/ttl", "--at", "now", "--data", data, "--json"))
      zklua("-s", ours.connect_string, "create", "/in-log/ttl/child")
      expected = zklua("-s", ours.connect_string, "dump", "/")
      hand_over(ours, theirs)
      assert.are.equal(expected, zklua("-s", theirs.connect_string, "dump", "/"))
    end)

    it("with malformed requests in its log opens whole, and is salvaged whole", function()
      local theirs = apache.start({ build = build })
      finally(function()
        theirs:stop()
      end)
      local raw = talk.open(theirs.port)
      raw:handshake()
      local null_path = frames.i32(2) .. "\0" .. frames.i32(-1) .. frames.i32(-1) .. frames.i32(-1)
      local multi_end = frames.i32(-1) .. "\1" .. frames.i32(-1)
      for xid, request in ipairs({
        { CREATE, "" }, { CREATE, talk.create_record("/a", "") }, { CREATE, "" }, { CREATE, "" },
        { MULTI, null_path .. multi_end }, { CREATE, talk.create_record("/b", "") },
      }) do
        raw:send(xid, request[1], request[2])
        local _, code = raw:reply()
        assert.are.equal(request[2]:find("/") and 0 or MARSHALLINGERROR, code)
      end
      raw:close()
      theirs:terminate()
      local data, out = theirs.dir .. "/data", theirs.dir .. "/salvaged"
      zklua("server", "--check", data)
      zklua("server", "--salvage", data, out)
      for _, directory in ipairs({ data, out }) do
        assert.matches("created.*/a.*created.*/b", zklua("history", "/", "-r", "--data", directory))
        zklua("show", "/a", "/b", "--at", "now", "--data", directory)
      end
    end)
  end)
end

describe("a directory of Apache #once", function()
  it("with digest.enabled=false and Snappy loads the snapshots of a zklua server with those keys", function()
    local theirs = apache.start({ properties = FLAGS })
    local ours = zkserver.start({ config = {
      ["digest.enabled"] = false, ["snapshot.compression.method"] = "snappy", snapCount = 4,
    } })
    finally(function()
      theirs:stop()
      ours:stop()
    end)
    write_nodes(ours, "/first")
    assert.is_truthy(apache.wait_for(60, function()
      return files.names(ours.dir .. "/data/version-2", "^snapshot%.%x+%.snappy$")[1]
    end))
    local expected = zklua("-s", ours.connect_string, "dump", "/")
    assert.are.equal(expected, zklua("-s", ours:restart().connect_string, "dump", "/"))
    os.remove(ours.dir .. "/data/version-2/snapshot.0") -- the only uncompressed one
    hand_over(ours, theirs)
    assert.are.equal(expected, zklua("-s", theirs.connect_string, "dump", "/"))
    assert.not_matches("problem reading snap", theirs:log())
  end)

  it("with ASCII as its charset, as without a locale, is followed and opens whole", function()
    local ensemble = observer.ensemble(1, { properties = { ["file.encoding"] = "ANSI_X3.4-1968" } })
    finally(function()
      ensemble:stop()
    end)
    local theirs, ours = ensemble.servers[1], ensemble.servers[2]
    for _, root in ipairs({ "/München", "/配置" }) do
      write_nodes(ours, root)
      zklua("-s", ours.connect_string, "set", root, "changed")
      zklua("-s", ours.connect_string, "delete", root .. "/ttl")
      assert.are.equal("0", ours:metrics().digest_mismatches_count)
      assert.are.equal("changed\n", zklua("show", root, "--at", "now", "--data", theirs.dir .. "/data"))
      theirs:restart()
      assert.is_true(ours:wait_serving())
    end
    for _, server in ipairs(ensemble.servers) do
      server:terminate()
      zklua("server", "--check", server.dir .. "/data")
    end
    local report = program.run({ program.zklua(), "preflight", theirs.dir }).stdout
    assert.matches("\nwarning +charset: Apache ZooKeeper computes its digests in ASCII", report)
  end)

  it("with another charset opens with digest.enabled=false", function()
    local theirs = apache.start({ properties = { ["file.encoding"] = "GBK" } })
    local ours = zkserver.start({ config = { ["digest.enabled"] = false } })
    finally(function()
      theirs:stop()
      ours:stop()
    end)
    write_nodes(theirs, "/配置")
    local expected = zklua("-s", theirs.connect_string, "dump", "/")
    hand_over(theirs, ours)
    assert.are.equal(expected, zklua("-s", ours.connect_string, "dump", "/"))
    local config = files.write(theirs.dir .. "/offline.cfg",
      ("dataDir=%s/data\ndigest.enabled=false\n"):format(theirs.dir))
    zklua("server", "--check", config)
    zklua("server", "--salvage", config, theirs.dir .. "/salvaged")
    zklua("server", "--to-ensemble", "a,b", config, theirs.dir .. "/ensemble")
    local report = program.run({ program.zklua(), "doctor", "-v", config })
    assert.matches("zklua server can load the data", report.stdout .. report.stderr, 1, true)
    assert.are.equal("a day\n", zklua("show", "/配置/ttl", "--at", "now", "--data", config))
  end)
end)
