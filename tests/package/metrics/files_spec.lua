-- docs/metrics, beside what real servers and programs tell: no panel is empty, and no alert waits for what never comes.
local apache = require("support.apache")
local desks = require("support.shell")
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

local KEYWORDS = { ["and"] = true, ["or"] = true, unless = true, group_right = true }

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
    if after ~= "(" and not KEYWORDS[name] then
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

--- Returns what the four listings print, as one file.
local function listings(desk, election)
  local page = ""
  for _, line in ipairs({ "queues", "tasks", "once --list", "elections " .. (election or "") }) do
    local out, _, _, partial = desk:run(line .. " --prometheus")
    page = page .. (out or partial)
  end
  return page
end

--- Checks which alerts fire if nothing changes for `minutes` after `page` was printed. The file is written each minute,
--- unless it `is_stale`.
local function assert_listing_alerts(page, minutes, expected, is_stale)
  promtool.check_metrics(page)
  local series, start = { ['znode_count{job="zookeeper"}'] = "9x" .. minutes }, page:match("scrape_timestamp%S*} (%d+)")
  for name, labels, value in page:gmatch("\n(zklua_[%w_]+){(.-)} (%S+)") do
    local has_backlog = name:find("oldest")
      and not page:find(("%s{%s} 0"):format(name:gsub("oldest.*", "ready_items"), labels), 1, true)
    local is_time = name:find("timestamp") and value ~= "0" -- 0 means never
    local step = not is_stale and (has_backlog or name:find("scrape_timestamp")) and 60 or 0
    series[('%s{%s,instance="a"}'):format(name, labels)] = ("%.3f+%dx%d")
      :format(is_time and value - start + 30 or tonumber(value), step, minutes) -- promtool starts in 1970
  end
  assert_alerts(60, series, minutes, expected)
end

describe("the rules for --prometheus #once", function()
  local desk, c

  before_each(function()
    desk = desks.new()
    desk.shell:use(desk.client, { servers = "memory:" }) -- `once` requires that servers are named
    c = desk.client
  end)

  after_each(function()
    c:close()
  end)

  it("are silent for delayed items, backlogs with workers, a first run and a leader", function()
    assert(c:queue('/later "\\é'):put("x", { delay = 86400 }))
    assert(c:queue("/busy"):put("x") and c:queue("/busy"):put("y") and c:queue("/busy"):take())
    local pool = c:tasks("/pool")
    zk.spawn(pool.work, pool, { handlers = { kind = function() end } })
    assert(pool:result(assert(pool:submit("kind"))))
    assert(c:once("/ever"):run(function() end))
    local page
    assert(c:election("/leader"):campaign(function()
      assert(c:once("/first", { every = 60 }):run(function()
        page = listings(desk, "/leader")
      end))
    end))
    assert_listing_alerts(page, 120, {})
    assert_listing_alerts(page, 365, { "ZkluaBacklogStuck" })
    assert_listing_alerts(page, 20, { "ZkluaScrapeStale" }, true)
  end)

  it("fire for a backlog without workers", function()
    local pool = c:tasks("/pool")
    zk.spawn(pool.work, pool, { handlers = { other = function() end } })
    assert(c:queue("/q"):put("x") and pool:submit("kind") and pool:result(assert(pool:submit("other"))))
    assert_listing_alerts(listings(desk), 14, {})
    assert_listing_alerts(listings(desk), 16, { "ZkluaQueueWithoutWorkers", "ZkluaTasksWithoutWorkers" })
  end)

  it("are silent between the runs of a worker that cron starts every 15 minutes", function()
    assert(c:queue("/q"):put("x"))
    local series = { ['znode_count{job="zookeeper"}'] = "9x60" }
    for name, value in listings(desk):gmatch('\n(zklua_queues_[%w_]+{path="/q"}) (%S+)') do
      series[name] = name:find("oldest") and ("0+60x14 "):rep(4) or value .. "x60"
    end
    assert_alerts(60, series, 59, {})
  end)

  it("fire for dead letters and for failed tasks", function()
    assert(c:queue("/q"):put("x") and assert(c:queue("/q"):take()):fail("broken"))
    assert_listing_alerts(listings(desk), 5, { "ZkluaDeadLetters" })
    assert(c:delete("/q-failed", { recursive = true }))
    local pool = c:tasks("/pool")
    zk.spawn(pool.work, pool, { tries = 1, handlers = { kind = function() return nil, "broken" end } })
    assert.is_nil(pool:result(assert(pool:submit("kind"))))
    assert_listing_alerts(listings(desk), 5, { "ZkluaDeadLetters" })
  end)

  it("fire for an overdue job before its second missed run", function()
    assert(c:once("/job", { every = 3600 }):run(function() end))
    assert_listing_alerts(listings(desk), 85, {})
    assert_listing_alerts(listings(desk), 95, { "ZkluaJobOverdue" })
  end)

  it("allow for a job whose runs take many periods", function()
    assert(c:once("/job", { every = 60 }):run(function() end))
    local page = listings(desk):gsub("(\nzklua_once_last_success_duration%S+) %S+", "%1 3600")
    assert_listing_alerts(page, 190, {})
    assert_listing_alerts(page, 200, { "ZkluaJobOverdue" })
  end)

  it("fire for a job that has only failed, an election without a leader, and a failed search", function()
    assert.is_nil(c:once("/job"):run(function() return nil, "broken" end))
    assert_listing_alerts(listings(desk, "/leader"), 20, { "ZkluaJobOverdue", "ZkluaElectionWithoutLeader" })
    assert(c:set_acl("/job", { { scheme = "world", id = "anyone", perms = "a" } }))
    assert_listing_alerts(listings(desk, "/job"), 20, { "ZkluaScrapeFailed" })
  end)
end)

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
    assert(c:queue("/queue"):put("x") and c:tasks("/pool"):submit("x"))
    assert(c:once("/job", { every = 60 }):run(function() end))
    local work = listings(desks.new({ connect = { servers = leader.connect_string } }, c), "/leader")
    c:close()
    local function scrape(is_ready)
      return assert(apache.wait_for(60, function()
        local page = program.run({ "curl", "-sf", ("http://127.0.0.1:%d/metrics"):format(port) },
          { env = { LD_PRELOAD = false } }).stdout
        return is_ready(page) and page
      end))
    end
    local healthy = scrape(function(page) return page:find("\nsynced_followers 2\n") end)
    local told = healthy .. zk.prometheus() .. work .. "up 1\n"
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
