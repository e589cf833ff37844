--- Reads of a data directory what the checks of directory.lua look at: names, sizes, times, first and last bytes.
--- That costs the same for a large one as for a small one; `zklua server --check DIR` reads all of it.
local limits = require "zklua.cli.admin.doctor.limits"
local core = require "zklua.core"
local reports = require "zklua.cli.admin.reports"
local small_file = require "zklua.cli.admin.small_file"
local texts = require "zklua.base.file"
local uv = require "luv"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

local M = {}

local EDGES_MAX = 200 -- newest files of a kind that are opened: no start reads older ones
local BEGIN, END = 16, 5 -- bytes: the header of a log, the seal of a snapshot
local SEAL = "\0\0\0\1/"
local LOG_MARK, LOG_VERSION = "ZKLG", "\0\0\0\2"
local PACKED = { gz = "\31\139", snappy = "\130SNAPPY\0" }

---@class zklua.admin.File
---@field name string
---@field zxid number
---@field size number   bytes
---@field used number   of the disk
---@field mtime number  seconds since 1970
---@field packing string  "", "gz" or "snappy"
---@field uid integer
---@field wrong string|nil  "is empty", "has no end"
---@field fresh boolean|nil  it was modified so recently that a server may still be writing it

local function edge(name, from, size)
  local fd = uv.fs_open(name, "r", 0)
  if not fd then
    return nil
  end
  local bytes = uv.fs_read(fd, size, from)
  uv.fs_close(fd)
  return bytes
end

local function log_problem(place, size)
  if size == 0 then
    return "is empty"
  end
  local head = edge(place, 0, BEGIN)
  if not head then
    return nil -- it is not ours to read
  elseif #head < BEGIN then
    return "has a truncated header"
  elseif head:sub(1, 4) ~= LOG_MARK then
    return "is not a ZooKeeper transaction log"
  elseif head:sub(5, 8) ~= LOG_VERSION then
    return "has an unsupported format version"
  end
end

