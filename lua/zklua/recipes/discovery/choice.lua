--- Which of several instances of a service is used next.
---
--- A view is what is known of one service: an entry for each instance, in order, with its uses and failures. It
--- is the metatable of the instance, which so is a plain table to everybody else. pool.lua has the strategies.
local colon = require "zklua.base.colon"
local core = require "zklua.core"
local metadata = require "zklua.layouts.metadata"
local pools = require "zklua.recipes.discovery.pool"
local readable = require "zklua.base.readable"
local retainers = require "zklua.base.retainer"
local sorted_set = require "zklua.base.sorted_set"

local LEFT_OUT_MAX = 30 -- seconds
local POOLS_MAX = 256 -- of one service, with a metadata filter and members
local ADOPTED_SINGLY = 3 -- failures of other processes that one pick finds before it looks for all of them

---@class zklua.discovery.Entry
---@field instance zklua.Instance
---@field view table
---@field name string  of its node
---@field czxid integer  of its node
---@field endpoint string  its address and port
---@field weight number
---@field uses integer  picks that are not over
---@field failures integer  in a row
---@field back number|nil  until when it is left out
---@field failures_key string  in nginx: that of its failures in the dictionary
---@field lookup zklua.nginx.Name|nil  in nginx: its host name
---@field is_resolving boolean|nil  in nginx: that name has no result yet
---@field is_reachable boolean|nil  in nginx: it has an IP address and a valid port
---@field is_reported boolean|nil  in nginx: a warning has said that it is not reachable
---@field probed number|nil  in nginx: the `back` after which it has had an attempt
---@field seed integer|nil  of hashed.lua
---@field stride integer|nil  of hashed.lua

--- What nginx adds to a view: failures that all workers share, and IP addresses.
---@class zklua.discovery.Host
---@field add fun(self: any, entry: zklua.discovery.Entry)
---@field remove fun(self: any, entry: zklua.discovery.Entry)
---@field await_address fun(self: any, entry: zklua.discovery.Entry)
---@field next_address fun(self: any, entry: zklua.discovery.Entry)
---@field excluded_until fun(self: any, entry: zklua.discovery.Entry): number|nil
---@field failures fun(self: any, entry: zklua.discovery.Entry): integer
---@field report fun(self: any, entry: zklua.discovery.Entry)  shares `failures` and `back`

local Instance = {}
local View = {}
View.__index = View

local M = {}

local function describe(one)
  return ("instance %s%s of %s"):format(readable.words(one.address or one.id), one.port and ":" .. one.port or "",
    one.service)
end

-- Leaves an entry out until the time `back`, if there is one.
local function leave_out(entry, back)
  entry.back, entry.view.failure_count = back, entry.view.failure_count + 1
  entry.view.failed[entry] = back and entry.enabled or nil
end

local function count_outcome(entry, is_failure)
  local host = entry.view.host
  local failures = host and host:failures(entry) or entry.failures
  entry.failures = is_failure and failures + 1 or 0
  if is_failure then
    leave_out(entry, core.now() + math.min(2 ^ failures, LEFT_OUT_MAX))
  end
  if host and entry.failures ~= failures then
    host:report(entry)
  end
end

-- A change of the node's data replaces its entry, and uses that began before end on the new one.
local function present(entry)
  local known = entry.view.known[entry.name]
  return known and known.entry and known.entry.czxid == entry.czxid and known.entry or entry
end

local function finish_use(used, is_failure)
  local entry = present(used)
  entry.uses = math.max(0, entry.uses - 1)
  for pool in pairs(entry.view.counting) do
    pool.fewest = math.min(pool.fewest, entry.uses)
  end
  count_outcome(entry, is_failure)
  if is_failure and entry.view.host then
    entry.view.host:next_address(entry)
  end
  return true
end

-- A use is over. Who fails is left out, the longer the more often in a row.
function Instance:done()
  return finish_use(getmetatable(self), false)
end

function Instance:fail()
  return finish_use(getmetatable(self), true)
end

colon(Instance, "instance", nil, function(instance)
  return getmetatable(instance).view.client
end)

