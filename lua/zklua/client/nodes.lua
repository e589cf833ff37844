--- The operations on one node, one request each: the way of every read and write.
---
--- A call makes no table but the result: the request's record belongs to the task, the deadline
--- to the core. Reads are sent again when their connection is lost, within their deadline, since
--- reading twice harms nobody; writes only as repeatable.lua does it.
local acl_rejection = require "zklua.client.acl.rejection"
local acls = require "zklua.client.acl"
local by_caller = require "zklua.base.by_caller"
local ignored = require "zklua.base.ignored"
local null = require "zklua.client.null"
local check = require "zklua.base.check"
local core = require "zklua.core"
local created = require "zklua.client.create_stat"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local repeatable = require "zklua.client.repeatable"
local watches = require "zklua.session.watches"
local wrong = require "zklua.base.wrong"

local begin_call, type = core.begin_call, type

local M = {}

local READ = check.kinds({ watch = "any", fresh = "boolean" })
local SET = check.kinds({
  version = "version", create = "boolean", acl = "any", parents_acl = "any", repeatable = "boolean",
})
M.SET = SET
local SET_ACL = check.kinds({ version = "version", create = "boolean" })
local DELETE = check.kinds({
  version = "version", recursive = "boolean", missing_ok = "boolean", repeatable = "boolean",
})
local CREATE = check.kinds({
  ephemeral = "boolean", sequential = "boolean", container = "boolean", ttl = "seconds",
  acl = "any", parents = "boolean", parents_acl = "any", repeatable = "boolean",
})

-- The call's frame -----------------------------------------------------------

--- The path within the chroot; raises for what is not a path.
local function full_path(client, path, sequential)
  local prefix = client.prefix
  if type(path) ~= "string" then
    paths.check(path, "path")
  elseif prefix then
    paths.check(path, "path", sequential)
    -- The server appends the number to the path as it is: without the slash the node would be a sibling of the view.
    return path == "/" and not sequential and prefix or prefix .. path
  elseif prefix == nil then -- false in a client; `client` is a path
    wrong("call methods with a colon, as in c:get(path)")
  end
  return path -- the core looks at it, and refuses
end
M.full_path = full_path

--- The core refused the arguments: say which and why, where the call was made.
local function refused(path, sequential, what)
  paths.check(path, "path", sequential)
  wrong(what or "invalid arguments: they cannot be encoded in a request")
end
M.refused = refused

local function check_data(data)
  if type(data) ~= "string" and data ~= nil and data ~= null then
    wrong("data must be a string or zk.null, not a " .. type(data))
  end
end

--- What the core takes for data: "" for none, nil for null.
local function core_data(data)
  if data == null then
    return nil
  end
  return data or ""
end
M.check_data, M.core_data = check_data, core_data

-- The size of a write's data, for the message of a failure.
local function size_of(data)
  return type(data) == "string" and #data or 0
end

local function watcher_of(client, op, full, target)
  return target ~= nil and watches.watcher(op, full, client.prefix, target) or nil
end

-- A sync right before a read, in the same write: its own answer matters only if it is a failure.
local function sync_first(session, full, deadline, fail_fast)
  local outcome = {}
  local xid, refusal = session.core:sync(full, deadline, fail_fast)
  if not xid then
    outcome.code = refusal
    return outcome
  end
  session:on_reply(xid, function(code)
    outcome.code = code
  end)
  return outcome
end

-- Reads ----------------------------------------------------------------------

