--- client.lua queue|tasks|plain|redis PORT LOG
---
--- A worker or the producer of the fleet benchmark. It prints "ready" when it is connected. Then each line of standard
--- input is one of COMMANDS with its numbers, and the reply is one line. Times are seconds of CLOCK_MONOTONIC.
local uv = require("luv")

---@class bench.FleetQueue
---@field put fun(data: string)
---@field put_all? fun(list: string[], delay: number|nil)
---@field each fun(handler: (fun(data: string): boolean), number: integer, count: integer, tasks: integer)
---  acknowledges each item; stops after the handler returns false
---@field size fun(): integer  items that are not acknowledged
---@field sleep fun(seconds: number)

local BATCH = 1000

local kind, port, log_path = arg[1], arg[2], arg[3]
local open = dofile((arg[0]:gsub("[^/]*$", kind == "redis" and "redis_queue.lua" or "zklua_queue.lua")))
local queue = open(tonumber(port), kind) ---@type bench.FleetQueue
local put_count = 0

---@return number seconds
local function now()
  return uv.hrtime() / 1e9
end

---@return string data  the item's number, and the time of its put
local function next_item()
  put_count = put_count + 1
  return ("%d %.6f"):format(put_count, now())
end

local COMMANDS = {}

---@param count integer
---@param delay number|nil
---@return integer put_count
function COMMANDS.fill(count, delay)
  for first = 1, count, BATCH do
    local list = {}
    for i = 1, math.min(BATCH, count - first + 1) do
      list[i] = next_item()
    end
    queue.put_all(list, delay)
  end
  return put_count
end

--- Puts single items at even intervals. A producer that cannot keep up puts fewer.
---@param rate number  per second
---@param seconds number
---@return integer put_count
function COMMANDS.produce(rate, seconds)
  local start = now()
  for i = 1, math.ceil(rate * seconds) do
    queue.put(next_item())
    queue.sleep(math.max(start + i / rate - now(), 0))
    if now() >= start + seconds then
      break
    end
  end
  return put_count
end

COMMANDS.size = queue.size

--- Appends each item's data and the time to LOG. Stops after an item if LOG has been deleted.
---@param job_seconds number
---@param number integer  of this process, from 0
---@param count integer  of the processes
---@param tasks integer  items that this process handles at once; more than 1 only for the kind "queue"
---@return string
function COMMANDS.work(job_seconds, number, count, tasks)
  local log = assert(uv.fs_open(log_path, "a", 0))
  print("working")
  queue.each(function(data)
    assert(uv.fs_write(log, ("%s %.6f\n"):format(data, now())))
    if job_seconds > 0 then
      queue.sleep(job_seconds)
    end
    return assert(uv.fs_fstat(log)).nlink > 0
  end, number, count, tasks)
  return "stopped"
end

io.stdout:setvbuf("line")
print("ready")
for line in io.lines() do
  local name, first, second, third, fourth = line:match("^(%a+) ?(%S*) ?(%S*) ?(%S*) ?(%S*)$")
  print(COMMANDS[name](tonumber(first), tonumber(second), tonumber(third), tonumber(fourth)))
end
