-- A client whose connection breaks comes to another member of the ensemble, which may not have yet what
-- the one before it has carried out.
local members = require("zklua.sim.member")
local nets = require("zklua.scheduler.sim_net")
local processes = require("zklua.sim.process")
local worlds = require("zklua.scheduler.sim_world")

local CAUGHT_UP = 5.5 -- by the world's clock; the lock is requested at 4 s

-- Until then the member's driver takes no transaction, so it applies none, although it hears of their commits. An
-- Apache ZooKeeper server whose commit processor is busy lags in the same way.
local function delay_commits(member)
  local real = member.member
  member.member = setmetatable({}, {
    __index = function(_, name)
      return function(_, ...)
        if name ~= "next_job" or member.world.time >= CAUGHT_UP then
          return real[name](real, ...)
        end
      end
    end,
  })
end

describe("at a member that is behind", function()
  it("a lock finds the place that it has made at another", function()
    local world, list = worlds.new({ seed = 1 }), {}
    for id = 1, 3 do
      list[id] = members.new(world, { id = id, ensemble = members.lines(3) })
    end
    world:run(1)
    local acquired, places
    local client = processes.start(world, {
      name = "client", servers = members.address(1) .. "," .. members.address(2),
      connect = { session_timeout = 30, log = function() end },
      main = function(zk)
        local c = assert(zk.connect())
        assert(c:create("/l", ""))
        zk.sleep(3)
        acquired = c:lock("/l"):acquire({ wait = 20 })
        places = #assert(c:children("/l"))
      end,
    })
    world:run(2)
    local link = nets.of(world):links_of("client")[1]
    local other = list[link.to.owner == "zk1" and 2 or 1]
    delay_commits(other)
    link:cut("back", 1) -- of the next answer
    world:run(30)
    assert.equal(0, client.status, client.failure)
    assert.is_table(acquired)
    assert.equal(1, places)
  end)
end)
