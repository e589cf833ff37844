--- What `queue:each` does: takes items, calls a function with each, and sees to what becomes of them.
---
--- A try is counted before it begins, beside the item, since the worker may die of it. One that was
--- stopped from outside, or by a lapse of its lease, takes its count back: the item had no part in that.
local admit = require "zklua.recipes.queue.admit"
local attempt = require "zklua.recipes.attempt"
local bookkeeping = require "zklua.contender.bookkeeping"
local counts = require "zklua.recipes.queue.tries"
local faults = require "zklua.recipes.queue.faults"
local flags = require "zklua.task.flag"
local graces = require "zklua.client.grace"
local outage = require "zklua.contender.outage"
local retry = require "zklua.contender.retry"
local returned = require "zklua.base.returned"
local running = require "zklua.contender.running"

local unpack = table.unpack or unpack
local PAUSE = 1 -- seconds; an item that fails at once would else be tried all the time
local BACKOFF_MAX, JITTER = 3600, 0.25 -- seconds, and the share of a delay that is added at random
local ISOLATE = 300 -- seconds; see admit.lua
local LAST = 5 -- seconds that a worker which is stopped has for what it has in hand
local KEPT_MAX, KEPT_PAUSE = 100, 10 -- items in `keep` at which no more are taken; seconds between its tries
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

local M = {}

-- step(item, ...), once more out of reach of cancellation if that was in the way.
local function settle(item, step, ...)
  local runtime = item._client.runtime
  local ok, message, code = step(item, ...)
  if not ok and runtime:current():interrupted() then
    if item.lost then
      bookkeeping(item, LAST, step, item, ...)
    else
      runtime:shield(runtime.timeout, runtime, LAST, step, item, ...)
    end
  end
  return ok, message, code
end

-- Keeps an item whose job must not run again, and repeats its last step in another task. If that has not succeeded when
-- the pool ends, `each` fails.
---@param pool zklua.QueuePool
local function keep(pool, item, step, why, message, code)
  local connection = item._client.connection
  local told = ("item %s cannot be %s: %s"):format(item._path, why and "dead-lettered" or "acknowledged", message)
  connection:log("warning", told .. "; correct that while this worker runs, which keeps trying")
  if item._on_end then
    item._on_end()
  end
  pool.kept, item._on_end = pool.kept + 1, nil
  pool.group:spawn(function()
    repeat
      local is_last = pool.ended:wait(KEPT_PAUSE) ~= false
      settle(item, step, why)
    until item._over or is_last
    pool.kept = pool.kept - 1
    if not (item._over or item.lost and pool.queue:_is_closed()) then
      pool.failure = pool.failure or { message = message, code = code }
    end
    if item.lost then
      settle(item, item.release)
    elseif not item._over then
      connection:log("error", told .. "; the item is lost")
    end
  end)
  return true
end

-- Dead-letters an item. If that fails for a leased one, its count prevents another attempt. One without a lease is
-- requeued only if it is too large for any dead letter.
---@param pool zklua.QueuePool
local function put_aside(pool, item, why)
  local ok, message, code = settle(item, item.fail, why)
  if not faults.OF_ITEM[code] then
    return ok, message, code
  elseif item.lost then
    settle(item, item.release)
    return faults.skip(pool.queue, item._node.name, "dead-lettered", message, code)
  elseif code == "LIMIT" and settle(item, item.release) and item._requeued then
    pool.queue._consumer:skip(item._requeued)
    return faults.skip(pool.queue, item._requeued, "dead-lettered", message, code)
  end
  return keep(pool, item, item.fail, why, message, code)
end

-- Whether the failure `why` belongs to a lapse of the item's lease, or of a hold inside the function.
---@param why string
---@return boolean
local function has_lapsed(item, why, grace)
  return running.call(item, grace, outage.lapse_behind, false, why, item._since)[2] ~= nil or item.lost:is_set()
end

-- The delay after the nth failed attempt. It keeps its jitter at the maximum too.
local function backoff(options, nth)
  local most = options.max_backoff or math.max(BACKOFF_MAX, options.backoff * (1 + JITTER))
  local least = math.min(options.backoff * 2 ^ math.min(nth - 1, 100), most / (1 + JITTER))
  return math.max(options.backoff, least * (1 + retry.jitter(JITTER)))
end

-- The pause after a failure. With the options of 0.5 alone, closing the handle does not end it.
local function pause_for(seconds, queue, options)
  if options.backoff or options.drain then
    return queue._closed:wait(seconds)
  end
  return queue._client.runtime:sleep(seconds)
end

-- Releases an item whose attempt does not count.
local function uncount(item, before)
  if item._is_running and item.tries ~= before then
    settle(item, counts.store, before, item._crashes)
  end
  item._is_running = false
  return item:release()
end

