--- The metrics of elections, syncs and commits in mntr, in virtual time.
local group = require("c.ensemble.group")
local led = require("c.ensemble.led")

local function ask(server, word)
  local number, text = assert(server:accept()), ""
  server:feed(number, word)
  server:changed()
  for bytes in function() return server:output(number) end do
    text = text .. bytes
  end
  server:closed(number)
  return text
end

local function mntr(server)
  local values = {}
  for name, value in ask(server, "mntr"):gmatch("zk_(%S+)\t([^\n]*)") do
    values[name] = tonumber(value)
  end
  return values
end

--- Asserts the metrics in `expected`, or by how much they have grown since `before`.
local function has(server, expected, before)
  local values, found = mntr(server), {}
  for name in pairs(expected) do
    found[name] = values[name] and values[name] - (before and before[name] or 0)
  end
  assert.same(expected, found)
end

describe("the metrics of an ensemble", function()
  local all
  before_each(function()
    all = group.new({ 1, 2, 3, 4 }, { observers = { [4] = true } })
    assert.equal("1 following, 2 following, 3 leading, 4 observing", all:roles())
  end)

  local function server(id)
    return all.hosts[id].server
  end

  local function read_all()
    local values = {}
    for id in pairs(all.hosts) do
      values[id] = mntr(server(id))
    end
    return values
  end

  it("count the first election and synchronization", function()
    has(server(3), { looking_count = 1, cnt_election_time = 1, cnt_unavailable_time = 1, snap_count = 3, diff_count = 0,
      cnt_leader_unavailable_time = 1, cnt_follower_sync_time = 0, cnt_inflight_snap_count = 6 })
    has(server(1), { looking_count = 1, cnt_election_time = 1, cnt_unavailable_time = 1, snap_count = 0,
      cnt_leader_unavailable_time = 0, cnt_follower_sync_time = 1, cnt_observer_sync_time = 0 })
    has(server(4), { cnt_unavailable_time = 1, cnt_follower_sync_time = 0, cnt_observer_sync_time = 1 })
  end)

  it("count each write once, in the metrics of each role", function()
    local client, before = all:client(1), read_all()
    for i = 1, 5 do
      group.create(client, "/n" .. i)
    end
    all:wait(10) -- with heartbeats and probes, which are no revalidations
    local names = { "proposal_count", "commit_count", "cnt_quorum_ack_latency", "cnt_proposal_ack_creation_latency",
      "learner_proposal_received_count", "cnt_proposal_latency", "learner_commit_received_count",
      "cnt_commit_propagation_latency", "cnt_propagation_latency", "revalidate_count" }
    for id, counts in pairs({
      [3] = { 5, 5, 5, 5, 0, 0, 0, 0, 5, 0 },
      [1] = { 0, 0, 0, 5, 5, 5, 5, 5, 5, 0 },
      [4] = { 0, 0, 0, 0, 0, 0, 5, 5, 5, 0 },
    }) do
      local expected = {}
      for i, name in ipairs(names) do
        expected[name] = counts[i]
      end
      has(server(id), expected, before[id])
    end
  end)

  it("measure the steps of a write from its creation at the leader", function()
    local client, before = all:client(3), read_all()
    all:cut(1, 3)
    all.stalled[2] = true
    group.create(client, "/n")
    all:wait(0.125)
    all.cuts, all.stalled[1] = {}, true
    all:wait(0.125)
    all.stalled[1] = nil -- the quorum
    all:wait(0.25)
    all.stalled[2] = nil
    all:settle()
    has(server(3), { sum_proposal_ack_creation_latency = 0, sum_quorum_ack_latency = 250,
      sum_propagation_latency = 250 }, before[3])
    has(server(1), { sum_proposal_latency = 125, sum_proposal_ack_creation_latency = 250,
      sum_commit_propagation_latency = 250 }, before[1])
    has(server(2), { sum_proposal_latency = 0, sum_proposal_ack_creation_latency = 500,
      sum_commit_propagation_latency = 250 }, before[2])
  end)

  it("measure an outage from the loss of the leader until a member serves again", function()
    local before = read_all()
    all:kill(3)
    all:kill(1)
    all:wait(7)
    all:start(1)
    all:wait(5)
    assert.matches("^1 following, 2 leading", all:roles())
    has(server(2), { looking_count = 1, cnt_election_time = 1, cnt_unavailable_time = 1, diff_count = 2,
      cnt_leader_unavailable_time = 1, commit_count = 1, proposal_count = 1 }, before[2]) -- that opens the epoch
    local after = mntr(server(2))
    assert.is_true(after.max_election_time >= 7000 and after.max_election_time <= after.max_unavailable_time)
    assert.is_true(after.max_unavailable_time < 8000)
    assert.equal(12000, after.max_unavailable_time + after.uptime) -- which restarts, as in Apache ZooKeeper
    assert.equal(after.max_unavailable_time, after.sum_leader_unavailable_time)
    has(server(4), { cnt_unavailable_time = 1, cnt_leader_unavailable_time = 0 }, before[4])
  end)

  it("count a DIFF for a follower that returns, and not its transactions as received", function()
    local client = all:client(3)
    all:kill(1)
    group.create(client, "/n")
    all:settle()
    local before = mntr(server(3))
    all:start(1)
    all.slow[1] = function(job) return job.kind == "append" end
    all:wait(1)
    all.slow[1] = nil
    all:settle()
    has(server(3), { diff_count = 1, snap_count = 0, cnt_inflight_diff_count = 2, sum_inflight_diff_count = 1 }, before)
    has(server(1), { cnt_follower_sync_time = 1, learner_proposal_received_count = 0, learner_commit_received_count = 0,
      cnt_commit_propagation_latency = 0, sum_unavailable_time = 1000 })
    local values = mntr(server(1))
    assert.equal(1000, values.sum_election_time + values.sum_follower_sync_time)
  end)

  it("count a session that a learner resumes as a revalidation at the leader", function()
    local client = all:client(3)
    for _, id in ipairs({ 1, 4, 3 }) do
      all.hosts[id]:connect(client.session, client.password)
      all:settle()
    end
    has(server(3), { revalidate_count = 2, connection_revalidate_count = 1 })
    has(server(1), { revalidate_count = 0, connection_revalidate_count = 1 })
  end)

  it("count no election when a reconfig names the next leader, but the pause #heavy", function()
    all:wait(100)
    local before = read_all()
    group.reconfig(all:client(1), nil, "3")
    all:wait(5)
    local leader = all:status(1).leader
    assert.not_equal(3, leader)
    has(server(leader), { looking_count = 0, cnt_election_time = 0, sum_election_time = 0,
      cnt_leader_unavailable_time = 1 }, before[leader])
  end)

  it("are reset by srst", function()
    ask(server(3), "srst")
    has(server(3), { looking_count = 0, snap_count = 0, commit_count = 0, cnt_leader_unavailable_time = 0,
      cnt_quorum_ack_latency = 0 })
  end)
end)

describe("the metrics of a leader", function()
  it("count a TRUNC as a DIFF", function()
    local stage = led.new({ log = { led.zxid(1, 1) }, accepted = 1, epoch = 1 })
    stage:join({ id = 2, accepted = 1, epoch = 1, zxid = led.zxid(1, 1) })
    stage:join({ id = 1, accepted = 1, epoch = 1, zxid = led.zxid(1, 2) })
    assert.same({ "DIFF", "TRUNC" }, stage:told("sync"))
    has(stage.server, { diff_count = 2, snap_count = 0 })
  end)

  it("count a term that it gives up because its voters have chosen another leader", function()
    local stage = led.new({ accepted = 1, epoch = 1 })
    local vote = (">s4"):pack((">i4i8i8i8i8i4i4"):pack(0, 2, led.zxid(1, 9), 1, 1, 2, 0))
    for channel in pairs(stage.voters) do
      stage.member:feed(channel, vote)
      stage:turn()
    end
    for _ = 1, 600 do
      stage:pass(stage:status().state == "leading" and 0 or 0.1)
    end
    stage:join({ id = 1 })
    has(stage.server, { quit_leading_due_to_disloyal_voter = 1, cnt_leader_unavailable_time = 1 })
  end)
end)
