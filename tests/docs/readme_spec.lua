-- The README's commands, as printed. Its Lua is run by docs_spec.lua in a stock interpreter and
-- here by the executable.
local apache = require("support.apache")
local check = dofile("tools/check_docs.lua")
local files = require("support.file")
local new_tree = require("support.test_runner")
local places = require("support.local")
local program = require("support.program")
local uv = require("luv")

local README = check.read_file("README.md")

local function commands()
  local list = {}
  for block in README:gmatch("```sh\n(.-)```") do
    for line in block:gmatch("[^\n]+") do
      list[#list + 1] = line
    end
  end
  return list
end

-- This test is part of tools/test, so the README's lines run the real jobs core and system on one spec file each.
local JOBS = [[
  local jobs = {}
  for _, job in ipairs((assert(loadfile("tests/jobs.lua"))(...))) do
    jobs[#jobs + 1] = (job.name == "core" or job.name == "system") and job or nil
  end
  return jobs, { { "sample", "first", "core" }, { "sample", "second", "system" } }
]]

local function check_test_command(tree, line)
  tree:write("jobs.lua", JOBS)
  tree:write("sample/first_spec.lua", check.read_file("tests/lua/recipes/closing_spec.lua"))
  tree:write("sample/second_spec.lua", check.read_file("tests/c/base/hash_spec.lua"))
  local result = tree:run(line)
  assert.equal(0, result.code, result.stdout .. result.stderr)
  assert.matches("^%d+ passed, 0 failed, 0 skipped$", result.last)
  assert.matches("first_spec.lua\n", result.stdout)
  assert.equal(line:find("^tools/test %-%-all") ~= nil, result.stdout:find("second_spec.lua\n") ~= nil)

  tree:write("sample/first_spec.lua", 'it("fails", function() assert.equal(1, 2) end)')
  result = tree:run(line)
  assert.equal(1, result.code)
  assert.matches("^%d+ passed, 1 failed, 0 skipped$", result.last)
end

describe("the README #slow #once", function()
  local place

  setup(function()
    place = places.new()
  end)

  teardown(function()
    place:remove()
  end)

  it("has a test command that works, also with --all", function()
    local tree = new_tree()
    finally(function() tree:remove() end)
    check_test_command(tree, assert(README:match("\n(tools/test +#[^\n]*%-%-all[^\n]*)")))
    check_test_command(tree, "tools/test --all")
  end)

  it("has commands that work in one shell of a new account, where zklua is not on PATH", function()
    local home = place.root
    assert(os.execute(("mkdir '%s/fake' && ln -s $(command -v cc) $(command -v cmake) '%s/fake'"):format(home, home)))
    files.write(home .. "/fake/id", "#!/bin/sh\necho 1000\n") -- for root, tools/run links into /usr/local/bin
    assert(uv.fs_chmod(home .. "/fake/id", tonumber("755", 8)))
    files.write(home .. "/job.lua", check.blocks("README.md", README)[1].code)
    local script = { "set -e", "if command -v zklua; then exit 99; fi" }
    for _, line in ipairs(commands()) do
      if not line:find("^tools/test") then
        -- Root's local: does not follow HOME, so the tour and the README's own setting get a private one.
        script[#script + 1] = line:gsub("job%.lua", '"$HOME/job.lua"'):gsub("=local:", "=" .. place.servers)
          :gsub("^tools/run", "ZKLUA_SERVER=" .. place.servers .. " %0")
      end
    end
    local result = program.run({ "bash", "-c", table.concat(script, "\n") }, { env = {
      HOME = home, PATH = home .. "/fake:/usr/bin:/bin", ZKLUA_SERVER = false,
    } })
    assert.same({ 0, 0 }, { result.code, result.signal }, result.stderr)
    assert.matches("^run: installed the 'zklua' command[^\n]*\n$", result.stderr)
    assert.matches("acquired, fencing token %S+\nonly one process at a time runs this\n.*report\n", result.stdout)
  end)

  it("has Lua that the executable runs", function()
    local blocks = check.blocks("README.md", README)
    assert.is_true(#blocks > 0)
    for _, block in ipairs(blocks) do
      for _, server in ipairs({ place.servers,
          apache.shared().connect_string .. apache.fresh_path() }) do
        local result = program.run({ program.zklua(), "-s", server, "-" }, { stdin = block.code })
        assert.equal(0, result.code, result.stderr)
        assert.equal("", result.stderr)
      end
    end
  end)
end)
