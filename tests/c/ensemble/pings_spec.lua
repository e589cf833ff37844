-- A client's session is confirmed only by a quorum, and without waiting for a disk. In virtual time.
local group = require("c.ensemble.group")
local host = require("c.ensemble.host")
local leaders = require("support.leader")
local led = require("c.ensemble.led")

local SYNC, PING, CLOSE = 9, 11, -11
local EARLY = (">i4"):pack(1)
local NOBODY, LISTS_ENDED = -1, 1

--- A serving leader of `voters` servers, its followers, and a client with a session.
local function serving(voters)
  local stage, followers = led.new({ voters = voters }), {}
  for id = 1, voters - 1 do
    followers[id] = stage:join({ id = id })
  end
  return stage, followers, stage:connect()
end

local function set(learners, field, value)
  for _, learner in ipairs(learners) do
    learner[field] = value
  end
end

local function send(stage, client, xid, op, record)
  stage.server:feed(client, (">s4"):pack((">i4i4"):pack(xid, op) .. (record or "")))
  stage:turn()
end

--- The id and password in the client's ConnectResponse.
local function session_of(stage, client)
  local _, _, _, id, password = (">i4i4i4i8s4"):unpack(stage.answers[client])
  return id, password
end

local function resume(stage, id, password)
  local client = assert(stage.server:accept())
  stage.answers[client] = ""
  stage.server:feed(client, (">s4"):pack((">i4i8i4i8s4B"):pack(0, 0, 30000, id, password, 0)))
  stage:turn()
  return client
end

local function revalidate(stage, learner, id, timeout)
  learner:say("REVALIDATE", -1, (">i8i4"):pack(id, timeout))
  stage:turn()
end

--- What a zklua learner sends for the pings of these sessions.
local function ask_for_pings(stage, learner, sessions, flags)
  local touches = {}
  for i, id in ipairs(sessions) do
    touches[i] = (">i8i4"):pack(id, 30000)
  end
  learner:say("PING", 0, table.concat(touches))
  revalidate(stage, learner, NOBODY, flags)
end

local function is_answered(learner)
  return learner.valid[NOBODY] ~= nil
end

describe("a ping at the leader", function()
  it("waits for a quorum, even if one was heard a moment ago", function()
    local stage, followers, client = serving(5)
    stage:join({ id = 6, observer = true })
    set({ followers[2], followers[3], followers[4] }, "mute", true)
    send(stage, client, -2, PING)
    assert.equal(1, stage:answered(client))
    followers[4].mute = false
    stage:turn()
    assert.equal(2, stage:answered(client))
  end)

  it("is not confirmed by replies that were sent before it arrived", function()
    local stage, followers, client = serving(3)
    set(followers, "mute", true)
    send(stage, client, -2, PING)
    set(followers, "deaf", true)
    send(stage, client, -2, PING)
    set(followers, "mute", false)
    stage:wait(12)
    assert.equal(2, stage:answered(client))
  end)

  it("shares a round with all that arrive while another is outstanding", function()
    local stage, followers = serving(3)
    local clients = {}
    for i = 1, 200 do
      clients[i] = stage:connect()
    end
    local before = followers[1].pings
    set(followers, "mute", true)
    for _, client in ipairs(clients) do
      send(stage, client, -2, PING)
    end
    assert.is_true(stage.member:deadline() > stage.time)
    set(followers, "mute", false)
    stage:turn()
    for _, client in ipairs(clients) do
      assert.equal(2, stage:answered(client))
    end
    assert.equal(2, followers[1].pings - before)
  end)

  it("that is early is answered behind a write while every disk hangs", function()
    local stage, followers, client = serving(3)
    stage.disk = false
    set(followers, "lazy", true)
    stage:create(client, "/a")
    send(stage, client, -2, PING, EARLY)
    assert.equal(2, stage:answered(client))
    assert.equal(-2, (">i4"):unpack(stage.answers[client]:sub(-16)))
  end)

  it("is answered at once by the only voter", function()
    local stage, _, client = serving(1)
    send(stage, client, -2, PING)
    assert.equal(2, stage:answered(client))
  end)
end)

