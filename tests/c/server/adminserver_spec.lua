--- The same facts as four-letter words, as members of JSON by Apache's names.
local json = require("zklua.base.json")
local host = require("c.server.host")

describe("a command of the AdminServer", function()
  local h, new = host.for_each(after_each, { commands = "*" })

  --- Whole numbers of 64 bits are strings of digits here: LuaJIT has doubles alone.
  local function ask(name, may_change)
    local text = assert(h.server:command(name, may_change))
    return assert(json.decode((text:gsub("(%d%d%d%d%d%d%d%d%d%d%d%d%d%d%d%d%d+)", '"%1"')
      :gsub('""(%d+)""', '"%1"'))))
  end

  for _, case in ipairs({
    { "configuration", "config", "conf" }, { "connections", "cons" }, { "dirs" }, { "dump" },
    { "environment", "env", "envi" }, { "get_trace_mask", "gtmk" }, { "hash" },
    { "is_read_only", "isro" }, { "last_snapshot", "lsnp" }, { "monitor", "mntr" }, { "ruok" },
    { "server_stats", "srvr" }, { "stats", "stat" }, { "voting_view" }, { "watch_summary", "wchs" },
    { "watches", "wchc" }, { "watches_by_path", "wchp" }, { "zabstate" },
  }) do
    it(case[1] .. " has its names, and says that all went well", function()
      new()
      for _, name in ipairs(case) do
        local answer = ask(name)
        assert.are.equal(case[1], answer.command)
        assert.is_nil(answer.error) -- null
      end
    end)
  end

  it("monitor has every number of mntr", function()
    new()
    local c = h:attach()
    c:ask("get_children", { path = "/", watch = true })
    c:create("/e")
    h:settle()
    local of_the_word = { num_alive_connections = 1, packets_received = 1, bytes_received_count = 4 }
    local answer = ask("mntr")
    assert.are.equal("monitor", answer.command)
    assert.is_number(answer.memory_bytes)
    answer.command = nil
    for _, line in ipairs(host.lines(h:ask("mntr"))) do
      local name, value = line:match("^zk_([%w_]+)\t(.*)$")
      if name ~= "memory_bytes" and name ~= "memory_limited_bytes" then
        value = tonumber(value) and value - (of_the_word[name] or 0) or value
        assert.are.equal(value, answer[name], name)
      end
      answer[name] = nil
    end
    assert.are.same({}, answer)
  end)

  it("connections has what cons tells", function()
    new()
    local c = h:attach(nil, { address = "\10\1\2\3", port = 5000 })
    c:ask("create", { path = "/a", data = "", acl = host.OPEN_ACL })
    c:get("/a")
    h:connect()
    local list = ask("cons").connections
    assert.are.same({
      remote_socket_address = "10.1.2.3:5000", interest_ops = 1, outstanding_requests = 0,
      packets_received = 3, packets_sent = 3, session_id = ("%d"):format(tonumber(c.session)),
      last_operation = "GETD", established = host.WALL, session_timeout = 10000, last_cxid = 2,
      last_zxid = 2, last_response_time = host.NOW, last_latency = 0, min_latency = 0, avg_latency = 0,
      max_latency = 0,
    }, list[1])
    assert.are.same({ remote_socket_address = "127.0.0.1:40000", interest_ops = 1,
      outstanding_requests = 0, packets_received = 0, packets_sent = 0 }, list[2])
    assert.are.same(list[2], ask("stat").connections[2])
  end)

  it("server_stats has what srvr tells", function()
    new()
    h:attach():set("/", "x")
    h:log()
    h:set_time(h.now + 30)
    h:commit()
    h.server:report({ data_bytes = 12, log_bytes = 34 })
    local answer = ask("srvr")
    assert.are.equal("3.9.5", answer.version)
    assert.are.equal(5, answer.node_count)
    local all = answer.server_stats
    assert.are.same({ 2, 2, 15.0, 30, 0, 2, 1, 30, 12, 34, "standalone" }, {
      all.packets_received, all.packets_sent, all.avg_latency, all.max_latency, all.min_latency,
      all.last_processed_zxid, all.num_alive_client_connections, all.uptime, all.data_dir_size,
      all.log_dir_size, all.server_state,
    })
    assert.are.same(answer.client_response, all.client_response_stats)
  end)

  it("configuration and environment have the lines of conf and envi, in Apache's spelling", function()
    new({ config_text = "clientPort=2181\ndataDir=/var/x\ndataDirSize=\nmaxClientCnxns=60\n" ..
      "clientPortListenBacklog=-1\nmembership: \nserver.1=zk1:2888:3888:participant\nversion=0",
      environment = "user.name=\"ada\\\nos.version=6.1\n" ..
      "user.dir=/\1\127\255" })
    h.server:report({ data_bytes = 4096 })
    assert.are.same({ client_port = 2181, data_dir = "/var/x", data_dir_size = 4096,
      max_client_cnxns = 60, client_port_listen_backlog = -1, command = "configuration",
      ["server.1"] = "zk1:2888:3888:participant", version = 0 }, ask("conf"))
    assert.are.same({ ["zookeeper.version"] = "3.9.5", ["user.name"] = '"ada\\',
      ["os.version"] = "6.1", ["user.dir"] = "/\1\127\195\191", command = "environment" }, ask("envi"))
  end)

  it("voting_view has the members that vote, as Apache's members tell them", function()
    new({ config_text = "serverId=1\nmembership: \nserver.1=zk1:2888:3888:participant;0.0.0.0:2181\n" ..
      "server.21=[fe80::1]:2889:3889:participant\nserver.3=zk3:2888:3888:observer\nversion=0" })
    assert.are.same({ command = "voting_view", current_config = {
      ["1"] = { server_addresses = { "zk1:2888" }, election_addresses = { "zk1:3888" },
        client_address = "0.0.0.0:2181", learner_type = "participant" },
      ["21"] = { server_addresses = { "[fe80::1]:2889" }, election_addresses = { "[fe80::1]:3889" },
        client_address = "", learner_type = "participant" },
    } }, ask("voting_view"))
  end)

  it("dump, watches and watches_by_path have sessions and their paths", function()
    new()
    local c = h:attach()
    local id = ("%d"):format(tonumber(c.session))
    for _, path in ipairs({ "/e1", '/"e2\\', "/\228\184\173" }) do
      c:create(path, { flags = 1 })
      c:send("exists", { path = path, watch = true })
    end
    h:settle()
    local shown = { "/e1", '/"e2\\', "/\228\184\173" }
    local answer = ask("dump")
    table.sort(shown)
    table.sort(answer.session_id_to_ephemeral_paths[id])
    assert.are.same({ [id] = shown }, answer.session_id_to_ephemeral_paths)
    assert.are.same({ ["1012000"] = { id } }, answer.expiry_time_to_session_ids)
    answer = ask("wchc")
    table.sort(answer.session_id_to_watched_paths[id])
    assert.are.same({ [id] = shown }, answer.session_id_to_watched_paths)
    local by_path = {}
    for _, path in ipairs(shown) do
      by_path[path] = { id }
    end
    assert.are.same(by_path, ask("wchp").path_to_session_ids)
    assert.are.equal(3, ask("wchs").num_total_watches)
  end)

  it("last_snapshot and leader have what the driver told", function()
    new()
    assert.are.same({ command = "last_snapshot" }, ask("lsnp"))
    assert.are.same({ command = "lead", error = "server is not initialized" }, ask("lead"))
    h.server:report({ snapshot_zxid = 31, snapshot_s = 1700000000, quorum_size = 3, leader = 2 })
    assert.are.same({ command = "last_snapshot", zxid = "1f", timestamp = 1700000000 }, ask("lsnp"))
    assert.are.same({ command = "leader", is_leader = false, leader_id = 2, leader_ip = "zk2" },
      ask("lead"))
  end)

  it("is not known, or is not answered before clients are served, and says so", function()
    new({ waits = true })
    for _, name in ipairs({ "", "nosuch", 'a"b', ("x"):rep(5000), "ruok/x" }) do
      assert.are.same({ command = name, error = "Unknown command: " .. name }, ask(name))
    end
    for _, name in ipairs({ "ruok", "srvr", "mntr", "dump", "conf", "isro" }) do
      assert.are.same({ command = name, error = "This ZooKeeper instance is not currently serving requests" },
        ask(name))
    end
    assert.are.equal("3.9.5", ask("envi")["zookeeper.version"])
  end)

  for _, case in ipairs({ { "srst", "*", true, "stat_reset" }, { "crst", "ruok,crst", true, "connection_stat_reset" },
    { "srst", "*", false }, { "crst", "ruok,srst", true }, { "stat_reset", "", true } }) do
    local name, words, asked_well, done = case[1], case[2], case[3], case[4]
    it(("%s %s what it is for, with words %q and %s"):format(name, done and "does" or "does not do", words,
      asked_well and "POST" or "GET"), function()
      new({ commands = words })
      h:attach():get("/")
      local function packets()
        return ask("srvr").server_stats.packets_received + ask("cons").connections[1].packets_received
      end
      local before = packets()
      local answer = ask(name, asked_well)
      assert.are.equal(done or name, answer.command)
      assert.are.equal(done == nil, answer.error ~= nil)
      assert.are.equal(done ~= nil, packets() < before)
    end)
  end

  it("is cut behind a whole value where the list is too long, and waits for its turn #heavy", function()
    new()
    local c = h:attach()
    local name = ("n"):rep(10000)
    for i = 1, 600 do
      c:send("add_watch", { path = "/" .. name .. i, kind = 0 })
    end
    for _, command in ipairs({ "wchc", "wchp" }) do
      local text = assert(h.server:command(command))
      assert.is_true(#text <= 4 * 1024 * 1024 + 200 and #text > 4 * 1024 * 1024 - 20000)
      local answer = assert(json.decode(text))
      assert.is_true(answer.truncated)
      assert.are.equal(command == "wchc" and "watches" or "watches_by_path", answer.command)
      assert.are.same({ nil, "LIMIT" }, { h.server:command("dump") })
      assert.is_string(h.server:command("mntr"))
      h:after(100)
    end
  end)

  it("needs memory, and says if there is none", function()
    for fail = 1, 1000 do
      new({ fail = nil })
      local c = h:attach()
      c:create("/e", { flags = 1 })
      h:settle()
      h.server:fail(fail)
      local text, status = h.server:command("dump")
      if text then
        return
      end
      assert.are.equal("NOMEM", status)
      h:free()
    end
  end)
end)
