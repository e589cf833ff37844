--- The jobs of `once`, for `once --list` and the web UI. It only reads.
---
--- `search.find(client, path, jobs.KINDS, true)` returns the paths at or below `path` that may be jobs, and
--- `jobs.summary` reads one of them.
local pauses = require "zklua.recipes.once.pauses"
local records = require "zklua.recipes.once.records"

local STATES = { running = true, ok = true, failed = true }

local M = {}

--- The kinds for `search.find` and `places.new`. `c:inspect` does not report this kind.
M.KINDS = { once = true }

---@class zklua.held.Job
---@field path string
---@field last { id: string, start: number, seconds: number|nil, state: string, reason: string|nil }  the last run
---@field running boolean  the last run is in progress
---@field failed boolean  the last run has failed
---@field exhausted boolean  no attempt is left in this period, by this host's clock; false if `tries` is unknown
---@field failed_attempts integer  since the last success, and in this period if that is known; 0 if it is done
---@field last_success number|nil  the start of the last successful run, in seconds since 1970
---@field last_success_seconds number|nil  how long that run took
---@field runs integer|nil  the number of recorded runs; nil if one may not be read
---@field tries integer|nil  nil: unknown, because no run has stored its settings
---@field every number|nil  the period in seconds; nil: unknown, or the job runs only once
---@field warning string|nil  a run's start is unknown, or in the future by this host's clock

--- Returns the summary of the job at `path`, or false if there is none. `id` and `reason` are untrusted bytes.
---@param client zklua.Client
---@param path string
---@return zklua.held.Job|false|nil job, string|nil message, string|nil code
function M.summary(client, path)
  local history, message, code = client:once(path):_history()
  if not history then
    return nil, message, code
  end
  local runs, newest = history.runs, table.remove(records.listing(history))
  if newest and newest.unreadable then
    return client.connection:failed("NOAUTH", nil, "get", newest.path)
  end
  local is_job = false -- another program's nodes may have the same names
  for _, run in ipairs(runs) do
    is_job = is_job or STATES[run.state] and (run.id ~= "" or run.state ~= "failed" or run.reason ~= nil)
  end
  if not is_job then
    return false
  end
  local settings = history.settings
  local limits = settings or { tries = math.huge, every = math.huge } -- so that it is never reported as exhausted
  local last = runs[#runs]
  local at = math.max(os.time(), last.start) -- this host's clock may be behind
  local credible = records.credible(history, limits.every, at)
  local period = records.period(credible, limits, at)
  local is_over = pauses.ends_period(credible, period, limits.every, history.called, at)
  local is_running = last.state == "running"
  return {
    path = path,
    last = { id = last.id, start = last.start, seconds = last.seconds, state = last.state, reason = last.reason },
    running = is_running, failed = not is_running and last.state ~= "ok",
    exhausted = not is_running and period.is_exhausted and not is_over,
    failed_attempts = (period.is_done or is_over) and 0 or #period.failures,
    last_success = period.success and period.success.start,
    last_success_seconds = period.success and period.success.seconds,
    runs = not history.unreadable[1] and #runs or nil,
    tries = settings and settings.tries or nil,
    every = settings and settings.every < math.huge and settings.every or nil,
    warning = select(2, records.credible(history, limits.every, os.time())),
  }
end

return M
