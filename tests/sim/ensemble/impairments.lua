--- Faults of one member that last until they are undone. Each is a function(trial, member) that returns a function
--- which undoes it. They use only `trial.world`, `trial.network` and the cluster, `trial.server`.
local members = require("zklua.sim.member")

local M = {}

local CHANCE = "impairments"
local SLOW_MIN, SLOW_MAX = 0.05, 5 -- seconds for a job of a slow disk
local DIRECTIONS = { "in", "out", "both", "both" }
local FAR = 0.1 -- seconds in each direction
local LAG_STEP = 0.2 -- seconds between two increases of a lag
local JOBS = { "append", "epochs", "truncate", "renew", "reload", "lists" }

local function one_of(trial, list)
  return list[trial.world:pick(CHANCE, 1, #list)]
end

local function peers_of(trial, member)
  local peers = {}
  for _, other in ipairs(trial.server.members) do
    peers[#peers + 1] = other ~= member and other or nil
  end
  return peers
end

--- Calls fn(link, own, far) for each connection between `member` and another member, with the streams at its ends.
function M.each_link(trial, member, fn)
  for _, link in ipairs(trial.network:links_of(member.name)) do
    local own = link.from.owner == member.name and link.from or link.to
    if own.peer.owner:find("^zk%d") then
      fn(link, own, own.peer)
    end
  end
end

--- Blocks the traffic between `member` and `peers`. Undoing this heals the whole network.
---@param direction "in"|"out"|"both"|nil  seen from `member`; default: a random one for each peer
function M.block(trial, member, peers, direction)
  local network = trial.network
  for _, peer in ipairs(peers) do
    local way = direction or one_of(trial, DIRECTIONS)
    trial.world:trace(member.name, ("blocked (%s): %s"):format(way, peer.name))
    if way ~= "out" then
      network:block(peer.name, member.name)
    end
    if way ~= "in" then
      network:block(member.name, peer.name)
    end
  end
  return function()
    network:heal()
  end
end

--- Every disk job takes up to 5 s.
function M.slow_disk(trial, member)
  local min, max = member.sync_min, member.usual_sync_max
  local seconds = SLOW_MIN * (SLOW_MAX / SLOW_MIN) ^ trial.world:random(CHANCE)
  trial.world:trace(member.name, ("a disk job takes %.3f s"):format(seconds))
  member.sync_min, member.sync_max = seconds, seconds
  return function()
    member.sync_min, member.sync_max = math.min(min, max), max
  end
end

--- The disk hangs at its next job, or at the next one of some kind.
---@param kind string|nil  default: a random one
function M.hung_disk(trial, member, kind)
  member:hang_disk(kind or trial.world:random(CHANCE) < 0.5 and "any" or one_of(trial, JOBS))
  return function()
    member:release_disk()
  end
end

--- SIGSTOP. The kernel still accepts connections and buffers bytes.
function M.stopped(_, member)
  member:pause(1e6)
  return function()
    member:resume()
  end
end

--- The process is killed. Its peers notice that at once.
function M.killed(trial, member)
  trial.server:crash(member)
  return function()
    if not member.running then
      member:start()
    end
  end
end

--- No traffic passes to the other members, or from them, or both.
---@param direction "in"|"out"|"both"|nil  default: a random one
function M.cut_off(trial, member, direction)
  return M.block(trial, member, peers_of(trial, member), direction or one_of(trial, DIRECTIONS))
end

--- The member reaches some of the others, often only one.
function M.half_connected(trial, member)
  local peers = peers_of(trial, member)
  for _ = 1, trial.world:random(CHANCE) < 0.6 and 1 or trial.world:pick(CHANCE, 1, #peers - 1) do
    table.remove(peers, trial.world:pick(CHANCE, 1, #peers))
  end
  return M.block(trial, member, peers, trial.world:random(CHANCE) < 0.6 and "both" or nil)
end

--- Its connections to other members break, and at least one end does not notice. New connections work.
function M.broken_links(trial, member)
  local notices = one_of(trial, { "neither", "own", "far" })
  trial.world:trace(member.name, "its connections break; noticed by: " .. notices)
  M.each_link(trial, member, function(link, own, far)
    link:die()
    if notices ~= "neither" then
      (notices == "own" and own or far):reset("connection reset")
    end
  end)
  return function() end
end

-- What a new connection to a blocked port gets. Each returns what scheduler.connect does.
local BLOCKED = {
  dropped = function(scheduler, _, deadline)
    scheduler.event():wait(deadline)
    return nil, "no response", "TIMEOUT"
  end,
  refused = function(scheduler, endpoint, deadline)
    return scheduler.connect({ host = endpoint.host, port = 0 }, deadline)
  end,
  reset = function(scheduler, endpoint, deadline) -- by a proxy, which accepts it first
    local stream, message, code = scheduler.connect(endpoint, deadline)
    if stream then
      stream.link:cut()
    end
    return stream, message, code
  end,
}

--- A firewall blocks one port of `member`, also for open connections. A peer meets one such fault at a time.
---@param port "quorum"|"election"
---@param how "dropped"|"refused"|"reset"
---@param peers table[]|nil  the members that it is blocked for; default: all
function M.blocked_port(trial, member, port, how, peers)
  local host, number = members.address(member.id), member.lines[member.id][port .. "_port"]
  peers = peers or peers_of(trial, member)
  for _, peer in ipairs(peers) do
    trial.world:trace(member.name, ("%s port blocked (%s): %s"):format(port, how, peer.name))
    M.each_link(trial, peer, function(link, own, far)
      if link.port == port and link.from == own and far.owner == member.name then
        link[how == "dropped" and "die" or "cut"](link)
      end
    end)
    function peer.dialer(endpoint, deadline)
      if endpoint.host == host and endpoint.port == number then
        return BLOCKED[how](peer.scheduler, endpoint, deadline)
      end
      return peer.scheduler.connect(endpoint, deadline)
    end
  end
  return function()
    for _, peer in ipairs(peers) do
      peer.dialer = nil
    end
  end
end

--- All its packets take 100 ms longer. If both ends of a link have this fault, the delays add up.
function M.far(trial, member)
  trial.world:trace(member.name, "its links are slow")
  trial.network:slow(member.name, FAR)
  return function()
    trial.network:slow(member.name, 0)
  end
end

--- What the leader sends to the member arrives ever later, up to `seconds`, as when writes outrun a link.
--- Nothing is lost, and the member's clients are not affected.
function M.lagging(trial, member, seconds)
  local world, lag, is_undone = trial.world, 0, false
  local function delay()
    lag = math.min(seconds, lag + LAG_STEP / 2)
    M.each_link(trial, member, function(link, own, far)
      if link.from == own and link.port == "quorum" then
        far.pipe.last = math.max(far.pipe.last, world.time + lag)
      end
    end)
    if not is_undone then
      world:at(world.time + LAG_STEP, delay)
    end
  end
  delay()
  return function()
    is_undone = true
  end
end

--- Kills a member and starts it again. Peers that it cannot reach do not notice until the network heals.
function M.restart(trial, member)
  local links, hidden = trial.network.links, {}
  M.each_link(trial, member, function(link, own)
    if own.pipe.held then
      links[link], hidden[#hidden + 1] = nil, own
    end
  end)
  member:crash()
  for _, own in ipairs(hidden) do
    links[own.link] = true
    own:close()
  end
  member:start()
end

return M
