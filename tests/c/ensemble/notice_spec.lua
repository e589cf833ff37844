--- What is said on the election port, byte for byte.
local codec = require("c.wire.codec")
local election = require("zklua_testing").election

local unhex = codec.unhex
local ADDRESS = "127.0.0.1:22484"
local HELLO = unhex("ffffffffffff0000 0000000000000004 0000000f") .. ADDRESS
-- An observer's first notification.
local NOTICE = unhex("0000002c 00000000 8000000000000000 8000000000000000 0000000000000001"
  .. "8000000000000000 00000002 00000000")

local function hello_with(address, head)
  return unhex(head or "ffffffffffff0000 0000000000000004") .. codec.int(#address) .. address
end

describe("a hello", function()
  it("is that of Apache's servers", function()
    assert.same({ id = "0x4", host = "127.0.0.1", port = 22484, size = #HELLO },
      election.hello(HELLO .. "more"))
  end)

  for _, case in ipairs({
    { "zk1:3888", "zk1", 3888 },
    { "[::1]:3888", "::1", 3888 },
    { "zk1:3888|zk2:3889", "zk1", 3888 }, -- where multiAddress.enabled is set
    { "0.0.0.0:3888" }, { "[::]:3888" }, { "[0:0:0:0:0:0:0:0]:3888" }, -- any, which is none
    { "zk1" }, { "zk1:" }, { ":3888" }, { "zk1:0" }, { "zk1:65536" }, { "zk1:x" }, { "|" },
    { "zk 1:3888" }, { "zk\0:3888" },
  }) do
    it(("from %q names %s"):format(case[1], case[2] or "no address"), function()
      local hello = assert(election.hello(hello_with(case[1])))
      assert.equal(case[2], hello.host)
      assert.equal(case[3] or 0, hello.port or 0)
    end)
  end

  for _, case in ipairs({
    { "a web browser's", "GET / HTTP/1.1\r\n\r\n" },
    { "a TLS client's", unhex("16030100f8010000f40303") },
    { "an old server's, its id alone", unhex("0000000000000004") },
    { "one with a negative id", hello_with(ADDRESS, "ffffffffffff0000 ffffffffffffffff") },
    { "one without an address", hello_with("") },
    { "a long one's beginning", unhex("ffffffffffff0000 0000000000000004 00000801") },
    { "one of negative length", unhex("ffffffffffff0000 0000000000000004 ffffffff") },
  }) do
    it("is not " .. case[1], function()
      assert.same({ nil, "corrupt" }, { election.hello(case[2]) })
    end)
  end

  it("may come byte by byte", function()
    for size = 0, #HELLO - 1 do
      assert.same({ nil, "partial" }, { election.hello(HELLO:sub(1, size)) })
    end
  end)
end)

describe("a notification", function()
  it("is that of Apache's servers", function()
    assert.same({
      leader = "0x8000000000000000", zxid = "0x8000000000000000", round = "0x1",
      epoch = "0x8000000000000000", config = "", size = 48,
    }, election.notice(NOTICE .. "more"))
  end)

  for _, case in ipairs({
    { "without a list, as before 3.5", unhex("0000001c") .. NOTICE:sub(5, 32), "corrupt" },
    { "with a state that there is not", NOTICE:sub(1, 7) .. "\4" .. NOTICE:sub(9), "corrupt" },
    { "whose list is longer than itself", NOTICE:sub(1, 47) .. "\1", "corrupt" },
    { "of no length", unhex("00000000"), "corrupt" },
    { "of negative length", unhex("ffffffff"), "corrupt" },
    { "longer than half a megabyte", unhex("00080001"), "limit" },
    { "as long as half a megabyte", unhex("00080000"), "partial" },
  }) do
    it(case[1] .. " is " .. case[3], function()
      assert.same({ nil, case[3] }, { election.notice(case[2]) })
    end)
  end

  it("may come byte by byte", function()
    for size = 0, #NOTICE - 1 do
      assert.same({ nil, "partial" }, { election.notice(NOTICE:sub(1, size)) })
    end
  end)
end)
