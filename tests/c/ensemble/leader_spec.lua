-- The leader on the quorum port, in virtual time, with followers and observers by script.
local led = require("c.ensemble.led")

local zxid = led.zxid

--- Three voters of which the leader is one; its disk has transactions 1 to 5 of epoch 1.
local function three(options)
  options = options or {}
  options.log = options.log or { zxid(1, 1), zxid(1, 2), zxid(1, 3), zxid(1, 4), zxid(1, 5) }
  options.accepted, options.epoch = options.accepted or 1, options.epoch or 1
  return led.new(options)
end
--- A follower whose disk holds as much.
local function peer(options)
  options = options or {}
  options.id = options.id or 1
  options.accepted, options.epoch = options.accepted or 1, options.epoch or 1
  options.zxid = options.zxid or zxid(1, 5)
  return options
end

describe("a leader", function()
  it("leads alone where it is the only voter", function()
    local one = led.new({ voters = 1 })
    assert.equal("serving", one:status().phase)
    assert.same({ accepted_epoch = 1, current_epoch = 1, zxid = zxid(1, 1) }, one.held)
  end)

  it("goes on when a quorum has come, each time with its own disk first", function()
    local stage = three()
    stage.disk = false
    local follower = stage:join(peer())
    assert.equal("gathering", stage:status().phase)
    assert.same({}, follower.heard)
    assert.same({ "epochs", { accepted_epoch = 2, current_epoch = 1, zxid = zxid(1, 5) } }, stage.pending[1])
    stage:work(1)
    assert.equal("promising", stage:status().phase)
    assert.same({ "LEADERINFO" }, follower.heard)
    assert.same({ "epochs", { accepted_epoch = 2, current_epoch = 2, zxid = zxid(1, 5) } }, stage.pending[1])
    stage:work(1)
    assert.same({ "LEADERINFO", "DIFF", "NEWLEADER", "UPTODATE", "PROPOSAL" }, follower.heard)
    assert.equal("opening", stage:status().phase) -- only the follower has the first transaction
    stage:work(1)
    assert.equal("serving", stage:status().phase)
    assert.equal("COMMIT", follower.heard[6])
  end)

  it("takes who knew before itself that it leads", function()
    local stage = three({ early = peer() })
    assert.is_nil(stage.early.closed)
    assert.equal("serving", stage:status().phase)
    assert.equal("LEADERINFO", stage.early.heard[1])
  end)

  it("opens an epoch that is above all that anybody accepted", function()
    local stage = three({ voters = 5 })
    stage:join(peer({ id = 1, accepted = 7 }))
    local follower = stage:join(peer({ id = 2 }))
    assert.equal(8, follower.accepted)
    assert.equal(8, stage:status().epoch)
  end)

  it("does not count a listed voter that connects as an observer", function()
    local stage = three({})
    stage:join(peer({ id = 1, observer = true }))
    assert.equal("gathering", stage:status().phase)
  end)

  it("counts neither observers, nor strangers, nor who has promised already, nor an empty disk", function()
    local stage = three({ voters = 5 })
    stage:join({ id = 6, observer = true })
    stage:join({ id = 99 })
    stage:join({ id = 6 }) -- an observer by our list
    assert.equal("gathering", stage:status().phase)
    stage:join(peer({ id = 1 }))
    stage:join(peer({ id = 2, stops = "LEADERINFO" }))
    assert.equal("promising", stage:status().phase)
    stage:join(peer({ id = 3, accepted = 2 })) -- says that it has promised this epoch to somebody else
    stage:join({ id = 4, zxid = -1 })
    assert.equal("promising", stage:status().phase)
  end)

  it("steps down after a tick if its quorum needs a voter with newer data", function()
    local stage = three()
    stage:join(peer({ zxid = zxid(1, 6) }))
    stage:join(peer({ id = 2, accepted = 2 })) -- it has promised this epoch to another leader
    stage:wait(1.5)
    assert.equal("promising", stage:status().phase)
    stage:wait(1.5)
    assert.matches("a voter has newer data", table.concat(stage:told("lost"), ", "), 1, true)
  end)

  for _, case in ipairs({
    { "in a later epoch", peer({ accepted = 2, epoch = 2, zxid = zxid(1, 2) }) },
    { "in the same epoch", peer({ zxid = zxid(1, 6) }) },
  }) do
    it("refuses who is newer " .. case[1], function()
      local stage = three()
      local newer = stage:join(case[2])
      assert.is_true(newer.closed)
      assert.same({ "it has newer data than this leader" }, stage:told("refused"))
      assert.equal("promising", stage:status().phase)
      stage:join(peer({ id = 2 }))
      assert.equal("serving", stage:status().phase)
    end)
  end
end)

