--- Services, and who offers them now.
---
--- An instance is a member: an ephemeral node that heals, below the path of its service. Whoever asks for a
--- service has its nodes in a cache from then on, so that a pick asks nobody.
---
--- Guarantees: what is given was there when ZooKeeper was last heard. Does not guarantee that it answers, nor
--- that it is still there: a dead one goes with its session. While cut off, what is known stays.
--- Errors: EMPTY (`pick`), NODEEXISTS (`register`), a call's; a node that does not parse, or may not be
--- read, is logged and skipped. Connection loss and loss of the session: members heal, caches compare. Cancelled:
--- `register` leaves nothing. Costs: a registration one request, a service followed one for each change.
local cached = require "zklua.client.cached"
local check = require "zklua.base.check"
local choices = require "zklua.recipes.discovery.choice"
local colon = require "zklua.base.colon"
local dialects = require "zklua.layouts.services"
local in_order = require "zklua.base.in_order"
local metadata = require "zklua.layouts.metadata"
local mirrors = require "zklua.client.mirror"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local requests = require "zklua.recipes.discovery.request"
local retry = require "zklua.contender.retry"
local sorted_keys = require "zklua.base.sorted_keys"
local states = require "zklua.contender.states"
local trackers = require "zklua.client.cache.changed_paths"
local wrong = require "zklua.base.wrong"

local OPTIONS = { dialect = "string", container = "boolean" }
local INSTANCES, PICK = check.kinds({}), check.kinds(requests.kinds({}))
local ROUND_ROBIN = requests.new({}, "round_robin")
local FIELDS = { address = "string", port = "count", id = "string", payload = "string|table", scheme = "string",
  consumer = "boolean" }

local Discovery = {}
Discovery.__index = Discovery

local M = { OPTIONS = OPTIONS }

---@param options zklua.DiscoveryOptions|nil
function M.new(client, path, options)
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  client = parents.client_for(client, options.container)
  local layout = dialects[options.dialect or "curator"]
  if not layout then
    wrong(('dialect must be "curator" or "dubbo", not %q'):format(options.dialect))
  end
  return setmetatable({ _client = client, _path = path, _layout = layout, _followed = {}, _host = client.discovery_host,
    _surveys = setmetatable({}, { __mode = "k" }), _survey_count = 0,
    _refresher = client.runtime.scheduler.refresher, _refresh = mirrors.reader(client) }, Discovery)
end

local function path_of(self, service)
  return paths.named(self._path, service, "service")
end

--- Raises for the fields of an instance that a dialect cannot register.
---@param instance any
---@param layout table|nil  default: that of the default dialect
local function check_instance(instance, layout)
  check.value(instance, "table", "instance")
  check.options(instance, FIELDS)
  if instance.consumer and layout ~= dialects.dubbo then
    wrong('registering a consumer requires dialect = "dubbo"')
  elseif instance.scheme and (instance.consumer and instance.scheme ~= "consumer" or layout ~= dialects.dubbo) then
    wrong('scheme has no effect, except for a provider with dialect = "dubbo": remove it')
  end
end

function Discovery:register(service, instance, options)
  local path = path_of(self, service)
  check_instance(instance, self._layout)
  local folder = self._layout.folders[instance.consumer and "consumers" or "providers"]
  local name, data = self._layout.write(service, instance)
  if not name then
    wrong("payload: " .. data)
  end
  return self._client:member(paths.named(path .. folder, name, "id"), data, options)
end

function Discovery:services(options)
  return self._client:names_below(self._path, options)
end

-- The instances ----------------------------------------------------------------

local function set_weight(self, instance, rules)
  local weight, is_invalid = metadata.weight(instance, rules and self._layout.parameter(instance, rules, "weight"))
  instance.weight = weight
  if is_invalid then
    self._client.connection:log("warning", ("BADDATA: %s: the weight is not a number from 0 to %d; using the default")
      :format(instance.path, metadata.WEIGHT_MAX))
  end
end

-- Updates the view of one role of the service that the cache has at `at` ("" for all of it), given the paths that have
-- changed. What has not changed is the same object again.
local function read(self, cache, changed, at, service, role, view)
  local folder, known = self._layout.folders[role], view.known
  if not folder then
    return
  end
  local path = path_of(self, service) .. folder
  local rules = role == "providers" and self._layout.folders.rules
  rules = rules and cached.private_children(cache._state, at .. rules) -- the same table until they change
  changed, view.rules = rules == view.rules and changed or nil, rules
  at = at .. folder
  for _, name in ipairs(trackers.children(cache, changed, at == "" and "/" or at, known)) do
    local data, stat = cache:get(at .. "/" .. name)
    local one = known[name]
    if not data then
      known[name] = nil
      view:replace(name, one and one.entry, nil)
    elseif not one or one.mzxid ~= stat.mzxid or one.data ~= data or one.rules ~= rules then
      local instance, problem = self._layout.read(service, name, data)
      if instance then
        instance.path = path .. "/" .. name
        if rules then
          instance.enabled = self._layout.is_enabled(instance, rules)
        end
        set_weight(self, instance, rules)
      end
      known[name] = { mzxid = stat.mzxid, data = data, rules = rules,
        entry = view:replace(name, one and one.entry, instance, stat.czxid) }
      if not instance then
        self._client.connection:log("warning", ("BADDATA: %s/%s is not a valid service instance: %s")
          :format(path, name, problem))
      end
    end
  end
end

