--- Combines the pending changes of one counter node into one write.
---
--- All handles and views of a connection share one writer for a path, which exists only while calls wait. It is a task
--- of the library, so a caller can time out, be cancelled or be killed by its host without affecting the others. It
--- reads the node, applies the waiting calls to the data in their order of arrival, and writes the last result.
local by_caller = require "zklua.base.by_caller"
local closing = require "zklua.base.closing"
local in_order = require "zklua.base.in_order"
local nodes = require "zklua.client.nodes"
local retry = require "zklua.contender.retry"
local update_backoff = require "zklua.client.update_backoff"
local updates = require "zklua.client.update"

local PAUSE = 0.05 -- seconds, at most, before the next attempt after a failed request
local CREATE = { create = true }

---@class zklua.counter.Writer
---@field client zklua.Client  of the first call
---@field path string  in that client's view
---@field full string
---@field calls table<zklua.counter.Call, integer>  those that wait, with their numbers of arrival
---@field arrivals integer
---@field update zklua.Update
---@field task zklua.Task|nil  set once it has started

---@class zklua.counter.Call
---@field writer zklua.counter.Writer
---@field waiter zklua.Task  the task that waits
---@field path string  in the caller's view
---@field apply fun(data: string): string|nil, any, string|nil
---@field deadline number
---@field is_spare boolean  it may be applied twice
---@field is_in_write boolean  it is part of the current attempt's write
---@field was_lost boolean  an earlier write of a spare call may have been applied
---@field is_done boolean
---@field value number|nil
---@field message string|nil
---@field code string|nil
---@field off_gone function|nil  takes off the `if_gone` handler
---@field off_state function|nil  takes off the observer of a fail_fast call
local Call = {}
Call.__index = Call

local writers = {}

--- Takes the call from its writer. The last one ends the writer, which withdraws a request that is not sent yet.
function Call:close()
  local writer = self.writer
  writer.calls[self] = nil
  if self.off_gone then
    self.off_gone()
  end
  if self.off_state then
    self.off_state()
  end
  local all = assert(writer.client.connection.counter_writers)
  if not next(writer.calls) and all[writer.full] == writer then
    all[writer.full] = nil
    writer.task:cancel("CANCELLED: no call waits for the counter")
  end
end

local function is_in_flight(call)
  return call.is_in_write and call.writer.update.is_sent
end

-- The writer -----------------------------------------------------------------

---@param call zklua.counter.Call
local function finish(call)
  call.is_done = true
  call.writer.calls[call] = nil
  call.waiter.wake:set()
end

---@param call zklua.counter.Call
---@param op string
---@param message string|nil
---@param code string|nil
local function fail(call, op, message, code)
  local writer = call.writer
  if call.path ~= writer.path then -- the message has the path of another view
    message = select(2, writer.client.connection:failed(assert(code), nil, op, call.path))
  end
  call.value, call.message, call.code = nil, message, code
  finish(call)
end

