--- The identity of an ensemble, with real processes.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

local VOTERS = { 1, 2, 3 }
local FOREIGN = "this server has the data of another ensemble"
local X, Y = "00000000000000aa", "00000000000000bb"

describe("the identity of an ensemble #once", function()
  local servers

  before_each(function()
    servers = Processes.new()
  end)

  after_each(function()
    servers:close()
  end)

  local function data(id)
    return ("%s/%d/version-2"):format(servers.directory, id)
  end

  --- Waits until the member has stored this state, and returns the value.
  local function stored(id, state)
    return (assert(apache.wait_for(90, function()
      uv.run("nowait")
      local name = data(id) .. "/zklua.ensemble"
      return uv.fs_stat(name) and file.read(name):match("^(%x+) " .. state .. "\n$")
    end), ("server %d has no %s identity"):format(id, state)))
  end

  local function put(id, name, text)
    assert(os.execute(("mkdir -p '%s'"):format(data(id))))
    file.write(data(id) .. "/" .. name, text)
  end

  local function wipe(id)
    servers:stop(id)
    assert(os.execute(("rm -r '%s'"):format(data(id))))
  end

  --- Starts all members, and returns the one identity that they establish.
  local function start_all()
    for _, id in ipairs(VOTERS) do
      servers:start(id, VOTERS)
    end
    servers:leader(VOTERS)
    local value = stored(1, "established")
    assert.are.same({ value, value }, { stored(2, "established"), stored(3, "established") })
    return value
  end

  it("keeps a disk of another ensemble out, also beside an empty member and after restarts #heavy", function()
    local theirs = start_all()
    for _, id in ipairs(VOTERS) do
      servers:stop(id)
    end
    assert(os.execute(("mv '%s' '%s/theirs'"):format(data(3), servers.directory)))
    wipe(1)
    wipe(2)
    local ours = start_all()
    assert.are_not.equal(theirs, ours)
    assert.are.equal(0, servers:run(1, "create", "/ours", "data").code)

    wipe(3)
    assert(os.execute(("mv '%s/theirs' '%s'"):format(servers.directory, data(3))))
    put(3, "acceptedEpoch", "50") -- it would win every election
    put(3, "currentEpoch", "50")
    servers:start(3, VOTERS):says(FOREIGN, "stderr")
    assert.are.equal(theirs, stored(3, "foreign"))
    servers:await(3, FOREIGN)
    local doctor = program.run({ program.zklua(), "-s", servers:address(3), "doctor" })
    assert.matches("move its version%-2 directory away", (doctor.stdout:gsub("%s+", " ")))

    servers:stop(1)
    wipe(2)
    servers:start(3, VOTERS)
    servers:start(2, VOTERS)
    servers:await(2, "has the data of another ensemble")
    servers:start(1, VOTERS)
    assert.are.equal(1, servers:leader({ 1, 2 }))
    assert.matches("^data", servers:run(2, "get", "/ours").stdout)
    assert.are.equal(ours, stored(2, "established"))

    wipe(3)
    servers:start(3, VOTERS)
    assert.are.equal(ours, stored(3, "established"))
  end)

  it("ends read-only mode on a disk of another ensemble, also after a restart #heavy", function()
    local read_only = { more = "readonlymode.enabled=true" }
    start_all()
    assert.are.equal(0, servers:run(3, "create", "/a", "data").code)
    for _, id in ipairs(VOTERS) do
      servers:stop(id)
    end
    put(3, "zklua.ensemble", X .. " established\n")
    servers:start(3, VOTERS, read_only)
    servers:await(3, "Mode: read%-only") -- alone, it cannot know
    servers:start(1, VOTERS)
    servers:start(2, VOTERS)
    stored(3, "foreign")
    assert.not_matches("Mode:", servers:srvr(3))

    servers:stop(1)
    servers:stop(2)
    servers:start(3, VOTERS, read_only):says(FOREIGN, "stderr")
    servers:start(1, VOTERS, read_only)
    servers:await(1, "Mode: read%-only") -- so the grace period of server 3 is over too
    assert.not_matches("Mode:", servers:await(3, ".*" .. FOREIGN .. ".*"))
  end)

  it("is not established by a quorum while an absent member may have one", function()
    put(3, "zklua.ensemble", X .. " established\n")
    put(2, "zklua.ensemble", Y .. " proposed\n")
    servers:start(1, VOTERS)
    servers:start(2, VOTERS)
    assert.are.equal(2, servers:leader({ 1, 2 }))
    assert.are.equal(Y, stored(1, "proposed"))
    servers:start(3, VOTERS)
    for _, id in ipairs(VOTERS) do
      assert.are.equal(X, stored(id, "established"))
    end
  end)

  it("is one value after proposals that crashes have left behind", function()
    put(1, "zklua.ensemble", X .. " proposed\n")
    put(2, "zklua.ensemble", Y .. " proposed\n")
    start_all()
  end)

  it("lets disks that were found foreign serve in their own ensemble again", function()
    for _, id in ipairs(VOTERS) do
      put(id, "zklua.ensemble", X .. " foreign\n")
    end
    assert.are.equal(X, start_all())
  end)

  it("stops a start if its file is corrupt", function()
    put(1, "zklua.ensemble", X .. " establ")
    servers:start(1, VOTERS):says("zklua.ensemble is corrupt", "stderr")
  end)
end)
