-- A live view of the distributed tasks: the waiting tasks, the worker of each running task, and the results.
--
-- Run `zklua scripts/tasks/view.lua` alongside worker.lua and submit.lua.
local zk = require "zklua"

local LAST = 20 -- lines
local c = assert(zk.connect({ session_timeout = 4 }))
local tasks, cache = c:tasks("/demo/crew"), c:cache("/demo/crew")
local drawn

repeat
  if cache.revision ~= drawn then -- asks the server only when something is new
    drawn = cache.revision
    local list = assert(tasks:list())
    io.write("\27[H\27[J", #list, " tasks\n") -- on a clean screen
    for i = math.max(1, #list - LAST + 1), #list do
      local task = list[i]
      print(("%-20s %-8s %-10s %s"):format(task.name, task.state, task.worker or "",
        (task.reason or task.text):match("[^\n]*")))
    end
  end
until not zk.sleep(0.2)
c:close()
