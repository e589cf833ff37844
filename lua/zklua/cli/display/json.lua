--- Records as JSON, one a line, their fields in the order of the alphabet, so that two runs can be
--- compared. Bytes that are no text go as `NAME_base64`.
local cjson = require("zklua.cli.display.exact_cjson").plain()
local base64 = require "zklua.cli.display.base64"
local core = require "zklua.core"
local sorted_keys = require "zklua.base.sorted_keys"
local stored = require "zklua.base.node_text"

local M = {}

--- JSON's null.
M.null = cjson.null

local WHOLE_MAX = 2 ^ 63 -- cjson rounds to 14 digits; a zxid has more

local encode
local quote = core.quote

-- An empty table is a list: records have lists that may be empty, but no such objects.
local function is_list(value)
  return value[1] ~= nil or next(value) == nil
end

local function object(value)
  local parts = {}
  for _, key in ipairs(sorted_keys(value)) do
    local field = value[key]
    local text = type(field) == "string" and quote(field) or nil
    if type(field) == "string" and not text then
      key, text = key .. "_base64", '"' .. base64.encode(field) .. '"'
    end
    parts[#parts + 1] = quote(tostring(key)) .. ":" .. (text or encode(field))
  end
  return "{" .. table.concat(parts, ",") .. "}"
end

function encode(value)
  if type(value) == "number" and value % 1 == 0 and value >= -WHOLE_MAX and value < WHOLE_MAX then
    return ("%d"):format(value)
  elseif type(value) == "string" and quote(value) then
    return quote(value)
  elseif type(value) ~= "table" then
    return cjson.encode(value)
  elseif not is_list(value) then
    return object(value)
  end
  local parts = {}
  for i, one in ipairs(value) do
    parts[i] = encode(one)
  end
  return "[" .. table.concat(parts, ",") .. "]"
end

---@return string  without a line end
function M.encode(value)
  return encode(value)
end

--- The value, or nil and what is wrong.
function M.decode(text)
  local ok, value = pcall(cjson.decode, stored.without_bom(text))
  if not ok and value == "not enough memory" then -- Lua's error, which says nothing about the text
    error(value, 0)
  elseif not ok then
    return nil, tostring(value)
  end
  return value
end

return M