-- `method` of the core defaults to `op`.
local function read(op, method)
  method = method or op

  -- Sends the request until it is answered. `code` and `a` are the result of an earlier attempt, if there was one.
  local function complete(self, path, task, full, deadline, fail_fast, watcher, fresh, code, a)
    local connection, b, is_retry = self.connection, nil, false
    while not code or code == "CONNECTIONLOSS" and not fail_fast do
      is_retry = code ~= nil
      local session = connection.session
      local sync = fresh and sync_first(session, full, deadline, fail_fast)
      local link = session.core
      local xid, refusal = link[method](link, full, watcher ~= nil, deadline, fail_fast)
      code, a, b = session:await(task, xid, refusal, watcher)
      if sync and not code and sync.code then
        code, a = sync.code, nil
      elseif not code then
        return a, b
      end
    end
    if code == "ARGUMENT" then
      refused(path)
    end
    return connection:failed(code, a, op, path, is_retry and code == "NOTCONNECTED" and "retry" or nil)
  end

  -- `task` is nil unless `enter` has nothing to do but find it.
  local function with_options(self, path, options, task)
    local connection, full = self.connection, full_path(self, path)
    local deadline, fail_fast = connection:limits(options, READ)
    local watcher = options and watcher_of(self, op, full, options.watch) or nil
    if not task then
      local message, why
      task, message, why = connection:enter(op, path, deadline, fail_fast)
      if not task then
        return nil, message, why
      end
    end
    return complete(self, path, task, full, deadline, fail_fast, watcher, options and options.fresh)
  end

  return function(self, path, options, surplus)
    local connection = self.connection
    if not connection then
      return with_options(self, path, options) -- raises: called without a colon
    elseif surplus then -- checked here, which costs less than colon.lua
      ignored.argument(self, "c:" .. op, 3, surplus, options)
    end
    local runtime = connection.runtime
    local task, time = begin_call(runtime.tasks, path)
    if not task or task.code or task.scope ~= task or connection.closed or runtime.dropped[1]
      or runtime.interrupted or runtime.kept or time >= connection.check_at then
      return with_options(self, path, options)
    elseif options ~= nil or self.prefix then
      return with_options(self, path, options, task)
    end
    local session, deadline, fail_fast = connection.session, time + connection.timeout, connection.fail_fast
    local link = session.core
    local code, a, b = session:await(task, link[method](link, path, false, deadline, fail_fast))
    if not code then
      return a, b
    end
    return complete(self, path, task, path, deadline, fail_fast, nil, nil, code, a)
  end
end

-- Writes ---------------------------------------------------------------------

local MODES = {
  plain = 0, ephemeral = 1, sequential = 2, ephemeral_sequential = 3, container = 4, ttl = 5,
  sequential_ttl = 6,
}

local TTL_MAX = 2 ^ 40 - 1 -- milliseconds

--- The core's create mode, and the ttl in milliseconds; raises for what does not go together.
local function create_mode(options)
  if not options then
    return MODES.plain
  end
  local kinds = (options.ephemeral and 1 or 0) + (options.container and 1 or 0)
    + (options.ttl and 1 or 0)
  if kinds > 1 then
    wrong("ephemeral, container and ttl are mutually exclusive")
  elseif options.container and options.sequential then
    wrong("a container cannot be sequential")
  end
  if options.container then
    return MODES.container
  elseif options.ttl then
    if not (options.ttl >= 0.001 and options.ttl <= TTL_MAX / 1000) then
      wrong(("ttl must be from 0.001 to %.3f seconds, not %g"):format(TTL_MAX / 1000, options.ttl))
    end
    return options.sequential and MODES.sequential_ttl or MODES.ttl,
      math.floor(options.ttl * 1000 + 0.5)
  elseif options.ephemeral then
    return options.sequential and MODES.ephemeral_sequential or MODES.ephemeral
  end
  return options.sequential and MODES.sequential or MODES.plain
end
M.create_mode = create_mode

--- The encoded acl of a create.
local function create_acl(connection, options)
  local acl = options and options.acl
  if acl == nil then
    return connection.acl
  end
  return acls.encode(acl)
end
M.create_acl = create_acl

--- Returns the `detail` for the message of a failed create.
---@param connection zklua.Connection
---@param code string
---@param acl string|nil  encoded
---@param mode integer
---@return table|string|nil
function M.create_detail(connection, code, acl, mode)
  if code == "UNIMPLEMENTED" then
    return mode >= MODES.ttl and "ttl" or mode == MODES.container and "containers" or nil
  end
  local fault = code == "INVALIDACL" and acl_rejection.explain(acl) or nil
  if fault and connection.acl_setting and acl == connection.acl then
    fault.text = ("%s of %s"):format(fault.text, connection.acl_setting)
  end
  return fault
