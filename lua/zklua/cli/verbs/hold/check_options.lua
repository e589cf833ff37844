--- Reads the options of a health check, for `register`, `elect` and `watch`.
local duration = require "zklua.cli.display.duration"

local M = {}

local SECONDS_MIN = 0.1

---@class zklua.CheckSettings
---@field command string
---@field interval number  seconds between checks
---@field timeout number  seconds
---@field fall integer  failed checks in a row that make the service unhealthy
---@field rise integer  passed checks in a row that make it healthy
---@field start_period number|nil  the service starts as healthy, and its failures count after that many seconds, or
---  after the first pass; nil: it starts as unhealthy

--- The rows of a command's `options` that are the same for each repeated check.
M.INTERVAL = { "--check-interval TIME", "the pause between checks (default: 2s; minimum: 100ms)", requires = "--check" }
M.TIMEOUT = { "--check-timeout TIME", "kill a check after TIME, and count it as failed (default: 5s)",
  requires = "--check" }

---@param command string|nil  the value of --check
---@return string|nil
function M.problem_of_command(command)
  return command and not command:find("%S") and "--check is empty: give a shell command" or nil
end

--- Returns the seconds that the option `name` gives, or nil and what is wrong with it.
---@param args table
---@param name string  the field of `args`
---@param default number
---@param allows_zero boolean|nil  otherwise the minimum is 100 ms
---@return number|nil seconds, string|nil problem
function M.seconds(args, name, default, allows_zero)
  if not args[name] then
    return default
  end
  local option = "--" .. name:gsub("_", "-")
  local seconds, problem = duration.read(args[name])
  if not seconds then
    return nil, option .. ": " .. problem
  elseif seconds < SECONDS_MIN and not allows_zero then
    return nil, ("invalid %s %s: expected at least 100ms"):format(option, args[name])
  end
  return seconds
end

--- Returns the settings of a repeated check; false without --check; or nil and what is wrong with them.
---@param args table
---@param default_fall integer
---@return zklua.CheckSettings|false|nil settings, string|nil problem
function M.read(args, default_fall)
  local interval, bad_interval = M.seconds(args, "check_interval", 2)
  local timeout, bad_timeout = M.seconds(args, "check_timeout", 5)
  local problem = M.problem_of_command(args.check) or bad_interval or bad_timeout
  if problem then
    return nil, problem
  end
  return args.check ~= nil and { command = args.check, interval = interval, timeout = timeout,
    fall = args.fall or default_fall, rise = args.rise or 1 }
end

return M
