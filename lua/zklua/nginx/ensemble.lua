--- One ensemble as a worker of nginx sees it: a session that all requests share, and what is cached.
---
--- The session begins with the first call that needs one. When nginx ends the worker, it lasts until the last
--- request that has used it is over; a request that comes to need one after that has a new one.
local Client = require "zklua.client.client"
local cache_files = require "zklua.nginx.cache.file_format"
local check = require "zklua.base.check"
local connections = require "zklua.session.connection"
local copies = require "zklua.nginx.copies"
local core = require "zklua.core"
local discoveries = require "zklua.nginx.discovery.registries"
local ignored = require "zklua.base.ignored"
local kept = require "zklua.nginx.discovery.keep_last_store"
local paths = require "zklua.base.path"
local readers = require "zklua.nginx.reader"
local restore = require "zklua.nginx.cache.restore"
local shelves = require "zklua.nginx.shelf"
local sorted_keys = require "zklua.base.sorted_keys"
local timers = require "zklua.scheduler.ngx_timers"
local wrong = require "zklua.base.wrong"

local TURN = 0.15 -- seconds between looks at who reads, and at what somebody waits for
local PAUSE = 0.01 -- seconds between looks at whether a session has ended
local LAST = 5 -- seconds that this may take at most

--- Options of `start` that are not those of zk.connect.
local OPTIONS = { name = "string", cache = "table", member = "table", dictionary = "string", strict = "boolean",
  cache_file = "string", keep_last = "seconds" }

---@class zklua.nginx.Ensemble
local Ensemble = {}
Ensemble.__index = Ensemble

local M = {}

--- The default `lua_shared_dict`. nginx does not allow the same name in http {} and in stream {}.
M.DICTIONARY = ngx.config.subsystem == "stream" and "zklua_stream" or "zklua"

-- The client -----------------------------------------------------------------

-- That of `start`, whose session begins when somebody asks for its connection. While a worker ends, `last` is the
-- connection that is closed: what is left to clean up has that, and a request waits for the end of it.
local Waiting = { __tostring = function(client)
  return ("client of %s, not used yet"):format(client.ensemble.name)
end }

Waiting.connects_on_use = true -- so base/ignored.lua does not ask for its connection

-- What is left of older sessions has nothing to clean up here.
function Waiting.is_closed(client)
  return not client.ensemble.last or client.ensemble.last.closed
end

-- `c:server` never waits, not even while the worker closes its previous session.
function Waiting.server(client, ...)
  if type(client) == "table" and client.ensemble:is_ending() then
    return nil
  end
  return Client.server(client, ...)
end

function Waiting.close(client, ...)
  ignored.surplus(type(client) == "table" and client.runtime, "c:close", 1, ...)
  return true
end

local function is_request(runtime)
  local task = runtime:current()
  return task and task.is_hosts
end

function Waiting.__index(client, key)
  if key ~= "connection" then
    return Waiting[key] or Client[key]
  end
  local ensemble, runtime = client.ensemble, client.runtime
  while ensemble:is_ending() and is_request(runtime) and runtime:sleep(PAUSE) do end
  local other = rawget(client, key) or ensemble:is_ending() and ensemble.last
  if other then
    return other
  end
  client.connection = ensemble:new_connection()
  runtime.unconnected_clients[ensemble.name] = nil
  client.connection.is_hosts = true -- a request that closes its client would close that of all
  setmetatable(client, Client)
  return client.connection
end

local function default_id()
  return core.hostname() .. "/" .. core.pid()
end

function M.new(runtime, name)
  local self = setmetatable({ runtime = runtime, name = name, finished = runtime:event() }, Ensemble)
  self.discoveries = discoveries.new(self)
  self.client = setmetatable({ ensemble = self, runtime = runtime, id = default_id() }, Waiting)
  return self
end

-- Raises for who comes too early, or after a start that has failed: nginx serves all the same.
function Ensemble:check_started()
  if self.options then
    return
  elseif ngx.get_phase() == "init" then
    wrong("no worker exists yet in init_by_lua_block: a module loaded there must get its caches inside its functions")
  end
  wrong(("%s was not started in this worker: %s"):format(self.name,
    self.problem or "call start in init_worker_by_lua_block"))
end

function Ensemble:new_connection()
  self:check_started()
  local options = {}
  for key, value in pairs(self.options) do
    options[key] = value
  end
  return connections.new(self.runtime, options)
end

--- A client with a session of its own.
function Ensemble:connect()
  local connection = self:new_connection()
  connection.is_internal = true
  return Client.new(connection, nil, self.client.id)
end

-- What is cached ---------------------------------------------------------------

local function not_covered(what, path)
  paths.check(path, "path")
  wrong(('%s %s: this path is not cached; add it to start{ cache = { "%s" } }'):format(what, path, path))
end

function Ensemble:cache(path)
  local known = self.copies or self:check_started()
  return known and known:cache(path) or not_covered("cache", path)
