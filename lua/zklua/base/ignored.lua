--- Reports surplus arguments, and logs other warnings about a program's mistakes once.
---
--- Lua passes all results of a call in the last position, as in `item:fail(text:gsub(...))`, so a surplus value may be
--- no mistake. A table with named keys is an error, unless it is a stat or an object. Another value logs a warning,
--- once for the program's line, unless it looks like such a result.
---
--- `owner` is any public object, or a runtime. The warning goes to the log of its client, if it has one.
local caller = require "zklua.base.caller"
local wrong = require "zklua.base.wrong"

local WARNINGS_MAX = 1000 -- different ones for each runtime

-- The fields that lead from a public object towards its client or runtime.
local LINKS = { "_client", "_runtime", "_state", "_cache", "_queue", "_read", "_held", "_inner", "client" }

local ignored = {}

--- Returns the runtime of `owner`, and its connection if it has one. Returns nil for a value of the program's.
---@param owner any
---@return zklua.Runtime|nil runtime, zklua.Connection|false|nil connection
function ignored.find_log(owner)
  if type(owner) ~= "table" then
    return nil
  end
  for _, link in ipairs(LINKS) do
    if owner[link] then
      return ignored.find_log(owner[link])
    end
  end
  return owner.runtime or owner, not owner.connects_on_use and owner.connection
end

--- Logs a warning, unless the runtime has logged one with the same key.
---@param owner table
---@param key string
---@param message string
function ignored.warn_once(owner, key, message)
  local runtime, connection = ignored.find_log(owner)
  local warned = runtime and runtime.warned
  if not warned or warned.keys[key] or warned.count > WARNINGS_MAX then
    return
  end
  warned.keys[key], warned.count = true, warned.count + 1
  local log = assert(connection or runtime)
  log:log("warning", warned.count <= WARNINGS_MAX and message
    or ("%d warnings about arguments and options were logged; further ones are not"):format(WARNINGS_MAX))
end

--- Returns the first name among a table's keys; nil for an object or a stat.
---@param value table
---@return string|nil
local function first_name(value)
  local meta, name = getmetatable(value), nil
  if rawget(value, "czxid") or type(meta) == "table" and rawget(meta, "__tostring") then
    return nil
  end
  for key in next, value do
    name = type(key) == "string" and not (name and name < key) and key or name
  end
  return name
end

--- Reports a value that the function does not use, unless it may be a further result of the call that gave `previous`:
--- a stat, the message of `assert(x, message)`, the count of `gsub`, the position of a JSON decoder.
---@param owner table
---@param call string
---@param position integer  among the arguments, without `self`
---@param value any
---@param previous any  the argument before it
function ignored.argument(owner, call, position, value, previous)
  local kind = type(value)
  local name = kind == "table" and first_name(value)
  local is_written = previous == nil or type(previous) == "function" -- few calls return a value after these
  if name then
    wrong(("%s takes no options as argument %d: move or remove { %s = ... }"):format(call, position, name))
  elseif value and (position == 1 and (kind ~= "table" or next(value) ~= nil) or kind == "function"
    or kind == "string" and previous == nil
    or (kind == "number" or value == true) and (is_written or type(previous) == "table" and not getmetatable(previous)))
  then
    local _, place = caller()
    local start = ("%s%s ignores argument %d"):format(place and place .. ": " or "", call, position)
    ignored.warn_once(owner, start, ("%s, a %s; remove it"):format(start, kind))
  end
end

--- Reports the arguments after the first `count`.
---@param owner table
---@param call string
---@param count integer  of parameters
---@param ... any  all arguments, without `self`
function ignored.surplus(owner, call, count, ...)
  for position = count + 1, select("#", ...) do
    ignored.argument(owner, call, position, (select(position, ...)), position > 1 and select(position - 1, ...))
  end
end

--- Returns the number of parameters of `fn`, or math.huge if it takes any number.
---@param fn function
---@return number
function ignored.parameters(fn)
  local info = debug.getinfo(fn, "u")
  return info.isvararg and math.huge or info.nparams
end

--- Returns `fn`, a function without `self`, as one that reports surplus arguments.
---@param owner table
---@param call string
---@param fn function
---@param count number|nil  default: the parameters of `fn`
---@return function
function ignored.checked(owner, call, fn, count)
  count = count or ignored.parameters(fn)
  if count == math.huge then
    return fn
  end
  return function(...)
    -- A function without parameters may be a callback, as in `text:gsub("NOW", zk.now)`.
    if select("#", ...) > count and (count > 0 or type((...)) ~= "string") then
      ignored.surplus(owner, call, count, ...)
    end
    return fn(...)
  end
end

return ignored
