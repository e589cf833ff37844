--- What nginx adds to service instances: failures that count for all workers, and IP addresses.
local addresses = require "zklua.nginx.addresses"
local core = require "zklua.core"
local shared_states = require "zklua.nginx.discovery.shared_state"

--- Seconds after the end of an exclusion at which an instance's failures are forgotten. A probe must be able to time
--- out before that, and nginx's default timeouts are 60 s.
local REMEMBERED = 90

---@class zklua.nginx.Instances: zklua.discovery.Host
---@field attempts table<string, zklua.discovery.Entry>  by IP address and port, where `balance` has sent requests
---@field runtime zklua.Runtime
---@field private notes zklua.nginx.SharedState
---@field private addresses zklua.nginx.Addresses
local Instances = {}
Instances.__index = Instances

local M = {}

--- Seconds between probes.
M.PROBE = 1

---@param runtime zklua.Runtime
---@param shelf table
---@return zklua.nginx.Instances
function M.new(runtime, shelf)
  local shared = shared_states.new(shelf)
  return setmetatable({ runtime = runtime, notes = shared, addresses = addresses.new(runtime.scheduler, shared),
    attempts = setmetatable({}, { __mode = "v" }) }, Instances)
end

---@param entry zklua.discovery.Entry
function Instances:add(entry)
  entry.failures_key = self.notes:key("failed", ("%.0f%s"):format(entry.czxid, entry.instance.path))
  self.addresses:add(entry)
end

---@param entry zklua.discovery.Entry
function Instances:remove(entry)
  self.addresses:remove(entry)
end

---@param entry zklua.discovery.Entry
function Instances:await_address(entry)
  if entry.is_resolving then
    self.addresses:await(entry)
  end
end

---@param entry zklua.discovery.Entry
function Instances.next_address(_, entry)
  addresses.advance(entry)
end

---@param entry zklua.discovery.Entry
---@return number|nil
function Instances:excluded_until(entry)
  local back = self.notes:get(entry.failures_key)
  return back and back > core.now() and back or nil
end

--- Whether an instance may get a request now. One whose last attempt has failed gets only probes, after its exclusion;
--- true then means that the caller sends the next one.
---@param entry zklua.discovery.Entry
---@return boolean
function Instances:admits(entry)
  local back, count = self.notes:get(entry.failures_key)
  return (count or 0) == 0 or back <= core.now() and self.notes:claim(entry.failures_key .. "/probe", M.PROBE)
end

-- The worker's own count applies if the dictionary had no room.
---@param entry zklua.discovery.Entry
---@return integer
function Instances:failures(entry)
  local back, count = self.notes:get(entry.failures_key)
  if back then
    return count or 0
  end
  return entry.back and core.now() < entry.back + REMEMBERED and entry.failures or 0
end

---@param entry zklua.discovery.Entry
function Instances:report(entry)
  local back = math.max(entry.back or 0, self.notes:get(entry.failures_key) or 0)
  self.notes:set(entry.failures_key, back, math.max(0, back - core.now()) + REMEMBERED, entry.failures)
end

return M
