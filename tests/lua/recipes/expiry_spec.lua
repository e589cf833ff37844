-- Waits over the end of a session: with a new one they go on, at the end of the line; without, they
-- end.
local patience = require("support.patience")
local company = require("support.company")

-- hold(c): puts in the way what `let(c, held)` takes out of it; wait(c): what has to go on.
local WAITS = {
  ["a lock"] = {
    hold = function(c) return c:lock("/x"):acquire() end,
    wait = function(c) return c:lock("/x"):acquire() end,
    let = function(_, held) return held:release() end,
  },
  ["work under a lock"] = {
    hold = function(c) return c:lock("/x"):acquire() end,
    wait = function(c) return c:lock("/x"):with(function(held) return held:valid() end) end,
    let = function(_, held) return held:release() end,
  },
  ["a term"] = {
    hold = function(c) return c:election("/x"):latch() end,
    wait = function(c) return c:election("/x"):latch() end,
    let = function(_, term) return term:release() end,
  },
  ["an office"] = {
    hold = function(c) return c:election("/x", { mode = "static" }):latch() end,
    wait = function(c) return c:election("/x", { mode = "static" }):latch() end,
    let = function(_, term) return term:release() end,
  },
  ["a campaign"] = {
    hold = function(c) return c:election("/x"):latch() end,
    wait = function(c) return c:election("/x"):campaign(function(term) return term:valid() end) end,
    let = function(_, term) return term:release() end,
  },
  ["a barrier"] = {
    hold = function() return true end,
    wait = function(c) return c:barrier("/x", { parties = 2 }):enter() end,
    let = function(c) return c:barrier("/x", { parties = 2 }):enter({ wait = 25 }) end,
  },
  ["an item"] = {
    hold = function() return true end,
    wait = function(c) return c:queue("/x"):take() end,
    let = function(c) return c:queue("/x"):put("a") end,
  },
}

describe("over the end of the session, the wait for", function()
  local us, zk = company.for_each(before_each, after_each)

  -- A wait that has begun, its client, and what lets it come to its end.
  local function begin(case, on_expire)
    local other = us:client()
    local held = assert(case.hold(other))
    local c, proxy = us:proxied({ on_expire = on_expire })
    local task = zk.spawn(case.wait, c)
    us:eventually(function()
      return (proxy.counts.get or 0) + (proxy.counts.children or 0) > 0 or (proxy.counts.exists or 0) > 1
    end, "the wait")
    patience.until_quiet(c)
    return task, c, function() assert(case.let(other, held)) end
  end

  for name, case in pairs(WAITS) do
    it(name .. " goes on with the next", function()
      local task, c, let = begin(case)
      local old = c:session().id
      us:expire(c)
      us:eventually(function() return c:session().id ~= old and c:state() == "connected" end)
      assert(zk.sleep(0.1))
      assert.is_false(task:done())
      let()
      local ended, result, message = task:wait(25)
      assert.is_true(ended)
      assert(result, message)
    end)

    it(name .. " ends when no other follows", function()
      local task, c = begin(case, "stop")
      us:expire(c)
      local ended, result, _, code = task:wait(25)
      assert.same({ true, nil, "SESSIONEXPIRED", n = 3 }, { ended, result, code, n = 3 })
    end)
  end

  it("the others at a barrier goes on for who is on his way out", function()
    local c, other = us:client(), us:client()
    local ours, theirs = c:barrier("/x", { parties = 2 }), other:barrier("/x", { parties = 2 })
    local entering = zk.spawn(ours.enter, ours)
    assert(theirs:enter({ wait = 25 }))
    assert.same({ true, true }, { entering:wait(25) })
    local leaving = zk.spawn(ours.leave, ours)
    patience.until_quiet(c)
    us:expire(c)
    assert(zk.sleep(0.3))
    assert.is_false(leaving:done())
    assert(theirs:leave({ wait = 25 }))
    assert.same({ true, true }, { leaving:wait(25) })
  end)

  it("the others at a barrier is LOST for who was inside", function()
    local c = us:client()
    local barrier = c:barrier("/x", { parties = 1 })
    assert(barrier:enter())
    us:expire(c)
    local ok, message, code = barrier:leave({ wait = 25 })
    assert.is_nil(ok)
    assert.equal("LOST", code)
    assert.matches("inside barrier /x", message, 1, true)
    assert(barrier:enter({ wait = 25 })) -- the next round is open to it
  end)
end)
