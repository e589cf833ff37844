--- Who may end the session of somebody else, by deleting a path that stands for it, and what comes of that.
local ensemble = require("c.server.ensemble")
local host = require("c.server.host")

local SUPER = "super:xQJmxLMiHGwaqBvst5y6rkB6HQs=" -- of super:admin

describe("a session is ended by another", function()
  local h, victim

  before_each(function()
    h = host.new({ super_digest = SUPER, audit_user = "zoe" })
    victim = h:attach()
    victim:create("/held", { flags = 1 })
    h:settle()
  end)
  after_each(function()
    h:free()
  end)

  local function finish(client, session)
    return client:code("delete", { path = "/zookeeper/sessions/" .. (session or victim.session), version = -1 })
  end

  local function lines()
    return (h.server:audit():gsub("%d+ session=%S+\t", ""))
  end

  it("who is the superuser", function()
    local admin = h:attach()
    assert.are.equal("NOAUTH", finish(admin))
    assert.are.equal("OK", admin:code("exists", { path = "/held" }))
    assert.are.equal("OK", admin:code("auth", { scheme = "digest", data = "super:admin" }))
    assert.are.equal("OK", finish(admin))
    assert.truthy(victim.gone)
    assert.are.equal("NONODE", admin:code("exists", { path = "/held" }))
    assert.are.equal("NONODE", finish(admin))
    local told = lines()
    assert.truthy(told:find("operation=delete\tznode=/zookeeper/sessions/" .. victim.session .. "\tresult=failure\n"
      , 1, true))
    assert.truthy(told:find("user=super,127.0.0.1\tip=127.0.0.1\toperation=delete\tznode=/zookeeper/sessions/"
      .. victim.session .. "\tresult=success\n", 1, true))
  end)

  it("whose server it is, as the driver knows", function()
    assert.are.equal("OK", finish(h:attach(nil, { address = "", is_owner = true })))
    assert.truthy(victim.gone)
    assert.are.equal("NOAUTH", finish(h:attach(nil, { address = "" })))
  end)

  it("and nobody ends himself, or what is no session", function()
    local admin = h:attach(nil, { address = "", is_owner = true })
    assert.are.equal("BADARGUMENTS", finish(admin, admin.session))
    for _, id in ipairs({ "0x", "0xg", "0x12345678901234567", "1", "0x1/a", "0X1", "0xA" }) do
      assert.are.equal("NONODE", finish(admin, id))
    end
    assert.are.equal("NONODE", finish(admin, "0xffffffffffffffff"))
    local parts = { { op = host.op.delete, path = "/zookeeper/sessions/" .. victim.session, version = -1 } }
    local answer = admin:ask("multi", { operations = parts })
    assert.are.not_equal(0, answer.result.items[1].code)
    assert.is_nil(victim.gone)
    assert.are.equal("OK", victim:code("exists", { path = "/held" }))
  end)

  it("before the answer is there, as for all others", function()
    local admin = h:attach(nil, { address = "", is_owner = true })
    admin:send("delete", { path = "/zookeeper/sessions/" .. victim.session, version = -1 })
    h:log()
    h:commit(1)
    assert.are.same({}, admin:brief())
    assert.truthy(victim.gone)
    h:settle()
    assert.are.same({ "1 OK" }, admin:brief())
  end)
end)

it("a session is ended through any member of an ensemble, wherever its client is", function()
  local e = ensemble.new(2, { super_digest = SUPER, audit_user = "zoe" })
  local clients = {}
  for i, member in ipairs(e.members) do
    clients[i] = assert(e:attach(member))
  end
  local function ask(client, name, fields)
    client:send(name, fields)
    e:settle()
    local answers = client:brief()
    return answers[#answers]:match("%S+$")
  end
  local function finish(client, victim)
    return ask(client, "delete", { path = "/zookeeper/sessions/" .. victim.session, version = -1 })
  end
  assert.are.equal("NOAUTH", finish(clients[2], clients[3]))
  for _, admin in ipairs({ clients[2], clients[1] }) do
    assert.are.equal("OK", ask(admin, "auth", { scheme = "digest", data = "super:admin" }))
  end
  assert.are.equal("OK", finish(clients[2], clients[3]))
  assert.truthy(clients[3].gone)
  local line = ("znode=/zookeeper/sessions/%s\tresult=success"):format(clients[3].session)
  assert.truthy(e.members[2].server:audit():find(line, 1, true))
  assert.are.equal("OK", finish(clients[1], clients[2]))
  assert.truthy(clients[2].gone)
  e:free()
end)
