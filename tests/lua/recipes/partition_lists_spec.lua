-- Members of a partition that have different items, and changes of the items, in virtual time.
local new_world = require("support.world")

local function shards(count)
  local list = {}
  for i = 1, count do
    list[i] = "s" .. i
  end
  return list
end

describe("the members of a partition", function()
  local world, start, warnings, members

  before_each(function()
    local _
    world, _, start = new_world()
    warnings, members = {}, {}
  end)

  local function pass(seconds)
    world:run(world.time + seconds)
  end

  local function stop(name)
    members[name].client.runtime:spawn(members[name].partition.close, members[name].partition)
    members[name] = nil
    pass(0.2)
  end

  -- Starts or restarts a member.
  local function member(name, items, options)
    if members[name] then
      stop(name)
    end
    options = options or {}
    options.id = name
    start(name, function(zk)
      local c = assert(zk.connect({ log = function(level, message)
        warnings[#warnings + 1] = level == "warning" and message or nil
      end }))
      members[name] = { client = c, partition = c:partition("/p", items, options) }
      assert(members[name].partition:each(function() end))
    end, 10)
    pass(0.2)
  end

  local function operate(fn)
    local process = start("operator", function(zk) fn(assert(zk.connect())) end, 10)
    pass(1)
    assert.equal(0, process.status, process.failure)
  end

  local function create(parent, count)
    operate(function(c)
      for _, name in ipairs(shards(count)) do
        assert(c:ensure(parent .. "/" .. name))
      end
    end)
  end

  local function owned()
    local count = 0
    for _, one in pairs(members) do
      count = count + #one.partition:mine()
    end
    return count
  end

  -- The warnings of the next seconds, each as "MEMBER: OTHERS".
  local function warned()
    pass(10)
    local list = {}
    for i, message in ipairs(warnings) do
      list[i] = message:gsub("^partition /p: member (%S+) has different items than (.-), so some .*", "%1: %2")
    end
    table.sort(list)
    warnings = {}
    return list
  end

  it("warn once for each change of who has another list", function()
    member("ann", shards(16))
    member("bob", shards(16))
    assert.same({}, warned())
    member("cid", shards(17))
    assert.same({ "ann: cid", "bob: cid", "cid: ann, bob" }, warned())
    assert.same({}, warned())
    member("bob", shards(17))
    assert.same({ "ann: bob, cid", "bob: ann", "cid: ann" }, warned())
    member("ann", shards(17))
    assert.same({}, warned())
    assert.equal(17, owned())
  end)

  it("compare the names, in any order and at any weight", function()
    member("ann", { "a1", "b2" }, { weight = 1e-7 })
    member("bob", { "b2", "a1" }, { weight = 2.5e9 })
    assert.same({}, warned())
    assert.same({ "a1", "b2" }, members.bob.partition:mine())
    member("ann", { "a2", "b1" }, { weight = 1e-7 })
    assert.same({ "ann: bob", "bob: ann" }, warned())
  end)

  it("follow a function's list without waiting for `settle`, and warn only if one stays behind", function()
    local counts = { ann = 2, bob = 2 }
    local function change(name, count)
      counts[name] = count
      members[name].partition:refresh()
      pass(0.4)
    end
    for _, name in ipairs({ "ann", "bob" }) do
      member(name, function() return shards(counts[name]) end, { settle = 5 })
    end
    pass(10)
    for count = 4, 8, 2 do
      change("ann", count)
      change("bob", count)
      assert.equal(count, owned())
      pass(1)
    end
    assert.same({}, warned())
    change("ann", 10)
    assert.same({ "ann: bob", "bob: ann" }, warned())
  end)

  it("warn of another path, and of a list that differs from the children", function()
    create("/list", 4)
    member("ann", "/list")
    member("bob", "/mistyped")
    assert.same({ "ann: bob", "bob: ann" }, warned())
    member("bob", shards(5))
    assert.same({ "ann: bob" }, warned())
  end)

  it("change their list as the guide says, with an owner for each shard and no warning", function()
    local NAMES = { "ann", "bob", "cid" }
    local function is_healthy(count)
      assert.same({}, warned())
      assert.equal(count, owned())
    end
    for _, name in ipairs(NAMES) do
      member(name, shards(16))
    end
    create("/list", 16)
    for _, name in ipairs(NAMES) do
      member(name, "/list")
      is_healthy(16)
    end
    create("/list", 32)
    is_healthy(32)
    operate(function(c)
      assert(c:delete("/list/s1"))
      assert.equal(0, assert(c:exists("/p/members/ann")).version) -- a change of the children costs no write
    end)
    is_healthy(31)
  end)
end)
