--- The builder of a multi: operations that happen all or not at all.
local by_caller = require "zklua.base.by_caller"
local colon = require "zklua.base.colon"
local errors = require "zklua.base.errors"
local multi = require "zklua.client.multi"
local nodes = require "zklua.client.nodes"
local check = require "zklua.base.check"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local repeatable = require "zklua.client.repeatable"
local watches = require "zklua.session.watches"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack

local Transaction = {}
Transaction.__index = Transaction

local M = {}

local VERSION = { version = "version" }
local COMMIT = check.kinds({ repeatable = "boolean" })
local CREATE = { ephemeral = "boolean", sequential = "boolean", container = "boolean",
  ttl = "seconds", acl = "any" }

function M.new(client)
  return setmetatable({
    client = client,
    operations = {},
    paths = {},
    guards = 0, -- operations in front that the program does not know of
  }, Transaction)
end

--- Returns a new transaction that begins with the operations of another, which are shared and must not change.
function M.copy(original)
  local operations = { unpack(original.operations) }
  operations.omits_stats = original.operations.omits_stats
  return setmetatable({ client = original.client, operations = operations, paths = { unpack(original.paths) },
    guards = 0 }, Transaction)
end

local function add(self, path, sequential, operation)
  if self.committed then
    wrong("the transaction has already been committed")
  end
  paths.check(path, "path", sequential)
  if self.client.prefix then
    operation[2] = nodes.full_path(self.client, path, sequential)
  end
  local count = #self.paths + 1
  self.operations[count], self.paths[count] = operation, path
  return self
end

local function version_of(options)
  return options ~= nil and check.options(options, VERSION).version or -1
end

function Transaction:create(path, data, options)
  if type(data) == "table" and options == nil and data ~= require("zklua.client.null") then
    data, options = nil, data
  end
  nodes.check_data(data)
  check.options(options, CREATE)
  local acl = nodes.create_acl(self.client.connection, options)
  local mode, ttl = nodes.create_mode(options)
  if options and options.ephemeral then
    self.has_ephemeral = true
  end
  return add(self, path, options and options.sequential, {
    "create", path, nodes.core_data(data), acl, mode, ttl,
  })
end

function Transaction:set(path, data, options)
  nodes.check_data(data)
  if data == nil then
    wrong("data must be a string or zk.null, not nil")
  end
  local version = version_of(options)
  return add(self, path, false, { "set", path, nodes.core_data(data), version })
end

function Transaction:delete(path, options)
  local version = version_of(options)
  return add(self, path, false, { "delete", path, version })
end

--- The others happen only if this node exists and, with `version`, has that version.
function Transaction:check(path, options)
  local version = version_of(options)
  return add(self, path, false, { "check", path, version })
end

--- For the library's own transactions: the results of its creates need no stat, which can cost a read.
---@return zklua.Transaction
function Transaction:without_stats()
  self.operations.omits_stats = true
  return self
end

--- For the library's own transactions: `fn` is called when the commit has been submitted, and must not wait. The server
--- handles the requests that it submits after the transaction, and in the same round trip. If it returns the last of
--- them, as from `Session:begin`, the commit also waits for that reply.
---@param fn fun(): table|nil
---@return zklua.Transaction
function Transaction:on_submit(fn)
  self.operations.on_submit = fn
  return self
end

local PERSISTENT, EPHEMERAL, SEQUENTIAL, EPHEMERAL_SEQUENTIAL = 0, 1, 2, 3

-- What failed, counted as the program counts.
local function explain(self, code, failed_at)
  local operation = self.operations[failed_at]
  local detail
  if operation[1] == "create" then
    detail = nodes.create_detail(self.client.connection, code, operation[4], operation[5])
  else
    detail = operation[1] == "set" and operation[4] or operation[3]
  end
  local message = errors.message(code, operation[1], self.paths[failed_at], detail, true)
  local count = #self.operations - self.guards
  if count == 1 then
    return message
  end
  return ("%s; the transaction was not applied (operation %d of %d failed)"):format(
    message, failed_at - self.guards, count)
