-- Reconfigs with slow disks and partitions: when they are answered, and how a successor and its followers meet.
local group = require("c.ensemble.group")

local line, reconfig, create, codes = group.line, group.reconfig, group.create, group.codes

local function is_commit(job)
  return job.kind == "lists" and not job.payload:find("# proposed")
end

local function is_epochs(job)
  return job.kind == "epochs"
end

local function writes(g, id)
  local client = g:client(id)
  create(client, "/a")
  g:settle()
  return codes(client)[1] == 0
end

local function leaders(g)
  return select(2, g:roles():gsub("leading", ""))
end

describe("the reply to a reconfig", function()
  -- Server 5 leads. The reply needs a stored commit at `slow[1]`, and then `survivors` are a quorum.
  for i, case in ipairs({
    { what = "removes a follower", leaving = "4", at = 5, slow = { 1, 2, 3 }, survivors = { 1, 2, 3 } },
    { what = "removes the client's server", leaving = "4", at = 4, slow = { 1, 2, 3 }, survivors = { 1, 2, 3 } },
    { what = "keeps the client's server", joining = line(6), at = 4, slow = { 1, 2, 3, 6 },
      survivors = { 1, 2, 3, 6 } },
    { what = "comes from an observer", leaving = "3,4", at = 7, slow = { 1, 2 }, survivors = { 1, 2 } },
    { what = "removes the leader", leaving = "3,4,5", at = 5, slow = { 1, 2 }, survivors = { 1, 2 } },
    { what = "removes the leader and the client's server", leaving = "4,5", at = 4, slow = { 1, 2 },
      survivors = { 1, 2 } },
  }) do
    for name, older in pairs({ ["report it"] = {}, ["do not report it"] = { true, true, true, true, false, true } }) do
      local tag = i > 1 and " #heavy" or ""
      it(("that %s waits until its commit is in every quorum, if followers %s" .. tag):format(case.what, name),
      function()
        local g = group.new({ 1, 2, 3, 4, 5 }, { old = older })
        g:start(6, { 1, 2, 3, 4, 5, 6 })
        g:start(7, { 1, 2, 3, 4, 5, 7 })
        g:wait(1)
        reconfig(g:client(5), line(7, "observer"))
        g:wait(1)
        local client = g:client(case.at)
        for _, id in ipairs(case.slow) do
          g.slow[id] = is_commit
        end
        reconfig(client, case.joining, case.leaving)
        g:wait(1)
        assert.same({}, codes(client))
        g.slow[case.slow[1]] = nil
        g:wait(0.01)
        assert.same({ 0 }, codes(client))
        for id = 1, 7 do
          g:kill(id)
        end
        for _, id in ipairs(case.survivors) do
          g:start(id)
        end
        g:wait(5)
        assert.is_true(writes(g, 2))
      end)
    end
  end

  it("needs no further transaction if the followers report", function()
    local g = group.new({ 1, 2, 3, 4 })
    local client = g:client(4)
    reconfig(client, nil, "3")
    g:wait(1)
    assert.same({ { 0 }, g:status(4).list_version }, { codes(client), g:status(4).held.zxid })
  end)

  it("is not sent by a removed leader whose followers crash before they have stored the commit", function()
    local g = group.new({ 1, 2, 3 })
    local client = g:client(3)
    g.slow = { is_commit, is_commit }
    reconfig(client, nil, "3")
    g:wait(0.1)
    g:kill(1)
    g:kill(2)
    g:wait(1)
    assert.same({ {}, "following" }, { codes(client), g:status(3).state })
  end)

  it("is given up by a removed leader after syncLimit", function()
    local g = group.new({ 1, 2, 3 })
    local client = g:client(3)
    g.slow = { is_commit, is_commit }
    reconfig(client, nil, "3")
    g:wait(9.9)
    assert.equal("leading", g:status(3).state)
    g:wait(0.2)
    assert.same({ {}, "following" }, { codes(client), g:status(3).state })
  end)
end)

describe("a leader that serves", function()
  it("steps down when an election message has a newer committed list", function()
    local g = group.new({ 1, 2, 3 })
    g:start(4, { 2, 3, 4, 5 }, 0x200000005)
    g:wait(0.1)
    assert.matches("another server has a newer member list", g.hosts[3]:told("lost"))
    assert.equal(0x200000005, g:status(3).list_version)
  end)

  it("continues when that is only a later first version", function()
    local g = group.new({ 1, 2, 3 })
    g:start(4, { 1, 2, 3, 4 }, 0x200000000)
    g:wait(1)
    assert.same({ "", 1 }, { g.hosts[3]:told("lost"), g:status(3).epoch })
  end)
end)

describe("after a reconfig that removes the leader", function()
  -- Returns the group and the designated leader.
  local function handed_off(ids, slow, options)
    local g = group.new(ids, options)
    local client = g:client(#ids)
    for id = 1, #ids - 1 do
      g.slow[id] = function(job)
        return slow(job, g:status(id))
      end
    end
    reconfig(client, nil, tostring(#ids))
    g:wait(0.3)
    return g, g:status(#ids).leader
  end

  local function is_successors_epoch(job, status)
    return is_epochs(job) and status.state == "leading"
  end

  it("a follower returns to a successor that is slow to store its epoch", function()
    local g, successor = handed_off({ 1, 2, 3 }, is_successors_epoch)
    g:wait(2.7)
    assert.same({ "following", successor }, { g:status(3 - successor).state, g:status(3 - successor).leader })
    g.slow = {}
    g:wait(0.01)
    assert.same({ true, 2 }, { writes(g, 1), g:status(1).epoch })
  end)

  for _, seconds in ipairs({ 1, 2, 3, 5, 8 }) do
    for _, id in ipairs({ 1, 2 }) do
      for name, slow in pairs({ commit = is_commit, epoch = is_epochs }) do
        it(("server %d needs %d s for the %s, and writes succeed soon after #heavy"):format(id, seconds, name),
        function()
          local g = group.new({ 1, 2, 3 })
          local client = g:client(3)
          g.slow[id] = slow
          reconfig(client, nil, "3")
          g:wait(seconds)
          g.slow = {}
          g:wait(3)
          assert.is_true(writes(g, 1))
        end)
      end
    end
  end

  it("the others elect a leader soon if the successor's disk hangs", function()
    local hung
    local g, successor = handed_off({ 1, 2, 3, 4 }, function(job, status)
      hung = hung or status.state == "leading" and status
      return is_successors_epoch(job, status) and status.leader == hung.leader
    end)
    g:wait(2)
    assert.equal(1, leaders(g))
    assert.is_true(writes(g, successor % 3 + 1))
  end)

  it("a successor leads again for a follower that still waits for it", function()
    local g, successor = handed_off({ 1, 2, 3 }, is_epochs, { old = { true, true } })
    g.slow[successor] = nil
    g:settle()
    g.withheld[3 - successor] = "never sent" -- it does not notice that its connection was closed
    g:kill(3)
    for _, channel in ipairs(g.hosts[successor]:open_channels()) do
      g.hosts[successor]:close(channel)
    end
    g:wait(4)
    assert.matches("leading.*looking.*leading", g.hosts[successor]:told("state"))
    assert.equal("following", g:status(3 - successor).state)
  end)
end)
