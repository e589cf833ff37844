--- The jobs of `once` in a tree that is copied.
---
--- A copy gives each run a new ctime, so only its line in `PATH/zklua-starts` keeps its time and its place in the
--- order. Therefore a job whose runs all have a line does not need its sequence counter. And if the destination has
--- runs of its own, both sets of runs are kept, and their lines are merged.
local acl_text = require "zklua.client.acl_text"
local counters = require "zklua.cli.trees.counters"
local paths = require "zklua.base.path"
local records = require "zklua.recipes.once.records"

local RUNS_MAX = 2 * records.TRIES_MAX -- more are taken for another program's
local NUMBER_KEPT = 1000 -- a counter up to this is cheap to raise, and new runs would soon reach the old numbers

local M = {}

---@class zklua.trees.Run: zklua.OnceRun  a run of the source, with its path in the destination
---@field new table  its node in the source
---@field old table|nil  the node of the same name in the destination

---@class zklua.trees.Job
---@field path string  PATH in the destination
---@field folder table  the source's node PATH/runs
---@field runs zklua.trees.Run[]
---@field highest number  of their sequence numbers
---@field is_merged boolean|nil  the destination has runs too, so the source's are written when all have been read
---@field is_certain boolean|nil  it has the settings of `once`, or a run with a default ID

-- Whether `other`, of the destination, records the same run as `run`.
---@param other zklua.OnceRun
---@param run zklua.OnceRun
---@return boolean
local function is_same(other, run)
  if other.id == run.id and (other.start_unknown or run.start_unknown) then
    return other.state == run.state or other.state == "running" or run.state == "running"
  end
  return other.id == run.id and math.abs(other.start - run.start) < 0.0015 -- see records.merged_starts_text
end

-- Writes the source's runs among the destination's. Returns the merged starts, or false if they have not changed.
---@param copy table
---@param job zklua.trees.Job
---@return string|false|nil starts, string|nil message, string|nil code
local function merge(copy, job)
  local history, message, code = records.read(copy.to.client, job.path)
  if not history then
    return nil, message, code
  end
  local all, by_path, has_changed = history.runs, {}, false
  for _, run in ipairs(all) do
    by_path[run.path] = run
  end
  for _, run in ipairs(job.runs) do
    while by_path[run.path] and not is_same(by_path[run.path], run) do -- one more zero keeps the number
      run.path, run.new.path, run.old = run.path:gsub("%d+$", "0%0"), run.new.path:gsub("%d+$", "0%0"), nil
    end
    if run.start_unknown and next(history.originals) then -- the time of the copy would put it after the real runs
      run.start, run.start_unknown = 0, nil
    end
    local other = by_path[run.path]
    if not run.start_unknown and (not other or other.start_unknown) then
      local at = 1
      for i, one in ipairs(all) do -- `other` may stay in the list: it gets no line
        at = one.start <= run.start and i + 1 or at
      end
      table.insert(all, at, run)
      has_changed = true
    end
    if not other or run.old and (run.state == other.state or run.state ~= "running" and other.state ~= "ok") then
      by_path[run.path], message, code = run, select(2, copy:bring(run.new, run.old))
      if code then
        return nil, message, code
      end
    end
  end
  return has_changed and records.merged_starts_text(history)
end

