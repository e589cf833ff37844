--- The reader of src/store/log.c: neither damage nor a read error passes for an entry or for the end of the log.
local codec = require("c.wire.codec")
local file = require("support.file")
local files = require("c.store.files")
local log_file = require("zklua_testing").log_file
local system = require("c.store.system_calls")

local E, put = system.errors, files.put

local BUFFER_SIZE, PAYLOAD_MAX = 256 * 1024, 64 * 1024 * 1024
local ERRORS = { E.EIO, E.EACCES, E.ENOENT, E.ENOMEM, E.ESTALE }
local ZXID = 0x2a * 4294967296 + 1
local FIRST, SECOND = files.create(ZXID, "/a", "first"), files.create(ZXID + 1, "/b", "second")
local ONE, ENTRY = files.log({ FIRST }), files.entry(SECOND)

local function zeros(size)
  return ("\0"):rep(size)
end

local function padded(zxid, entry_size)
  return files.payload({ zxid = zxid, body = ("x"):rep(entry_size - 13 - 32) })
end

local function store(bytes)
  file.write(system.real("$/log.2a00000001"), bytes)
end

local function open()
  local reader, status = log_file.reader(system.real("$"), ZXID)
  assert.are.equal(0, status)
  return reader
end

local function close(reader)
  reader:close()
  assert.are.same({ 0, 0, {} }, { reader:memory().blocks, reader:memory().bytes, system.open_files() })
end

