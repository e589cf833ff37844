--- Turns the options and the table of jobs into the tasks of a run, and the packages that they need.
---
--- Three jobs have a meaning here: core is the default, system runs the #extra cases that core leaves out, and luajit
--- repeats the files that a pattern selects.
local sorted_keys = require("zklua.base.sorted_keys")
local uv = require("luv")

local plan = {}

plan.STAGES = 3

local SPEC_LIMIT = 1200 -- seconds for one spec file
local LOG_NAME_MAX = 200 -- bytes; the name of a build has its directory

--- One child process: a build, a check, or busted on one spec file.
---@class testing.Task
---@field job string
---@field name string               a spec file's path, or the name of a build or check
---@field key string                "JOB: NAME"
---@field stage integer
---@field argv string[]
---@field env table<string, string>
---@field after testing.Task[]      it starts when these have succeeded
---@field log string
---@field limit integer|nil        seconds
---@field spec testing.Spec|nil
---@field nested boolean|nil        it is a whole run of tools/test: it runs first, and reports its own counts
---@field is_filler boolean|nil     it may run beside a nested run, on the CPU time which that leaves unused
---@field succeeded boolean|nil     nil until it has ended
---@field patterns string[]|nil     a nested run gets them as arguments, and then runs only those files and checks
---@field only_extra boolean|nil    it runs only the file's #extra cases
---@field may_be_empty boolean|nil  it does not fail if its tags exclude every case

---@class testing.Plan
---@field tasks testing.Task[]
---@field groups string[]  package groups of tools/setup
---@field first_groups string[]  those of stage 1
---@field unmatched string[]  a message for each pattern or earlier failure that selects nothing

---@param text string
---@return string
local function quote(text)
  return "'" .. text:gsub("'", "'\\''") .. "'"
end

--- Returns the names that match an extended regular expression, as a set.
---@param pattern string
---@param names string[]
---@return table<string, boolean>
local function matching(pattern, names)
  local path, found = os.tmpname(), {}
  assert(assert(io.open(path, "w")):write(table.concat(names, "\n"), "\n")):close()
  local pipe <close> = assert(io.popen(("grep -Ee %s %s"):format(quote(pattern), quote(path))))
  for name in pipe:lines() do
    found[name] = true
  end
  os.remove(path)
  return found
end

--- Returns the jobs that the options select, in the order of the table.
---@param catalog testing.Catalog
---@param options testing.Options
---@return testing.Job[]|nil, string|nil
local function select_jobs(catalog, options)
  local named, jobs = {}, {}
  for _, name in ipairs(options.jobs) do
    if not catalog.by_name[name] then
      return nil, ("unknown job '%s'; tools/test --list prints the names"):format(name)
    end
    named[name] = true
  end
  local every = options.all or options.patterns[1] and not options.quick and not options.jobs[1]
  named.core = named.core or not (every or options.quick or options.jobs[1])
  local replaced = {}
  for _, job in ipairs(catalog.jobs) do
    if job.replaces and not options.patterns[1] then -- a pattern selects files of the replaced job itself
      replaced[job.replaces] = true
    end
  end
  for _, job in ipairs(catalog.jobs) do
    job = options.plain and job.plain and setmetatable(job.plain, { __index = job }) or job
    jobs[#jobs + 1] = (named[job.name] or options.quick and job.quick
      or every and not job.optional and not replaced[job.name]) and job or nil
  end
  return jobs
end

--- Returns the jobs in which a pattern alone runs a file: the fewest that have all its cases, and LuaJIT's.
---@param spec testing.Spec
---@param jobs testing.Job[]
---@return table<string, boolean>
local function usual_jobs(spec, jobs)
  local names = { luajit = spec.jobs.luajit }
  for _, job in ipairs(jobs) do
    if spec.jobs[job.name] and not job.repeats then
      names[job.name] = true
      if job.name ~= "core" or not spec.extra then
        break
      end
    end
  end
  return names
end

