-- Members with reconfigEnabled=true change their list while they run.
local group = require("c.ensemble.group")
local leaders = require("support.leader")

local line, reconfig, create, codes = group.line, group.reconfig, group.create, group.codes
local THREE = "1 following, 2 following, 3 leading"
local FIVE = THREE .. ", 4 following, 5 following"

--- Server 3 leads; `...` follow without a vote.
local function three(...)
  local g = group.new({ 1, 2, 3 })
  for _, id in ipairs({ ... }) do
    g:start(id, { 1, 2, 3, id })
  end
  g:wait(1)
  return g
end

local function change(g, at, joining, leaving)
  local client = g:client(at)
  reconfig(client, joining, leaving)
  g:wait(0.01)
  assert.same({ 0 }, codes(client))
  return client
end

--- Whether a write at server `id` is acknowledged.
local function writes(g, id, path)
  local client = g:client(id)
  create(client, path)
  g:settle()
  return codes(client)[1] == 0
end

--- The servers in the list, which all running servers have to agree on.
local function listed(g)
  local text
  for id, one in pairs(g.hosts) do
    text = text or one.member:list()
    assert.equal(text, (one.member:list()))
    local node = one:nodes()["/zookeeper/config"]
    assert.same({ text, g:status(id).list_version }, { node.data, node.mzxid })
    assert.equal("# committed\n" .. text .. "\n", g.disks[id].lists)
  end
  return (text:gsub("server%.(%d+)=[^\n]*\n", "%1"):gsub("version=.*", ""))
end

local function elections(g, id)
  return select(2, g.hosts[id]:told("state"):gsub("looking", ""))
end

describe("the first leader", function()
  it("gives the list a version, which a joining server adopts", function()
    local g = three(4)
    assert.equal(THREE .. ", 4 following", g:roles())
    assert.equal("123", listed(g))
    assert.same({ 2 ^ 32, false }, { g:status(4).list_version, g:status(4).voter })
    assert.equal("", g.hosts[3]:told("refused") .. g.hosts[4]:told("refused"))
  end)
end)