-- Sees to one item: true; false if it is skipped; or nil, message, code.
---@param pool zklua.QueuePool
local function work(pool, item)
  local queue, fn, options = pool.queue, pool.fn, pool.options
  local client, tries, before = item._client, options.tries, item.tries
  local is_suspect = item.lost and item._crashes >= (before + 1 == tries and 1 or 2)
  item._has_releaser = true
  graces.check_granted(item, options.grace)
  if tries and before >= tries then
    return put_aside(pool, item, ("tried %d times%s"):format(before,
      item._crashes > 0 and "; the last worker was killed, or lost its session" or " without being acknowledged"))
  elseif item.lost and (not admit(item, options.isolate or ISOLATE, is_suspect)
    or is_suspect and queue:_is_closed()) then
    return item:_release_unused()
  elseif tries or options.backoff then
    local ok, message, code = settle(item, counts.store, before + 1, item._crashes + 1)
    item._is_running = true
    if not ok then
      uncount(item, before)
      if item._count_error or item._counted and code == "NOAUTH" then
        return faults.skip(queue, item._node.name, "counted", message, code)
      end
      return nil, message, code
    end
  end
  pool.on_run()
  local results, why, trace = attempt(item, fn, options.timeout, item.lost and options)
  why = why or client.runtime:current():cut_short() or item.lost and item.lost.reason -- it may not have looked
  local stopped = client.runtime:current():interrupted()
  if not why then
    if not item._over then -- otherwise the function has decided what becomes of it
      returned.warn(client, "item", fn, item._path, unpack(results, 2, results.n))
    end
    local ok, message, code = settle(item, item.done)
    if faults.OF_ITEM[code] and code ~= "NOAUTH" then -- only the parents' ACLs can forbid a delete
      return keep(pool, item, item.done, nil, message, code)
    end
    return ok, message, code
  elseif item.lost and (stopped or has_lapsed(item, why, options.grace)) then
    return uncount(item, before)
  end
  local told = ("item %s has failed: %s"):format(item._path, trace or why)
  if options.backoff then -- each retry has another path
    told = ("attempt %d%s: %s"):format(before + 1, tries and (" of %d"):format(tries) or "", told)
  end
  if not results[1] and not stopped then
    client.connection:report(why, told)
  else
    client.connection:log("warning", told)
  end
  if options.drain then
    client.runtime:sleep(0) -- the signal that has stopped the function's command may not have been read yet
  end
  if options.is_draining and item.lost then
    return uncount(item, before)
  elseif not item.lost or tries and item.tries >= tries then
    return put_aside(pool, item, why)
  elseif options.backoff then -- the delay is stored first, so that it survives a crash during the pause
    local pause = math.max(0, options.pause or 0)
    item:release({ delay = pause + backoff(options, before + 1) }) -- after a TIMEOUT it continues in the background
    pause_for(pause, queue, options)
    return true
  elseif item._is_running then -- a crash during the pause is not this item's
    item._is_running = not counts.store(item, item._count)
  end
  pause_for(options.pause or PAUSE, queue, options)
  return item:release()
end

--- As `queue:take`, for a caller that stops working at EMPTY. During a wait, a hung server looks like a queue to which
--- nothing is added, so the server must answer a read after it. If that takes a reconnection, the queue is read again.
--- An item with a fault is skipped.
---@param queue zklua.WorkedQueue
---@param wait number|nil  seconds; default: no limit
---@return zklua.Item|nil item, string|nil message, string|nil code
function M.take(queue, wait)
  local client = queue._client
  local began = wait and client.runtime:now()
  local item, message, code = queue:_take(wait or math.huge)
  local fault = code and queue._consumer and queue._consumer.fault
  if fault and fault.message == message then
    message, code = select(2, faults.skip(queue, fault.name, "taken", message, code))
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
  elseif client.connection.connected_at ~= connected_at then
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

-- One task's share: true at the end of the work, or nil, message, code. After `wait` seconds without an item, a task
-- leaves only if no other is busy. The one that has finished last then waits for the whole pool.
---@param pool zklua.QueuePool
local function share(pool)
  local queue, wait = pool.queue, pool.options.wait
  local runtime, is_spare = queue._client.runtime, false
  local deadline = wait and runtime:now() + wait
  while true do
    local suspect = queue._consumer and queue._consumer.attempts.suspect
    if suspect then
      suspect:wait() -- an item that is taken now could not start
    end
    local item, message, code
    if pool.kept >= KEPT_MAX then
      message, code = ("LIMIT: %d items cannot be acknowledged or dead-lettered"):format(pool.kept), "LIMIT"
    elseif is_spare and pool.busy > 0 then
      item, message, code = runtime:scope(stand_by, pool)
    else
      item, message, code = M.take(queue, deadline and deadline - runtime:now())
    end
    if item then
      local before, ok = item.tries, nil
      pool.busy = pool.busy + 1
      ok, message, code = work(pool, item)
      pool.busy = pool.busy - 1
      if wait and (ok ~= false and not WAITS[code] or item.tries ~= before) then -- otherwise it has not run
        deadline, is_spare = runtime:now() + wait, false
      end
    end
    local left = WAITS[code] and (deadline and pool.busy == 0 and deadline - runtime:now() or math.huge)
    if code == "EMPTY" and pool.busy == 0 or queue:_is_closed() then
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
  local failure = pool.failure or not (pool.has_run or queue:_is_closed()) and faults.last(queue)
  faults.clear(queue)
  if not ok then
    return nil, message, code
  elseif failure then
    return nil, failure.message, failure.code
  end
  return true
end

return M
