-- A task can be cancelled after the reply that grants its hold has arrived, and before it runs again.
local zk = require("zklua")

describe("a task that is cancelled at the end of any wait of an acquisition", function()
  for name, run in pairs({
    lock = function(c, path, fn) return c:lock(path):with(fn) end,
    semaphore = function(c, path, fn) return c:semaphore(path, { permits = 1 }):with(fn) end,
    election = function(c, path, fn) return c:election(path):campaign(fn) end,
    once = function(c, path, fn) return c:once(path):run(fn) end,
  }) do
    it("does not start its function: " .. name, function()
      local server = zk.server()
      finally(function() server:close() end)
      local c, steps, has_started = server:client(), 0, false
      while not has_started do
        steps = steps + 1
        local left = steps
        local waiter = zk.spawn(run, c, "/" .. steps, function()
          has_started = true
          left = left > 0 and math.huge or left
        end)
        local wait = waiter.wake.wait
        function waiter.wake.wait(...)
          local is_woken = wait(...)
          left = left - 1
          if left == 0 then
            waiter:cancel()
          end
          return is_woken
        end
        local code = select(3, waiter:wait())
        assert.same({ left > 0, left <= 0 }, { has_started, code == "CANCELLED" })
      end
    end)
  end
end)

describe("a cancelled task that holds a lock", function()
  it("can enter it again to clean up", zk.test(function()
    local c = zk.server():client()
    local lock = c:lock("/lock", { reentrant = true })
    local task
    task = zk.spawn(lock.with, lock, function()
      task:cancel()
      return lock:with(function()
        return c:multilock({ lock }):with(function() return "saved" end)
      end)
    end)
    assert.same({ true, true, true, true, "saved" }, { task:wait() })
  end))
end)
