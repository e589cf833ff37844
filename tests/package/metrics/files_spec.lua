-- docs/metrics, beside what real servers and programs tell: no panel is empty, and no alert waits for what never comes.
local apache = require("support.apache")
local files = require("support.file")
local json = require("zklua.base.json")
local Machines = require("support.machines")
local program = require("support.program")
local promtool = require("support.promtool")
local uv = require("luv")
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

--- Lets promtool check which alerts fire at any time within `minutes`.
---@param interval integer  seconds between scrapes
---@param series table<string, string>  values in promtool's notation, by series
---@param expected string[]  the names of the alerts
local function assert_alerts(interval, series, minutes, expected)
  local inputs, samples = {}, {}
  for name, values in pairs(series) do
    inputs[#inputs + 1] = { series = name, values = values }
  end
  for i, name in ipairs(expected) do
    samples[i] = { labels = ('{alertname="%s"}'):format(name), value = 1 }
  end
  local name = os.tmpname()
  files.write(name, json.encode({ rule_files = { uv.cwd() .. "/" .. ALERTS }, evaluation_interval = "1m", tests = { {
    interval = interval .. "s", input_series = inputs, promql_expr_test = { { eval_time = minutes .. "m",
      expr = ('group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[%dm]))'):format(minutes),
      exp_samples = samples[1] and samples } } } } }))
  local ok, said = pcall(promtool.run, { "test", "rules", name })
  os.remove(name)
  assert(ok, said)
end

--- Checks which alerts fire if a server keeps exporting `page`.
local function assert_page_alerts(page, expected)
  local series = {}
  for name, value in (page .. "up 1\n"):gmatch("\n([%w_]+) ([%d.]+)") do
    series[name .. '{job="zookeeper",instance="zk1"}'] = value .. "x7"
  end
  assert_alerts(60, series, 7, expected)
end

describe("docs/metrics", function()
  it("has rules that fire when they should", function()
    promtool.run({ "check", "rules", ALERTS })
    promtool.run({ "test", "rules", "tests/package/metrics/alerts.yml" })
  end)

  for _, interval in ipairs({ 15, 60, 240 }) do
    it(("has a rule that fires at four elections, not at three, with a scrape every %d s"):format(interval), function()
      -- Each count lasts for four minutes. `_` is a server that is down, and a lower count one that has restarted.
      for counts, fires in pairs({ ["1 1 1 1 1 1 1 1 2 3 4 4"] = false, ["1 1 1 1 1 1 1 1 2 3 5 5"] = true,
        ["7 10 10"] = false, ["7 11 11"] = true, ["5 7 _ 1 1"] = false, ["5 7 _ 1 2 2"] = true }) do
        local values = counts:gsub("%S+", function(count)
          return (count == "_" and "stale " or count .. " "):rep(math.floor(240 / interval))
        end)
        local minutes = 4 * select(2, counts:gsub("%S+", ""))
        assert_alerts(interval, { ['election_time_count{job="zookeeper"}'] = values,
          ['znode_count{job="zookeeper"}'] = "9x200" }, minutes, { fires and "ZooKeeperElections" or nil })
      end
    end)
  end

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

  it("asks for what servers and programs export, in the states that the rules are about #once", function()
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
    local function scrape(is_ready)
      return assert(apache.wait_for(60, function()
        local page = program.run({ "curl", "-sf", ("http://127.0.0.1:%d/metrics"):format(port) },
          { env = { LD_PRELOAD = false } }).stdout
        return is_ready(page) and page
      end))
    end
    local healthy = scrape(function(page) return page:find("\nsynced_followers 2\n") end)
    local told = healthy .. zk.prometheus() .. "up 1\n"
    local asked = { ELSEWHERE, files.read(ALERTS):gsub("[^\n]*", function(line)
      return line:match("^%s+expr: (.*)") or ""
    end), (table.unpack or unpack)(expressions()) }
    for _, expression in ipairs(asked) do
      for _, name in ipairs(metrics_of(expression)) do
        assert.truthy(told:find("\n" .. name .. "[{ ]"), name .. " is not told, but asked for by " .. expression)
      end
    end
    assert_page_alerts(healthy, {})
    local followers = {}
    for _, machine in ipairs(machines) do
      followers[#followers + 1] = machine ~= leader and machine or nil
    end
    followers[1].server:kill("sigkill")
    assert_page_alerts(scrape(function(page) return page:find("\nsynced_followers 1\n") end),
      { "ZooKeeperFollowerMissing" })
    followers[2].server:kill("sigkill")
    assert_page_alerts(scrape(function(page) return page ~= "" and not page:find("znode_count") end),
      { "ZooKeeperAway", "ZooKeeperServerWithoutLeader" })
  end)
end)
