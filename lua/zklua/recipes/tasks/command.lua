--- A command that runs under something held: it has ended when this returns, and is told to end before our
--- session can have ended without our knowing.
local child = require "zklua.task.child"
local leases = require "zklua.contender.held.lease"
local running = require "zklua.contender.held.running"

local GRACE = 6 -- seconds that it has then, or half of the session's timeout
-- In an ensemble, whose lease ends earlier: only the command's time from SIGTERM to SIGKILL, and the margin of that.
local LEAST_GRACE = 5.25

--- Returns the result of a command that has succeeded; or nil, message, code.
--- LOST: it was told to end, for want of a connection.
---@param words string[]
---@param held zklua.Held
---@param options zklua.RunOptions
---@return zklua.RunResult|nil result, string|nil message, string|nil code
return function(runtime, words, held, options)
  local plan = held._node.session.core:lease_plan(0)
  local grace = math.min(GRACE, plan.timeout / 2, (plan.timeout - 2 * plan.lag) * 2 / 3) -- the last: in short sessions
  local stop_renewing = leases.renew_as_for(held, grace)
  local results, lost = running.call(held, plan.lag > 0 and math.min(grace, LEAST_GRACE) or grace, function()
    return child.run_command(runtime, words, options)
  end, true)
  stop_renewing()
  local result, message, code = results[2], results[3], results[4]
  if not results[1] then
    error(result, 0)
  elseif lost and not result then
    return nil, held.lost.reason or ("LOST: no answer from ZooKeeper, so %s was ended"):format(words[1]), "LOST"
  elseif not result then
    return nil, message, code
  elseif result.signal ~= 0 then
    return nil, ("%s was ended by signal %d"):format(words[1], result.signal)
  elseif result.code ~= 0 then
    return nil, ("%s: exit status %d"):format(words[1], result.code)
  end
  return result
end
