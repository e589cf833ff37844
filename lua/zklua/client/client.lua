--- What zk.connect gives: the operations over a session, views of it, and its end. The methods
--- themselves live in nodes.lua, several.lua, ensemble.lua and the files of what they make.
local acls = require "zklua.client.acl"
local colon = require "zklua.base.colon"
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"
local deadlines = require "zklua.task.deadline"
local default_acl = require "zklua.client.acl.default"
local graces = require "zklua.client.grace"
local ignored = require "zklua.base.ignored"
local keepalive = require "zklua.session.keepalive"
local nodes = require "zklua.client.nodes"
local check = require "zklua.base.check"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local logins = require "zklua.session.login"
local renewals = require "zklua.session.renewal"
local readonly = require "zklua.base.readonly"
local servers_of = require "zklua.session.servers"
local tls = require "zklua.session.tls"
local connections = require "zklua.session.connection"
local watches = require "zklua.session.watches"
local transactions = require "zklua.client.transaction"
local in_order = require "zklua.base.in_order"
local tasks = require "zklua.task.task"
local wrong = require "zklua.base.wrong"

local Client = {}
Client.__index = Client
Client._class = Client
Client.prefix = false -- of a view that is none

nodes.attach(Client)
require("zklua.client.several").attach(Client)
require("zklua.client.ensemble").attach(Client)

local FOREVER = deadlines.FOREVER

local CONNECT = {
  servers = "any", session_timeout = "seconds", timeout = "seconds", readonly = "boolean",
  auth = "table", acl = "any", tls = "boolean|table", sasl = "boolean|table", on_expire = "string",
  on_error = "function",
  log = "function", id = "string", session = "table", fail_fast = "boolean",
  reply_max = "number", request_max = "number|string", repeatable = "boolean", wait = "boolean",
  follow_config = "boolean", failover_delay = "any", max_block = "any", grace = "grace", lease_renewal = "string",
}
Client._OPTIONS = CONNECT -- nginx's `start` takes them too

--- Recipes are methods too; each file is loaded when it is first asked for.
local RECIPES = {
  "lock", "rwlock", "semaphore", "multilock", "election", "queue", "barrier", "gate", "countdown",
  "counter", "member", "group", "discovery", "settings", "share", "tasks", "once", "journal",
  "partition", "ids", "inspect", "create_protected", "retry", "wait_until",
}

-- Making ---------------------------------------------------------------------

--- A client, or a view with paths below `prefix`, of a connection.
function Client.new(connection, prefix, id)
  return setmetatable({
    connection = connection,
    runtime = connection.runtime,
    prefix = prefix or false,
    id = id or core.hostname() .. "/" .. core.pid(),
  }, Client)
end

local function check_auth(auth)
  check.only_items(auth, "auth", 'write it as { { "digest", "user:password" } }')
  for i, credential in ipairs(auth or {}) do
    if type(credential) ~= "table" or type(credential[1]) ~= "string"
      or type(credential[2]) ~= "string" or credential[3] ~= nil then
      wrong(("auth[%d] must be { scheme, id }"):format(i))
    end
    check.only_items(credential, ("auth[%d]"):format(i), "give only the scheme and the id", "_optional")
  end
end

local function check_session(session)
  if session == nil then
    return
  elseif type(session.id) ~= "string" or not session.id:find("^0x%x+$") then
    wrong('session.id must be a string, "0x..."')
  elseif type(session.password) ~= "string" or not session.password:find("^%x+$")
    or #session.password ~= 32 then
    wrong("session.password must be a string of 32 hexadecimal digits")
  end
end

local REPLY_MAX_LEAST, REPLY_MAX_MOST = 1024, 2 ^ 31 - 1

local function check_reply_max(value)
  if value and not (value >= REPLY_MAX_LEAST and value <= REPLY_MAX_MOST and value % 1 == 0) then
    wrong(("reply_max must be an integer from %d to %d bytes"):format(REPLY_MAX_LEAST,
      REPLY_MAX_MOST))
  end
end

-- Endpoints and chroot of `servers`, else of what the runtime, the user or the machine names; and
-- whether nobody named any. `secure` is the option `tls`; where a program has none, the user's counts for
-- those that are in a network.
local function find_servers(runtime, servers, secure)
  local machine = runtime.scheduler.machine
  local source = "servers"
  check.only_items(servers, "servers", "pass options beside the list, not inside it")
  if not servers then
    servers, source = servers_of.find(runtime.servers, machine)
    if not servers then
      wrong(source)
    end
  end
  local place, problem = connect_string.parse(servers, machine, secure)
  if not place then
    wrong(source and source .. ": " .. problem or problem)
  end
  local endpoint = place.endpoints[1]
  if connect_string.kind(endpoint) ~= "tcp" then
    if secure then
      wrong(("tls applies to network servers only, not to %s; remove the option"):format(endpoint))
    end
  elseif secure == nil then
    secure, problem = servers_of.options("tls", machine)
    if problem then
      wrong(problem)
    elseif secure then
      place = connect_string.parse(servers, machine, true)
    end
  elseif not secure and connect_string.is_secure(endpoint) then
    wrong(("tls = false conflicts with the server address %s, which requires TLS"):format(endpoint))
  end
  place.tls = connect_string.is_secure(place.endpoints[1]) and tls.options(secure or true) or nil
  return place, source == nil
