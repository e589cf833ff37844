-- How a follower or an observer joins a scripted leader: every field that it sends, every job that it gives to its
-- disk, their order, and what it refuses. The epochs and zxids all differ, so that none can pass for another.
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local zxid, int, long = leaders.zxid, leaders.int, leaders.long
local EPOCH = 5 -- the leader's
local START = zxid(EPOCH, 0)
local VOTERS = "server.1=one:2888:3888:participant\nserver.2=two:2888:3888:participant\n"
local WITH_OBSERVER = VOTERS .. "server.3=three:2888:3888:observer\n"
-- A member without data does not vote, so its leader has to be a quorum alone.
local WEIGHTLESS = {
  { id = 1, host = "one", quorum_port = 2888, election_port = 3888, group = 1 },
  { id = 2, host = "two", quorum_port = 2888, election_port = 3888, group = 1, weight = 0 },
}

local function show(number)
  return number == -1 and "-1" or ("%d:%d"):format(number >> 32, number & 0xffffffff)
end

local function parse(text)
  local epoch, counter = text:match("^(%d+):(%d+)$")
  return epoch and zxid(tonumber(epoch), tonumber(counter)) or tonumber(text)
end

local function versioned(servers, version)
  return ("%sversion=%x"):format(servers, version)
end

--- Log entries for "1:1 1:2 ...". The one with the zxid `reconfig` adds an observer.
local function append(leader, zxids, reconfig)
  for text in zxids:gmatch("%S+") do
    if text == reconfig then
      leader:append(parse(text), long(0), 0, "reconfig", WITH_OBSERVER)
    else
      leader:append(parse(text), long(0), 0, "create", "/" .. text, "")
    end
  end
  return leader
end

