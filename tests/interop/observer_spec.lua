-- `zklua server` beside three Apache servers, as their observer: how it comes to their state, and what its
-- clients see when that is replaced, or the leader dies. What clients can do through it is in the other specs.
local apache = require("support.apache")
local observers = require("support.observer")
local raw = require("support.raw")

local PATIENCE = 60 -- seconds
local NODES = tonumber(os.getenv("ZKLUA_NODES")) or 2000

describe("an observer of Apache's #slow #once", function()
  local zk, ensemble, observer, voters

  setup(function()
    zk = require("zklua")
    ensemble = observers.ensemble(3, {
      tick_time = 500,
      properties = { ["zookeeper.snapshotSizeFactor"] = -1 }, -- what is not in the leader's memory: SNAP
    })
    observer = ensemble.servers[4]
    voters = { ensemble.servers[1], ensemble.servers[2], ensemble.servers[3] }
  end)

  teardown(function()
    ensemble:stop()
  end)

  --- The last word of its log about how it came to the leader's state.
  local function way()
    local last
    for word in observer:log():gmatch(" (%u+) up to zxid") do
      last = word
    end
    return last
  end

  local function assert_synced_by(expected)
    apache.wait_for(30, function() return way() == expected end)
    assert.equal(expected, way())
  end

  local function connect(server)
    return assert(zk.connect(server.connect_string, { session_timeout = 10 }))
  end

  --- Nodes below `path` with all that a client is told of them.
  local function tree(server, path)
    local c, nodes = connect(server), {}
    assert(c:sync("/"))
    local function visit(at)
      local data, stat = assert(c:get(at))
      nodes[at] = ("%s %s %s %s %s"):format(data, stat.mzxid, stat.version, stat.cversion, stat.pzxid)
      for _, name in ipairs((assert(c:children(at)))) do
        visit(at .. "/" .. name)
      end
    end
    visit(path)
    c:close()
    return nodes
  end

  --- Digests by zxid, as its `hash` tells them: those of every 128th.
  local function digests(server)
    local list = {}
    for zxid, digest in (server:four_letter("hash") or ""):gmatch("(%x+): (%-?%d+)") do
      list[zxid] = digest
    end
    return list
  end

  local function write(server, path, count)
    local c = connect(server)
    assert(c:ensure(path))
    for i = 1, count do
      assert(c:set(path, tostring(i)))
    end
    c:close()
  end

  local function assert_same(path)
    assert.same(tree(voters[1], path), tree(observer, path))
    assert.equal("0", observer:metrics().digest_mismatches_count)
  end

  it("is given what it has missed", function()
    local path = apache.fresh_path("missed")
    write(voters[1], path, 10)
    observer:kill()
    write(voters[1], path, 100)
    observer:restart()
    assert_synced_by("DIFF")
    assert_same(path)
  end)

  --- Is true once it serves again, as its log says, while the loop turns.
  local function wait_serving()
    local begun = #observer:log()
    observer:restart({ wait = false })
    assert(zk.timeout(PATIENCE, function()
      while not observer:log():find("serving at", begun, true) do
        assert(zk.sleep(0.05))
      end
    end))
  end

  it("takes a tree that changes while it comes", function()
    local path = apache.fresh_path("load")
    local c = connect(voters[1])
    assert(c:ensure(path))
    assert(zk.group(function(group)
      for first = 1, 200 do
        group:spawn(function()
          for i = first, NODES, 200 do
            assert(c:create(path .. "/" .. i, ("x"):rep(i % 1000)))
          end
        end)
      end
    end))
    observer:kill()
    os.execute("rm -rf '" .. observer.dir .. "/data/version-2'")
    local going = true
    local function load(first)
      local n = first
      while going do
        n = n + 37
        local name = ("%s/%d"):format(path, n % NODES + 1)
        c:set(name, ("y"):rep(n % 3000), { create = true }) -- others delete it meanwhile
        if n % 7 == 0 then
          c:delete(name)
        end
      end
    end
    assert(zk.group(function(group)
      for i = 1, 200 do
        group:spawn(load, i)
      end
      assert(zk.sleep(0.5))
      wait_serving()
      assert(zk.sleep(1))
      going = false
    end))
    c:close()
    assert_synced_by("SNAP")
    write(observer, path, 128) -- there is a digest of the whole tree behind every 128th transaction
    local theirs, last, digest = digests(voters[1]), 0, nil
    for zxid, own in pairs(digests(observer)) do
      if tonumber(zxid, 16) > last then
        last, digest = tonumber(zxid, 16), own
      end
    end
    assert.equal(theirs[("%x"):format(last)], digest)
    assert.equal("0", observer:metrics().digest_mismatches_count)
  end)

  it("keeps its clients' sessions when the leader dies", function()
    local path = apache.fresh_path("death")
    local c = connect(observer)
    assert(c:ensure(path))
    assert(c:create(path .. "/here", "", { ephemeral = true }))
    local live = assert(c:live(path))
    local id = c:session().id
    local leader = ensemble:leader()
    leader:kill()
    assert(zk.timeout(PATIENCE, function()
      repeat -- the connection survives only a short election
        local stat, message, code = c:set(path, "later")
        assert(stat or code == "CONNECTIONLOSS", message)
      until stat
    end))
    assert.equal("later", (assert(live:wait(function(data) return data == "later" end, PATIENCE))))
    assert.equal(id, c:session().id)
    -- Asked before the old leader is back: that can take longer than a session lives whose loop does not turn.
    local other = leader == voters[1] and voters[2] or voters[1]
    assert.is_truthy(raw.read(other, path .. "/here"))
    assert(c:close())
    assert.is_true(apache.wait_for(PATIENCE, function()
      return raw.read(other, path .. "/here") == nil
    end))
    leader:restart()
  end)

  it("gives up what the ensemble has lost", function()
    local path = apache.fresh_path("past")
    write(voters[1], path, 10)
    local function each(command)
      for _, voter in ipairs(voters) do
        voter:kill()
      end
      for _, voter in ipairs(voters) do
        assert(os.execute(("cd '%s' && %s"):format(voter.dir, command)))
        voter:restart({ wait = false })
      end
      assert(ensemble:wait_leader(PATIENCE, true), ensemble:describe())
    end
    each("cp -r data/version-2 kept")
    write(voters[1], path, 10)
    observer:kill()
    each("rm -r data/version-2 && mv kept data/version-2")
    observer:restart()
    assert_synced_by("TRUNC")
    assert_same(path)
  end)
end)
