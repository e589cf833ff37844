--- Explains a call of a method or function that one of the library's objects does not have.
---
--- It runs in an error handler, and finds the object on the stack. So the objects need no `__index` function, which
--- would slow down every call and could not tell a call from a test such as `if c.name then`.
local catalogs = require "zklua.cli.api.catalog"
local files = require "zklua.base.file"
local suggestions = require "zklua.cli.api.suggestions"
local uv = require "luv"

local M = {}

local LEVELS_MAX = 100 -- stack frames that are searched

---@class zklua.api.Frame
---@field info debuginfo
---@field slots { name: string, value: any }[]  local variables, then temporary values
---@field has_failed boolean  it made the call itself; false if the error was caught and raised again

-- The innermost stack frame of the chunk that `place` ends with.
---@param place string
---@return zklua.api.Frame|nil
local function innermost_frame(place)
  local has_failed = true
  for level = 2, LEVELS_MAX do
    local info = debug.getinfo(level, "Sf")
    if not info then
      return nil
    end
    has_failed = has_failed and info.func ~= error and info.func ~= assert
    if place:sub(-#info.short_src) == info.short_src then
      local slots = {}
      while debug.getlocal(level, #slots + 1) do
        local name, value = debug.getlocal(level, #slots + 1)
        slots[#slots + 1] = { name = name, value = value }
      end
      return { info = info, slots = slots, has_failed = has_failed }
    end
  end
end

-- For `object:name()`, Lua has put the missing method and then the object among the temporary values.
---@param frame zklua.api.Frame
---@return any
local function receiver(frame)
  for i, slot in ipairs(frame.slots) do
    local after = frame.slots[i + 1]
    if slot.name == "(temporary)" and slot.value == nil and after and after.value ~= nil then
      return after.value
    end
  end
end

---@param frame zklua.api.Frame
---@param name string
---@return any
local function variable(frame, name)
  for i = #frame.slots, 1, -1 do
    if frame.slots[i].name == name then
      return frame.slots[i].value
    end
  end
  for i = 1, 255 do
    local upvalue, value = debug.getupvalue(frame.info.func, i)
    if upvalue == name then
      return value
    end
  end
  local globals = name ~= "_ENV" and variable(frame, "_ENV")
  return type(globals) == "table" and rawget(globals, name) or rawget(_G, name)
end

-- The `a.b` of `a.b.name()` or `a.b:name()` in a line of `source`.
---@param source string
---@param number integer
---@param name string
---@return string|nil
local function written_object(source, number, name)
  local count = 0
  for line in (source .. "\n"):gmatch("(.-)\n") do
    count = count + 1
    if count == number then
      return line:match("%f[%w_.]([%a_][%w_.]-)[.:]" .. name .. "%s*[({\"']")
    end
  end
end

-- The value of `a.b`, found without calling any `__index`.
---@param frame zklua.api.Frame
---@param path string
---@return any
local function value_of(frame, path)
  local value = variable(frame, path:match("^[%w_]+"))
  for key in path:gmatch("%.([%w_]+)") do
    value = type(value) == "table" and rawget(value, key) or nil
  end
  return value
end

--- Returns advice for Lua's "attempt to call a nil value", or nil if the call was not on one of the library's objects.
---@param message string
---@param typed string|nil  the source of the running code, if it is in no file
---@return string|nil
function M.advice(message, typed)
  local place, line, kind, name = message:match("^(.*):(%d+): attempt to call a nil value %((%a+) '([%w_]+)'%)$")
  local frame = (kind == "method" or kind == "field") and innermost_frame(place)
  if not frame then
    return nil
  end
  local object, path
  if kind == "method" and frame.has_failed then
    object = receiver(frame)
  else -- the object is no longer among the temporary values
    local file = frame.info.source:match("^@(.*)$")
    local is_regular = file and (uv.fs_stat(file) or {}).type == "file" -- a pipe cannot be read again
    path = written_object(is_regular and files.read(file) or not file and typed or "", math.floor(line), name)
    object = path and value_of(frame, path)
  end
  local catalog = catalogs.read()
  local class = catalog:class_of(object)
  -- A variable that is out of reach, such as the parameter of a callback that has ended, is judged by its name.
  local likely = class or object == nil and path and catalog:find(path)
  local near = likely and suggestions.of(catalog, likely, name) or {}
  if near[1] then
    return ("did you mean %s?"):format(table.concat(near, " or "))
  end
  return class and ("run `zklua help %s` to list its functions"):format(class.name)
end

return M
