--- Digests in Apache's logs that are not those of its own tree.
local codec = require("c.wire.codec")
local testing = require("zklua_testing")

-- What Apache 3.8.0 has written: node a; a multi that sets a and then fails, since it creates a node with a
-- time to live by `create2`; node b; and a set.
local FAILED_MULTI = codec.unhex(""
    .. "5a4b4c4700000002000000000000000000000000e80f0b0d00000030010002ef60c00000000000000000000000000001"
    .. "000001a2a6918f17fffffff600002710000000020000000051c6d660420000000014390cc900000057010002ef60c000"
    .. "00000000010000000000000002000001a2a6918f9600000001000000022f610000000164000000010000001f00000005"
    .. "776f726c6400000006616e796f6e6500000000010000000200000001490f8cf7420000000024b30f5600000030010002"
    .. "ef60c00000000000020000000000000003000001a2a6919038fffffffffffffffb0000000200000000fcd17366420000"
    .. "00001e970d3b00000057010002ef60c00000000000030000000000000004000001a2a69190b400000001000000022f62"
    .. "0000000164000000010000001f00000005776f726c6400000006616e796f6e650000000002000000020000000154f016"
    .. "ce4200000000fd16091f0000003b010002ef60c00000000000040000000000000005000001a2a69190ce000000050000"
    .. "00022f610000000178000000010000000200000000e64f91f242")

describe("a log whose digests are wrong", function()
  it("is whole where they are those of an error, which has changed nothing", function()
    local disk = testing.disk.new(1)
    disk:write("d/version-2", "log.1", FAILED_MULTI)
    local status, report, found = testing.store.check_server({ disk = disk, directory = "d" })
    assert.are.equal(0, status, report.text)
    assert.are.equal(5, tonumber(found.zxid))
  end)
end)
