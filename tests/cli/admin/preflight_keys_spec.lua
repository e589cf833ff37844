-- `zklua preflight` says "applied" only for a setting with Apache ZooKeeper's meaning. Every key has a verdict in
-- preflight_verdicts.lua, and the compatibility page lists each key that can differ.
local capabilities = require("support.capabilities")
local files = require("support.file")
local preflight = require("support.preflight")
local program = require("support.program")
local verdicts = require("cli.admin.preflight_verdicts")

local function name_of(setting)
  return setting:match("^%-D([^=]+)") or setting:match("^[^=]+")
end

local function key_of(setting)
  return (name_of(setting):gsub("^zookeeper%.", ""))
end

local function matches(pattern, key)
  return key == pattern or pattern:sub(-1) == "*" and key:sub(1, #pattern - 1) == pattern:sub(1, -2)
end

describe("preflight #once", function()
  local installation, rows

  local function outcome(setting, others, env)
    local found, _, output = installation:check((others or "") .. " " .. setting, env)
    return assert(found[name_of(setting)], output).outcome
  end

  -- Checks settings with different names in one run of preflight. Returns those without the expected outcome.
  local function unexpected(expected, settings, others)
    local found, rest = installation:check(others .. " " .. table.concat(settings, " ")), {}
    for _, setting in ipairs(settings) do
      rest[#rest + 1] = (found[name_of(setting)] or {}).outcome ~= expected and setting or nil
    end
    return rest
  end

  -- One setting can change the verdict of another, so an unexpected outcome is checked again alone.
  local function expect_together_or_alone(expected, settings, others)
    for _, setting in ipairs(unexpected(expected, settings, others)) do
      assert.equal(expected, outcome(setting, others), setting)
    end
  end

  setup(function()
    package.path = "./tools/?.lua;" .. package.path
    installation, rows = preflight.new(), require("reference.server_source").keys()
  end)

  teardown(function()
    installation:remove()
  end)

  it("has a verdict for every row of the table of keys, and a case for every difference", function()
    local covered, differing = {}, {}
    local function cover(key)
      for _, row in ipairs(rows) do
        if matches(row.name, key) then
          covered[row.name] = true
          return
        end
      end
    end
    for setting in (verdicts.APPLIED .. " " .. verdicts.IGNORED):gmatch("%S+") do
      cover(key_of(setting))
    end
    for _, case in ipairs(verdicts.DIFFERS) do
      cover(key_of(case[1]))
      differing[#differing + 1] = key_of(case[1])
    end
    for _, row in ipairs(rows) do
      assert.is_true(covered[row.name], row.name .. " has no verdict in preflight_verdicts.lua")
    end
    local count = 0
    for pattern in files.read("src/main/config/cfg_differences.c"):gmatch('\n    { "(.-)"') do
      local has_case = false
      for _, key in ipairs(differing) do
        has_case = has_case or matches(pattern, key)
      end
      assert.is_true(has_case, pattern .. " has no case in preflight_verdicts.lua")
      count = count + 1
    end
    assert.is_true(count > 50)
  end)

  it("fails only for keys that the compatibility page lists", function()
    local page = "docs/reference/compatibility.md"
    local section = files.read(page):match("\n## Differences from Apache ZooKeeper\n(.-)\n## ")
    for _, case in ipairs(verdicts.DIFFERS) do
      local is_listed = false
      for quoted in section:gmatch("`([^`]+)`") do
        local pattern = quoted:match("^[%w_.*]*")
        is_listed = is_listed or matches(pattern:gsub("%.N$", ".*"), key_of(case[1]))
      end
      assert.is_true(is_listed, case[1] .. " is not in " .. page)
    end
  end)

  it("says applied for the same meaning #heavy", function()
    for setting in (verdicts.APPLIED .. " superUser=a superUser.1=a"):gmatch("%S+") do
      assert.equal("applied", outcome(setting), setting)
    end
  end)

  it("says applied for every such setting, checked in one batch", function()
    local settings = {}
    for setting in verdicts.APPLIED:gmatch("%S+") do
      settings[#settings + 1] = setting
    end
    expect_together_or_alone("applied", settings, "")
  end)

  local unread = " zookeeper.forceSync=no zookeeper.leaderServes=no -DforceSync=no java.net.preferIPv4Stack=true"
  local ignored = {}
  for setting in (verdicts.IGNORED .. unread):gmatch("%S+") do
    ignored[#ignored + 1] = setting:find("=") and setting or setting .. "=1"
  end

  it("says ignored for tuning, and for what Apache ZooKeeper does not read #heavy", function()
    for _, setting in ipairs(ignored) do
      assert.equal("ignored", outcome(setting, verdicts.VOTER), setting)
    end
  end)

  it("says ignored for every such setting, checked in one batch", function()
    assert.same({}, unexpected("ignored", ignored, verdicts.VOTER))
  end)

  it("says differs for the first case of each key, checked in batches", function()
    local seen, groups = {}, {}
    for _, case in ipairs(verdicts.DIFFERS) do
      if not seen[key_of(case[1])] and not case.lacks then
        local others = case.with or ""
        seen[key_of(case[1])], groups[others] = true, groups[others] or {}
        table.insert(groups[others], case[1])
      end
    end
    for others, settings in pairs(groups) do
      expect_together_or_alone("differs", settings, others)
    end
  end)

  for _, case in ipairs(verdicts.DIFFERS) do
    it(("says differs for %s %s #heavy"):format(case[1], case.with or ""), function()
      local env, passes = nil, { applied = true, ignored = true }
      if case.lacks then -- the loader finds this file first, and rejects it
        files.write(installation.dir .. "/" .. case.lacks, "")
        env = { LD_LIBRARY_PATH = installation.dir }
      end
      assert.equal("differs", outcome(case[1], case.with, env))
      if case.same then
        assert.is_true(passes[outcome(case[1]:match("^[^=]+=") .. case.same, case.with)])
      end
      if case.unless then
        assert.is_true(passes[outcome(case[1], case.unless)])
      end
    end)
  end

  it("does not pass a number that it replaces, unless the effect is the same #heavy", function()
    local count = 0
    for _, row in ipairs(rows) do
      for side, step in pairs(row.low and { low = -1, high = 1 } or {}) do
        local is_same = (" " .. verdicts.SAME_OUT_OF_RANGE[side] .. " "):find(" " .. row.name .. " ", 1, true)
        -- Beyond the range of Java's integers, both servers refuse the number or use the default.
        if not is_same and row[side] > -2 ^ 31 and row[side] ~= 2 ^ 31 - 1 then
          local setting = ("%s=%d"):format(row.name, row[side] + step)
          local got = outcome(setting, verdicts.VOTER)
          if got == "ignored" then -- Apache ZooKeeper reads some keys only as a flag
            got = outcome("-D" .. setting, verdicts.VOTER)
          end
          assert.is_true(got == "differs" or got == "refused", setting .. " is " .. got)
          count = count + 1
        end
      end
    end
    assert.is_true(count > 15)
  end)

  it("finds common configurations safe", function()
    local sample = "tickTime=2000 initLimit=10 syncLimit=5 "
    local image = sample .. "autopurge.snapRetainCount=3 autopurge.purgeInterval=0 maxClientCnxns=60 "
      .. "standaloneEnabled=true admin.enableServer=true -Xmx1000m -Dzookeeper.log.dir=/logs "
    local chart = image .. "preAllocSize=65536 snapCount=100000 maxCnxns=0 reconfigEnabled=false "
      .. "quorumListenOnAllIPs=false 4lw.commands.whitelist=srvr,mntr maxSessionTimeout=40000 admin.serverPort=8080 "
    local prometheus = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider "
      .. "metricsProvider.httpPort=7000 metricsProvider.exportJvmInfo=true "
    local defaults = "forceSync=yes leaderServes=yes syncEnabled=true globalOutstandingLimit=1000 "
    for _, settings in ipairs({ sample, image, chart, chart .. prometheus, sample .. defaults }) do
      for _, members in ipairs({ "", verdicts.VOTER }) do
        local _, code, output = installation:check(settings .. members)
        assert.equal(0, code, output)
      end
    end
  end)

  it("says differs for ports that would open or close on a routable IPv6 address #extra", function()
    capabilities.need(pending, "user_network")
    capabilities.need(pending, "ipv6")
    local function output(address, settings, flags)
      installation:check(settings)
      return program.run({ "unshare", "--map-root-user", "--net", "sh", "-ec",
        'ip link set lo up; ip address add "$0" dev lo; exec "$@"', address,
        program.zklua(), "preflight", installation.dir, "--jvm-flags=" .. (flags or "") }).stdout
    end
    assert.matches("differs +ipv6: [^\n]*connections at fd00::1\n", output("fd00::1", "clientPortAddress=0.0.0.0"))
    assert.matches("Safe to switch", output("fd00::1", "server.1=127.0.0.1:1:2;0.0.0.0:2181")) -- beside clientPort
    assert.matches("Safe to switch", output("fd00::1", ""))
    assert.matches("Safe to switch", output("fe80::1", "clientPortAddress=0.0.0.0"))
    assert.matches("differs +ipv6: [^\n]*%(admin.serverAddress%)", output("fd00::1", "admin.serverAddress=0.0.0.0"))
    local ipv4 = "-Djava.net.preferIPv4Stack=true"
    assert.matches("Safe to switch", output("fd00::1", "clientPortAddress=0.0.0.0", ipv4))
    assert.matches("Safe to switch", output("fe80::1", "", ipv4))
    assert.matches("IPv4 address in clientPortAddress\n", output("fd00::1", "", ipv4))
    assert.matches("IPv4 address in server.N ",
      output("fd00::1", "clientPortAddress=0.0.0.0 quorumListenOnAllIPs=true " .. verdicts.VOTER, ipv4))
  end)

  it("exits with 1 for a difference until it is accepted", function()
    assert.equal(1, select(2, installation:check("forceSync=no")))
    assert.equal(0, program.run({ program.zklua(), "preflight", installation.dir, "--accept", "forceSync" }).code)
  end)

  it("judges by the flags of the running JVM", function()
    installation:check("")
    local jvm = installation:start_jvm("-Dzookeeper.flushDelay=5", "-Djute.maxbuffer=2000000")
    finally(function() jvm:kill("sigkill") end)
    local found = installation:check("jute.maxbuffer=1048575")
    assert.equal("differs", found["jute.maxbuffer"].outcome)
    assert.same({ "differs", "the running JVM" },
      { found["zookeeper.flushDelay"].outcome, found["zookeeper.flushDelay"].where })
    found = installation:check("jute.maxbuffer=2000000 -Dzookeeper.flushDelay=5")
    assert.equal("applied", found["jute.maxbuffer"].outcome)
    assert.equal("--jvm-flags", found["zookeeper.flushDelay"].where)
  end)
end)
