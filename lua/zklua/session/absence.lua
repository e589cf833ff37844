--- Settles the connection and the session before a call, if the event loop has not run for a while.
---
--- Meanwhile the server may have closed the connection or expired the session. A request sent then would fail, and a
--- write would have an unknown outcome. So the call first waits until the client is connected with a valid lease, or
--- has tried every server. A call on a healthy session does not wait.
local deadlines = require "zklua.task.deadline"
local errors = require "zklua.base.errors"
local handlers = require "zklua.base.handlers"

local CHECK_INTERVAL = 0.01 -- seconds in which further calls do not check
local PAUSE_FIRST, PAUSE_MAX = 0.0005, 0.02 -- seconds between checks while calls wait

local M = {}

-- Whether a longer wait would not help a call.
---@param connection zklua.Connection
---@return boolean
local function is_settled(connection)
  local session = connection.session
  local driver = session.driver
  if not session.alive or connection.closed or session:forked() then
    return true
  elseif session.connected then -- a read-only session has no lease
    return not (driver:is_overdue() or driver:is_cut_off()) and (session:valid() or session:valid_until() == 0)
  end
  return driver.tries > (driver.tries_before or 0) + #session.servers.entries and not driver:is_detecting()
end

-- Wakes the waiting calls in their order once the connection is settled.
---@param connection zklua.Connection
local function settle(connection)
  local driver, pause = connection.session.driver, 0
  driver.not_before = driver.not_before or 0 -- the usual pause is for clients that lose a server at the same moment
  repeat
    connection.runtime.scheduler.sleep(pause)
    pause = math.min(2 * pause + PAUSE_FIRST, PAUSE_MAX)
  until is_settled(connection)
  local waiting = assert(connection.settling)
  connection.settling, driver.not_before = nil, nil
  for wake in waiting:each() do
    wake:set()
  end
end

--- Returns `task` when its request may be submitted, or nil, message, CODE. See `Connection:enter` for the arguments.
---@param connection zklua.Connection
---@param task zklua.Task
---@param op string
---@param path string|nil
---@param deadline number
---@param is_plain_write boolean|nil
---@param is_bound boolean|nil
---@return zklua.Task|nil, string|nil message, zklua.Code|nil
function M.await(connection, task, op, path, deadline, is_plain_write, is_bound)
  local runtime, session = connection.runtime, connection.session
  if not connection.settling then
    local is_in_doubt = not session:forked() and (session.driver:notice_absence() or session.driver:is_cut_off())
    if not is_in_doubt or is_settled(connection) then
      connection.check_at = runtime:now() + CHECK_INTERVAL
      return task
    end
    connection.settling = handlers.new()
    runtime.scheduler.daemon(settle, connection)
  end
  local waiting, was_connected = assert(connection.settling), session.connected
  local leave = waiting:add(task.wake)
  while connection.settling == waiting and not task:interrupted() and runtime:now() < deadline do
    task.wake:wait(deadlines.earlier(deadline, task:limit_of_scopes()))
  end
  leave()
  task:hold_back()
  local message, code = task:interrupted()
  local is_connected = connection.session.connected
  if not code and not session.alive and (session.had_nodes or is_bound or not is_connected) then
    code = session.ended_code
  elseif not code and runtime:now() >= deadline then
    code = "NOTCONNECTED"
  elseif not code and is_plain_write and was_connected and not is_connected and not connection.options.max_block then
    -- As any write that finds its connection dead. Other calls go on to wait for a server.
    code, message = "CONNECTIONLOSS", "CONNECTIONLOSS: the connection was lost; the request was not sent"
  end
  if not code then
    return task
  end
  return nil, (errors.without_uncertainty((select(2, connection:failed(code, message, op, path))))), code
end

return M