-- Returns the first step that is not an entry, and the payloads before it.
local function read(reader)
  local payloads, step = {}, { reader:next() }
  while step[1] == "entry" do
    assert(#payloads < 10, "endless entries")
    payloads[#payloads + 1], step = step[5], { reader:next() }
  end
  close(reader)
  return step, payloads
end

local function read_bytes(bytes)
  store(bytes)
  return read(open())
end

local function flip(bytes, at)
  return put(bytes, at, string.char((bytes:byte(at + 1) + 128) % 256))
end

describe("the log reader", function()
  before_each(system.reset)
  after_each(system.remove)

  it("returns each entry with its offset and zxid, with one read of the file", function()
    local shortest = files.payload({ zxid = ZXID + 2, body = "" })
    store(files.log({ FIRST, SECOND, shortest }))
    local function check()
      local reader, at = open(), 16
      for i, payload in ipairs({ FIRST, SECOND, shortest }) do
        assert.are.same({ "entry", at, at + 13 + #payload, ZXID + i - 1, payload }, { reader:next() })
        at = at + 13 + #payload
      end
      assert.are.same({ "end", at, at }, { reader:next() })
      close(reader)
      close(reader)
    end
    local calls = system.record(function() end, check)
    assert.are.equal("open $/log.2a00000001 O_NONBLOCK O_CLOEXEC 0", calls[1])
    assert.are.equal("open fstat fstat pread close", (table.concat(calls, "\n"):gsub(" [^\n]*", ""):gsub("\n", " ")))
    system.without_stdin(check)
  end)

  it("ends where only zeros follow", function()
    for _, size in ipairs({ 0, 1, 11, 12, 13, BUFFER_SIZE, 2 * BUFFER_SIZE + 1 }) do
      assert.are.same({ { "end", 16, 16 }, {} }, { read_bytes(files.log_header .. zeros(size)) })
      assert.are.same({ { "end", #ONE, #ONE }, { FIRST } }, { read_bytes(ONE .. zeros(size)) })
    end
  end)

  it("rejects a header that is incomplete or differs in any byte", function()
    local function check(bytes, reason)
      local step, payloads = read_bytes(bytes)
      assert.are.same({ "invalid", 0, 0, 0 }, { step[1], step[2], step[3], #payloads })
      assert.is_truthy(step[4]:find(reason), step[4])
    end
    for at = 0, 15 do
      check(ONE:sub(1, at), "incomplete header")
      check(flip(ONE, at), at >= 4 and at < 8 and "unsupported format version" or "does not begin with")
    end
    for at = 0, 3 do
      check(flip(flip(ONE, 7), at), "does not begin with")
      check(put(ONE, 4, put(zeros(4), at, "\1")), "unsupported format version")
    end
    check(put(ONE, 4, zeros(4)), "does not begin with")
    check(zeros(100), "does not begin with")
  end)

  local function with_length(length)
    return put(ENTRY, 8, codec.int(length))
  end
  local DAMAGE = {
    ["is truncated by the end of the file"] = {
      "\1", zeros(10) .. "\1", ENTRY:sub(1, 11), ENTRY:sub(1, 12), ENTRY:sub(1, -3), ENTRY:sub(1, -2),
      with_length(PAYLOAD_MAX),
    },
    ["is zeroed, but data follows it"] = {
      zeros(12) .. "\1", put(ENTRY, 0, zeros(12)), zeros(#ENTRY) .. ENTRY, zeros(BUFFER_SIZE - 1) .. "\1" .. zeros(9),
      zeros(BUFFER_SIZE) .. "\1" .. zeros(9), zeros(BUFFER_SIZE) .. "\1\1\1", zeros(2 * BUFFER_SIZE) .. "\1",
    },
    ["has an invalid length"] = {
      with_length(0), with_length(0):sub(1, 12), "\1" .. zeros(99), with_length(-1), with_length(-2147483648),
      with_length(PAYLOAD_MAX + 1), with_length(2147483647), zeros(8) .. codec.int(-1),
    },
    ["has no end-of-record marker"] = {
      ENTRY:sub(1, -2) .. "\0", ENTRY:sub(1, -2) .. "C", with_length(#SECOND - 1), with_length(#SECOND + 1) .. "\0",
    },
    ["does not match its checksum"] = { put(ENTRY, 0, zeros(8)) },
    ["is too short for a transaction"] = { files.entry("x"), files.entry(SECOND:sub(1, 31)) },
  }
  for at = 0, #ENTRY - 2 do
    if at < 8 or at >= 12 then
      table.insert(DAMAGE["does not match its checksum"], flip(ENTRY, at))
    end
  end
  for reason, tails in pairs(DAMAGE) do
    it("reports an entry that " .. reason, function()
      for i, tail in ipairs(tails) do
        assert.are.same({ { "invalid", #ONE, #ONE, reason }, { FIRST } }, { read_bytes(ONE .. tail) }, i)
      end
    end)
  end

  it("checks an entry of any size, as the first one and on either side of the end of its buffer", function()
    local function check(before, size)
      local payload = padded(ZXID + 1, size)
      local entry, start = files.entry(payload), files.log(before)
      for _, case in ipairs({
        { flip(entry, 0), "does not match its checksum" }, { flip(entry, 12), "does not match its checksum" },
        { flip(entry, size - 2), "does not match its checksum" },
        { flip(entry, size - 1), "has no end-of-record marker" },
        { entry:sub(1, -2), "is truncated by the end of the file" },
        { put(entry, 0, zeros(12)), "is zeroed, but data follows it" },
        { put(entry, 8, codec.int(0)), "has an invalid length" },
      }) do
        assert.are.same({ "invalid", #start, #start, case[2] }, (read_bytes(start .. case[1])), size)
      end
      local step, payloads = read_bytes(start .. entry)
      assert.are.same({ "end", #start + size, #start + size }, step)
      assert.is_true(#payloads == #before + 1 and payloads[#payloads] == payload)
    end
    for _, size in ipairs({ 45, BUFFER_SIZE, BUFFER_SIZE + 14, 5 * BUFFER_SIZE }) do
      check({}, size)
    end
    for _, buffered in ipairs({ -1, 0, 11, 12, 99, 100 }) do -- bytes of the entry that the first read returns
      check({ padded(ZXID, BUFFER_SIZE - 16 - buffered) }, 100)
    end
  end)

  it("reads at offsets beyond 4 GiB", function()
    local far = (1 << 32) + 16
    store(ONE)
    local sparse = assert(io.open(system.real("$/log.2a00000001"), "r+b"))
    assert(sparse:seek("set", far) and sparse:write(ENTRY) and sparse:close())
    local reader = open()
    assert.are.equal(ONE, reader:view(0, #ONE))
    assert.are.equal(ENTRY:sub(1, 40), reader:view(far, 40))
    assert.are.same({ 0, far + ENTRY:find("[^\0]") - 1 }, { reader:blank(far - 100, far + #ENTRY) })
    close(reader)
  end)

  it("reports a file that cannot be opened or measured", function()
    store(ONE)
    for _, code in ipairs(ERRORS) do
      for _, failing in ipairs({ 1, 3 }) do
        local reader, status
        system.record(function(_, index) return index == failing and code end, function()
          reader, status = log_file.reader(system.real("$"), ZXID)
        end)
        assert.are.same({ -code, {} }, { status, system.open_files() })
        close(reader)
      end
    end
  end)

  describe("with a log that is larger than its buffer", function()
    -- The buffer is refilled for the header, an entry's head, an entry's body and the zeros, and it grows once.
    local PAYLOADS = { padded(ZXID, BUFFER_SIZE - 16 - 11), padded(ZXID + 1, BUFFER_SIZE + 1), padded(ZXID + 2, 99) }
    local BYTES = files.log(PAYLOADS, 4 * BUFFER_SIZE)

    local function check_failed(code, step, payloads)
      local at = step[2] == 0 and 0 or files.entry_at({ PAYLOADS[1], PAYLOADS[2], PAYLOADS[3], "" }, #payloads + 1)
      assert.are.same({ "failed", at, at, -code }, step)
    end

    -- Reads the log while `answer` gets the number of each read. Returns the count of reads, and what `read` returns.
    local function read_with(answer)
      local count, step, payloads = 0, nil, nil
      system.record(function(call)
        if call:find("^pread") then
          count = count + 1
          return answer(count)
        end
      end, function() step, payloads = read(open()) end)
      return count, step, payloads
    end

    before_each(function() store(BYTES) end)

    it("reports each read error, and a file that has become shorter", function()
      local count, step, payloads = read_with(function() end)
      assert.is_true(count >= 6 and step[1] == "end" and table.concat(payloads) == table.concat(PAYLOADS))
      for failing = 1, count do
        for _, code in ipairs(ERRORS) do
          check_failed(code, select(2, read_with(function(n) return n == failing and code end)))
        end
        for _, size in ipairs({ 0, 5 }) do
          check_failed(E.EIO, select(2, read_with(function(n)
            return n >= failing and { size = n == failing and size or 0 }
          end)))
        end
      end
    end)

    it("reports each failed allocation", function()
      for failing = 1, 2 do
        local reader = open()
        reader:fail(failing)
        check_failed(E.ENOMEM, read(reader))
      end
    end)

    it("never returns bytes that a failed read has left in the buffer", function()
      for _, second in ipairs({ E.EIO, { size = 0 } }) do
        local reader = open()
        assert.are.equal(BYTES:sub(1, 40), reader:view(0, 40))
        system.record(function(_, index) return index == 1 and { size = 39 } or second end, function()
          assert.are.equal(-E.EIO, reader:view(BUFFER_SIZE - 11, 40))
        end)
        assert.are.equal(BYTES:sub(BUFFER_SIZE - 10, BUFFER_SIZE + 29), reader:view(BUFFER_SIZE - 11, 40))
        close(reader)
      end
    end)

    it("returns the bytes at any offset, and keeps its buffer small", function()
      local reader = open()
      for _, at in ipairs({ 100, 99, BUFFER_SIZE + 79, BUFFER_SIZE + 80, 0, #BYTES - 20, 2 * BUFFER_SIZE - 20 }) do
        assert.are.equal(BYTES:sub(at + 1, at + 20), reader:view(at, 20), at)
      end
      assert.are.same({ 1, -1 }, { reader:blank(3 * BUFFER_SIZE - 9999, #BYTES) })
      assert.are.equal(BUFFER_SIZE, reader:memory().peak)
      close(reader)
    end)
  end)

  it("finds the first byte that is not zero within a range", function()
    store(zeros(BUFFER_SIZE + 10) .. "\1\1\0\1")
    local reader, at = open(), BUFFER_SIZE + 10
    for _, case in ipairs({
      { 0, at, 1, -1 }, { 0, at + 1, 0, at }, { 10, at + 4, 0, at }, { 11, at + 4, 0, at }, { at, at + 2, 0, at },
      { at, at, 1, -1 }, { at + 2, at + 3, 1, -1 }, { at + 2, at + 4, 0, at + 3 },
    }) do
      assert.are.same({ case[3], case[4] }, { reader:blank(case[1], case[2]) })
    end
    close(reader)
  end)

  it("takes only a marshalling error with the last zxid for a repetition", function()
    local function repeats(kind, body, last)
      return log_file.repeats(files.payload({ zxid = 7, type = kind, body = body }), 7, last)
    end
    local MARSHALLING = codec.int(-5)
    assert.is_true(repeats(-1, MARSHALLING, 7))
    assert.is_true(repeats(-1, MARSHALLING .. zeros(12), 7))
    assert.is_false(repeats(-1, MARSHALLING, 6))
    assert.is_false(repeats(-1, MARSHALLING, 8))
    assert.is_false(repeats(1, MARSHALLING, 7))
    assert.is_false(repeats(-1, codec.int(-101), 7))
    assert.is_false(repeats(-1, MARSHALLING:sub(1, 3), 7))
  end)
end)
