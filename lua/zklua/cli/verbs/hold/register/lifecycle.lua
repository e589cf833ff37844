--- The order of events in `register`: start the command, check it, register it; deregister it, drain it, stop it.
local health_monitor = require "zklua.cli.verbs.hold.health_monitor"
local hold = require "zklua.cli.verbs.hold.run"
local registrations = require "zklua.cli.verbs.hold.register.registration"
local uv = require "luv"

local M = {}

local TERM, CONT = 15, 18

---@class zklua.register.Backend
---@field runtime zklua.Runtime
---@field settings zklua.register.Settings
---@field log fun(text: string)
---@field registration zklua.register.Registration
---@field rejection { message: string, code: string }|nil  why the first registration failed
---@field task zklua.Task|nil  runs the checks, and deregisters when it is cancelled
local Backend = {}
Backend.__index = Backend

---@param sh zklua.Shell
---@param client zklua.Client
---@param settings zklua.register.Settings
---@param on_rejected fun()
---@return zklua.register.Backend
local function new_backend(sh, client, settings, on_rejected)
  local self = setmetatable({ runtime = sh.runtime, settings = settings }, Backend)
  self.log = function(text)
    sh:note(settings.label .. ": " .. text)
  end
  self.registration = registrations.new(client, settings, {
    log = self.log,
    connect = function()
      return (hold.background_client(sh))
    end,
    on_rejected = function(message, code)
      self.rejection = { message = message, code = code }
      on_rejected()
    end,
  })
  return self
end

---@param reap fun()|nil  waits for the orphans of earlier checks, if this process adopts them
function Backend:start(reap)
  if self.settings.check then
    self.task = self.runtime:daemon(health_monitor, self.runtime, self.settings.check, {
      log = self.log, reap = reap,
      on_change = function(is_healthy)
        if is_healthy then
          self.registration:start()
        else
          self.runtime:shield(self.registration.stop, self.registration)
        end
      end,
    })
  else
    self.registration:start()
  end
end

-- Stops the checks and deregisters.
function Backend:stop()
  self.runtime:shield(function()
    if self.task then
      self.task:cancel()
      self.task:wait()
    end
    self.registration:stop()
  end)
end

---@return boolean|nil  true unless the task was cancelled
function Backend:drain()
  local seconds = self.settings.drain
  if seconds > 0 then
    self.log(("draining for %g s"):format(seconds))
  end
  return (self.runtime:sleep(seconds))
end

--- Registers a backend that runs elsewhere, until a signal arrives.
---@param sh zklua.Shell
---@param _ table
---@param settings zklua.register.Settings
---@return nil, string|nil message, string|nil code
function M.alone(sh, _, settings)
  local client, message, code = hold.background_client(sh)
  if not client then
    return nil, message, code
  end
  local runtime = sh.runtime
  local rejected = runtime:event()
  local backend = new_backend(sh, client, settings, function()
    rejected:set()
  end)
  runtime.drain_period = settings.drain
  backend:start()
  message, code = select(2, rejected:wait())
  backend:stop()
  runtime:shield(function()
    if backend.rejection then
      message, code = backend.rejection.message, backend.rejection.code
    else
      backend:drain()
    end
    backend.registration:close()
  end)
  return nil, message, code
end

-- Waits for the signal that the front process has deferred (src/main/supervisor/front.h), then shuts down in order.
---@param backend zklua.register.Backend
---@param command table
---@param noticed zklua.Event
local function shut_down(backend, command, noticed)
  while command.deferred() == nil do
    if not noticed:wait() then
      return
    end
  end
  backend:stop()
  if command.deferred() and backend:drain() then
    local ok, problem = command.deliver()
    if not ok then
      backend.log("cannot signal the command: " .. problem)
    end
  end
end

---@param sh zklua.Shell
---@param args table
---@param client zklua.Client
---@param command table
---@param settings zklua.register.Settings
---@return true|nil, string|nil message, string|nil code
local function supervise(sh, args, client, command, settings)
  local runtime = sh.runtime
  local backend = new_backend(sh, client, settings, function()
    command.signal(TERM)
    command.signal(CONT)
  end)
  local noticed, notice = runtime:event(), uv.new_signal()
  local shutdown ---@type zklua.Task
  uv.signal_start(notice, command.defer(), function()
    noticed:set()
  end)
  local result, problem, status = hold.run(client, command, args.command, {
    kind = "register", path = settings.folder,
    on_start = function()
      backend:start(command.reap)
      shutdown = runtime:daemon(shut_down, backend, command, noticed)
    end,
    on_exit = function()
      shutdown:cancel()
      shutdown:wait()
      backend:stop()
    end,
  })
  uv.close(notice)
  backend.registration:close()
  if backend.rejection then
    return nil, backend.rejection.message, backend.rejection.code
  end
  return hold.finish(sh, command, result, problem, status)
end

--- Runs the backend's command, and registers the backend meanwhile.
---@type fun(sh: zklua.Shell, args: table, settings: zklua.register.Settings): true|nil, string|nil, string|nil
M.with_command = hold.apart(supervise, hold.background_client)

return M
