--- What a task waits for and somebody else sets.
---
--- Auto-reset: each `set` lets one wait through, the oldest; a `set` that nobody waits for is
--- remembered, once. `set` never runs the waiter at once and never fails, so a callback may call
--- it anywhere.
local check = require "zklua.base.check"
local ignored = require "zklua.base.ignored"

local Event = {}
Event.__index = Event

local M = {}

function M.new(runtime)
  return setmetatable({
    runtime = runtime, signalled = false, queue = {}, head = 1, tail = 1,
  }, Event)
end

function Event:set(surplus)
  if surplus then -- checked here, which costs less than colon.lua
    ignored.argument(self, "event:set", 1, surplus)
  end
  local queue = self.queue
  while self.head < self.tail do
    local task = queue[self.head]
    queue[self.head] = nil
    self.head = self.head + 1
    if task then -- false: it gave up
      task.signalled = true
      task.wake:set()
      return true
    end
  end
  self.head, self.tail = 1, 1
  self.signalled = true
  return true
end

--- Forgets a `set` that no task has waited for.
function M.reset(event)
  event.signalled = false
end

local function leave(self, place)
  if place == self.tail - 1 then
    self.queue[place] = nil
    self.tail = place
  else
    self.queue[place] = false
  end
  while self.queue[self.head] == false do
    self.queue[self.head], self.head = nil, self.head + 1
  end
end

--- The task will never go on: what it has waited for is there for the next.
function M.forget(task)
  local event = task.event
  if event and task.signalled then
    event:set()
  elseif event then
    leave(event, task.place)
  end
  task.event = nil
end

local function wait_until(self, deadline)
  local task, message, code = self.runtime:waiter("event:wait")
  if code then
    return nil, message, code
  elseif self.signalled then
    self.signalled = false
    if self.runtime.kept and self.runtime.kept:hold(task, deadline) then
      message, code = task:interrupted()
    end
    if code then
      self:set() -- for another waiter
      return nil, message, code
    end
    return true
  end
  local root, place = task.root, self.tail
  self.queue[place] = root
  self.tail = place + 1
  root.signalled, root.event, root.place = false, self, place
  local given_up
  repeat
    task:park(deadline)
    if not root.signalled then
      message, code = task:interrupted()
      given_up = code or deadline and self.runtime:now() >= deadline
    end
  until root.signalled or given_up
  root.event = nil
  if root.signalled then
    return true
  end
  leave(self, place)
  if code then
    return nil, message, code
  end
  return false
end

-- The event may be set by a watch event that a session has missed during a blocking call.
local function wait_and_catch_up(self, deadline)
  local is_set, message, code = wait_until(self, deadline)
  if is_set == false then
    message, code = select(2, self.runtime:catch_up(true))
    if not code and self.signalled then
      is_set, self.signalled = true, false
    end
  end
  if code then
    return nil, message, code
  end
  return is_set
end

--- Waits at most `timeout` seconds (nil: for ever). True when set, false when time ran out;
--- nil, message, CODE when the task was cancelled.
---@param timeout number|nil
function Event:wait(timeout, surplus)
  if surplus then
    ignored.argument(self, "event:wait", 2, surplus, timeout)
  end
  return (self.runtime.kept and wait_and_catch_up or wait_until)(self, self.runtime:deadline(timeout))
end

--- The same with a point in time on the runtime's clock.
---@param deadline number|nil
function Event:wait_until(deadline, surplus)
  if surplus then
    ignored.argument(self, "event:wait_until", 2, surplus, deadline)
  end
  if deadline ~= nil then
    check.value(deadline, "seconds", "deadline")
  end
  return wait_until(self, deadline)
end

function Event:__tostring()
  return self.signalled and "event, set" or "event, not set"
end

return M
