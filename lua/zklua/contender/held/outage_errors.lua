--- Recognizes the errors of a function under a hold that an outage has caused, as with `assert(term:set(...))`.
--- They do not end a campaign, and with a lapse they do not count as a failed attempt.
local errors = require "zklua.base.errors"
local reasons = require "zklua.base.reasons"

local M = {}

--- Seconds until such a function is run again. The error may come from another client, and recur at once.
M.PAUSE = 1

local PROBE = 1 -- seconds in which a healthy server answers

-- The program may have put the message inside its own, or raised only the code.
---@param text string
---@return string|nil
local function code_in(text)
  return errors.code_of((text:gsub("%f[%w_/]%u+:", ": %0")))
    or errors.code_of(((": " .. text):match("[:(] ?(%u+)%)?$") or "") .. ":")
end

-- A hold that was lost before the function was called would fail every attempt, without end.
---@param held zklua.Held
---@param began number
---@return boolean
local function is_loss_since(held, began)
  return (held._client.runtime.lost_at or -math.huge) >= began
end

---@param held zklua.Held
---@param failure any
---@return boolean
local function is_outage(held, failure)
  local text = tostring(failure)
  local code = code_in(text)
  if errors.PASSING[code] or code == "NOTCONNECTED" then
    return true
  elseif code ~= "TIMEOUT" and code ~= "LOST" and code ~= "SESSIONEXPIRED" then
    return false
  elseif held.doubt or held.lost:is_set() then
    return true
  elseif code == "LOST" then -- not after the use of a released lock
    return held.asked:is_set() or text:find(reasons.NOT_HELD, 1, true) ~= nil and is_loss_since(held, held._since)
  elseif text:find(reasons.NO_REPLY, 1, true) or text:find(reasons.IN_TIMEOUT .. " (", 1, true) then
    return true -- it names a request
  end
  -- It may have timed out on something else, such as a child process.
  return select(3, held._client:sync("/", { timeout = PROBE, fail_fast = false })) == "TIMEOUT" or held.lost:is_set()
end

--- Whether `failure` reports the lapse of any hold's lease.
---@param failure any
---@return boolean
function M.is_lapse(failure)
  local text = tostring(failure)
  return text:find(reasons.LAPSED, 1, true) ~= nil and code_in(text) == "LOST"
end

--- Returns the message of the lapse that belongs to a function's failure, if there is one. A request can fail long
--- before the lease lapses, so after such an error this waits for the server. Call it under the function's lease.
---@param held zklua.Held
---@param failure string
---@param began number  when the function was called
---@return string|nil
function M.lapse_behind(held, failure, began)
  local client = held._client
  if M.is_lapse(failure) then
    return is_loss_since(held, began) and failure or nil
  elseif held._over or held:_ignores_lease() or not is_outage(held, failure) then
    return nil
  end
  local _, message = client:sync("/", { deadline = client:never(), fail_fast = false })
  return M.is_lapse(message) and message or nil
end

--- Calls `fn(held)`, and raises its other errors.
---@param held zklua.Held
---@param fn fun(held: zklua.Held): ...
---@param consequence string  for the log
---@return boolean has_returned, any ...  false after such an error, which is logged; otherwise its results follow
function M.call(held, fn, consequence)
  local client = held._client
  local function judge(ok, ...)
    if ok then
      return true, ...
    elseif not is_outage(held, (...)) then
      error((...), 0)
    end
    client.connection:log("warning", ("%s: %s after this error: %s"):format(held:_name(), consequence, tostring((...))))
    return false
  end
  return judge(pcall(client.runtime.scope, client.runtime, function() -- a scope keeps the traceback
    return client.runtime:with_rollback(fn)(held)
  end))
end

return M
