-- What /ready, status, doctor and the web UI report about real servers whose disks are slow or hung.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local disk_rules = require("zklua.cli.admin.disks")
local json = require("zklua.base.json")
local program = require("support.program")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")
local uv = require("luv")
local visitors = require("support.visitor")
local write = require("support.file").write
local zkserver = require("support.zkserver")

local CREATE = 1
local ALL = { 1, 2, 3 }
local PATIENCE = 60 -- seconds

local function zklua(address, ...)
  return program.start({ program.zklua(), "-s", address, ... })
end

local function decode_lines(result)
  local list = {}
  for line in result.stdout:gmatch("[^\n]+") do
    list[#list + 1] = json.decode(line)
  end
  return list
end

-- The findings of one check, as "SEVERITY: TEXT" lines.
local function findings(doctor, check)
  local lines = {}
  for _, finding in ipairs(decode_lines(doctor:finish())) do
    lines[#lines + 1] = finding.check == check and finding.severity .. ": " .. finding.what or nil
  end
  return table.concat(lines, "\n")
end

-- A session that can send a create, and wait for its reply separately.
local function writer(port)
  local link, xid, self = talk.open(port), 0, {}
  link:handshake()
  function self.send()
    xid = xid + 1
    link:send(xid, CREATE, talk.create_record(("/n%d-%d"):format(port, xid), ""))
  end
  function self.receive()
    assert.equal(0, (select(2, link:reply())))
  end
  function self.create(count)
    for _ = 1, count do
      self.send()
      self.receive()
    end
  end
  return self
end

describe("the rules for disks", function()
  it("find slow fsyncs between two samples of a server that does not judge its disk", function()
    local function judge(count, sum)
      return (disk_rules.judge({ srvr = {}, mntr = { cnt_fsynctime = 2000 + count, sum_fsynctime = 900 + sum } },
        { mntr = { cnt_fsynctime = 2000, sum_fsynctime = 900 } }))
    end
    assert.same({ "slow", "slow" }, { judge(1, 1500), judge(20, 2000) })
    assert.same({}, { judge(0, 0), judge(1, 200), judge(2000, 2000), judge(-2000, -900) })
    assert.is_nil(disk_rules.judge({ srvr = {}, mntr = { cnt_fsynctime = 1, sum_fsynctime = 5000 } }, { mntr = {} }))
  end)

  it("assume at least three voters without a member list", function()
    local function is_blocked(size, ...)
      local seen = {}
      for i, state in ipairs({ ... }) do
        local is_hung = state == "hung"
        seen[i] = { record = { mode = is_hung and "follower" or state, disk = is_hung and state },
          mntr = { quorum_size = size } }
      end
      disk_rules.mark_blocking(seen, nil)
      return seen[1].record.blocks_writes or false
    end
    assert.same({ false, false, false, false }, { is_blocked(nil, "hung"), is_blocked(nil, "hung", "leader"),
      is_blocked(nil, "hung", "leader", "unknown"), is_blocked(5, "hung", "hung", "leader") })
    assert.same({ true, true, true }, { is_blocked(1, "hung"), is_blocked(nil, "hung", "hung", "leader"),
      is_blocked(nil, "hung", "down", "leader") })
  end)
end)

describe("a bad disk #once #heavy", function()
  local members, servers

  local function new_disk(name)
    local folder = members.directory .. "/" .. name
    assert(uv.fs_mkdir(folder, tonumber("700", 8)))
    return slow_disk(folder), folder
  end

  local function standalone(name, settings)
    local disk, folder = new_disk(name)
    local config = write(folder .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "admin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort=0\n%s\n"):format(folder, settings))
    local server = zkserver.serve({ program.zklua(), "server", config }, { env = disk.env })
    server.http = visitors.at(tonumber((server:logs("admin HTTP server listening at 127%.0%.0%.1:(%d+)"))))
    server.disk, server.writer, servers[#servers + 1] = disk, writer(server.port), server
    return server
  end

  -- Starts a member that serves /metrics. Returns a function that reads one gauge from there.
  local function start_member(group, id, disk)
    local process = group:start(id, ALL, { env = disk.env,
      more = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"
        .. "metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=0" })
    return function(name)
      process:says("admin HTTP server listening at 127%.0%.0%.1:%d+\n", "stderr")
      local http = visitors.at(tonumber(process.stderr:match("listening at 127%.0%.0%.1:(%d+)")))
      return tonumber(http:get("/metrics").body:match("\n" .. name .. " (%d+)\n"))
    end
  end

  local function await(server, pattern)
    assert(apache.wait_for(PATIENCE, function() return (server:four_letter("srvr") or ""):find(pattern) end), pattern)
  end

  local function metric(server, name)
    return tonumber(server:four_letter("mntr"):match("\nzk_" .. name .. "\t(%d+)\n"))
  end

  setup(function()
    members, servers = Processes.new("syncLimit=200"), {}
  end)

  teardown(function()
    for _, server in ipairs(servers) do
      server:stop("sigkill")
    end
    members:close()
  end)

  describe("that is slow", function()
    it("is named after many fast fsyncs, fails nothing but doctor, and is forgotten after it recovers", function()
      local server = standalone("slow", "4lw.commands.whitelist=*")
      server.writer.create(200)
      server.disk:hold("log.")
      server.writer.send()
      await(server, "\nDisk: slow: writing and fsyncing the transaction log has been pending for %d+ s\n")
      assert.equal(200, server.http:get("/ready").status)
      server.disk:release()
      server.writer.receive()
      local doctor, status = zklua(server.connect_string, "doctor", "-q", "--json"),
        zklua(server.connect_string, "status"):finish()
      assert.equal(0, status.code)
      assert.matches(server.connect_string .. ": slow disk: recent fsyncs", status.stdout, 1, true)
      assert.matches("^soon: slow disk: recent fsyncs[^\n]*$", findings(doctor, "sync"))
      assert.is_true(metric(server, "recent_fsync_ms") >= 100)
      server.writer.create(10)
      assert.is_nil(server:four_letter("srvr"):find("Disk"))
    end)

    it("is not blamed for a pause of the process, and neither is the event loop", function()
      local server = standalone("paused", "4lw.commands.whitelist=*")
      server.disk:hold("log.")
      server.writer.send()
      assert(apache.wait_for(PATIENCE, function() return server.disk:reached() end))
      server.process:kill("sigstop")
      uv.sleep(1500)
      server.disk:release()
      server.process:kill("sigcont")
      server.writer.receive()
      assert.is_nil(server:four_letter("srvr"):find("Disk"))
      assert.is_true(metric(server, "recent_max_loop_turn_ms") < 1500)
    end)

    it("makes a long turn of the event loop if an I/O callback waits for it", function()
      local server = standalone("turn", "4lw.commands.whitelist=*")
      server.disk:hold("listings") -- accepting a connection waits briefly for the sizes of the directories
      assert(apache.wait_for(PATIENCE, function() return metric(server, "disk_background_pending_ms") > 0 end))
      assert.is_true(metric(server, "recent_max_loop_turn_ms") >= 99)
    end)
  end)

  it("stays in /metrics while a member truncates its log", function()
    local group, disk = Processes.new(), new_disk("truncating")
    finally(function() group:close() end)
    for _, id in ipairs(ALL) do
      group:start(id, ALL)
    end
    local old = group:leader(ALL)
    local others, client = { old % 3 + 1, (old + 1) % 3 + 1 }, writer(group.ports[old])
    local function signal_others(signal)
      for _, id in ipairs(others) do
        group.running[id]:kill(signal)
      end
    end
    -- Only the old leader logs the create, which the next leader makes it discard.
    signal_others("sigstop")
    client.send()
    assert(apache.wait_for(PATIENCE, function()
      return program.run({ "grep", "-rq", "/n[0-9]*-1", group.directory .. "/" .. old }).code == 0
    end))
    signal_others("sigkill")
    group:stop(old, "sigkill")
    for _, id in ipairs(others) do
      group:start(id, ALL)
    end
    group:leader(others)
    signal_others("sigstop")
    local gauge = start_member(group, old, disk)
    assert(apache.wait_for(PATIENCE, function() return gauge("election_time_count") end))
    disk:hold("log.")
    signal_others("sigcont")
    assert(apache.wait_for(PATIENCE, function() return not gauge("election_time_count") end))
    assert(apache.wait_for(PATIENCE, function() return (gauge("disk_log_pending_ms") or 0) > 0 end))
    disk:release()
  end)

  -- All disks hang at once, so that the tests share the 10 s until a disk counts as hung.
  describe("that hangs #slow", function()
    local log, snapshot, disks, leader, follower
    local quorate, gauge -- an ensemble in which only one disk hangs, and the gauges of that member

    setup(function()
      local lone_disk = new_disk("lone")
      quorate = Processes.new()
      gauge = start_member(quorate, 1, lone_disk)
      quorate:start(2, ALL)
      quorate:start(3, ALL)
      quorate:leader(ALL)
      local healthy = writer(quorate.ports[3])
      lone_disk:hold("log.")
      healthy.send()
      disks = {}
      for _, id in ipairs(ALL) do
        disks[id] = new_disk("member" .. id)
        members:start(id, ALL, { env = disks[id].env })
      end
      log, snapshot = standalone("log", ""), standalone("snapshot", "snapCount=20\n4lw.commands.whitelist=*")
      leader = members:leader(ALL)
      follower = leader % 3 + 1
      local client = writer(members.ports[leader])
      snapshot.disk:hold("*snapshot.")
      snapshot.writer.create(30)
      disks[leader]:hold("log.")
      disks[follower]:hold("log.")
      client.send()
      log.disk:hold("log.")
      log.writer.send()
      await(log, "\nDisk: hung: ")
      await(snapshot, "\nDisk: stalled: ")
      members:await(leader, "\nDisk: hung: ")
      members:await(follower, "\nDisk: hung: ")
    end)

    teardown(function()
      quorate:close()
    end)

    it("fails /ready and status of a standalone server with the default whitelist, until it recovers", function()
      local address = log.connect_string
      local doctor, page = zklua(address, "doctor", "-q", "--json"), visitors.start({ "-s", address })
      finally(function() page:stop() end)
      local ready, status = log.http:get("/ready"), zklua(address, "status"):finish()
      assert.same({ 503, 200, 1 }, { ready.status, log.http:get("/live").status, status.code })
      assert.matches("^not ready: hung disk: writing and fsyncing the transaction log has been pending", ready.body)
      assert.matches("writes are blocked by a hung disk on " .. address, status.stderr, 1, true)
      assert.matches("^now: hung disk: ", findings(doctor, "stall"))
      assert.is_true(json.decode(log.http:get("/commands/mntr").body).disk_log_pending_ms >= 10000)
      assert(apache.wait_for(PATIENCE, function() return page:json("health").state == "failed" end))
      assert.equal("Hung disk: writes are blocked", page:json("health").text)
      log.disk:release()
      log.writer.receive()
      assert.same({ 200, 0 }, { log.http:get("/ready").status, zklua(address, "status"):finish().code })
    end)

    it("stays in /metrics of a member that has stopped serving, as the alert ZooKeeperHungDisk needs", function()
      assert(apache.wait_for(PATIENCE, function() return not gauge("znode_count") end))
      assert(apache.wait_for(PATIENCE, function() return (gauge("disk_log_pending_ms") or 0) > 10000 end))
    end)

    it("is only named if it holds up a snapshot", function()
      local doctor = zklua(snapshot.connect_string, "doctor", "-q", "--json")
      local status = zklua(snapshot.connect_string, "status", "--json"):finish()
      assert.same({ 0, "stalled", 200, "imok" }, { status.code, decode_lines(status)[1].disk,
        snapshot.http:get("/ready").status, snapshot:four_letter("ruok") })
      assert.is_true(metric(snapshot, "disk_background_pending_ms") >= 10000)
      assert.matches("^soon: stalled disk: saving a snapshot has been pending", findings(doctor, "stall"))
    end)

    it("fails status of an ensemble only without a quorum of working logs", function()
      local function status()
        return members:run(follower, "status")
      end
      assert.matches("writes are blocked by a hung disk", status().stderr, 1, true)
      disks[follower]:release()
      assert(apache.wait_for(PATIENCE, function() return not members:srvr(follower):find("Disk: hung") end))
      local one_hung = status()
      assert.equal(0, one_hung.code)
      assert.matches(members:address(leader) .. ": hung disk: ", one_hung.stdout, 1, true)
      members:stop(6 - leader - follower, "sigkill")
      local one_working = status()
      assert.equal(1, one_working.code)
      assert.matches("writes are blocked by a hung disk on " .. members:address(leader), one_working.stderr, 1, true)
    end)
  end)
end)