describe("a reconfig", function()
  it("adds voters without a disconnection, and they count from then on", function()
    local g = three(4, 5)
    assert.is_nil(change(g, 1, line(4) .. "," .. line(5)).ended)
    assert.equal(FIVE, g:roles())
    assert.equal("12345", listed(g))
    g:kill(1)
    g:kill(2)
    assert.is_true(writes(g, 4, "/a"))
  end)

  it("fails with RECONFIGINPROGRESS while another one is not committed", function()
    for _, at in ipairs({ 1, 3 }) do
      local g = three(4, 5)
      local client = g:client(at)
      reconfig(client, line(4))
      reconfig(client, line(5))
      g:wait(0.01)
      assert.same({ 0, -14 }, codes(client))
      assert.equal("1234", listed(g))
    end
  end)

  it("removes a voter, which follows on without a vote", function()
    local g = three()
    change(g, 1, nil, "1")
    assert.equal(THREE, g:roles())
    assert.equal("23", listed(g))
    g:kill(2)
    g:wait(30)
    assert.equal("", g:roles())
  end)

  for name, stalled in pairs({ old = { 1, 2 }, new = { 4, 5 } }) do
    it("and the write after it wait for the " .. name .. " quorum", function()
      local g = three(4, 5)
      local client = g:client(3)
      g.stalled = { [stalled[1]] = true, [stalled[2]] = true }
      reconfig(client, line(4) .. "," .. line(5), "1,2")
      create(client, "/a")
      g:wait(1)
      assert.same({}, codes(client))
      assert.equal(g:status(3).proposed_version, g:status(3).held.zxid)
      g.stalled[stalled[1]] = nil
      g:settle()
      assert.same({ 0, 0 }, codes(client))
    end)
  end

  for _, case in ipairs({ { at = 3, slow = 3 }, { at = 1, slow = 3 }, { at = 1, slow = 1 } }) do
    it(("is answered at server %d only after server %d has stored its commit"):format(case.at, case.slow), function()
      local g = three(4, 5)
      local client = g:client(case.at)
      g.stalled = { [4] = true, [5] = true }
      reconfig(client, line(4) .. "," .. line(5), "1,2")
      g:wait(0.01)
      g.stalled = { [case.slow] = true }
      g:wait(0.01)
      assert.same({}, codes(client))
      g.stalled = {}
      g:wait(0.01)
      assert.same({ 0 }, codes(client))
      assert.equal("345", listed(g))
    end)
  end

  it("is answered at a follower that changes its role, once that has stored the commit", function()
    local g = three()
    local client = g:client(1)
    g.stalled = { [2] = true }
    reconfig(client, line(1, "observer"))
    g:wait(0.01)
    g.stalled = { [1] = true }
    g:wait(1)
    assert.same({}, codes(client))
    g.stalled = {}
    g:wait(0.01)
    assert.same({ 0 }, codes(client))
  end)

  it("stays committed at a leader that loses its quorum while it stores the commit", function()
    local g = three(4, 5)
    local client = g:client(3)
    g.stalled = { [4] = true, [5] = true }
    reconfig(client, line(4) .. "," .. line(5), "1,2")
    g:wait(0.01)
    g.stalled = { [3] = true }
    g:wait(0.01)
    g:kill(1)
    g:kill(2)
    g:wait(0.01)
    g.stalled = {}
    g:wait(5)
    assert.equal("345", listed(g))
    assert.is_true(writes(g, 4, "/a"))
  end)

  it("turns a follower into an observer and back, without an election", function()
    local g = three()
    change(g, 1, line(1, "observer"))
    assert.equal("1 observing, 2 following, 3 leading", g:roles())
    change(g, 1, line(1))
    assert.equal(THREE, g:roles())
    assert.same({ 1, 1 }, { elections(g, 1), g:status(3).epoch })
    g:kill(2)
    assert.is_true(writes(g, 1, "/a"))
  end)

  for _, case in ipairs({
    { "removes the leader", "following", nil, "3" },
    { "makes the leader an observer", "observing", line(3, "observer") },
    { "moves the leader's quorum port", "following", line(3, nil, 2889) },
  }) do
    for _, at in ipairs({ 1, 3 }) do
      it(("that %s is answered at server %d, and hands over without an election"):format(case[1], at), function()
        local g = three(4)
        change(g, 3, line(4, "observer"))
        change(g, at, case[3], case[4])
        assert.matches("leading", g:roles())
        assert.matches("^1 %a+, 2 %a+, 3 " .. case[2] .. ", 4 observing$", g:roles())
        assert.same({ 1, 1, 1 }, { elections(g, 1), elections(g, 2), elections(g, 3) })
        assert.is_true(writes(g, 3, "/a"))
      end)
    end
  end

  it("replaces every server", function()
    local g = three(4, 5)
    assert.is_true(writes(g, 1, "/a"))
    change(g, 4, line(4) .. "," .. line(5), "1,2,3")
    for id = 1, 3 do
      g:kill(id)
    end
    assert.is_true(writes(g, 5, "/a/b"))
    assert.equal("45", listed(g))
  end)

  it("leads to an election if the designated leader is gone", function()
    local elected = 0
    for _, killed in ipairs({ 1, 2, 4, 5 }) do
      local g = three(4, 5)
      change(g, 3, line(4) .. "," .. line(5))
      reconfig(g:client(3), nil, "3")
      g:settle()
      g:kill(killed)
      g:wait(3)
      assert.is_true(writes(g, 3, "/a"))
      elected = elected + (g.hosts[3]:told("lost"):find("designated it, but it does not lead") and 1 or 0)
    end
    assert.equal(1, elected)
  end)

  it("has a zxid above the version of a list that is older than the data", function()
    local g = group.new({})
    for id = 1, 3 do
      g:start(id, { 1, 2, 3 }, 0x700000005)
    end
    g:wait(1)
    change(g, 1, nil, "1")
    assert.same({ 8, "23" }, { g:status(3).epoch, listed(g) })
  end)

  it("outlasts a restart of all servers with their old configuration", function()
    local g = three(4, 5)
    change(g, 3, line(4) .. "," .. line(5), "1,2")
    for id = 1, 5 do
      g:kill(id)
    end
    g:start(1)
    g:start(2)
    g:wait(30)
    assert.equal("", g:roles())
    g:start(4)
    g:start(5)
    g:wait(3)
    assert.equal("1 following, 2 following, 4 following, 5 leading", g:roles())
  end)

  it("reaches a server that was down through the election", function()
    local g = three(4, 5)
    g:kill(1)
    change(g, 3, line(4) .. "," .. line(5), "3")
    g:kill(3)
    g:start(1)
    g:wait(3)
    assert.matches("^1 following", g:roles())
    assert.equal("1245", listed(g))
  end)
end)