--- A member that has not yet connected.
--- Its disk: `log` (default "1:1 1:2"), or `empty`; `accepted` (3) and `current` (2) epoch; `lists`.
--- Its leader: `committed` (default: the same log), `proposed`, and the options `leader`.
--- With `split`, the leader's bytes arrive one at a time.
local function member(case)
  local log = case.log or "1:1 1:2"
  local options = { epoch = EPOCH, leads = case.empty }
  for key, value in pairs(case.leader or {}) do
    options[key] = value
  end
  local leader = append(leaders.new(options), case.committed or log, case.reconfig)
  leader.committed = #leader.log
  append(leader, case.proposed or "", case.reconfig)
  local connections = {}
  function leader:accept()
    connections[#connections + 1] = leaders.accept(self)
    return connections[#connections]
  end
  local h = host.new({
    leader = leader, observer = case.observer, reconfig_enabled = case.reconfig_enabled, split = case.split,
    list_version = case.list_version, members = case.empty and not case.observer and WEIGHTLESS or nil,
    disk = {
      base = case.empty and host.EMPTY or host.BASE, lists = case.lists,
      entries = case.empty and {} or append(leaders.new(), log, case.reconfig).log,
      accepted_epoch = case.accepted or 3, current_epoch = case.current or 2,
    },
  })
  h.connections = connections
  return h
end

local function show_packet(packet)
  assert.equal(int(-1), packet.identities)
  local text = packet.name .. " " .. show(packet.zxid)
  if packet.name:find("INFO$") then
    local id, protocol, list, rest = (">i8i4i8"):unpack(packet.data)
    assert.same({ 2, 0x10000, #packet.data + 1 }, { id, protocol, rest })
    return text .. (list == 0 and "" or " list=" .. show(list))
  elseif packet.name == "ACKEPOCH" then
    assert.equal(4, #packet.data)
    return text .. " epoch=" .. leaders.read_int(packet.data, 1)
  end
  return text .. (packet.data and (" %q"):format(packet.data) or "")
end

local function show_job(job)
  if job.kind == "append" then
    return "append " .. show(job.what)
  elseif job.kind == "lists" or job.kind == "reload" then
    return job.kind
  end
  return ("%s %d %d %s"):format(job.kind, job.what.accepted_epoch, job.what.current_epoch, show(job.what.zxid))
end

--- What happens until the member is idle: its packets in upper case, and in lower case each job that its disk
--- completes, with the accepted epoch, the current epoch and the zxid. The disk completes a job only when nothing else
--- can happen, so a packet that does not wait for a job comes before it.
local function trace(h)
  local steps = {}
  repeat
    h:settle(false)
    for _, connection in ipairs(h.connections) do
      for _, packet in ipairs(connection.heard) do
        steps[#steps + 1] = show_packet(packet)
      end
      connection.heard = {}
    end
    local job = h:work()
    steps[#steps + 1] = job and show_job(job)
  until not job
  return table.concat(steps, ", ")
end

--- The leader sends "DIFF 1:2, PROPOSAL 1:3, ...". A PROPOSAL or an INFORM has a transaction that changes nothing.
local function send(h, packets)
  for name, text in packets:gmatch("(%u+) ([^,]+)") do
    local number = parse(text)
    local has_transaction = name == "PROPOSAL" or name == "INFORM"
    h:seen():say(name, number, has_transaction and leaders.txn(number, -1, int(-5))
      or name == "NEWLEADER" and h.leader.options.config or nil)
  end
end

local function srvr(h)
  local connection = assert(h.server:accept())
  h.server:feed(connection, "srvr")
  h.server:changed()
  return h.server:output(connection)
end

local function after(h, seconds)
  h:set_time(h.now + seconds)
  return trace(h)
end

--- A member that has sent ACKEPOCH to a leader that does not answer it.
local function asking(case)
  local h = member(case or {})
  h.leader.options.silent = "ACKEPOCH"
  assert.matches("ACKEPOCH [^,]+$", trace(h))
  return h
end

--- `steps` are all that it still does.
local function assert_refuses(h, why, steps)
  h.leader.options.mute = true
  assert.equal(steps or "", trace(h))
  assert.matches(why, h:told("refused"), 1, true)
  assert.same({ "looking", {} }, { h.member:status().state, h.channels })
end

describe("a learner joins", function()
  local HELLO = "FOLLOWERINFO 3:0, epochs 5 2 1:2, ACKEPOCH 1:2 epoch=2, "
  for _, case in ipairs({
    { "with all that the leader has", HELLO .. "epochs 5 5 1:2, ACK 5:0, ACK 5:0" },
    { "as a new server", log = "", accepted = 0, current = 0,
      "FOLLOWERINFO 0:0, epochs 5 0 0:0, ACKEPOCH 0:0 epoch=0, epochs 5 5 0:0, ACK 5:0, ACK 5:0" },
    { "by DIFF", committed = "1:1 1:2 1:3 5:1 5:2",
      HELLO .. "append 1:3, append 5:1, append 5:2, epochs 5 5 5:2, ACK 5:0, ACK 5:0" },
    { "by DIFF with proposals", committed = "1:1 1:2 5:1", proposed = "5:2 5:3",
      HELLO .. "append 5:1, append 5:2, append 5:3, epochs 5 5 5:3, ACK 5:0, ACK 5:2, ACK 5:3, ACK 5:0" },
    { "by DIFF with the epoch's first proposal", proposed = "5:1",
      HELLO .. "append 5:1, epochs 5 5 5:1, ACK 5:0, ACK 5:1, ACK 5:0" },
    { "by TRUNC", committed = "1:1", HELLO .. "truncate 5 2 1:1, epochs 5 5 1:1, ACK 5:0, ACK 5:0" },
    { "by TRUNC with transactions", committed = "1:1 4:1 5:1",
      HELLO .. "truncate 5 2 1:1, append 4:1, append 5:1, epochs 5 5 5:1, ACK 5:0, ACK 5:0" },
    { "by SNAP", committed = "1:1 4:1", leader = { sync = "SNAP" },
      HELLO .. "renew 5 2 4:1, epochs 5 5 4:1, ACK 5:0, ACK 5:0" },
    { "by a SNAP that is older than its log", committed = "1:1", leader = { sync = "SNAP" },
      HELLO .. "renew 5 2 1:1, epochs 5 5 1:1, ACK 5:0, ACK 5:0" },
    { "by SNAP with a proposal", committed = "1:1 5:1 5:2", proposed = "5:3", leader = { sync = "SNAP" },
      HELLO .. "renew 5 2 5:2, append 5:3, epochs 5 5 5:3, ACK 5:0, ACK 5:2, ACK 5:3, ACK 5:0" },
    { "without data, and does not count for the epoch", empty = true, leader = { sync = "SNAP" },
      "FOLLOWERINFO 3:0, epochs 5 2 -1, ACKEPOCH -1 epoch=-1, renew 5 2 1:2, epochs 5 5 1:2, ACK 5:0, ACK 5:0" },
    { "an epoch just after the one that it has accepted", accepted = 4,
      "FOLLOWERINFO 4:0, epochs 5 2 1:2, ACKEPOCH 1:2 epoch=2, epochs 5 5 1:2, ACK 5:0, ACK 5:0" },
    -- It may have accepted the epoch from another leader, and must not count for both.
    { "an epoch that it has already accepted, and does not count for it", accepted = 5,
      "FOLLOWERINFO 5:0, ACKEPOCH 1:2 epoch=-1, epochs 5 5 1:2, ACK 5:0, ACK 5:0" },
    { "its current epoch again, and repeats its only ACK", log = "1:1 5:1", accepted = 5, current = 5,
      "FOLLOWERINFO 5:0, ACKEPOCH 5:1 epoch=-1, epochs 5 5 5:1, ACK 5:0, ACK 5:1, ACK 5:0" },
    { "its current epoch again, and repeats its last ACK", log = "5:1 5:2 5:3", accepted = 5, current = 5,
      "FOLLOWERINFO 5:0, ACKEPOCH 5:3 epoch=-1, epochs 5 5 5:3, ACK 5:0, ACK 5:3, ACK 5:0" },
  }) do
    for _, variant in ipairs({ "", ", byte by byte", not case.proposed and ", as an observer" or nil }) do
      it(case[1] .. variant, function()
        local observer = variant == ", as an observer"
        case.observer, case.split = observer, variant == ", byte by byte"
        local h, expected = member(case), case[2]
        if observer then
          expected = expected:gsub("FOLLOWER", "OBSERVER"):gsub(" ACK 5:[1-9],", "")
        end
        assert.equal(expected, trace(h))
        local status = h.member:status()
        assert.same({ observer and "observing" or "following", "serving" }, { status.state, status.phase })
        assert.equal(h.leader:last_committed(), (h.server:tree()))
        assert.matches(observer and "Mode: observer" or "Mode: follower", srvr(h), 1, true)
        local event = h.news[#h.news]
        assert.same({ "serves", 1, EPOCH }, { event.kind, event.id, event.number })
      end)
    end
  end

  for way, case in pairs({
    DIFF = { "1:1 1:2 5:1", "", "lists, append 5:1" }, TRUNC = { "1:1 5:1", "truncate 5 2 1:1", "lists, append 5:1" },
    SNAP = { "1:1 5:1", "", "lists, renew 5 2 5:1" },
  }) do
    for arrival, split in pairs({ ["at once"] = false, ["byte by byte"] = true }) do
      it(("by %s %s, and stores the list of NEWLEADER before the leader's data"):format(way, arrival), function()
        local h = asking({ committed = case[1], reconfig_enabled = true, split = split,
          leader = { sync = way, config = versioned(WITH_OBSERVER, zxid(4, 1)), waits = true } })
        h:seen():sync(zxid(1, 2))
        local new_leader = table.remove(h:seen().output)
        local before = trace(h)
        h:seen():write(new_leader)
        assert.same({ case[2], case[3] .. ", epochs 5 5 5:1, ACK 5:0" }, { before, (trace(h):gsub(", ACK 5:1$", "")) })
      end)
    end
  end

  it("and acknowledges each proposal of a DIFF that names the last of them", function()
    local h = asking({ log = "5:1 5:2", accepted = 5, current = 5 })
    send(h, "DIFF 5:4, PROPOSAL 5:3, PROPOSAL 5:4, NEWLEADER 5:0")
    assert.equal("append 5:3, append 5:4, epochs 5 5 5:4, ACK 5:0, ACK 5:2, ACK 5:3, ACK 5:4, ACK 5:0", trace(h))
  end)

  it("and reads nothing after NEWLEADER until the epoch is on disk", function()
    local h = asking({ leader = { waits = true } })
    send(h, "DIFF 1:2, NEWLEADER 5:0, PROPOSAL 5:1, PROPOSAL 5:2, UPTODATE -1")
    assert.equal("epochs 5 5 1:2, ACK 5:0, ACK 5:0, append 5:1, ACK 5:1, append 5:2, ACK 5:2", trace(h))
  end)

  it("and serves no client before UPTODATE", function()
    local h = member({ leader = { waits = true } })
    assert.equal(HELLO .. "epochs 5 5 1:2, ACK 5:0", trace(h))
    local client = h:connect()
    assert.same({ "" }, { trace(h), client.session })
  end)

  it("and closes the connections that it has kept before a snapshot replaces their sessions", function()
    local h = member({})
    h:settle()
    local client = h:connect()
    h:settle()
    h.leader.options.silent = "ACKEPOCH"
    h:close(next(h.channels))
    h:settle()
    assert.is_nil(client.ended)
    h.member:feed(next(h.channels), leaders.packet("SNAP", START))
    local number, _, ending = h.server:changed()
    assert.same({ client.number, "at once" }, { number, ending })
  end)

  for enabled, proposed in pairs({ [true] = zxid(1, 3), [false] = 0 }) do
    it("and takes a snapshot's member list at most as a proposal: reconfigEnabled=" .. tostring(enabled), function()
      local h = asking({ committed = "1:1 1:2 1:3", reconfig = "1:3", reconfig_enabled = enabled })
      send(h, "SNAP 1:3")
      h:seen():write(h.leader:tree())
      trace(h)
      local status = h.member:status()
      assert.same({ 0, proposed }, { status.list_version, status.proposed_version })
    end)
  end

  it("an epoch that is a million after the one that it has accepted", function()
    assert.matches("ACK 1000003:0$", trace(member({ leader = { epoch = 1000003 } })))
  end)

  for _, case in ipairs({
    { "the version of a reconfigured list", " list=1:2", reconfig_enabled = true, list_version = zxid(1, 2) },
    { "no version for a first list", "", reconfig_enabled = true, list_version = zxid(1, 0) },
    { "no version without reconfigEnabled", "", list_version = zxid(1, 2) },
    { "no version that is only proposed", "", reconfig_enabled = true,
      lists = "# proposed\n" .. versioned(VOTERS, zxid(1, 2)) .. "\n" },
  }) do
    it("with " .. case[1], function()
      assert.equal("FOLLOWERINFO 3:0" .. case[2], trace(member(case)):match("FOLLOWERINFO[^,]*"))
    end)
  end

  it("as an observer even if the leader's static member list is invalid", function()
    assert.matches("ACK 5:0$", trace(member({ observer = true, leader = { config = "server.1=?\nversion=0" } })))
  end)
end)

describe("a learner asks again, as a server without data,", function()
  local AGAIN = "FOLLOWERINFO 5:0, ACKEPOCH -1 epoch=-1"

  --- Nothing of the first attempt may remain in the second one.
  local function assert_takes_snapshot(h, why)
    assert.matches(why, h:told("lost"), 1, true)
    assert.same({ "following", {} }, { h.member:status().state, h.channels })
    h.leader.options.silent = nil
    h.leader:propose("set", "/1:1", "proposed")
    assert.equal("", after(h, 0.099))
    assert.equal(AGAIN .. ", renew 5 2 1:2, append 5:1, epochs 5 5 5:1, ACK 5:0, ACK 5:1, ACK 5:0", after(h, 0.001))
    assert.equal(zxid(1, 2), (h.server:tree()))
  end

  for missing, reconfig_enabled in pairs({ ["0:7"] = false, ["1:3"] = true }) do
    it("if its log lacks the zxid " .. missing .. " of a TRUNC", function()
      local h = asking({ reconfig_enabled = reconfig_enabled })
      send(h, ("TRUNC %s, NEWLEADER 5:0"):format(missing))
      assert.equal("truncate 5 2 " .. missing, trace(h))
      assert_takes_snapshot(h, "cannot truncate the transaction log")
    end)
  end

  for _, case in ipairs({
    { "a PROPOSAL skips a zxid", "DIFF 1:4, PROPOSAL 1:4, NEWLEADER 5:0", "epochs 5 2 1:2" },
    { "an INFORM skips a zxid", "DIFF 1:4, INFORM 1:4, NEWLEADER 5:0", "epochs 5 2 1:2" },
    { "a zxid is skipped after a TRUNC", "TRUNC 1:1, PROPOSAL 1:3, NEWLEADER 5:0", "truncate 5 2 1:1, epochs 5 2 1:1" },
    { "a zxid is skipped after a commit", "DIFF 5:3, PROPOSAL 5:1, COMMIT 5:1, PROPOSAL 5:3, NEWLEADER 5:0",
      "append 5:1, epochs 5 2 1:2" },
    { "NEWLEADER comes before the zxid that the leader was elected with", "DIFF 1:2, NEWLEADER 5:0", "epochs 5 2 1:2",
      leader = { voted = zxid(1, 3) } },
    { "a later epoch begins before that zxid", "DIFF 4:1, PROPOSAL 4:1, NEWLEADER 5:0", "epochs 5 2 1:2",
      leader = { voted = zxid(1, 3) } },
  }) do
    for _, variant in ipairs({ "", ", byte by byte", ", with reconfigEnabled" }) do
      it("if " .. case[1] .. variant, function()
        case.split, case.reconfig_enabled = variant == ", byte by byte", variant == ", with reconfigEnabled"
        local h = asking(case)
        send(h, case[2])
        assert.equal(case[3], trace(h))
        assert_takes_snapshot(h, "its DIFF omits transactions")
      end)
    end
  end

  --- The leader sends a transaction whose digest is not that of the member's tree.
  local function send_mismatch(h, number)
    h:seen():say("PROPOSAL", number, leaders.txn(number, -10, int(10000), long(number)) .. int(2) .. long(77))
    h:seen():say("COMMIT", number)
  end

  it("if a digest after a TRUNC does not match", function()
    local h = asking()
    send(h, "TRUNC 1:1")
    send_mismatch(h, zxid(1, 2))
    send(h, "NEWLEADER 5:0")
    assert.equal("truncate 5 2 1:1, append 1:2, epochs 5 5 1:2", trace(h))
    assert.matches("digest mismatch", h:told("lost"), 1, true)
    assert.equal(AGAIN, after(h, 0.1))
  end)

  for _, case in ipairs({
    { "its COMMIT arrives", function(h, proposal, commit)
      h.member:feed(next(h.channels), proposal)
      h:settle()
      h.member:feed(next(h.channels), commit)
    end },
    { "it is given to the disk after its COMMIT", function(h, proposal, commit)
      h.member:feed(next(h.channels), proposal .. commit)
      while h.member:next_job() do end -- luacheck: ignore 542
      h.member:tick()
    end },
    { "it is on disk, before UPTODATE", function(h, proposal, commit)
      h.member:feed(next(h.channels), proposal .. commit)
      h:settle(false)
      h:work()
    end, waits = true },
  }) do
    it("and leaves its leader for a transaction with a mismatch as soon as " .. case[1], function()
      local h = member({ leader = { waits = case.waits } })
      trace(h)
      send_mismatch(h, zxid(5, 1))
      local output = h:seen().output
      h:seen().output = {}
      case[2](h, output[1], output[2])
      assert.not_equal("following", h.member:status().state)
    end)
  end

  it("unless the member list that it has just received lacks that leader", function()
    local others = "server.2=two:2888:3888:participant\nserver.3=three:2888:3888:participant\n"
    local h = asking({ reconfig_enabled = true, leader = { config = versioned(others, zxid(5, 1)) } })
    send(h, "DIFF 5:1")
    send_mismatch(h, zxid(5, 1))
    send(h, "NEWLEADER 5:0")
    trace(h)
    h.leader.options.mute = true
    assert.equal("", after(h, 0.1))
    assert.matches("it is no longer in this server's member list$", h:told("lost"))
  end)

  for _, way in ipairs({ "DIFF 5:1", "TRUNC 1:2" }) do
    it("and leaves its log alone, if it knows of a mismatch and gets " .. way, function()
      local h = member({})
      trace(h)
      send_mismatch(h, zxid(5, 1))
      h.leader.options.silent = "ACKEPOCH"
      assert.matches("ACKEPOCH 5:1 epoch=%-1$", trace(h))
      send(h, way .. ", NEWLEADER 5:0")
      assert.equal("", trace(h))
      assert.equal(AGAIN, after(h, 0.1))
    end)
  end

  for _, case in ipairs({
    { "the zxid that the leader was elected with is its last", "1:2", "DIFF 1:2" },
    { "that zxid is the last of the DIFF", "1:4", "DIFF 1:4, PROPOSAL 1:3, COMMIT 1:3, PROPOSAL 1:4" },
    { "a PING with a later zxid comes before that zxid", "1:3", "DIFF 1:3, PING 5:1, PROPOSAL 1:3" },
    { "that zxid is only the start of an epoch", "4:0", "DIFF 1:2" },
  }) do
    it("but not if " .. case[1], function()
      local h = asking({ leader = { voted = parse(case[2]) } })
      send(h, case[3] .. ", NEWLEADER 5:0")
      assert.matches("ACK 5:0, ACK 5:0$", trace(h))
    end)
  end

  it("but not if a SNAP ends before the zxid that the leader was elected with", function()
    local h = asking({ leader = { voted = zxid(1, 3) } })
    send(h, "SNAP 1:2")
    h:seen():write(h.leader:tree())
    send(h, "NEWLEADER 5:0")
    assert.equal("renew 5 2 1:2, epochs 5 5 1:2, ACK 5:0, ACK 5:0", trace(h))
  end)
end)

describe("a learner refuses", function()
  for _, case in ipairs({
    { "the epoch before the one that it has accepted", 2, "its epoch is older than one that was accepted here" },
    { "an epoch that is more than a million ahead", 1000004, "its epoch is impossible" },
  }) do
    for kind, own in pairs({ ["a follower"] = {}, ["an observer"] = { observer = true },
      ["a server without data"] = { empty = true } }) do
      it(case[1] .. ", as " .. kind, function()
        own.leader = { silent = own.observer and "OBSERVERINFO" or "FOLLOWERINFO" }
        local h = member(own)
        trace(h)
        send(h, ("LEADERINFO %d:0"):format(case[2]))
        assert_refuses(h, case[3])
      end)
    end
  end

  for _, way in ipairs({ "DIFF", "TRUNC", "SNAP" }) do
    for _, number in ipairs({ "-1", "6:0" }) do
      it(("%s %s"):format(way, number), function()
        for _, own in ipairs({ {}, { observer = true }, { empty = true } }) do
          local h = asking(own)
          send(h, way .. " " .. number)
          assert_refuses(h, "it begins with a zxid that no leader has given")
          assert.equal("", h:told("sync"))
        end
      end)
    end
  end

  for _, way in ipairs({ "DIFF", "TRUNC" }) do
    it(way .. " if it has no data", function()
      local h = asking({ empty = true })
      send(h, way .. " 0:0, NEWLEADER 5:0")
      assert_refuses(h, "it has no tree for a server that holds nothing")
      assert.equal("", h:told("sync"))
    end)
  end

  local OTHER_EPOCH, INVALID = "its epoch is not the one that it began with", "its member list is invalid"
  local OUTDATED = { list_version = zxid(1, 2), reconfig_enabled = true,
    leader = { config = versioned(VOTERS .. "server.3=three:2888:3888:participant\n", zxid(1, 1)) } }
  for _, case in ipairs({
    { "of an earlier epoch", "4:0", OTHER_EPOCH, {} },
    { "of a later epoch", "6:0", OTHER_EPOCH, {} },
    { "of an earlier epoch, as an observer", "4:0", OTHER_EPOCH, { observer = true } },
    { "of an earlier epoch, with reconfigEnabled", "4:0", OTHER_EPOCH, { reconfig_enabled = true } },
    { "with a transaction's zxid", "5:1", OTHER_EPOCH, {} },
    { "with an invalid static list", "5:0", INVALID, { leader = { config = VOTERS .. "group.1=1\nversion=0" } } },
    { "with an invalid list that has a version", "5:0", INVALID, { leader = { config = "server.1=?\nversion=5" } } },
    { "with an outdated list", "5:0", "it leads by an outdated member list", OUTDATED },
  }) do
    it("a NEWLEADER " .. case[1], function()
      local h = asking(case[4])
      send(h, "DIFF 1:2, NEWLEADER " .. case[2])
      assert_refuses(h, case[3])
    end)
  end

  describe("a snapshot, and reads its own data again before it votes,", function()
    local function receiving(case, change)
      local h = asking(case)
      h.leader:write("create", "/leader", "")
      send(h, "SNAP 5:1")
      h:seen():write(change(h.leader))
      return h
    end

    local function assert_own_data(h)
      assert.same({ zxid(1, 2), zxid(1, 2) }, { h.leader.last_vote.zxid, (h.server:tree()) })
      assert.is_nil(h:nodes()["/leader"])
    end

    it("that is corrupt", function()
      local h = receiving({}, function(leader) return (leader:tree():gsub("BenWasHere", "BenWasGone")) end)
      assert_refuses(h, "", "reload")
      assert.not_equal("", h:told("refused"))
      assert_own_data(h)
    end)

    it("that has an invalid member list", function()
      local h = receiving({ reconfig_enabled = true }, function(leader)
        leader.nodes["/zookeeper/config"].data = versioned("server.1=?\n", zxid(1, 1))
        return leader:tree()
      end)
      assert_refuses(h, INVALID, "reload")
      assert_own_data(h)
    end)

    it("whose NEWLEADER has an invalid member list", function()
      local h = receiving({ reconfig_enabled = true }, function(leader)
        return leader:tree() .. leaders.packet("PROPOSAL", START + 2, leaders.txn(START + 2, -1, int(-5)))
          .. leaders.packet("NEWLEADER", START, versioned("server.1=?\n", zxid(1, 1)))
      end)
      assert_refuses(h, INVALID, "reload")
      assert_own_data(h)
    end)

    it("whose last byte does not arrive", function()
      local h = receiving({ reconfig_enabled = true }, function(leader)
        leader.nodes["/zookeeper/config"].data = versioned(WITH_OBSERVER, START + 1)
        return leader:tree():sub(1, -2)
      end)
      assert.same({ "", "receiving" }, { trace(h), h.member:status().phase })
      h.leader.options.mute = true
      h:close(next(h.channels))
      assert.equal("reload", trace(h))
      assert_own_data(h)
    end)
  end)
end)

describe("a learner accepts only the packets of its phase", function()
  local TRANSACTIONS = "PROPOSAL COMMIT PING INFORM COMMITANDACTIVATE INFORMANDACTIVATE"
  local NAMES = { [-0x80000000] = "the lowest", [-1] = "-1", [0] = "0", [20] = "20", [leaders.IDENTITY] = "IDENTITY" }
  for name, number in pairs(leaders.types) do
    NAMES[number] = name
  end
  local TXN = leaders.txn(zxid(1, 3), -1, int(-5))
  local CONTENTS = { -- each is valid in its phase
    LEADERINFO = { START }, NEWLEADER = { START }, PROPOSAL = { zxid(1, 3), TXN }, INFORM = { zxid(1, 3), TXN },
    INFORMANDACTIVATE = { zxid(1, 3), long(1) .. TXN }, COMMITANDACTIVATE = { zxid(1, 2), long(1) },
    REVALIDATE = { -1, long(7) .. "\0" },
  }

  for _, case in ipairs({
    { "after FOLLOWERINFO", "connecting", "LEADERINFO", { silent = "FOLLOWERINFO" } },
    { "after ACKEPOCH", "connecting", "DIFF TRUNC SNAP", { silent = "ACKEPOCH" } },
    { "after DIFF", "syncing", TRANSACTIONS .. " NEWLEADER", { silent = "ACKEPOCH" }, "DIFF 1:2" },
    { "after NEWLEADER", "syncing", TRANSACTIONS .. " UPTODATE", { waits = true } },
    { "after UPTODATE", "serving", TRANSACTIONS .. " REVALIDATE SYNC IDENTITY", {} },
  }) do
    it(case[1], function()
      local expected, found = {}, {}
      for number, name in pairs(NAMES) do
        local h = member({ leader = case[4] })
        h:settle()
        send(h, case[5] or "")
        h:settle()
        assert.equal(case[2], h.member:status().phase)
        local contents = CONTENTS[name] or { zxid(1, 2) }
        h:seen():write(int(number) .. leaders.packet("ACK", contents[1], contents[2]):sub(5))
        h.leader.options.mute = true
        h:settle(false)
        local belongs = (" " .. case[3] .. " "):find(" " .. name .. " ", 1, true)
        expected[name] = belongs and "" or "what it sent does not belong there"
        found[name] = h:told("refused") .. h:told("lost")
        assert.is_true(belongs ~= nil or #h.jobs == 0, name)
      end
      assert.same(expected, found)
    end)
  end
end)

describe("at UPTODATE, a proposed member list", function()
  local FIRST = versioned(VOTERS, zxid(1, 0))

  --- The member has logged the reconfig `reconfig` if that is in `log`.
  local function with_list(log, reconfig, servers)
    local list = versioned(servers or WITH_OBSERVER, parse(reconfig))
    local is_logged = log:find(reconfig, 1, true)
    return asking({
      log = log, reconfig = reconfig, accepted = 5, reconfig_enabled = true,
      current = log:find("5:") and 5 or 2, list_version = zxid(1, 0),
      leader = { config = is_logged and list or FIRST, waits = true },
      lists = "# committed\n" .. FIRST .. "\n" .. (is_logged and "# proposed\n" .. list .. "\n" or ""),
    })
  end

  local function versions(h)
    trace(h)
    local status = h.member:status()
    return show(status.list_version) .. " " .. show(status.proposed_version)
  end

  for _, case in ipairs({
    { "is committed if it is from an earlier epoch", "1:1 1:2", "1:2", "1:2 0:0" },
    { "is committed if the leader has accepted a log that ends with it", "1:1 5:1", "5:1", "5:1 0:0" },
    { "stays proposed if it has just arrived", "1:1 5:1", "5:2", "1:0 5:2", proposes = true },
    { "is committed if its COMMIT has arrived", "1:1 5:1", "5:2", "5:2 0:0", proposes = true, commits = true },
  }) do
    it(case[1], function()
      local h = with_list(case[2], case[3])
      send(h, "DIFF 5:1, NEWLEADER 5:0")
      if case.proposes then
        h:seen():say("PROPOSAL", parse(case[3]), append(leaders.new(), case[3], case[3]).log[1].payload)
      end
      send(h, case.commits and "COMMIT " .. case[3] or "")
      assert.equal("1:0 " .. case[3], versions(h))
      send(h, "UPTODATE -1")
      assert.equal(case[4], versions(h))
    end)
  end

  it("that changes the member's role keeps it from serving in the old one", function()
    local h = with_list("1:1 1:2", "1:2", (VOTERS:gsub("two:2888:3888:participant", "two:2888:3888:observer")))
    send(h, "DIFF 1:2, NEWLEADER 5:0, UPTODATE -1")
    assert.same({ "1:2 0:0", "" }, { versions(h), h:told("serves") })
    assert.matches("^OBSERVERINFO 5:0 list=1:2", after(h, 0.001) .. after(h, 0.001))
  end)
end)
