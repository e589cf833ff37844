local verbs = require "zklua.cli.shell.verb"

--- Returns the options that take a value, by each of their names.
---@param options table[]|nil  as a command declares them
---@return table<string, table>
return function(options)
  local found = {}
  for _, option in ipairs(options or {}) do
    local names, value = verbs.names_of(option)
    for _, name in ipairs(names) do
      found[name] = value and option
    end
  end
  return found
end
