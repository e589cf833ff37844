--- Warns when a callback returns a failure that the library takes for success, or a value that it drops. The meaning of
--- the results never changes: see "What a callback returns" in docs/developing/basics.md.
local escape = require "zklua.base.escape"
local ignored = require "zklua.base.ignored"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"

local PERIOD, WARNINGS_MAX = 60, 10 -- seconds, and the warnings of one client in that time
local LIBRARY = debug.getinfo(1, "S").source:match("^(.*[/\\])[^/\\]*[/\\][^/\\]*$")
local FAIL = "; to fail it, return nil and the message, or raise an error"

-- What has happened, and the fix. With `only_nil`, the caller of the library sees any other result.
local KINDS = {
  item = { "item %s is acknowledged" .. FAIL },
  once = { "the run of %s is recorded as a success" .. FAIL },
  task = { "task %s is done" .. FAIL, drop = 'task %s has the result ""; return a string as the first value' },
  entry = { "%s counts as processed; to have it delivered again, raise an error" },
  shard = { "this member keeps item %s without working on it; retry in the function, or raise an error" },
  check = { "the version of settings %s is accepted; to reject it, return nil and the message" },
  each = { "each continues (%s); to stop it, return a value other than nil, or raise an error", only_nil = true },
  update = { "c:update succeeds and leaves %s unchanged; to fail it, raise an error", only_nil = true },
  callback = { "the results of %s are ignored; handle the failure, or raise an error" },
}

local returned = {}

local function words(value)
  local is_plain = type(value) == "table" and not getmetatable(value)
  local _, text = pcall(tostring, is_plain and (value.message or "a table") or value)
  return escape.line(readable.words(type(text) == "string" and text or "?"))
end

local function has(value, field)
  return type(value) == "table" and rawget(value, field)
end

-- Describes the failure among some results. It may follow the `true` of pcall, zk.timeout, lock:with and the like.
local function failure_in(first, ...)
  local message, code = ...
  if first == true then
    local failure = failure_in(...)
    return failure and "true, " .. failure
  elseif first then
    return has(first, "signal") and type(first.code) == "number" and first.code ~= 0
      and ("the exit status %s of a command (pass check = true to zk.run)"):format(first.code)
  elseif message == nil or type(message) == "boolean" or has(message, "czxid") or first == false
    and (code == "NONODE" or code == "LOST" or type(message) == "string" and message:find(reasons.RAN, 1, true)) then
    return nil -- an answer, as of c:exists, held:sleep and once:run
  end
  return ('%s, "%s"%s'):format(tostring(first), words(message), type(code) == "number" and ", " .. code or "")
end

-- Describes the value among a task's results, unless it only confirms a write, a transaction or a command.
local function value_in(first, ...)
  if first == true then
    local value = value_in(...)
    return value and "true, " .. value
  end
  local is_receipt = has(first, "czxid") or has(has(first, 1), "op") or first == "exit" or io.type(first)
    or has(first, "signal") and (first.stdout or "") == ""
  return first and not is_receipt and "a " .. type(first)
end

-- Starts a period. The count of the warnings that it suppresses is logged when it ends, or when the client closes.
---@param runtime zklua.Runtime
---@param log any  a connection, or the runtime
---@return { keys: table<string, true>, size: integer, count: integer, last: string|nil }
local function start_period(runtime, log)
  local period = { keys = {}, size = 0, count = 0 }
  local function flush()
    if period.count > 0 then
      log:log("warning", ("%d more such results were not logged; the last: %s"):format(period.count, period.last))
      period.count = 0
    end
  end
  local off = log.observers and log.observers:add(function(state) return state == "closed" and flush() end)
  runtime:daemon(function()
    runtime:sleep(PERIOD)
    log.result_warnings = nil
    flush()
    return off and off()
  end)
  log.result_warnings = period
  return period
end

local function warn(owner, fn, what, effect, name)
  local runtime, connection = ignored.find_log(owner)
  local info, task = debug.getinfo(fn, "S"), runtime and runtime:current()
  if not runtime or task and task:cut_short() or info.source:sub(1, #LIBRARY) == LIBRARY then
    return -- it was asked to stop, or is not the program's function
  end
  local log = connection or runtime ---@type any
  local place = ("%s:%d"):format(words(info.short_src), info.linedefined)
  local period = log.result_warnings or start_period(runtime, log)
  local message = ("%s: the function returned %s, but %s"):format(place, what, effect:format(words(name)))
  if period.keys[place .. effect] or period.size == WARNINGS_MAX then
    period.count, period.last = period.count + 1, message
  else
    period.keys[place .. effect], period.size = true, period.size + 1
    log:log("warning", message)
  end
end

--- Checks the results of `fn`, which the caller takes for success, and returns them.
---@param owner table  a client, or another owner as in ignored.lua
---@param kind "item"|"once"|"task"|"entry"|"shard"|"check"|"each"|"update"|"callback"
---@param fn function  the program's own function, not a wrapper
---@param name any  of the job; converted to text only for a warning
---@param ... any
---@return any ...
function returned.check(owner, kind, fn, name, ...)
  local rule, first = KINDS[kind], ...
  local failure = (first == nil or not rule.only_nil) and failure_in(...)
  local what = failure or rule.drop and type(first) ~= "string" and type(first) ~= "number" and value_in(...)
  if what then
    warn(owner, fn, what, failure and rule[1] or rule.drop, name)
  end
  return ...
end

return returned
