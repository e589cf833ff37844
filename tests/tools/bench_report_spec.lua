-- bench/report --saved: the page and the table of changes that it writes from saved results.
local cjson = require("cjson")
local files = require("support.file")
local uv = require("luv")
local program = require("support.program")

local MORE_IS_BETTER = { "rate", "share", "kept", "resumed", "calls", "finished" }
local LESS_IS_BETTER = { "p50_us", "p99_us", "cpu_us", "rss_kb", "server_us", "first_ms", "data_bytes", "session_bytes",
  "watch_bytes", "restarted", "restart_s", "from_log_s", "memory_kb", "max_ms", "cpu_ms", "echo_p50_us",
  "echo_p99_us", "sync_p50_us", "sync_p99_us", "count", "slowest_ms", "requests", "pause_s", "failed", "moves",
  "connections", "traffic_kb", "p50_ms", "p99_ms", "rss_mib", "wait_s", "loop_s", "burst_s", "before_mib", "peak_mib",
  "elections", "disconnects", "errors", "node_bytes", "churned_mib", "restarted_mib", "fsyncs" }
-- How many times worse than zklua each subject is, in every figure.
local FACTORS = { zklua = 1, ["zklua-jit"] = 1, ["zklua-apart"] = 1, floor = 0.25, ["0.3"] = 7.77, apache = 2,
  ["zklua-with"] = 1, ["zklua-plain"] = 0.5, c_client = 2, kazoo = 2, curator = 2, redis = 2,
  ["curator-apache"] = 4, etcd = 5 }

local function part(settings, cases)
  local rounds = {}
  for _, case in ipairs(cases) do
    rounds[case] = {}
    for subject, factor in pairs(FACTORS) do
      local figures = {}
      for _, name in ipairs(MORE_IS_BETTER) do figures[name] = 1000 / factor end
      for _, name in ipairs(LESS_IS_BETTER) do figures[name] = 100 * factor end
      rounds[case][subject] = { figures }
    end
  end
  for name, value in pairs({ rounds = 3, seconds = 0.4, warm_up_s = 24, value_bytes = 100, heap_mb = 512 }) do
    settings[name] = value
  end
  return { settings = settings, rounds = rounds, commit = "abc", load = 0, smoke = false, baselines = { "0.3" },
    machine = { processor = "Z80", cpus = "2", kind = "machine", memory = "1 GiB", system = "Debian", kernel = "6.1",
      file_system = "ext4" },
    versions = { zklua = "0.6.0", apache = "3.9.3", java = "17", c_client = "3.8.0", kazoo = "2.8", curator = "5.4",
      redis = "7.0", etcd = "3.4" } }
end

