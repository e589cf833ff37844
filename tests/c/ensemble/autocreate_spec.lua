--- Empty members as real processes: the default, db.autocreate=false, and the file `initialize`.
local Processes = require("c.ensemble.processes")
local file = require("support.file")
local java = require("support.java")
local lost_disk = require("c.ensemble.lost_disk")
local program = require("support.program")
local uv = require("luv")

local VOTERS = { 1, 2, 3 }
local WAITS = "this server has no data and does not vote"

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
      servers:await(2, WAITS .. ".*accept that loss: create the file initialize")
    end
    file.write(marker(2), "") -- the missing voter returns before the restart
    servers:start(1, VOTERS)
    assert.are.equal(1, servers:leader(VOTERS))
    assert.is_nil((uv.fs_stat(marker(2))))
    assert.matches("^data", servers:run(2, "get", "/acknowledged").stdout)
  end)
end)

describe("an empty member with the default settings #once", function()
  local servers

  before_each(function()
    servers = Processes.new()
  end)

  after_each(function()
    servers:close()
  end)

  it("loses no acknowledged write beside Apache ZooKeeper #extra", function()
    lost_disk(servers, { apache = java.REFERENCE })
  end)

  it("reports that it waits, and votes once after the step that it names #heavy", function()
    local marker = servers.directory .. "/2/initialize"
    local function start_empty()
      servers:stop(2)
      assert(os.execute(("rm -r '%s/2/version-2'"):format(servers.directory)))
      return servers:start(2, VOTERS)
    end
    servers:start(2, VOTERS)
    servers:start(3, VOTERS)
    servers:leader({ 2, 3 })
    assert.are.equal(0, servers:run(3, "create", "/kept", "data").code)

    start_empty():says(WAITS .. ".*create the file initialize", "stderr")
    for _, command in ipairs({ "status", "doctor" }) do
      local result = program.run({ program.zklua(), "-s", servers:address(2) .. "," .. servers:address(3), command })
      assert.matches(WAITS .. ".*create the file initialize", ((result.stdout .. result.stderr):gsub("%s+", " ")))
    end
    assert(os.execute(("mkfifo -m 0 '%s'"):format(marker))) -- not even root can read it
    servers:start(2, VOTERS)
    assert.are.equal(3, servers:leader({ 2, 3 }))
    assert.matches("^data", servers:run(2, "get", "/kept").stdout)
    assert.is_nil((uv.fs_stat(marker)))

    file.write(marker, "")
    servers:start(2, VOTERS):says("removed %S+/initialize, which counts only for a server without data", "stderr")
    assert(uv.fs_mkdir(marker, tonumber("700", 8)))
    servers:start(2, VOTERS):says("warn +cannot remove %S+/initialize", "stderr")
    servers:leader({ 2, 3 })
    assert(uv.fs_rmdir(marker))
    file.write(marker, "")
    start_empty():says("removed %S+/initialize, which counts only after a first start", "stderr")
    servers:await(2, WAITS)
    servers:start(1, VOTERS)
    assert.are.equal(3, servers:leader(VOTERS))
  end)
end)
