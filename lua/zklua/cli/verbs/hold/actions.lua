--- What `queue` and `task` share: commands whose first argument is an action.
local duration = require "zklua.cli.display.duration"

local M = {}

local WORKER_TIMES = { "backoff", "max_backoff", "drain", "timeout" }

--- Returns a function that makes the scope of an argument or option that applies to some of these actions.
---@param all table<string, any>
---@return fun(text: string, actions: table<string, boolean>): zklua.shell.Scope
function M.scopes(all)
  return function(text, actions)
    return { text, function(args)
      return actions[args.action] or not all[args.action] -- `run` reports an unknown action
    end }
  end
end

---@param sh zklua.Shell
---@param what string
---@return true|nil, string|nil message, string|nil code
function M.confirm(sh, what)
  if sh.production or sh.must_confirm then
    return sh:confirm(what)
  end
  return true
end

--- Converts the worker's times in `args` to seconds, and sets `args.wait_seconds` from -n or -w.
---@param args table
---@return string|nil problem
function M.read_times(args)
  local problem
  for _, key in ipairs(WORKER_TIMES) do
    local flag = "--" .. key:gsub("_", "-")
    if args[key] then
      args[key], problem = duration.read(args[key])
      if not args[key] then
        return flag .. ": " .. problem
      elseif args[key] == 0 and (key == "backoff" or key == "timeout") then
        return flag .. " must be greater than 0"
      end
    end
  end
  if args.nonblock or args.wait then
    args.wait_seconds, problem = duration.read(args.nonblock and "0" or args.wait)
  end
  return problem
end

return M
