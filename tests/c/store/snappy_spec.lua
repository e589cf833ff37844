--- Snapshots compressed by Snappy, built here element by element. apache_flags_spec.lua reads Apache's own.
local codec = require("c.wire.codec")
local files = require("c.store.files")

local HEADER = "\130SNAPPY\0" .. codec.int(1) .. codec.int(1)

local function little_endian(number, size)
  return codec.int(number):reverse():sub(1, size)
end

local function varint(number)
  if number < 128 then
    return string.char(number)
  end
  return string.char(number % 128 + 128) .. varint(math.floor(number / 128))
end

--- `width`: how many bytes hold the length; 0 puts it into the tag.
local function literal(text, width)
  if width == 0 then
    return string.char((#text - 1) * 4) .. text
  end
  return string.char((59 + width) * 4) .. little_endian(#text - 1, width) .. text
end

--- `width`: how many bytes hold the distance.
local function copy(length, distance, width)
  if width == 1 then
    return string.char(1 + (length - 4) * 4 + math.floor(distance / 256) * 32, distance % 256)
  end
  return string.char((width == 2 and 2 or 3) + (length - 1) * 4) .. little_endian(distance, width)
end

local function block(size, ...)
  return codec.str(varint(size) .. table.concat({ ... }))
end

local function stored(text)
  return block(#text, literal(text, 4))
end

--- Returns the data of the snapshot's node /a, or nil and the report.
local function load(file)
  local disk = files.disk()
  disk:write(files.DIRECTORY, "snapshot.5.snappy", file)
  local opened, report, recovered = files.open(disk, { parts = 1 })
  if not opened then
    return nil, report
  end
  opened:close()
  return recovered.parts[2].data
end

--- A snapshot whose node /a holds `data`, with `middle` as the block for those bytes.
local function file_with(data, middle)
  local bytes = files.snapshot({ nodes = { { "/a", data = data } }, zxid = 5, digest = 1, last_zxid = 5 })
  local first, last = bytes:find(data, 1, true)
  return HEADER .. stored(bytes:sub(1, first - 1)) .. middle .. stored(bytes:sub(last + 1))
end

describe("a Snappy snapshot", function()
  local LONG = "wxyz" .. ("-"):rep(296)

  for name, case in pairs({
    ["literals of every width"] = { "abcdefghij",
      literal("ab", 0), literal("cd", 1), literal("ef", 2), literal("gh", 3), literal("ij", 4) },
    ["copies of every width"] = { LONG .. "wxyz" .. "wxy" .. "wx",
      literal(LONG, 2), copy(4, 300, 1), copy(3, 304, 2), copy(2, 307, 4) },
    ["a copy that overlaps its result"] = { ("ab"):rep(33), literal("ab", 0), copy(64, 2, 2) },
  }) do
    it("is read with " .. name, function()
      assert.are.equal(case[1], (load(file_with(case[1], block(#case[1], table.concat(case, "", 2))))))
    end)
  end

  for name, middle in pairs({
    ["a copy from before its block"] = block(8, literal("abcd", 0), copy(4, 5, 1)),
    ["a copy from distance 0"] = block(8, literal("abcd", 0), copy(4, 0, 2)),
    ["a copy beyond its size"] = block(8, literal("abcd", 0), copy(5, 4, 1)),
    ["a copy without its distance"] = block(8, literal("abcd", 0), copy(4, 4, 4):sub(1, 3)),
    ["a literal beyond its size"] = block(7, literal("abcdabcd", 0)),
    ["a literal beyond its block"] = block(8, literal("abcdabcd", 0):sub(1, 5)),
    ["a literal of 4 GiB"] = block(8, "\252\255\255\255\255abcdabcd"),
    ["less than its size"] = block(9, literal("abcdabcd", 0)),
    ["a size above 1 MiB"] = block(1024 * 1024 + 1, literal("abcdabcd", 0)),
    ["a size without an end"] = codec.str(("\128"):rep(9)),
    ["a negative length"] = codec.int(-1),
  }) do
    it("is refused with " .. name, function()
      local data, report = load(file_with("abcdabcd", middle))
      assert.is_nil(data)
      assert.matches("snapshot.5.snappy is not valid Snappy data", report.text, 1, true)
    end)
  end

  it("has at most 1 MiB in a block, compressed or not", function()
    local MIB = 1024 * 1024
    local function repeated(size)
      return block(size, literal(("x"):rep(size % 64 + 64), 1), copy(64, 1, 2):rep(math.floor(size / 64) - 1))
    end
    local function is_read(size, encode)
      local data = "<" .. ("x"):rep(size)
      local bytes = files.snapshot({ nodes = { { "/a", data = data } }, zxid = 5, digest = 1, last_zxid = 5 })
      local first = bytes:find("<xxx", 1, true)
      local read, report = load(HEADER .. stored(bytes:sub(1, first)) .. encode(size)
        .. stored(bytes:sub(first + size + 1)))
      assert.is_true(read == data or report.text:find("is not valid Snappy data", 1, true) ~= nil)
      return read == data
    end
    local function verbatim(size)
      return stored(("x"):rep(size))
    end
    assert.is_true(is_read(MIB, repeated))
    assert.is_false(is_read(MIB + 1, repeated))
    assert.is_true(is_read(MIB - 8, verbatim)) -- its size and the literal's tag take 8 bytes
    assert.is_false(is_read(MIB - 7, verbatim))
  end)

  it("is refused in the framing format, and with a second stream", function()
    local file = file_with("abcd", stored("abcd"))
    assert.is_nil((load("\255\6\0\0sNaPpY" .. file:sub(#HEADER + 1))))
    assert.is_nil((load(file_with("abcd", HEADER .. stored("abcd")))))
  end)

  it("is refused when it is cut anywhere, or has more bytes", function()
    local file = file_with("abcd", stored("abcd"))
    assert.are.equal("abcd", (load(file)))
    for size = 0, #file - 1 do
      assert.is_nil((load(file:sub(1, size))), size)
    end
    assert.is_nil((load(file .. "x")))
    assert.is_nil((load(file .. stored("x"))))
  end)
end)
