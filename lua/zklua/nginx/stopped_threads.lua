--- Releases the holds and ends the waits of light threads that were killed or have failed, before their request ends.
---
--- The threads and tasks that such a thread has started may work under its holds, so they must end first. If other
--- code can reach one of its holds or streams, the thread keeps everything until the request ends.
local events = require "zklua.task.event"
local reachable = require "zklua.nginx.reachable"
local threads = require "zklua.scheduler.ngx_threads"

-- Cancels the groups of a stopped thread's task, and returns whether all tasks that it has started have ended.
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

local function is_shared(task, seen)
  for off in pairs(task.ties) do
    if seen[off] then
      return true
    end
  end
  return false
end

---@param runtime zklua.Runtime
---@param stopped table[]  visitors: see scheduler/ngx_visitors.lua
---@param light table<table, table>  the scheduler's records of them; one that is removed is not reported again
---@param gone table[]  receives those that the runtime can forget now
return function(runtime, stopped, light, gone)
  local due, requests = {}, {}
  for _, visitor in ipairs(stopped) do
    local task, thread = runtime.tasks[visitor], light[visitor]
    if not task or not task.at_end or task.at_end:empty() then
      light[visitor], gone[#gone + 1] = nil, visitor
    else
      events.forget(task)
      if have_tasks_ended(task) and not (thread.heir and threads.state(thread.heir) == "alive") then
        due[#due + 1], requests[thread.request] = visitor, true
      end
    end
  end
  local alive, roots = due[1] and threads.alive(requests), {}
  for _, visitor in ipairs(due) do
    local thread = light[visitor]
    thread.heir, roots[#roots + 1] = threads.descendant(thread.co, alive[thread.request]), thread.ctx
    for _, co in ipairs(requests[thread.request] and alive[thread.request] or {}) do
      roots[#roots + 1] = co
    end
    requests[thread.request] = nil
  end
  local seen = due[1] and reachable(runtime, roots)
  for _, visitor in ipairs(due) do
    if not light[visitor].heir then
      light[visitor], gone[#gone + 1] = nil, not is_shared(runtime.tasks[visitor], seen) and visitor or nil
    end
  end
end
