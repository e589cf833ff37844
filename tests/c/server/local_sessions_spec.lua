-- A leader of learners that use local sessions, as Apache ZooKeeper's do with localSessionsEnabled.
local codec = require("c.wire.codec")
local host = require("c.server.host")
local txn = require("zklua_testing").txn

local op = host.op
local CREATE_SESSION, ERROR, EXPIRED = -10, -1, -112
local SESSION = "0x900000000000001"

describe("a leader with local sessions", function()
  local h
  before_each(function()
    h = host.new({ waits = true, server_id = 1, local_sessions = true })
    h.server:serve("leader", 1)
    h:settle()
    h.payloads = {}
  end)
  after_each(function()
    h:free()
  end)

  local function forward(number, body, session)
    assert.equal("OK", h.server:forwarded(5, { session = session or SESSION, cxid = 1, op = number, body = body }))
  end

  local function creation(path, flags)
    return { op = op.create, path = path, data = "", acl = host.OPEN_ACL, flags = flags }
  end

  local function create(path, flags, session)
    forward(op.create, host.request_frame(1, op.create, creation(path, flags)):sub(13), session)
  end

  local function upgrade(session)
    forward(CREATE_SESSION, codec.int(10000), session)
  end

  --- Commits the new transactions, and returns their types; the code for an error.
  local function commit()
    h:log()
    h:commit()
    local results = {}
    for i, payload in ipairs(h.payloads) do
      local entry = txn.decode(payload)
      results[i] = entry.type == ERROR and entry.code or entry.type
    end
    h.payloads = {}
    return results
  end

  it("accepts writes of a session that it does not know, and keeps no session", function()
    create("/a")
    create("/a/b")
    create("/a")
    assert.same({ op.create, op.create, -110 }, commit())
    assert.equal(0, h.server:count().sessions)
  end)

  it("accepts those of server 1 if its own session ids are random", function()
    h:free()
    h = host.new({ waits = true, random_session_ids = true, local_sessions = true })
    h.server:serve("leader", 1)
    h:settle()
    h.payloads = {}
    create("/a", 0, "0x100000000000001")
    assert.same({ op.create }, commit())
  end)

  it("gives such a session no ephemeral node, also in a multi", function()
    local nodes = h.server:count().nodes
    create("/e", 1)
    create("/e", 3)
    forward(op.multi, host.request_frame(1, op.multi, { operations = { creation("/p"), creation("/e", 1) } }):sub(13))
    assert.same({ EXPIRED, EXPIRED, op.multi }, commit())
    assert.equal(nodes, h.server:count().nodes)
  end)

  it("accepts an ephemeral node before the upgrade is committed, and deletes it at the expiry", function()
    upgrade()
    create("/e", 1)
    upgrade()
    assert.same({ CREATE_SESSION, op.create, -8 }, commit())
    assert.equal(1, h.server:count().ephemerals)
    h:after(14000)
    assert.same({ 0, 0 }, { h.server:count().sessions, h.server:count().ephemerals })
  end)

  it("closes a session whose upgrade is not committed", function()
    upgrade()
    create("/e", 1)
    forward(op.close, "")
    create("/late")
    assert.same({ CREATE_SESSION, op.create, op.close, EXPIRED }, commit())
    assert.same({ 0, 0 }, { h.server:count().sessions, h.server:count().ephemerals })
  end)

  it("forgets an upgrade that was not logged when it stops leading", function()
    upgrade()
    create("/e", 1)
    h.server:retire()
    h.server:serve("leader", 2)
    h:settle()
    h.payloads = {}
    create("/e", 1)
    assert.same({ EXPIRED }, commit())
  end)

  it("does not take a session that has ended, or one of its own, for a local one", function()
    upgrade()
    commit()
    h:after(14000)
    h.payloads = {}
    create("/late")
    create("/own", 0, "0x100000000000001")
    assert.same({ EXPIRED, EXPIRED }, commit())
  end)

  it("remembers the latest 16,384 sessions that have ended, and at most twice as many #heavy", function()
    local function id(number)
      return ("0x9%014x"):format(number)
    end
    local count = 2 * 16384 + 1
    for number = 1, count do
      upgrade(id(number))
      forward(op.close, "", id(number))
      h:log()
      h:commit()
      h.payloads = {}
    end
    create("/newest", 0, id(count))
    create("/kept", 0, id(count - 16384))
    create("/forgotten", 0, id(1))
    assert.same({ EXPIRED, EXPIRED, op.create }, commit())
  end)
end)
