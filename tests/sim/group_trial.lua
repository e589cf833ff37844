-- Groups while things go wrong: who follows one has its last state, and who waits for all is let go.
--
-- What a member does about its node is the affair of member_trial.lua. Here everybody joins, leaves and
-- says something else until all is well, and then stays; in quiet times each follower's last list, and
-- the one that is asked for, is what the server has.
local histories = require("sim.history")
local trials = require("sim.trials")

local GROUP = "/jobs/group"

local MAY_FAIL = { NODEEXISTS = true, TIMEOUT = true, NOTCONNECTED = true, CONNECTIONLOSS = true,
  SESSIONEXPIRED = true }

-- What is done until it has been.
local function insist(trial, zk, name, method, object, ...)
  while true do
    local result, message, code = object[method](object, ...)
    if result then
      return result
    end
    assert(MAY_FAIL[code], message)
    zk.sleep(trial.world:random(name))
  end
end

local function life(trial, slot)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local group, member = c:group(GROUP), nil
    repeat
      local last = trial.healing
      member = insist(trial, zk, name, "join", group, slot, ("%.3f"):format(zk.now()), 5)
      zk.sleep(trial.world:random(name) * 3)
      insist(trial, zk, name, "set", member, ("%.3f"):format(zk.now()))
      if not last then
        assert(member:close())
        zk.sleep(trial.world:random(name))
      end
    until last
    assert(insist(trial, zk, name, "wait", group, trial.size, 5)[trial.size])
    return c, function()
      assert(member:close())
    end
  end
end

local function words_of(list)
  local words = {}
  for i, member in ipairs(list) do
    words[i] = ("%s %s %.3f"):format(member.name, member.data, member.since)
  end
  table.sort(words)
  return table.concat(words, ", ")
end

local function follower(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    local changes = c:group(GROUP):changes()
    zk.spawn(function()
      for list in changes do
        trial.seen[name] = words_of(list)
      end
    end)
    return c, function()
      changes:close()
    end
  end
end

local function judge(trial)
  local there = histories.children(histories.of(trial.server).nodes, GROUP)
  local wanted, count = trial:look(function(c)
    local list = assert(c:group(GROUP):members())
    return words_of(list), #list
  end)
  if #there ~= trial.size or count ~= trial.size then
    return nil, ("%d are there, %d are listed, and should be %d"):format(#there, count, trial.size)
  end
  for _, process in ipairs(trial.processes) do
    local seen = process.status == nil and trial.seen[process.name]
    if seen and seen ~= wanted then
      return nil, ("%s has seen %s at last, and there is %s"):format(process.name, seen, wanted)
    end
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.seen, trial.size = {}, trial.world:pick("group", 2, 6)
  for i = 1, trial.size do
    trial:start("member-" .. i, life(trial, "member-" .. i), { replaced = true })
  end
  for i = 1, trial.world:pick("group", 1, 3) do
    trial:start("follower-" .. i, follower(trial), { replaced = true })
  end
  trials.disturb(trial, { "/jobs" })
  return trial:run(judge)
end
