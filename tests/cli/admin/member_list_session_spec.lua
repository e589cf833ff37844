-- The session that reads the member list, on servers that refuse `conf` and require authentication.
local Processes = require "c.ensemble.processes"
local apache = require "support.apache"
local desks = require "support.shell"
local program = require "support.program"
local servers = require "zklua.cli.admin.servers"
local vitals = require "zklua.cli.admin.vitals"
local zk = require "zklua"

describe("the member list of servers that require authentication #once", function()
  local members, all

  local function failures()
    local number = 0
    for id = 1, 3 do
      local mntr = apache.four_letter({ port = members.ports[id] }, "mntr")
      number = number + tonumber(mntr:match("zk_auth_failed_count%s+(%d+)"))
    end
    return number
  end

  local function run(named, ...)
    return program.run({ program.zklua(), "-s", named, ... })
  end

  setup(function()
    members = Processes.new("enforce.auth.enabled=true\nenforce.auth.schemes=digest")
    for id = 1, 3 do
      members:start(id, { 1, 2, 3 }, { more = "4lw.commands.whitelist=srvr,mntr" })
    end
    members:leader({ 1, 2, 3 })
    all = table.concat({ members:address(1), members:address(2), members:address(3) }, ",")
  end)

  teardown(function()
    members:close()
  end)

  it("is not asked for again after the refusal", function()
    for _, named in ipairs({ all, members:address(1) }) do
      local before, result = failures(), run(named, "status")
      assert.same({ 0, "" }, { result.code, result.stderr })
      assert.is_true(failures() - before <= 2) -- version detection, and a request sent before its reply
    end
  end)

  it("is not asked for again by later refreshes", function()
    local desk = desks.new({ connect = { servers = all } })
    desk.shell:use(nil)
    local endpoints = assert(servers.find(desk.shell))
    local before, roster = failures(), endpoints.roster
    roster.read_at = roster.read_at - 3600
    assert(vitals.look(zk.runtime, endpoints))
    assert.equal(before, failures())
  end)

  it("is read with credentials", function()
    local before, result = failures(), run(members:address(1), "--auth", "digest:a:b", "status")
    assert.matches(members:address(3), result.stdout, 1, true)
    assert.equal(before, failures())
  end)

  it("makes doctor name the flag for credentials", function()
    assert.matches("the nodes were not checked: [^\n]*use %-%-auth", run(all, "doctor").stdout)
  end)
end)
