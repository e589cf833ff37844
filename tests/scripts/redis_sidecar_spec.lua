-- scripts/redis_sidecar.lua with two real Redis servers. Every wait probes both with writes.
local company = require("support.company")
local file = require("support.file")
local program = require("support.program")
local proxies = require("support.proxy")
local redis = require("support.redis")
local uv = require("luv")

local SCRIPT = "scripts/redis_sidecar.lua"
local STATE = "/demo/redis-state"
local OVERLAP = "both servers are writable"

-- Runs the real redis-cli, but does not exit after a promotion.
local HANGING_CLI = [[
#!/bin/sh
'%s/redis-cli' "$@" || exit
case $* in *'NO ONE') exec sleep 600 ;; esac
]]

describe(SCRIPT .. " #once", function()
  local us, client, election, a, b

  before_each(function()
    us, a, b = company.new(), redis.start(), redis.start()
    a.proxy, b.proxy = proxies.start(us.server), proxies.start(us.server)
    client = us:client()
    election = client:election("/demo/redis")
  end)

  after_each(function()
    for _, server in ipairs({ a, b }) do
      if server.sidecar then
        server.sidecar:kill("sigkill")
        server.sidecar:finish()
      end
      server:kill()
      server.proxy:stop()
    end
    us:finish()
  end)

  local function is_writable(server)
    return server:ask("SET probe 1") == "+OK\r\n"
  end

  local function probe_until(condition, what)
    us:eventually(function()
      -- The third write rules out a failover between the first two.
      assert(not (is_writable(a) and is_writable(b) and is_writable(a)), OVERLAP)
      return condition()
    end, what)
  end

  local function command(server, text) -- a demotion closes connections
    probe_until(function() return server:ask(text) == "+OK\r\n" end, text)
  end

  local function becomes_primary(server)
    command(server, "SET probe 1")
    assert(not is_writable(server == a and b or a), OVERLAP)
  end

  local function replicates(primary, replica, value)
    command(primary, "SET key " .. value)
    probe_until(function() return replica:ask("GET key"):find(value) end, "replication")
  end

  local function says(server, pattern)
    local function output() return server.sidecar.stdout .. server.sidecar.stderr end
    local ok, failure = pcall(probe_until, function() return output():find(pattern) end, pattern)
    assert(ok, ("%s\nthe sidecar's output: %s"):format(failure, output()))
  end

  local function both_are_candidates()
    probe_until(function() return #assert(election:candidates()) == 2 end, "two candidates")
  end

  local function appoint(server)
    both_are_candidates()
    assert(election:appoint(server.address))
  end

  local function start_sidecar(server, script)
    server.sidecar = program.start({ program.zklua(), script or SCRIPT, server.address }, { env = {
      ZKLUA_SERVER = server.proxy.connect_string .. us.path,
      PATH = server.path or table.concat({ server.directory, redis.BIN, os.getenv("PATH") }, ":"),
    } })
  end

  local function has_recorded(keys)
    us:eventually(function() return (client:get(STATE) or ""):find("keys=" .. keys .. "$") end, "the record")
  end

  local function start_both(script)
    start_sidecar(a, script)
    says(a, "primary\n")
    start_sidecar(b, script)
    replicates(a, b, "synchronized") -- perhaps in the snapshot, before the stream of writes has begun
    replicates(a, b, "first")
    has_recorded(2)
    both_are_candidates()
  end

  local function variant(old, new)
    local text, count = file.read(SCRIPT):gsub(old, new)
    assert.equal(1, count)
    return file.write(a.directory .. "/variant.lua", text)
  end

  local function stop_sidecar(server)
    server.sidecar:kill("sigterm")
    server.sidecar:finish()
  end

  it("never has two writable servers through appoint, partitions and SIGTERM", function()
    start_both()
    appoint(b)
    becomes_primary(b)
    both_are_candidates()

    b.proxy:pause() -- until its session has expired
    becomes_primary(a)
    b.proxy:resume()
    replicates(a, b, "second")
    both_are_candidates()

    a.proxy:refuse() -- only until it has stepped down
    a.proxy:cut()
    says(a, "stopping the work under [^\n]*lease")
    a.proxy:refuse(false)
    becomes_primary(b)
    replicates(b, a, "third") -- until then a is behind, and would not be promoted

    b.sidecar:kill("sigterm")
    becomes_primary(a)
    assert.not_matches("traceback", b.sidecar:finish().stderr)
  end)

  it("has two writable servers after SIGTERM without its step_down", function()
    start_both(variant("step_down = step_down", ""))
    a.sidecar:kill("sigterm")
    assert.error_matches(function() becomes_primary(b) end, OVERLAP)
  end)

  it("keeps the leadership after SIGTERM for as long as Redis rejects the demotion", function()
    start_both()
    command(a, "ACL SETUSER default -replicaof")
    a.sidecar:kill("sigterm")
    says(a, "cannot demote Redis: [^\n]*NOPERM")
    says(a, "still waiting for task") -- the time limit of tasks other than the main one has passed
    command(a, "ACL SETUSER default +replicaof")
    becomes_primary(b)
  end)

  it("demotes Redis after an error in the leader's function", function()
    start_both()
    command(a, "ACL SETUSER default -info")
    becomes_primary(b)
    says(a, "stepping down: [^\n]*NOPERM")
  end)

  it("exits at its start without redis-cli", function()
    a.path = a.directory
    start_sidecar(a)
    says(a, "cannot run redis%-cli")
    assert.equal(1, a.sidecar:finish().code)
    assert.is_false(client:exists("/demo"))
  end)

  it("undoes an interrupted promotion", function()
    assert(uv.fs_chmod(file.write(a.directory .. "/redis-cli", HANGING_CLI:format(redis.BIN)), tonumber("755", 8)))
    start_sidecar(a)
    becomes_primary(a)
    start_sidecar(b)
    replicates(a, b, "first")
    replicates(a, b, "second")
    appoint(b)
    becomes_primary(b)
    assert.not_matches("^primary", a.sidecar.stdout)
  end)

  it("fails over when Redis restarts empty or stays down, and keeps the replicated data", function()
    start_both()
    a:kill()
    a:start()
    becomes_primary(b)
    probe_until(function() return a:ask("GET key"):find("first") end, "replication")
    replicates(b, a, "second") -- the stream of writes begins some time after the snapshot
    us:eventually(function() return client:get(STATE):find("primary=" .. b.address, 1, true) end, "the record")
    b:kill()
    becomes_primary(a)
    assert.matches("second", a:ask("GET key"))
  end)

  it("does not promote a Redis that has restarted empty, even if it is the only candidate", function()
    start_both()
    stop_sidecar(b)
    a:kill()
    a:start()
    says(a, "not promoted: Redis is behind [^\n]*keys=2")
    assert.is_false(is_writable(a))
    start_sidecar(b)
    becomes_primary(b)
    probe_until(function() return a:ask("GET key"):find("first") end, "replication")
  end)

  for _, persistence in ipairs({ "a snapshot", "an append-only file" }) do
    it("waits for a rebooting primary with " .. persistence .. " instead of promoting a stale standby", function()
      a.has_aof = persistence ~= "a snapshot"
      a:restart()
      start_both()
      stop_sidecar(b)
      command(b, "REPLICAOF 127.0.0.1 " .. b.port)
      command(a, "SET key second") -- the number of keys stays the same, and only the step-down records it
      stop_sidecar(a)
      command(a, "SAVE")
      a:restart()
      start_sidecar(b)
      says(b, "not promoted: Redis is behind")
      start_sidecar(a)
      becomes_primary(a)
      probe_until(function() return b:ask("GET key"):find("second") end, "replication")
    end)
  end

  it("does not prefer a primary with an old snapshot to its standby that is away", function()
    start_both()
    command(a, "SAVE")
    replicates(a, b, "second")
    stop_sidecar(b)
    stop_sidecar(a)
    a:restart()
    start_sidecar(a)
    says(a, "not promoted: Redis is behind")
    start_sidecar(b)
    becomes_primary(b)
    probe_until(function() return a:ask("GET key"):find("second") end, "replication")
  end)

  it("promotes the newer snapshot after a power cut, once both are back", function()
    start_both()
    command(a, "SAVE")
    replicates(a, b, "second")
    command(b, "SAVE")
    command(a, "SET unsaved 1")
    has_recorded(3)
    for _, server in ipairs({ b, a }) do
      server.sidecar:kill("sigstop")
    end
    a:restart()
    b:restart()
    b.process:kill("sigkill")
    for _, server in ipairs({ b, a }) do
      server.sidecar:kill("sigcont")
    end
    says(a, "not promoted: Redis is behind [^\n]*Connection refused")
    b:restart()
    becomes_primary(b)
    probe_until(function() return a:ask("GET key"):find("second") end, "replication")
  end)

  it("waits for a primary that had no replica, since its last writes may be unrecorded", function()
    start_both()
    stop_sidecar(b)
    command(b, "SAVE")
    b:restart()
    us:eventually(function() return client:get(STATE):find("alone=true") end, "the record")
    a.process:kill("sigkill")
    says(a, "cannot demote")
    local offset = b:ask("INFO replication"):match("master_repl_offset:(%d+)")
    assert(client:set(STATE, (client:get(STATE):gsub("offset=%d+", "offset=" .. offset)))) -- as without the probes
    start_sidecar(b)
    says(b, "not promoted: [^\n]*Connection refused")
  end)

  it("does not prefer an old offset to the last primary's snapshot that has none", function()
    start_both()
    command(b, "SAVE")
    stop_sidecar(b)
    stop_sidecar(a)
    b:restart()
    a:kill()
    a:start()
    command(a, "REPLICAOF 127.0.0.1 " .. b.port) -- or its own PSYNC could reach it as a primary, and start an offset
    command(a, "REPLICAOF NO ONE")
    command(a, "MSET key newer probe 1")
    command(a, "SAVE")
    a:restart()
    assert(client:set(STATE, ("primary=%s backlog=1 replid=1 offset=9 keys=2"):format(a.address)))
    start_sidecar(b)
    says(b, "not promoted: [^\n]*has data but no offset")
  end)

  it("promotes a Redis again whose promotion was never recorded", function()
    start_both()
    stop_sidecar(b)
    stop_sidecar(a)
    command(a, "REPLICAOF NO ONE")
    start_sidecar(a)
    says(a, "primary\n")
  end)

  it("promotes the first replica although the record is older than its synchronization", function()
    start_sidecar(a)
    becomes_primary(a)
    has_recorded(1)
    a.sidecar:kill("sigstop")
    start_sidecar(b)
    replicates(a, b, "first")
    a.process:kill("sigkill")
    a.sidecar:kill("sigcont")
    us:eventually(function() return is_writable(b) end, "the promotion")
  end)

  it("promotes a Redis with an old snapshot only after the operator has deleted its node", function()
    start_sidecar(a)
    becomes_primary(a)
    command(a, "SAVE")
    command(a, "MSET a 1 b 2 c 3")
    command(a, "CONFIG SET maxmemory 1") -- the protection needs no write to Redis
    has_recorded(4)
    a:restart()
    says(a, "not promoted: Redis is behind [^\n]*delete /demo/redis%-state")
    assert(client:delete(STATE))
    becomes_primary(a)
  end)

  it("promotes a replica that has followed the deletion of all keys, even if it serves no stale data", function()
    command(b, "CONFIG SET replica-serve-stale-data no")
    start_both()
    local id = b:ask("INFO replication"):match("master_replid:(%x+)") -- it changes when the first replica connects
    us:eventually(function() return client:get(STATE):find(id) end, "the replication id")
    a.sidecar:kill("sigkill") -- the deletion is not recorded
    a.sidecar:finish()
    assert.equal("+OK\r\n", a:ask("FLUSHALL"))
    us:eventually(function() return b:ask("DBSIZE") == ":0\r\n" end, "replication")
    a.process:kill("sigkill")
    us:eventually(function() return b.sidecar.stdout:find("primary\n") end, "the promotion")
    assert.equal(":0\r\n", b:ask("DBSIZE"))
  end)

  it("reports a hung replica, and passes the leadership on", function()
    start_both(variant("timeout = 10", "timeout = 2"))
    b.process:kill("sigstop")
    assert(election:appoint(b.address))
    us:eventually(function() return b.sidecar.stdout:find("not promoted: TIMEOUT") end, "the report")
    us:eventually(function() return is_writable(a) end, "a primary")
  end)

  it("replaces a hung primary, which is read-only for a new connection when it resumes", function()
    start_both(variant("timeout = 10", "timeout = 2"))
    a.process:kill("sigstop")
    us:eventually(function() return is_writable(b) end, "the promotion")
    a.process:kill("sigcont")
    assert.matches("READONLY", a:ask("PING") and a:ask("SET probe 1"))
    replicates(b, a, "second")
  end)

  it("keeps a primary that is busy with a script", function()
    start_both()
    command(a, "CONFIG SET busy-reply-threshold 10")
    assert.equal(":1\r\n", a:ask([[EVAL "local t = redis.call('TIME')[1] + 2 ]]
      .. [[repeat until redis.call('TIME')[1] + 0 >= t return 1" 0]]))
    command(a, "SET another 1")
    has_recorded(3)
    assert.not_matches("stepping down", a.sidecar.stdout)
  end)

  it("keeps its primary when the reply to a record is lost", function()
    start_both()
    a.proxy:lose_reply("multi")
    command(a, "SET another 1")
    us:eventually(function() return a.sidecar.stdout:find("CONNECTIONLOSS") end, "the report")
    command(a, "SET third 1")
    has_recorded(4)
    assert.not_matches("stepping down", a.sidecar.stdout)
  end)

  it("reports a replica that refuses commands, and does not promote it", function()
    start_both()
    command(b, "ACL SETUSER default -replicaof")
    says(b, "cannot follow the leader: [^\n]*NOPERM")
    appoint(b)
    says(b, "not promoted: [^\n]*NOPERM")
    becomes_primary(a)
  end)

  it("demotes a leftover primary at start-up, even without ZooKeeper", function()
    command(a, "REPLICAOF NO ONE")
    a.proxy:refuse()
    start_sidecar(a)
    probe_until(function() return a:ask("SET probe 1"):find("^%-READONLY") end, "the demotion")
    a.proxy:refuse(false)
    becomes_primary(a)
  end)
end)
