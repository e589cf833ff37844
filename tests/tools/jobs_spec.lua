-- What the runner makes of the real tests/jobs.lua.
package.path = "tools/?.lua;" .. package.path
local catalog = require("testing.catalog").load("tests", 5000)
local files = require("support.file")
local plan = require("testing.plan")
local program = require("support.program")

local function planned(options)
  options.jobs, options.patterns = options.jobs or {}, options.patterns or {}
  return assert(plan.make(catalog, options, "logs"))
end

-- How each job runs the one file that matches: busted's options, the server, and further variables.
local function runs(options)
  local by_job = {}
  for _, task in ipairs(planned(options).tasks) do
    if task.spec then
      local words = { task.env.ZKLUA_SPECS_SERVER }
      for i = 4, #task.argv do
        words[#words + 1] = task.argv[i] ~= task.name and task.argv[i] ~= "--ignore-lua" and task.argv[i] or nil
      end
      words[#words + 1] = task.after[2] and task.after[2].name
      words[#words + 1] = task.env.ZKLUA_SEEDS
      words[#words + 1] = task.env.ZKLUA_SPECS_APACHE
      by_job[task.job] = table.concat(words, " ")
    end
  end
  return by_job
end

describe("the plan of a run", function()
  it("gives each job its server, interpreter, build and seeds", function()
    assert.same({
      core = "zklua --run=default --exclude-tags=extra 3",
      apache = "apache --run=default",
      luajit = "zklua --run=luajit --exclude-tags=once 46-48",
      sanitize = "zklua --run=asan --exclude-tags=slow,once tools/build asan 52-52",
    }, runs({ all = true, patterns = { "lua/client/client_spec" } }))
    assert.same({ apache = "apache --run=default", ["apache-3.8"] = "apache --run=default 3.8.0" },
      runs({ all = true, patterns = { "interop/mixed_spec" } }))
    assert.same({ threads = "zklua --run=tsan --exclude-tags=slow,bulk tools/build tsan" },
      runs({ jobs = { "threads" }, patterns = { "uv/standby_spec" } }))
    assert.same({ trials = "zklua --run=luajit" }, runs({ all = true, patterns = { "sim/matrix_spec" } }))
    assert.same({ search = "zklua --run=default 5000-5099" },
      runs({ jobs = { "search" }, patterns = { "sim/patterns_spec" } }))
  end)

  it("gives the search's hundred seeds a longer time limit", function()
    local tasks = planned({ jobs = { "search" }, patterns = { "sim/patterns_spec" } }).tasks
    assert.same({ "tests/sim/patterns_spec.lua", 3600 }, { tasks[#tasks].name, tasks[#tasks].limit })
  end)

  it("runs every file of the two Apache jobs against Apache ZooKeeper", function()
    local count = 0
    for _, task in ipairs(planned({ jobs = { "apache", "apache-3.8" } }).tasks) do
      if task.spec then
        count = count + 1
        assert.equal("apache", task.env.ZKLUA_SPECS_SERVER, task.name)
      end
    end
    assert.is_true(count > 50)
  end)

  it("runs the files of a pattern on LuaJIT too", function()
    assert.same({ core = "zklua --run=default --exclude-tags=extra 3",
      luajit = "zklua --run=luajit --exclude-tags=once 46-48" }, runs({ patterns = { "recipes/lock_spec" } }))
  end)

  it("asks for the packages of the selected tests only", function()
    assert.same({ "busted" }, planned({}).groups)
    assert.same({ "busted", "static" }, planned({ quick = true }).groups)
    assert.same({ "busted", "static" }, planned({ all = true }).first_groups)
    assert.same({ "busted" }, planned({ patterns = { "c/wire/" } }).groups)
    assert.same({ "busted", "luajit" }, planned({ patterns = { "recipes/lock_spec" } }).groups)
    assert.same({ "busted", "utilities", "sasl" }, planned({ patterns = { "ensemble/load_spec" } }).groups)
    assert.same({ "busted", "clang" }, planned({ jobs = { "fuzz" } }).groups)
  end)

  it("starts the long files that are small in the first half of --all", function()
    local tasks = planned({ all = true }).tasks
    for i, task in ipairs(tasks) do
      assert(i < #tasks / 2 or not (task.name:find("sim/patterns") or task.name:find("/release_")), task.key)
    end
  end)

  it("has every file of core without arguments, with one seed and without the costly tags", function()
    local function paths(options)
      local found = {}
      for _, task in ipairs(planned(options).tasks) do
        found[task.name] = true
      end
      return found
    end
    assert.same(paths({ jobs = { "core" } }), paths({ plain = true }))
    assert.same({ core = "zklua --run=default --exclude-tags=extra,slow,heavy 1" }, runs({ plain = true }))
  end)

  it("leaves the heavy cases out of no job of --all", function()
    for _, task in ipairs(planned({ all = true, patterns = { "_spec" } }).tasks) do
      assert.not_matches("heavy", table.concat(task.argv, " "):match("%-%-exclude%-tags=%S*") or "")
    end
  end)

  it("has each file once in --quick", function()
    local seen = {}
    for _, task in ipairs(planned({ quick = true }).tasks) do
      assert.is_nil(seen[task.name], task.name)
      seen[task.name] = true
    end
  end)

  it("has the core job's checks without --all", function()
    local names = {}
    for _, task in ipairs(planned({}).tasks) do
      names[#names + 1] = not task.spec and task.name or nil
    end
    assert.same({ "docs", "layers", "tools/build release" }, names)
  end)

  it("has the checks of each job, and a time limit for each file", function()
    local checks = {}
    for _, task in ipairs(planned({ all = true }).tasks) do
      assert.equal(task.spec and 1200, task.limit)
      checks[#checks + 1] = not task.spec and task.job ~= "build" and task.job .. " " .. task.name or nil
    end
    table.sort(checks)
    assert.same({ "clean bookworm", "consistency docs", "fuzz fuzz", "lint clang-tidy", "lint cppcheck",
      "source exempt", "source layers", "source long-lines", "source luacheck", "source pyflakes", "source shellcheck",
      "tools purity", "types eslint", "types lua-language-server", "types mypy", "types tsc" }, checks)
  end)

  for _, option in ipairs({ "quick", "all" }) do
    it("looks for a call cycle, a long line and a stale figure once, before the build of --" .. option, function()
      local early = { layers = 0, ["long-lines"] = 0, ["tests/docs/readme_text_spec.lua"] = 0 }
      for _, task in ipairs(planned({ [option] = true }).tasks) do
        if early[task.name] then
          assert.same({ 1, {} }, { task.stage, task.after }, task.name)
          early[task.name] = early[task.name] + 1
        elseif task.job == "build" or task.nested then
          assert.equal(task.name == "tools/build release" and 2 or 3, task.stage, task.name)
        end
      end
      assert.same({ layers = 1, ["long-lines"] = 1, ["tests/docs/readme_text_spec.lua"] = 1 }, early)
    end)
  end
end)

describe("a nested run", function()
  it("has only further builds and the checks of C code beside it", function()
    local fillers = {}
    for _, task in ipairs(planned({ all = true }).tasks) do
      fillers[#fillers + 1] = task.is_filler and task.name or nil
    end
    assert.same({ "tools/build asan", "tools/build fuzz", "tools/build tsan", "clang-tidy", "cppcheck", "purity" },
      fillers)
  end)

  it("lets those run at the lowest priority, and other tasks after it", function()
    local log = os.tmpname()
    finally(function() os.execute(("rm -f %s*"):format(log)) end)
    local function task(name, script, fields)
      fields.argv, fields.env, fields.after, fields.log = { "sh", "-c", script, log }, {}, {}, log .. name
      return fields
    end
    local statuses = {}
    require("testing.pool").run({
      task("nested", 'until [ -s "$0" ]; do sleep 0.01; done; echo nested >>"$0"', { nested = true }),
      task("other", 'echo other >>"$0"', {}),
      task("filler", 'nice >>"$0"', { is_filler = true }),
    }, 60, function(_, outcome) statuses[#statuses + 1] = outcome.status end)
    assert.same({ 0, 0, 0 }, statuses)
    assert.equal("19\nnested\nother\n", require("support.file").read(log))
  end)
end)

describe("a task with a time limit", function()
  it("is stopped at that limit", function()
    local log, outcomes = os.tmpname(), {}
    finally(function() os.remove(log) end)
    require("testing.pool").run({ { argv = { "sleep", "600" }, env = {}, after = {}, log = log, limit = 1 } }, 60,
      function(_, outcome) outcomes[#outcomes + 1] = outcome.stopped end)
    assert.same({ "it may take at most 1 s" }, outcomes)
  end)
end)

describe("tests/jobs.lua", function()
  local jobs, rows = assert(loadfile("tests/jobs.lua"))(1)

  it("names only package groups that tools/setup has", function()
    local groups, needs = "\n" .. program.run({ "tools/setup", "--list" }).stdout, {}
    for _, list in ipairs({ jobs, rows }) do
      for _, entry in ipairs(list) do
        needs[#needs + 1] = entry.needs or entry[4]
      end
    end
    assert.is_true(#needs > 0)
    for group in table.concat(needs, " "):gmatch("%S+") do
      assert.matches("\n" .. group .. "\n", groups, 1, true)
    end
  end)

  it("has every part of tools/check_new", function()
    local commands = {}
    for _, task in ipairs(planned({ all = true }).tasks) do
      commands[task.argv[3] or ""] = true
    end
    for part in files.read("tools/check_new"):match("\nPARTS = (%b())"):gmatch('"(.-)"') do
      assert.is_true(commands["tools/check_new --only " .. part], part .. " is in no job")
    end
  end)

  it("has the jobs of the GitHub workflow", function()
    local in_all, in_workflow = {}, {}
    for _, job in ipairs(jobs) do
      in_all[#in_all + 1] = not job.optional and job.name ~= "core" and job.name or nil
    end
    for name in files.read(".github/workflows/test.yml"):match("job: (%b[])"):gmatch("[%w.-]+") do
      in_workflow[#in_workflow + 1] = name
    end
    assert.same(in_all, in_workflow)
  end)
end)
