--- Slow and hung disks, for `status`, `doctor` and the web UI. A zklua server judges its own disk, and reports the
--- result in `srvr`, which no whitelist disables. Of other servers, only the fsync times in `mntr` are known.
local core = require "zklua.core"
local membership = require "zklua.cli.admin.membership"

-- The rule of src/uv/disk/health.h: fsyncs are slow if up to FSYNCS of them take SLOW_MS together.
local SLOW_MS, FSYNCS = 1000, 10

local VOTERS_ASSUMED = 3 -- at least, if no server reports their number

-- Modes of a member that acknowledges no writes. One that cannot be queried may.
local ABSENT = { down = true, hangs = true, ["no leader"] = true, ["read-only"] = true }

local M = {}

--- Returns the state of a serving server's disk and the reason for it, or nothing if no fault is known.
---@param seen zklua.admin.Observation
---@param before zklua.admin.Observation|nil  the previous one of that server
---@return "slow"|"stalled"|"hung"|nil state, string|nil reason
function M.judge(seen, before)
  local now, earlier = seen.mntr, before and before.mntr or {}
  if seen.srvr.disk or now.disk_log_pending_ms then
    return seen.srvr.disk, seen.srvr.disk_reason
  end
  local count = (now.cnt_fsynctime or 0) - (earlier.cnt_fsynctime or math.huge)
  local sum = (now.sum_fsynctime or 0) - (earlier.sum_fsynctime or math.huge)
  if count > 0 and sum >= SLOW_MS * math.max(1, count / FSYNCS) then
    return "slow", ("recent fsyncs of the transaction log took %.0f ms on average"):format(sum / count)
  end
end

--- Returns "slow disk: REASON" or the like, or nil if no fault is known.
---@param record { disk: string|nil, disk_reason: string|nil }
---@return string|nil
function M.describe(record)
  return record.disk and ("%s disk: %s"):format(record.disk, record.disk_reason) or nil
end

--- Whether the voters that may have a working transaction log are a quorum.
---@param seen zklua.admin.Observation[]
---@param members table[]  empty if the list is not known
---@return boolean
local function may_commit(seen, members)
  local working, named, failed, size = {}, 0, 0, nil
  for _, member in ipairs(members) do
    working[member.id] = true
  end
  for _, one in ipairs(seen) do
    local record = one.record
    if membership.counted({ record })[1] and record.mode ~= "observer" then
      named, size = named + 1, size or one.mntr.quorum_size
      if record.disk == "hung" or ABSENT[record.mode] and not one.is_full then
        failed, working[one.member and one.member.id or ""] = failed + 1, nil
      end
    end
  end
  if members[1] then
    return core.is_quorum(members, working)
  end
  return failed * 2 < (size or math.max(named, VOTERS_ASSUMED))
end

--- Sets `blocks_writes` in the records of the servers whose hung disks prevent every commit.
---@param seen zklua.admin.Observation[]
---@param members table[]|nil
function M.mark_blocking(seen, members)
  for _, one in ipairs(seen) do
    local record = one.record
    if record.disk == "hung" and record.mode ~= "observer" and membership.counted({ record })[1] then
      record.blocks_writes = record.mode == "standalone" or not may_commit(seen, members or {}) or nil
    end
  end
end

--- Returns an error message if hung disks prevent every commit.
---@param records zklua.admin.Vitals[]
---@return string|nil
function M.outage(records)
  local names = {}
  for _, record in ipairs(records) do
    names[#names + 1] = record.blocks_writes and record.server or nil
  end
  return names[1] and ("HUNGDISK: writes are blocked by a hung disk on %s; run `zklua doctor` for advice"):format(
    table.concat(names, ", "))
end

return M
