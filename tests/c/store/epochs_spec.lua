local files = require("c.store.files")
local power = require("c.store.power")

local DIRECTORY = files.DIRECTORY
local EPOCH = 4294967296

-- What lies there, up to a transaction of an epoch.
local function disk_of(epoch, accepted, current)
  local zxid = epoch * EPOCH + 1
  local disk = files.disk({
    ["snapshot.0"] = files.snapshot({ zxid = 0, digest = 0 }),
    [("log.%x"):format(zxid)] = files.log({ files.create(zxid, "/a", "") }),
  })
  disk:write(DIRECTORY, "acceptedEpoch", accepted)
  disk:write(DIRECTORY, "currentEpoch", current)
  return disk, zxid
end

local function open(disk)
  return assert(files.open(disk, { trust_empty_snapshot = 1 }))
end

local function read(disk)
  return { disk:read(DIRECTORY, "acceptedEpoch"), disk:read(DIRECTORY, "currentEpoch") }
end

-- epoch of the last transaction, both files, and what counts
local TRUE = {
  { 0, nil, nil, 0, 0 },
  { 3, nil, nil, 3, 3 },
  { 3, "5", nil, 5, 3 },
  { 3, nil, "4", 4, 4 },
  { 3, "5", "4\n", 5, 4 },
  { 3, "7 \r\n", "3", 7, 3 },
  { 3, "2147483647", "0", 2147483647, 3 },
  { 6, "6", "5", 6, 6 }, -- the power failed before the epoch was written,
  { 6, "5", "5", 6, 6 }, -- or somebody served it alone for very long
}

local WRONG = { "", "x", "-1", "5x", "5\n6", " 5", "2147483648", "99999999999999999999", "5\0",
  ("5"):rep(1000), ("5" .. (" "):rep(40)) }

describe("the epochs of a member", function()
  it("are those of its files, or that of its last transaction", function()
    for _, case in ipairs(TRUE) do
      local epoch, accepted, current = case[1], case[2], case[3]
      local disk, zxid = disk_of(epoch, accepted, current)
      local opened = open(disk)
      assert.are.same({ accepted = case[4], current = case[5], zxid = zxid }, opened:held())
      -- What was told is there, also when that transaction is cut off.
      assert.are.same({ tonumber(case[4]), tonumber(case[5]) },
        { tonumber(read(disk)[1]), tonumber(read(disk)[2]) })
      opened:close()
    end
  end)

  it("are not told of what was written alone since", function()
    local disk, zxid = disk_of(3, "3", "3")
    local opened = open(disk)
    assert.are.equal(0, (opened:alone()))
    assert.are.equal(zxid, opened:held().zxid) -- nothing was written
    for _ = 1, 2 do
      assert.are.equal(0, (opened:alone()))
      zxid = zxid + 1
      assert(opened:append(zxid, files.create(zxid, "/alone", "")))
      opened:seal()
      assert(opened:flush())
    end
    local held, report = opened:held()
    assert.is_nil(held)
    assert.is_truthy(report.text:find("written by a standalone server from zxid 0x300000001 to 0x300000003", 1,
      true), report.text)
    disk:write(DIRECTORY, "zklua.alone", nil)
    assert.are.equal(zxid, opened:held().zxid)
    opened:close()
  end)

  it("are no matter of a directory that was never a member's", function()
    local disk = disk_of(0)
    local opened = open(disk)
    assert.are.equal(0, (opened:alone()))
    assert.is_nil(disk:read(DIRECTORY, "zklua.alone"))
    opened:close()
  end)

  it("are refused where the files hold none, by name", function()
    for _, name in ipairs({ "acceptedEpoch", "currentEpoch" }) do
      for _, text in ipairs(WRONG) do
        local disk = disk_of(3, "5", "4")
        disk:write(DIRECTORY, name, text)
        local opened = open(disk) -- who stands alone does not mind
        local held, report = opened:held()
        assert.is_nil(held, text)
        assert.is_true(report.damaged)
        assert.is_truthy(report.text:find("d/version-2/" .. name
          .. " does not contain a valid epoch number; remove acceptedEpoch and currentEpoch", 1, true),
          report.text)
        opened:close()
        assert.are.equal(text, disk:read(DIRECTORY, name))
      end
    end
  end)

  it("are refused where they contradict each other", function()
    local opened = open((disk_of(3, "4", "5")))
    local held, report = opened:held()
    assert.is_nil(held)
    assert.is_truthy(report.text:find("d/version-2: acceptedEpoch is 4 and currentEpoch 5, but", 1,
      true), report.text)
    opened:close()
  end)

  it("are written as Apache writes them, and there after a power failure", function()
    local accepted = {}
    local calls = power.fails_in(disk_of(3, "5", "4"), { trust_empty_snapshot = 1 }, function(opened)
      return opened:held() and opened:epochs(6, 4) == 0 and opened:epochs(6, 6) or -1
    end, function(_, opened)
      local held = opened:held()
      assert.is_true(held.accepted >= held.current)
      accepted[("%d %d"):format(held.accepted, held.current)] = true
    end)
    assert.is_true(calls > 6)
    assert.are.same({ ["5 4"] = true, ["6 4"] = true, ["6 6"] = true }, accepted)
    local disk = disk_of(3)
    local opened = open(disk)
    assert.are.equal(0, (opened:epochs(12, 3)))
    assert.are.same({ "12", "3" }, read(disk))
    opened:close()
  end)

  it("cost one file where one has changed, and none where none has", function()
    local disk = disk_of(3, "5", "4")
    local opened = open(disk)
    opened:held()
    local syncs = disk:calls("sync")
    opened:epochs(5, 4)
    assert.are.equal(syncs, disk:calls("sync"))
    opened:epochs(6, 4)
    assert.are.equal(syncs + 1, disk:calls("sync"))
    opened:close()
  end)

  it("end the log when they cannot be written", function()
    for _, call in ipairs({ "open", "write", "sync", "rename", "sync_directory" }) do
      local disk = disk_of(3, "5", "4")
      local opened = open(disk)
      disk:fail(call, "EIO", 1, 1)
      local status, report = opened:epochs(6, 4)
      assert.are.equal(-5, status)
      assert.is_truthy(report.text:find("cannot write the epoch files in d/version-2; free space", 1,
        true), report.text)
      assert.are.equal(-5, (opened:epochs(6, 4)))
      opened:close()
    end
  end)

  it("are kept up by a server that stands alone, and not made", function()
    local disk = disk_of(6, "5", "5")
    open(disk):close()
    assert.are.same({ "6", "6" }, read(disk))
    disk = disk_of(6)
    open(disk):close()
    assert.are.same({}, read(disk))
    -- Its counter runs over while it serves.
    disk = disk_of(6, "7", "6")
    local opened = open(disk)
    for _, zxid in ipairs({ 7 * EPOCH, 8 * EPOCH }) do
      assert(opened:append(zxid, files.create(zxid, "/b", "")))
    end
    opened:seal()
    assert(opened:flush())
    opened:close()
    assert.are.same({ "8", "8" }, read(disk))
  end)
end)
