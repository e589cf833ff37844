--- A stream of the states of something that a cache follows: the present one, then each that differs from the
--- one before.
---
--- What comes and goes between two readings is not seen; the last state always is. Lost connections and new
--- sessions are the cache's affair.
local colon = require "zklua.base.colon"
local in_order = require "zklua.base.in_order"
local mirrors = require "zklua.client.mirror"
local stream_class = require "zklua.base.stream_class"

local Changes = stream_class()

local M = {}

---@param of table  whose states they are
---@param cache zklua.Cache
---@param read fun(): any  the state: the same value again where nothing has changed
---@param shared boolean|nil  the cache goes on when the stream ends
function M.new(of, cache, read, shared)
  local stream = setmetatable({ _of = of, _cache = cache, _read = read, _shared = shared, _waits = 0,
    _refresh = mirrors.reader(of._client), _scopes = setmetatable({}, { __mode = "k" }) }, Changes)
  return stream, nil, nil, stream
end

local function await(scope, self, timeout)
  local cache, state = self._cache, self._cache._state
  local deadline = state.runtime:deadline(timeout)
  self._waits = self._waits + 1
  self._scopes[scope] = self._waits
  local ok, message, code = cache:ready(timeout)
  while ok do
    if self._closed then
      return nil, scope.message, scope.code
    elseif state.ended and state.ended[2] == "CLOSED" then
      state.runtime:break_spin()
      return nil, state.ended[1], "CLOSED"
    elseif self._revision ~= state.revision then
      local revision = state.revision
      local value = self._read() -- if this raises, the next call reads again
      self._revision = revision
      if value ~= self._last then
        self._last = value
        return value
      end
    end
    ok, message, code = state:wait_change(self._revision, deadline, cache)
  end
  return nil, message, code
end

--- The next state; nil, message, code at the end or when `timeout` is over.
function Changes:next(timeout)
  if self._closed then
    return nil, ("CLOSED: the %s were closed"):format(tostring(self)), "CLOSED"
  end
  self._refresh()
  return self._cache._state.runtime:scope(await, self, timeout)
end

function Changes:close()
  if not self._closed then
    self._closed = true
    for _, scope in ipairs(in_order(self._scopes)) do -- those of finished waits ignore it
      scope:cancel(("CLOSED: the %s were closed"):format(tostring(self)), "CLOSED")
    end
    if not self._shared then
      self._cache:close()
    end
  end
  return true
end

function Changes:__tostring()
  return "changes of " .. tostring(self._of)
end

colon(Changes, "changes")

return M