end

function Ensemble:live(path)
  local known = self.copies or self:check_started()
  return known and known:live(path) or not_covered("live", path)
end

function Ensemble:discovery(path, options)
  self:check_started()
  if not self.copies or not self.copies:covers(path) then
    not_covered("discovery", path)
  end
  self.copies:await_newer(path)
  return discoveries.get(self, path, options)
end

-- The life of a worker -----------------------------------------------------------

--- The worker is to end: gives away its part. Waits until others have it.
function Ensemble:leave()
  if self.reader then
    self.reader:leave()
  end
end

--- No request needs the session any more, which can end then. One that comes now waits for `renew`.
function Ensemble:finish()
  self.finished:set()
  self.ends, self.last = self.runtime:now() + LAST, rawget(self.client, "connection") or self.last
  setmetatable(self.client, Waiting)
  self.client.connection = nil
end

function Ensemble:is_ending()
  return self.ends and self.runtime:now() < self.ends
end

--- The session has ended. A request that comes later has one of its own.
function Ensemble:renew()
  self.ends, self.last = nil, nil
end

--- The same, where nobody is left who could end it.
function Ensemble:forget()
  self.reader = nil
  self:finish()
  self:renew()
end

-- The worker is to end. Requests that are not over may still wait for a change.
local function end_slowly(self)
  self.runtime:daemon(self.reader.leave, self.reader)
  repeat
    self.copies:refresh()
  until self.finished:wait(TURN)
end

local function turn(self)
  if ngx.worker.exiting() then
    return
  elseif not self.is_passive then
    self.reader:turn()
  end
  self.copies:refresh()
end

-- The subtrees to follow: none lies in another.
local function check_roots(list)
  local roots = {}
  check.only_items(list, "cache", "list only paths in it, and pass options beside it")
  for _, path in ipairs(list or {}) do
    paths.check(path, "cache")
  end
  for i, path in ipairs(list or {}) do
    local covered = false
    for j, other in ipairs(list) do
      covered = covered or shelves.covers(other, path) and (other ~= path or j < i)
    end
    roots[#roots + 1] = not covered and path or nil
  end
  return roots
end

local function check_members(members)
  for _, path in ipairs(sorted_keys(members)) do
    paths.check(path, "member")
    check.value(members[path], "string|table", ("member[%q]"):format(path))
    if type(members[path]) == "table" then
      require("zklua.recipes.discovery").check_instance(members[path])
    end
  end
  return members
end

function Ensemble:start(given)
  local own, options, kinds = {}, {}, {}
  for _, source in ipairs({ OPTIONS, Client._OPTIONS }) do
    for name, kind in pairs(source) do
      kinds[name] = kind
    end
  end
  check.options(given, kinds)
  for key, value in pairs(given) do
    (OPTIONS[key] and own or options)[key] = value
  end
  local roots, members = check_roots(own.cache), check_members(own.member or {})
  options = Client.options(self.runtime, options)
  if own.cache_file and not roots[1] then
    wrong("cache_file has nothing to keep: add the subtrees with start{ cache = { ... } }")
  elseif own.strict and not roots[1] then
    wrong("strict applies only to cached subtrees: add them with start{ cache = { ... } }")
  elseif own.keep_last and not roots[1] then
    wrong("keep_last applies only to cached services: add their registry with start{ cache = { ... } }")
  elseif own.keep_last and own.keep_last < 0 then
    wrong(("keep_last must be 0 or more seconds, not %g"):format(own.keep_last))
  end
  self.runtime.unconnected_clients[self.name] = { options = options }
  if roots[1] or next(members) then
    local called = own.dictionary or M.DICTIONARY
    local dictionary = ngx.shared[called]
    if not dictionary then
      wrong(("the cache requires shared memory: add `lua_shared_dict %s 10m;` to %s {}"):format(called,
        ngx.config.subsystem))
    end
    local shelf, problem = shelves.new(dictionary, called, self.name)
    if shelf then
      self.kept, problem = kept.new(shelf, self.name, own.keep_last or 0)
    end
    if not shelf or problem then
      wrong(problem)
    end
    shelf:set_source(options, own.strict)
    self.shelf, self.roots, self.members = shelf, roots, members
    self.file = own.cache_file and cache_files.new(own.cache_file, self.name, options)
    -- A privileged agent has no worker id. It runs as root, so the workers could not read a file that it has written.
    self.is_passive = self.file and not ngx.worker.id()
    restore(self.runtime, shelf, roots, not self.is_passive and self.file or nil, self.kept)
    self.copies, self.reader = copies.new(self.runtime, shelf, roots, self.kept), readers.new(self)
    timers.every(TURN, turn, self)
    timers.start(turn, self)
    timers.on_exit(function()
      self.runtime:daemon(end_slowly, self)
    end)
  end
  self.options = options
  self.client.id = options.id or default_id() -- the module may have been loaded before nginx forked
end

return M
