--- JSON with its lines broken. Only blanks between its parts change: keys keep their order, numbers
--- their digits, strings their escapes.
local cjson = require("zklua.cli.display.exact_cjson").plain()

cjson.decode_invalid_numbers(false)
cjson.decode_max_depth(40) -- nobody reads deeper, and 1 MB of brackets would become 1 GB of blanks

local M = {}

-- The end of the string that begins at `at`.
local function end_of_string(text, at)
  repeat
    at = text:find('["\\]', at + 1)
    local escaped = text:sub(at, at) == "\\"
    at = escaped and at + 1 or at
  until not escaped
  return at
end

-- The next part at or after `at`, and where it ends: a bracket, comma or colon, a string, or a word.
local function next_part(text, at)
  at = text:find("%S", at)
  if not at then
    return nil
  elseif text:find('^"', at) then
    local last = end_of_string(text, at)
    return text:sub(at, last), last
  end
  local _, last = text:find("^[^%s%[%]{},:]+", at)
  last = last or at
  return text:sub(at, last), last
end

local OPENS, CLOSES = { ["{"] = "}", ["["] = "]" }, { ["}"] = true, ["]"] = true }

-- What is written for a part, and how deep the next stands.
local function lay_out(part, following, depth, paint)
  if OPENS[part] and following ~= OPENS[part] then
    return part .. "\n" .. ("  "):rep(depth + 1), depth + 1
  elseif OPENS[part] then
    return part, depth + 1
  elseif part == "," then
    return ",\n" .. ("  "):rep(depth), depth
  elseif part == ":" then
    return ": ", depth
  elseif CLOSES[part] then
    return part, depth
  end
  return paint(part, following == ":"), depth
end

--- The text, or nil when it is no object or list.
---@param text string
---@param paint fun(part: string, is_key: boolean): string  gives back a key or a value, coloured
---@return string|nil
function M.json(text, paint)
  if not text:find("^%s*[%[{]") or not pcall(cjson.decode, text) then
    return nil
  end
  local lines, depth = {}, 0
  local part, last = next_part(text, 1)
  local before
  while part do
    local following, its_end = next_part(text, last + 1)
    if CLOSES[part] then
      depth = depth - 1
      if not OPENS[before] then
        lines[#lines + 1] = "\n" .. ("  "):rep(depth)
      end
    end
    lines[#lines + 1], depth = lay_out(part, following, depth, paint)
    before, part, last = part, following, its_end
  end
  return table.concat(lines)
end

return M
