--- A `zklua server` elects together with two of Apache's, and both kinds lead each other.
local apache = require("support.apache")
local raw = require("support.raw")
local zkserver = require("support.zkserver")

local OURS = 2

describe("beside two of Apache's servers", function()
  local ensemble
  after_each(function()
    if ensemble then
      ensemble:stop()
    end
  end)

  it("a member follows their leader, and leads them after its death", function()
    ensemble = apache.ensemble(3, {
      command = function(dir)
        local file = assert(io.open(dir .. "/data/myid"))
        local id = file:read("*n")
        file:close()
        return id == OURS and zkserver.command(dir) or nil
      end,
    })
    local ours = ensemble.servers[OURS]
    -- The first two that were there may have elected another. With equal data the highest id wins.
    for _ = 1, 10 do
      assert(raw.create(assert(ensemble:wait_leader(30, true)), apache.fresh_path()))
      ensemble:wait_same_zxid()
      local leader, index = ensemble:leader()
      if index == 3 then
        break
      elseif leader then
        leader:kill()
        assert(ensemble:wait_leader(30, true), ensemble:describe())
        leader:restart()
      end
      assert(ensemble:wait_leader(30, true), ensemble:describe())
    end
    assert.equal("follower", ours:mode())
    ensemble.servers[3]:kill() -- all have the same data, and 2 is more than 1
    assert(ensemble:wait_leader(30, true), ensemble:describe())
    assert.equal("leader", ours:mode())
    assert.equal("follower", ensemble.servers[1]:mode())
  end)
end)
