-- A follower joins a scripted leader while one of its allocations fails.
local exchange = require("c.ensemble.leading_peers").exchange
local leaders = require("support.leader")
local leading = require("zklua_testing").leading

local STEP_MS = 50

--- Joins by a snapshot and a proposal while allocation number `failing` fails. Returns whether there were that many,
--- and why the member has left its leader.
local function join(failing)
  local leader, member, peers = leaders.new({ sync = "SNAP" }), leading.follower(), {}
  leader:write("create", "/a", ("x"):rep(100000))
  local last = leader:propose("set", "/a", ("y"):rep(100000))
  member:fail(failing)
  local reasons, now = {}, 0
  local function has_acknowledged()
    local seen = leader.learners[#leader.learners]
    return seen and seen:said():find("ACK 1:" .. last % leaders.zxid(1, 0), 1, true)
  end
  while not (member:turn(now) and has_acknowledged()) do
    now = now + STEP_MS
    assert(now < 10000, ("it does not join after allocation %d has failed"):format(failing))
    exchange(member, leader, peers)
    for why, refuses in member.next_failure, member do
      reasons[#reasons + 1] = (refuses and "refused: " or "") .. why
    end
  end
  local has_failed = member:memory().requests >= failing
  assert.equal(0, member:free().bytes)
  return has_failed, table.concat(reasons, ", ")
end

it("a learner that runs out of memory says so, does not refuse its leader, and joins again", function()
  local failing, reported = 0, 0
  repeat
    failing = failing + 1
    local has_failed, why = join(failing)
    assert.is_true(why == "" or why:find("^out of memory") ~= nil and not why:find("refused"), failing .. ": " .. why)
    reported = reported + (why == "" and 0 or 1)
  until not has_failed
  assert.is_true(reported > 10)
end)
