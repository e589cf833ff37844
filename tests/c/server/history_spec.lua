--- What is kept of transactions for learners: found by zxid, in order, from the oldest that is kept to
--- the last that was prepared.
local codec = require("c.wire.codec")
local fast = require("c.fast")
local host = require("c.server.host")
local testing = require("zklua_testing")
local txn = testing.txn

local function fresh(max, more)
  local options = { now = 1, wall = 1, seed = 5, history_max = max }
  for name, value in pairs(more or {}) do
    options[name] = value
  end
  return (assert(testing.server.new(options)))
end

local function hex(zxid)
  return ("0x%x"):format(zxid)
end

local function number(zxid)
  return tonumber((zxid:gsub("0x", "")), 16)
end

local function entry(zxid, size)
  return (txn.encode({ type = 5, path = "/zookeeper", data = ("x"):rep(size or 0), version = 1,
    zxid = hex(zxid), session_id = "0x7", time_ms = 1 }))
end

--- All that is kept behind `after`: { zxid, payload } each.
local function walk(core, after)
  local found = {}
  while true do
    local zxid, payload = core:history(after or core:history_start())
    if not zxid then
      return found
    end
    found[#found + 1] = { number(zxid), payload }
    after = zxid
  end
end

local function learn(core, zxid, size)
  local payload = entry(zxid, size)
  assert.are.same({ "OK", false }, { core:learn(payload) })
  return payload
end

local function commit(core, zxid)
  while core:next_txn() do end
  core:committed(hex(zxid))
end

describe("a history", function()
  local function holds_learned(first_seed, last_seed)
    for seed = first_seed, last_seed do
      local random = codec.random(seed)
      local max = random.pick({ 1, 3000, 20000, 100000 })
      local core, all, committed = fresh(max), {}, 0
      local zxid = 0
      for _ = 1, 600 do
        zxid = random.below(50) == 0 and (math.floor(zxid / 2 ^ 32) + 1) * 2 ^ 32 + 1 or zxid + 1
        local size = random.below(40) == 0 and random.below(9000) or random.below(200)
        all[#all + 1] = { zxid, learn(core, zxid, size) }
        if random.below(3) == 0 then
          committed = committed + random.below(#all - committed + 1)
          commit(core, committed > 0 and all[committed][1] or 0)
        end
        if random.below(20) == 0 then
          local found, bytes = walk(core), 0
          local first = #all - #found + 1
          assert.is_true(first <= committed + 1)
          for i = #all, first, -1 do
            fast.same(all[i], found[i - first + 1])
            bytes = bytes + (i <= committed and #all[i][2] or 0)
          end
          fast.equal(first > 1 and all[first - 1][1] or 0, number(core:history_start()))
          fast.is_true(bytes < max + 10000 + 2000)
          local at = random.below(#found) + 1
          fast.equal(#found - at, #walk(core, hex(found[at][1])))
        end
      end
      assert.are.equal(0, core:free().bytes)
    end
  end

  it("has what was learned, in order, up to its size and what is not committed", function()
    holds_learned(1, 2)
  end)

  it("has what was learned, in order, up to its size and what is not committed, with more seeds #heavy", function()
    holds_learned(3, 6)
  end)

  it("keeps most of what it may", function()
    local core = fresh(100000)
    local before
    for zxid = 1, 3000 do
      learn(core, zxid, 60)
      commit(core, zxid)
      before = before or core:memory().bytes -- with the pages of the first transaction
    end
    local bytes = 0
    for _, one in ipairs(walk(core)) do
      bytes = bytes + #one[2]
    end
    assert.is_true(bytes > 75000 and bytes <= 100000)
    assert.is_true(core:memory().bytes - before < 110000)
    core:free()
  end)

  it("finds nothing behind what never was, and an epoch's beginning is the end of those before", function()
    local core = fresh(10000)
    for _, zxid in ipairs({ 1, 2, 0x100000001, 0x100000002, 0x300000001 }) do
      learn(core, zxid)
    end
    for after, next in pairs({ ["0x0"] = "0x1", ["0x2"] = "0x100000001", ["0x3"] = false,
      ["0x100000000"] = "0x100000001", ["0x100000002"] = "0x300000001", ["0x100000003"] = false,
      ["0x200000000"] = "0x300000001", ["0x200000001"] = false, ["0x300000000"] = "0x300000001",
      ["0x300000001"] = false, ["0x400000000"] = false }) do
      assert.are.equal(next, core:history(after) or false, after)
    end
    core:free()
  end)

  it("goes on from a snapshot, with what the log has from before it", function()
    local core = fresh(10000)
    local function restore(zxid)
      core:restore_begin()
      core:restore_node({ path = "", data = "", acl_id = -1, stat = {} })
      assert.are.equal("OK", core:restore_end(hex(zxid)))
    end
    restore(5)
    assert.are.equal("0x5", core:history_start())
    for zxid = 2, 8 do
      assert.are.same({ "OK", zxid <= 5 }, { core:replay(entry(zxid)) })
    end
    assert.are.equal("0x2", core:history_start())
    assert.are.same({ 3, entry(3) }, walk(core)[1])
    assert.are.equal(6, #walk(core))
    restore(20) -- the next one in the log is missing
    core:replay(entry(18))
    core:replay(entry(21))
    core:replay(entry(22))
    assert.are.equal("0x15", core:history_start())
    assert.are.same({ { 22, entry(22) } }, walk(core))
    core:free()
  end)

  it("keeps more for who needs it, but not without end #heavy", function()
    local core = fresh(20000)
    local before = core:memory().bytes
    core:history_keep("0x5")
    for zxid = 1, 500 do
      learn(core, zxid, 60)
      commit(core, zxid)
    end
    assert.is_truthy(core:history("0x5"))
    core:history_keep()
    learn(core, 501, 20000)
    assert.is_nil(core:history("0x5"))
    core:history_keep("0x1f5")
    for zxid = 502, 5000 do
      learn(core, zxid, 60)
      commit(core, zxid)
    end
    assert.is_nil(core:history("0x1f5"))
    assert.is_true(core:memory().bytes - before < 110000)
    core:free()
  end)

  it("of size 0 has nothing", function()
    local core = fresh(0)
    learn(core, 1)
    assert.is_nil(core:history("0x0"))
    core:free()
  end)

  it("has what was prepared here, as the log gets it", function()
    local world = host.new({ history_max = 100000 })
    local client = world:attach()
    client:create("/a")
    client:create("/a") -- an error
    local after, count = "0x1", 0
    while true do
      local zxid, payload = world.server:next_txn()
      if not zxid then
        break
      end
      assert.are.same({ zxid, payload }, { world.server:history(after) })
      after, count = zxid, count + 1
    end
    assert.are.equal(2, count)
    world:free()
  end)

  it("without memory takes nothing in", function()
    local failed, request = 0, 0
    repeat
      request = request + 1
      local core = fresh(3000)
      learn(core, 1, 900)
      core:fail(request)
      local status = core:learn(entry(2, 900))
      core:fail(0)
      if status ~= "OK" then
        failed = failed + 1
        assert.are.equal("NOMEM", status)
        assert.are.equal("0x1", core:last_zxid())
        learn(core, 2, 5000)
      end
      assert.are.equal(2, #walk(core, "0x0"))
      assert.are.equal(0, core:free().bytes)
    until status == "OK"
    assert.is_true(failed >= 4)
  end)
end)
