--- One member's election port, while the spec speaks for all others.
local codec = require("c.wire.codec")
local election = require("zklua_testing").election

local NONE = "8000000000000000"
local NO_LEADER = "zklh" .. codec.int(2) .. ("\0"):rep(8) -- the extension of a member that is looking

local port -- the member under test

local function list(count, observers)
  local members = {}
  for id = 1, count do
    members[id] = {
      id = id, host = "zk" .. id, quorum = 2888, election = 3888,
      observer = id > count - (observers or 0),
    }
  end
  return members
end

local function new(id, options)
  options = options or {}
  port = assert(election.new({
    id = id, members = options.members or list(3), epoch = options.epoch or 0,
    zxid = options.zxid or 0, now = 0, identity_seed = options.identity_seed,
  }))
  return port
end

local function i64(number)
  return type(number) == "string" and codec.unhex(number)
    or codec.int(math.floor(number / 4294967296)) .. codec.int(number % 4294967296)
end

local function hello(id, address)
  address = address or "zk" .. id .. ":3888"
  return codec.unhex("ffffffffffff0000") .. i64(id) .. codec.int(#address) .. address
end

local STATES = { LOOKING = 0, FOLLOWING = 1, LEADING = 2, OBSERVING = 3 }

--- { state, leader, zxid, epoch, round, config }, as it is sent
local function notice(said)
  local body = codec.int(STATES[said.state or "LOOKING"]) .. i64(said.leader) .. i64(said.zxid or 0)
    .. i64(said.round or 1) .. i64(said.epoch or 0) .. codec.int(2)
    .. codec.str(said.config or election.config(list(3))) .. (said.extension or "")
  return codec.int(#body) .. body
end

-- Both Luas read a small hexadecimal number in the same way.
local function number_of(text)
  return text == "0xffffffffffffffff" and "-1" or ("%d"):format(tonumber(text or 0))
end

--- What a member says on a channel, as "STATE leader zxid epoch round", one after the other.
local function heard(channel)
  local bytes, said = port:output(channel) or "", {}
  while bytes ~= "" do
    local one = assert(election.notice(bytes))
    for name, number in pairs(STATES) do
      if number == (one.state or 0) then
        said[#said + 1] = ("%s %s %s %s %s"):format(name, number_of(one.leader),
          number_of(one.zxid), number_of(one.epoch), number_of(one.round))
      end
    end
    bytes = bytes:sub(one.size + 1)
  end
  return table.concat(said, ", ")
end

--- All that is to be dialled: id -> { number, host, port, give_up }
local function dials()
  local all = {}
  while true do
    local number, id, host, at, give_up = port:dial()
    if not number then
      return all
    end
    all[id] = { number = number, host = host, port = at, give_up = give_up }
  end
end

local function end_of(channel)
  assert.is_true(port:ends(channel))
  port:closed(channel)
end

--- A connection that another member has made, or that it was called back for.
local function meet(id, own_id)
  if id > own_id then
    local channel = assert(port:accept())
    port:feed(channel, hello(id))
    return channel
  end
  local dialled = dials()[id]
  if not dialled then -- it pokes us
    local poke = assert(port:accept())
    port:feed(poke, hello(id))
    end_of(poke)
    dialled = assert(dials()[id])
  end
  local channel = assert(port:connected(dialled.number))
  assert.equal(hello(own_id), port:output(channel))
  return channel
end

local function all_news()
  local list_of = {}
  while true do
    local kind, id, number, detail = port:news()
    if not kind then
      return list_of
    end
    list_of[#list_of + 1] = kind .. " " .. id .. (detail and " " .. detail or " " .. number)
  end
end

describe("the election port", function()
  after_each(function()
    if port then
      local memory = port:free()
      port = nil
      assert.same({ 0, 0 }, { memory.bytes, memory.blocks })
    end
  end)

  describe("connects", function()
    it("by the later of two connections, also if the earlier one's hello is read last", function()
      new(1)
      local earlier, later = port:accept(), port:accept()
      port:feed(later, hello(2))
      port:feed(earlier, hello(2))
      assert.same({ true, false }, { port:ends(earlier), port:ends(later) })
    end)

    it("to a smaller id, and says hello and its vote", function()
      new(2, { epoch = 3, zxid = 3 * 4294967296 + 7 })
      local to = dials()
      assert.same({ number = to[1].number, host = "zk1", port = 3888, give_up = 5000 }, to[1])
      local channel = port:connected(to[1].number)
      assert.equal(hello(2), port:output(channel))
      assert.equal(notice({ leader = 2, zxid = 3 * 4294967296 + 7, epoch = 3, extension = NO_LEADER }),
        port:output(channel))
      assert.is_nil(port:output(channel))
      assert.is_false(port:ends(channel))
    end)

    it("to a larger id only to say hello, and is called back", function()
      new(2)
      local poke = port:connected(dials()[3].number)
      assert.equal(hello(2), port:output(poke))
      assert.is_false(port:ends(poke))
      assert.is_nil(port:output(poke))
      end_of(poke)
      port:at(1500) -- while it may still be about to call, it is left alone
      port:tick()
      assert.is_nil(dials()[3])
      assert.equal("LOOKING 2 0 0 1", heard(meet(3, 2)))
    end)

    it("at the address that a smaller id has told, and else at that of the list", function()
      new(3)
      dials()
      for _, case in ipairs({
        { "10.0.0.1:4000", "10.0.0.1", 4000 }, { "0.0.0.0:3888", "zk1", 3888 },
      }) do
        local poke = port:accept()
        port:feed(poke, hello(1, case[1]))
        end_of(poke)
        local to = dials()[1]
        assert.same({ case[2], case[3] }, { to.host, to.port })
        port:failed(to.number, "refuses")
      end
      local poke = port:accept()
      port:feed(poke, hello(1, "10.0.0.1:4000"))
      end_of(poke)
      port:failed(dials()[1].number, "refuses")
      assert.equal("zk1", dials()[1].host)
    end)

    it("once: a newer connection replaces the old, and the last vote is said again", function()
      new(1)
      dials()
      local old = meet(2, 1)
      assert.equal("LOOKING 1 0 0 1", heard(old))
      local fresh = meet(2, 1)
      end_of(old)
      assert.equal("LOOKING 1 0 0 1", heard(fresh))
      assert.is_false(port:ends(fresh))
    end)

    it("from both sides at once, and closes one of the two", function()
      new(1)
      local poke = dials()[2]
      local channel = meet(2, 1)
      assert.is_nil(port:connected(poke.number))
      assert.is_false(port:ends(channel))
    end)

    it("again when nothing is heard for five seconds of an election", function()
      new(1)
      port:failed(dials()[2].number, "refuses")
      local channel = meet(2, 1)
      for time = 200, 5400, 200 do
        port:at(time)
        port:tick()
      end
      end_of(channel)
      assert.equal("zk2", dials()[2].host)
    end)
  end)

  describe("votes", function()
    it("for what is better: the epoch, then the zxid, then the id", function()
      new(2, { epoch = 2, zxid = 20 })
      all_news()
      local channel = meet(3, 2)
      assert.equal("LOOKING 2 20 2 1", heard(channel))
      port:feed(meet(1, 2), notice({ leader = 1 }))
      for _, case in ipairs({
        { { leader = 3, zxid = 99, epoch = 1 }, "" },
        { { leader = 1, zxid = 20, epoch = 2 }, "" },
        { { leader = 3, zxid = 20, epoch = 2 }, "LOOKING 3 20 2 1" },
        { { leader = 1, zxid = 21, epoch = 2 }, "LOOKING 1 21 2 1" },
        { { leader = 3, zxid = 0, epoch = 3 }, "LOOKING 3 0 3 1" },
        { { leader = 3, zxid = 0, epoch = 3 }, "" }, -- doubled
        { { leader = 9, zxid = 0, epoch = 9 }, "" }, -- nobody's
      }) do
        port:feed(channel, notice(case[1]))
        assert.equal(case[2], heard(channel))
      end
      assert.same({ "VOTE 3 20", "VOTE 1 21", "VOTE 3 0" }, all_news())
    end)

    it("only for a candidate that it hears itself", function()
      new(1, { members = list(5) })
      local channel, config = meet(4, 1), election.config(list(5))
      heard(channel)
      port:feed(channel, notice({ leader = 5, config = config }))
      assert.equal("", heard(channel))
      port:feed(meet(5, 1), notice({ leader = 5, config = config }))
      assert.equal("LOOKING 5 0 0 1", heard(channel))
    end)

    it("for another candidate when the rest of a quorum has not adopted its own within a second", function()
      new(3, { members = list(5) })
      local config, channels = election.config(list(5)), {}
      for _, id in ipairs({ 5, 4, 2 }) do
        channels[id] = meet(id, 3)
        port:feed(channels[id], notice({ leader = id == 5 and 5 or 4, config = config }))
      end
      local function vote_at(time)
        port:at(time)
        port:tick()
        return heard(channels[4])
      end
      assert.equal("LOOKING 5 0 0 1", vote_at(999))
      assert.equal("LOOKING 3 0 0 2", vote_at(1000))
      port:feed(channels[5], notice({ leader = 5, round = 2, config = config }))
      port:feed(channels[4], notice({ leader = 4, round = 2, config = config }))
      assert.equal("LOOKING 4 0 0 2", vote_at(1001))
      port:at(6000)
      port:feed(channels[5], notice({ leader = 5, round = 2, config = config }))
      assert.equal("LOOKING 5 0 0 2", heard(channels[4]))
    end)

    it("in the latest round, and tells it to who is in an earlier one", function()
      new(2)
      local channel = meet(3, 2)
      heard(channel)
      port:feed(channel, notice({ leader = 1, round = 7 })) -- worse, but later
      assert.equal("LOOKING 2 0 0 7", heard(channel))
      port:feed(channel, notice({ leader = 3, round = 6 })) -- better, but earlier
      assert.equal("LOOKING 2 0 0 7", heard(channel))
      port:at(5000)
      assert.is_nil(port:tick())
    end)

    it("in the first round again behind the last that there can be", function()
      new(2)
      local last = "\127" .. ("\255"):rep(7)
      local bytes = notice({ leader = 1, round = 7 }):gsub(i64(7), last)
      local channel = meet(3, 2)
      port:feed(channel, bytes)
      port:closed(channel)
      port:begin({ epoch = 0, zxid = 0 })
      assert.equal("LOOKING 2 0 0 1", heard(meet(3, 2)))
    end)

    it("once a quorum agrees, 200 ms later", function()
      new(1)
      local channel = meet(3, 1)
      port:at(10)
      port:feed(channel, notice({ leader = 3 }))
      assert.is_nil(port:tick())
      assert.equal(200, port:deadline()) -- it says it again
      port:at(209)
      assert.is_nil(port:tick())
      assert.equal(210, port:deadline())
      port:at(210)
      assert.equal(3, port:tick())
    end)

    it("at once if the others cannot be reached", function()
      new(1)
      port:failed(dials()[2].number, "refuses")
      port:feed(meet(3, 1), notice({ leader = 3 }))
      assert.equal(3, port:tick())
    end)

    it("not with who has gone meanwhile", function()
      new(1)
      local channel = meet(3, 1)
      port:feed(channel, notice({ leader = 3 }))
      port:closed(channel)
      port:at(250)
      assert.is_nil(port:tick())
      port:feed(meet(3, 1), notice({ leader = 3 }))
      port:at(450)
      assert.equal(3, port:tick())
    end)

    it("again after 200 ms, 400, 800, then each second; only the last one waits", function()
      new(1, { zxid = 1 })
      local channel = meet(2, 1)
      heard(channel)
      local times = {}
      for time = 10, 4000, 10 do
        port:at(time)
        port:tick()
        if heard(channel) ~= "" then
          times[#times + 1] = time
        end
      end
      assert.same({ 200, 600, 1400, 2400, 3400 }, times)
      for time = 4400, 4900, 10 do
        port:at(time)
        port:tick()
      end
      port:feed(channel, notice({ leader = 2, zxid = 1 }))
      port:feed(channel, notice({ leader = 2, zxid = 2 }))
      assert.equal("LOOKING 2 2 0 1", heard(channel))
    end)

    it("for itself, when it is alone", function()
      new(1, { members = list(1) })
      assert.equal(1, port:tick())
    end)

    it("not at all with an empty disk, and follows who is elected", function()
      new(1, { zxid = -1 })
      local two, three = meet(2, 1), meet(3, 1)
      heard(two)
      port:feed(two, notice({ leader = 3 }))
      port:feed(three, notice({ leader = 3 }))
      port:at(1000)
      assert.is_nil(port:tick())
      assert.equal("LOOKING 1 -1 0 1", heard(two))
      assert.equal("3 of 3 answer; the disk here is empty, so that the others have to elect",
        port:why())
      port:feed(two, notice({ leader = 3, state = "FOLLOWING" }))
      port:feed(three, notice({ leader = 3, state = "LEADING" }))
      assert.equal(3, port:tick())
    end)

    describe("with an empty disk beside a lagging member", function()
      local LAGGING = { leader = 2, zxid = 5, epoch = 1 }
      local FOREIGN = "zkid" .. codec.int(3) .. i64(7) -- the extension of a member with another ensemble's data
      local ABSTAINS, SUPPORTS = "LOOKING 1 -1 0 1", "LOOKING 2 5 1 1"

      --- The member's vote after server 3 has sent these notices.
      local function vote_after(...)
        new(1)
        local two, three = meet(2, 1), meet(3, 1)
        port:feed(two, notice(LAGGING))
        for _, said in ipairs({ ... }) do
          port:feed(three, notice(said))
        end
        return heard(two):match("[^,]*$"):match("%S.*")
      end

      local FROM_ZKLUA = { leader = 3, extension = NO_LEADER }
      for _, case in ipairs({
        { "is connected and silent", ABSTAINS },
        { "abstains and has data", ABSTAINS, { leader = 3, zxid = -1, epoch = 1 } },
        { "still leads", ABSTAINS, { leader = 3, epoch = 1, state = "LEADING" } },
        { "turns out to lead", ABSTAINS, { leader = 3 }, { leader = 3, epoch = 1, state = "LEADING" } },
        { "still follows the candidate", ABSTAINS, { leader = 2, epoch = 1, state = "FOLLOWING" } },
        { "votes for the data that this member has lost", ABSTAINS, { leader = 1, zxid = 9, epoch = 1 } },
        { "may have repeated an old vote", ABSTAINS, FROM_ZKLUA },
        { "has confirmed its vote", SUPPORTS, FROM_ZKLUA, FROM_ZKLUA },
        { "abstains and is empty", SUPPORTS, { leader = 3, zxid = -1 } },
        { "has less data", SUPPORTS, { leader = 3, zxid = 4, epoch = 1 } },
        { "has more data", "LOOKING 3 6 1 1", { leader = 3, zxid = 6, epoch = 1 } },
      }) do
        it(("%s if the third voter %s"):format(case[2] == ABSTAINS and "not" or "for the best", case[1]), function()
          assert.equal(case[2], vote_after(case[3], case[4]))
          local waits, knows_leader = case[2] == ABSTAINS, (case[4] or case[3] or {}).state ~= nil
          assert.equal(waits, port:why():find("start the missing voters", 1, true) ~= nil)
          assert.equal(waits and not knows_leader, port:why():find("create the file initialize", 1, true) ~= nil)
        end)
      end

      it("for the best if the third voter has another ensemble's data", function()
        new(1, { identity_seed = 1 })
        local two = meet(2, 1)
        port:feed(meet(3, 1), notice({ leader = 3, zxid = 9, epoch = 9, extension = FOREIGN }))
        port:feed(two, notice(LAGGING))
        assert.equal(SUPPORTS, heard(two))
      end)

      it("when all of five voters are heard, if one of them has returned with a foreign disk", function()
        new(1, { members = list(5), identity_seed = 1 })
        local config = election.config(list(5))
        local with_data = notice({ leader = 2, zxid = 5, epoch = 1, config = config })
        port:feed(meet(3, 1), with_data)
        port:feed(meet(3, 1), notice({ leader = 3, zxid = 9, epoch = 9, config = config, extension = FOREIGN }))
        port:feed(meet(2, 1), with_data)
        local four = meet(4, 1)
        port:feed(four, with_data)
        assert.equal(ABSTAINS, heard(four))
        port:feed(meet(5, 1), with_data)
        assert.equal(SUPPORTS, heard(four))
      end)

      it("does not follow it when it leads without a quorum", function()
        new(1)
        port:feed(meet(2, 1), notice({ leader = 2, zxid = 5, state = "LEADING" }))
        assert.is_nil(port:tick())
      end)
    end)

    it("not, as an observer, but listens", function()
      local members = list(4, 1)
      new(4, { members = members })
      local one, two = meet(1, 4), meet(2, 4)
      assert.equal(notice({
        leader = NONE, zxid = NONE, epoch = NONE, config = election.config(members), extension = NO_LEADER,
      }), port:output(one))
      port:feed(one, notice({ leader = 2 }))
      port:feed(two, notice({ leader = 2 }))
      port:at(200)
      assert.equal(2, port:tick())
    end)
  end)

  describe("joins a leader that is there", function()
    it("when it says so itself, and a quorum with it", function()
      new(1)
      local two, three = meet(2, 1), meet(3, 1)
      port:feed(two, notice({ leader = 3, zxid = 5, epoch = 4, round = 9, state = "FOLLOWING" }))
      assert.is_nil(port:tick())
      port:feed(three, notice({ leader = 3, zxid = 0, epoch = 4, round = 9, state = "LEADING" }))
      assert.equal(3, port:tick())
      assert.same({ 3, 0, 4, 9 }, { port:vote() })
    end)

    it("not when only its followers do: it may have gone", function()
      new(1, { members = list(5) })
      for id = 2, 4 do
        port:feed(meet(id, 1), notice({ leader = 5, state = "FOLLOWING" }))
      end
      assert.is_nil(port:tick())
    end)

    it("not when that is itself, in an election before", function()
      new(3)
      port:begin({ epoch = 0, zxid = 0 })
      for id = 1, 2 do
        port:feed(meet(id, 3), notice({ leader = 3, round = 1, state = "FOLLOWING" }))
      end
      assert.is_nil(port:tick())
    end)

    it("not when that is itself, before it was started again", function()
      new(3, { epoch = 4, zxid = 500 }) -- it has written since they elected it, also in a first round
      for id = 1, 2 do
        port:feed(meet(id, 3), notice({ leader = 3, zxid = 5, epoch = 4, round = 1, state = "FOLLOWING" }))
      end
      assert.is_nil(port:tick())
    end)
  end)

  describe("answers, once there is a leader,", function()
    local function follow()
      new(2, { members = list(4, 1) })
      local channel = meet(3, 2)
      port:feed(channel, notice({ leader = 3 }))
      port:at(200)
      assert.equal(3, port:tick())
      port:role("FOLLOWING", 1)
      heard(channel)
      return channel
    end

    it("who looks for one", function()
      local channel = follow()
      port:feed(channel, notice({ leader = 3, round = 5 }))
      assert.equal("FOLLOWING 3 0 1 1", heard(channel))
      port:feed(channel, notice({ leader = 3, state = "LEADING" }))
      assert.equal("", heard(channel))
      assert.is_nil(port:tick())
    end)

    it("observers, those in no list, and those without an id", function()
      follow()
      for _, id in ipairs({ 4, 77 }) do
        local channel = meet(id, 2)
        port:feed(channel, notice({ leader = NONE, zxid = NONE, epoch = NONE }))
        assert.equal("FOLLOWING 3 0 1 1", heard(channel))
      end
      local poke = port:accept()
      port:feed(poke, hello("7fffffffffffffff", "10.0.0.9:3888"))
      end_of(poke)
      local to = dials()[-2]
      assert.equal("10.0.0.9", to.host)
      local channel = port:connected(to.number)
      port:output(channel)
      port:feed(channel, notice({ leader = NONE, zxid = NONE, epoch = NONE }))
      assert.equal("FOLLOWING 3 0 1 1", heard(channel))
    end)

    it("and remembers who has begun to look, for the next election", function()
      local channel = follow()
      port:feed(channel, notice({ leader = 3, zxid = 9, epoch = 1, round = 2 }))
      port:begin({ epoch = 1, zxid = 8 })
      assert.equal("LOOKING 3 9 1 2", heard(channel))
    end)
  end)

  describe("is closed to", function()
    it("who does not speak as a member, and says so once a minute", function()
      new(1)
      all_news()
      for time = 1, 61000, 10000 do
        port:at(time)
        local channel = port:accept()
        port:feed(channel, "GET / HTTP/1.1\r\n")
        end_of(channel)
      end
      assert.same({
        "REFUSED 0 invalid handshake on the election port",
        "REFUSED 0 invalid handshake on the election port",
      }, all_news())
    end)

    it("who says nothing for five seconds, and whom 64 others have followed", function()
      new(1)
      local first = port:accept()
      for _ = 2, 64 do
        port:accept()
      end
      assert.is_false(port:ends(first))
      local last = port:accept()
      end_of(first)
      port:at(4999)
      port:tick()
      assert.is_false(port:ends(last))
      port:at(5000)
      port:tick()
      end_of(last)
    end)

    it("more than 16 at a time that are in no list", function()
      new(1)
      local first
      for id = 101, 116 do
        local channel = meet(id, 1)
        first = first or channel
        assert.is_false(port:ends(channel))
      end
      end_of(meet(117, 1))
      port:closed(first)
      assert.is_false(port:ends(meet(117, 1)))
    end)

    it("another with the same myid", function()
      new(2)
      all_news()
      local channel = port:accept()
      port:feed(channel, hello(2))
      end_of(channel)
      assert.same({ "REFUSED 0 it has the same myid as this server; give each server a unique myid" }, all_news())
      assert.matches("; another server has the same myid as this one$", port:why())
    end)

    it("a member that sends what is no vote, and says so ten times a minute at most", function()
      new(1)
      local channel = meet(2, 1)
      all_news()
      port:feed(channel, codec.unhex("00100000"))
      end_of(channel)
      assert.same({ "REFUSED 2 invalid vote message" }, all_news())
      for _ = 1, 20 do
        local again = meet(2, 1)
        port:feed(again, codec.unhex("00100000"))
        end_of(again)
      end
      assert.equal(9, #all_news())
      port:at(60000)
      channel = meet(2, 1)
      port:feed(channel, codec.unhex("00100000"))
      assert.same({ "REFUSED 2 invalid vote message" }, all_news())
    end)
  end)

  it("tells once that a member counts other votes", function()
    new(1)
    local channel = meet(2, 1)
    all_news()
    local other = { leader = 1, config = "server.1=a:1:2\nserver.2=b:1:2\nserver.5=c:1:2:observer" }
    port:feed(channel, notice(other) .. notice(other))
    -- Other names of the same members are nobody's mistake.
    port:feed(meet(3, 1), notice({
      leader = 1, config = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2",
    }))
    assert.same({ "REFUSED 2 has another list of members: voters 1 and 2, observer 5" }, all_news())
    assert.matches("; zk2 has another list of members: voters 1 and 2, observer 5$", port:why())
    port:feed(channel, notice({ leader = 1, config = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2" }))
    assert.is_nil(port:why():find("another list", 1, true))
  end)

  it("says why there is no leader", function()
    new(1)
    assert.equal("1 of 3 answers: zk2 is being called, zk3 is being called", port:why())
    local to = dials()
    port:failed(to[2].number, "refuses")
    port:failed(to[3].number, "does not resolve")
    assert.equal("1 of 3 answers: zk2 refuses, zk3 does not resolve", port:why())
    assert.equal("1 of 3 answ", port:why(11))
    local channel = meet(2, 1)
    assert.equal("1 of 3 answers: zk2 says nothing, zk3 does not resolve", port:why())
    port:feed(channel, notice({ leader = 1, round = 0 }))
    assert.equal("2 of 3 answer: zk3 does not resolve", port:why())
    port:at(200)
    port:tick()
    port:connected(dials()[3].number)
    assert.equal("2 of 3 answer: zk3 does not call back", port:why())
  end)

  it("says who hangs up before a word, also while it is called again", function()
    new(1)
    local why = "1 of 3 answers: zk2 hangs up; its log may say why, zk3 is being called"
    port:closed(meet(2, 1))
    assert.equal(why, port:why())
    local channel = meet(2, 1)
    assert.equal(why, port:why())
    port:feed(channel, notice({ leader = 1, round = 0 }))
    port:closed(channel)
    assert.is_nil(port:why():find("hangs up", 1, true))
  end)

  it("says at which port, where several members have one host", function()
    local members = list(3)
    members[1].host, members[2].host, members[2].election = "localhost", "localhost", 3889
    new(1, { members = members })
    assert.equal("1 of 3 answers: localhost:3889 is being called, zk3 is being called", port:why())
  end)

  it("takes bytes as they come", function()
    new(1)
    local channel = port:accept()
    local bytes = hello(3) .. notice({ leader = 2 }) .. notice({ leader = 3 })
    for i = 1, #bytes do
      port:feed(channel, bytes:sub(i, i))
    end
    assert.equal("LOOKING 3 0 0 1", heard(channel))
  end)

  it("takes any bytes without harm", function()
    local random = codec.random(9)
    new(2)
    for _ = 1, 3000 do
      local channel = port:accept()
      local bytes = hello(random.pick({ 1, 2, 3, 50 })) .. notice({ leader = random.below(5) })
      for _ = 1, random.below(4) do
        local at = random.below(#bytes) + 1
        bytes = bytes:sub(1, at - 1) .. string.char(random.below(256)) .. bytes:sub(at + 1)
      end
      port:feed(channel, bytes)
      port:output(channel)
      port:closed(channel)
      dials()
    end
  end)

  it("outlives any failure of memory", function()
    local failures = 0
    for fail = 1, 100 do
      local made, memory = election.new({ id = 2, members = list(3), fail = fail })
      if made then
        port = made
        break
      end
      failures = failures + 1
      assert.equal(0, memory.bytes)
    end
    assert.is_true(failures > 3)
    for fail = 1, 30 do
      port:fail(fail, fail)
      for _, id in ipairs({ 1, 3 }) do
        local channel = port:accept()
        if channel then
          port:feed(channel, hello(id) .. notice({ leader = id, config = "version=0" }))
          port:output(channel)
          port:closed(channel)
        end
      end
      for _, to in pairs(dials()) do
        local channel = port:connected(to.number)
        if channel then
          port:output(channel)
          port:closed(channel)
        end
      end
      port:at(1000 * fail)
      port:tick()
    end
    port:fail(0, 0)
    port:feed(meet(3, 2), notice({ leader = 3, round = 9 }))
    port:at(31000)
    assert.equal(3, port:tick())
  end)
end)
