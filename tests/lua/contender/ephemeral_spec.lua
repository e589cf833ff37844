-- Nodes that go with one session: what is adopted, what is taken away, and by whom.
local company = require("support.company")
local ephemeral = require("zklua.contender.ephemeral")
local retry = require("zklua.contender.retry")

describe("jitter", function()
  it("stays below its limit and differs", function()
    local seen, different = nil, false
    for _ = 1, 50 do
      local value = retry.jitter(0.5)
      assert.is_true(value >= 0 and value < 0.5)
      different = different or seen ~= nil and seen ~= value
      seen = value
    end
    assert.is_true(different)
  end)
end)

describe("a node of ours", function()
  local us, zk = company.for_each(before_each, after_each, "/p")

  local function soon()
    return zk.now() + 10
  end

  it("is found by its id, and only if our session owns it", function()
    local ours, theirs = us:client(), us:client()
    assert(ours:create("/p/id-1-a", "", { ephemeral = true }))
    assert(theirs:create("/p/id-1-b", "", { ephemeral = true }))
    assert(ours:create("/p/id-1-c", "")) -- nobody's
    assert(ours:create("/p/id-2", "", { ephemeral = true }))
    local node = { session = ours:present_session(), parent = "/p", id = "id-1" }
    local found = assert(ephemeral.find(ours, node, soon()))
    assert.equal(1, #found)
    assert.equal("id-1-a", found[1].name)
    node.parent = "/absent"
    assert.same({}, assert(ephemeral.find(ours, node, soon())))
  end)

  it("makes its parents as containers", function()
    local c = us:client()
    local node = assert(ephemeral.make(c, { parent = "/p/a/b", id = "id", suffix = "", data = "x" },
      soon()))
    assert.equal("/p/a/b/id", node.path)
    assert.is_false(node.unsure)
    assert.equal(assert(c:exists("/p/a/b/id")).czxid, node.czxid)
  end)

  it("is not made where that is not allowed", function()
    assert(us.observer:set_acl("/p", "read"))
    local node, message, code = ephemeral.make(us:client(), { parent = "/p", id = "id", suffix = "",
      data = "x" }, soon())
    assert.is_nil(node)
    assert.equal("NOAUTH", code)
    assert.matches("NOAUTH", message, 1, true)
  end)

  local function take_away(c, node, fields)
    node.parent, node.session, node.unsure = "/p", c:present_session(), false
    for key, value in pairs(fields) do
      node[key] = value
    end
    return ephemeral.remove(c, node)
  end

  it("is taken away only while its proof says that it is ours", function()
    local ours, theirs = us:client(), us:client()
    assert(theirs:create("/p/name", "theirs", { ephemeral = true }))
    assert.is_true(take_away(ours, { id = "name", path = "/p/name" }, { proof = "ours" }))
    assert.is_true(take_away(ours, { id = "name", path = "/p/name" }, { proof = "theirs" }))
    assert.same({ "name" }, us:children("/p"))
    assert.is_true(take_away(theirs, { id = "name", path = "/p/name" }, { proof = "theirs" }))
    assert.same({}, us:children("/p"))
    assert.is_true(take_away(ours, { id = "name", path = "/p/name" }, { proof = "ours" }))
  end)

  it("is told of when it cannot be taken away", function()
    local c = us:client()
    assert(c:create("/p/n", "x"))
    assert(us.observer:set_acl("/p", "read"))
    local ok, _, code = take_away(c, { id = "n", path = "/p/n" }, {})
    assert.is_nil(ok)
    assert.equal("NOAUTH", code)
  end)

  it("does not keep its owner when nobody answers, and goes later", function()
    local c, proxy = us:proxied({ session_timeout = 60 })
    local node = assert(ephemeral.make(c, { parent = "/p", id = "id", suffix = "", data = "x" }, soon()))
    proxy:pause()
    local begun = zk.now()
    assert.is_true(ephemeral.remove(c, node))
    assert.is_true(zk.now() - begun < 30)
    proxy:resume()
    us:has_children("/p", 0)
  end)

  it("is left alone by a client that is closed", function()
    local c = us:client()
    local node = assert(ephemeral.make(c, { parent = "/p", id = "id", suffix = "", data = "x" }, soon()))
    assert(c:close())
    assert.is_true(ephemeral.remove(c, node))
    us:has_children("/p", 0) -- with the session
  end)
end)