-- The cache of a service and what is made of it. One that has ended before it was read begins anew.
local function follow(self, service)
  local followed = self._followed[service]
  if not followed or not followed.revision and followed.cache._state.ended then
    local cache = self._client:cache(path_of(self, service))
    followed = { service = service, cache = cache, tracker = trackers.new(cache),
      view = choices.view(self._host, self._client) }
    self._followed[service] = followed
    if self._host then -- `_followed` has weak values there
      self._client:retain_service(followed)
    end
  end
  return followed
end

-- Apart from view_of, because LuaJIT does not compile a function that contains a closure.
local function read_changes(self, service, followed)
  followed.tracker:apply(function(changed)
    read(self, followed.cache, changed, "", service, "providers", followed.view)
  end)
end

-- What is known by now.
local function view_of(self, service, followed, state)
  if followed.revision ~= state.revision then
    followed.revision = state.revision
    read_changes(self, service, followed)
  end
  return followed.view
end

--- Whether a service that nginx retains has instances now, although no call may have looked at it since. Never waits.
---@param followed table
---@return boolean
function M.has_instances(followed)
  return followed.revision ~= nil and not followed.is_closed
    and view_of(followed.registry, followed.service, followed, followed.cache._state).all.count > 0
end

-- The view for a call, which waits the first time until the service was read.
local function look(self, service, options, kinds)
  local client = self._client
  self._refresh(kinds == INSTANCES)
  if client.connection.closed then
    local _, message, code = client.connection:enter("discovery")
    return nil, message, code
  end
  local followed = follow(self, service)
  local state = followed.cache._state
  if not state.loaded then
    local call, message, code = retry.begin(client, "discovery", path_of(self, service), options, kinds)
    if call then
      call, message, code = followed.cache:ready(call.deadline - client.runtime:now())
    end
    if not call then
      return nil, message, code
    end
    state = followed.cache._state
  end
  if state.refusal == "NOAUTH" then -- unlike an outage, this may hide every change from now on
    return nil, state.error, "NOAUTH"
  end
  return view_of(self, service, followed, state)
end
M.look = look

--- The error of a pick that has found no instance.
function M.empty_error(self, service, view, request)
  local reason = ""
  if view.all.count > 0 then
    reason = view.enabled.count == 0 and " is in service" or " " .. requests.describe(request)
  end
  return nil, ("EMPTY: no instance of %s%s"):format(path_of(self, service), reason), "EMPTY"
end

function Discovery:instances(service, options)
  check.options(options, INSTANCES)
  local view, message, code = look(self, service, options, INSTANCES)
  if not view then
    return nil, message, code
  end
  local instances = view:instances()
  if self._refresher then
    self._refresher.iterables[instances] = true
  end
  return instances
end

function Discovery:pick(service, options)
  local request = options and requests.new(check.options(options, PICK), "round_robin") or ROUND_ROBIN
  local view, message, code = look(self, service, options, PICK)
  if not view then
    return nil, message, code
  end
  local entry = view:choose(request)
  if not entry then
    return M.empty_error(self, service, view, request)
  end
  entry.uses = entry.uses + 1
  if self._host then
    self._host:await_address(entry)
  end
  return entry.instance
end

-- Following ----------------------------------------------------------------------

-- The providers and consumers of each service, and the revisions of their views; `last` again if nothing has changed.
local function survey(self, cache, changed, views, last)
  local by_service = {}
  for _, path in ipairs(changed or {}) do
    local name = path:match("^/([^/]*)")
    by_service[name] = by_service[name] or {}
    table.insert(by_service[name], path)
  end
  local services, revisions, same = {}, {}, last ~= nil
  for _, name in ipairs(cached.private_children(cache._state, "/") or {}) do
    views[name] = views[name]
      or { providers = choices.view(self._host, self._client), consumers = choices.view(nil, self._client) }
    services[name] = {}
    for role, view in pairs(views[name]) do
      if not changed or by_service[name] then
        read(self, cache, by_service[name], "/" .. name, name, role, view)
      end
      services[name][role], revisions[view] = view:instances(), view.revision
      same = same and last.revisions[view] == view.revision
    end
  end
  for name in pairs(views) do
    if not services[name] then
      same, views[name] = false, nil
    end
  end
  return same and last or { services = services, revisions = revisions }
end

--- A stream of the instances of a service; without one, of all services and who uses them.
function Discovery:changes(service)
  if service ~= nil then
    local followed, revision, instances = follow(self, service), nil, nil
    return states.new(self, followed.cache, function()
      local view = view_of(self, service, followed, followed.cache._state)
      if revision ~= view.revision then
        revision, instances = view.revision, view.all:list()
      end
      return instances
    end, true)
  end
  local cache, views, last = self._client:cache(self._path), {}, nil
  local tracker = trackers.new(cache)
  self._survey_count = self._survey_count + 1
  self._surveys[cache] = self._survey_count
  return states.new(self, cache, function()
    last = tracker:apply(function(changed)
      return survey(self, cache, changed, views, last)
    end)
    return last.services
  end)
end

function Discovery:close()
  for _, service in ipairs(sorted_keys(self._followed)) do
    local followed = self._followed[service]
    if followed then
      self._followed[service], followed.is_closed = nil, true
      followed.cache:close()
    end
  end
  for _, cache in ipairs(in_order(self._surveys)) do
    cache:close()
  end
  return true
end

function Discovery:__tostring()
  return ("discovery %s"):format(self._path)
end

colon(Discovery, "discovery")

M.check_instance = check_instance

return M
