--- A member whose tree differs from its leader's, with real processes and data directories.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local file = require("support.file")
local files = require("c.store.files")
local java = require("support.java")
local program = require("support.program")
local store = require("zklua_testing").store

local VOTERS = { 1, 2 }
local DIGESTS_OFF = { more = "digest.enabled=false" }

describe("a follower of a diverged leader #once", function()
  local servers, data

  ---@param ... string
  ---@return { code: integer, stdout: string, stderr: string }
  local function offline(...)
    return program.run({ program.zklua(), ... })
  end

  local function start_both(follower_options)
    servers:start(1, VOTERS, follower_options)
    servers:start(2, VOTERS)
    assert.are.equal(2, servers:leader(VOTERS))
  end

  --- Leaves server 1 stopped, with a log whose digests contradict its tree.
  local function record_mismatch()
    start_both(DIGESTS_OFF)
    assert.are.equal(0, servers:run(1, "create", "/later", "data").code)
    assert.are.equal(0, servers:run(1, "get", "/follower").code)
    servers:stop(1)
  end

  local function assert_repaired()
    servers.running[1]:says("snapshot replaced this server's data", "stderr")
    servers:leader(VOTERS)
    assert.are.equal(0, servers:run(1, "get", "/leader").code)
    assert.are.equal(1, servers:run(1, "get", "/follower").code)
    assert.matches("/follower", offline("history", "/", "-r", "--data", data .. "/zklua.replaced").stdout, 1, true)
    assert.are.equal("", file.read(data .. "/version-2/zklua.mismatches"))
  end

  before_each(function()
    servers = Processes.new()
    data = servers.directory .. "/1"
    for id, path in ipairs({ "/follower", "/leader" }) do
      local opened = assert(store.open({ directory = servers.directory .. "/" .. id }))
      assert(opened:append(1, files.create(1, path, "")))
      opened:seal()
      assert(opened:flush())
      opened:close()
    end
  end)

  after_each(function()
    servers:close()
  end)

  it("fetches a snapshot, and sets its own data aside", function()
    start_both()
    servers:run(2, "create", "/later", "data") -- the leader may lose its quorum before it replies
    assert_repaired()
    assert.matches("digest mismatch", servers.running[1].stderr, 1, true)
    local metrics = apache.four_letter({ port = servers.ports[1] }, "mntr")
    local found = metrics:match("zk_digest_mismatches_count\t([1-9]%d*)")
    assert.are.equal(assert(found), metrics:match("zk_digest_mismatches_repaired_count\t(%d+)"))
  end)

  for _, build in ipairs(java.BUILDS) do
    it(("fetches a snapshot from an Apache %s leader that needs it for its quorum #extra")
      :format(build.name), function()
      servers:start(1, VOTERS)
      servers:start(2, VOTERS, { apache = build })
      assert.are.equal(2, servers:leader(VOTERS))
      servers:run(2, "create", "/later", "data")
      assert_repaired()
    end)
  end

  it("remembers the mismatch after a restart, and serves only after a snapshot #heavy", function()
    record_mismatch()
    servers:start(1, VOTERS)
    assert_repaired()
    assert.is_nil(servers.running[1].stderr:find("DIFF up to zxid", 1, true))
  end)

  it("leads with digests disabled, and keeps its data when they are enabled again #heavy", function()
    record_mismatch()
    servers:stop(2)
    local three = { 1, 2, 3 }
    servers:start(1, three, DIGESTS_OFF)
    local opened = assert(store.open({ directory = servers.directory .. "/3" }))
    opened:close()
    file.write(servers.directory .. "/3/initialize", "") -- it votes although server 2 is missing
    servers:start(3, three, { more = "db.autocreate=false" })
    assert.are.equal(1, servers:leader({ 1, 3 }))
    assert.are.equal(0, servers:run(1, "create", "/override", "").code)
    servers:start(1, three)
    servers:leader({ 1, 3 })
    assert.are.equal(0, servers:run(1, "get", "/follower").code)
    assert.is_nil(servers.running[1].stderr:find("digest mismatch", 1, true))
  end)

  for name, more in pairs({ ["the only voter"] = "standaloneEnabled=false", standalone = "" }) do
    it("serves its own data as " .. name .. " #heavy", function()
      record_mismatch()
      servers:stop(2)
      for _ = 1, 2 do
        servers:start(1, { 1 }, { more = more })
        servers:await(1, more == "" and "Mode: standalone" or "Mode: leader")
        assert.are.equal(0, servers:run(1, "set", "/follower", "alone").code)
      end
    end)
  end

  it("restarts after the mismatches that it has seen, and after no others #heavy", function()
    record_mismatch()
    local backup = servers.directory .. "/backup"
    assert.are.equal(0, offline("server", "--check", data).code)
    assert.are.equal(0, offline("server", "--salvage", data, backup).code)
    assert.matches("^data", offline("show", "/later", "--at", "0x100000004", "--data", backup).stdout)

    local name = data .. "/version-2/zklua.mismatches"
    assert.are.equal("0000000100000002 7fffffffffffffff\n", file.read(name))
    file.write(name, "0000000100000003 7fffffffffffffff\n")
    local refused = servers:start(1, VOTERS)
    refused:says("does not match its digest at zxid 0x100000002", "stderr")
  end)
end)
