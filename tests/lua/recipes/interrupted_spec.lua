-- What an interrupted call reports and leaves behind. All cases run in virtual time.
local new_scene = require("support.lapse")

local DELAY = 0.01 -- seconds, each way
local WARNING = "the write may have been applied"

-- Runs fn(c, zk, scene) to its end.
local function play(fn)
  local scene, has_ended = new_scene(), false
  scene:start("holder", function(c, zk)
    scene.network:slow("holder", DELAY)
    local ok, failure = pcall(fn, c, zk, scene)
    has_ended = ok or tostring(failure)
  end)
  scene:run(200)
  assert.is_true(has_ended)
end

-- Each interrupts fn(held) after `seconds`, with the code of its name and a message that contains `text`.
local INTERRUPTIONS = {
  LOST = { text = "LOST: lock /outer", run = function(c, zk, seconds, fn)
    c:lock("/outer"):with(function(held)
      zk.spawn(function()
        zk.sleep(seconds)
        held:_lapse()
      end)
      fn(held)
    end)
  end },
  TIMEOUT = { text = "(zk.timeout)", run = function(_, zk, seconds, fn)
    zk.timeout(seconds, fn)
  end },
  OTHER = { text = "OTHER: stop", run = function(_, zk, seconds, fn)
    local task = zk.spawn(fn)
    zk.sleep(seconds)
    task:cancel("OTHER: stop", "OTHER")
    task:wait()
  end },
}

local function work()
  return "result"
end

local function lose_next_reply(scene)
  scene.network:links_of("holder")[1]:cut("back", 1)
end

local function warns(_, message)
  return message:find(WARNING, 1, true) ~= nil
end

describe("an interrupted recipe", function()
  local CALLS = {
    lock = function(c) return c:lock("/x"):with(work) end,
    multilock = function(c) return c:multilock({ "/x/a", "/x/b" }):with(work) end,
    semaphore = function(c) return c:semaphore("/x", { permits = 2 }):with({ count = 2 }, work) end,
    election = function(c) return c:election("/x"):campaign(work) end,
    static = function(c) return c:election("/x/leader", { mode = "static" }):campaign(work) end,
    barrier = function(c) return c:barrier("/x", { parties = 1 }):wait() end,
    share = function(c) return c:share("/x", work) end,
    once = function(c) return c:once("/x", { tries = 1 }, work) end,
    counter = function(c) return c:counter("/x"):add(1) end,
    journal = function(c) return c:journal("/x"):append("a") end,
    tasks = function(c) return c:tasks("/x"):submit("a", "") end,
    ["repeated write"] = function(c, scene)
      lose_next_reply(scene)
      return c:create("/x", { sequential = true, repeatable = true })
    end,
  }

  for name, call in pairs(CALLS) do
    for code, interruption in pairs(INTERRUPTIONS) do
      local tag = name == "lock" and "" or " #heavy"
      it(("passes on %s at each step, and can be called again: %s"):format(code, name) .. tag, function()
        local seconds, results = DELAY / 2, nil
        repeat
          play(function(c, zk, scene)
            interruption.run(c, zk, seconds, function()
              results = { call(c, scene) }
            end)
            zk.sleep(2)
            for _, path in ipairs(assert(c:ephemerals())) do
              assert.matches("^/zookeeper/", path)
            end
            if not results[1] then
              assert.matches(interruption.text, results[2], 1, true)
              assert.equal(code, results[3])
              assert.is_not_nil(call(c, scene))
            end
          end)
          seconds = seconds + 2 * DELAY
        until results[1]
      end)
    end
  end

  for _, wait in ipairs({ 0, 60 }) do
    it(("does not take zk.timeout for the end of its own wait of %d s"):format(wait), function()
      play(function(c, zk)
        local function acquire(count, seconds)
          return c:semaphore("/x", { permits = 2 }):acquire({ count = count, wait = seconds })
        end
        assert(acquire(1))
        zk.spawn(acquire, 2, 100)
        zk.sleep(1)
        for step = 1, 20 do
          local code
          if not zk.timeout(step * DELAY, function() code = select(3, acquire(1, wait)) end) then
            assert.equal("TIMEOUT", code)
          end
        end
      end)
    end)
  end
end)

