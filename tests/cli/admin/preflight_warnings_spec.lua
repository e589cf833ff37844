-- `zklua preflight` warns of backups and monitoring that stop at the switch, and still passes.
local files = require("support.file")
local preflight = require("support.preflight")
local uv = require("luv")

describe("preflight #once warns", function()
  local installation

  -- Returns the warning of that name, or nil.
  local function warning(name, settings, env)
    local found, code, output = installation:check(settings, env)
    assert.equal(0, code, output)
    assert.not_matches("hunter2", output)
    assert.equal("warning", (found[name] or { outcome = "warning" }).outcome)
    return found[name]
  end

  before_each(function()
    installation = preflight.new()
  end)

  after_each(function()
    installation:remove()
  end)

  for _, case in ipairs({
    { directory = "755", file = "600" },
    { directory = "700", file = "644" },
    { directory = "750", file = "640", what = "^the group .* only the owner .*0600", advice = "dataFileMode=0640" },
    { directory = "755", file = "644", what = "^every user", advice = "dataFileMode=0640 .* member of" },
    { directory = "750", file = "644", settings = "dataFileMode=0640" },
    { directory = "755", file = "644", settings = "dataFileMode=0640", what = "^every user .* and the group .*0640",
      advice = "another user, make that user a member" },
  }) do
    it(("%s data files of mode %s in a directory of mode %s %s"):format(case.what and "of" or "not of", case.file,
      case.directory, case.settings or ""), function()
      assert(uv.fs_chmod(installation.dir .. "/data/version-2", tonumber(case.directory, 8)))
      assert(uv.fs_chmod(installation.snapshot, tonumber(case.file, 8)))
      local found = warning("file-mode", case.settings or "")
      assert.equal(case.what ~= nil, found ~= nil)
      if found then
        assert.matches(case.what, found.what)
        assert.matches(case.advice, found.advice)
      end
    end)
  end

  it("of data in a temporary directory, also through a link", function()
    local tmp = assert(uv.fs_mkdtemp("/tmp/zklua-preflight.XXXXXX"))
    finally(function() os.execute("rm -rf " .. tmp) end)
    assert(uv.fs_symlink(installation.dir .. "/data", tmp .. "/data"))
    assert.matches("is in /tmp, .* erases all nodes", warning("temporary-directory", "dataDir=" .. tmp .. "/data").what)
    for settings, warns in pairs({ ["dataDir=/tmpdata/tmp/zk"] = false, ["dataDir=/proc/self/root" .. tmp] = true,
      ["dataDir=/tmpdata dataLogDir=/var/tmp/zklua-missing"] = true }) do
      assert.equal(warns, installation:check(settings)["temporary-directory"] ~= nil, settings)
    end
  end)

  it("of JMX in flags, variables and environment files", function()
    assert.is_nil(warning("jmx", "-Xmx1g"))
    assert.truthy(warning("jmx", "-Dcom.sun.management.jmxremote.password.file=hunter2"))
    assert.matches("JMXPORT", warning("jmx", "", { JMXPORT = "9010" }).what)
    files.write(installation.dir .. "/java.env", "JMXLOCALONLY=true\n")
    assert.matches("JMXLOCALONLY", warning("jmx", "").what)
    files.write(installation.dir .. "/java.env", "JMXPORT=9010\nJMXDISABLE=true\n")
    assert.is_nil(warning("jmx", ""))
  end)

  it("of Java agents, without their options #heavy", function()
    assert.is_nil(warning("java-agent", "-Xmx1g"))
    for _, option in ipairs({ "-javaagent", "-agentlib", "-agentpath" }) do
      assert.matches(option, warning("java-agent", option .. ":exporter=hunter2").what, 1, true)
    end
    files.write(installation.dir .. "/java.env", "SERVER_JVMFLAGS=-javaagent:exporter.jar=hunter2\n")
    assert.truthy(warning("java-agent", ""))
  end)

  it("of JMX and agents in zkEnv.sh and in Kafka's variable #heavy", function()
    local bin = installation.dir .. "/bin"
    assert(uv.fs_mkdir(bin, tonumber("700", 8)))
    files.write(bin .. "/zkEnv.sh", '# JMXPORT=9010 -javaagent:a.jar\nJMXPORT=""\n')
    assert.is_nil(warning("jmx", "", { ZOOBINDIR = bin }) or warning("java-agent", "", { ZOOBINDIR = bin }))
    files.write(bin .. "/zkEnv.sh", 'JMXPORT=9010\nexport SERVER_JVMFLAGS="-javaagent:a.jar=hunter2"\n')
    assert.truthy(warning("jmx", "", { ZOOBINDIR = bin }) and warning("java-agent", "", { ZOOBINDIR = bin }))
    assert.truthy(warning("java-agent", "", { KAFKA_OPTS = "-javaagent:a.jar=hunter2" }))
  end)

  it("of JMX and agents that only the running JVM has #heavy", function()
    installation:check("")
    local jvm = installation:start_jvm("-Dcom.sun.management.jmxremote", "-javaagent:exporter.jar=hunter2")
    finally(function() jvm:kill("sigkill") end)
    assert.truthy(warning("jmx", ""))
    assert.truthy(warning("java-agent", ""))
  end)

  it("of the metrics of the JVM in /metrics", function()
    local provider = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
    assert.truthy(warning("jvm-metrics", provider))
    assert.is_nil(warning("jvm-metrics", provider .. " metricsProvider.exportJvmInfo=false"))
  end)
end)