describe("a session that is resumed", function()
  it("waits for a quorum at the leader", function()
    local stage, followers, first = serving(3)
    local id, password = session_of(stage, first)
    set(followers, "mute", true)
    local second = resume(stage, id, password)
    stage:wait(3)
    assert.equal(0, stage:answered(second))
    followers[1].mute = false
    stage:turn()
    assert.equal(id, (session_of(stage, second)))
  end)

  it("is never granted by a leader that has lost its quorum", function()
    local stage, followers, first = serving(3)
    set(followers, "deaf", true)
    local second = resume(stage, session_of(stage, first))
    stage:wait(12)
    assert.not_equal("serving", stage:status().phase)
    assert.equal(0, stage:answered(second))
  end)

  it("does not expire while it waits", function()
    local stage, followers, first = serving(3)
    local id, password = session_of(stage, first)
    stage:wait(29)
    set(followers, "mute", true)
    local second = resume(stage, id, password)
    stage:wait(5)
    set(followers, "mute", false)
    stage:turn()
    assert.equal(id, (session_of(stage, second)))
  end)

  it("is refused if it was closed while it waited", function()
    local stage, followers, first = serving(3)
    set(followers, "mute", true)
    set(followers, "lazy", true)
    local second = resume(stage, session_of(stage, first))
    send(stage, first, 1, CLOSE)
    set(followers, "mute", false)
    stage:turn()
    assert.equal(0, stage:answered(second))
    followers[1]:sync()
    stage:turn()
    assert.equal(0, (session_of(stage, second)))
  end)

  it("is reported as expired only with a quorum", function()
    local stage, followers, first = serving(3)
    send(stage, first, 1, CLOSE)
    set(followers, "mute", true)
    local second = resume(stage, session_of(stage, first))
    assert.equal(0, stage:answered(second))
    set(followers, "mute", false)
    stage:turn()
    assert.equal(0, (session_of(stage, second)))
  end)
end)

