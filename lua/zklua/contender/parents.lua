--- The parents of a recipe's nodes. They are containers, which the server deletes when they are empty, unless a recipe
--- has `container = false`. On a server without containers they are persistent nodes, and clients delete them.
---
--- Such a parent is created and set in one transaction. That marks it in its stat, so any client can tell it from a
--- node that a user made or has written to since.
---
--- Deleting it is safe: the server refuses while it has a child, and a contender that comes too late gets NONODE and
--- creates it again. Sequence numbers then restart, with no contender left to compare them to. Fencing tokens are
--- zxids, which keep growing.
local by_caller = require "zklua.base.by_caller"
local paths = require "zklua.base.path"
local retry = require "zklua.contender.retry"

local DELAY = 1 -- seconds until a parent is deleted, so that a busy lock does not create it for each acquire
local PENDING_MAX = 10000 -- parents that wait for that; any more stay until they are used again
local MARKED_VERSION = 1

---@class zklua.EmptyParents
---@field pending table<string, { client: zklua.Client, path: string }>
---@field count integer
---@field running boolean|nil

local parents = {}

---@param client zklua.Client
---@return boolean
local function emulates_containers(client)
  return not client.keeps_parents and client.connection.server:lacks("containers")
end

--- Returns the client that a recipe works with, given its option `container`. For false it is a view that creates
--- persistent parents, so the recipe's parts need not pass the option on.
---@param client zklua.Client
---@param container boolean|nil
---@param dialect any  kazoo creates a path once and expects it to stay, so its dialects default to false
---@param is_queue boolean|nil  so do queues
---@return zklua.Client client
function parents.client_for(client, container, dialect, is_queue)
  if container == nil and (is_queue or dialect == "kazoo") then
    container = false
  end
  if container == nil or container == not client.keeps_parents then
    return client
  end
  return setmetatable({ keeps_parents = not container }, { __index = client })
end

--- Returns a view that creates no parents unless `check` succeeds. It is for a recipe that needs data in its own path,
--- which must therefore not become a container.
---@param client zklua.Client
---@param check fun(deadline: number|nil): any, any, string|nil
---@return zklua.Client client
function parents.only_if(client, check)
  return setmetatable({ check_parents = check }, { __index = client })
end

---@param client zklua.Client
---@param path string
---@param deadline number|nil
---@return true|nil, string|nil, string|nil
local function create_marked(client, path, deadline)
  local parent = paths.parent(path)
  while parent do
    ---@type zklua.TransactionResult[]|true|nil
    local ok, message, code, index = client:transaction():create(path, ""):set(path, "")
      :commit({ deadline = deadline, repeatable = by_caller })
    if ok or code == "NODEEXISTS" then
      return true
    elseif code == "NOAUTH" or index == 2 then
      break -- the node may exist already, or its ACL forbids the mark
    elseif code == "NONODE" then
      ok, message, code = create_marked(client, parent, deadline)
    end
    if not ok then
      return nil, message, code
    end
  end
  return client:ensure(path, { deadline = deadline })
end

--- Creates `path` and what is missing above it.
---@param client zklua.Client
---@param path string
---@param deadline number|nil
---@return true|nil, string|nil message, string|nil code
function parents.ensure(client, path, deadline)
  if client.check_parents then
    local ok, message, code = client.check_parents(deadline)
    if not ok then
      return nil, message, code
    end
  end
  if not emulates_containers(client) then
    return retry.ensure(client, path, deadline)
  end
  return retry.persist(client, client:present_session(), "while creating " .. path, create_marked, client, path,
    deadline)
end

--- Deletes `path` and then its ancestors, as long as they are marked and empty. After a failure the rest stays.
---@param client zklua.Client
---@param path string
---@param deadline number
local function delete_empty(client, path, deadline)
  while path ~= "/" do
    local stat = client:exists(path, { deadline = deadline, fail_fast = true })
    if not (stat and stat.children_count == 0 and stat.data_length == 0 and stat.version == MARKED_VERSION
      and stat.aversion == 0 and stat.czxid == stat.mzxid and client:delete(path,
        { version = MARKED_VERSION, deadline = deadline, fail_fast = true, repeatable = by_caller })) then
      return
    end
    path = paths.parent(path) --[[@as string]]
  end
end

--- Works through the pending parents. An entry stays listed meanwhile, so that `close` does not skip it.
---@param connection zklua.Connection
---@param pending table<string, { client: zklua.Client, path: string }>
---@param timeout number
local function delete_pending(connection, pending, timeout)
  local deadline, batch = connection.runtime:now() + timeout, {}
  for key, entry in pairs(pending) do
    batch[key] = entry
  end
  for key, entry in pairs(batch) do
    if connection.closed then
      return
    end
    delete_empty(entry.client, entry.path, deadline)
    if pending[key] == entry then
      pending[key], connection.empty_parents.count = nil, connection.empty_parents.count - 1
    end
  end
end

---@param connection zklua.Connection
local function delete_later(connection)
  local state = assert(connection.empty_parents)
  while state.count > 0 and connection.runtime:sleep(DELAY) and not connection.closed do
    delete_pending(connection, state.pending, connection.timeout)
  end
  state.running = false
end

--- Notes that a child of `path` was deleted. If the server has no containers and `path` is empty a moment later, or
--- when the client closes, it is deleted.
---@param client zklua.Client
---@param path string
function parents.child_deleted(client, path)
  local connection = client.connection
  if not emulates_containers(client) or connection.closed then
    return
  end
  local state = connection.empty_parents or { pending = {}, count = 0 }
  local key = (client.prefix or "") .. path
  connection.empty_parents = state
  if state.pending[key] or state.count < PENDING_MAX then
    state.count = state.count + (state.pending[key] and 0 or 1)
    state.pending[key] = { client = client, path = path }
  end
  if not state.running then
    state.running = true
    connection.before_close = function(timeout)
      client.runtime:shield(delete_pending, connection, state.pending, timeout)
    end
    client.runtime:daemon(delete_later, connection)
  end
end

--- Deletes the parents that the end of the session has emptied. It uses a new session: deleting the children first
--- would free a lock while its holder still believes that it has it.
---@param closed zklua.Client
---@param deadline number
local function delete_after_close(closed, deadline)
  local runtime, emptied = closed.runtime, {}
  for path in pairs(closed.connection.ephemerals) do
    emptied[paths.parent(path)] = true
  end
  emptied["/"] = nil
  if not next(emptied) or runtime:now() >= deadline then
    return
  end
  local client = closed.new(closed.connection:reopen(), nil, closed.id)
  if client:sync("/", { deadline = deadline, fail_fast = false }) then
    for path in pairs(emptied) do
      if runtime:now() < deadline then
        delete_empty(client, path, deadline)
      end
    end
  end
  client:close(math.max(0, deadline - runtime:now()))
end

--- Notes that a recipe creates an ephemeral node. If the server has no containers, `close` then deletes the empty
--- parents of the nodes that the client still has.
---@param client zklua.Client
function parents.used(client)
  if client.keeps_parents then
    return
  end
  local connection = client.connection
  connection.after_close = connection.after_close or function(deadline)
    if emulates_containers(client) then
      client.runtime:shield(delete_after_close, client, deadline)
    end
  end
end

return parents
