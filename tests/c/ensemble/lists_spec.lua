-- A member without reconfigEnabled, whose configured list (voters 1 and 2; it is 2) is replaced by a reconfig at a
-- scripted Apache leader.
local host = require("c.ensemble.host")
local leaders = require("support.leader")
local learners = require("c.ensemble.learner")
local led = require("c.ensemble.led")

local ONE = "server.1=one:2888:3888:participant;0.0.0.0:2181\n"
local OLD = ONE .. "server.2=two:2888:3888:participant;0.0.0.0:2181\n"
local NEW = OLD .. "server.3=three:2888:3888:participant;0.0.0.0:2181\n"
local FIRST = OLD .. "version=100000000"

local function members(...)
  local list = {}
  for id, name in ipairs({ ... }) do
    list[id] = { id = id, host = name, quorum_port = 2888, election_port = 3888 }
  end
  return list
end

local function followed(options)
  options = options or {}
  options.leader = leaders.new({ config = FIRST })
  options.leader:write("create", "/a", "1")
  local h = host.new(options)
  h:settle()
  assert.equal("serving", h.member:status().phase)
  return h, options.leader
end

--- Restarts on the disk of `h` with no leader in reach. Returns whether it votes, and why it waits.
local function votes_after_restart(h, options)
  options = options or {}
  options.leader, options.disk = leaders.new({ mute = true }), h.disk
  local restarted = host.new(options)
  restarted:settle()
  return options.leader.last_vote.zxid ~= -1, restarted.member:why(), options.leader.last_vote.config
end

local function reconfigured(servers, options)
  local h, leader = followed(options)
  leader:write("reconfig", servers)
  h:settle()
  return h, leader
end

describe("after a reconfig, a member", function()
  for _, case in ipairs({
    { "a voter was added", NEW, "voters 1, 2 and 3%); set reconfigEnabled=true" },
    { "it was removed", ONE, "voter 1%)" },
    { "it became an observer", ONE .. "server.2=two:2888:3888:observer\n", "voter 1, observer 2%)" },
    { "groups were added", OLD .. "group.1=1\ngroup.2=2\nweight.1=1\nweight.2=0\n", "groups" },
  }) do
    it("keeps following but does not vote, also after a restart, when " .. case[1], function()
      local h = reconfigured(case[2])
      assert.equal("serving", h.member:status().phase)
      assert.equal(case[2] .. "version=100000002", h:nodes()["/zookeeper/config"].data)
      local votes, why, announced = votes_after_restart(h)
      assert.is_false(votes)
      assert.matches("^outdated member list: this server does not vote or lead, because zoo.cfg differs", why)
      assert.matches(case[3], why)
      assert.equal(case[2] .. "version=100000002", announced)
    end)
  end

  for _, case in ipairs({
    { "an observer was added", OLD .. "server.1000=x:1:2:observer;0.0.0.0:2181\n" },
    { "a voter moved to another host", (OLD:gsub("=one", "=uno")) },
  }) do
    it("still votes when " .. case[1], function()
      assert.is_true((votes_after_restart((reconfigured(case[2])))))
    end)
  end

  it("votes again with the new list, and not after a return to the old one", function()
    local h = reconfigured(NEW)
    assert.is_true((votes_after_restart(h, { members = members("one", "two", "three") })))
    assert.is_false((votes_after_restart(h)))
  end)

  it("votes by its own lines if they replace that version, but not an earlier one", function()
    local h, leader = reconfigured(NEW)
    local votes, _, announced = votes_after_restart(h, { list_version = leader:last_committed() })
    assert.is_true(votes)
    assert.equal(OLD:gsub(";[%d.:]+", "") .. "version=100000002", announced)
    assert.is_false((votes_after_restart(h, { list_version = leader:last_committed() - 1 })))
  end)

  it("votes by the stored list once reconfig is enabled", function()
    local votes, why = votes_after_restart(reconfigured(NEW), { reconfig_enabled = true })
    assert.is_true(votes)
    assert.matches("^%d of 3 answer", why)
  end)

  it("keeps observing", function()
    local h, leader = reconfigured(NEW, { observer = true })
    leader:write("set", "/a", "2")
    h:settle()
    assert.equal("2", h:nodes()["/a"].data)
    assert.equal("", h:told("refused") .. h:told("lost"))
    local _, why = votes_after_restart(h, { observer = true })
    assert.matches("this observer may not find the next leader", why)
  end)

  it("rejoins a leader that has the new list, and no leader with the old one", function()
    for list, state in pairs({ [NEW .. "version=100000002"] = "following", [FIRST] = "looking" }) do
      local h, leader = reconfigured(NEW)
      leader = leader:successor({ leads = true, announces = list, config = list })
      local again = host.new({ disk = h.disk, leader = leader })
      again:settle()
      assert.equal(state, again.member:status().state)
    end
  end)

  it("refuses a leader whose NEWLEADER has the old list", function()
    local h, leader = reconfigured(NEW)
    local again = host.new({ disk = h.disk, leader = leader:successor({ leads = true, config = FIRST }) })
    again:settle(nil, 100)
    assert.matches("^it leads by an outdated member list", again:told("refused"))
    assert.equal(1, h.disk.current_epoch)
  end)
end)

