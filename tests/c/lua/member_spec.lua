-- A member of an ensemble as userdata: what a driver sees of it. What members do together is tried by
-- tests/sim/ensemble_trial.lua.
local core = require("zklua.core")

describe("server:member", function()
  local function lines(count)
    local list = {}
    for id = 1, count do
      list[id] = { id = id, host = "zk" .. id, quorum_port = 2888, election_port = 3888 }
    end
    return list
  end
  local function new(options)
    local server = core.server({ log = true, id = 1, history = 1000 })
    options = options or {}
    options.id, options.members = options.id or 1, options.members or lines(3)
    options.held = options.held or { zxid = 0 }
    return server:member(options), server
  end

  it("looks for a leader, with what the disk holds", function()
    local held = { accepted_epoch = 2097151, current_epoch = 2097150, zxid = 2097150 * 2 ^ 32 }
    local status = new({ held = held }):status()
    assert.equal("looking", status.state)
    assert.same(held, status.held) -- exact, also where numbers are doubles
  end)

  it("takes the transactions of its server", function()
    local _, server = new()
    assert.error_matches(function() server:next_txn() end, "belongs to a member")
    assert.error_matches(function() server:committed(0) end, "belongs to a member")
    assert.error_matches(function() server:start() end, "is already running")
    assert.error_matches(function() server:member({}) end, "is already running")
  end)

  it("lives as long as anybody knows it", function()
    local member = new()
    collectgarbage()
    collectgarbage()
    assert.equal("looking", member:status().state)
  end)

  it("refuses what it never gave", function()
    local member = new()
    assert.error_matches(function() member:connected(65536) end, "dial: is not in progress")
    assert.error_matches(function() member:feed(65536, "x") end, "channel: is closed")
    assert.error_matches(function() member:output(65536) end, "channel: is closed")
    assert.error_matches(function() member:done("renew", {}) end, "no such job")
    assert.error_matches(function() member:accept("client") end, "invalid option")
    member:closed(65536)
  end)

  for _, case in ipairs({
    { name = "an id that is no member's", { id = 4 }, "the id of one of the members expected" },
    { name = "an id above 254", { id = 255 }, "id" },
    { name = "no members", { members = {} }, "1 to 254 expected" },
    { name = "a member that is no table", { members = { 1 } }, "list of tables" },
    { name = "a member without a port", { members = { { id = 1, host = "zk1" } } }, "quorum_port" },
    { name = "a zxid that no double holds", { held = { zxid = 2 ^ 54 } }, "zxid" },
  }) do
    it("refuses " .. case.name, function()
      assert.error_matches(function() new(case[1]) end, case[2])
    end)
  end
end)
