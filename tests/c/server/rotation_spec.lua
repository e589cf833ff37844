-- What one turn of the loop does, with a clock that advances by 0.1 ms with each report of progress.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local op = host.op
local STEP_US = 100

--- Feeds `count` equal requests at once.
local function burst(c, count, operation, fields)
  for _ = 1, count do
    c:expect(7, operation)
  end
  c:feed(host.request_frame(7, operation, fields):rep(count))
end

local function ephemerals(c, prefix, count)
  local operations = {}
  for i = 1, count do
    operations[i] = { op = op.create, path = prefix .. i, data = "", acl = host.OPEN_ACL, flags = 1 }
  end
  c:send("multi", { operations = operations })
  c.host:settle()
end

describe("a burst of reads", function()
  local h, new = host.for_each(after_each, { step_us = STEP_US })
  local bystander, crowd

  before_each(function()
    new()
    bystander, crowd = h:attach(), {}
    bystander:ask("create", { path = "/large", data = ("x"):rep(200000), acl = host.OPEN_ACL })
    for i = 1, 60 do
      crowd[i] = h:attach()
    end
  end)

  local function replies()
    local counts = {}
    for i, c in ipairs(crowd) do
      c.replies = (c.replies or 0) + #c:receive()
      counts[i] = c.replies
    end
    table.sort(counts)
    return counts
  end

  it("is served in rotation, while a bystander is answered at once #heavy", function()
    for _, c in ipairs(crowd) do
      burst(c, 600, op.get, { path = "/" })
    end
    assert.is_false(h.server:reads(crowd[60].number))
    bystander:get("/")
    assert.are.same({ "2 OK" }, bystander:brief())
    for _ = 1, 12 do
      h:turn()
    end
    local counts = replies()
    assert.is_true(counts[1] > 32 and counts[50] < 2 * counts[1] and counts[50] < 600, table.concat(counts, " "))
    h:settle()
    assert.are.equal(600, replies()[1])
    assert.is_true(h.server:reads(crowd[60].number))
  end)

  it("of one large reply each takes several turns", function()
    for _, c in ipairs(crowd) do
      c:get("/large")
    end
    h:turn()
    assert.are.equal(0, replies()[20])
    h:settle()
    assert.are.equal(1, replies()[1])
  end)

  it("that waits behind a sync takes several turns too, and a later write stays behind it", function()
    bystander:set("/", "")
    for _, c in ipairs(crowd) do
      h:turn()
      c:send("sync", { path = "/" })
      c:get("/large")
    end
    h:log()
    h:commit()
    assert.are.same({ "1 OK" }, crowd[60]:brief())
    crowd[60]:set("/large", "new")
    h:settle()
    local answers = crowd[60]:receive()
    assert.are.same({ 2, 200000, 3 }, { answers[1].xid, #answers[1].result.data, answers[2].xid })
  end)

  it("costs no session of a client that waits for its turn", function()
    for _, c in ipairs(crowd) do
      c:get("/large")
    end
    for _ = 1, 300 do
      h:set_time(h.now + 100)
      crowd[60]:ping_early()
      h.server:tick()
    end
    h:settle()
    assert.is_true(h.server:has_session(crowd[60].session))
  end)

  it("stops taking requests of clients that do not read, long before each has 4 MiB #heavy", function()
    for _, c in ipairs(crowd) do
      c.stuck = true
      burst(c, 30, op.get, { path = "/large" })
    end
    h:settle()
    assert.is_true(h.server:count().memory_bytes < 100 * 1024 * 1024)
    for _, c in ipairs(crowd) do
      c.stuck = false
      c:take_output()
      c.bytes, c.asked = "", {}
    end
    h:settle()
    assert.are.equal(0, h.server:count().outstanding)
    assert.is_true(h.server:count().bytes_out > 60 * 30 * 200000)
  end)
end)

describe("commits with many watchers", function()
  local h, new = host.for_each(after_each, { step_us = STEP_US })

  local function watchers(count)
    local list = {}
    for i = 1, count do
      list[i] = h:attach()
      list[i]:ask("add_watch", { path = "/", kind = 1 })
    end
    return list
  end

  it("are applied over several turns, and every watcher gets every event", function()
    new()
    local writer, list = h:attach(), watchers(50)
    h:turn()
    burst(writer, 100, op.set, { path = "/", data = "", version = -1 })
    assert.are.equal(100, h:log())
    h:commit()
    local first = #writer:receive()
    assert.is_true(first > 0 and first < 50, first .. " replies")
    h:settle()
    assert.are.equal(100, first + #writer:receive())
    assert.are.equal(100, #list[50]:receive())
  end)

  it("are prepared only a few at a time, so that another client's write does not queue behind all", function()
    new({ step_us = 1 })
    local writer, other = h:attach(), h:attach()
    writer:create("/a")
    watchers(500)
    burst(writer, 900, op.set, { path = "/a", data = "", version = -1 })
    other:set("/a", "")
    assert.are.equal(101 + 1, h:log())
  end)

  it("slow a writer down while its watchers read too slowly, but not if they do not read at all #heavy", function()
    new()
    local writer, list = h:attach(), watchers(8)
    local fields = { path = "/" .. ("n"):rep(50000), data = "", version = -1 }
    writer:create(fields.path)
    for _, c in ipairs(list) do
      c.stuck = true
    end
    burst(writer, 100, op.set, fields)
    h:settle()
    burst(writer, 10, op.set, fields)
    h:turn()
    assert.are.equal(1, h:log())
    h:after(1100)
    h:settle()
    burst(writer, 10, op.set, fields)
    h:turn()
    assert.are.equal(10, h:log())
  end)
end)

describe("the watches of a closed connection", function()
  local h, new = host.for_each(after_each, { step_us = STEP_US })

  it("are removed over several turns, and fire for nobody meanwhile", function()
    new()
    local c, other = h:attach(), h:attach()
    for i = 1, 3000 do
      c:send("exists", { path = "/" .. i, watch = true })
    end
    h:settle()
    c:close()
    assert.is_true(h.server:count().watches > 1000)
    assert.are.equal(1, h.server:count().connections)
    assert.are.equal("OK", other:code("create", { path = "/3000", data = "", acl = host.OPEN_ACL }))
    assert.are.equal(0, h.server:count().watches)
  end)

  it("are removed faster than other clients can set new ones #heavy", function()
    new()
    local c, other, paths = h:attach(), h:attach(), {}
    for i = 1, 5000 do
      paths[i] = "/" .. i
      c:send("exists", { path = paths[i], watch = true })
    end
    h:settle()
    c:close()
    other:send("set_watches", { zxid = "0x0", data_watches = {}, exist_watches = paths, child_watches = {} })
    h:turn()
    assert.are.equal(5000, h.server:count().watches)
  end)
end)

describe("a mass expiry", function()
  local h, new = host.for_each(after_each)

  it("is prepared in batches, and a client's write queues behind only one of them #heavy", function()
    new()
    for i = 1, 30 do
      local c = h:attach()
      ephemerals(c, "/" .. i .. "-", 500)
      c:close()
    end
    local survivor = h:attach({ timeout_ms = 40000 })
    h:after(9000)
    h:set_time(h.now + 3000)
    h.server:tick()
    survivor:set("/", "")
    assert.are.equal(9 + 1, h:log())
    h:set_time(h.server:deadline())
    h.server:tick()
    assert.are.equal(0, h:log()) -- the disk is slow
    assert.is_true(h.server:deadline() > h.now)
    h:commit()
    assert.are.same({ "1 OK" }, survivor:brief())
    h:after(10)
    assert.are.same({ 1, 0 }, { h.server:count().sessions, h.server:count().ephemerals })
  end)
end)

describe("a member that has not applied all commits", function()
  local all

  before_each(function()
    all = ensemble.new(1, { step_us = STEP_US })
  end)

  after_each(function()
    all:free()
  end)

  --- Commits large writes of a client at the leader. The follower has learned them. No turn follows.
  local function commit_writes(c)
    for i = 1, 200 do
      all.leader:turn()
      c:set("/", i .. ("x"):rep(40000))
    end
    all:propose()
    all:commit()
    local learner = all.learners[1]
    while all:hear(learner) do end
    all:sync(learner)
  end

  it("lets a client resume its session only once it can read its own writes", function()
    local c, follower = all:attach(all.leader), all.members[2]
    commit_writes(c)
    assert.is_true(follower.server:is_busy())
    local resumed = follower:connect()
    resumed:handshake({ session_id = c.session, password = c.password })
    resumed:get("/")
    all:forward(all.learners[1])
    all:answer(all.learners[1])
    while all:hear(all.learners[1]) do end
    assert.are.same({}, resumed:brief())
    for _ = 1, 20 do
      follower:turn()
      all:settle()
    end
    assert.are.equal("200x", resumed:receive()[2].result.data:sub(1, 4))
  end)

  it("makes a client wait that has seen a later zxid, also as the leader", function()
    commit_writes(all:attach(all.leader))
    assert.is_true(all.leader.server:is_busy())
    local c = all.leader:connect()
    c:handshake({ last_zxid_seen = all.leader.server:last_zxid() })
    for _ = 1, 20 do
      all.leader:turn()
      all:settle()
    end
    assert.are.same({ "session" }, c:brief())
  end)
end)