end

--- Returns the ACL for missing parents, or nil for the client's default. Raises if it is invalid.
---@param options { acl: zklua.AclArgument|nil, parents_acl: zklua.AclArgument|true|nil }|nil
---@return zklua.AclArgument|nil
local function parents_acl(options)
  local acl = options and options.parents_acl
  if acl == true then
    return options.acl
  elseif acl then
    acls.encode(acl)
  end
  return acl or nil
end
M.parents_acl = parents_acl

--- Raises if a write that creates its node only with `create = true` has an ACL that is invalid or would be ignored.
---@param options table|nil
function M.check_creation_acls(options)
  if options and (options.acl ~= nil or options.parents_acl) then
    if not options.create then
      wrong("acl and parents_acl apply to new nodes only: add create = true, or use set_acl")
    end
    acls.encode(options.acl or "open")
    parents_acl(options)
  end
end

local PARENTS_TRIES = 8 -- a parent that is made and vanishes again that often is being removed

-- A create whose arguments have been checked. With `siblings`, the children of that path are requested in the same
-- write, and Client:siblings waits for the third result. They include the new node, since a session's requests keep
-- their order.
local function send_create(self, path, full, data, options, acl, mode, ttl, deadline, fail_fast, once, siblings)
  local connection, sequential = self.connection, options and options.sequential or false
  local task, message, why =
    connection:enter("create", path, deadline, fail_fast, not once, once == by_caller and options.ephemeral)
  if not task then
    return nil, message, why
  end
  local tries, code, real, stat, list, session = 0, nil, nil, nil, nil, nil
  local outage = connection.outage
  repeat
    if once == true then
      code, real, stat = repeatable.write(self, task,
        { "create", full, core_data(data), acl, mode, ttl }, deadline, fail_fast)
    else
      session = connection.session
      local xid, refusal = session.core:create(full, core_data(data), acl, mode, ttl, deadline,
        fail_fast)
      if once then -- base/by_caller.lua
        repeatable.mark(session.core, xid)
      end
      if siblings and xid then
        local list_xid = session.core:listing(full_path(self, siblings), false, deadline, fail_fast)
        list = list_xid and session:begin(task, list_xid)
      end
      code, real, stat = session:await(task, xid, refusal)
    end
    tries = tries + 1
    local again = code == "NONODE" and options and options.parents and tries < PARENTS_TRIES
    if again then
      local parent = paths.parent(sequential and path:match("^(.+)/$") and path .. "x" or path)
      local made, reason, reason_code = self:ensure(parent or "/", {
        deadline = deadline, fail_fast = fail_fast, acl = parents_acl(options),
      })
      if not made then
        return nil, reason, reason_code
      end
    elseif code == "UNIMPLEMENTED" and mode < MODES.container and tries < PARENTS_TRIES then
      again = connection.server:lacks("create2") -- it has only just been found out
    end
  until not again
  if not code then
    if mode == MODES.ephemeral or mode == MODES.ephemeral_sequential then
      connection:note_created(real, once ~= by_caller)
    elseif (mode == MODES.plain or mode == MODES.sequential and once ~= by_caller) and size_of(data) == 0 then
      connection:note_persistent(real)
    end
    if type(stat) == "number" then
      stat = created.stat({ "create", full, core_data(data), acl, mode }, session.id,
        created.read(session, task, real, stat, deadline, fail_fast))
    end
    real = watches.relative(real, self.prefix)
    if siblings then
      return real, stat, list
    end
    return real, stat
  elseif code == "ARGUMENT" then
    refused(path, sequential)
  end
  return connection:failed(code, real, "create", path, M.create_detail(connection, code, acl, mode), size_of(data),
    outage)
end

