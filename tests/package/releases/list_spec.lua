local files = require("support.file")
local program = require("support.program")

describe("a release #once", function()
  it("of list.lua has a spec file that runs its tests", function()
    for _, release in ipairs(require("package.releases.list")) do
      local name = ("tests/package/releases/release_%s_spec.lua"):format((release.version:gsub("%.", "_")))
      assert.equal(('require("package.releases.stored_checks")("%s")\n'):format(release.version),
        files.read(name), name)
    end
  end)

  it("that is missing from the history is a clear error", function()
    local result = program.run({ "tools/build_release", "0000000000" })
    assert.equal(1, result.code)
    assert.matches("is not in the git history.*git fetch %-%-unshallow", result.stderr)
  end)
end)
