--- Splits a line into words, for the console, scripts, aliases and the web UI.
--- docs/getting-started/console.md has the rules.
---
--- Lines are also pasted from web pages, so a word may start with a typographic quote, and an option with a
--- typographic dash.
local M = {}

local QUOTES = { ["'"] = "'", ['"'] = '"' }
for open, close in pairs({ ["\226\128\152"] = "\226\128\153", ["\226\128\156"] = "\226\128\157",
  ["\226\128\158"] = "\226\128\156" }) do
  QUOTES[open] = close -- ‘ ’, “ ”, „ “
end

-- Of one letter behind it an option is meant, of more a long one.
local DASHES = { ["\226\128\147"] = "-", ["\226\128\148"] = "--", ["\226\136\146"] = "-" } -- – — −

--- `--` as it is typed, and as web pages print it. (src/main/supervisor/front.c looks for the same.)
M.SEPARATORS = { ["--"] = true, ["\226\128\147"] = true, ["\226\128\148"] = true }

--- "–s" as "-s", "—stat" and "–stat" as "--stat".
---@param word string
function M.hyphens(word)
  local dash, rest = DASHES[word:sub(1, 3)], word:sub(4)
  if not dash or not rest:find("^%a") then
    return word
  end
  return (#rest > 1 and "--" or "-") .. rest
end

-- Inside double quotes. Before any other character a backslash is kept, as in a shell.
local ESCAPES = { n = "\n", t = "\t", r = "\r", ["0"] = "\0" }
for _, char in ipairs({ "\\", '"', "'", " ", "$", "`", "\n", QUOTES["\226\128\156"] }) do
  ESCAPES[char] = char
end

-- The character at `at`, and where the next one is. Typographic ones have three bytes.
local function character(line, at)
  local size = line:find("^\226\128", at) and 3 or 1
  return line:sub(at, at + size - 1), at + size
end

---@class zklua.Word
---@field text string    without its quotes
---@field from integer   where it begins in the line
---@field to integer     where it ends
---@field quote string|nil  the quote that is still open at the end of the line

-- Reads a word by a shell's rules. Returns its text, the next position, and the quote that is still open.
local function quoted_word(line, at)
  local parts, quote = {}, nil
  while at <= #line do
    local char, after = character(line, at)
    local double = quote == '"' or quote == QUOTES["\226\128\156"]
    if quote and char == quote then
      quote = nil
    elseif char == "\\" and (not quote or double) and after <= #line then
      char, after = character(line, after)
      parts[#parts + 1] = quote and (ESCAPES[char] or "\\" .. char) or char
    elseif not quote and char:find("^%s") then
      break
    elseif not quote and QUOTES[char] then
      quote = QUOTES[char]
    else
      parts[#parts + 1] = char
    end
    at = after
  end
  return table.concat(parts), at, quote
end

-- Reads a word in which only backslash-space is special. Returns its text and the next position.
local function plain_word(line, from)
  local after = line:match("^%S*()", from)
  while line:sub(after - 1, after) == "\\ " do
    after = line:match("^%S*()", after + 1)
  end
  return line:sub(from, after - 1):gsub("\\ ", " "), after
end

--- Returns the words of a line, and whether the line ends in a comment. A word that starts with a quote, or an option
--- whose value does (--at="..."), follows a shell's rules; any other word is taken as typed. A quote that is not closed
--- ends with the line.
---@param line string
---@param is_shell boolean|nil  every word follows a shell's rules
---@return zklua.Word[], boolean
function M.split(line, is_shell)
  local words, at, has_options, has_arguments = {}, line:match("^%s*()"), true, false
  while at <= #line do
    local word = { from = at }
    if line:sub(at, at + 1):find("^#%s?$") then
      at = line:find("\n", at, true)
      if not at then
        return words, true
      end
    else
      local start = has_options and line:match("^%-%-%a[%w-]*=()", at) or at
      if is_shell or QUOTES[character(line, start)] then
        word.text, at, word.quote = quoted_word(line, at)
      else
        word.text, at = plain_word(line, at)
      end
      -- Later words may be data. Only the command can tell: see verb.lua.
      if has_options and not has_arguments and line:find("^\226", word.from) then
        word.text = M.hyphens(word.text)
      end
      has_options = has_options and word.text ~= "--"
      has_arguments = has_arguments or words[1] and not word.text:find("^%-")
      word.to, words[#words + 1] = at - 1, word
    end
    at = line:match("^%s*()", at)
  end
  return words, false
end

--- The texts alone.
---@param line string
---@param is_shell boolean|nil  as for `split`
---@return string[]
function M.texts(line, is_shell)
  local texts = {}
  for i, word in ipairs((M.split(line, is_shell))) do
    texts[i] = word.text
  end
  return texts
end

--- `text` as a word of a line, quoted where it has to be.
function M.quote(text)
  if text:find("^[%w%%%+%-%./:=@_,\128-\255]+$") and not text:find("\226\128", 1, true) then
    return text
  elseif not text:find("'", 1, true) then
    return "'" .. text .. "'"
  end
  return '"' .. text:gsub('[\\"]', "\\%0"):gsub("\n", "\\n"):gsub("%z", "\\0") .. '"'
end

return M
