local ensemble_checks = require "zklua.cli.admin.doctor.ensemble_checks"
local ensemble_of = require "zklua.cli.admin.doctor.ensemble"
local limits = require "zklua.cli.admin.doctor.limits"
local reports = require "zklua.cli.admin.doctor.report"
local server_checks = require "zklua.cli.admin.doctor.server_checks"
local speaker = require "support.speaker"
local ward = require "zklua.cli.admin.doctor.ward"
local zk = require "zklua"

local runtime = zk.server():client().runtime

local METRICS = {
  "outstanding_requests", "open_file_descriptor_count", "max_file_descriptor_count", "uptime", "watch_count",
  "connection_revalidate_count", "num_alive_connections", "synced_followers", "cnt_fsynctime", "sum_fsynctime",
  "cnt_readlatency", "sum_readlatency", "digest_mismatches_count", "connection_rejected",
}

-- A server all of whose values are this one.
local function say(value)
  local lines = {}
  for i, name in ipairs(METRICS) do
    lines[i] = ("zk_%s\t%s\n"):format(name, value)
  end
  local function fill(text)
    return (text:gsub("@", function() return value end))
  end
  return speaker.start({
    srvr = fill("Zookeeper version: @\nZxid: @\nConnections: @\nMode: leader\n"),
    conf = fill("maxClientCnxns=@\nserverId=@\ndataDir=@\nserver.1=@\nserver.2=@\n"),
    mntr = table.concat(lines), cons = fill(" /@[1](queued=@,sid=@,est=@)\n"),
  })
end

describe("a look #once at servers that say anything", function()
  local window = limits.WINDOW

  setup(function()
    limits.WINDOW = 0 -- nothing happens meanwhile
  end)

  teardown(function()
    limits.WINDOW = window
  end)

  it("reckons with numbers alone, and the checks go on", function()
    local all, endpoints = {}, {}
    for i, value in ipairs({ "", "-1", "0", "1e999", "-1e999", "nan", "many", "0x7f", ("9"):rep(400), "%d%s\27[2J" }) do
      all[i] = say(value)
      endpoints[i] = all[i].endpoint
    end
    local patients = assert(ward.visit(runtime, endpoints))
    for _, one in ipairs(all) do
      one:stop()
    end
    local report = reports.new()
    for _, patient in ipairs(patients) do
      assert.is_string(patient.mode)
      report:look(server_checks, patient)
      report:look(ensemble_checks, ensemble_of({ patient }))
    end
    report:look(ensemble_checks, ensemble_of(patients))
    assert.is_true(#report:findings() > 0)
  end)

  it("takes one that refuses all words, or hangs up at once, for no outage", function()
    local silent, full = speaker.start({}), speaker.start({ srvr = "" })
    local patients = assert(ward.visit(runtime, { silent.endpoint, full.endpoint }))
    silent:stop()
    full:stop()
    local report = reports.new()
    report:look(ensemble_checks, ensemble_of(patients))
    local findings = report:findings()
    assert.same({ "answer", "words" }, { findings[1].check, findings[2].check })
    assert.is_nil(findings[3])
    assert.matches("closes connections immediately", findings[1].what)
  end)
end)
