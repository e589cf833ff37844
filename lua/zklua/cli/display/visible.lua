--- Text as a terminal can be given it, and how wide it is there. What others have stored may move the
--- cursor, be no UTF-8, or read from right to left so that it seems to be something else: all that
--- is shown as an escape, `\x1B` or `\u{202E}`.
local escape = require "zklua.base.escape"
local utf8 = require "zklua.base.utf8"

local M = {}

M.line, M.text = escape.line, escape.text

--- The colours that we write, by what they mean.
M.COLOURS = {
  path = "\27[36m", ephemeral = "\27[33m", number = "\27[32m", problem = "\27[1;31m",
  quiet = "\27[2m", strong = "\27[1m",
}
M.PLAIN = "\27[0m"

local COLOUR = "\27%[[%d;]*m"
local OURS = { [M.PLAIN] = true }
for _, colour in pairs(M.COLOURS) do
  OURS[colour] = true
end

--- What may go to a terminal out of text that has been painted: all but our colours is made visible.
---@param text string
---@return string
function M.painted(text)
  local parts, from = {}, 1
  local at, to = text:find(COLOUR)
  while at do
    if OURS[text:sub(at, to)] then
      parts[#parts + 1] = M.text(text:sub(from, at - 1)) .. text:sub(at, to)
      from = to + 1
    end
    at, to = text:find(COLOUR, to + 1)
  end
  return table.concat(parts) .. M.text(text:sub(from))
end

-- Goes over a line by characters: visit(bytes before it, its columns) until that returns true.
local function each_character(text, visit)
  local width_of, at = require("zklua.text").width, 1
  while at <= #text do
    local _, colour = text:find("^" .. COLOUR, at)
    local size = colour and colour - at + 1 or utf8.size(text, at) or 1
    if visit(at - 1, colour and 0 or size == 1 and 1 or width_of(utf8.code(text, at, size))) then
      return
    end
    at = at + size
  end
end

--- Columns that a line takes on a terminal. Colours take none.
---@param text string
---@return integer
function M.width(text)
  if not text:find("[\27\128-\255]") then
    return #text
  end
  local width = 0
  each_character(text, function(_, columns)
    width = width + columns
  end)
  return width
end

--- The line as far as it fits into `width` columns, with a `…` where something is missing.
---@param text string
---@param width integer
---@return string
function M.cut(text, width)
  if M.width(text) <= width then
    return text
  end
  local left, size = width - 1, 0 -- one for the `…`
  each_character(text, function(before, columns)
    left, size = left - columns, before
    return left < 0
  end)
  return text:sub(1, size) .. "…" .. (text:find("\27", 1, true) and M.PLAIN or "")
end

return M
