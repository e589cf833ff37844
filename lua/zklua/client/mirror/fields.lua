--- The fields `data`, `exists`, `stat` and `revision` of a live value.
---
--- A program that blocks the event loop updates its live values by reading them (scheduler/uv_refresher.lua). So that
--- reads in a row belong together, the fields show one revision, the *view*, until the program waits or a read repeats:
--- the same line has read that field before. That begins the next *round* of the program's loop. versions.lua may still
--- hold `stat` and `revision` back, unless the loop reads them before the data.
---
--- Within one line, a repeat need not be a loop, as in `live.stat and live.stat.version`. So it moves the view without
--- beginning a round. A repeat of the line's first field begins a *pass*.
---
--- Reads are numbered, and a round or a pass is known by the number of its first read.
local call_site = require("zklua.core").call_site
local versions = require "zklua.client.mirror.versions"

local PROGRAM = 3 -- the stack level of the program's function, from `read`

local M = {}

--- Prepares a state of mirror.lua. Its `newest` and `view` are tables with the four fields.
---@param value table
function M.begin(value)
  value.last_reads = { data = {}, exists = {}, stat = {}, revision = {} } -- by call site
  value.read_count, value.data_read, value.previous_from, value.round_from = 0, 0, 1, 1
  value.view, value.wait_count = false, false
  value.site, value.first_field, value.pass_from = false, false, 1 -- of the line that read last
  value.is_version_old = false -- the last one that was read: the program may have taken it for "no change"
  value.data_passes = 0 -- how many of its passes in a row have read the data
end

--- Returns the newest data and stat for a method. That begins a round too, and no wait is woken for this revision.
---@param value table
---@param site integer|nil  this and the following: as for versions.hold
---@param line integer|nil
---@param callers integer|nil
---@param outer integer|nil
---@return string|nil data, zklua.Stat|nil stat
function M.hand_out(value, site, line, callers, outer)
  local number = value.read_count + 1
  value.read_count, value.data_read, value.round_from, value.view = number, number, number, false
  value.is_unseen = false
  versions.hold(value.versions, value.newest, site, line, callers, outer)
  return value.data, value.stat
end

--- Returns a field. The handle's `__index` calls it, and not as a tail call.
---@param value table
---@param field "data"|"exists"|"stat"|"revision"
---@return any
function M.read(value, field)
  value.refresh()
  local site, line, callers, outer = call_site(PROGRAM)
  local reads, number = value.last_reads[field], value.read_count + 1
  local last, is_repeat = reads[site] or 0, nil
  if site ~= value.site then
    is_repeat = last >= value.round_from
    if is_repeat then
      value.previous_from, value.round_from = value.round_from, number
    end
    value.site, value.first_field, value.pass_from, value.data_passes = site, field, number, 0
  else
    is_repeat = last >= value.pass_from
    if field == value.first_field then
      value.pass_from, value.data_passes = number, value.data_read >= value.pass_from and value.data_passes + 1 or 0
    end
  end
  local own = value.versions ---@type zklua.Versions
  local wait_count = own.runtime.wait_count
  local view = not is_repeat and wait_count == value.wait_count and value.view or value.newest
  reads[site], value.read_count, value.view, value.wait_count = number, number, view, wait_count

  if field == "data" then
    value.is_unseen, value.data_read = value.is_unseen and view.revision ~= value.revision, number
    versions.hold(own, view, site, line, callers, outer)
    return view.data
  elseif field == "exists" then
    if own.held and own.held.exists ~= view.exists then -- `stat` must agree with this answer
      own.held = view
    end
    if own.polled and own.polled.exists ~= view.exists then
      own.polled = view
    end
    return view.exists
  end
  local leads_round = last >= value.previous_from and value.data_read < value.round_from
  local leads_pass = value.data_passes > 1 and value.data_read < value.pass_from -- one could be `stat`, `data`, `stat`
  local held = versions.read(own, view, field == "revision", leads_round or leads_pass, site, line, callers)
  value.is_version_old = held.revision < view.revision
  if field == "revision" then
    return held.revision
  end
  return view.exists and held.stat or nil -- a stat must not promise data that is gone
end

return M
