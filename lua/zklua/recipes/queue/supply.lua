--- Decides which items a consumer claims, and how it waits, so that an item's cost does not depend on the fleet.
---
--- * Alone, a consumer claims the first free items.
--- * After it has met a rival, it first draws a ticket, and skips the items of the tickets before its own. All then
---   claim in parallel, in the order of their tickets.
--- * Idle consumers wait in line, and the first claims the next item. All watch the queue while it changes little.
---   Otherwise only the first few do; the others watch their predecessor, and list the queue every CHECK seconds.
--- * An item that stays free for too long goes to any consumer, which deletes the tickets before its own.
local compat = require "zklua.base.compat"
local retry = require "zklua.contender.retry"
local Tickets = require "zklua.recipes.queue.tickets"
local View = require "zklua.recipes.queue.view"

local CHECK = 1.5 -- seconds; with PATIENCE, the delay that any number of stopped consumers can cause
local PATIENCE, PATIENCE_EACH = 0.25, 0.025 -- seconds for which an item is left to others; for each position in line
local FRONT = 2 -- idle consumers that always watch the queue
local ALERT = 8 -- idle consumers that process each event at once; the others collect them for CHECK seconds
local FLEET_SMALL = 32 -- claims and tickets up to which a consumer may draw its ticket early
local SURGE = 4 -- free items, beyond those of the consumers ahead, for which an idle one leaves the line

---@class zklua.QueueSupply
---@field view zklua.QueueView
---@field tickets zklua.QueueTickets
---@field wake zklua.Event  set by every watch
---@field is_watching boolean|nil  it waits, and a feed shows that no item is free
---@field private client zklua.Client
---@field private contended_until number  it draws tickets until then
---@field private stall_times table<string, number>  until when items are left to others
---@field private stalls_at number|nil  the first of those times
---@field private had_event boolean|nil  a feed has ended a wait
---@field private was_lazy boolean|nil  it may have noticed an item up to CHECK seconds late
---@field private stalled string[]|nil  the tickets to delete if the next claim succeeds
---@field private has_rivals boolean|nil
---@field private rate { since: number, changes: number, is_high: boolean? }|nil
---@field private sleeps_behind string|nil  only an event of this ticket ends the wait
---@field private changes number|nil  of the view at the last wait
---@field private must_watch boolean|nil  it may not read the tickets of others
---@field private predecessor string|nil  the path of the ticket that it watches
local Supply = {}
Supply.__index = Supply

---@param place zklua.QueuePlace
---@return zklua.QueueSupply
function Supply.new(place)
  local view = View.new(place)
  return setmetatable({ client = place.client, view = view, tickets = Tickets.new(view), contended_until = 0,
    stall_times = {}, wake = place.client.runtime:event() }, Supply)
end

--- A consumer that already waits keeps waiting through a disconnection.
---@private
---@return zklua.GetOptions
function Supply:limit()
  local client = self.client
  return { deadline = client:never(), fail_fast = self.tickets.kind ~= "idle" and client.connection.fail_fast }
end

--- Brings the view up to date, with a ticket if there are rivals. Returns whether it has listed the queue.
---@param wanted integer
---@param as_of number  a view that was recent at this time will do
---@return boolean|nil has_listed, string|nil message, string|nil code
function Supply:update(wanted, as_of)
  local view, tickets = self.view, self.tickets
  view:follow()
  local draws = not tickets.count and self.client.runtime:now() < self.contended_until and view:free(2)[2]
  if not draws and (view.feed or not view:is_outdated(as_of) and view:free(1)[1]) then
    return false
  end
  local function needed()
    return tickets:ahead() + wanted
  end
  if not draws then
    return view:update(self:limit(), needed)
  end
  view:probe_next()
  local updating = self.client.runtime:daemon(view.update, view, self:limit(), needed) -- pipelined behind the ticket
  local why, failure = tickets:draw(wanted)
  local _, has_listed, message, code = assert(updating:wait())
  view:follow()
  return has_listed, why or message, failure or code
end

--- Whether it has rivals, and there are more than FLEET_SMALL claims and tickets.
---@return boolean
function Supply:is_in_large_fleet()
  return self.view.active > FLEET_SMALL and self.client.runtime:now() < self.contended_until
end

--- Whether `update` is due to send a request.
---@return boolean
function Supply:needs_update()
  local now = self.client.runtime:now()
  return now < self.contended_until or self.view:is_outdated(now)
end

