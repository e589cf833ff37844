--- What a lock, a permit, a term of office or a lease hands out: `zklua.Held`.
---
--- It stands for one ephemeral node of ours. It is lost, for good, when the session ends (told by
--- the server or by our own clock, whichever is first) or when the node is gone; a watch on the
--- node brings that news. What it cannot know is how long this program stood still between a look
--- at `valid()` and what follows, so writes that matter go through the guarded calls, where the
--- server checks our node and writes in one transaction, or carry `token`.
---
--- A lapse of the lease (held/lease.lua) sets `lost` earlier, but leaves the node and `_over` as they are.
local colon = require "zklua.base.colon"
local containers = require "zklua.contender.parents.container_data"
local core = require "zklua.core"
local flags = require "zklua.task.flag"
local check = require "zklua.base.check"
local ephemeral = require "zklua.contender.ephemeral"
local fenced = require "zklua.contender.fenced"
local node_watch = require "zklua.contender.held.node_watch"
local reasons = require "zklua.base.reasons"
local reentry = require "zklua.contender.held.reentry"
local running = require "zklua.contender.held.running"
local times = require "zklua.contender.times"
local wrong = require "zklua.base.wrong"

local SESSION_ENDED = "the session has ended"
local RECHECK = 1 / 100 -- of the session timeout: how often `sleep` looks for a renewal
local VALID = { strict = "boolean" }

local Held = {}

local function methods_of(class)
  return function(held, key)
    local method = class[key]
    if method then
      return method
    elseif key == "asked" then -- few holds are ever asked for
      held.asked = flags.new(held._client.runtime)
      return held.asked
    elseif key == "doubt" then
      return not held._node.session.connected
    elseif key == "token" then
      return held._node.token or held._node.czxid
    elseif key == "token_text" then
      return core.format_zxid(held.token)
    end
  end
end

-- A field of the program's own would hide what is looked up each time.
local function assign(held, key, value)
  if key == "doubt" then
    wrong("doubt is read-only: it reflects the state of the connection")
  end
  rawset(held, key, value)
end

-- "lock /nightly"
function Held:_name()
  return self._of.what .. " " .. self._of.path
end

-- "lock /nightly, held by web-3/812 for 4 s"
local function describe(held)
  if held._over or held.lost.reason then
    return ("%s, %s"):format(held:_name(), held.lost.reason and "lost" or "no longer held")
  end
  return ("%s, held by %s for %.0f s%s"):format(held:_name(), held._of.id,
    held._client.runtime:now() - held._since, held.doubt and ", in doubt" or "")
end

local function metatable_of(class)
  return {
    __index = methods_of(class), __newindex = assign, __tostring = describe, __close = reentry.release_once,
    __eq = reentry.is_equal,
  }
end

local meta = metatable_of(Held)

--- A class with all of Held's methods and its own; `extend` gives its metatable.
function Held.extend(class)
  setmetatable(class, { __index = Held })
  return metatable_of(class)
end

---@param message string
local function set_lost(held, message)
  held._client.runtime.lost_at = held._client.runtime:now() -- for held/outage_errors.lua
  held.lost:set(message)
  for _, lease in ipairs(held._leases) do
    lease:stop(message)
  end
end

--- It is lost, for the reason in `message`.
function Held:_lose(message)
  if self._over then
    return
  end
  self._over, self._lost_at = "lost", self._client.runtime:now()
  times.ended(self)
  if self._off then
    self._off()
  end
  ephemeral.untie(self._node)
  if self._node.delete and self._node.session.alive then -- half of a pair may be left
    ephemeral.sweep(self._client, self._node)
  end
  set_lost(self, message)
  if self._wake then
    self._wake:set()
  end
end

---@param reason string
---@return string
function Held:_loss_message(reason)
  return ("LOST: %s %s: %s"):format(self:_name(), reasons.NOT_HELD, reason)
end

function Held:_lose_because(reason)
  self:_lose(self:_loss_message(reason))
end

