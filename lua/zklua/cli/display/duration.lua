--- Times as people write them: "90", "20h", "1d 12h", "1.5h", "250ms", "5 minutes".
local core = require "zklua.core"

local M = {}

--- Seconds; or nil and what is wrong.
---@param text string
---@return number|nil, string|nil
function M.read(text)
  local seconds = core.parse_duration(text, 1)
  if not seconds then
    return nil, ("invalid duration %q: expected seconds or units, such as 90, 15m, 12h or 1d12h"):format(text)
  end
  return seconds
end

local UNITS = { { 86400, "d" }, { 3600, "h" }, { 60, "m" }, { 1, "s" } }

-- The place of the greatest unit in it.
local function unit_in(seconds)
  for i, unit in ipairs(UNITS) do
    if seconds >= unit[1] then
      return i
    end
  end
  return #UNITS
end

--- "2d 3h", "1h 5m", "12m 3s", "4.2s": the two greatest units.
---@param seconds number
---@return string
function M.write(seconds)
  if seconds < 60 then
    return ("%.1fs"):format(seconds)
  end
  local i = unit_in(seconds)
  local great, small = UNITS[i], UNITS[i + 1]
  return ("%d%s %d%s"):format(math.floor(seconds / great[1]), great[2],
    math.floor(seconds % great[1] / small[1]), small[2])
end

--- How long ago something was, in the greatest unit alone: "12d".
---@param time number  seconds since 1970
---@return string
function M.since(time)
  local seconds = math.max(0, os.time() - math.floor(time))
  local unit = UNITS[unit_in(seconds)]
  return ("%d%s"):format(math.floor(seconds / unit[1]), unit[2])
end

return M
