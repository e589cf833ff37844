local files = require("c.store.files")
local testing = require("zklua_testing")

local store = testing.store
local DIRECTORY = "d/version-2"

local function directory(names)
  local disk = testing.disk.new(1)
  for _, name in ipairs(names) do
    local bytes
    if name:find("^log") then
      local first = tonumber(name:match("%.(%x+)"), 16)
      bytes = files.log(files.payloads(first, name == "log.1d" and 30 or 10))
    elseif name:find("!$") then
      name, bytes = name:sub(1, -2), "damaged"
    else
      bytes = files.snapshot({})
      if name:find("gz$") then
        bytes = store.gzip(bytes)
      end
    end
    disk:write(DIRECTORY, name, bytes)
  end
  return disk
end

local function left(disk)
  local names = {}
  for _, name in ipairs(disk:names(DIRECTORY)) do
    if not name:find("zklua") then
      names[#names + 1] = name
    end
  end
  table.sort(names)
  return names
end

local function purge(disk, kept)
  local opened, report = store.open({ disk = disk, directory = "d", snapshots_kept = kept })
  assert(opened, report.text)
  local status = opened:purge()
  opened:close()
  return status
end

describe("purging", function()
  local cases = {
    { "keeps all while there are few",
      { "snapshot.0", "snapshot.5", "log.1" }, 3,
      { "log.1", "snapshot.0", "snapshot.5" } },
    { "keeps the newest three, and the log that begins before the oldest of them",
      { "snapshot.0", "snapshot.5", "snapshot.c", "snapshot.f", "snapshot.19", "log.1", "log.b",
        "log.15" }, 3,
      { "log.15", "log.b", "snapshot.19", "snapshot.c", "snapshot.f" } },
    { "keeps three at least",
      { "snapshot.0", "snapshot.5", "snapshot.c", "snapshot.f", "log.1", "log.b" }, 1,
      { "log.1", "log.b", "snapshot.5", "snapshot.c", "snapshot.f" } },
    { "keeps more when that is asked",
      { "snapshot.0", "snapshot.5", "snapshot.6", "snapshot.7", "snapshot.8", "log.1", "log.b" }, 4,
      { "log.1", "log.b", "snapshot.5", "snapshot.6", "snapshot.7", "snapshot.8" } },
    { "does not count what cannot be read",
      { "snapshot.0", "snapshot.5", "snapshot.8!", "snapshot.9!", "snapshot.a.gz", "log.1",
        "log.b" }, 3,
      { "log.1", "log.b", "snapshot.0", "snapshot.5", "snapshot.8", "snapshot.9",
        "snapshot.a.gz" } },
    { "takes damaged ones away with their age",
      { "snapshot.0!", "snapshot.5", "snapshot.6", "snapshot.8!", "snapshot.9", "log.1", "log.b" },
      3, { "log.1", "log.b", "snapshot.5", "snapshot.6", "snapshot.8", "snapshot.9" } },
    { "keeps the only log whatever its age",
      { "snapshot.64", "snapshot.65", "snapshot.66", "log.1" }, 3,
      { "log.1", "snapshot.64", "snapshot.65", "snapshot.66" } },
  }
  for _, case in ipairs(cases) do
    it(case[1], function()
      local disk = directory(case[2])
      assert.are.equal(0, purge(disk, case[3]))
      assert.are.same(case[4], left(disk))
    end)
  end

  it("leaves a directory that starts from any of the kept ones, wherever it is cut short #heavy",
    function()
      local names = { "snapshot.0", "snapshot.5", "snapshot.c", "snapshot.f", "snapshot.19",
        "log.1", "log.b", "log.15" }
      for power_off = 1, 12 do
        for seed = 1, 6 do
          local disk = directory(names)
          local opened = assert(store.open({ disk = disk, directory = "d" }))
          disk:set({ power_off = disk:calls() + power_off })
          opened:purge()
          opened:close()
          disk:crash(seed)
          for _, damaged in ipairs({ "", "snapshot.19", "snapshot.f" }) do
            local image = disk:clone()
            if damaged ~= "" then
              image:write(DIRECTORY, damaged, "damaged")
            end
            local again, report, recovered = store.open({ disk = image, directory = "d" })
            assert.is_truthy(again, report.text)
            assert.are.equal(30, recovered.zxid)
            again:close()
          end
        end
      end
    end)

  it("follows each snapshot, and reads each old one once", function()
    local disk = testing.disk.new(1)
    local opened = assert(store.open({ disk = disk, directory = "d" }))
    for zxid = 1, 8 do
      opened:append(zxid, files.payloads(zxid, 1)[1])
      opened:seal()
      assert.are.equal(zxid, opened:flush())
      assert.are.equal(0, opened:snapshot(zxid, files.snapshot({ zxid = zxid, digest = 0 })))
    end
    assert.are.same({ "log.1", "snapshot.6", "snapshot.7", "snapshot.8" }, left(disk))
    local reads = disk:calls("read")
    assert.are.equal(0, opened:purge())
    assert.are.equal(reads, disk:calls("read"))
    opened:close()
  end)
end)

describe("the past", function()
  local DAY = 24 * 3600 * 1000
  local NAMES = { "snapshot.0", "log.1", "snapshot.c", "log.b", "snapshot.16", "log.15", "snapshot.20",
    "log.1f", "snapshot.2a", "log.29", "snapshot.34", "log.33" }

  -- Six generations, each written on a day of its own, the first on day 0.
  local function six_days()
    local disk = testing.disk.new(1)
    for i, name in ipairs(NAMES) do
      disk:set({ now = math.floor((i - 1) / 2) * DAY })
      local zxid = tonumber(name:match("%.(%x+)"), 16)
      disk:write(DIRECTORY, name, name:find("^log") and files.log(files.payloads(zxid, 10))
        or files.snapshot({ zxid = zxid, digest = 0 }))
    end
    return disk
  end

  local function size_of(disk, names)
    local size = 0
    for _, name in ipairs(names) do
      size = size + math.ceil(#disk:read(DIRECTORY, name) / 512) * 512
    end
    return size
  end

  -- How many of the oldest generations are gone, of which nothing is left then.
  local function gone(disk)
    local names = left(disk)
    local expected = { (table.unpack or unpack)(NAMES, #NAMES - #names + 1) }
    table.sort(expected)
    assert.are.same(expected, names)
    return (#NAMES - #names) / 2
  end

  local function open(disk, more)
    more.history_ms = more.history_ms or 7 * DAY
    return assert(files.open(disk, more))
  end

  for _, case in ipairs({
    { "stays while it is young", day = 7, gone = { 0, 0 } },
    { "is as old as the snapshot behind it", day = 8, gone = { 0, 0 } },
    { "goes when it is old, a generation at a time for a clock that may be wrong", day = 100,
      gone = { 1, 2, 3, 3 } },
    { "stays with a clock that was put back", day = -1000, gone = { 0 } },
    { "goes at once where none is kept", day = 5, history_ms = 0, gone = { 3 } },
    { "goes when all together is too much, the oldest first", day = 5, over = 1, gone = { 1, 1 } },
    { "goes as far as that takes", day = 5, over = 3000, gone = { 2 } },
    { "goes as far as no start needs it", day = 5, over = 1e9, gone = { 3 } },
  }) do
    it(case[1], function()
      local disk = six_days()
      disk:set({ now = case.day * DAY })
      -- The store's own files are small, and not counted.
      local opened = open(disk, { history_ms = case.history_ms,
        history_bytes = case.over and math.max(0, size_of(disk, NAMES) - case.over) or 1e9 })
      for _, expected in ipairs(case.gone) do
        assert.are.equal(0, opened:purge())
        assert.are.equal(expected, gone(disk))
      end
      opened:close()
    end)
  end

  it("costs no reading while nothing of it goes", function()
    local disk = six_days()
    local opened = open(disk, { history_bytes = 1e9 })
    local reads = disk:calls("read")
    assert.are.equal(0, opened:purge())
    assert.are.equal(reads, disk:calls("read"))
    opened:close()
  end)

  it("makes room on a full disk before a write fails, and says so", function()
    local disk = six_days()
    local opened = open(disk, { history_bytes = 1e9, preallocate_bytes = -1 })
    disk:set({ space = size_of(disk, disk:names(DIRECTORY)) })
    local zxid, told = 60, {}
    repeat
      zxid = zxid + 1
      opened:append(zxid, files.payloads(zxid, 1, 300)[1])
      opened:seal()
      local durable = opened:flush()
      local oldest = opened:made_room()
      told[#told + 1] = oldest > 0 and oldest or nil
    until not durable
    assert.are.same({ 12, 22, 32 }, told)
    assert.is_true(zxid > 70)
    opened:close()
    disk:set({ space = 0 })
    assert.are.equal(3, gone(disk))
    local again, _, recovered = files.open(disk)
    assert.is_true(recovered.zxid >= zxid - 1)
    again:close()
  end)

  -- The second sync would succeed, although the first one may have dropped data.
  for _, fault in ipairs({ { "sync", "ENOSPC" }, { "sync", "EIO" }, { "write", "EIO" } }) do
    it(("is not removed to repeat a %s that failed with %s"):format(fault[1], fault[2]), function()
      local disk = six_days()
      local opened = open(disk, { history_bytes = 1e9 })
      local function write(zxid)
        opened:append(zxid, files.payloads(zxid, 1)[1])
        opened:seal()
        return (opened:flush())
      end
      assert.are.equal(61, write(61))
      disk:fail(fault[1], fault[2], 1, 1)
      assert.is_nil(write(62))
      assert.are.equal(0, opened:made_room())
      opened:close()
    end)
  end
end)
