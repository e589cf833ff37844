--- The option `grace`: how long before the end of its session's lease a holder must stop its work.
local check = require "zklua.base.check"
local core = require "zklua.core"
local wrong = require "zklua.base.wrong"

local VARIABLE = "ZKLUA_GRACE"

local M = {}

-- The rest of the timeout is needed to send a renewal and to see it fail: see session/renewal.lua.
---@param timeout number
---@return number
local function longest(timeout)
  return timeout * 2 / 3
end

---@param grace zklua.Grace|nil
---@param timeout number
---@param name string
local function check_fit(grace, timeout, name)
  if grace and grace > longest(timeout) then
    wrong(("%s is %g s, but a session timeout of %g s allows at most %g s: lower it, or raise session_timeout (the "
      .. "server may grant less: see its maxSessionTimeout)"):format(name, grace, timeout,
      math.floor(longest(timeout) * 1000) / 1000))
  end
end

--- Returns a new client's default for functions that run under a hold. Raises if it is invalid.
---@param options zklua.ConnectOptions
---@return zklua.Grace|nil
function M.default(options)
  local text = os.getenv(VARIABLE) or ""
  if options.grace ~= nil or text == "" then
    check_fit(options.grace, options.session_timeout, "grace")
    return options.grace
  elseif text == "off" then
    return false
  end
  return core.parse_duration(text, 1)
    or wrong(("%s must be a number of seconds, a duration such as 500ms, or off, not %q"):format(VARIABLE, text))
end

--- Returns `grace`, or `inherited` if it is nil. Raises if that is invalid, or too long for the client's session.
---@param client zklua.Client
---@param grace any
---@param inherited zklua.Grace|nil
---@return zklua.Grace|nil
function M.checked(client, grace, inherited)
  if grace == nil then
    grace = inherited
  end
  if grace and grace ~= 0 then
    check.value(grace, "grace", "grace")
    local connection = client.connection
    check_fit(grace, assert(connection.session.timeout or connection.options.session_timeout),
      grace == core.parse_duration(os.getenv(VARIABLE) or "", 1) and VARIABLE or "grace")
  end
  return grace
end

--- As `checked`, for a function: the client's default applies last, and then 0.
---@param client zklua.Client
---@param grace any
---@param inherited zklua.Grace|nil
---@return zklua.Grace
function M.of_function(client, grace, inherited)
  if inherited == nil then
    inherited = client.connection.options.grace
  end
  grace = M.checked(client, grace, inherited)
  return grace == nil and 0 or grace or false
end

--- Checks `grace` again for a new hold, whose session may have been granted a shorter timeout since the first check.
--- Releases the hold before it raises.
---@param held zklua.Held
---@param grace zklua.Grace
function M.check_granted(held, grace)
  local timeout = grace and grace > 0 and held._client.connection.session.timeout
  if timeout and grace > longest(timeout) then
    held:release()
    check_fit(grace, timeout, "grace")
  end
end

--- Separates `grace` from the other options of a call.
---@param options any
---@return any grace, any others
function M.split(options)
  if type(options) ~= "table" or options.grace == nil then
    return nil, options
  end
  local others = {}
  for name, value in pairs(options) do
    others[name] = value
  end
  others.grace = nil
  return options.grace, others
end

--- Returns the seconds before the end of the lease for LOST and SIGTERM, and those for SIGKILL. Even a grace of 0
--- leaves a short time, since timers fire late and processes take time to exit.
---@param grace number
---@param timeout number  of the session; another server may grant less than the one that `grace` was checked against
---@return number stop, number kill
function M.margins(grace, timeout)
  local least = timeout < 10 and timeout / 10 or 1
  return grace > least and math.min(grace, longest(timeout)) or least, least / 4
end

return M
