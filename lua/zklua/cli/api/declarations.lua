--- Reads a file of lua/library, which declares the API for editors: sections, classes with their
--- fields, functions with arguments and results, in the order in which they stand there.
local M = {}

-- The type at the beginning of `text`, which may have blanks within brackets and after a colon or
-- a comma; and the rest.
local function split_type(text)
  local depth = 0
  for i = 1, #text do
    local char = text:sub(i, i)
    if char:find("[%(%[{<]") then
      depth = depth + 1
    elseif char:find("[%)%]}>]") then
      depth = depth - 1
    elseif char == " " and depth == 0 and not text:sub(i - 1, i - 1):find("[:,]") then
      return text:sub(1, i - 1), text:sub(i + 1)
    end
  end
  return text, ""
end

local function described(text)
  local kind, rest = split_type(text)
  return kind, (rest:gsub("^%s+", ""))
end

local READ = {}

function READ.param(text)
  local name, rest = text:match("^(%S+) (.*)$")
  local kind, meaning = described(rest)
  return { name = name, type = kind, text = meaning }
end
READ.field = READ.param

READ["return"] = function(text)
  local kind, rest = split_type(text)
  local name, meaning = rest:match("^(%S*)%s*(.*)$")
  return { name = name, type = kind, text = meaning }
end

function READ.class(text)
  local name, parent = text:match("^([%w_.]+):?%s*(.-)%s*$")
  return { name = name, parent = parent ~= "" and parent or nil }
end

function READ.alias(text)
  local name, rest = text:match("^([%w_.]+)%s*(.*)$")
  return { name = name, type = rest ~= "" and rest or nil, values = {} }
end

-- A comment as { text = prose, param = {...}, field = {...}, ["return"] = {...}, class =, alias = }.
-- A line that is indented goes on with the annotation above it.
local function read_comment(lines)
  local comment, prose, open = { param = {}, field = {}, ["return"] = {} }, {}, nil
  for _, line in ipairs(lines) do
    local tag, rest = line:match("^%-%-%-@(%a+)%s*(.*)$")
    local value, meaning = line:match('^%-%-%-| "([^"]+)" # (.*)$')
    if tag and comment[tag] and READ[tag] and type(comment[tag]) == "table" then
      open = READ[tag](rest)
      table.insert(comment[tag], open)
    elseif tag == "class" or tag == "alias" then
      open = nil
      comment[tag] = READ[tag](rest)
    elseif tag then
      open = nil
    elseif value then
      open = { name = value, text = meaning }
      table.insert(comment.alias.values, open)
    elseif open and line:find("^%-%-%-  ") then
      open.text = open.text .. " " .. line:match("^%-%-%-%s*(.*)$")
    elseif comment.alias then
      open = nil
      table.insert(comment.alias.values, { text = line:match("^%-%-%-%s?(.*)$") })
    else
      open = nil
      prose[#prose + 1] = line:match("^%-%-%-%s?(.*)$")
    end
  end
  comment.text = table.concat(prose, "\n"):gsub("^%s+", ""):gsub("%s+$", "")
  return comment
end

--- All that the file declares: { kind = "head" | "section" | "class" | "alias" | "function" | "value",
--- name =, parameters =, comment = }. A type also has `full_name`, with its module.
---@param text string
---@return table[] found
---@return string module  such as "resty.zklua"
function M.read(text)
  local found, lines = {}, {}
  local module = text:match("^%-%-%-@meta (%S+)") or "zklua"
  local function add(kind, name, parameters)
    local comment = read_comment(lines)
    found[#found + 1] = { kind = kind, name = name, parameters = parameters, comment = comment }
    lines = {}
  end
  local function end_comment()
    local comment = lines[1] and read_comment(lines)
    local declared = comment and (comment.class or comment.alias)
    if declared then
      local kind = declared.name == module and "head" or comment.class and "class" or "alias"
      found[#found + 1] =
        { kind = kind, name = declared.name:match("[%w_]+$"), full_name = declared.name, comment = comment }
    end
    lines = {}
  end
  for line in (text .. "\n"):gmatch("(.-)\n") do
    local section = line:match("^%-%- (.-) %-%-%-%-+$")
    local name, parameters = line:match("^function ([%w_.:]+)(%b()) end$")
    local value = line:match("^(%l+%.[%w_.]+) =")
    if line:sub(1, 3) == "---" then
      -- Two classes may stand in one comment, as `zk.null` and its type do.
      if line:find("^%-%-%-@class") and table.concat(lines, "\n"):find("%-%-%-@class") then
        end_comment()
      end
      lines[#lines + 1] = line
    elseif name then
      add("function", name, parameters)
    elseif value and not table.concat(lines, "\n"):find("%-%-%-@class") then
      add("value", value)
    else
      end_comment()
      if section then
        found[#found + 1] = { kind = "section", name = section }
      end
    end
  end
  return found, module
end

--- Lists the declarations, parameters, fields and results that have no description.
---@param found table[]  the result of `read`
---@return string[] names  such as "zk.connect" or "zk.connect: param servers"
function M.undescribed(found)
  local names = {}
  for _, one in ipairs(found) do
    if one.comment then
      if one.comment.text == "" and one.name ~= "Null" then -- described at `zk.null`, its only value
        names[#names + 1] = one.name
      end
      for _, tag in ipairs({ "param", "field", "return" }) do
        for _, entry in ipairs(one.comment[tag]) do
          if entry.text == "" then
            names[#names + 1] = ("%s: %s %s"):format(one.name, tag, entry.name)
          end
        end
      end
    end
  end
  return names
end

return M
