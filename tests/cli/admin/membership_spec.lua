-- Named addresses against the member list, in arrangements that real servers on one host cannot have.
local apache = require "support.apache"
local desks = require "support.shell"
local reach = require "zklua.cli.admin.reach"
local rosters = require "zklua.cli.admin.roster"
local servers = require "zklua.cli.admin.servers"
local speakers = require "support.speaker"
local tables = require "zklua.cli.admin.vitals_table"
local vitals = require "zklua.cli.admin.vitals"
local zk = require "zklua"

local NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n"

describe("the named addresses and the member list", function()
  local running

  local function dead()
    return "127.0.0.1:" .. apache.unused_port()
  end

  local function at(id)
    return running[id].endpoint
  end

  -- Returns a list with these client addresses, by ID.
  local function list_of(places, version)
    local lines = {}
    for id, place in pairs(places) do
      lines[#lines + 1] = ("server.%d=127.0.0.1:%d:%d:participant;%s\n"):format(id, 2880 + id, 3880 + id, place)
    end
    table.sort(lines)
    return table.concat(lines) .. "version=" .. (version or "100000005")
  end

  local function say(id, mode, list, mntr)
    running[id].answers = {
      srvr = mode and ("Zookeeper version: 3.9.3-x\nReceived: 7\nZxid: 0x100000005\nMode: %s\n"):format(mode)
        or NOT_SERVING,
      conf = mode and ("clientPort=%s\nserverId=%d\nmembership: \n%s"):format(at(id):match("%d+$"), id, list)
        or NOT_SERVING,
      mntr = mntr,
    }
  end

  -- Server 1 leads, and 2 and 4 follow.
  local function serve(list, mntr)
    say(1, "leader", list, mntr)
    say(2, "follower", list)
    say(4, "follower", list)
  end

  local function look(named, before)
    local desk = desks.new({ connect = { servers = table.concat(named, ",") } })
    desk.shell:use(nil)
    local result = assert(vitals.look(zk.runtime, assert(servers.find(desk.shell, "never")), before))
    local modes = {}
    for i, record in ipairs(result.records) do
      modes[i] = record.mode .. (record.member == false and "*" or "")
    end
    return table.concat(modes, ", "), result, desk.shell.screen
  end

  before_each(function()
    running = {}
    for id = 1, 4 do
      running[id] = speakers.start({})
    end
  end)

  after_each(function()
    for _, server in ipairs(running) do
      server:stop()
    end
  end)

  it("use the newest list, wherever the server with an older one is named", function()
    serve(list_of({ at(1), at(2), nil, at(4) }))
    say(3, "read-only", list_of({ at(1), at(2), at(3) }, "100000000"))
    assert.equal("not a member*, leader, follower, follower", (look({ at(3), at(1), at(2) })))
    local modes, result, screen = look({ at(3) })
    assert.equal("not a member*, leader, follower, follower", modes)
    assert.matches("^3 of 3 servers serving", tables.headline(result.records, screen))
  end)

  it("do not count a removed server that runs without a leader", function()
    serve(list_of({ at(1), at(2), nil, at(4) }))
    say(3, nil)
    assert.equal("leader, follower, not a member*, follower", (look({ at(1), at(2), at(3) })))
  end)

  it("do not take a removed server that still follows for a member that is down", function()
    local list = list_of({ at(1), at(2), nil, dead() })
    serve(list, "zk_learners\t2\n")
    say(3, "follower", list)
    assert.equal("leader, follower, follower*, down", (look({ at(1), at(2), at(3) })))
    serve(list, "zk_learners\t2\nzk_synced_non_voting_followers\t1\n")
    assert.equal("leader, follower, down", (look({ at(1), at(2) })))
  end)

  it("do not excuse a second leader", function()
    serve(list_of({ at(1), at(2), nil, at(4) }))
    say(3, "leader", list_of({ at(1), at(2), at(3) }, "100000000"))
    assert.equal("INCONSISTENT", select(3, vitals.verdict(select(2, look({ at(1), at(3) })).records)))
  end)

  it("take a silent address for the missing member if the others are forwarded ports", function()
    serve(list_of({ dead(), dead(), dead() }))
    local modes, result = look({ at(1), at(2), dead() })
    assert.equal("leader, follower, down", modes)
    assert.matches("server.3 does not respond at its listed address", result.records[3].problem, 1, true)
  end)

  it("match a silent address by what its name resolves to", function()
    local third = dead()
    serve(list_of({ at(1), at(2), third }))
    assert.equal("leader, follower, down", (look({ at(1), at(2), (third:gsub("127.0.0.1", "localhost")) })))
  end)

  it("do not call an address foreign while a member on its host has no client port", function()
    serve((list_of({ at(1), at(2), "" }):gsub(";\n", "\n")))
    assert.equal("leader, follower, down", (look({ at(1), at(2), dead() })))
  end)

  it("call a member down at the port that two named members share", function()
    local port = dead():match("%d+$")
    local named = { "127.0.0.1:" .. port, "127.0.0.2:" .. port }
    local roster = rosters.new(zk.runtime, named)
    roster:take("server.1=127.0.0.1:1:2\nserver.2=127.0.0.2:1:2\nserver.4=127.0.0.4:1:2")
    local function third(second)
      local seen = {
        { record = { server = named[1] }, srvr = { mode = "leader" }, mntr = {}, has_answered = true },
        { record = { server = named[2], mode = not second and "down" or nil, problem = "" }, srvr = second, mntr = {},
          has_answered = second ~= nil },
        { record = { server = "127.0.0.4:" .. port, mode = "down", problem = "connection refused" } },
      }
      reach.review(seen, roster:endpoints(seen))
      return seen[3].record.mode
    end
    assert.equal("down", third({ mode = "follower" }))
    assert.equal("unknown", third(nil))
  end)

  it("query a member whose client address is 0.0.0.0 at its host", function()
    serve(list_of({ at(1), at(2), nil, (at(4):gsub("127.0.0.1", "0.0.0.0")) }))
    assert.equal(at(4), select(2, look({ at(1), at(2), dead() })).records[4].server)
  end)

  it("do not call a new member down that the leader counts", function()
    serve(list_of({ at(1), at(2), nil, dead() }), "zk_learners\t2\n")
    local modes, seen = look({ at(1), at(2), dead() })
    assert.equal("leader, follower, not a member*, unreachable", modes)
    assert.equal("3 of 3 serving", require("zklua.cli.page.health").of(seen, true).text)
  end)

  it("do not take a load balancer for a removed server, or for a member that is down", function()
    serve(list_of({ at(1), at(2), nil, dead() }))
    say(3, "follower", "")
    running[3].answers.conf = nil
    local desk = desks.new({ connect = { servers = at(3) } })
    desk.shell:use(nil)
    local endpoints = assert(servers.find(desk.shell, "never"))
    endpoints.roster.read_config = function()
      return { text = running[1].answers.conf, session = "0x200000000000001" }
    end
    local records = assert(vitals.look(zk.runtime, endpoints)).records
    assert.same({ "follower", "leader", "follower", "down" },
      { records[1].mode, records[2].mode, records[3].mode, records[4].mode })
    assert.is_nil(records[1].member)
  end)

  it("count a member once whose TLS port is named without tls:", function()
    serve(list_of({ at(1), at(2), nil, at(4) }))
    running[2].answers.conf = ("secureClientPort=%s\n%s"):format(at(3):match("%d+$"), running[2].answers.conf)
    running[3].answers.srvr = "\21\3\3\0\2\2\70" -- a TLS alert
    local modes, result, screen = look({ at(1), at(3) })
    assert.same({ "leader, down, follower, follower", at(2) }, { modes, result.records[2].alias_of })
    assert.matches("^3 of 3 servers serving", tables.headline(result.records, screen))
  end)

  it("accept a server that only some static lists have yet", function()
    serve(list_of({ at(1), at(2) }, "0"))
    say(4, "follower", list_of({ at(1), at(2), nil, at(4) }, "0"))
    assert.equal("leader, follower, follower", (look({ at(1), at(2), at(4) })))
  end)

  it("follow a reconfig between two looks, and remember the list without a quorum", function()
    local named, old = { at(1), at(2), at(3) }, list_of({ at(1), at(2), at(3) }, "100000000")
    serve(old)
    say(3, "follower", old)
    local modes, result = look(named)
    assert.equal("leader, follower, follower", modes)
    serve(list_of({ at(1), at(2), nil, at(4) }))
    modes, result = look(named, result)
    assert.equal("leader, follower, follower*, follower", modes)
    for id = 1, 4 do
      say(id, nil)
    end
    modes, result = look(named, result)
    assert.equal("no leader, no leader, not a member*, no leader", modes)
    assert.matches("3 of the 3 servers", select(2, vitals.verdict(result.records)))
  end)
end)