-- Applies the waiting calls to `data`. Returns them, and the new data unless all were rejected. A call that is about
-- to return by itself is left out. Spare calls get writes of their own, which need no permission below /zookeeper.
---@param self zklua.counter.Writer
---@param data string
---@return zklua.counter.Call[] batch, string|nil changed
local function combine(self, data)
  local batch, now, changed = {}, self.client.runtime:now(), nil
  for _, call in ipairs(in_order(self.calls)) do
    if call.is_spare == (batch[1] or call).is_spare and now < call.deadline
      and self.update.contention:has_time(call.deadline) and not call.waiter:interrupted() then
      local new, result, code = call.apply(changed or data)
      call.value, call.message, call.code = new and result, not new and result or nil, code
      call.is_in_write, changed, batch[#batch + 1] = new ~= nil, new or changed, call
    end
  end
  return batch, changed
end

-- One read and one write. Returns false if the write has to be repeated, and nil if a request has failed.
---@param self zklua.counter.Writer
---@return zklua.Stat|boolean|nil written
local function attempt(self)
  local update, arrivals = self.update, self.arrivals
  local data, stat, code = update:read()
  if not data then
    for _, call in ipairs(retry.passes(self.client, code) and {} or in_order(self.calls)) do
      if self.calls[call] <= arrivals then
        fail(call, "get", stat --[[@as string]], code)
      end
    end
    return nil
  end
  ---@cast stat -string
  local batch, changed = combine(self, data)
  local written, message = batch[1] and true, nil ---@type zklua.Stat|boolean|nil, string|nil
  if changed then
    written, message, code = update:write(changed, stat, not batch[1].is_spare or by_caller)
  end
  for _, call in ipairs(batch) do
    local number, has_failed = self.calls[call], written == nil and call.is_in_write
    call.is_in_write, call.was_lost = false, call.was_lost or has_failed
    -- A rejection holds if the write has confirmed the data, or if they were read after the call began.
    if number and written and (changed or number <= arrivals) then
      finish(call)
    elseif number and has_failed and not (call.is_spare and retry.passes(self.client, code)) then
      fail(call, "set", message, code)
    elseif number and not self.client.connection.session.connected then
      call.waiter.wake:set() -- for fail_fast
    end
  end
  return written
end

local function earliest_deadline(self)
  local deadline = math.huge
  for call in pairs(self.calls) do
    if self.update.contention:has_time(call.deadline) then
      deadline = math.min(deadline, call.deadline)
    end
  end
  return deadline
end

---@param self zklua.counter.Writer
local function run(self)
  while next(self.calls) do
    local written = attempt(self)
    if written == false then
      self.update.contention:pause(earliest_deadline(self))
    elseif not written and next(self.calls) then
      self.client.runtime:sleep(retry.jitter(PAUSE))
    end
  end
end

-- Also runs when the writer has raised an error or the host has killed it.
---@param self zklua.counter.Writer
local function ended(self)
  local all = assert(self.client.connection.counter_writers)
  if all[self.full] == self then
    all[self.full] = nil
  end
  for _, call in ipairs(in_order(self.calls)) do
    local op = is_in_flight(call) and "set" or "get"
    fail(call, op, select(2, self.client.connection:failed("CANCELLED", nil, op, call.path)))
  end
end

---@param client zklua.Client
---@param path string
---@return zklua.counter.Writer
local function writer_of(client, path)
  local connection, full = client.connection, nodes.full_path(client, path)
  connection.counter_writers = connection.counter_writers or {}
  local self = connection.counter_writers[full]
  if not self then
    self = {
      client = client, path = path, full = full, calls = {}, arrivals = 0,
      update = updates.new(client, path, { deadline = client:never(), fail_fast = false }, CREATE),
    }
    self.task = client.runtime:daemon(run, self)
    self.task:on_end(function()
      ended(self)
    end)
    connection.counter_writers[full] = self
  end
  return self
end

-- The caller -----------------------------------------------------------------

---@param call zklua.counter.Call
---@param op string
---@param fail_fast boolean|nil
---@return number|nil value, string|nil message, string|nil code
local function wait(call, op, fail_fast)
  local client = call.writer.client
  local connection, runtime = client.connection, client.runtime
  local began = runtime:now()
  while not call.is_done do
    local is_sent, is_late = is_in_flight(call), runtime:now() >= call.deadline
    local message, code = call.waiter:interrupted()
    if not code and not is_sent and not connection.session.connected and not connection.closed
      and connection.session.alive and (fail_fast or is_late) then
      code = "NOTCONNECTED"
    elseif not code and is_late then
      if call.writer.update.contention:is_to_blame(began) then
        return update_backoff.timeout(op, call.path, is_sent or call.was_lost)
      end
      code = "TIMEOUT"
    end
    if code then
      return connection:failed(code, message, is_sent and "set" or "get", call.path)
    end
    call.waiter:park(call.deadline)
  end
  if call.code then
    return nil, call.message, call.code
  end
  return call.value
end

--- Changes the node at `path`, which is created if it is missing, and returns the call's own value.
---@param client zklua.Client
---@param path string
---@param op string  the method, for messages
---@param apply fun(data: string): string|nil, any, string|nil  returns the new data and the value, or nil, message,
---  code. It must not wait, and may be called several times
---@param options zklua.CallOptions|nil
---@param is_spare boolean|nil  the change may be applied twice
---@return number|nil value, string|nil message, string|nil code
function writers.change(client, path, op, apply, options, is_spare)
  local connection = client.connection
  local deadline, fail_fast = connection:limits(options)
  -- Without fail_fast, the writer settles the connection, and continues on a new session.
  local waiter, message, code = connection:enter(op, path, fail_fast and deadline or nil, fail_fast)
  if not waiter then
    return nil, message, code
  end
  connection.session:check_process()
  local writer = writer_of(client, path)
  local call = setmetatable({
    writer = writer, waiter = waiter, path = path, apply = apply, deadline = deadline, is_spare = is_spare or false,
    is_in_write = false, was_lost = false, is_done = false, value = nil, message = nil, code = nil,
  }, Call)
  writer.arrivals = writer.arrivals + 1
  writer.calls[call] = writer.arrivals
  call.off_gone = client.runtime:if_gone(call.close, call)
  if fail_fast then
    call.off_state = connection:observe(function()
      waiter.wake:set()
    end)
  end
  return closing(call, wait, call, op, fail_fast)
end

--- Whether other clients' writes have kept this connection's changes of `path` waiting for most of the time since
--- `began`.
---@param client zklua.Client
---@param path string
---@param began number
---@return boolean
function writers.is_contended(client, path, began)
  local writer = (client.connection.counter_writers or {})[nodes.full_path(client, path)]
  return writer ~= nil and writer.update.contention:is_to_blame(began)
end

return writers
