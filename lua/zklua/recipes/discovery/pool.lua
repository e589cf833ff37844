--- The instances of a service that one kind of pick may return, and the strategies that choose among them.
---
--- The *members* of a pool are the enabled instances that pass its filter. The strategies choose among the *usable*
--- members: those that have not failed recently, or all if each has failed. Both lists are made again after the view
--- has changed, and when a failed instance is due again.
local core = require "zklua.core"
local hashed = require "zklua.recipes.discovery.hashed"
local metadata = require "zklua.layouts.metadata"
local weighted = require "zklua.recipes.discovery.weighted"

--- Which instances belong to a pool.
---@class zklua.discovery.Filter
---@field metadata table<string, string>|nil
---@field weighted boolean|nil  only those with a positive weight
---@field reachable boolean|nil  only those with an IP address and a port

---@class zklua.discovery.Pool
---@field view table
---@field filter zklua.discovery.Filter
---@field version integer|nil  that of the view when the lists were made
---@field members zklua.discovery.Entry[]
---@field usable zklua.discovery.Entry[]
---@field back number|nil  when the first failed member is due again
---@field turn integer  the position in `usable` of the last choice
---@field stuck zklua.discovery.Entry|nil
---@field stuck_in table|nil  the list in which `stuck` was found
---@field schedule zklua.discovery.Weighted|nil
---@field schedule_of table|nil  the list that `schedule` was made of
---@field slots zklua.discovery.Hashed|nil
local Pool = {}
Pool.__index = Pool

local M = {}

---@param view table  of choice.lua
---@param filter zklua.discovery.Filter
---@return zklua.discovery.Pool
function M.new(view, filter)
  return setmetatable({ view = view, filter = filter, members = {}, usable = {}, turn = 0 }, Pool)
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

local function update(self)
  local view, now, back = self.view, core.now(), math.huge
  local members = view.enabled:list()
  members = next(self.filter) and select_from(members, passes, self.filter) or members
  for entry in pairs(view.failed) do
    if entry.back <= now then
      view.failed[entry] = nil
    else
      back = math.min(back, entry.back)
    end
  end
  local working = back < math.huge and select_from(members, is_working, view.failed) or members
  local usable = working[1] and working or members
  if not is_same(usable, self.usable) then
    self.usable, self.slots = usable, nil
  end
  self.members, self.version, self.back = members, view.version, back < math.huge and back or nil
end

--- The usable members. The list is the same table until it changes.
---@return zklua.discovery.Entry[]
function Pool:list()
  if self.version ~= self.view.version or self.back and core.now() >= self.back then
    update(self)
  end
  return self.usable
end

--- The strategies. Each returns one of `usable`, which is not empty.
---@type table<string, fun(pool: zklua.discovery.Pool, usable: zklua.discovery.Entry[], key: string|nil): table>
local by = {}
M.by = by

function by.round_robin(pool, usable)
  pool.turn = pool.turn % #usable + 1
  return usable[pool.turn]
end

-- math.random would give every process the same sequence on some Lua versions.
function by.random(pool, usable)
  local view = pool.view
  view.chance = view.chance * 16807 % 2147483647
  return usable[view.chance % #usable + 1]
end

-- Among equals, it continues after the last choice. No member has fewer uses than `fewest`, so the search can stop at
-- one that has this many.
function by.least(pool, usable)
  local count, turn, best = #usable, pool.turn, nil
  local fewest = pool.view.fewest_in == usable and pool.view.fewest or 0
  for i = turn, turn + count - 1 do
    local entry = usable[i % count + 1]
    if not best or entry.uses < best.uses then
      best, pool.turn = entry, i % count + 1
    end
    if best.uses <= fewest then
      break
    end
  end
  pool.view.fewest, pool.view.fewest_in = best.uses, usable
  return best
end

function by.sticky(pool, usable)
  if pool.stuck_in ~= usable then
    local same
    for i = 1, pool.stuck and #usable or 0 do
      same = usable[i].name == pool.stuck.name and usable[i] or same
    end
    pool.stuck, pool.stuck_in = same or by.random(pool, usable), usable
  end
  return pool.stuck
end

function by.weighted(pool, usable)
  if pool.schedule_of ~= usable then
    pool.schedule, pool.schedule_of = weighted.new(usable, pool.schedule), usable
  end
  return pool.schedule:next()
end

-- An empty key selects round robin, as in nginx.
function by.hash(pool, usable, key)
  if key == "" or not usable[2] then
    return by.weighted(pool, usable)
  end
  pool.slots = pool.slots or hashed.new(usable)
  return pool.slots:find(key --[[@as string]])
end

--- A member whose endpoint is not in `tried`: a usable one if possible. Nil if there is none.
---@param tried table<string, true>
---@return zklua.discovery.Entry|nil
function Pool:other(tried)
  for _, list in ipairs({ self:list(), self.members }) do
    for _ = 1, #list do
      local entry = by.round_robin(self, list)
      if not tried[entry.endpoint] then
        return entry
      end
    end
  end
  return nil
end

return M
