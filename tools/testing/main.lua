--- The runner behind tools/test. It starts in the root of the source tree.
---
--- ZKLUA_SPECS_DIR replaces `tests`, so that the runner's own tests can run it on a few spec files.
package.path = "tools/?.lua;lua/?.lua;" .. package.path
local catalog = require("testing.catalog")
local last_run = require("testing.last_run")
local parse = require("testing.options").parse
local plan = require("testing.plan")
local pool = require("testing.pool")
local results = require("testing.results")
local uv = require("luv")

---@generic T
---@param value T|nil
---@param message string|nil
---@return T
local function or_usage_error(value, message)
  if not value then
    io.stderr:write("test: ", message, "\n")
    os.exit(2)
  end
  return value
end

--- Returns the paths below `folder` that differ from the last commit or are new, as a set.
---@param folder string
---@return table<string, boolean>
local function changed_files(folder)
  local changed = {}
  uv.os_setenv("folder", folder)
  -- A git hook sets GIT_DIR. The first git fails for a source archive that lies in another project's repository.
  local pipe = assert(io.popen([[exec 2>/dev/null; unset CDPATH GIT_DIR; cd "$folder" &&
    git ls-files --error-unmatch jobs.lua >/dev/null &&
    git diff -z --name-only --relative HEAD && git ls-files -z --others --exclude-standard]]))
  uv.os_unsetenv("folder")
  for path in pipe:read("a"):gmatch("[^\0]+") do
    changed[folder .. "/" .. path] = true
  end
  if not pipe:close() then
    print("note: git cannot list the changed spec files here, so --quick runs only its usual files")
  end
  return changed
end

io.stdout:setvbuf("line")
local root = (os.getenv("ZKLUA_SPECS_DIR") or ""):match(".+")
local record_path = (root or "build") .. "/last_test_run"
local options = or_usage_error(parse(arg))
local last = options.failed and or_usage_error(last_run.restore(record_path)) or nil
options = last and or_usage_error(parse(last.words)) or options
local logs = root and root .. "/logs" or (options.build or "build") .. "/test"
local known = catalog.load(root or "tests", options.seed)
if options.list then
  for _, job in ipairs(known.jobs) do
    print(("%-12s %s%s"):format(job.name, job.about, job.optional and " (not in --all)" or ""))
  end
  os.exit(0)
end

local changed = options.quick and not last and changed_files(root or "tests") or nil
local planned = or_usage_error(plan.make(known, options, logs, last and last.tasks, changed))
local run = results.new(options, known.allowed_skips, planned.tasks)
for key, patterns in pairs(last and last.tasks or {}) do
  run.unpassed[key] = patterns -- also those that the plan lacks
end
for _, problem in ipairs(known.problems) do
  run:fail("jobs.lua", problem)
end
for _, message in ipairs(planned.unmatched) do
  if planned.tasks[1] and not last then
    print("note: " .. message)
  else
    run:fail(last and "--failed" or "pattern", message)
  end
end
if not planned.tasks[1] then -- the logs and the record of the last run stay
  if last and not next(last.tasks) and not known.problems[1] then
    print("nothing to repeat: no file or check failed in the last run")
  end
  os.exit(run:finish())
end
if options.seed then
  print(("search: seed %d; `tools/test --job search --seed %d` repeats this run"):format(options.seed, options.seed))
end
local groups = table.concat(planned.groups, " ")
if (os.getenv("ZKLUA_SPECS_APACHE") or "") ~= "" and not groups:find("apache") then
  print("note: ZKLUA_SPECS_APACHE has no effect, because these tests use zklua server; add --job apache")
end
if (os.getenv("ZKLUA_SPECS_SERVER") or "") ~= "" then
  print("note: ZKLUA_SPECS_SERVER has no effect, because tests/jobs.lua selects the server for each file")
end

local words = last and last.words or table.move(arg, 1, #arg, 1, {})
words[#words + 1] = not last and options.seed and "--seed=" .. options.seed or nil
local record = { words = words, has_patterns = options.patterns[1] ~= nil, env = last_run.variables(),
  tasks = run.unpassed }
-- A few files that are tried after a long run must not erase its failures.
local earlier = record.has_patterns and last_run.read(record_path) or nil
run.kept_run = earlier and not earlier.has_patterns and next(earlier.tasks)
  and table.concat({ "tools/test", table.unpack(earlier.words) }, " ") or nil
local function save_record()
  local message = not run.kept_run and last_run.save(record_path, record)
  if message then
    print("note: --failed cannot repeat this run: " .. message)
  end
end
save_record() -- in case this process is killed

uv.os_setenv("ZKLUA_SPECS_BUILD", options.build or "./build/release")
uv.os_setenv("ZKLUA_SPECS_BUILT", "1") -- busted need not complete the build
uv.os_setenv("logs", logs)
if not os.execute('rm -rf "$logs" && mkdir -p "$logs"') then
  run:fail("logs", ("cannot empty %s; after a run as root, give the build directory back with chown -R"):format(logs))
  os.exit(run:finish())
end
uv.os_unsetenv("logs")

local deadline = os.time() + options.time_limit
local installed, halted = nil, nil

--- Installs package groups, unless the last call did. Returns why the run cannot continue, or nil.
---@param names string
---@return string|nil
local function set_up(names)
  if names == installed
    or os.execute(("timeout --foreground %d tools/setup %s"):format(math.max(1, deadline - os.time()), names)) then
    installed = names
    return nil
  end
  if (options.patterns[1] or next(changed or {})) and not options.jobs[1] then
    print("note: `tools/test --job core PATTERN` runs the cases that need only the build packages and busted")
  end
  return os.time() >= deadline and "the run reached its time limit" or "tools/setup failed"
end

for stage = 1, plan.STAGES do
  local runnable = {}
  for _, task in ipairs(planned.tasks) do
    if task.stage == stage then
      halted = halted or set_up(stage == 1 and table.concat(planned.first_groups, " ") or groups)
      local obstacle = (known.by_name[task.job] or {}).obstacle
      local reason = obstacle and obstacle()
      if halted then
        run:add(task, { stopped = halted })
      elseif reason then
        run:add(task, { skipped = reason })
      else
        uv.fs_mkdir(task.log:match("^(.*)/"), tonumber("777", 8))
        runnable[#runnable + 1] = task
      end
    end
  end
  halted = halted or pool.run(runnable, deadline - os.time(), function(task, outcome)
    run:add(task, outcome)
  end)
end
save_record()
run:write_times(logs .. "/files")
os.exit(run:finish())