-- Sets the starts of the source's runs. Returns whether all have a line in `text`, and the runs that need one: a client
-- that stores no starts has recorded them since the counter restarted, so their numbers would put them first.
---@param job zklua.trees.Job
---@param text string  the source's starts
---@return boolean is_listed, zklua.OnceRun[] late
local function date_runs(job, text)
  local start_of, last_rank = records.stored_starts(text)
  local is_listed, late, counter = true, {}, math.max(job.folder.sequence or 0, #job.runs)
  for _, run in ipairs(job.runs) do
    local stored, node = start_of(run), run.new
    local start = stored or node.ctime and (node.version > 0 or run.state == "running") and node.ctime / 1000
    local is_late = not stored and records.number(run) < counter and counter <= last_rank
    run.start, run.start_unknown = start or os.time(), not (start or is_late and not job.is_merged) or nil
    is_listed, late[#late + 1] = is_listed and stored ~= nil, is_late and run or nil
  end
  return is_listed, late
end

-- Copies the runs that were held back as ordinary nodes.
---@param copy table
---@param job zklua.trees.Job
---@return true|nil, string|nil message, string|nil code
local function release(copy, job)
  for _, run in ipairs(job.is_merged and job.runs or {}) do
    local ok, message, code = copy:bring(run.new, run.old)
    if not ok then
      return nil, message, code
    end
  end
  return true
end

-- Completes a job. `new` and `old` are the nodes of its starts, if it has any; `new` gets the data to be copied.
---@param copy table
---@param job zklua.trees.Job
---@param new table|nil
---@param old table|nil
---@return true|nil, string|nil message, string|nil code
local function complete(copy, job, new, old)
  if not (job.runs[1] and (job.is_certain or new or old)) then
    return release(copy, job)
  end
  local is_listed, late = date_runs(job, new and new.data or "")
  if job.is_merged then
    local text, message, code = merge(copy, job)
    if text and (old or not new) then -- also without --overwrite, and outside a copy of PATH/runs alone
      local kind = old and "changed" or "created"
      copy.count[kind] = copy.count[kind] + 1
      if copy.writer then
        local client = copy.to.client ---@type zklua.Client
        local acl = copy.reads.acl and acl_text.decode(job.folder.acl) or nil
        message, code = select(2, client:set(records.starts_path(job.path), text, { create = true, acl = acl }))
      end
    end
    if code then
      return nil, message, code
    elseif new then
      new.data = old and old.data or text or new.data
    end
  elseif new then
    new.data = new.data .. records.starts_text(late)
  end
  if is_listed and job.highest >= NUMBER_KEPT then
    counters.forget(copy.counters, job.folder.path)
  end
  return true
end

--- Takes each pair of nodes before it is copied. Returns "held" if the caller must not copy `new`, otherwise true.
---@param copy table  of copying.lua; its `jobs` are those above the present node
---@param path string|nil  in the copy; nil at its end
---@param new table|nil  of the source
---@param old table|nil  of the destination
---@return "held"|true|nil, string|nil message, string|nil code
function M.visit(copy, path, new, old)
  local jobs = copy.jobs ---@type zklua.trees.Job[]
  if not (jobs[1] or path and (path == "/" or path:sub(-5) == "/runs")) then
    return true
  end
  path = path and copy.to:at(path) or ""
  while jobs[1] do
    local job, ok, message, code = jobs[#jobs], nil, nil, nil
    local prefix = job.path:gsub("/?$", "/", 1)
    local name = path:sub(1, #prefix) == prefix and path:sub(#prefix + 1)
    if new and name and name:sub(1, 5) == "runs/" then
      local run = #job.runs < RUNS_MAX and records.recognize(name:sub(6), new.data) --[[@as zklua.trees.Run]]
      if run then
        run.path, run.new, run.old, job.runs[#job.runs + 1] = path, new, old, run
        job.is_certain = job.is_certain or run.id:find("^[^%s/]*%a[^%s/]*/%d+$") ~= nil
        job.highest = math.max(job.highest, records.number(run))
        counters.note(copy.counters, new.path) -- while it still knows the counter of the parent
        return job.is_merged and "held" or true
      end
      ok, message, code = release(copy, job)
    elseif path == records.starts_path(job.path) then
      ok, message, code = complete(copy, job, new, old)
    elseif name then
      break
    else
      ok, message, code = complete(copy, job)
    end
    jobs[#jobs] = nil
    if not ok then
      return nil, message, code
    end
  end
  if new and path:sub(-5) == "/runs" then
    jobs[#jobs + 1] = { path = assert(paths.parent(path)), folder = new, runs = {}, highest = 0,
      is_merged = old and old.children_count > 0 and not copy.mirror,
      is_certain = (new.data:find("^tries=%d") or old and old.data:find("^tries=%d")) ~= nil }
  end
  return true
end

return M
