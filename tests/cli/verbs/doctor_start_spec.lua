-- doctor, --check and --salvage against a server's real start, on directories broken in different ways.
local files = require "support.file"
local json = require "zklua.base.json"
local program = require "support.program"
local records = require "c.store.files"
local uv = require "luv"

local function log(first, last)
  local entries = {}
  for zxid = first, last do
    entries[#entries + 1] = records.create(zxid, "/n" .. zxid, ("x"):rep(100))
  end
  return records.log(entries)
end

local function flipped(bytes, at)
  return bytes:sub(1, at - 1) .. string.char((bytes:byte(at) + 1) % 256) .. bytes:sub(at + 1)
end

local SNAPSHOT = records.snapshot({ nodes = { { "/zookeeper" }, { "/zookeeper/config" }, { "/zookeeper/quota" } } })
local APART = "dataLogDir=@/logs\n"
local MEMBERS = "server.1=a:1:2\nserver.2=b:1:2\n"

describe("a data directory #once", function()
  local dir

  -- A directory as Apache ZooKeeper leaves it, with `changes`: contents by path, false for none.
  local function prepare(changes, settings)
    local all = { ["data/version-2/snapshot.0"] = SNAPSHOT, ["data/version-2/log.1"] = log(1, 5),
      ["data/version-2/log.6"] = log(6, 9), ["data/myid"] = "1\n" }
    for name, content in pairs(changes) do
      all[name] = content or nil
    end
    assert(os.execute(("cd '%s' && mkdir -p data/version-2 logs/version-2"):format(dir)))
    for name, content in pairs(all) do
      assert(os.execute(("mkdir -p '%s/%s'"):format(dir, name:match("(.*)/"))))
      files.write(dir .. "/" .. name, content)
    end
    files.write(dir .. "/zoo.cfg", (("dataDir=@/data\n" .. (settings or "")):gsub("@", function() return dir end)))
    return dir .. "/zoo.cfg"
  end

  local function run(...)
    return program.run({ program.zklua(), ... })
  end

  -- The exit status, and the text of each finding by the name of its check.
  local function doctor(where)
    local result, found = run("doctor", where, "--json", "--skip", "disk,purge,settings,space"), {}
    for line in result.stdout:gmatch("[^\n]+") do
      local finding = json.decode(line)
      found[finding.check] = finding.what
    end
    return result.code, found, result.stderr
  end

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-start-XXXXXX"))
  end)

  after_each(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  for _, settings in ipairs({ "", "dataLogDir=@/data/\n", "dataLogDir=@//data\n" }) do
    local tag = settings == "" and "" or " #heavy"
    it("that is intact passes, with the settings: " .. settings:gsub("\n", "") .. tag, function()
      local config = prepare({}, settings)
      assert.same({ 0, {}, "" }, { doctor(config) })
      assert.matches("zxid 0x9, 13 nodes", run("server", "--check", config).stdout)
      assert.equal(0, run("server", "--salvage", config, dir .. "/out").code)
      assert.equal(0, run("show", "/n9", "--at", "now", "--data", config).code)
    end)
  end

  for _, case in ipairs({
    { "logs in dataDir although dataLogDir is set", {}, APART, says = "log.1 is in the wrong directory", salvage = 1 },
    { "only the newest log moved to dataLogDir",
      { ["data/version-2/log.6"] = false, ["logs/version-2/log.6"] = log(6, 9) }, APART,
      says = "log.1 is in the wrong directory", salvage = 1 },
    { "dataDir and dataLogDir exchanged",
      { ["data/version-2/snapshot.0"] = false, ["logs/version-2/snapshot.0"] = SNAPSHOT }, APART,
      says = "is in the wrong directory", salvage = 1 },
    { "data of another format version", { ["data/version-3/x"] = "", ["data/version-2/snapshot.0"] = false,
      ["data/version-2/log.1"] = false, ["data/version-2/log.6"] = false }, says = "unsupported format version",
        salvage = 1 },
    { "a corrupt entry in the middle of a log", { ["data/version-2/log.6"] = flipped(log(6, 9), 300) },
      says = "log.6 is corrupt", salvage = 3 },
    { "a corrupt last entry", { ["data/version-2/log.6"] = flipped(log(6, 9), #log(6, 9) - 40) },
      says = "log.6 is corrupt", salvage = 3 },
    { "a last log overwritten with other bytes", { ["data/version-2/log.6"] = ("garbage "):rep(200) },
      says = "log.6 is corrupt", salvage = 3 },
    { "a missing log between two others", { ["data/version-2/log.6"] = false, ["data/version-2/log.a"] = log(10, 11) },
      says = "0x6 to 0x9 are missing", salvage = 3 },
    { "a missing log before an empty one", { ["data/version-2/log.20"] = records.log({}) },
      says = "0xa to 0x1f are missing", salvage = 3 },
    { "an empty currentEpoch", { ["data/version-2/currentEpoch"] = "" }, says = "currentEpoch does not contain" },
    { "a corrupt acceptedEpoch", { ["data/version-2/acceptedEpoch"] = "\0\0" },
      says = "acceptedEpoch does not contain" },
    { "acceptedEpoch before currentEpoch",
      { ["data/version-2/acceptedEpoch"] = "1", ["data/version-2/currentEpoch"] = "2" }, says = "acceptedEpoch is 1" },
    { "a corrupt zklua.mark", { ["data/version-2/zklua.mark"] = ("x"):rep(1024) }, says = "zklua.mark is corrupt" },
    { "a corrupt zklua.members", { ["data/version-2/zklua.members"] = "# committed\nserver.1=zk" },
      says = "zklua.members is corrupt" },
    { "writes that a member took as a standalone server", { ["data/version-2/zklua.alone"] = "5" }, MEMBERS,
      says = "was written by a standalone server" },
    { "such writes, as the only member", { ["data/version-2/zklua.alone"] = "5" },
      "standaloneEnabled=False\nserver.1=a:1:2\n", says = "was written by a standalone server" },
    { "a corrupt zklua.auth", { ["data/zklua.auth"] = "short" }, says = "zklua.auth: it is corrupt" },
    { "a truncated zklua.secret", { ["data/zklua.secret"] = "short" }, says = "zklua.secret has 5 bytes" },
  }) do
    local tag = case[1] == "a corrupt last entry" and "" or " #heavy"
    it("is not passed as healthy with " .. case[1] .. tag, function()
      local config = prepare(case[2], case[3])
      local checked = run("server", "--check", config)
      assert.equal(1, checked.code)
      assert.matches(case.says, checked.stderr, 1, true)
      local status, found = doctor(config)
      assert.equal(1, status)
      assert.matches(case.says, found.start, 1, true)
      assert.equal(case.salvage or 0, run("server", "--salvage", config, dir .. "/out").code)
      if case.salvage then
        assert.equal(1, run("server", "--to-ensemble", "a,b,c", config, dir .. "/ensemble").code)
        assert.equal(case.salvage == 3, uv.fs_stat(dir .. "/out") ~= nil)
      end
    end)
  end

  it("that was served standalone passes if it stays standalone, or took no writes #heavy", function()
    for zxid, settings in pairs({ ["5"] = "server.1=a:1:2\n", ["9"] = MEMBERS }) do
      local config = prepare({ ["data/version-2/zklua.alone"] = zxid }, settings)
      assert.same({ 0, {}, "" }, { doctor(config) })
      assert.equal(0, run("server", "--check", config).code)
    end
  end)

  it("whose dataLogDir is another name for dataDir is reported #heavy", function()
    assert(uv.fs_symlink("data", dir .. "/link"))
    for _, name in ipairs({ "link", "data/." }) do
      local config = prepare({}, "clientPort=0\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n"
        .. "dataLogDir=@/" .. name .. "\n")
      local status, found = doctor(config)
      assert.equal(1, status)
      assert.matches("dataLogDir is an alias of dataDir", found.swapped)
      assert.matches("if dataLogDir is another name for dataDir, remove it", run("server", config).stderr)
    end
  end)

  it("becomes an ensemble with private snapshots, and with a list of the settings that were not copied", function()
    local config = prepare({}, "clientPort=2181\ntickTime=500\njute.maxbuffer=4000000\ndigestUsersFile=@/users\n")
    local result = run("server", "--to-ensemble", "a,b", config, dir .. "/out")
    assert.equal(0, result.code)
    assert.matches("were not copied: tickTime, jute.maxbuffer, digestUsersFile; ", result.stderr, 1, true)
    assert.equal(0, uv.fs_stat(dir .. "/out/server.2/data/version-2/snapshot.9").mode % 64)
    assert.equal("", run("server", "--to-ensemble", "a,b", prepare({}), dir .. "/plain").stderr)
  end)

  it("with misplaced logs has no history that would look complete", function()
    local config = prepare({ ["data/version-2/log.6"] = false, ["logs/version-2/log.6"] = log(6, 9) }, APART)
    for _, result in ipairs({ run("history", "/n1", "--data", config), run("show", "/", "-t", "now", "-D", config) }) do
      assert.equal(1, result.code)
      assert.matches("log.1 is in the wrong directory", result.stderr, 1, true)
    end
  end)

  it("without snapshots and logs is not taken for an empty tree", function()
    prepare({})
    for _, result in ipairs({
      run("server", "--check", dir .. "/logs"), run("server", "--salvage", dir .. "/logs", dir .. "/out"),
      run("server", "--to-ensemble", "a,b,c", dir .. "/logs", dir .. "/out"),
    }) do
      assert.equal(1, result.code)
      assert.matches("no snapshot or transaction log found for " .. dir .. "/logs", result.stderr, 1, true)
    end
    assert.is_nil(uv.fs_stat(dir .. "/out"))
  end)

  it("with snapshots alone is read with a warning", function()
    local config = prepare({ ["data/version-2/log.1"] = false, ["data/version-2/log.6"] = false }, APART)
    for _, result in ipairs({
      run("server", "--check", config), run("server", "--salvage", config, dir .. "/out"),
      run("server", "--to-ensemble", "a,b,c", config, dir .. "/ensemble"),
    }) do
      assert.matches("logs/version-2 has no transaction log", result.stdout .. result.stderr, 1, true)
    end
  end)

  it("is checked with snapshot.trust.empty as a start applies it", function()
    local first = 0x100000001
    local changes = { ["data/version-2/snapshot.0"] = false, ["data/version-2/log.1"] = false,
      ["data/version-2/log.6"] = false,
      ["data/version-2/log.100000001"] = records.log({ records.create(first, "/a", "") }) }
    assert.equal(1, run("server", "--check", prepare(changes)).code)
    local config = prepare(changes, "snapshot.trust.empty=True\n")
    assert.equal(0, run("server", "--check", config).code)
    assert.is_nil(select(2, doctor(config)).start)
  end)

  it("with an empty log or an incomplete snapshot is reported although they are new #heavy", function()
    local status, found = doctor(prepare({ ["data/version-2/log.a"] = "", ["data/version-2/snapshot.9"] = "ZKSN" }))
    assert.equal(1, status)
    assert.equal("log.a is empty: Apache ZooKeeper before 3.9.3 will not start with this file", found.logs)
    assert.matches("snapshot.9 is truncated", found.snapshots, 1, true)
  end)

  it("whose currentEpoch is older than its data is reported, unless Apache completes the update #heavy", function()
    local changes = { ["data/version-2/currentEpoch"] = "1", ["data/version-2/acceptedEpoch"] = "2",
      ["data/version-2/log.200000001"] = records.log({ records.create(0x200000001, "/a", "") }) }
    assert.matches("currentEpoch is 1, but log.200000001 is from epoch 2", select(2, doctor(prepare(changes))).epoch)
    changes["data/version-2/currentEpoch.tmp"] = "2"
    assert.same({ 0, {}, "" }, { doctor(prepare(changes)) })
  end)

  it("has a valid myid if the first line is valid", function()
    local _, found = doctor(prepare({ ["data/myid"] = "+1\r\n# server 9\n" }, MEMBERS))
    assert.is_nil(found.myid)
  end)

  it("of a new member without myid is reported by its zoo.cfg", function()
    local status, found = doctor(prepare({ ["data/myid"] = false }, MEMBERS))
    assert.equal(1, status)
    assert.matches("the myid file is missing", found.myid)
  end)

  it("with a Snappy snapshot names the library that is missing", function()
    local config = prepare({ ["data/version-2/snapshot.20.snappy"] = "\130SNAPPY\0", ["lib/libsnappy.so.1"] = "" })
    local result = program.run({ program.zklua(), "server", "--check", config },
      { env = { LD_LIBRARY_PATH = dir .. "/lib" } })
    assert.equal(1, result.code)
    assert.matches("snapshot.20.snappy needs libsnappy.so.1, which is not installed", result.stderr, 1, true)
  end)

  it("that is too large is not loaded, and doctor names the command that reads it", function()
    local config = prepare({})
    local snapshot = assert(uv.fs_open(dir .. "/data/version-2/snapshot.9.gz", "w", 420))
    assert(uv.fs_write(snapshot, "\31\139") and uv.fs_ftruncate(snapshot, 21e6) and uv.fs_close(snapshot))
    local status, found, notes = doctor(config)
    assert.same({ 0, {} }, { status, found })
    assert.matches("skipped the startup check: the data is too large; run `zklua server --check " .. config, notes, 1,
      true)
  end)
end)