--- Returns busted's task for a file, and the package groups that it needs.
---@param job testing.Job
---@param spec testing.Spec
---@param seeds string|nil  the user's
---@return table, string
local function spec_task(job, spec, seeds)
  local without_extra = ("," .. (job.without or "") .. ","):find(",extra,", 1, true)
  local needs = (job.needs or "") .. " " .. (without_extra and "" or spec.needs)
  local task = { name = spec.path, spec = spec, env = {}, limit = job.limit or SPEC_LIMIT,
    may_be_empty = job.part_of and spec.costly, only_extra = spec.jobs.core and spec.extra and job.name == "system",
    argv = { "lua5.4", "tests/support/run_busted.lua", "--output=tests/support/report.lua",
      "--run=" .. (job.profile or "default"), spec.path } }
  task.argv[#task.argv + 1] = not job.profile and "--ignore-lua" or nil -- it need not start again on another Lua
  task.argv[#task.argv + 1] = job.without and "--exclude-tags=" .. job.without
  task.argv[#task.argv + 1] = task.only_extra and "--tags=extra" or nil
  task.env.ZKLUA_SPECS_SERVER = (" " .. needs .. " "):find(" apache ") and "apache" or "zklua"
  for name, value in pairs(job.env or {}) do
    task.env[name] = value
  end
  task.env.ZKLUA_SEEDS = seeds or task.env.ZKLUA_SEEDS
  return task, needs
end

--- Returns a text that is equal for two tasks if they differ at most in the tags of their cases.
---@param job testing.Job
---@param task testing.Task
---@return string
local function identity(job, task)
  local words = task.spec and { task.name, job.profile or "", job.build or "" } or { task.name, task.argv[3] }
  for _, name in ipairs(sorted_keys(task.env)) do
    words[#words + 1] = name .. "=" .. task.env[name]
  end
  return table.concat(words, "\0")
end

---@param task testing.Task
---@return boolean
local function is_long(task)
  return not task.spec or task.spec.slow or task.job == "core" and next(task.spec.except) ~= nil
end

--- Within a stage, the core job runs first. After that the longest tasks start first, as far as can be told, so that
--- few run alone.
---@param a testing.Task
---@param b testing.Task
---@return boolean
local function starts_before(a, b)
  local first, second = a.spec or { size = math.huge }, b.spec or { size = math.huge }
  if a.stage ~= b.stage then
    return a.stage < b.stage
  elseif a.stage == 1 and (a.spec == nil) ~= (b.spec == nil) then
    return a.spec ~= nil -- these take less than a second, and would wait for the linters
  elseif a.nested ~= b.nested then
    return a.nested == true
  elseif (a.job == "core") ~= (b.job == "core") then
    return a.job == "core"
  elseif is_long(a) ~= is_long(b) then
    return is_long(a)
  elseif first.size ~= second.size then
    return first.size > second.size
  end
  return a.log < b.log
end

--- Appends the words of `needs` that a list of package groups lacks.
---@param groups string[]
---@param needs string
local function add_groups(groups, needs)
  for group in needs:gmatch("%S+") do
    groups[#groups + 1] = not (" " .. table.concat(groups, " ") .. " "):find(" " .. group .. " ", 1, true) and group
      or nil
  end
end

--- Returns the plan, or nil and what is wrong with the options.
---@param catalog testing.Catalog
---@param options testing.Options
---@param logs string  a directory
---@param only table<string, string[]>|nil  the tasks of a testing.Record; the plan leaves out all others
---@param changed table<string, boolean>|nil  the paths of spec files that --quick runs as a pattern would
---@return testing.Plan|nil, string|nil
function plan.make(catalog, options, logs, only, changed)
  local jobs, message = select_jobs(catalog, options)
  if not jobs then
    return nil, message
  end
  local patterns_alone = options.patterns[1] and not (options.all or options.quick or options.jobs[1])

  local candidates, names = {}, {}
  changed = changed or {}
  for _, job in ipairs(jobs) do
    for name, command in pairs(not patterns_alone and job.checks or {}) do
      local task = { name = name, argv = { "sh", "-c", command }, env = {}, nested = job.replaces and true,
        is_filler = job.fills }
      candidates[#candidates + 1] = { job, task, job.needs or "" }
    end
    for _, spec in ipairs(catalog.specs) do
      if (patterns_alone and usual_jobs(spec, jobs) or spec.jobs)[job.part_of or job.name]
        and not (spec.except[job.name] or job.part_of and changed[spec.path]) then
        candidates[#candidates + 1] = { job, spec_task(job, spec, options.seeds) }
      end
    end
  end
  for _, spec in ipairs(options.quick and catalog.specs or {}) do
    for name in pairs((changed[spec.path] or only) and usual_jobs(spec, catalog.jobs) or {}) do
      local job = catalog.by_name[name]
      candidates[#candidates + 1] = not job.quick and (name == "core" or not options.build)
        and { job, spec_task(job, spec, options.seeds) } or nil
    end
  end
  local first_stage = {} -- by identity, of the tasks that leave out no case
  for i, candidate in ipairs(candidates) do
    local job, task = table.unpack(candidate)
    names[i], task.stage = task.name, job.stage or plan.STAGES
    if not (task.spec and job.without or task.only_extra) then
      local id = identity(job, task)
      first_stage[id] = math.min(task.stage, first_stage[id] or task.stage)
    end
  end
  local wanted, unmatched = {}, {}
  for _, pattern in ipairs(options.patterns) do
    local found = matching(pattern, names)
    unmatched[#unmatched + 1] = not next(found) and not only
      and ("no spec file%s matches %s"):format(patterns_alone and "" or " or check of these jobs", pattern) or nil
    for name in pairs(found) do
      wanted[name] = true
    end
  end

  local tasks, groups, first_groups, steps, planned = {}, { "busted" }, { "busted" }, {}, {}
  ---@param task testing.Task
  ---@param job string
  local function add(task, job)
    task.job, task.key, task.after = job, job .. ": " .. task.name, task.after or {}
    local name = task.name:gsub("^tests/", ""):gsub("%.lua$", ""):gsub("[/ ]", "-")
    task.log = ("%s/%s/%s.log"):format(logs, job, name:sub(-LOG_NAME_MAX))
    tasks[#tasks + 1] = task
  end
  --- Returns the one task of a command that other tasks wait for. It runs in the stage of the earliest of them.
  ---@param stage integer
  ---@param ... string
  ---@return testing.Task
  local function step(stage, ...)
    local name = table.concat({ ... }, " ")
    if not steps[name] then
      steps[name] = { name = name, argv = { ... }, env = {}, after = { steps["tools/build release"] } }
      add(steps[name], "build")
    end
    steps[name].stage = math.min(stage, steps[name].stage or stage)
    return steps[name]
  end

  local build = options.build and { "flock", ("build/.%s.lock"):format(options.build:match("[^/]*$")), -- as tools/build
    "cmake", "--build", options.build, "--target", "zklua_product", "testing" } or { "tools/build", "release" }
  for _, candidate in ipairs(candidates) do
    local job, task, needs = table.unpack(candidate)
    local key = job.name .. ": " .. task.name
    local ran_earlier = not job.repeats and task.stage > (first_stage[identity(job, task)] or task.stage)
    if (wanted[task.name] or not options.patterns[1]) and not ran_earlier and (not only or only[key]) then
      planned[key], task.patterns = true, only and only[key]
      for _, pattern in ipairs(task.patterns or {}) do
        task.argv[3] = task.argv[3] .. " " .. quote(pattern)
      end
      task.after = (task.nested or job.build == false) and {} or { step(task.stage, table.unpack(build)) }
      if job.build then
        task.after[2] = step(task.stage, "tools/build", job.build)
        task.after[2].is_filler = true
      end
      -- For a few files, the archive costs more than it saves.
      if (" " .. needs .. " "):find(" apache ") and not options.patterns[1] and not options.quick then
        task.after[#task.after + 1] = step(task.stage, "tools/java_archive")
        task.env.PATH = uv.cwd() .. "/build/java:" .. os.getenv("PATH")
      end
      add_groups(groups, needs)
      add_groups(first_groups, task.stage == 1 and needs or "")
      add(task, job.name)
    end
  end
  for key in pairs(only or {}) do
    unmatched[#unmatched + 1] = not planned[key]
      and ("cannot repeat %s, which that job no longer has: run tools/test without --failed"):format(key) or nil
  end
  table.sort(tasks, starts_before)
  return { tasks = tasks, groups = groups, first_groups = first_groups, unmatched = unmatched }
end

return plan
