--- `elect --check`: checks the leader's command during one term, and terminates it when it is unhealthy.
local health_monitor = require "zklua.cli.verbs.hold.health_monitor"
local hold = require "zklua.cli.verbs.hold.run"

local KILL, TERM, CONT = 9, 15, 18

local STOP_PERIOD = 300 -- seconds, at least, for a command that was asked to exit

local M = {}

---@class zklua.LeaderChecks
---@field start fun()  for `on_start` of hold.run
---@field stop fun(): number|nil  for its `on_exit`
---@field kill_at number|nil  set when the command has been found unhealthy

---@param sh zklua.Shell
---@param command table  the functions of src/main/modules/command.c
---@param term zklua.Held
---@param settings zklua.CheckSettings
---@return zklua.LeaderChecks
function M.new(sh, command, term, settings)
  local runtime, self = sh.runtime, {}
  local task ---@type zklua.Task
  local function log(text)
    sh:note(("election %s: %s"):format(sh:path(sh.args.path), text))
  end
  local function is_over(was_failing) -- an operator may appoint a standby because the leader hangs
    return select(3, command.asked()) or not was_failing and (term.asked:is_set() or term.lost:is_set())
  end
  local function terminate()
    self.kill_at = runtime:now() + hold.KILL_AFTER
    log("stepping down: sending SIGTERM to the unhealthy command")
    command.signal(TERM)
    command.signal(CONT)
    if runtime:sleep(hold.KILL_AFTER) then
      log(("the command has not exited within %d s: sending SIGKILL"):format(hold.KILL_AFTER))
      command.signal(KILL)
    end
    task:cancel()
  end
  function self.start()
    task = runtime:daemon(function()
      health_monitor(runtime, settings, { log = log, on_change = terminate, reap = command.reap, is_over = is_over })
      if runtime:sleep(math.max(STOP_PERIOD, settings.start_period or 0)) then
        terminate()
      end
    end)
  end
  function self.stop()
    task:cancel()
    task:wait()
    return self.kill_at and self.kill_at - runtime:now()
  end
  return self
end

return M
