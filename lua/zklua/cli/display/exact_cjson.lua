--- Makes the executable's `cjson` and `cjson.safe` keep every digit of an integer. lua-cjson writes each number with
--- 14 digits, and reads each as a float.
---
--- lua-cjson still does all encoding and decoding. If there is a long integer, it runs a second time, with a marked
--- string in the integer's place.
local core = require "zklua.core"

local LONG = 1e14 -- the least integer with 15 digits
local INTEGER_END = 2 ^ 63
local INDEX_END = 2 ^ 31 -- lua-cjson keeps an array's length in an int, and can drop the entry of a larger key
local ESCAPES = { ["\\\\"] = "\\u005c", ['\\"'] = "\\u0022" }

local next, type = next, type
local open = package.preload.cjson -- nil outside the executable
local long_integers = open and require "zklua.long_integers"

local M = {}

-- Whether `value` is a whole number of 64 bits whose magnitude is at least `least`.
---@param value any
---@param least number
---@return boolean
local function is_long(value, least)
  return type(value) == "number" and (value >= least or value <= -least) and value % 1 == 0
    and value >= -INTEGER_END and value < INTEGER_END
end

-- Returns a copy of `value` with strings for its long integers.
---@param cjson table
---@param value any
---@param least number  the least integer that lua-cjson would round
---@param mark string
---@return any
local function with_marks(cjson, value, least, mark)
  if type(value) ~= "table" then
    return is_long(value, least) and ("%s%d"):format(mark, value) or value
  end
  -- At a lowered precision, even an array's index can be long.
  local copy, least_key = {}, least < INDEX_END and cjson.encode(value):find("^{") and least or INDEX_END
  for key, item in next, value do
    copy[is_long(key, least_key) and ("%d"):format(key) or key] = with_marks(cjson, item, least, mark)
  end
  return setmetatable(copy, debug.getmetatable(value)) -- OpenResty's lua-cjson marks arrays with it
end

-- Replaces the marked strings in a decoded value by their integers.
---@param value any
---@param mark string
---@return any
local function without_marks(value, mark)
  if type(value) == "table" then
    for key, item in next, value do
      value[key] = without_marks(item, mark)
    end
  elseif type(value) == "string" and value:sub(1, #mark) == mark then
    return tonumber(value:sub(#mark + 1))
  end
  return value
end

-- Returns what `pcall` would. The first call also rejects a table that contains itself.
---@param cjson table
---@param value any
---@param mark string
---@return boolean ok, any result
local function encode(cjson, value, mark)
  local ok, text = pcall(cjson.encode, value)
  local least = 10 ^ cjson.encode_number_precision()
  if not (ok and long_integers.in_value(value, least)) then
    return ok, text
  end
  ok, text = pcall(cjson.encode, with_marks(cjson, value, least, mark))
  return ok, (text:gsub('"' .. mark .. '(%-?%d+)"', "%1"))
end

-- Returns what `pcall` would. The first call also ensures that the patterns only meet valid JSON.
---@param cjson table
---@param text any
---@param mark string
---@return boolean ok, any result
local function decode(cjson, text, mark)
  local ok, value = pcall(cjson.decode, text)
  if not (ok and long_integers.in_text(text) and long_integers.in_value(value, LONG)) then
    return ok, value
  end
  local function quote(word)
    local number = word:find("^[+-]?%d+$") and tonumber(word)
    return is_long(number, LONG) and ('"%s%s"'):format(mark, word) or nil
  end
  -- Without escaped quotes, every quote begins or ends a string.
  text = tostring(text):gsub('\\[\\"]', ESCAPES):gsub('([^"]*)("?[^"]*"?)', function(between, quoted)
    return between:gsub("[%w.+-]+", quote) .. quoted
  end)
  return true, without_marks(cjson.decode(text), mark)
end

--- Returns a new instance of lua-cjson as it is, for code that needs no long integer's value.
---@return table
function M.plain()
  return open and open() or require("cjson").new()
end

---@param is_safe boolean  a failure returns nil and a message
---@return table
local function new(is_safe)
  local cjson, module = M.plain(), {}
  local mark = core.random_hex(16) -- never leaves this module, so no data contains it
  for name, value in pairs(cjson) do
    module[name] = value
  end
  for name, convert in pairs({ encode = encode, decode = decode }) do
    module[name] = function(...)
      if select("#", ...) ~= 1 then
        error(("bad argument #1 to '%s' (expected 1 argument)"):format(name), 2)
      end
      local ok, result = convert(cjson, ..., mark)
      if ok then
        return result
      elseif result == "not enough memory" then -- Lua's error, which says nothing about the argument
        error(result, 0)
      end
      result = result:gsub("^bad argument #1 to '%?'", ("bad argument #1 to '%s'"):format(name))
      if is_safe then
        return nil, result
      end
      error(result, 2)
    end
  end
  function module.new()
    return new(is_safe)
  end
  return module
end

--- Makes `require` return the exact modules.
function M.install()
  if open then
    package.preload.cjson = function() return new(false) end
    package.preload["cjson.safe"] = function() return new(true) end
  end
end

return M
