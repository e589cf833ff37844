--- What `queue:each` does with one item: calls the function, and sees to what becomes of the item.
---
--- A try is counted before it begins, beside the item, since the worker may die of it. One that was
--- stopped from outside, or by a lapse of its lease, takes its count back: the item had no part in that.
local admit = require "zklua.recipes.queue.worker.isolate"
local attempt = require "zklua.recipes.attempt"
local bookkeeping = require "zklua.contender.held.final_writes"
local counts = require "zklua.recipes.queue.worker.attempt_counts"
local failures = require "zklua.recipes.queue.worker.failures"
local faults = require "zklua.recipes.queue.worker.faulty_items"
local graces = require "zklua.client.grace"
local is_shortage = require "zklua.task.shortage"
local outage = require "zklua.contender.held.outage_errors"
local retry = require "zklua.contender.retry"
local running = require "zklua.contender.held.running"

local PAUSE = 1 -- seconds; an item that fails at once would else be tried all the time
local BACKOFF_MAX, JITTER = 3600, 0.25 -- seconds, and the share of a delay that is added at random
local ISOLATE = 300 -- seconds; see worker/isolate.lua
local LAST = 5 -- seconds that a worker which is stopped has for what it has in hand
local KEPT_PAUSE = 10 -- seconds between the tries of `keep`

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
    if not item._over then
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
-- requeued, for much later, only if it is too large for any dead letter.
---@param pool zklua.QueuePool
local function put_aside(pool, item, why)
  local ok, message, code = settle(item, item.fail, why)
  if not faults.OF_ITEM[code] then
    return ok, message, code
  elseif item.lost then
    settle(item, item.release)
    return faults.skip(pool.queue, item._node.name, "dead-lettered", message, code)
  elseif code == "LIMIT" and (settle(item, item.release, { delay = BACKOFF_MAX }) or settle(item, item.release)) then
    item._client.connection:log("warning", ("item %s was requeued, because it cannot be dead-lettered: %s; correct "
      .. "that, or remove the item"):format(item._path, message))
    pool.queue._closed:wait(pool.options.pause or PAUSE) -- its dialect may have no delays
    return true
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

-- Takes back the count of an attempt.
local function refund(item, before)
  if item._is_running and item.tries ~= before then
    settle(item, counts.store, before, item._crashes)
  end
  item._is_running = false
end

-- Releases an item whose attempt does not count.
local function uncount(item, before)
  refund(item, before)
  return item:release()
end

-- Sees to one item: true; false if it is skipped; or nil, message, code.
---@param pool zklua.QueuePool
---@param reserve fun(is_commit: boolean)  begins the next take
local function work(pool, item, reserve)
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
  local results, why, trace = attempt(item, fn, options.timeout, item.lost and options,
    item._is_running and function() refund(item, before) end or nil)
  local is_short = why and is_shortage(client.runtime, why, pool.busy > 1) -- before other jobs can close their files
  why = why or client.runtime:current():cut_short() or item.lost and item.lost.reason -- it may not have looked
  local stopped = client.runtime:current():interrupted()
  if not why then
    item._before_request = item.lost and reserve
    local ok, message, code = settle(item, item.done)
    item._before_request = false
    if faults.OF_ITEM[code] and code ~= "NOAUTH" then -- only the parents' ACLs can forbid a delete
      return keep(pool, item, item.done, nil, message, code)
    elseif not ok and item._over ~= "released" and not item._released
      and (code == "LOST" or client.runtime:current():interrupted()) then -- `each` returns only the other errors
      client.connection:log("warning", ("item %s has succeeded, but could not be acknowledged, so it may run again: %s")
        :format(item._path, message))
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
  if results[1] and item._is_removed then -- the function has decided what becomes of it
    return true
  elseif options.is_draining and item.lost then
    return uncount(item, before)
  elseif item._is_running and is_short then -- the writes below store this count
    item.tries, item._count = before, before
  elseif not item.lost or tries and item.tries >= tries then
    return put_aside(pool, item, why)
  end
  item._reason = why
  if options.backoff then -- the delay is stored first, so that it survives a crash during the pause
    local pause = math.max(0, options.pause or 0)
    item:release({ delay = pause + backoff(options, before + 1) }) -- after a TIMEOUT it continues in the background
    queue._closed:wait(pause)
    return true
  end
  failures.store(item)
  if item._is_running then -- a crash during the pause is not this item's
    item._is_running = not counts.store(item, item._count)
  end
  queue._closed:wait(options.pause or PAUSE)
  failures.clean_up(item)
  return item:release()
end

return work
