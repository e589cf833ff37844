--- `once --status` and `once --list`.
local columns = require "zklua.cli.display.columns"
local denials = require "zklua.cli.trees.denied"
local duration = require "zklua.cli.display.duration"
local hold = require "zklua.cli.verbs.hold.run"
local inspect = require "zklua.cli.held.inspect"
local jobs = require "zklua.cli.held.jobs"
local search = require "zklua.cli.held.search"
local visible = require "zklua.cli.display.visible"

local unpack = require("zklua.base.compat").unpack

local AT_ONCE = 100 -- jobs that are read, and aligned in columns, together

local M = {}

--- Returns the start, the duration and the result of a run, as text.
---@param run { start: number, seconds: number|nil, state: string, reason: string|nil }
---@return string start, string duration, string result
function M.describe(run)
  return os.date("!%Y-%m-%dT%H:%M:%SZ", math.floor(run.start)) --[[@as string]],
    run.seconds and duration.write(run.seconds) or "-",
    run.reason or run.state == "ok" and "exit status 0" or run.state
end

---@param sh zklua.Shell
---@param path string
---@param denied zklua.trees.Denied
local function emit_unreadable(sh, path, denied)
  denied.add(path)
  sh:emit({ path = path, unreadable = true }, visible.line(path) .. "  (no permission)")
end

--- Emits the recent runs of one job.
---@param sh zklua.Shell
---@param args table
---@return true|nil, string|nil message, string|nil code
function M.status(sh, args)
  local client, message, code = hold.client(sh)
  if not client then
    return nil, message, code
  end
  local path = sh:path(args.path)
  local runs, why, reason = client:once(path):runs()
  if not runs then
    return nil, why, reason
  elseif not runs[1] then
    sh:note(("no job has run at %s; use `once --list` to find jobs"):format(path))
  end
  local copied, denied = 0, denials.new()
  for _, run in ipairs(runs) do
    copied = copied + (run.start_unknown and 1 or 0)
    if run.unreadable then
      emit_unreadable(sh, run.path, denied)
    else
      sh:emit({ host = run.id:match("^[^/]*"), id = run.id, start = run.start, seconds = run.seconds,
        state = run.state, reason = run.reason, start_unknown = run.start_unknown })
    end
  end
  if copied > 0 then
    sh:note(("warning: the start of %d of these runs is unknown; the time of their copy is shown"):format(copied))
  end
  return not denied.first or nil, denied:message(), denied.first and "NOAUTH"
end

---@param job zklua.held.Job
---@param screen zklua.display.Screen
---@return string[]
local function row_of(job, screen)
  local start, seconds, result = M.describe(job.last)
  local mark = job.exhausted and "EXHAUSTED" or job.failed and "FAILED"
  local attempts = job.failed and job.tries and job.failed_attempts > 0
    and (" (%d of %.0f attempts failed)"):format(job.failed_attempts, job.tries)
  return { screen:paint("path", visible.line(job.path)), mark and screen:paint("problem", mark) or job.last.state,
    visible.line(job.last.id), start, seconds, visible.line(result:match("[^\n]*")) .. (attempts or "") }
end

-- Emits the jobs among `list`, and returns their number.
---@param sh zklua.Shell
---@param client zklua.Client
---@param list string[]
---@param denied zklua.trees.Denied
---@return integer|nil count, string|nil message, string|nil code
local function emit_jobs(sh, client, list, denied)
  local results, closed, code = inspect(client, list, function(_, path)
    local job, message, reason = jobs.summary(client, path)
    return job ~= nil and { job or nil }, message, reason
  end)
  if not results then
    return nil, closed --[[@as string]], code
  end
  local found, rows = {}, {}
  for _, result in ipairs(results) do
    found[#found + 1] = result[1]
    rows[#rows + 1] = result[1] and row_of(result[1] --[[@as zklua.held.Job]], sh.screen)
  end
  local next_line = columns.table(rows):gmatch("[^\n]+")
  for _, job in ipairs(found) do
    sh:emit(job, next_line())
    if job.warning then
      sh:note(("warning: %s: %s"):format(visible.line(job.path), job.warning))
    end
  end
  for _, path in ipairs(closed --[[@as string[] ]]) do
    emit_unreadable(sh, path, denied)
  end
  return #found
end

---@param sh zklua.Shell
---@param client zklua.Client
---@param path string
---@param shared table  see search.find
---@return true|nil, string|nil message, string|nil code
local function list_below(sh, client, path, shared)
  local found, message, code = search.find(client, path, jobs.KINDS, true, nil, shared)
  if code == "NONODE" and not sh.args.prometheus then
    sh:note(("no jobs found at %s, which does not exist"):format(path))
    return true
  elseif not found then
    return nil, message, code
  end
  local total = 0
  for from = 1, #found.paths, AT_ONCE do
    local batch = { unpack(found.paths, from, math.min(from + AT_ONCE - 1, #found.paths)) }
    local count, why, reason = emit_jobs(sh, client, batch, found.denied)
    if not count then
      return nil, why, reason
    end
    total = total + count
  end
  local denied = found.denied:message()
  if found.stopped then
    sh:note(denied or "", true)
    return nil, found.stopped, "LIMIT"
  elseif denied then
    return nil, denied, "NOAUTH"
  elseif total == 0 then
    sh:note("no jobs found" .. (path == "/" and "" or " at or below " .. path))
  end
  return true
end

--- Emits the jobs at and below a path, in the order of their paths.
---@param sh zklua.Shell
---@param args table
---@return true|nil, string|nil message, string|nil code
function M.list(sh, args)
  local connected, message, code = hold.client(sh)
  if not connected then
    return nil, message, code
  end
  local shared = {}
  return sh:each({ args.path or "." }, function(client, path)
    return list_below(sh, client, path, shared)
  end)
end

return M
