--- Runs an item alone after a crash; see tries.lua.
local flags = require "zklua.task.flag"
local retry = require "zklua.contender.retry"

local EMPTYING = 1 -- seconds that a suspect waits for the running items at first
local SKIPPED = 30 -- seconds, up to twice that, for which suspects are then left to other consumers
local ALONE_MAX = 60 -- seconds for which a running suspect holds other items back; it may hang, or wait for one of them

--- The attempts of one consumer.
---@class zklua.QueueAttempts
---@field running integer
---@field suspect zklua.Flag|nil  present while a suspect holds other items back, and set when that ends
---@field ended zklua.Event  an attempt has ended
---@field longest number  seconds; the longest attempt that has ended since suspects were last skipped
---@field skips_until number|nil
---@field insists_until number|nil

-- How long a suspect waits for the running items. After a time of skipping, that is as long as items take here, so a
-- busy consumer empties itself in the end, but not for an item that hangs.
---@param attempts zklua.QueueAttempts
---@param now number
---@return number seconds
local function patience(attempts, now)
  if attempts.skips_until then
    return 0
  end
  return EMPTYING + (now < (attempts.insists_until or 0) and 2 * attempts.longest or 0)
end

--- Returns whether the item may run. A suspect first waits for the running items, and no other may start meanwhile.
--- If those take long, the consumer leaves suspects to others for a while, or one crash would stall a small fleet.
---@param item zklua.QueueItem
---@param isolates boolean  false: a suspect runs like any other item
---@return boolean
return function(item, isolates)
  local consumer, runtime = item._lease.consumer, item._client.runtime
  local attempts, began = consumer.attempts, runtime:now()
  if attempts.suspect or item._over then
    return false
  end
  local suspect = isolates and item._is_suspect and flags.new(runtime) or nil
  local function admit_others()
    if suspect and not suspect:is_set() then
      attempts.suspect = nil
      suspect:set()
    end
  end
  attempts.running, attempts.suspect = attempts.running + 1, suspect
  function item._on_end()
    local now = runtime:now()
    attempts.running, attempts.longest = attempts.running - 1, math.max(attempts.longest, suspect and 0 or now - began)
    attempts.ended:set()
    admit_others()
    if attempts.skips_until and (attempts.running == 0 or now >= attempts.skips_until) then
      attempts.skips_until, attempts.insists_until = nil, attempts.running > 0 and now + SKIPPED or nil
      consumer:skip(nil)
    end
  end
  local deadline = began + patience(attempts, began)
  while suspect and attempts.running > 1 and not item._over do
    if not attempts.ended:wait_until(deadline) then
      if not attempts.skips_until then
        attempts.skips_until, attempts.longest = runtime:now() + SKIPPED + retry.jitter(SKIPPED), 0
        item._client.connection:log("warning", ("item %s was running in a crash and must run alone; it waits for "
          .. "another worker, or for this worker's running items"):format(item._path))
      end
      consumer:skip(item._node.name)
      return false
    end
  end
  if suspect then
    runtime:daemon(function()
      suspect:wait(ALONE_MAX)
      admit_others()
    end)
  end
  return not item._over
end
