local actions = require "zklua.cli.verbs.hold.actions"
local hold = require "zklua.cli.verbs.hold.run"
local input = require "zklua.cli.shell.input"
local ledger = require "zklua.recipes.tasks.ledger"
local paths = require "zklua.base.path"
local signals = require "zklua.cli.verbs.hold.task.signals"
local sorted_keys = require "zklua.base.sorted_keys"
local values = require "zklua.cli.display.values"

local NOT_EXECUTABLE, NOT_FOUND = 126, 127
local PAUSE = 1 -- seconds after a failed attempt, as in `queue take --all`; the worker runs nothing in its place

---@alias zklua.TaskAction fun(sh: zklua.Shell, tasks: zklua.Tasks, args: table): true|nil, string|nil, string|nil

---@type zklua.TaskAction
local function result(sh, tasks, args)
  local name = args.name
  local text, message, code = tasks:result(name, args.wait_seconds)
  if text then
    sh:emit({ name = name, result = text })
    return true
  elseif code == "TIMEOUT" and tasks._client:state() == "connected" then
    return nil, args.quiet and args.action == "result" and ""
      or ("BUSY: task %s has not finished yet"):format(name), "BUSY"
  elseif code == "NONODE" then
    message = ("NONODE: pool %s has no task %q, or no longer has its result"):format(args.path, name)
  elseif args.action == "submit" and code ~= "EXHAUSTED" then -- the caller does not know the name yet
    sh:note(("task %s was submitted; get its result with `task result`"):format(name))
  end
  return nil, message, code
end

---@type zklua.TaskAction
local function submit(sh, tasks, args)
  local data, message, code = args.data[1], nil, nil
  if not args.is_verbatim then
    data, message, code = input.data(sh, data or "-", args.path)
  end
  if not data then
    return nil, message, code
  end
  args.name, message, code = tasks:submit(args.name, data, { repeatable = true })
  if not args.name then
    return nil, message, code
  elseif args.result or args.wait then
    return result(sh, tasks, args)
  end
  sh:emit({ name = args.name })
  return true
end

-- `retry` and `remove`. As in `queue`, a task that is forbidden or has just gone does not stop the others.
---@type zklua.TaskAction
local function change(sh, tasks, args)
  local action, client = args.action, tasks._client
  local folders = action == "retry" and { "Failed" } or { "Tasks", "Failed", "Status" }
  local sets, message, code = ledger.names_in(client, tasks, folders, client:limits())
  if not sets then
    return nil, message, code
  end
  local chosen = args.all and sets.Failed or {}
  for _, word in ipairs(args.names) do
    local name = paths.parent(word) == paths.child(args.path, "Tasks") and paths.name(word) or word -- as in ZKLUA_PATH
    chosen[name] = sets.Failed[name] or action == "remove" and (sets.Tasks[name] or sets.Status[name])
    if not chosen[name] then
      return nil, ("NONODE: pool %s has no %s %q, so nothing was changed; list its tasks with `tasks -l`")
        :format(args.path, action == "retry" and "failed task" or "task", name), "NONODE"
    end
  end
  local names = sorted_keys(chosen)
  if action == "remove" then
    message, code = select(2, actions.confirm(sh, ("remove %s in pool %s")
      :format(table.concat(names, ", "), args.path)))
  end
  for _, name in ipairs(code and {} or names) do
    local ok, why, reason = tasks[action](tasks, name)
    if ok then
      sh:emit({ name = name })
    else
      sh:note(message or "", true)
      message, code = why, reason
      if code ~= "NOAUTH" and code ~= "NONODE" then
        break
      end
    end
  end
  return not code or nil, message, code
end

---@type zklua.TaskAction
local function work(sh, tasks, args)
  local failure
  tasks._on_start_failure = function(code) -- otherwise every task in the pool would use up its attempts
    failure = code
    tasks:close()
  end
  local stop_following = signals(sh.runtime, args.drain)
  local ok, message, code = tasks:work({ handlers = { [args.name] = args.command }, tasks = args.jobs or 1,
    tries = args.tries, timeout = args.timeout, drain = args.drain, pause = PAUSE })
  stop_following()
  if failure then
    local why = failure == "ENOENT" and "command not found" or ("cannot be run (%s)"):format(failure)
    sh.root.status = failure == "ENOENT" and NOT_FOUND or NOT_EXECUTABLE
    return nil, ("%s: %s"):format(args.command[1], why), "COMMAND"
  end
  return ok, message, code
end

local ACTIONS = { submit = submit, result = result, retry = change, remove = change, work = work }
local ACTION_NAMES = "submit, result, retry, remove or work"

