--- The option `grace` of calls that return a hold, such as `acquire`, where no function's end marks that of the work.
---
--- `held.lost` is set when the grace period begins. Programs need not release a lost hold, so it is released when
--- that period is over.
local fresh_lease = require "zklua.contender.fresh_lease"
local graces = require "zklua.client.grace"
local leases = require "zklua.contender.lease"
local reentry = require "zklua.contender.reentry"

---@param lease zklua.Lease
local function release_after_grace(lease)
  if lease.has_lapsed then
    lease.session.runtime:sleep(assert((lease:margins())))
    if not lease.is_over then
      reentry.release_once(lease.held)
    end
  end
  lease:close()
end

---@param held zklua.Held
---@param grace zklua.Grace
local function start_lease(held, grace)
  if rawget(held, "_plain_lease") then -- a shared hold that was acquired again
    held._plain_lease:close()
  end
  local lease = leases.new(held, grace, true)
  rawset(held, "_plain_lease", lease)
  local off
  off = lease:on_change(function()
    if lease.reason then
      off()
      held._client.runtime:daemon(release_after_grace, lease)
    end
  end)
  lease:check()
end

--- Returns the method `take` of a recipe with the option `grace` added. Its default is the recipe's `_grace`.
---@param take fun(recipe: table, options: any): zklua.Held|false|nil, string|nil, string|nil
---@return function
return function(take)
  local function take_with_grace(recipe, options)
    local grace, others = graces.split(options)
    grace = graces.checked(recipe._client, grace, recipe._grace)
    local deadline = grace and fresh_lease.deadline(recipe._client, others) or nil
    local held, message, code = take(recipe, others)
    if not held then
      return held, message, code
    elseif grace ~= nil and held.lost then -- an item without a lease is no hold
      graces.check_granted(held, grace)
      local ok = true ---@type boolean|nil
      if grace then
        ok, message, code = fresh_lease.await(held, (graces.margins(grace, held._node.session.timeout)), deadline)
      end
      if not ok then
        reentry.release_once(held)
        return nil, message, code
      end
      start_lease(held, grace)
      if held._plain_lease.has_lapsed and held._depth == 1 then -- an outage has outlasted that wait
        reentry.release_once(held)
        return take_with_grace(recipe, options)
      end
    end
    return held
  end
  return take_with_grace
end
