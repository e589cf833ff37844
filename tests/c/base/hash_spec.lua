local base = require("zklua_testing").base

--- The bytes 0, 1 ... size - 1.
local function counted(size)
  local bytes = {}
  for i = 1, size do
    bytes[i] = string.char(i - 1)
  end
  return table.concat(bytes)
end

local KEY = counted(16)

describe("the hash of tables", function()
  -- As published, of so many bytes.
  for size, published in pairs({
    [0] = "abac0158050fc4dc", [1] = "c9f49bf37d57ca93", [7] = "d3927d989bb11140",
    [8] = "369095118d299a8e", [9] = "25a48eb36c063de4", [15] = "d320d86d2a519956",
    [16] = "cc4fdd1a7d908b66", [62] = "c3b2f6154b6694e0", [63] = "9d199062b7bbb3a8",
  }) do
    it("is SipHash-1-3 of " .. size .. " bytes", function()
      assert.are.same({ published, published }, { base.hash(KEY, counted(size)) })
    end)
  end

  it("is the same however the bytes are cut", function()
    local bytes = counted(40)
    local _, whole = base.hash(KEY, bytes)
    for first = 0, 20 do
      for second = first, 40 do
        assert.are.equal(whole, (base.hash(KEY, bytes:sub(1, first), bytes:sub(first + 1, second),
          bytes:sub(second + 1))))
      end
    end
  end)

  it("of a number is that of its eight bytes", function()
    assert.are.equal(base.hash(KEY, "\1\2\0\0\0\0\0\0"), base.hash_number(KEY, 0x201))
  end)

  it("follows from each byte of the key", function()
    local seen = {}
    for i = 1, 16 do
      local hash = base.hash(KEY:sub(1, i - 1) .. "x" .. KEY:sub(i + 1), "/a")
      assert.is_nil(seen[hash])
      seen[hash] = true
    end
  end)
end)
