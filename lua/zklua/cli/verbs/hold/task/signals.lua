--- Makes `task work` treat signals as `queue take` does. Its commands run as with zk.run, without a front process.
local uv = require "luv"

--- Call it just before `tasks:work`. Returns a function that undoes it.
---@param runtime zklua.Runtime
---@param drain number|nil  the seconds of --drain
---@return fun()
return function(runtime, drain)
  local handles = {}
  for i, signal in ipairs({ uv.constants.SIGUSR1, uv.constants.SIGUSR2 }) do
    handles[i] = uv.new_signal()
    uv.signal_start(handles[i], signal, function()
      runtime.scheduler.signal_children(signal)
    end)
  end
  local reporter = runtime:daemon(function()
    if drain and runtime.drains.signalled:wait() then
      runtime:log("warning", ("received SIGTERM; waiting up to %g s for running work to finish"):format(drain))
    end
  end)
  local caller = assert(runtime:current())
  runtime.drain_period = math.huge -- a slow exit is expected, so the runner does not report it
  function runtime.waits_for_children() -- after a signal, but not when a task is removed
    local drain_began = drain and runtime.drains.signalled_at
    return caller.code ~= false or drain_began ~= nil and runtime:now() >= drain_began + drain
  end
  return function()
    runtime.waits_for_children = nil
    reporter:cancel()
    for _, handle in ipairs(handles) do
      uv.close(handle)
    end
  end
end