end

-- The option `sasl`, in the same way.
local function find_login(machine, endpoint, login)
  if connect_string.kind(endpoint) ~= "tcp" then
    if login then
      wrong(("sasl applies to network servers only, not to %s; remove the option"):format(endpoint))
    end
  elseif login == nil then
    local problem
    login, problem = servers_of.options("sasl", machine)
    if problem then
      wrong(problem)
    end
  end
  return login and logins.options(login) or nil
end

-- Makes of the options, which are nobody else's, those that connection.new takes.
local function complete(options, place)
  check.options(options, CONNECT)
  if options.on_expire and options.on_expire ~= "renew" and options.on_expire ~= "stop" then
    wrong('on_expire must be "renew" or "stop"')
  end
  check_auth(options.auth)
  check_session(options.session)
  local session_timeout = options.session_timeout
  if not (session_timeout >= 0.001 and session_timeout < 2 ^ 31 / 1000) then
    wrong(("session_timeout must be from 0.001 to 2147483 seconds, not %g"):format(session_timeout))
  end
  check_reply_max(options.reply_max)
  options.endpoints, options.chroot, options.tls = place.endpoints, place.chroot, place.tls
  options.acl = options.acl ~= nil and acls.encode(options.acl) or nil
end

-- The last that names an option counts.
local function merged(...)
  local all = {}
  for _, source in ipairs({ ... }) do
    for key, value in pairs(source) do
      all[key] = value
    end
  end
  return all
end

--- The options of zk.connect([servers,] [options]) as connection.new takes them; whether nobody has named the
--- server.
function Client.options(runtime, servers, options)
  if type(servers) == "table" and options == nil and not servers[1] then
    servers, options = servers.servers, servers
  end
  if options ~= nil then
    check.value(options, "table", "options")
  end
  local given = options or {}
  if servers and given.servers and given.servers ~= servers then
    wrong("the option servers has no effect, because the servers are already given: remove it")
  end
  options = merged(runtime.scheduler.defaults, runtime.connect_defaults, given)
  local place, unnamed = find_servers(runtime, servers or options.servers, options.tls)
  options.sasl = find_login(runtime.scheduler.machine, place.endpoints[1], options.sasl)
  complete(options, place)
  options.is_default = not servers and not next(given) -- the console may replace such a client with its own
  tls.check_effect(given.tls)
  local problem
  if not options.acl then
    options.acl, options.acl_setting, problem = default_acl(runtime.scheduler.machine)
  end
  if not problem then
    options.request_max, problem = servers_of.request_max(options.request_max, runtime.scheduler.machine)
  end
  if not problem then
    options.follow_config, problem = servers_of.follow_config(options.follow_config)
  end
  if not problem then
    options.failover_delay, problem = servers_of.failover_delay(given.failover_delay, options.failover_delay)
  end
  if problem then
    wrong(problem)
  end
  -- local: and memory: are standalone servers, and have no members to follow.
  options.follow_config = options.follow_config and connect_string.kind(place.endpoints[1]) == "tcp"
  options.max_block = keepalive.option(runtime, options.max_block, place.endpoints[1])
  options.grace = graces.default(options)
  options.lease_renewal = renewals.option(options.lease_renewal)
  return options, unnamed
end

--- zk.connect([servers,] [options]) of a runtime.
function Client.connect(runtime, ...)
  local options, unnamed = Client.options(runtime, ...)
  runtime:waiter("connect")
  if readonly.is_set and options.session then
    return nil, "READONLY: --readonly does not allow resuming a session, because closing it deletes its ephemeral "
      .. "nodes (connect)", "READONLY"
  end
  local connection = connections.new(runtime, options)
  local client = Client.new(connection, nil, options.id)
  if options.wait ~= false then
    local connected, message, code = connection:wait_connected(connection.timeout)
    if not connected then
      return nil, message, code
    end
  end
  if unnamed and runtime.on_local then
    runtime.on_local(connect_string.directory(options.endpoints[1]))
  end
  return client
end

-- Views ----------------------------------------------------------------------

--- A view of the same session whose paths are relative to `path`.
function Client:at(path)
  paths.check(path, "path")
  local prefix = nodes.full_path(self, path)
  if prefix == "/" then
    prefix = nil
  end
  return Client.new(self.connection, prefix, self.id)
end

--- The view of everything within the chroot.
function Client:root()
  return Client.new(self.connection, nil, self.id)
end

--- The path within the chroot of a path of this view.
function Client:resolve(path)
  paths.check(path, "path")
  return (nodes.full_path(self, path))
end

-- The session ----------------------------------------------------------------

--- The present session as an object: see session/session.lua. For what keeps to one.
function Client:present_session()
  return self.connection.session
end

