-- Real members under work that keeps the loop busy for longer than failoverDelay.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local frames = require("support.frames")
local talk = require("support.talk")

local ALL = { 1, 2, 3 }
local CREATE, MULTI, CLOSE, EPHEMERAL = 1, 14, -11, 1

describe("the end of a session with a million ephemeral nodes #once #slow #bulk", function()
  local members

  after_each(function()
    members:close()
  end)

  it("causes no election, and disconnects no other client", function()
    members = Processes.new("tickTime=2000\nsnapCount=1000000")
    for _, id in ipairs(ALL) do
      members:start(id, ALL)
    end
    local leader = members:leader(ALL)
    local owner, bystander = talk.open(members.ports[leader]), nil
    finally(function()
      owner:close()
      talk.close(bystander or owner)
    end)
    owner:handshake({ timeout = 40000 })
    local parts = {}
    for i = 1, 10000 do
      parts[i] = frames.i32(CREATE) .. "\0" .. frames.i32(-1) .. talk.create_record("/@@@-" .. i, "", EPHEMERAL)
    end
    local multi = table.concat(parts) .. frames.i32(-1) .. "\1" .. frames.i32(-1)
    for i = 1, 100 do
      owner:send(i, MULTI, (multi:gsub("@@@", ("%03d"):format(i))))
      assert.equal(0, (select(2, owner:reply())))
    end
    bystander = talk.open(members.ports[leader % 3 + 1])
    bystander:handshake({ timeout = 40000 })
    local epoch = members:await(leader, "Zxid: 0x(%x+)%x%x%x%x%x%x%x%x\n")
    owner:send(101, CLOSE)
    assert.same({ 101, 0, "" }, { owner:reply() })
    bystander:send(1, CREATE, talk.create_record("/after"))
    assert.equal(0, (select(2, bystander:reply())))
    for _, id in ipairs(ALL) do
      assert(apache.wait_for(60, function() return members:srvr(id):find("Node count: %d\n") end))
      assert.equal(epoch, members:await(id, "Zxid: 0x(%x+)%x%x%x%x%x%x%x%x\n"))
    end
  end)
end)
