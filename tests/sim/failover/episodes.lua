--- What happens to the ensemble and its clients in the failover trial. A quorum always remains.
---
--- The limit of 2 s for a call does not run while there is no leader. While a member is slow or two of five hang, calls
--- only have to succeed.
local clients = require("sim.failover.clients")
local members = require("zklua.sim.member")
local trials = require("zklua.sim.trial")

local CHANCE = "episodes"
local LARGE = 900000 -- bytes

local function between(run, least, most)
  return least + run.world:random(CHANCE) * (most - least)
end

local function one_of(run, list)
  return list[run.world:pick(CHANCE, 1, #list)]
end

local function others(run, member)
  local list = {}
  for _, other in ipairs(run.cluster.members) do
    list[#list + 1] = other ~= member and other or nil
  end
  return list
end

local function block(run, member, peers, is_inward, is_outward)
  for _, peer in ipairs(peers) do
    if is_inward then
      run.network:block(peer.name, member.name)
    end
    if is_outward then
      run.network:block(member.name, peer.name)
    end
  end
end

local function cut_off(from_members, from_clients, is_inward, is_outward)
  return function(run, member)
    block(run, member, from_members and others(run, member) or {}, is_inward, is_outward)
    block(run, member, from_clients and run.processes or {}, is_inward, is_outward)
  end
end

local function hang(_, member, seconds)
  member:pause(seconds)
end

-- The clients of the other members reconnect, and some try the hung one. It finds their handshakes when it wakes.
local function hang_and_reconnect(run, member, seconds)
  member:pause(seconds)
  run.world:at(run.world.time + math.min(seconds, 3), function()
    run.disturbed_at = run.world.time
    for _, process in ipairs(run.processes) do
      for _, link in ipairs(run.network:links_of(process.name)) do
        if link.to.owner ~= member.name then
          link:cut()
        end
      end
    end
  end)
end

-- Faults of one member: strike(run, member, seconds). With `is_in_quorum` the other members still reach it.
local FAULTS = {
  { name = "hangs", strike = hang },
  { name = "hangs", strike = hang },
  { name = "hangs while clients reconnect", strike = hang_and_reconnect },
  { name = "crashes", strike = function(run, member) run.cluster:crash(member) end },
  { name = "is unreachable", strike = cut_off(true, true, true, true) },
  { name = "receives nothing", strike = cut_off(true, true, true, false) },
  { name = "sends nothing", strike = cut_off(true, true, false, true) },
  { name = "is cut off from the other members", strike = cut_off(true, false, true, true) },
  { name = "receives nothing from clients", strike = cut_off(false, true, true, false), is_in_quorum = true },
  { name = "sends nothing to clients", strike = cut_off(false, true, false, true), is_in_quorum = true },
  { name = "is slow", is_in_quorum = true, is_slow = true, strike = function(run, member, seconds)
    trials.slow_down(member, between(run, 0.1, run.timeout / 10), seconds)
  end },
}

local function some_member(run)
  local leader = run.cluster:leader()
  local member = run.world:random(CHANCE) < 1 / 3 and leader or one_of(run, others(run, leader))
  return member, ("the %s %s"):format(member == leader and "leader" or "follower", member.name)
end

-- Runs until a client sends something to `member`, and then some more: a fault should hit a call in any of its steps.
local function await_traffic(run, member)
  local limit, process = run.world.time + 2, one_of(run, run.processes)
  local function is_waiting()
    local link = process.wire.links[1]
    return link and link.server == member.name and link.waiting[1]
  end
  while run.world.time < limit and not is_waiting() do
    run.world:step()
  end
  run:pass(between(run, 0, 10 * run.network.delay_max))
end

local function fail_member(run)
  local fault, member, who = one_of(run, FAULTS), some_member(run)
  local seconds = run.world:random(CHANCE) < 0.5 and between(run, 0.5, 8) or between(run, 8, 1.5 * run.timeout)
  await_traffic(run, member)
  run:begin(who .. " " .. fault.name)
  run.absent, run.is_slow = not fault.is_in_quorum and member or nil, fault.is_slow
  fault.strike(run, member, seconds)
  run:pass(seconds)
end

-- A probe can go to a hung member too. Calls may take longer, but nothing may be lost.
local function hang_minority(run)
  local followers, seconds = others(run, run.cluster:leader()), between(run, 2, 1.5 * run.timeout)
  run:begin("all followers that a quorum can spare hang")
  run.is_slow = true
  for _ = 1, (run.cluster.voters - 1) / 2 do
    table.remove(followers, run.world:pick(CHANCE, 1, #followers)):pause(seconds)
  end
  run:pass(seconds)
end

-- A member and a lock holder are cut off. The other members' connections to it break, and it does not notice.
-- docs/developing/guarantees.md allows the holder to be late by one tick at a leader, and not at all at a follower.
local function split(run)
  local member, who = some_member(run)
  local allowed = member == run.cluster:leader() and member.tick_time or 0
  local path, first, second = "/split-" .. #run.processes, {}, {}
  local holder = run:start("holder", clients.holder(path, members.address(member.id), 4, first))
  run:pass(1)
  run:start("rival", clients.holder(path, members.address(one_of(run, others(run, member)).id), 4, second))
  run:pass(between(run, 1, 3))
  run:begin(who .. " is cut off with a lock holder")
  run.absent = member
  run.network:part({ member.name, holder.name })
  for _, link in ipairs(run.network:links_of(member.name)) do
    local far = link.from.owner == member.name and link.to or link.from
    if far.owner:find("^zk") then
      far:reset("reset")
    end
  end
  run:pass(15)
  first.is_over, second.is_over = true, true
  if not second.first then
    run:complain("the rival does not get the lock")
  elseif first.last > second.first + allowed then
    run:complain("two holders are valid for %.1f s", first.last - second.first)
  end
end

-- Conditions under which no client may leave its server, and no call may fail: function(run).
local HARMLESS = {
  { name = "nothing happens", strike = function() end },
  { name = "writes are slow", strike = function(run)
    local seconds = between(run, run.timeout / 30, run.timeout / 10)
    run.has_slow_disks = true
    for _, member in ipairs(run.cluster.members) do
      member.sync_min, member.sync_max = seconds, seconds
    end
  end },
  { name = "replies are large", strike = function(run)
    local rate = LARGE / between(run, 1.5, run.timeout / 4)
    for _, process in ipairs(run.processes) do
      run.network:slow(process.name, 0, rate)
    end
    run:start("loader", function(_, zk)
      local c = assert(zk.connect())
      assert(c:ensure("/large"))
      assert(c:set("/large", ("x"):rep(LARGE)))
      run.has_large_node = true
    end)
  end },
  { name = "a round trip takes 300 ms", strike = function(run)
    for _, process in ipairs(run.processes) do
      run.network:slow(process.name, 0.15)
    end
  end },
  { name = "clients pause with a request in flight", strike = function(run)
    for _, process in ipairs(run.processes) do
      local wire, on_sent = process.wire, process.wire.on_sent
      function wire.on_sent(...)
        wire.on_sent = on_sent
        process:pause(between(run, 1, run.timeout / 2))
        on_sent(...)
      end
    end
  end },
}

local function do_no_harm(run)
  local condition = one_of(run, HARMLESS)
  run:begin(condition.name)
  run.is_harmless, run.is_slow = true, true
  condition.strike(run)
  run:pass(run.timeout)
end

--- Plays one episode. The caller undoes its faults.
return function(run)
  local share = run.world:random(CHANCE)
  return (share < 0.55 and fail_member or share < 0.62 and hang_minority or share < 0.72 and split or do_no_harm)(run)
end
