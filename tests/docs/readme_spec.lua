-- The README's commands, as printed. Its Lua is run by docs_spec.lua in a stock interpreter and
-- here by the executable.
local apache = require("support.apache")
local check = dofile("tools/check_docs.lua")
local new_tree = require("support.test_runner")
local places = require("support.local")
local program = require("support.program")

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
  assert.equal(line:find("%-%-all%s+#") ~= nil, result.stdout:find("second_spec.lua\n") ~= nil)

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

  for _, line in ipairs(commands()) do
    it("prints a command that works: " .. line, function()
      if line:find("^tools/test") then
        local tree = new_tree()
        finally(function() tree:remove() end)
        return check_test_command(tree, line)
      end
      -- A command that names no server would use this user's own. One that does not exit by itself fails.
      local result = program.run({ "bash", "-c", "exec " .. line }, { env = {
        ZKLUA_SERVER = place.servers, PATH = program.build() .. ":" .. os.getenv("PATH"),
      } })
      assert.same({ 0, 0 }, { result.code, result.signal }, result.stderr)
      assert.equal("", result.stderr)
      assert.truthy(result.stdout:find("%S"), "it says nothing")
    end)
  end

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

  it("names only files that exist", function()
    for name in README:gmatch("%]%(([%w_./-]+)%)") do
      local file = io.open(name)
      assert.truthy(file, name)
      file:close()
    end
  end)
end)
