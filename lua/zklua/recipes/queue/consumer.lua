--- Serves all takes from one queue on one client, whichever handles they come through.
---
--- The takes wait in order of arrival. One background task reads the queue, claims a batch of items for them, and hands
--- these out, so the tasks of a process never compete with each other. A take that leaves early just drops out: an
--- item that was claimed for it is released. The task ends, and deletes
--- the client's worker node, when no take has waited and no item was held for IDLE seconds.
local claims = require "zklua.recipes.queue.claim"
local each = require "zklua.task.each"
local events = require "zklua.task.event"
local generations = require "zklua.recipes.queue.generation"
local handlers = require "zklua.base.handlers"
local retry = require "zklua.contender.retry"
local Supply = require "zklua.recipes.queue.supply"

local IDLE = 1 -- seconds
local SETTLED = 0.1 -- seconds after which a watch is trusted to have reported what was put before a take
local PATIENCE = 5 -- seconds that `cancel` waits for a claim and its release; then they continue in the background
local BATCH_MAX = 32 -- items claimed in one transaction, which is their token

---@class zklua.QueueTake
---@field number integer  in order of arrival
---@field id string
---@field needs_acl boolean  the item is deleted at once, so its ACL is read with it
---@field answered zklua.Event
---@field leave function
---@field off_closed function
---@field leave_overdue function|nil
---@field is_reserved boolean|nil  its task has not asked for the result yet; see `reserve`
---@field is_claiming boolean|nil  a claim is being made for it, or released after it has left
---@field is_over boolean|nil
---@field item zklua.QueueItem|nil
---@field name string|nil  of the item that it could not read
---@field message string|nil
---@field code string|nil

---@class zklua.QueueConsumer
---@field supply zklua.QueueSupply
---@field attempts zklua.QueueAttempts
---@field fault { name: string, message: string }|nil  the last error of a take that concerns one item; see
---  worker/faulty_items.lua
---@field lacks_proofs boolean|nil  the client may not make repeatable writes
---@field private client zklua.Client
---@field private key string
---@field private claims zklua.QueueClaims
---@field private waiting table  the takes, in order
---@field private overdue table  those whose time is up, which wait for a reading to confirm EMPTY
---@field private arrivals integer  the number of the newest take
---@field private checked integer  the newest take for which a reading has found nothing
---@field private contended integer  the newest take for which a race was lost to another consumer
---@field private current_at number|nil  when `reserve` last found that the view needed no update
---@field private as_of number|nil  the next step accepts a view that was recent at this time
---@field private held integer  items that were handed out and have not ended
---@field private wake zklua.Event  for the task while no take waits
---@field private path string
local Consumer = {}
Consumer.__index = Consumer

local M = {}

--- The consumer that is running for a queue, if any.
---@param client zklua.Client
---@param key string  equal for handles that can share one
---@return zklua.QueueConsumer|nil
function M.running(client, key)
  local consumers = client.connection.queue_consumers
  return consumers and consumers[key]
end

---@param place zklua.QueuePlace
---@param key string
---@return zklua.QueueConsumer
function M.new(place, key)
  return setmetatable({ client = place.client, key = key, supply = Supply.new(place),
    claims = claims.new(place), waiting = handlers.new(), overdue = handlers.new(), arrivals = 0,
    checked = 0, contended = 0, held = 0, path = place.items, wake = place.client.runtime:event(),
    attempts = { running = {}, ended = place.client.runtime:event() } }, Consumer)
end

--- Called when an item that was handed out is finished, released or lost.
---@param item zklua.QueueItem
function Consumer:item_ended(item)
  self.held = self.held - 1
  if item._on_end then
    item._on_end()
  end
  if item._is_removed then
    self.supply.view:count_finished()
  elseif item._is_unused then
    self.supply.view:invalidate()
  else
    self.supply.view:put_last(item._node.name, item._czxid)
  end
  if self.held == 0 and self.waiting:empty() then
    self:rouse()
  end
end

