--- The `step_down` function of a campaign. It runs as the first part of the term's release, so the leader's node stays
--- until it returns.
---
--- From the start of the term until then, the task has the field `step_down_of`, and a program that exits waits for
--- it: see cli/runner/runner.lua and nginx/step_down.lua.
local flags = require "zklua.task.flag"
local returned = require "zklua.base.callback_results"
local running = require "zklua.contender.held.running"

-- Calls fn(term) so that neither a cancellation nor a signal interrupts it. Raises the failure that it returns.
---@param runtime zklua.Runtime
---@param fn fun(term: zklua.Held): ...
---@param term zklua.Held
local function call_shielded(runtime, fn, term)
  local task = assert(runtime:current())
  task.refused = 0 -- the term's function may have reached the limit of failed waits
  runtime:shield(function()
    returned.raise_failure(runtime:with_rollback(fn)(term))
  end)
end

--- As `running.run`, with `step_down(term)` before the release if `fn` has started. Raises the errors of both.
---@param term zklua.Held
---@param grace zklua.Grace
---@param fn fun(): ...
---@param step_down fun(term: zklua.Held): ...
---@return table results, string|nil reason
return function(term, grace, fn, step_down)
  local runtime = term._client.runtime
  local task, finished = assert(runtime:current()), flags.new(runtime)
  local outer, release = task.step_down_of, term.release
  local caller, has_succeeded, failure = nil, true, nil
  local function step_down_and_release()
    if not caller then
      caller = runtime:current()
      runtime.spare(true)
      has_succeeded, failure = pcall(call_shielded, runtime, step_down, term)
      runtime.spare(false)
      finished:set()
    elseif caller ~= runtime:current() then -- the program has called `release` in another task
      runtime:shield(finished.wait, finished)
    end
    return release(term)
  end
  local ok, results, reason = pcall(running.run, term, grace, function()
    task.step_down_of = term
    rawset(term, "release", step_down_and_release)
    return fn()
  end)
  task.step_down_of = outer
  if not (ok or has_succeeded) then
    term._client.connection:log("error", ("%s: step_down has failed: %s"):format(term:_name(), tostring(failure)))
  end
  if not (ok and has_succeeded) then
    error(ok and failure or results, 0)
  end
  return results, reason
end
