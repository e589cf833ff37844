--- The metrics of elections, syncs and commits: the same events give the same counts as in Apache ZooKeeper.
local apache = require "support.apache"
local talk = require "support.talk"

local CREATE, SYNC = 1, 9

local COUNTERS = { "proposal_count", "commit_count", "learner_proposal_received_count", "learner_commit_received_count",
  "revalidate_count", "diff_count", "snap_count", "looking_count", "quit_leading_due_to_disloyal_voter" }
local SUMMARIES = { "unavailable_time", "leader_unavailable_time", "follower_sync_time", "observer_sync_time",
  "inflight_diff_count", "inflight_snap_count", "proposal_latency", "proposal_ack_creation_latency",
  "quorum_ack_latency", "commit_propagation_latency", "propagation_latency" }

--- Returns the counters and the numbers of samples, and the names of all lines of these metrics.
local function read(server)
  local metrics, counts, names = assert(server:metrics()), {}, {}
  for _, name in ipairs(COUNTERS) do
    counts[name] = assert(tonumber(metrics[name]), name)
  end
  for _, name in ipairs(SUMMARIES) do
    counts[name] = assert(tonumber(metrics["cnt_" .. name]), name)
    for key in pairs(metrics) do
      names[key] = key:match("^%w+_(.*)$") == name or names[key]
    end
  end
  return counts, names
end

local function await(server, name, value)
  assert(apache.wait_for(30, function() return tonumber(server:metrics()[name]) == value end), name)
end

local function open(server)
  local link = talk.open(server.port)
  link:handshake({ timeout = 60000 })
  return link
end

--- Writes nine nodes through the follower, and returns what each role reports.
local function observe(ensemble, roles)
  local before, result, link = {}, {}, open(roles.follower)
  ensemble:wait_same_zxid()
  for _, server in pairs(roles) do
    before[server] = read(server)
  end
  for i = 1, 9 do
    link:send(i, CREATE, talk.create_record("/n" .. i, ""))
    assert.equal(0, (select(2, link:reply())))
  end
  for role, server in pairs(roles) do
    apache.wait_for(30, function()
      return read(server).propagation_latency - before[server].propagation_latency >= 9
    end)
    local counts, names = read(server)
    result[role] = { names = names, grown = {}, has = {} }
    for name, count in pairs(counts) do
      result[role].grown[name] = count - before[server][name]
    end
    for _, name in ipairs({ "looking_count", "unavailable_time", "leader_unavailable_time", "follower_sync_time",
      "observer_sync_time" }) do
      result[role].has[name] = counts[name] > 0
    end
    result[role].has.syncs = counts.diff_count + counts.snap_count > 0
  end
  link:close()
  return result
end

local function roles_of(ensemble)
  local roles = {}
  for _, server in ipairs(ensemble.servers) do
    roles[server:mode()] = server
  end
  return roles
end

describe("the metrics of elections, syncs and commits #once", function()
  local ensembles = {}

  setup(function()
    for name, ours in pairs({ apache = {}, zklua = { true, true, true } }) do
      ensembles[name] = apache.ensemble(3, { observers = { [3] = true }, ours = ours, config = { syncLimit = 60 } })
    end
  end)

  teardown(function()
    for _, ensemble in pairs(ensembles) do
      ensemble:stop()
    end
  end)

  it("have Apache's names, and count the same in each role", function()
    local expected = observe(ensembles.apache, roles_of(ensembles.apache))
    assert.equal(9, expected.leader.grown.commit_count)
    assert.same(expected, observe(ensembles.zklua, roles_of(ensembles.zklua)))
  end)

  for _, name in ipairs({ "apache", "zklua" }) do
    it("count in pending_syncs the proposals that syncs wait for: " .. name, function()
      local roles = roles_of(ensembles[name])
      local writer, syncers = open(roles.leader), { open(roles.observer), open(roles.observer), open(roles.observer) }
      local proposals = tonumber(roles.leader:metrics().proposal_count)
      local function write(xid)
        writer:send(xid, CREATE, talk.create_record("/w" .. xid, ""))
        await(roles.leader, "proposal_count", proposals + xid)
      end
      local function sync(link)
        link:send(1, SYNC, (">s4"):pack("/"))
      end
      roles.follower:pause()
      write(1)
      sync(syncers[1])
      await(roles.leader, "pending_syncs", 1)
      write(2)
      sync(syncers[2])
      sync(syncers[3])
      await(roles.leader, "pending_syncs", 2)
      roles.follower:resume()
      for _, link in ipairs(syncers) do
        assert.equal(0, (select(2, link:reply())))
        link:close()
      end
      writer:close()
      await(roles.leader, "pending_syncs", 0)
    end)
  end
end)
