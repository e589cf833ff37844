-- The lock among the tasks of one runtime.
local mutex = require("zklua.task.mutex")
local patience = require("support.patience")
local zk = require("zklua")

describe("a mutex", function()
  local function new()
    return mutex.new(zk.server():client().runtime)
  end

  it("admits one task at a time, in order of arrival", patience.test(function()
    local lock, steps = new(), {}
    assert(zk.group(function(group)
      for i = 1, 3 do
        group:spawn(lock.with, lock, math.huge, function()
          steps[#steps + 1] = "in " .. i
          assert(zk.sleep(0.001))
          steps[#steps + 1] = "out " .. i
        end)
      end
    end))
    assert.same({ "in 1", "out 1", "in 2", "out 2", "in 3", "out 3" }, steps)
  end))

  it("returns false at the deadline, and is released by an error", patience.test(function()
    local lock = new()
    assert.error_matches(function()
      lock:with(math.huge, function()
        assert.is_false(lock:with(zk.now(), error, "not reached"))
        error("on purpose")
      end)
    end, "on purpose")
    assert.same({ 1, 2 }, { lock:with(zk.now(), select, 1, 1, 2) })
  end))
end)
