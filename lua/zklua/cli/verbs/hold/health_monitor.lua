--- Repeats a health check, and reports when the service becomes healthy or unhealthy.
local health_check = require "zklua.cli.verbs.hold.health_check"

---@class zklua.HealthHooks
---@field log fun(text: string)
---@field on_change fun(is_healthy: boolean)
---@field reap fun()|nil  waits for the orphans of earlier checks, if this process adopts them
---@field is_over (fun(was_failing: boolean): boolean)|nil  true: the service is stopping, so failures mean nothing

--- Runs until the task is cancelled, or `is_over`. A result is logged if it differs from the last one, or if it counts
--- towards a change of state.
---@param runtime zklua.Runtime
---@param settings zklua.CheckSettings
---@param hooks zklua.HealthHooks
return function(runtime, settings, hooks)
  local is_healthy, last, in_a_row = settings.start_period ~= nil, nil, 0
  local starts_until = runtime:now() + (settings.start_period or 0)
  repeat
    if hooks.reap then
      hooks.reap()
    end
    local is_starting = runtime:now() < starts_until
    local passed, reason = health_check.run(runtime, settings.command, settings.timeout)
    if passed == nil or hooks.is_over and hooks.is_over(last == false) then
      return
    elseif is_starting and not passed then
      if last == nil then
        hooks.log(("health check failed: %s; failures count after the first pass, or after %g s")
          :format(reason, settings.start_period))
      end
      last = false
    else
      starts_until, last, in_a_row = 0, passed, passed == last and in_a_row + 1 or 1
      local counts, needed = passed ~= is_healthy, passed and settings.rise or settings.fall
      if counts or in_a_row == 1 then
        local progress = counts and needed > 1 and (" (%d of %.0f)"):format(in_a_row, needed) or ""
        hooks.log(passed and "health check passed" .. progress
          or ("health check failed%s: %s"):format(progress, reason))
      end
      if counts and in_a_row == needed then
        is_healthy = passed
        hooks.on_change(passed)
      end
    end
  until not runtime:sleep(settings.interval)
end
