local files = require("c.store.files")
local power = require("c.store.power")

local unpack = table.unpack or unpack
local DIRECTORY = files.DIRECTORY
local PAYLOADS = files.payloads(1, 40)
local OPTIONS = { preallocate_bytes = 4096 }
local OTHER = "0x7123456789abcdef" -- the leader's tree, as these specs know it

local function chain_to(zxid)
  return files.chain({ unpack(PAYLOADS, 1, zxid) })
end

local function snapshot(zxid)
  return files.snapshot({ zxid = zxid, digest = chain_to(zxid) })
end

-- Up to 40, in four logs; the newest snapshot is of 25.
local function old()
  local disk = files.disk({ ["snapshot.0"] = snapshot(0) })
  for first = 1, 40, 10 do
    disk:write(DIRECTORY, ("log.%x"):format(first),
      files.log({ unpack(PAYLOADS, first, first + 9) }))
  end
  disk:write(DIRECTORY, "snapshot.c", snapshot(12))
  disk:write(DIRECTORY, "snapshot.19", snapshot(25))
  return disk
end

local function leaders_tree(zxid)
  return files.snapshot({
    nodes = { { "/chain", data = files.i64(OTHER) }, { "/long", data = ("x"):rep(3000) } },
    zxid = zxid,
    digest = "0x99",
  })
end

local function write(opened, payload, zxid)
  assert(opened:append(zxid, payload))
  opened:seal()
  return opened:flush()
end

-- Behind, at both ends and in the middle of what there was, ahead, and in another epoch.
local ZXIDS = { 1, 12, 19, 20, 25, 33, 40, 41, 90, 4294967296, 8589934595 }

describe("a leader's tree", function()
  it("takes the place of all there was, and the log goes on behind it", function()
    for _, zxid in ipairs(ZXIDS) do
      local disk = old()
      local opened = assert(files.open(disk, OPTIONS))
      local status, report = opened:renew(zxid, leaders_tree(zxid), 700)
      assert.are.equal(0, status, report.text)
      assert.are.equal(zxid, opened:held().zxid)
      local names = disk:names(DIRECTORY)
      table.sort(names)
      assert.are.same({ "acceptedEpoch", "currentEpoch", ("snapshot.%x"):format(zxid),
        "zklua.lock", "zklua.mark" }, names)
      local payload = files.create(zxid + 1, "/next", "")
      assert.are.equal(zxid + 1, write(opened, payload, zxid + 1))
      assert.are.equal(0, opened:close())
      local again, why, recovered = files.open(disk, OPTIONS)
      assert(again, why.text)
      assert.are.same({ zxid + 1, files.chain({ payload }, OTHER) },
        { recovered.zxid, recovered.chain })
      again:close()
    end
  end)

  it("is there as a whole when the power fails, or what there was up to it #heavy", function()
    for _, zxid in ipairs(ZXIDS) do
      local calls = power.fails_in(old(), OPTIONS, function(opened)
        return (opened:renew(zxid, leaders_tree(zxid), 1500))
      end, function(recovered)
        if recovered.zxid == zxid and recovered.chain == OTHER then
          return
        end
        assert.is_true(recovered.zxid >= math.min(zxid, 40), recovered.zxid)
        assert.are.equal(chain_to(recovered.zxid), recovered.chain)
      end)
      assert.is_true(calls > 10)
    end
  end)

  it("leaves what there was in a directory of its own, where that is asked", function()
    for _, zxid in ipairs(ZXIDS) do
      local disk = old()
      local opened = assert(files.open(disk, OPTIONS))
      for time = 1, 2 do -- the second time nothing but the leader's tree is left to keep
        local status, report = opened:renew(zxid, leaders_tree(zxid), 700, true)
        assert.are.equal(0, status, report.text)
        assert.is_truthy(report.text:find("history / -r --data d/zklua.replaced", 1, true), report.text)
        local aside, why, recovered = files.open(disk, { directory = "d/zklua.replaced" })
        assert(aside, why.text)
        assert.are.equal(time == 1 and chain_to(40) or OTHER, recovered.chain)
        aside:close()
      end
      opened:close()
    end
  end)

  it("loses nothing when the power fails while that is made #heavy", function()
    for _, zxid in ipairs({ 12, 33, 90 }) do
      power.fails_in(old(), OPTIONS, function(opened)
        return (opened:renew(zxid, leaders_tree(zxid), 1500, true))
      end, function(recovered)
        if recovered.chain ~= OTHER then
          assert.is_true(recovered.zxid >= math.min(zxid, 40), recovered.zxid)
          assert.are.equal(chain_to(recovered.zxid), recovered.chain)
        end
      end)
    end
  end)

  it("does not take its place where there is no room to keep that", function()
    local disk = old()
    local opened = assert(files.open(disk, OPTIONS))
    disk:fail("link", "ENOSPC", 1, 100)
    local status, report = opened:renew(50, leaders_tree(50), 700, true)
    assert.are.equal(-28, status)
    assert.is_truthy(report.text:find("cannot write to d/version-2 the leader's snapshot", 1, true), report.text)
    opened:close()
    disk:fail("link", "ENOSPC", 1000, 1000)
    local again, _, recovered = files.open(disk, OPTIONS)
    assert.are.equal(chain_to(40), recovered.chain)
    again:close()
  end)

  it("says nothing of a digest, for it may hold more than its zxid", function()
    local disk = old()
    local opened = assert(files.open(disk, OPTIONS))
    assert.are.equal(0, (opened:renew(50, leaders_tree(50))))
    opened:close()
    assert.are.equal(leaders_tree(50):sub(1, -34), disk:read(DIRECTORY, "snapshot.32"))
  end)

  it("that is damaged on its way changes nothing, and ends the log", function()
    local disk = old()
    local names = disk:names(DIRECTORY)
    local opened = assert(files.open(disk, OPTIONS))
    local status, report = opened:renew(50, leaders_tree(50):sub(1, -2))
    assert.are.equal(-74, status)
    assert.is_truthy(report.text:find("cannot write to d/version-2 the leader's snapshot at zxid 0x32", 1,
      true), report.text)
    assert.is_nil((write(opened, PAYLOADS[1], 41)))
    opened:close()
    local again, _, recovered = files.open(disk, OPTIONS)
    assert.are.equal(chain_to(40), recovered.chain)
    again:close()
    assert.are.equal(#names + 2, #disk:names(DIRECTORY)) -- lock and mark
  end)

  it("leaves no log behind where those are kept apart", function()
    local options = { log_directory = "l", preallocate_bytes = 4096 }
    local disk = files.disk()
    local opened = assert(files.open(disk, options))
    for zxid = 1, 5 do
      write(opened, PAYLOADS[zxid], zxid)
    end
    assert.are.equal(0, (opened:renew(3, leaders_tree(3))))
    assert.are.same({}, files.logs(disk, "l/version-2"))
    assert.are.equal(4, write(opened, PAYLOADS[4], 4))
    assert.are.equal(0, (opened:truncate(3)))
    opened:close()
    local again, report, recovered = files.open(disk, options)
    assert(again, report.text)
    assert.are.same({ 3, OTHER }, { recovered.zxid, recovered.chain })
    again:close()
  end)
end)
