--- Snapshots that the store compresses. apache_flags_spec.lua gives them to Apache ZooKeeper.
local files = require("c.store.files")

local DIRECTORY = files.DIRECTORY

--- Several blocks: one part that compresses well, and one that does not.
local function node_data()
  local bytes, state = {}, 1
  for i = 1, 100000 do
    state = state * 16807 % 2147483647
    bytes[i] = string.char(state % 256)
  end
  return ("repeated "):rep(30000) .. table.concat(bytes)
end

local DATA = node_data()

local function snapshot(zxid, data)
  return files.snapshot({ nodes = { { "/a", data = data } }, zxid = zxid, digest = 99 })
end

local function log(opened, from, to)
  for zxid = from, to do
    opened:append(zxid, files.payloads(zxid, 1)[1])
  end
  opened:seal()
  assert.equal(to, opened:flush())
end

local function snapshots(disk)
  local names = {}
  for _, name in ipairs(disk:names(DIRECTORY)) do
    names[#names + 1] = name:find("snapshot") and name ~= "snapshot.0" and name or nil
  end
  table.sort(names)
  return table.concat(names, " ")
end

for compression, ending in ipairs({ ".gz", ".snappy" }) do
  describe("a snapshot that is written as " .. ending, function()
    local function served()
      local disk = files.disk()
      local opened = assert(files.open(disk, { compression = compression }))
      log(opened, 1, 9)
      return disk, opened
    end

    it("is smaller, and survives a crash", function()
      local disk, opened = served()
      assert.equal(0, opened:snapshot(9, snapshot(9, DATA), 65536))
      opened:close()
      assert.equal("snapshot.9" .. ending, snapshots(disk))
      assert.is_true(#disk:read(DIRECTORY, "snapshot.9" .. ending) < #DATA / 3)
      disk:crash(1)
      local again, _, recovered = files.open(disk, { parts = 1 })
      assert.same({ 9, 0, true }, { recovered.zxid, recovered.replayed, recovered.parts[2].data == DATA })
      again:close()
    end)

    it("is purged like any other", function()
      local disk, opened = served()
      for zxid = 10, 14 do
        log(opened, zxid, zxid)
        assert.equal(0, opened:snapshot(zxid, snapshot(zxid, "x")))
      end
      assert.equal((("snapshot.c@ snapshot.d@ snapshot.e@"):gsub("@", ending)), snapshots(disk))
      opened:close()
    end)

    it("stays uncompressed if the disk has no room for both copies, and is given up after other failures", function()
      for problem, expected in pairs({ ENOSPC = { 0, "snapshot.9" }, EIO = { -5, "" } }) do
        for _, call in ipairs({ "write", "sync" }) do
          local disk, opened = served()
          disk:fail(call, problem, 2, 2)
          assert.same(expected, { opened:snapshot(9, snapshot(9, "x")), snapshots(disk) })
          log(opened, 10, 10)
          opened:close()
        end
      end
    end)
  end)
end
