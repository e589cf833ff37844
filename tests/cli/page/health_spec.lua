-- The health of the servers, as the header of the web UI gets it.
local apache = require "support.apache"
local desks = require "cli.page.desk"
local health = require "zklua.cli.page.health"
local places = require "support.local"
local visitors = require "support.visitor"
local zk = require "zklua"
local zkserver = require "support.zkserver"

describe("the health of a sample", function()
  local THREE = { {}, {}, {} }

  local function up(mode, extra)
    extra = extra or {}
    extra.mode = mode
    return extra
  end

  local function out(mode)
    return { mode = mode, problem = "no answer" }
  end

  local function of(records, members, is_complete)
    local seen = {}
    for i, record in ipairs(records) do
      record.server = "zk" .. i
      seen[i] = { record = record }
    end
    return health.of({ records = records, seen = seen, endpoints = { members = members }, unasked = 0,
      is_complete = is_complete ~= false }, false)
  end

  for name, case in pairs({
    ["counts a member that only the leader reaches"] =
      { "healthy", "3 of 3 serving", { up("leader"), up("follower"), out("unreachable") }, THREE },
    ["does not call a member down that may be serving"] =
      { "unknown", "1 of 3 serving, 2 unknown", { up("leader"), out("unknown"), out("silent") }, THREE },
    ["is unknown if no server reports its state"] = { "unknown", "Health unknown", { out("silent") } },
    ["tells a missing leader from a missing quorum"] =
      { "failed", "No leader: 0 of 3 serving", { out("looking"), out("looking"), out("down") }, THREE },
    ["leaves out second addresses and former members"] = { "healthy", "3 of 3 serving", { up("leader"), up("follower"),
      up("follower"), up("follower", { alias_of = "zk2" }), { mode = "down", problem = "gone", member = false } },
      THREE },
  }) do
    it(name, function()
      local found = of(case[3], case[4])
      assert.same({ case[1], case[2] }, { found.state, found.text })
    end)
  end

  it("is unknown without a member list, and says why", function()
    local found = of({ up("follower") }, nil, false)
    assert.same({ "unknown", "1 of 1 named servers serving" }, { found.state, found.text })
    assert.matches("the member list is not available", found.details[1])
  end)

  it("is pending before the first one", function()
    assert.is_true(health.of(nil, true).is_pending)
  end)
end)

describe("the health in the header #once", function()
  local started

  before_each(function()
    started = {}
  end)

  after_each(function()
    for i = #started, 1, -1 do
      (started[i].stop or started[i].close)(started[i])
    end
  end)

  local function keep(one)
    started[#started + 1] = one
    return one
  end

  local function start_ensemble(count, options)
    options = options or {}
    options.ours, options.tick_time = { true, true, true, true }, 200
    local ensemble = keep(apache.ensemble(count, options))
    local followers = {}
    for _, server in ipairs(ensemble.servers) do
      followers[#followers + 1] = server:mode() == "follower" and server or nil
    end
    return ensemble, followers
  end

  -- Returns a function that takes samples until the health is the expected one.
  local function watch(servers)
    local desk = keep(desks.new(assert(zk.connect(servers, { wait = false }))))
    return function(state, text)
      return desk:look("servers", nil, function(data)
        return data.health.state == state and data.health.text == text
      end).health, desk
    end
  end

  it("follows an ensemble through a hung member, a stopped member and the loss of its quorum #heavy", function()
    local ensemble, followers = start_ensemble(3)
    local becomes = watch(ensemble.connect_string)
    assert.same({}, becomes("healthy", "3 of 3 serving").details)
    followers[1]:pause()
    assert.matches(followers[1].connect_string .. ": no response", becomes("degraded", "2 of 3 serving").details[1], 1,
      true)
    followers[1]:kill()
    assert.matches("connection refused", becomes("degraded", "2 of 3 serving").details[1])
    followers[2]:kill()
    assert.matches("reads and writes are unavailable", becomes("failed", "No quorum: 0 of 3 serving").details[1])
    followers[1]:restart()
    followers[2]:restart()
    becomes("healthy", "3 of 3 serving")
  end)

  it("counts the voters separately if there are observers #heavy", function()
    local ensemble = start_ensemble(4, { observers = { [4] = true } })
    local becomes = watch(ensemble.connect_string)
    becomes("healthy", "4 of 4 serving")
    ensemble.servers[4]:kill()
    becomes("degraded", "3 of 4 serving (3 of 3 voters)")
  end)

  it("counts members that are not named, and does not call them down #heavy", function()
    local _, followers = start_ensemble(3, { config = { ["4lw.commands.whitelist"] = "srvr" } })
    local found = watch(followers[1].connect_string)("unknown", "1 of 3 serving, 2 unknown")
    assert.matches("list them with -s", found.details[1], 1, true)
  end)

  it("reports two standalone servers as inconsistent #heavy", function()
    local one, other = keep(zkserver.start()), keep(zkserver.start())
    local becomes = watch(one.connect_string .. "," .. other.connect_string)
    assert.matches("both standalone", becomes("failed", "Inconsistent: 2 of 2 named servers serving").details[1])
  end)

  it("is unknown if the session works but no server answers a four-letter command", function()
    local server = keep(zkserver.start())
    local becomes = watch(server.connect_string)
    server:kill()
    local _, desk = becomes("unknown", "Health unknown") -- the desk never loses its session
    assert.equal("No server reachable", health.of(desk.page.latest, false).text)
  end)

  local function reports(visitor, text)
    assert(apache.wait_for(60, function() return visitor:json("health").text == text end), text)
  end

  it("needs no Servers view, and follows a standalone server that stops and starts #heavy", function()
    local server = keep(zkserver.start({ config = { ["4lw.commands.whitelist"] = "ruok" } }))
    local visitor = keep(visitors.start({ "-s", server.connect_string }))
    reports(visitor, "Standalone, serving")
    server:kill()
    reports(visitor, "No server reachable")
    server:restart()
    reports(visitor, "Standalone, serving")
  end)

  it("is known for memory: and local:", function()
    reports(keep(visitors.start({ "-s", "memory:" })), "Standalone, serving")
    local place = places.new()
    keep({ stop = function() place:remove() end })
    reports(keep(visitors.start({ "-s", place.servers })), "Standalone, serving")
  end)

  it("costs the servers no request #heavy", function()
    local server = keep(zkserver.start())
    local visitor = keep(visitors.start({ "-s", server.connect_string }))
    reports(visitor, "Standalone, serving")
    local function received()
      return tonumber(server:four_letter("srvr"):match("Received: (%d+)"))
    end
    local before = received()
    for _ = 1, 200 do
      visitor:json("health")
    end
    assert.is_true(received() - before < 100) -- the plots' samples and the session's pings continue
  end)
end)