local function create(self, path, data, options, surplus)
  if surplus then
    ignored.argument(self, "c:create", 4, surplus, options)
  end
  if type(data) == "table" and data ~= null and options == nil then
    data, options = nil, data
  end
  local connection = self.connection
  local full = full_path(self, path, type(options) == "table" and options.sequential or false)
  check_data(data)
  local deadline, fail_fast, once = connection:limits(options, CREATE)
  local mode, ttl = create_mode(options)
  local acl = create_acl(connection, options)
  parents_acl(options) -- raises for an invalid ACL
  if options and options.parents_acl and not options.parents then
    wrong("parents_acl requires parents = true")
  end
  return send_create(self, path, full, data, options, acl, mode, ttl, deadline, fail_fast, once)
end

local EPHEMERAL, SEQUENTIAL = { ephemeral = true }, { ephemeral = true, sequential = true }

--- As `c:create`, for contender/ephemeral.lua, which resolves a lost reply itself.
---@param self zklua.Client
---@param path string
---@param data any
---@param sequential boolean|nil
---@param deadline number|nil
---@param siblings string|false|nil  see `send_create`
---@return string|nil path, any stat, any code
function M.create_ephemeral(self, path, data, sequential, deadline, siblings)
  local connection = self.connection
  check_data(data)
  return send_create(self, path, full_path(self, path, sequential), data, sequential and SEQUENTIAL or EPHEMERAL,
    connection.acl, sequential and MODES.ephemeral_sequential or MODES.ephemeral, nil, deadline or connection:limits(),
    connection.fail_fast, by_caller, siblings)
end

local SET_TRIES = 8 -- a node that comes and goes between set and create that often is fought over

local function set(self, path, data, options, surplus)
  if surplus then
    ignored.argument(self, "c:set", 4, surplus, options)
  end
  local connection = self.connection
  local full = full_path(self, path)
  if type(data) ~= "string" and not rawequal(data, null) then
    wrong("data must be a string or zk.null, not a " .. type(data))
  end
  local deadline, fail_fast, once = connection:limits(options, SET)
  local version = options and options.version
  M.check_creation_acls(options)
  if connection.containers then -- see contender/parents/container_data.lua
    local message, code = connection.containers:check(self, path, data, deadline, fail_fast)
    if code then
      return nil, message, code
    end
  end
  local task, message, why = connection:enter("set", path, deadline, fail_fast, not once)
  if not task then
    return nil, message, why
  end
  for try = 1, SET_TRIES do
    local outage, code, stat = connection.outage, nil, nil
    if once == true then
      code, stat = repeatable.write(self, task, { "set", full, core_data(data), version or -1 },
        deadline, fail_fast)
    else
      local session = connection.session
      local xid, refusal = session.core:set(full, core_data(data), version or -1, deadline,
        fail_fast)
      if once then -- base/by_caller.lua
        repeatable.mark(session.core, xid)
      end
      code, stat = session:await(task, xid, refusal)
    end
    if not code then
      return stat
    elseif code == "ARGUMENT" then
      refused(path)
    elseif code ~= "NONODE" or not (options and options.create) or try == SET_TRIES then
      return connection:failed(code, stat, "set", path, version, size_of(data), outage)
    end
    local made, made_stat, made_code = self:create(path, data, {
      parents = true, acl = options.acl, parents_acl = options.parents_acl,
      deadline = deadline, fail_fast = fail_fast, repeatable = once,
    })
    if made then
      return made_stat
    elseif made_code ~= "NODEEXISTS" then
      return nil, made_stat, made_code
    end
  end
end

local function delete(self, path, options)
  local connection = self.connection
  local full = full_path(self, path)
  local deadline, fail_fast, once = connection:limits(options, DELETE)
  local version = options and options.version
  local task, message, why = connection:enter("delete", path, deadline, fail_fast, not once)
  if not task then
    return nil, message, why
  end
  local outage, code, a = connection.outage, nil, nil
  if once == true then
    code, a = repeatable.write(self, task, { "delete", full, version or -1 }, deadline, fail_fast)
  else
    local session = connection.session
    local xid, refusal = session.core:delete(full, version or -1, deadline, fail_fast)
    if once then -- base/by_caller.lua
      repeatable.mark(session.core, xid)
    end
    code, a = session:await(task, xid, refusal)
  end
  if not code then
    connection:note_deleted(full)
    return true
  elseif code == "ARGUMENT" then
    refused(path)
  elseif code == "NONODE" and options and options.missing_ok then
    return true
  elseif code == "NOTEMPTY" and options and options.recursive then
    return require("zklua.client.sweep").delete(self, path, version,
      { deadline = deadline, fail_fast = fail_fast, repeatable = once })
  end
  return connection:failed(code, a, "delete", path, version, nil, outage)
