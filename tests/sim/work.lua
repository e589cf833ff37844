--- What a trial's function does under a hold, besides the trial's own steps. activity.lua records all of it.
---
--- In two of five seeds (`trial.has_long_work`) functions may outlast a session, start processes, call further
--- recipes, and be cut off meanwhile. Half of the programs of those seeds have a grace, and use it to step down.
local activities = require "sim.activity"
local children = require "sim.children"
local histories = require "sim.history"
local overlaps = require "support.overlaps"
local trials = require "sim.trials"

local CHANCE = "work"
local NESTED = "/nested"
local DEPTH = 2 -- of nested recipes
local STEP = 0.25 -- seconds
local LONG_DURATION = 40 -- seconds of faults

local unpack = table.unpack or unpack

local M = {}

-- Each calls fn(held, share) under a hold on `path`.
local RECIPES = {
  function(c, path, fn)
    c:lock(path):with(fn)
  end,
  function(c, path, fn)
    c:multilock({ path .. "/a", path .. "/b" }):with(fn)
  end,
  function(c, path, fn, chance)
    local lock, is_writer = c:rwlock(path), chance < 0.5
    lock[is_writer and "write" or "read"](lock):with(function(held)
      fn(held, overlaps.rwlock(path, is_writer))
    end)
  end,
  function(c, path, fn)
    c:semaphore(path, { permits = 2 }):with(function(held)
      fn(held, { subject = path, limit = 2 })
    end)
  end,
  function(c, path, fn)
    c:election(path):campaign(fn)
  end,
  function(c, path, fn)
    c:once(path, { every = 0.001 }, fn)
  end,
  function(c, path, fn)
    c:share(path, fn) -- without a result, so that it runs again
  end,
}

local function cut_off(trial, name)
  if not trial.healing and not trial.is_cutting then -- a new partition would end the last one
    trial.is_cutting = true
    trial.network:part({ name })
    trial.world:at(trial.world.time + (0.5 + 1.5 * trial.world:random(CHANCE)) * trial.session_timeout, function()
      trial.is_cutting = false
      trial.network:heal()
    end)
  end
end

-- Works in steps under the holds of `runs`, and looks only at the results of its waits.
local function keep_working(trial, process, runs)
  local world = trial.world
  local ends = world.time + 3 * trial.session_timeout * world:random(CHANCE)
  while world.time < ends and not trial.healing and process.zk.sleep(STEP) do
    for _, run in ipairs(runs) do
      run.worked = world.time
    end
  end
end

-- Returns whether the child was stubborn. It then uses most of the grace, so only an outermost function starts one.
local function run_child(trial, process, runs)
  local is_stubborn = #runs == 1 and trial.world:random(CHANCE) < 0.5
  local seconds = math.min(3 * trial.session_timeout * trial.world:random(CHANCE), trial.duration - trial.world.time)
  local carrier = setmetatable({ list = runs }, {}) -- zk.run rejects a plain table as the value of a variable
  process.zk.run({ is_stubborn and "stubborn" or "sleep", math.max(0, seconds) }, { env = { runs = carrier } })
  return is_stubborn
end

local function record_child(trial, process, child, env)
  local runs = env.runs and env.runs.list
  if env.ZKLUA_TASK then -- a command of `tasks:work` has no function
    runs = { trial.activity:begin(process, process.runtime:current():leases()[1].held,
      { { subject = env.ZKLUA_TASK } }) }
    runs[1].to = child.from
  end
  for _, run in ipairs(runs) do
    table.insert(run.children, child)
  end
end

local call

local function nest(trial, process, runs)
  local which = trial.world:pick(CHANCE, 1, #RECIPES)
  local path = ("%s/%d-%d"):format(NESTED, #runs, which) -- each depth has its own, so there is no deadlock
  RECIPES[which](runs[1].held._client, path, function(held, share)
    call(trial, process, { trial.activity:begin(process, held, { share or { subject = path } }), unpack(runs) },
      function() end)
  end, trial.world:random(CHANCE))
end

-- Returns true if no time is left to step down.
local function work_long(trial, process, runs)
  local world = trial.world
  local choice = world:random(CHANCE)
  if world:random(CHANCE) < 0.5 then -- often within the first requests of a nested recipe
    world:at(world.time + 2 * world:random(CHANCE) ^ 4, cut_off, trial, process.name)
  end
  if choice < 0.4 and #runs <= DEPTH then
    nest(trial, process, runs)
  elseif choice < 0.65 then
    keep_working(trial, process, runs)
  elseif choice < 0.85 then
    return run_child(trial, process, runs)
  end
end

-- The function of runs[1]; the others are around it.
function call(trial, process, runs, fn)
  local zk, world = process.zk, trial.world
  local is_late = trial.has_long_work and not trial.healing and work_long(trial, process, runs)
  local ok, result, message, code = pcall(fn, runs[1].held)
  if process.step_down and not is_late then
    assert(zk.shield(zk.sleep, process.step_down * world:random(CHANCE) / 2 ^ #runs))
  end
  runs[1].to = world.time
  if not ok then
    error(result, 0)
  end
  return result, message, code
end

--- Call it as the whole function of a recipe in the process `name`. Returns the results of fn(held).
---@param shares string|tests.Share[]  what the hold protects; a string is an exclusive subject
function M.run(trial, name, held, shares, fn)
  local process = trial.named[name]
  shares = type(shares) == "string" and { { subject = shares } } or shares
  return call(trial, process, { trial.activity:begin(process, held, shares) }, fn)
end

local function prepare(trial, process, step_down)
  local world = trial.world
  local grace = trial.has_long_work and world:random(CHANCE) < 0.5 and world:pick(CHANCE, 2, 4) or nil
  process.env.ZKLUA_GRACE = os.getenv("ZKLUA_GRACE") == "off" and "off" or grace and ("%d"):format(grace)
  process.step_down = grace or step_down
  trial.named[process.name] = process
  trial.activity:observe(process, grace)
  children.attach(process, function(child, env)
    record_child(trial, process, child, env)
  end)
end

local function nested_leak(trial)
  local history = histories.of(trial.server)
  for _, path in ipairs(history:below(NESTED)) do
    if history.nodes[path].owner then
      return ("%s is left of a nested recipe"):format(path)
    end
  end
end

--- As `trials.new`, for a trial that calls `run`.
---@param options { reuses: boolean|nil, step_down: number|nil }|nil  step_down: seconds, for a process without grace
function M.trial(seed, lines, options)
  local trial = trials.new(seed, lines, options)
  local start, run = trial.start, trial.run
  trial.activity, trial.named = activities.new(trial), {}
  trial.has_long_work = seed % 5 < 2
  if trial.has_long_work then -- most other faults would end a partition, or excuse the holder
    trial.duration = math.max(trial.duration, LONG_DURATION)
    trial.pause = trial.pause * (2 + 6 * trial.world:random(CHANCE))
  end
  function trial.start(...)
    local process = start(...)
    prepare(trial, process, options and options.step_down)
    return process
  end
  function trial.run(_, audit)
    return run(trial, function()
      local wrong = trial.activity:overlap(function(change)
        return trials.by_operator(trial, change) or trial:may_delete(change)
      end) or nested_leak(trial)
      if wrong then
        return nil, wrong
      end
      return audit(trial)
    end)
  end
  return trial
end

return M
