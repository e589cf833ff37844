-- A client whose connection breaks comes to another member of the ensemble, which may not have yet what
-- the one before it has carried out.
local members = require("zklua.sim.member")
local nets = require("zklua.scheduler.sim_net")
local processes = require("zklua.sim.process")
local worlds = require("zklua.scheduler.sim_world")

local CAUGHT_UP = 4.5 -- the write is sent at 4 s; after a longer lag, the client would fail over again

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

-- Runs fn(c). The reply to its first request that contains `text` is lost, and the client moves to a lagging member.
local function with_lost_reply(text, fn)
  local world, list = worlds.new({ seed = 1 }), {}
  for id = 1, 3 do
    list[id] = members.new(world, { id = id, ensemble = members.lines(3) })
  end
  world:run(1)
  local client = processes.start(world, {
    name = "client", servers = members.address(1) .. "," .. members.address(2),
    connect = { session_timeout = 30, log = function() end },
    main = function(zk)
      local c = assert(zk.connect())
      assert(c:create("/l", ""))
      zk.sleep(3)
      fn(c)
    end,
  })
  world:run(2)
  local link = nets.of(world):links_of("client")[1]
  local write, was_cut = link.from.write, false
  function link.from.write(stream, bytes, ...)
    if not was_cut and bytes:find(text, 1, true) then
      was_cut = true
      delay_commits(list[link.to.owner == "zk1" and 2 or 1])
      link:cut("back", 1) -- of the next answer
    end
    return write(stream, bytes, ...)
  end
  world:run(30)
  assert.is_true(was_cut)
  assert.equal(0, client.status, client.failure)
end

describe("at a member that is behind", function()
  it("a lock finds the place that it has made at another", function()
    with_lost_reply("/l/", function(c)
      assert(c:lock("/l"):acquire({ wait = 20 }))
      assert.equal(1, #assert(c:children("/l")))
    end)
  end)

  it("a static election finds the leader node that it has created at another", function()
    with_lost_reply("/l/leader", function(c)
      assert(c:election("/l/leader", { mode = "static" }):latch({ wait = 20 }))
    end)
  end)

  it("a queue finds the claim that it has created at another", function()
    with_lost_reply("/l-claims/qn-", function(c)
      assert(c:queue("/l"):put("a"))
      assert.equal("a", assert(c:queue("/l"):take({ wait = 20 })).data)
    end)
  end)
end)
