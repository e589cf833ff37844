--- The tasks of `queue:each`. Each takes items and hands them to worker.lua, until the whole pool is idle.
local faulty_items = require "zklua.recipes.queue.worker.faulty_items"
local flags = require "zklua.task.flag"
local retry = require "zklua.contender.retry"
local work = require "zklua.recipes.queue.worker"

local PAUSE = 1 -- seconds after a refusal
local KEPT_MAX = 100 -- unfinished items (see `keep` in worker.lua) at which no more are taken
local WAITS = { QUOTAEXCEEDED = true, LIMIT = true } -- refusals that pass when there is room again
local LOG_EVERY = 60 -- seconds between two warnings of such a refusal

--- The tasks of one call of `each`.
---@class zklua.QueuePool
---@field queue zklua.WorkedQueue
---@field fn function
---@field options table
---@field group zklua.Group
---@field size integer  its tasks that take items
---@field busy integer  those that have an item
---@field standby table<zklua.Scope, true>  the takes that outlast `wait`, because another task is busy
---@field kept integer
---@field has_run boolean|nil  an item
---@field on_run fun()  called before each attempt
---@field ended zklua.Flag
---@field quiet_until number|nil
---@field failure { message: string, code: string }|nil

---@class zklua.QueueNextTake
---@field take zklua.QueueTake|nil
---@field consumer zklua.QueueConsumer  of that take
---@field reserve fun(is_commit: boolean)  begins it, unless the task is about to stop or to pause
---@field cancel_unused fun(has_stalled: boolean?)  waits for the release of its item, unless the server has stalled

local M = {}

--- As `queue:take`, for a caller that stops working at EMPTY. During a wait, a hung server looks like a queue to which
--- nothing is added, so the server must answer a read after it. If that takes a reconnection, the queue is read again.
--- An item with a fault is skipped.
---@param queue zklua.WorkedQueue
---@param wait number|nil  seconds; default: no limit
---@param reserved zklua.QueueTake|nil
---@return zklua.Item|nil item, string|nil message, string|nil code
function M.take(queue, wait, reserved)
  local client = queue._client
  local began = wait and client.runtime:now()
  local item, message, code = queue:_take(wait or math.huge, reserved)
  local fault = code and queue._consumer and queue._consumer.fault
  if fault and code and fault.message == message then
    message, code = select(2, faulty_items.skip(queue, fault.name, "taken", fault.message, code))
    if not code then
      return M.take(queue, wait and wait - (client.runtime:now() - began))
    end
  end
  if code ~= "EMPTY" or wait <= 0 then
    return item, message, code
  end
  local connected_at = client.connection.connected_at
  local stat, why, failure = client:exists(queue._path)
  if stat == nil then
    return nil, why, failure
  elseif client.connection.connected_at ~= connected_at or faulty_items.last(queue) then
    faulty_items.clear(queue) -- a skipped item may have been repaired or removed
    return M.take(queue, 0)
  end
  return nil, message, code
end

-- Takes an item without a time limit. Returns nothing when another task has left the pool.
---@param scope zklua.Scope
---@param pool zklua.QueuePool
---@return zklua.Item|nil item, string|nil message, string|nil code
local function stand_by(scope, pool)
  pool.standby[scope] = true
  local item, message, code = M.take(pool.queue)
  pool.standby[scope] = nil
  return item, message, not (code == "CANCELLED" and scope.code) and code or nil
end

-- Pauses after a refusal. The tasks spread out, since there may be room for some of them.
---@param pool zklua.QueuePool
---@param seconds number  at most
---@param message string
local function wait_for_room(pool, seconds, message)
  local client = pool.queue._client
  if client.runtime:now() >= (pool.quiet_until or 0) then
    pool.quiet_until = client.runtime:now() + LOG_EVERY
    client.connection:log("warning", ("the worker of queue %s waits and tries again: %s"):format(pool.queue._path,
      message))
  end
  pool.queue._closed:wait(math.min(seconds, PAUSE * (0.5 + retry.jitter(1 + pool.size / 10))))
end

