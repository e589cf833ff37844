--- What `queue:each` does: takes items, calls a function with each, and sees to what becomes of them.
---
--- A try is counted before it begins, beside the item, since the worker may die of it. One that was
--- stopped from outside, or by a lapse of its lease, takes its count back: the item had no part in that.
local admit = require "zklua.recipes.queue.admit"
local attempt = require "zklua.recipes.attempt"
local bookkeeping = require "zklua.contender.bookkeeping"
local counts = require "zklua.recipes.queue.tries"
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

-- Puts it aside; what is too large for that, with what goes with it in one request, stays in the queue.
local function put_aside(item, why)
  local ok, message, code = settle(item, item.fail, why)
  if code == "LIMIT" then
    settle(item, item.release)
  end
  return ok, message, code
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
    settle(item, counts.store, before, item._is_suspect)
  end
  item._is_running = false
  return item:release()
end

-- Sees to one item: true, or nil, message, code.
local function work(queue, item, fn, options)
  local client, tries, before = item._client, options.tries, item.tries
  item._has_releaser = true
  graces.check_granted(item, options.grace)
  if tries and before >= tries then
    return put_aside(item, ("tried %d times%s"):format(before,
      item._is_suspect and "; the last worker was killed, or lost its session" or " without being acknowledged"))
  elseif item.lost and (not admit(item, options.isolate or ISOLATE) or item._is_suspect and queue:_is_closed()) then
    return item:_release_unused()
  elseif tries or options.backoff then
    local ok, message, code = settle(item, counts.store, before + 1, true)
    item._is_running = true
    if not ok then
      uncount(item, before)
      return nil, message, code
    end
  end
  local results, why, trace = attempt(item, fn, options.timeout, item.lost and options)
  why = why or client.runtime:current():cut_short() or item.lost and item.lost.reason -- it may not have looked
  local stopped = client.runtime:current():interrupted()
  if not why then
    if not item._over then -- otherwise the function has decided what becomes of it
      returned.warn(client, "item", fn, item._path, unpack(results, 2, results.n))
    end
    return settle(item, item.done)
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
    return put_aside(item, why)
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
---@param queue zklua.Queue
---@param wait number|nil  seconds; default: no limit
---@return zklua.Item|nil item, string|nil message, string|nil code
function M.take(queue, wait)
  local item, message, code = queue:_take(wait or math.huge)
  if code ~= "EMPTY" or wait <= 0 then
    return item, message, code
  end
  local client = queue._client
  local connected_at = client.connection.connected_at
  local stat, why, failure = client:exists(queue._path)
  if stat == nil then
    return nil, why, failure
  elseif client.connection.connected_at ~= connected_at then
    return queue:_take(0)
  end
  return nil, message, code
end

-- One task's share: true at the end of the work, or nil, message, code.
local function share(queue, fn, options)
  while true do
    local suspect = queue._consumer and queue._consumer.attempts.suspect
    if suspect then
      suspect:wait() -- an item that is taken now could not start
    end
    local item, message, code = M.take(queue, options.wait)
    if item then
      item, message, code = work(queue, item, fn, options)
    end
    if code == "EMPTY" or queue:_is_closed() then
      return true
    elseif code == "LIMIT" then -- that of one item: the others are not to wait for it
      queue._client.connection:log("warning", message)
      pause_for(options.pause or PAUSE, queue, options)
    elseif code and (code ~= "LOST" or queue._client.runtime:current():interrupted()) then
      if not retry.renewed(queue._client, code) then
        return nil, message, code
      end
      queue._client.connection:log("warning", message) -- without leases an item may have gone with it
    end
  end
end

--- fn(item) for each, by `options.tasks` at a time. When one of them cannot go on, none can.
---@return true|nil, string|nil message, string|nil code
function M.each(runtime, queue, fn, options)
  local failure
  local ok, message, code = runtime:group(function(group)
    for _ = 1, options.tasks or 1 do
      group:spawn(function()
        local done, why, what = share(queue, fn, options)
        if not done then
          failure = failure or { why, what }
          group:cancel()
        end
      end)
    end
  end)
  if not ok then
    return nil, message, code
  elseif failure then
    return nil, failure[1], failure[2]
  end
  return true
end

return M
