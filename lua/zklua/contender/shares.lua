--- Who has which of many items, with no master: every member decides for himself, from the same state.
---
--- A member is a healing node in one folder, and an item is had by whoever holds the lock of its name in
--- another. All follow both with caches and put the same question to them for each item: whose should it
--- be? He whose it should be takes the lock if nobody has it. Who holds one that should be another's ends
--- the work on it, and only then releases it. So two who see things differently for a moment cause a
--- refused lock or one hand-over too many, and never two owners: that is the lock's affair.
---
--- An item stays where it is unless that is not even, so as few move as can be, and first those that came
--- to their owner last: what has gone on for long goes on. After members have joined or left, each member
--- first waits for up to `settle` seconds: see shares/settling.lua.
---
--- Costs: five requests for an item that changes hands, six for the first time, and one read by each
--- member of what has changed. Nobody asks for what should be another's, so there is no herd. Only the items
--- that have changed are looked at again: see shares/assignment.lua.
local assignments = require "zklua.contender.shares.assignment"
local caches = require "zklua.client.cache"
local delete_dead_runs = require "zklua.contender.shares.dead_runs"
local dialects = require "zklua.contender.dialect"
local gone = require "zklua.contender.gone"
local lock_parents = require "zklua.contender.shares.lock_parents"
local pacing = require "zklua.contender.shares.pacing"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"
local settlings = require "zklua.contender.shares.settling"
local sorted_keys = require "zklua.base.sorted_keys"
local sources = require "zklua.contender.shares.sources"
local trackers = require "zklua.client.cache.changed_paths"
local wrong = require "zklua.base.wrong"

local LAST_WRITE = 0.02 -- seconds
local REGROUPING = 10 -- seconds in which further rounds of moves belong to the last change of the members
local REFUSED = 5 -- seconds until an item is tried again that the server refuses
local HEAD_START = 0.2 -- seconds in which the others see that a member has left, before its next run joins

local Shares = {}
Shares.__index = Shares

local M = {}

---@class zklua.SharesOptions
---@field members string    the folder of those who are there
---@field locks string      the folder of the items' locks
---@field id string         our name among the members
---@field data string       what our node says; see `describe`
---@field settle number     seconds
---@field items string|fun(): string[]  the folder whose children they are, or what gives them: the same table
---  until they change
---@field describe fun(data: string): table  a member from its data: at least `weight`
---@field place (fun(item: zklua.ShareItem, members: table[]): string|nil)|nil
---  whose it should be, nil: as it is; default: `fewest`
---@field prepare (fun(): true|nil, string|nil, string|nil)|nil  runs before the member joins; `close` ends its waits
---@field monitor zklua.PartitionMonitor|nil  is given what each look finds
---@field is_eager boolean|nil  free items are taken at once: see shares/pacing.lua
---@field is_sticky boolean|nil  items leave their owner only after a member has joined or left
---@field may_move (fun(name: string): boolean)|nil  whether an item may be released for another member now
---@field on_item (fun(name: string, exists: boolean, owner: string|nil))|nil  an item may have changed
---@field on_look (fun(members: zklua.ShareMember[]))|nil  follows the calls of `on_item`
---@field on_stop fun()|nil
---@field uniform boolean|nil  see shares/assignment.lua
---@field kind_of (fun(name: string): string)|nil  see shares/assignment.lua

--- The name of who has least for his weight; of several such, of who has it already.
--- A member on probation comes last: see shares/flapping.lua.
function M.fewest(item, members)
  local best, least, is_last
  for _, member in ipairs(members) do
    local load = (member.load + 1) / member.weight
    local is_avoided = member.name ~= item.owner and (member.is_bypassed or item.owner and member.on_probation) or false
    if not best or is_last and not is_avoided
      or is_last == is_avoided and (load < least or load == least and member.name == item.owner) then
      best, least, is_last = member.name, load, is_avoided
    end
  end
  return best
end

---@param options zklua.SharesOptions
function M.new(client, options)
  return setmetatable({
    _client = client,
    _options = options,
    _data = options.data,
    _caches = {},
    _wake = client.runtime:event(),
    _mine = {}, -- item -> the task that has it, wants it, or is about to let it go
    _leaving = {}, -- item -> true: told to
    _released = {}, -- item -> true: by any member, since the last look
    _held = {}, -- item -> what its lock has given
  }, Shares)
end

-- What is there ------------------------------------------------------------------------------------

