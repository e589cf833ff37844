--- db.autocreate=false and the file `initialize`.
local Processes = require("c.ensemble.processes")
local file = require("support.file")
local uv = require("luv")

local VOTERS = { 1, 2, 3 }
local ABSTAINS = "the disk here is empty"

describe("an empty member with db.autocreate=false #once", function()
  local servers

  before_each(function()
    servers = Processes.new("db.autocreate=false")
  end)

  after_each(function()
    servers:close()
  end)

  it("votes only in a new ensemble, and loses no acknowledged write #heavy", function()
    local function marker(id)
      return ("%s/%d/initialize"):format(servers.directory, id)
    end
    for _, id in ipairs(VOTERS) do
      assert(uv.fs_mkdir(servers.directory .. "/" .. id, tonumber("700", 8)))
      file.write(marker(id), "")
    end
    servers:start(1, VOTERS):says("LOOKING", "stderr") -- a restart before the first election keeps the file
    servers:start(1, VOTERS)
    servers:start(2, VOTERS)
    servers:leader({ 1, 2 })
    servers:start(3, VOTERS)
    servers:leader(VOTERS)
    for _, id in ipairs(VOTERS) do
      assert.is_nil((uv.fs_stat(marker(id))))
    end

    servers:stop(3)
    assert.are.equal(0, servers:run(1, "create", "/acknowledged", "data").code)
    servers:stop(1)
    servers:stop(2)
    assert(os.execute(("rm -r '%s/2/version-2'"):format(servers.directory)))
    servers:start(3, VOTERS)
    for _ = 1, 2 do -- the second start finds the files of the first
      servers:start(2, VOTERS):says("create the file %S+/2/initialize", "stderr")
      servers:await(2, ABSTAINS)
    end
    servers:start(1, VOTERS)
    assert.are.equal(1, servers:leader(VOTERS))
    assert.matches("^data", servers:run(2, "get", "/acknowledged").stdout)
  end)
end)
