--- The nodes of the programs that ZooKeeper is mostly run for, as those write them.
---
--- Where each layout is documented, or which of its files writes it, stands beside it. ClickHouse's nodes are what
--- 18.16 has written here; tests/interop/clickhouse_spec.lua looks at the real one.
local neighbours = {}

-- A field of a protobuf message: a number, or text that its length stands before.
local function field(number, value)
  local function varint(rest)
    local bytes = ""
    while rest >= 128 do
      bytes, rest = bytes .. string.char(rest % 128 + 128), math.floor(rest / 128)
    end
    return bytes .. string.char(rest)
  end
  if type(value) == "number" then
    return varint(number * 8) .. varint(value)
  end
  return varint(number * 8 + 2) .. varint(#value) .. value
end
neighbours.field = field

--- As HBase puts data into a node: behind who has written them and a random number.
function neighbours.hbase(who, message)
  return ("\255\0\0\0%s%s12345678PBUF%s"):format(string.char(#who + 8), who, message)
end

local function hbase_master(host)
  return neighbours.hbase("master:16000", field(1, field(1, host) .. field(2, 16000) .. field(3, 1700000000000))
    .. field(2, 0) .. field(3, 16010))
end

local function broker(host, port)
  return ('{"features":{},"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"endpoints":["PLAINTEXT://%s:%d"],'
    .. '"jmx_port":-1,"port":%d,"host":"%s","version":5,"timestamp":"1700000000000"}'):format(host, port, port, host)
end

local function table_host(host)
  return ("host: %s\nport: 9009\ntcp_port: 9000\ndatabase: default\ntable: hits\nscheme: http\n"):format(host)
end

local CONSUMER = "billing_app-1.example-1490929423449-f7f4473e"

--- By program, nodes in the order in which they come: whose session makes it, path, data, and "e" for an ephemeral
--- node, "s" for one that the server gives a number.
neighbours.nodes = {
  -- core/src/main/scala/kafka/zk/ZkData.scala; for the consumers of before 0.9 "Kafka data structures in Zookeeper" of
  -- its wiki. The third broker has no listener without encryption.
  kafka = {
    { "kafka-1", "/brokers/ids/1", broker("kafka-1.example", 9092), "e" },
    { "kafka-2", "/brokers/ids/2", broker("kafka-2.example", 9092), "e" },
    { "kafka-3", "/brokers/ids/3", '{"features":{},"listener_security_protocol_map":{"SSL":"SSL"},"endpoints":'
      .. '["SSL://kafka-3.example:9093"],"jmx_port":-1,"port":-1,"host":null,"version":5,"timestamp":"1700000000000"}',
      "e" },
    { "kafka-2", "/controller", '{"version":1,"brokerid":2,"timestamp":"1700000000000"}', "e" },
    { "kafka-2", "/controller_epoch", "7" },
    { "kafka-2", "/brokers/topics/orders", '{"version":1,"partitions":{"0":[2,1]}}' },
    { "kafka-2", "/brokers/topics/orders/partitions/0/state",
      '{"controller_epoch":7,"leader":2,"version":1,"leader_epoch":0,"isr":[2,1]}' },
    { "app-1", "/consumers/billing/ids/" .. CONSUMER,
      '{"version":1,"subscription":{"orders":1},"pattern":"static","timestamp":"1490929423457"}', "e" },
    { "app-1", "/consumers/billing/owners/orders/0", CONSUMER .. "-0", "e" },
    { "app-1", "/consumers/billing/offsets/orders/0", "42" },
  },

  -- From 20.6 on all replicas lead, and later a server's UUID says who is active (LeaderElection.h in
  -- src/Storages/MergeTree, src/Interpreters/DDLWorker.cpp).
  clickhouse = {
    { "ch-1", "/clickhouse/tables/01/hits/leader_election/leader_election-", "r1", "es" },
    { "ch-2", "/clickhouse/tables/01/hits/leader_election/leader_election-", "r2", "es" },
    { "ch-1", "/clickhouse/tables/02/hits/leader_election/leader_election-", "r1 (multiple leaders Ok)", "es" },
    { "ch-2", "/clickhouse/tables/02/hits/leader_election/leader_election-", "r2 (multiple leaders Ok)", "es" },
    { "ch-1", "/clickhouse/tables/01/hits/log/log-", "format version: 4\ncreate_time: 2026-12-23 22:37:51\n"
      .. "source replica: r1\nblock_id: 202401_4184091155313285079_15205312633386703449\nget\n202401_0_0_0\n", "s" },
    { "ch-1", "/clickhouse/tables/01/hits/replicas/r1/host", table_host("ch-1.example") },
    { "ch-1", "/clickhouse/tables/01/hits/replicas/r1/is_active", "pid: 14643, random: 11024579510107900669", "e" },
    { "ch-2", "/clickhouse/tables/01/hits/replicas/r2/host", table_host("ch-2.example") },
    { "ch-2", "/clickhouse/tables/01/hits/replicas/r2/is_active", "pid: 11438, random: 14783027967337886759", "e" },
    { "ch-2", "/clickhouse/tables/01/hits/replicas/r2/queue/queue-", "format version: 4\n"
      .. "create_time: 2026-12-23 22:37:51\nsource replica: r1\nblock_id: \nget\n202401_0_0_0\n", "s" },
    { "ch-1", "/clickhouse/tables/01/hits/replicas/r3/host", table_host("ch-3.example") }, -- it does not run
    { "ch-1", "/clickhouse/task_queue/ddl/query-", "version: 1\nquery: CREATE TABLE default.plain ON CLUSTER both "
      .. "( x UInt64) ENGINE = Log\nhosts: ['ch%2D1%2Eexample:9000','ch%2D2%2Eexample:9000']\n"
      .. "initiator: ch%2D1%2Eexample:9000\n", "s" },
    { "ch-2", "/clickhouse/task_queue/ddl/query-0000000000/active/ch%2D2%2Eexample:9000", "", "e" },
    { "ch-1", "/clickhouse/task_queue/ddl/query-0000000000/finished/ch%2D1%2Eexample:9000", "0\n" },
    { "ch-1", "/clickhouse/task_queue/replicas/ch%2D1%2Eexample:9000/active", "0f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f",
      "e" },
    { "ch-1", "/clickhouse/databases/shop/replicas/s1|r1",
      "ch%2D1%2Eexample:9000:1c2d3e4f-0000-4000-8000-000000000001" },
    { "ch-1", "/clickhouse/databases/shop/replicas/s1|r1/active", "0f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f", "e" },
  },

  -- solr/core/src/java/org/apache/solr/cloud/LeaderElector.java, OverseerElectionContext.java and
  -- ShardLeaderElectionContextBase.java.
  solr = {
    { "solr-1", "/live_nodes/solr-1.example:8983_solr", "", "e" },
    { "solr-2", "/live_nodes/solr-2.example:8983_solr", "", "e" },
    { "solr-1", "/node_roles/data/on/solr-1.example:8983_solr", "", "e" },
    { "solr-2", "/overseer_elect/election/72057594037927937-solr-2.example:8983_solr-n_", "", "es" },
    { "solr-1", "/overseer_elect/election/72057594037927938-solr-1.example:8983_solr-n_", "", "es" },
    { "solr-2", "/overseer_elect/leader", '{"id":"72057594037927937-solr-2.example:8983_solr-n_0000000000"}', "e" },
    { "solr-1", "/overseer/queue/qn-", '{"operation":"leader","shard":"shard1","collection":"songs"}', "s" },
    { "solr-1", "/collections/songs/state.json",
      '{"songs":{"shards":{"shard1":{"range":"80000000-7fffffff","state":"active",'
      .. '"replicas":{"core_node3":{"core":"songs_shard1_replica_n1","node_name":"solr-1.example:8983_solr",'
      .. '"base_url":"http://solr-1.example:8983/solr","type":"NRT","state":"active","leader":"true"},"core_node4":{'
      .. '"core":"songs_shard1_replica_n2","node_name":"solr-2.example:8983_solr","state":"active"}}}}}}' },
    { "solr-1", "/collections/songs/leader_elect/shard1/election/72057594037927938-core_node3-n_", "", "es" },
    { "solr-2", "/collections/songs/leader_elect/shard1/election/72057594037927937-core_node4-n_", "", "es" },
    { "solr-1", "/collections/songs/leaders/shard1/leader", '{"core":"songs_shard1_replica_n1","core_node_name":'
      .. '"core_node3","base_url":"http://solr-1.example:8983/solr","node_name":"solr-1.example:8983_solr"}', "e" },
  },

  -- hbase-protocol/src/main/protobuf/ZooKeeper.proto, and appendMetaData of RecoverableZooKeeper.java.
  hbase = {
    { "hm-1", "/hbase/master", hbase_master("hm-1.example"), "e" },
    { "hm-2", "/hbase/backup-masters/hm-2.example,16000,1700000000000", hbase_master("hm-2.example"), "e" },
    { "rs-1", "/hbase/rs/rs-1.example,16020,1700000000000", neighbours.hbase("regionserver:16020", field(1, 16030)),
      "e" },
  },

  -- ActiveStandbyElector.java; what it writes is HAZKInfo.proto for HDFS, and ActiveRMInfoProto for YARN.
  hadoop = {
    { "nn-1", "/hadoop-ha/shop/ActiveStandbyElectorLock", field(1, "shop") .. field(2, "nn1")
      .. field(3, "nn-1.example") .. field(4, 8020) .. field(5, 8019), "e" },
    { "nn-1", "/hadoop-ha/shop/ActiveBreadCrumb", field(1, "shop") .. field(2, "nn1") .. field(3, "nn-1.example")
      .. field(4, 8020) .. field(5, 8019) },
    { "rm-1", "/yarn-leader-election/yarn/ActiveStandbyElectorLock", field(1, "yarn") .. field(2, "rm1"), "e" },
  },

  -- "ZooKeeper" of its documentation: the master with the lowest number leads.
  mesos = {
    { "mesos-1", "/mesos/json.info_",
      '{"address":{"hostname":"mesos-1.example","ip":"192.0.2.1","port":5050},'
      .. '"hostname":"mesos-1.example","id":"bd5969e1-d8d3-492c-abfc-3b2367465209","ip":16908480,'
      .. '"pid":"master@192.0.2.1:5050","port":5050,"version":"1.11.0"}', "es" },
  },

  -- LeaderElectionService.java and OwnershipCache.java of its broker.
  pulsar = {
    { "pulsar-1", "/loadbalance/brokers/pulsar-1.example:8080", '{"webServiceUrl":"http://pulsar-1.example:8080"}',
      "e" },
    { "pulsar-1", "/loadbalance/leader", '{"serviceUrl":"http://pulsar-1.example:8080","leaderReady":false}', "e" },
    { "pulsar-1", "/namespace/public/default/0x00000000_0x40000000", '{"nativeUrl":"pulsar://pulsar-1.example:6650",'
      .. '"httpUrl":"http://pulsar-1.example:8080","disabled":false,"advertisedListeners":{}}', "e" },
  },

  -- "Zookeeper" among the registries of its documentation.
  dubbo = {
    { "dubbo-1", "/dubbo/org.shop.Mail/providers/dubbo%3A%2F%2F192.0.2.21%3A20880%2Forg.shop.Mail%3Fside%3Dprovider",
      "", "e" },
    { "dubbo-2", "/dubbo/org.shop.Mail/consumers/consumer%3A%2F%2F192.0.2.22%2Forg.shop.Mail%3Fside%3Dconsumer", "",
      "e" },
  },

  -- A member's address is its name; it leads, as Spark, Flink and NiFi do, by Curator's recipes.
  druid = {
    { "druid-1", "/druid/announcements/druid-1.example:8083", '{"name":"druid-1.example:8083","type":"historical"}',
      "e" },
    { "druid-1", "/druid/coordinator/_COORDINATOR/_c_0f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f-latch-",
      "http://druid-1.example:8081", "es" },
  },
  curator = {
    { "job-1", "/jobs/nightly/_c_0f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f-lock-", "192.0.2.11", "es" },
    { "job-2", "/jobs/nightly/_c_1f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f-lock-", "192.0.2.12", "es" },
    { "job-1", "/jobs/limit/leases/_c_2f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f-lease-", "192.0.2.11", "es" },
    { "job-2", "/services/mail/2", '{"name":"mail","id":"2","address":"192.0.2.12","port":25,"sslPort":null,"payload":'
      .. 'null,"registrationTimeUTC":1700000000000,"serviceType":"DYNAMIC","uriSpec":null}', "e" },
  },
}

--- Makes the nodes of these programs, or of all, each session by a client of its own. They last as long as those.
---@param connect fun(): zklua.Client
---@param programs string[]|nil
---@return table<string, zklua.Client> clients  by what the session is called
function neighbours.move_in(connect, programs)
  local clients = {}
  if not programs then
    programs = {}
    for program in pairs(neighbours.nodes) do
      programs[#programs + 1] = program
    end
    table.sort(programs)
  end
  for _, program in ipairs(programs) do
    for _, node in ipairs(neighbours.nodes[program]) do
      local session, path, data, mode = node[1], node[2], node[3], node[4] or ""
      clients[session] = clients[session] or connect()
      local made, message, code = clients[session]:create(path, data, { parents = true,
        ephemeral = mode:find("e") ~= nil, sequential = mode:find("s") ~= nil })
      assert(made or code == "NODEEXISTS" and mode == "", message) -- from the time before
    end
  end
  return clients
end

return neighbours
