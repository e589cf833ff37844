--- Elections with a member whose disk is empty, in virtual time. autocreate_spec.lua has real processes.
local group = require("c.ensemble.group")
local host = require("c.ensemble.host")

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
