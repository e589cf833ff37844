--- Warns about invisible characters in the arguments of a command. Node data may hold anything, and is not checked.
local invisible = require "zklua.cli.shell.invisible"
local verbs = require "zklua.cli.shell.verb"

local M = {}

-- The arguments and option values that are data, or that another command checks.
local UNCHECKED = { DATA = true, TEXT = true, LINE = true, ARG = true, ["KEY=VALUE"] = true }

-- Returns how often each text is the value of an argument or option in UNCHECKED.
local function unchecked_values(sh, verb, args)
  local counts = {}
  local function add(kind, field)
    local value = UNCHECKED[kind or ""] and args[field] or nil
    for _, text in ipairs(type(value) == "table" and value or { value }) do
      local is_file = kind == "DATA" and not sh.compat and text:find("^@[^@]")
      counts[text] = (counts[text] or 0) + (is_file and 0 or 1)
    end
  end
  for _, argument in ipairs(verb.arguments or {}) do
    local field, _, kind = verbs.argument_of(argument)
    add(kind, field)
  end
  for _, option in ipairs(verb.options or {}) do
    local names, kind = verbs.names_of(option)
    add(kind == "COMMAND" and "LINE" or kind, verbs.field_of(names[#names]))
  end
  return counts
end

--- Warns about the arguments of a command.
---@param sh zklua.Shell
---@param words string[]  the command's name comes first
---@param verb table
---@param args table|nil  nil if the words were not understood
function M.check(sh, words, verb, args)
  local unchecked = args and unchecked_values(sh, verb, args) or {}
  local last_own = args and #words - #(args.command or {}) or 0 -- another program's arguments are free-form
  local separators = verb == sh.find("addauth") and ":" or "/"
  for i = 2, #words do
    local value = unchecked[words[i]] and words[i] or words[i]:match("^%-%-[%w-]+=(.*)$")
    if value and (unchecked[value] or 0) > 0 then
      unchecked[value] = unchecked[value] - 1
    else
      local what = ("argument %d of %s"):format(i - 1, words[1])
      sh:warn(invisible.warning(what, words[i], i <= last_own and separators or nil))
    end
  end
end

return M
