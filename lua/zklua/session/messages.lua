--- Routes log messages, and the errors that no caller receives, to the program's functions or to the runtime's default.
---
--- A client's own message goes to that client's function. Any other goes to the function of every open client, and to
--- the default unless all of them have one.
local core = require "zklua.core"
local handlers = require "zklua.base.handlers"
local in_order = require "zklua.base.in_order"
local log = require "zklua.base.log"
local tasks = require "zklua.task.task"

-- Lua's own functions: the executable later replaces them with ones whose coroutines may wait.
local create, resume, running, status = coroutine.create, coroutine.resume, coroutine.running, coroutine.status

-- If a task that an error handler has started fails, the handler is called again, and may start another.
-- One error may cause SERIES_MAX such calls. A failure SERIES_GAP seconds after the handler's call counts as a new one.
local SERIES_MAX, SERIES_GAP = 100, 60

--- A connection, or a client that connects at its first use and so far has only options.
---@class zklua.Listener
---@field options { log: function|nil, on_error: function|nil }
---@field handlers { error: table }|nil
---@field run_handler (fun(self: zklua.Listener, event: string, fn: function, ...): boolean)|nil
---@field is_internal boolean|nil  another listener stands for it, so it is skipped

---@class zklua.Task
---@field handles_message boolean|nil  it runs an error handler or a logger of the program
---@field cause { series: { count: integer }, time: number }|nil  of an error handler, and of the tasks below it
---@field connection zklua.Listener|nil  the only client that its error concerns
---@field co thread|nil
---@field is_reported boolean|nil
---@field failed boolean|nil
---@field name string|nil
---@field label fun(self: zklua.Task): string

---@class zklua.Runtime
---@field connections table<zklua.Connection, integer>  the open ones, in order
---@field log_hook fun(level: string, message: string)|nil  replaces standard error
---@field write_stderr fun(text: string)
---@field on_error fun(message: any, trace: string, task: zklua.Task|nil, is_handled: boolean|nil)|nil
---@field is_expected (fun(message: any, task: zklua.Task|nil): boolean|nil)|nil
---@field unconnected_clients table<string, zklua.Listener>  of nginx's `start`, by name
---@field handling table  a list of base/handlers.lua: the `fall_back` of each unfinished task that has one
---@field has_causes boolean|nil  a task has got a `cause`, so `spawn` must pass it on
---@field on_error_trace string|nil  of the last error that `on_error` has raised into a recipe

local messages = {}

---@param text string
---@param task zklua.Task|nil  that has failed
---@return string
local function line_of(text, task)
  return "zklua: " .. log.escape((task and ("task %s: "):format(task:label()) or "") .. text) .. "\n"
end

--- Writes a message to the default destination.
---@param runtime zklua.Runtime
---@param level string
---@param message string
function messages.write(runtime, level, message)
  if runtime.log_hook then
    runtime.log_hook(level, message)
  elseif level ~= "info" then
    runtime.write_stderr(line_of(message))
  end
end

--- Passes an error to the runtime's owner, which records it even if the program's functions handle it.
---@param runtime zklua.Runtime
---@param message any
---@param trace string
---@param task zklua.Task|nil
---@param is_handled boolean|nil  it is not to be printed
function messages.write_error(runtime, message, trace, task, is_handled)
  if runtime.on_error then
    runtime.on_error(message, trace, task, is_handled)
  elseif not is_handled then
    runtime.write_stderr(line_of(trace, task))
  end
end

