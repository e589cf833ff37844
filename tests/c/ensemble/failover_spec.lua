--- Early failover from a silent leader, and the sessions that it has to spare. tickTime is 2 s, syncLimit 10 s.
local files = require("support.file")
local group = require("c.ensemble.group")

local THREE, FIVE = { 1, 2, 3 }, { 1, 2, 3, 4, 5 }

--- As SIGSTOP: its connections stay open. Returns the function that lets it continue.
local function stop(g, id)
  local stopped = g.hosts[id]
  g.hosts[id] = nil
  return function()
    g.hosts[id] = stopped
    stopped:set_time(g.now)
  end
end

local function isolate(g, id)
  for other in pairs(g.hosts) do
    g:cut(id, other)
  end
end

local function close_quorum_connections(g, id)
  for _, pipe in pairs(g.hosts[id].channels) do
    if pipe.peer.port == "quorum" then
      pipe.closed, pipe.peer.closed = true, true
      pipe.peer.feed = function() end
    end
  end
end

local function epochs(g)
  local all = {}
  for id in pairs(g.hosts) do
    all[id] = g:status(id).epoch
  end
  return all
end

describe("a leader that stops responding is replaced", function()
  for name, fault in pairs({
    ["when its process is stopped"] = stop,
    ["when it is partitioned"] = isolate,
    ["when it can send but not receive"] = function(g, id) g.withheld[id] = "" end,
  }) do
    it("after a second " .. name, function()
      local g = group.new(THREE)
      fault(g, 3)
      g:wait(0.75)
      assert.matches("^1 following, 2 following", g:roles())
      g:wait(0.3)
      assert.matches("^1 following, 2 leading", g:roles())
      assert.equal("a quorum has had no response from it within failoverDelay", g.hosts[1]:told("lost"))
    end)
  end

  it("also if it cannot receive, and keeps proposing its own clients' writes", function()
    local g = group.new(THREE)
    local client = g:client(3)
    g.withheld[3] = ""
    for i = 1, 3 do
      group.create(client, "/" .. i)
      g:wait(0.4)
    end
    assert.matches("^1 following, 2 leading", g:roles())
  end)

  it("only once its long work has ended, and its signs of life confirm no heartbeat", function()
    local g = group.new(THREE, { step_time_us = 1000 })
    local function turn()
      for _, one in pairs(g.hosts) do
        one.server:tick()
      end
      g:wait(0.4)
    end
    turn()
    local busy, waiting = g:client(3), g:client(1)
    turn()
    g.withheld[3] = "" -- as if it did not get to read
    waiting:write(("\255"):rep(3) .. "\254\0\0\0\11")
    local check = "\0\0\0\13\0\255\255\255\255\0\0\0\1/\255\255\255\255"
    for _ = 1, 5 do -- each takes more than 0.1 s of work, and fails in the end
      busy:ask(14, check:rep(4000) .. check:gsub("/", "?") .. "\255\255\255\255\1\255\255\255\255")
      turn()
    end
    assert.equal("1 following, 2 following, 3 leading", g:roles())
    assert.same({}, waiting.replies)
  end)

  it("also if it knows no early failover itself", function()
    local g = group.new(THREE, { old = { [3] = true } })
    stop(g, 3)
    g:wait(1.05)
    assert.equal("1 following, 2 leading", g:roles())
  end)

  it("also for an observer", function()
    local g = group.new({ 1, 2, 3, 4 }, { observers = { [4] = true } })
    stop(g, 3)
    g:wait(1.5)
    assert.equal("1 following, 2 leading, 4 observing", g:roles())
    assert.equal(2, g:status(4).leader)
  end)

  it("also if it stops before it serves", function()
    local g = group.new(FIVE)
    g.stalled[4] = true
    g:kill(5)
    g:wait(0.3)
    assert.equal("leading", g:status(4).state)
    stop(g, 4)
    g:wait(1.3)
    assert.equal("1 following, 2 following, 3 leading", g:roles())
  end)

  it("also if a firewall has dropped the followers' idle election connection", function()
    local g = group.new(THREE)
    for _, own in pairs(g.hosts[1].channels) do
      if own.peer.from == 2 then
        own.feed = function() end
        own.peer.feed = own.feed
      end
    end
    g:wait(60)
    stop(g, 3)
    g:wait(1.9)
    assert.equal("1 following, 2 leading", g:roles())
  end)

  it("after the configured delay", function()
    local g = group.new(THREE, { delays = { 3000, 3000, 3000 } })
    stop(g, 3)
    g:wait(2.75)
    assert.equal("1 following, 2 following", g:roles())
    g:wait(0.7)
    assert.equal("1 following, 2 leading", g:roles())
  end)

  for name, options in pairs({
    ["early failover is off"] = { delays = { -1, -1, -1 } },
    ["too few members know early failover"] = { old = { true } },
  }) do
    it("after syncLimit if " .. name, function()
      local g = group.new(THREE, options)
      stop(g, 3)
      g:wait(8.5)
      assert.equal("1 following, 2 following", g:roles())
      g:wait(2)
      assert.equal("1 following, 2 leading", g:roles())
    end)
  end
end)

