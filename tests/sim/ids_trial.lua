-- Ids while things go wrong: nobody ever gets one that another has, and those of one object grow.
--
-- Each process has one object for several tasks, with small blocks, so that they often wait for the
-- next one together; some have little time, and leave it to the others. No id is beyond what is on
-- the server's disk, or it would be given again after a failure.
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH, TASKS, TURNS = "/jobs/ids", 4, 12

local MAY_FAIL = { TIMEOUT = true }

local function worker(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    local ids, newest = c:ids(PATH, { block = world:pick(name, 1, 5) }), 0
    zk.group(function(group)
      for _ = 1, TASKS do
        group:spawn(function()
          for _ = 1, TURNS do
            local id, message, code = ids:next(world:random(name) < 0.3 and world:random(name) or nil)
            assert(id or MAY_FAIL[code], message)
            if id then
              assert(id > newest, "an id is not above the one before")
              newest = id
              trial.taken[#trial.taken + 1] = { id = id, name = name }
            end
            zk.sleep(world:random(name) * 1.5)
          end
        end)
      end
    end)
    return c
  end
end

local function judge(trial)
  local had, last = {}, tonumber(histories.of(trial.server).nodes[PATH].data)
  for _, one in ipairs(trial.taken) do
    if had[one.id] then
      return nil, ("%s and %s have both got %d"):format(had[one.id], one.name, one.id)
    elseif one.id > last then
      return nil, ("%s has got %d, and only %d are given"):format(one.name, one.id, last)
    end
    had[one.id] = one.name
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.taken = {}
  for i = 1, trial.world:pick("ids", 3, 8) do
    trial:start("worker-" .. i, worker(trial))
  end
  return trial:run(judge)
end
