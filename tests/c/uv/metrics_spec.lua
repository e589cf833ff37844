-- /metrics of a server, as its zoo.cfg or its command line has it.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

local PROVIDER = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"
local HERE = "metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=0\n"

describe("metrics over HTTP", function()
  local dir, server

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-metrics-XXXXXX"))
  end)

  after_each(function()
    if server then
      server:stop("sigkill")
    end
    server = nil
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function write(lines)
    return files.write(dir .. "/zoo.cfg", ("dataDir=%s/data\nclientPort=0\n%s"):format(dir, lines))
  end

  local function serve(...)
    server = zkserver.serve({ program.zklua(), "server", ... })
  end

  -- What is at `path`, and its status.
  local function get(path)
    local port = server:logs("admin HTTP server listening at 127%.0%.0%.1:(%d+)")
    local result = program.run({ "curl", "-s", "-w", "\n%{content_type} %{http_code}",
      "http://127.0.0.1:" .. port .. path }, { env = { LD_PRELOAD = false } })
    return result.stdout:match("^(.*)\n(.-) (%d+)$")
  end

  it("are at a port of their own with Apache's keys", function()
    serve(write(PROVIDER .. HERE))
    local text, type, status = get("/metrics")
    assert.same({ "text/plain; version=0.0.4; charset=utf-8", "200" }, { type, status })
    assert.matches("\nznode_count %d+\n", text)
    assert.truthy(tonumber(text:match("\nprocess_resident_memory_bytes (%d+)\n")) > 1e6)
    assert.matches("\nprocess_cpu_seconds_total %d+%.%d+\n", text)
    assert.equal("404", (select(3, get("/commands/mntr"))))
  end)

  it("tell nothing of the process where exportJvmInfo says so", function()
    serve(write(PROVIDER .. HERE .. "metricsProvider.exportJvmInfo=false\n"))
    local text = get("/metrics")
    assert.matches("\nznode_count %d+\n", text)
    assert.is_nil(text:find("process_", 1, true))
  end)

  it("are beside the commands with the last --http", function()
    serve("--memory", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:1", "--http", "127.0.0.1:0")
    assert.matches("\nznode_count %d+\n", (get("/metrics")))
    assert.equal("200", (select(3, get("/commands/mntr"))))
  end)

  for name, case in pairs({
    ["another provider"] = { "metricsProvider.className=org.shop.Graphite\n",
      "org.shop.Graphite is ignored: use" },
    ["threads"] = { PROVIDER .. HERE .. "metricsProvider.numWorkerThreads=9\n", "numWorkerThreads is ignored" },
  }) do
    it("do without " .. name .. ", and the log says so", function()
      serve(write(case[1]))
      assert.truthy(server.process.stderr:find(case[2], 1, true), server.process.stderr)
    end)
  end

  it("have no TLS, and are served in plaintext beside httpsPort only if httpPort says so", function()
    local https = PROVIDER .. "metricsProvider.httpsPort=7443\nclientPortAddress=127.0.0.1\n"
    serve(write(https .. HERE))
    assert.equal("200", select(3, get("/metrics")))
    assert.matches("metricsProvider.httpsPort is ignored", server.process.stderr, 1, true)
    server:stop()
    serve(write(https .. "metricsProvider.httpHost=127.0.0.1\n"))
    server:stop()
    assert.matches("note: /metrics is off", server.process.stderr, 1, true)
    assert.not_matches("HTTP server listening", server.process.stderr, 1, true)
    server = nil
  end)
end)