describe("a partitioned leader", function()
  -- lease_spec.lua tests when its clients are disconnected.
  for _, phase in ipairs({ 0.3, 0.9 }) do
    it(("steps down after failoverDelay and a tick, at phase %g of its pings"):format(phase), function()
      local g = group.new(THREE)
      g:wait(phase)
      isolate(g, 3)
      g:wait(2.75)
      assert.equal("1 following, 2 leading, 3 leading", g:roles())
      g:wait(0.3)
      assert.equal("1 following, 2 leading", g:roles())
      assert.matches("a quorum does not respond, and may have elected another leader", g.hosts[3]:told("lost"))
    end)
  end

  it("takes the role of a learner that is partitioned with it", function()
    local g = group.new(FIVE)
    for other = 1, 3 do
      g:cut(4, other)
      g:cut(5, other)
    end
    g:wait(3.05)
    assert.equal("1 following, 2 following, 3 leading", g:roles())
  end)

  for name, options in pairs({
    ["early failover is off"] = { delays = { -1, -1, -1 } },
    ["too few members know early failover"] = { old = { true } },
  }) do
    it("leads until syncLimit if " .. name, function()
      local g = group.new(THREE, options)
      isolate(g, 3)
      g:wait(8.5)
      assert.equal("1 following, 2 following, 3 leading", g:roles())
    end)
  end

  it("steps down as soon if it sees one follower's connection close", function()
    local g = group.new(THREE)
    for _, pipe in pairs(g.hosts[3].channels) do
      pipe.closed = pipe.peer.from == 1
    end
    g:settle()
    isolate(g, 3)
    g:wait(3.05)
    assert.equal("1 following, 2 leading", g:roles())
  end)

  it("keeps its role if one follower has been down for long and the other pauses", function()
    local g = group.new(THREE)
    g:kill(1)
    g:wait(10)
    local resume = stop(g, 2)
    g:wait(8)
    resume()
    g:wait(1)
    assert.same({ [2] = 1, [3] = 1 }, epochs(g))
  end)

  it("keeps its role if one follower has restarted and the other pauses", function()
    local g = group.new(THREE)
    g:kill(1)
    g:start(1)
    g:wait(1)
    stop(g, 2)
    g:wait(8)
    assert.same({ [1] = 1, [3] = 1 }, epochs(g))
  end)

  it("does not count its own pause", function()
    local g = group.new(THREE)
    local resume = { stop(g, 1), stop(g, 2), stop(g, 3) }
    g:wait(6)
    resume[3]()
    g:wait(2.5)
    resume[1]()
    resume[2]()
    g:wait(5)
    assert.same({ 1, 1, 1 }, epochs(g))
  end)
end)

describe("an election succeeds", function()
  for _, seconds in ipairs({ 1.1, 4 }) do
    it(("although connecting to a quorum port takes %g s"):format(seconds), function()
      local g, waiting = group.new(THREE), {}
      function g.dial(_, from, found)
        if found.port ~= "quorum" then
          return group.dial(g, from, found)
        end
        table.insert(waiting, { due = g.now + seconds, from = from, found = found })
      end
      g:kill(3)
      g:start(3)
      for _ = 1, seconds < 2 and 20 or 200 do
        g:wait(0.1)
        while waiting[1] and waiting[1].due <= g.now do
          local call = table.remove(waiting, 1)
          group.dial(g, call.from, call.found)
        end
      end
      assert.matches("leading", g:roles())
    end)
  end

  for name, refuse in pairs({
    refuses = function(_, from, found) from.member:failed(found.number, "refuses") end,
    closes = function(g, from, found)
      group.dial(g, from, found)
      close_quorum_connections(g, found.id)
    end,
  }) do
    it(("within 3 s, although the old leader has the best vote and its quorum port %s all"):format(name), function()
      local g = group.new(THREE)
      function g.dial(_, from, found)
        return (found.port == "quorum" and found.id == 3 and refuse or group.dial)(g, from, found)
      end
      close_quorum_connections(g, 3)
      g:wait(3)
      assert.matches("^1 following, 2 leading", g:roles())
    end)
  end

  it("and a winner that was replaced before any follower connected joins its successor", function()
    local g = group.new(THREE)
    for id = 1, 3 do
      g:kill(id)
    end
    function g.dial(_, from, found)
      if found.port == "election" or found.id ~= 3 then
        group.dial(g, from, found)
      end
    end
    for id = 1, 3 do
      g:start(id)
    end
    g:wait(0.5)
    local continue = stop(g, 3)
    g:wait(1.5)
    continue()
    g:wait(2)
    assert.equal("1 following, 2 leading, 3 following", g:roles())
  end)

  it("at once, although its winner was abandoned as leader a moment ago", function()
    local g = group.new(THREE)
    local continue = stop(g, 3)
    g:wait(1.3)
    continue()
    g:wait(0.5)
    g:kill(2)
    g:wait(0.5)
    assert.equal("1 following, 3 leading", g:roles())
  end)
end)

