--- Makes the tasks of an exiting worker give up their locks and leadership, which starts their successors.
local reachable = require "zklua.nginx.reachable"

local LIMIT = 3 -- seconds for a cancelled function to return; scheduler/ngx_visitors.lua allows 5 for the whole exit
local BRIEF = 5 -- seconds for which a task may want and hold a lock, perhaps for a request, before it is cancelled
local CANCELLED = "CANCELLED: the host is shutting down"

---@class zklua.Runtime
---@field tasks table<any, table>  by coroutine or visitor
---@field on_contend (fun(what: string): zklua.Contest|nil)|nil

---@class zklua.Scheduler
---@field resumer fun(co: thread): thread|string|nil

local M = {}

--- Cancels the program's tasks, and waits until none of them runs under a hold. For when no request is left.
---@param runtime zklua.Runtime
function M.all(runtime)
  runtime:cancel_tasks(CANCELLED)
  local deadline = runtime:now() + LIMIT
  while runtime:leases()[1] and runtime:now() < deadline do
    runtime:sleep(0.02)
  end
  local lease = runtime:leases()[1]
  if lease then
    runtime:log("warning", ("the worker is exiting, and the function that holds %s has not returned within %d s")
      :format(lease.held:_name(), LIMIT))
  end
end

-- Whether the task is an open request, was started by one, or is waited for by such a task. A request that has done
-- nothing but start tasks does not count: the first request often starts those of the worker.
local function is_for_request(task, visited)
  local origin = task.is_hosts and task or task.origin
  if origin and origin.has_waited and not origin.ended then
    return true
  end
  visited[task] = true
  for _, waiter in ipairs(task.waiters or {}) do
    if not visited[waiter.root] and is_for_request(waiter.root, visited) then
      return true
    end
  end
  return task.group and is_for_request(task.group.owner.root, visited)
end

-- Whether a request waits for the task, or on an event or channel that the task can reach.
---@param runtime zklua.Runtime
---@param task table
---@return boolean
local function is_awaited(runtime, task)
  if is_for_request(task, {}) then
    return true
  end
  local seen
  for _, other in pairs(runtime.tasks) do
    if other.event and is_for_request(other, {}) then
      seen = seen or reachable(runtime, { task.co })
      if seen[other.event] then
        return true
      end
    end
  end
  return false
end

---@class zklua.Contest  one call of a task that waits for a lock, permit or term, and then the hold
---@field task table
---@field due number  when an exiting worker may cancel the task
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
function M.contenders(runtime)
  local contests = setmetatable({}, { __mode = "k" }) ---@type table<zklua.Contest, true>

  function runtime.on_contend(what)
    local co = coroutine.running()
    local task = runtime.tasks[co] or runtime.scheduler.resumer(co) and runtime:current() --[[@as table]]
    if task and not task.background then
      local contest = { task = task.group and task.group.is_one_job and task.group.owner.root or task,
        due = runtime:now() + (what == "election" and 0 or BRIEF) }
      contests[contest] = true
      return contest
    end
  end

  return function()
    local now, awaited = runtime:now(), {}
    for contest in pairs(contests) do
      local task = contest.task
      if now >= contest.due and is_open(contest) and not (task.ended or task.cancelled_at or awaited[task]) then
        awaited[task] = is_awaited(runtime, task)
        task.cancelled_at = not awaited[task] and task:cancel(CANCELLED) and now or nil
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
