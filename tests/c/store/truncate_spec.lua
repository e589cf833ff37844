local files = require("c.store.files")
local power = require("c.store.power")

local unpack = table.unpack or unpack
local DIRECTORY = files.DIRECTORY
local ENOENT, EIO = -2, -5
local PAYLOADS = files.payloads(1, 40)
local OPTIONS = { preallocate_bytes = 4096 }

local function snapshot(zxid)
  return files.snapshot({ zxid = zxid, digest = files.chain({ unpack(PAYLOADS, 1, zxid) }) })
end

-- Eight logs of five transactions, and snapshots in between.
local function several()
  local disk = files.disk({ ["snapshot.0"] = snapshot(0) })
  for first = 1, 40, 5 do
    disk:write(DIRECTORY, ("log.%x"):format(first),
      files.log({ unpack(PAYLOADS, first, first + 4) }))
  end
  for _, zxid in ipairs({ 8, 17, 30 }) do
    disk:write(DIRECTORY, ("snapshot.%x"):format(zxid), snapshot(zxid))
  end
  return disk
end

local function write(opened, payload, zxid)
  assert(opened:append(zxid, payload))
  opened:seal()
  return opened:flush()
end

local function chain_to(zxid)
  return files.chain({ unpack(PAYLOADS, 1, zxid) })
end

