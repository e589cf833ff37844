--- Finds words of a piped line that were escaped for a shell. Release 0.3 removed such escapes; now they are kept.
--- JSON, `it's`, `C:\temp` and `^\d+\.` are meant literally, and are not reported.
local json = require "zklua.cli.display.json"
local words = require "zklua.cli.shell.words"

local M = {}

local SHELL_ESCAPE = "\\[%s\"'\\$`{}()<>|&;#!~,^=*?[%]]" -- what `printf %q` and people escape
local WILDCARD_ESCAPE = "\\[*?[%]]"

-- Returns whether `typed` has an escape or a pair of quotes that the command receives. `kept` has its words.
local function has_kept_escape(typed, kept, has_wildcards)
  for escape in typed:gmatch("\\.") do
    local is_shells = escape:find(SHELL_ESCAPE) or typed:find('^"') and escape:find("[ntr0]")
    if is_shells and not (has_wildcards and escape:find(WILDCARD_ESCAPE)) and kept:find(escape, 1, true) then
      return true
    end
  end
  local quoted = not typed:find("^[{[]") and typed:match("^[^'\"]+((['\"]).-%2)")
  return quoted and kept:find(quoted, 1, true) ~= nil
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
    if not is_received[word.text] and has_kept_escape(typed, kept, has_wildcards)
      and not (typed:find("^[{[]") and json.decode(typed)) then
      return ("argument %d has a shell's backslashes or quotes, which are taken literally. Put the exact value in "
        .. "single quotes, or set ZKLUA_API=0.3 to remove them as release 0.3 did"):format(i - 1)
    end
  end
end

return M
