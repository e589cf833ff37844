-- The lasting faults of a simulated member do what they claim, and the model of quorums agrees with the C code.
local clusters = require("sim.ensemble.cluster")
local core = require("zklua.core")
local impairments = require("sim.ensemble.impairments")
local nets = require("zklua.scheduler.sim_net")
local quorums = require("sim.ensemble.quorums")
local worlds = require("zklua.scheduler.sim_world")

describe("a lasting fault", function()
  local world, trial, follower, leader

  before_each(function()
    world = worlds.new({ seed = 1 })
    trial = { world = world, network = nets.of(world),
      server = clusters.new(world, { voters = 3, member = { failover_delay_ms = -1 } }) }
    world:run(1)
    follower, leader = trial.server.members[1], trial.server:leader()
  end)

  local function pass(seconds)
    world:run(world.time + seconds)
  end

  it("hangs the disk at a job of the given kind only, also after a restart", function()
    local undo = impairments.hung_disk(trial, follower, "epochs")
    follower:crash()
    follower:start()
    leader:crash()
    pass(1)
    assert.same({ true, "epochs", 1 }, { follower.disk_hangs, follower.jobs[1].kind, follower.disk.accepted_epoch })
    undo()
    leader:start()
    impairments.hung_disk(trial, follower, "truncate")
    pass(30)
    assert.same({ false, "serving" }, { follower.disk_hangs, follower:status().phase })
  end)

  it("lets a stopped process accept connections, and read them when it continues", function()
    local undo, reply = impairments.stopped(trial, leader), nil
    follower.scheduler.daemon(function()
      local stream = assert(follower.scheduler.connect({ host = "10.0.0." .. leader.id, port = 2181 }))
      assert(stream:write("ruok"))
      reply = false
      reply = stream:read() or "closed"
    end)
    pass(3)
    assert.is_false(reply)
    undo()
    pass(0.1)
    assert.is_string(reply)
  end)

  for _, how in ipairs({ "dropped", "refused", "reset" }) do
    it(("has one peer's connections to one port %s"):format(how), function()
      local other = trial.server.members[2]
      local undo = impairments.blocked_port(trial, leader, "quorum", how, { follower })
      pass(1)
      assert.equal(how == "dropped", follower:status().phase == "serving")
      pass(15)
      assert.same({ false, "serving" }, { follower:status().phase == "serving", other:status().phase })
      undo()
      pass(30)
      assert.same({ "serving", leader }, { follower:status().phase, trial.server:leader() })
    end)
  end

  it("hides a restart from a peer behind a partition until the network heals", function()
    local heal, losses = impairments.block(trial, follower, { leader }, "both"), 0
    function leader.on_event(_, kind)
      losses = losses + (kind == "lost" and 1 or 0)
    end
    impairments.restart(trial, follower)
    pass(0.3)
    assert.equal(0, losses)
    heal()
    pass(0.01)
    assert.equal(1, losses)
  end)
end)

describe("the model of quorums", function()
  it("agrees with the C code on random groups and weights", function()
    for seed = 1, 50 do
      local lines, entries = quorums.draw(worlds.new({ seed = seed }), 5, 1, true), {}
      for id, line in ipairs(lines) do
        entries[id] = { id = tostring(id), observer = line.observer, group = line.group and tostring(line.group),
          weight = line.weight }
      end
      for bits = 0, 63 do
        local absent, present = {}, {}
        for id = 1, 6 do
          absent[id] = math.floor(bits / 2 ^ (id - 1)) % 2 == 1
          present[tostring(id)] = not absent[id] or nil
        end
        assert.equal(core.is_quorum(entries, present), quorums.remains(lines, absent))
      end
    end
  end)
end)
