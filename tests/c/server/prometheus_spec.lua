--- What a server tells Prometheus: the facts of mntr, by the names and types that Apache's servers have there.
local host = require("c.server.host")
local promtool = require("support.promtool")

-- These count the word mntr itself.
local OF_THE_WORD = { num_alive_connections = true, packets_received = true, packets_sent = true, memory_bytes = true,
  memory_limited_bytes = true, bytes_received_count = true }

describe("the text for Prometheus", function()
  local h
  before_each(function()
    h = host.new({ commands = "*" })
  end)
  after_each(function()
    h:free()
  end)

  -- Samples by name and labels, and the types.
  local function read()
    local samples, types = {}, {}
    for line in assert(h.server:metrics()):gmatch("[^\n]+") do
      local name, type = line:match("^# TYPE (%S+) (%S+)$")
      if name then
        assert.is_nil(types[name], "twice: " .. name)
        types[name] = type
      elseif not line:find("^# HELP ") then
        local key, value = line:match("^(%S+) (%S+)$")
        assert.is_nil(samples[key], "twice: " .. tostring(key))
        samples[key] = tonumber(value)
      end
    end
    return samples, types
  end

  it("has every number of mntr", function()
    h:attach():create("/a")
    h:log()
    h:commit()
    local samples, types = read()
    for _, line in ipairs(host.lines(h:ask("mntr"))) do
      local key, value = line:match("^zk_([%w_]+)\t(.*)$")
      local part, name = key:match("^(%l+%d*)_(.*)$")
      if types[name] == "summary" then
        local suffix = ({ cnt = "_count", sum = "_sum", p50 = '{quantile="0.5"}', p99 = '{quantile="0.99"}' })[part]
        assert.truthy(not suffix or samples[name .. suffix], key)
      elseif tonumber(value) and not OF_THE_WORD[key] then
        assert.are.equal(tonumber(value), samples[key], key)
      end
    end
    assert.are.equal("gauge", types.znode_count)
    assert.are.equal("counter", types.connection_request_count)
  end)

  it("has the memory that is limited, and the limit if there is one", function()
    local samples = read()
    assert.is_true(samples.memory_limited_bytes >= samples.memory_bytes)
    assert.is_nil(samples.max_memory_bytes)
    h:free()
    h = host.new({ memory_max = 32 * 1024 * 1024 })
    assert.are.equal(32 * 1024 * 1024, read().max_memory_bytes)
  end)

  it("has summaries with quantiles", function()
    for ms = 1, 10 do
      h.server:measured("sync", ms)
    end
    h.server:measured("election", 250)
    local samples, types = read()
    assert.are.equal("summary", types.fsynctime)
    assert.are.same({ 5, 9, 10, 55, 10 }, { samples['fsynctime{quantile="0.5"}'], samples['fsynctime{quantile="0.9"}'],
      samples['fsynctime{quantile="0.99"}'], samples.fsynctime_sum, samples.fsynctime_count })
    assert.are.equal(1, samples.election_time_count)
  end)

  it("has the median of the last ten minutes for rare events, so that an alert on its changes fires", function()
    local function median()
      return h.server:metrics():match('\nleader_unavailable_time{quantile="0.5"} (%S+)\n')
    end
    assert.are.equal("NaN", median())
    for _, ms in ipairs({ 900, 200, 300 }) do
      h.server:leader_unavailable(ms)
    end
    h:set_time(h.now + 599999)
    assert.are.equal("300", median())
    h:set_time(h.now + 1)
    assert.are.equal("NaN", median())
    for ms = 1, 33 do -- one more than are kept
      h.server:leader_unavailable(ms)
    end
    assert.are.equal("17", median())
    assert.are.equal(36, read().leader_unavailable_time_count)
  end)

  it("can be read by Prometheus, which objects to Apache's names alone #extra", function()
    for complaint in promtool.complaints(h.server:metrics()):gmatch("[^\n]+") do
      assert.truthy(complaint:find('counter metrics should have "_total" suffix', 1, true)
        or complaint:find('should not have "_count" suffix', 1, true)
        or complaint:find("metric names should not contain abbreviated units", 1, true), complaint)
    end
  end)

  it("needs memory, and says if there is none", function()
    h.server:fail(1)
    assert.are.same({ nil, "NOMEM" }, { h.server:metrics() })
  end)

  it("has only the disk's gauges while nobody is served, by which alerts know that and why", function()
    h.server:retire()
    local samples = read()
    assert.is_nil(samples.znode_count)
    assert.truthy(samples.connection_request_count)
    assert.are.same({ 0, 0 }, { samples.disk_log_pending_ms, samples.disk_background_pending_ms })
  end)
end)
