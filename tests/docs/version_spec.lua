local files = require("support.file")
local problem_of = require("package.releases.version_check")
local program = require("support.program")
local releases = require("package.releases.list")
local zk = require("zklua")

describe("the version", function()
  local version = files.read("CMakeLists.txt"):match("project%(zklua VERSION (%S+)")
  local changelog = files.read("CHANGELOG.md")

  it("is later than every release, and is the changelog's first heading", function()
    local later = io.popen(("[ -e .git ] && git rev-list -1 --ancestry-path refs/tags/v%s..HEAD 2>/dev/null")
      :format(version))
    local is_after_tag = later:read("*a") ~= ""
    later:close()
    assert.is_nil(problem_of(version, changelog, is_after_tag))
  end)

  it("is rejected if it was released, or if the changelog begins with another", function()
    assert.matches("not later than release 0.4", problem_of("0.4.0", "\n## 0.4\n"), 1, true)
    assert.matches("not later than release 0.5", problem_of("0.5.0", "\n## 0.5\n"), 1, true)
    for _, heading in ipairs({ "9.1", "9.10.1", "Unreleased" }) do
      assert.matches("first heading", problem_of("9.10.0", "\n## " .. heading .. "\n## 9.10\n"))
    end
    assert.is_nil(problem_of("9.10.0", "\n## 9.10 (not released)\n"))
  end)

  it("may have a dated heading, until a commit follows its tag", function()
    for _, heading in ipairs({ "9.10 (2030-01-01)", "9.10.0 (2030-01-01)" }) do
      assert.is_nil(problem_of("9.10.0", "\n## " .. heading .. "\n"))
      assert.matches("open the next version", problem_of("9.10.0", "\n## " .. heading .. "\n", true))
    end
    for _, heading in ipairs({ "9.10", "9.10 (soon)", "9.10 (1.1.2030)" }) do
      assert.matches("YYYY-MM-DD", problem_of("9.10.0", "\n## " .. heading .. "\n\n(not released)\n"), 1, true)
    end
  end)

  it("is followed in the changelog by exactly the releases that are tested", function()
    local headings, tested = {}, {}
    for heading in changelog:gmatch("\n## (%S+)") do
      table.insert(headings, 1, heading)
    end
    table.remove(headings)
    table.insert(headings, 1, "0.1") -- the first release has no changes to list
    for i, release in ipairs(releases) do
      tested[i] = release.version
    end
    assert.same(tested, headings)
  end)

  it("has a changelog with at most 2,500 words and six highlights for each release", function()
    for section in changelog:gsub("\n## ", "\1"):gmatch("[^\1]+") do
      local _, words = section:gsub("%S+", "")
      assert(words <= 2500, ("the section %s of CHANGELOG.md has %d words: move details to the manual")
        :format(section:match("[^\n]*"), words))
    end
    for heading, highlights in changelog:gmatch("\n## (%S+)[^#]*### Highlights\n(.-)\n#") do
      assert(select(2, highlights:gsub("\n%* ", "")) <= 6, "more than six highlights for " .. heading)
    end
  end)

  it("is the same in the library, the executable, the rock and the manual", function()
    assert.equal(version, zk._VERSION)
    assert.equal(version, program.run({ program.zklua(), "--version" }).stdout:match("^zklua (%S+)"))
    for name, pattern in pairs({
      [("zklua-%s-1.rockspec"):format(version)] = '\nversion = "(.-)%-1"',
      ["docs/console.svg"] = "zklua ([%d.]+):",
      ["docs/zklua.1"] = '"zklua ([%d.]+)"',
    }) do
      assert.equal(version, files.read(name):match(pattern), name)
    end
  end)
end)
