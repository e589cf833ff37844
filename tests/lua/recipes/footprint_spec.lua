-- What observers and members leave on the server.
local world_with_server = require("support.world")

local CONTAINER_CHECKS = 200 -- seconds in which the server deletes nested empty containers

local function simulated(fn)
  return function()
    local world, _, start = world_with_server()
    local process = start("program", function(zk)
      fn(zk, assert(zk.connect()))
    end)
    while process.status == nil and world.time < 1000 and world:step() do end
    assert.equal(0, process.status, process.failure)
  end
end

describe("an observer creates nothing, and needs only read permission:", function()
  for name, observe in pairs({
    group = function(c, path)
      assert.same({}, c:group(path):members())
      assert.same({}, c:group(path):changes():next(5))
      assert.same({}, c:group(path):wait(0))
    end,
    discovery = function(c, path)
      local services = c:discovery(path)
      assert.same({}, services:services())
      assert.same({}, services:instances("web"))
      assert.same({}, services:changes("web"):next(5))
      assert.same({}, services:changes():next(5))
      assert.equal("EMPTY", select(3, services:pick("web")))
    end,
    settings = function(c, path, zk)
      local settings = c:settings(path)
      assert.same({}, settings:history())
      assert.equal("TIMEOUT", select(3, zk.timeout(5, settings.each, settings, error)))
    end,
    journal = function(c, path)
      assert.same({}, c:journal(path):read())
      assert.same({}, c:journal(path):readers())
    end,
    tasks = function(c, path)
      assert.same({}, c:tasks(path):list())
      assert.equal("NONODE", select(3, c:tasks(path):result("job-0000000000", 5)))
    end,
  }) do
    it(name, simulated(function(zk, c)
      for root, acl in pairs({ ["/open"] = "open", ["/read"] = "read" }) do
        assert(c:create(root, "", { acl = acl }))
        observe(c, root .. "/x", zk)
        assert.equal(0, assert(c:exists(root)).cversion)
      end
    end))
  end
end)

describe("a persistent child is no member", function()
  it("of a group", simulated(function(_, c)
    assert(c:ensure("/g/folder"))
    assert(c:ensure("/g/container", { container = true }))
    assert(c:group("/g/folder"):join("below"))
    assert.same({}, c:group("/g"):members())
    assert.equal("TIMEOUT", select(3, c:group("/g"):wait(1, 1)))
  end))

  it("of a partition", simulated(function(zk, c)
    assert(c:ensure("/p/members/folder"))
    local partition = c:partition("/p", { "a", "b" })
    zk.spawn(partition.each, partition, function() end)
    zk.sleep(5)
    assert.same({ "a", "b" }, partition:mine())
  end))
end)

describe("the option container", function()
  -- Each returns something to close. `kept` are the empty parents, and `removed` a node that never stays.
  for name, case in pairs({
    member = { kept = { "/x" }, use = function(_, c, options)
      return assert(c:member("/x/m", "", options))
    end },
    group = { kept = { "/x" }, use = function(_, c, options)
      return assert(c:group("/x", options):join("m"))
    end },
    discovery = { kept = { "/x/web" }, use = function(_, c, options)
      return assert(c:discovery("/x", options):register("web", { port = 1 }))
    end },
    partition = { kept = { "/x/members", "/x/locks" }, removed = "/x/locks/a", use = function(zk, c, options)
      local partition = c:partition("/x", { "a" }, options)
      zk.spawn(partition.each, partition, function() end)
      return partition
    end },
    tasks = { kept = { "/x/Workers", "/x/Locks" }, removed = "/x/Locks/job-0000000000", use = function(zk, c, options)
      local tasks = c:tasks("/x", options)
      zk.spawn(tasks.work, tasks, { handlers = { job = function() end } })
      assert(tasks:result(assert(tasks:submit("job"))))
      return tasks
    end },
  }) do
    for _, options in ipairs({ {}, { container = true }, { container = false } }) do
      it(("of %s is %s"):format(name, tostring(options.container)), simulated(function(zk, c)
        local handle = case.use(zk, c, options)
        zk.sleep(5)
        assert(handle:close())
        zk.sleep(CONTAINER_CHECKS)
        for _, path in ipairs(case.kept) do
          assert.equal(options.container == false, c:exists(path) ~= false, path)
        end
        assert.is_false(case.removed ~= nil and c:exists(case.removed))
      end))
    end
  end
end)
