-- What is read out of data that Kafka, HBase and others have written, or somebody else, by mistake or to do harm.
-- tests/interop/neighbours_spec.lua has whole sets of their nodes.
local neighbours = require("support.neighbours")
local sayings = require("zklua.layouts.sayings")
local zk = require("zklua")

local field, hbase = neighbours.field, neighbours.hbase
local SERVER = field(1, "hm-1") .. field(2, 16000) .. field(3, 1700000000000)
local DEEP = '{"brokerid":' .. ("["):rep(60000)
local HUGE = '{"brokerid":1,"x":"' .. ("x"):rep(900000) .. '"}'

for _, case in ipairs({
  { "kafka_controller", '{"version":1,"brokerid":0,"timestamp":"1452068227409"}', id = "0" },
  { "kafka_controller", '{"brokerid":"0"}' }, { "kafka_controller", '{"brokerid":1e999}' },
  { "kafka_controller", "[1]" }, { "kafka_controller", "" }, { "kafka_controller", DEEP }, { "kafka_controller", HUGE },

  { "kafka_broker", '{"version":1,"host":"k1","port":9092,"jmx_port":9999}', "1", id = "1", host = "k1" },
  { "kafka_broker", '{"version":2,"host":"","port":-1,"endpoints":["SSL://k1:9093"]}', "1", id = "1", host = "k1" },
  { "kafka_broker", '{"version":4,"host":null,"port":-1,"endpoints":["A_B://[2001:db8::1]:1"]}', "1", id = "1",
    host = "2001:db8::1" },
  { "kafka_broker", '{"version":4,"host":{},"port":-1,"endpoints":[7]}', "1", id = "1" },
  { "kafka_broker", '{"version":1,"host":"k1","port":9092}', "name" }, { "kafka_broker", '{"host":"k1"}', "1" },

  { "kafka_consumer", '{"subscription":{}}', "g_a_web-1-1490929423449-f7f4473e", host = "web-1",
    id = "g_a_web-1-1490929423449-f7f4473e" },
  { "kafka_consumer", '{"subscription":{}}', "g_mine", id = "g_mine" }, { "kafka_consumer", "{}", "g_mine" },
  { "kafka_owner", "g_web-1-1490929423449-f7f4473e-3", "0", id = "g_web-1-1490929423449-f7f4473e-3", host = "web-1" },
  { "kafka_owner", ("_"):rep(900000), "0" }, { "kafka_owner", ("_"):rep(60000), "0" },

  { "clickhouse_leader", "r1", "leader_election-0000000001", id = "r1" }, { "clickhouse_leader", "r1" },
  { "clickhouse_leader", "r1 (multiple leaders Ok)", "leader_election-0000000001" },
  { "clickhouse_server", "", "10%2E0%2E0%2E1:9000", id = "10.0.0.1:9000", host = "10.0.0.1" },
  { "clickhouse_server", "", "%zz%", id = "%zz%" },

  { "solr_candidate", "", "-1-10.0.0.1:8983_solr-n_0000000003", id = "10.0.0.1:8983_solr", host = "10.0.0.1" },
  { "solr_candidate", "", "web-n_0000000003" },
  { "solr_replica", '{"core_node3":{"base_url":"https://s1:8983/solr"}}', "core_node3", id = "core_node3",
    host = "s1" },
  { "solr_replica", '{"core_node3":' .. ("{"):rep(900000), "core_node3", id = "core_node3" },
  { "solr_replica", ('"a":'):rep(200000), "a", id = "a" },

  { "hbase_master", hbase("master:16000", field(1, SERVER)), id = "hm-1:16000", host = "hm-1" },
  { "hbase_master", "PBUF" .. field(1, SERVER), id = "hm-1:16000", host = "hm-1" },
  { "hbase_master", "\255\0\0\0\0103008@u1310localhost,60020,1382107614265", id = "localhost:60020",
    host = "localhost" },
  { "hbase_master", "\255\255\255\255\255PBUF" .. field(1, SERVER) }, { "hbase_master", "\255\0" },
  { "hbase_master", "PBUF\10\255\255\255\255\255\255\255\255\255\1x" }, { "hbase_master", "PBUF" },
  { "hbase_master", "PBUF" .. field(1, 7) }, { "hbase_master", "PBUF" .. field(1, field(1, "hm-1")) },
  { "hbase_master", "PBUF" .. field(1, field(1, 5) .. field(2, "a")) },
  { "hbase_master", "PBUF" .. ("\8\1"):rep(450000) }, { "hbase_master", "PBUF" .. ("\255"):rep(60000) },

  { "hadoop_active", field(1, "shop") .. field(2, "nn1") .. field(3, "h"), id = "nn1", host = "h" },
  { "hadoop_active", field(1, "yarn") .. field(2, "rm1"), id = "rm1" }, { "hadoop_active", "shop nn1" },
  { "pulsar_leader", '{"brokerId":"p1:8443","serviceUrl":"http://p1:8443"}', id = "p1:8443", host = "p1" },
  { "pulsar_leader", '{"id":1}' }, { "pulsar_owner", '{"nativeUrl":null}' },
  { "mesos_master", '{"id":"a","hostname":"m1","address":7}', id = "m1", host = "m1" }, { "mesos_master", "{}" },
}) do
  local name, data, node = case[1], case[2], case[3] or "x"
  local shown = data:sub(1, 60):gsub("[^\32-\126]", "?")
  it(("%s of %q at %s is %s"):format(name, shown, node:sub(1, 40), case.id), function()
    local id, host = sayings[name](data, node)
    assert.same({ case.id, case.host }, { id or nil, id and host or nil })
  end)
