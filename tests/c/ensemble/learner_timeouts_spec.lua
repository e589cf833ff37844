-- When a follower connects to its leader again, and when it gives up, to the millisecond. A tick is 2 s, initLimit is
-- 20 s and syncLimit is 10 s.
local codec = require("c.wire.codec")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local OP_SYNC, OP_PING = 9, 11

local function milliseconds(seconds)
  return math.floor(seconds * 1000 + 0.5)
end

--- Each time at which the member is woken is a deadline that it has reported. Times count from its start.
local function start(leader_options, options)
  options = options or {}
  options.leader, options.now, options.failover_delay_ms = leaders.new(leader_options), 0, -1
  return host.new(options)
end

local function dial_times(h, first, last)
  local times = {}
  for i = first or 1, last or #h.dials do
    times[#times + 1] = milliseconds(h.dials[i].at)
  end
  return times
end

--- When the member first left or refused its leader, and why.
local function departure(h)
  for _, event in ipairs(h.news) do
    if event.kind == "lost" or event.kind == "refused" then
      return { milliseconds(event.at), event.detail }
    end
  end
end

describe("a learner that cannot connect to its leader", function()
  it("tries five times with doubling pauses, and then looks for a leader", function()
    local h = start()
    h.leader.down = true
    h:settle()
    h:after(1.6)
    assert.same({ 0, 100, 300, 700, 1500 }, dial_times(h))
    assert.same({ 1500, "refuses" }, departure(h))
    local dial = h.dials[5]
    assert.same({ 1, "one", 2888, 20 }, { dial.id, dial.host, dial.port_number, dial.give_up })
    h.leader.down = false
    h:after(0.2)
    assert.same({ 1.7, 21.7 }, { h.dials[6].at, h.dials[6].give_up })
    assert.equal("serving", h.member:status().phase)
  end)

  it("has five new tries when it asks again for a snapshot", function()
    local h = start({ silent = "ACKEPOCH" })
    h:settle()
    h.leader.down = true
    h:seen():say("TRUNC", 7)
    h:settle()
    assert.equal("connecting", h.member:status().phase)
    h:after(1.7)
    assert.same({ 100, 200, 400, 800, 1600 }, dial_times(h, 2))
  end)

  it("asks again within a quarter of a short tick, for which its leader waits", function()
    local h = start({ silent = "ACKEPOCH" }, { tick_time = 0.1 })
    h:settle()
    h:seen():say("TRUNC", 7)
    h:settle()
    h:after(0.1)
    assert.same({ 0, 25 }, dial_times(h))
  end)

  for seconds, expected in pairs({ [19.999] = false, [20] = { 20000, "does not answer" } }) do
    it(("%s if the first attempt fails after %g s"):format(expected and "gives up" or "tries again", seconds),
      function()
        local h = start()
        h.leader.unreachable = true
        h:settle()
        h:after(seconds)
        h.member:failed(h.dials[1].number, "does not answer")
        h:settle()
        assert.same({ 1, expected }, { #h.dials, departure(h) or false })
      end)
  end
end)

describe("a learner whose leader closes the connection", function()
  local KEPT_OUT = "hangs up as soon as this server joins; its log says why"

  --- Closes the connection as soon as it exists. Returns how many milliseconds the member has waited before it.
  local function close_next(h)
    local since = milliseconds(h.now)
    h:settle()
    while not next(h.channels) do
      local due = h.member:deadline()
      assert.is_true(due > h.now and milliseconds(due) - since < 20000, "it does not connect")
      h:set_time(due)
      h:settle()
    end
    h:close(next(h.channels))
    return milliseconds(h.now) - since
  end

  it("doubles its pause up to a quarter of initLimit, and starts again once it has served", function()
    local h, pauses = start({ silent = "FOLLOWERINFO" }), {}
    for i = 1, 42 do
      h.leader.options.silent = i < 40 and "FOLLOWERINFO" or nil
      pauses[i] = close_next(h)
    end
    assert.equal("0 200 400 800 1600 3200 " .. ("5000 "):rep(34) .. "0 0", table.concat(pauses, " "))
  end)

  for _, case in ipairs({
    { "before LEADERINFO", { silent = "FOLLOWERINFO" }, KEPT_OUT, KEPT_OUT },
    { "after ACKEPOCH", { silent = "ACKEPOCH" }, "closed by peer", KEPT_OUT },
    { "after NEWLEADER", { waits = true }, "closed by peer, closed by peer", "" },
    { "after UPTODATE", {}, "closed by peer, closed by peer", "" },
  }) do
    it(("twice %s reports %s"):format(case[1], case[4] == "" and "two losses" or "a loss and a refusal"), function()
      local h = start(case[2])
      close_next(h)
      close_next(h)
      h:settle()
      assert.same({ case[3], case[4] }, { h:told("lost"), h:told("refused") })
    end)
  end
end)

describe("a learner leaves a leader that is silent", function()
  local INIT_LIMIT, SYNC_LIMIT = "no response within initLimit", "no response within syncLimit"
  local function say(name, zxid, bytes)
    return function(h)
      h:seen():say(name, zxid)
      h:seen():write(bytes or "")
    end
  end

  for _, case in ipairs({
    { "after FOLLOWERINFO", { silent = "FOLLOWERINFO" }, 20000, INIT_LIMIT },
    { "after ACKEPOCH", { silent = "ACKEPOCH" }, 20000, INIT_LIMIT },
    { "after DIFF", { silent = "ACKEPOCH" }, 27000, INIT_LIMIT, say("DIFF", 0) },
    { "within a snapshot", { silent = "ACKEPOCH" }, 27000, INIT_LIMIT, say("SNAP", 0, "\0\0") },
    { "after NEWLEADER", { waits = true }, 20000, INIT_LIMIT },
    { "after UPTODATE", {}, 10000, SYNC_LIMIT },
    { "after a PING", {}, 17000, SYNC_LIMIT, say("PING", 0) },
  }) do
    it(case[1], function()
      local h = start(case[2])
      h:settle()
      h:after(7)
      if case[5] then
        case[5](h)
        h:settle()
      end
      h:after((case[3] - 1) / 1000 - 7)
      h:after(1)
      assert.same({ case[3], case[4] }, departure(h))
    end)
  end

  it("but does not count the time that its own disk takes", function()
    local h = start({ waits = true, config = "server.1=one:2888:3888\nserver.2=two:2888:3888\nversion=100000000" })
    h:settle(false)
    h:work()
    for _, job in ipairs({ "lists", "epochs" }) do
      h:settle(false)
      h:set_time(h.now + 15)
      h:settle(false)
      assert.equal(job, h:work().kind)
    end
    h:settle()
    h:after(30)
    assert.same({ 50000, INIT_LIMIT }, departure(h))
  end)
end)

describe("a learner whose leader answers heartbeats", function()
  local function serving()
    local h = start()
    h:settle()
    local client = h:connect(nil, nil, 40000)
    h:settle()
    return h, client
  end

  it("leaves it when a forwarded request has had no reply for twice syncLimit", function()
    local h, client = serving()
    h.leader.options.silent = "REQUEST"
    h:after(1)
    client:ask(OP_SYNC, codec.str("/"))
    h:settle()
    for _, seconds in ipairs({ 7, 7, 5.999, 1 }) do
      h:seen():say("PING", 0)
      h:settle()
      h:after(seconds)
    end
    assert.same({ 21000, "a forwarded request got no reply within twice syncLimit" }, departure(h))
  end)

  it("does not hold an unanswered request against the next leader", function()
    local h, client = serving()
    h.leader.options.silent = "REQUEST"
    client:ask(OP_SYNC, codec.str("/"))
    for _ = 1, 13 do
      h:seen():say("PING", 0)
      h:settle()
      h:after(1.5)
    end
    h.leader = h.leader:successor({ waits = true })
    h:close(next(h.channels))
    h:settle()
    assert.is_nil(client.ended)
    h:after(1)
    assert.equal("closed by peer", h:told("lost"))
  end)

  it("reports active sessions every tenth of a tick while a confirmation is outstanding", function()
    local h, client = serving()
    h.leader.options.silent = "REVALIDATE"
    local function ping()
      client:write(leaders.int(-2) .. leaders.int(OP_PING))
      h.server:tick()
      h:settle()
    end
    ping()
    h:after(1)
    ping()
    h:seen().touched = {}
    h:after(0.05)
    ping()
    assert.equal(1200, milliseconds(h.member:deadline()))
    h:after(0.149)
    assert.same({}, h:seen().touched)
    h:after(0.001)
    assert.same({ [client.session] = 40000 }, h:seen().touched)
  end)
end)

describe("a learner that has lost its leader keeps its clients", function()
  for _, case in ipairs({ { "a tick", 2000, down = true }, { "2.5 ticks if it is joining the next one", 5000 } }) do
    it("for " .. case[1], function()
      local h = start()
      h:settle()
      local client = h:connect()
      h:settle()
      h.leader = h.leader:successor({ waits = true })
      h.leader.unreachable = case.down
      h:close(next(h.channels))
      for _, ms in ipairs({ 0, 1000, case[2] - 1, case[2] }) do
        assert.is_nil(client.ended)
        h:set_time(ms / 1000)
        h:settle()
        h.server:tick()
        h:settle()
      end
      assert.is_string(client.ended)
    end)
  end
end)

describe("a learner whose next leader a reconfig has designated", function()
  local LIST = "server.2=two:2888:3888:participant\nserver.3=three:2888:3888:participant\n"

  --- Server 1 removes itself, and names server 3. The member leaves it at 1 ms.
  local function designated(options)
    local h = start({}, { reconfig_enabled = true })
    h:settle()
    h.leader.id = 3
    h.leader:write("reconfig", LIST)
    h:settle()
    h.leader, h.dials = h.leader:successor(options), {}
    h.leader.down, h.leader.options.mute = options.down, true
    h:after(0.001)
    h.news = {}
    return h
  end

  for name, options in pairs({ ["refuses connections"] = { down = true }, ["is silent"] = { silent = "FOLLOWERINFO" } })
  do
    it("elects one after 1.5 s if that " .. name, function()
      local h = designated(options)
      h:after(1.499)
      h:after(1)
      assert.same({ 1501, "a reconfig has designated it, but it does not lead" }, departure(h))
      assert.equal("three", h.dials[1].host)
      assert.same(options.down and { 1, 21, 41 } or { 1 }, dial_times(h, 1, math.min(3, #h.dials)))
    end)
  end

  it("waits for initLimit once that has sent its epoch", function()
    local h = designated({ silent = "ACKEPOCH" })
    h:after(30)
    assert.same({ 20001, "no response within initLimit" }, departure(h))
  end)
end)