-- Also converts the times, and sets `args.names`.
---@param args table
---@return string|nil problem
local function read_arguments(args)
  local action, name = args.action, args.name
  if not ACTIONS[action] then
    return ("unknown action %q: expected %s; `tasks -l` lists the tasks"):format(action, ACTION_NAMES)
  elseif ACTIONS[action] == change then
    args.names = args.data
    args.names[#args.names + 1] = name
    if args.all and args.names[1] then
      return "name the tasks or use --all, not both"
    elseif not (args.all or args.names[1] or args.is_verbatim) then
      return ("name the tasks to %s%s"):format(action, action == "retry" and ", or use --all" or "")
    end
  elseif not name then
    return ("missing %s after PATH"):format(action == "result" and "the task's NAME" or "KIND")
  elseif action == "result" and not pcall(paths.named, "/Tasks", name) then
    return ("invalid NAME %q: expected a name that `task submit` has printed"):format(name)
  elseif action ~= "result" and not (ledger.is_kind(name) and pcall(paths.named, "/Tasks", name)) then
    return ("invalid KIND %q: expected a node name without spaces or commas"):format(name)
  elseif action == "work" and not args.command then
    return "missing the command to run; put it after --"
  elseif args.data[2] then
    return ("a task has one DATA, got %d; quote it, or use `xargs -n 1` for one task each"):format(#args.data)
  end
  return actions.read_times(args)
end

local scope = actions.scopes(ACTIONS)
local RESULT, WORK = scope("to `task result`", { result = true }), scope("to `task work`", { work = true })
---@param args table
---@return boolean, string|nil advice
local function has_data(args)
  return args.action ~= "work" and args.action ~= "result",
    args.action == "work" and "to run a program, put -- before it: task work PATH KIND -- COMMAND" or nil
end
---@param args table
---@return boolean
local function removes(args)
  return args.action == "remove"
end

return {
  summary = "submit jobs that have a result to a task pool, or run them",
  ---@param args table
  ---@return boolean
  writes = function(args)
    return args.action ~= "result"
  end,
  ---@param args table
  ---@return boolean
  destroys = function(args)
    return ACTIONS[args.action] == change
  end,
  confirms = removes,
  arguments = {
    { "ACTION", ACTION_NAMES }, { "PATH", "the pool's path; it need not exist" },
    { "NAME?", "submit, work: the KIND of task; otherwise a task's name" },
    { "DATA*", "submit: a string, @FILE, or - for standard input (default); retry, remove: more names",
      only = { "to `task submit`, `retry` and `remove`", has_data } },
  },
  command = "COMMAND?",
  command_is_data = has_data,
  command_only = scope("to `task work`, or in place of DATA", { work = true }),
  options = {
    { "-r --result", "submit: wait, and print the result instead of the name",
      only = scope("to `task submit`", { submit = true, result = true }), selects = removes },
    { "-w --wait TIME", "submit, result: wait at most TIME for the result, such as 30, 15m or 2h",
      only = scope("to `task submit` and `result`", { submit = true, result = true }), selects = removes },
    { "-n --nonblock", "result: do not wait", only = RESULT, selects = removes },
    { "--quiet", "result: print no message if -n or -w finds the task unfinished" },
    { "-a --all", "retry: all failed tasks", only = scope("to `task retry`", { retry = true }), selects = removes },
    { "-j --jobs N", "work: run up to N tasks at once (default: 1)", range = hold.TRIES, only = WORK },
    { "-t --tries N", "work: a task fails after N failed attempts (default: 3)", range = hold.TRIES, only = WORK },
    { "--timeout TIME", "work: fail an attempt after TIME: SIGTERM, and SIGKILL 5 s later", only = WORK },
    { "--drain TIME", "work: on SIGTERM, give the running commands up to TIME to finish", only = WORK },
  },
  details = [[
task submit /jobs shout hello              print the new task's name
task submit -r /jobs shout hello           wait, and print its result
task result /jobs shout-0000000000         wait for the result of an earlier task
task work /jobs shout -- tr a-z A-Z        run tasks of this kind until stopped
task retry --all /jobs                     resubmit all failed tasks
task remove /jobs shout-0000000000         delete a task and its result, and stop its COMMAND

COMMAND reads the task's data from standard input, and its standard output is the result: at most
1 MB, without trailing newlines. As with $(...), a background process must redirect its output, or the
job waits for it. Encode binary output, since it can end in a newline. A text result is printed with
one newline. The latest 1,000 or more results are kept.

Unless COMMAND exits with 0, the task runs again after a second. It also does after a crash, so it may
run twice. Empty input and the attempts of a terminated run are handled as in `help queue`.

COMMAND gets ZKLUA_TASK (the name), ZKLUA_PATH (the task's node), ZKLUA_ATTEMPT (from 1) and
ZKLUA_TOKEN_DECIMAL. The KIND '*' makes a worker run tasks of all kinds.

Signals: at SIGTERM, SIGINT or SIGHUP, each COMMAND and its descendants get SIGTERM, and zklua waits
for COMMAND, up to its --timeout. With --drain, SIGTERM first lets them finish. A second signal, or
SIGQUIT, kills zklua and them. SIGUSR1 and SIGUSR2 are passed on. Under systemd, set KillMode=mixed.

Exit status: 75 if -n or -w finds the task unfinished, 76 if it has failed, and 1 for an unknown name,
for which `retry` and `remove` change nothing. If `submit` gets no result, the task stays, and the
message has its name. Other statuses are as in `help lock`; if COMMAND cannot start, that is no attempt.
On a `production` server, `remove` asks for confirmation, or requires --yes.]],
  status = hold.status,
  ---@param place integer
  ---@return string[]
  complete = function(_, place)
    return place == 1 and sorted_keys(ACTIONS) or {}
  end,

  ---@param sh zklua.Shell
  ---@param args table
  ---@return true|nil, string|nil message, string|nil code
  run = function(sh, args)
    local problem = read_arguments(args)
    if problem then
      return nil, "task: " .. problem, "USAGE"
    elseif args.is_verbatim and not (args.data[1] or args.all) then -- an empty list, as from xargs without input
      return true
    end
    local client, message, code = hold.client(sh, args.wait)
    if not client then
      return nil, message, code
    end
    args.path = sh:path(args.path)
    return ACTIONS[args.action](sh, client:tasks(args.path), args)
  end,

  ---@param record { name: string, result: string|nil }
  ---@param sh zklua.Shell
  ---@return string, any ends_itself
  text = function(record, _, sh)
    return record.result or record.name, record.result and not sh.screen.tty and values.ends_itself(record.result)
  end,
}
