-- `fail_fast` applies to the program's calls. What the client does in the background continues after an outage,
-- at whichever request the outage begins.
local CALLS = require("support.recipe_calls")
local faults = require("support.request_faults")
local networks = require("zklua.scheduler.sim_net")

local begin_outage, play = faults.begin_outage, faults.play
local OUTAGE = 2 -- seconds

-- Lets time pass for all but the process, as a blocking call does.
local function block(c, process, world, seconds)
  c.connection.check_at = 0 -- as on luv, whose loop can be blocked
  process:pause(seconds)
  world:run(world.time + seconds - 0.001)
  process.core.set_time(world.time, process:wall())
end

-- Makes the call with an outage at its nth request, or as it returns if n is 0. Returns whether the outage came.
local function run(case, n)
  local has_come = false
  play(function(zk, server, on_send)
    local c = assert(zk.connect({ fail_fast = true }))
    local prepared = case.prepare(c, zk)
    local function outage()
      has_come = true
      begin_outage(server, OUTAGE)
    end
    on_send(function(_, count) return count == n and outage() end)
    local object = case.call(c, {}, prepared, zk)
    if n == 0 then
      outage()
    end
    zk.sleep(1)
    on_send(nil)
    zk.sleep(OUTAGE + 10)
    assert(object or n > 0 and has_come)
    if object then
      case.background(object, assert(zk.connect()), c, zk)
    end
  end)
  return has_come
end

describe("with fail_fast, after an outage,", function()
  for _, case in ipairs(CALLS) do
    if case.background then
      it("the result keeps working: " .. case.name:gsub(" #heavy", ""), function()
        local n = 0
        while run(case, n) do
          n = n + 1
        end
      end)
    end
  end
end)

describe("with fail_fast, a protected node starts its work", function()
  it("while connected", function()
    play(function(zk)
      local node = assert(assert(zk.connect({ fail_fast = true })):create_protected("/r/n-"))
      assert.is_true(node:hold():with(function() end))
    end)
  end)

  for name, options in pairs({ ["no time limit"] = {}, ["wait = 0"] = { wait = 0 } }) do
    it("if an outage has ended during a blocking call, with " .. name, function()
      play(function(zk, server, _, process)
        local c = assert(zk.connect({ fail_fast = true }))
        local node = assert(c:create_protected("/r/n-"))
        begin_outage(server, OUTAGE)
        zk.sleep(0.5)
        local held = node:hold()
        zk.sleep(0.1)
        block(c, process, server.world, 5)
        assert.is_true(held:with(options, function() end))
      end)
    end)
  end

  it("if its connection was lost during a blocking call", function()
    play(function(zk, server, _, process)
      local c = assert(zk.connect({ fail_fast = true }))
      networks.of(server.world):slow("client", 0.025)
      for _ = 1, 40 do -- the pause before a reconnect is random
        local node = assert(c:create_protected("/r/n-"))
        zk.sleep(5)
        begin_outage(server, OUTAGE)
        block(c, process, server.world, 15)
        assert.is_true(node:hold():with(function() end))
      end
    end)
  end)
end)

describe("a protected node that was deleted starts no work if another task closes the client,", function()
  for _, fail_fast in ipairs({ true, false }) do
    it("with fail_fast = " .. tostring(fail_fast), function()
      play(function(zk)
        local c = assert(zk.connect({ fail_fast = fail_fast }))
        local node = assert(c:create_protected("/r/n-"))
        assert(c:delete(node.path))
        zk.spawn(c.close, c)
        assert.equal("LOST", select(3, node:hold():with(function() error("the work ran") end)))
      end)
    end)
  end
end)

describe("with fail_fast, during an outage,", function()
  for _, fail_fast in ipairs({ true, false }) do
    it("a put with a delay follows its own option instead of the client's: " .. tostring(fail_fast), function()
      play(function(zk, server, on_send)
        local queue = assert(zk.connect({ fail_fast = not fail_fast })):queue("/q")
        on_send(function(_, count) return count == 1 and begin_outage(server, OUTAGE) end)
        local _, message, code = queue:put("a", { delay = 5, fail_fast = fail_fast })
        assert.equal(fail_fast and "NOTCONNECTED" or nil, code, message)
      end)
    end)
  end

  it("a put with a delay follows its own option after a blocking call", function()
    play(function(zk, server, _, process)
      local c = assert(zk.connect())
      begin_outage(server, 1)
      server.world:at(server.world.time + 2, server.pause, server, 30)
      block(c, process, server.world, 15)
      local began = zk.now()
      assert.equal("NOTCONNECTED", select(3, c:queue("/q"):put("a", { delay = 5, fail_fast = true })))
      assert.is_true(zk.now() - began < 0.5)
    end)
  end)

  it("a protected node that cannot be checked starts no work", function()
    play(function(zk, server)
      local c = assert(zk.connect({ fail_fast = true }))
      local now, later = assert(c:create_protected("/r/n-")), assert(c:create_protected("/r/n-"))
      local earlier = assert(c:create_protected("/r/n-"))
      assert(c:delete(now.path))
      begin_outage(server, OUTAGE)
      zk.sleep(0.25)
      local waiting = earlier:hold()
      zk.sleep(0.25)
      local began, held = zk.now(), later:hold()
      assert.equal("NOTCONNECTED", select(3, now:hold():with(error)))
      assert.equal("NOTCONNECTED", select(3, waiting:with(error)))
      assert.is_true(zk.now() - began < 0.1)
      zk.sleep(OUTAGE + 10)
      assert.is_true(held:with(function() end))
    end)
  end)

  it("a hold that has no watch yet does not poll, and reads its node as soon as it is connected", function()
    play(function(zk, server)
      local c = assert(zk.connect({ fail_fast = true }))
      local node, get, reads = assert(c:create_protected("/r/n-")), c.get, 0
      assert(c:delete(node.path))
      begin_outage(server, OUTAGE)
      zk.sleep(0.5)
      function c.get(...)
        reads = reads + 1
        return get(...)
      end
      local held = node:hold()
      zk.sleep(1)
      assert.equal(1, reads)
      assert(c:sync("/", { fail_fast = false }) and c:sync("/"))
      assert.is_false(held:valid())
      assert.is_true(c.connection.observers:empty())
    end)
  end)

  it("a protected node starts no work if the connection is lost during its first read", function()
    play(function(zk, server, on_send)
      local node, held = assert(assert(zk.connect({ fail_fast = true })):create_protected("/r/n-")), nil
      zk.timeout(0, function() held = node:hold() end)
      on_send(function(_, count) return count == 1 and begin_outage(server, OUTAGE) end)
      assert.equal("NOTCONNECTED", select(3, held:with(error)))
    end)
  end)

  it("a hold that has no watch yet does not delay close", function()
    play(function(zk, server)
      local c = assert(zk.connect({ fail_fast = true }))
      assert(c:lock("/l"):acquire())
      server:crash()
      zk.sleep(0.5)
      local began = zk.now()
      assert(c:close())
      assert.is_true(zk.now() - began < 0.1)
    end)
  end)
end)