describe("a member that was down during a reconfig", function()
  local LIST = NEW .. "version=100000002"

  it("learns it from an election message", function()
    local h = host.new({ leader = leaders.new({ announces = LIST }) })
    h:settle()
    assert.equal("looking", h.member:status().state)
    assert.equal(-1, h.leader.last_vote.zxid)
    assert.is_false((votes_after_restart(h)))
  end)

  it("has NEWLEADER's list on disk before it acknowledges that", function()
    local h = host.new({ leader = leaders.new({ epoch = 2, config = LIST }) })
    repeat
      h:settle(false)
      assert.is_true(h.disk.lists ~= nil or not (h:seen() and h:seen().holds))
    until not h:work()
    assert.equal("# committed\n" .. LIST .. "\n", h.disk.lists)
  end)

  for _, way in ipairs({ "DIFF", "SNAP" }) do
    it("finds it in the data of a " .. way .. " that another program has stored", function()
      local leader = leaders.new({ sync = way, waits = true })
      leader:write("reconfig", NEW)
      local h = host.new({ leader = leader })
      h:settle()
      h.disk.lists = nil
      assert.is_false((votes_after_restart(h)))
      h.disk.lists = nil
      assert.is_true((votes_after_restart(h, { members = members("one", "two", "three") })))
    end)
  end
end)

