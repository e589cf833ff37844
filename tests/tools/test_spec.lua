local files = require("support.file")
local new_tree = require("support.test_runner")
local uv = require("luv")
local wait_for = require("support.apache").wait_for

local PASSES = 'it("passes", function() assert.equal(1, 1) end)\n'
local FAILS = 'it("fails", function() assert.equal("expected", "actual") end)\n'

-- Every run also counts its build as one passed test.
local JOBS = [[
  local seed = ...
  return {
    { name = "core", about = "the default", without = "extra", plain = { part_of = "core", without = "extra,heavy" } },
    { name = "quick", about = "a part", without = "extra,slow", optional = true, quick = true, part_of = "core",
      except = { { "a", os.getenv("NOT_QUICK") or "" } } },
    { name = "system", about = "another" },
    { name = "again", about = "a repeat", repeats = true, env = { ZKLUA_SEEDS = "7-8" } },
    { name = "search", about = "new seeds", optional = true, checks = { fuzz = "echo tried " .. seed .. "; false" } },
    %s
  }, { %s }
]]

describe("tools/test", function()
  local tree

  local function define(rows, jobs)
    tree:write("jobs.lua", JOBS:format(jobs or "", rows))
  end

  local function ends(result, code, last)
    assert.same({ code, last }, { result.code, result.last }, result.stdout .. result.stderr)
    return result.stdout
  end

  -- A case that writes its process id to NAME, and then never ends.
  local function hangs(name)
    return ([[it("hangs", function()
      assert(os.execute("echo $PPID >%s/%s.new && mv %s/%s.new %s/%s"))
      require("luv").sleep(600000)
    end)]]):format(tree.path, name, tree.path, name, tree.path, name)
  end

  before_each(function()
    tree = new_tree()
    tree:write("a/one_spec.lua", PASSES)
    tree:write("b/two_spec.lua", PASSES .. PASSES)
    define('{ "a", "*", "core again" }, { "b", "two", "system" }')
  end)

  after_each(function()
    tree:remove()
  end)

  it("runs the core job, the named jobs, or all but the optional ones", function()
    ends(tree:run("tools/test"), 0, "2 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --job system"), 0, "3 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --job=system --offline --job again"), 0, "4 passed, 0 failed, 0 skipped")
    assert.matches("\n4 distinct", ends(tree:run("tools/test --all"), 0, "5 passed, 0 failed, 0 skipped"))
  end)

  describe("with a job that runs core elsewhere", function()
    local function replace_core(command)
      define('{ "a", "*", "core" }, { "b", "two", "system" }',
        ('{ name = "clean", replaces = "core", checks = { root = %q } }'):format(command))
    end

    it("runs it first and alone in --all, in place of core", function()
      tree:write("a/one_spec.lua", FAILS)
      replace_core('sleep 1; ! ls "$ZKLUA_SPECS_DIR"/logs/build/*.log && echo 70 passed, 0 failed, 0 skipped')
      ends(tree:run("tools/test --all"), 0, "73 passed, 0 failed, 0 skipped")
      ends(tree:run("tools/test"), 1, "1 passed, 1 failed, 0 skipped")
    end)

    for command, last in pairs({
      ["echo 70 passed, 2 failed, 0 skipped; false"] = "73 passed, 2 failed, 0 skipped",
      ["echo 70 passed, 0 failed, 0 skipped; false"] = "73 passed, 1 failed, 0 skipped",
      ["true"] = "3 passed, 1 failed, 0 skipped",
    }) do
      it("fails for " .. command, function()
        replace_core(command)
        ends(tree:run("tools/test --all"), 1, last)
      end)
    end
  end)

  describe("with early stages", function()
    local NO_BUILD = '! ls "$ZKLUA_SPECS_DIR"/logs/build/*.log'

    local function define_stages(command, needs)
      define(('{ "a", "*", "first core again" }, { "b", "two", "core", %q }'):format(needs or ""), ([[
        { name = "clean", replaces = "core", checks = { root = "echo 70 passed, 0 failed, 0 skipped" } },
        { name = "second", stage = 2, quick = true, checks = { built = "sleep 1; false" } },
        { name = "first", stage = 1, quick = true, build = false, checks = { text = %q } },
        { name = "late", needs = %q, checks = { other = "true" } }]]):format(command, needs or ""))
    end

    local function planned_in(job)
      local catalog, names = dofile("tools/testing/catalog.lua").load(tree.path), {}
      local plan = dofile("tools/testing/plan.lua").make(catalog, { all = true, jobs = {}, patterns = {} }, "logs")
      for _, task in ipairs(plan.tasks) do
        names[#names + 1] = task.job == job and task.name or nil
      end
      return names
    end

    it("reports their failures first, continues, and runs each of their files once", function()
      define_stages("sleep 1; false")
      local order = "^FAILED  first: text exited.*\nFAILED  second: built exited.*\nok      %s: "
      local quick = ends(tree:run("tools/test --quick"), 1, "4 passed, 2 failed, 0 skipped")
      assert.matches(order:format("quick"), (quick:gsub("^note: git [^\n]*\n", "")))
      assert.matches(order:format("clean"), ends(tree:run("tools/test --all"), 1, "74 passed, 2 failed, 0 skipped"))
      ends(tree:run("tools/test"), 0, "4 passed, 0 failed, 0 skipped")
    end)

    it("runs the first before the build, and before it installs the packages of the others", function()
      define_stages("sleep 1; " .. NO_BUILD)
      ends(tree:run("tools/test --job first --job core"), 0, "5 passed, 0 failed, 0 skipped")
      define_stages(NO_BUILD, "no-such-group")
      assert.matches("did not run, because tools/setup failed:\n  build: tools/build release\n  late: other\n",
        ends(tree:run("tools/test --job first --job late"), 1, "2 passed, 2 failed, 0 skipped"))
    end)

    for difference, fields in pairs({
      command = 'checks = { text = "false" }',
      variable = 'env = { ZKLUA_SEEDS = "7" }',
      server = 'needs = "apache"',
      interpreter = 'profile = "luajit"',
      build = 'build = "asan"',
    }) do
      it("keeps a later task of the same name with another " .. difference, function()
        define('{ "a", "*", "first late" }, { "b", "two", "core" }',
          ('{ name = "first", stage = 1, checks = { text = "true" } }, { name = "late", %s }'):format(fields))
        assert.same({ difference == "command" and "text" or tree.path .. "/a/one_spec.lua" }, planned_in("late"))
      end)
    end

    it("keeps a later file if the earlier stage leaves out some of its cases", function()
      define('{ "a", "*", "first late" }, { "b", "two", "core" }',
        '{ name = "first", stage = 1, without = "slow" }, { name = "late" }')
      assert.same({ tree.path .. "/a/one_spec.lua" }, planned_in("late"))
    end)

    it("starts no later stage after a signal", function()
      define_stages("true")
      tree:write("a/one_spec.lua", hangs("pid"))
      local run = tree:start("tools/test --quick")
      assert(wait_for(60, function() return uv.fs_stat(tree.path .. "/pid") end))
      run:kill("sigint")
      assert.matches("did not run, because the run received SIGINT:\n.*  quick: [^\n]*two_spec.lua\n  second: built\n",
        run:finish().stdout)
    end)
  end)

  it("runs from ctest, which prints what failed or is missing", function()
    local ctest = "ctest --test-dir build/release"
    assert.matches("\n2 passed, 0 failed, 0 skipped\n", tree:run(ctest).stdout)
    local function fails(text, env)
      local result = tree:run(ctest, env)
      assert.are_not.equal(0, result.code)
      assert.matches(text, result.stdout, 1, true)
    end
    fails("the tests need busted for Lua 5.4; with apt, run tools/setup busted", { LUA_PATH_5_4 = "/none/?.lua" })
    tree:write("a/one_spec.lua", FAILS)
    fails("one_spec.lua: fails")
  end)

  it("runs each file that matches a pattern once", function()
    ends(tree:run("tools/test 'a/(one|three)'"), 0, "2 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --offline a/one b/two"), 0, "4 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --all a/one"), 0, "3 passed, 0 failed, 0 skipped")
  end)

  it("leaves the slow cases out of --quick", function()
    tree:write("a/long_spec.lua", FAILS:gsub("fails", "fails #slow"))
    ends(tree:run("tools/test --quick"), 0, "2 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test"), 1, "2 passed, 1 failed, 0 skipped")
  end)

  it("leaves the heavy cases out only if no job and no file is selected", function()
    tree:write("a/long_spec.lua", FAILS:gsub("fails", "fails #heavy"))
    ends(tree:run("tools/test"), 0, "2 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --build build/release"), 0, "2 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --job core"), 1, "2 passed, 1 failed, 0 skipped")
    ends(tree:run("tools/test a/long"), 1, "1 passed, 1 failed, 0 skipped")
  end)

  it("leaves the listed files out of --quick, and fails if one of them does not exist", function()
    tree:write("a/long_spec.lua", FAILS)
    ends(tree:run("tools/test --quick", { NOT_QUICK = "long" }), 0, "2 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test", { NOT_QUICK = "long" }), 1, "2 passed, 1 failed, 0 skipped")
    assert.matches("quick leaves out a/gone, which is no spec file of core",
      ends(tree:run("tools/test --quick", { NOT_QUICK = "long gone" }), 1, "2 passed, 1 failed, 0 skipped"))
  end)

  it("adds to --quick every case of the specs that have changed since the last commit", function()
    local function git(words)
      ends(tree:run(("git -C %s -c user.name=test -c user.email=test@example.org %s"):format(tree.path, words)), 0, nil)
    end
    local function quick(code, last)
      return ends(tree:run("tools/test --quick", { NOT_QUICK = "long", GIT_DIR = "/none" }), code, last)
    end
    tree:write("a/long_spec.lua", PASSES:rep(10))
    git("init -q")
    assert.matches("git cannot list the changed spec files", quick(0, "2 passed, 0 failed, 0 skipped"))
    git("add .")
    git("commit -qm first")
    quick(0, "2 passed, 0 failed, 0 skipped")
    tree:write("a/long_spec.lua", PASSES:rep(20))
    tree:write("a/new ö_spec.lua", PASSES:rep(100))
    tree:write("b/two_spec.lua", PASSES:rep(1000))
    tree:write("a/one_spec.lua", PASSES .. FAILS:gsub("fails", "fails #slow"))
    git("add b")
    quick(1, "1122 passed, 1 failed, 0 skipped")
    git("add .")
    git("commit -qm second")
    ends(tree:run("tools/test --failed"), 1, "2 passed, 1 failed, 0 skipped")
    quick(0, "102 passed, 0 failed, 0 skipped")
  end)

  it("runs the extra cases of a core file in the system job", function()
    tree:write("b/two_spec.lua", PASSES .. FAILS:gsub("fails", "fails (#extra)"))
    define('{ "a", "*", "core" }, { "b", "two", "core system" }')
    ends(tree:run("tools/test"), 0, "3 passed, 0 failed, 0 skipped")
    ends(tree:run("tools/test --job system"), 1, "1 passed, 1 failed, 0 skipped")
    ends(tree:run("tools/test b/two"), 1, "2 passed, 1 failed, 0 skipped")
    define('{ "a", "*", "core" }, { "b", "two", "core again" }')
    assert.matches("two_spec.lua has #%a+ cases, which core leaves out",
      ends(tree:run("tools/test"), 1, "3 passed, 1 failed, 0 skipped"))
  end)

  it("prints a failure, and a command that repeats it", function()
    tree:write("b/two_spec.lua", PASSES .. FAILS)
    local output = ends(tree:run("tools/test --all"), 1, "4 passed, 1 failed, 0 skipped")
    assert.matches("FAILED  system: [^\n]*two_spec.lua: fails\n.*'actual'", output)
    assert.matches("in brief:\n  system: [^\n]*two_spec.lua: fails\n.*'actual'.*\nto repeat", output)
    ends(tree:run(output:match("to repeat what failed:\n%s*([^\n]*)")), 1, "2 passed, 1 failed, 0 skipped")
  end)

  for what, text in pairs({
    ["exits before its last case"] = 'it("exits", function() os.exit(0) end)' .. PASSES,
    ["is killed"] = 'it("dies", function() os.execute("kill -9 $PPID") end)',
    ["has no case"] = "",
    ["reports another number of cases than it has"] = 'it("prints", function() print("ok 1 - no case") end)',
  }) do
    it("fails for a file that " .. what, function()
      tree:write("a/one_spec.lua", text)
      local result = tree:run("tools/test")
      assert.equal(1, result.code)
      assert.matches("^%d passed, 1 failed, 0 skipped$", result.last)
    end)
  end

  it("repeats the end of a failed check's log in the summary", function()
    define('{ "a", "*", "core" }, { "b", "two", "system" }', '{ name = "count", checks = { seq = "seq 60; false" } }')
    assert.matches("in brief:\n  count: seq [^\n]*\n    56\n.*    60\nto repeat",
      ends(tree:run("tools/test --job count"), 1, "1 passed, 1 failed, 0 skipped"))
  end)

  it("prints a syntax error", function()
    tree:write("a/one_spec.lua", "it(")
    assert.matches("one_spec.lua:1: unexpected symbol",
      ends(tree:run("tools/test"), 1, "1 passed, 1 failed, 0 skipped"))
  end)

  it("is not confused by a case's output, or by an editor's files", function()
    tree:write("a/one_spec.lua", 'it("prints", function() io.write("text") end)')
    tree:write("a/.#one_spec.lua", FAILS)
    ends(tree:run("tools/test"), 0, "2 passed, 0 failed, 0 skipped")
  end)

  it("fails if no pattern matches, and otherwise names the one that does not", function()
    assert.matches("no spec file matches nothing",
      ends(tree:run("tools/test nothing"), 1, "0 passed, 1 failed, 0 skipped"))
    assert.matches("note: no spec file matches nothing",
      ends(tree:run("tools/test nothing ./a/one"), 0, "2 passed, 0 failed, 0 skipped"))
  end)

  it("fails for a status after the last case, as a leak report causes", function()
    tree:write("a/one_spec.lua", PASSES .. "debug.getregistry().kept = setmetatable({}, "
      .. "{ __gc = function() io.stdout:flush() os.exit(23) end })")
    assert.matches("failed after its last case", ends(tree:run("tools/test"), 1, "2 passed, 1 failed, 0 skipped"))
  end)

  it("counts skips by reason, and in --all fails for one that is not allowed", function()
    local skips = 'it("skips", function() pending("%s") end)\n'
    tree:write("a/one_spec.lua", skips:format("an allowed reason") .. skips:format("# a comment")
      .. 'describe("a block", function() pending("an allowed reason") end)')
    define('{ "a", "*", "core" }, { "b", "two", "system" }',
      '{ name = "lint", checks = { types = "echo skipped: no checker" } }')
    assert.matches("\nskipped 1: # a comment\nskipped 2: an allowed reason\n1 passed",
      ends(tree:run("tools/test"), 0, "1 passed, 0 failed, 3 skipped"))
    ends(tree:run("tools/test --strict"), 1, "1 passed, 1 failed, 2 skipped")
    assert.matches("does not list: no checker\n",
      ends(tree:run("tools/test --all"), 1, "4 passed, 2 failed, 2 skipped"))
  end)

  it("skips a job that this machine cannot run", function()
    define('{ "a", "*", "core old" }, { "b", "two", "system" }',
      '{ name = "old", repeats = true, obstacle = function() return "no such server" end }')
    ends(tree:run("tools/test --job old"), 0, "1 passed, 0 failed, 1 skipped")
    ends(tree:run("tools/test --all"), 1, "4 passed, 1 failed, 0 skipped")
  end)

  it("fails at its time limit, and lists what did not run", function()
    for i = 1, 40 do -- more than run at once
      tree:write(("a/hangs_%d_spec.lua"):format(i), hangs("pid" .. i))
    end
    local result = tree:run("tools/test --all", { ZKLUA_TIME_LIMIT = "3" })
    assert.equal(1, result.code)
    assert.matches("\ndid not run, because the run reached its time limit:\n.*  system: [^\n]*two_spec.lua\n",
      result.stdout)
    assert.matches("^[01] passed, 8[34] failed, 0 skipped$", result.last) -- on a busy machine, the build is too late
  end)

  it("stops its tests when it is interrupted", function()
    tree:write("a/one_spec.lua", hangs("pid"))
    local run = tree:start("tools/test")
    assert(wait_for(60, function() return uv.fs_stat(tree.path .. "/pid") end))
    run:kill("sigint")
    local result = run:finish()
    assert.equal(1, result.code)
    assert.matches("was stopped, because the run received SIGINT.*\n1 passed, 1 failed, 0 skipped\n$", result.stdout)
    local pid = files.read(tree.path .. "/pid"):match("%d+")
    assert(wait_for(60, function() return not uv.fs_stat("/proc/" .. pid .. "/cwd") end))
  end)

  it("lets a second run wait, and leaves no test behind when it is killed", function()
    tree:write("a/one_spec.lua", hangs("pid"))
    local first = tree:start("tools/test")
    assert(wait_for(60, function() return uv.fs_stat(tree.path .. "/pid") end))
    local second = tree:start("tools/test b/two")
    second:says("waiting for another run")
    first:kill("sigkill")
    first:finish()
    assert.matches("\n3 passed, 0 failed, 0 skipped\n$", second:finish().stdout)
    local pid = files.read(tree.path .. "/pid"):match("%d+")
    assert(wait_for(60, function() return not uv.fs_stat("/proc/" .. pid .. "/cwd") end))
  end)

  it("lists the files that a failed build or set-up keeps from running", function()
    define('{ "a", "*", "core broken" }, { "b", "two", "system" }', '{ name = "broken", build = "no-such-preset" }')
    assert.matches("did not run, because tools/build no%-such%-preset failed:\n  broken: [^\n]*one_spec.lua\n",
      ends(tree:run("tools/test --job broken"), 1, "1 passed, 2 failed, 0 skipped"))
    define('{ "a", "*", "core" }, { "b", "two", "system", "no-such-group" }')
    assert.matches("did not run, because tools/setup failed:\n.*  system: [^\n]*two_spec.lua\n",
      ends(tree:run("tools/test b/two", { ZKLUA_OFFLINE = false }), 1, "0 passed, 2 failed, 0 skipped"))
    ends(tree:run("tools/test a/one"), 0, "2 passed, 0 failed, 0 skipped") -- it does not ask for that group
  end)

  for problem, rows in pairs({
    ["b/two_spec.lua is in no job"] = '{ "a", "*", "core" }',
    ["b/two_spec.lua is only in jobs that repeat"] = '{ "a", "*", "core" }, { "b", "*", "again search" }',
    ["b/two_spec.lua names the unknown job sytem"] = '{ "a", "*", "core" }, { "b", "*", "sytem" }',
    ["b/three matches no spec file"] = '{ "a", "*", "core" }, { "b", "two three", "system" }',
    ["b/two is in two rows"] = '{ "a", "*", "core" }, { "b", "two", "system" }, { "b", "two", "system" }',
  }) do
    it("fails when " .. problem, function()
      define(rows)
      assert.matches(problem, ends(tree:run("tools/test"), 1, "2 passed, 1 failed, 0 skipped"), 1, true)
    end)
  end

  it("gives a job its seeds, unless the user has set them", function()
    tree:write("a/one_spec.lua", 'it("skips", function() pending("seeds " .. tostring(os.getenv("ZKLUA_SEEDS"))) end)')
    assert.matches("\nskipped 1: seeds 7%-8\n", tree:run("tools/test --job again").stdout)
    assert.matches("\nskipped 1: seeds 7%-8\n", tree:run("tools/test --job again", { ZKLUA_SEEDS = "" }).stdout)
    assert.matches("seeds 99\n.*\n  ZKLUA_SEEDS=99 tools/test %-%-job again %-%-strict ",
      tree:run("tools/test --job again --strict", { ZKLUA_SEEDS = "99" }).stdout)
  end)

  it("searches with a new seed each time, and prints how to repeat a failure", function()
    local function search(line)
      local output = ends(tree:run(line), 1, "1 passed, 1 failed, 0 skipped")
      return output:match("tried (%d+)"), output:match("to repeat what failed:\n%s*([^\n]*)")
    end
    local seed, again = search("tools/test --job search")
    assert.is_string(seed)
    assert.equal(seed, (search(again)))
    assert.is_true(seed ~= search("tools/test --job search") or seed ~= search("tools/test --job search"))
  end)

  describe("--failed", function()
    local function repeats(code, last, env)
      return ends(tree:run("tools/test --failed", env), code, last)
    end

    it("repeats each failure in its job, until none is left", function()
      tree:write("a/one_spec.lua", 'it("has seeds", function() assert.is_nil(os.getenv("ZKLUA_SEEDS")) end)')
      tree:write("b/two_spec.lua", FAILS)
      assert.matches("`tools/test --failed`", ends(tree:run("tools/test --all"), 1, "2 passed, 2 failed, 0 skipped"),
        1, true)
      assert.matches("FAILED  again: [^\n]*has seeds\n.*7%-8", repeats(1, "1 passed, 2 failed, 0 skipped"))
      tree:write("b/two_spec.lua", PASSES)
      repeats(1, "2 passed, 1 failed, 0 skipped")
      ends(tree:run("tools/test mistyped"), 1, "0 passed, 1 failed, 0 skipped")
      tree:write("a/one_spec.lua", PASSES)
      repeats(0, "2 passed, 0 failed, 0 skipped")
      assert.matches("^nothing to repeat", repeats(0, "0 passed, 0 failed, 0 skipped"))
    end)

    it("keeps the options and variables of the run, and rejects other values", function()
      tree:write("a/one_spec.lua",
        'it("skips", function() pending(os.getenv("ZKLUA_SEEDS") .. " " .. os.getenv("ZKLUA_SPECS_NGINX")) end)')
      tree:run("tools/test --strict one", { ZKLUA_SEEDS = "9-11", ZKLUA_SPECS_NGINX = 'a "b"' })
      for _, env in ipairs({ { ZKLUA_SPECS_NGINX = false }, { ZKLUA_SPECS_NGINX = false, ZKLUA_SEEDS = "9-11" } }) do
        assert.matches('does not list: 9-11 a "b"\n', repeats(1, "1 passed, 1 failed, 0 skipped", env), 1, true)
      end
      local result = tree:run("tools/test --failed", { ZKLUA_SEEDS = "4", ZKLUA_SPECS_NGINX = false })
      assert.same({ 2, "test: --failed repeats the last run, in which ZKLUA_SEEDS was 9-11: unset it\n" },
        { result.code, result.stderr })
    end)

    it("keeps the seed of a search", function()
      local seed = tree:run("tools/test --job search").stdout:match("tried %d+\n")
      assert.matches(seed, repeats(1, "1 passed, 1 failed, 0 skipped"))
    end)

    it("runs what a failed build kept from running", function()
      define('{ "a", "*", "core other" }, { "b", "two", "system" }', '{ name = "other", build = "no-such-preset" }')
      ends(tree:run("tools/test --all"), 1, "4 passed, 2 failed, 0 skipped")
      repeats(1, "1 passed, 2 failed, 0 skipped")
      define('{ "a", "*", "core other" }, { "b", "two", "system" }', '{ name = "other" }')
      repeats(0, "2 passed, 0 failed, 0 skipped")
    end)

    it("runs what the time limit stopped, without that limit", function()
      tree:write("a/one_spec.lua", hangs("pid"))
      assert.equal(1, tree:run("tools/test", { ZKLUA_TIME_LIMIT = "1" }).code)
      tree:write("a/one_spec.lua", 'it("is slow", function() require("luv").sleep(2000) end)')
      repeats(0, "2 passed, 0 failed, 0 skipped")
    end)

    it("runs everything again after the runner was killed", function()
      tree:write("a/one_spec.lua", hangs("pid"))
      local run = tree:start("tools/test")
      assert(wait_for(60, function() return uv.fs_stat(tree.path .. "/pid") end))
      run:kill("sigkill")
      run:finish()
      tree:write("a/one_spec.lua", PASSES)
      repeats(0, "2 passed, 0 failed, 0 skipped")
    end)

    it("does not succeed if the failed file no longer exists", function()
      tree:write("a/old_spec.lua", FAILS)
      tree:run("tools/test")
      assert(os.remove(tree.path .. "/a/old_spec.lua"))
      assert.matches("cannot repeat core: [^\n]*old_spec.lua", repeats(1, "0 passed, 1 failed, 0 skipped"))
    end)

    it("keeps failing for a file that has moved, when it can repeat another", function()
      tree:write("a/one_spec.lua", FAILS)
      tree:write("a/old_spec.lua", FAILS)
      tree:run("tools/test")
      tree:write("a/one_spec.lua", PASSES)
      assert(os.rename(tree.path .. "/a/old_spec.lua", tree.path .. "/a/new_spec.lua"))
      assert.matches("cannot repeat core: [^\n]*old_spec.lua", repeats(1, "2 passed, 1 failed, 0 skipped"))
      repeats(1, "0 passed, 1 failed, 0 skipped")
    end)

    it("keeps the failures of a whole run through runs with a pattern", function()
      tree:write("b/two_spec.lua", PASSES .. PASSES .. FAILS)
      tree:run("tools/test --job system")
      ends(tree:run("tools/test a/one"), 0, "2 passed, 0 failed, 0 skipped")
      tree:write("a/one_spec.lua", FAILS)
      local output = ends(tree:run("tools/test a/one"), 1, "1 passed, 1 failed, 0 skipped")
      assert.matches("--failed still repeats the failures of `tools/test --job system`", output, 1, true)
      assert.not_matches("repeats all that failed", output)
      repeats(1, "3 passed, 1 failed, 0 skipped")
    end)

    it("repeats the last run with a pattern if no whole run has failures", function()
      tree:run("tools/test")
      tree:write("a/one_spec.lua", FAILS)
      tree:write("b/two_spec.lua", PASSES .. FAILS)
      tree:run("tools/test a/one")
      tree:run("tools/test b/two")
      repeats(1, "2 passed, 1 failed, 0 skipped")
    end)

    it("does not keep ZKLUA_OFFLINE", function()
      tree:run("tools/test", { ZKLUA_OFFLINE = "1" })
      assert.is_nil(dofile(tree.path .. "/last_test_run").env.ZKLUA_OFFLINE)
    end)

    it("takes an invalid record for none", function()
      for _, text in ipairs({ "return {}", "return 1", "return {", "fail()", "return { words = {}, env = {} }" }) do
        tree:write("last_test_run", text)
        local result = tree:run("tools/test --failed")
        assert.equal(2, result.code, result.stderr)
        assert.matches("--failed found no earlier run", result.stderr, 1, true)
      end
    end)

    it("does not report that nothing failed while the table of jobs has a mistake", function()
      define('{ "a", "*", "core" }')
      tree:run("tools/test")
      assert.not_matches("nothing to repeat", repeats(1, "0 passed, 1 failed, 0 skipped"))
    end)

    it("repeats the failed files of a nested run there, or all of it after any other failure", function()
      local inner = new_tree()
      finally(function() inner:remove() end)
      inner:write("jobs.lua", [[return { { name = "core", checks = { text = 'test -e "$ZKLUA_SPECS_DIR/text"' } } },
        { { "a", "*", "core" } }]])
      inner:write("a/good_spec.lua", PASSES:rep(10))
      inner:write("a/bad_spec.lua", FAILS)
      define('{ "a", "*", "core" }, { "b", "two", "system" }', ('{ name = "clean", replaces = "core", checks = %s }')
        :format(('{ root = "ZKLUA_SPECS_DIR=%s tools/test --job core" }'):format(inner.path)))
      assert.matches("\nthe first failures, in brief:\n.*  core: [^\n]*bad_spec.lua: fails\n.*'actual'",
        ends(tree:run("tools/test --job clean"), 1, "11 passed, 2 failed, 0 skipped"))
      repeats(1, "1 passed, 2 failed, 0 skipped")
      inner:write("text", "")
      repeats(1, "2 passed, 1 failed, 0 skipped")
      repeats(1, "1 passed, 1 failed, 0 skipped")
      inner:write("a/skips_spec.lua", 'it("skips", function() pending("no reason") end)')
      tree:run("tools/test --job clean")
      repeats(1, "12 passed, 1 failed, 0 skipped")
    end)
  end)

  for line, message in pairs({
    ["tools/test --failed"] = "--failed found no earlier run",
    ["tools/test --failed --all"] = "--failed takes the options and patterns of the last run",
    ["tools/test a/one --failed"] = "--failed takes the options and patterns of the last run",
    ["tools/test --job nope"] = "unknown job 'nope'",
    ["tools/test --job"] = "--job needs a name",
    ["tools/test --build tests"] = "--build needs a directory that CMake has configured",
    ["tools/test --all --build build/release"] = "--build runs the core job or --quick",
    ["tools/test --al"] = "unknown option --al",
    ["tools/test --all --quick"] = "use only one of",
    ["tools/test --seed 5"] = "--seed applies only to --job search",
    ["tools/test --job search --seed x"] = "--seed needs a number",
    ["env ZKLUA_SEEDS=5 tools/test --job search"] = "unset ZKLUA_SEEDS",
    ["env ZKLUA_SEEDS=few tools/test"] = "ZKLUA_SEEDS must be a count or a range",
    ["env ZKLUA_TIME_LIMIT=soon tools/test"] = "ZKLUA_TIME_LIMIT must be a positive number of seconds, not 'soon'",
  }) do
    it("rejects " .. line, function()
      local result = tree:run(line)
      assert.same({ 2, "" }, { result.code, result.stdout })
      assert.matches(message, result.stderr, 1, true)
    end)
  end
end)
