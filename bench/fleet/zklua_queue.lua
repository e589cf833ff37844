--- `c:queue`, `c:tasks` and plain calls for client.lua, with the public API and the default settings.
local zk = require("zklua")

---@param queue zklua.Queue
---@return bench.FleetQueue
local function of_queue(queue)
  return {
    sleep = zk.sleep,
    put = function(data) assert(queue:put(data)) end,
    put_all = function(list, delay) assert(queue:put_all(list, { delay = delay })) end,
    size = function() return (assert(queue:size())) end,
    each = function(handler, _, _, tasks)
      assert(queue:each(function(item)
        if not handler(item.data) then
          queue:close()
        end
      end, { tasks = tasks }))
    end,
  }
end

--- The four requests that take and acknowledge an item, one by one as plain calls. Each worker knows the names of its
--- share of the backlog in advance, so it never looks for an item and never loses a race.
---@param client zklua.Client
---@return bench.FleetQueue
local function of_plain_calls(client)
  local queue = of_queue(client:queue("/queue"))
  function queue.each(handler, number, step)
    local worker = assert(client:create("/queue-claims/worker-", "", { ephemeral = true, sequential = true,
      parents = true }))
    local function guarded()
      return client:transaction():check(worker):check("/queue", { version = 0 }):check("/queue-claims", { version = 0 })
    end
    repeat
      local name = ("qn-%010d"):format(number)
      local item, claim = "/queue/" .. name, "/queue-claims/" .. name
      assert(guarded():without_stats():create(claim, worker, { ephemeral = true }):check(item):commit())
      local nodes = assert(client:read_many({ { "get", item }, { "get", claim }, { "get", "/queue-tries/" .. name },
        { "get", "/queue-ids" } }))
      local continues = handler(nodes[1].data)
      assert(client:read_many({ { "get", claim }, { "get", item } }))
      assert(guarded():delete(claim):delete(item):commit())
      number = number + step
    until not continues
  end
  return queue
end

---@param tasks zklua.Tasks
---@return bench.FleetQueue
local function of_tasks(tasks)
  return {
    sleep = zk.sleep,
    put = function(data) assert(tasks:submit("job", data)) end,
    size = function()
      local open = 0
      for _, task in ipairs(assert(tasks:list())) do
        open = open + (task.state == "done" and 0 or 1)
      end
      return open
    end,
    each = function(handler)
      assert(tasks:work({ handlers = { job = function(task)
        if not handler(task.data) then
          tasks:close()
        end
        return "done"
      end } }))
    end,
  }
end

---@param port integer
---@param kind "queue"|"tasks"|"plain"
---@return bench.FleetQueue
return function(port, kind)
  local client = assert(zk.connect("127.0.0.1:" .. port))
  return kind == "tasks" and of_tasks(client:tasks("/tasks")) or kind == "plain" and of_plain_calls(client)
    or of_queue(client:queue("/queue"))
end
