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

-- The Unicode categories of each class, outside ASCII. As in bash, a no-break space is punctuation.
local LETTERS, SYMBOLS = "Lu Ll Lt Lm Lo Mn Mc Me Nd Nl ", "Pc Pd Ps Pe Pi Pf Po Sm Sc Sk So No Cf Co Cn "
local CATEGORIES = { alpha = LETTERS, alnum = LETTERS, word = LETTERS, upper = "Lu Lt", lower = "Ll", blank = "Zs",
  space = "Zs Zl Zp", cntrl = "Cc", punct = SYMBOLS, graph = LETTERS .. SYMBOLS, print = LETTERS .. SYMBOLS .. "Zs" }
local NO_BREAK = { [0xA0] = "Po", [0x2007] = "Po", [0x202F] = "Po" }

local function in_class(class, char)
  local code = code_of(char)
  if code < 0x80 then
    return ASCII[class] ~= nil and char:find(ASCII[class]) ~= nil
  end
  local category = NO_BREAK[code] or require("zklua.text").category(code)
  return code < INVALID and (CATEGORIES[class] or ""):find(category) ~= nil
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
  local code, is_member = code_of(char), false
  for _, range in ipairs(item.ranges) do
    is_member = is_member or code >= range[1] and code <= range[2]
  end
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
