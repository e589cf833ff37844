-- What one computes for all while things go wrong: each result is written once, is what somebody has computed,
-- and all who ask have it. Afterwards nobody computes, and nothing but results is left.
local histories = require("sim.history")
local work = require("sim.work")

local ROOT, COUNT = "/results", 5

-- What a call may end with: its function has failed.
local MAY_FAIL = { BROKEN = true }

local function worker(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    local function compute()
      if not zk.sleep(world:random(name) * 3) or world:random(name) < 0.2 then
        return nil, "it has failed", "BROKEN"
      end
      local result = ("%s %.6f"):format(name, zk.now())
      trial.computed[result] = name
      return result
    end
    for i = 1, COUNT do
      local path = ("%s/%d"):format(ROOT, i)
      local data, ours, code
      repeat
        data, ours, code = c:share(path, function(held)
          return work.run(trial, name, held, path, compute)
        end)
        assert(data or MAY_FAIL[code], ours)
      until data
      trial.had[#trial.had + 1] = { path = path, data = data, name = name, ours = ours }
      zk.sleep(world:random(name))
    end
    return c
  end
end

local function judge(trial)
  local history = histories.of(trial.server)
  for _, change in ipairs(history.changes) do
    if change.path:find("^/results/%d+$") and change.type ~= "created" then
      return nil, ("%s was %s"):format(change.path, change.type)
    end
  end
  for _, one in ipairs(trial.had) do
    local node = history.nodes[one.path]
    if not node or node.data ~= one.data or not trial.computed[one.data] then
      return nil, ("%s had %q as %s, which is %q"):format(one.name, one.data, one.path, node and node.data or "absent")
    elseif one.ours and trial.computed[one.data] ~= one.name then
      return nil, ("%s takes %q for its own"):format(one.name, one.data)
    end
  end
  local left = histories.children(history.nodes, ROOT, "computing")
  return not left[1] or nil, left[1] and left[1].path .. " is left"
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = work.trial(seed, lines)
  trial.had, trial.computed = {}, {}
  for i = 1, trial.world:pick("share", 2, 8) do
    trial:start("worker-" .. i, worker(trial))
  end
  return trial:run(judge)
end
