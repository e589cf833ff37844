--- redis_worker.lua PORT [BACKLOG prepare|read]
---
--- Redis's queue worker, on one connection for all rounds; bench/reporting/contention.py describes its input and
--- output. With an action, it does for Redis what fixture.lua does for ZooKeeper.
local uv = require("luv")

local open = dofile((arg[0]:gsub("[^/]*$", "../fleet/redis_queue.lua")))
local queue = open(tonumber(arg[1])) ---@type bench.FleetQueue

---@param deadline number
---@param last_item number
---@return number[] calls  begin, end and value of each
local function work(deadline, last_item)
  local calls, time = {}, uv.hrtime() / 1e9
  queue.each(function(data)
    local begin, number = time, tonumber(data)
    time = uv.hrtime() / 1e9
    table.move({ begin, time, number }, 1, 3, #calls + 1, calls)
    return time < deadline and number <= last_item
  end, 0, 1, 1)
  return calls
end

if arg[3] == "prepare" then
  local list = {}
  for i = 1, assert(tonumber(arg[2])) do
    list[i] = tostring(i)
  end
  queue.put_all(list)
elseif arg[3] == "read" then
  print(queue.size())
else
  io.stdout:setvbuf("line")
  for _ in io.lines() do
    print("ready")
    local deadline, last_item = io.read("n", "n", "l")
    print(table.concat(work(deadline, last_item), " "))
  end
end
