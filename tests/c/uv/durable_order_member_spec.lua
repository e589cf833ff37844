--- The order of a member's writes, syncs and packets, with a script as the other of two voters. Every case checks
--- c/uv/durability_rules.lua.
local Traced = require("c.uv.traced")
local each_fault = require("c.uv.each_fault")
local leaders = require("support.leader")
local learners = require("c.ensemble.learner")
local ports = require("support.ports")
local script_sockets = require("c.ensemble.script_sockets")
local talk = require("support.talk")
local uv = require("luv")
local write = require("support.file").write

local PORTS, zxid = Traced.PORTS, leaders.zxid
local CREATE, IDENTITY = 1, leaders.IDENTITY
local E = require("zklua_testing").system_calls.errors
local LOG = "log%.%x+$"

local dir, run

setup(function()
  dir = uv.fs_realpath(assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-order-XXXXXX")))
end)

teardown(function()
  os.execute("rm -rf '" .. dir .. "'")
end)

after_each(function()
  run = run and run:close()
end)

local function listen(server, port, new_script)
  script_sockets.listen(port, new_script, server.handles, server.disk.calls.errors)
end

describe("a follower", function()
  local function create(leader, count, name)
    for _ = 1, count do
      leader:write("create", ("/%s-%d"):format(name or "n", #leader.log + 1), "")
    end
    return leader
  end

  -- Records the leader's history for the rules, and sends what it has to say.
  local function flush(server)
    local leader = server.leader
    local history = server.histories[leader.epoch] or { start = leader:last_committed() }
    local nodes = Traced.EMPTY_NODES
    server.histories[leader.epoch], history.nodes = history, { [0] = nodes }
    for _, entry in ipairs(leader.log) do
      nodes = nodes + (entry.made_of[3] == "create" and 1 or 0)
      history.nodes[entry.zxid] = nodes
    end
    for _, learner in ipairs(leader.learners) do
      learner.flush()
    end
  end

  -- Makes `leader` the one that the member reaches from now on.
  local function elect(server, leader)
    local before = server.leader
    server.leader, leader.options.voted, leader.options.silent = leader, 0, leader.options.silent or IDENTITY
    flush(server)
    for _, learner in ipairs(before and before.learners or {}) do
      learner.socket:close()
    end
  end

  local function new(leader, options)
    options = options or {}
    options.member = true
    local server = Traced.new(dir, options)
    elect(server, leader)
    listen(server, PORTS.peer_election, function() return server.leader:accept_elector() end)
    listen(server, PORTS.peer_quorum, function()
      local learner = server.leader:accept()
      local sync = learner.sync
      function learner.sync(self, last) -- the member may now discard what this leader lacks
        server.promised.zxid = select(3, self.leader:find(server.promised.zxid))
        server.received_zxid = self.leader:last_committed()
        sync(self, last)
      end
      return learner
    end)
    return server
  end

  local function await_service(server)
    server:wait(function()
      local learner = server.leader.learners[#server.leader.learners]
      return learner and learner.holds
    end)
    server:settle()
  end

  local function propose(server, count)
    create(server.leader, count)
    flush(server)
    server:settle()
  end

  local function follow(leader, options)
    run = new(leader, options)
    run:start()
    await_service(run)
  end

  local function assert_caught_up(server)
    assert.same({ server.leader.epoch, server.leader.epoch, server.leader:last_committed() },
      { server.promised.accepted, server.promised.current, server.promised.zxid })
  end

  it("acknowledges its first epoch and each proposal only when they are durable", function()
    follow(leaders.new())
    propose(run, 1)
    run.disk.calls:hold(LOG)
    propose(run, 1)
    propose(run, 4) -- during that flush
    assert.equal(zxid(1, 1), run.promised.zxid)
    run.disk.calls:hold()
    run:settle()
    assert_caught_up(run)
  end)

  it("saves no snapshot that is ahead of its log, though it applies commits early", function()
    follow(leaders.new(), { config = "snapCount=2\n" })
    run.received_zxid = nil
    run.disk.calls:hold("snapshot")
    for _ = 1, 4 do -- one snapshot is being saved, and the next is due
      propose(run, 1)
    end
    run.disk.calls:hold("snapshot", LOG)
    propose(run, 1)
    run.disk.calls:hold(LOG)
    run:settle()
    propose(run, 3)
    run.disk.calls:hold()
    run:settle()
    assert_caught_up(run)
    assert.equal(1, run:count("^rename .*/snapshot%.100000005$"))
  end)

  it("reports nothing after a kill that it has not synced since", function()
    follow(create(leaders.new(), 2))
    run.disk.calls:hold(LOG)
    propose(run, 2)
    run:kill()
    elect(run, run.leader:successor({}))
    run:start()
    await_service(run)
    assert_caught_up(run)
  end)

  for _, way in ipairs({ "TRUNC", "SNAP" }) do
    it(("finishes saving its own snapshot before a %s discards what is in it"):format(way), function()
      follow(create(leaders.new({ sync = "SNAP" }), 1), { config = "snapCount=2\n" })
      propose(run, 1)
      run.disk.calls:hold("tmp%-snapshot")
      propose(run, 1)
      assert.matches("snapshot", run.disk.calls.waiting[1].path)
      run.leader:propose("create", "/uncommitted", "")
      flush(run)
      run:settle()
      local leader = run.leader:successor({ sync = way }, 2)
      elect(run, leader)
      run:logs(way .. " up to zxid 0x100000002")
      run:settle()
      assert.is_nil(leader.learners[1].holds)
      run.disk.calls:hold()
      await_service(run)
      assert.equal(zxid(1, 2), run:recovered().zxid)
      if way == "TRUNC" then
        assert.matches("to 0x100000004.*those up to zxid 0x100000003 had been committed", run.process.stderr)
      end
    end)
  end

  it("exits with a message if a file that it has just written is gone", function()
    run = new(leaders.new({ silent = "ACKEPOCH" }))
    run:start()
    run:wait(function() return run.promised.accepted == 1 end)
    run:fail_next("^rename .*Epoch", E.ENOENT, true)
    elect(run, run.leader:successor({}))
    run:assert_fails("cannot write the epoch files")
  end)

  it("names the job whose sync hangs", function()
    follow(leaders.new())
    run.disk.calls:hold("Epoch")
    elect(run, run.leader:successor({}))
    run:logs("warn  a disk operation has been pending for %d+ s %(saving acceptedEpoch and currentEpoch%)")
  end)

  -- The disk of a member that has followed epoch 1 up to its seventh transaction, in several logs and snapshots.
  local first, files, history

  -- Returns that member, not yet started, with a leader that has `shared` of these transactions and `more` others.
  local function behind(shared, more, options)
    if not files then
      follow(leaders.new(), { config = "snapCount=2\n", logs = "./logs" })
      for _ = 1, 7 do
        propose(run, 1)
      end
      run:stop("sigterm")
      first, files, history, run = run.leader, run.disk:possible()[1], run.histories[1], run:close()
    end
    local leader = create(first:successor({}, shared), more, "later"):successor(options or {})
    local server = new(leader, { files = files, logs = "./logs" })
    server.histories[1] = history
    return server
  end

  local function assert_serves_history(server)
    local last = server.leader:last_committed()
    assert.equal(server.histories[server.leader.epoch].nodes[last] + 1,
      tonumber(server:ask("srvr"):match("Node count: (%d+)")))
  end

  -- `faults` is a pattern for the syncs and snapshot writes that are made to fail, unless they match `except`.
  for _, case in ipairs({
    { way = "DIFF", shared = 7, more = 3, calls = "^write .*log%.", faults = "." },
    { way = "DIFF without transactions", shared = 7, more = 0, calls = "^rename .*/currentEpoch$" },
    { way = "TRUNC", shared = 2, more = 2, calls = "^unlink .*/snapshot%.", discards = true,
      faults = ".", except = "Epoch$" },
    { way = "TRUNC inside its last log", shared = 6, more = 0, calls = "^truncate .*/log%.", discards = true,
      warning = "discarded 1 logged transaction [^\n]*; this server has no record that any was committed" },
    { way = "SNAP", shared = 7, more = 3, sync = "SNAP", calls = "^unlink .*/log%.", faults = ".", except = "Epoch$" },
    { way = "SNAP that replaces another history", shared = 2, more = 0, sync = "SNAP", calls = "^link ",
      discards = true, faults = "replaced", warning = "the leader's snapshot replaced this server's data" },
  }) do
    it(("catches up by a %s: the data before the epoch, and both before its ACK"):format(case.way), function()
      local faults = each_fault({
        new = function() return behind(case.shared, case.more, { sync = case.sync }) end,
        play = function(server)
          server.promised.texts["/n-7"] = case.discards and "." or nil -- it keeps a copy of what it discards
          server:start()
          server.phase = "catching up"
          await_service(server)
          server.phase = nil
          assert.is_true(server:count(case.calls) > 0)
          if case.warning then
            assert.matches(case.warning, server.process.stderr)
          end
          assert_serves_history(server)

          local last = server.leader:last_committed()
          elect(server, server.leader:successor({}))
          await_service(server)
          assert.equal(last, server.leader.learners[1].told_zxid)
          propose(server, 1)
          assert_caught_up(server)
        end,
        outcome = function(point)
          local is_chosen = case.faults and point:find(case.faults) and not (case.except and point:find(case.except))
          return is_chosen and (point:find(": sync") or point:find(": write .*snapshot")) and "exit"
        end,
      })
      assert.is_true(not case.faults or faults >= 4)
    end)
  end

  it("closes waiting connections before its disk thread rebuilds the tree", function()
    run = behind(6, 0, { silent = "FOLLOWERINFO" })
    run:start()
    run:wait(function() return run.leader.learners[1] and run.leader.learners[1].heard[1] end)
    local link = run:connect()
    run.disk.calls:hold(LOG)
    run.leader.options.silent = nil
    run.leader.learners[1]:say("LEADERINFO", zxid(run.leader.epoch, 0), leaders.int(65536))
    flush(run)
    run:settle()
    assert.truthy(link.ended)
  end)

  for _, is_corrupt in ipairs({ false, true }) do
    it("reads its own data again after an incomplete SNAP" .. (is_corrupt and ", and exits if it cannot" or ""),
      function()
        run = behind(7, 3, { sync = "SNAP" })
        local tree = run.leader:tree()
        function run.leader.tree(leader)
          leader.learners[1].say = function() end
          return tree:sub(1, -40)
        end
        run:start()
        run:logs("SNAP up to")
        run:settle()
        local link = run:connect()
        if is_corrupt then
          write(run.root .. "/logs/version-2/zklua.mark", "corrupt")
        end
        elect(run, run.leader:successor({}))
        if is_corrupt then
          return run:assert_fails("cannot continue with this data directory: [^\n]*zklua.mark")
        end
        run:wait(function() return run.leader.learners[1] end)
        assert.truthy(link.ended)
        await_service(run)
        run:logs("DIFF up to")
        assert_serves_history(run)
      end)
  end

  -- Plays `act` on a member that serves, and again with each sync of the file `name` failing.
  local function with_each_fault(name, config, act, after_exit)
    assert.equal(2, each_fault({
      new = function() return new(leaders.new({ config = Traced.MEMBERS .. "version=0" }), { config = config }) end,
      play = function(server)
        server:start()
        await_service(server)
        propose(server, 1)
        server.phase = "serving"
        act(server, server.leader)
      end,
      outcome = function(point) return point:find(": sync .*" .. name) and "exit" end,
      after_exit = after_exit,
    }))
  end

  it("reports the ensemble's identity only when it is durable", function()
    with_each_fault("zklua%.ensemble", "", function(server, leader)
      local identity = learners.packet(IDENTITY, 0, (">c4i4i8"):pack("zkid", 2, 0x1d)) -- established
      local link = server:connect()
      server.disk.calls:hold(LOG)
      propose(server, 1)
      create(leader, 1).learners[1]:write(identity)
      propose(server, 1)
      server.disk.calls:hold()
      server:settle()
      assert_caught_up(server)
      assert.truthy(server.promised.texts["000000000000001d"])
      assert.is_nil(link.ended)
    end)
  end)

  local observer = ("server.3=127.0.0.1:%d:%d:observer\n"):format(table.unpack(ports.reserve(2)))

  for _, is_enabled in ipairs({ true, false }) do
    local setting = "reconfigEnabled=" .. tostring(is_enabled)
    it("acknowledges a reconfig only when the new member list is durable, with " .. setting, function()
      local function has_next_list(server)
        return uv.fs_stat(server.config .. ".dynamic.next") ~= nil
      end
      with_each_fault("zklua%.members", setting .. "\n", function(server, leader)
        local at = leader:propose("reconfig", Traced.MEMBERS .. observer)
        server.lists[("version=%x"):format(at)] = at
        flush(server)
        server:settle()
        assert.same({ at, is_enabled }, { server.promised.zxid, has_next_list(server) })
      end, function(server)
        assert.is_false(has_next_list(server))
      end)
    end)
  end

  it("logs a digest mismatch only when it could start again with it", function()
    with_each_fault("zklua%.mismatches", "", function(server, leader)
      server.may_mismatch, leader.options.digest, leader.options.silent = true, 77, "FOLLOWERINFO"
      server.disk.calls:hold("mismatches")
      propose(server, 1)
      assert.not_matches("digest mismatch after", server.process.stderr)
      server.disk.calls:hold()
      server:logs("digest mismatch after")
      server:settle()
      server.may_mismatch = false
      server:check()
    end)
  end)
end)

describe("a leader", function()
  -- Agrees with each vote by sending it back.
  local function elector()
    local input, greeted = "", false
    return {
      feed = function(_, bytes)
        input = input .. bytes
        if not greeted and input ~= "" then
          input, greeted = input:sub((select(4, (">i8i8s4"):unpack(input)))), true
        end
      end,
      take = function()
        local output = input
        input = ""
        return output
      end,
    }
  end

  local function new()
    local server = Traced.new(dir, { member = true })
    listen(server, PORTS.peer_election, elector)
    return server
  end

  local function lead(server, options)
    server:start()
    server:logs("LEADING")
    local follower = learners.new(options)
    local socket = server:own(talk.open(PORTS.quorum, { reads = false }).socket)
    script_sockets.attach(socket, follower, server.disk.calls.errors):introduce()
    follower.flush()
    server:logs("serving at")
    server:settle()
    return follower
  end

  it("announces its epoch, and counts itself for a write, only when they are durable", function()
    run = new()
    local follower = lead(run, { id = 1 })
    local link = run:client()
    run.disk.calls:hold(LOG)
    for xid = 1, 2 do
      link:send(xid, CREATE, talk.create_record("/n" .. xid))
      run:settle()
    end
    assert.same({ "", follower.zxid - 2 }, { link.input, follower.committed })
    run.disk.calls:hold()
    run:settle()
    assert.same({ 1, 1, follower.zxid }, { run.promised.accepted, run.promised.current, run.promised.zxid })

    run.disk.calls:hold(LOG)
    link:send(3, CREATE, talk.create_record("/unsynced"))
    run:kill()
    follower = lead(run, { id = 1, accepted = 1, epoch = 1, zxid = follower.committed })
    assert.same({ 2, 2, follower.zxid }, { run.promised.accepted, run.promised.current, run.promised.zxid })
  end)

  it("exits with a message if it cannot save its epoch or its log", function()
    assert.is_true(6 <= each_fault({
      new = new,
      play = function(server)
        server.phase = "leading"
        lead(server, { id = 1 })
      end,
      outcome = function(point) return (point:find(": sync.*Epoch") or point:find(": sync.*log%.")) and "exit" end,
    }))
  end)
end)
