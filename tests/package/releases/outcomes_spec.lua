local files = require("support.file")
local outcomes = require("package.releases.outcomes")
local program = require("support.program")

local SPEC = [[
  describe("a page", function()
    it("works", function() end)
    it("is broken", function() error("unknown option") end)
    pending("needs a server")
  end)]]
local CHANGELOG = "# Changelog\n\nIn the head.\n\n## 9.1 (not released)\n\n* Remove the\n  option.\n\n"
  .. "## 9.0 (2030-01-01)\n\n* An older step.\n"

describe("the results of a release's tests #once", function()
  local output, list

  local function problem_with(changes)
    local entry = { example = "README.md", case = "a page is broken", step = "Remove the option." }
    return outcomes.problem_of(setmetatable(changes, { __index = entry }), list, { version = "9.0", source = "." },
      CHANGELOG)
  end

  lazy_setup(function()
    local directory = program.run({ "mktemp", "-d" }).stdout:match("[^\n]+")
    files.write(directory .. "/page_spec.lua", SPEC)
    output = program.run({ "busted", "-o", "TAP", "." }, { cwd = directory }).stdout
    program.run({ "rm", "-r", directory })
    list = outcomes.parse(output)
  end)

  it("have each case, and are rejected if they are incomplete or empty", function()
    assert.same({ "passed", "failed", "skipped" }, { list[1].status, list[2].status, list[3].status })
    for _, text in ipairs({ (output:gsub("1%.%.3\n", "")), "1..0\n" }) do
      assert.error_matches(function() outcomes.parse(text) end, "incomplete results")
    end
  end)

  it("have a failure unless it is an intended break", function()
    assert.matches("not in breaks.lua: a page is broken\n.*unknown option",
      outcomes.failures(list, { { case = "a page works" } }))
    assert.equal("", outcomes.failures(list, { { case = "a page is broken" } }))
    assert.is_nil(problem_with({}))
  end)

  it("reject a break whose example or case does not exist, or passes", function()
    assert.matches("has no example docs/none.md", problem_with({ example = "docs/none.md" }))
    assert.matches('has no case "a page"', problem_with({ case = "a page" }))
    assert.matches("README.md passes", problem_with({ case = "a page works" }))
  end)

  it("reject a break whose step is not in the section of the current version", function()
    for _, step in ipairs({ "In the head.", "An older step.", "Nowhere.", "" }) do
      assert.matches("has no upgrade step", problem_with({ step = step }))
    end
  end)
end)
