--- Streams: what happens to a node, or to all below it, in the order in which it happened.
---
--- The stream that the user holds is only a handle; the queue behind it hangs on the session. So
--- a handle that was dropped closes its queue some time after it has been collected.
local nodes = require "zklua.client.nodes"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local emulated_watch = require "zklua.session.old_servers.emulated_watch"
local readable = require "zklua.base.readable"
local stream_class = require "zklua.base.stream_class"
local warn_if_forked = require "zklua.client.fork_warning"
local watches = require "zklua.session.watches"
local wrong = require "zklua.base.wrong"

local M = {}

--- Events a stream keeps for a slow reader; more become one gap.
local QUEUE_MAX = 10000

local OPTIONS = check.kinds({ recursive = "boolean", data = "boolean", children = "boolean" })

-- The queue ------------------------------------------------------------------

local Queue = {}
Queue.__index = Queue

local function new_queue(runtime)
  return setmetatable({
    runtime = runtime, items = {}, head = 1, tail = 1, event = runtime:event(), closed = false,
    waits = {}, -- a wait for the next item -> the handle that it is in
  }, Queue)
end
M.new_queue = new_queue

function Queue:push(item)
  self.items[self.tail] = item
  self.tail = self.tail + 1
  self.event:set()
end

function Queue:size()
  return self.tail - self.head
end

--- Whether an item of this type waits.
function Queue:has(type)
  for i = self.head, self.tail - 1 do
    if self.items[i].type == type then
      return true
    end
  end
  return false
end

function Queue:clear()
  self.items, self.head, self.tail = {}, 1, 1
end

--- Drops the waiting items, and ends every wait for more.
function Queue:close()
  self.closed = true
  self:clear()
  self.event:set()
end

-- Parks until something has come, or the end. True, or nil, message, CODE.
local function await(queue, deadline, what)
  local runtime = queue.runtime
  local task = runtime.kept and runtime.scheduler.waiting() and runtime:current()
  if task and runtime.kept:hold(task, deadline) then -- the handler of the last item has blocked
    local message, code = task:interrupted()
    if code then
      return nil, message, code
    end
  end
  while queue.head == queue.tail do
    if queue.closed then
      queue.event:set() -- for the next task that waits
      runtime:break_spin()
      return nil, "CLOSED: " .. what .. " was closed", "CLOSED"
    end
    local woken, message, code = queue.event:wait_until(deadline)
    if woken == nil then
      return nil, message, code
    elseif not woken and queue.head == queue.tail then
      return nil, "TIMEOUT: timed out waiting for an event (" .. what .. ")", "TIMEOUT"
    end
  end
  return true
end

local function stop_waiting(queue, wait)
  queue.waits[wait] = nil
end

--- The next item; nil, message, CODE. `handle` is not collected meanwhile: who waits in it has not
--- dropped it.
function Queue:next(deadline, what, handle)
  local wait = {}
  self.waits[wait] = handle
  local off = self.head == self.tail and self.runtime:if_gone(stop_waiting, self, wait)
  local ok, message, code = await(self, deadline, what)
  stop_waiting(self, wait)
  if off then
    off()
  end
  if not ok then
    return nil, message, code
  end
  local item = self.items[self.head]
  self.items[self.head] = nil
  self.head = self.head + 1
  return readable.event(item)
end

-- Filled by the connection ------------------------------------------------------

local DATA_TYPES = { created = true, changed = true, deleted = true }

-- Takes an event of the connection, paths within the chroot, unless the hook of a cache keeps it: see cache.lua.
function Queue:receive(event)
  local hook = self.hook
  if not (hook and hook.receive and hook.receive(event)) then
    self:deliver(event)
  end
end

function Queue:deliver(event)
  if self.closed then
    return
  end
  local kind = event.type
  if DATA_TYPES[kind] and self.without_data or kind == "children" and self.without_children then
    return
  end
  local item = { type = kind, zxid = event.zxid, code = event.code }
  item.path = watches.relative(event.path, self.prefix)
  if kind == "closed" then
    self.closed = true
    self.listening = false
  elseif self:size() >= QUEUE_MAX then
    self:clear()
    item = { type = "gap", path = watches.relative(self.path, self.prefix) }
  end
  self.since = self.since or self.refresher and self.refresher.polled_at -- the event is no older; see mirror.lua
  self:push(item)