describe("a follower that restarts", function()
  it("rejoins at once, although the other follower is partitioned", function()
    local g = group.new(THREE)
    isolate(g, 2)
    g:kill(1)
    g:start(1)
    g:wait(1.5)
    local client = g:client(1)
    group.create(client, "/a")
    g:settle()
    assert.same({ 0 }, group.codes(client))
  end)
end)

describe("no election is caused by", function()
  it("a large write that takes 5 s to reach the followers", function()
    local g = group.new(THREE)
    local client, links = g:client(3), {}
    for id = 1, 2 do
      for _, pipe in pairs(g.hosts[id].channels) do
        if pipe.port == "quorum" then
          local link = { to = pipe, bytes = "" }
          links[id], pipe.peer.feed = link, function(_, bytes) link.bytes = link.bytes .. bytes end
        end
      end
    end
    client:ask(5, "\0\0\0\1/\0\15\0\0" .. ("x"):rep(15 * 65536) .. ("\255"):rep(4))
    for _ = 1, 60 do
      g:wait(0.1)
      for _, link in ipairs(links) do
        link.to.input, link.bytes = link.to.input .. link.bytes:sub(1, 20000), link.bytes:sub(20001)
      end
    end
    assert.same({ 1, 1, 1 }, epochs(g))
    assert.same({ 0 }, group.codes(client))
  end)

  it("a follower with a bad link", function()
    local g = group.new(THREE)
    local before = epochs(g)
    g:cut(1, 3)
    g:wait(8)
    g.cuts = {}
    g:wait(3)
    assert.same(before, epochs(g))
    assert.equal("", g.hosts[1]:told("lost"))
  end)

  it("two followers whose links fail in turn", function()
    local g = group.new(THREE)
    for _, id in ipairs({ 1, 2, 1, 2 }) do
      g.cuts = {}
      g:wait(0.01)
      g:cut(id, 3)
      g:wait(2)
    end
    assert.equal("", g.hosts[1]:told("lost") .. g.hosts[2]:told("lost"))
  end)

  it("a pause of all followers within the failoverDelay that the production guide recommends", function()
    local delay = tonumber(files.read("docs/operating/production.md"):match("`failoverDelay=(%d+)`"))
    local function pause(seconds, delays)
      local g = group.new(THREE, { delays = delays })
      local client = g.hosts[3]:connect(nil, nil, 30000)
      g:wait(2)
      local one, two = stop(g, 1), stop(g, 2)
      g:wait(seconds)
      one()
      two()
      g:wait(2)
      group.create(client, "/after")
      g:settle()
      return { epochs = epochs(g), codes = group.codes(client), ended = client.ended }
    end
    assert.same({ 2, 2, 2 }, pause(4).epochs)
    for _, seconds in ipairs({ 4, delay / 1000 }) do
      assert.same({ epochs = { 1, 1, 1 }, codes = { 0 } }, pause(seconds, { delay, delay, delay }))
    end
  end)

  it("a pause of all members, if the leader continues last", function()
    local g = group.new(THREE)
    local before = epochs(g)
    local one, two, three = stop(g, 1), stop(g, 2), stop(g, 3)
    g:wait(5)
    one()
    two()
    g:wait(0.5)
    three()
    g:wait(2)
    assert.same(before, epochs(g))
  end)
end)