describe("a proposed reconfig", function()
  local function proposed()
    local h, leader = followed()
    leader:propose("reconfig", NEW)
    h:settle()
    return h, leader
  end

  it("is on disk before its transaction, and is not announced as committed", function()
    local h, leader = followed()
    leader:propose("reconfig", NEW)
    h:settle(false)
    assert.same({ "lists" }, { h.jobs[1].kind, h.jobs[2] })
    h:settle()
    local votes, why, announced = votes_after_restart(h)
    assert.same({ false, FIRST }, { votes, announced })
    assert.matches("a reconfig may have changed the members .*; set reconfigEnabled=true", why)
  end)

  for count, outcome in ipairs({ "dropped", "completed" }) do
    it("can be " .. outcome .. " by the next leader", function()
      local h, leader = proposed()
      local list = outcome == "dropped" and FIRST or NEW .. "version=100000002"
      local again = host.new({ disk = h.disk, leader = leader:successor({ leads = true, config = list }, count) })
      again:settle()
      assert.equal("serving", again.member:status().phase)
      assert.equal("# committed\n" .. list .. "\n", h.disk.lists)
      assert.equal(list, again:nodes()["/zookeeper/config"].data)
      assert.equal(outcome == "dropped", (votes_after_restart(h)))
    end)
  end

  it("is refused if it is no list", function()
    local h, leader = followed({ reconfig_enabled = true })
    leader:propose("reconfig", "server.1=?\n")
    h:settle(nil, 20)
    assert.matches("^its member list is invalid", h:told("refused"))
    assert.equal(1, #h.disk.entries)
  end)

  it("is not committed by a leader that has no quorum yet", function()
    local h, leader = proposed()
    local list = NEW .. "version=100000002"
    host.new({ disk = h.disk, leader = leader:successor({ leads = true, waits = true, config = list }, 2) }):settle()
    assert.equal(FIRST, (select(3, votes_after_restart(h))))
  end)
end)

describe("a list that a leader has committed without its transaction", function()
  -- The member has followed the first leader. The second one has written in its own epoch, and the member joins it
  -- with the old list. `again`: meanwhile the second leader has committed a further reconfig.
  local function joining(way, enabled, again)
    local h, leader = followed({ reconfig_enabled = enabled })
    leader = leader:successor({ sync = way, announces = FIRST, config = NEW .. "version=100000002" })
    leader:write("create", "/b", "")
    if again then
      leader.options.config = NEW .. ("version=%x"):format(leader:write("reconfig", NEW))
    end
    return host.new({ disk = h.disk, leader = leader, reconfig_enabled = enabled, split = true })
  end

  for _, way in ipairs({ "DIFF", "SNAP", "DIFF with a further reconfig" }) do
    for _, setting in ipairs({ "true", "false" }) do
      it(("survives a crash after any job of a %s, with reconfigEnabled=%s"):format(way, setting), function()
        local enabled = setting == "true" or nil
        local jobs, advanced, more = 0, 0, true
        while more do
          local h = joining(way:sub(1, 4), enabled, #way > 4)
          jobs = jobs + 1
          for _ = 1, jobs do
            h:settle(false)
            more = h:work()
          end
          local epoch = math.max(h.disk.current_epoch, leaders.epoch_of(h:held().zxid)) -- as the store does
          h.disk.current_epoch = epoch
          local again = host.new({ disk = h.disk, leader = leaders.new({ mute = true }), reconfig_enabled = enabled })
          again:settle()
          if epoch == 2 then
            advanced = advanced + 1
            assert.matches(h.leader.options.config, h.disk.lists, 1, true)
          end
        end
        assert.is_true(advanced >= 3, advanced .. " of " .. jobs)
      end)
    end
  end
end)

describe("a member with a static list", function()
  it("follows a leader that has other voters, and stores nothing", function()
    local h = host.new({ leader = leaders.new({ config = NEW .. "version=0" }) })
    h:settle()
    assert.equal("serving", h.member:status().phase)
    assert.is_nil(h.disk.lists)
  end)

  it("rejects a stored list that is cut off or is no list", function()
    for _, text in ipairs({ "# committed\n" .. OLD, "# committed\n" .. FIRST, "# committed\nversion=5\n", FIRST }) do
      assert.error_matches(function()
        host.new({ disk = { base = host.BASE, entries = {}, lists = text } })
      end, "lists: not the text of a lists job")
    end
  end)
end)

describe("a leader", function()
  it("serves followers of an ensemble that was reconfigured to its list", function()
    local list = "server.1=zk1:2888:3888\nserver.2=zk2:2888:3888\nserver.3=zk3:2888:3888\n"
    local stage = led.new({ lists = "# committed\n" .. list .. "version=100000007\n", accepted = 1, epoch = 1 })
    stage:join({ id = 1, accepted = 1, epoch = 1 }, learners.packet("FOLLOWERINFO", led.zxid(1, 0),
      (">i8i4i8"):pack(1, 0x10000, led.zxid(1, 7))))
    assert.equal("serving", stage:status().phase)
  end)

  it("that won twice without serving stays out of the election for initLimit", function()
    local stage = led.new()
    stage:wait(41)
    assert.equal("looking", stage:status().state)
    assert.matches("won twice without serving, and lets the others elect", stage.member:why())
    assert.is_nil(stage.member:accept("quorum"))
    stage:wait(22)
    assert.equal("leading", stage:status().state)
  end)
end)
