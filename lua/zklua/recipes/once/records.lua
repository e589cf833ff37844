--- The nodes that record a job of `once`, and what follows from them.
---
--- A run is a node `PATH/runs/run-SEQ`, created before it begins and written when it ends. Its data is
--- "STATE ID\nREASON"; the state is `running`, `ok` or `failed`. A forced run is `run-forced-SEQ`. It belongs to
--- the period of the run before it, if that has not ended, so a repair at noon does not cancel the next night's run.
--- `run-early-SEQ` begins a new period after a pause in the calls (pauses.lua), so the runs before it do not count.
---
--- The data of `PATH/runs` is "tries=N every=SECONDS", from the last caller that found the job not done; without
--- `every`, the period never ends. Stored runs may lack it. It lets a listing show that a job is exhausted; a caller
--- decides by its own options. " called=MILLISECONDS" may follow: the time of the last call, unless a run records that.
---
--- A run starts at the ctime of its node, which a copy (`load`, `cp`, `restore`) does not keep. So `PATH/zklua-starts`
--- has a line "NAME/TAG MILLISECONDS" for each run, where TAG is from its ID. Stored runs may lack a line.
--- " +MILLISECONDS" follows if the run's call came that much earlier.
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"
local node_text = require "zklua.base.node_text"

local unpack = require("zklua.base.compat").unpack

local KEPT = 20 -- runs that are always remembered
local STARTS = "zklua-starts"
local AHEAD_MIN = 300 -- seconds; a start that is less far in the future is taken for the usual difference of clocks
local FORCED = "/run%-forced%-%-?%d+$"
local EARLY = "/run%-early%-%-?%d+$"

local M = {}

--- The reason of a failed run whose caller could not record its end.
M.GONE = "killed, or cut off from the server"

--- The most failed attempts that are remembered. A job with more `tries` is never exhausted.
M.TRIES_MAX = 1000

---@class zklua.once.Settings
---@field tries integer
---@field every number  seconds; math.huge: the period never ends

---@class zklua.once.Period
---@field success zklua.OnceRun|nil  the last successful run, in any period
---@field success_first zklua.OnceRun|nil  the run that started its period: itself, unless it was forced
---@field first zklua.OnceRun|nil  the same for the last run
---@field early zklua.OnceRun|nil  the last run since that success that has begun a period early
---@field failures zklua.OnceRun[]  the failed attempts of this period since then, oldest first
---@field last_failure zklua.OnceRun|nil  the last failed attempt since then, in any period
---@field is_done boolean
---@field is_exhausted boolean

---@class zklua.once.History
---@field runs zklua.OnceRun[]  the oldest first
---@field originals table<zklua.OnceRun, zklua.Stat>  the stats of the runs that were not copied
---@field restored table<zklua.OnceRun, true>  the runs that were copied into the job after a later run
---@field settings zklua.once.Settings|nil  the stored settings
---@field called number|nil  the stored time of the last call, in seconds since 1970
---@field unreadable zklua.OnceRun[]  the records that the client may not read, which are not in `runs`

-- Returns the part of a run's ID that distinguishes it from other runs that have had its name.
---@param id string
---@return string
local function tag_of(id)
  return (id:match("[^\r\n]*"):gsub("%W", ""):sub(-40))
end

---@class zklua.once.Start
---@field tag string
---@field start number  in milliseconds
---@field waited number|nil  in seconds
---@field rank number  the run's sequence number, raised so that it is above those of the lines before it

-- Returns the starts by name, and the czxid of the newest run that they can describe.
---@param data string
---@param stat zklua.Stat
---@return table<string, zklua.once.Start> starts, number zxid
local function parse_starts(data, stat)
  local starts, last = {}, { start = 0, rank = -1 }
  for name, number, tag, start, waited in data:gmatch("%f[%w](run%-[%l-]*(%d+))/(%w*) (%d+) ?%+?(%d*)") do
    last = { tag = tag, start = tonumber(start), waited = tonumber(waited) and tonumber(waited) / 1000,
      rank = math.max(tonumber(number) or 0, last.rank + 0.0001) }
    starts[name] = last
  end
  -- The node is written right after its last run has begun. Otherwise it was copied, perhaps before the runs.
  return starts, stat.mtime - last.start < 1000 and stat.mzxid or math.huge
end

---@param path string
---@param data string
---@param stat zklua.Stat
---@param starts table<string, zklua.once.Start>
---@return zklua.OnceRun run, boolean is_copy
local function parse(path, data, stat, starts)
  local state, id, reason = node_text.text(data):match("^(%l+)%f[%s%z] ?([^\r\n]*)\r?\n?(.*)$")
  local run = { path = path, state = state or "failed", id = id or "", reason = reason ~= "" and reason or nil }
  local line, has_ended = starts[paths.name(path)], state ~= "running"
  local start = line and line.tag == tag_of(run.id) and line.start or nil
  -- The end of a run is a write, so version 0 shows a copy. So does a line for another run of this name.
  local is_copy = start and start ~= stat.ctime or has_ended and (stat.version == 0 or line ~= nil and not start)
  run.start, run.start_unknown = (start or stat.ctime) / 1000, is_copy and not start or nil
  run.seconds = has_ended and (is_copy and 0 or (stat.mtime - stat.ctime) / 1000) or nil
  run.waited = start and line.waited
  return run, is_copy
