--- Validates the options of `once`, before anything connects or changes.
local duration = require "zklua.cli.display.duration"

--- Release 0.5 accepted these with --status, and scripts may rely on that.
local RELEASED = { "every", "tries", "container", "command" }
local OTHERS = { "started_file", "backoff", "max_backoff", "timeout", "force" }
local POSITIVE_TIMES = { "backoff", "max_backoff", "timeout" }

---@param key string
---@return string
local function flag(key)
  return "--" .. key:gsub("_", "-")
end

-- Returns those of `keys` that were given, as the user knows them.
---@param args table
---@param keys string[]
---@return string[]
local function given(args, keys)
  local names = {}
  for _, key in ipairs(keys) do
    if key == "command" then
      names[#names + 1] = args.command and args.command[1] and "COMMAND" or nil
    elseif args[key] ~= nil then
      names[#names + 1] = flag(args[key] == false and "no_" .. key or key)
    end
  end
  return names
end

---@param sh zklua.Shell
---@param args table
---@return string|nil problem
local function check_listing(sh, args)
  local released = given(args, RELEASED)
  local refused = given(args, OTHERS)[1] or args.list and released[1]
  if args.list and args.status then
    return "use --list or --status, not both"
  elseif refused then
    return ("%s cannot be used with %s, which runs no command"):format(refused, args.list and "--list" or "--status")
  end
  for _, name in ipairs(released) do
    sh:warn(("once: %s is ignored with --status, which runs no command"):format(name))
  end
end

---@param args table
---@return string|nil problem
local function check_run(args)
  if not (args.command and args.command[1]) then
    return "missing command; put it after --"
  end
  for _, key in ipairs(POSITIVE_TIMES) do
    if args[key] then
      local seconds, problem = duration.read(args[key])
      if not seconds or seconds <= 0 then
        return flag(key) .. (problem and ": " .. problem or " must be greater than 0")
      end
      args[key] = seconds
    end
  end
  if args.max_backoff and not args.backoff then
    return "--max-backoff requires --backoff"
  elseif args.max_backoff and args.max_backoff < args.backoff then
    return ("--max-backoff (%g s) must be at least --backoff (%g s)"):format(args.max_backoff, args.backoff)
  end
end

--- Also converts --backoff, --max-backoff and --timeout in `args` to seconds, and prints the warnings.
---@param sh zklua.Shell
---@param args table
---@return string|nil problem
return function(sh, args)
  if not (args.path or args.list) then
    return "missing argument 'PATH'"
  elseif args.list or args.status then
    return check_listing(sh, args)
  end
  return check_run(args)
end
