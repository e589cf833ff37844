-- Functions that run under locks, with default settings, keep them through an outage of 21 s, and of 24 s if they renew
-- with sync, as at a standalone server. The seed selects the kind of outage, the servers and the renewal. The holders
-- start at different times, so the outage meets each phase of their renewals.
local clusters = require("sim.ensemble.cluster")
local nets = require("zklua.scheduler.sim_net")
local processes = require("zklua.sim.process")
local worlds = require("zklua.scheduler.sim_world")

local CHANCE = "outage"
local BEGIN, FINISH = 10, 45
local SECONDS = { write = 21, sync = 24 }
local RENEWAL = 3 -- seconds between two
local PHASES = { 0.02, 0.02, 0.3, 0.3, 1.5, 2.9 } -- seconds from BEGIN to the next renewal of each holder

---@class sim.outage.Kind
---@field name string
---@field member fun(member: table, seconds: number)|nil  what happens to each server
---@field link string|nil  the method that is called on each open connection of a holder
---@field connect (fun(scheduler: table, connect: function, ends: number): table|nil, string|nil)|nil  in the outage
---@field only "leader"|"follower"|nil  the other members keep running

local function crash(member)
  member:crash()
end

local function hang(member, seconds)
  member:pause(seconds)
end

local function accept_and(method)
  return function(_, connect)
    local stream = assert(connect())
    stream.link[method](stream.link)
    return stream
  end
end

local function refuse()
  return nil, "connection refused", "CONNECT"
end

-- TCP sends an unanswered SYN again after 1 s, and doubles that time.
local function retransmit(scheduler, connect, ends)
  local pause = 1
  while scheduler.world.time < ends do
    scheduler.sleep(pause)
    pause = 2 * pause
  end
  return connect()
end

---@type sim.outage.Kind[]
local KINDS = {
  { name = "all servers restart", member = crash },
  { name = "all servers hang", member = hang },
  { name = "the leader restarts", member = crash, only = "leader" },
  { name = "the leader hangs", member = hang, only = "leader" },
  { name = "a follower hangs", member = hang, only = "follower" },
  { name = "connections are refused", link = "cut", connect = refuse },
  { name = "packets are dropped", link = "die", connect = retransmit },
  { name = "packets are dropped after a reset", link = "cut", connect = retransmit },
  { name = "a proxy hangs", link = "hold", connect = accept_and("hold") },
  { name = "a proxy closes connections", link = "cut", connect = accept_and("cut") },
  { name = "a proxy discards data", link = "die", connect = accept_and("die") },
  { name = "a proxy discards data after a reset", link = "cut", connect = accept_and("die") },
}

local SETUPS = { { servers = 1, addresses = 1 }, { servers = 3, addresses = 1 }, { servers = 3, addresses = 3 } }

-- Every other holder also reads. It hears from its server until the outage, and so leaves a silent one later.
local function hold(zk, world, number)
  zk.sleep(BEGIN - 2 * RENEWAL + PHASES[number] - world.time)
  local c = assert(zk.connect())
  assert(c:lock("/lock-" .. number):with(function(held)
    while number % 2 == 0 and world.time < BEGIN do
      c:exists("/")
      zk.sleep(0.2)
    end
    assert(held:sleep(FINISH - world.time), ("lost its lock after %.2f s"):format(world.time - BEGIN))
  end))
end

local function start_holder(world, kind, servers, number, renewal)
  local ends = BEGIN + SECONDS[renewal]
  local process = processes.start(world, {
    name = "holder-" .. number,
    servers = servers,
    connect = { session_timeout = 30, lease_renewal = renewal, log = function() end },
    main = function(zk) hold(zk, world, number) end,
  })
  local scheduler, connect = process.scheduler, process.scheduler.connect
  function scheduler.connect(endpoint, deadline)
    if kind.connect and world.time >= BEGIN and world.time < ends then
      return kind.connect(scheduler, function() return connect(endpoint, deadline) end, ends)
    end
    return connect(endpoint, deadline)
  end
  return process
end

local function strike(kind, cluster, network, holders, seconds)
  local leader = cluster:leader()
  local roles = { leader = leader, follower = cluster.members[leader.id % cluster.voters + 1] }
  for _, member in ipairs(kind.member and cluster.members or {}) do
    if not kind.only or member == roles[kind.only] then
      kind.member(member, seconds)
    end
  end
  for _, holder in ipairs(kind.link and holders or {}) do
    for _, link in ipairs(network:links_of(holder.name)) do
      link[kind.link](link)
    end
  end
end

--- One seed: true, or nil and what went wrong; and the run. Any 72 seeds in a row cover all cases.
return function(seed, lines)
  local kind, setup = KINDS[seed % #KINDS + 1], SETUPS[math.floor(seed / #KINDS) % #SETUPS + 1]
  local renewal = (seed + math.floor(seed / #KINDS / #SETUPS)) % 2 == 0 and "write" or "sync"
  local world = worlds.new({ seed = seed, lines = lines })
  local network = nets.of(world, { delay_max = 0.0005 * 40 ^ world:random(CHANCE) })
  local cluster, holders = clusters.new(world, { voters = setup.servers }), {}
  local endpoints = cluster:endpoints()
  for number = 1, #PHASES do
    local servers = setup.addresses == 1 and endpoints[number % #endpoints + 1] or table.concat(endpoints, ",")
    holders[number] = start_holder(world, kind, servers, number, renewal)
  end
  world:at(BEGIN, strike, kind, cluster, network, holders, SECONDS[renewal])
  world:at(BEGIN + SECONDS[renewal], function()
    network:heal()
    for _, member in ipairs(cluster.members) do
      if not member.running then
        member:start()
      end
    end
  end)
  world:run(FINISH + 5)
  for _, holder in ipairs(holders) do
    if holder.status ~= 0 then
      return nil, ("%s (servers: %d, addresses: %d, %s): %s: %s"):format(kind.name, setup.servers,
        setup.addresses, renewal, holder.name, holder.failure or "does not end"), { world = world }
    end
  end
  return true, nil, { world = world }
end
