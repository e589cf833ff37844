-- docs/metrics, beside what real servers and programs tell: no panel is empty, and no alert waits for what never comes.
local apache = require("support.apache")
local files = require("support.file")
local json = require("zklua.base.json")
local Machines = require("support.machines")
local program = require("support.program")
local promtool = require("support.promtool")
local zk = require("zklua")

local DASHBOARD, ALERTS = "docs/metrics/dashboard.json", "docs/metrics/alerts.yml"

-- What Grafana's dashboard 10465 and the rules in ZooKeeper's manual ask for, but for Java's own memory.
local ELSEWHERE = [[
  znode_count num_alive_connections approximate_data_size watch_count election_time_count election_time_sum
  open_file_descriptor_count fsynctime_sum fsynctime_count snapshottime_sum snapshottime_count avg_latency min_latency
  max_latency outstanding_requests ephemerals_count packets_received packets_sent global_sessions uptime quorum_size ]]

local ZOO_CFG = [[
tickTime=2000
initLimit=10
syncLimit=5
dataDir=/var/lib/zookeeper
clientPort=2181
memoryLimitInMb=256
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
metricsProvider.httpHost=127.0.0.1
server.1=zk1:2888:3888
server.2=zk2:2888:3888
server.3=zk3:2888:3888
]]

-- PromQL of the dashboard, with all that Grafana puts in.
local function expressions()
  local list = {}
  for _, panel in ipairs(assert(json.decode(files.read(DASHBOARD))).panels) do
    for _, target in ipairs(panel.targets or {}) do
      list[#list + 1] = target.expr:gsub("%$__rate_interval", "5m"):gsub("%$%a+", "x")
    end
  end
  return list
end

-- The names of metrics in PromQL: words that are neither functions nor its own, outside of labels and times.
local function metrics_of(expression)
  local names = {}
  local bare = expression:gsub("%b{}", ""):gsub("%b[]", ""):gsub('"[^"]*"', "")
    :gsub("%f[%a]by%s*%b()", ""):gsub("%f[%a]on%s*%b()", "")
  for name, after in bare:gmatch("%f[%w_]([%a_][%w_]*)%s*(.?)") do
    if after ~= "(" and not name:find("^unless$") and not name:find("^or$") then
      names[#names + 1] = name
    end
  end
  return names
end

describe("docs/metrics", function()
  it("has rules that fire when they should", function()
    promtool.run({ "check", "rules", ALERTS })
    promtool.run({ "test", "rules", "tests/package/metrics/alerts.yml" })
  end)

  it("has a dashboard in Prometheus' language", function()
    local rules = { "groups: [{ name: all, rules: [" }
    for i, expression in ipairs(expressions()) do
      rules[#rules + 1] = ("{ record: panel%d, expr: %q },"):format(i, expression)
    end
    local name = os.tmpname()
    files.write(name, table.concat(rules, "\n") .. "] }]\n")
    local ok, said = pcall(promtool.run, { "check", "rules", name })
    os.remove(name)
    assert(ok, said)
  end)

  it("asks for what servers and programs tell #once", function()
    local machines, ports = Machines.new(3), apache.unused_ports(3)
    finally(function()
      machines:finish()
    end)
    for i, machine in ipairs(machines) do
      machine:configure(ZOO_CFG .. "metricsProvider.httpPort=" .. ports[i] .. "\n")
      machine:type(("echo %d > /var/lib/zookeeper/myid\nzklua server /etc/zookeeper/zoo.cfg"):format(i))
    end
    local leader = machines:wait(3)
    local port
    for i, machine in ipairs(machines) do
      port = machine == leader and ports[i] or port
    end
    local c = assert(zk.connect(leader.connect_string))
    assert(c:lock("/lock"):with(function() end))
    c:close()
    local told = program.run({ "curl", "-sf", ("http://127.0.0.1:%d/metrics"):format(port) },
      { env = { LD_PRELOAD = false } }).stdout .. zk.prometheus() .. "up 1\n"
    local asked = { ELSEWHERE, files.read(ALERTS):gsub("[^\n]*", function(line)
      return line:match("^%s+expr: (.*)") or ""
    end), (table.unpack or unpack)(expressions()) }
    for _, expression in ipairs(asked) do
      for _, name in ipairs(metrics_of(expression)) do
        assert.truthy(told:find("\n" .. name .. "[{ ]"), name .. " is not told, but asked for by " .. expression)
      end
    end
  end)
end)
