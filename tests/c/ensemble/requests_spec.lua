-- Clients of a follower and of an observer, whose leader is a script: what is answered here, what there, and
-- that each request is, once. ZKLUA_REQUESTS says how many.
local codec = require("c.wire.codec")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local CREATE, DELETE, GET, SET, SYNC = 1, 2, 4, 5, 9
local REQUESTS = tonumber(os.getenv("ZKLUA_REQUESTS")) or 2000
local str = codec.str

local function both(name, check)
  for _, observer in ipairs({ false, true }) do
    it((observer and "an observer " or "a follower ") .. name, function()
      check(observer)
    end)
  end
end

local function new_leader(options)
  local leader = leaders.new(options)
  leader:write("create", "/a", "3")
  return leader
end

describe("through a learner", function()
  both("answers reads itself, and lets its leader decide on writes", function(observer)
    local leader = new_leader({ holds_back = true })
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local client = h:connect()
    h:settle()
    assert.is_nil(client.session)
    leader:commit()
    h:settle()
    assert.is_truthy(leader.sessions[client.session])
    client:ask(GET, str("/a") .. "\0")
    client:ask(SET, str("/a") .. str("new") .. leaders.int(-1))
    client:ask(GET, str("/a") .. "\0")
    h:settle()
    assert.equal(1, #client.replies)
    assert.equal("3", client.replies[1].record:sub(5, 5))
    leader:commit()
    h:settle()
    assert.equal(3, #client.replies)
    assert.equal("new", client.replies[3].record:sub(5, 7))
    h:after(1)
    h:seen():say("PING", 0)
    h:settle()
    assert.equal(10000, h:seen().touched[client.session])
  end)

  local function answer_all(observer, hasty)
    local random = codec.random(observer and 1 or 2)
    local leader = new_leader({ holds_back = true, hasty = hasty })
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local clients, requests = {}, {
      function(path) return GET, str(path) .. "\0" end,
      function(path) return SET, str(path) .. str("x") .. leaders.int(-1) end,
      function(path) return SYNC, str(path) end,
      function(path) return CREATE, str(path .. random.below(100)) .. str("") .. leaders.OPEN_ACL .. leaders.int(0) end,
      function(path) return DELETE, str(path) .. leaders.int(7) end, -- an error, to this leader
    }
    for i = 1, 5 do
      clients[i] = h:connect()
    end
    h:settle()
    leader:commit()
    h:settle()
    for _ = 1, REQUESTS do
      clients[random.below(5) + 1]:ask(requests[random.below(5) + 1]("/a"))
      local what = random.below(10)
      if what == 0 then
        leader:commit(random.below(5))
      elseif what == 1 then
        -- What another server's client has asked, and 3.9 cannot read.
        for _, learner in ipairs(leader.learners) do
          local zxid = leader.log[#leader.log].zxid
          learner:say(observer and "INFORM" or "PROPOSAL", observer and leader:last_committed() or zxid,
            leaders.txn(observer and leader:last_committed() or zxid, -1, leaders.int(-5)))
        end
      elseif what < 4 then
        h:settle(false, random.below(3))
      elseif what < 6 then
        h:work()
      end
    end
    leader.options.holds_back = false
    h:settle()
    leader:commit()
    h:settle()
    for _, client in ipairs(clients) do
      assert.equal(client.xid, #client.replies)
      local zxid = 0
      for i, reply in ipairs(client.replies) do
        assert.equal(i, reply.xid)
        assert.is_true(reply.zxid >= zxid)
        zxid = reply.zxid
      end
    end
    local nodes = h:nodes()
    nodes["/zookeeper/config"].data = "" -- that is each member's own
    assert.same(leader.nodes, nodes)
  end

  both("answers each request once and in order, whenever leader and disk do their part", function(observer)
    answer_all(observer, false)
  end)

  both("bears a leader that says too early that a sync is over", function(observer)
    answer_all(observer, true)
  end)
end)
