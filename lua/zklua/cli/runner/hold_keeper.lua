--- Keeps the sessions that have holds alive while the program waits for a shell command (shell_calls.lua).
---
--- Such a session gets a keepalive thread (src/lua/keepalive.h) at its first command. A client with `max_block` is left
--- alone, so that its limit applies. Outside of commands the thread does nothing: a program that hangs in other code
--- still loses its holds.
local catch_up = require "zklua.session.keepalive_catch_up"
local keepalive = require "zklua.session.keepalive"
local renewals = require "zklua.session.renewal"

--- Of the session timeout: how long after a command the program checks in. It outlasts LINGERS_PER_TIMEOUT in
--- src/lua/keepalive.c, so that no takeover is missed.
local CHECK_IN_SHARE = 1 / 3

---@class zklua.HoldKeeper
---@field _runtime zklua.Runtime
---@field _catch_up zklua.CatchUp  of the sessions in `_check_in_until`
---@field _gaps table<zklua.Session, number>  of those with a thread; see keepalive_catch_up.lua
---@field _check_in_until table<zklua.Session, number>  while a daemon checks in
local Keeper = {}
Keeper.__index = Keeper

local M = {}

---@param runtime zklua.Runtime
---@return zklua.HoldKeeper
function M.new(runtime)
  return setmetatable({ _runtime = runtime, _catch_up = catch_up.new(), _check_in_until = {},
    _gaps = setmetatable({}, { __mode = "k" }) }, Keeper)
end

-- Starts the session's thread if it has none. If that fails, the command runs without it.
---@param self zklua.HoldKeeper
---@param session zklua.Session
---@return boolean
local function ensure_thread(self, session)
  local connection = session.connection
  if not self._gaps[session] and keepalive.is_supported(connection) and not keepalive.start_thread(connection, 0) then
    self._gaps[session] = select(2, session.core:check_in())
    session.core:set_renewing(renewals.margin(session))
  end
  return self._gaps[session] ~= nil
end

---@param self zklua.HoldKeeper
---@param session zklua.Session
local function check_in_for_a_while(self, session)
  local runtime, deadlines = self._runtime, self._check_in_until
  if not deadlines[session] then
    local remove = self._catch_up:add(session, self._gaps[session])
    runtime.scheduler.daemon(keepalive.check_in, session, function()
      deadlines[session] = nil
      remove()
    end, function()
      return runtime:now() < deadlines[session]
    end)
  end
  deadlines[session] = runtime:now() + session.timeout * CHECK_IN_SHARE
end

--- Call before the program waits for a command.
---@return zklua.Session[]|nil sessions  those that are kept until `finish`; nil if there are none
function Keeper:begin()
  local sessions
  for connection in pairs(self._runtime.connections) do
    local session = connection.session
    if connection.options.max_block == nil and session:has_hold() and not session:forked()
      and ensure_thread(self, session) then
      if not sessions then
        sessions = {}
        self._runtime:notice_stall() -- one that came before the command
      end
      sessions[#sessions + 1] = session
      session.core:set_in_command(true)
    end
  end
  return sessions
end

--- Call after the command. If a thread has taken a session over, it waits until the client has reconnected, where that
--- is possible. A program that only polls a cache would otherwise never reconnect, and never see another change. No
--- other task runs meanwhile: the program may rely on that, as when it reads the command's output from a shared file.
---@param sessions zklua.Session[]
function Keeper:finish(sessions)
  local runtime = self._runtime
  runtime:notice_stall() -- while it is known to be the command's
  for _, session in ipairs(sessions) do
    session.core:set_in_command(false)
    check_in_for_a_while(self, session)
  end
  local task = runtime:can_wait() and runtime:current()
  if task then
    runtime.scheduler.run_alone(self._catch_up.hold, self._catch_up, task)
  end
end

return M
