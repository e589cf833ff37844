--- The rule that tells a failure from a success in what a program's function returns. It is stated under "What a
--- callback returns" in lua/library/zklua.lua.
local core = require "zklua.core"
local escape = require "zklua.base.escape"
local ignored = require "zklua.base.ignored"
local is_nil = require "zklua.base.is_nil"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"

local ONLY_FALSE = "the function returned false"
local ONCE_ANSWER = "^/.* " .. reasons.RAN
local WRITES = { create = true, set = true, delete = true, check = true }
local RECORD = getmetatable(readable.record({}))

local callback_results = {}

-- Whether these follow the `false` with which c:exists, held:sleep or c:once answers.
---@param message any
---@param code any
---@return boolean
local function is_answer(message, code)
  return rawequal(code, "NONODE") or rawequal(code, "LOST")
    or type(message) == "string" and message:find(ONCE_ANSWER) ~= nil
end

--- Whether `value` is a result of `zk.run`.
---@param value any
---@return boolean
function callback_results.is_command(value)
  return getmetatable(value) == RECORD and value.signal ~= nil
end

--- Whether `value` only confirms a write: it is a stat, or the results of a transaction.
---@param value any
---@return boolean
function callback_results.is_write(value)
  local meta = getmetatable(value)
  return meta == core.stat or meta == RECORD and type(value[1]) == "table" and WRITES[value[1].op] ~= nil
end

--- Returns the message and code of the failure that a job's function has returned, or nil after a success.
---@param first any
---@param ... any
---@return any message, any code
function callback_results.failure(first, ...)
  local message, code = ...
  if rawequal(first, true) then -- of pcall, zk.timeout or lock:with
    if not is_nil(message) or type(code) ~= "boolean" then -- a dictionary of nginx succeeds with true, nil, false
      return callback_results.failure(...)
    end
  elseif first then
    if callback_results.is_command(first) and first.code ~= 0 then
      return ("a command exited with status %s"):format(first.code)
    end
  elseif first == nil and type(code) == "number" and (rawequal(message, "exit") or rawequal(message, "signal")) then
    -- of os.execute
    return ("a command %s %d"):format(message == "exit" and "exited with status" or "was killed by signal", code)
  elseif first == nil then
    return rawequal(message, false) and ONLY_FALSE or message, code
  elseif not is_answer(message, code) then
    return message or select("#", ...) > 0 and ONLY_FALSE .. ", nil" or ONLY_FALSE, code -- the second is from xpcall
  end
  return nil
end

--- As `failure`, for a function that is not a job: its `false` is a failure only with a message.
---@param ... any
---@return any message
function callback_results.message(...)
  local message = callback_results.failure(...)
  return not rawequal(message, ONLY_FALSE) and message or nil
end

--- Raises the `message` among the results, or else returns them.
---@param ... any
---@return any ...
function callback_results.raise_failure(...)
  local message = callback_results.message(...)
  if message then
    error(message, 0)
  end
  return ...
end

--- Returns the results with which a function ends `source:each`. After nil and a message, `each` continues, so the
--- message is logged.
---@param source table  a stream, a live value or settings
---@param ... any
---@return any ...
function callback_results.of_each(source, ...)
  if not is_nil(...) then
    return ...
  end
  local message = callback_results.message(...)
  local runtime, connection = ignored.find_log(message and source)
  local task = runtime and runtime:current()
  if runtime and not (task and task:cut_short()) then
    local log = connection or runtime
    log:log("warning", ("the function of each has failed (%s): %s"):format(escape.line(tostring(source)),
      escape.line(readable.words(tostring(message)))))
  end
end

return callback_results
