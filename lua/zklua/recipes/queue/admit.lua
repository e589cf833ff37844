--- Runs an item alone after a crash; see tries.lua.
local flags = require "zklua.task.flag"
local retry = require "zklua.contender.retry"

local EMPTYING = 1 -- seconds that a suspect waits for the running items at first
local SKIPPED = 30 -- seconds, up to twice that, for which suspects are then skipped; after that they wait without limit

--- The attempts of one consumer.
---@class zklua.QueueAttempts
---@field running integer
---@field suspect zklua.Flag|nil  present while a suspect waits or runs, and set when it has ended
---@field ended zklua.Event  an attempt has ended
---@field skips_until number|nil
---@field insists_until number|nil

--- Returns whether the item may run. A suspect first waits for the running items, and no other may start meanwhile.
--- If those take long, the consumer leaves suspects to others for a while, or one crash would stall a small fleet.
---@param item zklua.QueueItem
---@return boolean
return function(item)
  local consumer, runtime = item._lease.consumer, item._client.runtime
  local attempts, now = consumer.attempts, runtime:now()
  if attempts.suspect or item._over then
    return false
  end
  local suspect = item._is_suspect and flags.new(runtime) or nil
  attempts.running, attempts.suspect = attempts.running + 1, suspect
  function item._on_end()
    attempts.running = attempts.running - 1
    attempts.ended:set()
    if suspect then
      attempts.suspect = nil
      suspect:set()
    end
    if attempts.skips_until and (attempts.running == 0 or runtime:now() >= attempts.skips_until) then
      attempts.skips_until, attempts.insists_until = nil, attempts.running > 0 and runtime:now() + SKIPPED or nil
      consumer:skip(nil)
    end
  end
  local deadline = attempts.skips_until and now or now >= (attempts.insists_until or 0) and now + EMPTYING or nil
  while suspect and attempts.running > 1 and not item._over do
    if not attempts.ended:wait_until(deadline) then
      attempts.skips_until = attempts.skips_until or now + SKIPPED + retry.jitter(SKIPPED)
      consumer:skip(item._node.name)
      return false
    end
  end
  return not item._over
end
