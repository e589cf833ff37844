--- Converts service instances to the nodes of an APISIX upstream.
---
--- APISIX rejects a whole list for one invalid port or weight, and passes each host to nginx's balancer, which accepts
--- only IP addresses.
local addresses = require "zklua.nginx.addresses"
local lookups = require "zklua.nginx.lookups"

local DEFAULT_WEIGHT = 100

---@class apisix.zklua.Node
---@field host string
---@field port integer|nil
---@field weight integer
---@field priority integer
---@field domain string|nil  the name that `host` was resolved from, for `pass_host: node`

--- The nodes of one list of instances.
---@class apisix.zklua.Nodes
---@field registered apisix.zklua.Node[]  with hosts as they were registered
---@field lookups zklua.nginx.LookupGroup
---@field resolved apisix.zklua.Node[]
---@field is_usable boolean  one of those has a weight above 0
local Nodes = {}
Nodes.__index = Nodes

local M = {}

-- The resolver logs its failures.
local new_lookups = lookups.new(function(host)
  return (require("apisix.core.resolver").parse_domain(host))
end)

local function warn(instance, ...)
  ngx.log(ngx.WARN, "zklua: ", instance.path, ": ", ...)
end

local function weight_of(instance)
  local weight = instance.weight or DEFAULT_WEIGHT
  return weight > 0 and math.max(1, math.floor(weight + 0.5)) or 0
end

-- In http {}, APISIX takes a missing port from the upstream's scheme.
local function has_valid_port(instance)
  return addresses.port(instance) or not instance.port and ngx.config.subsystem == "http"
end

local function is_name(host)
  return not host:find(":", 1, true) and not host:find("^%d+%.%d+%.%d+%.%d+$")
end

---@param instances zklua.Instance[]
---@return apisix.zklua.Nodes
function M.new(instances)
  local registered, hosts = {}, {}
  for _, one in ipairs(instances) do
    if one.enabled and one.address and one.address ~= "" and has_valid_port(one) then
      registered[#registered + 1] = { host = one.address, port = addresses.port(one), weight = weight_of(one),
        priority = 0 }
      hosts[one.address] = is_name(one.address) or nil
    elseif one.enabled then
      warn(one, "skipping this instance: it needs an address and a port from 1 to 65535")
    end
  end
  return setmetatable({ registered = registered, lookups = new_lookups(hosts) }, Nodes)
end

---@param nodes apisix.zklua.Nodes
---@return boolean
function M.has_any(nodes)
  return nodes.registered[1] ~= nil
end

-- Brings `resolved` up to date. Returns whether it has a node that can take a request.
local function update(self)
  if self.lookups.is_changed then
    self.resolved, self.is_usable, self.lookups.is_changed = {}, false, false
    for _, node in ipairs(self.registered) do
      local lookup = self.lookups.by_host[node.host]
      if not lookup or lookup.address then
        table.insert(self.resolved, not lookup and node
          or { host = lookup.address, port = node.port, weight = node.weight, priority = 0, domain = node.host })
        self.is_usable = self.is_usable or node.weight > 0
      end
    end
  end
  return self.is_usable
end

--- Returns the nodes with IP addresses, without those whose name has none. The result is the same table until an
--- address changes, so APISIX need not compare it.
---@return apisix.zklua.Node[]
function Nodes:resolve()
  self.lookups:update(update, self)
  update(self)
  return self.resolved
end

return M
