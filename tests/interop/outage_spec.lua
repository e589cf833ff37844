-- A lock holder with default settings keeps its child process through faults of real servers and connections.
-- The outage follows a renewal, which leaves a busy machine 5 s. tests/sim/outage_trial.lua has the other phases.
local apache = require("support.apache")
local facades = require("zklua.facade")
local proxy = require("support.proxy")
local runtimes = require("zklua.runtime")
local zkserver = require("support.zkserver")

local OUTAGE = 24

describe("a child process under a lock #once #slow", function()
  local zk, started

  before_each(function()
    zk, started = facades.new(runtimes.new({ log = function() end })), {}
  end)

  after_each(function()
    zk.runtime:close(1)
    for _, one in ipairs(started) do
      one:stop()
    end
  end)

  local function keep(one)
    started[#started + 1] = one
    return one
  end

  -- Calls fault(true), and fault(false) after the outage. The child outlasts the lease that it began with.
  local function survives(name, servers, fault)
    local c = assert(zk.connect(servers.connect_string))
    assert.equal(30, c:session().timeout)
    return function()
      local ok, result = c:lock(apache.fresh_path("outage")):with(function()
        assert(c:sync("/"))
        fault(true)
        zk.spawn(function()
          zk.sleep(OUTAGE)
          fault(false)
        end)
        return assert(zk.run({ "sleep", "31" })).code
      end)
      assert.same({ true, 0 }, { ok, result }, name)
    end
  end

  local function hangs(one)
    return function(is_on) one[is_on and "pause" or "resume"](one) end
  end

  it("survives an outage of 24 s, and the election after a leader hangs", function()
    local cases = {}
    for kind, command in pairs({ apache = false, zklua = zkserver.command }) do
      local server = keep(apache.start({ command = command or nil }))
      local hung, closing = keep(proxy.start(server)), keep(proxy.start(server))
      cases[#cases + 1] = { kind .. ": a proxy hangs", hung, hangs(hung) }
      cases[#cases + 1] = { kind .. ": a proxy closes connections", closing, function(is_on)
        closing:refuse(is_on)
        closing:cut()
      end }
      local ensemble = keep(apache.ensemble(3, { command = command or nil }))
      cases[#cases + 1] = { kind .. ": the leader hangs", ensemble, hangs(ensemble:leader()) }
    end
    local tasks = {}
    for i, case in ipairs(cases) do
      tasks[i] = zk.spawn(survives(case[1], case[2], case[3]))
    end
    for _, task in ipairs(tasks) do
      assert(task:wait())
    end
  end)
end)