for _, options in ipairs({ { id = 2 }, { id = 6, observer = true } }) do
  describe(options.observer and "an observer" or "a follower", function()
    local stage, voters, asker, client, id

    before_each(function()
      stage = led.new({ voters = 5 })
      voters = { stage:join({ id = 3 }), stage:join({ id = 4 }) }
      asker, client = stage:join(options), stage:connect()
      id = session_of(stage, client)
    end)

    it("waits for a quorum when it revalidates a session", function()
      set(voters, "mute", true)
      revalidate(stage, asker, id, 30000)
      assert.is_nil(asker.valid[id])
      set(voters, "mute", false)
      stage:turn()
      assert.is_true(asker.valid[id])
    end)

    it("gets a revalidation before the commit of a later write", function()
      set(voters, "stops", "PING")
      revalidate(stage, asker, id, 30000)
      stage:connect()
      local last = options.observer and "INFORM" or "COMMIT"
      assert.equal("REVALIDATE " .. last, table.concat(asker.heard, " ", #asker.heard - 1))
    end)

    for flags = 0, LISTS_ENDED do
      it("waits for a quorum when it asks for pings with the flags " .. flags, function()
        set(voters, "mute", true)
        ask_for_pings(stage, asker, { id }, flags)
        assert.is_false(is_answered(asker))
        set(voters, "mute", false)
        stage:turn()
        assert.is_true(is_answered(asker))
      end)

      it("does not wait for the end of another session with the flags " .. flags, function()
        local other = stage:connect()
        set(voters, "lazy", true)
        send(stage, other, 1, CLOSE)
        ask_for_pings(stage, asker, { id }, flags)
        assert.is_true(is_answered(asker))
        assert.equal("", asker.ended)
      end)
    end

    it("is told once which of the sessions that it reported have ended", function()
      local live = session_of(stage, stage:connect())
      set(voters, "lazy", true)
      send(stage, client, 1, CLOSE)
      ask_for_pings(stage, asker, { live, id, 77 }, LISTS_ENDED)
      assert.equal((">i8i8"):pack(id, 77), asker.ended)
      ask_for_pings(stage, asker, { live }, LISTS_ENDED)
      assert.equal("", asker.ended)
    end)

    for name, case in pairs({
      ["it sends the flags 0"] = { flags = 0, others = 0 },
      ["the list is full"] = { flags = LISTS_ENDED, others = 4096 },
    }) do
      it("gets the end of a session that it reported first if " .. name, function()
        local sessions = {}
        for i = 1, case.others do
          sessions[i] = i
        end
        sessions[#sessions + 1] = id
        set(voters, "lazy", true)
        send(stage, client, 1, CLOSE)
        ask_for_pings(stage, asker, sessions, case.flags)
        assert.equal(not options.observer, is_answered(asker))
        if options.observer then
          voters[1]:sync()
          voters[2]:sync()
          stage:turn()
        end
        local last = options.observer and "INFORM" or "PROPOSAL"
        assert.equal(last .. " REVALIDATE", table.concat(asker.heard, " ", #asker.heard - 1))
        assert.is_true(#asker.ended <= 4096 * 8)
      end)
    end

    it("renews a session with its sync", function()
      stage:wait(25)
      asker:request(SYNC, id, 7)
      stage:wait(25)
      assert.equal(1, asker.synced)
      assert.equal(id, (session_of(stage, resume(stage, session_of(stage, client)))))
    end)
  end)
end

local function ping(client)
  client:write((">i4i4"):pack(-2, PING))
end

for _, observer in ipairs({ false, true }) do
  describe(observer and "a zklua observer" or "a zklua follower", function()
    local h, client, other

    before_each(function()
      h = host.new({ leader = leaders.new(), observer = observer })
      h:settle()
      client, other = h:connect(), h:connect()
      h:settle()
    end)

    it("does not answer the ping of a session that the leader lists as ended", function()
      h:seen().ended = leaders.long(77) .. client.session
      ping(client)
      ping(other)
      h:settle()
      assert.equal(1, #other.replies)
      ping(other)
      h:settle()
      assert.equal(2, #other.replies)
      assert.same({}, client.replies)
    end)

    it("reports a session before it forwards its sync", function()
      h:seen():say("PING", 0)
      h:settle()
      h:seen().touched = {}
      client:ask(SYNC, (">s4"):pack("/"))
      h:settle()
      assert.equal(1, #client.replies)
      assert.equal(10000, h:seen().touched[client.session])
    end)
  end)
end

describe("a follower with a zklua leader", function()
  it("answers early pings behind writes while every disk hangs", function()
    local members = group.new({ 1, 2, 3 })
    local client, other = members:client(1), members:client(1)
    members.stalled = { true, true, true }
    group.create(client, "/a")
    other:ask(CLOSE, "")
    members:settle()
    client:ask(PING, EARLY)
    members:settle()
    assert.equal(1, #client.replies)
    assert.equal(-2, client.replies[1].xid)
  end)

  it("does not take the answer to a probe for that to a session that it resumes", function()
    local members = group.new({ 1, 2, 3 })
    local first = members:client(2)
    members.lags[1] = 0.3 -- a probe is always in flight
    members:wait(1)
    local resumed = members.hosts[1]:connect(first.session, first.password)
    members:wait(1)
    assert.same({ first.session }, { resumed.session, resumed.ended })
  end)

  it("answers no ping once the leader has lost its quorum", function()
    local members = group.new({ 1, 2, 3, 4, 5 })
    assert.equal("leading", members:status(5).state)
    local client = members:client(1)
    for id = 2, 4 do
      members:cut(id, 5)
      members:cut(id, 1)
    end
    ping(client)
    members:wait(12)
    assert.same({}, client.replies)
  end)
end)