describe("bench/report --saved #once", function()
  local directory, results

  before_each(function()
    directory = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-report-XXXXXX"))
    local systems = { rounds = 5, warm_up_calls = 30000, seconds = 1, backlogs = { 200, 20000 }, jobs = 1000,
      contenders = 10 }
    results = {
      server = part({ cases = { { "get", 1, 1 }, { "set", 1, 1 } }, creates_max = 10 }, { "get 1 1", "set 1 1" }),
      ensemble = part({ cases = { { "set", 1, "leader" } }, failovers = 3 }, { "set 1 leader", "failover" }),
      footprint = part({ nodes = { 10 }, sessions = 10 }, { "nodes 10", "sessions" }),
      bursts = part({ deadline_s = 45, rows = { { name = "reload 2", label = "2 clients" } }, churns = { 10 } },
        { "reload 2", "churn 10" }),
      clients = part({ windows = { 1000 } }, { "get 1000" }),
      locks = part({ waiters = { 1000 }, count = 10, handoff_rounds = 3, systems = systems },
        { "contended", "free", "handoff 1000" }),
      queue = part({ systems = systems }, { "worker 200", "worker 20000" }),
      contention = part({ peer_rounds = 1, backlog = 20000, rows = {
        { name = "queue", label = "queue, 1 worker", base = "queue", processes = 1 },
        { name = "queue-8", label = "queue, 8 processes", base = "queue", processes = 8 },
      } }, { "queue", "queue-8" }),
      fleet = part({ workers = { 100 }, rows = {
        { name = "idle", label = "idle", rate = 20, backlog = 0, delayed = 0, job_s = 0 },
        { name = "backlog", label = "backlog", rate = 0, backlog = 20000, delayed = 0, job_s = 0.1 },
        { name = "shared", label = "10 per process", rate = 0, backlog = 20000, delayed = 0, job_s = 0.1, tasks = 10 },
      } }, { "idle 100", "backlog 100", "shared 100" }),
      failover = part({ interval_s = 0.1, workloads = { "read" }, cases = {
        { name = "apache-leader-stopped", servers = "apache", role = "leader", fault = "stopped" },
      } }, { "apache-leader-stopped read" }),
      healthy = part({ interval_s = 0.01, busy_loops = 4, servers = { "zklua" }, workloads = { "read" } },
        { "zklua read" }),
      recipes = part({ workloads = { { name = "lock", title = "Take a lock", sizes = { 2, 20 } } } },
        { "lock 2", "lock 20" }),
      nginx = part({ nodes = 10 }, { "reload" }),
    }
  end)

  after_each(function()
    program.run({ "rm", "-rf", directory })
  end)

  local function report()
    for name, one in pairs(results) do
      local file = assert(io.open(("%s/%s.json"):format(directory, name), "w"))
      file:write(cjson.encode(one))
      file:close()
    end
    local result = program.run({ "bench/report", "--saved", "--no-plots", "--results", directory, "--output",
      directory })
    local file = io.open(directory .. "/performance.md")
    if file then
      result.page = file:read("*a")
      file:close()
    end
    return result
  end

  local function has(text, wanted)
    assert.truthy(text:gsub("%s+", " "):find(wanted, 1, true), wanted .. " is not in:\n" .. text)
  end

  it("does not round a p99 to less than its p50", function()
    local rounds = results.server.rounds["set 1 1"].zklua
    for i, p99 in ipairs({ 120, 140, 900 }) do
      rounds[i] = cjson.decode(cjson.encode(rounds[1]))
      rounds[i].p50_us, rounds[i].p99_us = 110, p99
    end
    has(report().page, "| 110 / 200 | 140 / 200 |")
  end)

  it("writes medians and the method to the page, and baselines only to standard output", function()
    local rounds = results.server.rounds["set 1 1"].zklua
    for i, rate in ipairs({ 2000, 1234.5 }) do
      rounds[i + 1] = cjson.decode(cjson.encode(rounds[1]))
      rounds[i + 1].rate = rate
    end
    local result = report()
    assert.equal(0, result.code, result.stderr)
    has(result.page, "| set, one at a time | 1,200 ±41% | 500 | 2.4 | 100 / 200 | 100 / 200 |")
    has(result.page, "one set takes 2 times the floor on zklua and 4 times on Apache ZooKeeper")
    has(result.page, "2 CPUs (Z80)")
    has(result.page, "Apache ZooKeeper 3.9.3")
    has(result.page, "the median of 3 interleaved rounds of 0.4 s")
    has(result.page, "In every comparison above zklua is at least 10% better")
    assert.falsy(result.page:find("777", 1, true))
    has(result.stdout, "| Take a lock; 20, CPU µs | 777 | 100 | | 0.129 |")
  end)

  for _, case in ipairs({
    { rates = { 39712 }, cells = "40,000 | 500 | 80" },
    { rates = { 4500, 4560, 4590 }, cells = "4,600 ±1% | 500 | 9.2" },
    { rates = { 2760, 4560, 6360 }, cells = "5,000 ±40% | 500 | 10" },
    { rates = { 15, 21, 250 }, cells = "20 (15 to 250) | 500 | 0.04" },
  }) do
    it("prints the digits that the spread supports, and their ratio: " .. case.cells, function()
      local rounds = results.ensemble.rounds["set 1 leader"].zklua
      for i, rate in ipairs(case.rates) do
        rounds[i] = { rate = rate, p50_us = 100, p99_us = 100 }
      end
      has(report().page, "| set, one at a time, at the leader | " .. case.cells .. " |")
    end)
  end

  it("gives a comparison the ratio of its printed figures in its section, the summary and the losses", function()
    local fleet, pauses = results.fleet.rounds["backlog 100"], results.failover.rounds["apache-leader-stopped read"]
    fleet.zklua[1].rate, fleet.redis[1].rate = 754, 986
    local worker = results.queue.rounds["worker 200"]
    worker.zklua[1].rate, worker.redis[1].rate = 754, 986
    pauses.zklua[1].pause_s, pauses.kazoo[1].pause_s = 0.26, 0.24
    local page = report().page
    has(page, "| jobs per second of one queue worker, backlog of 200 | 750 | 990 | Redis | 0.76 |")
    has(page, "| backlog of 200 | Redis | 990 | 0.76 |")
    has(page, "| backlog of 200: jobs per second | Redis | 0.76 | behind |")
    has(page, "| rate 0.76 |")
    has(page, "| backlog, 100 workers: items per second | Redis | 0.76 | behind |")
    has(page, "| 0.3 / 0.2 / 200 | 1.5 / 0.0015 |")
    has(page, "leader stopped, reads: longest pause, s | kazoo | 1.5 | behind |")
  end)

  it("starts with a summary, and keeps the section that is edited by hand", function()
    local page = report().page
    assert.equal("Summary", page:match("\n## ([^\n]+)"))
    has(page, "| writes per second in an ensemble of three, one at a time | 1,000 | 500 | Apache ZooKeeper | 2 | "
      .. "[Ensemble of three](#ensemble-of-three) |")
    page = page .. "\n## Other benchmarks\n\n### Start-up\n\n4 ms\n"
    files.write(directory .. "/performance.md", page)
    assert.equal(page, report().page)
  end)

  it("shows the spread of memory, restart time and hand-offs in the summary", function()
    local nodes = results.footprint.rounds["nodes 10"]
    nodes.zklua = {}
    for i, size in ipairs({ 50, 55, 45 }) do
      nodes.zklua[i] = { data_bytes = 100, restarted = size * 2 ^ 20, restart_s = size / 100, from_log_s = 1 }
    end
    results.locks.rounds.contended.zklua = { { rate = 1500 }, { rate = 1800 }, { rate = 1200 } }
    local page = report().page
    has(page, "| resident MiB after a restart, 10 nodes | 50 ±10% |")
    has(page, "| restart from a snapshot, ms, 10 nodes | 500 ±10% |")
    has(page, "| lock hand-offs per second between sessions | 1,500 ±20% | 250 | Curator on Apache ZooKeeper | 6 |")
    has(page, "under one parent. Each figure is the median of 3 interleaved rounds.")
    has(page, "the median of 3 interleaved rounds of 1,000 hand-offs")
  end)

  it("compares the lock and the queue with the fastest system of each kind in the summary", function()
    results.locks.rounds.contended.etcd = { { rate = 400, cpu_us = 10, server_us = 90 } }
    results.queue.rounds["worker 20000"].curator[1].rate = 10
    local result = report()
    local summary = result.page:match("\n## Summary\n(.-)\n## ")
    has(summary, "| lock hand-offs per second between sessions | 1,000 | 400 | etcd | 2.5 |")
    has(summary, "backlog of 200 | 1,000 | 500 | Curator on zklua's server | 2 |")
    assert.falsy(summary:find("20,000", 1, true))
    has(result.page, "| 10 sessions | etcd | 400 | 2.5 | - | - | 10 | 90 |")
    has(result.page, "| backlog of 20,000 | Curator on zklua's server | 10 | 100 |")
    has(result.stdout, "| backlog of 200 | 0.3 | 130 | 7.7 |")
  end)

  it("lists what is behind a peer, level with it, or grows with size", function()
    results.locks.rounds["handoff 1000"].curator[1].rate = 2000
    results.server.rounds["get 1 1"].apache[1].p99_us = 98
    results.recipes.rounds["lock 20"].zklua[1].cpu_us = 300
    local result = report()
    has(result.stdout, "| Take a lock; CPU at the large size / the small | 1 | 3 |")
    local section = result.page:match("\n## Where zklua is not ahead\n(.*)")
    has(section, "|---| "
      .. "| Standalone server | standalone, get, one at a time: p99 latency, µs | Apache ZooKeeper | 1 | level | "
      .. "| Locks | hand-offs, 1,000 waiters: per second | Curator | 0.5 | behind | "
      .. "| Locks | hand-offs, 1,000 waiters, two sessions: per second | Curator | 0.5 | behind | These operations")
    has(section, "* take a lock")
  end)

  it("also judges hand-offs between sessions, which zklua cannot shorten", function()
    results.locks.rounds["handoff 1000"]["zklua-apart"][1].rate = 400
    local page = report().page
    has(page, "| hand-offs, 1,000 waiters | zklua, two sessions | 400 | 100 |")
    has(page, "| hand-offs, 1,000 waiters, two sessions: per second | kazoo | 0.8 | behind |")
  end)

  it("shows the worst call and share under contention, and the ratio to one worker of the same library", function()
    local rounds = results.contention.rounds["queue-8"]
    rounds.zklua = { { rate = 3000, slowest_ms = 20, share = 0.9, requests = 4 },
      { rate = 2000, slowest_ms = 400, share = 0.8, requests = 5 },
      { rate = 4000, slowest_ms = 30, share = 0.5, requests = 6 } }
    rounds.curator[1] = { rate = 250, slowest_ms = 2000, share = 0, requests = 30 }
    rounds.kazoo = nil
    local result = report()
    has(result.page, "| queue, 1 worker | zklua | 1,000 | 1 | 100 | - | 100 |")
    has(result.page, "| queue, 8 processes | zklua | 3,000 ±34% | 3 | 400 | 0.5 | 5 | "
      .. "| queue, 8 processes | Curator | 250 | 0.5 | 2,000 | 0 | 30 |")
    has(result.page, "The queue starts with 20,000 items")
    has(result.page, "In every comparison above")
    has(result.stdout, "| queue, 8 processes | 0.3 | 130 | 1 | 780 |")

    rounds.curator[1].slowest_ms = 200
    has(report().page, "| Queues and counters under contention | queue, 8 processes: slowest call, ms | Curator | 2 |")
  end)

  it("shows the longest pause after a fault, the locks kept, and the moves without a fault", function()
    local function round(pause_s, kept, resumed)
      return { pause_s = pause_s, kept = kept, resumed = resumed }
    end
    results.failover.settings.rounds = 2
    results.failover.rounds = {
      ["apache-leader-stopped"] = { servers = { { election_s = 10.2 }, { election_s = 10.6 } } },
      ["apache-leader-stopped read"] = {
        zklua = { round(11, true, true), round(12, false, true) },
        ["0.3"] = { round(24, true, true), round(1, true, true) },
        kazoo = { round(20, true, true), round(48, false, false) },
        curator = { round(6, true, true), round(5, true, true) },
      },
    }
    results.healthy.rounds["zklua read"].zklua = {
      { calls = 900, failed = 0, pause_s = 0.25, moves = 0, connections = 2, kept = true },
      { calls = 800, failed = 1, pause_s = 1.5, moves = 1, connections = 2, kept = true },
    }
    local result = report()
    assert.equal(0, result.code, result.stderr)
    has(result.page, "| Apache | leader stopped | 11 | reads | 12 / >48 / 6.0 | 0.25 / 2 | 1 / 1 / 2 |")
    has(result.page, "| Apache servers, leader stopped, reads: longest pause, s | Curator | 2 | behind |")
    has(result.page, "| all faults: locks kept | Curator | 0.5 | behind |")
    has(result.page, "| zklua | zklua | reads | 1,700 | 1 | 1.50 | 1 | 3 | 2 of 2 |")
    has(result.stdout, "| 12 / 24 / >48 / 6.0 | 0.5 / 0.25 / 2 |")
  end)

  it("labels the faults behind one address, and shows the pauses of a herd", function()
    local function round(longest_s, lost)
      return { p50_s = 0.1, p99_s = 0.2, longest_s = longest_s, overflows = 4, lost = lost }
    end
    local rounds = { round(0.3, 0), round(1.2, 2), round(0.4, 1) }
    results.failover.settings.cases[1].address = "balancer"
    results.failover.settings.herd = { clients = 1000, rounds = 3, servers = { "apache" } }
    results.failover.rounds["apache herd"] = { zklua = rounds, ["0.3"] = rounds }
    local result = report()
    assert.equal(0, result.code, result.stderr)
    has(result.page, "| Apache | leader stopped, load balancer |")
    has(result.page, "| Apache | zklua | 0.10 | 0.20 | 0.40 | 1.20 | 4 | 3 |")
    has(result.stdout, "| Apache | 0.3 | 0.10 |")
  end)

  it("shows a burst that did not finish, and the memory after the churn", function()
    local own = results.bursts.rounds["reload 2"].zklua[1]
    own.finished, own.elections = false, 400
    results.bursts.rounds["reload 2"].apache[1].loop_s = nil
    results.bursts.rounds["churn 10"].zklua[1].churned_mib = 125
    local page = report().page
    has(page, "| 2 clients | zklua | 100 | 100 | not finished | 100 | 100 | 400 | 100 | 100 |")
    has(page, "| 2 clients | Apache ZooKeeper | 200 | - | 200 |")
    has(page, "| 2 clients: time of the burst, s | Apache ZooKeeper | - | not finished |")
    has(page, "| 2 clients: elections | Apache ZooKeeper | 2 | behind |")
    has(page, "| 10 | zklua | 100 | 120 | 100 | 1.2 |")
  end)

  describe("with results for one part only", function()
    local function only(name)
      for other in pairs(results) do
        os.remove(("%s/%s.json"):format(directory, other))
      end
      results = { [name] = results[name] }
    end

    it("writes the same page as with all results", function()
      results.locks.rounds["handoff 1000"].curator[1].rate = 2000
      results.recipes.rounds["lock 20"].zklua[1].cpu_us = 300
      local kazoo = results.contention.rounds["queue-8"].kazoo[1]
      local wanted = report().page
      kazoo.rate = 5000
      has(report().page, "| queue, 8 processes: per second | kazoo | 0.2 | behind |")
      kazoo.rate = 500
      only("contention")
      local result = report()
      assert.equal(0, result.code, result.stderr)
      assert.equal(wanted, result.page)
    end)

    it("names the version of zklua that each section measured", function()
      report()
      only("recipes")
      results.recipes.versions.zklua = "0.7.0"
      local page = report().page
      has(page, "## Recipes as they grow Measured with zklua 0.7.0.")
      has(page, "## Clients Measured with zklua 0.6.0.")
      assert.falsy(page:match("^.-\n## "):find("0.6.0", 1, true))
    end)

    it("adds the fleet from another machine, and still rejects that machine for other parts", function()
      local introduction, clients = report().page:match("^.-\n## "), results.clients
      only("fleet")
      results.fleet.machine.cpus, clients.machine.cpus = "64", "64"
      results.fleet.rounds["idle 100"].redis[1].p50_ms = 25
      results.fleet.rounds["backlog 100"].zklua[1] = { rate = 450, requests = 7, traffic_kb = 2, rss_mib = 8 }
      local page = report().page
      assert.equal(introduction, page:match("^.-\n## "))
      has(page, "64 CPUs (Z80)")
      has(page, "| 10 per process | 100 | zklua | ")
      has(page, "In the rows \"10 per process\", zklua's workers are coroutines")
      has(page, "| backlog | 100 | zklua | 450 | 7 | 2 | - | - | - | 8 | rate 0.9 | - |")
      has(page, "| idle, 100 workers: median delay, ms | Redis | 4 | behind |")

      results.clients = clients
      has(report().stderr, "describes a different machine")
    end)

    it("keeps a page from another machine, and does not mix smoke results into it", function()
      local before = report().page
      only("clients")
      results.clients.rounds["get 1000"].zklua[1].rate = 1
      results.clients.smoke = true
      local result = report()
      assert.same({ 1, before }, { result.code, result.page })

      results.clients.smoke, results.clients.machine.cpus = false, "64"
      result = report()
      assert.same({ 1, before }, { result.code, result.page })
      has(result.stderr, "describes a different machine")
    end)
  end)

  it("writes no page if a part is missing or comes from another machine", function()
    local clients = results.clients
    results.clients = nil
    local result = report()
    assert.same({ 1, false }, { result.code, result.page or false })
    has(result.stderr, "first measure clients")

    results.clients, clients.machine.cpus = clients, "64"
    result = report()
    assert.same({ 1, false }, { result.code, result.page or false })
    has(result.stderr, "different machines")
  end)
end)
