--- A worker's service registries for one ensemble. They read the caches instead of a session.
local added_argument = require "zklua.base.added_argument"
local balancer = require "zklua.nginx.balancer"
local check = require "zklua.base.check"
local discovery = require "zklua.recipes.discovery"
local ignored = require "zklua.base.ignored"
local instances = require "zklua.nginx.instances"
local parents = require "zklua.contender.parents"
local readable = require "zklua.base.readable"
local sorted_keys = require "zklua.base.sorted_keys"

--- Discoveries that are kept for who asks for the same path again, and services that each of them keeps. Both names
--- may come from requests.
local KEPT_MAX = 1000

local CALL = check.kinds({})

local M = {}

-- What a discovery asks of its client, answered from memory, but for registrations.
local function client_from_memory(self, container)
  local runtime = self.runtime ---@type zklua.Runtime
  return {
    runtime = runtime,
    keeps_parents = container == false,
    discovery_host = self.instances,
    count = 0, -- of services that its discovery keeps
    limits = function(_, options)
      options = options or {}
      return { deadline = options.deadline or runtime:deadline(options.timeout or self.options.timeout) }
    end,
    connection = { log = function(_, _, message)
      ngx.log(ngx.WARN, "zklua: ", message)
    end },
    ---@param client { count: integer, discovery: zklua.Discovery }
    ---@param path string
    ---@return table
    cache = function(client, path)
      if client.count == KEPT_MAX then
        client.discovery:close()
        client.count = 0
      end
      client.count = client.count + 1
      return self.copies:replica(path)
    end,
    names_below = function(client, path, options)
      if options then
        added_argument.options(client, "discovery:services", options, CALL, 1)
      end
      local names, message, code = self:cache(path):children("/")
      if code then
        return nil, message, code
      end
      local kept = self.kept and self.kept.own:children(path) ---@type string[]|nil
      if kept then
        local set = {}
        for _, list in ipairs({ kept, names }) do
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

--- The registry at a cached path.
---@param self table  a zklua.nginx.Ensemble
---@param path string
---@param options zklua.DiscoveryOptions|nil
---@return table
function M.get(self, path, options)
  local container = options and options.container
  local key = (container == false and "kept " or "") .. path .. " " .. (options and options.dialect or "")
  local registry = self.discoveries[key]
  if not registry then
    self.instances = self.instances or instances.new(self.runtime, self.shelf)
    local client = client_from_memory(self, container) ---@type { discovery: zklua.Discovery }
    registry = discovery.new(client, path, options)
    client.discovery, registry.balance, registry.report = registry, balancer.balance, balancer.report
    if self.discovery_count == KEPT_MAX then
      self.discoveries, self.discovery_count = {}, 0
    end
    self.discoveries[key], self.discovery_count = registry, self.discovery_count + 1
  elseif type(options) == "table" then -- the first call has raised an error for them
    ignored.options(self.runtime, "zk.discovery", options, discovery.OPTIONS)
  end
  return registry
end

return M
