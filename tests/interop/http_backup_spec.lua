--- Backups with /commands/snapshot under load, from which zklua and Apache ZooKeeper both start.
--- ZKLUA_BACKUP_NODES sets the size of the tree, and prints the measurements.
local apache = require("support.apache")
local backup = require("support.http_backup")
local files = require("support.file")
local java = require("support.java")
local program = require("support.program")
local visitor = require("support.visitor")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local NODES = tonumber(os.getenv("ZKLUA_BACKUP_NODES")) or 20000
local BATCH = 500 -- nodes in one parent
local ROOT = { zk.acl.digest("backup", "pw"), zk.acl.world("r") }
local AUTH = { auth = { { "digest", "backup:pw" } } }
local HEADER = "Authorization: digest backup:pw"

-- Write N sets both counters to N and replaces /moving/N-1 with /moving/N, atomically. It prints N, its zxid and the
-- seconds since the previous write.
local WRITER = [[
  local c, n, last = assert(zk.connect()), tonumber((assert(zk.connect():get("/a")))), zk.now()
  while true do
    n = n + 1
    local results = assert(c:transaction():set("/a", tostring(n)):create("/moving/" .. n, "")
      :delete("/moving/" .. n - 1):set("/z", tostring(n)):commit())
    print(n, results[1].stat.mzxid, zk.now() - last)
    last = zk.now()
  end
]]

local function fill(address, nodes)
  local c = assert(zk.connect(address, AUTH))
  for _, path in ipairs({ "/a", "/moving", "/moving/0", "/tree", "/z" }) do
    assert(c:create(path, "0"))
  end
  assert(c:create("/secret", "protected", { acl = zk.acl.digest("owner", "pw") }))
  for parent = 1, nodes / BATCH do
    local batch = c:transaction():create("/tree/" .. parent, "")
    for i = 2, BATCH do
      batch:create(("/tree/%d/%d"):format(parent, i), ("%099d"):format(i))
    end
    assert(batch:commit())
  end
  assert(c:set_acl("/", ROOT))
  c:close()
end

local function admin_port(server)
  return tonumber(server:logs("admin HTTP server listening at [%d.]+:(%d+)"))
end

local function curl(port, path, ...)
  local result = program.run({ "curl", "-fsS", "--noproxy", "*", "-H", HEADER,
    ("http://127.0.0.1:%d%s"):format(port, path), ... })
  assert(result.code == 0, result.stderr)
  return result.stdout
end

--- Downloads a snapshot while a client writes. Returns its file, its name, and the number of its last write.
local function back_up_under_load(server)
  local writer = program.start({ program.zklua(), "-s", server.connect_string, "-e", WRITER })
  local function count()
    return select(2, writer.stdout:gsub("\n", ""))
  end
  program.turn_until(function() return count() >= 20 or writer.stderr ~= "" end)
  local first, file = count(), server.dir .. "/download"
  local headers = curl(admin_port(server), backup.PATH .. "?streaming=true", "-D", "-", "-o", file, "-w",
    "%{time_total}")
  local last = count()
  program.turn_until(function() return count() >= last + 20 or writer.stderr ~= "" end)
  writer:kill("sigkill")
  assert.equal("", writer:finish().stderr)

  local hex, line, number, pause = headers:match("last_zxid: 0x(%x+)"), 0, nil, 0
  for n, zxid, seconds in writer.stdout:gmatch("(%d+)\t(%w+)\t(%S+)\n") do
    line = line + 1
    assert(line > first or tonumber(zxid) <= tonumber(hex, 16), "a write from before the request is missing")
    number = tonumber(zxid) <= tonumber(hex, 16) and n or number
    pause = line > first and line <= last + 1 and math.max(pause, tonumber(seconds)) or pause
  end
  if os.getenv("ZKLUA_BACKUP_NODES") then
    print(("%s: %s bytes in %s s, %d writes meanwhile, longest pause %.1f ms"):format(server:mode(),
      headers:match("snapshot_size: (%d+)"), headers:match("[%d.]+$"), last - first, pause * 1000))
  end
  return file, headers:match('filename="(.-)"'), number
end

