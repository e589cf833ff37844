--- What live values and caches share: a state that follows the server by way of a persistent
--- watch, knows whether it is the newest, counts its revisions and wakes who waits for the next.
---
--- The state hangs on the session, the user holds a handle. A handle that was dropped ends the
--- state some time after it has been collected.
local core = require "zklua.core"
local in_order = require "zklua.base.in_order"
local nodes = require "zklua.client.nodes"
local streams = require "zklua.client.stream"
local updater = require "zklua.client.updater"
local wrong = require "zklua.base.wrong"

local Mirror = {}
Mirror.__index = Mirror

local M = {}

--- A state that knows nothing yet, for who feeds it; `what` is what messages call it.
function M.state(runtime, path, what)
  return setmetatable({
    runtime = runtime,
    path = path,
    what = what,
    stale = true,
    stale_since = core.now(),
    revision = 0,
    waiters = {},
    handles = {}, -- event of a waiter -> the handle that it waits in
    waits = 0, -- so far
  }, Mirror)
end

--- One for `path` of `client`'s view, with a queue of what its watch says.
function M.new(client, path, recursive, what)
  local connection = client.connection
  local queue = streams.new_queue(connection.runtime)
  queue.connection, queue.prefix, queue.recursive = connection, client.prefix, recursive
  queue.path = nodes.full_path(client, path)
  queue.without_children, queue.state_only = true, true
  local self = M.state(connection.runtime, path, what)
  self.connection, self.client, self.queue = connection, client, queue
  self.unobserve = connection:observe(function()
    if not connection.session.connected then
      self:mark_stale()
    end
  end)
  return self
end

--- The state may differ from the server's from now on.
function Mirror:mark_stale()
  if not self.stale then
    self.stale, self.stale_since = true, core.now()
  end
end

--- Options of a call that lasts as long as the session.
function Mirror:patient()
  return { deadline = self.client:never() }
end

--- The state is the newest, as of an answer that has just come. Not so if a gap waits: what was
--- asked before the connection was lost may be answered by the next one, and says nothing of what
--- else was missed in between.
function Mirror:refreshed()
  if self.connection.session.connected and not self.queue:has("gap") then
    self.stale = false
  end
end

--- Wakes the tasks in `wait_change`.
function Mirror:wake()
  for _, event in ipairs(in_order(self.waiters)) do
    event:set()
  end
end

--- The state has changed: a new revision.
function Mirror:announce()
  self.revision = self.revision + 1
  self:wake()
end

--- Ends the state; the first reason counts.
function Mirror:finish(message, code)
  if self.ended then
    return
  end
  self.ended = { message, code }
  self:mark_stale()
  self.queue.closed = true
  self.queue.event:set()
  streams.stop_listening(self.queue)
  self.unobserve()
  if self.stop_updates then
    self.stop_updates()
  end
  self:wake()
  if self.on_finish then
    self:on_finish()
  end
end

local function stop_waiting(self, event)
  self.waiters[event], self.handles[event] = nil, nil
end

--- Waits for a revision after `seen`. True, or nil, message, CODE. `handle` is not collected
--- meanwhile: who waits in it has not dropped it.
function Mirror:wait_change(seen, deadline, handle)
  local event = self.runtime:event()
  while self.revision == seen or self.ended and self.ended[2] == "CLOSED" do -- a close also drops an unseen change
    if self.ended then
      return nil, self.ended[1], self.ended[2]
    elseif self.refusal and self.revision == 0 then
      return nil, self.error, self.refusal
    end
    self.waits = self.waits + 1
    self.waiters[event] = self.waits
    self.handles[event] = handle
    local off = self.runtime:if_gone(stop_waiting, self, event)
    local woken, message, code = event:wait_until(deadline)
    stop_waiting(self, event)
    if off then
      off()
    end
    if woken == nil then
      return nil, message, code
    elseif not woken then
      return nil, ("TIMEOUT: timed out waiting for its data (%s %s)"):format(self.what, self.path), "TIMEOUT"
    end
  end
  return true
end

updater.attach(Mirror)

-- "live value /a: "42", stale for 3 s"
local function describe(handle)
  local state = handle._state
  return ("%s %s: %s%s"):format(state.what, state.path, state:describe(), state.ended and ", closed"
    or handle.stale and (", stale for %.0f s"):format(core.now() - state.stale_since) or "")
end

--- What the user holds: `methods`, and of the state what `shown` names, which is read only: a field
--- of his own in its place would hide it for good. `find(key)` gives the state, where nobody keeps it up
--- to date but who looks at it.
function M.handle(state, methods, shown, find)
  local handle = { _state = not find and state or nil }
  handle._guard = not find and state.runtime:when_dropped(function()
    state:finish("CLOSED: garbage-collected", "CLOSED")
  end) or nil
  return setmetatable(handle, {
    __index = function(_, key)
      if shown[key] then
        return (find and find(key) or state)[key]
      elseif key == "_state" then
        return find(key)
      end
      return methods[key]
    end,
    __newindex = function(self, key, value)
      if shown[key] then
        wrong(("%s of a %s is read-only: it is updated from the server"):format(key, state.what))
      end
      rawset(self, key, value)
    end,
    __tostring = describe,
    __len = methods.__len,
  })
end

--- Methods that all handles have.
M.methods = {
  --- Seconds since it was last known to be the newest.
  age = function(self)
    return self.stale and core.now() - self._state.stale_since or 0
  end,
  --- Stops following; what is known stays.
  close = function(self)
    local state = self._state
    state:finish(("CLOSED: the %s %s was closed"):format(state.what, state.path), "CLOSED")
    return true
  end,
}

return M
