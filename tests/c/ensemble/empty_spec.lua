--- Elections with a member whose disk is empty, in virtual time. autocreate_spec.lua has real processes.
local group = require("c.ensemble.group")
local host = require("c.ensemble.host")
local leaders = require("support.leader")

local THREE, FIVE = { 1, 2, 3 }, { 1, 2, 3, 4, 5 }
local WAITS = "this server has no data and does not vote"

local function without_data(accepted_epoch, current_epoch)
  return { base = host.BASE, entries = {}, accepted_epoch = accepted_epoch, current_epoch = current_epoch }
end

describe("an empty member", function()
  local g

  local function each(action, ...)
    for _, id in ipairs({ ... }) do
      g[action](g, id)
    end
  end

  local function wipe(id)
    g:kill(id)
    g.disks[id] = nil
  end

  local function create(id, path)
    local client = g:client(id)
    group.create(client, path)
    g:wait(0.1)
    return group.codes(client)[1]
  end

  local function assert_waits(...)
    g:wait(60)
    assert.equal("", g:roles())
    for _, id in ipairs({ ... }) do
      assert.matches(WAITS, g.hosts[id].member:why())
    end
  end

  local function assert_kept(id)
    g:wait(1.5)
    assert.equal(-110, create(id, "/order")) -- NODEEXISTS
  end

  --- Only 1 and 2 have the write. Then 1 is down, 2 is down and empty, and 3 is down.
  local function lose_one_copy(options)
    g = group.new(THREE, options)
    g:kill(3)
    g:wait(5)
    assert.equal(0, create(1, "/order"))
    g:kill(1)
    wipe(2)
  end

  for name, old in pairs({ zklua = {}, ["Apache ZooKeeper"] = { true, false, true } }) do
    it("elects no lagging member, and decides when the last voter appears, beside " .. name, function()
      lose_one_copy({ old = old })
      each("start", 2, 3)
      assert_waits(2)
      g:start(1)
      assert_kept(2)
      assert.equal("1 leading, 2 following, 3 following", g:roles())
    end)
  end

  it("waits after its first synchronization was interrupted", function()
    lose_one_copy()
    g.disks[2] = without_data(3, 0)
    each("start", 2, 3)
    assert_waits(2)
  end)

  it("ranks by its first snapshot before it has stored the leader's epoch", function()
    lose_one_copy()
    g.slow[2] = function(job) return job.kind == "renew" end
    g.slow[3] = function() return true end
    each("start", 1, 2, 3)
    g:wait(1)
    each("kill", 1, 3)
    g:wait(1)
    g.slow = {}
    g:wait(1)
    assert.same({ true, 0, 1 }, { g.disks[2].base.zxid > 0, g.disks[2].current_epoch, g.disks[3].current_epoch })
    g:start(3)
    g:wait(5)
    assert_kept(2)
  end)

  it("waits beside a member that has an epoch and no transaction", function()
    lose_one_copy()
    g.disks[3] = without_data(1, 1)
    each("start", 2, 3)
    assert_waits(2)
    g:start(1)
    assert_kept(2)
  end)

  it("elects the only member with data together with another empty one", function()
    lose_one_copy()
    g.disks[3] = nil
    each("start", 1, 2)
    assert_waits(2)
    g:start(3)
    assert_kept(3)
  end)

  it("elects no empty leader after it has heard of data", function()
    lose_one_copy()
    g.disks[3] = nil
    each("start", 1, 2)
    g:wait(1)
    g:kill(1)
    g:start(3)
    assert_waits(2)
    g:start(1)
    assert_kept(3)
  end)

  it("stops leading a new ensemble if it hears of data before a quorum has joined", function()
    lose_one_copy()
    g.disks[2], g.disks[3] = without_data(0, 0), without_data(0, 0)
    g.disks[2].lists, g.disks[3].lists = g.disks[1].lists, g.disks[1].lists -- a newer list would also end its term
    g.withheld[3] = leaders.int(11) .. leaders.int(0):rep(2) -- FOLLOWERINFO of an empty member
    each("start", 2, 3)
    g:wait(0.5)
    assert.same({ "leading", 0 }, { g:status(3).state, g.disks[3].accepted_epoch })
    g:start(1)
    g.slow[1] = function() return true end -- so that the empty members would complete their quorum first
    g:wait(0.1)
    g.withheld = {}
    g:wait(0.1)
    g.slow = {}
    g:wait(5)
    assert_kept(3)
  end)

  it("of five waits only while the missing voters can have the only copy", function()
    g = group.new(FIVE)
    each("kill", 4, 5)
    g:wait(5)
    assert.equal(0, create(1, "/order"))
    each("kill", 1, 2)
    wipe(3)
    each("start", 3, 4, 5)
    assert_waits(3)
    g:start(2)
    assert_kept(3)
  end)

  it("of four completes a quorum while one voter is missing", function()
    g = group.new({ 1, 2, 3, 4 })
    assert.equal(0, create(1, "/order"))
    g:kill(4)
    wipe(3)
    g:start(3)
    g:wait(5)
    assert_kept(3)
  end)

  it("of two rejoins the other", function()
    g = group.new({ 1, 2 })
    assert.equal(0, create(1, "/order"))
    wipe(2)
    g:start(2)
    g:wait(5)
    assert_kept(2)
  end)

  it("waits for no observer", function()
    g = group.new({ 1, 2, 3, 4 }, { observers = { [4] = true } })
    assert.equal(0, create(1, "/order"))
    each("kill", 1, 4)
    wipe(2)
    wipe(3)
    each("start", 1, 2, 3)
    assert_kept(2)
  end)

  it("waits for no voter of weight 0", function()
    g = group.new({ 1, 2, 3, 4 })
    local line = group.line
    group.replace(g:client(1), { line(1), line(2), line(3), line(4), "group.1=1:2:3:4", "weight.4=0" })
    g:wait(5)
    assert.equal(0, create(1, "/order"))
    each("kill", 1, 2, 3, 4)
    g.disks[2], g.disks[3] = nil, nil
    each("start", 1, 2, 3)
    assert_kept(2)
  end)

  it("waits for a voter that forms a quorum with it only in the proposed list", function()
    g = group.new(FIVE)
    local client = g:client(5)
    for _, id in ipairs(FIVE) do
      g.slow[id] = function(job) return job.kind == "lists" and not job.payload:find("# proposed") end
    end
    group.reconfig(client, nil, "1,2")
    g:wait(0.1)
    each("kill", 1, 2, 3, 4, 5)
    local lists = g.disks[3].lists -- the files beside zoo.cfg outlast the data directory
    assert.matches("# proposed", lists)
    g.disks[3] = without_data(0, 0)
    g.disks[3].lists = lists
    each("start", 1, 2, 3, 4)
    assert_waits(3)
    g:start(5)
    g:wait(5)
    assert.equal(0, create(3, "/order"))
  end)

  it("joins a new ensemble whose first two members have elected and restarted", function()
    g = group.new({})
    g:start(1, THREE)
    g:wait(30)
    g:start(2, THREE)
    g:wait(5)
    assert.equal(0, create(1, "/order"))
    g:kill(2)
    g:start(2)
    g:wait(5)
    assert_kept(2)
    g:start(3, THREE)
    assert_kept(3)
  end)

  it("starts a new ensemble whose first election was interrupted", function()
    g = group.new({})
    for _, id in ipairs(THREE) do
      g.disks[id] = without_data(1, 0)
      g:start(id, THREE)
    end
    g:wait(2)
    assert.equal("1 following, 2 following, 3 leading", g:roles())
  end)
end)
