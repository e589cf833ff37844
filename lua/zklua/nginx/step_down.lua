--- Makes the tasks of an exiting worker give up their locks and leadership, which starts their successors.
local reasons = require "zklua.base.reasons"

local LIMIT = 3 -- seconds for a cancelled function to return; scheduler/ngx_visitors.lua allows 5 for the whole exit
local DELAY = 3 -- seconds for which short requests can rely on all tasks
local BRIEF = 5 -- seconds for which a task may want and hold a lock, perhaps for a request, before it is cancelled
local REFUND = 1 -- seconds for taking back the attempts of the functions that have not returned

local M = {}

-- A function that waits in one of nginx's own calls cannot see its cancellation. The end of its session would then look
-- like a crash.
---@param group zklua.Group
---@param runtime zklua.Runtime
local function refund_attempts(group, runtime)
  for _, lease in ipairs(runtime:leases()) do
    local refund = lease.held._refund
    if refund then
      lease.held._refund = nil
      group:spawn(refund)
    end
  end
end

-- Returns a hold whose function, or whose campaign's `step_down`, has yet to return.
---@param runtime zklua.Runtime
---@param tasks zklua.Task[]
---@return zklua.Held|nil
local function hold_in_use(runtime, tasks)
  local lease = runtime:leases()[1]
  local held = lease and lease.held
  for _, task in ipairs(tasks) do
    held = held or task.step_down_of
  end
  return held
end

--- Cancels the program's tasks, and waits until none of them runs under a hold. For when no request is left.
---@param runtime zklua.Runtime
function M.all(runtime)
  local tasks = runtime:cancel_tasks(reasons.HOST_EXIT)
  local deadline = runtime:now() + LIMIT
  while hold_in_use(runtime, tasks) and runtime:now() < deadline do
    runtime:sleep(0.02)
  end
  local held = hold_in_use(runtime, tasks)
  if held then
    runtime:log("warning", ("the worker is exiting, and the function that holds %s has not returned within %d s")
      :format(held:_name(), LIMIT))
    runtime:timeout(REFUND, runtime.group, runtime, refund_attempts, runtime)
  end
end

-- Whether the task is an open request, was started by one, or is waited for by such a task.
---@param task zklua.Task
---@param visited table<zklua.Task, true>
---@param campaigns boolean|nil  then a request that has only started it does not count, as the first one often does
---@return boolean|nil
local function is_for_request(task, visited, campaigns)
  local origin = task.is_hosts and task or task.origin
  if origin and not origin.ended and (origin.has_waited or not campaigns) then
    return true
  end
  visited[task] = true
  for _, waiter in ipairs(task.waiters or {}) do
    if not visited[waiter.root] and is_for_request(waiter.root, visited) then
      return true
    end
  end
  return task.group and is_for_request(task.group.owner.root, visited, campaigns)
end

-- Whether a request waits on one of the program's events, flags or channels, which any task may set.
---@param runtime zklua.Runtime
---@return boolean
local function is_any_task_awaited(runtime)
  for _, task in pairs(runtime.tasks) do
    if task.event and task.event.is_user_made and is_for_request(task, {}) then
      return true
    end
  end
  return false
end

---@class zklua.Contest  one call of a task that waits for a lock, permit or term, and then the hold
---@field task zklua.Task
---@field campaigns boolean
---@field since number
---@field held zklua.Held|false|nil  nil while it waits; false if it has given up

---@param contest zklua.Contest
---@return boolean|nil
local function is_open(contest)
  return contest.held == nil or contest.held and not contest.held._over
end

--- Records the contests of the program's tasks. Returns a function that cancels the tasks that no open request awaits;
--- call it repeatedly while requests keep an exiting worker alive.
---@param runtime zklua.Runtime
---@return fun()
function M.track_contests(runtime)
  local contests = setmetatable({}, { __mode = "k" }) ---@type table<zklua.Contest, true>

  function runtime.on_contend(what)
    local co = coroutine.running()
    local task = runtime.tasks[co] or runtime.scheduler.resumer(co) and runtime:current()
    if task and not task.background then
      local contest = { task = task.group and task.group.is_one_job and task.group.owner.root or task,
        campaigns = what == "election", since = runtime:now() }
      contests[contest] = true
      return contest
    end
  end

  local exiting_since
  return function()
    local now = runtime:now()
    exiting_since = exiting_since or now
    local may_cancel = now >= exiting_since + DELAY and not is_any_task_awaited(runtime)
    for contest in pairs(contests) do
      local task = contest.task
      if may_cancel and (contest.campaigns or now >= contest.since + BRIEF) and is_open(contest)
        and not (task.ended or task.cancelled_at or task.takes_jobs or is_for_request(task, {}, contest.campaigns)) then
        task.cancelled_at = now
        task:cancel(reasons.HOST_EXIT)
      end
    end
    for contest in pairs(contests) do
      local task, held = contest.task, is_open(contest) and contest.held
      if held and task.cancelled_at and task.ended then -- it has not released what `acquire` or `latch` returned
        contests[contest] = nil
        runtime:daemon(held.release, held)
      elseif held and task.cancelled_at and now >= task.cancelled_at + LIMIT then -- it may only check `held:valid()`
        held.lost:set(held:_loss_message("the worker is exiting"))
      end
    end
  end
end

return M
