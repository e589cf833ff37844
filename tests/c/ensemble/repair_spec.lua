--- A learner whose data is wrong, or would be after a DIFF, replaces it with the leader's snapshot.
local group = require("c.ensemble.group")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local DIGEST_SIZE = 12

local function both(name, check)
  it("a follower " .. name, function() check(false) end)
  it("an observer " .. name, function() check(true) end)
end

local function new_leader(options)
  local leader = leaders.new(options)
  leader:write("create", "/a", "1")
  leader:write("create", "/acknowledged", "")
  leader:write("set", "/a", "2")
  return leader
end

local function count(h, kind)
  local found = 0
  for _, one in ipairs(h.news) do
    found = found + (one.kind == kind and 1 or 0)
  end
  return found
end

--- A transaction that changes nothing, with the digest of the tree of `h`.
local function agreeing_payload(zxid, h)
  local digest = select(2, h.server:digest()):sub(3)
  local bytes = (("0"):rep(16 - #digest) .. digest):gsub("..", function(hex) return string.char(tonumber(hex, 16)) end)
  return leaders.txn(zxid, -10, leaders.int(10000), leaders.long(zxid)) .. leaders.int(2) .. bytes
end

local function write_agreeing(leader, h)
  local zxid = leader:last_committed() + 1
  local payload = agreeing_payload(zxid, h)
  leader.log[#leader.log + 1] = { zxid = zxid, payload = payload }
  leader.committed = #leader.log
  h:seen():say("PROPOSAL", zxid, payload)
  h:seen():say("COMMIT", zxid)
  h:settle()
end

describe("after a gap in a DIFF", function()
  for name, omits in pairs({ ["within an epoch"] = 2, ["at the start of an epoch"] = 1 }) do
    for _, ignores_digests in ipairs({ false, true }) do
      local digests = ignores_digests and "off" or "absent"
      both(("fetches a snapshot: %s, digests %s"):format(name, digests), function(observer)
        local leader = new_leader({ omits = leaders.zxid(1, omits) })
        local h = host.new({ leader = leader, observer = observer, ignores_digests = ignores_digests })
        h:settle()
        assert.equal(0, count(h, "serves"))
        assert.equal(omits - 1, #h.disk.entries)
        assert.equal(0, h.disk.current_epoch)
        assert.is_false(h.member:status().suspect)
        assert.matches("its DIFF omits transactions", h:told("lost"), 1, true)
        h:after(0.1)
        assert.equal("DIFF, SNAP", h:told("sync"))
        assert.equal("serving", h.member:status().phase)
        assert.is_table(h:nodes()["/acknowledged"])
        assert.equal("2", h:nodes()["/a"].data)
      end)
    end
  end

  both("fetches a snapshot: at the end of the log that the leader was elected with", function(observer)
    local last = leaders.zxid(1, 3)
    local leader = new_leader({ omits = last, voted = last })
    leader.epoch = 2
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    h:after(0.2)
    assert.equal("DIFF, SNAP", h:told("sync"))
    assert.equal("2", h:nodes()["/a"].data)
  end)

  it("a follower receives the snapshot only when its log is written", function()
    local h = host.new({ leader = new_leader({ omits = leaders.zxid(1, 2) }) })
    h:settle(false)
    assert.equal("epochs", h:work().kind)
    h:settle(false)
    h:set_time(h.now + 1)
    h:settle(false)
    assert.equal("DIFF", h:told("sync"))
    h:after(1)
    h:after(1)
    assert.is_table(h:nodes()["/acknowledged"])
  end)
end)

describe("after a mismatch that a later digest of the same DIFF resolves", function()
  it("a follower stores the epoch before it acknowledges NEWLEADER", function()
    local reference = host.new({ leader = new_leader() })
    reference:settle()
    local leader = new_leader({ digest = 77, silent = "ACKEPOCH" })
    local zxid = leader:last_committed() + 1
    leader.epoch = 2
    local h = host.new({ leader = leader })
    h:settle()
    local seen = h:seen()
    seen:say("DIFF", zxid)
    for _, entry in ipairs(leader.log) do
      seen:say("PROPOSAL", entry.zxid, entry.payload)
      seen:say("COMMIT", entry.zxid)
    end
    h:settle()
    seen:say("PROPOSAL", zxid, agreeing_payload(zxid, reference))
    seen:say("COMMIT", zxid)
    seen:say("NEWLEADER", leaders.zxid(2, 0))
    h:settle()
    assert.same({ "serving", 2 }, { h.member:status().phase, h.disk.current_epoch })
  end)
end)

describe("with a leader whose digests never agree", function()
  both("does not accept the DIFF, and serves after one snapshot", function(observer)
    local leader = new_leader({ digest = 77 })
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    assert.equal(0, count(h, "serves"))
    assert.is_true(h.member:status().suspect)
    h:after(1)
    assert.is_false(h.member:status().suspect)
    for _ = 1, 3 do
      leader:write("set", "/a", "more")
      h:after(1)
    end
    assert.equal("DIFF, SNAP", h:told("sync"))
    assert.equal(1, count(h, "serves"))
    assert.equal("serving", h.member:status().phase)
    assert.is_true(h.member:status().suspect)
    assert.equal("digest", (h.server:event()))
  end)

  both("disconnects its clients at once, and fetches one snapshot in each epoch", function(observer)
    local leader = new_leader()
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    local client = h:connect()
    h:settle()
    leader.options.digest = 77
    leader:write("set", "/a", "3")
    h:settle()
    assert.equal("at once", client.ended)
    h:after(1)
    leader:write("set", "/a", "4")
    h:after(1)
    h:close(next(h.channels))
    h:after(1)
    assert.equal("DIFF, SNAP, DIFF", h:told("sync"))
    h:close(next(h.channels))
    h.leader = leader:successor({ digest = 77 })
    h:after(1)
    assert.equal("DIFF, SNAP, DIFF, SNAP", h:told("sync"))
    assert.equal("serving", h.member:status().phase)
  end)

  it("a member does not serve read-only clients", function()
    for _, digest in ipairs({ false, 77 }) do
      local leader = new_leader({ sync = "SNAP" })
      local h = host.new({ leader = leader, read_only = true })
      h:settle()
      leader.options.digest = digest or nil
      leader:write("set", "/a", "3")
      h:settle()
      leader.options.mute = true
      h:close(next(h.channels))
      h:after(5)
      assert.equal("looking", h.member:status().state)
      assert.equal(digest and 0 or 1, count(h, "read_only"))
    end
  end)

  it("a member with digests disabled is not suspect, and fetches nothing", function()
    local h = host.new({ leader = new_leader({ digest = 77 }), ignores_digests = true })
    h:after(1)
    assert.equal("DIFF", h:told("sync"))
    assert.equal("serving", h.member:status().phase)
    assert.is_false(h.member:status().suspect)
  end)
end)

describe("after a fuzzy snapshot", function()
  both("waits for an agreeing digest, and fetches a snapshot for a later mismatch", function(observer)
    local leader = new_leader({ sync = "SNAP" })
    local h = host.new({ leader = leader, observer = observer })
    h:settle()
    leader.options.digest = 77
    leader:write("set", "/a", "3")
    h:settle()
    assert.is_true(h.member:status().suspect)
    write_agreeing(leader, h)
    assert.is_false(h.member:status().suspect)
    h:after(1)
    assert.equal("SNAP", h:told("sync"))
    leader:write("set", "/a", "4")
    h:after(1)
    assert.equal("SNAP, SNAP", h:told("sync"))
  end)

  it("a follower tolerates a digest that Apache gets wrong after a failed multi", function()
    local leader = new_leader({ sync = "SNAP" })
    local h = host.new({ leader = leader })
    h:settle()
    leader.options.digest = 77
    leader:write("set", "/a", "3")
    h:settle()
    write_agreeing(leader, h)
    leader:write("error", -5)
    h:after(1)
    assert.equal("SNAP", h:told("sync"))
    assert.is_false(h.member:status().suspect)
  end)
end)

describe("in an ensemble of three", function()
  local all

  local function create(id, path)
    local client = all:client(id)
    group.create(client, path)
    all:wait(1)
    return client
  end

  --- Restarts a follower with /wrong in place of /right. Its own log has no digest that would show it.
  local function damage(id)
    all:kill(id)
    for _, entry in ipairs(all.disks[id].entries) do
      if entry.payload:find("/right", 1, true) then
        entry.payload = entry.payload:gsub("/right", "/wrong"):sub(1, -DIGEST_SIZE - 1)
      end
    end
    all:start(id)
  end

  local function assert_repaired(id)
    assert.is_table(all.hosts[id]:nodes()["/right"])
    assert.is_nil(all.hosts[id]:nodes()["/wrong"])
    assert.is_false(all:status(id).suspect)
  end

  before_each(function()
    all = group.new({ 1, 2, 3 })
    assert.equal("1 following, 2 following, 3 leading", all:roles())
    create(3, "/right")
  end)

  it("a follower that finds the mismatch in a DIFF serves only after the snapshot", function()
    damage(1)
    create(3, "/later")
    assert_repaired(1)
    assert.equal("DIFF, SNAP", all.hosts[1]:told("sync"))
    assert.equal(1, count(all.hosts[1], "serves"))
  end)

  it("the leader and one suspect follower form a quorum", function()
    damage(1)
    all:wait(1)
    all:kill(2)
    create(3, "/later")
    all:wait(3)
    assert.equal("1 following, 3 leading", all:roles())
    assert_repaired(1)
    assert.same({ 0 }, group.codes(create(1, "/last")))
  end)

  it("the ensemble recovers when all followers leave at the same transaction", function()
    damage(1)
    all:wait(1)
    damage(2)
    all:wait(1)
    assert.equal("1 following, 2 following, 3 leading", all:roles())
    create(3, "/later")
    all:wait(3)
    assert.equal("1 following, 2 following, 3 leading", all:roles())
    assert_repaired(1)
    assert_repaired(2)
  end)

  describe("a suspect member", function()
    --- Server 2 finds the mismatch in the write of /later, and the others are down before it gets a snapshot.
    local function make_suspect()
      damage(2)
      all:wait(1)
      group.create(all:client(3), "/later")
      all:wait(0.05)
      assert.is_true(all:status(2).suspect)
      all:kill(1)
      all:kill(3)
    end

    it("supports a candidate with as long a log, although it would win itself", function()
      make_suspect()
      all:start(1)
      all:wait(5)
      assert.equal("1 leading, 2 following", all:roles())
      assert_repaired(2)
    end)

    it("supports no shorter log, says so, and stands with digests disabled", function()
      make_suspect()
      table.remove(all.disks[1].entries)
      table.remove(all.disks[1].entries)
      all:start(1)
      all:wait(60)
      assert.same({ "looking", "looking" }, { all:status(1).state, all:status(2).state })
      local advice = " does not stand for election because of a digest mismatch; this server has zxid 0x1%x+; .*"
        .. " digest.enabled=false$"
      assert.matches("; this server" .. advice, all.hosts[2].member:why())
      assert.matches("; zk2" .. advice, all.hosts[1].member:why())
      all:kill(2)
      all.ignores_digests[2] = true
      all:start(2)
      all:wait(2)
      assert.equal("1 following, 2 leading", all:roles())
    end)
  end)

  it("a leader sends no DIFF from before its own last mismatch", function()
    all:kill(1)
    all.ignores_digests[2] = true
    damage(2)
    all:wait(1)
    create(3, "/later")
    all:kill(3)
    all:start(1)
    all:wait(3)
    assert.equal("1 following, 2 leading", all:roles())
    assert.equal("SNAP", all.hosts[1]:told("sync"))
  end)
end)
