-- Who counts in each of a leader's quorums, and what it commits for each combination of acknowledgements. In virtual
-- time, with scripted learners. The leader has the highest id of the voters, and the next id is a listed observer.
local group = require("c.ensemble.group")
local led = require("c.ensemble.led")

local zxid = led.zxid
local OP_SYNC, OP_PING, OP_RECONFIG = 9, 11, 16

local function ask(stage, client, xid, op, record)
  stage.server:feed(client, (">s4"):pack((">i4i4"):pack(xid, op) .. (record or "")))
end

--- The leader refuses this packet. It has one more turn before the connection is closed.
local function send_garbage(learner)
  learner.output = learner.output .. (">i4i8i4i4"):pack(1, 0, -2, 0)
end

local function set(learners, field, value)
  for _, learner in pairs(learners) do
    learner[field] = value
  end
end

--- Connects learners that never count, and then the followers `ids`. Returns all of them, in that order.
local function join(stage, ids, stops)
  local learners = {}
  for _, options in ipairs({
    { id = 1, observer = true }, { id = stage.id + 1 }, { id = 98 }, { id = 99, observer = true },
  }) do
    options.stops = stops
    learners[#learners + 1] = stage:join(options)
  end
  for _, id in ipairs(ids) do
    learners[#learners + 1] = stage:join({ id = id, stops = stops })
  end
  return learners
end

-- What needs a quorum. The learners do not answer the packet `stops` by themselves, `begin` runs when they have
-- connected, and `answer` sends the part of one of them.
local PROMISE = {
  name = "makes the epoch its current one", stops = "LEADERINFO",
  answer = function(learner)
    learner.leads = 2
    learner:say("ACKEPOCH", 0, (">i4"):pack(0))
  end,
  is_done = function(stage) return stage.held.current_epoch == 2 end,
}
local OPEN = {
  name = "opens the epoch", stops = "NEWLEADER",
  answer = function(learner)
    learner.holds = true
    learner:say("ACK", zxid(2, 0))
  end,
  is_done = function(stage) return stage:status().phase ~= "syncing" end,
}
local COMMIT = {
  name = "commits a write",
  begin = function(stage, learners)
    set(learners, "lazy", true)
    stage:create(stage.client, "/a")
  end,
  answer = function(learner) learner:say("ACK", learner.zxid) end,
  is_done = function(stage) return stage:answered(stage.client) == 2 end,
}
local CONFIRM = {
  name = "confirms a session",
  begin = function(stage, learners)
    set(learners, "stops", "PING")
    ask(stage, stage.client, -2, OP_PING)
  end,
  answer = function(learner) learner:say("PING", learner.last_ping or 0, "") end,
  is_done = COMMIT.is_done,
}

local function lines(...)
  local text = ""
  for _, id in ipairs({ ... }) do
    text = text .. group.line(id) .. "\n"
  end
  return text
end

local GROWING = "# committed\n" .. lines(1, 2, 3) .. "version=100000000\n"
  .. "# proposed\n" .. lines(1, 2, 3, 5, 6) .. "version=100000001\n"

-- With all of `followers`, and not without the last one, the leader has a quorum. With `replace`, and not without the
-- last one, the others have a quorum without the leader.
for _, ensemble in ipairs({
  { "3 voters", voters = 3, followers = { 2 }, replace = { 2, 1 } },
  { "4 voters", voters = 4, followers = { 2, 3 }, replace = { 2, 3, 1 } },
  { "5 voters", voters = 5, followers = { 4, 2 }, replace = { 4, 2, 3 } },
  { "3 voters that become 5, with the old quorum first,", lists = GROWING, followers = { 2, 5 },
    replace = { 2, 1, 5 } },
  { "3 voters that become 5, with the new quorum first,", lists = GROWING, followers = { 5, 6, 2 },
    replace = { 5, 6, 2, 1 } },
}) do
  describe("a leader of " .. ensemble[1], function()
    local function new_leader()
      return led.new({
        voters = ensemble.voters, accepted = 1, epoch = 1, lists = ensemble.lists,
        reconfig_enabled = ensemble.lists ~= nil,
      })
    end

    --- Connects all but the last of `ids`, and returns that one. It has a connection that has not said who it is.
    local function join_all_but_one(stage, ids)
      join(stage, table.move(ids, 1, #ids - 1, 1, {}))
      stage:join({ id = ids[#ids] }, "\0")
      return ids[#ids]
    end

    --- Returns a leader that lacks one answer for `step`, and the follower that owes it.
    local function one_short(step)
      local stage = new_leader()
      local learners = join(stage, ensemble.followers, step.stops)
      if step.begin then
        stage.client = stage:connect()
        step.begin(stage, learners)
        stage:turn()
      end
      local last = table.remove(learners)
      for _, learner in ipairs(learners) do
        step.answer(learner)
      end
      stage:turn()
      assert.is_false(step.is_done(stage))
      assert.same({}, stage:told("refused"))
      return stage, last
    end

    local function join_and_fail(stage, id)
      stage.still = true
      send_garbage(stage:join({ id = id }))
      stage.still = false
      stage:turn()
    end

    it("chooses an epoch when a quorum has connected", function()
      local stage = new_leader()
      local last = join_all_but_one(stage, ensemble.followers)
      join_and_fail(stage, last)
      assert.equal(1, stage.held.accepted_epoch)
      stage:join({ id = last, stops = "LEADERINFO" })
      assert.same({ accepted_epoch = 2, current_epoch = 1, zxid = 0 }, stage.held)
    end)

    it("stops leading if its disk is slow and a quorum of other voters has connected", function()
      local stage = new_leader()
      stage.disk = false
      local last = join_all_but_one(stage, ensemble.replace)
      stage:wait(2)
      join_and_fail(stage, last)
      assert.equal("leading", stage:status().state)
      stage:join({ id = last })
      assert.equal("settling", stage:status().state)
    end)

    for _, step in ipairs(ensemble.lists and { PROMISE, OPEN } or { PROMISE, OPEN, COMMIT, CONFIRM }) do
      it(step.name .. " when a quorum has answered", function()
        local stage, last = one_short(step)
        last.deaf = step == OPEN -- it does not know the commit of a list
        step.answer(last)
        stage:turn()
        assert.is_true(step.is_done(stage))
      end)

      it("does not count a follower that it is disconnecting when it " .. step.name, function()
        local stage, last = one_short(step)
        step.answer(last)
        send_garbage(last)
        stage:turn()
        assert.is_true(last.closed)
        assert.is_false(step.is_done(stage))
      end)
    end
  end)
end

describe("a leader", function()
  for name, options in pairs({
    ["had accepted the epoch before"] = { id = 2, accepted = 1 }, ["has no data"] = { id = 2, zxid = -1 },
  }) do
    it("counts a follower that " .. name .. " for everything but the epoch", function()
      local stage = led.new()
      local other = stage:join({ id = 1, stops = "LEADERINFO" })
      stage:join(options)
      assert.equal(0, stage.held.current_epoch)
      other:say("ACKEPOCH", 0, (">i4"):pack(0))
      other.deaf = true
      stage:turn()
      assert.equal("serving", stage:status().phase)
      stage:leave(other)
      assert.equal(1, stage:answered(stage:connect()))
    end)
  end

  it("counts a follower's acknowledgements only after that of NEWLEADER", function()
    local stage = led.new()
    local one = stage:join({ id = 1 })
    local client = stage:connect()
    one.lazy = true
    stage:create(client, "/a")
    stage:turn()
    local two = stage:join({ id = 2, accepted = 1, epoch = 1, zxid = one.zxid, stops = "NEWLEADER" })
    two:say("ACK", one.zxid)
    stage:turn()
    assert.same({ 1, {} }, { stage:answered(client), stage:told("refused") })
    two.holds = true
    two:say("ACK", zxid(1, 0))
    stage:turn()
    assert.equal(2, stage:answered(client))
  end)

  it("counts a follower once when a new connection replaces its old one", function()
    local stage = led.new({ voters = 5 })
    local one, two = stage:join({ id = 1 }), stage:join({ id = 2 })
    local client = stage:connect()
    two.lazy = true
    stage:create(client, "/a")
    stage:turn()
    one.mute = true
    stage:wait(2)
    stage:join({ id = 1, accepted = 1, epoch = 1, zxid = one.zxid })
    assert.same({ true, 1 }, { one.closed, stage:answered(client) })
  end)

  it("confirms no session with a follower that it is disconnecting, although it still has a quorum", function()
    local stage = led.new()
    local learners = { stage:join({ id = 1 }), stage:join({ id = 2 }) }
    stage.client = stage:connect()
    CONFIRM.begin(stage, learners)
    stage:turn()
    CONFIRM.answer(learners[1])
    send_garbage(learners[1])
    stage:turn()
    assert.same({ "serving", false }, { stage:status().phase, CONFIRM.is_done(stage) })
  end)

  it("counts the answer to a later round for an earlier one", function()
    local stage = led.new({ voters = 5 })
    local one, two = stage:join({ id = 1 }), stage:join({ id = 2 })
    local client = stage:connect()
    two.stops = "PING"
    for _ = 1, 2 do
      ask(stage, client, 1, OP_SYNC, (">s4"):pack("/"))
      stage:turn()
    end
    assert.same({ two.last_ping - 1, 1 }, { one.last_ping, stage:answered(client) })
    CONFIRM.answer(two)
    stage:turn()
    assert.equal(2, stage:answered(client))
  end)

  it("opens the epoch with an observer that the proposed list makes a voter", function()
    local stage = led.new({ accepted = 1, epoch = 1, lists = GROWING, reconfig_enabled = true })
    local learners = {
      stage:join({ id = 2, stops = "NEWLEADER" }), stage:join({ id = 5, observer = true, stops = "NEWLEADER" }),
    }
    for _, learner in ipairs(learners) do
      assert.equal("syncing", stage:status().phase)
      learner.deaf = true
      OPEN.answer(learner)
      stage:turn()
    end
    assert.equal(zxid(1, 1), stage:status().list_version)
  end)

  local RECONFIGURE = {
    name = "commits the change", begin = function(_, learners) set(learners, "deaf", true) end, answer = COMMIT.answer,
    is_done = function(stage) return stage:status().proposed_version == 0 end,
  }
  for _, step in ipairs({ RECONFIGURE, CONFIRM }) do
    for _, order in ipairs({ { 2, 5 }, { 5, 6, 2 } }) do
      it(("whose 3 voters become 5 %s only with both quorums: %s"):format(step.name, table.concat(order, ", ")),
        function()
          local stage, learners = led.new({ reconfig_enabled = true }), {}
          for _, id in ipairs({ 1, 2, 5, 6 }) do
            learners[id] = stage:join({ id = id })
          end
          local admin = stage:connect()
          stage.client = stage:connect()
          set(learners, "lazy", true)
          ask(stage, admin, 1, OP_RECONFIG, (">s4i4i4i8"):pack(group.line(5) .. "," .. group.line(6), -1, -1, -1))
          stage:turn()
          assert.is_false(RECONFIGURE.is_done(stage))
          step.begin(stage, learners)
          for _, id in ipairs(order) do
            stage:turn()
            assert.is_false(step.is_done(stage))
            step.answer(learners[id])
          end
          stage:turn()
          assert.is_true(step.is_done(stage))
        end)
    end
  end
end)

-- Each voter has a part of the pending writes on disk, and all their ACKs reach the leader in one turn.
for _, case in ipairs({ { voters = 3, writes = 3 }, { voters = 4, writes = 2 }, { voters = 5, writes = 2 } }) do
  local voters, writes = case.voters, case.writes

  it(("a leader of %d voters commits exactly what a quorum has, in every combination"):format(voters), function()
    local stage, followers = led.new({ voters = voters }), {}
    for id = 1, voters - 1 do
      followers[id] = stage:join({ id = id })
    end
    local client = stage:connect()
    set(followers, "lazy", true)
    stage.disk = false
    for combination = 0, (writes + 1) ^ voters - 1 do
      local before, counts = stage.held.zxid, {}
      local function acknowledge(id, count)
        if id < voters then
          followers[id]:say("ACK", before + count)
        elseif before + count > stage.held.zxid then
          stage.held.zxid = before + count
          stage.member:done("append", stage.held)
        end
      end
      for _ = 1, writes do
        stage:create(client, "/")
      end
      stage.answers[client] = ""
      stage:turn()
      for id = 1, voters do
        counts[id] = math.tointeger(combination // (writes + 1) ^ (id - 1) % (writes + 1))
        acknowledge(id, counts[id])
      end
      stage:exchange()
      stage.member:tick()
      local name, committed = table.concat(counts, " "), stage.server:digest() - before
      table.sort(counts)
      assert.equal(counts[(voters + 1) // 2], committed, name)
      for id = 1, voters do
        acknowledge(id, writes)
      end
      stage:turn()
    end
  end)
end
