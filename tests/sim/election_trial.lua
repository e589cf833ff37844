-- An election while things go wrong: candidates lead for a while, step down, and stand again.
--
-- A leader writes under the guard of its term. In the order of their zxids the tokens of accepted
-- writes never go back, no two candidates write with the same token, and at the end nobody is left.
--
-- In a dynamic election some are preferred, and some appoint others: by the server's log nobody's place is
-- ever taken away by another candidate while it is the first.
--
-- In half of the seeds an operator deletes nodes. That excuses nothing: at each accepted write, the leader's node
-- (the election's own, or the first in the wait queue) belongs to the session that writes.
local histories = require("sim.history")
local trials = require("sim.trials")
local work = require("sim.work")

local TERMS = 3

local function candidate(trial, name)
  return function(zk)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    local priority = trial.mode == "dynamic" and world:pick(name, 99, 101) or nil
    local election = c:election("/jobs/leader", { id = name, mode = trial.mode, priority = priority })
    local function lead(term)
      for _ = 1, 3 do
        local stat = term:set("/leader", name)
        if stat then
          trial.accepted[#trial.accepted + 1] =
            { zxid = stat.mzxid, token = term.token, name = name }
        end
        if not stat or not term:sleep(world:random(name) * 0.2) then
          return false
        end
      end
      return true
    end
    local terms = 0
    while terms < TERMS do
      local ok, led = election:campaign(function(term)
        return work.run(trial, name, term, "/jobs/leader", lead)
      end)
      if ok and led then
        terms = terms + 1
      end
      zk.sleep(world:random(name) * 0.3)
      if priority and world:random(name) < 0.5 then
        election:appoint("candidate-" .. world:pick(name, 1, 4), 1)
      end
    end
    return c
  end
end

-- Only its owner or the operator deletes the place that is first in line, and only its owner writes.
local function judge_places(trial)
  local line = {} -- the nodes, in order
  for _, change in ipairs(histories.of(trial.server).changes) do
    if change.path == "/leader" and change.type == "changed" then
      if not line[1] or line[1].owner ~= change.session then
        return nil, ("%s wrote at zxid %d, when the leader was %s"):format(change.node.data, change.zxid,
          line[1] and trial.sessions[line[1].owner] or "nobody")
      end
    elseif change.path:find(trial.mode == "static" and "^/jobs/leader$" or "^/jobs/leader/") then
      if change.type == "created" then
        line[#line + 1] = change.node
      elseif change.type == "deleted" then
        local by_another = change.before.owner ~= change.session and not trials.by_operator(trial, change)
        if line[1].path == change.path and by_another then
          return nil, ("%s was first when another took it away"):format(change.path)
        end
        for i = #line, 1, -1 do
          if line[i].path == change.path then
            table.remove(line, i)
          end
        end
      end
    end
  end
  return true
end

local function judge(trial)
  local ok, message = judge_places(trial)
  if not ok then
    return nil, message
  end
  table.sort(trial.accepted, function(a, b)
    return a.zxid < b.zxid
  end)
  local names = {}
  for i, write in ipairs(trial.accepted) do
    local before = trial.accepted[i - 1]
    if before and write.token < before.token then
      return nil, ("token %d wrote after token %d"):format(write.token, before.token)
    elseif (names[write.token] or write.name) ~= write.name then
      return nil, ("%s and %s led with the same token"):format(names[write.token], write.name)
    end
    names[write.token] = write.name
  end
  local history = histories.of(trial.server)
  for _, path in ipairs(history:below("/jobs")) do
    if history.nodes[path].owner then
      return nil, ("%s is left of an election in which nobody stands"):format(path)
    end
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial. Odd seeds elect statically.
return function(seed, lines)
  local trial = work.trial(seed, lines)
  trial.accepted = {}
  trial.mode = seed % 2 == 1 and "static" or "dynamic"
  trial:look(function(c)
    assert(c:create("/leader", ""))
    assert(c:ensure("/jobs"))
  end)
  for i = 1, trial.world:pick("election", 3, 6) do
    trial:start("candidate-" .. i, candidate(trial, "candidate-" .. i))
  end
  trials.disturb(trial, { "/jobs" })
  trial.may_delete = function() return trial.mode == "dynamic" end -- `appoint` does; see judge_places
  return trial:run(judge)
end