describe("an item", function()
  local function take(c)
    assert(c:queue("/q"):put("a"))
    return assert(c:queue("/q"):take())
  end

  it("whose `done` got an outer LOST is released when the function returns", function()
    play(function(c, zk)
      INTERRUPTIONS.LOST.run(c, zk, 5, function()
        local item = take(c)
        zk.sleep(10)
        assert.equal("LOST", select(3, item:done()))
        zk.shield(zk.sleep, 1)
        assert.is_true(item:valid())
      end)
      assert.equal("a", assert(c:queue("/q"):take(1)).data)
    end)
  end)

  it("can be finished in a shield after an outer LOST at any step", function()
    play(function(c, zk)
      for step = 1, 4 do
        local item = take(c)
        INTERRUPTIONS.LOST.run(c, zk, (step - 0.5) * DELAY, function()
          assert.equal(step > 2, warns(item:done()))
          assert.same({ true, true }, { zk.shield(item.done, item) })
        end)
        assert.is_false(item.lost:is_set())
      end
    end)
  end)

  it("fails `retry` after a lapse, and is released", function()
    play(function(c)
      local item = take(c)
      item:_lapse()
      assert.equal("LOST", select(3, item:retry()))
      assert(c:queue("/q"):take(1))
    end)
  end)
end)

describe("the message of a write", function()
  local WRITES = {
    create = function(c) return c:create("/new") end,
    set = function(c) return c:set("/n", "") end,
    repeatable = function(c) return c:set("/n", "", { repeatable = true }) end,
    delete = function(c) return c:delete("/n") end,
    set_acl = function(c) return c:set_acl("/n", "open") end,
    transaction = function(c) return c:transaction():delete("/n"):commit() end,
    fenced = function(_, held) return held:set("/n", "") end,
  }

  local function disconnect(zk, scene)
    scene.network:links_of("holder")[1]:cut()
    scene.network:part({ "holder" })
    zk.sleep(1)
  end

  for name, write in pairs(WRITES) do
    for code, interruption in pairs(INTERRUPTIONS) do
      it(("warns after %s only if it was sent: %s"):format(code, name), function()
        play(function(c, zk, scene)
          local held, warned = assert(c:lock("/l"):acquire()), {}
          interruption.run(c, zk, DELAY, function()
            warned.in_flight = warns(write(c, held))
            warned.afterwards = warns(write(c, held))
          end)
          interruption.run(c, zk, 2, function()
            disconnect(zk, scene)
            warned.offline = warns(write(c, held))
          end)
          assert.same({ in_flight = true, afterwards = false, offline = false }, warned)
        end)
      end)
    end

    it("does not warn if the session expired before it was sent: " .. name, function()
      play(function(c, zk, scene)
        local held = assert(c:lock("/l"):acquire())
        disconnect(zk, scene)
        zk.sleep(25)
        assert.is_false(warns(write(c, held)))
      end)
    end)
  end

  it("warns if it is fenced, and the hold is lost before the reply", function()
    play(function(c, _, scene)
      c:lock("/l"):with({ grace = false }, function(held)
        scene.network:block(scene.network:links_of("holder")[1].to.owner, "holder")
        assert.matches(WARNING, select(2, held:create("/n", "", { repeatable = true, timeout = 100 })))
        assert.is_false(warns(held:create("/n")))
      end)
    end)
  end)

  it("warns if a recursive delete has begun", function()
    play(function(c, zk)
      assert(c:ensure("/n/a/b"))
      assert.is_true(warns(zk.timeout(5.5 * DELAY, c.delete, c, "/n", { recursive = true })))
    end)
  end)
end)
