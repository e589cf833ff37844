--- The system calls of each operation in src/store/posix.c, and what it returns when one of them fails.
--- The simulated disk replaces that file, so no simulation covers it.
local file = require("support.file")
local operations = require("zklua_testing").file_operations
local system = require("c.store.system_calls")
local uv = require("luv")

local E, real = system.errors, system.real
local unpack = table.unpack or unpack -- luacheck: compat

local FAR = 4294967301 -- needs more than 32 bits
local PATH_SIZE_MAX = 4096 + 256

local function nothing() end

-- Creates $/d/file, which holds "hello", and the empty directory $/e.
local function reset()
  system.reset()
  assert(uv.fs_mkdir(real("$/d"), 448))
  assert(uv.fs_mkdir(real("$/e"), 448))
  file.write(real("$/d/file"), "hello")
end

local function open(path)
  return assert(uv.fs_open(real(path), "r+", 0) or uv.fs_open(real(path), "r", 0))
end

-- Runs { operation, argument... } as an ordinary user, unless `answer` says otherwise, and checks that no descriptor
-- leaks. Returns the results and the system calls.
local function run(call, answer, stale_errno)
  local arguments, descriptor, results = { unpack(call, 1, 4) }, nil, nil
  if type(call[2]) == "string" and call[2]:find("^<") then
    descriptor = open(call[2]:sub(2, -2))
    arguments[2] = descriptor
  end
  for i = 2, 4 do
    arguments[i] = type(arguments[i]) == "string" and real(arguments[i]) or arguments[i]
  end
  local calls = system.record(function(line, index)
    return (answer or nothing)(line, index) or line == "geteuid" and { uid = 1000 } or nil
  end, function()
    results = { operations.call(call.for_group, unpack(arguments, 1, 4)) }
  end, stale_errno)
  if (call[1] == "open" or call[1] == "lock") and results[1] >= 0 then
    descriptor, results[1] = results[1], system.describe(results[1])
  end
  if descriptor and call[1] ~= "close" then
    assert(uv.fs_close(descriptor))
  end
  assert.are.same({}, system.open_files())
  return results, calls
end

local function status_of(call, answer)
  return run(call, answer)[1]
end

local function holds(path, bytes)
  return function()
    assert.are.equal(bytes, file.read(real(path)))
  end
end

local function lists(path, names)
  return function()
    assert.are.same(names, system.names(path))
  end
end

local READ, DIRECTORY = " O_NONBLOCK O_CLOEXEC 0", " O_DIRECTORY O_NONBLOCK O_CLOEXEC 0"
local WRITE, CREATE = " O_RDWR O_CLOEXEC 0", " O_RDWR O_CREAT O_EXCL O_CLOEXEC "
local NO_LINK = " O_DIRECTORY O_NOFOLLOW O_NONBLOCK O_CLOEXEC 0"
local USER, ROOT = { "geteuid", cannot_fail = true }, { "geteuid", cannot_fail = true, answer = { uid = 0 } }
local OWNER = { uid = 71, gid = 72 }

