--- Members whose fsyncs hang, as real processes.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")
local uv = require("luv")

local CREATE = 1
local ALL = { 1, 2, 3 }

describe("an ensemble with a hung disk #once #heavy", function()
  local servers, disks

  -- `held`: the fsync of this file hangs at member 3 from the start.
  local function start(more, held)
    servers, disks = Processes.new(), {}
    for _, id in ipairs(ALL) do
      local folder = servers.directory .. "/disk" .. id
      assert(uv.fs_mkdir(folder, tonumber("700", 8)))
      disks[id] = slow_disk(folder)
      if held and id == 3 then
        disks[id]:hold(held)
      end
      servers:start(id, ALL, { env = disks[id].env, more = more })
    end
    return servers:leader(ALL)
  end

  -- Returns a function that creates a node at that member.
  local function connect(id)
    local link, xid = talk.open(servers.ports[id]), 0
    link:handshake()
    return function()
      xid = xid + 1
      link:send(xid, CREATE, talk.create_record(("/n%d-%d"):format(id, xid), ""))
      assert.equal(0, (select(2, link:reply())))
    end
  end

  -- The zxid of the newest snapshot, and of the newest one including those in temporary files.
  local function newest_snapshot(id)
    local complete, begun = 0, 0
    for name in uv.fs_scandir_next, uv.fs_scandir(("%s/%d/version-2"):format(servers.directory, id)) do
      complete = math.max(complete, tonumber(name:match("^snapshot%.(%x+)$") or "0", 16))
      begun = math.max(begun, tonumber(name:match("snapshot%.(%x+)$") or "0", 16))
    end
    return complete, begun
  end

  local function zxid_of(id)
    return tonumber(servers:await(id, "Zxid: 0x(%x+)"), 16)
  end

  after_each(function()
    servers:close()
  end)

  it("keeps writing at every member, replaces the leader, and takes it back", function()
    local leader = start()
    local creates = { connect(1), connect(2), connect(3) }
    disks[leader]:hold()
    for _, create in ipairs(creates) do
      create()
    end
    servers.running[leader]:says("stopped leading: a write to this server's disk has been pending", "stderr")
    servers:await(leader, "its disk has not answered for %d+ s")
    local others = { leader % 3 + 1, (leader + 1) % 3 + 1 }
    assert.equal(0, servers:run(servers:leader(others), "create", "/later").code)
    disks[leader]:release()
    servers:await(leader, "Mode: follower")
    assert.equal(0, servers:run(leader, "get", "/later").code)
  end)

  it("keeps writing at a member that cannot save the ensemble's identity", function()
    start(nil, "zklua.ensemble")
    assert(apache.wait_for(20, function() return disks[3]:reached() end))
    connect(3)()
    servers.running[3]:says("pending for %d+ s %(saving zklua.ensemble%)", "stderr")
  end)

  -- Returns the zxid of the leader's snapshot, one write of which has been pending for 3 s.
  local function stall_snapshot(leader)
    local create = connect(leader)
    disks[leader]:hold("*snapshot.")
    assert(apache.wait_for(20, function()
      create()
      return disks[leader]:reached()
    end))
    create() -- a second attempt would have another name
    servers.running[leader]:says("pending for %d+ s %(saving a snapshot%)", "stderr")
    return (select(2, newest_snapshot(leader)))
  end

  it("completes a snapshot that has stalled", function()
    local leader = start("snapCount=20")
    local zxid = stall_snapshot(leader)
    disks[leader]:release()
    servers.running[leader]:says(("snapshot of zxid 0x%x:"):format(zxid), "stderr")
  end)

  it("aborts a stalled snapshot for a learner that needs a SNAP", function()
    local leader = start("snapCount=20")
    local zxid, follower = stall_snapshot(leader), leader % 3 + 1
    servers:stop(follower)
    assert(os.execute(("rm -r '%s/%d'"):format(servers.directory, follower)))
    servers:start(follower, ALL)
    servers.running[leader]:says(("snapshot at zxid 0x%x aborted: the disk is stalled"):format(zxid), "stderr")
    servers:await(follower, "Mode: follower")
    disks[leader]:release()
    assert(apache.wait_for(20, function() return newest_snapshot(leader) > zxid end))
  end)

  it("completes no snapshot that is ahead of the log", function()
    local leader = start("snapCount=10")
    local follower = leader % 3 + 1
    local create = connect(follower)
    disks[follower]:hold("/log.")
    local logged = zxid_of(follower)
    create()
    assert(apache.wait_for(20, function() return disks[follower]:reached() end))
    for _ = 1, 20 do
      create()
    end
    disks[follower]:step() -- the next batch asks for a snapshot, and hangs again
    assert(apache.wait_for(20, function() return select(2, newest_snapshot(follower)) > logged + 20 end))
    uv.sleep(300)
    assert.is_true(newest_snapshot(follower) <= logged)
    disks[follower]:release()
    assert(apache.wait_for(20, function() return newest_snapshot(follower) > logged + 20 end))
  end)
end)
