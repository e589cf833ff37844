--- A correct member that has followed a leader whose tree differs from its own.
local Processes = require("c.ensemble.processes")
local file = require("support.file")
local files = require("c.store.files")
local program = require("support.program")
local store = require("zklua_testing").store

local VOTERS = { 1, 2 }

describe("a follower of a diverged leader #once", function()
  local servers

  before_each(function()
    servers = Processes.new()
  end)

  after_each(function()
    servers:close()
  end)

  ---@param ... string
  ---@return { code: integer, stdout: string, stderr: string }
  local function offline(...)
    return program.run({ program.zklua(), ... })
  end

  it("restarts after the mismatches that it has seen, and after no others", function()
    for id, path in ipairs({ "/right", "/wrong" }) do
      local opened = assert(store.open({ directory = servers.directory .. "/" .. id }))
      assert(opened:append(1, files.create(1, path, "")))
      opened:seal()
      assert(opened:flush())
      opened:close()
      servers:start(id, VOTERS)
    end
    assert.are.equal(2, servers:leader(VOTERS))
    assert.are.equal(0, servers:run(1, "create", "/later", "data").code)
    servers.running[1]:says("digest mismatch", "stderr")
    servers:stop(1, "sigkill")
    servers:start(1, VOTERS)
    servers:leader(VOTERS)
    assert.matches("^data", servers:run(1, "get", "/later").stdout)
    servers:stop(1)

    local data, backup = servers.directory .. "/1", servers.directory .. "/backup"
    assert.are.equal(0, offline("server", "--check", data).code)
    assert.are.equal(0, offline("server", "--salvage", data, backup).code)
    assert.matches("^data", offline("show", "/later", "--at", "0x100000004", "--data", backup).stdout)

    local name = data .. "/version-2/zklua.mismatches"
    assert.are.equal("0000000100000002 7fffffffffffffff\n", file.read(name))
    file.write(name, "0000000100000003 7fffffffffffffff\n")
    local refused = servers:start(1, VOTERS)
    refused:says("does not match its digest at zxid 0x100000002", "stderr")
  end)
end)
