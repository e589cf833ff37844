-- Servers that do not form one ensemble are reported, and healthy members are not called down.
local apache = require "support.apache"
local desks = require "support.shell"
local json = require "zklua.cli.display.json"
local servers = require "zklua.cli.admin.servers"
local speakers = require "support.speaker"
local view = require "zklua.cli.page.views.servers"
local vitals = require "zklua.cli.admin.vitals"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n"

local function list_of(...)
  local lines = {}
  for i, host in ipairs({ ... }) do
    lines[i] = ("server.%d=%s:2888:3888:participant\n"):format(i, host)
  end
  return table.concat(lines)
end

local OURS, THEIRS = list_of("zk1", "zk2", "zk3"), list_of("other1", "other2", "other3")

local function shell_of(endpoints)
  local desk = desks.new({ connect = { servers = table.concat(endpoints, ",") } })
  desk.shell:use(nil)
  return desk
end

describe("the servers of a connect string", function()
  local running = {}

  -- Starts a server that answers as Apache ZooKeeper 3.9 does. Its ID is its place among those that run.
  local function start(one)
    local server = speakers.start({})
    running[#running + 1] = server
    server.answers.srvr = one[1] == "no leader" and NOT_SERVING
      or ("Zookeeper version: 3.9.3-c26634f, built on 2024-10-17\nReceived: 7\nConnections: 1\nZxid: 0x%x\nMode: %s\n"
        .. "Node count: %d\n"):format(one.zxid or 0x100000005, one[1], one.nodes or 5)
    server.answers.mntr = ("zk_digest_mismatches_count\t%d\n%s%s"):format(one.mismatches or 0,
      one.repaired and ("zk_digest_mismatches_repaired_count\t%d\n"):format(one.repaired) or "",
      one.learners and ("zk_learners\t%d\n"):format(one.learners) or "")
    server.answers.conf = one.list and ("clientPort=%s\nserverId=%d\nmembership: \n%sversion=0"):format(
      one.port or server.endpoint:match("%d+$"), #running, one.list)
    return server.endpoint
  end

  local function start_all(list)
    local endpoints = {}
    for i, one in ipairs(list) do
      endpoints[i] = start(one)
    end
    return endpoints
  end

  after_each(function()
    for i, server in pairs(running) do
      server:stop()
      running[i] = nil
    end
  end)

  for _, case in ipairs({
    { "two leaders", { "leader" }, { "leader", zxid = 0x200000001 } },
    { "both standalone", { "standalone" }, { "standalone" } },
    { "is standalone with its own data, but", { "leader" }, { "follower" }, { "standalone" } },
    { "is standalone with its own data, but", { "standalone" }, { "observer" } },
    { "like a member without a leader", { "standalone" }, { "no leader" } },
    { "different ensembles", { "leader", list = OURS }, { "follower", list = OURS }, { "follower", list = THEIRS } },
    { "different ensembles", { "follower", list = OURS }, { "follower", list = THEIRS, zxid = 0x100000900 } },
    { "follows a different leader", { "leader" }, { "follower", zxid = 0x200000001 } },
    { "has 4 nodes and the leader", { "leader" }, { "follower", nodes = 4 } },
    { "has found 2 digest mismatches", { "leader" }, { "follower", mismatches = 2 } },
    { "has found 3 digest mismatches", { "leader" }, { "follower", mismatches = 5, repaired = 2 } },
    { "has found 1 digest mismatch:", { "standalone", mismatches = 1 } },
    { false, { "leader" }, { "follower", zxid = 0x100000004, nodes = 4 } },
    { false, { "leader", list = list_of("0.0.0.0", "zk2") },
      { "follower", list = list_of("zk1", "0.0.0.0"), zxid = 1 } },
    { false, { "leader", list = OURS }, { "follower", list = list_of("10.0.0.1", "10.0.0.2"), zxid = 1 } },
    { false, { "leader", list = OURS }, { "follower", list = list_of("zk1.example", "zk2.example"), zxid = 1 } },
    { false, { "leader", list = OURS }, { "follower", list = list_of("tunnel1", "tunnel2") } },
  }) do
    it(case[1] and "are inconsistent: " .. case[1] or "are one ensemble despite lag or differing addresses", function()
      local look = assert(vitals.look(zk.runtime, start_all({ case[2], case[3], case[4] })))
      local _, message, code = vitals.verdict(look.records)
      assert.equal(case[1] and "INCONSISTENT" or nil, code, message)
      assert.matches(case[1] or "", message or "", 1, true)
    end)
  end

  it("are consistent once a snapshot has repaired every digest mismatch", function()
    local endpoints = start_all({ { "leader" }, { "follower", mismatches = 2, repaired = 2 } })
    assert.is_true(vitals.verdict(assert(vitals.look(zk.runtime, endpoints)).records))
  end)

  it("have one leader if the other has stepped down when it is asked again", function()
    local endpoints = start_all({ { "leader", zxid = 0x200000001 }, { "leader" } })
    local old, text = running[2], running[2].answers.srvr
    old.answers = setmetatable({}, { __index = function(_, word)
      return word == "srvr" and (old.asked.srvr > 1 and NOT_SERVING or text) or nil
    end })
    assert.is_true(vitals.verdict(assert(vitals.look(zk.runtime, endpoints)).records))
  end)

  it("are one server if it has two names #once", function()
    local port = zkserver.shared().port
    local look = assert(vitals.look(zk.runtime, { "127.0.0.1:" .. port, "localhost:" .. port }))
    assert.same({ "standalone", true }, { look.records[2].mode, (vitals.verdict(look.records)) })
  end)

  it("make status, doctor and the web UI report two leaders #once", function()
    local endpoints = start_all({ { "leader" }, { "leader" } })
    local doctor = zk.spawn(function() return { shell_of(endpoints):run("doctor -q --json") } end)
    local desk = shell_of(endpoints)
    local _, _, code, out = desk:run("status --json")
    assert.equal("INCONSISTENT", code)
    assert.matches("^two leaders: ", json.decode(out:match("\n(.*)\n")).conflict)
    assert.matches("^INCONSISTENT: two leaders", view.look({ runtime = zk.runtime, sh = desk.shell }).problem)
    local _, result = assert(doctor:wait())
    local finding = json.decode(result[4]:match("[^\n]*"))
    assert.same({ "SICK", "now", "split" }, { result[3], finding.severity, finding.check })
  end)

  local function modes(endpoint)
    local look, list = assert(vitals.look(zk.runtime, servers.find(shell_of({ endpoint }).shell))), {}
    for i, record in ipairs(look.records) do
      list[i] = record.mode
    end
    assert.is_true(vitals.verdict(look.records))
    return table.concat(list, " ")
  end

  local WITHOUT_PORTS = list_of("127.0.0.1", "127.0.0.2", "127.0.0.3")
  local WITH_PORTS = WITHOUT_PORTS:gsub("\n", ";" .. apache.unused_port() .. "\n")

  for _, case in ipairs({
    { "leader unknown unknown", { "leader", list = WITHOUT_PORTS, learners = 2 } },
    { "leader unknown unknown", { "leader", list = WITHOUT_PORTS, learners = 1 } },
    { "leader unknown unknown", { "leader", list = WITHOUT_PORTS } },
    { "follower unknown unknown", { "follower", list = WITHOUT_PORTS } },
    { "leader down down", { "leader", list = WITHOUT_PORTS, learners = 0 } },
    { "leader unreachable unreachable", { "leader", list = WITH_PORTS, learners = 2 } },
    { "follower unknown unknown", { "follower", list = WITH_PORTS } },
    { "leader down down", { "leader", list = WITH_PORTS } },
  }) do
    it("are down only if their address is known or the leader misses them: " .. case[1], function()
      case[2].port = apache.unused_port()
      assert.equal(case[1], modes(start(case[2])))
    end)
  end

  it("are not down if they refuse a connection while the others follow a leader #once", function()
    local endpoints = start_all({ { "follower" }, { "follower" }, { "leader" } })
    running[3].answers.srvr = "" -- as at maxClientCnxns
    local records = assert(vitals.look(zk.runtime, endpoints)).records
    assert.same({ "unknown", true }, { records[3].mode, (vitals.verdict(records)) })
    assert.matches("closes connections immediately", select(4, shell_of(endpoints):run("doctor -q")))
  end)

  it("are not all of the ensemble if members share a machine and name no client port #once", function()
    local endpoint = start({ "follower", list = list_of("127.0.0.1", "127.0.0.1", "127.0.0.1") })
    local desk = shell_of({ endpoint })
    assert(desk:run("status"))
    assert.matches("2 of 3 members were not queried", desk.said, 1, true)
    assert.matches("the leader was not queried", assert(vitals.look(zk.runtime, { endpoint })).unseen, 1, true)
  end)

  it("do not include another server that answers at a guessed port", function()
    local stranger = start({ "standalone" })
    local member = start({ "leader", list = list_of("localhost", "zk2"), port = stranger:match("%d+$") })
    assert.equal("leader unknown", modes(member))
  end)
end)
