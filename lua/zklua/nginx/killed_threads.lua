--- Releases the holds and ends the waits of light threads that were killed, as at the end of their request.
---
--- The threads and tasks that such a thread has started may work under its holds, so they must end first.
local events = require "zklua.task.event"
local threads = require "zklua.scheduler.ngx_threads"

-- Cancels the groups of a killed thread's task, and returns whether all tasks that it has started have ended.
---@param task zklua.Task
---@return boolean
local function have_tasks_ended(task)
  local have_ended = true
  for child in pairs(task.started or {}) do
    have_ended = have_ended and child.ended
    if child.group and child.group.owner.root == task then
      child:cancel("CANCELLED: the task that started the group has ended")
    end
  end
  return have_ended
end

---@param runtime zklua.Runtime
---@param killed table[]  visitors: see scheduler/ngx_visitors.lua
---@param light table<table, zklua.LightThread>  by visitor; one that is removed is not reported again
---@param gone table[]  receives those that the runtime can forget now
return function(runtime, killed, light, gone)
  local due, requests = {}, {}
  for _, visitor in ipairs(killed) do
    local task, thread = runtime.tasks[visitor], light[visitor]
    if task then
      events.forget(task)
    end
    if (not task or have_tasks_ended(task))
      and not (thread.descendant and threads.state(thread.descendant) == "alive") then
      due[#due + 1], requests[thread.request] = visitor, true
    end
  end
  local alive = due[1] and threads.alive(requests)
  for _, visitor in ipairs(due) do
    local thread = light[visitor]
    thread.descendant = threads.descendant(thread.co, alive[thread.request])
    if not thread.descendant then
      light[visitor], gone[#gone + 1] = nil, visitor
    end
  end
end
