--- Child processes in virtual time, by the contract of `run_process` in zklua/task/child.lua. So the trials test the
--- deadlines that the library gives to a child's guard; the stress test has the real guard.
---
--- A command is { "sleep", SECONDS }, or { "stubborn", SECONDS } for one that ignores SIGTERM.
local SIGKILL, SIGTERM = 9, 15

local M = {}

local function exit(child, signal)
  if not child.to then
    child.to, child.signal = child.world.time, signal
    child.changed:set()
  end
end

local function terminate(child)
  if child.is_stubborn then
    child.world:at(child.world.time + child.kill_after, exit, child, SIGKILL)
  else
    exit(child, SIGTERM)
  end
end

local function set_leases(child, leases)
  child.leases = leases
  for index, lease in ipairs(leases) do
    local function signal_at(margin, send)
      child.world:at(math.max(child.world.time, lease.ends - margin), function()
        if child.leases == leases and not child.to then
          child.lapsed = child.lapsed or index
          send(child, SIGKILL)
        end
      end)
    end
    if lease.stop_margin and not lease.is_over then
      signal_at(lease.stop_margin, terminate)
      signal_at(lease.kill_margin, exit)
    end
  end
end

--- Lets a simulated process call `zk.run`.
---@param on_start fun(child: { from: number, to: number|nil }, env: table)  called by the task that starts the child
function M.attach(process, on_start)
  local world, scheduler, finish, children = process.world, process.scheduler, process.finish, {}
  function scheduler.run_process(argv, options, done)
    local child = { world = world, from = world.time, is_stubborn = argv[1] == "stubborn", changed = scheduler.event(),
      kill_after = options.kill_after }
    children[#children + 1] = child
    on_start(child, options.env)
    set_leases(child, options.leases)
    world:at(world.time + tonumber(argv[2]), exit, child, 0)
    scheduler.daemon(function() -- a paused program learns of it later
      child.changed:wait()
      if child.lapsed then
        options.on_lapse(child.lapsed)
      end
      done({ code = 0, signal = child.signal, stdout = "" })
    end)
    return {
      stop = function() terminate(child) end,
      set_leases = function(leases) set_leases(child, leases) end,
    }
  end
  function process.finish(...)
    for _, child in ipairs(children) do
      for _, lease in ipairs(child.leases) do
        if not lease.is_over then
          exit(child, SIGKILL)
        end
      end
    end
    finish(...)
  end
end

return M
