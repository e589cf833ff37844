--- Shared code of the recipe workloads. A workload is run as `zklua bench/recipes/NAME.lua CONNECT_STRING SIZE`,
--- uses only the public API of the last release, and starts like this:
---
---     --- TITLE OF THE ROW
---     --- sizes: SMALL LARGE
---     local measure = dofile((arg[0]:gsub("[^/]*$", "measure.lua"))) ---@type bench.Measure
local zk = require("zklua")

---@class bench.Measure
local measure = {}

local USAGE = "usage: zklua WORKLOAD.lua CONNECT_STRING SIZE"

--- The SIZE argument.
---@type integer
measure.size = assert(math.tointeger(tonumber(arg[2] or "")), USAGE)

--- Opens a session with the server of the CONNECT_STRING argument.
---@return zklua.Client client
function measure.connect()
  return assert(zk.connect(arg[1], { session_timeout = 40 }))
end

--- Calls `fn(1)` to `fn(count)` from up to 500 tasks, so that their requests are pipelined, and waits for all.
---@param count integer
---@param fn fun(index: integer)
function measure.each(count, fn)
  local last, tasks = 0, {}
  for i = 1, math.min(count, 500) do
    tasks[i] = zk.spawn(function()
      while last < count do
        last = last + 1
        fn(last)
      end
      return true
    end)
  end
  for _, task in ipairs(tasks) do
    assert(task:wait())
  end
end

--- Starts `fn(1)` to `fn(count)` in a task each, 50 at a time, and returns when the server has answered their first
--- requests. The returned function waits until all have ended.
---@param client zklua.Client
---@param count integer
---@param fn fun(index: integer): any  must return a true value
---@return fun() finish
function measure.contend(client, count, fn)
  local tasks = {}
  for i = 1, count do
    tasks[i] = zk.spawn(function()
      return assert(fn(i))
    end)
    if i % 50 == 0 or i == count then
      assert(client:sync())
      assert(client:sync())
    end
  end
  return function()
    for _, task in ipairs(tasks) do
      assert(task:wait())
    end
  end
end

--- Puts the items "1" to `count` into a queue, up to 1,000 in each transaction.
---@param queue zklua.Queue
---@param count integer
function measure.fill(queue, count)
  for first = 1, count, 1000 do
    local batch = {}
    for i = 1, math.min(1000, count - first + 1) do
      batch[i] = tostring(first + i - 1)
    end
    assert(queue:put_all(batch))
  end
end

--- Registers `count` instances of the service /services/api. They are plain ephemeral nodes, so that little but the
--- watcher's work is measured. The returned function registers another, and returns its path.
---@param client zklua.Client
---@param count integer
---@return fun(id: string): string register
function measure.service(client, count)
  local function register(id)
    local data = ('{"name":"api","id":"%s","address":"10.0.0.7","port":8080}'):format(id)
    return assert(client:create("/services/api/" .. id, data, { ephemeral = true }))
  end
  assert(client:ensure("/services/api"))
  measure.each(count, function(i) register("instance-" .. i) end)
  return register
end

--- Starts the clock. The returned function stops it and prints the result: this process's CPU time per operation,
--- and the Lua heap after a collection. Call it while the recipe's objects are still in use.
---@return fun(operations: integer) stop
function measure.start()
  collectgarbage()
  local started = os.clock()
  return function(operations)
    local seconds = os.clock() - started
    collectgarbage()
    collectgarbage()
    print(("cpu_us=%.1f memory_kb=%.0f"):format(seconds * 1e6 / operations, collectgarbage("count")))
  end
end

return measure
