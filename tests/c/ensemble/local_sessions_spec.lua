-- Two members with localSessionsEnabled, one zklua and one Apache ZooKeeper. Only the Apache member's are local.
local Processes = require("c.ensemble.processes")
local java = require("support.java")
local zk = require("zklua")

describe("with local sessions #once", function()
  local members, clients

  before_each(function()
    members, clients = nil, {}
  end)

  after_each(function()
    for _, client in ipairs(clients) do
      client:close()
    end
    members:close()
  end)

  --- Server 2 leads. Returns a client of the Apache member, and one of the zklua member.
  local function start(apache_id, upgrading)
    members = Processes.new("localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=" .. tostring(upgrading))
    for id = 1, 2 do
      members:start(id, { 1, 2 }, { apache = id == apache_id and java.REFERENCE or nil })
    end
    assert.equal(2, members:leader({ 1, 2 }))
    clients[1] = assert(zk.connect(members:address(apache_id)))
    clients[2] = assert(zk.connect(members:address(3 - apache_id)))
    return clients[1], clients[2]
  end

  for apache_id, role in ipairs({ "follower", "leader" }) do
    it("a client of an Apache " .. role .. " writes, and its first ephemeral node upgrades its session", function()
      local theirs, ours = start(apache_id, true)
      assert(theirs:create("/a", "1"))
      assert(theirs:set("/a", "2"))
      assert(ours:sync("/"))
      assert.equal("2", (ours:get("/a")))
      assert(ours:create("/ours", "", { ephemeral = true }))
      assert(theirs:create("/theirs", "", { ephemeral = true }))
      assert(ours:sync("/"))
      assert.equal(theirs:session().id, ours:exists("/theirs").ephemeral_owner)
      theirs:close()
      assert(ours:sync("/"))
      assert.same({ "a", "ours", "zookeeper" }, (ours:children("/")))
    end)
  end

  it("and without upgrading, only a client of the zklua member may create an ephemeral node", function()
    local theirs, ours = start(1, false)
    assert.equal("EPHEMERALONLOCALSESSION", select(3, theirs:create("/theirs", "", { ephemeral = true })))
    assert(theirs:create("/a", ""))
    assert(ours:create("/ours", "", { ephemeral = true }))
    assert.same({ "a", "ours", "zookeeper" }, (ours:children("/")))
  end)
end)
