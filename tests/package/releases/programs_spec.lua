-- The programs of the last release run on the current library and executable. Its own tests run them: the examples of
-- its manual and its help, and its scripts. breaks.lua lists those that fail on purpose.
local Fixture = require("package.releases.fixture")
local breaks = require("package.releases.breaks")
local files = require("support.file")
local outcomes = require("package.releases.outcomes")
local program = require("support.program")
local uv = require("luv")

local AT_ONCE = 3 -- child processes; most of them wait more than they compute
local LIMIT = 900 -- seconds for a spec file, on a busy machine

-- The release's spec files, each with any option of busted. The slowest come first. Left out are the load test of the
-- gateway, whose configuration scripts/nginx also runs, and the procedures with Apache ZooKeeper.
local RUNS = {
  { "docs/docs", "--filter=^the.commands.of" },
  { "docs/docs_verbs", reads_own_help = true },
  { "docs/docs", "--filter=^the.example.at" },
  { "lua/api/examples", "--filter=^the.example.at" },
  { "scripts/apisix", "--filter-out=in.stream" }, -- Debian's nginx lacks the module
  { "scripts/redis_sidecar", "--filter=never.has.two" },
  -- These two cases break as those in breaks.lua do, but only show it after a long wait or with a privilege.
  { "scripts/nginx_upstream", "--filter-out=lets.no.name", "--filter-out=adds.a.host.name" },
}
for spec in ([[scripts/nginx scripts/locks scripts/queue_forward scripts/rolling_restart
  scripts/scripts scripts/search scripts/sharing scripts/tasks scripts/textbook scripts/watching interop/procedures
  interop/production interop/membership docs/luasocket docs/nginx_lock docs/stages docs/step_down
  docs/worker_unit]]):gmatch("%S+") do
  RUNS[#RUNS + 1] = { spec }
end

-- Creates a tree with the release's manual, scripts and tests, but the current library and build. Its tools/run is
-- the executable, so that the tutorial builds nothing. `own_library` is a build directory with the release's Lua module
-- and the current executable.
local CREATE_TREE = [[
  rm -rf "$1"; mkdir -p "$1/build" "$1/own_library"; cd "$2"
  cp -R .busted README.md docs scripts tests tools "$1"; cd "$1"
  ln -s "$3/lua" lua; ln -s "$3/build/apache" build; ln -s "$4" build/release; ln -sf "$4/zklua" tools/run
  ln -s "$4/zklua" "$2/build/lua5.4" own_library]]

-- Runs RUNS, AT_ONCE at a time, and returns their results.
local function run_specs(release)
  local tree, processes = release.source .. "/../current", {}
  release:build("binding_lua")
  release.run({ "sh", "-ec", CREATE_TREE, "sh", tree, release.source, uv.cwd(), program.build() })
  local function running()
    local count = 0
    for _, process in ipairs(processes) do
      count = count + (process.open > 0 and 1 or 0)
    end
    return count
  end
  local function wait_for_fewer_than(limit)
    while running() >= limit do
      uv.run("once")
    end
  end
  for i, one in ipairs(RUNS) do
    wait_for_fewer_than(AT_ONCE)
    processes[i] = program.start({ "timeout", "--kill-after=10", LIMIT, "busted", "-o", "TAP",
      ("tests/%s_spec.lua"):format(one[1]), one[2], one[3] }, {
      cwd = one.reads_own_help and release.source or tree, env = {
      ZKLUA_SPECS_BUILD = one.reads_own_help and tree .. "/own_library" or "./build/release", ZKLUA_SPECS_BUILT = "1",
      ZKLUA_SPECS_SERVER = "zklua", LUA_PATH = false, LUA_CPATH = false,
      SHLVL = "1" } }) -- or `bash -c` with a socket as its input reads the user's ~/.bashrc
  end
  wait_for_fewer_than(1)
  for i, process in ipairs(processes) do
    processes[i] = process:finish()
  end
  return processes
end

-- Raises unless the text `new` has every match of `pattern` in `old`. Returns their number.
local function keeps_all(pattern, old, new)
  local found, count = {}, 0
  for word in new:gmatch(pattern) do
    found[word] = true
  end
  for word in old:gmatch(pattern) do
    count = count + 1
    assert(found[word], ("%s is missing from:\n%s"):format(word, new:sub(1, 2000)))
  end
  return count
end

describe("of the last release #slow #once", function()
  local release = Fixture.new()
  local it, run, source = release.it, release.run, release.source

  describe("the examples", function()
    local results

    local function outcomes_of(i)
      return outcomes.parse(results[i].stdout .. results[i].stderr)
    end

    lazy_setup(function()
      results = run_specs(release)
    end)

    for i, one in ipairs(RUNS) do
      it("pass: " .. table.concat(one, " "), function()
        local list = outcomes_of(i)
        local failures = outcomes.failures(list, breaks)
        assert(failures == "", failures)
        for _, outcome in ipairs(list) do
          if outcome.status == "skipped" then
            pending(outcome.case)
          end
        end
      end)
    end

    for _, entry in ipairs(breaks) do
      it("have an intended break with an upgrade step: " .. entry.case, function()
        local all = {}
        for i in ipairs(RUNS) do
          for _, outcome in ipairs(outcomes_of(i)) do
            all[#all + 1] = outcome
          end
        end
        assert.is_nil(outcomes.problem_of(entry, all, release, files.read("CHANGELOG.md")))
      end)
    end
  end)

  it("every function and field is still declared", function()
    local cat = { "cat", "lua/library/zklua.lua", "lua/library/resty.lua", "lua/library/sim.lua" }
    local before, now = run(cat, { cwd = source }), run(cat)
    assert.is_true(keeps_all("\nfunction ([%w_.:]+)", before, now) > 100)
    assert.is_true(keeps_all("@field ([%w_]+)", before, now) > 100)
  end)

  it("every command and flag is still in the help", function()
    local topics = { { "--help" }, { "server", "--help" } }
    for command in files.read(source .. "/docs/reference/commands.md"):gmatch("\n### `?([%w_]+)") do
      topics[#topics + 1] = { "help", command }
    end
    assert.is_true(#topics > 40)
    for _, topic in ipairs(topics) do
      keeps_all("[%s%[|](%-%-?%a[%w-]*)", run({ release.old, topic[1], topic[2] }),
        run({ program.zklua(), topic[1], topic[2] }))
    end
  end)

  it("the C example runs on the current libzklua without a rebuild", function()
    local example, current = release.directory .. "/example", { env = { LD_LIBRARY_PATH = program.build() } }
    release:build("zklua_shared")
    run({ "cc", "-Wall", "-Werror", "-I", "src/include", "scripts/c/lock.c", "-o", example, "-L", "build", "-lzklua" },
      { cwd = source })
    assert.matches("libzklua.so.0 => " .. program.build(), run({ "ldd", example }, current), 1, true)
    assert.equal("inside\noutside\n",
      run({ example, "0", "127.0.0.1", tostring(release:serve_memory().port) }, current))
  end)

  it("every symbol is still in libzklua", function()
    assert.is_true(keeps_all("zkl_[%w_]+", files.read(source .. "/cmake/client.map"),
      run({ "nm", "-D", "--defined-only", program.build() .. "/libzklua.so.0" })) > 10)
  end)
end)