-- A cache whose changes wake us.
local function follow(self, group, path, names_only)
  local cache = self._client:cache(path)
  cache._state.names_only = names_only
  cache._state:hold_still()
  table.insert(self._caches, cache)
  local ok, message, code = cache:ready()
  if not ok then
    return nil, message, code
  end
  group:spawn(function()
    local state = cache._state
    repeat
      self._wake:set()
    until not state:wait_change(state.revision, nil, cache)
    if state.ended then
      local why = state.ended[2]
      self._ended = self._ended or { ("%s: the session has ended (%s)"):format(why, path), why }
      self._wake:set()
    end
  end)
  return cache
end

-- The members in the order of their names. What goes with no session is
-- none: it would have its share for ever, and nobody to work on it.
local function members_of(self)
  local members = {}
  for _, name in ipairs(self._members:children("/") or {}) do
    local data, stat = self._members:get("/" .. name)
    if stat.ephemeral_owner then
      local member = self._options.describe(name == self._options.id and self._data or data)
      member.name, member.stat = name, stat
      members[#members + 1] = member
    end
  end
  return members
end

-- Who has an item as far as we have heard, the first in line; and the zxid since when. Of other nodes there the lock
-- says what they are to it. The third result has the data of the ephemeral nodes that are no contenders.
local function owner_of(self, item)
  local locks, owner, first, notes = self._locks, nil, math.huge, nil
  for _, name in ipairs(locks:children("/" .. item) or {}) do
    local data, stat = locks:get(("/%s/%s"):format(item, name))
    local shape = dialects.shape(name)
    if stat.czxid < first and shape == "curator/lock" then
      owner, first = data, stat.czxid
    elseif not shape and stat.ephemeral_owner then
      notes = notes or {}
      notes[name] = data
    end
  end
  return owner, first, notes
end

-- Tells the assignment what has changed. Returns the sorted names of our items that were deleted or replaced.
local function catch_up(self)
  local wanted, dirty, id = self._wanted, self._dirty, self._options.id
  self._source(wanted, dirty)
  local changed, removed = self._lock_tracker:take(), {}
  for name, how in pairs(dirty) do
    removed[name] = how == "replaced" and self._mine[name] or nil
  end
  for _, path in ipairs(changed or {}) do
    dirty[path:match("^/([^/]*)")] = true
  end
  for name in pairs(changed and {} or wanted) do
    dirty[name] = true
  end
  local monitor, on_item = self._options.monitor, self._options.on_item
  if monitor then
    monitor:begin(not changed)
    for _, name in ipairs(not changed and self._locks:children("/") or {}) do
      dirty[name] = true
    end
  end
  self._dirty, dirty[""] = {}, nil
  for name in pairs(dirty) do
    local owner, since, notes = owner_of(self, name)
    if monitor then
      monitor:item(name, wanted[name] ~= nil, owner, since)
    end
    if on_item then
      on_item(name, wanted[name] ~= nil and dirty[name] ~= "replaced", owner)
    end
    if wanted[name] then
      if self._mine[name] then
        owner, since = id, owner == id and since or math.huge
      end
      self._released[name] = self._released[name] or not owner and self._assignment:is_owned(name) or nil
      self._assignment:put(name, wanted[name], owner, since, notes)
    else
      self._assignment:remove(name)
      removed[name] = self._mine[name]
    end
  end
  return sorted_keys(removed)
end

-- What is ours -------------------------------------------------------------------------------------

local function let_go(self, name)
  if not self._leaving[name] then
    self._leaving[name] = true
    self._mine[name]:cancel(("CANCELLED: %s is being released"):format(name), "CANCELLED")
  end
end

-- One item, from the wish to have it until it is let go.
local function have(self, name, fn, path, has_parent)
  local client, options = self._client, self._options
  if not has_parent then
    lock_parents.ensure(client, self._locks, path)
  end
  local lock = client:lock(path, { id = options.id, container = true })
  lock._line.label = client:resolve(options.locks)
  local ok, result, message, code = lock:with({ wait = 0, grace = self._grace }, function(held)
    if not self._leaving[name] then
      self._held[name] = held
      return fn(name, held)
    end
  end)
  self._held[name] = nil
  if not ok then -- it could not be had; else what fn says
    message, code = result, message
  end
  if (not ok or result == nil) and code and code ~= "LOST" and code ~= "CANCELLED" then
    local passing = code == "BUSY" or code == "TIMEOUT" or code == "NOTCONNECTED" or retry.passes(client, code)
    if not passing and not client:is_closed() then
      client.connection:log(ok and "error" or "warning",
        ("cannot %s %s: %s"):format(ok and "run" or "acquire", name, message))
      client.runtime:sleep(REFUSED)
    end
    retry.pause(client) -- the caches may be behind
  end
  self._mine[name], self._leaving[name], self._dirty[name], self._released[name] = nil, nil, true, true
  self._wake:set()
end

local function take(self, group, name, fn)
  local path = paths.child(self._options.locks, name)
  local has_parent = lock_parents.send(self._client, self._locks, path, group)
  self._mine[name], self._dirty[name] = group:spawn(have, self, name, fn, path, has_parent), true
end

-- Takes free items between two looks, by the rules in shares/pacing.lua. Returns whether it may do so again.
local function take_early(self, group, fn)
  local settled, revision = self._settled, self._members._state.revision
  if self._stopped or not (settled and settled.revision == revision and settled.data == self._data) then
    return false
  elseif not pacing.are_current(self._caches) then
    return true
  end
  for _, name in ipairs(catch_up(self)) do
    let_go(self, name)
  end
  local free = self._assignment:count_free()
  if free == 0 or free > 1 and not self._options.uniform then -- a custom `place` is asked about every item
    return free == 0
  end
  local moves = self._assignment:plan(settled.members, true)
  for _, move in ipairs(moves) do
    if move.to == self._options.id and not self._released[move.name] then
      take(self, group, move.name, fn)
    end
  end
  return not moves[2]
end

-- Acts on what is there now; the seconds until there is more to do, nil: when something changes.
local function look(self, group, fn)
  local runtime, options = self._client.runtime, self._options
  for _, name in ipairs(catch_up(self)) do
    let_go(self, name)
  end
  self._settled, self._released = nil, {}
  if self._is_draining then
    if not next(self._mine) then
      self:close()
    end
    return nil
  end
  local settling, now, members = self._settling, runtime:now(), members_of(self)
  local may = settling:update(members, self._assignment, now)
  if options.on_look then
    options.on_look(members)
  end
  if may == "wait" then
    return settling.due - now
  end
  self._regroups_until = may == "regroup" and now + REGROUPING or self._regroups_until or now
  local leaving, is_regrouping, monitor = {}, now < self._regroups_until, options.monitor
  local moves = self._assignment:plan(members, may == "take" or options.is_sticky and not is_regrouping)
  if not (moves[1] and moves[#moves].from) then -- the moves of owned items come last
    self._regroups_until = now
    self._settled = { members = members, revision = self._members._state.revision, data = self._data }
  end
  for _, move in ipairs(moves) do
    if move.to == options.id and not move.from then
      take(self, group, move.name, fn)
    end
    leaving[move.name] = move.from and self._mine[move.name]
  end
  for _, name in ipairs(sorted_keys(leaving)) do
    if not options.may_move or options.may_move(name) then
      let_go(self, name)
    end
  end
  local seconds = monitor and monitor:check(moves, members, settling.changed_at + options.settle)
  return settling.due < now + (seconds or math.huge) and settling.due - now or seconds
end

-- The run ------------------------------------------------------------------------------------------

-- Becomes a member. One of the same name who is there still, our own past mostly, is waited out.
local function join(self)
  local client, options = self._client, self._options
  local path, told = paths.child(options.members, options.id), false
  local member, message, code
  delete_dead_runs(client, options, members_of(self))
  repeat
    member, message, code = client:member(path, self._data)
    local taken = code == "NODEEXISTS"
    if taken and not told then
      client.connection:log("warning", ("%s already exists; waiting until it is deleted"):format(path))
      told = true
    end
    if taken then
      taken, message, code = gone(client, path, client:never(), client:never())
    end
    if taken then
      taken, message, code = client.runtime:sleep(HEAD_START)
    end
  until not taken
  self._member = member
  if member and self._stopped then
    member:_stop()
  end
  self._ended = self._ended or not member and { message, code } or nil
  self._wake:set()
end

-- The caches that we decide by; nil, message, code: there is no session to follow with.
local function follow_all(self, group)
  local options, message, code = self._options, nil, nil
  if options.prepare then
    message, code = select(2, options.prepare())
    if code then
      return nil, message, code
    end
  end
  self._members, message, code = follow(self, group, options.members)
  if self._members then
    self._locks, message, code = follow(self, group, options.locks)
  end
  if self._locks and type(options.items) == "string" then
    local cache
    cache, message, code = follow(self, group, options.items, true)
    self._source = cache and sources.children(cache)
    if cache and options.monitor and not cache:get("/") then
      self._client.connection:log("warning", ("partition %s has no items, since %s does not exist; check that path")
        :format(options.monitor.path, options.items))
    end
  else
    self._source = sources.list(options.items)
  end
  self._lock_tracker = self._locks and trackers.new(self._locks)
  self._wanted, self._dirty, self._settling = {}, {}, settlings.new(self._client, options)
  if self._members then
    caches.set_hook(self._members, setmetatable({ receive = function(event)
      self._settling.flapping:see_event(event.type, paths.name(event.path or "/"))
    end }, { __index = self._members._state.hook }))
  end
  self._assignment = assignments.new({ place = options.place or M.fewest, kind_of = options.kind_of,
    uniform = options.uniform or not options.place })
  return not code or nil, message, code
end

-- Cancels all work of the run but the task `spared`, without waiting: from here on nothing is acquired, and `fn` is
-- not called.
local function stop(self, spared)
  self._stopped = true
  if self._scope then
    self._scope:cancel("CLOSED: the member was closed", "CLOSED")
  end
  if self._joining then
    self._joining:cancel()
  end
  if self._member then
    self._member:_stop(true)
  end
  for _, cache in ipairs(self._caches) do
    cache:close()
  end
  if self._options.on_stop then
    self._options.on_stop()
  end
  for _, name in ipairs(sorted_keys(self._mine)) do
    if self._mine[name] == spared then
      self._has_spared = true
    else
      let_go(self, name)
    end
  end
end

-- Runs until it is stopped or fails. Returns nil, message, code.
local function take_part(scope, self, group, fn)
  self._scope = scope
  local ok, message, code = follow_all(self, group)
  self._joining = ok and not self._stopped and group:spawn(join, self)
  local early = self._options.is_eager and function() return take_early(self, group, fn) end or nil
  while not code and not self._stopped and not self._ended do
    ok, message, code = self._wake:wait(self._member and look(self, group, fn) or nil)
    if ok then
      ok, message, code = pacing.gather(self._client.runtime, self._wake, early)
    end
  end
  if self._ended and not code then
    return nil, self._ended[1], self._ended[2]
  end
  return nil, message, code
end

local function lead(group, self, fn)
  group.is_one_job = true -- see nginx/step_down.lua
  local _, message, code = self._client.runtime:scope(take_part, self, group, fn)
  if self._has_spared then -- a function that has called `close` may finish its last write
    self._client.runtime:sleep(LAST_WRITE)
  end
  stop(self)
  if self._closed then
    return true
  end
  return nil, message, code
end

--- Takes part until `close`: true; or nil, message, code. fn(item, held) runs in a task of its own for
--- each item that is ours; when that is to go its waits end with CANCELLED, or LOST, and once it has
--- returned the item is let go. An error in it ends all, and is raised here.
---@param grace zklua.Grace
function Shares:run(fn, grace)
  local runtime = self._client.runtime
  if self._running then
    wrong("this object has already joined")
  end
  if self._closed then
    return true
  end
  self._running, self._caches, self._stopped, self._member, self._ended = true, {}, false, nil, nil
  self._grace, self._settled = grace, nil
  local off = runtime:if_gone(stop, self)
  local results = { pcall(runtime.group, runtime, lead, self, fn) }
  stop(self)
  if self._member then
    self._member:close()
  end
  self._running, self._mine, self._leaving, self._held = false, {}, {}, {} -- an error may have cut it short
  if off then
    off()
  end
  if not results[1] then
    error(results[2], 0)
  elseif results[2] then -- the group has ended by itself
    return results[3], results[4], results[5]
  end
  return nil, results[3], results[4]
end

--- What is ours now, sorted.
---@return string[]
function Shares:mine()
  local mine = {}
  for name, held in pairs(self._held) do
    mine[name] = not held.lost:is_set() or nil
  end
  return sorted_keys(mine)
end

--- The items are others now.
function Shares:refresh()
  self._wake:set()
end

--- See zklua.ShareItem.
---@param name string
---@return table<string, string>|nil
function Shares:notes(name)
  return not self._stopped and select(3, owner_of(self, name)) or nil
end

--- Whether free items may be placed otherwise than by the members' data and loads.
---@return boolean
function Shares:has_exceptions()
  return self._assignment.free_with_notes > 0 or self._settling.flapping.has_probation
end

--- Changes the data of the member's node. It does not wait.
---@param data string
function Shares:set_data(data)
  local client, written = self._client, self._data
  self._data = data
  self._wake:set()
  self._writer = self._writer or client.runtime:daemon(function()
    while written ~= self._data and self._member do
      written = self._data
      self._member:set(written, { deadline = client:never(), fail_fast = false })
    end
    self._writer = nil
  end)
end

--- Takes no more items and moves none, and closes when the last function has returned. It does not wait. The member's
--- data must keep the others from assigning items to it.
function Shares:drain()
  self._is_draining = true
  if not next(self._mine) then
    self:close()
  end
end

--- Lets everything go, and ends `run`.
function Shares:close()
  local runtime = self._client.runtime
  if not runtime:postpones(self.close, self) then
    self._closed = true
    stop(self, runtime:current())
  end
end

return M
