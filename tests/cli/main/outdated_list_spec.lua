-- Two zklua voters without reconfigEnabled beside an Apache leader that is reconfigured from three voters to four.
local Processes = require("c.ensemble.processes")
local capabilities = require("support.capabilities")
local file = require("support.file")
local java = require("support.java")
local program = require("support.program")

local OLD, NEW = { 1, 2, 3 }, { 1, 2, 3, 4 }
local WARNING = "outdated member list: this server does not vote or lead, because zoo.cfg differs from the "
  .. "ensemble's list %(version %x+: voters 1, 2, 3 and 4%); set reconfigEnabled=true"
local ENABLED = "reconfigEnabled=true"

describe("a member list that a reconfig has replaced #once", function()
  local members

  before_each(function()
    members = Processes.new("skipACL=yes")
  end)

  after_each(function()
    members:close()
  end)

  capabilities.need(pending, "apache_3_8")
  for _, build in ipairs(java.BUILDS) do
    it("elects nobody until zoo.cfg is corrected, beside Apache " .. build.name, function()
      members:start(3, OLD, { apache = build, more = ENABLED })
      members:await(3, "not currently serving")
      members:start(1, OLD)
      assert.equal(3, members:leader({ 1, 3 }))
      members:start(2, OLD)
      members:start(4, NEW)
      members:leader(NEW)
      members:stop(2) -- it misses the reconfig
      assert.equal(0, members:run(3, "reconfig", "--add", members:line(4)).code)

      members.running[1]:says(WARNING .. ".*new member list: " .. members:line(4), "stderr")
      members:await(1, "Mode: follower.*Warning: " .. WARNING)
      assert.equal(0, members:run(1, "create", "/after").code)
      assert.matches(WARNING, members:run(1, "status").stdout)
      assert.matches('"outdated member list: this server does not vote', members:run(1, "--json", "doctor").stdout)

      members:stop(3, "sigkill")
      members:stop(4, "sigkill")
      members:start(1, OLD)
      members:start(2, OLD):says(WARNING, "stderr") -- learned from server 1
      members:stop(1, "sigkill")
      members:start(2, OLD)
      members:await(2, "LOOKING for a leader: " .. WARNING)
      assert.not_matches("voting for", members.running[2].stderr)

      -- Corrected members elect, and lead an Apache server that has the new version.
      members:start(1, OLD, { more = ENABLED })
      members:start(2, NEW)
      members:start(4, NEW)
      members:leader({ 1, 2, 4 })
      members:start(3, NEW, { apache = build, more = ENABLED })
      members:await(3, "Mode: follower")
      assert.equal(0, members:run(3, "stat", "/after").code)
      assert.not_matches("Warning", members:srvr(1))

      -- A new ensemble that is made of these data has a list of its own.
      members:stop(1)
      local made = program.run({ program.zklua(), "server", "--to-ensemble", "a,b,c", members.directory .. "/1",
        members.directory .. "/export" })
      assert.equal(0, made.code, made.stderr)
      members:stop(2)
      os.execute(("cd '%s' && rm -r 2/version-2 && mv export/server.2/data/version-2 2/"):format(members.directory))
      members:stop(3)
      members:stop(4)
      members:start(2, { 2, 5 }):says("voting for server 2", "stderr")
    end)
  end

  it("does not start with a corrupt zklua.members, or with a version that is not hexadecimal", function()
    local process = members:start(1, OLD, { more = "version=1.0" })
    assert.matches("version must be the hexadecimal version of a member list", process:finish().stderr)
    os.execute(("mkdir -p '%s/1/version-2'"):format(members.directory))
    for _, text in ipairs({ "", "# committed\n" .. members:line(1) .. "\n" }) do
      file.write(members.directory .. "/1/version-2/zklua.members", text)
      local result = members:start(1, OLD):finish()
      assert.equal(1, result.code)
      assert.matches("zklua.members is corrupt: make sure that the server.N lines", result.stderr)
    end
  end)
end)
