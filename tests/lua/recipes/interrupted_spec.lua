-- What an interrupted call reports and leaves behind. All cases run in virtual time.
local CALLS = require("support.recipe_calls")
local faults = require("support.request_faults")
local networks = require("zklua.scheduler.sim_net")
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

local function warns(_, message)
  return message:find(WARNING, 1, true) ~= nil
end

-- Interrupts the call after `seconds`, on a new client. Returns whether the call has succeeded before that.
local function interrupt(case, code, seconds, zk, network)
  local client = assert(zk.connect())
  local c = client:at("/" .. seconds)
  assert(c:ensure("/"))
  local prepared, results = case.prepare(c, zk), nil
  local before = #assert(c:ephemerals("/"))
  local function call()
    for _, link in ipairs(case.loses_reply and network:links_of("client") or {}) do
      link:cut("back", 1)
    end
    return case.call(c, {}, prepared, zk)
  end
  network:slow("client", DELAY)
  local began, ended
  INTERRUPTIONS[code].run(c, zk, seconds, function()
    began = zk.now()
    results = { call() }
    ended = zk.now()
  end)
  network:slow("client", 0)
  local message = ("after %g s: %s"):format(seconds, tostring(results[2]))
  assert(ended - began < seconds + 1.1, message) -- it may spend that long on its nodes and its message
  zk.sleep(2)
  if not case.has_company and (not results[1] or case.is_complete) then
    assert(#assert(c:ephemerals("/")) <= before, "an ephemeral node is left " .. message)
  end
  if not results[1] then
    assert.matches(INTERRUPTIONS[code].text, results[2], 1, true)
    assert.equal(code, results[3])
    if not case.except.second_call then
      local result, why, what = call()
      assert(result ~= nil or what == case.again, ("%s; then %s"):format(message, tostring(why)))
    end
  end
  assert(client:close())
  return results[1]
end

describe("an interrupted call", function()
  for _, case in ipairs(CALLS) do
    for code in pairs(case.except.cancellation and {} or INTERRUPTIONS) do
      local tag = (code == "OTHER" or case.name == "Lock:with" or case.name:find("#heavy")) and "" or " #heavy"
      it(("passes on %s at each step, and can be called again: %s"):format(code, case.name) .. tag, function()
        faults.play(function(zk, server)
          local seconds = DELAY / 2
          while not interrupt(case, code, seconds, zk, networks.of(server.world)) do
            seconds = seconds + 2 * DELAY
          end
          assert(seconds > DELAY, "it was never interrupted")
        end)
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