--- Ends it because its host has ended the coroutine that acquired it: see ephemeral.tie.
function Held:_orphan()
  self:_lose_because(reasons.ORPHANED)
  if not self._node.delete then -- `_lose` deletes a pair
    ephemeral.sweep(self._client, self._node)
  end
end

--- Whether the request that it is tied to has ended. The scheduler then deletes its node at its next look.
---@return boolean
function Held:_has_outlasted_request()
  local node = self._node
  return node.visitor ~= nil and self._client.runtime.scheduler.has_ended(node.visitor)
end

--- Loses it now if its request has ended, or a timer that starts at once would still find it held. Calls that only end
--- the hold skip this: they succeed as long as the node exists.
function Held:_check_request()
  if self:_has_outlasted_request() then
    self._client.runtime.scheduler.on_gone(self._node.visitor)
  end
end

--- Stops all work under the hold, and keeps its node until it is released.
function Held:_lapse()
  if not self._over then
    times.uncount(self)
    set_lost(self, self:_loss_message(reasons.LAPSED))
  end
end

--- Whether its task has stopped using it. A new acquire then waits behind the node, which is deleted in the background.
---@return boolean
function Held:_is_leaving()
  return self._over ~= false or self._depth == self._pending_writes or self.lost:is_set() and self._scopes == 0
end

-- Loses it unless `stat`, which is false for a missing node, shows our node at `path`.
function Held:_verify(path, stat)
  if stat and stat.ephemeral_owner ~= self._node.session.id then
    self:_lose_because("its node " .. path .. " belongs to another session")
  elseif not (stat and ephemeral.is_same(self._node, stat)) then
    self:_lose_because("its node " .. path .. " was deleted")
  end
end

-- The paths of a node of ours: one, or both of a pair.
function Held:_paths()
  local node = self._node
  return { node.path, node.reusable ~= node.path and node.reusable or nil }
end

---@class zklua.HeldOptions
---@field meta table|nil     from Held.extend
---@field guards string[]|nil  paths that exist as long as it is ours; default: its nodes
---@field unwatched boolean|nil  spare the watch: that the node is gone is found out by the guard
---@field watch_after number|nil  seconds before the watch is set

---@param client table
---@param node zklua.Ephemeral  the node whose existence is the holding
---@param of { what: string, path: string, id: string }  "lock", "/nightly", and who we are to others
---@param options zklua.HeldOptions|nil
---@return zklua.Held
function Held.new(client, node, of, options)
  local held = setmetatable({ -- with all the usual fields, since each missing one costs a call of a metamethod
    lost = flags.new(client.runtime),
    _client = client,
    _node = node,
    _of = of,
    _since = client.runtime:now(),
    _guards = options and options.guards or false, -- default: the paths of the node
    _over = false, -- "released" or "lost"
    _off = false, -- takes off what `on_end` of the session tells
    _depth = 1, -- how often it was acquired, and not yet released
    _leases = {},
    _scopes = 0, -- functions that run under it
    _scoped = false, _released = false, -- see held/reentry.lua
    _times = false,
    _wake = false, -- of held/node_watch.lua; a 17th field would double the table
  }, options and options.meta or meta)
  held._off = node.session:on_end(function()
    held:_lose_because(SESSION_ENDED)
  end, true)
  if node.untie then
    node.held = held
  end
  if node.name and not node.reusable then
    containers.suspect_parent(client, node)
  end
  if not node.session.alive or node.is_orphan then
    held:_lose_because(node.is_orphan and reasons.ORPHANED or SESSION_ENDED)
  elseif not (options and options.unwatched) then
    node_watch.follow_soon(held, options and options.watch_after)
  end
  return held
end

-- Whether work under it is bound to the session's work lease, which then counts as the hold's.
---@return boolean
local function has_work(held)
  local leases = held._leases
  for i = 1, #leases do
    if leases[i]._grace then
      return true
    end
  end
  return false
end

---@return number
function Held:_lease_end()
  local session = self._node.session
  return has_work(self) and session:work_until() or session:valid_until()
end

---@return boolean
function Held:_has_lease()
  local session = self._node.session
  if has_work(self) then
    return session.runtime:now() < session:work_until()
  end
  return session:valid()