local function snapshot_problem(place, size, packing)
  if size == 0 then
    return "is empty"
  elseif PACKED[packing] then
    local head = edge(place, 0, #PACKED[packing])
    return head and head ~= PACKED[packing] and "is corrupt" or nil
  end
  local tail = edge(place, math.max(0, size - END), END)
  return tail and tail ~= SEAL and "is truncated" or nil
end

-- Sorts files, oldest first, and looks at the edges of the newest: problem(place, size, packing).
local function examine(directory, files, problem)
  table.sort(files, function(a, b)
    return a.zxid < b.zxid
  end)
  for i = math.max(1, #files - EDGES_MAX + 1), #files do
    local file = files[i]
    file.wrong = problem(directory .. "/" .. file.name, file.size, file.packing)
    file.fresh = os.time() - file.mtime < limits.FRESH
  end
  return files
end

-- Each file of a directory that is a snapshot or a log, oldest first.
local function list(directory)
  local snapshots, logs = {}, {}
  local entries, problem = uv.fs_scandir(directory)
  if not entries then
    return nil, problem
  end
  local name = uv.fs_scandir_next(entries)
  while name do -- to the end: luv frees the list there
    local kind, digits, packing = name:match("^(%a+)%.(%x+)%.?(%a*)$")
    local into = kind == "snapshot" and snapshots or kind == "log" and packing == "" and logs or nil
    local about = into and uv.fs_stat(directory .. "/" .. name)
    if about then
      into[#into + 1] = {
        name = name, zxid = tonumber(digits, 16), packing = packing, size = about.size, used = about.blocks * 512,
        mtime = about.mtime.sec + about.mtime.nsec / 1e9, uid = about.uid,
      }
    end
    name = uv.fs_scandir_next(entries)
  end
  return {
    snapshots = examine(directory, snapshots, snapshot_problem), logs = examine(directory, logs, log_problem),
  }
end

-- Octal escapes are how /proc/self/mountinfo has blanks.
local function unescape(text)
  return (text:gsub("\\(%d%d%d)", function(digits)
    return string.char(tonumber(digits, 8))
  end))
end

--- The file system that a directory is on: its type and where it is mounted; "" where nobody knows.
---@param table_text string  that of /proc/self/mountinfo
function M.mount_of(directory, table_text)
  local best, kind = "", ""
  for line in table_text:gmatch("[^\n]+") do
    local point, type_of = line:match("^%S+ %S+ %S+ %S+ (%S+).- %- (%S+)")
    point = point and unescape(point)
    if point and #point >= #best and (point == "/" or (directory .. "/"):sub(1, #point + 1) == point .. "/") then
      best, kind = point, type_of
    end
  end
  return kind, best
end

local function disk_of(directory)
  local space = uv.fs_statfs(directory)
  local kind, point = M.mount_of(directory, texts.read("/proc/self/mountinfo") or "")
  return { kind = kind, point = point, free = space and space.bavail * space.bsize }
end

-- Whether dataLogDir leads to dataDir by a link or a dot. Servers compare only the names.
local function has_alias(config)
  local function plain(name)
    return (name:gsub("/+", "/"):gsub("/$", ""))
  end
  local data, log = config.dataDir, config.dataLogDir or config.dataDir
  return plain(data) ~= plain(log) and (uv.fs_realpath(data) or data) == uv.fs_realpath(log)
end

--- Whether there is a file or a directory of that name.
function M.exists(name)
  return uv.fs_stat(name) ~= nil
end

---@class zklua.admin.Files
---@field where string
---@field data table     { snapshots, logs } of dataDir, files oldest first
---@field log table      of dataLogDir: the same table where there is but one
---@field disks table[]  { kind, point, free }
---@field uid integer    who owns the directory
---@field myid string|nil
---@field myid_problem string|nil  names its encoding, if that is why `myid` is nil
---@field config table|false|nil  the zoo.cfg of the server that runs on it; false: there is none; nil: who knows
---@field config_name string|nil  the zoo.cfg that the user named
---@field running boolean  a server with a zoo.cfg runs on it
---@field runs_zklua boolean  that server is zklua server
---@field of_ensemble boolean  a server of an ensemble has been at work there, or the zoo.cfg lists several
---@field is_member boolean  its zoo.cfg is that of an ensemble member
---@field aliased boolean  its zoo.cfg has two names for one directory
---@field epoch number|nil  currentEpoch, unless an update of it was interrupted (Apache completes that at its start)
---@field start { problem: string|nil }|false|nil  the result of a dry run; false: none was wanted; nil: not known
---@field version string|false|nil  of the Apache ZooKeeper that runs on it, if that server was asked
---@field now number     seconds since 1970

--- What is in a data directory; or nil and why it cannot be read.
---@param data string  dataDir
---@param log string  dataLogDir, mostly the same
---@param named table|nil  its zoo.cfg, if the user named one
---@return zklua.admin.Files|nil, string|nil
function M.read(data, log, named)
  local whole = uv.fs_realpath(data) or data
  local place, log_place = whole .. "/version-2", (uv.fs_realpath(log) or log) .. "/version-2"
  local of_data, problem = list(place)
  local of_log = of_data
  if of_data and log_place ~= place then
    of_log, problem = list(log_place)
  end
  if not of_log then
    return nil, problem
  end
  local running = zoo_cfg.running_on(whole)
  local config, members = running or named, 0
  for key in pairs(config or {}) do
    members = members + (key:find("^server%.%+?%d+$") and 1 or 0)
  end
  if not config and M.exists(place .. "/zklua.mark") then
    config = false -- it has none and purges by itself
  end
  local myid, myid_problem = small_file(whole .. "/myid"), nil
  if myid then
    myid, myid_problem = core.saved_text(myid)
    myid = myid and myid:match("^%s*%+?([^\r\n]*)") -- servers read one line
  end
  return {
    where = whole, data = of_data, log = of_log, now = os.time(), uid = uv.fs_stat(place).uid,
    disks = { disk_of(place), log_place ~= place and disk_of(log_place) or nil },
    config = config, running = running ~= nil, myid = myid, myid_problem = myid_problem,
    runs_zklua = running ~= nil and not running.runs_java and M.exists(place .. "/zklua.mark"),
    is_member = members > (zoo_cfg.switch(config, "standaloneEnabled") == false and 0 or 1),
    aliased = named ~= nil and has_alias(named),
    of_ensemble = members > 1 or M.exists(place .. "/currentEpoch"),
    epoch = not (M.exists(place .. "/currentEpoch.tmp") or M.exists(place .. "/updatingEpoch"))
      and tonumber(small_file(place .. "/currentEpoch") or "") or nil,
  }
end

--- Whether the oldest transaction log is intact and can be the first that was ever written. In an ensemble, zxids
--- begin with the first transaction of an epoch.
---@param directory zklua.admin.Files
---@return boolean
function M.has_first_log(directory)
  local first = directory.log.logs[1]
  return first ~= nil and not first.wrong and first.zxid % 2 ^ 32 == 1
end

--- Whether the directory is that of a running ZooKeeper 3.4 before its first snapshot, which it writes only after
--- about snapCount transactions.
---@param directory zklua.admin.Files
---@return boolean
function M.awaits_first_snapshot(directory)
  return reports.is_before_3_5(directory.version or nil) and not directory.data.snapshots[1]
    and M.has_first_log(directory)
end

return M
