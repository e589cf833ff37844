--- Finds words of a piped line that were escaped for a shell. Release 0.3 removed such escapes; now they are kept.
--- docs/reference/api-0.3.md lists the differences that are not reported, such as valid JSON.
local json = require "zklua.cli.display.json"
local words = require "zklua.cli.shell.words"

local M = {}

local WILDCARD_ESCAPE = "\\[*?[%]]"

-- Returns whether `typed` has an escape or a pair of quotes that the command receives. `kept` has its words.
local function has_kept_escape(typed, kept, has_wildcards)
  for escape in typed:gmatch("\\.") do
    if not (has_wildcards and escape:find(WILDCARD_ESCAPE)) and kept:find(escape, 1, true) then
      return true
    end
  end
  local quoted = typed:match("^[^'\"]+((['\"]).-%2)")
  return quoted and kept:gsub("%s+", " "):find((quoted:gsub("\\?%s+", " ")), 1, true) ~= nil
end

-- Returns whether a word, or the value of the option in it, is a JSON object or array.
local function is_json(typed)
  local value = typed:gsub("^%-%-%a[%w-]*=", ""):gsub("\\ ", " ")
  return value:find("^[{[]") and json.decode(value)
end

--- Returns a warning if an argument still has escapes that release 0.3 removed. It does not quote the argument, which
--- may be a password.
---@param sh zklua.Shell
---@param line string
---@param texts string[]  the words that the command receives
---@return string|nil
function M.warning(sh, line, texts)
  if not line:find("[\\'\"]") then
    return nil
  end
  local verb, name = sh.find(texts[1])
  local has_wildcards = not (sh.zkcli or sh.exact or name == "ensure")
  for _, argument in ipairs(verb and verb.arguments or {}) do
    has_wildcards = has_wildcards and not argument[1]:find("^DATA")
  end
  local is_received, kept = {}, table.concat(texts, " ")
  for _, text in ipairs(texts) do
    is_received[text] = true
  end
  for i, word in ipairs((words.split(line, "0.3"))) do
    local typed = line:sub(word.from, word.to)
    if not is_received[word.text] and has_kept_escape(typed, kept, has_wildcards) and not is_json(typed) then
      return ("argument %d has a shell's backslashes or quotes, which are taken literally. Put the exact value in "
        .. "single quotes, or set ZKLUA_API=0.3 to remove them as release 0.3 did"):format(i - 1)
    end
  end
end

return M
