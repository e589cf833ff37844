--- Reads the table of jobs (tests/jobs.lua), and checks it against the spec files on disk.
local uv = require("luv")

local catalog = {}

---@class testing.Job
---@field name string
---@field about string
---@field needs string|nil     package groups of tools/setup, separated by spaces
---@field profile string|nil   of .busted; the default is Lua 5.4 on the release build
---@field build string|false|nil  a further preset of tools/build; false if it does not even need the release build
---@field stage integer|nil    1 or 2; the default is 3. A stage starts when the one before it has ended, and leaves out
---                            what earlier stages ran with the same command and variables. Stage 1 does not wait for
---                            the others' packages
---@field slow boolean|nil     its files start early, like those with #slow cases
---@field limit integer|nil    the seconds that one of its spec files may take, if not the usual 20 minutes
---@field quick boolean|nil    --quick runs it
---@field without string|nil   the tags of the cases that it leaves out, separated by commas
---@field env table<string, string>|nil
---@field checks table<string, string>|nil  shell commands by name; each counts as one test
---@field fills boolean|nil    its checks have no timeouts, so they may run beside a nested run, as further builds do
---@field part_of string|nil   it runs the files of this job
---@field except string[][]|nil  rows of a folder and those of its files that the job leaves out
---@field plain table|nil      fields that replace the others if the command line selects no job and no file
---@field replaces string|nil  its check runs tools/test for this job elsewhere, so --all leaves that job out
---@field repeats boolean|nil  it only runs again what another job has run
---@field optional boolean|nil --all does not run it
---@field obstacle (fun(): string|nil)|nil  returns why this machine cannot run it after tools/setup

---@class testing.Spec
---@field path string
---@field jobs table<string, boolean>  by name
---@field except table<string, boolean>  the jobs that leave it out, by name
---@field needs string   package groups; in the core job's files, only the cases tagged #extra need them
---@field extra boolean  it has cases tagged #extra
---@field costly boolean it has cases tagged #slow or #heavy
---@field slow boolean   it has cases tagged #slow, or is in a slow job
---@field size integer

---@class testing.Catalog
---@field jobs testing.Job[]
---@field by_name table<string, testing.Job>
---@field specs testing.Spec[]
---@field problems string[]  the mistakes in the table; each fails every run
---@field allowed_skips table<string, boolean>  by reason

---@param folder string
---@param found string[]
---@return string[] found
local function find_specs(folder, found)
  for name in uv.fs_scandir_next, assert(uv.fs_scandir(folder)) do
    local path = folder .. "/" .. name
    if (uv.fs_stat(path) or {}).type == "directory" then
      find_specs(path, found)
    elseif name:find("^[^.].*_spec%.lua$") then
      found[#found + 1] = path
    end
  end
  return found
end

--- Returns the rows by "FOLDER/NAME", where NAME may be "*".
---@param rows string[][]
---@param problems string[]
---@return table<string, string[]>
local function index(rows, problems)
  local by_key = {}
  for _, row in ipairs(rows) do
    for name in row[2]:gmatch("%S+") do
      local key = row[1] .. "/" .. name
      if by_key[key] then
        problems[#problems + 1] = key .. " is in two rows"
      end
      by_key[key] = row
    end
  end
  return by_key
end

--- Returns why some case of a file would not run in --all, or nil.
---@param spec testing.Spec
---@param by_name table<string, testing.Job>
---@return string|nil
local function gap(spec, by_name)
  local complete, partial = false, false
  for name in pairs(spec.jobs) do
    local job = by_name[name]
    if not job then
      return "names the unknown job " .. name
    elseif name == "core" and spec.extra then
      partial = true
    elseif not job.repeats and not job.optional then
      complete = true
    end
  end
  if complete then
    return nil
  end
  return partial and "has #extra cases, which core leaves out: add a job that runs them, such as system"
    or next(spec.jobs) and "is only in jobs that repeat other jobs' cases: add one such as core"
    or "is in no job: add it to a row"
end

--- Marks the files that a job leaves out.
---@param job testing.Job
---@param by_key table<string, testing.Spec>
---@param problems string[]
local function mark_exceptions(job, by_key, problems)
  for key in pairs(index(job.except or {}, problems)) do
    local spec = by_key[key]
    if spec and spec.jobs[job.part_of] then
      spec.except[job.name] = true
    else
      problems[#problems + 1] = ("%s leaves out %s, which is no spec file of %s: remove it from that job's list")
        :format(job.name, key, job.part_of)
    end
  end
end

---@param path string
---@return table<string, boolean>
local function read_reasons(path)
  local reasons = {}
  local file <close> = assert(io.open(path))
  for line in file:read("a"):gmatch("[^\r\n]+") do
    reasons[line:match("^%s*(.-)%s*$")] = not line:find("^#")
  end
  return reasons
end

---@param root string       the directory with jobs.lua, allowed_skips.txt and the spec files
---@param seed integer|nil  of the search job
---@return testing.Catalog
function catalog.load(root, seed)
  local jobs, rows = assert(loadfile(root .. "/jobs.lua"))(seed or 1)
  local by_name, specs, problems = {}, {}, {}
  for _, job in ipairs(jobs) do
    by_name[job.name] = job
  end
  local by_key, used, spec_by_key = index(rows, problems), {}, {}
  local paths = find_specs(root, {})
  table.sort(paths)
  for i, path in ipairs(paths) do
    local own_key = path:sub(#root + 2, -#"_spec.lua" - 1)
    local key = by_key[own_key] and own_key or own_key:gsub("[^/]*$", "*", 1)
    used[key] = true
    local file <close> = assert(io.open(path))
    local row, text = by_key[key] or {}, file:read("a")
    specs[i] = { path = path, jobs = {}, except = {}, needs = row[4] or "", size = #text,
      extra = text:find("#extra") ~= nil, slow = text:find("#slow") ~= nil }
    specs[i].costly = specs[i].slow or text:find("#heavy") ~= nil
    spec_by_key[own_key] = specs[i]
    for name in (row[3] or ""):gmatch("%S+") do
      specs[i].jobs[name] = true
      specs[i].slow = specs[i].slow or (by_name[name] or {}).slow == true
    end
    local problem = gap(specs[i], by_name)
    problems[#problems + 1] = problem and path .. " " .. problem
  end
  for key in pairs(by_key) do
    problems[#problems + 1] = not used[key]
      and key .. " matches no spec file (a row names a file without _spec.lua)" or nil
  end
  for _, job in ipairs(jobs) do
    mark_exceptions(job, spec_by_key, problems)
  end
  table.sort(problems)
  return { jobs = jobs, by_name = by_name, specs = specs, problems = problems,
    allowed_skips = read_reasons(root .. "/allowed_skips.txt") }
end

return catalog
