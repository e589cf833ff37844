-- What `status` and `doctor` say while an ensemble loses one server after the other.
local apache = require "support.apache"
local json = require "zklua.base.json"
local program = require "support.program"

describe("an outage #slow #once", function()
  local ensemble

  setup(function()
    ensemble = apache.ensemble(3, { tick_time = 500, config = { initLimit = 10 } })
  end)

  teardown(function()
    ensemble:stop()
  end)

  local function start(...)
    return program.start({ program.zklua(), "-s", ensemble.connect_string, ... })
  end

  -- What both say at the same time; of doctor the findings, as "severity check".
  local function ask()
    local doctor = start("doctor", "--json", "-q", "--skip", "purge,settings,losses,machines")
    local status, findings = start("status"):finish(), {}
    doctor = doctor:finish()
    for line in doctor.stdout:gmatch("[^\n]+") do
      local finding = json.decode(line)
      doctor.first = doctor.first or finding
      findings[#findings + 1] = finding.severity .. " " .. finding.check
    end
    return status, doctor, table.concat(findings, ", ")
  end

  it("is told with what it means, and each server by its name", function()
    local status, doctor, findings = start("status"):finish(), nil, nil
    assert.same({ 0, "" }, { status.code, status.stderr })
    assert.equal(2, select(2, status.stdout:gsub("\n127.0.0.1:%d+ +follower +0x%x+ +0 ", "")))
    assert.matches("\n127.0.0.1:%d+ +leader +0x%x+ +0 .- 3%.%d+%.%d+", status.stdout)

    local leader = ensemble:leader()
    leader:kill()
    assert(ensemble:wait_leader(nil, true))
    status, doctor, findings = ask()
    assert.same({ 0, 1, "now answer, note disk, note disk" }, { status.code, doctor.code, findings })
    assert.matches(leader.connect_string .. " +down +connection refused\n", status.stdout)
    assert.equal(leader.connect_string, doctor.first.where)
    assert.matches("^one more failure will lose the quorum", doctor.first.advice)

    ensemble:leader():kill()
    assert(apache.wait_for(30, function()
      for _, server in ipairs(ensemble.servers) do
        if server:mode() then
          return false
        end
      end
      return true
    end))
    status, doctor, findings = ask()
    assert.same({ 1, 1, "now majority, now answer, now answer, note disk" }, { status.code, doctor.code, findings })
    assert.matches("no leader", status.stdout)
    assert.matches("NOMAJORITY: no quorum: only 1 of the 3 servers queried is running", status.stderr, 1, true)

    for _, server in ipairs(ensemble.servers) do
      server:kill()
    end
    status, doctor = ask()
    assert.same({ 3, 3 }, { status.code, doctor.code })
    assert.matches("connection refused; .*zklua doctor DIR", doctor.stderr)
  end)
end)
