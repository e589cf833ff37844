-- Any bytes from learners, and any failure of memory, while a member leads: alone, so that each costs a
-- learner at most.
local learners = require("c.ensemble.learner")
local codec = require("c.wire.codec")
local leading = require("zklua_testing").leading

describe("while a member leads", function()
  local member, now

  local function pass(ms)
    now = now + ms
    return member:turn(now)
  end
  before_each(function()
    member, now = leading.new(), 0
    while not pass(10) do end -- luacheck: ignore 542
  end)
  after_each(function()
    assert.equal(0, member:free().bytes)
  end)

  --- All that is said on both sides until both fall silent. Whether it ended with the channel's.
  local function talk(channel, learner)
    while true do
      pass(1)
      local bytes, ends = member:output(channel)
      if ends then
        member:closed(channel)
        return true
      elseif bytes then
        learner:feed(bytes)
      elseif learner.output == "" then
        return false
      end
      bytes, learner.output = learner.output, ""
      member:feed(channel, bytes)
    end
  end

  --- A life of one learner, which leaves transactions behind. Whether it was brought up to date.
  local function visit(options)
    local channel, learner = member:accept(), learners.new(options)
    if not channel then
      return false
    end
    learner:introduce()
    if talk(channel, learner) then
      return false
    end
    local session = options.id * 2 ^ 56 // 1 | now
    learner:request(-10, session, 0, codec.int(30000))
    learner:say("REVALIDATE", -1, (">i8i4"):pack(session, 30000))
    learner:request(9, session, 1)
    if talk(channel, learner) then
      return false
    end
    member:closed(channel)
    return learner.live and learner.synced == 1
  end

  it("a failure of memory costs one learner at most", function()
    assert.is_true(visit({ id = 5 }))
    local failures, seen = 0, nil
    repeat
      member:fail(failures + 1)
      local whole = visit({ id = 5 + failures % 2, observer = failures % 3 == 0 })
      seen = member:memory().requests > failures
      failures = failures + (seen and 1 or 0)
      member:fail(0)
      assert.is_true(pass(0))
      assert.is_true(whole or seen)
    until not seen
    assert.is_true(failures > 10)
    assert.is_true(visit({ id = 7, observer = true }))
  end)

  it("any bytes do no harm", function()
    local random = codec.random(7)
    local hello = learners.packet("FOLLOWERINFO", 0, (">i8i4i8"):pack(5, 0x10000, 0))
      .. learners.packet("ACKEPOCH", 0, "\0\0\0\0")
    for _ = 1, 300 do
      local channel = assert(member:accept())
      member:feed(channel, hello:sub(1, random.below(2) * random.below(#hello + 1)))
      for _ = 1, random.below(10) do
        pass(random.below(2))
        member:output(channel)
        local noise = learners.packet(random.below(20), random.pick({ 0, -1, 2 ^ 32 // 1, 2 ^ 32 // 1 + 1 }),
          ("\1"):rep(random.below(40)))
        member:feed(channel, noise:sub(1, -1 - random.below(2) * random.below(#noise)))
      end
      member:closed(channel)
    end
    assert.is_true(visit({ id = 5 }))
  end)
end)
