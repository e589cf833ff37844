--- ZooKeeper service discovery for Apache APISIX. It runs in the gateway and needs no sidecar process.
--- docs/developing/apisix.md has the setup. The packages install this directory as the module `apisix.discovery.zklua`.
local config = require "apisix.core.config_local"
local process = require "ngx.process"
local settings = require "apisix.discovery.zklua.settings"

local READINESS = "apisix readiness" -- a key in the shared dictionary: true, or why the workers are not ready
local READINESS_PAUSE = 0.1 -- seconds between its updates, until it is true
local FILTERS_MAX = 1000 -- of one service, whose nodes are kept besides those of the newest
local NO_ARGS = {}

local M = {}

-- APISIX calls plain functions, so the state of a worker is kept here.
local zk -- resty.zklua, once it has started
local filters, nodes, retainers -- modules that need the library too
local problem = "zklua discovery has not been started"
-- A list of instances, which is replaced on a change -> its nodes by the text of a filter, and their retainer.
local converted = setmetatable({}, { __mode = "k" })

local function options()
  return config.local_conf().discovery.zklua
end

local function services()
  return zk.discovery(options().path, { dialect = options().dialect })
end

local function start()
  local module = require "resty.zklua"
  module.start(settings.start_options(options()))
  filters, nodes = require "apisix.discovery.zklua.filter", require "apisix.discovery.zklua.nodes"
  retainers, zk = require "zklua.base.retainer", module
end

-- APISIX's privileged agent runs as root, so it must not become the process that reads from ZooKeeper: the workers
-- could not read its cache file. It serves /status/ready, so a worker publishes the answer to that.
local function is_agent()
  return process.type() == "privileged agent"
end

-- After a reload, an old worker must not overwrite what the new one has published.
local function publish_readiness()
  repeat
    local ok, message = M.check_discovery_ready()
    ngx.shared.zklua:safe_set(READINESS, ok or message)
  until ok or not zk or not zk.sleep(READINESS_PAUSE) or ngx.worker.exiting()
end

local function published_readiness()
  if not ngx.shared.zklua then
    return false, "zklua discovery needs the shared dictionary zklua: add it to custom_lua_shared_dict"
  end
  local state = ngx.shared.zklua:get(READINESS) or problem
  return state == true, state ~= true and state or nil
end

--- Does not raise: an error would abort APISIX's own initialization, and with it the routes that do not use zklua.
function M.init_worker()
  if is_agent() then
    return
  end
  local ok, message = pcall(start)
  if not ok then
    problem = ("zklua discovery cannot start in %s {}: %s"):format(ngx.config.subsystem, tostring(message))
    ngx.log(ngx.ERR, problem)
  end
  if ngx.worker.id() == 0 then
    settings.warn_of_unknown(options())
    if ngx.shared.zklua and zk then -- only in http {}
      zk.spawn(publish_readiness)
    elseif ngx.shared.zklua then
      publish_readiness()
    end
  end
end

local function nodes_of(instances, filter)
  local kept = converted[instances]
    or { nodes = retainers.weak_table(), retainer = retainers.new(FILTERS_MAX, nodes.has_any) }
  local selected = kept.nodes[filter.text]
  if not selected then
    selected = nodes.new(filters.select(filter, instances))
    converted[instances], kept.nodes[filter.text] = kept, selected
    kept.retainer:add(selected)
  end
  return selected
end

--- APISIX calls this for each request, with the upstream's `service_name` and `discovery_args`.
function M.nodes(service, args)
  if not zk then
    return nil, problem
  end
  local filter, invalid = filters.read(service, args or NO_ARGS)
  if not filter then
    return nil, invalid
  end
  local instances, message = services():instances(service)
  if not instances then
    return nil, message
  end
  return nodes_of(instances, filter):resolve()
end

--- APISIX's /status/ready fails until the services have been loaded.
function M.check_discovery_ready()
  if is_agent() then
    return published_readiness()
  elseif not zk then
    return false, problem
  end
  local ok, message = zk.cache(options().path):ready(0)
  return ok or false, message
end

--- What the control API shows at /v1/discovery/zklua/dump.
function M.dump_data()
  if not zk then
    return { config = settings.redacted(options()), services = {}, error = problem }
  end
  local known = {}
  for _, service in ipairs(services():services() or {}) do
    known[service] = M.nodes(service)
  end
  return { config = settings.redacted(options()), services = known }
end

return M
