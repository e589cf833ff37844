local files = require("c.store.files")
local testing = require("zklua_testing")

local store = testing.store

local DATA, LOGS = "d/version-2", "l/version-2"

local function options(disk, more)
  return files.options(disk, { log_directory = "l", seed = 7 }, more or {})
end

local function write(opened, first, last)
  for zxid = first, last do
    assert(opened:append(zxid, files.payloads(zxid, 1)[1]))
    opened:seal()
    assert.are.equal(zxid, opened:flush())
  end
end

-- Takes all files out of a directory; gives what puts them back.
local function unmount(disk, directory)
  local all = {}
  for _, name in ipairs(disk:names(directory)) do
    all[name] = disk:read(directory, name)
    disk:write(directory, name, nil)
  end
  return function()
    for _, name in ipairs(disk:names(directory)) do
      disk:write(directory, name, nil)
    end
    for name, bytes in pairs(all) do
      disk:write(directory, name, bytes)
    end
  end
end

-- No start, no check, no secret, and nothing is made.
local function refused(disk, text, more)
  local before = { #disk:names(DATA), #disk:names(LOGS) }
  for _, call in ipairs({ "open", "check", "secret" }) do
    local result, report = store[call](options(disk, more))
    assert.is_truthy(result == nil or result == -74, call)
    assert.is_truthy(report.text:find(text, 1, true), call .. ": " .. report.text)
  end
  assert.are.same(before, { #disk:names(DATA), #disk:names(LOGS) })
end

describe("logs that are kept apart", function()
  local disk

  before_each(function()
    disk = testing.disk.new(1)
    local opened = assert(store.open(options(disk)))
    write(opened, 1, 9)
    opened:close()
  end)

  local function starts_at(zxid, more)
    local opened, report, recovered = store.open(options(disk, more))
    assert.is_truthy(opened, report.text)
    assert.are.equal(zxid, recovered.zxid)
    return opened
  end

  for _, snapshot in ipairs({ 0, 5 }) do
    it("are missed where their disk is not mounted, with a snapshot of " .. snapshot, function()
      if snapshot > 0 then
        disk:write(DATA, "snapshot.5", files.snapshot({}))
      end
      local mount = unmount(disk, LOGS)
      refused(disk, "the transaction logs of d/version-2 are not in l/version-2; check that the disk")
      refused(disk, "are not in m/version-2", { log_directory = "m" }) -- not even a directory
      mount()
      starts_at(9):close()
    end)
  end

  it("are not forgotten where the snapshots are served alone", function()
    refused(disk, "its transaction logs are in l/version-2; pass the zoo.cfg", { log_directory = "d" })
  end)

  it("miss their snapshots", function()
    local mount = unmount(disk, DATA)
    refused(disk, "the snapshots for the transaction logs in l/version-2 are not in d/version-2")
    mount()
    starts_at(9):close()
  end)

  it("are not mistaken for others, which were begun in their place", function()
    local mount = unmount(disk, LOGS)
    disk:write(DATA, "zklua.logs", nil) -- they are lost for good, somebody thought
    local opened = starts_at(0, { seed = 8 })
    write(opened, 1, 3)
    opened:close()
    local other = unmount(disk, LOGS)
    mount()
    refused(disk, "the transaction logs in l/version-2 do not belong to d/version-2")
    other()
    starts_at(3):close()
  end)

  it("are looked for where Apache has left snapshots", function()
    disk = files.disk({ ["snapshot.0"] = files.snapshot({}) })
    refused(disk, "d/version-2 has snapshots, but the transaction log directory l/version-2 does not exist")
    disk:write(LOGS, "log.1", files.log(files.payloads(1, 4), 4096))
    starts_at(4):close()
    starts_at(4):close()
  end)

  it("may be new, however the first start ended", function()
    for seed = 1, 300 do
      disk = testing.disk.new(seed)
      disk:set({ power_off = 1 + seed % 40 })
      local opened = store.open(options(disk))
      if opened then
        opened:close()
      end
      disk:set({ power_off = 0 })
      disk:crash(seed)
      starts_at(0):close()
    end
  end)
end)
