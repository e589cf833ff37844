--- The episode that checks leases: a lock holder and the members that it uses lose contact with a quorum, and a rival
--- waits for the lock there. `held:valid()` must be false at the holder before it is true at the rival.
local impairments = require("sim.ensemble.impairments")
local members = require("zklua.sim.member")
local processes = require("zklua.sim.process")

local CHANCE = "leases"
local POLL = 0.1 -- seconds between two calls of held:valid()
local SETUP = 5 -- seconds for acquiring a free lock

-- Returns a table whose `token` is set once the process holds the lock, and whose `valid` is the last held:valid().
local function contend(run, name, servers, session_timeout)
  local state, addresses = {}, {}
  for i, member in ipairs(servers) do
    addresses[i] = members.address(member.id)
  end
  local function main(zk)
    local lock, held = assert(zk.connect({ timeout = 1000 })):lock("/lock"), nil
    state.waits = true
    repeat
      held = lock:acquire()
    until held
    state.token, state.valid = held.token, true
    while true do
      state.valid = held:valid()
      if state.valid and held.token < run.newest_token then
        run:complain("%s has a valid lock %.3f s after its rival acquired it", name, run.world.time - run.acquired_at)
      elseif state.valid and held.token > run.newest_token then
        run.newest_token, run.acquired_at = held.token, run.world.time
      end
      zk.sleep(POLL)
    end
  end
  table.insert(run.programs, processes.start(run.world, {
    name = name, main = main, servers = table.concat(addresses, ","),
    connect = { session_timeout = session_timeout, log = function() end },
  }))
  return state
end

-- Breaks the holder's connection again and again, so that it resumes its session.
local function keep_cutting(run, interval)
  for _, link in ipairs(run.is_healed and {} or run.network:links_of("holder")) do
    link:cut()
  end
  if not run.is_healed then
    run.world:at(run.world.time + interval, keep_cutting, run, interval)
  end
end

local function sides(run)
  local minority, majority = {}, {}
  for _, member in ipairs(run.server.members) do
    table.insert(run.impaired[member.id] and minority or majority, member)
  end
  return minority, majority
end

-- What else happens at the partition. Each is a function(run, minority, majority).
local COMPLICATIONS = {
  { "", function() end },
  { ", and the others restart", function(run, _, majority)
    for _, member in ipairs(majority) do
      impairments.restart(run, member)
    end
  end },
  { ", and only the others notice", function(run, minority)
    for _, member in ipairs(minority) do
      impairments.each_link(run, member, function(_, own, far)
        if own.pipe.held then
          far:reset("connection reset")
        end
      end)
    end
  end },
  { ", and pauses", function(run, minority)
    minority[1]:pause(run:between(0.5, run.sync_time))
  end },
}

return function(run)
  local world, leader = run.world, run.server:leader()
  local first = world:random(CHANCE) < 0.75 and run:impair({ leader }) or run:impair(run.server.members)
  if not first then
    return
  end
  while world:random(CHANCE) < 0.7 and run:impair(run.server.members) do end
  local minority, majority = sides(run)
  local timeout = run:between(run.session_timeout_min, 2 * run.session_timeout_min)
  run.newest_token = 0
  local holder = contend(run, "holder", world:random(CHANCE) < 0.5 and { run:one_of(minority) } or minority, timeout)
  run:await(SETUP, "the holder does not get the lock", function()
    return holder.token
  end)
  local rival = contend(run, "rival", majority, 10 * run.tick)
  run:pass(run:between(0.2, 0.2 + timeout / 3))

  local complication, direction = run:one_of(COMPLICATIONS), run:one_of({ "both", "both", "both", "in", "out" })
  run:begin("leases", ("%s is cut off with a lock holder%s"):format(run:role_of(first), complication[1]), run.limit)
  for _, member in ipairs(minority) do
    run:defer(impairments.block(run, member, majority, direction))
  end
  complication[2](run, minority, majority)
  if world:random(CHANCE) < 0.5 then
    world:at(world.time + run:between(0, timeout / 2), keep_cutting, run, run:between(timeout / 4, timeout))
  end
  run:await(run.limit + 2 * timeout, "the rival does not get the lock", function()
    return rival.token
  end)
  run:pass(world:random(CHANCE) < 0.3 and run.sync_time or 3 * POLL) -- a late reply could make it valid again
end
