-- The core while things go wrong, by seeds; and that each of its rules finds what breaks it: rules
-- read histories, so histories are doctored until they complain.
local checks = require("sim.core.checks")
local histories = require("sim.core.history")
local reference = require("sim.reference")
local trial = require("sim.core_trial")

local FIRST, LAST = require("support.seeds")(40)

describe("the core", function()
  it(("keeps its promises with seeds %d to %d"):format(FIRST, LAST), function()
    for seed = FIRST, LAST do
      local ok, message = trial(seed)
      assert.is_true(ok, ("%s: tools/sim core %d"):format(tostring(message), seed))
    end
  end)

  it("does the same again for the same seed", function()
    local first, second = select(3, trial(7)), select(3, trial(7))
    assert.equal(first.world.hash, second.world.hash)
    assert.equal(#first.history.list, #second.history.list)
  end)
end)

local unpack = table.unpack or unpack

-- Doctoring ----------------------------------------------------------------------

local function copy(from, changes)
  local to = {}
  for key, value in pairs(from) do
    to[key] = value
  end
  for key, value in pairs(changes or {}) do
    to[key] = value
  end
  return to
end

-- The place of the first entry of this kind, behind `from`, that `test` is true of.
local function find(list, kind, test, from)
  for i = (from or 0) + 1, #list do
    local entry = list[i]
    if entry.kind == kind and (not test or test(entry, i)) then
      return i, entry
    end
  end
end

-- With the entry at `at` changed, by what changes(entry) gives; nil where there is none.
local function with(list, at, changes)
  if at then
    list[at] = copy(list[at], type(changes) == "function" and changes(list[at]) or changes)
    return list
  end
end

local function without(list, at)
  if at then
    table.remove(list, at)
    return list
  end
end

local function killed(list, who)
  return find(list, "killed", function(entry) return entry.who == who end)
end

-- The first reply behind `at` of the same client.
local function next_reply(list, at, test)
  return find(list, "reply", function(entry)
    return entry.who == list[at].who and entry.zxid and (not test or test(entry))
  end, at)
end

local function one_shot(entry)
  return entry.zxid and entry.kinds < 8
end

-- The event of a one-shot watch, and a reply behind it that is as new: no other event in between.
local function event_and_reply(list)
  local reply
  local event = find(list, "watch", function(entry, i)
    reply = one_shot(entry) and next_reply(list, i)
    return reply and list[reply].zxid >= entry.zxid
  end)
  return event, reply
end

local function expiry(list)
  local forced = {}
  for _, entry in ipairs(list) do
    forced[entry.kind == "forced" and entry.session or 0] = true
  end
  return find(list, "logged", function(entry)
    return entry.type == -11 and entry.xid == 0 and not forced[entry.session]
  end)
end

local function change_last_tree(list, fn)
  for at = #list, 1, -1 do
    if list[at].kind == "tree" then
      local nodes = copy(list[at].nodes)
      fn(nodes, list[at])
      return with(list, at, { nodes = nodes })
    end
  end
end

-- The reply to a request that `test` is true of.
local function reply_to(list, test)
  local requests, sessions = histories.requests(list)
  return find(list, "reply", function(entry)
    local request = entry.zxid and requests[sessions[entry.who]][entry.xid]
    return request and test(request.operation, entry)
  end)
end

local function shows_data(list)
  return reply_to(list, function(operation, reply)
    return operation.kind == "get" and not reply.code
  end)
end

local CASES = {
  { rule = "one end for each request", name = "one that ends twice", doctor = function(list)
    local at, entry = find(list, "reply")
    table.insert(list, at + 1, entry)
    return list
  end },
  { rule = "one end for each request", name = "one that never ends", doctor = function(list)
    return without(list, find(list, "reply", function(entry)
      return not killed(list, entry.who)
    end))
  end },
  { rule = "one end for each request", name = "one that ends when its client is done",
    doctor = function(list)
      local reply
      local over = find(list, "over", function(entry)
        reply = find(list, "reply", function(other) return other.who == entry.who end)
        return reply
      end)
      if over then
        table.insert(list, over, table.remove(list, reply))
        return list
      end
    end },
  { rule = "one end for each request", name = "the end of none", doctor = function(list)
    return with(list, find(list, "reply"), { xid = 100000 })
  end },

  { rule = "order", name = "replies that changed places", doctor = function(list)
    local first = find(list, "reply", function(entry, i)
      return entry.zxid and next_reply(list, i)
    end)
    local second = next_reply(list, first)
    list[first], list[second] = list[second], list[first]
    return list
  end },
  { rule = "order", name = "writes that changed places", doctor = function(list)
    local log, second = histories.log(list), nil
    local first = find(list, "logged", function(entry, i)
      second = entry.xid > 0 and find(list, "logged", function(other)
        return other.session == entry.session and other.xid > entry.xid
      end, i)
      return second and log[#log].zxid > list[second].zxid
    end)
    local xid = list[first].xid
    with(list, first, { xid = list[second].xid })
    return with(list, second, { xid = xid })
  end },

  { rule = "order", name = "answers that changed places", doctor = function(list)
    local first = find(list, "said", function(entry) return entry.xid > 0 end)
    return with(list, first, { xid = 100000 })
  end },
  { rule = "order", name = "what no server sends", doctor = function(list)
    return with(list, find(list, "state"), { reason = "protocol" })
  end },

  { rule = "zxids", name = "a client that sees an older one", doctor = function(list)
    local last
    local first = find(list, "reply", function(entry, i)
      last = entry.zxid and next_reply(list, i, function(other) return other.zxid > entry.zxid end)
      return last
    end)
    return with(list, last, { zxid = list[first].zxid - 1 })
  end },
  { rule = "zxids", name = "a session that is sent an older one", doctor = function(list)
    local _, last = find(list, "said", function(entry) return entry.zxid > 10 end)
    table.insert(list, copy(last, { zxid = last.zxid - 1 }))
    return list
  end },
  { rule = "zxids", name = "a sync that misses what is known", doctor = function()
    local write = { kind = "set", path = "/" }
    return {
      { kind = "submit", who = "a", xid = 1, operation = write },
      { kind = "reply", who = "a", xid = 1, zxid = 5 },
      { kind = "submit", who = "b", xid = 1, operation = { kind = "sync", path = "/" } },
      { kind = "reply", who = "b", xid = 1, zxid = 4 },
    }
  end },

  { rule = "zxids", name = "a sync that misses what is on its way", doctor = function()
    return {
      { kind = "logged", zxid = 7 },
      { kind = "heard", session = "b", xid = 1, op = 9 },
      { kind = "said", session = "b", xid = 1, zxid = 6 },
    }
  end },

  { rule = "durability", name = "a crash that loses what was told", doctor = function(list)
    return with(list, find(list, "crashed", function(entry) return entry.count > 0 end),
      { count = 0 })
  end },
  { rule = "durability", name = "what is told before it is on the disk", doctor = function(list)
    return without(list, find(list, "durable", function(entry) return entry.zxid > 10 end))
  end },
  { rule = "durability", name = "a write that was answered and is lost", doctor = function(list)
    local _, sessions = histories.requests(list)
    local _, reply = reply_to(list, function(operation) return reference.WRITES[operation.kind] end)
    return with(list, find(list, "logged", function(entry)
      return entry.session == sessions[reply.who] and entry.xid == reply.xid
    end), { xid = 100000 })
  end },
  { rule = "durability", name = "a write that was surely not sent", doctor = function(list)
    return with(list, reply_to(list, function(operation)
      return reference.WRITES[operation.kind]
    end), { code = "NOTCONNECTED", zxid = false })
  end },
  { rule = "durability", name = "a transaction that is missing between two", doctor = function(list)
    return without(list, find(list, "logged", function(entry)
      return entry.zxid > 2 and entry.type == -10
    end))
  end },

  { rule = "expiry", name = "a session that ends too early", doctor = function(list)
    return with(list, expiry(list), function(entry) return { at = entry.at - 4 } end)
  end },
  { rule = "expiry", name = "a session that ends too late", doctor = function(list)
    return with(list, expiry(list), function(entry) return { at = entry.at + 4.1 } end)
  end },
  { rule = "expiry", name = "a session that ends while its client is sure of it",
    doctor = function(list)
      local at = expiry(list)
      return with(list, find(list, "believed", nil, at), function(entry)
        return at and { to = entry.at + 0.1, session = list[at].session }
      end)
    end },
  { rule = "expiry", name = "a session that does not end", doctor = function(list)
    return without(list, expiry(list))
  end },

  { rule = "ephemerals", name = "a node that outlives its session", doctor = function(list)
    return with(list, find(list, "logged", function(entry)
      return entry.type == -11 and entry.paths[1]
    end), function(entry)
      return { paths = { unpack(entry.paths, 2) } }
    end)
  end },
  { rule = "ephemerals", name = "a node that goes with another's session", doctor = function(list)
    return with(list, find(list, "logged", function(entry) return entry.type == -11 end),
      function(entry)
        return { paths = { "/zookeeper", unpack(entry.paths) } }
      end)
  end },
  { rule = "ephemerals", name = "a node that is seen when its session is gone",
    doctor = function(list)
      local _, gone = find(list, "logged", function(entry) return entry.type == -11 end)
      return change_last_tree(list, function(nodes)
        local node = nodes["/zookeeper"]
        nodes["/zookeeper"] = copy(node, {
          stat = copy(node.stat, { ephemeral_owner = gone.session }),
        })
      end)
    end },
  { rule = "ephemerals", name = "a start that has lost a node", doctor = function(list)
    return with(list, find(list, "started", function(entry) return entry.ephemerals > 0 end),
      function(entry) return { ephemerals = entry.ephemerals - 1 } end)
  end },
  { rule = "ephemerals", name = "a start that has lost a session", doctor = function(list)
    return with(list, find(list, "started", function(entry) return entry.sessions > 0 end),
      function(entry) return { sessions = entry.sessions - 1 } end)
  end },

  { rule = "answers", name = "other data", doctor = function(list)
    return with(list, shows_data(list), { a = "of another" })
  end },
  { rule = "answers", name = "another stat", doctor = function(list)
    return with(list, shows_data(list), function(reply)
      return { b = copy(reply.b, { version = 1000 }) }
    end)
  end },
  { rule = "answers", name = "another code", doctor = function(list)
    return with(list, find(list, "reply", function(entry)
      return entry.zxid and entry.code == "NONODE"
    end), { code = "NOAUTH" })
  end },
  { rule = "answers", name = "a read of another time", doctor = function(list)
    return with(list, shows_data(list), function(reply) return { zxid = reply.b.mzxid - 1 } end)
  end },
  { rule = "answers", name = "a logged write that has to fail", doctor = function(list)
    return with(list, find(list, "logged", function(entry) return entry.type == -1 end),
      { type = 5 })
  end },
  { rule = "answers", name = "a logged failure of what works", doctor = function(list)
    return with(list, find(list, "logged", function(entry) return entry.type == 15 end),
      { type = -1, code = -101 })
  end },
  { rule = "answers", name = "a write that nobody asked for", doctor = function(list)
    return with(list, find(list, "logged", function(entry) return entry.xid > 0 end),
      { xid = 100000 })
  end },
  { rule = "answers", name = "a transaction of another time", doctor = function(list)
    return with(list, find(list, "logged"), function(txn) return { time = txn.time + 1000 } end)
  end },
  { rule = "answers", name = "a node that is taken off before its time", doctor = function(list)
    return with(list, find(list, "logged", function(entry) return entry.type == 20 end),
      { path = "/zookeeper/quota" })
  end },
  { rule = "answers", name = "a node that is lost in the end", doctor = function(list)
    return change_last_tree(list, function(nodes) nodes["/zookeeper/quota"] = nil end)
  end },
  { rule = "answers", name = "a node that comes from nowhere", doctor = function(list)
    return change_last_tree(list, function(nodes) nodes["/nowhere"] = nodes["/"] end)
  end },
  { rule = "answers", name = "a node with another access list", doctor = function(list)
    return change_last_tree(list, function(nodes) nodes["/"] = copy(nodes["/"], { perms = 1 }) end)
  end },
  { rule = "answers", name = "half of a transaction after a crash", doctor = function(list)
    return with(list, find(list, "tree", function(entry) return entry.nodes["/a"] end),
      function(entry)
        local nodes = copy(entry.nodes)
        nodes["/a"] = nil
        return { nodes = nodes }
      end)
  end },

  { rule = "events before data", name = "an event behind the data", doctor = function(list)
    local event, reply = event_and_reply(list)
    if event then
      table.insert(list, reply, table.remove(list, event))
      return list
    end
  end },
  { rule = "events before data", name = "an event that never comes", doctor = function(list)
    return without(list, (event_and_reply(list)))
  end },
  { rule = "events before data", name = "an event for a watch that is gone",
    doctor = function(list)
      local at, event = find(list, "watch", function(entry) return entry.kinds == 1 end)
      if at then
        table.insert(list, at + 1, event)
        return list
      end
    end },
  { rule = "events before data", name = "an event of nothing", doctor = function(list)
    return with(list, find(list, "watch", one_shot), function(event)
      return { zxid = event.zxid + 1 }
    end)
  end },
  { rule = "events before data", name = "an event that a lasting watch misses",
    doctor = function(list)
      local reply
      return without(list, find(list, "watch", function(entry, i)
        reply = entry.zxid and entry.kinds >= 8 and next_reply(list, i)
        return reply and not find(list, "state", function(other, at)
          return other.who == entry.who and at < reply
        end, i)
      end))
    end },
}

describe("the rules of the core #once #heavy", function()
  local lists = {}

  -- A fresh copy of what happened with a seed.
  local function history_of(seed)
    lists[seed] = lists[seed] or select(3, trial(seed)).history.list
    return copy(lists[seed])
  end

  local function rule_of(name)
    for _, rule in ipairs(checks.RULES) do
      if rule.name == name then
        return rule.check
      end
    end
  end

  for _, case in ipairs(CASES) do
    it(("%s: find %s"):format(case.rule, case.name), function()
      local check, doctored = rule_of(case.rule), nil
      for seed = 1, 20 do -- until one has what it takes
        doctored = case.doctor(history_of(seed))
        if doctored then
          break
        end
      end
      assert.is_string(check(assert(doctored, "no seed has what this needs")))
    end)
  end

  it("expiry: let a session last whose client was heard, though no answer ever left", function()
    local function judge(kind)
      return rule_of("expiry")({
        { at = 0, kind = "started", count = 0, sessions = 0, ephemerals = 0, tick = 2 },
        { at = 0, kind = "logged", type = -10, session = "0x1", xid = 0, timeout = 4 },
        { at = 5, kind = kind, session = "0x1" },
        { at = 10, kind = "logged", type = -11, session = "0x1", xid = 0, paths = {} },
      })
    end
    assert.is_nil(judge("returns"))
    assert.matches("expired at 10.000, later than 8.000", judge("quiet"), 1, true)
  end)
end)

-- A history that is told: two sessions, and what they do without a fault.
local function tell()
  local world = { time = 0 }
  local history, tree, xids = histories.new(world), reference.new(), {}
  local story = { list = history.list, zxid = 0 }

  local function submit(who, operation)
    xids[who] = (xids[who] or 0) + 1
    history:note("submit", { who = who, xid = xids[who], operation = operation })
    return xids[who]
  end

  local function logged(session, xid, type)
    story.zxid = story.zxid + 1
    tree:begin(story.zxid, 1e12)
    history:note("logged", { session = session, xid = xid, zxid = story.zxid, time = 1e12,
      type = type, timeout = 10, paths = {} })
  end

  local function reply(who, xid, code, a, b)
    history:note("reply", { who = who, xid = xid, zxid = story.zxid, code = code, a = a, b = b })
  end

  function story.connect(who)
    logged(who, 0, -10)
    tree:open(who)
    story.state(who, "connected")
  end

  function story.state(who, state)
    history:note("state", { who = who, state = state, session = who })
  end

  function story.write(who, operation)
    local xid = submit(who, operation)
    logged(who, xid, 1)
    reply(who, xid, tree:write(operation, who))
  end

  function story.read(who, operation)
    reply(who, submit(who, operation), tree:read(operation, who))
  end

  function story.watch(who, type, path, kinds, zxid)
    history:note("watch", { who = who, type = type, path = path, kinds = kinds, zxid = zxid })
  end

  return story
end

describe("a watch over a reconnection #once", function()
  local function meanwhile(told)
    local story = tell()
    story.connect("a")
    story.connect("b")
    story.write("a", { kind = "create", path = "/n", data = "1" })
    story.read("a", { kind = "get", path = "/n", watch = true })
    story.state("a", "disconnected")
    story.write("b", { kind = "set", path = "/n", data = "2" })
    story.state("a", "connected")
    if told then
      story.watch("a", "changed", "/n", 1)
    end
    story.read("a", { kind = "get", path = "/n" })
    return checks.all(story.list)
  end

  it("may be told without a zxid", function()
    assert.is_true(meanwhile(true))
  end)

  it("is told before what has changed is shown", function()
    local ok, message = meanwhile(false)
    assert.is_nil(ok)
    assert.matches("^events before data: a sees that /n has changed", message)
  end)
end)