--- Leaves an item to other consumers. nil ends that for all items.
---@param name string|nil
function Consumer:skip(name)
  self.supply.view:skip(name)
  self:rouse()
end

---@private
function Consumer:rouse()
  self.wake:set()
  self.supply.wake:set()
end

--- Ends a take, unless it has ended.
---@private
---@param take zklua.QueueTake
---@param item zklua.QueueItem|nil
---@param message string|nil
---@param code string|nil
function Consumer:answer(take, item, message, code)
  if not take.is_over then
    take.is_over, take.item, take.message, take.code, self.as_of = true, item, message, code, nil
    take.leave()
    if take.leave_overdue then
      take.leave_overdue()
    end
    take.answered:set()
    if self.waiting:empty() and not item then
      self.supply:unwatch()
      self:rouse()
    end
  end
end

---@private
---@param take zklua.QueueTake
function Consumer:answer_empty(take)
  self:answer(take, nil,
    ("EMPTY: no item arrived in queue %s before the timeout"):format(self.path), "EMPTY")
end

--- Gives each take its result. The items of takes that have left are released before the queue is read again.
---@private
---@param takes zklua.QueueTake[]
---@param results zklua.OpenedItem[]
function Consumer:hand_out(takes, results)
  local unwanted = {}
  for i, result in ipairs(results) do
    self.held = self.held + (result.item and 1 or 0)
    unwanted[#unwanted + 1] = takes[i].is_over and result.item or nil
    if result.name then
      takes[i].name = result.name
      self.supply.view:put_last(result.name)
    end
    if next(result) then
      self:answer(takes[i], result.item, result.message, result.code)
    end
  end
  if unwanted[1] then
    each(self.client.runtime, unwanted, function(item) return item:_release_unused() end)
  end
end

--- Claims `names` for the first takes, and hands the items out.
---@private
---@param takes zklua.QueueTake[]
---@param names string[]
---@return any message, string|nil code
function Consumer:serve(takes, names)
  local supply, consumer_ids, outcome = self.supply, {}, nil
  self.claims.needs_acls = false
  for i = 1, #names do
    consumer_ids[i], self.claims.needs_acls = takes[i].id, self.claims.needs_acls or takes[i].needs_acl
  end
  local are_due, message, code = supply.view:confirm_due(names)
  if are_due then
    outcome, message, code = self.claims:make(names, consumer_ids, supply.tickets.node, supply.tickets.kind == "take")
  end
  if not outcome then
    return message, code
  end
  supply:settle(outcome)
  self.contended = outcome.taken and self.arrivals or 0
  ---@type zklua.OpenedItem[]|nil
  local results = { outcome.unreadable and self.claims:unreadable(outcome.unreadable, "NOAUTH") }
  if outcome.claims[1] then
    results, message, code = self.claims:open(outcome, consumer_ids, self)
  end
  self:hand_out(takes, results or {})
  return message, code
end

--- Serves a batch of takes, or reports EMPTY to those whose time is up, or waits.
---@private
---@return any message, string|nil code
function Consumer:step()
  local supply, view, newest = self.supply, self.supply.view, self.arrivals
  events.reset(supply.wake)
  local as_of = self.as_of or self.client.runtime:now()
  self.as_of = nil
  local has_listed, message, code = supply:update(#self.waiting:first(BATCH_MAX), as_of)
  local takes = self.waiting:first(BATCH_MAX) ---@type zklua.QueueTake[]
  if code or not takes[1] then
    return message, code
  end
  local names = supply:choose(#takes, not self.overdue:empty())
  local generation
  if names and names[1] then
    for i = 1, #names do
      takes[i].is_claiming = true
    end
    message, code = self:serve(takes, names)
    for i = 1, #names do
      takes[i].is_claiming = false
      if takes[i].is_reserved and takes[i].is_over then -- see `cancel`
        takes[i].answered:set()
      end
    end
    return message, code
  elseif names then
    return
  elseif view.is_unmarked and next(view.claimed) then -- the mark deletes the claims that an earlier queue has left
    view.is_unmarked, generation, message, code = false, generations.read(view.place)
  end
  local is_current = has_listed or view.feed and self.overdue:empty() -- only a listing confirms EMPTY
  if code or not is_current or generation and generation.has_freed then
    view:invalidate()
    return message, code
  elseif has_listed and not view:free(1)[1] then
    self.checked = newest
    for take in self.overdue:each() do
      if take.number <= newest then
        self:answer_empty(take)
      end
    end
  end
  if self.waiting:empty() or not self.overdue:empty() then
    return
  end
  local is_standby
  is_standby, message, code = supply:wait(function() return not self.waiting:empty() end, takes[1].id)
  if is_standby and self.held == 0 then
    self.claims:retire() -- it would lengthen every listing of the claims
  end
  return message, code
end

---@private
---@param message string
---@param code string
function Consumer:fail_all(message, code)
  for take in self.waiting:each() do
    self:answer(take, nil, message, code)
  end
end

--- The background task.
---@private
function Consumer:run()
  local client, supply = self.client, self.supply
  repeat
    if supply.view.feed and not self.as_of then -- otherwise a reply has just arrived
      client.runtime:sleep(0) -- reads the events that have arrived during a blocking call
    end
    while not self.waiting:empty() do
      local message, code = self:step()
      if code then
        supply.view:invalidate()
      end
      if retry.passes(client, code) then
        retry.pause(client)
      elseif code then
        self:fail_all(message, code)
      elseif supply.tickets.node and self.waiting:empty() then
        client.runtime:sleep(0) -- a loop of takes with a time limit keeps its position
      end
    end
    supply.tickets:leave()
    supply:watch_ticket(nil)
    events.reset(self.wake)
  until not self.wake:wait(self.held == 0 and IDLE or nil) and self.waiting:empty()
  self.claims:retire()
end

--- Starts the background task. It is also unregistered if it raises an error or the host kills it.
---@private
function Consumer:start()
  local connection = self.client.connection
  connection.queue_consumers = connection.queue_consumers or {}
  connection.queue_consumers[self.key] = self
  self.client.runtime:daemon(self.run, self):on_end(function()
    connection.queue_consumers[self.key] = nil
    self.supply:unwatch()
    self:fail_all(("CANCELLED: the task that reads queue %s has ended"):format(self.path), "CANCELLED")
  end)
end

--- Waits for the answer to a take.
---@private
---@param take zklua.QueueTake
---@param deadline number
---@param answered number
function Consumer:await(take, deadline, answered)
  local connection, path = self.client.connection, self.path
  local patience = deadline - self.client.runtime:now()
  take.leave_overdue = patience <= 0 and self.overdue:add(take) or nil
  local woken, message, code = take.answered:wait_until(deadline)
  if woken == false and self.supply.is_watching and (take.number <= self.checked or patience >= SETTLED) then
    self:answer_empty(take) -- the watches have reported no change
    return
  elseif woken == false and not take.is_over then
    take.leave_overdue = take.leave_overdue or self.overdue:add(take)
    self:rouse()
    woken, message, code = take.answered:wait_until(answered)
  end
  if woken == false and not connection.session.connected then
    message, code = select(2, connection:failed("NOTCONNECTED", nil, "take", path))
  elseif woken == false and take.number <= self.checked then
    self:answer_empty(take)
  elseif woken == false and take.number <= self.contended then
    message, code = ("EMPTY: queue %s gave no item before the timeout: contention with other consumers"):format(path),
      "EMPTY"
  elseif woken == false then
    message, code = ("TIMEOUT: the server did not answer in time; no item was taken from queue %s"):format(path),
      "TIMEOUT"
  end
  self:answer(take, nil, message, code)
end

--- Ends a take without waiting, as when a host's request has ended. A closure would not do: nginx clears the stack of
--- an aborted coroutine, and with it the closure's upvalues.
---@param take zklua.QueueTake
function Consumer:abandon(take)
  take.off_closed()
  self:answer(take, nil, "CANCELLED: the request has ended", "CANCELLED")
  if take.item then
    take.item._is_unused = take.is_reserved
    take.item:_abandon()
  end
end

--- Adds a take to those that wait.
---@private
---@param id string
---@param closed zklua.Flag
---@param needs_acl boolean
---@param is_reserved boolean
---@return zklua.QueueTake
function Consumer:enqueue(id, closed, needs_acl, is_reserved)
  self.arrivals = self.arrivals + 1
  local take = { number = self.arrivals, id = id, needs_acl = needs_acl, is_reserved = is_reserved,
    answered = self.client.runtime:event() }
  take.leave = self.waiting:add(take)
  if not M.running(self.client, self.key) then
    self:start()
  end
  self:rouse()
  take.off_closed = closed:on(function(reason)
    self:answer(take, nil, reason, "CLOSED")
  end)
  return take
end

--- Begins a task's next take just before a request of its acknowledgement, so that both share that round trip: the
--- read with an update of the view, if one is due, and the commit with the claim. Without a known backlog that would
--- only add requests, and in a large fleet an early ticket would lengthen everyone's listings. The task must pass the
--- result to `take`, `cancel` or `abandon`.
---@param id string
---@param closed zklua.Flag
---@param is_commit boolean
---@return zklua.QueueTake|nil
function Consumer:reserve(id, closed, is_commit)
  if M.running(self.client, self.key) ~= self or not self.supply.view:has_backlog()
    or self.supply:is_in_large_fleet() then
    self.current_at = nil
    return nil
  elseif not (is_commit or self.supply:needs_update()) then
    self.current_at = self.client.runtime:now()
    return nil
  end
  self.as_of = is_commit and self.current_at or nil -- an update with the commit would delay the claim
  local take = self:enqueue(id, closed, false, true)
  self.client.connection.session.driver:gather()
  return take
end

---@param take zklua.QueueTake
---@param deadline number
local function await_claim(take, deadline)
  repeat until not (take.is_claiming and take.answered:wait_until(deadline))
end

--- Ends a reserved take, and waits until its item is released.
---@param take zklua.QueueTake
function Consumer:cancel(take)
  local runtime = self.client.runtime
  take.off_closed()
  self:answer(take, nil, "CANCELLED: the worker has stopped", "CANCELLED")
  if take.item then
    take.item:_release_unused()
  elseif take.is_claiming and self.client.connection.session:is_responsive() then
    runtime:shield(await_claim, take, runtime:now() + PATIENCE)
  end
end

--- Leases the next item. It waits for one until `deadline`, and for the server until `answered`.
---@param id string  of the consumer
---@param closed zklua.Flag  its reason is the message for CLOSED
---@param deadline number
---@param answered number
---@param needs_acl boolean  the caller deletes the item at once
---@param take zklua.QueueTake|nil  from `reserve`; it is ignored if it has been used or has failed
---@return zklua.QueueItem|nil item, string|nil message, string|nil code
function Consumer:take(id, closed, deadline, answered, needs_acl, take)
  local client = self.client
  local connection, runtime = client.connection, client.runtime
  connection.session:check_process()
  if connection.fail_fast and not connection.session.connected and M.running(client, self.key) then
    return connection:failed("NOTCONNECTED", nil, "take", self.path) -- the others wait on
  elseif not (take and take.is_reserved) or take.code and not take.name then -- such an error may be over by now
    take = self:enqueue(id, closed, needs_acl, false)
  end
  take.is_reserved = false
  local off_gone = runtime:if_gone(self.abandon, self, take)
  if not take.is_over then
    self:await(take, deadline, answered)
  end
  take.off_closed()
  if off_gone then
    off_gone()
  end
  if take.item then
    take.item:_tie()
    return take.item
  end
  self.fault = take.name and { name = take.name, message = take.message }
  return nil, take.message, take.code
end

return M