describe("a reconfig whose leader dies", function()
  local NEW_LEADER = leaders.int(10) .. leaders.int(2) -- of epoch 2
  local UP_TO_DATE = leaders.int(12) .. leaders.long(-1)

  --- It would replace server 1 and 2 by 4 and 5. `stalled` have not stored it.
  local function interrupted(stalled)
    local g = three(4, 5)
    local client = g:client(3)
    g.stalled = stalled
    reconfig(client, line(4) .. "," .. line(5), "1,2")
    g:settle()
    for id = 1, 5 do
      g:kill(id)
    end
    return g
  end

  local function restart(g, ...)
    for _, id in ipairs({ ... }) do
      g:start(id)
    end
    g:wait(10)
  end

  it("is completed by a leader that has it, only with both quorums", function()
    local g = interrupted({ [4] = true, [5] = true })
    restart(g, 1, 2)
    assert.equal("", g:roles())
    restart(g, 4, 5)
    assert.matches("^1 following, 2 following, 4 %a+, 5 %a+$", g:roles())
    assert.equal("345", listed(g))
  end)

  it("is dropped by a leader that lacks it", function()
    local g = interrupted({ true, true })
    restart(g, 4, 5)
    assert.equal("", g:roles())
    restart(g, 1, 2)
    restart(g, 3)
    assert.equal("1 following, 2 leading, 3 following, 4 following, 5 following", g:roles())
    assert.equal("123", listed(g))
  end)

  it("is dropped by a leader that has stored the list but not the transaction", function()
    local g = interrupted({ true, true })
    table.remove(g.disks[3].entries) -- the power failed between the list and its transaction
    restart(g, 1, 3, 4, 5)
    assert.equal("1 following, 3 leading, 4 following, 5 following", g:roles())
    assert.equal("123", listed(g))
  end)

  it("is dropped by a server that has truncated the transaction and crashed before NEWLEADER", function()
    local g = interrupted({ true, true, false, true, true })
    restart(g, 1, 2)
    assert.is_true(writes(g, 1, "/a"))
    g.withheld = { [3] = NEW_LEADER }
    g:start(3)
    g:wait(1)
    for id = 1, 3 do
      g:kill(id)
    end
    assert.matches("# proposed", g.disks[3].lists)
    assert.is_true(g.disks[3].entries[#g.disks[3].entries].zxid < 2 * 2 ^ 32)
    g.withheld = {}
    restart(g, 1, 3)
    assert.equal("1 leading, 3 following", g:roles())
    assert.equal("123", listed(g))
  end)

  it("is completed although a server that gets a weight has a later epoch than the new leader", function()
    local g = group.new({ 1, 2, 3, 4 })
    local client = g:client(4)
    local function weigh(weight)
      group.replace(client, { line(1), line(2), line(3), line(4), "group.1=1:2:3:4", "weight.1=" .. weight })
      g:settle()
    end
    weigh(0)
    g.stalled = { true }
    weigh(5)
    assert.same({ 0 }, codes(client))
    for id = 1, 4 do
      g:kill(id)
    end
    g.withheld = { [2] = NEW_LEADER, [3] = NEW_LEADER }
    restart(g, 1, 2, 3, 4)
    assert.same({ 2, 1, 1 }, { g:status(1).epoch, g:status(2).epoch, g:status(3).epoch })
    for id = 2, 4 do
      g:kill(id)
    end
    g.withheld = {}
    restart(g, 2, 3)
    g:wait(60)
    assert.matches("^1 %a+, 2 %a+, 3 %a+$", g:roles())
  end)

  it("leaves one leader if a server logs the next epoch and crashes before NEWLEADER", function()
    local g = interrupted({ true, true, false, true, true })
    table.remove(g.disks[3].entries)
    g.withheld, g.stalled = { UP_TO_DATE, NEW_LEADER }, { [2] = true }
    for id = 1, 5 do
      g:start(id)
    end
    g:wait(1)
    g.stalled = {}
    g:settle()
    g:kill(1)
    g:kill(2)
    g.withheld = {}
    g.disks[2].current_epoch = math.floor(g.disks[2].entries[#g.disks[2].entries].zxid / 2 ^ 32) -- as the store does
    for id = 3, 5 do
      g:cut(1, id)
      g:cut(2, id)
    end
    restart(g, 1, 2)
    assert.equal(1, select(2, g:roles():gsub("leading", "")), g:roles())
  end)
end)
