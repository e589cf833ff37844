--- Renews the work lease of a session, for as long as it has listeners. The core decides when and how: see
--- src/client/lease.h.
---
--- It also tells a silent server from a blocked program. The wait for a renewal is counted in steps, and a blocking
--- call of any length takes only one. So the server counts as silent only if the event loop has given it a fair chance.
local deadlines = require "zklua.task.deadline"
local handlers = require "zklua.base.handlers"
local wrong = require "zklua.base.wrong"

local VARIABLE = "ZKLUA_LEASE_RENEWAL"
local STEPS = 5
local LEAST_STEP = 0.3 -- seconds, after a blocking call that has left too little of the lease for STEP
local ROUNDING = 0.001 -- seconds: the core counts whole milliseconds

-- Fractions of the session timeout. A renewal interval and STEPS * STEP must fit before the longest grace
-- (client/grace.lua).
local STEP = 1 / 25
local LATE_STEP = 1 / 10 -- after a blocking call that has outlasted the lease, when the client must reconnect
local REFRESH = 1 / 6 -- with the lag, enough for a healthy ensemble to renew a stale lease

--- Called after each step, and must not wait. It may return the latest time for its next call.
---@alias zklua.RenewalListener fun(has_changed: boolean): number|nil

---@class zklua.Renewal
---@field plan zklua.core.LeasePlan  as last read
---@field is_silent boolean  the server has not answered in time
---@field calm_until number  if `run` has not come back by then, the program was blocked; -math.huge while the lease
---  may still be stale from that
---@field lapsed number|nil  the value of `plan.ends` when the lease of a hold last lapsed
---@field _session zklua.Session
---@field _listeners table  with their margins; see base/handlers.lua
---@field _margin number  the longest of the listeners
---@field _wake zklua.SchedulerEvent
---@field _steps integer  that have begun since the renewal was due
---@field _first_step number  when the first of them began
---@field _step number  seconds of the current one
---@field _step_ends number

local M = {}

--- Returns the option `lease_renewal` of a new client. Raises if it is invalid.
---@param given string|nil
---@return string
function M.option(given)
  local text = os.getenv(VARIABLE) or ""
  local value = given or text ~= "" and text or "write"
  if value ~= "write" and value ~= "sync" then
    wrong(('%s must be "write" or "sync", not %q'):format(given and "lease_renewal" or VARIABLE, value))
  end
  return value
end

--- Returns the seconds within which a healthy ensemble renews a stale lease.
---@param plan zklua.core.LeasePlan
---@return number
function M.refresh_time(plan)
  return plan.lag + plan.timeout * REFRESH
end

-- Returns the seconds of the step that begins now. The steps end within the lease if they can. A proof's round trip
-- counts twice in the age of the lease, so twice the steps must end before the margin.
---@param self zklua.Renewal
---@param now number
---@return number
local function step_length(self, now)
  local plan = self.plan
  local timeout = plan.timeout
  if self.is_silent then
    return timeout * STEP
  elseif now < plan.ends then
    local room = timeout - math.min(self._margin, plan.margin_max) - plan.lag - 2 * plan.interval
    return math.min(timeout * STEP, plan.lag > 0 and room / (2 * STEPS) or math.huge,
      math.max(LEAST_STEP, (plan.ends - now) / (STEPS - self._steps + 2)))
  end
  local was_blocked = self._steps == 1 or now - self._step_ends > self._step
  return was_blocked and timeout * LATE_STEP or self._step
end

-- Does what is due, and returns when to be called again. It idles for a while without listeners, or each short hold
-- would start a coroutine.
---@param self zklua.Renewal
---@param now number
---@param was_renewed boolean
---@return number|nil
local function advance(self, now, was_renewed)
  local plan, session = self.plan, self._session
  if now < plan.due or was_renewed and plan.renewed >= self._first_step - ROUNDING then
    -- A late answer leaves the server silent, or a slow one could postpone LOST.
    self.is_silent, self._steps, self._step_ends = now >= plan.due and self._steps > STEPS, 0, now
  end
  if now < plan.due then
    return plan.due
  elseif self._listeners:empty() then
    return nil
  elseif now >= self._step_ends then
    self._steps = self._steps + 1
    self._first_step = self._steps == 1 and now or self._first_step
    self.is_silent = self.is_silent or self._steps > STEPS
    self._step = step_length(self, now)
    self._step_ends = now + self._step
  end
  if plan.send_at and now < plan.send_at then
    return math.min(self._step_ends, plan.send_at)
  end
  local xid = plan.send_at and session.core:renew(self._margin)
  if xid then
    session:on_reply(xid, function()
      self._wake:set()
    end)
  end
  return self._step_ends
end

---@param self zklua.Renewal
---@param margin number
local function set_margin(self, margin)
  if margin ~= self._margin then
    self._margin = margin
    self._session.core:set_renewing(margin)
    self._wake:set()
  end
end

---@param self zklua.Renewal
local function run(self)
  local session = self._session
  local late_at, recovers_until = self.calm_until, -math.huge -- the two meanings of `calm_until`
  while session.alive and not session:forked() do
    local now, earlier = session.runtime:now(), self.plan
    self.plan = session.core:lease_plan(self._margin)
    local wake_at = advance(self, now, self.plan.renewed ~= earlier.renewed)
    if not wake_at then
      break
    elseif now > late_at and self.plan.lag > 0 then
      recovers_until = now + M.refresh_time(self.plan)
    end
    local has_changed, margin = self.plan.ends ~= earlier.ends or now > self.calm_until, 0
    late_at = wake_at + self.plan.timeout * STEP
    self.calm_until = now < recovers_until and -math.huge or late_at
    for listener, its_margin in self._listeners:each() do
      wake_at, margin = deadlines.earlier(wake_at, listener(has_changed)), math.max(margin, its_margin)
    end
    set_margin(self, self._listeners:empty() and self._margin or margin)
    self._wake:wait(wake_at)
  end
  session.renewal = nil
  if not session:forked() then
    session.core:set_renewing(false)
  end
end

--- Renews the lease of `session` until the listener is removed.
---@param session zklua.Session
---@param margin number  seconds before the end of the lease at which the listener's work must stop
---@param listener zklua.RenewalListener
---@return fun() remove, zklua.Renewal
function M.add(session, margin, listener)
  local self, scheduler = session.renewal, session.runtime.scheduler
  if not self then
    local plan = session.core:lease_plan(margin)
    self = { plan = plan, is_silent = false, calm_until = session.runtime:now() + plan.timeout * STEP,
      _session = session, _margin = margin, _steps = 0, _first_step = 0, _step = 0, _step_ends = 0,
      _listeners = handlers.new(), _wake = scheduler.event() }
    session.renewal = self
    session.core:set_renewing(margin)
    scheduler.daemon(run, self)
  elseif margin > self._margin then
    set_margin(self, margin)
  elseif self.is_silent then
    self._wake:set()
  end
  return self._listeners:add(listener, margin), self
end

--- Returns the longest margin of the session's listeners, or false if its lease is not being renewed.
---@param session zklua.Session
---@return number|false
function M.margin(session)
  return session.renewal ~= nil and session.renewal._margin
end

--- Has the listeners called, and a renewal sent if one is due, without delay.
---@param self zklua.Renewal
function M.wake(self)
  self._wake:set()
end

return M
