-- Semaphores while things go wrong: workers take one permit or several, and write while they have them.
--
-- The judgement is the server's tree: whenever somebody gets a permit there are no more than the number of
-- then, and who writes under the guard of his has all of them there. In half of the seeds the number is in
-- the node, and changes. In half an operator deletes nodes. Afterwards nobody waits, and no node is left.
-- If the operator has deleted the node with the number of permits, a worker may get BADDATA.
local histories = require("sim.history")
local holders = require("sim.holders")
local trials = require("sim.trials")

local PATH = "/jobs/semaphore"
local PERMITS = 3

local function enter(trial, c, name, patience)
  local settings = { permits = not trial.kept and PERMITS or nil, dialect = trial.dialect }
  if trial.kept and trials.has_deleted(trial, PATH) then
    settings.container = false -- the server would delete a container, with the number that is stored in it
  end
  local semaphore = c:semaphore(PATH, settings)
  local options = { wait = patience, count = trial.world:pick(name, 1, 2) }
  local shares = { { subject = PATH, weight = options.count, limit = PERMITS } }
  local ok, result, code = holders.with(trial, name, shares, semaphore, options, function(held)
    return holders.write(trial, name, held) and holders.write(trial, name, held)
  end)
  if code == "BADDATA" and trials.has_deleted(trial, PATH) then -- and with it the number of permits
    c:set(PATH, tostring(PERMITS), { create = true })
    return true, false
  end
  return ok, result, code
end

-- Says another number now and then.
local function changer(trial)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    while not trial.healing do
      c:set(PATH, tostring(trial.world:pick(name, 0, PERMITS)))
      zk.sleep(trial.world:random(name) * 3)
    end
    while not c:set(PATH, tostring(PERMITS), { create = true }) do
      zk.sleep(0.1)
    end
    return c
  end
end

local function judge(trial)
  local where = PATH .. (trial.dialect == "curator" and "/leases" or "")
  local before = 0
  return holders.judge(trial, { where, PATH .. "/locks", PATH .. "-__lock__" }, function(tree, write)
    local count = #histories.children(tree, where, "%x%x%x%d+$")
    local number = trial.kept and tree[PATH] and tonumber(tree[PATH].data) or PERMITS
    if count > before and count > number then -- fewer permits take none away
      return ("%d permits of %d are had"):format(count, number)
    end
    before = count
    for _, node in ipairs(write and write.nodes or {}) do
      if not tree[node.path] then
        return ("%s wrote without %s"):format(write.name, node.path)
      end
    end
  end)
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines, tasks)
  local trial = holders.new(seed, lines, function(c)
    assert(c:create(PATH, tostring(PERMITS), { parents = true }))
  end)
  trial.dialect = trial.world:random("dialect") < 0.5 and "kazoo" or "curator"
  trial.kept = trial.world:random("dialect") < 0.5
  holders.start(trial, "semaphore", 8, enter, tasks)
  if trial.kept then
    trial:start("changer", changer(trial), { replaced = true })
  end
  return trial:run(judge)
end
