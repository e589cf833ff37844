-- Several locks as one while things go wrong: each worker takes some of three, in any order, and adds to
-- a counter for each that they protect together.
--
-- The judgement is the server's tree: who writes under the guard of all has the first place in each of
-- them at that very transaction; nobody waits for ever, and no node is left. In half of the seeds an operator
-- deletes nodes.
local histories = require("sim.history")
local holders = require("sim.holders")

local PATHS = { "/jobs/a", "/jobs/b", "/jobs/c" }

-- Two or three of them.
local function some(world, name)
  local wanted = { PATHS[world:pick(name, 1, 3)] }
  for _, path in ipairs(PATHS) do
    if path ~= wanted[1] and (world:random(name) < 0.5 or path == PATHS[3] and not wanted[2]) then
      wanted[#wanted + 1] = path
    end
  end
  return wanted
end

local function enter(trial, c, name, patience)
  local paths, shares = some(trial.world, name), {}
  for i, path in ipairs(paths) do
    shares[i] = { subject = path }
  end
  return holders.with(trial, name, shares, c:multilock(paths), { wait = patience }, function(held)
    return holders.write(trial, name, held) and holders.write(trial, name, held)
  end)
end

local function judge(trial)
  return holders.judge(trial, PATHS, function(tree, write)
    for _, node in ipairs(write and write.nodes or {}) do
      local path = node.path:match("^(.*)/")
      local first = histories.children(tree, path, "%d+$")[1]
      if not first or first.path ~= node.path then
        return ("%s wrote, and was not first in %s"):format(write.name, path)
      end
    end
  end)
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = holders.new(seed, lines)
  holders.start(trial, "multilock", 6, enter)
  return trial:run(judge)
end
