-- A follower and an observer with a scripted leader: the data that they end up with, also if the leader or the power
-- is lost at any point. join_spec.lua checks the packets of a join, and learner_timeouts_spec.lua the timeouts.
local codec = require("c.wire.codec")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local function both(name, check)
  for _, observer in ipairs({ false, true }) do
    it((observer and "an observer " or "a follower ") .. name, function()
      check(observer)
    end)
  end
end

--- A leader of epoch 1 that has decided on some writes.
local function new_leader(options)
  local leader = leaders.new(options)
  leader:write("create", "/a", "1")
  leader:write("create", "/a/b", "2")
  leader:write("set", "/a", "3")
  return leader
end

local function assert_same(leader, h)
  assert.equal("serving", h.member:status().phase)
  local nodes = h:nodes()
  assert.matches("^server%.", nodes["/zookeeper/config"].data) -- that is each member's own
  nodes["/zookeeper/config"].data = ""
  assert.same(leader.nodes, nodes)
  assert.equal(leader:last_committed(), h:held().zxid)
end

describe("a learner", function()
  both("is given what it lacks, and then what happens", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader, observer = observer, split = true })
    h:settle()
    assert.equal("DIFF", h:told("sync"))
    assert_same(leader, h)
    leader:write("set", "/a/b", "4")
    h:settle()
    assert_same(leader, h)
    assert.same({ accepted_epoch = 1, current_epoch = 1, zxid = leader:last_committed() }, h:held())
  end)

  both("accepts a transaction above its own jute.maxbuffer #heavy", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    leader:write("set", "/a", ("x"):rep(3 * 1024 * 1024))
    h:settle()
    assert_same(leader, h)
  end)

  both("applies a committed transaction before its own disk has it", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local logged, said = h:held().zxid, h:seen():said()
    leader:write("set", "/a", "early")
    h:settle(false)
    assert.equal("early", h:nodes()["/a"].data)
    assert.equal(logged, h.member:status().held.zxid)
    assert.equal(said, h:seen():said())
    h:settle()
    assert_same(leader, h)
  end)

  it("acknowledges what its leader has proposed and not yet decided", function()
    local leader = new_leader({ waits = true })
    leader:propose("set", "/a", "5")
    local h = host.new({ leader = leader })
    h:settle()
    assert.equal("FOLLOWERINFO ACKEPOCH ACK 1:0 ACK 1:4", h:seen():said())
    leader:propose("set", "/a", "6")
    leader:commit() -- between NEWLEADER and UPTODATE (ZOOKEEPER-4394)
    h:settle()
    assert.equal("syncing", h.member:status().phase)
    h:seen():say("UPTODATE", -1)
    h:settle()
    assert_same(leader, h)
    assert.equal("FOLLOWERINFO ACKEPOCH ACK 1:0 ACK 1:4 ACK 1:5 ACK 1:0", h:seen():said())
  end)

  both("gives up what was never decided", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader })
    leader:propose("create", "/never", "")
    h:settle()
    assert.equal(4, #h.disk.entries)
    local later = leader:successor({})
    later:write("create", "/later", "")
    h = host.new({ leader = later, disk = h.disk, observer = observer })
    assert.is_truthy(h:nodes()["/never"])
    h:settle()
    assert.equal("TRUNC", h:told("sync"))
    assert_same(later, h)
  end)

  both("acknowledges again what comes with a number that it has", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local said = h:seen():said()
    -- 3.9 does so with a request that it cannot read.
    h:seen():say("PROPOSAL", leader:last_committed(),
      leaders.txn(leader:last_committed(), -1, leaders.int(-5)))
    h:settle()
    assert.equal(said .. (observer and "" or " ACK 1:3"), h:seen():said())
    assert_same(leader, h)
  end)

  both("closes the gaps that Apache's leaders leave between transactions, so that its log has none", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local entries = #h.disk.entries
    local zxid = leader:last_committed() + 3
    h:seen():say("PROPOSAL", zxid, leaders.txn(zxid, 5, codec.str("/a") .. codec.str("5") .. leaders.int(2)))
    h:seen():say("COMMIT", zxid)
    h:settle()
    assert.equal("serving", h.member:status().phase)
    assert.equal("5", h:nodes()["/a"].data)
    assert.equal(zxid, h:held().zxid)
    assert.equal(entries + 3, #h.disk.entries)
    h:seen():say("PROPOSAL", zxid + 1, leaders.txn(zxid + 1, 13, codec.str("/a") .. leaders.int(-1))) -- it logs checks
    h:seen():say("COMMIT", zxid + 1)
    h:settle()
    assert.equal(zxid + 1, h:held().zxid)
    h:seen():say("PROPOSAL", zxid + 2000000, leaders.txn(zxid + 2000000, -1, leaders.int(-5)))
    h:settle(true, 20)
    assert.is_truthy(h:told("refused"):find("transactions are missing after", 1, true))
  end)

  both("tells when its nodes are not the leader's, also if they came from one", function(observer)
    local leader = new_leader({ sync = "SNAP" })
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local zxid = leader:last_committed() + 1
    local digest = leaders.int(2) .. leaders.long(12345)
    h:seen():say("PROPOSAL", zxid, leaders.txn(zxid, 5, codec.str("/a") .. codec.str("5") .. leaders.int(2) .. digest))
    h:seen():say("COMMIT", zxid)
    h:settle()
    assert.equal("digest", (h.server:event()))
  end)

  both("answers pings once its leader may hear them", function(observer)
    local leader = new_leader({ waits = true })
    local h = host.new({ leader = leader, observer = observer })
    h:settle(false)
    h:work()
    h:settle(false)
    h:seen():say("PING", leader:last_committed())
    h:settle(false)
    assert.is_nil(h:seen():said():find("PING"))
    h:settle()
    assert.equal(leader:last_committed(), h:seen().heard[#h:seen().heard].zxid)
    assert.is_truthy(h:seen():said():find("ACKEPOCH ACK 1:0 PING$"))
  end)

  it("probes an older leader with the question for pings, which waits for no commit there", function()
    local h = host.new({ leader = new_leader() })
    h:settle()
    h:after(1)
    local asked = {}
    for _, packet in ipairs(h:seen().heard) do
      if packet.name == "REVALIDATE" then
        asked[#asked + 1] = packet.data:sub(1, 8)
      end
    end
    assert.is_true(#asked >= 4)
    assert.equal(("\255"):rep(8 * #asked), table.concat(asked))
  end)

  it("follows the next leader when its own closes the connection", function()
    local h = host.new({ leader = new_leader() })
    h:settle()
    h:close(next(h.channels))
    h.leader = new_leader():successor({})
    h:settle()
    assert.equal("closed by peer", h:told("lost"))
    assert_same(h.leader, h)
  end)

  -- --- a leader that is lost ----------------------------------------------------------------------

  --- Makes a learner with a past, and the leader that has what it needs.
  local ways = {}

  function ways.DIFF()
    return nil, new_leader()
  end

  function ways.TRUNC()
    local leader = new_leader()
    local h = host.new({ leader = leader })
    leader:propose("create", "/never", "")
    h:settle()
    return h.disk, leader:successor({})
  end

  function ways.SNAP()
    local disk = ways.TRUNC()
    return disk, new_leader({ sync = "SNAP", repeats = 2, epoch = 2 })
  end

  local function copy(disk)
    local entries = {}
    for i, entry in ipairs(disk and disk.entries or {}) do
      entries[i] = entry
    end
    return {
      base = disk and disk.base or host.BASE, entries = entries,
      accepted_epoch = disk and disk.accepted_epoch or 0, current_epoch = disk and disk.current_epoch or 0,
    }
  end

  for way, make in pairs(ways) do
    both("bears the loss of its leader at every byte of a " .. way .. " #heavy", function(observer)
      local disk, leader = make()
      leader:propose("set", "/a", "last")
      for cut = 1, math.huge do
        local h = host.new({ leader = leader, observer = observer, disk = copy(disk) })
        h.cut = cut
        h:settle()
        if h.cut then
          break -- there was nothing more to cut
        end
        local why = h:told("lost")
        assert.truthy(why == "closed by peer" or why:find("^hangs up as soon as this server joins"), why)
        h.leader = leader:successor({ sync = leader.options.sync, repeats = 1 })
        h.leader:write("create", "/later", "")
        leader.down = false
        h:after(1)
        assert_same(h.leader, h)
      end
    end)
  end

  for way, make in pairs(ways) do
    both("goes on after a loss of power behind each job of its disk, in a " .. way, function(observer)
      local disk, leader = make()
      leader:propose("set", "/a", "last")
      for count = 0, math.huge do
        local h = host.new({ leader = leader, observer = observer, disk = copy(disk) })
        local done = 0
        repeat
          h:settle(false)
          done = done + 1
        until done > count or not h:work()
        local later = leader:successor({ sync = leader.options.sync })
        h = host.new({ leader = later, observer = observer, disk = h.disk })
        h:settle()
        assert_same(later, h)
        if done <= count then
          break
        end
      end
    end)
  end

  -- --- what is wrong ----------------------------------------------------------------------------------

  local function live(speak)
    return function(h)
      h:settle()
      speak(h:seen(), h.leader)
    end
  end

  for _, case in ipairs({
    { "an unknown packet", "what it sent does not belong there",
      live(function(learner) learner:write(leaders.int(77) .. leaders.packet("ACK", 0):sub(5)) end) },
    { "no packet", "what it sent is no packet, or is longer than 64 MiB",
      live(function(learner) learner:write("GET / HTTP/1.1\r\n\r\n") end) },
    { "a commit of what it never sent", "it commits a transaction that it has not sent",
      live(function(learner) learner:say("COMMIT", leaders.zxid(1, 4)) end) },
    { "a transaction under another number", "a transaction has another number than its packet",
      live(function(learner)
        learner:say("PROPOSAL", leaders.zxid(1, 5), leaders.txn(leaders.zxid(1, 4), -1, leaders.int(-5)))
      end) },
    { "a transaction of the future", "a transaction is of an epoch that has not begun",
      live(function(learner)
        learner:say("PROPOSAL", leaders.zxid(2, 1), leaders.txn(leaders.zxid(2, 1), -1, leaders.int(-5)))
      end) },
    { "a session that is cut off", "what it says of a session is too short",
      live(function(learner) learner:say("REVALIDATE", 0, "1234") end) },
  }) do
    it("refuses " .. case[1] .. ", and says so once", function()
      local h = host.new({ leader = new_leader() })
      case[3](h)
      h:settle(nil, 100) -- it comes again, and again
      assert.equal(case[2], h:told("refused"))
    end)
  end

  it("says once a minute what keeps it out, for whoever looks at the end of the log", function()
    local why = "its epoch is older than one that was accepted here: has one of the two the data of another ensemble?"
    local h = host.new({ leader = new_leader(), disk = {
      base = host.BASE, entries = {}, accepted_epoch = 2, current_epoch = 1,
    } })
    h:settle()
    h:after(50)
    assert.equal(why, h:told("refused"))
    h:after(20)
    assert.equal(why .. ", " .. why, h:told("refused"))
  end)
end)
