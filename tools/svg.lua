--- Draws what a terminal shows, text with its colours, as an SVG. The text stays text. A page that is
--- dark gets it dark, by the reader's own preference.
local width = require("zklua.text").width

local M = {}

local CELL, LINE, MARGIN = 8.4, 18, 14 -- pixels, of a font of 14
local ESCAPES = { ["&"] = "&amp;", ["<"] = "&lt;", [">"] = "&gt;" }

-- The sixteen colours of a terminal, for a light and for a dark background.
local LIGHT = {
  "24292f", "c2333a", "1a7f37", "8a6100", "0959c4", "8034c9", "13717c", "57606a",
  "57606a", "c2333a", "1a7f37", "8a6100", "0959c4", "8034c9", "13717c", "24292f",
}
local DARK = {
  "6e7681", "ff7b72", "56d364", "e3b341", "79c0ff", "d2a8ff", "56d4dd", "c9d1d9",
  "8b949e", "ff7b72", "56d364", "e3b341", "79c0ff", "d2a8ff", "56d4dd", "f0f6fc",
}

-- One of 256 colours as "#rrggbb"; the first sixteen are classes.
local function colour(number)
  if number < 16 then
    return number
  elseif number >= 232 then
    local grey = 8 + (number - 232) * 10
    return ("#%02x%02x%02x"):format(grey, grey, grey)
  end
  local parts = {}
  for i, unit in ipairs({ 36, 6, 1 }) do
    local step = (number - 16) // unit % 6
    parts[i] = step == 0 and 0 or 55 + 40 * step
  end
  return ("#%02x%02x%02x"):format(table.unpack(parts))
end

local FLAGS = { [1] = "bold", [2] = "dim", [3] = "italic", [4] = "underline", [7] = "reverse" }
local OFF = { [22] = { "bold", "dim" }, [23] = { "italic" }, [24] = { "underline" }, [27] = { "reverse" } }

-- Changes `style` as the numbers of an escape sequence say.
local function restyle(style, numbers)
  local list = {}
  for number in (numbers == "" and "0" or numbers):gmatch("%d+") do
    list[#list + 1] = tonumber(number)
  end
  local i = 1
  while list[i] do
    local number = list[i]
    if number == 0 then
      for key in pairs(style) do
        style[key] = nil
      end
    elseif FLAGS[number] then
      style[FLAGS[number]] = true
    elseif OFF[number] then
      for _, flag in ipairs(OFF[number]) do
        style[flag] = nil
      end
    elseif number == 38 or number == 48 then
      local field = number == 38 and "ink" or "ground"
      if list[i + 1] == 5 then
        style[field] = colour(list[i + 2])
        i = i + 2
      else
        style[field] = ("#%02x%02x%02x"):format(list[i + 2], list[i + 3], list[i + 4])
        i = i + 4
      end
    elseif number == 39 or number == 49 then
      style[number == 39 and "ink" or "ground"] = nil
    elseif number >= 90 then
      style[number < 100 and "ink" or "ground"] = 8 + number % 10
    elseif number >= 30 then
      style[number < 40 and "ink" or "ground"] = number % 10
    end
    i = i + 1
  end
end

local function attributes(style)
  local classes, ink, ground = {}, style.ink, style.ground
  if style.reverse then
    ink, ground = ground or "paper", ink or "text"
  end
  for _, flag in ipairs({ "bold", "dim", "italic", "underline" }) do
    classes[#classes + 1] = style[flag] and flag:sub(1, 1) or nil
  end
  local fill = ""
  if type(ink) == "number" then
    classes[#classes + 1] = "c" .. ink
  elseif ink == "paper" then
    classes[#classes + 1] = ink
  elseif ink then
    fill = (' fill="%s"'):format(ink)
  end
  return (classes[1] and (' class="%s"'):format(table.concat(classes, " ")) or "") .. fill, ground
end

-- The runs of one style in a line: { text, column, columns, attributes, ground }. Two blanks end a run,
-- so that columns stand where they should in whatever font the reader has.
local function runs(line, style)
  local list, column, run = {}, 0, nil
  -- A style goes on into the next line.
  for before, numbers in (line .. "\27[5m"):gmatch("([^\27]*)\27%[([%d;:]*)m") do
    local set, ground = attributes(style)
    run = nil
    for _, code in utf8.codes(before) do
      if code == 32 and not ground and (not run or run.text:find(" $")) then
        run = nil
      else
        if not run then
          run = { text = "", column = column, columns = 0, set = set, ground = ground }
          list[#list + 1] = run
        end
        run.text = run.text .. utf8.char(code)
        run.columns = run.columns + width(code)
      end
      column = column + width(code)
    end
    restyle(style, numbers)
  end
  return list
end

local function rectangle(column, row, columns, ground)
  local class = type(ground) == "number" and "c" .. ground or ground == "text" and "text"
  return ('<rect x="%.1f" y="%d" width="%.1f" height="%d" %s/>\n'):format(MARGIN + column * CELL,
    MARGIN + row * LINE, columns * CELL, LINE, class and ('class="%s"'):format(class)
      or ('fill="%s"'):format(ground))
end

local function palette(colours, paper, text, used)
  local rules = { (".paper{fill:#%s}svg,.text{fill:#%s}"):format(paper, text) }
  for i, value in ipairs(colours) do
    rules[#rules + 1] = used["c" .. i - 1] and (".c%d{fill:#%s}"):format(i - 1, value) or nil
  end
  return table.concat(rules)
end

--- The screen as SVG. Empty lines at its end are left away.
---@param screen string  lines with their escape sequences of colours
---@param columns integer
---@param cursor { column: integer, row: integer }|nil
---@return string
function M.draw(screen, columns, cursor)
  local parts, style, row, last = {}, {}, 0, cursor and cursor.row or 0
  for line in screen:gmatch("([^\n]*)\n") do
    local texts = {}
    for _, run in ipairs(runs(line, style)) do
      if run.ground then
        parts[#parts + 1] = rectangle(run.column, row, run.columns, run.ground)
      end
      local text = run.text:gsub(" $", "")
      if text ~= "" then
        texts[#texts + 1] = ('<tspan x="%.1f"%s>%s</tspan>'):format(MARGIN + run.column * CELL, run.set,
          text:gsub("[&<>]", ESCAPES))
      end
      last = math.max(last, row)
    end
    if texts[1] then
      parts[#parts + 1] = ('<text y="%d">%s</text>\n'):format(MARGIN + row * LINE + 13, table.concat(texts))
    end
    row = row + 1
  end
  if cursor then
    local shape = rectangle(cursor.column, cursor.row, 1, "text"):gsub("/>", ' opacity=".5"/>')
    table.insert(parts, 1, shape)
  end
  local body, used = table.concat(parts), {}
  for classes in body:gmatch('class="([^"]*)"') do
    for class in classes:gmatch("%S+") do
      used[class] = true
    end
  end
  local wide, high = math.ceil(columns * CELL + 2 * MARGIN), (last + 1) * LINE + 2 * MARGIN
  return ([[
<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d">
<style>
text{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre}
.b{font-weight:bold}.d{fill-opacity:.65}.i{font-style:italic}.u{text-decoration:underline}
%s
@media(prefers-color-scheme:dark){%s}
</style>
<rect width="100%%" height="100%%" rx="8" class="paper"/>
%s</svg>
]]):format(wide, high, wide, high, palette(LIGHT, "f6f8fa", "24292f", used),
    palette(DARK, "161b22", "e6edf3", used), body)
end

return M