end

-- A renewal in an ensemble vouches only for the request before it, so two blocking calls can use up the lease although
-- one was answered between them. The function then waits for the next. The thread of `max_block` has asked already.
---@return boolean has_lease
local function renew_after_block(held)
  local session = held._node.session
  local plan, runtime = has_work(held) and session.alive and session.core:lease_plan(0), session.runtime
  if not plan or runtime:now() >= plan.renewed + plan.timeout or session.connection.options.max_block
    or not runtime:can_wait() then
    return false
  end
  runtime:waiter("valid") -- holds back
  return not held.lost.reason and held:_has_lease()
end

function Held:valid(options)
  local session = self._node.session
  if options ~= nil then
    check.options(options, VALID)
  end
  self:_check_request()
  if self._over or self.lost.reason then
    return false
  elseif not (self:_has_lease() or renew_after_block(self)) then
    self._shown_lapse = self:_lease_end() -- see held/running.lua
    return false
  end
  return not (options and options.strict and not session.connected)
end

function Held:valid_until()
  self:_check_request()
  return self._over and 0 or self:_lease_end(), self._node.session.timeout
end

-- Whether the program has chosen `grace = false`, for its innermost work under the hold or for the client.
---@return boolean
function Held:_ignores_lease()
  local lease = self._leases[#self._leases]
  if lease then
    return not lease:margins()
  end
  return self._client.connection.options.grace == false
end

function Held:sleep(seconds)
  check.value(seconds, "seconds", "seconds")
  local session = self._node.session
  while not (self._over or self.lost.reason) do
    local lost, message, code = self.lost:wait(seconds)
    self:_check_request()
    if self.lost.reason then
      break
    elseif lost == nil then
      return nil, message, code
    elseif not self._over and (self:_has_lease() or self:_ignores_lease()) then
      return true
    end
    seconds = session.timeout * RECHECK -- until the lease is renewed or the hold is lost
  end
  session.runtime:break_spin()
  return false, select(2, self:_gone())
end

--- Stands for another node of the same session from now on, and takes the old one away.
---@param node zklua.Ephemeral
---@param of table  as of `Held.new`
function Held:_move(node, of)
  local old = self._node
  self._node, self._of, node.held = node, of, self
  return ephemeral.remove(self._client, old)
end

-- No longer ours by our own will: what follows it stops.
function Held:_end()
  self._over = "released"
  times.ended(self)
  ephemeral.untie(self._node)
  self._off()
  while self._leases[1] do
    self._leases[1]:close()
  end
  if self._wake then
    self._wake:set()
  end
end

-- Counts one release, and deletes the node after the last.
function Held:_drop()
  if self._node.is_orphan then -- the program has worked without it, and may not check this result
    local message = self:_loss_message(reasons.ORPHANED)
    self._client.connection:log("warning", message)
    return nil, message, "LOST"
  elseif self._over then
    return true -- lost, or released before; with the session its node is gone too
  end
  self._depth = self._depth - 1
  if self._depth > 0 then
    return true
  end
  self:_end()
  if self:_has_outlasted_request() then -- during a wait, the request's other holds could be lost
    ephemeral.sweep(self._client, self._node)
    return true
  end
  return ephemeral.remove(self._client, self._node)
end

function Held:release()
  if self._client.runtime:postpones(Held.release, self) then
    return true
  elseif self._released then
    return reentry.release_again(self)
  end
  self._released = true
  return self:_drop()
end

Held.with = running.with_held

--- What is no longer ours, lost or released: nil, message, "LOST".
function Held:_gone()
  if not self.lost.reason and (self._over == "released" or self._released) then
    return nil, "LOST: " .. self:_name() .. " was released", "LOST"
  end
  return nil, self.lost.reason, "LOST"
end

--- The paths that exist as long as it is ours.
function Held:_guarding()
  return self._guards or self:_paths()
end

--- The holds of one node each that this one consists of.
function Held:_singles()
  return { self }
end

for name, method in pairs(fenced) do
  Held[name] = method
end

colon(Held, "held")

return Held