end

local function stop_listening(queue)
  if queue.listening then
    queue.listening = false
    queue.connection.watches:unlisten(queue.path, queue.recursive, queue)
  end
end

-- The handle -----------------------------------------------------------------

local Stream = stream_class()

--- The next event; calling the stream does the same. After `closed` comes nothing.
function Stream:next(timeout)
  local queue = self._queue
  warn_if_forked(queue.connection)
  return queue:next(queue.runtime:deadline(timeout), "the stream of " .. self.path, self)
end

function Stream:close()
  self:detach()
  local queue = self._queue
  queue:close()
  stop_listening(queue)
  return true
end

function Stream:__tostring()
  local queue = self._queue
  return ("stream of %s, %d events waiting%s"):format(self.path, queue:size(),
    queue.closed and ", closed" or "")
end

--- The stream outlives the task that opened it.
function Stream:detach()
  if self._off then
    self._off()
    self._off = nil
  end
  return self
end

-- The same with one-shot watches, for a server that has no persistent ones.
local function emulate(queue, client, path, deadline)
  local connection, ready, failure = queue.connection, queue.runtime:event(), nil
  queue.listening = true
  emulated_watch.start(connection, queue, function(code)
    failure = code
    ready:set()
  end)
  local woken, message, code = ready:wait_until(deadline)
  if woken and not failure and not queue.closed then
    return true
  end
  stop_listening(queue)
  return client.connection:failed(code or failure or queue.closed and "CLOSED" or "TIMEOUT", message, "watch", path)
end

--- Sets the persistent watch for `queue`, which has connection, path, recursive. Asks again when
--- the connection is lost. True, or nil, message, CODE.
function M.listen(queue, client, path, options)
  local function answer(link, deadline, fail_fast)
    return link:add_watch(queue.path, queue.recursive, deadline, fail_fast)
  end
  -- The listener must be there before the event that follows the answer is looked at.
  local watcher = { op = "watch", queue = queue }
  local ok, message, code = nodes.ask(client, "watch", path, options, nil, true, answer, watcher)
  if code == "UNIMPLEMENTED" and not queue.closed and client.connection.server:lacks("persistent_watches") then
    return emulate(queue, client, path, (client.connection:limits(options)))
  elseif ok then
    return ok
  end
  return nil, message, code
end

-- See Runtime:if_gone.
local function abandoning(queue)
  return function()
    queue.closed = true
    stop_listening(queue)
  end
end

--- c:watch(path, options).
function M.open(client, path, options)
  local call, given = client:limits(options, OPTIONS), options or {}
  if given.recursive and given.children then
    wrong("children cannot be combined with recursive: a recursive watch already reports each child")
  end
  local connection = client.connection
  local queue = new_queue(connection.runtime)
  queue.connection, queue.prefix = connection, client.prefix
  queue.path = nodes.full_path(client, path)
  queue.recursive = given.recursive or false
  queue.without_data = given.data == false
  queue.without_children = given.children == false
  local abandon = abandoning(queue)
  local off = connection.runtime:if_gone(abandon)
  local ok, message, code = M.listen(queue, client, path, call)
  if off then
    off()
  end
  if not ok then
    return nil, message, code
  end
  local stream = setmetatable({ path = path, _queue = queue, _client = client }, Stream)
  stream._guard = connection.runtime:when_dropped(abandon)
  local task = connection.runtime:current()
  if task and task ~= connection.runtime.main and not task.main_chunk then
    -- Weak: the task's list must not keep a stream that was dropped.
    local weak = setmetatable({ stream }, { __mode = "v" })
    stream._off = task:on_end(function()
      if weak[1] then
        weak[1]._off = nil
        weak[1]:close()
      end
    end)
  end
  return stream, nil, nil, stream
end

M.stop_listening = stop_listening
colon(Stream, "stream")

return M