local function by_name(a, b)
  return a.name < b.name
end

---@param host zklua.discovery.Host|nil
function M.view(host, client)
  local names = {} -- instance -> the name of its node; a program may modify the instance itself
  return setmetatable({ known = {}, names = names, enabled = sorted_set.new(by_name), failed = {},
    all = sorted_set.new(function(a, b) return names[a] < names[b] end),
    host = host, client = client, pools = {}, version = 0, failure_count = 0,
    revision = 0, -- changes with `all`; `version` also changes with what the pools filter by
    counting = setmetatable({}, { __mode = "k" }), -- the pools that pick the least used
    chance = tonumber(core.random_hex(3), 16) + 1 }, View)
end

--- Replaces `before`, the entry of the node `name`, by one for `instance`, and returns that. Either may be nil.
function View:replace(name, before, instance, czxid)
  if before or instance then
    self.version, self.revision, self.listed = self.version + 1, self.revision + 1, nil
  end
  if before then
    self.all:remove(before.instance)
    self.names[before.instance] = nil
    if before.enabled then
      self.enabled:remove(before)
    end
    self.failed[before], before.enabled = nil, false
    if self.host then
      self.host:remove(before)
    end
  end
  if not instance then
    return nil
  end
  before = before and before.czxid == czxid and before or nil -- a node that was created again starts afresh
  local entry = { __index = Instance, __tostring = describe, view = self, instance = instance, name = name,
    enabled = instance.enabled, uses = before and before.uses or 0, failures = before and before.failures or 0,
    weight = instance.weight or metadata.default_weight(instance), czxid = czxid,
    endpoint = ("%s:%s"):format(instance.address or instance.id, metadata.text(instance.port) or "") }
  setmetatable(instance, entry)
  self.names[instance] = name
  self.all:add(instance)
  if entry.enabled then
    self.enabled:add(entry)
  end
  leave_out(entry, before and before.back)
  if self.host then
    self.host:add(entry)
  end
  return entry
end

--- The instances in order, for the program: the same table until one changes, or the program changes its length.
function View:instances()
  local listed, count = self.listed, self.all.count
  if not listed or #listed ~= count or not listed[1] and count > 0 then -- `#` can overlook a hole
    self.listed = self.all:list()
  end
  return self.listed
end

local function has_members(pool)
  return pool.members[1]
end

-- The values of a metadata filter may come from requests, so the number of such pools has a limit.
---@param view table
---@param key string
---@param filter zklua.discovery.Filter
---@return zklua.discovery.Pool
local function new_pool(view, key, filter)
  local pool = pools.new(view, filter, view.starts_at_random or view.retainer and view.retainer.count >= POOLS_MAX)
  if not filter.metadata then
    view.pools[key] = pool
    return pool
  elseif not view.retainer then
    view.filtered, view.retainer = retainers.weak_table(), retainers.new(POOLS_MAX, has_members)
  end
  view.filtered[key] = pool
  view.retainer:add(pool)
  return pool
end

-- The pool of a filter.
function View:pool(key, filter)
  return self.pools[key] or self.filtered and self.filtered[key] or new_pool(self, key, filter)
end

--- Counts a success or failure of an entry that was chosen without being picked.
function View.count(_, entry, is_failure)
  count_outcome(entry, is_failure)
end

-- Takes over a failure that another process has reported. Returns whether there was a new one.
local function adopt_failure(entry)
  local back = entry.view.host:excluded_until(entry)
  if back and back > (entry.back or 0) then
    leave_out(entry, back)
    return true
  end
  return false
end

--- The next entry for a request of request.lua, and its pool; no entry when the pool is empty.
function View:choose(request)
  local pool = self:pool(request.pool_key, request.filter)
  local entry, count = pool:list()[1] and request.choose(pool, request.key), 0
  while entry and self.host and adopt_failure(entry) do
    count = count + 1
    for i = 1, count == ADOPTED_SINGLY and #pool.members or 0 do
      adopt_failure(pool.members[i])
    end
    entry = request.choose(pool, request.key)
  end
  return entry, pool
end

return M
