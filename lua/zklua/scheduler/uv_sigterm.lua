--- Defers SIGTERM for task/drain.lua in a plain interpreter, where the signal would kill the process.
local uv = require("zklua.scheduler.uv_load").luv

local SAME_SIGNAL = 0.1 -- seconds; timeout(1) signals its child and then the process group
local EXIT_LIMIT = 5 -- seconds for the cancelled program to end; its own handles could keep it alive forever

---@class zklua.Sigterm
---@field defer fun(seconds: number)  from now on, SIGTERM is only reported; the caller resumes within `seconds` of it
---@field resume fun()  ends that, and lets a reported signal take effect; a second signal does the same

---@param scheduler zklua.Scheduler
---@param on_signal fun(time: number)
---@param cancel_program fun()
---@return zklua.Sigterm
return function(scheduler, on_signal, cancel_program)
  local handle = uv.new_signal()
  local signalled_at ---@type number|nil
  uv.unref(handle)

  local function end_program()
    cancel_program()
    scheduler.sleep(EXIT_LIMIT)
    io.stdout:flush()
    uv.kill(uv.os_getpid(), "sigterm")
  end

  local function resume()
    uv.signal_stop(handle)
    if signalled_at then
      signalled_at = nil
      scheduler.daemon(end_program)
    end
  end

  local function receive()
    if not signalled_at then
      signalled_at = scheduler.now()
      on_signal(signalled_at)
    elseif scheduler.now() - signalled_at >= SAME_SIGNAL then
      resume()
    end
  end

  return {
    defer = function()
      uv.signal_start(handle, "sigterm", receive)
    end,
    resume = resume,
  }
end
