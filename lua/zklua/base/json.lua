--- JSON for what the library itself keeps in nodes, in Lua alone: a program need not have cjson, and in a
--- simulation there is none. (The executable's verbs write theirs by cli/display/json.lua.)
local core = require "zklua.core"
local sorted_keys = require "zklua.base.sorted_keys"
local stored = require "zklua.base.node_text"

local json = {}

local DEPTH_MAX = 100
local WHOLE_MAX = 2 ^ 63
local WORDS = { ["true"] = true, ["false"] = false }
local ESCAPES = { b = "\b", f = "\f", n = "\n", r = "\r", t = "\t" }

-- Reading --------------------------------------------------------------------

local value -- forward

local function utf8_of(code)
  if code < 0x80 then
    return string.char(code)
  elseif code < 0x800 then
    return string.char(0xc0 + math.floor(code / 64), 0x80 + code % 64)
  elseif code < 0x10000 then
    return string.char(0xe0 + math.floor(code / 4096), 0x80 + math.floor(code / 64) % 64, 0x80 + code % 64)
  end
  return string.char(0xf0 + math.floor(code / 262144), 0x80 + math.floor(code / 4096) % 64,
    0x80 + math.floor(code / 64) % 64, 0x80 + code % 64)
end

-- A character beyond 16 bits is two of these.
local function unicode_at(raw, at)
  local digits = raw:match("^%x%x%x%x", at) or error("\\u must be followed by four hexadecimal digits", 0)
  local code, low = tonumber(digits, 16), raw:match("^\\u([dD][c-fC-F]%x%x)", at + 4)
  if low and code >= 0xd800 and code < 0xdc00 then
    return utf8_of(0x10000 + (code - 0xd800) * 1024 + tonumber(low, 16) - 0xdc00), at + 10
  end
  return utf8_of(code), at + 4
end

local function unescape(raw)
  local parts, at = {}, 1
  for _ = 1, #raw do
    local stop = raw:find("\\", at, true)
    parts[#parts + 1] = raw:sub(at, (stop or 0) - 1)
    if not stop then
      break
    end
    local letter = raw:sub(stop + 1, stop + 1)
    parts[#parts + 1], at = ESCAPES[letter] or letter, stop + 2
    if letter == "u" then
      parts[#parts], at = unicode_at(raw, at)
    end
  end
  return table.concat(parts)
end

local function string_at(text, at)
  local from = at + 1
  at = from
  while true do
    local stop = text:find('["\\]', at)
    if not stop then
      error("unterminated string", 0)
    elseif text:byte(stop) == 34 then
      local raw = text:sub(from, stop - 1)
      return raw:find("\\", 1, true) and unescape(raw) or raw, stop + 1
    end
    at = stop + 2
  end
end

-- The members of a list or an object, up to its `last` character: calls member(at), which returns what follows.
local function members(text, at, last, member)
  at = text:match("^%s*()", at + 1)
  if text:sub(at, at) == last then
    return at + 1
  end
  while true do
    at = text:match("^%s*()", member(at))
    local mark = text:sub(at, at)
    if mark == last then
      return at + 1
    elseif mark ~= "," then
      error(("expected %q at position %d"):format(last, at), 0)
    end
    at = text:match("^%s*()", at + 1)
  end
end

local function object_at(text, at, depth)
  local object = {}
  at = members(text, at, "}", function(from)
    if text:sub(from, from) ~= '"' then
      error(("expected a key at position %d"):format(from), 0)
    end
    local name, after = string_at(text, from)
    after = text:match("^%s*:%s*()", after) or error(("expected a colon at position %d"):format(after), 0)
    object[name], after = value(text, after, depth)
    return after
  end)
  return object, at
end

local function list_at(text, at, depth)
  local list, count = {}, 0
  at = members(text, at, "]", function(from)
    count = count + 1
    list[count], from = value(text, from, depth)
    return from
  end)
  return list, at
end

-- The value at `at`, and what follows it. null is nil.
function value(text, at, depth)
  local first = text:sub(at, at)
  if depth == DEPTH_MAX then
    error("nested too deeply", 0)
  elseif first == '"' then
    return string_at(text, at)
  elseif first == "{" then
    return object_at(text, at, depth + 1)
  elseif first == "[" then
    return list_at(text, at, depth + 1)
  end
  local word, after = text:match("^([%w+.-]+)()", at)
  local number = word and word:find("^-?%d") and stored.number(word)
  if number then
    return number, after
  elseif word ~= "null" and WORDS[word or ""] == nil then
    error(("expected a value at position %d"):format(at), 0)
  end
  return WORDS[word], after
end

--- The value of a text; nil and what is wrong with it. Fields that are null are not there.
---@param text string
function json.decode(text)
  text = stored.without_bom(text)
  local ok, result, after = pcall(value, text, text:match("^%s*()"), 0)
  if ok and text:find("%S", after) then
    return nil, ("unexpected trailing text at position %d"):format(text:find("%S", after))
  elseif not ok then
    return nil, tostring(result)
  end
  return result
end

-- Writing --------------------------------------------------------------------

local function encode(any, depth)
  local kind = type(any)
  if kind == "string" then
    return core.quote(any) or error("a string is not valid UTF-8", 0)
  elseif kind == "boolean" then
    return tostring(any)
  elseif kind == "number" and any - any == 0 then
    return (any % 1 == 0 and any >= -WHOLE_MAX and any < WHOLE_MAX and "%d" or "%.17g"):format(any)
  elseif kind ~= "table" or depth == DEPTH_MAX then
    error(kind == "table" and "nested too deeply" or ("cannot encode %s as JSON"):format(tostring(any)), 0)
  end
  local parts, is_list = {}, any[1] ~= nil -- {} is an object
  if is_list then
    for i, one in ipairs(any) do
      parts[i] = encode(one, depth + 1)
    end
  else
    for i, name in ipairs(sorted_keys(any)) do
      name = type(name) == "string" and name or error("object keys must be strings", 0)
      parts[i] = encode(name, depth) .. ":" .. encode(any[name], depth + 1)
    end
  end
  return (is_list and "[%s]" or "{%s}"):format(table.concat(parts, ","))
end

--- The text of a value; nil and why it has none.
---@return string|nil, string|nil problem
function json.encode(any)
  local ok, text = pcall(encode, any, 0)
  return ok and text or nil, not ok and text or nil
end

return json
