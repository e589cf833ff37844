-- A sync waits until a quorum has confirmed the leadership, in virtual time with scripted learners.
local led = require("c.ensemble.led")

local SYNC, EXISTS = 9, 3

--- A serving leader of `voters` servers, its followers, and a client with a session.
local function serving(voters)
  local stage, followers = led.new({ voters = voters }), {}
  for id = 1, voters - 1 do
    followers[id] = stage:join({ id = id })
  end
  return stage, followers, stage:connect()
end

local function sync(stage, client)
  stage.server:feed(client, (">s4"):pack((">i4i4s4"):pack(2, SYNC, "/")))
end

local function exists(stage, client, path)
  stage.server:feed(client, (">s4"):pack((">i4i4s4B"):pack(3, EXISTS, path, 0)))
end

--- "XID:CODE" of each reply after the handshake.
local function replies(stage, client)
  local bytes, list = stage.answers[client], {}
  local _, at = (">s4"):unpack(bytes)
  while at <= #bytes do
    local frame
    frame, at = (">s4"):unpack(bytes, at)
    local xid, _, code = (">i4i8i4"):unpack(frame)
    list[#list + 1] = xid .. ":" .. code
  end
  return table.concat(list, " ")
end

describe("a sync", function()
  it("holds back the reads behind it until a quorum has replied", function()
    local stage, followers, client = serving(5)
    local observer = stage:join({ id = 6, observer = true })
    followers[2].mute, followers[3].mute, followers[4].mute = true, true, true
    sync(stage, client)
    exists(stage, client, "/")
    stage:wait(3)
    assert.is_true(observer.live)
    assert.equal("", replies(stage, client))
    followers[4].mute = false
    stage:turn()
    assert.equal("2:0 3:0", replies(stage, client))
  end)

  it("is not confirmed by replies that were sent before it arrived", function()
    local stage, followers, client = serving(3)
    followers[1].mute, followers[2].mute = true, true
    sync(stage, client)
    stage:wait(2) -- replies to this round and to heartbeats are in transit
    followers[1].deaf, followers[2].deaf = true, true
    sync(stage, client)
    stage:turn()
    followers[1].mute, followers[2].mute = false, false
    stage:turn()
    assert.equal("2:0", replies(stage, client))
    stage:wait(12)
    assert.not_equal("serving", stage:status().phase)
    assert.equal("2:0", replies(stage, client))
  end)

  for _, options in ipairs({ { id = 2 }, { id = 6, observer = true } }) do
    it(("waits for a quorum when server %d forwards it"):format(options.id), function()
      local stage = led.new({ voters = 5 })
      local three, four = stage:join({ id = 3 }), stage:join({ id = 4 })
      local asker = stage:join(options)
      three.mute, four.mute = true, true
      asker:request(SYNC, 1, 7)
      stage:wait(3)
      assert.equal(0, asker.synced)
      three.mute, four.mute = false, false
      stage:turn()
      assert.equal(1, asker.synced)
    end)
  end

  it("shares a round with those that arrive while another is outstanding", function()
    local stage, followers, client = serving(3)
    local pings = followers[1].pings
    followers[1].mute, followers[2].mute = true, true
    for _ = 1, 50 do
      sync(stage, client)
      followers[2]:request(SYNC, 1, 7)
      stage:turn()
    end
    followers[1].mute, followers[2].mute = false, false
    stage:turn()
    assert.equal(51, stage:answered(client))
    assert.equal(50, followers[2].synced)
    assert.equal(2, followers[1].pings - pings)
  end)

  it("is confirmed by the commit of a later write, and keeps its place before it", function()
    local stage, followers, client = serving(3)
    followers[1].stops, followers[2].stops = "PING", "PING"
    followers[1]:request(SYNC, 1, 7)
    sync(stage, client)
    exists(stage, client, "/later")
    stage:turn()
    assert.equal("", replies(stage, client))
    stage:create(client, "/later")
    stage:turn()
    assert.equal("2:0 3:-101 1:0", replies(stage, client))
    assert.equal("SYNC COMMIT", table.concat(followers[1].heard, " ", #followers[1].heard - 1))
  end)

  it("still waits for the writes before it", function()
    local stage, followers, client = serving(3)
    local writer = stage:connect()
    followers[1].lazy, followers[2].lazy = true, true
    stage:create(writer, "/earlier")
    sync(stage, client)
    exists(stage, client, "/earlier")
    stage:turn()
    assert.equal("", replies(stage, client))
    followers[1]:sync()
    stage:turn()
    assert.equal("2:0 3:0", replies(stage, client))
  end)

  it("is answered at once by a leader that is the only voter", function()
    local stage, _, client = serving(1)
    sync(stage, client)
    stage:turn()
    assert.equal("2:0", replies(stage, client))
  end)
end)
