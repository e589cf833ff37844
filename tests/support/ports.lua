--- Reserves TCP ports for this process, so that no other test on the machine takes them, even while nothing listens.
---
--- A reservation is an fcntl lock on byte PORT of one file. The kernel releases it when the process ends.
local lfs = require("lfs")
local uv = require("luv")

local ports = {}

-- Not below TMPDIR: all checkouts and users have to agree on the file.
local LOCK_FILE = "/tmp/zklua-test-ports.lock"
-- Outside Linux's default ephemeral range (32768 to 60999), and outside 15000 to 32000, from which the specs of old
-- releases (tests/package/releases) take ports without a lock.
local LOW, HIGH = { 10000, 14999 }, { 61000, 65535 }
-- `zklua server --ensemble` puts its quorum and election ports at these distances from the client ports.
local QUORUM_OFFSET, ELECTION_OFFSET = 707, 1707

---@param name string
---@return string
local function read(name)
  local file = io.open(name, "rb")
  if not file then
    return ""
  end
  local text = file:read("*a")
  file:close()
  return text
end

-- Kept in the registry: busted unloads modules between files, and closing the file would release every lock.
---@return { file: file*, taken: table<integer, boolean> }
local function reservations()
  local registry = debug.getregistry()
  if not registry["zklua.tests.ports"] then
    local created = uv.fs_open(LOCK_FILE, "wx", 438)
    if created then
      assert(uv.fs_fchmod(created, 438)) -- 0666, whatever the umask is
      assert(uv.fs_close(created))
    end
    registry["zklua.tests.ports"] = { file = assert(io.open(LOCK_FILE, "r+")), taken = {} }
  end
  return registry["zklua.tests.ports"]
end

---@return table<integer, boolean>
local function in_use()
  local used = {}
  for _, name in ipairs({ "/proc/net/tcp", "/proc/net/tcp6" }) do
    for port in read(name):gmatch("\n%s*%d+: %x+:(%x+)") do
      used[tonumber(port, 16)] = true
    end
  end
  return used
end

-- The ranges from which the kernel gives no port to outgoing connections; all of them if there is none such.
---@param ranges integer[][]
---@return integer[][]
local function not_ephemeral(ranges)
  local first, last = read("/proc/sys/net/ipv4/ip_local_port_range"):match("(%d+)%s+(%d+)")
  local safe = {}
  for _, range in ipairs(ranges) do
    if first and (range[2] < tonumber(first) or range[1] > tonumber(last)) then
      safe[#safe + 1] = range
    end
  end
  return #safe > 0 and safe or ranges
end

--- Reserves all of these ports or none. Fails if this process or another has reserved one of them.
---@param wanted integer[]
---@return boolean
function ports.try(wanted)
  local own = reservations()
  for i, port in ipairs(wanted) do
    if own.taken[port] or not lfs.lock(own.file, "w", port, 1) then
      for j = 1, i - 1 do
        assert(lfs.unlock(own.file, wanted[j], 1))
      end
      return false
    end
  end
  for _, port in ipairs(wanted) do
    own.taken[port] = true
  end
  return true
end

-- Reserves BASE + each of the ascending `offsets` and returns BASE. The search starts at a random port, because
-- clients of a process that has just ended may still be connecting to the ports that it had.
---@param ranges integer[][]
---@param offsets integer[]
---@param used table<integer, boolean>
---@return integer
local function find(ranges, offsets, used)
  local a, b = uv.random(2):byte(1, 2)
  for _, range in ipairs(ranges) do
    local size = range[2] - offsets[#offsets] - range[1] + 1
    for step = 1, size do
      local base, wanted, free = range[1] + (a * 256 + b + step) % size, {}, true
      for i, offset in ipairs(offsets) do
        wanted[i] = base + offset
        free = free and not used[wanted[i]]
      end
      if free and ports.try(wanted) then
        return base
      end
    end
  end
  error("cannot reserve a port: running tests hold all that " .. LOCK_FILE .. " manages; run fewer at once")
end

--- Reserves `count` ports on which nothing listens.
---@param count integer
---@return integer[]
function ports.reserve(count)
  local ranges, used, list = not_ephemeral({ HIGH, LOW }), in_use(), {}
  for i = 1, count do
    list[i] = find(ranges, { 0 }, used)
  end
  return list
end

--- Reserves all ports of `zklua server --ensemble COUNT`; returns the value for `--port`, which is at most 60000.
---@param count integer
---@return integer
function ports.reserve_playground(count)
  local offsets = {}
  for _, offset in ipairs({ 0, QUORUM_OFFSET, ELECTION_OFFSET }) do
    for i = 0, count - 1 do
      offsets[#offsets + 1] = offset + i
    end
  end
  return find({ LOW }, offsets, in_use())
end

return ports
