--- Faults of one member that last until they are undone. Each is a function(trial, member) that returns a function
--- which undoes it. They use only `trial.world`, `trial.network` and the cluster, `trial.server`.
local M = {}

local CHANCE = "impairments"
local SLOW_MIN, SLOW_MAX = 0.05, 5 -- seconds for a job of a slow disk
local DIRECTIONS = { "in", "out", "both", "both" }
local FAR = 0.1 -- seconds in each direction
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

--- All its packets take 100 ms longer. If both ends of a link have this fault, the delays add up.
function M.far(trial, member)
  trial.world:trace(member.name, "its links are slow")
  trial.network:slow(member.name, FAR)
  return function()
    trial.network:slow(member.name, 0)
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
