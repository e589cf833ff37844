--- What a member's disk vouches for after a power failure (src/store/epochs.c): the epoch of its last transaction,
--- also where that was never written down. Three members, every order of their disks' jobs and every moment of a
--- failure, a transaction of the leader's and one of a client's in each epoch.
---
--- Two failures, and each majority behind them, are `tests/sim/epochs_main.lua`, for some minutes; here is a share.
local colds = require("sim.ensemble.cold")
local every = require("sim.ensemble.every")

local SHARE = 40 -- of the states behind one failure, one is gone on from

describe("after a power failure #once", function()
  local first, left, names = colds.begin(3, 0, 2), {}, {}

  -- What one more failure leaves.
  local function go_on(cold)
    local more = {}
    for _, running in ipairs(every.majorities(3)) do
      every.from(cold, running, function(next, name)
        if not names[name] then
          names[name], more[#more + 1] = next, next
        end
      end)
    end
    return more
  end

  local function judge(list)
    for _, cold in ipairs(list) do
      for _, running in ipairs(every.majorities(3)) do
        every.judge(cold, running)
      end
    end
  end

  it("each majority has all that was decided", function()
    left = go_on(first)
    assert.is_true(#left > 100)
    judge(left)
  end)

  it("so it has after another one #heavy", function()
    for i = SHARE / 2, #left, SHARE do
      local more = go_on(left[i])
      assert.is_true(#more > 10)
      judge({ more[1], more[math.floor(#more / 2)], more[#more] })
    end
  end)

  it("a promise to a leader is no history", function()
    local cold = names["1/1 0.4|; 1/1 0.4|1.1,1.2; 1/1 0.4|1.1,1.2; decided 1.2, epoch 1"]
    cold.disks[1].accepted_epoch, cold.disks[2].accepted_epoch = 2, 2 -- of one that failed before it began
    every.judge(cold, { 1, 3 })
    local disk = getmetatable(cold.disks[1])
    local held = disk.held
    finally(function()
      disk.held = held
    end)
    function disk.held(self)
      local told = held(self)
      told.current_epoch = told.accepted_epoch
      return told
    end
    local ok, message = pcall(every.judge, cold, { 1, 3 })
    assert.is_false(ok)
    assert.matches("1.2 is decided", tostring(message), nil, true)
  end)
end)