-- Each case has a name, the operation, its results, and its system calls in order. The error of a call is the
-- operation's result, unless the call has one of these fields:
--   repeats: it is repeated after EINTR      optional: an error only leaves out this many later calls
--   instead: the results for some errors     always: the result for all errors
local CASES = {
  { "opens a file for reading", { "open", "$/d", "file", "read" }, { "<$/d/file>" },
    { { "open $/d/file" .. READ, repeats = true }, { "fstat <$/d/file>", always = -E.EMEDIUMTYPE } } },
  { "opens a file for writing, and keeps its content", { "open", "$/d", "file", "write" }, { "<$/d/file>" },
    { { "open $/d/file" .. WRITE, repeats = true }, { "fstat <$/d/file>", always = -E.EMEDIUMTYPE } },
    check = holds("$/d/file", "hello") },
  { "creates a file", { "open", "$/d", "new", "create" }, { "<$/d/new>" },
    { { "open $/d/new" .. CREATE .. "600", repeats = true }, USER } },
  { "creates a file for the group", { "open", "$/d", "new", "create", for_group = true }, { "<$/d/new>" },
    { { "open $/d/new" .. CREATE .. "640", repeats = true }, USER } },
  { "gives root's new file to the directory's owner", { "open", "$/d", "new", "create" }, { "<$/d/new>" },
    { { "open $/d/new" .. CREATE .. "600", repeats = true }, ROOT, { "stat $/d", answer = OWNER, optional = 1 },
      { "fchown <$/d/new> 71:72", answer = true, optional = 0 } } },
  { "leaves root's new file in root's directory as it is", { "open", "$/d", "new", "create" }, { "<$/d/new>" },
    { { "open $/d/new" .. CREATE .. "600", repeats = true }, ROOT,
      { "stat $/d", answer = { uid = 0, gid = 72 }, optional = 0 } } },
  { "closes a file", { "close", "<$/d/file>" }, { 0 }, { { "close <$/d/file>", instead = { EINTR = 0 } } } },
  { "reads at an offset", { "read", "<$/d/file>", 3, 1 }, { 3, "ell" },
    { { "pread <$/d/file> 3 at 1", repeats = true } } },
  { "reports a short read", { "read", "<$/d/file>", 9, 3 }, { 2, "lo" },
    { { "pread <$/d/file> 9 at 3", repeats = true } } },
  { "reads nothing after the end", { "read", "<$/d/file>", 9, FAR }, { 0, "" },
    { { "pread <$/d/file> 9 at 4294967301", repeats = true } } },
  { "writes at an offset", { "write", "<$/d/file>", "ipp", 1 }, { 3 },
    { { "pwrite <$/d/file> 3 at 1", repeats = true } }, check = holds("$/d/file", "hippo") },
  { "reports a short write", { "write", "<$/d/file>", "ipp", 1 }, { 1 },
    { { "pwrite <$/d/file> 3 at 1", answer = { size = 1 }, repeats = true } }, check = holds("$/d/file", "hillo") },
  { "reports a write of nothing", { "write", "<$/d/file>", "ipp", FAR }, { 0 },
    { { "pwrite <$/d/file> 3 at 4294967301", answer = true, repeats = true } } },
  { "syncs a file, and never repeats a failed sync", { "sync", "<$/d/file>" }, { 0 }, { { "fdatasync <$/d/file>" } } },
  { "truncates a file", { "truncate", "<$/d/file>", 2 }, { 0 }, { { "ftruncate <$/d/file> 2", repeats = true } },
    check = holds("$/d/file", "he") },
  { "truncates a large file", { "truncate", "<$/d/file>", FAR }, { 0 },
    { { "ftruncate <$/d/file> 4294967301", answer = true, repeats = true } } },
  { "preallocates", { "allocate", "<$/d/file>", FAR, 8192 }, { 0 },
    { { "fstatvfs <$/d/file>", optional = 0 },
      { "fallocate <$/d/file> 8192 at 4294967301", answer = true, repeats = true } } },
  { "returns a file's size", { "size", "<$/d/file>" }, { FAR }, { { "fstat <$/d/file>", answer = { size = FAR } } } },
  { "returns a file's disk usage and age", { "weigh", "$/d", "file" }, { 0, FAR * 512, 2999999300 },
    { { "stat $/d/file", answer = { blocks = FAR, s = 1000, ns = 900000000 } },
      { "clock 0", answer = { s = 3001000, ns = 200000000 } } } },
  { "returns a negative age after the clock was set back", { "weigh", "$/d", "file" }, { 0, 512, -1993 },
    { { "stat $/d/file", answer = { blocks = 1, s = 1002, ns = 0 } },
      { "clock 0", answer = { s = 1000, ns = 7000000 } } } },
  { "renames a file", { "rename", "$/d", "file", "new" }, { 0 }, { { "rename $/d/file $/d/new" } },
    check = lists("$/d", { "new" }) },
  { "removes a file", { "remove", "$/d", "file" }, { 0 }, { { "unlink $/d/file" } }, check = lists("$/d", {}) },
  { "links a file into another directory", { "link", "$/d", "file", "$/e" }, { 0 }, { { "link $/d/file $/e/file" } },
    check = holds("$/e/file", "hello") },
  { "syncs a directory, and never repeats a failed sync", { "sync_directory", "$/d" }, { 0 },
    { { "open $/d" .. DIRECTORY, repeats = true }, { "fsync <$/d>" }, { "close <$/d>", optional = 0 } } },
  { "lists a directory", { "list", "$/d" }, { 0, { "file" } },
    { { "opendir $/d" }, { "readdir <$/d>", instead = { NONE = 0 } }, { "readdir <$/d>", instead = { NONE = 0 } },
      { "readdir <$/d>", instead = { NONE = 0 } }, { "readdir <$/d>", instead = { NONE = 0 } },
      { "closedir <$/d>", cannot_fail = true } } },
  { "creates and locks a file", { "lock", "$/d", "new", false }, { "<$/d/new>" },
    { { "open $/d/new" .. CREATE .. "600", repeats = true, instead = { EEXIST = -E.ENOENT } }, ROOT,
      { "stat $/d", answer = OWNER, optional = 1 }, { "fchown <$/d/new> 71:72", answer = true, optional = 0 },
      { "flock <$/d/new> LOCK_EX LOCK_NB", repeats = true } } },
  { "locks an existing file", { "lock", "$/d", "file", false, for_group = true }, { "<$/d/file>" },
    { { "open $/d/file" .. CREATE .. "640", repeats = true, instead = { EEXIST = "<$/d/file>" } },
      { "open $/d/file" .. WRITE, repeats = true }, { "flock <$/d/file> LOCK_EX LOCK_NB", repeats = true } },
    check = holds("$/d/file", "hello") },
  { "shares a file's lock without write access", { "lock", "$/d", "file", true }, { "<$/d/file>" },
    { { "open $/d/file" .. READ, repeats = true }, { "flock <$/d/file> LOCK_SH LOCK_NB", repeats = true } } },
  { "locks a directory", { "lock", "$/d", nil, false }, { "<$/d>" },
    { { "open $/d/." .. DIRECTORY, repeats = true }, { "flock <$/d> LOCK_EX LOCK_NB", repeats = true } } },
  { "shares a directory's lock", { "lock", "$/d", nil, true }, { "<$/d>" },
    { { "open $/d/." .. DIRECTORY, repeats = true }, { "flock <$/d> LOCK_SH LOCK_NB", repeats = true } } },
  { "accepts an existing directory", { "make_directory", "d" }, { 0 },
    { { "mkdir d 700", instead = { EEXIST = 0 } }, { "stat d" } } },
  { "gives root's new directory to its parent's owner", { "make_directory", "d/a", for_group = true }, { 1 },
    { { "mkdir d 750", instead = { EEXIST = 1 } }, { "stat d" }, { "mkdir d/a 750", instead = { EEXIST = -E.ENOENT } },
      { "open d/a" .. NO_LINK, optional = 4, repeats = true }, ROOT,
      { "stat d/a/..", answer = OWNER, optional = 1 }, { "fchown <$/d/a> 71:72", answer = true, optional = 0 },
      { "close <$/d/a>", optional = 0 } } },
  { "syncs the name of each parent that it creates", { "make_directory", "a/b//c" }, { 1 },
    { { "mkdir a 700", instead = { EEXIST = -E.ENOENT } },
      { "open ." .. DIRECTORY, repeats = true }, { "fsync <$>" }, { "close <$>", optional = 0 },
      { "mkdir a/b 700", instead = { EEXIST = -E.ENOENT } },
      { "open a" .. DIRECTORY, repeats = true }, { "fsync <$/a>" }, { "close <$/a>", optional = 0 },
      { "mkdir a/b//c 700", instead = { EEXIST = -E.ENOENT } },
      { "open a/b//c" .. NO_LINK, optional = 2, repeats = true }, USER, { "close <$/a/b/c>", optional = 0 } },
    check = lists("$/a/b", { "c" }) },
}