describe("what a learner begins with", function()
  -- The leader's disk has 1 to 5 of epoch 1, and in epoch 3 its own first transaction.
  for _, case in ipairs({
    { "all there is", zxid(3, 1), "DIFF", {} },
    { "less", zxid(1, 3), "DIFF", { zxid(1, 4), zxid(1, 5), zxid(3, 1) } },
    { "more of the epoch before", zxid(1, 9), "TRUNC", { zxid(3, 1) } },
    { "an epoch that nobody else knows", zxid(2, 4), "SNAP", {} },
    { "an epoch that began for nobody else", zxid(2, 0), "SNAP", {} },
    { "the start of the leader's epoch", zxid(3, 0), "DIFF", { zxid(3, 1) } },
    { "nothing", 0, "SNAP", {} },
    { "not even a tree", -1, "SNAP", {} },
  }) do
    it("is " .. case[3] .. " with " .. case[1], function()
      local stage = three({ accepted = 2, epoch = 2 })
      stage:join(peer())
      assert.equal("serving", stage:status().phase)
      for _, observer in ipairs({ false, true }) do
        local learner = stage:join(peer({ id = observer and 4 or 2, observer = observer, zxid = case[2] }))
        assert.equal(case[3], learner.begun)
        local told = {} -- as the learner will say it: a DIFF leads up to all there is
        for _, event in ipairs(stage.news) do
          told = event.kind == "sync" and event or told
        end
        assert.same({ case[3], ({ DIFF = zxid(3, 1), TRUNC = zxid(1, 5) })[case[3]] or told.number },
          { told.detail, told.number })
        assert.is_true(learner.live)
        assert.equal(zxid(3, 1), learner.zxid)
        assert.equal(zxid(3, 1), learner.committed)
        local logged = {}
        for number in pairs(learner.log) do
          logged[#logged + 1] = number
        end
        table.sort(logged)
        assert.same(case[4], logged)
      end
    end)
  end
end)

describe("a write", function()
  --- A leader that serves, two followers, and a client with a session.
  local function serving(options)
    local stage = three()
    local one, two = stage:join(peer(options)), stage:join(peer({ id = 2 }))
    local client = stage:connect()
    assert.equal(1, stage:answered(client))
    return stage, one, two, client
  end

  it("happens once a quorum has it, and is told in order", function()
    local stage, one, two, client = serving()
    one.lazy, two.lazy = true, true
    stage:create(client, "/a")
    stage:turn()
    assert.equal(zxid(2, 3), one.zxid)
    assert.equal(1, stage:answered(client))
    two:sync()
    stage:turn()
    assert.equal(2, stage:answered(client))
    assert.equal(zxid(2, 3), one.committed)
    assert.equal(zxid(2, 3), two.committed)
  end)

  it("is committed without the leader's disk when the followers are a quorum", function()
    local stage, one, _, client = serving()
    stage.disk = false
    stage:create(client, "/a")
    stage:turn()
    assert.equal(zxid(2, 2), stage:status().held.zxid)
    assert.equal(zxid(2, 3), one.committed)
    assert.equal(2, stage:answered(client))
  end)

  it("counts the leader only for what its disk holds", function()
    local stage, one, two, client = serving()
    stage.disk, two.lazy = false, true
    stage:create(client, "/a")
    stage:turn()
    assert.equal(zxid(2, 3), one.zxid) -- proposed while the disk works
    assert.equal(zxid(2, 2), one.committed)
    assert.equal(1, stage:answered(client))
    stage:work(1)
    assert.equal(zxid(2, 3), one.committed)
    assert.equal(2, stage:answered(client))
  end)

  it("is acknowledged with all that came before it", function()
    local stage, one, two, client = serving()
    one.lazy, two.deaf = true, true
    for i = 1, 10 do
      stage:create(client, "/" .. i)
    end
    stage:turn()
    assert.equal(1, stage:answered(client))
    one:say("ACK", zxid(2, 9))
    stage:turn()
    assert.equal(8, stage:answered(client))
  end)

  it("is not held up by a follower that reads nothing, and costs no memory for it", function()
    local stage, _, two, client = serving()
    two.deaf = true
    stage:create(client, "/a", ("x"):rep(100000))
    stage:turn()
    local before = stage.server:info().memory
    for i = 1, 60 do
      stage:create(client, "/" .. i, ("x"):rep(100000))
      stage:pass(0.01)
    end
    assert.equal(62, stage:answered(client))
    assert.is_true(stage.server:info().memory - before < 60 * 100000 + 1000000 + 200000) -- nodes, history
    two.deaf = false
    stage:wait(1)
    assert.is_true(two.closed)
    assert.same({ "it lags behind the transactions that the leader retains for followers and observers" },
      stage:told("lost"))
  end)

  it("is retained for a follower that pauses, and a burst of large ones is slowed for it", function()
    local stage, _, two, client = serving()
    two.deaf = true
    for i = 1, 35 do
      stage:create(client, "/" .. i, ("x"):rep(100000))
      stage:turn()
    end
    assert.is_true(stage:answered(client) > 15 and stage:answered(client) < 30)
    assert.is_true(stage.member:deadline() < stage.time + 0.02)
    two.deaf = false
    for _ = 1, 10 do
      stage:pass(0.01)
    end
    assert.equal(36, stage:answered(client))
    assert.same({}, stage:told("lost"))
    assert.equal(2, stage:status().synced_followers)
  end)

  it("is known to followers of 3.8, whatever the order of their acknowledgements", function()
    for _, acks in ipairs({ "3.8 early", "3.8 late" }) do
      local stage, one, two, client = serving({ zxid = zxid(1, 2), acks = acks })
      two.deaf = true
      stage:create(client, "/a")
      stage:turn()
      assert.equal(2, stage:answered(client))
      assert.equal(zxid(2, 3), one.committed)
    end
  end)

  it("is told to observers when it has happened", function()
    local stage, one, two, client = serving()
    local observer = stage:join({ id = 4, observer = true })
    one.lazy, two.lazy = true, true
    stage:create(client, "/a")
    stage:turn()
    assert.equal(zxid(2, 2), observer.zxid)
    one:sync()
    stage:turn()
    assert.equal(zxid(2, 3), observer.zxid)
    assert.equal("INFORM", observer.heard[#observer.heard])
  end)

  it("that came with a follower is committed before its clients may see it", function()
    local stage, one, two, client = serving()
    one.lazy, two.lazy, stage.disk = true, true, false
    stage:create(client, "/a")
    stage:turn()
    stage:leave(two)
    local again = stage:join(peer({ id = 2, accepted = 2, epoch = 2, zxid = zxid(2, 3) }))
    assert.same({ "LEADERINFO", "DIFF", "NEWLEADER" }, again.heard)
    stage:work(1) -- ours and its own: a quorum, for which it is not sent again
    assert.equal(2, stage:answered(client))
    assert.same({ "LEADERINFO", "DIFF", "NEWLEADER", "UPTODATE" }, again.heard)
  end)
end)

describe("a learner", function()
  local function joined(options)
    local stage = three()
    local one = stage:join(peer())
    return stage, stage:join(peer(options or { id = 2 })), one
  end

  it("has its sync answered behind what was proposed before", function()
    local stage, two, one = joined()
    local client = stage:connect()
    one.lazy, two.lazy = true, true
    two:request(9, 1, 7)
    stage:turn()
    assert.equal(1, two.synced)
    stage:create(client, "/a")
    stage:turn()
    two:request(9, 1, 8)
    two:request(9, 1, 9)
    stage:turn()
    assert.equal(1, two.synced)
    one:sync()
    stage:turn()
    assert.equal(3, two.synced)
    assert.equal("COMMIT SYNC SYNC", table.concat(two.heard, " ", #two.heard - 2))
  end)

  -- Apache's take what comes back for the answer to their oldest request. If that is a sync, and a later
  -- write is told before it, the write's client waits for ever, and so do all who ask behind it.
  for _, options in ipairs({ { id = 2 }, { id = 4, observer = true } }) do
    it(("has its sync answered before what was proposed later, as server %d"):format(options.id), function()
      local stage, asks, one = joined(options)
      local client = stage:connect()
      one.lazy, asks.lazy = true, true
      stage:create(client, "/before")
      stage:turn()
      asks:request(9, 1, 7)
      stage:turn()
      stage:create(client, "/behind")
      stage:turn()
      one:sync()
      stage:turn()
      local told = options.observer and "INFORM" or "COMMIT"
      assert.equal(("%s SYNC %s"):format(told, told), table.concat(asks.heard, " ", #asks.heard - 2))
    end)
  end

  it("is pinged every half tick, and closed when it is silent for syncLimit", function()
    local stage, two = joined()
    stage:wait(9)
    assert.is_true(two.pings >= 8)
    two.mute = true
    stage:wait(9)
    assert.is_nil(two.closed)
    stage:wait(2)
    assert.is_true(two.closed)
    assert.same({ "no response within syncLimit" }, stage:told("lost"))
    assert.equal("serving", stage:status().phase)
  end)

  it("is closed when its disk stands still", function()
    local stage, two = joined()
    two.lazy = true
    stage:create(stage:connect(), "/a")
    stage:wait(9)
    assert.is_nil(two.closed)
    stage:wait(2)
    assert.is_true(two.closed)
    assert.same({ "it answers heartbeats, but has not acknowledged a proposal within syncLimit; check its disk" },
      stage:told("lost"))
  end)

  it("is reported as unresponsive, not as a disk fault, if it is partitioned with a proposal in flight", function()
    local stage, two = joined()
    two.lazy = true
    stage:create(stage:connect(), "/a")
    stage:wait(2)
    two.mute = true
    stage:wait(9)
    assert.is_true(two.closed)
    assert.same({ "no response within syncLimit" }, stage:told("lost"))
  end)

  it("takes the place of one that was cut off, and not that of one that speaks", function()
    local stage, two = joined()
    assert.is_true(stage:join(peer({ id = 2 })).closed)
    assert.same({ "another connected server has the same id" }, stage:told("refused"))
    two.mute = true
    stage:wait(3)
    assert.is_true(stage:join(peer({ id = 2, accepted = 2, epoch = 2, zxid = zxid(2, 1) })).live)
    assert.is_true(two.closed)
    assert.same({ "replaced by a new connection from the same server" }, stage:told("lost"))
  end)

  it("gets the tree together with others, but does not wait for ever for one that reads nothing #heavy", function()
    local stage = led.new({ voters = 5, accepted = 1, epoch = 1, log = { zxid(1, 1) }, history = 3000000 })
    stage:join(peer({ id = 1, zxid = zxid(1, 1) }))
    stage:join(peer({ id = 2, zxid = zxid(1, 1) }))
    local client = stage:connect()
    for i = 1, 12 do
      stage:create(client, "/" .. i, ("x"):rep(1000000))
      stage:turn()
    end
    assert.equal(13, stage:answered(client))
    stage.still = true -- all three join in one turn
    local follower, deaf = stage:join({ id = 3 }), stage:join({ id = 4, deaf_from = "SNAP" })
    local observer = stage:join({ id = 6, observer = true })
    stage.still = false
    stage:wait(1)
    assert.is_nil(follower.live)
    for i = 13, 18 do -- more than is kept otherwise
      stage:create(client, "/" .. i, ("x"):rep(1000000))
      stage:turn()
    end
    stage:wait(11)
    assert.is_true(deaf.closed)
    assert.same({ "it read no snapshot data within syncLimit" }, stage:told("lost"))
    assert.is_true(follower.live and observer.live)
    assert.equal(zxid(2, 20), observer.committed)
    assert.equal(follower.sent_tree, observer.sent_tree)
    assert.is_true(#observer.sent_tree > 12000000)
  end)

  it("does not keep the tree from others by reading nothing, nor by reading hardly anything", function()
    local stage = three()
    stage:join(peer())
    local client = stage:connect()
    for i = 1, 12 do
      stage:create(client, "/" .. i, ("x"):rep(1000000))
      stage:turn()
    end
    local deaf = stage:join({ id = 6, observer = true, deaf_from = "SNAP" })
    local two = stage:join({ id = 2 })
    stage:wait(9)
    assert.is_nil(deaf.closed)
    stage:wait(2)
    assert.is_true(deaf.closed)
    assert.is_true(two.live)
    local slow = stage:join({ id = 6, observer = true, deaf_from = "SNAP", sips = 50000 })
    stage:leave(two)
    two = stage:join({ id = 2 })
    stage:wait(11)
    assert.is_true(slow.closed)
    assert.is_true(two.live)
    assert.same({ "it read no snapshot data within syncLimit", "closed by peer",
      "it read no snapshot data within syncLimit" }, stage:told("lost"))
  end)

  it("gives way to others as long as it has not said who it is", function()
    local stage = three()
    local one = stage:join(peer())
    local silent = {}
    for i = 1, 65 do
      silent[i] = stage:join({ id = 2 }, "\0")
    end
    assert.is_true(silent[1].closed)
    assert.is_nil(silent[2].closed)
    assert.is_true(stage:join(peer({ id = 2 })).live)
    assert.is_true(silent[2].closed)
    assert.is_nil(one.closed)
    stage:wait(21)
    assert.is_true(silent[65].closed)
    assert.same({ "it did not synchronize within initLimit" }, stage:told("refused")) -- once for all of them
    assert.same({}, stage:told("lost"))
  end)

  it("may come in pieces of any size, and hang up behind each byte", function()
    local stage = three()
    stage:join(peer())
    local size = 0
    repeat
      size = size + 1
      stage.quota = size
      local two = stage:join(peer({ id = 2, zxid = zxid(1, 3) }))
      local live = two.live
      stage:leave(two)
      assert.equal("serving", stage:status().phase)
    until live
    assert.equal(40 + 24 + 20, size) -- who it is, ACKEPOCH, ACK
    assert.same({}, stage:told("refused"))
  end)

  local info = (">i8i4i8"):pack(2, 0x10000, 0)
  local packet = require("c.ensemble.learner").packet
  for _, case in ipairs({
    { "another protocol", "GET / HTTP/1.1\r\nHost: zk1\r\n\r\n",
      "invalid handshake on the quorum port" },
    { "a member that takes it for the election port", (">i8i8s4"):pack(-65536, 2, "zk2:2888"),
      "election handshake on the quorum port; check whether the two ports of a server.N entry are swapped" },
    { "no length", (">i4i8i4"):pack(11, 0, -2), "invalid handshake on the quorum port" },
    { "too much later", packet("FOLLOWERINFO", 0, info) .. "GET / HTTP/1.1\r\nHost: zk1\r\n\r\n",
      "packet too large; set the same jute.maxbuffer on all servers" },
    { "more than it needs to say who it is", (">i4i8i4"):pack(11, 0, 100000),
      "invalid handshake on the quorum port" },
    { "identities without end", (">i4i8s4i4i4"):pack(11, 0, info, 1, 100000) .. ("x"):rep(20000),
      "invalid handshake on the quorum port" },
    { "something else first", packet("ACK", 0), "invalid handshake on the quorum port" },
    { "no id", packet("FOLLOWERINFO", 0), "invalid server id" },
    { "a negative id", packet("FOLLOWERINFO", 0, (">i8"):pack(-1)), "invalid server id" },
    { "our own id", packet("FOLLOWERINFO", 0, (">i8"):pack(3)),
      "it has the same myid as this server; give each server a unique myid" },
    { "a negative epoch", packet("FOLLOWERINFO", -1, info),
      "invalid accepted epoch: the acceptedEpoch file is corrupt on that server or on this one" },
    { "an epoch out of reach", packet("FOLLOWERINFO", zxid(2000000, 0), info),
      "invalid accepted epoch: the acceptedEpoch file is corrupt on that server or on this one" },
    { "a reconfigured list", packet("FOLLOWERINFO", 0, (">i8i4i8"):pack(2, 0x10000, zxid(1, 7))),
      "its member list is newer than any that this leader has seen" },
    { "something before it was asked", packet("FOLLOWERINFO", 0, info) .. packet("ACK", 0),
      "protocol error: unexpected packet during synchronization", "gathering" },
    { "no ACKEPOCH", packet("FOLLOWERINFO", 0, info) .. packet("ACK", 0),
      "protocol error: it did not acknowledge the epoch" },
    { "too much before it is up to date", packet("FOLLOWERINFO", 0, info) .. (">i4i8i4"):pack(18, 0, 100000),
      "packet too large; set the same jute.maxbuffer on all servers" },
    { "an ACKEPOCH without an epoch", packet("FOLLOWERINFO", 0, info) .. packet("ACKEPOCH", 0),
      "protocol error: it did not acknowledge the epoch" },
    { "transactions of the future",
      packet("FOLLOWERINFO", 0, info) .. packet("ACKEPOCH", zxid(2, 100), (">i4"):pack(1)),
      "it has transactions that no leader proposed; check whether its data belongs to another ensemble" },
  }) do
    it("is refused with " .. case[1], function()
      local stage = three()
      if case[4] ~= "gathering" then
        stage:join(peer())
        assert.equal("serving", stage:status().phase)
      end
      local learner = stage:join({ id = 2, stops = "LEADERINFO" }, case[2])
      assert.is_true(learner.closed)
      assert.same({ case[3] }, stage:told("refused"))
    end)
  end

  it("stays when one of its clients has too many identities, and only that one's request fails", function()
    local session, create = 0x200000000000001, 1
    local record = (">s4s4i4i4s4s4i4"):pack("/a", "", 1, 31, "world", "anyone", 0)
    for _, ids in ipairs({
      { 1025, (">s4s4"):pack("digest", "somebody") }, { 3, (">s4s4"):pack("x", ("y"):rep(700000)) },
    }) do
      local stage, two = joined()
      two:request(-10, session, 0, (">i4"):pack(30000))
      stage:turn()
      two:request(create, session, 1, record)
      two.output = two.output:sub(1, -5) .. (">i4"):pack(ids[1]) .. ids[2]:rep(ids[1])
      two:request(create, session, 2, record)
      stage.quota = ids[1] > 1024 and #two.output or nil -- then each byte comes alone
      stage:turn()
      assert.is_nil(two.closed)
      assert.same({}, stage:told("refused"))
      local results = {}
      for number = two.zxid - 2, two.zxid do
        local _, cxid, _, _, kind = (">i8i4i8i8i4"):unpack(two.log[number])
        results[#results + 1] = cxid .. ": " .. kind
      end
      assert.equal("0: -10, 1: -1, 2: 1", table.concat(results, ", "))
    end
  end)

  for _, case in ipairs({
    { "protocol error: it acknowledged a transaction that was not sent to it",
      function(two) two:say("ACK", zxid(2, 100)) end },
    { "protocol error: forwarded request is too short", function(two) two:say("REQUEST", -1, "short") end },
    { "protocol error: invalid session revalidation request", function(two) two:say("REVALIDATE", -1) end },
    { "protocol error: invalid packet", function(two) two.output = (">i4i8i4i4"):pack(1, 0, 0, -7) end },
  }) do
    it("is refused when it " .. case[1], function()
      local stage, two = joined()
      case[2](two)
      stage:turn()
      assert.is_true(two.closed)
      assert.same({ case[1] }, stage:told("refused"))
      assert.equal("serving", stage:status().phase)
    end)
  end

  it("may say what ours does not know", function()
    local stage, two = joined()
    two:say(42, 0, "of a later version")
    stage:turn()
    assert.is_nil(two.closed)
  end)
end)

describe("a leader steps down", function()
  it("when too few followers are left", function()
    local stage = three()
    local one = stage:join(peer())
    stage:leave(one)
    assert.same({ "closed by peer", "stopped leading: quorum lost, too few followers remain" }, stage:told("lost"))
  end)

  -- They vote again, and a leader that waits for them is of no use to them.
  it("a tick after so many are gone that had come, and do not follow it yet", function()
    local stage = three()
    local one = stage:join(peer({ stops = "LEADERINFO" }))
    assert.equal("promising", stage:status().phase)
    stage:leave(one)
    stage:wait(1)
    one = stage:join(peer({ stops = "LEADERINFO" })) -- back in time
    stage:wait(3)
    assert.same({ "closed by peer" }, stage:told("lost"))
    stage:leave(one)
    stage:wait(1)
    assert.equal("promising", stage:status().phase)
    stage:wait(1)
    assert.same({ "closed by peer", "closed by peer", "stopped leading: quorum lost, too few followers remain" },
      stage:told("lost"))
  end)

  it("when none come", function()
    local stage = three()
    stage:wait(19)
    assert.same({}, stage:told("lost"))
    stage:wait(1)
    assert.matches("^stopped leading: too few followers connected within initLimit", stage:told("lost")[1])
  end)

  it("when there is no epoch left", function()
    local stage = three({ accepted = 2147483647 })
    stage:join(peer())
    assert.same({ "stopped leading: the epoch in the acceptedEpoch files has reached its maximum" }, stage:told("lost"))
  end)

  it("ends for a voter that has promised to hear only a later one", function()
    local stage = three({ voters = 5 })
    stage:join(peer({ id = 1 }))
    stage:join(peer({ id = 2 }))
    stage:join(peer({ id = 3, accepted = 2 })) -- our own epoch
    stage:leave(stage:join(peer({ id = 4, accepted = 9000, stops = "LEADERINFO" }))) -- another ensemble's
    assert.equal("serving", stage:status().phase)
    stage:join(peer({ id = 4, accepted = 3, stops = "LEADERINFO" }))
    assert.equal("stopped leading: a voter has accepted a later epoch", table.remove(stage:told("lost")))
  end)

  -- It would win the next election, and what this ensemble has acknowledged would be gone.
  it("not for a voter with data of a later epoch: those of another ensemble", function()
    local stage = three()
    stage:join(peer({ id = 2 }))
    for channel in pairs(stage.voters) do
      stage.member:feed(channel, (">s4"):pack((">i4i8i8i8i8i4i4"):pack(0, 1, zxid(3, 9), 1, 3, 2, 0)))
    end
    local one = stage:join(peer({ id = 1, accepted = 3, stops = "LEADERINFO" }))
    assert.same({ "LEADERINFO" }, one.heard)
    stage:leave(one)
    assert.same({ "it has accepted a later epoch; check whether its data belongs to another ensemble" },
      stage:told("lost"))
    assert.equal("serving", stage:status().phase)
  end)

  it("when the others have voted for another meanwhile", function()
    local stage = three()
    assert.equal("gathering", stage:status().phase)
    local vote = (">s4"):pack((">i4i8i8i8i8i4i4"):pack(0, 2, zxid(1, 9), 1, 1, 2, 0))
    for channel in pairs(stage.voters) do
      assert.same({}, stage:told("lost")) -- one voice is not enough
      stage.member:feed(channel, vote)
      stage:turn()
    end
    assert.same({ "stopped leading: the other servers vote for another leader" }, stage:told("lost"))
  end)

  it("not for votes once a quorum follows it", function()
    local stage = three()
    stage:join(peer())
    for channel in pairs(stage.voters) do
      stage.member:feed(channel, (">s4"):pack((">i4i8i8i8i8i4i4"):pack(0, 2, zxid(1, 9), 1, 1, 2, 0)))
    end
    stage:wait(1)
    assert.equal("serving", stage:status().phase)
  end)

  it("when its disk stands still", function()
    local stage = three()
    stage:join(peer())
    stage:join(peer({ id = 2 }))
    local client = stage:connect()
    stage.disk = false
    stage:create(client, "/a")
    stage:wait(9)
    assert.same({}, stage:told("lost"))
    stage:wait(2)
    assert.same({ "stopped leading: a write to this server's disk has been pending for longer than "
      .. "syncLimit; check the disk" }, stage:told("lost"))
    assert.equal(2, stage:answered(client))
  end)
end)
