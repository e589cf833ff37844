-- A queue with 20 consumers, most of which wait without a time limit. Items come singly, in trickles and in
-- bursts, and in every eighth seed as a backlog. Some have ids, some fail and are retried after a delay, and some kill
-- their worker. A further fault pauses all consumers but the last few in the idle line.
--
-- A time limit would hide a lost wake-up. The trial has the checks of queue_trial.lua, except that for overlapping
-- work, and those of queue/jobs.lua and queue/liveness.lua. No ticket is left at the end. Its totals show which of the
-- consumer's strategies the seeds have reached.
local audit = require("sim.queue.audit")
local histories = require("sim.history")
local jobs = require("sim.queue.jobs")
local Liveness = require("sim.queue.liveness")
local trials = require("sim.trials")

local PATH, count = audit.PATH, audit.count
local CHANCE = "fleet"
local DURATION = 8 -- seconds of faults; the producers continue a little longer
local CONSUMERS, BACKLOG = 20, 130
local IDS = 3
local BACKOFF, MAX_BACKOFF, JITTER = 0.3, 0.7, 0.25
local MAY_FAIL = { EMPTY = true, NOTCONNECTED = true, SESSIONEXPIRED = true }
local PUT_MAY_FAIL = { CONNECTIONLOSS = true, NOTCONNECTED = true, SESSIONEXPIRED = true }
local TOTALS = { "items", "idle tickets", "take tickets", "evicted tickets", "standby polls", "probes",
  "refused duplicates", "delayed retries", "crashes in handlers", "dead letters" }

-- Producers ----------------------------------------------------------------------

local function new_job(trial, job)
  count(trial.tally, "jobs")
  local data = "job-" .. trial.tally.jobs
  job.runs, trial.jobs[data] = {}, job -- the runs of each of its paths
  return data
end

local function put_one(trial, queue, name)
  local world = trial.world
  local id, fate = world:random(name) < 0.6 and "id-" .. world:pick(name, 1, IDS) or nil, world:random(name)
  local data = new_job(trial, { id = id, failures = fate < 0.3 and world:pick(name, 1, 3), is_fatal = fate > 0.97 })
  local from = histories.durable(trial.server)
  local added, message, code, path = queue:put(data, { id = id, repeatable = world:random(name) < 0.3,
    priority = trial.is_ranked and world:pick(name, 99, 101) or nil,
    delay = trial.is_ranked and world:random(name) < 0.3 and 2 * world:random(name) or nil })
  trial.put[data] = added
  if code == "NODEEXISTS" and id then
    count(trial.tally, "refused duplicates")
    table.insert(trial.refusals,
      { data = data, id = id, path = path, from = from, to = histories.latest(trial.server) })
  elseif code == "BADDATA" then -- it names the half of an id that is missing
    assert(trials.has_deleted(trial, message:match("/%S+")), message)
  else
    assert(added or PUT_MAY_FAIL[code], message)
  end
end

local function put_many(trial, queue, size)
  local list = {}
  for i = 1, size do
    list[i] = new_job(trial, { is_fatal = i == 2 and trial.parallel == 1 })
  end
  for i, path in ipairs(queue:put_all(list) or {}) do
    trial.put[list[i]] = path
  end
end