-- Lets the current task begin its next take while it acknowledges an item.
---@param pool zklua.QueuePool
---@return zklua.QueueNextTake
local function new_next_take(pool)
  local queue, self = pool.queue, {}
  local task = assert(queue._client.runtime:current())
  function self.reserve(is_commit)
    local consumer = queue._consumer
    if not (self.take or task.code or queue:_is_closed() or consumer.attempts.suspect or pool.kept >= KEPT_MAX) then
      self.consumer, self.take = consumer, consumer:reserve(queue._id, queue._closed, is_commit)
    end
  end
  function self.cancel_unused(has_stalled)
    if self.take and self.take.is_reserved then
      self.consumer[has_stalled and "abandon" or "cancel"](self.consumer, self.take)
    end
    self.take = nil
  end
  task:on_end(function() self.cancel_unused(true) end) -- after an error
  return self
end

-- One task's share: true at the end of the work, or nil, message, code. After `wait` seconds without an item, a task
-- leaves only if no other is busy. The one that has finished last then waits for the whole pool.
---@param pool zklua.QueuePool
---@return true|nil, string|nil message, string|nil code
local function share(pool)
  local queue, wait = pool.queue, pool.options.wait
  local runtime, is_spare = queue._client.runtime, false
  local deadline, next_take = wait and runtime:now() + wait, new_next_take(pool)
  while true do
    local suspect = queue._consumer and queue._consumer.attempts.suspect
    if suspect or pool.kept >= KEPT_MAX then
      next_take.cancel_unused()
    end
    if suspect then
      suspect:wait() -- an item that is taken now could not start
    end
    local item, message, code
    if pool.kept >= KEPT_MAX then
      message, code = ("LIMIT: %d items cannot be acknowledged or dead-lettered"):format(pool.kept), "LIMIT"
    elseif is_spare and pool.busy > 0 then
      item, message, code = runtime:scope(stand_by, pool)
    else
      item, message, code = M.take(queue, deadline and deadline - runtime:now(), next_take.take)
    end
    next_take.cancel_unused()
    if item then
      local before, ok = item.tries, nil
      pool.busy = pool.busy + 1
      ok, message, code = work(pool, item, next_take.reserve)
      if not ok or queue:_is_closed() then
        next_take.cancel_unused(code == "CANCELLED" and not item._over) -- the acknowledgement has used up its time
      end
      pool.busy = pool.busy - 1
      if wait and (ok ~= false and not WAITS[code] or item.tries ~= before) then -- otherwise it has not run
        deadline, is_spare = runtime:now() + wait, false
      end
    end
    local left = WAITS[code] and (deadline and pool.busy == 0 and deadline - runtime:now() or math.huge)
    if code == "EMPTY" and pool.busy == 0 or queue:_is_closed() and not (item and code) then
      return true
    elseif code == "EMPTY" then
      is_spare = true
    elseif left and left > 0 then
      wait_for_room(pool, left, message)
    elseif code and (code ~= "LOST" or runtime:current():interrupted()) then
      if not retry.renewed(queue._client, code) then
        return nil, message, code
      end
      queue._client.connection:log("warning", message) -- without leases an item may have gone with it
    end
  end
end

---@param pool zklua.QueuePool
local function run_task(pool)
  local done, message, code = share(pool)
  pool.size = pool.size - 1
  if not done and (pool.size == 0 or not WAITS[code]) then -- another task may still find room
    pool.failure = pool.failure or { message = message, code = code }
    pool.group:cancel()
  elseif pool.size == 0 then
    pool.ended:set()
  end
  for scope in pairs(pool.standby) do
    scope:cancel("CANCELLED: the other tasks are idle", "CANCELLED")
  end
end

-- Starts the pool's tasks, or replaces those that have left while it was idle.
---@param pool zklua.QueuePool
local function fill(pool)
  while pool.size < (pool.options.tasks or 1) and not pool.failure do
    pool.size = pool.size + 1
    pool.group:spawn(run_task, pool)
  end
end

--- fn(item) for each, by `options.tasks` at a time. When one of them cannot go on, none can.
---@param runtime zklua.Runtime
---@param queue zklua.WorkedQueue
---@param fn function
---@param options table
---@return true|nil, string|nil message, string|nil code
function M.each(runtime, queue, fn, options)
  local pool = { queue = queue, fn = fn, options = options, size = 0, busy = 0, standby = {}, kept = 0,
    ended = flags.new(runtime) }
  function pool.on_run()
    pool.has_run = true
    fill(pool)
  end
  local ok, message, code = runtime:group(function(group)
    pool.group = group
    fill(pool)
  end)
  local failure = pool.failure or not (pool.has_run or queue:_is_closed()) and faulty_items.last(queue)
  faulty_items.clear(queue)
  if not ok then
    return nil, message, code
  elseif failure then
    return nil, failure.message, failure.code
  end
  return true
end

return M
