-- Items shared out among members, in one program. tests/sim/partition_trial.lua has what goes wrong.
local zk = require("zklua")

local SETTLE = 0.05

describe("a partition", function()
  local server, items

  local function it_can(what, fn)
    it(what, zk.test(function()
      server, items = zk.server(), { "a", "b", "c", "d", "e", "f" }
      fn()
    end, { timeout = 60 }))
  end

  -- A member whose items are noted in what it returns, beside what ends it.
  local function member(name, options, fn)
    local c = server:client({ id = name })
    local all = { id = name, settle = SETTLE }
    for key, value in pairs(options or {}) do
      all[key] = value
    end
    local self = { partition = c:partition("/parts", items, all), client = c }
    self.task = zk.spawn(function()
      return self.partition:each(fn or function(_, held)
        held:sleep(math.huge)
      end)
    end)
    return self
  end

  local function eventually(predicate)
    local deadline = zk.now() + 25
    while not predicate() do
      assert(zk.now() < deadline, "did not happen in time")
      assert(zk.sleep(0.005))
    end
  end

  local function have(...)
    local members, wanted = { ... }, table.remove({ ... })
    eventually(function()
      for i, count in ipairs(wanted) do
        if #members[i].partition:mine() ~= count then
          return false
        end
      end
      return true
    end)
  end

  it_can("be one member's alone, who tells what is his", function()
    local ann = member("ann")
    have(ann, { 6 })
    assert.same(items, ann.partition:mine())
    assert.equal("partition /parts, 6 items assigned to this member", tostring(ann.partition))
    assert.is_true(ann.partition:close())
    assert.same({ true, true }, { ann.task:wait() })
    assert.same({}, ann.partition:mine())
  end)

  it_can("be shared evenly, and only what has to move does", function()
    local ann = member("ann")
    have(ann, { 6 })
    local bob = member("bob")
    have(ann, bob, { 3, 3 })
    local before = ann.partition:mine()
    local cid = member("cid")
    have(ann, bob, cid, { 2, 2, 2 })
    for _, item in ipairs(ann.partition:mine()) do
      assert.is_truthy(table.concat(before):find(item))
    end
    bob.client:close()
    have(ann, cid, { 3, 3 })
  end)

  it_can("give more to who has more weight", function()
    local ann, bob = member("ann", { weight = 2 }), member("bob")
    have(ann, bob, { 4, 2 })
  end)

  it_can("wait until the work on an item has ended", function()
    local at, most = {}, 0
    local function work(item, held)
      at[item] = (at[item] or 0) + 1
      most = math.max(most, at[item])
      while held:sleep(1) do end
      zk.shield(function()
        assert(zk.sleep(0.03))
        assert(held:set("/left", item)) -- it is still ours
      end)
      at[item] = at[item] - 1
    end
    local c = server:client()
    assert(c:create("/left"))
    local ann = member("ann", nil, work)
    have(ann, { 6 })
    local bob = member("bob", nil, work)
    have(ann, bob, { 3, 3 })
    assert.equal(1, most)
    assert.equal(3, select(2, assert(c:get("/left"))).version)
  end)

  it_can("wait for one that comes again soon, as long as things settle", function()
    local ann, bob = member("ann", { settle = 0.2 }), member("bob", { settle = 0.2 })
    have(ann, bob, { 3, 3 })
    bob.client:close()
    member("bob", { settle = 0.2 })
    assert(zk.sleep(0.05))
    assert.equal(3, #ann.partition:mine())
    have(ann, { 3 })
  end)

  it_can("have items that come and go", function()
    local list = { "x" }
    items = function() return list end
    local ann = member("ann")
    have(ann, { 1 })
    list = { "y", "z" }
    ann.partition:refresh()
    eventually(function() return table.concat(ann.partition:mine()) == "yz" end)
  end)

  it_can("be of the children of a node", function()
    local c = server:client()
    assert(c:create("/hosts/one", "", { parents = true }))
    items = "/hosts"
    local ann = member("ann")
    have(ann, { 1 })
    assert(c:create("/hosts/two", ""))
    have(ann, { 2 })
    assert(c:delete("/hosts/one"))
    eventually(function() return table.concat(ann.partition:mine()) == "two" end)
  end)

  it_can("end with the error of a function, and all is let go", function()
    local ann = member("ann", nil, function(item) error("no " .. item, 0) end)
    assert.error_matches(function() ann.task:wait() end, "^no %a$")
    assert.same({}, ann.partition:mine())
    assert.same({}, assert(server:client():children("/parts/members")))
  end)

  it_can("keep an item whose function returns, and ignore a failure after the item was taken away", function()
    local warnings = {}
    local c = server:client({ log = function(level, message)
      warnings[#warnings + 1] = level == "warning" and message or nil
    end })
    local ann = { partition = c:partition("/parts", { "false", "done", "lost", "moved" }, { settle = 0 }) }
    local task = zk.spawn(ann.partition.each, ann.partition, function(item, held)
      if item == "false" then
        return false
      elseif item == "lost" then
        held.lost:wait()
        return nil, "it is gone"
      end
      return item == "done" or held:sleep(math.huge)
    end)
    have(ann, { 4 })
    assert(c:delete("/parts/locks/lost", { recursive = true }))
    eventually(function() return (c:children("/parts/locks/lost") or {})[1] end)
    have(ann, { 4 })
    ann.partition:close()
    assert(task:wait())
    c:close()
    assert.same({}, warnings)
  end)

  it_can("end with its client, or its task", function()
    local ann, bob = member("ann"), member("bob")
    have(ann, bob, { 3, 3 })
    bob.task:cancel()
    assert.equal("CANCELLED", select(3, bob.task:wait()))
    have(ann, { 6 })
    assert.same({ "ann" }, assert(server:client():children("/parts/members")))
    ann.client:close()
    assert.equal("CLOSED", select(4, ann.task:wait()))
  end)

  it_can("have one member of a name: the second waits", function()
    local ann = member("ann")
    have(ann, { 6 })
    local second, third = member("ann"), member("ann")
    assert(zk.sleep(0.1))
    assert.same({}, second.partition:mine())
    third.partition:close()
    assert(third.task:wait(30))
    ann.partition:close()
    have(second, { 6 })
  end)
end)
