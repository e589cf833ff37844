--- Tables, and names side by side as `ls` has them, in the width that there is.
local compat = require "zklua.base.compat"
local visible = require "zklua.cli.display.visible"

local M = {}

local GAP = 2

-- How wide each of `across` columns is, filled downwards; nil when the line is too narrow for them.
local function fit(widths, across, line)
  local down, columns, total = math.ceil(#widths / across), {}, -GAP
  for from = 1, #widths, down do
    local widest = 0
    for i = from, math.min(from + down - 1, #widths) do
      widest = math.max(widest, widths[i])
    end
    columns[#columns + 1] = widest
    total = total + widest + GAP
    if total > line then
      return nil
    end
  end
  return columns, down
end

-- As many columns as fit.
local function arrange(widths, line)
  local narrowest = math.min(compat.unpack(widths, 1, math.min(#widths, 100)))
  for across = math.min(#widths, math.floor((line + GAP) / (narrowest + GAP)) + 1), 2, -1 do
    local columns, down = fit(widths, across, line)
    if columns then
      return columns, down
    end
  end
  return { 0 }, #widths
end

--- Names: on a terminal in as many columns as fit, downwards, and none is cut; else one a line.
---@param names string[]
---@param screen zklua.display.Screen
---@return string  without a line end
function M.names(names, screen)
  if not screen.tty or not names[1] then
    return table.concat(names, "\n")
  end
  local shown, widths = {}, {}
  for i, name in ipairs(names) do
    shown[i] = visible.line(name)
    widths[i] = visible.width(shown[i])
  end
  local columns, down = arrange(widths, (screen:size()))
  local lines = {}
  for row = 1, down do
    local parts = {}
    for column, width in ipairs(columns) do
      local i = row + (column - 1) * down
      local is_last = i + down > #names
      parts[column] = shown[i] and shown[i] .. (is_last and "" or (" "):rep(width + GAP - widths[i]))
    end
    lines[row] = table.concat(parts)
  end
  return table.concat(lines, "\n")
end

--- Rows of cells, each column as wide as its widest cell; one with numbers stands at the right. Cells
--- may be painted. The last cell of a row that ends before its neighbours has all the room to its right.
---@param rows (string|number)[][]
---@param width integer|nil  of the terminal: lines are cut to it; nil: nothing is cut
---@return string  without a line end
function M.table(rows, width)
  local widths, is_number, shown, across = {}, {}, {}, 0
  for _, row in ipairs(rows) do
    across = math.max(across, #row)
  end
  local function runs_on(row, i)
    return i == #row and i < across
  end
  for n, row in ipairs(rows) do
    shown[n] = {}
    for i, cell in ipairs(row) do
      shown[n][i] = visible.painted(tostring(cell)):gsub("[\n\t]", " ")
      widths[i] = math.max(widths[i] or 0, runs_on(row, i) and 0 or visible.width(shown[n][i]))
      is_number[i] = is_number[i] or type(cell) == "number"
    end
  end
  local lines = {}
  for n, row in ipairs(shown) do
    for i, cell in ipairs(row) do
      local blanks = (" "):rep(widths[i] - visible.width(cell))
      row[i] = is_number[i] and not runs_on(row, i) and blanks .. cell or i < #row and cell .. blanks or cell
    end
    local line = table.concat(row, (" "):rep(GAP))
    lines[n] = width and visible.cut(line, width) or line
  end
  return table.concat(lines, "\n")
end

return M
