--- What live values and caches share: a state that follows the server by way of a persistent
--- watch, knows whether it is the newest, counts its revisions and wakes who waits for the next.
---
--- The state hangs on the session, the user holds a handle. A handle that was dropped ends the
--- state some time after it has been collected.
---
--- The state's `stale` is what its own task has found out. The handle's also follows the clock, because that task may
--- not have run: see scheduler/uv_refresher.lua.
local core = require "zklua.core"
local in_order = require "zklua.base.in_order"
local nodes = require "zklua.client.nodes"
local streams = require "zklua.client.stream"
local updater = require "zklua.client.mirror.updater"
local versions = require "zklua.client.mirror.versions"
local warn_if_forked = require "zklua.client.fork_warning"
local wrong = require "zklua.base.wrong"

local LEASE_REUSE = 0.1 -- seconds for which reads of `stale` do not ask the session again

local Mirror = {}
Mirror.__index = Mirror

local M = {}

local function nothing() end

--- A state that knows nothing yet, for who feeds it; `what` is what messages call it.
function M.state(runtime, path, what)
  return setmetatable({
    runtime = runtime,
    path = path,
    what = what,
    stale = true,
    stale_since = core.now(),
    refresh = nothing, -- every read of the handle calls it first
    is_unseen = false, -- a refresh has made a revision, and the program has not had `data` since
    versions = versions.new(runtime),
    revision = 0,
    waiters = {},
    handles = {}, -- event of a waiter -> the handle that it waits in
    waits = 0, -- so far
  }, Mirror)
end

--- Returns the function to call before each read from memory. It refreshes, and warns in a forked child.
---@param client zklua.Client
---@param state table|nil  no warning once it has ended
---@return zklua.Refresh
function M.reader(client, state)
  local refresher = client.runtime.scheduler.refresher
  if not refresher then
    return nothing
  end
  local connection = client.connection
  local function check_fork()
    if not (state and state.ended) then
      warn_if_forked(connection)
    end
  end
  return refresher.reader(connection.session.forks, check_fork)
end

--- One for `path` of `client`'s view, with a queue of what its watch says.
function M.new(client, path, recursive, what)
  local connection = client.connection
  local queue = streams.new_queue(connection.runtime)
  queue.connection, queue.prefix, queue.recursive = connection, client.prefix, recursive
  queue.path = nodes.full_path(client, path)
  queue.without_children, queue.state_only = true, true
  local self = M.state(connection.runtime, path, what)
  self.connection, self.client, self.queue, self.refresh = connection, client, queue, M.reader(client, self)
  local runtime = connection.runtime
  local refresher = runtime.scheduler.refresher
  if refresher then
    function refresher.has_keepalive()
      return runtime.kept ~= nil
    end
    self.refresher, queue.refresher, self.leased_until = refresher, refresher, 0
    self.stop_refreshes = refresher.add_user()
  end
  self.unobserve = connection:observe(function()
    if not connection.session.connected then
      self:mark_stale()
    end
  end)
  return self
end

--- Reads of the handle no longer refresh: a recipe makes several of them and needs one view.
function Mirror:hold_still()
  self.refresh = nothing
end

--- Returns `value`. From now on no read refreshes during a `for` over it.
function Mirror:iterable(value)
  if self.refresher then
    self.refresher.iterables[value] = true
  end
  return value
end

-- If the clock shows that the state is out of date, returns when it was last known to be current: input has been unread
-- or a watch event unapplied for too long, or the session's lease has run out.
local function overdue_since(self)
  local refresher = self.refresher
  if not refresher then
    return nil
  end
  local now, since = core.now(), self.behind_since or self.queue.since or refresher.polled_at
  if now - since > refresher.limit then
    return since
  elseif now < self.leased_until then
    return nil
  end
  local session = self.connection.session
  if session:forked() then
    return since
  end
  local ends = self.connection.state == "connected" and session:valid_until() or 0 -- 0: it has no lease yet
  self.leased_until = math.min(ends, now + LEASE_REUSE)
  return ends > 0 and ends <= now and ends - session.timeout or nil
end

-- When the state was last known to be current; nil if it is now.
local function stale_since(self)
  if self.stale then
    return self.stale_since
  end
  return overdue_since(self)
end

--- The state may differ from the server's from now on.
function Mirror:mark_stale()
  if not self.stale then
    self.stale, self.stale_since = true, overdue_since(self) or core.now()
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
  local is_refreshing = self.refresher and self.refresher.is_refreshing
  self.is_unseen, self.view = is_refreshing or self.is_unseen, is_refreshing and self.view -- see mirror/fields.lua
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
  if self.stop_refreshes then
    self.stop_refreshes()
  end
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
  if self.connection and not self.ended then
    warn_if_forked(self.connection)
  end
  while self.revision == seen or self.ended and self.ended[2] == "CLOSED" do -- a close also drops an unseen change
    if self.ended then
      self.runtime:break_spin()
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

-- Seconds that the handle has been stale for; nil if it is not.
local function stale_for(handle)
  local since = handle.stale and stale_since(handle._state)
  return since and core.now() - since or nil
end

-- "live value /a: "42", stale for 3 s"
local function describe(handle)
  local state, seconds = handle._state, stale_for(handle)
  return ("%s %s: %s%s"):format(state.what, state.path, state:describe(), state.ended and ", closed"
    or seconds and (", stale for %.0f s"):format(seconds) or "")
end

--- What the user holds: `methods`, and of the state what `shown` names, which is read only: a field
--- of his own in its place would hide it for good. `find(key)` gives the state, where nobody keeps it up
--- to date but who looks at it. A function in `shown` reads its field from the state.
function M.handle(state, methods, shown, find)
  local handle = { _state = not find and state or nil }
  handle._guard = not find and state.runtime:when_dropped(function()
    state:finish("CLOSED: garbage-collected", "CLOSED")
  end) or nil
  local index = setmetatable({}, { -- a method is found without a call
    __index = function(_, key)
      local read = shown[key]
      if read and read ~= true then
        return (read(find and find(key) or state, key)) -- it counts on this frame
      elseif read and find then
        return find(key)[key]
      elseif read then
        state.refresh()
        if key == "stale" then
          state.view = false -- the answer is about the newest revision
          return stale_since(state) ~= nil
        end
        return state[key]
      end
      return key == "_state" and find(key) or nil
    end,
  })
  for name, method in pairs(methods) do
    index[name] = method
  end
  return setmetatable(handle, {
    __index = index,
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
    return stale_for(self) or 0
  end,
  --- Stops following; what is known stays.
  close = function(self)
    local state = self._state
    state:finish(("CLOSED: the %s %s was closed"):format(state.what, state.path), "CLOSED")
    return true
  end,
}

return M
