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
  local world, server, start, warnings, members, release_time

  before_each(function()
    world, server, start = new_world()
    warnings, members, release_time = {}, {}, 0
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
    local process = start(name, function(zk)
      local c = assert(zk.connect({ log = function(level, message)
        warnings[#warnings + 1] = level == "warning" and message:find("^partition") and name .. ": " .. message or nil
      end }))
      members[name] = { client = c, partition = c:partition("/p", items, options) }
      assert(members[name].partition:each(function(_, held)
        held.lost:wait()
        zk.shield(zk.sleep, release_time)
      end))
    end, 10)
    pass(0.2)
    return process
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

  -- The warnings of the next seconds.
  local function warned(seconds)
    pass(seconds or 30)
    local list = warnings
    table.sort(list)
    warnings = {}
    return list
  end

  local function warning(name, symptoms)
    return ("%s: partition /p: %s; unless that member is slow to release or to settle, the members have different "
      .. 'items, and some may have no owner: see "Change the list of items" in the manual'):format(name, symptoms)
  end

  it("name the items and members of both symptoms, once a minute, until the lists are equal #heavy", function()
    member("ann", { "a", "b", "c", "d" })
    member("bob", { "a", "b", "c", "x" })
    local expected = { warning("ann", "bob has not taken d, bob holds unlisted x") }
    assert.same(expected, warned(4))
    assert.same({}, warned(55))
    assert.same(expected, warned(10))
    member("bob", { "d", "c", "b", "a" })
    assert.same({}, warned(100))
    assert.equal(4, owned())
  end)

  for _, counts in ipairs({ { 16, 16, 32 }, { 16, 17, 16 }, { 17, 16, 16 }, { 16, 16, 12 }, { 12, 16 }, { 4, 0 } }) do
    local tag = counts[3] == 32 and "" or " #heavy"
    it("warn of lists with the lengths " .. table.concat(counts, ", ") .. tag, function()
      for i, count in ipairs(counts) do
        member("w" .. i, shards(count))
      end
      assert.matches("different items", warned(4)[1])
    end)
  end

  it("warn after a session timeout of a member that takes nothing #heavy", function()
    member("ann", shards(1))
    pass(5)
    member("bob", shards(1))
    pass(5)
    member("ann", shards(2))
    member("cid", shards(0), { weight = 9 })
    assert.matches("cid has not taken s1", table.concat(warned()))
  end)

  it("warn of a list that differs from the children, and once of a path that does not exist #heavy", function()
    create("/list", 4)
    member("ann", "/list")
    member("bob", shards(6))
    assert.matches("ann: .*bob holds unlisted s6", warned()[1])
    stop("ann")
    member("bob", "/mistyped")
    assert.same({ "bob: partition /p has no items, since /mistyped does not exist; check that path" }, warned(200))
  end)

  it("follow a function's list together, without a write to their nodes or a warning", function()
    local list = { "a" }
    for _, name in ipairs({ "ann", "bob" }) do
      member(name, function() return list end, { settle = 5 })
    end
    pass(10)
    for i = 1, 40 do
      list = { "a", "job" .. i }
      members.ann.partition:refresh()
      members.bob.partition:refresh()
      pass(0.3)
      assert.equal(2, owned())
    end
    assert.same({}, warned())
    operate(function(c)
      local data, stat = c:get("/p/members/ann")
      assert.same({ "1", 0 }, { data, stat.version })
    end)
  end)

  it("do not warn of slow releases, also of removed items #heavy", function()
    release_time = 40
    create("/list", 8)
    member("ann", "/list")
    pass(5)
    member("bob", "/list")
    assert.same({}, warned(60))
    operate(function(c)
      for i = 1, 6 do
        assert(c:delete("/list/s" .. i) and c:create("/list/t" .. i))
      end
    end)
    assert.same({}, warned(100))
    assert.equal(8, owned())
  end)

  it("do not warn of a killed member whose session has not expired, while the items change", function()
    create("/list", 4)
    member("ann", "/list")
    local bob = member("bob", "/list")
    pass(5)
    local held = members.bob.partition:mine()[1]
    bob:kill()
    members.bob = nil
    operate(function(c) assert(c:delete("/list/" .. held) and c:create("/list/t1") and c:create("/list/t2")) end)
    member("cid", "/list")
    assert.same({}, warned())
    assert.equal(5, owned())
  end)

  it("do not warn while they are disconnected", function()
    member("ann", shards(4))
    member("bob", shards(6))
    pass(1.5)
    server:crash()
    assert.same({}, warned())
  end)

  it("change their list as the guide says, with an owner for each shard and no warning #heavy", function()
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
    operate(function(c) assert(c:delete("/list/s1")) end)
    is_healthy(31)
  end)
end)
