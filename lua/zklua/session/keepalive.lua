--- `max_block`: a thread keeps each session of a client alive while the program is blocked (src/lua/keepalive.h).
--- This file reads the option, starts the threads and checks in with them. Without the option, the executable
--- uses such threads for shell commands: see cli/runner/hold_keeper.lua.
local catch_up = require "zklua.session.keepalive_catch_up"
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"
local logins = require "zklua.session.login"
local tls = require "zklua.session.tls"
local wrong = require "zklua.base.wrong"

---@class zklua.Session
---@field was_in_command boolean|nil  the stall that is being reported was a shell command, with a thread for it

local M = {}

local VARIABLE = "ZKLUA_MAX_BLOCK"
local SECONDS_MAX = 2147483
local DRAIN_PAUSE = 0.002 -- seconds between reads of a superseded connection; more than the driver's GATHER
local CLOSE_TIMEOUT = 1 -- seconds, for a session on Keeper

---@class zklua.MaxBlock
---@field seconds number
---@field name string  of the option or the variable, for messages

---@param given any
---@return number|false|nil seconds, string name
local function read(given)
  local text = os.getenv(VARIABLE) or ""
  if given == nil and text ~= "" then
    local seconds = text == "off" and 0 or core.parse_duration(text, 1)
    if not (seconds and seconds <= SECONDS_MAX) then
      wrong(("%s must be from 0 to %d seconds, a duration such as 5m, or off, not %q")
        :format(VARIABLE, SECONDS_MAX, text))
    end
    return seconds, VARIABLE
  elseif given and not (type(given) == "number" and given >= 0 and given <= SECONDS_MAX) then
    wrong(("max_block must be from 0 to %d seconds, or false, not %s")
      :format(SECONDS_MAX, type(given) == "number" and ("%g"):format(given) or "a " .. type(given)))
  end
  return given, "max_block"
end

--- Returns the setting of a new client: nil if there is none, and false if the client must have no thread. Raises if
--- it is invalid, or cannot work there.
---@param runtime zklua.Runtime
---@param given any  the option
---@param endpoint string  the client's first
---@return zklua.MaxBlock|false|nil
function M.option(runtime, given, endpoint)
  local seconds, name = read(given)
  if seconds == nil or runtime.scheduler.world then -- a blocking call takes no virtual time
    return nil
  elseif not seconds or seconds == 0 then
    return false
  elseif runtime.scheduler.serves_requests then
    wrong(name .. " is not supported in nginx, where a blocking call stalls every request of the worker; remove it")
  elseif connect_string.kind(endpoint) ~= "memory" then
    return { seconds = seconds, name = name }
  end
  local message = name .. " does not apply to memory:, whose server is blocked together with the program"
  if name ~= VARIABLE then
    wrong(message .. "; remove the option")
  elseif not runtime.told_of_max_block then
    runtime.told_of_max_block = true
    runtime:log("warning", message)
  end
  return false
end

--- Returns whether a thread could keep the sessions of `connection`.
---@param connection zklua.Connection
---@return boolean
function M.is_supported(connection)
  return not connection.server.keeper and connect_string.kind(connection.endpoints[1]) ~= "memory"
    and not connection.runtime.scheduler.serves_requests
end

--- Starts the thread of the current session. Returns why there is none, or nil.
---@param connection zklua.Connection
---@param seconds number  of max_block; with 0, the thread serves only shell commands
---@return string|nil
function M.start_thread(connection, seconds)
  local options, context, message = connection.options, nil, nil
  if options.tls then
    context, message = tls.new_context(options.tls) -- a context serves one thread
    if not context then
      return message
    end
  end
  local access = options.sasl and logins.exchange_options(options.sasl) or {}
  access.optional = options.sasl and options.sasl.required == false
  access.server_name = options.tls and options.tls.server_name
  access.rotation = connection.session.servers:rotation()
  local started = connection.session.core:keep_alive(seconds, access, context)
  return not started and "too many threads or open files" or nil
end

--- Shows the thread that the loop turns. After a takeover, it ends the old connection when that has been read.
---@param session zklua.Session
---@param on_return fun()  called when the session has ended, or the check-ins are no longer needed
---@param is_needed (fun(): boolean)|nil  default: always
function M.check_in(session, on_return, is_needed)
  local scheduler, ended = session.runtime.scheduler, session.runtime.scheduler.event()
  local off = session:on_end(function()
    ended:set()
  end)
  local was_draining = false
  while session.alive and not session:forked() do
    local is_draining, gap = session.core:check_in()
    if is_draining then
      scheduler.sleep(DRAIN_PAUSE)
      scheduler.sleep(0)
    else
      if was_draining then
        session.driver.event:set()
      end
      if is_needed and not is_needed() then
        break
      end
      ended:wait(scheduler.now() + gap / 2)
    end
    was_draining = is_draining
  end
  off()
  on_return()
end

--- Gives each session of a connection its thread, as soon as it is connected. Where that is not possible, it closes
--- the connection and sets its field `unusable` to a table with `message` and `code`.
---@param connection zklua.Connection
function M.start(connection)
  local name, served = connection.options.max_block.name, nil
  connection:observe(function()
    local session = connection.session
    if not session.connected or session == served or connection.closed then
      return
    end
    served = session
    local code, why = "UNIMPLEMENTED", nil
    if connection.server.keeper then
      why = " is not supported on ClickHouse Keeper, which cannot resume a session; remove it, or use ZooKeeper"
    else
      code, why = "LIMIT", M.start_thread(connection, connection.options.max_block.seconds)
      why = why and " cannot start its thread: " .. why
    end
    if not why then
      local runtime = connection.runtime
      runtime.kept = runtime.kept or catch_up.new()
      local _, gap = session.core:check_in()
      return runtime.scheduler.daemon(M.check_in, session, runtime.kept:add(session, gap))
    end
    connection.unusable = { message = ("%s: %s%s"):format(code, name, why), code = code }
    if not connection.waiting then
      connection:log("error", connection.unusable.message .. "; closing the client")
    end
    connection:close_soon(CLOSE_TIMEOUT)
  end)
end

--- Returns what the warning about a stall says after naming the culprit, or nil if the session was kept.
---@param connection zklua.Connection
---@param seconds number  of the stall
---@return string|nil
function M.stall_advice(connection, seconds)
  local max_block, session = connection.options.max_block, connection.session
  if not max_block and not session.was_in_command then
    return "sessions send no heartbeats meanwhile: use zk.run for commands and zk.pause in long loops"
      .. (M.is_supported(connection) and ", or set max_block in zk.connect" or "")
  elseif max_block and seconds > max_block.seconds and (session:forked() or session.core:overran()) then
    -- `seconds` may be those of several calls
    return ("sessions send no heartbeats after %g s: raise %s"):format(max_block.seconds, max_block.name)
  end
  local name = max_block and max_block.name or "the heartbeat thread"
  if connection.state == "readonly" then
    return name .. " does not keep a session on a read-only server"
  elseif session.id and not session:forked() and not session:valid() then
    return ("%s could not keep the session alive: %s"):format(name,
      session.core:keepalive_trouble() or "no heartbeat was answered in time")
  end
  return nil
end

return M