--- Chooses at most `wanted` items. nil: the consumer has to wait. An empty list: it has to update the view again.
---@param wanted integer
---@param is_impatient boolean  a take's time is up, so it gets any free item
---@return string[]|nil
function Supply:choose(wanted, is_impatient)
  local view, tickets, now = self.view, self.tickets, self.client.runtime:now()
  local alone = not (tickets.node or next(view.tickets)) and view:free(wanted)
  if alone and alone[1] then
    self.has_rivals, self.stalled = false, {}
    return alone
  end
  local ahead, names, _, has_rivals = tickets:ahead()
  local free, stall_times = view:free(ahead + math.max(wanted, SURGE)), {}
  local patience = tickets.count and PATIENCE or math.min(PATIENCE_EACH * ahead, self.was_lazy and PATIENCE or CHECK)
  self.stalls_at = math.huge
  for i = 1, math.min(ahead, #free) do
    stall_times[free[i]] = math.min(now + patience, self.stall_times[free[i]] or math.huge)
    self.stalls_at = math.min(self.stalls_at, stall_times[free[i]])
  end
  self.stall_times, self.has_rivals, self.stalled = stall_times, has_rivals, now >= self.stalls_at and names or nil
  local first = 1
  if not free[1] then
    return view:rewind() and {} or nil -- a new round may bring requeued items back
  elseif tickets.count and free[ahead + 1] and not self.stalled then
    first, wanted = ahead + 1, math.min(wanted, tickets.count)
  elseif ahead > 0 and not (self.stalled or is_impatient) then
    local is_surge = free[ahead + SURGE] ~= nil -- it then draws a `take` ticket instead of waiting
    self.contended_until = is_surge and now + Tickets.LIFETIME or 0
    return is_surge and {} or nil
  end
  return { compat.unpack(free, first, math.min(#free, first + wanted - 1)) }
end

--- Notes what became of a claim.
---@param outcome zklua.ClaimOutcome
function Supply:settle(outcome)
  local view = self.view
  for _, claim in ipairs(outcome.claims) do
    view:taken(claim.name)
  end
  if outcome.claims[1] or outcome.lacks_ticket then
    self.tickets:leave(true)
    self.tickets:evict(outcome.claims[1] and (self.stalled or self.tickets.expired) or {})
  elseif outcome.taken then
    view:taken(outcome.taken)
    view:probe_next()
  elseif outcome.is_stale then
    view:rewind()
    view:invalidate()
  end
  if outcome.taken or self.has_rivals then
    self.contended_until = self.client.runtime:now() + Tickets.LIFETIME
  end
end

--- Whether the queue's events cost more than a listing every CHECK seconds.
---@private
---@return boolean|nil
function Supply:changes_fast()
  local view, now = self.view, self.client.runtime:now()
  local rate = self.rate or { since = now, changes = view.changes }
  local events_per_listing = view:needs_one_shot() and 1 or view.events_max
  local periods, most = (now - rate.since) / CHECK, events_per_listing / (rate.is_high and 2 or 1)
  local is_high = math.abs(view.changes - rate.changes) > most * math.max(1, periods)
  self.rate = (is_high or periods >= 1) and { since = now, changes = view.changes, is_high = is_high } or rate
  return self.rate.is_high
end

--- Makes the supply a target of the watch on its predecessor.
function Supply:set()
  self.predecessor = nil
  self.wake:set()
end

--- Replaces the watch on the predecessor.
---@param name string|nil
---@return any message, string|nil code
function Supply:watch_ticket(name)
  local path = name and self.view.place.claims .. "/" .. name
  local target = self --[[@as zklua.Event]]
  if path == self.predecessor then
    return
  elseif self.predecessor then
    self.client:unwatch(self.predecessor, nil, target)
  end
  self.predecessor = path
  if path then
    local data, message, code = self.client:get(path,
      { watch = target, deadline = self.client:never(), fail_fast = false })
    if not data or self.predecessor ~= path then
      self.client:unwatch(path, nil, target)
      self:set()
    end
    return message, code ~= "NONODE" and code or nil
  end
end

--- Waits in line until the consumer may have something to do. Returns whether it is far from the front.
---@param is_wanted fun(): boolean  whether a take still waits
---@param id string  of the consumer
---@return boolean|nil is_standby, any message, string|nil code
function Supply:wait(is_wanted, id)
  local view, runtime = self.view, self.client.runtime
  local check_at, had_ticket = runtime:now() + CHECK, self.tickets.kind == "idle"
  local message, code = self.tickets:draw(nil, id)
  local ahead, _, predecessor = self.tickets:ahead()
  local is_standby = self:changes_fast() and ahead >= FRONT and not self.must_watch
  if not code and is_wanted() then
    message, code = self:watch_ticket(is_standby and predecessor or nil)
    if code == "NOAUTH" then
      self.must_watch = true
      return false
    end
  end
  if code or not is_wanted() then
    return nil, message, code
  elseif is_standby then
    check_at = check_at - ((view.feed or not had_ticket) and retry.jitter(CHECK / 2) or 0) -- not all at the same moment
    view:unwatch()
    view:invalidate()
  elseif not view.feed then
    return false, select(2, view:watch(self:limit(), function(name)
      self.had_event = self.had_event or self.is_watching
      if not (name and self.sleeps_behind) or name == self.sleeps_behind then
        self.wake:set()
      end
    end, ahead > 0 or self.had_event))
  elseif view.needs_clock and ahead < FRONT then
    return false, select(2, view:read_clock())
  end
  local is_lazy = is_standby or ahead >= ALERT and view.changes ~= self.changes
  self.sleeps_behind, self.changes = is_lazy and predecessor or nil, view.changes
  self.is_watching = not is_lazy and self.stalls_at == math.huge
  local wake_at = math.min(self.stalls_at, self.tickets.redraws_at or math.huge,
    is_lazy and check_at or view:next_change())
  self.wake:wait_until(wake_at < math.huge and wake_at or nil)
  self.is_watching, self.sleeps_behind, self.was_lazy = false, nil, is_lazy
  return is_standby
end

--- Removes all watches.
function Supply:unwatch()
  self.view:unwatch()
  self:watch_ticket(nil)
end

return Supply
