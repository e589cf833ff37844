--- Keeps the sessions that have holds alive while the program waits for a shell command (src/main/shell_calls.h).
---
--- Such a session gets a keepalive thread (src/lua/keepalive.h) at its first command. A client with `max_block` is left
--- alone, so that its limit applies. Outside of commands the thread does nothing: a program that hangs in other code
--- still loses its holds.
local catch_up = require "zklua.session.keepalive_catch_up"
local keepalive = require "zklua.session.keepalive"
local renewals = require "zklua.session.renewal"
local uv = require "luv"

--- Of the session timeout: how long after a command the program checks in. It outlasts LINGERS_PER_TIMEOUT in
--- src/lua/keepalive.c, so that no takeover is missed.
local CHECK_IN_SHARE = 1 / 3
--- Of the session timeout: a command begins with a heartbeat if the last one is older, which postpones a takeover.
local HEARTBEAT_SHARE = 1 / 10

---@class zklua.HoldKeeper
---@field _runtime zklua.Runtime
---@field _catch_up zklua.CatchUp  of the sessions in `_check_in_until`
---@field _gaps table<zklua.Session, number>  of those with a thread; see keepalive_catch_up.lua
---@field _sessions zklua.Session[]  those that are kept, as of the last `begin`
---@field _begun number  when `begin` or `finish` last returned
---@field _heartbeats table<zklua.Session, true|nil>  those that have not been answered
---@field _check_in_until table<zklua.Session, number>  while a daemon checks in
local Keeper = {}
Keeper.__index = Keeper

local M = {}

---@param runtime zklua.Runtime
---@return zklua.HoldKeeper
function M.new(runtime)
  return setmetatable({ _runtime = runtime, _catch_up = catch_up.new(), _check_in_until = {}, _sessions = {},
    _begun = 0, _heartbeats = {}, _gaps = setmetatable({}, { __mode = "k" }) }, Keeper)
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

-- Lets the sessions send and receive, without the event loop. A client cannot reconnect that way, so one that is
-- disconnected must stay blocked for its thread. Returns false if nothing was done.
---@param self zklua.HoldKeeper
---@return boolean
local function poll(self)
  for _, session in ipairs(self._sessions) do
    if session.alive and not session.connected then
      return false
    end
  end
  return not self._runtime.kept and self._runtime.scheduler.refresher.poll()
end

-- Sends a heartbeat, and waits briefly for its answer, which follows those of all earlier requests.
---@param self zklua.HoldKeeper
---@param session zklua.Session
local function exchange_heartbeat(self, session)
  local runtime, unanswered = self._runtime, self._heartbeats
  local xid = session:valid() and not unanswered[session]
    and session.core:sync("/", runtime:now() + session.timeout, true)
  if not xid then
    return
  end
  unanswered[session] = true
  session:on_reply(xid, function()
    unanswered[session] = nil
  end)
  local deadline = runtime:now() + self._gaps[session]
  while poll(self) and unanswered[session] and runtime:now() < deadline do
    uv.sleep(1)
  end
end

-- Does what the sessions would have done in the event loop: they send releases, and learn that a hold's node is gone.
-- After a takeover, that needs a reconnection. No other task runs meanwhile: the program may rely on that, as when it
-- reads the command's output from a shared file.
---@param self zklua.HoldKeeper
---@param blocked number  seconds that the program has just waited for a command
local function serve_sessions(self, blocked)
  local runtime = self._runtime
  local task = runtime:can_wait() and runtime:current()
  if not task then
    return
  end
  runtime.scheduler.run_alone(self._catch_up.hold, self._catch_up, task)
  for _, session in ipairs(poll(self) and self._sessions or {}) do
    if blocked >= self._gaps[session]
      or session:valid_until() - runtime:now() < session.timeout * (1 - HEARTBEAT_SHARE) then
      exchange_heartbeat(self, session)
    end
  end
end

--- Call before the program waits for a command.
---@param is_due boolean  false if only the holds may have changed since the last call
function Keeper:begin(is_due)
  local sessions = {}
  for connection in pairs(self._runtime.connections) do
    local session = connection.session
    if connection.options.max_block == nil and not session:forked() then
      local is_kept = session:has_hold() and ensure_thread(self, session)
      session.core:set_has_hold(is_kept)
      if is_kept then
        sessions[#sessions + 1] = session
        check_in_for_a_while(self, session)
      end
    end
  end
  self._sessions = sessions
  if sessions[1] then
    self._runtime:notice_stall() -- one that came before the command
    if is_due then
      serve_sessions(self, 0)
    end
    self._begun = self._runtime:now()
  end
end

--- Call after the command.
function Keeper:finish()
  local sessions = self._sessions
  if not sessions[1] or sessions[1]:forked() then
    return
  end
  for _, session in ipairs(sessions) do
    session.was_in_command = true
  end
  self._runtime:notice_stall()
  for _, session in ipairs(sessions) do
    session.was_in_command = nil
    session.core:set_has_hold(true) -- a thread that serves must see that the command has ended
    check_in_for_a_while(self, session)
  end
  serve_sessions(self, self._runtime:now() - self._begun)
  self._begun = self._runtime:now()
end

return M
