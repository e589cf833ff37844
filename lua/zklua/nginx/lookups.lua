--- Host names that a gateway's own resolver looks up. That resolver caches its answers, but takes tens of seconds to
--- give up on a silent name server. So it runs in timers, and a request waits for it only while it has no alternative.
local core = require "zklua.core"
local retainers = require "zklua.base.retainer"
local timers = require "zklua.scheduler.ngx_timers"

local NAMES_MAX = 10000 -- whose addresses outlast their groups
local MANY_NAMES = 8
local PAUSE, LONG_PAUSE = 0.001, 1 -- seconds between the lookups of a group; the same with more than MANY_NAMES
local THREADS = 16 -- lookups that one request starts at a time
local WAIT = 0.05 -- seconds after the start of a lookup for which requests wait although they have an alternative
local FRESH = 5 -- seconds after a lookup for which its address is used during the next one
local TIMEOUT = 2 -- seconds; a failure that took longer is no answer, and leaves the last address

---@class zklua.nginx.Lookup
---@field host string
---@field address string|nil
---@field groups table<zklua.nginx.LookupGroup, true>
---@field since number|nil  when its lookup was requested, until that ends
---@field time number  when its last lookup ended
---@field ended table  a semaphore, for the requests that wait for that

--- The names that one request needs.
---@class zklua.nginx.LookupGroup
---@field names table<string, zklua.nginx.Lookup>
---@field count integer
---@field is_changed boolean  set when an address changes; the owner clears it
---@field private resolve fun(host: string): string|nil
---@field private looked_up number  when its last lookups were requested
---@field private awaited number  requests with an alternative need not wait for lookups from before this time
local Group = {}
Group.__index = Group

local M = {}

local function has_address(name)
  return name.address
end

--- Returns a function that makes the group of a set of names. Its groups share their addresses.
---@param resolve fun(host: string): string|nil
---@return fun(hosts: table<string, true>): zklua.nginx.LookupGroup
function M.new(resolve)
  local known, retainer = retainers.weak_table(), retainers.new(NAMES_MAX, has_address)
  return function(hosts)
    local group = setmetatable({ names = {}, count = 0, is_changed = true, resolve = resolve, looked_up = -math.huge,
      awaited = -math.huge }, Group)
    for host in pairs(hosts) do
      local name = known[host]
      if not name then
        name = { host = host, groups = setmetatable({}, { __mode = "k" }), time = 0,
          ended = assert(require("ngx.semaphore").new()) }
        retainer:add(name)
      end
      known[host], group.names[host], name.groups[group], group.count = name, name, true, group.count + 1
    end
    return group
  end
end

local function set_address(name, address)
  if address ~= name.address then
    name.address = address
    for group in pairs(name.groups) do
      group.is_changed = true
    end
  end
end

local function work(queue, resolve)
  while queue[1] do
    local name, began = table.remove(queue), core.now()
    local ok, address = pcall(resolve, name.host)
    if not ok then
      ngx.log(ngx.ERR, "zklua: cannot resolve ", name.host, ": ", tostring(address))
    elseif address or core.now() < began + TIMEOUT then
      set_address(name, address)
    end
    name.since, name.time = nil, core.now()
    if name.ended:count() < 0 then
      name.ended:post(-name.ended:count())
    end
  end
end

-- A thread runs until it has to wait, so the first one handles all names that the resolver has cached.
local function run(queue, resolve)
  for _ = 1, THREADS do
    if queue[1] then
      ngx.thread.spawn(work, queue, resolve)
    end
  end
end

local function look_up(names, resolve, now)
  local queue = {}
  for _, name in pairs(names) do
    if not name.since then
      set_address(name, now < name.time + FRESH and name.address or nil)
      queue[#queue + 1], name.since = name, now
    end
  end
  if queue[1] then
    timers.start(run, queue, resolve)
  end
end

local function await(names, arrived, can_proceed, owner)
  local now, blocked_at = arrived, -math.huge
  for _, name in pairs(names) do
    while name.since and name.since <= arrived do
      blocked_at = can_proceed(owner) and blocked_at or now
      if now > math.max(name.since, blocked_at) + WAIT then
        break
      end
      name.ended:wait(WAIT / 2)
      now = core.now()
    end
  end
end

--- Looks the names up again, unless that was just done. Waits for the results, but only briefly if `can_proceed`.
---@generic T
---@param can_proceed fun(owner: T): boolean
---@param owner T
function Group:update(can_proceed, owner)
  local now = core.now()
  if now > self.looked_up + (self.count > MANY_NAMES and LONG_PAUSE or PAUSE) then
    self.looked_up = now
    look_up(self.names, self.resolve, now)
  end
  if self.awaited < self.looked_up or not can_proceed(owner) then
    await(self.names, now, can_proceed, owner)
    self.awaited = math.max(self.awaited, now)
  end
end

return M
