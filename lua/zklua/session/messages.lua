--- Routes log messages, and the errors that no caller receives, to the program's functions or to the runtime's default.
---
--- A client's own message goes to that client's function, and also to the default if the function waits or fails. Any
--- other goes to the default and to the function of every open client. So no message depends on a function that the
--- program's end could cut short.
local in_finalizer = require "zklua.base.in_finalizer"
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
---@field is_exiting boolean|nil  it waits in the executable's os.exit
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
---@field unstarted table  a function for each message whose task has not started; see base/handlers.lua
---@field has_causes boolean|nil  a task has got a `cause`, so `spawn` must pass it on
---@field on_error_trace string|nil  of the last error that `on_error` has raised into a recipe

local messages = {}

---@param text string
---@param task zklua.Task|nil  that has failed
---@return string
local function with_label(text, task)
  return (task and ("task %s: "):format(task:label()) or "") .. text
end

---@param text string
---@return string
local function line_of(text)
  return "zklua: " .. log.escape(text) .. "\n"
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
    runtime.write_stderr(line_of(with_label(trace, task)))
  end
end

-- Returns the open clients, and those of nginx that have not connected yet.
---@param runtime zklua.Runtime
---@return zklua.Listener[]
local function listeners(runtime)
  local found = {}
  for _, listener in ipairs(in_order(runtime.connections)) do
    found[#found + 1] = not listener.is_internal and listener or nil
  end
  for _, client in pairs(runtime.unconnected_clients) do
    found[#found + 1] = client
  end
  return found
end

-- Returns a function that writes a message to the default at its first call.
---@param runtime zklua.Runtime
---@param level string
---@param message string
---@return fun()
local function fallback(runtime, level, message)
  local is_written = false
  return function()
    if not is_written then
      is_written = true
      messages.write(runtime, level, message)
    end
  end
end

-- Starts a function of the program as a task, so that it may wait.
---@param runtime zklua.Runtime
---@param write fun()|nil  called if the function waits or fails
---@param is_immediate boolean  it runs before this returns, where the scheduler can do that
---@param fn function
---@param ... any
---@return zklua.Task
local function start(runtime, write, is_immediate, fn, ...)
  local task = runtime:spawn(fn, ...)
  task.handles_message = true
  if not write then
    return task
  end
  local function write_if_waiting()
    return task.ended or task.is_exiting or write()
  end
  task:on_end(function()
    if task.failed then
      write()
    end
  end)
  if runtime.scheduler.run_last and (is_immediate or runtime.scheduler.waiting() == "pump") and not in_finalizer() then
    runtime.scheduler.run_last() -- the program may end without running the event loop again
    write_if_waiting()
  else
    local remove = runtime.unstarted:add(write_if_waiting)
    runtime:spawn(function() -- tasks start in order
      remove()
      write_if_waiting()
    end)
  end
  return task
end

-- Writes a message of no client to the default, and returns the functions that also get it, each once.
---@param runtime zklua.Runtime
---@param level string
---@param message string
---@return function[]
local function write_and_find_loggers(runtime, level, message)
  messages.write(runtime, level, message)
  local task, found, seen = runtime.tasks[running()], {}, { [log.discard] = true }
  for _, client in ipairs(task and task.handles_message and {} or listeners(runtime)) do
    local fn = client.options.log
    if fn and not seen[fn] then
      found[#found + 1], seen[fn] = fn, true
    end
  end
  return found
end

--- Logs a message.
---@param runtime zklua.Runtime
---@param level string
---@param message string
---@param options { log: function|nil }|false|nil  of the client that it belongs to
function messages.log(runtime, level, message, options)
  if not options then
    for _, fn in ipairs(write_and_find_loggers(runtime, level, message)) do
      start(runtime, nil, false, function()
        local ok, failure = pcall(fn, level, message)
        if not ok then -- only logged, so that no exit status changes
          messages.write(runtime, "error", "error in log: " .. tostring(failure))
        end
      end)
    end
  elseif not options.log then
    messages.write(runtime, level, message)
  elseif options.log ~= log.discard then
    local task = runtime.tasks[running()]
    local is_programs = task ~= nil and not (task.background or task.handles_message) and runtime:can_wait()
    start(runtime, fallback(runtime, level, message), is_programs, options.log, level, message)
  end
end

--- Logs a warning that the event loop does not run. No task would start, so the functions run here, and cannot wait.
---@param runtime zklua.Runtime
---@param message string
function messages.warn_now(runtime, message)
  for _, fn in ipairs(write_and_find_loggers(runtime, "warning", message)) do
    local co = create(function() fn("warning", message) end)
    local ok, failure = resume(co)
    if not ok or status(co) ~= "dead" then
      messages.write(runtime, "error", "error in log, which must not wait for this warning: " .. tostring(failure))
    end
  end
end

--- Calls a client's `on_error` in the running task. An error in it is raised here, and reaches no handler afterwards.
---@param runtime zklua.Runtime
---@param on_error function
---@param message any
---@param trace string
function messages.call_on_error(runtime, on_error, message, trace)
  local task, has_returned = assert(runtime:current()), false
  runtime.scheduler.spawn(function() -- runs as soon as this task waits
    return has_returned or task.is_exiting or messages.write(runtime, "error", trace)
  end)
  local ok, failure = xpcall(on_error, tasks.keep_trace(task), tostring(message), trace)
  has_returned = true
  if not ok then
    runtime.on_error_trace = task.trace
    error(failure, 0)
  end
end

-- Starts the "error" handlers of each client, or else its `on_error`. A function that clients share starts once.
---@param runtime zklua.Runtime
---@param clients zklua.Listener[]
---@param write fun()|nil  called if one of them waits or fails
---@param message any
---@param trace string
---@return zklua.Task[]
local function start_error_handlers(runtime, clients, write, message, trace)
  local started, seen = {}, {}
  local function add(fn, wrapper)
    if not seen[fn] then
      local task = start(runtime, write, false, wrapper or fn, tostring(message), trace)
      started[#started + 1], seen[fn], task.name = task, true, "error handler"
    end
  end
  for _, client in ipairs(clients) do
    local registered = client.handlers and client.handlers.error
    if registered and not registered:empty() then
      for fn in registered:each() do
        add(fn, function(...) return client:run_handler("error", fn, ...) or write and write() end)
      end
    elseif client.options.on_error then
      add(client.options.on_error)
    end
  end
  return started
end

--- Passes an error of a client to its handlers of "error", which it must have.
---@param runtime zklua.Runtime
---@param client zklua.Listener
---@param message any
---@param trace string
function messages.emit_error(runtime, client, message, trace)
  start_error_handlers(runtime, { client }, fallback(runtime, "error", trace), message, trace)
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
  local owner = task and task.connection
  local write = owner and fallback(runtime, "error", with_label(trace, task))
  local started = start_error_handlers(runtime, owner and { owner } or listeners(runtime), write, message, trace)
  for _, handler in ipairs(started) do
    handler.cause, runtime.has_causes = { series = series, time = now }, true
  end
  messages.write_error(runtime, message, trace, task, owner and started[1] ~= nil)
end

return messages
