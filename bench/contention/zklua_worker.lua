--- zklua's worker; bench/reporting/contention.py describes its input and output.
--- It uses only the public API of the last release.
local uv = require("luv")
local zk = require("zklua")

---@class bench.Round
---@field client zklua.Client
---@field clients zklua.Client[]  `client`, and for a lock one more for each further task
---@field tasks integer
---@field options table  of the queue
---@field deadline number
---@field last_item number
---@field calls number[]  begin, end and value of each call

---@return number seconds
local function now()
  return uv.hrtime() / 1e9
end

--- Records a call that ends now.
---@param round bench.Round
---@param begin number
---@param value number
---@return number time
local function record(round, begin, value)
  local calls, time = round.calls, now()
  calls[#calls + 1] = begin
  calls[#calls + 1] = time
  calls[#calls + 1] = value
  return time
end

--- Returns an item's number, and ends the round if that is above the limit.
---@param round bench.Round
---@param item any
---@return number
local function number_of(round, item)
  local number = assert(tonumber(item.data))
  if number > round.last_item then
    round.deadline = 0
  end
  return number
end

---@param round bench.Round
---@param queue zklua.Queue
---@return number number
local function take(round, queue)
  local item = assert(queue:take())
  assert(item:done())
  return number_of(round, item)
end

--- Runs the round's tasks. Each gets a function from `new_call`, and calls it until the round ends.
---@param round bench.Round
---@param new_call fun(task: integer): fun(): number
local function repeat_in_tasks(round, new_call)
  assert(zk.group(function(group)
    for task = 1, round.tasks do
      group:spawn(function()
        local call, time = new_call(task), now()
        repeat
          time = record(round, time, call())
        until time >= round.deadline
      end)
    end
  end))
end

---@type table<string, fun(round: bench.Round)>
local STYLES = {
  ["handle-per-task"] = function(round)
    repeat_in_tasks(round, function()
      local queue = round.client:queue("/queue", round.options)
      return function() return take(round, queue) end
    end)
  end,

  ["handle-per-call"] = function(round)
    repeat_in_tasks(round, function()
      return function() return take(round, round.client:queue("/queue", round.options)) end
    end)
  end,

  -- `each` hides its calls. Its tasks are interchangeable, so a delivery counts for the one that has waited longest.
  each = function(round)
    local queue, waiting_since = round.client:queue("/queue", round.options), {}
    for i = 1, round.tasks do
      waiting_since[i] = now()
    end
    assert(queue:each(function(item)
      local time = record(round, table.remove(waiting_since, 1), number_of(round, item))
      table.insert(waiting_since, time)
      if time >= round.deadline then
        queue:close()
      end
    end, { tasks = round.tasks }))
  end,

  add = function(round)
    local counter, options = round.client:counter("/counter"), { timeout = 60 } -- measure a starved call to its end
    repeat_in_tasks(round, function()
      return function() return (assert(counter:add(1, options))) end
    end)
  end,

  lock = function(round)
    repeat_in_tasks(round, function(task)
      local lock = round.clients[task]:lock("/lock")
      return function()
        assert(assert(lock:acquire()):release())
        return 1
      end
    end)
  end,
}

io.stdout:setvbuf("line")
for line in io.lines() do
  local port, style, tasks, options = line:match("^(%d+) (%S+) (%d+) (.*)$")
  local clients = {}
  for i = 1, style == "lock" and tonumber(tasks) or 1 do
    clients[i] = assert(zk.connect("127.0.0.1:" .. port, { session_timeout = 40 }))
  end
  collectgarbage()
  print("ready")
  local deadline, last_item = io.read("n", "n", "l")
  local round = { client = clients[1], clients = clients, tasks = tonumber(tasks), deadline = deadline,
    last_item = last_item, calls = {}, options = assert(load("return {" .. options .. "}"))() }
  STYLES[style](round)
  for i = 1, #clients do
    clients[i]:close()
  end
  print(table.concat(round.calls, " "))
end
