--- The options --container and --no-container of the commands that run a recipe: the recipe's option `container`.
local unpack = require("zklua.base.compat").unpack

local M = {}

local DEFAULTS = {
  containers = { " (default)", "" },
  persistent = { "", " (default)" },
  dialect = { " (default, except in kazoo's dialect)", "" },
}

--- Appends both options to a command's `options`, and returns that list.
---@param default "containers"|"persistent"|"dialect"  what the recipe creates without them, for the help
---@param options string[][]
---@param overridden_by string[]|nil  the options with which they have no effect
---@return string[][]
function M.options(default, options, overridden_by)
  local marks = DEFAULTS[default]
  options[#options + 1] = { "--container", "create parents that are deleted when empty" .. marks[1],
    overridden_by = { "--no-container", unpack(overridden_by or {}) } }
  options[#options + 1] = { "--no-container", "create persistent parents" .. marks[2],
    overridden_by = { "--container", unpack(overridden_by or {}) } }
  return options
end

--- Wraps a command's `run`: `args.container` becomes the recipe's option, which is nil if neither option is given.
---@param run fun(sh: zklua.Shell, args: table): true|nil, string|nil, string|nil
---@return function
function M.with_option(run)
  return function(sh, args)
    if args.no_container then
      args.container = false
    end
    return run(sh, args)
  end
end

return M
