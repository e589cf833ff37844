--- Real ClickHouse servers for specs, as Debian has them, on loopback: the cluster `both`, and replicas of one table.
local apache = require("support.apache")
local program = require("support.program")
local unpacked = require("support.unpacked")
local uv = require("luv")

local clickhouse = {}

local SERVER = unpacked.root("clickhouse") .. "/usr/sbin/clickhouse-server"
local START_TIMEOUT = 30 -- seconds

local CONFIG = [[
<yandex>
  <logger><level>warning</level><console>1</console></logger>
  <listen_host>127.0.0.1</listen_host>
  <http_port>%d</http_port>
  <tcp_port>%d</tcp_port>
  <interserver_http_port>%d</interserver_http_port>
  <interserver_http_host>127.0.0.1</interserver_http_host>
  <path>%s/data/</path>
  <tmp_path>%s/tmp/</tmp_path>
  <mark_cache_size>1000000</mark_cache_size>
  <users_config>users.xml</users_config>
  <default_profile>default</default_profile>
  <default_database>default</default_database>
  <zookeeper><node><host>127.0.0.1</host><port>%d</port></node></zookeeper>
  <remote_servers><both><shard>%s</shard></both></remote_servers>
  <distributed_ddl><path>/clickhouse/task_queue/ddl</path></distributed_ddl>
</yandex>
]]
local REPLICA = "<replica><host>127.0.0.1</host><port>%d</port></replica>"
local USERS = [[
<yandex>
  <profiles><default></default></profiles>
  <users><default>
    <password></password><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
  </default></users>
  <quotas><default></default></quotas>
</yandex>
]]

--- Whether the server is unpacked or installed. Debian 13 has no package for it.
clickhouse.INSTALLED = uv.fs_stat(SERVER) ~= nil

local function write(name, text)
  local file = assert(io.open(name, "w"))
  assert(file:write(text))
  assert(file:close())
end

---@class tests.ClickHouse
local Server = {}
Server.__index = Server

--- What it answers to a query; raises when that is an error.
---@return string
function Server:query(sql)
  local process = program.start({ "/usr/bin/curl", "-sS", "--fail-with-body", "--data-binary", sql,
    ("http://127.0.0.1:%d/"):format(self.http_port) })
  local ended = process:finish()
  return ended.code == 0 and ended.stdout or error(ended.stdout .. ended.stderr, 2)
end

function Server:stop()
  self.process:kill("sigkill")
  self.process:finish()
  os.execute("rm -rf '" .. self.dir .. "'")
end

--- Starts two that use the ZooKeeper server at that port, which has to run: without it they end, or crash. They have
--- a table `hits`, whose nodes are below /clickhouse/hits.
---@return tests.ClickHouse[]
function clickhouse.start(zookeeper_port)
  local servers, replicas = {}, {}
  for i = 1, 2 do
    servers[i] = setmetatable({ http_port = apache.unused_port(), tcp_port = apache.unused_port(),
      dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-clickhouse-XXXXXX")) }, Server)
    replicas[i] = REPLICA:format(servers[i].tcp_port)
  end
  for _, server in ipairs(servers) do
    write(server.dir .. "/config.xml", CONFIG:format(server.http_port, server.tcp_port, apache.unused_port(),
      server.dir, server.dir, zookeeper_port, table.concat(replicas)))
    write(server.dir .. "/users.xml", USERS)
    server.process = program.start({ "/usr/bin/setpriv", "--pdeathsig", "KILL", SERVER,
      "--config-file=" .. server.dir .. "/config.xml" }, { cwd = server.dir, env = { LD_PRELOAD = false } })
  end
  for i, server in ipairs(servers) do
    assert(apache.wait_for(START_TIMEOUT, function()
      return pcall(server.query, server, "SELECT 1")
    end), "ClickHouse does not start")
    server:query(("CREATE TABLE hits (x UInt64) ENGINE = ReplicatedMergeTree('/clickhouse/hits', 'r%d') ORDER BY x")
      :format(i))
  end
  return servers
end

return clickhouse
