--- The audit log beside that of a real Apache server: the same requests, the same lines.
local apache = require("support.apache")
local read = require("support.file").read
local zk = require("zklua")
local zkserver = require("support.zkserver")

--- What both can be asked, each kind of line once.
local function play(server)
  local c = assert(zk.connect(server.connect_string))
  c:create("/a", "x")
  c:create("/a", "x")
  c:create("/e", "x", { ephemeral = true })
  c:create("/s-", "x", { sequential = true })
  c:create("/es-", "x", { ephemeral = true, sequential = true })
  c:create("/box", "x", { container = true })
  c:create("/none/a", "x")
  c:get("/a")
  c:set("/a", "y")
  c:set("/none", "y")
  c:delete("/none")
  assert(c:add_auth("digest", "bob:secret"))
  c:set("/a", "z")
  c:set_acl("/a", zk.acl.world("rwc"))
  c:set_acl("/none", zk.acl.world())
  c:create("/we ird=\195\188", "x")
  local all = c:transaction()
  all:create("/m", "x")
  all:set("/a", "q")
  all:check("/a")
  all:delete("/m")
  assert(all:commit())
  local none = c:transaction()
  none:create("/n", "x")
  none:set("/none", "q")
  none:commit()
  c:delete("/a")
  c:close()
end

--- Without what differs from run to run, up to the end of the session, whose nodes go in any order.
local function lines_of(name)
  local list, ephemerals = {}, {}
  for logged in read(name):gmatch("Slf4jAuditLogger[: -]+([^\r\n]+)") do
    local line = logged:gsub("session=0x%x+", "session=S")
    local part = line:find("ephemeralZNodeDeletion", 1, true) and ephemerals or list
    part[#part + 1] = line
  end
  table.sort(ephemerals)
  return list, ephemerals
end

describe("the audit log", function()
  it("has the lines of Apache's", function()
    local found = {}
    for i, kind in ipairs({ apache, zkserver }) do
      local server = kind.start({
        config = { ["audit.enable"] = "true" },
        properties = i == 1 and { ["org.slf4j.simpleLogger.log.org.apache.zookeeper.audit"] = "info" } or nil,
      })
      play(server)
      local name = server.dir .. (i == 1 and "/log" or "/data/zookeeper_audit.log")
      apache.wait_for(10, function()
        return #select(2, lines_of(name)) == 2
      end)
      server:terminate()
      found[i] = { lines_of(name) }
      server:stop()
    end
    assert.is_true(#found[1][1] > 20, table.concat(found[1][1], "\n"))
    assert.are.same(found[1], found[2])
  end)
end)
