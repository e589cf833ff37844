--- Runs a program as the zklua executable does: the script is the main task, its end is the end
--- of the program, and whatever ends it, sessions are closed on the way out, so that what was
--- held is free at once.
---
--- `host` is what the executable knows: `version`, `wake_fd`, and the functions of src/main/main.c:
--- `signal` (the first one's number, or nil), `interrupt`, `spare`, `turned` and `wrap_shell_calls`.
local api_variable = require "zklua.base.api_variable"
local command_line = require("zklua.cli.runner.command_line")
local credentials = require("zklua.cli.shell.credentials")
local escape = require "zklua.base.escape"
local exact_cjson = require "zklua.cli.display.exact_cjson"
local invisible_settings = require("zklua.cli.runner.invisible_settings")
local log = require "zklua.base.log"
local lua_source = require "zklua.base.lua_source"
local readonly = require "zklua.base.readonly"
local reasons = require "zklua.base.reasons"
local statuses = require("zklua.cli.shell.status")
local tasks = require("zklua.task.task")
local uv = require("luv")

local runner = {}

--- How long the program stays for each session to be closed, in seconds: long enough for a slow
--- network, short enough for somebody who pressed Ctrl-C.
local CLOSE_TIMEOUT = 5
--- How long it stays for its other tasks to clean up.
local TASKS_TIMEOUT = 5
--- Milliseconds for which another task may block the event loop while os.exit closes the sessions.
local EXIT_BLOCK_MS = 2000

local unpack = require("zklua.base.compat").unpack

-- In one piece, beside what others write.
local function say(message, is_problem, runtime)
  local write = runtime and runtime.write_stderr or log.write
  write(require("zklua.cli.display.screen").of(2):message(message, is_problem))
end

local function complain(message)
  say(message, true)
end

local function warn(message)
  if message then
    say("warning: " .. message)
  end
end

-- A file that cannot be read is a mistake in the command, not in the program.
local function load_script(plan)
  local name = plan.file
  local file, message = io.stdin, nil
  if name ~= "-" then
    file, message = io.open(name, "rb")
    if not file then
      return nil, message, statuses.USAGE
    end
  end
  local text = file:read("*a")
  if name ~= "-" then
    file:close()
  end
  if not text then
    return nil, name .. ": cannot be read", statuses.USAGE
  end
  text, message = lua_source(text, name == "-" and "standard input" or name)
  if not text then
    return nil, message, statuses.USAGE
  end
  plan.code = name == "-" and text or nil
  local program
  program, message = load(text, name == "-" and "=stdin" or "@" .. name)
  return program, message, statuses.FAILURE
end

-- The program as a function, or nil, message, status. What that of a verb returns is the status.
local function load_program(plan)
  if plan.action == "verb" then
    return require("zklua.cli.runner.verbs").run
  elseif plan.action == "console" then
    if uv.guess_handle(0) == "tty" and uv.guess_handle(1) == "tty" then
      return require("zklua.cli.runner.verbs").run_console
    end
    plan.action = "verb" -- those that standard input names
    return require("zklua.cli.runner.verbs").run_all
  elseif plan.action == "code" then
    -- Who types a line does not want to type what every line would begin with.
    local program, message = load('local zk = require "zklua" ' .. plan.code, "=(-e)")
    return program, message, statuses.FAILURE
  end
  return load_script(plan)
end

-- The frames that run a task or a queue's item, below the program's own: of no use to its author.
local MACHINERY = { "\tzklua/cli/runner/runner.lua:", "\tzklua/task/task.lua:", "\tzklua/runtime.lua:",
  "\tzklua/scheduler/waiting.lua:", "\tzklua/layouts/", "\tzklua/contender/", "\tzklua/recipes/",
  "[C]: in function 'xpcall'", "[C]: in function 'pcall'", "(...tail calls...)" }

local function is_machinery(line)
  for _, mark in ipairs(MACHINERY) do
    if line:find(mark, 1, true) then
      return true
    end
  end
end

local function trim(trace)
  local lines = {}
  for line in trace:gmatch("[^\n]+") do
    lines[#lines + 1] = line
  end
  while #lines > 2 and is_machinery(lines[#lines]) do
    lines[#lines] = nil
  end
  return table.concat(lines, "\n")
end

local function describe(failure)
  local message = tostring(failure)
  if type(failure) ~= "string" and not (getmetatable(failure) or {}).__tostring then
    message = ("(error object is a %s value)"):format(type(failure))
  end
  return message
end

-- Whether an uncaught error of a task is but the echo of having been asked to end: by what its
-- waits returned, or in the middle of a computation.
local function echoes_cancellation(failure, task)
  return tasks.passed_on(task.message, false, failure) ~= nil
    or type(failure) == "string" and failure:find(": interrupted$") ~= nil
end

-- One program's run: a runtime, how its main task ended, and whether any other task failed.
local Run = {}
Run.__index = Run

local function new_run(host, plan, auth)
  local self = setmetatable({ host = host, plan = plan, failed = false, local_told = false }, Run)
  self.runtime = require("zklua.runtime").new({
    servers = plan.servers,
    connect = { session_timeout = plan.session_timeout, readonly = plan.readonly, request_max = plan.request_max,
      auth = auth[1] and auth or nil },
    on_local = function(directory)
      self:tell_local(directory)
    end,
    advise = not plan.compat and function(endpoints, failures)
      return require("zklua.cli.runner.refused").advice(self.runtime, endpoints, failures, plan.action == "console")
    end or nil,
    is_expected = function(message, task)
      return self:is_expected(message, task)
    end,
    on_error = function(message, trace, task, is_handled)
      self:task_failed(message, trace, task, is_handled)
    end,
    explain = function(failure)
      return self:explain(failure)
    end,
  })
  self.runtime.typed = plan.code
  host.spare(function() -- a campaign's `step_down` may block for any time
    local runtime, co = self.runtime, coroutine.running()
    while type(co) == "thread" and not runtime.tasks[co] do
      co = runtime.scheduler.resumer(co)
    end
    return tasks.is_in_step_down(co and runtime.tasks[co])
  end)
  self.runtime.lets_spin = function(task) -- a loop that blocks is interrupted: see src/main/interrupt.h
    return self.is_ending or host.signal() or plan.action == "console" and task.name == "line"
  end
  self.runtime.scheduler.sigterm = function(on_signal)
    return require("zklua.cli.runner.sigterm")(host, self.runtime.scheduler, on_signal)
  end
  return self
end

-- The message of a call to an unknown method, with a suggestion; nil for other errors. It runs in error handlers, so it
-- must not wait or fail.
function Run:explain(failure)
  if type(failure) == "string" and failure:find("attempt to call a nil value", 1, true) then
    local ok, advice = pcall(function()
      return require("zklua.cli.api.unknown_call").advice(failure, self.runtime.typed)
    end)
    return ok and advice and failure .. "; " .. advice or nil
  end
end

-- Whether an error only results from the program's shutdown or from the task's cancellation.
function Run:is_expected(message, task)
  local asked = self.host.signal() or task and task.code
  return self.closing or asked and task and echoes_cancellation(message, task)
end

-- Records an unhandled error for the exit status, and prints it unless the program's handlers get it.
function Run:task_failed(message, trace, task, is_handled)
  self.failed = true
  if not is_handled then
    say(log.escape((task and "task " .. task:label() .. ": " or "") .. trim(trace or describe(message))), true,
      self.runtime)
  end
end

-- A lock of one user on one machine may not be what somebody means who names no server.
function Run:tell_local(directory)
  if not self.local_told then
    self.local_told = true
    say("no server specified; using your local server (local:) in " .. directory, false, self.runtime)
  end
end

-- From now on the executable is told of each turn of the loop, and interrupts what stops it.
function Run:insist()
  self.runtime.scheduler.at_each_turn(self.host.turned)
  self.host.turned()
end

-- A program that was asked to end may clean up for as long as it likes, or wait for something that
-- never comes. Whoever has asked is told who it is.
function Run:tell_who_stays()
  local runtime = self.runtime
  runtime:daemon(function()
    runtime:sleep(TASKS_TIMEOUT + (runtime.drain_period or 0)) -- `register` waits that long on purpose
    if self.closing then
      return -- the program has ended, and closing its sessions has a time limit
    end
    local last = self.main
    for _, task in pairs(runtime.tasks) do
      if not task.background and task.number > last.number then
        last = task
      end
    end
    complain(("still waiting for task %s, at %s; send a second signal to exit immediately")
      :format(last:label(), runtime:place_of(last) or "?"))
  end)
end

-- A signal wakes the loop by a byte in a pipe; the main task then hears of it in its wait.
function Run:watch_signals()
  self.runtime.scheduler.when_readable(self.host.wake_fd, function()
    self:insist()
    self.main:cancel(reasons.SIGNAL)
    self:tell_who_stays()
  end)
end

local function is_exit_status(status)
  return status == nil or type(status) == "boolean" or pcall(string.format, "%d", status)
end

-- Suspends the caller for good if os.exit has been called, so that only that call decides the exit status.
function Run:stop_if_exiting()
  if self.exit_status ~= nil then
    self.runtime.scheduler.event():wait()
  end
end

-- os.exit ends the program where it stands, but not its sessions behind its back. Lua is closed,
-- for who wants that, where it can be: not in the loop, unless nothing is being closed there.
function Run:replace_exit()
  local exit, runtime, scheduler = os.exit, self.runtime, self.runtime.scheduler
  os.exit = function(status, close)
    if not is_exit_status(status) then
      error("bad argument #1 to 'exit' (boolean or integer expected)", 2)
    end
    local mode = not scheduler.stopped and scheduler.waiting()
    local task = mode and runtime:current()
    if task then
      task.is_exiting = true
      self:stop_if_exiting()
    end
    if self.exit_status == nil then
      self.exit_status = status == nil or status
    end
    if task then
      self.host.interrupt(EXIT_BLOCK_MS)
      self:insist()
      self:close()
    end
    for write in runtime.unstarted:each() do -- messages whose `log` or `on_error` will not run
      write()
    end
    if close and mode == "park" then
      scheduler.finish(function()
        exit(self.exit_status, true)
      end)
    end
    close = close and not scheduler.is_closing()
    for connection in pairs(close and {} or runtime.connections) do -- left if this place cannot wait
      connection.session.driver:close_now()
    end
    exit(self.exit_status, close)
  end
end

-- Loads hold_keeper.lua at the first shell command of a program that has a client.
function Run:keep_holds_in_commands()
  local runtime, keeper = self.runtime, nil
  self.host.wrap_shell_calls(function(is_due)
    keeper = keeper or next(runtime.connections) and require("zklua.cli.runner.hold_keeper").new(runtime)
    return keeper and keeper:begin(is_due)
  end, function()
    return keeper and keeper:finish()
  end)
end

-- The program is a task inside the event loop. libuv is not reentrant, and would wait for that very task.
local function refuse_uv_run()
  uv.run = function()
    error("uv.run cannot be called here, because the zklua executable already runs the event loop: wait with "
      .. "task:wait, zk.sleep or zk.pause instead", 2)
  end
end

-- Ends what still runs when the program is over. Waits end at once; a task that does not care is
-- interrupted. Tasks of the library that keep sessions and what hangs on them are left alone.
function Run:end_tasks()
  local runtime = self.runtime
  runtime.scheduler.sleep(0) -- those just spawned begin, so that they are known
  local left = runtime:cancel_tasks("CANCELLED: the program has ended")
  if not left[1] then
    return
  end
  self.is_ending = true
  self.host.interrupt()
  self:insist()
  local deadline = runtime:now() + TASKS_TIMEOUT
  for _, lease in ipairs(runtime:leases()) do -- closing the session would start a successor during the step-down
    deadline = math.max(deadline, runtime:now() + (lease:margins() or 0))
  end
  for _, task in ipairs(left) do
    local limit = not task.step_down_of and math.max(0, deadline - runtime:now()) or nil
    local ok, failure = pcall(task.wait, task, limit)
    if not ok then -- nobody else is told, since we wait for it
      runtime:report(failure, task.trace or describe(failure), task)
    end
  end
end

-- Closes the sessions once, in a task of its own: the caller may be cancelled, or suspended under a hold.
function Run:close()
  local runtime = self.runtime
  self.closing = self.closing or runtime:daemon(function()
    -- What goes wrong here must not hide how the program ended.
    local ok, message = pcall(runtime.close, runtime, CLOSE_TIMEOUT)
    if not ok then
      complain("cannot close sessions: " .. describe(message))
    end
  end)
  if not self.closing:done() then
    local closed = runtime.scheduler.event()
    self.closing:on_end(function() closed:set() end)
    closed:wait()
  end
end

-- The main task yields to nobody: it is told so, as by Lua's own, where it would stand for good.
local function refuse_yield()
  local main, running, yield = coroutine.running(), coroutine.running, coroutine.yield
  coroutine.yield = function(...)
    if running() == main then
      error("attempt to yield from outside a coroutine", 2)
    end
    return yield(...)
  end
end

-- Runs `program` as the main task to its end; true, or false with what it raised.
function Run:program(program, arguments)
  local failure, trace
  local function remember(message)
    -- An error that has come through a task or a scope has its first traceback there.
    local main = self.main
    failure = message
    trace = main.trace_of == message and main.trace
      or debug.traceback(self:explain(message) or describe(message), 2)
    return message
  end
  local succeeded, status = false, nil
  self.main = self.runtime:spawn(function()
    refuse_yield()
    succeeded, status = xpcall(program, remember, unpack(arguments))
    self:stop_if_exiting()
  end)
  self.main.name = "main"
  if self.plan.action ~= "console" then -- which has its own idea of Ctrl-C
    self:watch_signals()
  end
  self.main:wait()
  -- Lua calls no error handler when memory runs out.
  return succeeded, failure, trace or not succeeded and describe(status), succeeded and status
end

-- Whether it says what zk.connect has said when no server answered, perhaps with a place before it.
local function names_unreachable(runtime, failure)
  return runtime.unreachable and type(failure) == "string"
    and failure:find(runtime.unreachable, 1, true) ~= nil
end

-- Tells how the main task ended; the status it ended with.
function Run:judge(succeeded, failure, trace)
  if succeeded then
    return statuses.SUCCESS
  elseif self.host.signal() and echoes_cancellation(failure, self.main) then
    return statuses.FAILURE -- the executable then ends by the signal itself
  elseif names_unreachable(self.runtime, failure) then
    complain(self.runtime.unreachable)
    return statuses.UNREACHABLE
  end
  complain(escape.text(trim(trace))) -- not indented, because it may be a usage message
  return statuses.FAILURE
end

-- What rc.lua says for those who need it: verbs, the console, and `-s NAME`. Nil, and what is wrong.
function Run:read_settings()
  local plan, runtime = self.plan, self.runtime
  if plan.action == "verb" or plan.action == "console" or (plan.servers or ""):find("^[%w_-]+$") then
    local program = setmetatable({ zk = package.loaded["zklua"] }, { __index = _G })
    local settings, problem = require("zklua.cli.shell.settings").read(runtime.scheduler.machine, program)
    if not settings then
      return nil, problem
    end
    plan.settings, runtime.servers = settings, settings:address(plan.servers)
  end
  return true
end

local function run(host, plan)
  exact_cjson.install()
  local program, message, status = load_program(plan)
  if not program then
    complain(message)
    return status
  end
  for _, text in ipairs(plan.warnings or {}) do
    warn(text)
  end
  local auth
  auth, message = credentials.collect(os.getenv("ZKLUA_AUTH"), plan.auth, warn)
  if message then
    complain(message)
  end
  if not auth then
    return statuses.USAGE
  end
  readonly.is_set = plan.no_writes or false
  local self = new_run(host, plan, auth)
  package.loaded["zklua"] = require("zklua.facade").new(self.runtime)
  self:keep_holds_in_commands()
  local problem = select(2, self:read_settings())
    or select(3, require("zklua.client.acl.default")(self.runtime.scheduler.machine))
  if problem then
    complain(problem)
    return statuses.USAGE
  end
  invisible_settings.settings(self.runtime.servers, self.runtime.scheduler.machine, warn)
  rawset(_G, "arg", plan.arguments)
  for name, fn in pairs(self.runtime.scheduler.coroutine) do
    coroutine[name] = fn -- a program may wait in its own
  end
  rawset(_G, "require", require("zklua.cli.runner.require")(self.runtime))
  self:replace_exit()
  refuse_uv_run()
  collectgarbage("restart") -- the executable has stopped it: nothing that was loaded is garbage
  if plan.action == "verb" or plan.action == "console" then
    local _, failure, trace, result = self:program(program, { self.runtime, plan, host })
    status = result or self:judge(false, failure, trace)
  else
    status = self:judge(self:program(program, plan.arguments))
  end
  self:end_tasks()
  self:close()
  self:stop_if_exiting()
  self.runtime.scheduler.stop()
  return status == statuses.SUCCESS and self.failed and statuses.FAILURE or status
end

--- Does what the command line says and returns the exit status.
---@param host table  see above
---@param words table<integer, string>  the command line, with the executable's name at 0
---@return integer status
function runner.main(host, words)
  local plan, message = command_line.read(words)
  invisible_settings.options(words, plan, warn)
  local old_api = api_variable()
  if not plan then
    complain(message .. " (see zklua --help)")
    return statuses.USAGE
  elseif plan.action == "help" then
    io.stdout:write(command_line.HELP)
    return statuses.SUCCESS
  elseif plan.action == "version" then
    print(("zklua %s (%s)"):format(host.version, _VERSION))
    return statuses.SUCCESS
  elseif old_api then
    complain(old_api)
    return statuses.USAGE
  end
  return run(host, plan)
end

return runner
