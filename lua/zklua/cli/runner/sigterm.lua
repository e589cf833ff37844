--- Defers SIGTERM for task/drain.lua in the executable. A libuv handler would replace that of src/main/interrupt.c,
--- which also interrupts code that blocks the event loop.
local wrong = require "zklua.base.wrong"

local LONGEST = 1e9 -- seconds; stands for math.huge

---@param host table  the functions of src/main/main.c
---@param scheduler zklua.Scheduler
---@param on_signal fun(time: number)
---@return zklua.Sigterm
return function(host, scheduler, on_signal)
  local is_watching = false
  return {
    defer = function(seconds)
      local fd, problem = host.defer(math.ceil(math.min(seconds, LONGEST) * 1000))
      if not fd then
        wrong("drain cannot handle SIGTERM: " .. problem)
      elseif not is_watching then
        is_watching = true
        scheduler.when_readable(fd, function()
          on_signal(scheduler.now() - host.deferred_for() / 1000)
        end)
      end
    end,
    resume = host.resume,
  }
end
