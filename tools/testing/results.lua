--- Counts what the tasks of a run report, and prints failures, progress and the summary.
local sorted_keys = require("zklua.base.sorted_keys")

local results = {}

local LOG_LINES = 40 -- shown of a failed task's log
local RECAP_DETAILS, RECAP_LINES = 5, 40 -- repeated in the summary: of one failure, and in all
local SLOWEST = 10
local PROGRESS = 60 -- seconds between two lines of progress

---@class testing.Counts
---@field passed integer
---@field failed integer
---@field skipped integer
---@field left integer  tasks that have not ended

---@class testing.Results
---@field options testing.Options
---@field allowed_skips table<string, boolean>
---@field started integer
---@field progress_at integer
---@field left integer                    tasks that have not ended
---@field jobs table<string, testing.Counts>
---@field skips table<string, integer>     by reason
---@field not_run table<string, string[]>  by reason
---@field cases table<string, integer>     by task name, the most cases that one job ran
---@field times { seconds: number, line: string }[]
---@field recap string[]                   a few lines of each failure
---@field failed string[]                  a command that repeats each failed task
---@field unpassed table<string, string[]>  the tasks that have not passed yet, as in a testing.Record
---@field kept_run string|nil             the command of an earlier run whose record this run does not replace
local Results = {}
Results.__index = Results