end

---@param data string  of PATH/runs
---@return zklua.once.Settings|nil settings, number|nil called
local function parse_settings(data)
  local tries = node_text.number(data:match("%f[%w]tries=(%d+)") or "")
  local every = node_text.number(data:match("%f[%w]every=(%S+)") or "")
  local called = node_text.number(data:match("%f[%w]called=(%d+)") or "")
  return tries and tries > 0 and { tries = tries, every = every or math.huge } or nil, called and called / 1000
end

-- Whether a copy is older than a run that was here before it. A copy without a start counts as older only if that run
-- has a line: otherwise the run may itself be a copy, which was made while it ran and overwritten at its end.
---@param copy zklua.OnceRun
---@param original zklua.OnceRun
---@param starts table<string, zklua.once.Start>
---@return boolean
local function is_older(copy, original, starts)
  local line = starts[paths.name(original.path)]
  if copy.start_unknown then
    return line ~= nil
  elseif line then
    return starts[paths.name(copy.path)].rank < line.rank
  end
  return copy.start < original.start
end

--- Reads all runs. Their order is that of their sequence numbers. But another tool's copy can restart the counter, so
--- a run that was not copied follows all runs that existed when it began, and the older ones that were restored since.
---@param client zklua.Client
---@param path string  PATH
---@param options zklua.CallOptions|nil
---@return zklua.once.History|nil history, string|nil message, string|nil code
function M.read(client, path, options)
  local folder = paths.child(path, "runs")
  local names, message, code = client:names_below(folder, options or {})
  if not names then
    return nil, message, code
  end
  local wanted, starts_path = names[1] and { STARTS, "runs" } or {}, M.starts_path(path)
  for i, name in ipairs(names) do
    wanted[i + 2] = "runs/" .. name
  end
  local starts, starts_zxid, births, originals, ranks = {}, 0, {}, {}, {}
  local settings, called, unreadable = nil, nil, {}
  local runs, why, reason = client:read_children(path, wanted, options or {}, function(node, data, stat)
    if node == starts_path then
      starts, starts_zxid = parse_starts(data, stat)
      return nil
    elseif node == folder then
      settings, called = parse_settings(data)
      return nil
    end
    -- A run that was recorded without a start, since the starts were written, has no line, whatever its name.
    local run, is_copy = parse(node, data, stat, (stat.version == 0 or stat.czxid <= starts_zxid) and starts or {})
    births[run], originals[run] = stat.czxid, not is_copy and stat or nil
    return run
  end, function(node)
    unreadable[#unreadable + 1] = paths.parent(node) == folder and { path = node, unreadable = true } or nil
  end)
  if not runs then
    return nil, why, reason
  end
  local restored = {}
  for _, run in ipairs(runs) do
    for original, stat in pairs(originals[run] and {} or originals) do
      if stat.czxid < births[run] and is_older(run, original, starts) then
        births[run], restored[run] = stat.czxid - 0.5, true
      end
    end
  end
  table.sort(runs, function(a, b)
    return births[a] < births[b]
  end)
  local highest = 0
  for _, run in ipairs(runs) do
    local line = not run.start_unknown and not originals[run] and starts[paths.name(run.path)]
    local number = line and line.rank or tonumber(run.path:match("%d*$")) or 0
    highest = math.max(highest, number)
    ranks[run] = originals[run] and highest or number
  end
  table.sort(runs, function(a, b)
    return ranks[a] < ranks[b] or ranks[a] == ranks[b] and births[a] < births[b]
  end)
  return { runs = runs, originals = originals, restored = restored, settings = settings, called = called,
    unreadable = unreadable }
end

--- Returns the runs together with the records that the client may not read, which are placed by their numbers.
---@param history zklua.once.History
---@return zklua.OnceRun[]
function M.listing(history)
  local list = { unpack(history.runs) }
  for _, one in ipairs(history.unreadable) do
    local position = #list
    while position > 0 and list[position].path:sub(-10) > one.path:sub(-10) do
      position = position - 1
    end
    table.insert(list, position + 1, one)
  end
  return list
end

--- Returns the path of the node that stores the starts.
---@param path string  PATH
---@return string
function M.starts_path(path)
  return paths.child(path, STARTS)
end

--- Returns the data of that node.
---@param runs zklua.OnceRun[]
---@return string
function M.starts_text(runs)
  local lines = {}
  for _, run in ipairs(runs) do
    local name = not run.start_unknown and run.path:match("/(run%-[%l-]*%d+)$")
    lines[#lines + 1] = name and ("%s/%s %.0f%s\n"):format(name, tag_of(run.id), run.start * 1000,
      run.waited and (" +%.0f"):format(run.waited * 1000) or "") or nil
  end
  return table.concat(lines)
end

--- Returns whether `data` stores the start of the run with this sequence number.
---@param data string
---@param number number
---@return boolean
function M.has_start(data, number)
  return data:find(("%%f[%%w]run%%-[%%l-]*%010.0f/%%w* %%d"):format(number)) ~= nil
end

--- Returns the path of a new run's node, without its sequence number.
---@param folder string  PATH/runs
---@param kind "forced"|"early"|nil
---@return string
function M.prefix(folder, kind)
  return folder .. (kind and "/run-" .. kind .. "-" or "/run-")
end

---@param run zklua.OnceRun
---@return boolean
function M.is_forced(run)
  return run.path:find(FORCED) ~= nil
end

---@param run zklua.OnceRun
---@return boolean
function M.is_early(run)
  return run.path:find(EARLY) ~= nil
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
---@param called number|nil
---@return string
function M.settings_text(settings, called)
  return ("tries=%.0f"):format(settings.tries)
    .. (settings.every < math.huge and (" every=%.14g"):format(settings.every) or "")
    .. (called and (" called=%.0f"):format(called * 1000) or "")
end

--- Returns when a caller's node was created, in seconds. If the clock has been set back since, that is no later than
--- the start of a run that has followed it.
---@param history zklua.once.History
---@param place zklua.Stat
---@return number
function M.arrival(history, place)
  local time = place.ctime
  for _, stat in pairs(history.originals) do
    time = stat.czxid > place.czxid and math.min(time, stat.ctime) or time
  end
  return time / 1000
end

--- Returns the runs that count at the time `at`, and a warning about those since the last success.
---@param history zklua.once.History
---@param every number
---@param at number  seconds since 1970
---@param zxid number|nil  the czxid of the caller's node in the wait queue; a run that has ended since then counts
---@return zklua.OnceRun[] runs, string|nil warning
function M.credible(history, every, at, zxid)
  local credible, margin, success, warning = {}, math.max(every, AHEAD_MIN), nil, nil
  for _, run in ipairs(history.runs) do
    local stat, problem = history.originals[run], nil
    local is_awaited = stat and zxid and stat.mzxid > zxid
    local is_dated = success and not success.start_unknown and success.start <= at
    local lead = success and is_dated and success.start - run.start or 0 -- how far the time has gone back
    local is_undated = run.start_unknown and history.restored[run] and every < math.huge -- its period may be long over
    if run.start - at > margin and not is_awaited then
      problem = "%s started in the future (%s), so it begins no period; check the clocks"
    elseif not is_undated and (stat or lead <= 0 or run.state ~= "ok") then -- else it was restored after a newer one
      credible[#credible + 1] = run
      if run.state == "ok" then
        success, warning = run, nil
      elseif success and lead > margin and at - success.start < every then
        problem = "%s failed after the last success, but is dated before it (%s); if the job is due, force a run"
      end
      if run.start_unknown and at - run.start < every and every < math.huge then
        problem = "%s was copied without its start, so its period counts from the copy (%s); if the job is due, "
          .. "force a run"
      end
    end
    warning = problem and problem:format(readable.words(paths.name(run.path)), readable.time(run.start * 1000))
      or warning
  end
  return credible, warning
end

--- Returns the state of the job at the time `at`.
---@param runs zklua.OnceRun[]
---@param settings zklua.once.Settings
---@param at number  seconds since 1970
---@param arrival number|nil  when the caller began to wait, if that was earlier: a success since then counts for it
---@return zklua.once.Period
function M.period(runs, settings, at, arrival)
  local success, last_failure, first, success_first, early
  local failures = {}
  for _, run in ipairs(runs) do
    if not (first and math.abs(run.start - first.start) < settings.every and M.is_forced(run)) then
      first = run
    end
    if M.is_early(run) and settings.every < math.huge then
      early, failures = run, {}
    end
    if run.state == "ok" then
      success, success_first, last_failure, early, failures = run, first, nil, nil, {}
    elseif run.state ~= "running" and run.reason ~= reasons.LAPSED then
      last_failure = run
      failures[#failures + 1] = at - first.start < settings.every and run or nil
    end
  end
  local is_done = success_first ~= nil and not early and (arrival or at) - success_first.start < settings.every
  return { success = success, success_first = success_first, failures = failures, last_failure = last_failure,
    first = first, early = early, is_done = is_done, is_exhausted = not is_done and #failures >= settings.tries }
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
  if period.early then
    needed[period.early] = true
  end
  for i = 1, #runs - KEPT + 1 do
    obsolete[#obsolete + 1] = not needed[runs[i]] and runs[i] or nil
  end
  return obsolete
end

return M