local FAULTS = { NONE = 0 } -- a failure that sets no errno counts as EIO
for name in ("EACCES EAGAIN EDQUOT EEXIST EINTR EINVAL EIO ENOENT ENOLCK ENOSPC ENOSYS ENOTDIR EOPNOTSUPP EPERM EROFS "
  .. "EXDEV"):gmatch("%S+") do
  FAULTS[name] = assert(E[name])
end

-- Runs `action` in $, and returns its results.
local function inside(action, ...)
  local before = uv.cwd()
  assert(uv.chdir(real("$")))
  local ok, results, calls = pcall(action, ...)
  assert(uv.chdir(before))
  assert(ok, results)
  return results, calls
end

local function check_success(case, stale_errno)
  local expected = {}
  for i, step in ipairs(case[4]) do
    expected[i] = step[1]
  end
  local results, calls = inside(run, case[2], function(_, index)
    return (case[4][index] or {}).answer
  end, stale_errno)
  assert.are.same(expected, calls)
  assert.are.same(case[3], results);
  (case.check or nothing)()
end

-- Makes the call number `failing` fail with the error `name`.
local function check_failure(case, failing, name)
  local steps, code = case[4], FAULTS[name]
  local step, what = steps[failing], steps[failing][1] .. ": " .. name
  local repeats = name == "EINTR" and step.repeats and 3 or 0
  local results, calls = inside(run, case[2], function(line, index)
    if index >= failing and index < failing + math.max(repeats, 1) then
      return code
    elseif index > failing and line:find("^close ") then
      return E.EBADF -- must not replace the first error
    end
    return (steps[index > failing and index - repeats or index] or {}).answer
  end)
  if repeats > 0 or step.optional then
    assert.are.same(case[3], results, what)
    assert.are.equal(#steps + (repeats > 0 and repeats or -step.optional), #calls, what)
  elseif step.instead and step.instead[name] then
    assert.are.equal(step.instead[name], results[1], what)
  else
    assert.are.equal(step.always or code == 0 and -E.EIO or -code, results[1], what)
    assert.is_true(#calls <= failing + 1, what)
    assert.is_truthy((calls[failing + 1] or "close <$"):find("^close%l* <%$"), what)
  end
  assert.is_nil(table.concat(calls):find("<closed>"), what)
  -- Most failures leave the files as they were, and a reset is the costly part.
  if repeats > 0 or #system.names("$") + #system.names("$/d") ~= 3 then
    reset()
  end
end

describe("a real file operation", function()
  before_each(reset)
  after_each(system.remove)

  for _, case in ipairs(CASES) do
    it(case[1], function()
      check_success(case, E.EEXIST)
      reset()
      system.without_stdin(function() check_success(case, E.EINTR) end)
      reset()
      for failing, step in ipairs(case[4]) do
        for name in pairs(step.cannot_fail and {} or step.optional and { EINTR = 1, EIO = 1 } or FAULTS) do
          check_failure(case, failing, name)
        end
      end
    end)
  end

  it("neither replaces nor invents a file", function()
    assert(uv.fs_symlink("absent", real("$/d/link")))
    for _, case in ipairs({
      { { "open", "$/d", "file", "create" }, E.EEXIST }, { { "open", "$/d", "link", "create" }, E.EEXIST },
      { { "open", "$/d", "new", "write" }, E.ENOENT }, { { "open", "$/d", "new", "read" }, E.ENOENT },
      { { "lock", "$/d", "new", true }, E.ENOENT }, { { "open", "$", "d", "read" }, E.EMEDIUMTYPE },
      { { "open", "/dev", "null", "write" }, E.EMEDIUMTYPE }, { { "sync_directory", "$/d/file" }, E.ENOTDIR },
      { { "make_directory", "$/d/file" }, E.ENOTDIR }, { { "make_directory", "$/d/file/a" }, E.ENOTDIR },
      { { "make_directory", "/dev/null" }, E.ENOTDIR },
    }) do
      local results, calls = run(case[1], function(line) return line == "geteuid" and { uid = 0 } end)
      assert.are.equal(-case[2], results[1], table.concat(calls, "\n"))
      assert.is_nil(table.concat(calls):find("geteuid"))
    end
    lists("$/d", { "file", "link" })()
    holds("$/d/file", "hello")()
  end)

  it("rejects a path that is too long, instead of using a part of it", function()
    local directory = ("d"):rep(PATH_SIZE_MAX - 5) -- with "/abc" and the terminator, the path just fits
    local function calls_for(name)
      local other, whole = directory .. name:sub(4), directory .. "/" .. name
      return {
        { "open", directory, name, "read" }, { "open", directory, name, "create" }, { "weigh", directory, name },
        { "rename", directory, name, "a" }, { "rename", directory, "a", name }, { "remove", directory, name },
        { "link", other, "abc", "e" }, { "link", "e", "abc", other }, { "make_directory", whole },
        { "lock", directory, name, false }, { "same", "<$/d/file>", directory, name },
      }
    end
    local function fail()
      return E.EROFS
    end
    for _, call in ipairs(calls_for("abc")) do
      assert.are.equal(-E.EROFS, status_of(call, fail), call[1])
    end
    for _, call in ipairs(calls_for("abcd")) do
      local results, calls = run(call, fail)
      assert.are.same({ -E.ENAMETOOLONG, {} }, { results[1], calls }, call[1])
    end
  end)

  it("preallocates only if as much again stays free, or if the free space is unknown", function()
    for _, case in ipairs({
      { 8192, { blocks = 9, available = 4, block_size = 4096 }, 0 },
      { 8192, { blocks = 9, available = 3, block_size = 4096 }, -E.ENOSPC },
      { 8192, { blocks = 1, available = 31, block_size = 512 }, -E.ENOSPC },
      { 8192, { blocks = 0, available = 0, block_size = 4096 }, 0 },
      { 8192, { blocks = 9, available = 0, block_size = 0 }, 0 },
    }) do
      local results, calls = run({ "allocate", "<$/d/file>", 0, case[1] }, function(_, index)
        return index > 1 or case[2]
      end)
      assert.are.same({ case[3], case[3] == 0 and 2 or 1 }, { results[1], #calls })
    end
  end)

  it("syncs the right parent, however the path is spelled", function()
    for path, expected in pairs({
      ["/zklua-absent/a"] = { 1, "fsync </>" },
      ["$/a/b/c"] = { 1, "fsync <$>", "fsync <$/a>" },
      ["$//d///a//b"] = { 1, "fsync <$/d>" },
      ["$/d/a//"] = { 0, "fsync <$/d>" },
      ["/"] = { 0 },
    }) do
      reset()
      local results, calls = run({ "make_directory", path }, function(line)
        return line:find("^mkdir /zklua%-absent") and true
      end)
      for _, call in ipairs(calls) do
        results[#results + 1] = call:match("^fsync.*")
      end
      assert.are.same(expected, results, path)
    end
  end)

  it("syncs the real parents of a directory, up to the boundary of its file system", function()
    assert(uv.fs_mkdir(real("$/d/a"), 448))
    assert(uv.fs_symlink("../d/a", real("$/e/link")))
    -- Returns the status and the syncs. `answers` replaces the results of some calls, by their numbers.
    local function sync_parents(path, answers)
      local results, calls = inside(run, { "sync_parents", path }, function(line, index)
        return answers[index] or line == ("stat %s/../../.."):format(path) and { device = -1 } or nil
      end)
      for _, call in ipairs(calls) do
        results[#results + 1] = call:match("^fsync <(.*)>")
      end
      return results
    end
    for _, path in ipairs({ "$/d/a", "d//a/", "e/link", "d/a/." }) do
      assert.are.same({ 0, "$/d", "$" }, sync_parents(path, {}), path)
    end
    assert.are.same({ 0 }, sync_parents("/", {}))
    assert.are.same({ -E.ENOENT }, sync_parents("absent", {}))
    local STAT, OPEN, FSYNC = 2, 3, 4 -- of the first parent
    assert.are.same({ 0 }, sync_parents("d/a", { [STAT] = { device = -1 } }))
    assert.are.same({ 0 }, sync_parents("d/a", { [STAT] = E.EACCES }))
    for name, code in pairs(FAULTS) do
      if name == "EACCES" or name == "EPERM" then
        assert.are.same({ 0, "$" }, sync_parents("d/a", { [OPEN] = code }), name)
      elseif name == "EINVAL" or name == "EROFS" then -- this directory cannot be synced
        assert.are.same({ 0, "$/d", "$" }, sync_parents("d/a", { [FSYNC] = code }))
      else
        assert.are.same({ code == 0 and -E.EIO or -code, "$/d" }, sync_parents("d/a", { [FSYNC] = code }), name)
      end
    end
  end)

  it("ends the sync of parents at the root", function()
    local results, calls = run({ "sync_parents", "$/d" }, function(line)
      return line:find("^stat ") and { device = 1 } or nil
    end)
    assert.are.same({ 0, "fsync </>" }, { results[1], calls[#calls - 2] })
  end)

  it("lists every name, until the callback returns a status", function()
    for _, name in ipairs({ ".a", "..b", "..." }) do
      file.write(real("$/d/" .. name), "")
    end
    local results = run({ "list", "$/d" })
    table.sort(results[2])
    assert.are.same({ 0, system.names("$/d") }, results)
    for last, status in ipairs({ 1, -E.ENOMEM, 7, -E.ENOMEM }) do
      results = run({ "list", "$/d", last, status })
      assert.are.same({ status, last }, { results[1], #results[2] })
    end
  end)

  it("admits one exclusive lock, or several shared ones", function()
    for _, name in ipairs({ "file", false }) do
      for _, shared in ipairs({ { false, false }, { false, true }, { true, false }, { true, true } }) do
        local first = operations.call(false, "lock", real("$/d"), name or nil, shared[1])
        local second = operations.call(false, "lock", real("$/d"), name or nil, shared[2])
        assert(uv.fs_close(first))
        assert.is_true(shared[1] and shared[2] and uv.fs_close(second) or second == -E.EAGAIN)
        assert.are.equal(shared[1] and shared[2], second >= 0)
      end
    end
  end)

  for variant, statx in pairs({ works = false, ["is missing"] = E.ENOSYS, ["gives no inode"] = { mask = 0 } }) do
    -- Gives `answer` to the calls that identify `path`; that of a descriptor is empty.
    local function answering(path, answer)
      return function(line)
        local name, argument = line:match("^(%l+) (.*)")
        return name == "statx" and statx or argument == path and answer or nil
      end
    end

    it("detects a moved or replaced file if statx " .. variant, function()
      local function same(held, directory, name, ...)
        return status_of({ "same", held, directory, name }, answering(...))
      end
      file.write(real("$/d/other"), "hello")
      assert(uv.fs_symlink("d", real("$/link")))
      assert(uv.fs_symlink("file", real("$/d/link")))
      assert.are.equal(0, same("<$/d/file>", "$/d", "file"))
      assert.are.equal(0, same("<$/d/file>", "$/d", "link"))
      assert.are.equal(0, same("<$/d>", "$/link"))
      assert.are.equal(-E.ESTALE, same("<$/d>", "$/e"))
      assert.are.equal(-E.ESTALE, same("<$/d/file>", "$/d", "other"))
      assert.are.equal(-E.ESTALE, same("<$/d/file>", "$/d", "absent"))
      assert.are.equal(-E.ESTALE, same("<$/d>", "$/d/file"))
      for _, part in ipairs({ "major", "minor" }) do -- the same inode number on another disk
        assert.are.equal(-E.ESTALE, same("<$/d/file>", "$/d", "file", "$/d/file", { device = 4001, [part] = 4001 }))
      end
      for name, code in pairs(E) do
        assert.are.equal(-code, same("<$/d/file>", "$/d", "file", "", code), name)
        assert.are.equal((name == "ENOENT" or name == "ENOTDIR") and -E.ESTALE or 0,
          same("<$/d/file>", "$/d", "file", "$/d/file", code), name)
      end
    end)
  end

  it("identifies a file without reading its timestamps, and the same way with both calls", function()
    local call = { "same", "<$/d/file>", "$/d", "file" }
    local _, calls = run(call)
    assert.are.equal(2, #calls)
    assert.is_nil(table.concat(calls):find("statx%+"))
    assert.are.equal(0, status_of(call, function(line) return line == "statx " and E.ENOSYS end))
  end)

  it("locates a locked directory, but returns no path that leads elsewhere", function()
    local descriptor = open("$/d")
    finally(function() uv.fs_close(descriptor) end)
    local link = "/proc/self/fd/" .. descriptor
    local function locate(answer)
      local held, name
      system.record(answer or nothing, function()
        held, name = select(2, operations.call(false, "locate", descriptor))
      end)
      return { held, system.short(name) }
    end
    local function failing(pattern, code)
      return function(line) return line:find(pattern) and code end
    end
    assert.are.same({ link, "$/d" }, locate())
    local long = "$/" .. ("n"):rep(200)
    assert(os.rename(real("$/d"), real(long)))
    assert.are.same({ link, long }, locate())
    assert(os.rename(real(long), real("$/moved")))
    assert.are.same({ link, "$/moved" }, locate())
    assert.are.same({ "unchanged", "unchanged" }, locate(failing("^readlink", E.ENOENT)))
    assert.are.same({ "unchanged", "$/moved" }, locate(failing("stat%l* /proc", E.ENOENT)))
    assert.are.same({ link, "unchanged" }, locate(failing("stat%l* %$", E.EACCES)))
    assert(os.remove(real("$/moved/file")) and os.remove(real("$/moved")))
    assert(uv.fs_mkdir(real("$/moved (deleted)"), 448)) -- the name that /proc now shows
    assert.are.equal("unchanged", locate()[2])
  end)
end)
