-- Release 1.1 and earlier ones stored open copies of restricted data.
local Fixture = require("package.releases.fixture")
local files = require("support.file")
local program = require("support.program")

describe("the open copies of restricted data #slow #once", function()
  local release = Fixture.new("1.1")

  release.it("are found and restricted by the upgrade steps", function()
    local options = { env = { ZKLUA_SERVER = release:serve_memory().connect_string, ZKLUA_AUTH = "digest:ann:x",
      PATH = program.build() .. ":" .. os.getenv("PATH") } }
    local function step(start)
      local command = assert(files.read("docs/operating/upgrading.md"):match("`(zklua " .. start .. "[^`]*)`"))
      return release.run({ "sh", "-c", command }, options)
    end
    release.run({ release.old, "-e", [[
      local c = assert(zk.connect())
      assert(c:create("/app/db", "", { acl = zk.acl.digest("ann", "x"), parents = true }))
      assert(c:settings("/app/db"):publish("a"))]] }, options)
    assert.matches(" /app/db/history/0000000001\n", step("find /app"))
    step("setAcl %-R /app")
    assert.equal("world:anyone:cdrwa /app\n", step("find /app"))
  end)
end)
