--- Reads a date, a time of day, or both. A date or time that does not exist is rejected, and so is one that has
--- two readings: nothing is rounded or guessed.
local M = {}

local HOUR, DAY = 3600, 86400
local OFFSET_MAX = 14 * HOUR -- no time zone is further from UTC
local DAYS_BACK = { today = 0, yesterday = 1 }
local UTC = { z = true, utc = true, gmt = true }

-- The formats for strptime, without a fraction or a zone, for which glibc and musl have no common conversion. `_`
-- stands for a space, which would also match nothing. Those with a weekday are of zkCli.sh, `date` and systemd.
local FORMATS = { "%a_%b_%d_%H:%M:%S_%Y", "%a_%b_%d_%I:%M:%S_%p_%Y", "%a_%d_%b_%H:%M:%S_%Y", "%Y-%m-%d", "%d_%b_%Y" }
for _, date in ipairs({ "", "%Y-%m-%d_", "%d_%b_%Y_", "%a_%Y-%m-%d_", "%a_%d_%b_%Y_", "%a,_%d_%b_%Y_" }) do
  for _, clock in ipairs({ "%H:%M", "%H:%M:%S", "%I:%M_%p", "%I:%M:%S_%p" }) do
    FORMATS[#FORMATS + 1] = date .. clock
  end
end

--- Returns the seconds of "z", "+01", "+0100", "+01:00" or "gmt+01:00", or nil.
---@param zone string
---@return integer|nil
local function offset_of(zone)
  local sign, hours, minutes = zone:gsub("^gmt", ""):gsub("^[+-]%d%d$", "%000"):match("^([+-])(%d%d):?([0-5]%d)$")
  local seconds = sign and hours * HOUR + minutes * 60
  return UTC[zone] and 0 or seconds and seconds <= OFFSET_MAX and (sign == "+" and seconds or -seconds) or nil
end

--- Returns the local time zone's offset from UTC at an instant, in seconds.
---@param seconds number
---@return integer
local function offset_at(seconds)
  return offset_of(tostring(os.date("%z", seconds))) or 0
end

---@class zklua.shell.WrittenTime
---@field format string
---@field seconds integer  since 1970, as if the zone were UTC; without a date, since midnight
---@field day integer
---@field weekday integer
---@field fraction number
---@field has_clock boolean
---@field back integer|nil  days before today
---@field offset integer|nil
---@field zone string|nil  a name that is not UTC

--- Returns the fields of `text`, or nil if it has none of the formats.
---@param text string
---@return zklua.shell.WrittenTime|nil
local function parse(text)
  text = text:gsub("^(%d%d%d%d)(%d%d)(%d%d)t(%d%d)(%d%d)(%d%d)", "%1-%2-%3 %4:%5:%6") -- ISO 8601's basic format
    :gsub("(%d)t(%d)", "%1 %2"):gsub("(%d)([ap]m)%f[%W]", "%1 %2")
  local back, has_clock = DAYS_BACK[text:match("^%a+")], text:find(":") ~= nil
  if back then
    text = DAYS_BACK[text] and "0:00" or text:gsub("^%a+ ", "")
  end
  local fraction = text:match(":%d%d:%d%d[.,](%d+)") or "0"
  text = text:gsub("(:%d%d:%d%d)[.,]%d+", "%1", 1)
  local time = text:match("^.-:[%d:]+ [ap]m%f[%W]") or text:match("^.-:[%d:]+") or text
  local zone, year = text:match("^ ?(%S-)( %d+)$", #time + 1)
  zone = zone or text:match("^ ?(.*)$", #time + 1)
  local offset, name = offset_of(zone), not UTC[zone] and zone:match("^%a%a%a%a?%a?$") or nil
  -- strptime would also take 10:4, 10:42:60 and 26 for a year, and musl's a sign.
  if zone ~= "" and not offset and not name or time:gsub(":[0-5]%d", ""):find(":") or (" " .. time):find(" [+-]") then
    return nil
  end
  text = (time .. (year or "")):gsub(" ", "_")
  for _, format in ipairs(FORMATS) do
    local seconds, day, weekday = require("zklua.text").strptime(text, format)
    if seconds and (not format:find("%%Y") or not back and text:find("%d%d%d%d")) then
      return { format = format, seconds = seconds, day = day, weekday = weekday, back = back, offset = offset,
        zone = name, has_clock = has_clock, fraction = tonumber("0." .. fraction) }
    end
  end
end

-- Returns the instant at which the clocks of the zone in `fields` show `wall`, or nil, the reason and its cause.
local function instant_of(wall, fields)
  if fields.offset then
    return wall - fields.offset
  end
  local before, after = offset_at(wall - DAY), offset_at(wall + DAY)
  local function fits(offset)
    return offset_at(wall - offset) == offset
      and (not fields.zone or tostring(os.date("%Z", wall - offset)):lower() == fields.zone)
  end
  if before ~= after and fits(before) and fits(after) and fields.has_clock then
    return nil, ("that time occurred twice because the clocks were set back, so add %s or %s"):format(
      os.date("%z", wall - before), os.date("%z", wall - after)):gsub("[+-]%d%d", "%0:"), "ambiguous"
  elseif fits(before) then
    return wall - before
  elseif fits(after) then
    return wall - after
  elseif fields.zone then
    return nil, ("%s is not the local time zone at that time, so use an offset such as +01:00"):format(
      fields.zone:upper()), "zone"
  elseif not fields.has_clock then -- midnight was skipped: the day starts when the clocks jump
    return wall - before
  end
  return nil, "that time was skipped when the clocks were set forward"
end

--- Returns seconds since 1970; or nil and the reason for a date or time that is impossible or ambiguous; or only nil
--- for other text. Without a day, the most recent one is meant.
---@param text string  in lower case, with single spaces
---@param now number  seconds since 1970
---@return number|nil seconds
---@return string|nil reason
---@return "ambiguous"|"zone"|nil cause
function M.read(text, now)
  local fields = parse(text)
  if not fields then
    return nil
  end
  local wall, date = fields.seconds, os.date("!*t", fields.seconds)
  if date.day ~= fields.day then
    return nil, ("that month has days 1 to %d"):format(fields.day - date.day)
  elseif fields.format:find("%%a") and date.wday ~= fields.weekday + 1 then
    return nil, ("that date is a %s"):format(os.date("!%A", wall))
  elseif not fields.format:find("%%Y") then
    local wall_now = math.floor(now) + (fields.offset or offset_at(math.floor(now)))
    wall = wall_now - wall_now % DAY + wall
    wall = wall - DAY * (fields.back or wall > wall_now + 1 and 1 or 0)
  end
  local seconds, reason, cause = instant_of(wall, fields)
  return seconds and seconds + fields.fraction, reason, cause
end

-- How the parts of a time start, also in formats that are not accepted. Each word ends in a space.
local CLOCKS = { "^%d%d?:%d", "^%d%d?：", "^%d%d? ?[ap]%.?m%.? " }
local DATES = { "^today ", "^yesterday ", "^%d+[-/.]%d+[-/.]%d%d%d%d ", "^%d%d%d%d[-/.]%d+[-/.]%d+ ",
  "^%d%d?%a?%a? %a%a%a+ ", "^%a%a%a+ %d%d?%a?%a?,? %d%d%d%d " }
local ZONES = { "^[ap]%.?m%.? ", "^utc[+-]", "^gmt[+-]", "^[+-]%d" }

--- Whether `rest` adds to the time `text` a part that it lacks, as "3pm" does to "yesterday".
---@param text string  as for M.read
---@param rest string  the same
---@return boolean
function M.continues(text, rest)
  local fields = parse(text)
  if not fields then
    return false
  end
  rest = rest:gsub("^at ", "") .. " "
  local has_date = fields.back or fields.format:find("%%Y")
  for _, patterns in ipairs({ fields.has_clock and ZONES or CLOCKS, has_date and {} or DATES }) do
    for _, pattern in ipairs(patterns) do
      if rest:find(pattern) then
        return true
      end
    end
  end
  return false
end

return M
