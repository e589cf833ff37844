--- The health of the servers in a few words, for the header of the web UI. It is computed from a sample that was taken
--- for the plots or the Servers view, so it sends no request of its own.
local disks = require "zklua.cli.admin.disks"
local membership = require "zklua.cli.admin.membership"
local vitals = require "zklua.cli.admin.vitals"

-- Modes of a server that may be serving but does not report it.
local UNKNOWN = { unknown = true, silent = true }

local M = {}

---@class zklua.page.Health
---@field state "healthy"|"degraded"|"failed"|"unknown"
---@field text string       "2 of 3 serving"
---@field details string[]  one sentence for each problem
---@field is_pending true|nil  there is no sample yet

---@class zklua.page.Tally
---@field total integer    the members, or without a member list the servers that were named
---@field serving integer
---@field unknown integer
---@field voters integer   0 without a member list
---@field serving_voters integer
---@field is_standalone boolean

---@param look zklua.admin.Look
---@return zklua.page.Tally
local function count(look)
  local tally = { total = look.unasked, serving = 0, unknown = look.unasked, voters = 0, serving_voters = 0,
    is_standalone = false }
  for _, member in ipairs(look.endpoints.members or {}) do
    tally.voters = tally.voters + (member.observer and 0 or 1)
  end
  for _, one in ipairs(look.seen) do
    local record = one.record
    if membership.counted({ record })[1] then
      tally.total = tally.total + 1
      if not record.problem or record.mode == "unreachable" then -- the leader reports that it is connected
        local is_observer = record.mode == "observer" or one.member and one.member.observer
        tally.serving, tally.serving_voters = tally.serving + 1, tally.serving_voters + (is_observer and 0 or 1)
      elseif UNKNOWN[record.mode] then
        tally.unknown = tally.unknown + 1
      end
      tally.is_standalone = tally.total == 1 and record.mode == "standalone"
    end
  end
  return tally
end

---@param look zklua.admin.Look
---@param tally zklua.page.Tally
---@param verdict string|nil
---@return string[]
local function explain(look, tally, verdict)
  local details = { verdict and (verdict:gsub("^%u+: ", "")) }
  for _, record in ipairs(membership.counted(look.records)) do
    details[#details + 1] = record.problem and ("%s: %s"):format(record.server, vitals.reason(record))
    details[#details + 1] = record.disk and ("%s: %s"):format(record.server, disks.describe(record))
  end
  if look.unasked > 0 then
    details[#details + 1] = ("%d of %d members were not queried because their client ports are unknown: list them "
      .. "with -s"):format(look.unasked, tally.total)
  elseif tally.voters == 0 and tally.serving > 0 and not tally.is_standalone then
    details[#details + 1] = "the member list is not available, so only the servers named with -s are counted"
  end
  return details
end

---@param tally zklua.page.Tally
---@return string
local function fraction(tally)
  local has_observers = tally.voters > 0 and tally.voters < tally.total
  local is_short = tally.serving < tally.total and tally.unknown == 0
  return ("%d of %d %sserving"):format(tally.serving, tally.total, tally.voters == 0 and "named servers " or "")
    .. (tally.unknown > 0 and (", %d unknown"):format(tally.unknown) or "")
    .. (has_observers and is_short and (" (%d of %d voters)"):format(tally.serving_voters, tally.voters) or "")
end

---@param look zklua.admin.Look
---@return string|nil  the worst state of a disk
local function worst_disk(look)
  local found = {}
  for _, record in ipairs(membership.counted(look.records)) do
    found[record.disk or ""] = record.disk
  end
  return found.hung or found.stalled or found.slow
end

--- Summarizes a sample.
---@param look zklua.admin.Look|nil  nil: the first sample is still being taken
---@param has_session boolean  some server serves the web UI's session, whatever its four-letter commands report
---@return zklua.page.Health
function M.of(look, has_session)
  if not look then
    return { state = "unknown", text = "Checking servers", details = {}, is_pending = true }
  end
  local tally = count(look)
  local _, verdict, code = vitals.verdict(look.records)
  local state, text = "healthy", fraction(tally)
  if code == "NOAUTH" or code == "NOTCONNECTED" and has_session then
    state, text = "unknown", "Health unknown"
  elseif code == "NOTCONNECTED" then
    state, text = "failed", "No server reachable"
  elseif code == "INCONSISTENT" then
    state, text = "failed", "Inconsistent: " .. text
  elseif code == "HUNGDISK" then
    state, text = "failed", "Hung disk: writes are blocked"
  elseif verdict then
    state, text = "failed", (verdict:find("^%u+: no quorum") and "No quorum: " or "No leader: ") .. text
  elseif tally.is_standalone then
    text = "Standalone, serving"
  elseif tally.serving + tally.unknown < tally.total then
    state = "degraded"
  elseif tally.unknown > 0 or tally.voters == 0 and not look.is_complete then
    state = "unknown"
  end
  local disk = not verdict and worst_disk(look)
  if disk then
    state, text = "degraded", ("%s, %s disk"):format(text, disk)
  end
  return { state = state, text = text, details = explain(look, tally, verdict) }
end

return M
