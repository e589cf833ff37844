-- Programs that stand still, by seeds: see the trial.
local trial = require("sim.standstill_trial")

local FIRST, LAST = require("support.seeds")(40)

describe("a program that stands still", function()
  it(("loses nothing before its time, with seeds %d to %d"):format(FIRST, LAST), function()
    for seed = FIRST, LAST do
      local ok, message = trial(seed)
      assert.is_true(ok, ("%s: tools/sim standstill %d"):format(tostring(message), seed))
    end
  end)

  it("connects with another session if its first one expires before the handshake's reply is read", function()
    local world, server, start = require("support.world")()
    local process = start("paused", function(zk)
      assert(assert(zk.connect({ timeout = 100, on_expire = "stop" })):exists("/"))
    end, 6)
    while not server.log[1] do
      world:step()
    end
    process:pause(20)
    world:run(30)
    assert.equal(0, process.status, process.failure)
  end)
end)