local function verify(server, number, nodes)
  local c = assert(zk.connect(server.connect_string))
  assert.same({ number, number, { number } }, { c:get("/a"), c:get("/z"), (c:children("/moving")) })
  assert.equal(nodes, c:count("/tree"))
  assert.equal(("%099d"):format(BATCH), (c:get("/tree/1/" .. BATCH)))
  assert.equal("NOAUTH", select(3, c:get("/secret")))
  assert(c:set("/tree", "writable"))
  c:close()
  assert.is_nil(server:log():lower():find("mismatch", 1, true) or server:log():find("not matching", 1, true))
end

local function restart_from(server, file, name)
  server:kill()
  os.execute(("rm -rf '%s/data/version-2' && mkdir '%s/data/version-2'"):format(server.dir, server.dir))
  files.write(server.dir .. "/data/version-2/" .. name, files.read(file))
  return server:restart()
end

describe("a backup over HTTP #once", function()
  local CONFIG = { ["admin.enableServer"] = "true", ["admin.serverPort"] = 0, ["admin.serverAddress"] = "127.0.0.1",
    ["admin.snapshot.enabled"] = "true", ["admin.rateLimiterIntervalInMS"] = 0,
    ["DigestAuthenticationProvider.superDigest"] = backup.SUPER_DIGEST }
  local ours, theirs, their_port, source

  setup(function()
    their_port = apache.unused_port()
    ours = zkserver.start()
    theirs = apache.start({ build = java.REFERENCE, http = true, heap_mb = 96 + math.ceil(NODES / 1000), config = {
      ["admin.enableServer"] = "true", ["admin.serverPort"] = their_port, ["admin.serverAddress"] = "127.0.0.1" } })
  end)

  teardown(function()
    ours:stop()
    theirs:stop()
  end)

  after_each(function()
    source:stop()
  end)

  it("of a standalone server has the state at last_zxid, for zklua and Apache ZooKeeper", function()
    source = zkserver.start({ config = CONFIG })
    fill(source.connect_string, NODES)
    local file, name, number = back_up_under_load(source)
    verify(restart_from(ours, file, name), number, NODES)
    verify(restart_from(theirs, file, name), number, NODES)
  end)

  it("keeps its zxid in Apache ZooKeeper's command restore", function()
    source = zkserver.start({ config = CONFIG })
    fill(source.connect_string, BATCH)
    local file, name = back_up_under_load(source)
    assert.matches(('"last_zxid" : %d,'):format(tonumber(name:match("%x+$"), 16)), curl(their_port,
      "/commands/restore", "-H", "Content-Type: application/octet-stream", "--data-binary", "@" .. file))
  end)

  it("works on a follower of an Apache ZooKeeper leader", function()
    source = apache.ensemble(2, { ours = { true }, build = java.REFERENCE, config = CONFIG })
    assert.equal("follower", source.servers[1]:mode())
    assert.equal(200, visitor.at(admin_port(source.servers[1])):get(backup.PATH, backup.SUPER).status)
    -- An Apache leader logs a wrong digest for a setACL of "/" if it has yet to apply a create below "/". Only its own
    -- replies show that it has.
    fill(source.servers[2].connect_string, BATCH)
    source:wait_same_zxid()
    local file, name, number = back_up_under_load(source.servers[1])
    verify(restart_from(ours, file, name), number, BATCH)
  end)

  it("works on a leader, a follower and an observer, and fails without a quorum", function()
    source = apache.ensemble(3, { ours = { true, true, true }, observers = { [3] = true }, config = CONFIG })
    local leader = assert(source:wait_leader())
    for _, member in ipairs(source.servers) do -- before the first write of the epoch
      assert.equal(200, visitor.at(admin_port(member)):get(backup.PATH, backup.SUPER).status)
    end
    fill(leader.connect_string, 4 * BATCH)
    source:wait_same_zxid()
    local file, name, number
    for _, member in ipairs(source.servers) do
      file, name, number = back_up_under_load(member)
      verify(restart_from(ours, file, name), number, 4 * BATCH)
    end
    verify(restart_from(theirs, file, name), number, 4 * BATCH)

    leader:kill()
    local observer = visitor.at(admin_port(source.servers[3]))
    assert(apache.wait_for(60, function() return observer:get("/ready").status == 503 end))
    assert.matches("not serving requests", backup.refusal(503, observer:get(backup.PATH, backup.SUPER)))
    assert.equal(200, observer:get("/commands/ruok").status)
  end)
end)
