--- The `step_down` function of a campaign. It runs as the first part of the term's release, which this file replaces,
--- so the leader's node stays until it returns.
---
--- From the start of the term until then, `c:close` waits for it, by the campaign's `finish_term`. So does a program
--- that exits, by the task's `step_down_of`: see cli/runner/runner.lua and nginx/step_down.lua.
local flags = require "zklua.task.flag"
local outage = require "zklua.contender.held.outage_errors"
local returned = require "zklua.base.callback_results"
local running = require "zklua.contender.held.running"
local tasks = require "zklua.task.task"

-- Calls fn(term) so that no cancellation or signal interrupts it or its groups. Returns what pcall does.
---@param runtime zklua.Runtime
---@param fn fun(term: zklua.Held): ...
---@param term zklua.Held
---@return boolean ok, any failure
local function call_shielded(runtime, fn, term)
  local task = assert(runtime:current())
  task.refused = 0 -- the term's function may have reached the limit of failed waits
  task.is_stepping_down = true
  local ok, failure = pcall(runtime.shield, runtime, outage.call, term, function()
    returned.raise_failure(fn(term))
  end, "step_down has stopped early")
  task.is_stepping_down = nil
  return ok, failure
end

--- As `running.run`, with `step_down(term)` before the release if `fn` has started. Raises the errors of both.
---@param term zklua.Held
---@param grace zklua.Grace
---@param fn fun(): ...
---@param step_down fun(term: zklua.Held): ...
---@param campaign { finish_term: fun()|nil }  its scope
---@return table results, string|nil reason
return function(term, grace, fn, step_down, campaign)
  local runtime, connection = term._client.runtime, term._client.connection
  local task, finished = assert(runtime:current()), flags.new(runtime)
  local outer, release = task.step_down_of, term.release
  local caller, has_succeeded, failure = nil, true, nil
  -- Runs step_down, or waits for it. Its caller and that task's groups cannot wait for it.
  local function finish()
    if not caller then
      caller = runtime:current()
      has_succeeded, failure = call_shielded(runtime, step_down, term)
      finished:set()
    elseif not tasks.is_within(runtime:current(), caller) then
      runtime:shield(finished.wait, finished)
    end
  end
  local function forget()
    task.step_down_of, campaign.finish_term = outer, nil
  end
  local off = runtime:if_gone(forget) -- nginx may end the task's coroutine, and with it the term
  local ok, results, reason = pcall(running.run, term, grace, function()
    task.step_down_of = term
    rawset(term, "release", function()
      finish()
      return release(term)
    end)
    function campaign.finish_term()
      if tasks.is_within(runtime:current(), task) then
        return finish()
      end
      runtime:shield(finished.wait, finished)
    end
    return fn()
  end)
  forget()
  if off then
    off()
  end
  if not (ok or has_succeeded) then
    connection:log("error", ("%s: step_down has failed: %s"):format(term:_name(), tostring(failure)))
  end
  if not (ok and has_succeeded) then
    error(ok and failure or results, 0)
  end
  return results, reason
end
