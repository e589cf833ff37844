-- Submits a task to the workers of worker.lua and waits for the result.
--
-- `zklua scripts/tasks/submit.lua count 20` makes a worker count to 20; `words "to be or not"` counts
-- words with an external command. Append `&` to submit several tasks at once. Creating a node also submits
-- a task: `zklua create /demo/crew/Tasks/count 5`. Deleting a task's node cancels the task.
local zk = require "zklua"

local kind, data = arg and arg[1] or "count", arg and arg[2] or "10"
local c = assert(zk.connect())
local tasks = c:tasks("/demo/crew")

local name = assert(tasks:submit(kind, data))
print(name .. " submitted")
local result, message = tasks:result(name)
print(result and name .. ": " .. result or message)
c:close()
