--- Values on their way from tasks to tasks, first in, first out; no more than `size` of them lie
--- between, so that whoever is faster waits for the other side.
---
--- Two events, one for each side. An event remembers one `set` at most, so who was let through and
--- finds that there is more to be had lets in the next.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local is_nil = require "zklua.base.is_nil"
local wrong = require "zklua.base.wrong"

local Channel = {}
Channel.__index = Channel

local M = {}

---@param size integer|nil  default 1
function M.new(runtime, size)
  size = size or 1
  check.value(size, "limit", "size")
  if size < 1 then
    wrong("size must be at least 1")
  end
  return setmetatable({ _runtime = runtime, _size = size, _values = {}, _head = 1, _tail = 1,
    _came = runtime:event(true), _left = runtime:event(true) }, Channel)
end

local function count(self)
  return self._tail - self._head
end

Channel.__len = count

-- Waits until `ready(self)`: true, or nil, message, code. A cancelled task is told so even where it
-- need not wait, and one that finds the channel closed passes that on.
local function await(self, event, ready, what, timeout)
  local deadline = self._runtime:deadline(timeout)
  local task, message, code = self._runtime:waiter("channel:" .. what)
  local taker = what == "take" and task.root
  while taker and not taker.takes_jobs do -- see nginx/step_down.lua
    taker.takes_jobs, taker = true, taker.group and taker.group.owner.root
  end
  if what == "take" and self._runtime.kept and not code and self._runtime.kept:hold(task, deadline) then
    message, code = task:interrupted()
  end
  while not code and not ready(self) do
    if self._closed then
      event:set()
      return nil, ("CLOSED: the channel was closed (%s)"):format(what), "CLOSED"
    end
    local woken
    woken, message, code = event:wait_until(deadline)
    if woken == false and not ready(self) then
      return nil, ("TIMEOUT: timed out after %g s (channel:%s)"):format(timeout, what), "TIMEOUT"
    end
  end
  return not code or nil, message, code
end

local function has_room(self)
  return not self._closed and count(self) < self._size
end

local function has_value(self)
  return count(self) > 0
end

--- Waits for room, at most `timeout` seconds.
---@return true|nil, string|nil message, string|nil code
function Channel:put(value, timeout)
  if is_nil(value) then
    wrong("value must not be nil, because take returns nil on failure")
  end
  local ok, message, code = await(self, self._left, has_room, "put", timeout)
  if ok then
    self._values[self._tail] = value
    self._tail = self._tail + 1
    self._came:set()
    if has_room(self) then
      self._left:set()
    end
  end
  return ok, message, code
end

--- Waits for a value, at most `timeout` seconds.
function Channel:take(timeout)
  local ok, message, code = await(self, self._came, has_value, "take", timeout)
  if not ok then
    return nil, message, code
  end
  local value = self._values[self._head]
  self._values[self._head] = nil
  self._head = self._head + 1
  self._left:set()
  if has_value(self) or self._closed then
    self._came:set()
  end
  return value
end

--- For the generic for, which passes a state and a control value.
function Channel.__call(self)
  return (self:take())
end

--- Nothing can be put any more; what is in it can still be taken.
function Channel:close()
  self._closed = true
  self._came:set()
  self._left:set()
  return true
end

function Channel:__tostring()
  return ("channel, %d of %g values%s"):format(count(self), self._size,
    self._closed and ", closed" or "")
end

colon(Channel, "channel")

return M
