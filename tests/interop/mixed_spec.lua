-- One ensemble of Apache's servers and ours. Whoever leads, the others get what they missed in each way
-- that there is, keep what was acknowledged, and forget what was not.
local apache = require("support.apache")
local deaths = require("interop.deaths")
local capabilities = require("support.capabilities")
local program = require("support.program")
local raw = require("support.raw")
local slow_disk = require("support.slow_disk")
local small_disk = require("support.small_disk")
local uv = require("luv")

-- Two of Apache's 3.8 alone, one of which leads, at times wait for each other until initLimit ends that: so
-- there is one. It is elected where the others have no newer data; without it, ours with the higher number.
local OURS, APACHES = 2, 3
local DEATHS = tonumber(os.getenv("ZKLUA_LEADER_KILLS")) or 2
local PATIENCE = 60 -- seconds; a busy machine elects and starts slowly

describe("an ensemble of Apache's servers and ours #slow #once", function()
  local ensemble, servers, root, slow, small

  setup(function()
    local dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-mixed-XXXXXX"))
    slow = slow_disk(dir)
    ensemble = apache.ensemble(3, {
      ours = { true, true },
      around = function(id, of)
        if id == OURS then
          small = not capabilities.missing("mount_namespace") and small_disk(of .. "/data", "200m")
          return ("%s env LD_PRELOAD='%s' SLOW_DISK=%s"):format(small and small.enter or "",
            slow.env.LD_PRELOAD, slow.file)
        end
      end,
      tick_time = 500,
      heap_mb = 256, -- they keep the last 500 transactions in memory, long ones among them
      properties = { ["zookeeper.snapshotSizeFactor"] = -1 }, -- older ones they do not look for in logs
    })
    servers = ensemble.servers
  end)

  teardown(function()
    if small then
      small:remove() -- first: its process has inherited the other end of what a server's watchdog reads
    end
    ensemble:stop()
    os.execute("rm -rf " .. slow.file:match("^(.*)/"))
  end)

  before_each(function()
    -- A test that failed may have left a server dead or standing still.
    for _, server in ipairs(servers) do
      if server:alive() then
        server:resume()
      else
        server:restart()
      end
    end
    root = apache.fresh_path("mixed")
    assert(raw.create(assert(ensemble:wait_leader(PATIENCE, true), ensemble:describe()), root))
  end)

  -- A program at one server, with a session `c`.
  local function start(server, text)
    return program.start({ program.zklua(), "-s", server.connect_string, "-e",
      "local c = assert(zk.connect()) " .. text }, { stdin = true })
  end

  local function stop(client)
    client:kill("sigkill")
    client:finish()
  end

  local function run(server, text)
    local result = start(server, text):finish()
    assert.equal(0, result.code, result.stderr)
  end

  -- Makes one of them lead: the others' data are no newer, and of equals the last one is elected.
  local function elect(id)
    for _ = 1, 4 do
      local leader = assert(ensemble:wait_leader(PATIENCE, true), ensemble:describe())
      local _, now = ensemble:leader()
      if now == id then
        return leader
      end
      leader:kill()
      assert(ensemble:wait_leader(PATIENCE), ensemble:describe())
      leader:restart()
    end
    error("server " .. id .. " does not lead" .. ensemble:describe())
  end

  -- How Apache's got last what it missed from ours, or ours from it.
  local function way()
    local last
    for how in servers[OURS]:log():gmatch(" (%u+) up to zxid 0x%x+ %a+ server " .. APACHES) do
      last = how
    end
    return last
  end

  local function assert_synced_by(expected)
    apache.wait_for(30, function() return way() == expected end)
    assert.equal(expected, way())
  end

  -- All have the same nodes, with the same numbers.
  local function agree()
    assert(ensemble:wait_leader(PATIENCE, true), ensemble:describe())
    local first
    for _, server in ipairs(servers) do
      run(server, "assert(c:sync('/'))")
      local there = raw.read(server, root)
      table.sort(there.children)
      for i, name in ipairs(there.children) do
        local node = raw.read(server, root .. "/" .. name)
        there.children[i] = ("%s %d %d"):format(name, node.stat.mzxid, #node.data)
      end
      local text = table.concat(there.children, "\n")
      first = first or text
      assert.equal(first, text)
    end
    return first
  end

  -- Ours keeps what was written by bytes, Apache's by number.
  for _, case in ipairs({
    { leader = OURS, other = APACHES, name = "ours leads Apache's", size = 1000000,
      days = "local long = ('x'):rep(1e6) for _ = 1, 70 do assert(c:set('%s/old', long, { create = true })) end" },
    { leader = APACHES, other = OURS, name = "Apache's leads ours", size = 3,
      days = "for i = 1, 510 do assert(c:set('%s/old', tostring(i), { create = true })) end" },
  }) do
    describe(case.name, function()
      local leader, other

      before_each(function()
        leader = elect(case.leader)
        other = servers[case.other]
      end)

      it("a short absence is made up by what was written meanwhile", function()
        other:kill()
        assert(raw.create(leader, root .. "/meanwhile"))
        other:restart()
        assert.truthy(agree():find("meanwhile", 1, true))
        assert_synced_by("DIFF")
      end)

      it("after days the tree is sent", function()
        other:kill()
        run(leader, (case.days):format(root))
        other:restart()
        assert.truthy(agree():find("old %d+ " .. case.size))
        assert_synced_by("SNAP")
      end)

      it("what only a dead leader has written is cut off there", function()
        local function wait_logged(server, text)
          assert.is_true(apache.wait_for(PATIENCE, function()
            return os.execute(("%s sh -c 'grep -q %s %s/data/version-2/log.*'"):format(
              server == servers[OURS] and small and small.enter or "", text, server.dir))
          end))
        end
        local client = start(leader, ("assert(c:set(%q, '%s/marker')) print('there') io.read() c:create('%s/alone')")
          :format(root, root, root))
        client:says("there")
        for _, server in ipairs(servers) do
          if server ~= leader then
            wait_logged(server, root .. "/marker") -- a member that lags would lose the election that `way` expects
            server:pause()
          end
        end
        uv.write(client.input, "\n")
        wait_logged(leader, root .. "/alone")
        for _, server in ipairs(servers) do
          server:kill() -- with what waits in the others' sockets
        end
        for _, server in ipairs(servers) do
          if server ~= leader then
            server:restart({ wait = false })
          end
        end
        stop(client)
        assert(ensemble:wait_leader(PATIENCE), ensemble:describe())
        leader:restart() -- before anybody writes: Apache's would then send the tree
        assert(raw.create(ensemble:leader(), root .. "/later"))
        assert.equal("later", agree():match("^%S+"))
        assert_synced_by("TRUNC")
      end)
    end)
  end

  -- Another one leads, takes a write, and `heal` brings the old one back.
  local function replaces(leader, heal)
    assert.is_truthy(apache.wait_for(PATIENCE, function()
      for _, server in ipairs(servers) do
        if server ~= leader and server:mode() == "leader" then
          return raw.create(server, root .. "/meanwhile")
        end
      end
    end), ensemble:describe())
    heal()
    assert.truthy(agree():find("meanwhile", 1, true))
  end

  it("goes on without a leader whose disk stands still", function()
    local leader = elect(OURS)
    slow:hold()
    finally(function() slow:release() end)
    local client = start(leader, "c:create('/pending')") -- committed, but never logged at the leader
    replaces(leader, function()
      stop(client)
      slow:release()
    end)
    -- For a minute it would let the others win elections, and the next tests need it to lead.
    leader:kill()
    leader:restart()
  end)

  it("goes on without a leader whose disk is full", function()
    capabilities.need(pending, "mount_namespace")
    local leader = elect(OURS)
    small:fill()
    local client = start(leader, ("for i = 1, 100 do c:set('%s/full', ('x'):rep(100000), { create = true }) end")
      :format(root))
    replaces(leader, function()
      stop(client)
      assert.is_true(apache.wait_for(PATIENCE, function() return not leader:alive() end))
      assert.truthy(leader:log():find("No space left on device", 1, true), leader:log())
      small:free()
      leader:restart()
    end)
  end)

  for name, id in pairs({ ours = OURS, ["Apache's"] = APACHES }) do
    it("goes on without a leader that stands still, " .. name, function()
      local leader = elect(id)
      leader:pause()
      replaces(leader, function() leader:resume() end)
    end)
  end

  it("loses nothing and does nothing twice under deaths of the leader", function()
    local result = deaths.run(ensemble, root .. "/deaths", DEATHS)
    assert.same({ 0, 0 }, { result.lost, result.doubled })
    assert.is_true(result.counts > 100 and result.items > 100)
  end)
end)