-- Pauses all consumers but those with the newest idle tickets.
local function stall(trial)
  local line, spared = histories.children(histories.of(trial.server).nodes, PATH .. "-claims", "^~idle"), {}
  table.sort(line, function(a, b) return a.czxid > b.czxid end)
  for i = 1, math.min(#line, trial.world:pick(CHANCE, 1, 4)) do
    spared[trial.sessions[line[i].owner]] = true
  end
  for _, process in ipairs(trial.processes) do
    if trial.consumers[process.name] and not process.status and not spared[process.name] then
      process:pause(3 + trial.world:random(CHANCE))
    end
  end
end

-- Both producers begin each round at the same time, so that they race for ids. The quiet time after a round is long
-- enough to show a lost wake-up.
local function producer(trial, has_bursts)
  return function(zk, name)
    local c, world = assert(zk.connect({ timeout = 1000 })), trial.world
    local queue = c:queue(PATH, { container = trial.container })
    for _, round in ipairs(trial.rounds) do
      zk.sleep(math.max(0, round.at - world.time))
      if has_bursts and round.burst then
        put_many(trial, queue, round.burst)
      end
      for _ = 1, round.trickle do
        put_one(trial, queue, name)
        zk.sleep(0.3 * world:random(name))
      end
      if has_bursts and round.stalls then
        zk.sleep(world:random(name))
        stall(trial)
        put_many(trial, queue, 1)
      end
    end
    return c
  end
end

-- Consumers ----------------------------------------------------------------------

-- Works on an item. Returns the record of this run, and whether it has succeeded.
local function handle(trial, process, item, tries)
  local job, seen = trial.jobs[item.data], trial.consumers[process.name]
  local run = { name = process.name, path = item.path, tries = tries, lost = item.lost }
  job.runs[item.path] = job.runs[item.path] or {}
  table.insert(job.runs[item.path], run)
  for _, other in ipairs(seen.runs) do
    if tries and not other.has_ended and not other.lost:is_set() then
      run.neighbour, other.neighbour = other.path, run.path
    end
  end
  table.insert(seen.runs, run)
  seen.taken[item.data] = true
  count(trial.taken, item.data)
  local has_worked = process.zk.sleep(trial.world:random(process.name) * trial.work_max)
  if job.is_fatal and trial.taken[item.data] <= 2 then
    count(trial.tally, "crashes in handlers")
    process:kill()
  end
  run.has_ended = true
  local is_done = has_worked and (not trial.lease or trial.taken[item.data] > (job.failures or 0))
  seen.finished[item.data] = is_done or seen.finished[item.data]
  return run, is_done
end

local function by_each(trial, process, queue, tasks)
  return queue:each(function(item)
    local run, is_done = handle(trial, process, item, item.tries)
    if not is_done then
      run.not_before = trial.world.time + math.min(MAX_BACKOFF / (1 + JITTER), BACKOFF * 2 ^ (item.tries - 1))
      return nil, "the job has failed"
    end
  end, { tasks = tasks, tries = trial.tries, backoff = BACKOFF, max_backoff = MAX_BACKOFF })
end

local function by_take(trial, process, queue)
  local world, name = trial.world, process.name
  local item, message, code = queue:take({ wait = world:random(name) < 0.3 and 4 * world:random(name) or math.huge })
  if not item then
    return nil, message, code
  end
  local run, is_done = handle(trial, process, item)
  if is_done and item:done() then
    count(trial.done, item.data)
  elseif not is_done and world:random(name) < 0.7 then
    local delay, method = world:random(name), world:random(name) < 0.5 and "retry" or "release"
    run.not_before = world.time + delay
    run.is_confirmed = item[method](item, { delay = delay }) and method == "retry"
  elseif trial.lease then
    item:release()
  end
  return true
end

-- Counts what the server's log does not show. Each process has its own copy of the library.
local function count_reads(trial, process)
  local Supply = process.globals.require("zklua.recipes.queue.supply")
  local View = process.globals.require("zklua.recipes.queue.view")
  local wait, set_claims = Supply.wait, View.set_claims
  function Supply.wait(supply, ...)
    local is_standby, message, code = wait(supply, ...)
    if is_standby and supply.predecessor then -- its watch has not fired
      count(trial.tally, "standby polls")
    end
    return is_standby, message, code
  end
  function View.set_claims(...)
    if debug.getinfo(2, "f").func == View.update then
      count(trial.tally, "probes")
    end
    return set_claims(...)
  end
end

local function consumer(trial)
  return function(zk, name)
    local c, world, process = assert(zk.connect({ timeout = 1000 })), trial.world, trial.named[name]
    local queue = trial.liveness:observe(process, c:queue(PATH, { lease = trial.lease, container = trial.container }))
    local step = trial.lease and world:random(name) < 0.7 and by_each or by_take
    local seen = { tasks = world:random(name) < trial.parallel and 3 or 1, told = 0, taken = {}, finished = {},
      runs = {} }
    trial.consumers[name] = seen
    count_reads(trial, process)
    zk.sleep(world:random(name))
    zk.group(function(group)
      for _ = 1, step == by_each and 1 or seen.tasks do
        group:spawn(function()
          while not trial.is_drained and zk.sleep(0) do
            local ok, message, code = step(trial, process, queue, seen.tasks)
            assert(ok or MAY_FAIL[code] or code == "CLOSED" and trial.is_drained, message)
            seen.told = seen.told + (code == "SESSIONEXPIRED" and 1 or 0)
          end
        end)
      end
      process.drained = zk.event()
      process.drained:wait(trial.is_drained and 0 or nil)
      queue:close()
    end)
    return c
  end
end

-- The run ------------------------------------------------------------------------

-- Stops the consumers when the producers have finished and the queue is empty. It writes nothing that could wake them.
local function supervisor(trial, producers)
  return function(zk)
    local c = assert(zk.connect({ timeout = 1000 }))
    for _, process in ipairs(producers) do
      repeat until process.kept or process.status or not zk.sleep(0.25)
    end
    repeat
      zk.sleep(0.25)
      local stat = c:exists(PATH)
    until stat == false or stat and stat.children_count == 0 or trial.world.time > DURATION + trial.patience - 10
    trial.is_drained = true
    for _, process in ipairs(trial.processes) do
      if process.drained and not process.status then
        process.drained:set()
      end
    end
  end
end

local function plan_rounds(trial, has_backlog)
  local world, rounds = trial.world, {}
  for i = 1, 3 do
    rounds[i] = { at = (i - 1) * DURATION / 2 + 2 * world:random(CHANCE), trickle = world:pick(CHANCE, 1, 3) }
  end
  rounds[world:pick(CHANCE, 1, 3)].burst = has_backlog and BACKLOG or world:pick(CHANCE, 2, 16)
  rounds[world:pick(CHANCE, 2, 3)].stalls = world:random(CHANCE) < 0.6
  return rounds
end

local function count_writes(trial, history, items)
  for _, change in ipairs(history.changes) do
    local kind = change.path:match("%-claims/~(%a+)")
    if kind and change.type == "created" then
      count(trial.tally, kind .. " tickets")
    elseif kind and change.before.owner ~= change.session and trial.sessions[change.session] then
      count(trial.tally, "evicted tickets")
    end
  end
  for _, item in ipairs(items) do
    count(trial.tally, item.first == item and "items" or "delayed retries")
    if item.is_dead then
      count(trial.tally, "dead letters")
    end
  end
  for i, name in ipairs(TOTALS) do
    trial.totals[i] = { name, trial.tally[name] or 0 }
  end
end

local function judge(trial)
  return audit.judge(trial, function(history, items)
    count_writes(trial, history, items)
    return trial.liveness:problem(history, items) or jobs.problem(trial, history, items)
  end)
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  local world, wrap = trial.world, trial.wrap
  trial.duration, trial.may_delete = DURATION, audit.may_delete
  trial.network.pieces = 0 -- for speed; the other trials split packets
  trial.put, trial.taken, trial.done, trial.consumers = {}, {}, {}, {}
  trial.jobs, trial.refusals, trial.tally, trial.totals, trial.named = {}, {}, {}, {}, {}
  trial.lease, trial.is_ranked = world:random(CHANCE) < 0.85, world:random(CHANCE) < 0.5
  trial.container = world:random(CHANCE) < 0.3 or nil
  trial.tries, trial.work_max = world:pick(CHANCE, 2, 4), world:random(CHANCE) < 0.5 and 0.05 or 0.5
  trial.parallel = world:random(CHANCE) < 0.25 and 1 or 0.1 -- the share of consumers with several tasks
  trial.rounds, trial.liveness = plan_rounds(trial, seed % 8 == 1), Liveness.new(trial)
  function trial.wrap(_, zk, process)
    trial.named[process.name] = process
    return wrap(trial, zk, process)
  end
  local producers = { trial:start("producer-1", producer(trial, true)), trial:start("producer-2", producer(trial)) }
  for i = 1, CONSUMERS do
    trial:start("consumer-" .. i, consumer(trial), { replaced = true })
  end
  function trial.healed()
    trial:start("supervisor", supervisor(trial, producers))
  end
  trials.disturb(trial, { "/jobs" })
  return trial:run(judge)
end
