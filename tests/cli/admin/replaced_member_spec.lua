-- status, top, doctor, preflight and the web UI after member 3 was replaced by member 4, with the old connect string.
local Processes = require "c.ensemble.processes"
local apache = require "support.apache"
local desks = require "support.shell"
local fronts = require "support.tls_front"
local java = require "support.java"
local json = require "zklua.base.json"
local program = require "support.program"
local view = require "zklua.cli.page.views.servers"
local zk = require "zklua"

for _, case in ipairs({
  { "on zklua" },
  { "without `conf`", more = "4lw.commands.whitelist=srvr" },
  { "on Apache ZooKeeper #extra", apache = java.REFERENCE },
}) do
  describe("a replaced member #once " .. case[1] .. " #heavy", function()
    local members, old

    local function run(named, ...)
      local result, records = program.run({ program.zklua(), "-s", named, "--json", ... }), {}
      for line in result.stdout:gmatch("[^\n]+") do
        records[#records + 1] = json.decode(line)
      end
      return result.code, records, result.stdout .. result.stderr
    end

    -- Returns "serving" or the mode of each server in the output of `status`.
    local function modes(named)
      local code, records, output = run(named, "status")
      assert.equal(0, code, output)
      local found = {}
      for _, record in ipairs(records) do
        found[record.server] = record.alias_of and "alias" or record.member == false and "not a member"
          or record.problem and record.mode or "serving"
      end
      return found
    end

    -- Returns the severity of each finding about the members, by check and place.
    local function findings(named)
      local found = {}
      for _, finding in ipairs(select(2, run(named, "doctor", "--skip",
        "disk,purge,settings,space,machines,losses,words,sync,latency,elections"))) do
        found[finding.check .. " " .. (finding.where or "")] = finding.severity
      end
      return found
    end

    -- Returns the outcome of each finding of `preflight` about the members, by check and place.
    local function preflight(named)
      local found = {}
      for _, finding in ipairs(select(2, run(named, "preflight", members.directory .. "/1/zoo.cfg"))) do
        if finding.check == "health" or finding.check == "quorum" then
          found[finding.check .. " " .. (finding.where or "")] = finding.outcome
        end
      end
      return found
    end

    local function at(id)
      return members:address(id)
    end

    local function expected(fourth)
      return { [at(1)] = "serving", [at(2)] = "serving", [at(3)] = "not a member", [at(4)] = fourth }
    end

    local function expected_preflight(fourth)
      return { ["health " .. at(1)] = "ok", ["health " .. at(2)] = "ok", ["health " .. at(3)] = "info",
        ["health " .. at(4)] = fourth, ["quorum "] = fourth == "unsafe" and "unsafe" or nil }
    end

    setup(function()
      members = Processes.new("skipACL=yes\nreconfigEnabled=true\nstandaloneEnabled=false"
        .. (case.apache and "" or "\nreadonlymode.enabled=true"))
      old = table.concat({ at(1), at(2), at(3) }, ",")
      for id = 1, 3 do
        members:start(id, { 1, 2, 3 }, case)
      end
      members:leader({ 1, 2, 3 })
      members:start(4, { 1, 2, 3, 4 }, case)
      members:await(4, "Mode: follower")
      members:run(1, "reconfig", "--force", "--add", members:line(4), "--remove", "3") -- may lose its connection
      assert(apache.wait_for(90, function() return members:run(1, "config").stdout:find("server.4=", 1, true) end))
      members:leader({ 1, 2, 4 })
    end)

    teardown(function()
      members:close()
    end)

    it("does not count while it still runs", function()
      assert.same(expected("serving"), modes(old))
      assert.same({ ["members " .. at(3)] = "note" }, findings(old))
      assert.same(expected_preflight("ok"), preflight(old))
    end)

    it("is not a member if it is the only named server", function()
      assert.same(expected("serving"), modes(at(3)))
      assert.same({ ["members " .. at(3)] = "note" }, findings(at(3)))
    end)

    it("is not blamed once it has stopped, and the new member is examined", function()
      members:stop(3)
      members:leader({ 1, 2, 4 })
      assert.same(expected("serving"), modes(old))
      assert.same({ ["members " .. at(3)] = "note" }, findings(old))
      local desk = desks.new({ connect = { servers = old } })
      desk.shell:use(nil)
      local records = view.look({ runtime = zk.runtime, sh = desk.shell }).records
      assert.same({ "not a member", at(4) }, { records[3].mode, records[4].server })
      if not case.more then
        local client = assert(zk.connect(at(4)))
        local code, _, output = run(old, "top", "-n", "1")
        assert.equal(0, code, output)
        assert.matches(client:session().id, output, 1, true)
        client:close()
      end
      assert.same(expected_preflight("ok"), preflight(old))
    end)

    it("is not confused with a proxy or another name of a member", function()
      local front = fronts.start(members.ports[4])
      local proxy, alias = "127.0.0.1:" .. front.port, "localhost:" .. members.ports[1]
      local named = table.concat({ at(1), alias, at(2), proxy }, ",")
      assert.same({ [at(1)] = "serving", [alias] = "alias", [at(2)] = "serving", [proxy] = "serving" }, modes(named))
      assert.same({}, findings(named))
      front:stop()
    end)

    it("is not blamed when the new member dies", function()
      members:stop(4, "sigkill")
      assert(apache.wait_for(90, function() return pcall(function() assert.same(expected("down"), modes(old)) end) end))
      assert.same({ ["members " .. at(3)] = "note", ["answer " .. at(4)] = "now" }, findings(old))
      assert.same(expected_preflight("unsafe"), preflight(old))
    end)

    if not case.apache then
      it("is not blamed without a quorum, while a server is in read-only mode", function()
        members:stop(2, "sigkill")
        members:await(1, "READ%-ONLY mode")
        assert.same({ ["majority "] = "now", ["coverage "] = "soon", ["members " .. at(3)] = "note",
          ["answer " .. at(2)] = "now", ["answer " .. at(4)] = "now" }, findings(old))
      end)
    end
  end)
end
