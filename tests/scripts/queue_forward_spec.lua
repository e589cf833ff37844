-- scripts/queue_forward.lua, in virtual time.
local new_world = require("support.world")
local processes = require("zklua.sim.process")

describe("scripts/queue_forward.lua", function()
  local world, server, start, forwarder

  local function run(seconds)
    world:run(world.time + seconds)
  end

  local function start_forwarder()
    forwarder = processes.start(world, { name = "forwarder " .. world.time, file = "scripts/queue_forward.lua",
      arguments = { "/later", "/q" }, servers = "10.0.0.1", connect = { session_timeout = 6 } })
  end

  local function operate(fn)
    local operator = start("operator " .. world.time, function(zk) fn(assert(zk.connect()), zk) end)
    repeat world:step() until operator.status
    assert.equal(0, operator.status, operator.failure)
  end

  local function expect_moved(expected)
    operate(function(c)
      local found = {}
      for i, name in ipairs(assert(c:children("/q"))) do
        found[i] = assert(c:get("/q/" .. name))
      end
      table.sort(found)
      assert.same(expected, found)
      assert.same({ 0, {} }, { c:queue("/later"):size(), c:queue("/later"):failed() })
    end)
    assert.is_nil(forwarder.status, forwarder.failure)
  end

  before_each(function()
    world, server, start = new_world()
    start_forwarder()
  end)

  it("moves an item when it is due, with its ACL, without its id and priority, and despite a limit", function()
    operate(function(c, zk)
      local later, target = c:queue("/later"), c:queue("/q", { limit = 1 })
      assert(target:put("first"))
      assert(c:set_acl(assert(later:put("second", { delay = 5, id = "a", priority = 1 })), zk.acl.world("r")))
      zk.sleep(4.9)
      assert.equal(1, target:size())
      zk.sleep(0.2)
      assert.equal("second", (c:get("/q/qn-0000000001")))
      assert.equal("NOAUTH", (select(3, c:set("/q/qn-0000000001", "forged"))))
      assert(later:put("again", { delay = 5, id = "a" }))
      assert(c:queue("/q"):put("again", { id = "a" }))
    end)
  end)

  it("leaves an item whose ACL it cannot read completely, and moves the others", function()
    operate(function(c, zk)
      local acl = { zk.acl.digest("ann", "secret"), zk.acl.world("r") }
      assert(c:create("/later/qn-", "hidden", { sequential = true, parents = true, acl = acl }))
      assert(c:queue("/later"):put("open"))
      zk.sleep(3)
      assert.same({ { "qn-0000000000" }, 1, "open" },
        { (c:children("/later")), c:queue("/q"):size(), c:queue("/q"):peek().data })
    end)
  end)

  it("moves no open item into a restricted target without a default ACL", function()
    operate(function(c, zk)
      assert(c:ensure("/q") and c:set_acl("/q", zk.acl.ip("0.0.0.0/0")) and c:queue("/later"):put("open"))
      zk.sleep(3)
      assert.same({ 1, 0 }, { c:queue("/later"):size(), c:queue("/q"):size() })
    end)
  end)

  it("creates its target again after a deleteall", function()
    operate(function(c, zk)
      assert(c:queue("/later"):put_all({ "a", "b", "c" }, { delay = 2 }))
      zk.sleep(1)
      assert(c:delete("/q", { recursive = true }))
      zk.sleep(1.2)
    end)
    expect_moved({ "a", "b", "c" })
    assert.not_matches("failed", forwarder:text("stderr"))
  end)

  for name, inject in pairs({
    kills = function()
      forwarder:kill()
      start_forwarder()
    end,
    ["lost replies"] = function() world.network:links_of(forwarder.name)[1]:lose("back") end,
    ["session expiry"] = function() assert(server:expire(forwarder:sessions()[1])) end,
    outages = function()
      server:crash()
      run(40)
      server:start()
    end,
  }) do
    it("moves each item once despite " .. name .. (name == "kills" and "" or " #heavy"), function()
      local expected, began = {}, world.time
      operate(function(c)
        for round = 1, 16 do
          expected[round] = ("%02d"):format(round)
          assert(c:queue("/later"):put(expected[round], { delay = began + 70 * round - world.time }))
        end
      end)
      for round = 1, #expected do
        world:run(began + 70 * round + 0.001 * round) -- from before the claim until after the move
        inject()
      end
      run(30)
      expect_moved(expected)
    end)
  end
end)
