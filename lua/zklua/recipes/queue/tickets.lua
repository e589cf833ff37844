--- A consumer's position among the others: an ephemeral node beside the claims, which its next claim deletes. Tickets
--- only prevent wasted requests. A consumer works without one, and any consumer may delete another's.
---
---   ~take-COUNT-RANDOM-SEQUENCE   is about to claim COUNT items, which later tickets leave to it
---   ~idle-NUMBER-RANDOM-worker    waits behind all `take` tickets; `c:inspect` hides this suffix.
---                                 Its data is the consumer's id, for `zklua queues`
local by_caller = require "zklua.base.by_caller"
local core = require "zklua.core"
local ephemeral = require "zklua.contender.ephemeral"
local retry = require "zklua.contender.retry"

-- A change of the first idle consumer costs about ten requests, so in a long line it keeps its number for a few items.
local WAITERS_PER_ITEM, TURN_MAX = 4, 16
-- Seconds for which a ticket counts after it was seen: a rival's `take` ticket, or the consumer's own after its
-- deletion, so that `deleteall` of the queue can finish.
local LIFETIME = 1
local REFUSED = 30 -- seconds without tickets after the server has rejected one, as for an ACL or a quota
local IDLE_FROM = 2 ^ 40 -- above all sequence numbers

---@class zklua.QueueTickets
---@field node zklua.Ephemeral|nil  this consumer's ticket
---@field kind "take"|"idle"|nil
---@field count integer|nil  of a `take` ticket
---@field expired string[]  the tickets that `ahead` has ignored
---@field private seen table<string, number>  when each `take` ticket was first seen
---@field private view zklua.QueueView
---@field private number integer  of its last `idle` ticket
---@field private tag string  keeps its order among consumers that have chosen the same number
---@field redraws_at number|nil  when to replace a ticket that the view lacks
---@field private has_waited boolean|nil
---@field private uses integer  tickets since it got that number
---@field private refused_until number|nil
local Tickets = { FILTER = { prefix = "~" }, LIFETIME = LIFETIME }
Tickets.__index = Tickets

--- Returns a ticket's sort key; nil for another name.
---@param name string
---@return number|nil key
function Tickets.key(name)
  local sequence = name:match("^~take%-%d%d?%-%x+%-(%-?%d+)$")
  local number = not sequence and name:match("^~idle%-(%d+)%-%x+%-worker$")
  return number and IDLE_FROM + tonumber(number) % IDLE_FROM or sequence and tonumber(sequence)
end

---@param view zklua.QueueView
---@return zklua.QueueTickets
function Tickets.new(view)
  return setmetatable({ view = view, number = 0, uses = TURN_MAX, tag = core.random_hex(2), seen = {} }, Tickets)
end

--- Forgets the ticket. Unless it is known to be gone, it is deleted in the background.
---@param is_gone boolean|nil
function Tickets:leave(is_gone)
  if self.node then
    self.view.tickets[self.node.name] = nil
    ephemeral.untie(self.node)
    if not is_gone then
      ephemeral.sweep(self.view.place.client, self.node)
    end
  end
  self.node, self.kind, self.count = nil, nil, nil
end

--- Makes sure that the consumer has a `take` ticket, or without `count` an `idle` one.
---@param count integer|nil
---@param consumer_id string|nil
---@return string|nil message, string|nil code
function Tickets:draw(count, consumer_id)
  local view, kind = self.view, count and "take" or "idle"
  if self.kind == kind or view.place.client.runtime:now() < (self.refused_until or 0) then
    return
  end
  self:leave()
  if not count then
    local waiters, last = 1, 0
    for _, key in pairs(view.tickets) do
      waiters, last = waiters + 1, math.floor(math.max(last, key - IDLE_FROM))
    end
    if self.uses >= math.min(TURN_MAX, waiters / WAITERS_PER_ITEM) then
      self.number, self.uses = last + 1, 0
    end
  end
  local client, parent = view.place.client, view.place.claims
  local id = ("~%s-%d-%s%s-"):format(kind, count or self.number, self.tag, core.random_hex(1))
  -- Its first idle ticket causes an event, which shows the server's version before the first item (see view/feed.lua).
  local watched = not (count or self.has_waited or client.connection.server.mixes_watches) and client.runtime:event()
  if watched then
    self.has_waited = client:exists(parent .. "/" .. id .. "worker", { watch = watched }) ~= nil
  end
  local node, message, code = ephemeral.make(client, { parent = parent, id = id,
    suffix = count and "" or "worker", sequential = count ~= nil, data = consumer_id or "" }, client:never())
  if watched then
    client:unwatch(parent .. "/" .. id .. "worker", nil, watched)
  end
  if node then
    self.node, self.kind, self.count, self.uses = node, kind, count, self.uses + 1
    view.tickets[node.name] = Tickets.key(node.name)
  elseif retry.passes(client, code) or code == "NOTCONNECTED" then
    return message, code
  elseif code ~= "NODEEXISTS" then
    self.refused_until = client.runtime:now() + REFUSED
  end
end

--- Counts the items that go to other consumers first.
---@return integer count
---@return string[] names  of the tickets before this consumer's
---@return string|nil predecessor  the last of them
---@return boolean|nil has_rivals  another consumer has a `take` ticket
function Tickets:ahead()
  local all, mine = self.view.tickets, self.node and self.node.name
  local now = self.view.place.client.runtime:now()
  self.redraws_at = mine and not all[mine] and (self.redraws_at or now + LIFETIME) or nil
  if mine and (not self.node.session.alive or now >= (self.redraws_at or math.huge)) then
    self:leave()
  end
  local my_key, count, names, last = self.node and Tickets.key(self.node.name) or -math.huge, 0, {}, nil
  local seen_before = self.seen
  self.seen, self.expired = {}, {}
  for name, key in pairs(all) do
    self.seen[name] = key < IDLE_FROM and name ~= mine and (seen_before[name] or now) or nil
    if now > (self.seen[name] or now) + LIFETIME then
      self.expired[#self.expired + 1] = name
    elseif key < my_key or key == my_key and name < mine then
      count, names[#names + 1] = count + (key < IDLE_FROM and tonumber(name:match("%d+")) or 1), name
      last = (not last or key > all[last] or key == all[last] and name > last) and name or last
    end
  end
  return count, names, last, next(self.seen) ~= nil
end

--- Deletes the tickets of consumers that have not used their turn. A live one draws another.
---@param names string[]
function Tickets:evict(names)
  local client, parent = self.view.place.client, self.view.place.claims
  table.sort(names)
  for _, name in ipairs(names) do
    client.runtime:daemon(client.delete, client, parent .. "/" .. name, { missing_ok = true, repeatable = by_caller })
  end
end

return Tickets
