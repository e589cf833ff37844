--- Characters in bytes. (Lua 5.4 could tell most of it, LuaJIT cannot.)
local M = {}

local function follows(byte)
  return byte ~= nil and byte >= 0x80 and byte < 0xC0
end

-- The bytes of the character that begins with these, or nil when it is none.
local function size_of(a, b, c, d)
  if a < 0x80 then
    return 1
  elseif a >= 0xC2 and a < 0xE0 and follows(b) then
    return 2
  elseif a >= 0xE0 and a < 0xF0 and follows(b) and follows(c) and not (a == 0xE0 and b < 0xA0)
    and not (a == 0xED and b >= 0xA0) then
    return 3
  elseif a >= 0xF0 and a < 0xF5 and follows(b) and follows(c) and follows(d)
    and not (a == 0xF0 and b < 0x90) and not (a == 0xF4 and b >= 0x90) then
    return 4
  end
end

--- How many bytes the character at `at` has, or nil when there is none.
---@param bytes string
---@param at integer
---@return integer|nil
function M.size(bytes, at)
  return size_of(bytes:byte(at, at + 3))
end

--- The number of that character.
function M.code(bytes, at, size)
  local code = bytes:byte(at) % (size == 1 and 0x80 or 2 ^ (7 - size))
  for i = at + 1, at + size - 1 do
    code = code * 64 + bytes:byte(i) % 64
  end
  return code
end

--- Whether bytes are UTF-8 as a whole.
---@param bytes string
function M.is_valid(bytes)
  local at = bytes:find("[\128-\255]")
  while at do
    local size = M.size(bytes, at)
    if not size then
      return false
    end
    at = bytes:find("[\128-\255]", at + size)
  end
  return true
end

--- The first bytes of a text, at most so many: no character is cut in two.
---@param text string
---@param most integer
---@return string
function M.first(text, most)
  for at = most, math.max(0, most - 3), -1 do
    if not follows(text:byte(at + 1)) then
      return text:sub(1, at)
    end
  end
  return text:sub(1, most) -- it is none
end

return M
