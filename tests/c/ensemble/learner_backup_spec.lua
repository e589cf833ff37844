-- A learner backs up its data before a snapshot replaces it if the leader may lack some of it, whatever the reason for
-- the snapshot. It does not if it is only behind, since each backup replaces the previous one.
local exchange = require("c.ensemble.leading_peers").exchange
local leaders = require("support.leader")
local leading = require("zklua_testing").leading

local zxid, int, long = leaders.zxid, leaders.int, leaders.long
local STEP_MS = 50
local OWN = "1:1 create /a, 1:2 create /b, 1:3 set /a"

local function new_leader(log, options)
  local leader = leaders.new(options)
  for epoch, counter, what, path in log:gmatch("(%d):(%d) (%a+) ([^,]+)") do
    leader:append(zxid(tonumber(epoch), tonumber(counter)), long(0), 0, what, path, "")
  end
  leader.committed = #leader.log
  return leader
end

--- The member gets the log `own` by `way`, and then joins a leader with `log`. That answers its first attempt with
--- `answer`, if any, and otherwise with a snapshot. Returns the numbers of snapshots and backups of the second join.
local function rejoin(own, way, log, answer)
  local member, now = leading.follower(), 0
  local function join(leader)
    local peers = {}
    repeat
      now = now + STEP_MS
      assert(now < 20000, "it does not join")
      member:turn(now)
      exchange(member, leader, peers)
    until member:turn(now)
    for _, peer in ipairs(peers) do
      member:closed(peer.channel)
    end
    return member:snapshots()
  end
  local before = join(new_leader(own, { sync = way }))
  local leader = new_leader(log, { epoch = 3, sync = "SNAP" })
  function leader:accept()
    local connection = leaders.accept(self)
    connection.sync, answer = answer, nil
    return connection
  end
  local snapshots, backups = join(leader)
  member:free()
  return snapshots - before, backups
end

local function gap(connection)
  connection:say("DIFF", zxid(1, 5))
  connection:say("PROPOSAL", zxid(1, 5), leaders.txn(zxid(1, 5), -1, int(-5)))
end

local function truncation(connection)
  connection:say("TRUNC", zxid(1, 2))
end

local function mismatch(connection)
  connection:say("DIFF", zxid(1, 4))
  connection:say("PROPOSAL", zxid(1, 4), leaders.txn(zxid(1, 4), -10, int(10000), long(7)) .. int(2) .. long(77))
  connection:say("COMMIT", zxid(1, 4))
  connection:say("NEWLEADER", zxid(3, 0))
end

describe("a learner that receives a snapshot", function()
  for _, reason in ipairs({
    { "by the leader's choice" },
    { "in place of an earlier snapshot", way = "SNAP" },
    { "after a gap in a DIFF", gap },
    { "after a TRUNC that has failed", truncation, always = true },
    { "after a digest mismatch", mismatch, always = true },
    { "after a digest mismatch in an unconfirmed snapshot", mismatch, way = "SNAP" },
  }) do
    for _, history in ipairs({
      { "the same log", OWN, is_other = reason[2] == mismatch }, -- then it has logged 1:4 too
      { "a later write", OWN .. ", 2:1 set /b" },
      { "a later child of the root", OWN .. ", 2:1 create /c" },
      { "a shorter log", "1:1 create /a, 1:2 create /b", is_other = true },
      { "a higher zxid and fewer nodes", "1:1 create /a, 2:1 set /a", is_other = true },
      { "a higher zxid and other nodes", "1:1 create /a, 2:1 create /c", is_other = true },
      { "the same zxid and other nodes", "1:1 create /a, 1:2 set /a, 1:3 create /c", is_other = true },
    }) do
      local backups = (reason.always or history.is_other) and 1 or 0
      it(("%s, from a leader with %s, makes %d backups"):format(reason[1], history[1], backups), function()
        assert.same({ 1, backups }, { rejoin(OWN, reason.way, history[2], reason[2]) })
      end)
    end
  end

  it("backs up a single transaction, but not an empty log", function()
    assert.same({ 1, 1 }, { rejoin("0:1 create /a", "SNAP", "2:1 create /c") })
    assert.same({ 1, 0 }, { rejoin("", nil, OWN, truncation) })
  end)
end)
