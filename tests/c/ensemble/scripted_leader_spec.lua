-- The real executable as a follower of a scripted leader on loopback, for what only it does: it sets aside the data
-- that a snapshot replaces, has an ensemble's identity, and serves observers.
local Processes = require("c.ensemble.processes")
local codec = require("c.wire.codec")
local leaders = require("support.leader")
local learners = require("c.ensemble.learner")
local program = require("support.program")
local script_sockets = require("c.ensemble.script_sockets")
local store = require("zklua_testing").store
local talk = require("support.talk")
local uv = require("luv")

local LEADER, MEMBER, OBSERVER = 1, 2, 3
local OP_SYNC = 9
local IDENTITY = leaders.IDENTITY
local NO_TIMEOUTS = "syncLimit=1000\ninitLimit=1000\nfailoverDelay=0\n"
  .. "minSessionTimeout=600000\nmaxSessionTimeout=600000"

describe("a member process #once", function()
  local servers, handles

  local function await(what, condition)
    assert(program.turn_until(condition), what .. "\n" .. servers.running[MEMBER].stderr)
  end

  local function new_socket()
    handles[#handles + 1] = uv.new_tcp()
    return handles[#handles]
  end

  --- Starts the member with the log of `past`, and waits until it serves under `leader`.
  local function follow(leader, past, more)
    local directory = ("%s/%d"):format(servers.directory, MEMBER)
    local opened = assert(store.open({ directory = directory }))
    for _, entry in ipairs(past.log) do
      assert(opened:append(entry.zxid, entry.payload))
    end
    opened:seal()
    assert(opened:flush())
    opened:close()
    local quorum_port, election_port = servers:line(LEADER):match(":(%d+):(%d+):participant")
    script_sockets.listen(tonumber(quorum_port), function() return leader:accept() end, handles)
    script_sockets.listen(tonumber(election_port), function() return leader:accept_elector() end, handles)
    servers:start(MEMBER, { LEADER, MEMBER }, { more = more }):says("serving at", "stderr")
    return directory
  end

  before_each(function()
    servers, handles = Processes.new(NO_TIMEOUTS), {}
  end)

  after_each(function()
    servers:close()
    for _, handle in ipairs(handles) do
      handle:close()
    end
    uv.run("nowait")
  end)

  --- A leader of epoch 3 with these writes: "1:1 create /a, ...".
  local function with_log(writes, options)
    options = options or {}
    options.epoch = 3
    local leader = leaders.new(options)
    for epoch, counter, what, path in writes:gmatch("(%d+):(%d+) (%a+) ([^,]+)") do
      leader:append(leaders.zxid(tonumber(epoch), tonumber(counter)), leaders.long(0), 0, what, path, "")
    end
    leader.committed = #leader.log
    return leader
  end

  for _, case in ipairs({
    { "is as old as its log", false, "1:1 create /a, 1:2 set /a", "1:1 create /a, 1:2 set /a" },
    { "continues its log", false, "1:1 create /a", "1:1 create /a, 2:1 create /b" },
    { "is older than its log", true, "1:1 create /a, 1:2 set /a", "1:1 create /a" },
    { "lacks one of its nodes", true, "1:1 create /a, 1:2 create /b", "1:1 create /a, 2:1 set /a" },
    { "follows a TRUNC to a zxid that it lacks", true, "1:1 create /a, 2:1 set /a, 2:2 set /a",
      "1:1 create /a, 1:2 set /a, 3:1 set /a", truncates = leaders.zxid(1, 2) },
    { "follows such a TRUNC of an empty log", false, "", "1:1 create /a", truncates = leaders.zxid(1, 1) },
  }) do
    it(("%s its data if a snapshot %s"):format(case[2] and "sets aside" or "deletes", case[1]), function()
      local leader = with_log(case[4], { sync = "SNAP" })
      function leader:way_for(zxid)
        if case.truncates and zxid ~= -1 then
          return "TRUNC", case.truncates, self.committed
        end
        return leaders.way_for(self, zxid)
      end
      local directory = follow(leader, with_log(case[3]))
      assert.matches("SNAP", servers.running[MEMBER].stderr, 1, true)
      assert.equal(case[2], uv.fs_stat(directory .. "/zklua.replaced") ~= nil)
    end)
  end

  it("sends its ensemble's identity in FOLLOWERINFO, and confirms the one that the leader proposes", function()
    local leader = with_log("1:1 create /a", { silent = IDENTITY })
    follow(leader, leader)
    local seen, proposed = leader.learners[1], (">c4i4i8"):pack("zkid", 1, 77)
    assert.equal((">i8i4i8c4i4i8"):pack(MEMBER, 0x10000, 0, "zkid", 0, 0), seen.heard[1].data)
    seen:write(learners.packet(IDENTITY, 0, proposed))
    seen.flush()
    await("the identity is not confirmed", function() return seen.heard[#seen.heard].name == IDENTITY end)
    assert.equal(proposed, seen.heard[#seen.heard].data)
  end)

  for _, role in ipairs({ "follower", "observer" }) do
    local is_observer = role == "observer"
    it("serves no observers as " .. (is_observer and "an observer" or "a follower without observerMasterPort"),
      function()
        local leader = with_log("1:1 create /a", { leads = is_observer })
        function servers:line(id)
          local line = Processes.line(self, id)
          return is_observer and id == MEMBER and line:gsub("participant", "observer") or line
        end
        follow(leader, leader, is_observer and "observerMasterPort=" .. servers.ports[5] or nil)
        servers:await(MEMBER, "Mode: " .. role)
        assert.not_matches("observers on port", servers:stop(MEMBER).stderr, 1, true)
      end)
  end

  --- Returns a scripted observer that has joined the member on its observerMasterPort.
  local function observe(port)
    local observer, socket = learners.new({ id = OBSERVER, observer = true }), new_socket()
    socket:connect("127.0.0.1", port, function()
      script_sockets.attach(socket, observer):introduce()
      observer.flush()
    end)
    await("the observer does not join", function() return observer.live end)
    return observer
  end

  local function serve_observers()
    local leader, port = with_log("1:1 create /a"), servers.ports[5] -- no member has that client port
    follow(leader, leader, "observerMasterPort=" .. port)
    servers.running[MEMBER]:says("serving observers on port", "stderr")
    return leader, observe(port)
  end

  it("stops serving observers when it loses its leader", function()
    local leader, observer = serve_observers()
    leader.options.mute, leader.options.silent = true, "FOLLOWERINFO"
    leader.learners[1].socket:shutdown()
    await("the observer stays connected", function() return observer.closed end)
    servers:await(MEMBER, "not currently serving")
    local socket, failure = new_socket(), nil
    socket:connect("127.0.0.1", servers.ports[5], function(why) failure = why or "connected" end)
    await("connecting has no result", function() return failure end)
    assert.equal("ECONNREFUSED", failure)
  end)

  it("gives the answers to its own client's sync and to an observer's in the order of the requests", function()
    local leader, observer = serve_observers()
    assert.equal(3, observer.epoch)
    local client, seen = talk.open(servers.ports[MEMBER]), leader.learners[1]
    finally(function() client:close() end)
    client:handshake()
    leader.options.silent = "REQUEST"
    local function await_requests(count)
      await("a sync is not forwarded", function() return select(2, seen:said():gsub("REQUEST", "")) == count end)
    end
    client:send(1, OP_SYNC, codec.str("/"))
    await_requests(2) -- the first one has created the session
    observer:request(OP_SYNC, 1, 7)
    observer.flush()
    await_requests(3)
    seen:say("SYNC", 0)
    local zxid = leader:write("set", "/a", "")
    seen:say("SYNC", 0)
    seen.flush()
    await("the observer lacks an answer", function() return observer.synced == 1 and observer.zxid == zxid end)
    assert.equal("INFORM SYNC", table.concat(observer.heard, " ", #observer.heard - 1))
    assert.equal(0, (select(2, client:reply())))
  end)
end)