end

-- What the connection has noted of its nodes follows what was done.
local function note(self, results, is_programs)
  local connection = self.client.connection
  for i, operation in ipairs(self.operations) do
    local kind, mode = operation[1], operation[5]
    if kind == "create" then
      if mode == EPHEMERAL or mode == EPHEMERAL_SEQUENTIAL then
        connection:note_created(results[i].path, is_programs)
      elseif is_programs and (mode == PERSISTENT or mode == SEQUENTIAL) and (operation[3] or "") == "" then
        connection:note_persistent(results[i].path)
      end
      results[i].path = watches.relative(results[i].path, self.client.prefix)
    elseif kind == "delete" then
      connection:note_deleted(operation[2])
    end
  end
end

-- Returns a message, a code and the index of an operation that writes data to a recipe's container. See
-- contender/parents/container_data.lua.
local function check_containers(self, containers, deadline, fail_fast)
  local created = {}
  for i, operation in ipairs(self.operations) do
    if operation[1] == "create" then
      created[operation[2]] = true
    elseif operation[1] == "set" and not created[operation[2]] then
      local message, code = containers:check(self.client, self.paths[i], operation[3], deadline, fail_fast)
      if code then
        return message, code, code == "BADARGUMENTS" and i or nil
      end
    end
  end
end

--- "transaction: create /a, set /b"
function Transaction:__tostring()
  local steps = {}
  for i = self.guards + 1, #self.operations do
    steps[#steps + 1] = self.operations[i][1] .. " " .. self.paths[i]
  end
  return ("transaction%s: %s"):format(self.committed and ", committed" or "",
    tostring(readable.names(steps)))
end

-- The bytes of data that the operations write.
local function size_of(operations)
  local size = 0
  for _, operation in ipairs(operations) do
    size = size + (type(operation[3]) == "string" and #operation[3] or 0)
  end
  return size
end

-- The feature that an UNIMPLEMENTED transaction needs, if it is clear.
local function feature_of(connection, operations, code)
  for _, operation in ipairs(code == "UNIMPLEMENTED" and operations or {}) do
    local feature = operation[1] == "create" and nodes.create_detail(connection, code, nil, operation[5])
    if feature then
      return feature
    end
  end
end

--- The list of results; or nil, message, CODE and which operation failed.
function Transaction:commit(options)
  if self.committed then
    wrong("the transaction has already been committed")
  end
  local client, operations = self.client, self.operations
  local deadline, fail_fast, once = client.connection:limits(options, COMMIT)
  self.committed = true
  if not operations[1] then
    return {}
  elseif client.connection.containers then
    local message, code, index = check_containers(self, client.connection.containers, deadline, fail_fast)
    if code then
      return nil, message, code, index
    end
  end
  local task, message, why = client.connection:enter("transaction", self.paths[self.guards + 1], deadline, fail_fast,
    not once, once == by_caller and self.has_ephemeral)
  if not task then
    return nil, message, why
  end
  local outage = client.connection.outage
  local code, results, failed_at
  if once == true then
    code, results, failed_at = repeatable.commit(client, task, operations, deadline, fail_fast)
  else
    code, results, failed_at = multi.send(client.connection.session, task, operations, deadline, fail_fast, once)
  end
  if code == "ARGUMENT" then
    nodes.refused(self.paths[1])
  elseif code then
    return client.connection:failed(code, results, "transaction", self.paths[self.guards + 1],
      feature_of(client.connection, operations, code), size_of(operations), outage)
  elseif failed_at then
    code = results[failed_at].code
    return nil, explain(self, code, failed_at), code, failed_at
  end
  note(self, results, once ~= by_caller)
  return readable.record(results)
end

colon(Transaction, "transaction", { "check", "commit", "create", "delete", "set" })

return M
