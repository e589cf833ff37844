-- Recipes on a server that deletes containers that never had a child, as the production guide recommends.
local patience = require("support.patience")
local several = require("zklua.client.several")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local function nothing() end

describe("with znode.container.maxNeverUsedIntervalMs,", function()
  local server, c, observer

  lazy_setup(function()
    server = zkserver.start({ properties = { ["znode.container.checkIntervalMs"] = 10,
      ["znode.container.maxNeverUsedIntervalMs"] = 200 } })
    observer = assert(zk.connect(server.connect_string))
  end)

  lazy_teardown(function()
    observer:close()
    server:stop()
  end)

  before_each(function()
    c = assert(zk.connect(server.connect_string, { log = nothing }))
  end)

  after_each(function()
    c:close()
  end)

  for name, use in pairs({
    lock = function(path) return c:lock(path):with(nothing) end,
    semaphore = function(path) return c:semaphore(path, { permits = 2 }):with(nothing) end,
    election = function(path) return c:election(path .. "/leader", { mode = "static" }):campaign(nothing) end,
    barrier = function(path) return c:barrier(path, { parties = 1 }):wait() end,
    countdown = function(path) return c:countdown(path, { count = 1 }):report("a") end,
    group = function(path) return c:group(path):join("a") end,
    queue = function(path) return c:queue(path, { container = true }):put("a") end,
  }) do
    it(("the %s recipe recreates each container that is deleted before its first child"):format(name), function()
      local ensure, deleted = several.ensure, {}
      finally(function() several.ensure = ensure end)
      function several.ensure(client, path, ...) -- pauses the client after it has created a container
        local ok, message, code = ensure(client, path, ...)
        if not deleted[path] then
          deleted[path] = true
          patience.eventually(zk, function() return observer:exists(path) == false end)
        end
        return ok, message, code
      end
      assert(use("/" .. name))
      assert.is_truthy(next(deleted))
    end)
  end

  for _, lease in ipairs({ true, false }) do
    it(("a consumer with lease = %s keeps waiting when its unused queue is deleted"):format(lease), function()
      local top, options = "/idle-" .. tostring(lease), { container = true, lease = lease }
      local path = top .. "/queue"
      assert(c:create(top))
      local consumer = zk.spawn(function() return assert(c:queue(path, options):take()).data end)
      patience.eventually(zk, function() return observer:exists(top).cversion >= 2 end) -- created, then deleted
      assert(observer:queue(path, options):put("job"))
      assert.same({ true, "job" }, { consumer:wait() })
    end)
  end
end)
