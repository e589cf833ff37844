--- The writer of src/store/log.c: the order of its system calls, and what it does when one of them fails.
local file = require("support.file")
local files = require("c.store.files")
local log_file = require("zklua_testing").log_file
local system = require("c.store.system_calls")

local E = system.errors

local ZXID = 0x7a2b3 * 4294967296 + 1
local NAME = "log.7a2b300000001"
local TEMPORARY = ".zklua-tmp-" .. NAME
local STEP, NONE = 8192, -1 -- preallocation
local LARGE = 1200000 -- more than any buffer of the store
local CHANGES = { pwrite = true, fdatasync = true, fsync = true, fallocate = true, ftruncate = true, rename = true,
  unlink = true, open = true, close = true }

-- An entry of `size` bytes in all.
local function entry(zxid, size)
  return files.entry(files.payload({ zxid = zxid, body = ("x"):rep(size - 13 - 32) }))
end

local HEADER, A, B = files.log_header, entry(ZXID, 100), entry(ZXID + 1, 200)

local function content(name)
  return file.read(system.real("$/" .. name))
end

describe("the log writer", function()
  local writer

  local function start(preallocate_bytes, bytes_max)
    if writer then
      writer:abandon()
    end
    system.reset()
    writer = log_file.writer(system.real("$"), preallocate_bytes, bytes_max or -1)
  end

  -- Calls a method of the writer, and returns its results and its calls that change a file or a descriptor.
  -- `faults` maps the name of a system call to an errno or another answer.
  local function run(faults, method, first, second)
    local changes, results = {}, nil
    system.record(function(call)
      local name = call:match("^%l+")
      if CHANGES[name] then
        changes[#changes + 1] = call:gsub(" O_.*", ""):gsub("%$/%.zklua%-tmp%-log%.7a2b300000001", "TEMPORARY")
          :gsub("%$/log%.7a2b300000001", "LOG")
      end
      if type(faults[name]) == "function" then
        return faults[name](call)
      end
      return faults[name] or name == "fallocate" or name == "fstatvfs" and { blocks = 0 } -- any file system will do
    end, function() results = { writer[method](writer, first, second) } end)
    return results, changes
  end

  local function write(bytes, zxid, faults)
    return run(faults or {}, "write", HEADER .. bytes, zxid)
  end

  local function finish(faults)
    return (select(2, run(faults or {}, "finish")))
  end

  after_each(function()
    if writer then
      writer:abandon()
    end
    writer = nil
    system.remove()
  end)

  local FIRST_WRITE = {
    "open TEMPORARY", "pwrite <TEMPORARY> 116 at 0", "fdatasync <TEMPORARY>", "rename TEMPORARY LOG", "open $",
    "fsync <$>", "close <$>",
  }
  local LATER_WRITE = { "pwrite <LOG> 200 at 116", "fdatasync <LOG>" }
  local OK = { 0, false }

  it("encodes entries of any size, also at the end of a buffer", function()
    local function check(size)
      local payload = files.payload({ zxid = ZXID, body = ("\255"):rep(size - 32) })
      local bytes, entry_size, zxid = log_file.entry(payload, 100)
      assert(bytes == files.entry(payload) and entry_size == size + 13 and zxid == ZXID, size)
    end
    for size = 32, 300 do
      check(size)
    end
    check(LARGE)
  end)

  it("syncs a new log, renames it, and syncs its directory; then syncs each write", function()
    local function check()
      start(NONE)
      assert.are.same({ {}, { 0, 0 } }, { finish(), { writer:position() } })
      assert.are.same({ OK, FIRST_WRITE }, { write(A, ZXID) })
      assert.are.same({ ZXID, 116 }, { writer:position() })
      assert.are.same({ OK, LATER_WRITE }, { write(B, ZXID + 1) })
      assert.are.same({ ZXID, 316 }, { writer:position() })
      assert.are.same({ "close <LOG>" }, finish())
      assert.are.same({}, finish())
      assert.are.equal(HEADER .. A .. B, content(NAME))
    end
    check()
    system.without_stdin(check)
  end)

  it("syncs a large write like a small one", function()
    local large = entry(ZXID, LARGE)
    start(NONE)
    assert.are.same({ OK, { FIRST_WRITE[1], "pwrite <TEMPORARY> 1200016 at 0", table.unpack(FIRST_WRITE, 3) } },
      { write(large, ZXID) })
    assert.are.same({ OK, { "pwrite <LOG> 1200000 at 1200016", "fdatasync <LOG>" } }, { write(large, ZXID + 1) })
    assert.are.same({ ZXID, 16 + 2 * LARGE }, { writer:position() })
  end)

  it("starts the next log from nothing", function()
    start(STEP)
    write(A, ZXID)
    finish()
    local _, changes = write(B, ZXID + 1)
    assert.are.equal("fallocate <$/.zklua-tmp-log.7a2b300000002> 8192 at 0", changes[2])
    assert.are.same({ ZXID + 1, 216 }, { writer:position() })
    assert.are.same({ HEADER .. A, HEADER .. B }, { content(NAME), content("log.7a2b300000002") })
  end)

  it("does not reuse a temporary file", function()
    start(NONE)
    file.write(system.real("$/" .. TEMPORARY), "other")
    assert.are.same({ { -E.EEXIST, false }, { "open TEMPORARY" } }, { write(A, ZXID) })
    assert.are.equal("other", content(TEMPORARY))
  end)

  for _, name in ipairs({ "EIO", "ENOSPC", "EDQUOT", "EACCES", "EFBIG", "ENOENT", "ENOMEM", "EROFS", "ESTALE" }) do
    local code, is_full = E[name], name == "ENOSPC" or name == "EDQUOT"

    it("stops a new log at the first call that fails with " .. name, function()
      for failing = 1, 6 do
        start(NONE)
        local expected = {}
        for i = 1, failing do
          expected[i] = FIRST_WRITE[i]
        end
        -- After a failed sync, the kernel may have dropped the data: only an earlier failure allows another attempt.
        local may_repeat = is_full and failing <= 2
        if may_repeat and failing == 2 then
          expected[3], expected[4] = "close <TEMPORARY>", "unlink TEMPORARY"
        elseif failing == 6 then
          expected[7] = "close <$>"
        end
        assert.are.same({ { -code, may_repeat }, expected }, { write(A, ZXID, {
          [FIRST_WRITE[failing]:match("^%l+")] = function(call)
            return (failing ~= 5 or call:find("O_DIRECTORY")) and code or nil
          end,
        }) })
        if may_repeat then
          assert.are.same({ OK, FIRST_WRITE }, { write(A, ZXID) })
          assert.are.equal(HEADER .. A, content(NAME))
        end
      end
    end)

    it("keeps its position after a write or a sync that fails with " .. name, function()
      start(NONE)
      write(A, ZXID)
      local function half(call)
        return call:find("at 116$") and { size = 50 } or code
      end
      assert.are.same({ { -code, is_full }, { LATER_WRITE[1], "pwrite <LOG> 150 at 166" } },
        { write(B, ZXID + 1, { pwrite = half }) })
      assert.are.same({ ZXID, 116 }, { writer:position() })
      assert.are.same({ { -code, false }, LATER_WRITE }, { write(B, ZXID + 1, { fdatasync = code }) })
      assert.are.same({ ZXID, 116 }, { writer:position() })
      assert.are.same({ {}, { "close <LOG>" } }, { run({}, "abandon") })
      assert.are.equal(HEADER .. A .. B, content(NAME))
    end)
  end

  it("fails if the system writes nothing and reports no error", function()
    start(NONE)
    write(A, ZXID)
    assert.are.same({ { -E.EIO, false }, { LATER_WRITE[1] } }, { write(B, ZXID + 1, { pwrite = true }) })
  end)

  it("preallocates whole steps, before less than 4 KiB would be left", function()
    start(STEP)
    assert.are.equal("fallocate <TEMPORARY> 8192 at 0", select(2, write(A, ZXID))[2])
    for _, case in ipairs({
      { 3900, "pwrite <LOG> 3900 at 116" }, { 80, "fallocate <LOG> 8192 at 8192" },
      { 3 * STEP, "fallocate <LOG> 24576 at 16384" }, { STEP - 1, "pwrite <LOG> 8191 at 28672" },
    }) do
      assert.are.equal(case[2], select(2, write(entry(ZXID + 1, case[1]), ZXID + 1))[1])
    end
    assert.are.same({ "ftruncate <LOG> 36863", "close <LOG>" }, finish({ ftruncate = E.EIO }))
    start(0)
    assert.are.equal("fallocate <TEMPORARY> 67108864 at 0", select(2, write(A, ZXID))[2])
  end)

  it("writes on after a failed preallocation, and never truncates an entry", function()
    local long = entry(ZXID + 1, STEP)
    for _, truncate_fails in ipairs({ false, E.EIO }) do
      start(STEP)
      write(A, ZXID)
      assert.are.same({ OK, { "fallocate <LOG> 8192 at 8192", "ftruncate <LOG> 8192", "pwrite <LOG> 8192 at 116",
        "fdatasync <LOG>" } }, { write(long, ZXID + 1, { fallocate = E.EOPNOTSUPP, ftruncate = truncate_fails }) })
      assert.are.same({ OK, { "pwrite <LOG> 4000 at 8308", "fdatasync <LOG>" } },
        { write(entry(ZXID + 2, 4000), ZXID + 2, { fallocate = E.EOPNOTSUPP }) })
      assert.are.equal(truncate_fails and "ftruncate <LOG> 12308" or "close <LOG>", finish()[1])
      assert.is_true(HEADER .. A .. long .. entry(ZXID + 2, 4000) == content(NAME))
    end
  end)

  local function resume(preallocate_bytes, bytes_max, faults)
    start(preallocate_bytes, bytes_max)
    file.write(system.real("$/" .. NAME), HEADER .. A)
    run(faults or {}, "resume", ZXID, 116)
  end

  it("resumes a log after its last entry, even if the first preallocation fails", function()
    local function check(bytes_max)
      resume(STEP, bytes_max)
      assert.are.same({ OK, { "fallocate <LOG> 8192 at 116", "ftruncate <LOG> 116", LATER_WRITE[1], LATER_WRITE[2] } },
        { write(B, ZXID + 1, { fallocate = E.ENOSPC }) })
      assert.are.same({ ZXID, 316 }, { writer:position() })
      finish()
      assert.are.equal(HEADER .. A .. B, content(NAME))
    end
    check(-1)
    check(0)
    system.without_stdin(function() check(116) end)
  end)

  it("preallocates, writes and truncates at offsets beyond 4 GiB", function()
    start(STEP)
    file.write(system.real("$/" .. NAME), HEADER .. A)
    run({}, "resume", ZXID, 5000000000)
    assert.are.same({ OK, { "fallocate <LOG> 8192 at 5000000000", "pwrite <LOG> 200 at 5000000000", LATER_WRITE[2] } },
      { write(B, ZXID + 1) })
    assert.are.same({ "ftruncate <LOG> 5000000200", "close <LOG>" }, finish())
  end)

  it("starts another log if the last one is too large or cannot be opened", function()
    for _, case in ipairs({ { 115 }, { -1, { open = E.EACCES } } }) do
      resume(NONE, case[1], case[2])
      assert.are.same(OK, (write(B, ZXID + 1)))
      assert.are.same({ HEADER .. A, HEADER .. B }, { content(NAME), content("log.7a2b300000002") })
    end
  end)
end)
