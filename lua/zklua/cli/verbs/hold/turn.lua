--- How `lock` and `semaphore` wait for their turn, with flock's letters, and run a command then.
local container = require "zklua.cli.verbs.hold.container"
local dialect = require "zklua.cli.verbs.hold.dialect"
local duration = require "zklua.cli.display.duration"
local hold = require "zklua.cli.verbs.hold.run"
local started_file = require "zklua.cli.verbs.hold.started_file"

local turn = {}

local MAY_SKIP = { "with --nonblock or --wait", function(args) return args.nonblock or args.wait end }

--- Returns the options of the command.
---@param kind "lock"|"semaphore"
---@return string[][]
function turn.options(kind)
  return container.options("dialect", {
    { "-n --nonblock", "fail instead of waiting" },
    { "-w --wait TIME", "wait at most TIME, such as 30, 15m or 2h",
      overridden_by = { "--nonblock" }, otherwise = "limits only the time to connect" },
    { "-E --conflict-exit-code N", "the exit status if -n or -w fails to acquire it (default: 75)",
      range = { least = -255, most = 255 }, -- as with `exit`, -1 is 255; beyond these, a conflict could exit with 0
      only = MAY_SKIP },
    { "--quiet", "print no message if -n or -w fails to acquire it; errors are still printed",
      only = MAY_SKIP, strict = true },
    started_file.OPTION,
    dialect.option(kind),
  })
end

-- What is held; false and who has it; or nil, message, code.
local function take(kind, lock, args)
  if args.nonblock then
    return lock:try()
  elseif not args.wait then
    return lock:acquire()
  end
  local seconds, problem = duration.read(args.wait)
  if not seconds then
    return nil, kind .. ": " .. problem, "USAGE"
  end
  return lock:acquire({ wait = seconds })
end

--- The `run` of a verb. open(client, path, args, options) gives the lock, or nil, message, code; name(path, held)
--- what is held, so that no two have the same: default the path.
---@param kind string  "lock"
function turn.run(kind, open, name)
  return dialect.checked(kind, container.checked(kind, hold.apart(function(sh, args, client, command)
    local path = sh:path(args.path)
    local lock, message, why = open(client, path, args,
      { id = hold.id(client, command), dialect = args.dialect, container = args.container })
    local held
    if lock then
      held, message, why = take(kind, lock, args)
    end
    if not held then
      if why == "BUSY" and args.conflict_exit_code then
        (sh.root or sh).status = args.conflict_exit_code
      end
      return nil, why == "BUSY" and args.quiet and "" or message, why
    end
    local result, problem, status = hold.run(client, command, args.command,
      { held = held, kind = kind, path = name and name(path, held) or path, started_file = args.started_file })
    if client.connection.server:lacks("containers") then
      held:release() -- the end of the session would release it too, but leave its empty parents
    end
    return hold.finish(sh, command, result, problem, status)
  end)))
end

return turn
