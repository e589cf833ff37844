--- The nodes that record a job of `once`, and what follows from them.
---
--- A run is a node `PATH/runs/run-SEQ`, created before it begins and written when it ends. Its data is
--- "STATE ID\nREASON"; the state is `running`, `ok` or `failed`. A forced run is `run-forced-SEQ`. It belongs to
--- the period of the run before it, if that has not ended, so a repair at noon does not cancel the next night's run.
---
--- The data of `PATH/runs` is "tries=N every=SECONDS", from the last caller that found the job not done; without
--- `every`, the period never ends. Releases before 0.6 neither read nor write it. It lets a listing show that a job is
--- exhausted; a caller decides by its own options.
local reasons = require "zklua.base.reasons"
local stored = require "zklua.base.stored"

local KEPT = 20 -- runs that are always remembered
local FORCED = "/run%-forced%-%-?%d+$"

local M = {}

--- The most failed attempts that are remembered. A job with more `tries` is never exhausted.
M.TRIES_MAX = 1000

---@class zklua.once.Settings
---@field tries integer
---@field every number  seconds; math.huge: the period never ends

---@class zklua.once.Period
---@field success zklua.OnceRun|nil  the last successful run, in any period
---@field success_first zklua.OnceRun|nil  the run that started its period: itself, unless it was forced
---@field failures zklua.OnceRun[]  the failed attempts of this period since then, oldest first
---@field last_failure zklua.OnceRun|nil  the last failed attempt since then, in any period
---@field is_done boolean
---@field is_exhausted boolean

---@param path string
---@param data string
---@param stat zklua.Stat
---@return zklua.OnceRun
local function parse(path, data, stat)
  local state, id, reason = stored.text(data):match("^(%l+)%f[%s%z] ?([^\r\n]*)\r?\n?(.*)$")
  return {
    path = path, state = state or "failed", id = id or "", reason = reason ~= "" and reason or nil,
    start = stat.ctime / 1000, seconds = state ~= "running" and (stat.mtime - stat.ctime) / 1000 or nil,
  }
end

--- Returns all runs, the oldest first.
---@param client zklua.Client
---@param folder string  PATH/runs
---@param options zklua.CallOptions|nil
---@return zklua.OnceRun[]|nil runs, string|nil message, string|nil code
function M.read(client, folder, options)
  local born = {}
  local runs, message, code = client:read_children(folder, nil, options or {}, function(path, data, stat)
    local run = parse(path, data, stat)
    born[run] = stat.czxid
    return run
  end)
  table.sort(runs or {}, function(a, b) -- whatever numbers others have given theirs
    return born[a] < born[b]
  end)
  return runs, message, code
end

--- Returns the path of a new run's node, without its sequence number.
---@param folder string  PATH/runs
---@param is_forced boolean|nil
---@return string
function M.prefix(folder, is_forced)
  return folder .. (is_forced and "/run-forced-" or "/run-")
end

--- Returns the data of a run's node.
---@param state string
---@param id string
---@param reason string|nil
---@return string
function M.text(state, id, reason)
  return ("%s %s%s"):format(state, id, reason and "\n" .. reason or "")
end

--- Returns the data of PATH/runs.
---@param settings zklua.once.Settings
---@return string
function M.settings_text(settings)
  return ("tries=%.0f"):format(settings.tries)
    .. (settings.every < math.huge and (" every=%.14g"):format(settings.every) or "")
end

--- Returns the stored settings, or false if there are none.
---@param client zklua.Client
---@param folder string  PATH/runs
---@return zklua.once.Settings|false|nil settings, string|nil message, string|nil code
function M.read_settings(client, folder)
  local data, message, code = client:get(folder)
  if not data and code ~= "NONODE" then
    return nil, message --[[@as string]], code
  end
  local tries = stored.number((data or ""):match("%f[%w]tries=(%d+)") or "")
  local every = stored.number((data or ""):match("%f[%w]every=(%S+)") or "")
  return tries ~= nil and tries > 0 and { tries = tries, every = every or math.huge }
end

--- Returns the state of the job at the time `at`.
---@param runs zklua.OnceRun[]
---@param settings zklua.once.Settings
---@param at number  seconds since 1970
---@param arrival number|nil  when the caller began to wait, if that was earlier: a success since then counts for it
---@return zklua.once.Period
function M.period(runs, settings, at, arrival)
  local success, last_failure, first, success_first
  local failures = {}
  for _, run in ipairs(runs) do
    if not (first and run.start - first.start < settings.every and run.path:find(FORCED)) then
      first = run
    end
    if run.state == "ok" then
      success, success_first, last_failure, failures = run, first, nil, {}
    elseif run.state ~= "running" and run.reason ~= reasons.LAPSED then
      last_failure = run
      failures[#failures + 1] = at - first.start < settings.every and run or nil
    end
  end
  local is_done = success_first ~= nil and (arrival or at) - success_first.start < settings.every
  return { success = success, success_first = success_first, failures = failures, last_failure = last_failure,
    is_done = is_done, is_exhausted = not is_done and #failures >= settings.tries }
end

--- Returns the runs to delete before another one is recorded: the old ones that no decision depends on.
---@param runs zklua.OnceRun[]
---@param period zklua.once.Period
---@param tries integer
---@return zklua.OnceRun[]
function M.obsolete(runs, period, tries)
  local needed, obsolete = {}, {}
  for i = math.max(#period.failures - tries + 1, 1), tries <= M.TRIES_MAX and #period.failures or 0 do
    needed[period.failures[i]] = true
  end
  if period.success then
    needed[period.success], needed[period.success_first] = true, true
  end
  for i = 1, #runs - KEPT + 1 do
    obsolete[#obsolete + 1] = not needed[runs[i]] and runs[i] or nil
  end
  return obsolete
end

return M
