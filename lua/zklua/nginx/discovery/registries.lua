--- A worker's service registries for one ensemble. They read the caches instead of a session.
local balancer = require "zklua.nginx.discovery.balancer"
local check = require "zklua.base.check"
local discovery = require "zklua.recipes.discovery"
local instances = require "zklua.nginx.discovery.instances"
local parents = require "zklua.contender.parents"
local readable = require "zklua.base.readable"
local retainers = require "zklua.base.retainer"
local sorted_keys = require "zklua.base.sorted_keys"

--- Services with instances that a worker keeps, in all registries; and registries besides those of such services.
local SERVICES_MAX, REGISTRIES_MAX = 10000, 1000

--- Services whose first request goes to their first instance, as in nginx's upstream module. With more, that instance
--- would get more than its share, so later ones start at random.
local IN_ORDER_MAX = 100

local CALL = check.kinds({})

local M = {}

-- What a discovery asks of its client, answered from memory, but for registrations.
local function client_from_memory(self, container)
  local runtime = self.runtime ---@type zklua.Runtime
  return {
    runtime = runtime,
    keeps_parents = container == false,
    discovery_host = self.instances,
    ---@param client { discovery: zklua.Discovery }
    ---@param followed table  a service of that discovery
    retain_service = function(client, followed)
      local services = self.discoveries.services
      followed.registry, followed.view.starts_at_random = client.discovery, services.count >= IN_ORDER_MAX
      services:add(followed)
    end,
    limits = function(_, options)
      options = options or {}
      return { deadline = options.deadline or runtime:deadline(options.timeout or self.options.timeout) }
    end,
    connection = { log = function(_, _, message)
      runtime:log("warning", message)
    end },
    ---@param client { discovery: { _path: string }, whole: table|nil }
    ---@param path string
    ---@return table
    cache = function(client, path)
      if path ~= client.discovery._path then
        return self.copies:replica(path)
      end
      client.whole = client.whole or self.copies:replica(path) -- not to be copied again for each `changes`
      return client.whole
    end,
    names_below = function(_, path, options)
      check.options(options, CALL)
      local names, message, code = self:cache(path):children("/")
      if code then
        return nil, message, code
      end
      local kept = self.kept and self.kept.own:children(path) ---@type string[]|nil
      if kept then
        local set = {}
        for _, list in ipairs({ kept, self.shelf:children(path) }) do
          for _, name in ipairs(list) do
            set[name] = true
          end
        end
        return readable.names(sorted_keys(set))
      end
      return names or readable.names({})
    end,
    member = function(_, ...)
      return parents.client_for(self.client, container):member(...)
    end,
  }
end

--- The field `discoveries` of an ensemble.
---@param ensemble table  a zklua.nginx.Ensemble
---@return table
function M.new(ensemble)
  return { by_key = retainers.weak_table(), services = retainers.new(SERVICES_MAX, discovery.has_instances),
    registries = retainers.new(REGISTRIES_MAX, function(registry)
      return ensemble.shelf:has(registry._path)
    end) }
end

--- The registry at a cached path.
---@param self table  a zklua.nginx.Ensemble
---@param path string
---@param options zklua.DiscoveryOptions|nil
---@return table
function M.get(self, path, options)
  local container = options and options.container
  local key = (container == false and "kept " or "") .. path .. " " .. (options and options.dialect or "")
  local registry = self.discoveries.by_key[key]
  if not registry then
    self.instances = self.instances or instances.new(self.runtime, self.shelf)
    local client = client_from_memory(self, container) ---@type { discovery: zklua.Discovery }
    registry = discovery.new(client, path, options)
    client.discovery, registry.balance, registry.report = registry, balancer.balance, balancer.report
    self.discoveries.by_key[key], registry._followed = registry, retainers.weak_table()
    self.discoveries.registries:add(registry)
  else
    check.options(options, discovery.OPTIONS)
  end
  return registry
end

return M
