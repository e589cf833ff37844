--- The log in which holder.lua and child.lua record when they run. A line is "KIND NAME SUBJECT TOKEN FROM TO".
---
--- | kind     | from the start of the function or process until | excused by           |
--- | work     | its last wait that succeeded                    | a deletion           |
--- | function | the end of its step-down code                   | a deletion, a pause  |
--- | process  | its last sign of life                           | a deletion           |
---
--- A line of the kind "pause" is a time in which a holder got no turn.
local overlaps = require "support.overlaps"
local uv = require "luv"

local Activity = {}
Activity.__index = Activity

local M = {}

--- The clock of the log, which all processes share.
function M.now()
  return uv.hrtime() / 1e9
end

---@param grace number|nil
function M.new(session_timeout, grace)
  local path = os.tmpname()
  return setmetatable({ path = path, file = assert(io.open(path)), rest = "", session_timeout = session_timeout,
    grace = grace, spans = {}, by_key = {}, pauses = {}, deleted = {} }, Activity)
end

local function add(self, kind, name, subject, token, from, to)
  self.pauses[name] = self.pauses[name] or {}
  if kind == "pause" then
    table.insert(self.pauses[name], overlaps.pause(from, to, self.session_timeout, self.grace))
    return
  end
  local key = table.concat({ kind, name, subject, from }, " ")
  if not self.by_key[key] then
    self.by_key[key] = { hold = name .. " " .. token, name = kind .. " of " .. name, share = { subject = subject },
      from = from, excused = kind == "function" and self.pauses[name] or nil }
    table.insert(self.spans, self.by_key[key])
  end
  self.by_key[key].to = math.min(to, self.deleted[token] or to)
end

local function read(self)
  self.rest = (self.rest .. self.file:read("*a")):gsub("(%S+) (%S+) (%S+) (%S+) (%S+) (%S+)\n",
    function(kind, name, subject, token, from, to)
      add(self, kind, name, subject, token, tonumber(from), tonumber(to))
      return ""
    end)
end

--- Excuses the hold with this token from now on. Call it before deleting its node.
function Activity:excuse(token)
  self.deleted[token] = M.now()
end

--- The set of the subjects for which a process of the holder `name` has run after `time`.
function Activity:subjects_since(name, time)
  local subjects = {}
  read(self)
  for _, span in ipairs(self.spans) do
    if span.name == "process of " .. name and span.to > time then
      subjects[span.share.subject] = true
    end
  end
  return subjects
end

--- A message for each subject that has an overlap.
function Activity:overlaps()
  read(self)
  return overlaps.find(self.spans)
end

--- Deletes the log, which ends any process that was left running.
function Activity:close()
  self.file:close()
  os.remove(self.path)
end

return M
