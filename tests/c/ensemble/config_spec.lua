--- The list of members as a text. What Apache's 3.8 sends stands here word for word.
local codec = require("c.wire.codec")
local election = require("zklua_testing").election

local APACHE = "server.1=127.0.0.1:22381:22481:participant\n"
  .. "server.2=127.0.0.1:22382:22482:participant\n"
  .. "server.3=127.0.0.1:22383:22483:participant\n"
  .. "server.4=127.0.0.1:22384:22484:observer\nversion=0"

local function servers(count)
  local lines = {}
  for id = 1, count do
    lines[id] = ("server.%d=zk:1:2"):format(id)
  end
  return table.concat(lines, "\n")
end

describe("the list of members", function()
  it("is written as Apache's servers write it", function()
    local members = {}
    for id = 1, 4 do
      members[id] = {
        id = id, host = "127.0.0.1", quorum = 22380 + id, election = 22480 + id, observer = id == 4,
      }
    end
    assert.equal(APACHE, election.config(members))
  end)

  it("has ports for clients where their lines have them, and brackets around IPv6", function()
    assert.equal("server.7=[::1]:2888:3888:participant;0.0.0.0:2181\n"
      .. "server.8=zk8:2888:3888:observer;[fe80::1]:2182\nversion=0", election.config({
        { id = 7, host = "::1", quorum = 2888, election = 3888, client = 2181 },
        {
          id = 8, host = "zk8", quorum = 2888, election = 3888, observer = true,
          client_host = "fe80::1", client = 2182,
        },
      }))
  end)

  it("has groups and weights after the servers", function()
    local members = {}
    for id, group in ipairs({ 7, 2, 7 }) do
      members[id] = { id = id, host = "zk", quorum = 1, election = 2, group = group, weight = id - 1 }
    end
    assert.equal("group.2=2\ngroup.7=1:3\nweight.1=0\nweight.2=1\nweight.3=2\nversion=0",
      election.config(members):match("group.*"))
  end)

  for _, case in ipairs({
    { APACHE, "voters 1, 2 and 3, observer 4" },
    { "server.2=zk:1:2\nversion=1f", "voter 2", 31 },
    { "server.1=zk:1:2:observer;2181\nserver.9=zk:1:2:observer\n", "observers 1 and 9" },
    { "server.3=a:1:2|b:1:2:participant;1.2.3.4:5\nversion=0", "voter 3" },
    { "group.1=1\nweight.1=0\nserver.1=zk:1:2", "groups with weights, voter 1" },
    { "", "" },
    { "server.255=zk:1:2", "voter 255" },
    { "server.9000000000=zk:1:2\nserver.0=zk:3:4", "voters 0 and 9000000000" },
    { "server.-1=zk:1:2", nil, "corrupt" },
    { "server.1=zk:1:65536", nil, "corrupt" },
    { "server.1=zk:1:2:witness", nil, "corrupt" },
    { "server.1=z\rk:1:2", nil, "corrupt" },
    { "server.1=zk:1:2;port", nil, "corrupt" },
    { "group.1=1:2\nserver.1=zk:1:2", nil, "corrupt" },
    { "group.1=1\ngroup.2=1\nserver.1=zk:1:2", nil, "corrupt" },
    { "group.1=1\nserver.1=zk:1:2\nserver.2=zk:3:4", nil, "corrupt" },
    { "group.1=1\nweight.1=-1\nserver.1=zk:1:2", nil, "corrupt" },
    { "weight.1=1\nserver.1=zk:1:2", nil, "corrupt" },
    { servers(255), nil, "limit" },
    { "server.1=" .. ("z"):rep(256 * 1024) .. ":1:2", nil, "limit" },
    { "server.x=zk:1:2", nil, "corrupt" },
    { "server.1=", nil, "corrupt" },
    { "server.1", nil, "corrupt" },
    { "server.1=zk:1:2\nserver.1=zk:1:2:observer", nil, "corrupt" },
    { "version=", nil, "corrupt" },
    { "version=0\nsecret=1", nil, "corrupt" },
    { "\0\255\0", nil, "corrupt" },
  }) do
    it(("%q says %s"):format(case[1]:sub(1, 40), case[2] or "nothing"), function()
      local said, more = election.read_config(case[1])
      assert.equal(case[2], said)
      assert.equal(case[3] or 0, more)
    end)
  end

  it("is cut where there is no room to tell it", function()
    assert.equal("voters 1, 2 a", election.read_config(APACHE, 13))
    assert.equal("", election.read_config(APACHE, 0))
  end)

  it("is read at every length, and with any byte changed, without a look beyond it", function()
    local random = codec.random(4)
    for size = 0, #APACHE do
      election.read_config(APACHE:sub(1, size))
    end
    for _ = 1, 3000 do
      local at = random.below(#APACHE) + 1
      election.read_config(APACHE:sub(1, at - 1) .. string.char(random.below(256))
        .. APACHE:sub(at + 1))
    end
  end)
end)
