-- Contention without faults: up to eight processes, some with several tasks, use one recipe as fast as they can.
--
-- No process starves: each completes at least SHARE_MIN of the calls that the average one does. And no call takes
-- more than ROUND_TRIPS_MAX round trips for each process that contends (for a lock or a semaphore: each task).
-- If writers take turns, a call may always wait for one TURN, and the trial lasts for at least TURNS of them.
local deadlines = require("sim.deadlines")
local trials = require("sim.trials")

local PATH = "/jobs/contended"
local CALLS = 60 -- for each process; the trial ends when their sum is reached
local SHARE_MIN = 0.25
local ROUND_TRIPS_MAX = 12
local TURN, TURNS = 0.25, 8 -- seconds: the pause that the reference of `c:update` states

local function hold(source)
  return assert(source:acquire()):release()
end

local function take(lease)
  return function(c)
    return assert(c:queue(PATH, { lease = lease }):take()):done()
  end
end

-- `in_line`: each task has a place of its own in the wait queue.
local WORKLOADS = {
  { name = "counter:add", takes_turns = true, call = function(c) return c:counter(PATH):add(1) end },
  { name = "queue:take", items = true, call = take(true) },
  { name = "c:update", in_line = true, takes_turns = true, call = function(c)
    return c:update(PATH, function(data) return tostring((tonumber(data) or 0) + 1) end, { create = true })
  end },
  { name = "queue:take without leases", items = true, call = take(false) },
  { name = "lock", in_line = true, call = function(c) return hold(c:lock(PATH)) end },
  { name = "semaphore", in_line = true, call = function(c) return hold(c:semaphore(PATH, { permits = 2 })) end },
}

local function worker(trial, workload)
  return function(zk, name)
    local c = assert(zk.connect({ timeout = 1000 }))
    trial.calls[name] = 0
    zk.sleep(1 - zk.now() % 1) -- all begin together
    local earliest_end = zk.now() + (workload.takes_turns and TURNS * TURN or 0)
    zk.group(function(group)
      for _ = 1, trial.tasks do
        group:spawn(function()
          while trial.left > 0 or zk.now() < earliest_end do
            local began = zk.now()
            trial.left = trial.left - 1
            assert(workload.call(c))
            trial.calls[name], trial.slowest = trial.calls[name] + 1, math.max(trial.slowest, zk.now() - began)
          end
        end)
      end
    end)
    return c
  end
end

local function judge(trial, workload)
  local contenders = #trial.processes * (workload.in_line and trial.tasks or 1)
  local what = ("%s, %d processes of %d tasks"):format(workload.name, #trial.processes, trial.tasks)
  local round_trips, least = trial.slowest / deadlines.round_trip(trial), math.huge
  local average = CALLS - trial.left / #trial.processes
  local allowed = math.max(ROUND_TRIPS_MAX * contenders,
    workload.takes_turns and ROUND_TRIPS_MAX + TURN / deadlines.round_trip(trial) or 0)
  for _, calls in pairs(trial.calls) do
    least = math.min(least, calls)
  end
  trial.world:note("judge", ("%s: slowest call %.1f round trips, smallest share %.2f"):format(what, round_trips,
    least / average))
  if least < SHARE_MIN * average then
    return nil, ("%s: one completed %d calls, and the average is %.0f"):format(what, least, average)
  elseif round_trips > allowed then
    return nil, ("%s: a call took %.0f round trips, and %.0f are allowed"):format(what, round_trips, allowed)
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines, { faults = false })
  local workload, count = WORKLOADS[(seed - 1) % #WORKLOADS + 1], trial.world:pick("fairness", 2, 8)
  trial.tasks = trial.world:random("fairness") < 0.5 and 1 or trial.world:pick("fairness", 2, 4)
  trial.calls, trial.left, trial.slowest = {}, count * CALLS, 0
  if workload.items then
    trial:look(function(c)
      local items = {}
      for i = 1, trial.left do
        items[i] = tostring(i)
      end
      assert(c:queue(PATH):put_all(items))
    end)
  end
  for i = 1, count do
    trial:start("worker-" .. i, worker(trial, workload))
  end
  return trial:run(function()
    return judge(trial, workload)
  end)
end
