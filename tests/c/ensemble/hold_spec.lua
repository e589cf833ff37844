-- When a member keeps its clients' connections through an election. The server's part: tests/c/server/hold_spec.lua.
local codec = require("c.wire.codec")
local group = require("c.ensemble.group")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local OP_EXISTS, NOTIFICATION = 3, -1

local function watch(client, path)
  client:ask(OP_EXISTS, codec.str(path) .. "\1")
end

--- "1 0, -1 0": the xid and the code of each reply.
local function replies(client)
  local list = {}
  for i, reply in ipairs(client.replies) do
    list[i] = reply.xid .. " " .. reply.code
  end
  return table.concat(list, ", ")
end

local function disconnect(all, a, b)
  for _, own in pairs(all.hosts[a].channels) do
    if own.peer.from == b and own.port == "quorum" then
      own.closed, own.peer.closed = true, true
    end
  end
end

describe("a learner that loses its leader", function()
  --- A client watches /a, which the leader has proposed to create. Another leader with `count` entries follows.
  local function fail_over(options, successor, count)
    local leader = leaders.new()
    options.leader = leader
    local h = host.new(options)
    h:settle()
    local client = h:connect()
    h:settle()
    watch(client, "/a")
    leader:propose("create", "/a", "")
    h:settle()
    h.leader = leader:successor(successor, count)
    h:close(h:open_channels()[1])
    function h:work()
      local kind = self.jobs[1] and self.jobs[1].kind
      assert.is_true(client.ended ~= nil or kind ~= "truncate" and kind ~= "renew", "held while the tree is replaced")
      return host.work(self)
    end
    h:after(1.5)
    assert.equal("serving", h.member:status().phase)
    return client, h
  end

  for _, observer in ipairs({ false, true }) do
    it("keeps its clients after a DIFF, which fires their watches: observer=" .. tostring(observer), function()
      local client, h = fail_over({ observer = observer }, {}, 2)
      assert.equal("DIFF, DIFF", h:told("sync"))
      assert.same({ "1 -101, -1 0" }, { replies(client), client.ended })
    end)
  end

  it("forwards an unanswered write to the next leader, although that has no transaction yet", function()
    local h = host.new({ leader = leaders.new() })
    h.leader:write("create", "/before", "")
    h:settle()
    local client = h:connect()
    h:settle()
    h.leader.options.silent = "REQUEST"
    group.create(client, "/a")
    h:settle()
    h.leader = h.leader:successor({})
    h:close(h:open_channels()[1])
    h:after(1.5)
    assert.same({ "1 0" }, { replies(client), client.ended })
  end)

  for _, way in ipairs({ "TRUNC", "SNAP" }) do
    it("closes them after " .. way .. ", and shows them nothing of the dropped proposal", function()
      local client, h = fail_over({}, { sync = way }, 1)
      assert.equal("DIFF, " .. way, h:told("sync"))
      assert.same({ "1 -101", "at once" }, { replies(client), client.ended })
    end)
  end
end)

describe("the clients of an ensemble", function()
  local all
  before_each(function()
    all = group.new({ 1, 2, 3 })
    assert.equal("1 following, 2 following, 3 leading", all:roles())
  end)

  it("stay connected when the leader is killed, and their lost writes happen once", function()
    local one, two = all:client(1), all:client(2)
    watch(one, "/two")
    watch(two, "/one")
    all:settle()
    all:kill(3)
    group.create(one, "/one")
    group.create(two, "/two")
    all:wait(1)
    assert.equal("1 following, 2 leading", all:roles())
    for _, client in ipairs({ one, two }) do
      table.sort(client.replies, function(a, b) return a.xid < b.xid end)
      assert.same({ "-1 0, 1 -101, 2 0" }, { replies(client), client.ended })
    end
  end)

  it("keep their sessions at the same leader after a follower reconnects to it", function()
    local client = all:client(2)
    group.create(client, "/before")
    all:settle()
    disconnect(all, 2, 3)
    all:wait(1)
    group.create(client, "/after")
    all:settle()
    assert.same({ "1 0, 2 0" }, { replies(client), client.ended })
  end)

  it("cannot write on a connection that they abandoned under the old leader", function()
    local abandoned = all:client(1)
    local password = abandoned.password
    local moved = all.hosts[2]:connect(abandoned.session, password)
    all:settle()
    assert.equal(abandoned.session, moved.session)
    all:kill(3)
    all:wait(1)
    group.create(abandoned, "/late")
    all:settle()
    watch(moved, "/late")
    group.create(moved, "/new")
    all:settle()
    assert.equal("at once", abandoned.ended)
    assert.same({ "1 -101, 2 0" }, { replies(moved), moved.ended })
  end)

  it("are disconnected by a learner that was paused just before the election", function()
    local stays, leaves, paused = all:client(2), all:client(1), all.hosts[1]
    all.hosts[1] = nil
    all:wait(1.5)
    all.hosts[1] = paused
    paused:set_time(all.now)
    all:kill(3)
    all:wait(1)
    assert.equal("1 following, 2 leading", all:roles())
    assert.same({ [2] = "at once" }, { stays.ended, leaves.ended })
  end)

  it("are disconnected at once by a member whose disk hangs", function()
    local client = all:client(1)
    all.stalled[1] = true
    group.create(client, "/a")
    all:wait(10.1)
    assert.equal("at once", client.ended)
  end)

  it("get no reply to a reconfig that the next leader completes", function()
    local client = all:client(1)
    all.withheld[3] = leaders.int(3) -- ACK
    group.reconfig(client, group.line(4, "observer"))
    all:settle()
    all:kill(3)
    all:wait(1)
    assert.matches("server.4=", all.hosts[1].member:list(), 1, true)
    assert.same({ "", "at once" }, { replies(client), client.ended })
  end)

  it("stay connected to a leader that a reconfig replaces, unless it is removed", function()
    local client = all:client(3)
    watch(client, "/zookeeper/config")
    group.reconfig(client, group.line(3, "observer"))
    all:wait(1)
    assert.matches("3 observing", all:roles())
    assert.is_nil(client.ended)
    assert.equal(NOTIFICATION, client.replies[2].xid)

    local leader = tonumber(all:roles():match("(%d) leading"))
    all:start(4, { 1, 2, 4 })
    group.reconfig(client, group.line(4))
    all:wait(5)
    local removed = all:client(leader)
    group.reconfig(client, nil, tostring(leader))
    all:wait(0.1)
    assert.same({ "at once" }, { removed.ended, client.ended })
  end)
end)
