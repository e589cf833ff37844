--- Validates the values of the options of `once`, before anything connects or changes.
local duration = require "zklua.cli.display.duration"

local POSITIVE_TIMES = { "backoff", "max_backoff", "timeout" }

---@param args table
---@return string|nil problem
local function check_run(args)
  if not args.command then
    return "missing the command to run; put it after --"
  end
  for _, key in ipairs(POSITIVE_TIMES) do
    if args[key] then
      local seconds, problem = duration.read(args[key])
      if not seconds or seconds <= 0 then
        return "--" .. key:gsub("_", "-") .. (problem and ": " .. problem or " must be greater than 0")
      end
      args[key] = seconds
    end
  end
  if args.max_backoff and args.max_backoff < args.backoff then
    return ("--max-backoff (%g s) must be at least --backoff (%g s)"):format(args.max_backoff, args.backoff)
  end
end

--- Also converts --backoff, --max-backoff and --timeout in `args` to seconds.
---@param args table
---@return string|nil problem
return function(args)
  if not (args.path or args.list) then
    return "missing argument 'PATH'"
  elseif not (args.list or args.status) then
    return check_run(args)
  end
end
