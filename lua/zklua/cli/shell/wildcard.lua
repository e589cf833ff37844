--- Matches names against shell wildcards: `*`, `?`, `[...]` and backslash escapes, by UTF-8 characters. Every text is
--- a valid pattern. As with bash's dotglob, a leading dot is an ordinary character.
local utf8 = require "zklua.base.utf8"

local M = {}

local STAR = {}
local INVALID = 0x110000 -- added to a byte that is not part of a UTF-8 character

local function characters(text)
  local list, at = {}, 1
  while at <= #text do
    local size = text:byte(at) < 0x80 and 1 or utf8.size(text, at)
    list[#list + 1] = text:sub(at, at + (size or 1) - 1)
    at = at + (size or 1)
  end
  return list
end

local function code_of(char)
  return #char == 1 and char:byte() >= 0x80 and INVALID + char:byte() or utf8.code(char, 1, #char)
end

-- Classes ----------------------------------------------------------------------

local ASCII = { alpha = "%a", digit = "%d", alnum = "%w", upper = "%u", lower = "%l", space = "%s", blank = "[ \t]",
  punct = "%p", cntrl = "%c", xdigit = "%x", graph = "[!-~]", print = "[ -~]", word = "[%w_]", ascii = "." }

-- Ranges of code points: first, last, and a step where upper and lower case alternate. Case is known for Latin-1,
-- Latin Extended-A, Greek and Cyrillic; outside ASCII, whatever is not a space or a symbol counts as a letter.
local UPPER = { { 0xC0, 0xD6 }, { 0xD8, 0xDE }, { 0x100, 0x136, 2 }, { 0x139, 0x147, 2 }, { 0x14A, 0x178, 2 },
  { 0x179, 0x17D, 2 }, { 0x386, 0x386 }, { 0x388, 0x38F }, { 0x391, 0x3AB }, { 0x400, 0x42F }, { 0x460, 0x480, 2 },
  { 0x48A, 0x4BE, 2 } }
local CASED = { { 0xAA, 0xAA }, { 0xB5, 0xB5 }, { 0xBA, 0xBA }, { 0xC0, 0x17F }, { 0x386, 0x3CE }, { 0x400, 0x481 },
  { 0x48A, 0x4BF } }
local SPACES = { { 0x1680, 0x1680 }, { 0x2000, 0x2006 }, { 0x2008, 0x200A }, { 0x205F, 0x205F }, { 0x3000, 0x3000 } }
local SYMBOLS = { { 0xA0, 0xA9 }, { 0xAB, 0xB4 }, { 0xB6, 0xB9 }, { 0xBB, 0xBF }, { 0xD7, 0xD7 }, { 0xF7, 0xF7 },
  { 0x300, 0x36F }, { 0x2000, 0x2BFF }, { 0x3001, 0x3004 }, { 0x3008, 0x3020 }, { 0xFF01, 0xFF0F },
  { 0xFF1A, 0xFF20 }, { 0x1F000, 0x1FAFF } }

local function within(ranges, code)
  for _, range in ipairs(ranges) do
    if code >= range[1] and code <= range[2] and (code - range[1]) % (range[3] or 1) == 0 then
      return true
    end
  end
  return false
end

local function in_class(class, char)
  local code = code_of(char)
  if code < 0x80 then
    return ASCII[class] ~= nil and char:find(ASCII[class]) ~= nil
  elseif code < 0xA0 or code >= INVALID then
    return class == "cntrl" and code < 0xA0
  elseif within(SPACES, code) then
    return class == "space" or class == "blank" or class == "print"
  elseif class == "graph" or class == "print" then
    return true
  elseif within(SYMBOLS, code) then
    return class == "punct"
  elseif class == "upper" or class == "lower" then
    return within(CASED, code) and within(UPPER, code) == (class == "upper")
  end
  return class == "alpha" or class == "alnum" or class == "word"
end

-- Patterns ---------------------------------------------------------------------

-- Returns the text of [:alpha:], [=a=] or [.a.] at `at`, the mark (":", "=" or "."), and the next position.
local function named(chars, at)
  local mark = chars[at] == "[" and (chars[at + 1] or ""):match("^[:=.]$")
  for last = at + 2, mark and #chars or 0 do
    if chars[last] == mark and chars[last + 1] == "]" then
      return table.concat(chars, "", at + 2, last - 1), mark, last + 2
    end
  end
end

-- Returns the code point of the member of a set at `at`, and the next position.
local function member(chars, at)
  local name, mark, after = named(chars, at)
  if name and mark ~= ":" then
    return #characters(name) == 1 and code_of(name) or 0 / 0, after -- NaN is in no range
  end
  at = chars[at] == "\\" and chars[at + 1] and at + 1 or at
  return code_of(chars[at]), at + 1
end

-- Returns the set whose `[` is at `at`, and the next position; nil if it is not closed.
local function set_at(chars, at)
  local set = { ranges = {}, classes = {}, negated = chars[at + 1] == "!" or chars[at + 1] == "^" }
  local first = at + (set.negated and 2 or 1)
  at = first
  while chars[at] do
    local name, mark, after = named(chars, at)
    if chars[at] == "]" and at > first then
      return set, at + 1
    elseif mark == ":" then
      set.classes[#set.classes + 1], at = name, after
    else
      local low, high
      low, at = member(chars, at)
      if chars[at] == "-" and chars[at + 1] and chars[at + 1] ~= "]" then
        high, at = member(chars, at + 1)
      end
      set.ranges[#set.ranges + 1] = { low, high or low }
    end
  end
end

-- Returns a list whose items are a character, a set or STAR.
local function compile(pattern)
  local chars, items, at = characters(pattern), {}, 1
  while chars[at] do
    local item, after = chars[at], at + 1
    if item == "*" then
      item = STAR
    elseif item == "?" then
      item = { ranges = {}, classes = {}, negated = true }
    elseif item == "\\" and chars[after] then
      item, after = chars[after], after + 1
    elseif item == "[" then
      local set, after_set = set_at(chars, at)
      item, after = set or item, after_set or after
    end
    items[#items + 1], at = item, after
  end
  return items
end

local function accepts(item, char)
  if type(item) ~= "table" then
    return item == char
  end
  local is_member = within(item.ranges, code_of(char))
  for _, class in ipairs(item.classes) do
    is_member = is_member or in_class(class, char)
  end
  return is_member ~= item.negated
end

--- Returns the only name that a pattern matches, or nil if the pattern has a wildcard.
---@param pattern string
---@return string|nil
function M.literal(pattern)
  local items = compile(pattern)
  for _, item in ipairs(items) do
    if type(item) == "table" then
      return nil
    end
  end
  return table.concat(items)
end

--- Returns a function that tests names. It backtracks only to the last `*`, so it never takes exponential time.
---@param pattern string
---@return fun(name: string): boolean
function M.matcher(pattern)
  local items = compile(pattern)
  return function(name)
    local chars, i, at, star, star_at = characters(name), 1, 1, nil, nil
    while chars[at] or items[i] == STAR do
      if items[i] == STAR then
        star, star_at, i = i, at, i + 1
      elseif accepts(items[i], chars[at]) then
        i, at = i + 1, at + 1
      elseif star then
        star_at = star_at + 1
        i, at = star + 1, star_at
      else
        return false
      end
    end
    return items[i] == nil
  end
end

return M
