--- A class of streams: whoever gives it `next(self, timeout)` and `close(self)` has the other ways
--- to read one, too: `for value in stream do`, `stream:each(fn)` and `local stream <close>`.
local check = require "zklua.base.check"
local closing = require "zklua.base.closing"
local ignored = require "zklua.base.ignored"
local is_nil = require "zklua.base.is_nil"
local returned = require "zklua.base.callback_results"

local unpack = require("zklua.base.compat").unpack

-- The codes at which a `for` loop ends without an error: the stream or its client has ended, or the task must stop.
local ENDS = { CLOSED = true, SESSIONEXPIRED = true, CANCELLED = true, TIMEOUT = true, LOST = true }

local function each(stream, fn)
  fn = assert(ignored.find_log(stream)):with_rollback(fn)
  while true do
    local value, message, code = stream:next()
    if value == nil then
      return nil, message, code
    end
    local results = { returned.of_each(stream, fn(value)) }
    if not is_nil(results[1]) then
      return unpack(results)
    end
  end
end

---@return table
return function()
  local Class = {}
  Class.__index = Class

  -- A generic for passes a state and a control value.
  function Class.__call(self)
    local value, message, code = self:next()
    if code and not ENDS[code] then
      error(message, 2)
    end
    return value
  end

  function Class.__close(self)
    self:close()
  end

  --- Calls fn(value) for each until it returns something other than nil, and returns that. Closes
  --- the stream on every way out.
  function Class:each(fn)
    check.value(fn, "function", "fn")
    return closing(self, each, self, fn)
  end

  return Class
end