---@param options testing.Options
---@param allowed_skips table<string, boolean>  by reason
---@param tasks testing.Task[]
---@return testing.Results
function results.new(options, allowed_skips, tasks)
  local self = setmetatable({ options = options, allowed_skips = allowed_skips, started = os.time(), jobs = {},
    skips = {}, not_run = {}, cases = {}, times = {}, failed = {}, progress_at = os.time() + PROGRESS,
    left = #tasks, unpassed = {}, recap = {} }, Results)
  for _, task in ipairs(tasks) do
    self.unpassed[task.key] = task.job ~= "build" and (task.patterns or {}) or nil -- a build follows from its users
    self:counts(task.job).left = self:counts(task.job).left + 1
  end
  return self
end

---@param job string
---@return testing.Counts
function Results:counts(job)
  self.jobs[job] = self.jobs[job] or { passed = 0, failed = 0, skipped = 0, left = 0 }
  return self.jobs[job]
end

--- Counts and prints one failure.
---@param job string
---@param what string
---@param details string[]|nil
---@param is_log boolean|nil  the details are the end of a log, so the last ones give the cause
function Results:fail(job, what, details, is_log)
  self:counts(job).failed = self:counts(job).failed + 1
  print(("FAILED  %s: %s"):format(job, what))
  table.insert(self.recap, ("  %s: %s"):format(job, what))
  for i, line in ipairs(details or {}) do
    print("        " .. line)
    self.recap[#self.recap + 1] = (is_log and #details - i + 1 or i) <= RECAP_DETAILS and "    " .. line or nil
  end
end

---@param task testing.Task
---@param reason string
function Results:skip(task, reason)
  if self.options.strict and not self.allowed_skips[reason] then
    self:fail(task.job, ("%s: skipped a test for a reason that allowed_skips.txt does not list: %s")
      :format(task.name, reason))
  else
    self:counts(task.job).skipped = self:counts(task.job).skipped + 1
    self.skips[reason] = (self.skips[reason] or 0) + 1
  end
end

---@param path string
---@return string[]
local function read_lines(path)
  local lines = {}
  local file <close> = io.open(path)
  for line in (file and file:read("a") or ""):gmatch("[^\n]+") do
    lines[#lines + 1] = line
  end
  return lines
end

--- Counts the cases in busted's TAP output. Returns how many passed, and what else is wrong with the run, if anything.
---@param task testing.Task
---@param lines string[]
---@param status integer
---@return integer, string|nil
function Results:read_tap(task, lines, status)
  local passed, failed, skipped, planned = 0, 0, 0, nil
  for i, line in ipairs(lines) do
    local reason, failure = line:match("^ok %d+ %- # SKIP (.*)"), line:match("^not ok %d+ %- (.*)")
    if reason then
      skipped = skipped + 1
      self:skip(task, reason)
    elseif failure then
      local comments = {}
      while #comments < LOG_LINES and (lines[i + #comments + 1] or ""):find("^#") do
        comments[#comments + 1] = lines[i + #comments + 1]:sub(3)
      end
      failed, comments[#comments + 1] = failed + 1, "log: " .. task.log
      self:fail(task.job, task.name .. ": " .. failure, comments)
    elseif line:find("^ok %d+ %- ") then
      passed = passed + 1
    end
    planned = tonumber(line:match("^1%.%.(%d+)$") or "") or planned
  end
  local total = passed + failed + skipped
  return passed, not planned and failed == 0 and "exited before its last case"
    or status ~= 0 and failed == 0 and "failed after its last case"
    or planned and total ~= planned and ("reported %d of its %d cases"):format(total, planned)
    or total == 0 and not task.may_be_empty and "has no case for this job: correct its row in jobs.lua"
    or nil
end

--- Counts a build or a check as one test, and each line `skipped: REASON` of its output as a skip.
---@param task testing.Task
---@param lines string[]
---@param status integer
---@return integer, string|nil
function Results:read_check(task, lines, status)
  for _, line in ipairs(lines) do
    if line:find("^skipped: ") then
      self:skip(task, line:sub(#"skipped: " + 1))
    end
  end
  return status == 0 and 1 or 0, status ~= 0 and ("exited with status %d"):format(status) or nil
end

--- Returns patterns for the files and checks that failed in a nested run, or nil if anything else went wrong there.
---@param lines string[]
---@return string[]|nil
local function nested_failures(lines)
  local output, patterns = "\n" .. table.concat(lines, "\n") .. "\n", {}
  for command in (output:match("\nto repeat what failed:(\n.-\n)%S") or ""):gmatch("  ([^\n]+)") do
    patterns[#patterns + 1] = command:match("tools/test %-%-job .* '?([^ ']+)'?$")
  end
  return patterns[1] and output:find(" failed, 0 skipped\n") and not output:find("\ndid not run, ") and patterns or nil
end

--- Prints the output of a nested run of tools/test, and takes over its counts.
---@param task testing.Task
---@param lines string[]
---@param status integer
---@return integer, string|nil
function Results:read_nested(task, lines, status)
  local passed, failed, in_recap
  for _, line in ipairs(lines) do
    print("      | " .. line)
    self.recap[#self.recap + 1] = in_recap and line:match("^  .*") or nil
    in_recap = line == "the first failures, in brief:" or in_recap and line:find("^  ")
    if not passed then
      passed, failed = line:match("^(%d+) passed, (%d+) failed, %d+ skipped$")
    end
  end
  failed = math.tointeger(failed) or 0
  self:counts(task.job).failed = self:counts(task.job).failed + failed
  return math.tointeger(passed) or 0, failed == 0 and status ~= 0 and ("exited with status %d"):format(status)
    or not passed and "reported no counts" or nil
end

---@param task testing.Task
---@return string
function Results:repeat_command(task)
  if task.job == "build" then
    return task.name
  end
  local selection = not self.options.build and "--job " .. task.job
    or ("%s--build '%s'"):format(self.options.quick and "--quick " or "", self.options.build)
  local seeds = self.options.seeds and ("ZKLUA_SEEDS=%s "):format(self.options.seeds) or ""
  return ("%stools/test %s%s%s %s"):format(seeds, selection,
    task.job == "search" and " --seed " .. self.options.seed or "",
    self.options.strict and " --strict" or "", task.spec and task.name or "'^" .. task.name .. "$'")
end

--- Records the end of a task.
---@param task testing.Task
---@param outcome testing.Outcome
function Results:add(task, outcome)
  local counts = self:counts(task.job)
  local failed_before = counts.failed
  if outcome.status then
    local lines = read_lines(task.log)
    local read = task.spec and self.read_tap or task.nested and self.read_nested or self.read_check
    local passed, problem = read(self, task, lines, outcome.status)
    if outcome.stopped or problem then
      self:fail(task.job, ("%s %s; see %s"):format(task.name,
        outcome.stopped and "was stopped, because " .. outcome.stopped or problem, task.log),
        table.move(lines, math.max(1, #lines - (outcome.stopped and 3 or LOG_LINES) + 1), #lines, 1, {}), true)
    end
    if task.nested and not outcome.stopped then
      self.unpassed[task.key] = nested_failures(lines) or self.unpassed[task.key]
    end
    local key = task.name .. (task.only_extra and " #extra" or "")
    counts.passed, self.cases[key] = counts.passed + passed, math.max(self.cases[key] or 0, passed)
    self.times[#self.times + 1] = { seconds = outcome.seconds,
      line = ("%8.1f s %8.1f s  %-12s %s"):format(outcome.seconds, outcome.cpu_seconds, task.job, task.name) }
    self.failed[#self.failed + 1] = counts.failed > failed_before and self:repeat_command(task) or nil
  elseif outcome.stopped then
    counts.failed, self.not_run[outcome.stopped] = counts.failed + 1, self.not_run[outcome.stopped] or {}
    table.insert(self.not_run[outcome.stopped], task.key)
  else
    self:skip(task, outcome.skipped)
  end
  if counts.failed == failed_before then
    self.unpassed[task.key] = nil
  end
  counts.left, self.left = counts.left - 1, self.left - 1
  if os.time() >= self.progress_at then
    self.progress_at = os.time() + PROGRESS
    print(("        %d files and checks are left, after %d s"):format(self.left, os.time() - self.started))
  end
  if counts.left == 0 then
    print(("%-7s %s: %d passed, %d failed, %d skipped, after %d s"):format(counts.failed == 0 and "ok" or "FAILED",
      task.job, counts.passed, counts.failed, counts.skipped, os.time() - self.started))
  end
end

--- Writes the time of every task to a file, and prints the longest.
---@param path string
function Results:write_times(path)
  table.sort(self.times, function(a, b) return a.seconds > b.seconds end)
  local file <close> = assert(io.open(path, "w"))
  for i, entry in ipairs(self.times) do
    file:write(entry.line, "\n")
    if i == 1 then
      print(("slowest tasks, with wall and CPU time (all: %s):"):format(path))
    end
    if i <= SLOWEST then
      print(entry.line)
    end
  end
end

--- Prints the summary. Returns whether the run succeeded.
---@return boolean
function Results:finish()
  for _, reason in ipairs(sorted_keys(self.not_run)) do
    table.sort(self.not_run[reason])
    print(("did not run, because %s:\n  %s"):format(reason, table.concat(self.not_run[reason], "\n  ")))
  end
  if self.recap[1] then -- a CI service may keep only the end of the output
    print("the first failures, in brief:\n" .. table.concat(self.recap, "\n", 1, math.min(#self.recap, RECAP_LINES)))
  end
  if self.failed[1] then
    print("to repeat what failed:\n  " .. table.concat(self.failed, "\n  "))
  end
  if self.kept_run then
    print(("note: --failed still repeats the failures of `%s`"):format(self.kept_run))
  elseif next(self.unpassed) then
    print("`tools/test --failed` repeats all that failed or did not run")
  end
  local passed, failed, skipped, distinct = 0, 0, 0, 0
  for _, counts in pairs(self.jobs) do
    passed, failed, skipped = passed + counts.passed, failed + counts.failed, skipped + counts.skipped
  end
  for _, count in pairs(self.cases) do
    distinct = distinct + count
  end
  print(("%d distinct test cases in %d s; the last line also counts their repeats"):format(distinct,
    os.time() - self.started))
  for _, reason in ipairs(sorted_keys(self.skips)) do
    print(("skipped %d: %s"):format(self.skips[reason], reason))
  end
  print(("%d passed, %d failed, %d skipped"):format(passed, failed, skipped))
  return failed == 0
end

return results
