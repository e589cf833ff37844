--- The instances of a service that one kind of pick may return, and the strategies that choose among them.
---
--- The *members* of a pool are the enabled instances that pass its filter. The strategies choose among the *usable*
--- members: those that have not failed recently, or all if each has failed. Each list is made again when it is
--- needed after a change.
local core = require "zklua.core"
local hashed = require "zklua.recipes.discovery.hashed"
local metadata = require "zklua.layouts.metadata"
local weighted = require "zklua.recipes.discovery.weighted"

local SKIPS_MAX = 20 -- failed members in one pick

--- Which instances belong to a pool.
---@class zklua.discovery.Filter
---@field metadata table<string, string>|nil
---@field weighted boolean|nil  only those with a positive weight
---@field reachable boolean|nil  only those with an IP address and a port

---@class zklua.discovery.Pool
---@field view table
---@field filter zklua.discovery.Filter
---@field version integer|nil  that of the view when `members` was made
---@field failure_count integer|nil  that of the view when `usable` was made
---@field members zklua.discovery.Entry[]
---@field usable zklua.discovery.Entry[]
---@field back number|nil  when the first failed member is due again
---@field turn integer  the position in `usable` of the last choice
---@field start integer  0, or a random number of turns to skip
---@field stuck zklua.discovery.Entry|nil
---@field stuck_in table|nil  the list in which `stuck` was found
---@field fewest integer  no member of the list `fewest_in` has fewer uses
---@field fewest_in table|nil
---@field derived table<string, { list: table, value: any }>
local Pool = {}
Pool.__index = Pool

local M = {}

-- math.random would give every process the same sequence on some Lua versions.
local function random(view)
  view.chance = view.chance * 16807 % 2147483647
  return view.chance
end

---@param view table  of choice.lua
---@param filter zklua.discovery.Filter
---@param starts_at_random boolean|nil  for a pool that may be evicted and made again, which must not favour one member
---@return zklua.discovery.Pool
function M.new(view, filter, starts_at_random)
  local start = starts_at_random and random(view) or 0
  return setmetatable({ view = view, filter = filter, members = {}, usable = {}, turn = start, start = start,
    fewest = 0, derived = {} }, Pool)
end

local function passes(filter, entry)
  if filter.weighted and entry.weight == 0 or filter.reachable and not entry.is_reachable then
    return false
  end
  for name, value in pairs(filter.metadata or {}) do
    if metadata.get(entry.instance, name) ~= value then
      return false
    end
  end
  return true
end

local function select_from(list, accept, context)
  local selected = {}
  for i = 1, #list do
    if accept(context, list[i]) then
      selected[#selected + 1] = list[i]
    end
  end
  return selected
end

local function is_working(failed, entry)
  return not failed[entry]
end

local function is_same(a, b)
  for i = 1, math.max(#a, #b) do
    if a[i] ~= b[i] then
      return false
    end
  end
  return true
end

--- The members. The list is the same table until it changes.
---@return zklua.discovery.Entry[]
function Pool:list()
  local view = self.view
  if self.version ~= view.version then
    local members = view.enabled:list()
    members = next(self.filter) and select_from(members, passes, self.filter) or members
    self.version = view.version
    if not is_same(members, self.members) then
      self.members, self.failure_count = members, nil
    end
  end
  return self.members
end

local function usable_of(pool)
  local view = pool.view
  if pool.failure_count ~= view.failure_count or pool.back and core.now() >= pool.back then
    local now, back = core.now(), math.huge
    for entry in pairs(view.failed) do
      if entry.back <= now then
        view.failed[entry] = nil
      else
        back = math.min(back, entry.back)
      end
    end
    local working = back < math.huge and select_from(pool.members, is_working, view.failed) or pool.members
    working = working[1] and working or pool.members
    pool.usable = is_same(working, pool.usable) and pool.usable or working
    pool.failure_count, pool.back = view.failure_count, back < math.huge and back or nil
  end
  return pool.usable
end

local function is_left_out(entry, avoided)
  return entry.back ~= nil and entry.back > core.now() or avoided ~= nil and avoided[entry.endpoint] == true
end

-- The pool's schedule or slots of a list, which are made again when the list has changed.
local function derived(pool, name, list, new)
  local kept = pool.derived[name]
  if not kept or kept.list ~= list then
    kept = { list = list, value = new(list, kept and kept.value, pool.start) }
    pool.derived[name] = kept
  end
  return kept.value
end

--- The strategies. The pool has at least one member. A strategy may return one of the `avoided` endpoints all the same.
---@type table<string, fun(pool: zklua.discovery.Pool, key: string|nil, avoided: table<string, true>|nil): table>
local by = {}
M.by = by

local function next_in(pool, list)
  pool.turn = pool.turn % #list + 1
  return list[pool.turn]
end

function by.round_robin(pool)
  return next_in(pool, usable_of(pool))
end

function by.random(pool)
  local usable = usable_of(pool)
  return usable[random(pool.view) % #usable + 1]
end

-- Among equals, it continues after the last choice. No member has fewer uses than `fewest`, so the search can stop at
-- one that has this many.
function by.least(pool)
  local usable = usable_of(pool)
  local count, turn, best = #usable, pool.turn, nil
  local fewest = pool.fewest_in == usable and pool.fewest or 0
  for i = turn, turn + count - 1 do
    local entry = usable[i % count + 1]
    if not best or entry.uses < best.uses then
      best, pool.turn = entry, i % count + 1
    end
    if best.uses <= fewest then
      break
    end
  end
  pool.fewest, pool.fewest_in, pool.view.counting[pool] = best.uses, usable, true
  return best
end

function by.sticky(pool)
  local usable = usable_of(pool)
  if pool.stuck_in ~= usable then
    local same
    for i = 1, pool.stuck and #usable or 0 do
      same = usable[i].name == pool.stuck.name and usable[i] or same
    end
    pool.stuck, pool.stuck_in = same or by.random(pool), usable
  end
  return pool.stuck
end

-- The next two skip failed members, so that a failure does not cost a new schedule or new slots. Only if most of the
-- weight has failed do they need those of the usable members.
function by.weighted(pool, _, avoided)
  local schedule = derived(pool, "schedule", pool.members, weighted.new)
  for _ = 1, SKIPS_MAX do
    local entry = schedule:next()
    if not is_left_out(entry, avoided) then
      return entry
    end
  end
  return derived(pool, "usable schedule", usable_of(pool), weighted.new):next()
end

-- An empty key selects round robin, as in nginx.
function by.hash(pool, key, avoided)
  if not key or key == "" or not pool.members[2] then
    return by.weighted(pool, nil, avoided)
  end
  local slots = derived(pool, "slots", pool.members, hashed.new)
  for number = 0, SKIPS_MAX do
    local entry = slots:find(key, number)
    if not is_left_out(entry, avoided) then
      return entry
    end
  end
  return derived(pool, "usable slots", usable_of(pool), hashed.new):find(key, 0)
end

--- A member whose endpoint is not in `tried`: a usable one if possible. Nil if there is none.
---@param tried table<string, true>
---@return zklua.discovery.Entry|nil
function Pool:other(tried)
  for _, list in ipairs({ usable_of(self), self.members }) do
    for _ = 1, #list do
      local entry = next_in(self, list)
      if not tried[entry.endpoint] then
        return entry
      end
    end
  end
  return nil
end

return M
