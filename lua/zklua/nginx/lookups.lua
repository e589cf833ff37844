--- Host names that a gateway's own resolver looks up. That resolver caches its answers, but takes tens of seconds to
--- give up on a silent name server. So it runs in timers. A request waits for it only if the last result is old, and
--- only briefly if it has an alternative. A name keeps its address until a lookup answers.
local core = require "zklua.core"
local retainers = require "zklua.base.retainer"
local timers = require "zklua.scheduler.ngx_timers"

local NAMES_MAX = 10000 -- whose addresses outlast their groups
local THREADS = 16 -- lookups that one request starts at a time
local PAUSE = 0.5 -- seconds between the lookups of a group
local FRESH = 1 -- seconds after a lookup for which requests use its result without waiting for the next
local WAIT = 0.25 -- seconds after the start of a lookup for which requests wait although they have an alternative
local WAIT_OLD = 1 -- the same if they would use the name's last address, which may be another host's by now
local TIMEOUT = 2 -- seconds; a failure that took longer is no answer, and leaves the last address
local POLL, POLL_MAX = 0.001, 0.05 -- seconds between checks; OpenResty delays a semaphore's post from a new timer
local TIMER_POLLS = 4 -- checks after which a timer that has not started counts as dropped

---@alias zklua.nginx.Resolve fun(host: string): string|nil

---@class zklua.nginx.Lookup
---@field host string
---@field resolve zklua.nginx.Resolve
---@field address string|nil
---@field groups table<zklua.nginx.LookupGroup, true>
---@field is_pending boolean|nil  it has been passed to a timer, and has not ended
---@field started number|nil  when that timer started
---@field ended number  when it last ended

--- The names that one request needs.
---@class zklua.nginx.LookupGroup
---@field by_host table<string, zklua.nginx.Lookup>
---@field is_changed boolean  set when an address changes; the owner clears it
---@field private looked_up number  when its last lookups were requested
---@field private awaited number  requests with an alternative need not wait for lookups from before this time
local Group = {}
Group.__index = Group

local M = {}

---@param lookup zklua.nginx.Lookup
---@return string|nil
local function has_address(lookup)
  return lookup.address
end

--- Returns a function that makes the group of a set of names. Its groups share their addresses.
---@param resolve zklua.nginx.Resolve
---@return fun(hosts: table<string, true>): zklua.nginx.LookupGroup
function M.new(resolve)
  local known, retainer = retainers.weak_table(), retainers.new(NAMES_MAX, has_address)
  return function(hosts)
    local group = setmetatable({ by_host = {}, is_changed = true, looked_up = -math.huge, awaited = -math.huge }, Group)
    for host in pairs(hosts) do
      local lookup = known[host]
      if not lookup then
        lookup = { host = host, resolve = resolve, groups = setmetatable({}, { __mode = "k" }), ended = -math.huge }
        retainer:add(lookup)
      end
      known[host], group.by_host[host], lookup.groups[group] = lookup, lookup, true
    end
    return group
  end
end

---@param lookup zklua.nginx.Lookup
local function perform(lookup)
  local began = core.now()
  local ok, address = pcall(lookup.resolve, lookup.host)
  lookup.ended = core.now()
  if not ok then
    ngx.log(ngx.ERR, "zklua: cannot resolve ", lookup.host, ": ", tostring(address))
  elseif address ~= lookup.address and (address or lookup.ended < began + TIMEOUT) then
    lookup.address = address
    for group in pairs(lookup.groups) do
      group.is_changed = true
    end
  end
end

---@param queue zklua.nginx.Lookup[]
local function work(queue)
  while queue[1] do
    local lookup = table.remove(queue)
    perform(lookup)
    lookup.is_pending, lookup.started = nil, nil
  end
end

-- A thread runs until it has to wait, so the first one handles all names that the resolver has cached.
---@param queue zklua.nginx.Lookup[]
local function run(queue)
  local now = core.now()
  for _, lookup in ipairs(queue) do
    lookup.started = now
  end
  for _ = 1, THREADS do
    if queue[1] then
      ngx.thread.spawn(work, queue)
    end
  end
end

---@param lookups table<string, zklua.nginx.Lookup>
local function start(lookups)
  local queue = {}
  for _, lookup in pairs(lookups) do
    if not lookup.is_pending then
      queue[#queue + 1], lookup.is_pending = lookup, true
    end
  end
  if queue[1] then
    timers.start(run, queue)
  end
end

---@generic T
---@param lookups table<string, zklua.nginx.Lookup>
---@param arrived number
---@param can_proceed fun(owner: T): boolean
---@param owner T
local function await(lookups, arrived, can_proceed, owner)
  local now, blocked_at, polls = arrived, -math.huge, 0
  for _, lookup in pairs(lookups) do
    while lookup.is_pending and lookup.ended < arrived - (can_proceed(owner) and FRESH or 0) do
      blocked_at = can_proceed(owner) and blocked_at or now
      if lookup.started and now > math.max(lookup.started, blocked_at) + (lookup.address and WAIT_OLD or WAIT) then
        break
      elseif not lookup.started and polls >= TIMER_POLLS then
        perform(lookup)
      else
        ngx.sleep(math.min(POLL + (now - arrived) / 16, POLL_MAX))
      end
      now, polls = core.now(), polls + 1
    end
  end
end

--- Looks the names up again, unless that was just done. Waits for those with an old result, briefly if `can_proceed`.
---@generic T
---@param can_proceed fun(owner: T): boolean
---@param owner T
function Group:update(can_proceed, owner)
  local now = core.now()
  if now > self.looked_up + PAUSE then
    self.looked_up = now
    start(self.by_host)
  end
  if self.awaited < self.looked_up or not can_proceed(owner) then
    await(self.by_host, now, can_proceed, owner)
    self.awaited = math.max(self.awaited, now)
  end
end

return M
