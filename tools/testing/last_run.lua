--- The record that `tools/test --failed` repeats: a run's command line and variables, and the tasks that did not pass.
local uv = require("luv")

local last_run = {}

---@class testing.Record
---@field words string[]             the command line
---@field has_patterns boolean|nil
---@field env table<string, string>  the variables that select what the tests do
---@field tasks table<string, string[]>  by "JOB: NAME"; a nested run may have patterns that select its failures

-- Lua patterns. Not every ZKLUA_ variable, because some hold passwords.
local VARIABLES = { "^ZKLUA_SPECS_", "^ZKLUA_.*SEEDS?$", "^SEED$", "^ZKLUA_BUG$", "^ZKLUA_REQUIRE_LUALS$",
  "^ZKLUA_BACKUP_NODES$", "^ZKLUA_CRASH_IMAGES$", "^ZKLUA_GRACE$", "^ZKLUA_KILL_CYCLES$", "^ZKLUA_LEADER_KILLS$",
  "^ZKLUA_NODES$", "^ZKLUA_REQUESTS$" }
-- The runner sets these itself, or they locate the record.
local OWN = { ZKLUA_SPECS_BUILD = true, ZKLUA_SPECS_BUILT = true, ZKLUA_SPECS_DIR = true }

--- Returns the variables of this process that a record keeps.
---@return table<string, string>
function last_run.variables()
  local env = {}
  for name, value in pairs(uv.os_environ()) do
    for _, pattern in ipairs(VARIABLES) do
      if name:find(pattern) and not OWN[name] and value ~= "" then
        env[name] = value
      end
    end
  end
  return env
end

---@param value table|string|integer
---@return string
local function serialize(value)
  if type(value) ~= "table" then
    return ("%q"):format(value)
  end
  local fields = {}
  for key, field in pairs(value) do
    fields[#fields + 1] = ("[%q] = %s"):format(key, serialize(field))
  end
  return "{" .. table.concat(fields, ",\n") .. "}"
end

--- Replaces the record. Returns why that failed, or nil.
---@param path string
---@param record testing.Record
---@return string|nil
function last_run.save(path, record)
  local file, message = io.open(path .. ".new", "w")
  if file then
    message = select(2, file:write("return ", serialize(record), "\n")) or select(2, file:close())
      or select(2, os.rename(path .. ".new", path))
  end
  return message
end

--- Returns the record, or nil if it is missing or invalid.
---@param path string
---@return testing.Record|nil
function last_run.read(path)
  local ok, record = pcall(loadfile(path, "t", {}) or error)
  return ok and type(record) == "table" and type(record.words) == "table" and type(record.env) == "table"
    and type(record.tasks) == "table" and record or nil
end

--- Reads the record, and sets its variables in this process. Returns nil and a message if it cannot be repeated.
---@param path string
---@return testing.Record|nil, string|nil
function last_run.restore(path)
  local record = last_run.read(path)
  if not record then
    return nil, ("--failed found no earlier run in %s; run tools/test without it first"):format(path)
  end
  for name, value in pairs(last_run.variables()) do
    if value ~= record.env[name] then
      return nil, ("--failed repeats the last run, in which %s was %s: unset it")
        :format(name, record.env[name] or "not set")
    end
  end
  for name, value in pairs(record.env) do
    uv.os_setenv(name, value)
  end
  return record
end

return last_run