--- What the requests of one call share, from its options: a deadline and fail_fast.
---@param kinds table|nil  as for Connection:limits
function Client:limits(options, kinds)
  local deadline, fail_fast = self.connection:limits(options, kinds)
  return { deadline = deadline, fail_fast = fail_fast }
end

--- The deadline of what has all the time there is.
---@return number
function Client:never()
  return self.runtime:now() + FOREVER
end

--- The deadline of a call that waits for others, from its options or a number of seconds.
---@param options zklua.WaitOptions|number|nil
---@return number
function Client:deadline(options)
  local now, patience = self.runtime:now(), self.runtime.scheduler.patience or FOREVER
  if options == nil then
    return now + patience
  elseif type(options) == "number" then
    check.value(options, "seconds", "wait")
    return now + math.max(math.min(options, FOREVER), 0)
  end
  check.options(options, check.WAIT)
  if options.wait or options.timeout or options.deadline then
    patience = FOREVER
  end
  local seconds = math.min(options.wait or patience, options.timeout or FOREVER, FOREVER)
  return math.min(now + math.max(seconds, 0), options.deadline or math.huge)
end

--- Until when questions have to be answered that belong to a wait until `deadline`: a server has the client's
--- own time for that, so that who is impatient learns how it stands, and never that it is not known.
---@param deadline number
---@return number
function Client:answered(deadline)
  return math.max(deadline, (self.connection:limits()))
end

--- Whether somebody has closed it, though the server may not have answered yet.
function Client:is_closed()
  return self.connection.closed
end

function Client:state()
  return self.connection.state
end

function Client:server()
  local session = self.connection.session
  return session.connected and not session:forked() and session.driver:endpoint() or nil
end

function Client:session()
  local info = self.connection.session.core:info()
  return readable.session({ id = info.session, password = info.password, timeout = info.timeout })
end

function Client:metrics()
  return readable.record(self.connection:metrics())
end

function Client:on(event, fn)
  return self.connection:on(event, fn)
end

-- First ends the campaigns that have a `step_down` and waits for it, since the end of the session starts a successor.
-- A `step_down` itself waits for none: two of them could wait for each other.
---@param client zklua.Client
---@param timeout number|nil
---@return true
local function close(client, timeout)
  local connection = client.connection
  local runtime = client.runtime
  if connection.step_downs and runtime:can_wait() and not tasks.is_in_step_down(runtime:current()) then
    local campaigns = in_order(connection.step_downs)
    for _, campaign in ipairs(campaigns) do
      campaign:cancel("CANCELLED: resigned from the election, because the client is closing", "CANCELLED")
    end
    for _, campaign in ipairs(campaigns) do
      if campaign.finish_term then
        campaign.finish_term()
      end
    end
  end
  return connection:close(timeout)
end

--- Ends the session, for all views; true. One that is the host's, which others use, lasts.
function Client:close(timeout)
  if timeout ~= nil then
    check.value(timeout, "seconds", "timeout")
  end
  return self.connection.is_hosts or close(self, timeout)
end

function Client:__close()
  close(self)
end

function Client:__tostring()
  local connection = self.connection
  return ("client %s of %s%s, %s, session %s"):format(self.id,
    table.concat(connection.options.endpoints, ","), self.prefix and " at " .. self.prefix or "",
    connection.state, connection.session.id or "(none yet)")
end

-- What others make -----------------------------------------------------------

--- Takes a one-shot watcher off again; true if it was there. `kind`: "data", "exist", "child";
--- nil or left out for whichever it is.
function Client:unwatch(path, kind, watcher)
  if watcher == nil and type(kind) ~= "string" then
    kind, watcher = nil, kind
  end
  if kind ~= nil and kind ~= "data" and kind ~= "exist" and kind ~= "child" then
    wrong('kind must be "data", "exist", "child" or nil')
  end
  watches.check_target(watcher)
  return self.connection.watches:remove(nodes.full_path(self, path), kind, watcher)
end

--- As any call: another task than the one that closed the client is told so by `commit`.
function Client:transaction()
  if self.connection.closed and self.connection.closed_by == self.runtime:current() then
    wrong("transaction: the client is closed")
  end
  return transactions.new(self)
end

for name, module in pairs({ watch = "stream", live = "live", cache = "cache" }) do
  Client[name] = function(self, path, options)
    paths.check(path, "path")
    return require("zklua.client." .. module).open(self, path, options)
  end
end

for _, name in ipairs(RECIPES) do
  local module = "zklua.recipes." .. name
  Client[name] = function(self, ...)
    local new = require(module).new
    if select("#", ...) > 2 then -- each has a path and options
      ignored.surplus(self, "c:" .. name, ignored.parameters(new) - 1, ...)
    end
    return new(self, ...)
  end
end

-- The recipes, `get`, `exists`, `set` and `create` check their own arguments.
colon(Client, "c", { "add_auth", "at", "cache", "children", "close", "config", "count", "delete", "ensure",
  "ephemerals", "get_acl", "live", "metrics", "on", "read_many", "reconfig", "resolve", "root", "server", "session",
  "set_acl", "state", "supports", "sync", "transaction", "unwatch", "update", "watch", "whoami" })

return Client
