-- The answers to reconfig requests, from a zklua leader and, as a control, from an Apache ZooKeeper leader.
-- The follower is of the other kind, and each request is sent to both members.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local java = require("support.java")
local read = require("support.file").read
local zk = require("zklua")

local SETTINGS = "reconfigEnabled=true\naudit.enable=true\n"
  .. "DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4="

-- {1} and {2} stand for the lines of the two voters. Servers 3 and 4 are never started; Q3, E3 and C3 stand for the
-- quorum, election and client ports that are reserved for server 3.
local function absent(id, role)
  return (("server.#=127.0.0.1:Q#:E#%s;127.0.0.1:C#"):format(role and ":" .. role or ""):gsub("#", id))
end

local BAD, UNPARSED, NO_QUORUM = "BADARGUMENTS", "MARSHALLINGERROR", "NEWCONFIGNOQUORUM"
local VALID = "NOAUTH" -- the ACL is checked last

-- `ours` is zklua's answer where it differs.
local CASES = {
  { VALID, {} },
  { VALID, { joining = "", leaving = " , " } },
  { VALID, { leaving = "9, -1,+8" } },
  { VALID, { joining = absent(3) } },
  { VALID, { joining = absent(3) .. "," .. absent(4, "observer") .. "," } },
  { VALID, { joining = " 3 == 127.0.0.1:Q3:E3:OBSERVER;C3 " } },
  { VALID, { joining = "server.3=[::1]:Q3:E3;[::1]:C3" } },
  { VALID, { joining = "{1}", leaving = "1" } },
  { VALID, { joining = absent(3) .. "," .. absent(3, "observer") .. "," .. absent(4) } },
  { VALID, { joining = absent(3, "observer") .. ",server.4=127.0.0.1:Q3:E3:observer;C3" } },
  { "BADVERSION", { joining = "nonsense", version = 1 } },
  { NO_QUORUM, { joining = absent(3) .. "," .. absent(4) } },
  { NO_QUORUM, { joining = absent(3), leaving = "1" } },
  { BAD, { leaving = "1" } },
  { BAD, { leaving = "1,2" } },
  { UNPARSED, { leaving = "one" } },
  { UNPARSED, { leaving = "one", joining = "nonsense" } },
  { BAD, { joining = "nonsense" } },
  { BAD, { joining = "server.3=" } },
  { BAD, { joining = absent(3) .. "=1" } },
  { UNPARSED, { joining = "server.x=127.0.0.1:Q3:E3;C3" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3;" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3;C3" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:Q3;C3" } },
  { BAD, { joining = "server.3=127.0.0.1:x:E3;C3" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3;x" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3;C3;C4" }, ours = "NOAUTH" }, -- valid since Apache ZooKeeper 3.10
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3;C3;C4;Q4" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3;127.0.0.1:C3:C4" } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3:observer:x;C3" } },
  { BAD, { joining = "server.3=[::1:Q3:E3;C3" } },
  { BAD, { joining = absent(3, "witness") } },
  { BAD, { joining = "server.3=127.0.0.1:Q3:E3|127.0.0.1:Q4:E4;C3" } },
  { UNPARSED, { joining = "server.3=127.0.0.1:Q3:65536;C3" } },
  { UNPARSED, { joining = "server.3=127.0.0.1:Q3:E3;-1" } },
  { VALID, { joining = "server.3=127.0.0.1:0:E3;C3" }, ours = BAD },
  { VALID, { joining = "server.-3=127.0.0.1:Q3:E3;C3" }, ours = BAD },
  { VALID, { leaving = (" "):rep(500000) }, ours = BAD },

  { VALID, { members = "{1},{2}" } },
  { VALID, { members = "{1}\n# a comment\n {2}\nserver.3 : 127.0.0.1:Q3:E3\nversion=ff", leaving = "ignored" } },
  { VALID, { members = "{1},{2}," .. absent(3) .. "," .. absent(4) .. "," .. absent(4, "observer") } },
  { VALID, { members = "{1},{2}," .. absent(3) .. "," .. absent(4) .. ",group.1=1:2:3:4,weight.1=5" } },
  { NO_QUORUM, { members = "{1},{2}," .. absent(3) .. ",group.1=1:2,group.2=3" } },
  { NO_QUORUM, { members = "{1}," .. absent(3) } },
  { BAD, { members = "" } },
  { BAD, { members = "{1}" } },
  { UNPARSED, { members = "{1}," .. absent(3, "observer") } },
  { UNPARSED, { members = absent(3, "observer") } },
  { BAD, { members = "{1},{2},tickTime=1" } },
  { BAD, { members = "{1},{2},server.3=127.0.0.1:Q3" } },
  { UNPARSED, { members = "{1},{2},server.x=127.0.0.1:Q3:E3" } },
  { UNPARSED, { members = "{1},{2},version=x" } },
  { BAD, { members = "{1},{2},group.1=1" } },
  { BAD, { members = "{1},{2},group.1=1:2,group.2=2" } },
  { UNPARSED, { members = "{1},{2},group.1=1:two" } },
}

--- Apache ZooKeeper writes the lines in the order of a hash table.
local function sorted_lines(text)
  local lines = {}
  for line in (text .. "\n"):gmatch("(.-)\n") do
    lines[#lines + 1] = line
  end
  table.sort(lines)
  return lines
end

for _, leader_kind in ipairs({ "zklua", "Apache" }) do
  describe("reconfig requests where " .. leader_kind .. " leads #once", function()
    local members, clients

    setup(function()
      members = Processes.new(SETTINGS)
      for id = 1, 2 do
        members:start(id, { 1, 2 }, { apache = (id == 2) == (leader_kind == "Apache") and java.REFERENCE or nil })
      end
      assert.equal(2, members:leader({ 1, 2 }))
      clients = { assert(zk.connect(members:address(1))), assert(zk.connect(members:address(2))) }
    end)

    teardown(function()
      for _, client in ipairs(clients or {}) do
        client:close()
      end
      members:close()
    end)

    local function expand(text)
      text = text:gsub("([QEC])([34])", function(kind, id)
        local ports = {}
        ports.Q, ports.E, ports.C = members:line(tonumber(id)):match(":(%d+):(%d+):.*:(%d+)$")
        return ports[kind]
      end)
      return (text:gsub("{(%d)}", function(id) return members:line(tonumber(id)) end))
    end

    local function reconfig(client, change)
      local expanded = {}
      for name, value in pairs(change) do
        expanded[name] = type(value) == "string" and expand(value) or value
      end
      return client:reconfig(expanded)
    end

    it("are checked in the same order, with the same codes", function()
      local wrong = {}
      for number, case in ipairs(CASES) do
        local expected = leader_kind == "zklua" and case.ours or case[1]
        for id, client in ipairs(clients) do
          local _, _, code = reconfig(client, case[2])
          if code ~= expected then
            wrong[#wrong + 1] = ("case %d at server %d: %s, expected %s"):format(number, id, code, expected)
          end
        end
      end
      assert.same({}, wrong)
    end)

    it("set /zookeeper/config to the same text, and fire its watches", function()
      local voters, version = "{1}\n{2}\n", nil
      for _, client in ipairs(clients) do
        assert(client:add_auth("digest", "super:secret"))
      end
      for step, case in ipairs({
        { { joining = "4=127.0.0.1:Q4:E4:Observer;C4" }, "server.4=127.0.0.1:Q4:E4:observer;0.0.0.0:C4\n" },
        { { joining = absent(3, "observer"), leaving = "4" }, absent(3, "observer") .. "\n" },
        { { members = "{2},{1},version=1" }, "" },
        { { members = "{1},{2},group.7=2:1,weight.2=3" }, "group.7=1:2\nweight.1=1\nweight.2=3\n" },
      }) do
        local asker, watcher, fired = clients[step % 2 + 1], clients[2 - step % 2], false
        assert(watcher:config({ watch = function() fired = true end }))
        case[1].version = version
        local text, stat = assert(reconfig(asker, case[1]))
        version = stat.mzxid
        assert.same(sorted_lines(expand(voters .. case[2]) .. ("version=%x"):format(version)), sorted_lines(text))
        assert.same({ -1, #text }, { stat.version, stat.data_length })
        assert(watcher:sync("/"))
        assert.equal(text, (watcher:config()))
        while not fired do
          zk.sleep(0.01)
        end
      end
      assert.equal(BAD, select(3, reconfig(clients[1], { leaving = "9" }))) -- incremental, with groups
    end)

    it("leave the digests equal, and are in the audit log of the zklua member", function()
      local ours = leader_kind == "zklua" and 2 or 1
      assert(clients[3 - ours]:create("/after", ""))
      local metrics = apache.four_letter({ port = members.ports[3 - ours] }, "mntr")
      assert.equal("0", metrics:match("digest_mismatches_count\t(%d+)"))
      assert(apache.wait_for(30, function()
        local log = read(("%s/%d/zookeeper_audit.log"):format(members.directory, ours))
        return log:find("operation=reconfig\tresult=failure", 1, true)
          and log:find("operation=reconfig\tznode=/zookeeper/config\tresult=success", 1, true)
      end))
    end)
  end)
end
