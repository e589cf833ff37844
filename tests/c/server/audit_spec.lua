--- What the core tells the audit log: who has asked for which write, and what came of it. That these are
--- Apache's lines is held against a real server's in tests/interop/audit_spec.lua.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local op = host.op
local ACL = host.OPEN_ACL

-- Lines without their time, which is that of the server's clock.
local function lines_of(server)
  local text, lost = server:audit()
  local list = {}
  for line in text:gmatch("([^\n]*)\n") do
    local ms, rest = line:match("^(%d+) (.*)$")
    assert(tonumber(ms) >= host.WALL, line)
    list[#list + 1] = rest:gsub("\t", " ")
  end
  return list, lost
end

describe("the audit log", function()
  local c
  local h, begin = host.for_each(after_each, { audit_user = "zoe", ttl_nodes = true })
  local function new(options)
    begin(options)
    c = h:attach(nil, { address = "\10\0\0\7", port = 4000 })
  end

  local function who(users)
    return ("session=%s user=%s10.0.0.7 ip=10.0.0.7 "):format(c.session, users or "")
  end

  it("has a line for each write once it is durable, in their order", function()
    new()
    c:create("/a")
    c:create("/a")
    c:create("/s-", { flags = 3 })
    c:send("container", { path = "/c", data = "", acl = ACL, flags = 4 })
    c:send("ttl", { path = "/t", data = "", acl = ACL, flags = 5, ttl_ms = 1000 })
    c:set("/a", "x")
    c:get("/a")
    c:set("/none", "x")
    c:send("delete", { path = "/a", version = 7 })
    c:send("delete", { path = "/a", version = -1 })
    assert.are.same({}, (lines_of(h.server)))
    h:settle()
    assert.are.same({
      who() .. "operation=create znode=/a znode_type=persistent result=success",
      who() .. "operation=create znode=/a znode_type=persistent result=failure",
      who() .. "operation=create znode=/s-0000000001 znode_type=ephemeral_sequential result=success",
      who() .. "operation=create znode=/c znode_type=container result=success",
      who() .. "operation=create znode=/t znode_type=persistent_with_ttl result=success",
      who() .. "operation=setData znode=/a result=success",
      who() .. "operation=setData znode=/none result=failure",
      who() .. "operation=delete znode=/a result=failure",
      who() .. "operation=delete znode=/a result=success",
    }, (lines_of(h.server)))
    assert.are.same({}, (lines_of(h.server)))
  end)

  it("knows who has asked and gone at once", function()
    new()
    c:send("auth", { scheme = "digest", data = "bob:secret" })
    c:create("/a")
    c:set("/b", "")
    c:close()
    h:settle()
    assert.are.same({
      who("bob,") .. "operation=create znode=/a znode_type=persistent result=success",
      who("bob,") .. "operation=setData znode=/b result=failure",
    }, (lines_of(h.server)))
  end)

  it("has a line for each operation of a multi, or one for all that did not happen", function()
    new()
    c:send("multi", { operations = {
      { op = op.create, path = "/m", data = "", acl = ACL },
      { op = op.check, path = "/m", version = 0 },
      { op = op.create2, path = "/m/", data = "", acl = ACL, flags = 2 },
      { op = op.delete, path = "/m/0000000000", version = -1 },
    } })
    c:send("multi", { operations = {
      { op = op.create, path = "/n", data = "", acl = ACL }, { op = op.delete, path = "/o", version = -1 },
    } })
    h:settle()
    assert.are.same({
      who() .. "operation=create znode=/m znode_type=persistent result=success",
      who() .. "operation=create znode=/m/0000000000 znode_type=persistent_sequential result=success",
      who() .. "operation=delete znode=/m/0000000000 result=success",
      who() .. "operation=multiOperation result=failure",
    }, (lines_of(h.server)))
  end)

  it("tells no hash of a password, and which ephemeral nodes went with their session", function()
    new()
    c:create("/e", { flags = 1 })
    c:create("/f/g", { flags = 1 })
    c:send("set_acl", { path = "/e", version = -1, acl = {
      { permissions = 31, scheme = "digest", id = "bob:2nNTpe0nGOXDvNSUkNSTXFOXDvI=" },
      { permissions = 1, scheme = "world", id = "anyone" },
    } })
    h:settle()
    c:send("close")
    h:settle()
    local lines = lines_of(h.server)
    assert.are.equal(who() .. "operation=setAcl znode=/e acl=digest:bob:x:cdrwa,world:anyone:r result=success",
      lines[3])
    assert.are.same({ ("session=%s user=zoe operation=ephemeralZNodeDeletionOnSessionCloseOrExpire " ..
      "znode=/e result=success"):format(c.session) }, { lines[4], lines[5] })
  end)

  it("lets no name look like another line, field or colour", function()
    new()
    c:send("auth", { scheme = "digest", data = "eve\tip=1.1.1.1\nx:p" })
    c:create("/a\n\27[1m\194\155\\\195\188 =")
    c:create("/" .. ("l"):rep(5000))
    h:settle()
    local lines = lines_of(h.server)
    assert.are.equal(who("eve\\x09ip=1.1.1.1\\x0ax,") ..
      "operation=create znode=/a\\x0a\\x1b[1m\\xc2\\x9b\\x5c\195\188 = znode_type=persistent result=failure", lines[1])
    assert.is_truthy(lines[2]:find("znode=/" .. ("l"):rep(4095) .. "... znode_type=", 1, true))
  end)

  it("tells ten failed logins a second", function()
    new()
    for _ = 1, 12 do
      local d = h:attach()
      d:send("auth", { scheme = "none", data = "" })
    end
    local lines = lines_of(h.server)
    assert.are.equal(10, #lines)
    assert.is_truthy(lines[1]:find("^session=0x%x+ user=127.0.0.1 ip=127.0.0.1 operation=auth%l+ result=failure$"))
    h:set_time(h.now + 1000)
    h:attach():send("auth", { scheme = "none", data = "" })
    assert.are.equal(1, #lines_of(h.server))
  end)

  it("counts what nobody takes, and what finds no memory #heavy", function()
    new()
    local long = "/" .. ("l"):rep(4000)
    for _ = 1, 2100 do
      c:set(long, "")
    end
    h:settle()
    local lines, lost = lines_of(h.server)
    assert.are.equal(2100, #lines + lost)
    assert.is_true(lost > 0 and #lines > 2000)
    for fail = 1, 12 do
      local d = h:attach()
      h.server:fail(fail, fail)
      d:create("/f" .. fail)
      h.server:fail(0, 0)
      h:settle()
      local written = d.gone and 0 or 1
      lines, lost = lines_of(h.server)
      assert.are.equal(written, #lines + lost)
    end
  end)

  it("is none where nobody wants it", function()
    new({ audit_user = "" })
    c:create("/e", { flags = 1 })
    h:settle()
    c:send("close")
    h:settle()
    assert.are.same({}, (lines_of(h.server)))
  end)
end)

describe("the audit log of an ensemble", function()
  it("is written where the client is; each member tells of ephemeral nodes", function()
    local e = ensemble.new(1, { audit_user = "zoe" })
    local learner = e.learners[1].host
    local c, d = assert(e:attach(learner)), assert(e:attach(e.leader))
    c:send("auth", { scheme = "digest", data = "bob:secret" })
    c:create("/e-", { flags = 3 })
    c:set("/none", "")
    c:send("multi", { operations = { { op = op.create, path = "/m-", data = "", acl = ACL, flags = 2 } } })
    d:create("/d")
    e:settle()
    local whom = ("session=%s user=bob,127.0.0.1 ip=127.0.0.1 "):format(c.session)
    local lines = lines_of(learner.server)
    assert.are.same({
      whom .. "operation=create znode=/e-0000000001 znode_type=ephemeral_sequential result=success",
      whom .. "operation=setData znode=/none result=failure",
      whom .. "operation=create znode=/m-0000000002 znode_type=persistent_sequential result=success",
    }, { lines[1], lines[2], lines[3], lines[4] })
    assert.are.equal(1, #lines_of(e.leader.server))
    c:send("close")
    e:settle()
    for _, member in ipairs(e.members) do
      assert.are.equal(1, #lines_of(member.server))
    end
    e:free()
  end)
end)
