--- Reports options that have no effect, for recipes that cannot raise: programs pass them extra arguments.

--- Logs a warning that names the options that are not in `used`. Any value other than a table is no option.
---@param client table
---@param recipe string
---@param options any
---@param used table<string, any>  the options that the recipe follows, with their values
return function(client, recipe, options, used)
  local names = {}
  for name, value in pairs(type(options) == "table" and options or {}) do
    names[#names + 1] = used[name] ~= value and tostring(name) or nil
  end
  if names[1] then
    table.sort(names)
    client.connection:log("warning",
      ("c:%s ignores these options; remove them: %s"):format(recipe, table.concat(names, ", ")))
  end
end
