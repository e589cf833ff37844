local apache = require "support.apache"
local speakers = require "support.speaker"
local vitals = require "zklua.cli.admin.vitals"
local zk = require "zklua"

-- What a server says to `srvr`.
local function srvr(mode, fields)
  fields = fields or {}
  return ("Zookeeper version: %s, built on x\n%sLatency min/avg/max: 0/0.5/900\nReceived: %d\nSent: 1\n"
    .. "Connections: 5\nOutstanding: 0\nZxid: 0x%x\nMode: %s\nNode count: 5\n"):format(fields.version or "3.4.14-1",
    mode == "read-only" and "READ-ONLY mode; serving only read-only clients\n" or "", fields.received or 10,
    fields.zxid or 0x100000007, mode)
end

local NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n"

describe("the vitals of servers", function()
  local running = {}

  -- Servers that say so to `srvr`, and their endpoints.
  local function start(...)
    local endpoints = {}
    for i, text in ipairs({ ... }) do
      running[#running + 1] = speakers.start({ srvr = text })
      endpoints[i] = running[#running].endpoint
    end
    return endpoints
  end

  after_each(function()
    for i, server in pairs(running) do
      server:stop()
      running[i] = nil
    end
  end)

  local function look(endpoints, before)
    return assert(vitals.look(zk.runtime, endpoints, before))
  end

  -- The record of a member that does not serve, and gives this answer to `wait`.
  local function waiting_for(answer)
    local endpoints = start(srvr("leader"), srvr("follower"), NOT_SERVING)
    running[3].answers.wait = answer
    return look(endpoints).records[3]
  end

  it("tell how far each is behind the leader", function()
    local records = look(start(srvr("leader"), srvr("follower"), srvr("observer", { zxid = 0x100000003 }),
      srvr("follower", { zxid = 0x000000009 }))).records
    assert.same({ 0, 0, 4, 7 }, { records[1].behind, records[2].behind, records[3].behind, records[4].behind })
    assert.same({ 0x100000007, "3.4.14", 4 }, { records[1].zxid, records[1].version, records[1].connections })
  end)

  it("do not say that an ensemble has no majority of one server that has lost it", function()
    local lost = look(start(srvr("leader"), srvr("follower"), NOT_SERVING)).records[3]
    assert.equal("no leader", lost.mode)
    assert.matches("is running but not serving: it has no leader$", lost.problem)
  end)

  it("have the reason of one that tells what it waits for", function()
    local why = "LOOKING for a leader: 1 of 3 answers: zk2 refuses, zk3 does not resolve"
    local lost = waiting_for(why .. "\n")
    assert.equal("is running but not serving: LOOKING for a leader: 1 of 3 servers reachable; zk2: connection refused; "
      .. "zk3: cannot resolve the host name", vitals.reason(lost))
    assert.equal(why, lost.problem:match("not serving: (.*)"))
  end)

  it("have no reason that contains control characters", function()
    assert.equal("is running but not serving: it has no leader", vitals.reason(waiting_for("LOOKING\27[2J\nmore\n")))
  end)

  it("reword the reason of a server that is leaving its previous role", function()
    local lost = waiting_for("its last role ends\n")
    assert.equal("is running but not serving: it is preparing for a leader election", vitals.reason(lost))
  end)

  it("do not call a server behind that had only been asked first", function()
    local endpoints = start(srvr("leader"), srvr("follower", { zxid = 0x100000003 }))
    running[2].answers = setmetatable({}, { __index = function(_, word) -- each time it has two more
      return word == "srvr" and srvr("follower", { zxid = 0x100000003 + 4 * (running[2].asked.srvr - 1) }) or nil
    end })
    assert.equal(0, look(endpoints).records[2].behind)
  end)

  it("count the requests of clients between two looks, and survive a reset", function()
    local endpoints = start(srvr("standalone", { received = 1000 }))
    local first = look(endpoints)
    assert.is_nil(first.records[1].requests)
    assert.same({ mntr = true }, first.refused)
    running[1].answers.srvr = srvr("standalone", { received = 2001 })
    zk.sleep(0.1)
    local second = look(endpoints, first)
    assert.is_true(second.records[1].requests > 100 and second.records[1].requests <= 10000)
    assert.equal(1, running[1].asked.mntr) -- it has refused once
    running[1].answers.srvr = srvr("standalone", { received = 3 })
    assert.is_nil(look(endpoints, second).records[1].requests)
  end)

  it("say whether there is a majority", function()
    local down = "127.0.0.1:" .. apache.unused_port()
    for _, case in ipairs({
      { { srvr("leader"), srvr("follower"), NOT_SERVING } },
      { { srvr("standalone") } },
      { { srvr("follower") } }, -- of a leader that is not asked
      { { srvr("follower"), down } },
      { { NOT_SERVING, down }, "NOMAJORITY", "only 1 of the 2 servers queried is running, so reads and writes are" },
      { { NOT_SERVING, NOT_SERVING, down }, "NOMAJORITY", "no leader: 2 of the 3 servers queried are running" },
      { { srvr("read-only"), down }, "NOMAJORITY", "so writes are unavailable, and 1 server serves reads only" },
      { { NOT_SERVING }, "NOMAJORITY", "so reads and writes are unavailable" },
      { { down, "nobody.invalid:1" }, "NOTCONNECTED", "connection refused, and 1 more" },
      { { "HTTP/1.1 400 Bad Request" }, "NOTCONNECTED", "is not ZooKeeper" },
      { { "srvr is not executed because it is not in the whitelist.\n", down }, "NOAUTH",
        require("zklua.cli.admin.words").WHITELIST },
    }) do
      local endpoints = {}
      for i, text in ipairs(case[1]) do
        endpoints[i] = text:find("^%S+:%d+$") and text or start(text)[1]
      end
      local ok, message, code = vitals.verdict(look(endpoints).records)
      assert.same({ not case[2] or nil, case[2] }, { ok, code })
      assert.matches(case[3] or "", message or "", 1, true)
    end
  end)
end)
