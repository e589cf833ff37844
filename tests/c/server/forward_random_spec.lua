--- Random programs at a leader and two learners, with disks, links and clients that are slow in turn.
--- Every request is answered exactly once, in the order of its connection (pings when the leader has heard
--- of them), a session reads what it wrote, and in the end all servers hold the same. So it is where clients
--- go from one server to another and leaders from one epoch to the next, except that what a connection has
--- not answered when it ends is lost.
local codec = require("c.wire.codec")
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local op = host.op
local PING = -2 -- the xid of the answer
local REQUESTS, CLIENTS = 4000, 6 -- of a seed
local FIRST, LAST = require("support.seeds")(40, 1 / 4)
local SEEDS = LAST - FIRST + 1

local function expect(c, xid, check)
  c.expected[#c.expected + 1] = { xid = xid, check = check }
end

--- `before` is the connection whose session and node this one takes over.
local function start(e, i, random, before)
  local session = before and { session_id = before.session, password = before.password }
  local c = e:attach(random.pick(e.members), session) or assert(e:attach(random.pick(e.members)))
  c.node, c.expected, c.written = "/own" .. i, {}, before and before.written or 0
  c.pings = 0 -- that are not answered
  return c
end

local function node(random)
  return "/n" .. random.below(20)
end

local actions = {
  function(c) -- its own node, which only it writes
    c.written = c.written + 1
    local value = c.session .. ":" .. c.written
    c.value = value
    expect(c, c:set(c.node, value), function(answer)
      assert.are.equal(#value, answer.result.stat.data_length)
    end)
  end,
  function(c)
    local value = c.value
    expect(c, c:get(c.node), function(answer)
      assert.is_true(value == nil or answer.result.data == value)
    end)
  end,
  function(c, random) expect(c, c:create(node(random), { flags = random.below(4) })) end,
  function(c, random) expect(c, c:send("delete", { path = node(random), version = -1 })) end,
  function(c, random) expect(c, c:send("exists", { path = node(random), watch = true })) end,
  function(c, random)
    local path = node(random)
    expect(c, c:send("multi", { operations = {
      { op = op.create2, path = path, data = "m", acl = host.OPEN_ACL },
      { op = op.set, path = path, data = "mm", version = 0 },
    } }))
  end,
  function(c) expect(c, c:send("sync", { path = "/" })) end,
  function(c)
    c:send("ping")
    c.pings = c.pings + 1
  end,
  function(c) expect(c, c:send("get_children", { path = "/" })) end,
}

--- Gives how many requests were answered.
local function check_answers(c)
  local count = 0
  for _, answer in ipairs(c:receive()) do
    if answer.xid == PING then
      count, c.pings = count + 1, c.pings - 1
      assert.is_true(c.pings >= 0)
    elseif not answer.event then
      count = count + 1
      local first = table.remove(c.expected, 1)
      assert.are.equal(first.xid, answer.xid)
      if first.check then
        assert.are.equal(0, answer.code)
        first.check(answer)
      end
    end
  end
  return count
end

local function check_equal(e)
  local leader = e.leader.server
  for _, member in ipairs(e.members) do
    assert.are.equal(leader:zxid(), member.server:zxid())
    assert.are.equal(leader:digest(), member.server:digest())
    for _, what in ipairs({ "nodes", "ephemerals", "sessions" }) do
      assert.are.equal(leader:count()[what], member.server:count()[what], what)
    end
    assert.are.equal(0, member.server:count().outstanding)
    assert.is_nil(member.server:forwarded_ms())
  end
end

--- A client goes to another server, or ends its session, or everybody gets another leader.
local function disturb(e, clients, random)
  local i = random.below(#clients) + 1
  local c, what = clients[i], random.below(10)
  if what == 0 then
    e:change_leader(random.below(#e.members) + 1)
  elseif what < 4 and not c.gone then
    expect(c, c:send("close"))
    c.leaving = true -- what is sent behind it is never answered
  elseif what < 7 and not c.gone then
    c:close()
  else
    clients[i] = start(e, i, random, c) -- while the other is still there
  end
end

local function run(seed, count, disturbed)
  local random = codec.random(seed)
  local e = ensemble.new(2, { outstanding_max = random.pick({ 3, 20, 1000 }) })
  local clients, answered = {}, 0
  for i = 1, CLIENTS do
    clients[i] = start(e, i, random)
    clients[i]:create(clients[i].node)
  end
  e:settle()
  for _, c in ipairs(clients) do
    c:receive()
  end
  for _ = 1, count do
    local i = random.below(CLIENTS) + 1
    if disturbed and random.below(40) == 0 then
      disturb(e, clients, random)
    end
    if clients[i].gone then
      clients[i] = start(e, i, random, clients[i])
    end
    local c = clients[i]
    if not c.leaving then
      random.pick(actions)(c, random)
    end
    for _ = 1, random.below(4) do
      e:step(random)
    end
    answered = answered + check_answers(c)
  end
  e:settle()
  for _, c in ipairs(clients) do
    answered = answered + check_answers(c)
    assert.is_true(c.gone ~= nil or #c.expected == 0 and c.pings == 0)
  end
  check_equal(e)
  e:free()
  return answered
end

describe("a leader and two learners", function()
  it("answer every request once, in order, and hold the same in the end", function()
    local answered = 0
    for seed = FIRST, LAST do
      local ok, result = pcall(run, seed, REQUESTS)
      assert(ok, "seed " .. seed .. ": " .. tostring(result))
      answered = answered + result
    end
    assert.are.equal(SEEDS * REQUESTS, answered)
  end)

  it("do so while clients and leaders come and go", function()
    local answered = 0
    for seed = FIRST, LAST do
      local ok, result = pcall(run, seed, 1000, true)
      assert(ok, "seed " .. seed .. ": " .. tostring(result))
      answered = answered + result
    end
    assert.is_true(answered > SEEDS * 500)
  end)
end)