end

-- From each place at which what a program says can end.
it("takes no piece of a message for the whole", function()
  local whole = hbase("master:16000", field(1, SERVER))
  for size = 0, #whole - 1 do
    assert.is_nil((sayings.hbase_master(whole:sub(1, size))))
  end
end)

it("tells of what only looks like another program's", zk.test(function()
  local c = assert(assert(zk.server()):client())
  local function put(path, data, persistent)
    assert(c:create(path, data or "", { parents = true, ephemeral = not persistent }))
  end
  local function shows(path, ...)
    local seen = {}
    for i, thing in ipairs(assert(c:inspect(path))) do
      local first = thing.holders[1] or thing.waiting[1]
      seen[i] = ("%s %s %s %s"):format(thing.by or "anybody", thing.kind, thing.path, first and first.id)
    end
    assert.same({ ... }, seen)
  end
  put("/a/controller", "bob")
  shows("/a", "anybody group /a controller")
  shows("/a/controller", "anybody member /a/controller bob")
  put("/b/controller", '{"brokerid":1}', true) -- nobody's session
  shows("/b")
  put("/c/master", '{"name":"' .. ("x"):rep(900000) .. '"}')
  shows("/c/master", "anybody member /c/master master")
  put("/c/brokers/ids/ann", "10.0.0.7:80")
  shows("/c/brokers/ids", "anybody group /c/brokers/ids ann")
  put("/d/replicas/a", "", true)
  put("/d/replicas/is_active")
  shows("/d/replicas", "anybody group /d/replicas is_active")
  put("/d/election/web-n_0000000003", "ann")
  shows("/d/election", "anybody group /d/election web-n_0000000003")
  put("/spark/leader_election/_c_00112233-4455-6677-8899-aabbccddeeff-latch-0000000001", "ann")
  shows("/spark/leader_election", "curator election /spark/leader_election ann")
  for _, id in ipairs({ "../..", "%1", "a\0b", "", "a/b", "*" }) do -- that lead to no node
    assert(c:create("/d/leader_election/leader_election-", id, { parents = true, ephemeral = true, sequential = true }))
  end
  shows("/d/leader_election", "clickhouse election /d/leader_election ../..")
end))