describe("after an early failover, a session of 10 s whose client is at the old leader #heavy", function()
  --- Seconds from the partition until server 2 has seen the session expire.
  local function lifetime(g, meanwhile)
    local began = g.now
    repeat
      g:wait(0.5)
      for _, one in pairs(g.hosts) do
        one.server:tick()
      end
      g:settle()
      if meanwhile and g.now >= began + 3 then
        meanwhile = meanwhile()
      end
    until g.hosts[2].server:info().sessions == 0 or g.now > began + 60
    return g.now - began
  end

  local function partitioned(ids, old)
    local g = group.new(ids, { old = old })
    g:client(#ids)
    isolate(g, #ids)
    return g
  end

  local function assert_between(low, high, seconds)
    assert(low <= seconds and seconds <= high, seconds)
  end

  it("expires after its timeout if every member confirms pings with a quorum", function()
    assert_between(11, 13.5, lifetime(partitioned(THREE)))
  end)

  it("lives on while a member that does not could answer its pings", function()
    assert_between(25, 27.5, lifetime(partitioned(THREE, { [3] = true })))
    local g = partitioned(FIVE, { [1] = true })
    isolate(g, 1)
    assert_between(25, 27.5, lifetime(g))
  end)

  it("lives on if that member is a follower that has restarted under the old leader", function()
    local g = group.new(FIVE, { old = { true } })
    g:kill(1)
    g:start(1)
    g:wait(60)
    g:client(5)
    isolate(g, 1)
    isolate(g, 5)
    assert_between(25, 27.5, lifetime(g))
  end)

  it("lives on under a later leader that has restarted meanwhile", function()
    local g = partitioned(FIVE, { [5] = true })
    assert_between(25, 27.5, lifetime(g, function()
      g:kill(3)
      g:kill(4)
      g:start(4)
    end))
    assert.same({ 3, "leading" }, { g:status(4).epoch, g:status(4).state })
  end)

  it("is not left to a leader that would not spare it", function()
    local g = group.new(FIVE, { old = { [4] = true, [5] = true } })
    g:client(5)
    isolate(g, 5)
    g:kill(4)
    g:start(4)
    g:wait(1.5)
    assert.equal("leading", g:status(3).state)
    g:kill(3)
    g:wait(5)
    assert.equal("looking", g:status(1).state)
    assert.matches("; zk4 is not elected until syncLimit has passed", g.hosts[1].member:why(), 1, true)
    g:wait(12)
    assert.equal("leading", g:status(4).state)
  end)

  it("is spared no longer once that member looks for a leader", function()
    local g = partitioned(THREE, { [3] = true })
    assert_between(13, 16, lifetime(g, function()
      g.cuts = {}
    end))
  end)
end)

describe("four of five servers elect a leader #heavy", function()
  for _, gone in ipairs({ false, 3 }) do
    it("although the best candidate reaches only one of them" .. (gone and ", and one is down" or ""), function()
      local g = group.new(FIVE)
      for id = 1, 5 do
        g:kill(id)
      end
      for id = 1, 3 do
        g:cut(5, id)
      end
      for id = 1, 5 do
        if id ~= gone then
          g:start(id)
        end
      end
      g:wait(3)
      local client = g:client(1)
      group.create(client, "/a")
      g:settle()
      assert.same({ 0 }, group.codes(client))
    end)
  end

  it("although the winner of the election then reaches only one of them, and one is down", function()
    local g = group.new({ 1, 2, 3, 4, 5 })
    for id = 1, 5 do
      g:kill(id)
    end
    for _, id in ipairs({ 1, 2, 4, 5 }) do
      g:start(id)
    end
    function g.dial(_, from, found) -- the others' dials get no answer
      if found.port == "election" or found.id ~= 5 or from.options.id == 4 then
        group.dial(g, from, found)
      end
    end
    g:wait(0.5)
    assert.equal("leading", g:status(5).state)
    g:wait(2.5)
    assert.matches("^1 following, 2 following, 4 leading", g:roles())
  end)
end)

describe("a member whose disk was slow", function()
  local function slow_down(g, id)
    g.stalled[id] = true
    group.create(g:client(3), "/a" .. id)
    g:wait(2)
    g.stalled[id] = nil
    g:settle()
  end

  it("supports another candidate", function()
    local g = group.new(THREE)
    slow_down(g, 2)
    g:kill(3)
    g:wait(0.5)
    assert.equal("1 leading, 2 following", g:roles())
  end)

  it("stands after a second if no other does", function()
    local g = group.new(THREE)
    slow_down(g, 1)
    slow_down(g, 2)
    g:kill(3)
    g:wait(0.9)
    assert.equal("", g:roles())
    g:wait(0.5)
    assert.equal("1 following, 2 leading", g:roles())
  end)

  it("supports no candidate with a shorter log", function()
    local g = group.new(THREE)
    g:cut(1, 3)
    slow_down(g, 2)
    g:kill(3)
    g:wait(2)
    assert.equal("1 following, 2 leading", g:roles())
    assert.is_table(g.hosts[1]:nodes()["/a2"])
  end)
end)