end

-- The others -----------------------------------------------------------------

-- Requests without a hot path. `submit(link, deadline, fail_fast)` asks the core; reads repeat.
-- Returns the values of the reply, true where it has none; or nil, message, CODE.
local function ask(self, op, path, options, allowed, repeats, submit, watcher)
  local connection = self.connection
  local deadline, fail_fast = connection:limits(options, allowed)
  local task, message, why = connection:enter(op, path, deadline, fail_fast, not repeats)
  if not task then
    return nil, message, why
  end
  local outage = connection.outage
  local code, a, b, is_retry
  repeat
    is_retry = code ~= nil
    local session = connection.session
    local xid, refusal = submit(session.core, deadline, fail_fast)
    code, a, b = session:await(task, xid, refusal, watcher)
  until code ~= "CONNECTIONLOSS" or fail_fast or not repeats
  if not code then
    return a == nil or a, b
  elseif code == "ARGUMENT" then
    refused(path or "/")
  end
  return connection:failed(code, a, op, path, is_retry and code == "NOTCONNECTED" and "retry" or nil, nil, outage)
end
M.ask = ask

local function exists(plain)
  return function(self, path, options, surplus)
    local stat, message, code = plain(self, path, options, surplus)
    if stat then
      return stat
    elseif code == "NONODE" then
      return false, message, code
    end
    return nil, message, code
  end
end

--- Adds the methods to the class of clients.
function M.attach(Client)
  Client.get = read("get")
  Client.create = create
  Client.set = set
  Client.delete = delete
  Client.exists = exists(read("exists"))

  --- The zklua.core.Listing that a create has asked for; nil if that request failed.
  function Client:siblings(list)
    local task = self.connection:enter("children")
    if task then
      list.task = task -- it need not be the one that has asked
      local code, listing = list.session:settle(task, list, list.xid)
      return not code and listing or nil
    end
  end

  --- As `children`, but returns a zklua.core.Listing in place of the names.
  Client.listing = read("children", "listing")

  local children = read("children")
  function Client:children(path, options)
    local names, stat, code = children(self, path, options)
    if not names then
      return nil, stat, code
    end
    table.sort(readable.names(names))
    return names, stat
  end

  function Client:get_acl(path, options)
    local full = full_path(self, path)
    local acl, stat, code = ask(self, "get_acl", path, options, nil, true, function(link, deadline, fast)
      return link:get_acl(full, deadline, fast)
    end)
    return acl and readable.record(acl), stat, code
  end

  function Client:set_acl(path, acl, options)
    local full, encoded = full_path(self, path), acls.encode(acl)
    local call, version = self:limits(options, SET_ACL), options and options.version or -1
    for try = 1, SET_TRIES do
      local stat, message, code = ask(self, "set_acl", path, call, nil, false, function(link, deadline, fast)
        return link:set_acl(full, encoded, version, deadline, fast)
      end)
      if code == "BADVERSION" or code == "INVALIDACL" then
        local detail = code == "BADVERSION" and version or acl_rejection.explain(encoded)
        return self.connection:failed(code, nil, "set_acl", path, detail)
      elseif code ~= "NONODE" or not (options and options.create) or try == SET_TRIES then
        return stat, message, code
      end
      local made, result, why = self:create(path, "", {
        acl = acl, parents = true, deadline = call.deadline, fail_fast = call.fail_fast,
      })
      if made then
        return result
      elseif why ~= "NODEEXISTS" then
        return nil, result, why
      end
    end
  end

  function Client:sync(path, options)
    path = path or "/"
    local full = full_path(self, path)
    local ok, message, code = ask(self, "sync", path, options, nil, true, function(link, deadline, fast)
      return link:sync(full, deadline, fast)
    end)
    return ok and true, message, code
  end
end

return M
