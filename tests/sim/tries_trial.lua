-- Simultaneous tries, without faults: in each round some processes try at the same instant, as jobs from cron do.
--
-- What they acquire they keep until all have their answer, so what is free then was free all the time. A semaphore
-- refuses no request whose permits are still free, unless it names a first waiter that wants more and is refused too.
-- A lock or a static election goes to exactly one. An rwlock goes to one writer or to readers, and to all of them if
-- only readers try.
local trials = require("sim.trials")

local PATH, ROUNDS = "/jobs/tried", 6

-- Half of the calls are a `try`, and half a wait of no time.
local function try(trial, name, source, count)
  if trial.world:random(name) < 0.5 then
    return source:try({ count = count })
  end
  return source:acquire({ wait = 0, count = count })
end

local function exactly_one(_, tries)
  local count = 0
  for _, one in ipairs(tries) do
    count = count + (one.held and 1 or 0)
  end
  return count ~= 1 and ("%d of %d have acquired it"):format(count, #tries)
end

-- try(trial, c, name, one) notes what it wants in `one`; problem(trial, tries) says what is wrong with a round.
local RECIPES = {
  lock = {
    try = function(trial, c, name)
      return try(trial, name, c:lock(PATH, { dialect = trial.dialect }))
    end,
    problem = exactly_one,
  },
  election = {
    try = function(_, c)
      return c:election(PATH, { mode = "static" }):latch(0)
    end,
    problem = exactly_one,
  },
  rwlock = {
    try = function(trial, c, name, one)
      local lock = c:rwlock(PATH, { dialect = trial.dialect })
      one.writes = trial.world:random(name) < 0.2
      return try(trial, name, one.writes and lock:write() or lock:read())
    end,
    problem = function(trial, tries)
      local holders, writers = 0, 0
      for _, one in ipairs(tries) do
        if one.held and one.writes then
          return exactly_one(trial, tries)
        end
        holders, writers = holders + (one.held and 1 or 0), writers + (one.writes and 1 or 0)
      end
      return holders < (writers > 0 and 1 or #tries)
        and ("%d of %d readers have acquired it, and no writer"):format(holders, #tries - writers)
    end,
  },
  semaphore = {
    try = function(trial, c, name, one)
      one.count = trial.world:random(name) < 0.2 and math.min(2, trial.permits) or 1
      return try(trial, name, c:semaphore(PATH, { permits = trial.permits, dialect = trial.dialect }), one.count)
    end,
    problem = function(trial, tries)
      local free, refused = trial.permits, {}
      for _, one in ipairs(tries) do
        free, refused[one.count] = free - (one.held and one.count or 0), refused[one.count] or not one.held
      end
      for _, one in ipairs(tries) do
        local ahead = not one.held and tonumber(one.message:match("wants(%d+)%-%S* is ahead"))
        if not one.held and one.count <= free and not (refused[ahead or 0] and ahead > free) then
          return ("%s was refused %d while %d of %d permits were free"):format(one.name, one.count, free, trial.permits)
        end
      end
      return free < 0 and ("%d permits of %d are held"):format(trial.permits - free, trial.permits)
    end,
  },
}
local BY_SEED = { "semaphore", "lock", "semaphore", "rwlock", "semaphore", "election" }

-- Returns when all workers have called it as often, in all of them at the same instant.
local function meet(trial, zk)
  local event = zk.event()
  table.insert(trial.met, event)
  if #trial.met == trial.workers then
    for _, one in ipairs(trial.met) do
      one:set()
    end
    trial.met = {}
  end
  event:wait()
end

local function worker(trial, recipe)
  return function(zk, name)
    local c = assert(zk.connect())
    for _, tries in ipairs(trial.rounds) do
      meet(trial, zk)
      local one, code = { name = name }, nil
      if not tries[1] or trial.world:random(name) < 0.8 then
        tries[#tries + 1] = one
        one.held, one.message, code = recipe.try(trial, c, name, one)
        assert(one.held or code == "BUSY", one.message)
      end
      meet(trial, zk)
      assert(not one.held or one.held:release())
      assert(c:sync("/")) -- `release` may return before a slow server has deleted the node
      zk.sleep(trial.world:random(name) * 0.5) -- the empty parents may be removed
    end
    return c
  end
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines, { faults = false })
  local kind = BY_SEED[(seed - 1) % #BY_SEED + 1]
  trial.dialect = trial.world:random("tries") < 0.5 and "kazoo" or "curator"
  trial.workers, trial.permits = trial.world:pick("tries", 2, 10), trial.world:pick("tries", 1, 10)
  trial.met, trial.rounds = {}, {}
  for i = 1, ROUNDS do
    trial.rounds[i] = {}
  end
  for i = 1, trial.workers do
    trial:start("worker-" .. i, worker(trial, RECIPES[kind]))
  end
  return trial:run(function()
    for round, tries in ipairs(trial.rounds) do
      local wrong = RECIPES[kind].problem(trial, tries)
      if wrong then
        return nil, ("%s, round %d: %s"):format(kind, round, wrong)
      end
    end
    return true
  end)
end
