-- Members whose disks are slow or hang, in virtual time.
local group = require("c.ensemble.group")
local host = require("c.ensemble.host")
local leaders = require("support.leader")
local led = require("c.ensemble.led")
local members = require("zklua.sim.member")
local processes = require("zklua.sim.process")
local worlds = require("zklua.scheduler.sim_world")

local HUNG = 1000 -- seconds for an fsync
local PENDING = "a write to this server's disk has been pending for longer than %s; check the disk"
local GIVES_WAY = "stopped leading: this server's disk is slow to save the epoch or the member list, and the other "
  .. "servers have a quorum without it; check the disk"

describe("an ensemble of three voters and an observer", function()
  local function start(fsync_of)
    local world, list = worlds.new({ seed = 1 }), {}
    for id = 1, 4 do
      local seconds = fsync_of and fsync_of[id]
      list[id] = members.new(world, { id = id, ensemble = members.lines(3, 1), sync_min = seconds, sync_max = seconds })
    end
    return world, list
  end

  -- A client that writes ten times a second, at `servers`. Returns the latencies and the longest gap.
  local function start_writer(world, name, servers)
    local seen = { latencies = {}, gap = 0 }
    processes.start(world, {
      name = name, servers = servers, connect = { session_timeout = 30, log = function() end },
      main = function(zk)
        local c = assert(zk.connect())
        seen.last = world.time
        while true do
          local began = world.time
          if c:set("/", name) then
            seen.latencies[#seen.latencies + 1] = world.time - began
            seen.gap, seen.last = math.max(seen.gap, world.time - seen.last), world.time
          end
          zk.sleep(0.1)
        end
      end,
    })
    return seen
  end

  local function take_median(seen)
    local latencies = seen.latencies
    seen.latencies = {}
    table.sort(latencies)
    return latencies[math.ceil(#latencies / 2)]
  end

  for id, role in pairs({ [1] = "following", [3] = "leading", [4] = "observing" }) do
    it("writes as fast as before at every member while the " .. role .. " one takes 2 s for an fsync #heavy", function()
      local world, list = start()
      world:run(2)
      local writers, usual = {}, {}
      for at = 1, 4 do
        writers[at] = start_writer(world, "client" .. at, members.address(at))
      end
      world:run(7)
      for at, seen in ipairs(writers) do
        usual[at] = take_median(seen)
      end
      list[id].sync_min, list[id].sync_max = 2, 2
      world:run(37)
      for at, seen in ipairs(writers) do
        assert.is_true(take_median(seen) <= 2 * usual[at], at)
        assert.is_true(math.max(seen.gap, world.time - seen.last) < 0.2, at)
        assert.equal(at == id, list[at]:status().slow_disk)
      end
      assert.same({ role, 1 }, { list[id]:status().state, list[id]:status().epoch })
    end)

    it("continues within 2 s without the " .. role .. " member when its disk hangs #heavy", function()
      local world, list = start()
      world:run(2)
      local all = {}
      for at = 1, 4 do
        all[at] = members.address(at)
      end
      local writers = {}
      for at = 1, 8 do
        writers[at] = start_writer(world, "client" .. at, table.concat(all, ","))
      end
      world:run(4)
      list[id].sync_min, list[id].sync_max = HUNG, HUNG
      world:run(13)
      assert.equal(role, list[id]:status().state)
      world:run(30)
      assert.equal("settling", list[id]:status().state)
      for at, seen in ipairs(writers) do
        assert.is_true(math.max(seen.gap, world.time - seen.last) < 2, at .. ": " .. seen.gap)
      end
    end)
  end

  it("elects another leader if the first one cannot save its epoch", function()
    local world, list = start({ [3] = HUNG })
    world:run(2.5)
    assert.same({ "leading", "serving" }, { list[2]:status().state, list[2]:status().phase })
    assert.equal("settling", list[3]:status().state)
  end)

  it("gets a leader although every disk is slow", function()
    local world, list = start({ 3, 3, 3, 3 })
    world:run(60)
    for _, member in ipairs(list) do
      assert.equal("serving", member:status().phase)
    end
  end)
end)

describe("a leader that waits for its epochs", function()
  local function stalled(followers)
    local stage = led.new()
    stage.disk = false
    for id = 1, followers do
      stage:join({ id = id })
    end
    return stage
  end

  it("gives way after the failover delay, and votes again only when the disk has answered", function()
    local stage = stalled(2)
    stage:pass(0.99)
    assert.same({}, stage:told("lost"))
    stage:pass(0.02)
    assert.same({ GIVES_WAY }, stage:told("lost"))
    stage:wait(30)
    assert.equal("settling", stage:status().state)
    stage:work(1)
    assert.not_equal("settling", stage:status().state)
  end)

  it("stays if the others are no quorum without it", function()
    local stage = stalled(1)
    stage:wait(15)
    assert.equal("leading", stage:status().state)
    assert.is_true(stage.member:deadline() > stage.time)
  end)
end)

describe("a leader that cannot save a member list", function()
  it("gives way, and stays out of the election until the list is saved", function()
    local three = group.new({ 1, 2, 3 })
    local client = three:client(1)
    three.stalled[3] = true
    group.reconfig(client, group.line(4, "observer"))
    three:wait(2)
    assert.equal("1 following, 2 leading", three:roles())
    assert.equal("settling", three:status(3).state)
    three.stalled[3] = nil
    three:wait(2)
    assert.equal("1 following, 2 leading, 3 following", three:roles())
  end)
end)

for _, observer in ipairs({ false, true }) do
  describe(observer and "an observer" or "a follower", function()
    local leader, h

    -- The disk does nothing meanwhile.
    local function pass(seconds)
      h:set_time(h.now + seconds)
      h:seen():say("PING", leader:last_committed())
      h:settle(false)
    end

    before_each(function()
      leader = leaders.new()
      leader:write("create", "/a", "1")
      h = host.new({ leader = leader, observer = observer })
    end)

    it("leaves when its log lags by syncLimit, and returns when the disk answers", function()
      h:settle()
      leader:write("set", "/a", "2")
      h:settle(false)
      pass(9.99)
      assert.equal("serving", h.member:status().phase)
      assert.near(h.now + 0.01, h.member:deadline(), 0.002)
      pass(0.02)
      assert.equal(PENDING:format("syncLimit"), h:told("lost"))
      assert.equal("settling", h.member:status().state)
      h:after(5)
      assert.equal("serving", h.member:status().phase)
    end)

    it("leaves when it cannot save the epoch within initLimit", function()
      h:settle(false)
      h:set_time(h.now + 20.01)
      h:settle(false)
      assert.equal(PENDING:format("initLimit"), h:told("lost"))
      assert.equal("settling", h.member:status().state)
    end)

    it("leaves when more than 64 MiB have waited for the failover delay #heavy", function()
      h:settle()
      local data = ("x"):rep(1024 * 1024 - 1024)
      for _ = 1, 64 do
        leader:write("set", "/a", data)
        h:settle(false)
      end
      pass(1.01)
      assert.equal("serving", h.member:status().phase)
      leader:write("set", "/a", data)
      h:settle(false)
      assert.equal("more than 64 MiB of transactions are waiting for this server's transaction log; check the disk",
        h:told("lost"))
    end)

    it("has a slow disk from the failover delay on, and for a minute after the job", function()
      h:settle()
      leader:write("set", "/a", "2")
      h:settle(false)
      pass(0.99)
      assert.is_false(h.member:status().slow_disk)
      pass(0.02)
      assert.is_true(h.member:status().slow_disk)
      h:settle()
      h:after(59)
      assert.is_true(h.member:status().slow_disk)
      h:after(2)
      assert.is_false(h.member:status().slow_disk)
    end)
  end)
end
