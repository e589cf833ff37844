--- Keeps a recipe that outlives its holds, such as a campaign, running when its function raises an error that only
--- passes on the loss of the connection or of a hold, as `assert(term:set(...))` does in an outage.
local errors = require "zklua.base.errors"
local reasons = require "zklua.base.reasons"

local M = {}

--- Seconds until such a function is run again. The error may come from another client, and recur at once.
M.PAUSE = 1

---@param held zklua.Held
---@param failure any
---@return boolean
local function is_outage(held, failure)
  local code, text = errors.code_of(failure), tostring(failure)
  if errors.PASSING[code] or code == "NOTCONNECTED" then
    return true
  elseif code ~= "TIMEOUT" and code ~= "LOST" and code ~= "SESSIONEXPIRED" then
    return false
  end
  -- These have other causes too, such as a slow child process or the use of a released lock.
  return held.doubt or held.lost:is_set() or held.asked:is_set() and code == "LOST"
    or text:find(code == "LOST" and reasons.NOT_HELD or reasons.NO_REPLY, 1, true) ~= nil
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
    return fn(held)
  end))
end

return M
