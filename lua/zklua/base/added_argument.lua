--- Reads an options argument that a function did not have in an earlier release.
---
--- That release dropped whatever was there, so nothing is an error. What has no effect is logged; see ignored.lua.
local check = require "zklua.base.check"
local ignored = require "zklua.base.ignored"

local added_argument = {}

--- Returns the valid options in `value`, and logs a warning that names the others.
---@param owner table  as in ignored.lua
---@param call string  for the warning, such as "c:group"
---@param value any
---@param kinds table<string, string|boolean>  as for ignored.options
---@param position integer|nil  of the argument; default 2
---@param previous any  the argument before it; default: a string
---@return table<string, any>
function added_argument.options(owner, call, value, kinds, position, previous)
  local options = {}
  if not ignored.is_options(value) then
    ignored.argument(owner, call, position or 2, value, previous or "")
    return options
  end
  ignored.options(owner, call, value, kinds)
  for name, kind in pairs(kinds) do
    if value[name] ~= nil and type(kind) == "string" and check.accepts(value[name], kind) then
      options[name] = value[name]
    end
  end
  return options
end

return added_argument
