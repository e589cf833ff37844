--- `c:queue` and `c:tasks` for client.lua, with the public API and the default settings.
local zk = require("zklua")

---@param queue zklua.Queue
---@return bench.FleetQueue
local function of_queue(queue)
  return {
    sleep = zk.sleep,
    put = function(data) assert(queue:put(data)) end,
    put_all = function(list, delay) assert(queue:put_all(list, { delay = delay })) end,
    size = function() return (assert(queue:size())) end,
    each = function(handler)
      assert(queue:each(function(item)
        if not handler(item.data) then
          queue:close()
        end
      end))
    end,
  }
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
---@param kind "queue"|"tasks"
---@return bench.FleetQueue
return function(port, kind)
  local client = assert(zk.connect("127.0.0.1:" .. port))
  return kind == "tasks" and of_tasks(client:tasks("/tasks")) or of_queue(client:queue("/queue"))
end
