--- The time limit of work under a hold: the work must stop `grace` seconds before the session could expire.
---
--- When that time has come and the server is silent, the lease *lapses*. The work gets LOST, but the node stays until
--- it is released, so no successor starts early if the session survives. When that time has come and the server has had
--- no chance to answer, the lease is *in doubt*, and task.lua holds the work back until it is renewed or lapses.
--- So it does after a blocking call that has left the lease stale (fresh_lease.lua).
---
--- The core computes the lease (src/client/lease.h). The margins before its end are in client/grace.lua, and those of
--- commands in recipes/tasks/command.lua and cli/verbs/hold/run.lua. src/client/lease.c limits them in an ensemble.
local graces = require "zklua.client.grace"
local handlers = require "zklua.base.handlers"
local ignored = require "zklua.base.ignored"
local reasons = require "zklua.base.reasons"
local renewals = require "zklua.session.renewal"

---@class zklua.Lease
---@field held zklua.Held
---@field session zklua.Session
---@field reason string|nil  the message of LOST, once the lease has lapsed or the hold is lost
---@field has_lapsed boolean|nil
---@field has_refused boolean|nil  a refused zk.run has been logged
---@field is_over boolean  the work has ended, or the hold was released
---@field _grace zklua.Grace
---@field _sets_lost boolean
---@field _is_shortened boolean|nil  its grace, which has been reported
---@field scope zklua.Scope|nil  of the function that gets LOST
---@field _changes table|nil  see base/handlers.lua
---@field _renewal zklua.Renewal|nil  nil with grace = false
---@field _stop_renewing fun()|nil
local Lease = {}
Lease.__index = Lease

local M = {}

---@param self zklua.Lease
local function changed(self)
  if self._changes then
    for fn in self._changes:each() do
      fn()
    end
  end
end

---@param self zklua.Lease
---@param margin number
local function report_shortening(self, margin)
  local plan = self._renewal.plan
  if plan.lag > 0 and margin > plan.margin_max + 0.001 and not self._is_shortened then
    self._is_shortened = true
    self.session.runtime.scheduler.daemon(ignored.warn_once, self.held._client, ("grace %g"):format(margin),
      ("a grace of %g s is shortened to %g s, because this ensemble cannot renew a lease of %g s sooner; raise "
        .. "session_timeout, or check for slow disks"):format(margin, plan.margin_max, plan.timeout))
  end
end

---@param held zklua.Held
---@param grace zklua.Grace  false: it ends only with the hold
---@param sets_lost boolean  a lapse sets `held.lost`, and so stops all work under the hold
---@return zklua.Lease
function M.new(held, grace, sets_lost)
  local session = held._node.session
  local margin = grace and graces.margins(grace, session.timeout)
  local self = setmetatable({ held = held, session = session, is_over = held._over == "released",
    reason = held.lost.reason, _grace = grace, _sets_lost = sets_lost }, Lease)
  held._leases[#held._leases + 1] = self
  if margin and not held._over then
    self._stop_renewing, self._renewal = renewals.add(session, margin, function(has_changed)
      if has_changed then
        report_shortening(self, margin)
        changed(self)
      end
      local is_in_doubt = self:check()
      return not (is_in_doubt or self.reason) and self._renewal.plan.ends - self:margins() or nil
    end)
    report_shortening(self, margin)
  end
  return self
end

--- Renews the lease of the hold's session as often as `grace` needs, without stopping any work.
---@param held zklua.Held
---@param grace number
---@return fun() stop
function M.renew_as_for(held, grace)
  local stop
  stop = renewals.add(held._node.session, grace, function()
    if held._over then -- the host may have ended the coroutine that would call `stop`
      stop()
    end
  end)
  return stop
end

--- Returns the seconds before the end of the session's lease for LOST and SIGTERM, and those for SIGKILL.
---@return number|nil stop, number|nil kill  nil with grace = false
function Lease:margins()
  if not self._grace then
    return nil, nil
  end
  local stop, kill = graces.margins(self._grace, self.session.timeout)
  local most = self._renewal and self._renewal.plan.margin_max or stop
  return most < stop and most or stop, kill
end

--- Calls fn() when the lease has moved, or `reason` or `is_over` was set. It must not wait.
---@param fn fun()
---@return fun() remove
function Lease:on_change(fn)
  self._changes = self._changes or handlers.new()
  return self._changes:add(fn)
end

--- Lets the lease lapse if that is due.
---@return boolean is_in_doubt
function Lease:check()
  local session, renewal = self.session, self._renewal
  if not renewal or self.reason or self.is_over then
    return false
  end
  local now, margin = session.runtime:now(), assert((self:margins()))
  local needed = now + margin + 1e-6 -- or rounding could put a timer just before it
  if needed < renewal.plan.ends and now <= renewal.calm_until or session:forked() then
    return false
  elseif needed < session:work_until() then -- after a blocking call, leave room for another as long
    return now > renewal.calm_until and not renewal.is_silent and session:is_stale(margin)
  elseif renewal.is_silent then
    self:expire()
  end
  return not self.reason
end

--- Stops the work, since its hold is lost.
---@param reason string
function Lease:stop(reason)
  if self.held._over and self._stop_renewing then -- the host may have ended the coroutine that would call `close`
    self._stop_renewing()
  end
  if not self.reason then
    self.reason, self.has_lapsed = reason, not self.held._over
    if self.scope then
      self.scope:cancel(reason, "LOST")
      -- The function may see `held.lost` and return, and fenced writes could still record its work as complete.
      self.scope.told = self.scope.told or self.has_lapsed
    end
    changed(self)
  end
end

-- Logs only the first of the holds that lapse in one outage, since a session can have thousands.
---@param self zklua.Lease
local function note_lapse(self)
  local renewal, connection = self._renewal, self.held._client.connection
  if renewal and renewal.lapsed ~= renewal.plan.ends then
    renewal.lapsed = renewal.plan.ends
    self.session.runtime.scheduler.daemon(connection.log, connection, "warning",
      ("stopping the work under %s: %s"):format(self.held:_name(), reasons.LAPSED))
  end
end

--- Lets the lease lapse now.
function Lease:expire()
  if self.is_over then
    return
  elseif not self.session.alive then
    return self.held:_lose_because("the session has ended")
  end
  note_lapse(self)
  self.session.runtime.lost_at = self.session.runtime:now() -- for outage_errors.lua
  if self._sets_lost then
    self.held:_lapse()
  else
    self:stop(self.held:_loss_message(reasons.LAPSED))
  end
end

--- Ends the lease with its work, or with the release of its hold.
function Lease:close()
  self.is_over = true
  if self._stop_renewing then
    self._stop_renewing()
  end
  local leases = self.held._leases
  for i = #leases, 1, -1 do
    if leases[i] == self then
      table.remove(leases, i)
      changed(self)
    end
  end
end

return M