-- Returns what `functions_of` finds for the open clients, each function once, and whether every client has one.
---@param runtime zklua.Runtime
---@param functions_of fun(client: zklua.Listener, add: fun(fn: function, wrapper: function|nil)): boolean
---@param only zklua.Listener|nil  to ask in place of the open clients
---@return function[] found, boolean is_complete
local function collect(runtime, functions_of, only)
  local found, seen, is_complete = {}, {}, true
  local function add(fn, wrapper)
    if not seen[fn] then
      found[#found + 1], seen[fn] = wrapper or fn, true
    end
  end
  local clients = in_order(runtime.connections) ---@type zklua.Listener[]
  for _, client in pairs(runtime.unconnected_clients) do
    clients[#clients + 1] = client
  end
  for _, client in ipairs(only and { only } or clients) do
    is_complete = (client.is_internal or functions_of(client, add)) and is_complete
  end
  return found, is_complete and found[1] ~= nil
end

-- Returns a function that calls `write` at most once.
local function once(write)
  local is_written = false
  return function()
    if not is_written then
      is_written = true
      write()
    end
  end
end

--- Writes the messages whose functions have not finished to the default, because the program ends.
---@param runtime zklua.Runtime
function messages.flush(runtime)
  for fall_back, task in runtime.handling:each() do
    local is_exiting = task.co and (task.co == running() or status(task.co) == "normal") -- it has called os.exit
    if not is_exiting then
      fall_back()
    end
  end
  runtime.handling = handlers.new()
end

local function nothing() end

-- Starts functions of the program as tasks, so that they may wait. `write` runs if one fails or does not finish.
---@param runtime zklua.Runtime
---@param functions (fun(fall_back: fun()))[]  one that catches a failure calls its argument
---@param write fun()
---@param line string|false  what `write` would write to standard error
---@return zklua.Task[]
local function start(runtime, functions, write, line)
  local started, unfinished, withdraw, begin = {}, #functions, nothing, nothing
  if line and unfinished > 0 and not runtime.on_error then -- a runtime's owner flushes at exit by itself
    withdraw, begin = core.exit_message(line)
  end
  local function fall_back()
    withdraw()
    write()
  end
  for i, fn in ipairs(functions) do
    local task = runtime:spawn(function()
      if unfinished == 1 and not runtime.scheduler.switches_stacks then -- otherwise the text is written at any exit
        begin()
      end
      fn(fall_back)
    end)
    started[i], task.handles_message = task, true
    local remove = runtime.handling:add(fall_back, task)
    task:on_end(function()
      remove()
      unfinished = unfinished - 1
      if task.failed or task.code then
        fall_back()
      elseif unfinished == 0 then
        withdraw()
      end
    end)
  end
  if withdraw ~= nothing and log.is_redirected() then -- exit() cannot write there, so a function's wait is enough
    runtime:spawn(function() return unfinished > 0 and fall_back() end)
  end
  return started
end

---@param client zklua.Listener
---@param add fun(fn: function)
---@return boolean
local function log_function(client, add)
  local fn = client.options.log
  if fn and fn ~= log.discard then
    add(fn)
    return true
  end
  return false
end

-- Returns the functions that get a message of no client, and a function that writes it to the default.
---@param runtime zklua.Runtime
---@param level string
---@param message string
---@return function[] found, fun() write, boolean is_complete
local function loggers(runtime, level, message)
  local write = once(function() messages.write(runtime, level, message) end)
  local task, found, is_complete = runtime.tasks[running()], {}, false
  if not (task and task.handles_message) then
    found, is_complete = collect(runtime, log_function)
  end
  if not is_complete then
    write()
  end
  return found, write, is_complete
end

-- Takes what `pcall` or `resume` has returned for a logger. Its error is only logged, so that no exit status changes.
---@param runtime zklua.Runtime
---@param write fun()
---@param prefix string
---@param ok boolean
---@param failure any
local function check_logger(runtime, write, prefix, ok, failure)
  if not ok then
    write()
    messages.write(runtime, "error", prefix .. tostring(failure))
  end
end

--- Logs a message.
---@param runtime zklua.Runtime
---@param level string
---@param message string
---@param options { log: function|nil }|false|nil  of the client that it belongs to
function messages.log(runtime, level, message, options)
  if not options then
    local found, write, is_complete = loggers(runtime, level, message)
    for i, fn in ipairs(found) do
      found[i] = function(fall_back)
        check_logger(runtime, fall_back, "error in log: ", pcall(fn, level, message))
      end
    end
    start(runtime, found, write, is_complete and level ~= "info" and line_of(message))
  elseif options.log then
    runtime:spawn(options.log, level, message).handles_message = true
  else
    messages.write(runtime, level, message)
  end
end

--- Logs a warning that the event loop does not run. No task would start, so the functions run here, and cannot wait.
---@param runtime zklua.Runtime
---@param message string
function messages.warn_now(runtime, message)
  local found, write = loggers(runtime, "warning", message)
  for _, fn in ipairs(found) do
    local co = create(function() fn("warning", message) end)
    local ok, failure = resume(co)
    check_logger(runtime, write, "error in log, which must not wait for this warning: ",
      ok and status(co) == "dead", failure)
  end
end

--- Calls a client's `on_error` in the running task. An error in it is raised here, and reaches no handler afterwards.
---@param runtime zklua.Runtime
---@param on_error function
---@param message any
---@param trace string
function messages.call_on_error(runtime, on_error, message, trace)
  local task = assert(runtime:current())
  local ok, failure = xpcall(on_error, tasks.keep_trace(task), tostring(message), trace)
  if not ok then
    runtime.on_error_trace = task.trace
    error(failure, 0)
  end
end

--- Reports an error that no caller receives.
---@param runtime zklua.Runtime
---@param message any
---@param trace string
---@param task zklua.Task|nil  that has failed
---@param belongs_to_client boolean|nil  to one that has no handler for it
function messages.report(runtime, message, trace, task, belongs_to_client)
  if task and task.is_reported or runtime.is_expected and runtime.is_expected(message, task) then
    return
  elseif task then
    task.is_reported = true -- the executable asks for the result again when the program ends
  end
  local now, cause = runtime:now(), task and task.cause
  local series = cause and now - cause.time < SERIES_GAP and cause.series or { count = 0 }
  series.count = series.count + 1
  if belongs_to_client or task and task.handles_message or trace == runtime.on_error_trace
    or series.count > SERIES_MAX then
    messages.write_error(runtime, message, trace, task)
    return
  end
  local write = once(function() messages.write_error(runtime, message, trace, task) end)
  local found, is_complete = collect(runtime, function(client, add)
    local on_error, registered = client.options.on_error, client.handlers and client.handlers.error
    if registered and not registered:empty() then
      for fn in registered:each() do
        add(fn, function(fall_back) return client:run_handler("error", fn, tostring(message), trace) or fall_back() end)
      end
      return true
    elseif on_error then
      add(on_error, function() on_error(tostring(message), trace) end)
    end
    return on_error ~= nil
  end, task and task.connection)
  if is_complete then
    messages.write_error(runtime, message, trace, task, true)
  else
    write()
  end
  for _, handler in ipairs(start(runtime, found, write, is_complete and line_of(trace, task))) do
    handler.name, handler.cause, runtime.has_causes = "error handler", { series = series, time = now }, true
  end
end

return messages
