--- Numbers that a log does not have. Apache 3.8 uses one up for a multi with a null path, and logs nothing.
local codec = require("c.wire.codec")
local files = require("c.store.files")
local prepared = require("c.server.prepared")
local testing = require("zklua_testing")

-- What Apache 3.8.0 has written: nodes a and b, such a multi, which had zxid 4, a session, nodes c and d.
local APACHE = codec.unhex("5a4b4c4700000002000000000000000000000000f6c80bde00000030010002d89d7d0000000000000000000000"
    .. "000001000001a2a67ac0ebfffffff600002710000000020000000051c6d6604200000000160e0cf30000005701"
    .. "0002d89d7d0000000000010000000000000002000001a2a67ac1a300000001000000022f610000000164000000"
    .. "010000001f00000005776f726c6400000006616e796f6e6500000000010000000200000000be209c8142000000"
    .. "00f0610c7a00000057010002d89d7d0000000000020000000000000003000001a2a67ac2000000000100000002"
    .. "2f620000000164000000010000001f00000005776f726c6400000006616e796f6e650000000002000000020000"
    .. "000105bdee6f4200000000f0390b6b00000030010002d89d7d0001000000000000000000000005000001a2a67a"
    .. "c29efffffff600002710000000020000000105bdee6f42000000001a6a0d6e00000057010002d89d7d00010000"
    .. "00040000000000000006000001a2a67ac2aa00000001000000022f630000000164000000010000001f00000005"
    .. "776f726c6400000006616e796f6e6500000000030000000200000001525abafb42000000001ff60d2400000057"
    .. "010002d89d7d0001000000050000000000000007000001a2a67ac2bb00000001000000022f6400000001640000"
    .. "00010000001f00000005776f726c6400000006616e796f6e6500000000040000000200000002db397d7042")

local function check(log)
  local disk = testing.disk.new(1)
  disk:write("d/version-2", "log.1", log)
  return testing.store.check_server({ disk = disk, directory = "d" })
end

--- What a server has logged of these requests, without the entry `left_out`.
local function without(left_out, ...)
  local leader, payloads = prepared.new(), {}
  payloads[1] = leader.first_entry
  for _, request in ipairs({ ... }) do
    leader:ask(request)
  end
  for _, entry in ipairs(leader:log()) do
    payloads[#payloads + 1] = entry.payload
  end
  leader:free()
  table.remove(payloads, left_out)
  return files.log(payloads)
end

local create, set = prepared.create, prepared.set

describe("a log without one of its numbers", function()
  it("is whole as Apache writes it", function()
    local status, report, found = check(APACHE)
    assert.are.equal(0, status, report.text)
    assert.are.equal(7, tonumber(found.zxid))
    assert.are.equal(8, found.nodes)
  end)

  it("is whole where a digest behind it says that nothing has changed there", function()
    local status, report = check(without(3, create("/a"), set("/none", ""), create("/b")))
    assert.are.equal(0, status, report.text)
  end)

  it("is refused where a change is lost, and names it", function()
    local status, report = check(without(3, create("/a"), create("/lost"), create("/b")))
    assert.are_not.equal(0, status)
    assert.is_truthy(report.text:find("zxid 0x3 is missing, and the data does not match its digest "
      .. "at zxid 0x4", 1, true), report.text)
  end)

  it("is refused where no digest tells", function()
    local status, report = check(without(3, create("/a"), create("/lost"), set("/none", "")))
    assert.are_not.equal(0, status)
    assert.is_truthy(report.text:find("zxid 0x3 is missing, and there is no digest", 1, true),
      report.text)
  end)
end)

describe("the log of an Apache learner", function()
  local EPOCH = 4294967296

  --- Returns the zxid that a start reaches with a snapshot and one log, or nil and the report.
  local function start(snapshot, zxids)
    local disk, payloads = files.disk(), {}
    for i, zxid in ipairs(zxids) do
      payloads[i] = files.payload({ zxid = zxid })
    end
    disk:write(files.DIRECTORY, ("snapshot.%x"):format(snapshot), files.snapshot({}))
    disk:write(files.DIRECTORY, ("log.%x"):format(zxids[1]), files.log(payloads))
    local status, report, found = testing.store.check_server({ disk = disk, directory = "d" })
    return status == 0 and tonumber(found.zxid) or nil, report.text
  end

  it("goes on after the leader's snapshot, in the same epoch or a later one", function()
    assert.are.equal(EPOCH + 9, (start(EPOCH + 7, { EPOCH + 1, EPOCH + 2, EPOCH + 8, EPOCH + 9 })))
    assert.are.equal(3 * EPOCH + 8, (start(3 * EPOCH + 7, { EPOCH + 1, 2 * EPOCH + 5, 3 * EPOCH + 8 })))
  end)

  it("is refused where it skips more than the snapshot has", function()
    local zxid, text = start(2 * EPOCH + 7, { EPOCH + 1, 3 * EPOCH + 9 })
    assert.is_nil(zxid)
    assert.matches("are missing", text)
    assert.is_nil((start(2 * EPOCH + 7, { EPOCH + 1, 2 * EPOCH + 9 })))
  end)

  it("may have proposals twice, but none of an earlier epoch", function()
    assert.are.equal(EPOCH + 4, (start(EPOCH, { EPOCH + 1, EPOCH + 2, EPOCH + 3, EPOCH + 2, EPOCH + 3, EPOCH + 4 })))
    assert.is_nil((start(EPOCH, { EPOCH + 1, 2 * EPOCH + 1, EPOCH + 2 })))
  end)
end)
