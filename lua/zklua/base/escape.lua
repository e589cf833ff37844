--- Shows control characters, invisible characters and invalid UTF-8 as escapes: `\x1B`, `\u{202E}`.
local utf8 = require "zklua.base.utf8"

local M = {}

-- Characters that are not seen, by the bytes that they begin with: controls, the soft hyphen, marks of
-- direction, separators of lines, spaces without width. The joiners (U+200C, U+200D) belong to writing.
local UNSEEN = {
  "\194[\128-\159\173]", "\216\156", "\226\128[\139\142\143\168-\174]", "\226\129[\160-\175]",
  "\239\187\191", "\239\191[\185-\187]", "\243\160[\128\129][\128-\191]",
}
local NAMED = { ["\n"] = "\\n", ["\r"] = "\\r", ["\t"] = "\\t" }

local function escape_byte(byte)
  return NAMED[byte] or ("\\x%02X"):format(byte:byte())
end

local function escape_character(bytes)
  return ("\\u{%X}"):format(utf8.code(bytes, 1, #bytes))
end

-- Bytes that belong to no character, one by one.
local function escape_broken(text)
  local parts, from = {}, 1
  local at = text:find("[\128-\255]")
  while at do
    local size = utf8.size(text, at)
    if not size then
      parts[#parts + 1] = text:sub(from, at - 1) .. escape_byte(text:sub(at, at))
      from = at + 1
    end
    at = text:find("[\128-\255]", at + (size or 1))
  end
  return table.concat(parts) .. text:sub(from)
end

local function escape(text, controls)
  text = text:gsub(controls, escape_byte)
  if not text:find("[\128-\255]") then
    return text
  elseif not utf8.is_valid(text) then
    text = escape_broken(text)
  end
  for _, pattern in ipairs(UNSEEN) do
    text = text:gsub(pattern, escape_character)
  end
  return text
end

--- A name, or another text that is to stay on its line.
---@param text string
---@return string
function M.line(text)
  return escape(text, "%c")
end

--- Text of several lines: their ends and tabs stay.
---@param text string
---@return string
function M.text(text)
  return escape(text:gsub("\r\n", "\n"), "[%z\1-\8\11-\31\127]")
end

return M
