--- failoverDelay=0 turns early failover off.
local Processes = require("c.ensemble.processes")
local frames = require("support.frames")
local talk = require("support.talk")

local ALL = { 1, 2, 3 }
local EXISTS = 3

describe("an ensemble #once", function()
  local members

  -- Server 3 leads.
  local function start(settings)
    members = Processes.new(settings)
    members:start(3, ALL)
    members:start(2, ALL)
    assert.equal(3, members:leader({ 2, 3 }))
    members:start(1, ALL)
    members:leader(ALL)
  end

  after_each(function()
    members:close()
  end)

  for name, case in pairs({
    ["failoverDelay=0"] = { "syncLimit=8\nfailoverDelay=0", limit = "syncLimit" },
    ["the default"] = { "syncLimit=2000", limit = "failoverDelay" },
  }) do
    it(("with %s replaces a paused leader after %s #slow"):format(name, case.limit), function()
      start(case[1])
      local leader = members:leader(ALL)
      members.running[leader]:kill("sigstop")
      assert.equal(case.limit, members.running[leader % 3 + 1]:says("no response[%a ]* within (%a+)%A", "stderr"))
    end)
  end

  it("logs each move of a session, even with failoverDelay=0", function()
    start("syncLimit=2000\nfailoverDelay=0\nmaxSessionTimeout=900000")
    local session, zxids = { timeout = 900000 }, {}
    for i, id in ipairs({ 3, 1, 3 }) do
      local client = talk.open(members.ports[id])
      session = client:handshake(session)
      assert.equal(900000, session.timeout)
      -- A leader replies to the handshake at once, and to a request only after it has committed the move.
      client:send(1, EXISTS, frames.string("/") .. "\0")
      assert.equal(1, (client:reply()))
      client:close()
      zxids[i] = tonumber(members:await(3, "Zxid: (0x%x+)"))
    end
    assert.equal(2, zxids[3] - zxids[1])
  end)
end)