describe("a log that is cut", function()
  it("ends there, with no snapshot that is newer, and goes on", function()
    for _, zxid in ipairs({ 0, 1, 5, 6, 8, 16, 17, 29, 30, 31, 39, 40 }) do
      local disk = several()
      local opened = assert(files.open(disk, OPTIONS))
      local status, report, recovered = opened:truncate(zxid)
      assert.are.equal(0, status, report.text)
      assert.are.same({ zxid, chain_to(zxid) }, { recovered.zxid, recovered.chain })
      assert.are.equal(zxid, opened:held().zxid)
      for _, name in ipairs(disk:names(DIRECTORY)) do
        local number = tonumber(name:match("^%a+%.(%x+)$") or "0", 16)
        assert.is_true(number <= zxid, name)
      end
      -- The next is another than was there.
      local other = files.create(zxid + 1, "/other", "")
      assert.are.equal(zxid + 1, write(opened, other, zxid + 1))
      assert.are.equal(0, opened:close())
      local again, why, after = files.open(disk, OPTIONS)
      assert(again, why.text)
      assert.are.equal(files.chain({ other }, chain_to(zxid)), after.chain)
      again:close()
    end
  end)

  it("keeps the discarded transactions of the last 16 truncations", function()
    local disk, kept = several(), "d/zklua.truncated/version-2"
    local opened = assert(files.open(disk, OPTIONS))
    assert.are.equal(0, (opened:truncate(40)))
    local status, report = opened:truncate(28)
    assert.are.equal(0, status)
    assert.is_truthy(report.text:find("history / -r --data d/zklua.truncated", 1, true), report.text)
    assert.are.same({ "log.1d" }, disk:names(kept))
    assert.are.equal(files.log({ unpack(PAYLOADS, 29, 40) }), disk:read(kept, "log.1d"))
    for zxid = 27, 10, -1 do
      assert.are.equal(0, (opened:truncate(zxid)))
    end
    assert.are.equal(16, #disk:names(kept))
    assert.are.equal(files.log({ PAYLOADS[11] }), disk:read(kept, "log.b"))
    opened:close()
  end)

  it("discards nothing if the copy cannot be written", function()
    local disk = several()
    local opened = assert(files.open(disk, OPTIONS))
    disk:fail("rename", "ENOSPC", 1, 1)
    local status, report = opened:truncate(28)
    assert.are.equal(-28, status)
    assert.is_truthy(report.text:find("cannot copy the transactions after zxid 0x1c", 1, true), report.text)
    opened:close()
    local again, _, recovered = files.open(disk, OPTIONS)
    assert.are.equal(chain_to(40), recovered.chain)
    again:close()
  end)

  it("is at one of both ends or between them when the power fails #heavy", function()
    for _, zxid in ipairs({ 3, 17, 22, 33 }) do
      local calls = power.fails_in(several(), OPTIONS, function(opened)
        return (opened:truncate(zxid))
      end, function(recovered)
        assert.is_true(recovered.zxid >= zxid)
        assert.are.equal(chain_to(recovered.zxid), recovered.chain)
      end)
      assert.is_true(calls > 5)
    end
  end)

  -- As Apache leaves a directory whose server was away and got a snapshot.
  it("may have a gap behind the cut", function()
    local function make()
      local disk = several()
      for _, name in ipairs({ "log.10", "log.15" }) do -- 16 to 25
        disk:write(DIRECTORY, name, nil)
      end
      return disk
    end
    power.fails_in(make(), OPTIONS, function(opened)
      return (opened:truncate(12))
    end, function(recovered)
      assert.is_true(recovered.zxid == 12 or recovered.zxid >= 30)
      assert.are.equal(chain_to(recovered.zxid), recovered.chain)
    end)
  end)

  it("is not cut where that is not there, or nothing leads there", function()
    local disk = several()
    disk:write(DIRECTORY, "snapshot.0", nil)
    disk:write(DIRECTORY, "log.1", nil)
    disk:write(DIRECTORY, "log.15", nil) -- 21 to 25
    local opened = assert(files.open(disk, OPTIONS))
    local names = disk:names(DIRECTORY)
    for _, zxid in ipairs({ 0, 3, 7, 23, 41, 4294967297 }) do
      local status, report = opened:truncate(zxid)
      assert.are.equal(ENOENT, status)
      assert.are.equal(("cannot truncate d/version-2 to zxid 0x%x: that transaction is missing")
        :format(zxid), report.text)
    end
    -- It is there, but a log before it is not: the server is read again.
    local status, _, recovered = opened:truncate(28)
    assert.are.same({ ENOENT, 40, chain_to(40) }, { status, recovered.zxid, recovered.chain })
    assert.are.same(names, disk:names(DIRECTORY))
    assert.are.equal(41, write(opened, files.create(41, "/more", ""), 41))
    opened:close()
  end)

  it("is not cut where more would go than can have been undecided", function()
    local function at(zxid, seconds)
      return files.payload({ zxid = zxid, time = 1700000000000 + seconds * 1000 })
    end
    local log = files.log({ at(1, 0), at(2, 10), at(3, 70), at(4, 71) })
    local opened = assert(files.open(files.disk({ ["snapshot.0"] = snapshot(0), ["log.1"] = log }), OPTIONS))
    local status, report = opened:truncate(1)
    assert.are.equal(ENOENT, status)
    assert.is_truthy(report.text:find("refusing to truncate d/version-2 to zxid 0x1: more than a minute", 1, true),
      report.text)
    assert.are.equal(0, (opened:truncate(2)))
    opened:close()
  end)

  it("compares times that are over 2^63 ms apart", function()
    for first, expected in pairs({ ["0xb000000000000000"] = ENOENT, ["0x5000000000000000"] = 0 }) do
      local log = files.log({ files.payload({ zxid = 1 }), files.payload({ zxid = 2, time = first }),
        files.payload({ zxid = 3, time = expected == 0 and "0xb000000000000000" or "0x5000000000000000" }) })
      local opened = assert(files.open(files.disk({ ["snapshot.0"] = snapshot(0), ["log.1"] = log }), OPTIONS))
      assert.are.equal(expected, (opened:truncate(1)))
      opened:close()
    end
  end)

  it("passes over a snapshot of Apache's that may hold more", function()
    local disk = several()
    disk:write(DIRECTORY, "snapshot.11", files.snapshot({ zxid = 21, digest = "0x77" }))
    local opened = assert(files.open(disk, OPTIONS))
    local status, _, recovered = opened:truncate(19)
    assert.are.same({ 0, chain_to(19) }, { status, recovered.chain })
    assert.is_nil(disk:read(DIRECTORY, "snapshot.11"))
    opened:close()
  end)

  it("is cut to the byte where much is behind it #heavy", function()
    local payloads = {}
    for zxid = 1, 12 do
      payloads[zxid] = files.create(zxid, "/big", ("x"):rep(500000))
    end
    local disk = files.disk({ ["snapshot.0"] = snapshot(0), ["log.1"] = files.log(payloads) })
    local trial = disk:clone()
    local measured = assert(files.open(trial, OPTIONS))
    local before = trial:calls()
    assert.are.equal(0, (measured:truncate(2)))
    local calls = trial:calls() - before
    measured:close()
    power.fails_in(disk, OPTIONS, function(opened)
      return (opened:truncate(2))
    end, function(recovered)
      assert.is_true(recovered.zxid >= 2)
    end, 3, calls - 12) -- the calls before these read the log and copy it
  end)

  it("is never written again when the disk has failed once", function()
    for _, call in ipairs({ "sync", "remove", "sync_directory", "read", "truncate", "list" }) do
      local disk = several()
      local opened = assert(files.open(disk, OPTIONS))
      disk:fail(call, "EIO", 1, 1)
      local status, report = opened:truncate(22)
      assert.are.equal(EIO, status, call)
      assert.is_truthy(report.text:find("Input/output error") or report.text:find("I/O error"), report.text) -- musl
      assert.are.equal(EIO, (opened:truncate(22)))
      assert.are.equal(EIO, (opened:reload()))
      assert.are.equal(EIO, (opened:epochs(1, 1)))
      assert.is_nil((write(opened, PAYLOADS[23], 23)))
      assert.are.equal(0, opened:close())
    end
  end)

  it("fails without a trace at each allocation that is refused", function()
    for k = 1, 200 do
      local disk = several()
      local opened = assert(files.open(disk, OPTIONS))
      opened:fail(k, k)
      local status = opened:truncate(22)
      assert.are.equal(0, opened:close())
      if status == 0 then
        assert.is_true(k > 5)
        return
      end
      local again, report, recovered = files.open(disk, OPTIONS)
      assert(again, report.text)
      assert.are.equal(chain_to(recovered.zxid), recovered.chain)
      again:close()
    end
    error("it never had enough")
  end)
end)

describe("a tree that is read again", function()
  it("is what was logged, and the log goes on", function()
    local disk = files.disk()
    local opened = assert(files.open(disk, OPTIONS))
    for zxid = 1, 20 do
      assert.are.equal(zxid, write(opened, PAYLOADS[zxid], zxid))
      if zxid % 7 == 0 then
        local status, report, recovered = opened:reload()
        assert.are.equal(0, status, report.text)
        assert.are.same({ zxid, chain_to(zxid) }, { recovered.zxid, recovered.chain })
      end
    end
    assert.are.equal(0, opened:close())
    assert.are.same({ "log.1" }, files.logs(disk))
  end)

  it("begins with nothing where no snapshot was taken yet", function()
    local disk = files.disk({ ["log.1"] = files.log({ unpack(PAYLOADS, 1, 5) }) })
    local opened = assert(files.open(disk, OPTIONS))
    local status, report, recovered = opened:reload()
    assert.are.equal(0, status, report.text)
    assert.are.equal(chain_to(5), recovered.chain)
    assert.are.equal(0, (opened:truncate(3)))
    opened:close()
  end)

  it("is refused when its files are damaged by now", function()
    local disk = several()
    local opened = assert(files.open(disk, OPTIONS))
    disk:write(DIRECTORY, "log.1f", nil)
    local status, report = opened:reload()
    assert.are.equal(-74, status)
    assert.is_truthy(report.text:find("zxids 0x1f to 0x23 are missing", 1, true), report.text)
    opened:close()
  end)
end)
