--- The fenced writes of a hold: one transaction checks the holder's node and writes. held.lua adds these methods.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local errors = require "zklua.base.errors"
local nodes = require "zklua.client.nodes"
local paths = require "zklua.base.path"

local unpack = require("zklua.base.compat").unpack
local COMMIT = check.kinds({ repeatable = "boolean" })

local Held = {}

local Guarded = {}

--- The builder of a transaction whose first operation is the check of our node.
for _, name in ipairs({ "create", "set", "delete", "check", "without_stats" }) do
  Guarded[name] = function(self, ...)
    self._inner[name](self._inner, ...)
    return self
  end
end

-- The server checks a guard by name and version only. So a node whose name can be reused is read first, and the
-- transaction then requires the version that was read. Returns message and code if the read fails.
local function pin(held, inner, limits)
  local path = held._node.reusable
  local stat, message, code = held._client:exists(path, limits)
  if stat == nil then
    return message, code
  end
  held:_verify(path, stat)
  for i = 1, stat and inner.guards or 0 do
    if inner.paths[i] == path then
      inner.operations[i][3] = stat.version
    end
  end
end

-- Pins the nodes whose names can be reused. Returns the options for the commit, or nil, message, code.
local function prepare(self, options)
  for _, held in ipairs(self._held:_singles()) do
    if held._node.reusable and not held._over and held._node.session.alive then
      local deadline, fail_fast, once = held._client.connection:limits(options, COMMIT)
      options = { deadline = deadline, fail_fast = fail_fast, repeatable = once }
      local message, code = pin(held, self._inner, { deadline = deadline, fail_fast = fail_fast })
      if code and not held._over then
        return nil, message, code
      end
    end
  end
  return options
end

function Guarded:commit(given)
  local held, guards = self._held, self._held:_guarding()
  held:_check_request()
  local options, failure, why = prepare(self, given)
  if why then
    return nil, failure, why
  end
  if not held._node.session.alive then
    held:_lose_because("the session has ended") -- nothing of ours may be written on a later session
  end
  if held._over then
    check.options(options, COMMIT)
    return held:_gone()
  end
  local results, message, code, index = self._inner:commit(options)
  if results then
    for _ = 1, #guards do
      table.remove(results, 1)
    end
    return results
  elseif code == "BADVERSION" and index and index <= #guards and options ~= given then
    self._inner.committed = false -- a node was written or replaced since `pin` read it
    return self:commit(options)
  elseif index and index <= #guards then
    held:_lose_because("its node " .. guards[index] .. " was deleted")
    return held:_gone()
  elseif held._over == "lost" then
    local _, is_uncertain = errors.without_uncertainty(message)
    _, message, code = held:_gone()
    return nil, is_uncertain and errors.with_uncertainty(message) or message, code
  end
  return nil, message, code, index and index - #guards
end

local guarded = {
  __index = Guarded,
  __tostring = function(self)
    return tostring(self._inner) .. ", fenced by " .. self._held:_name()
  end,
}

function Held:transaction()
  local inner, guards = self._client:transaction(), self:_guarding()
  inner.guards = #guards
  for _, path in ipairs(guards) do
    inner:check(path)
  end
  return setmetatable({ _held = self, _inner = inner }, guarded)
end

local CREATE = check.kinds({ repeatable = "boolean", ephemeral = "boolean", sequential = "boolean",
  container = "boolean", ttl = "seconds", acl = "any" })
local DELETE = check.kinds({ repeatable = "boolean", version = "version", missing_ok = "boolean" })

-- One operation under the guard; its options are split into its own and those of the commit.
local function one(held, name, options, ...)
  local operation, call = {}, {}
  for key, value in pairs(options) do
    (COMMIT[key] and call or operation)[key] = value
  end
  operation.missing_ok = nil -- of `delete`, which applies it
  local transaction = held:transaction()
  local arguments = { ... }
  arguments[#arguments + 1] = operation
  transaction[name](transaction, unpack(arguments))
  local results, message, code = transaction:commit(call)
  if not results then
    return nil, message, code
  end
  return results[1]
end

local SET_TRIES = 8 -- as of c:set

function Held:set(path, data, options)
  local client, wanted = self._client, options or {}
  local deadline, fail_fast, once = client.connection:limits(options, nodes.SET)
  nodes.check_creation_acls(options)
  local function guarded_write(name, version, acl)
    return one(self, name, { version = version, acl = acl, deadline = deadline, fail_fast = fail_fast,
      repeatable = once }, path, data)
  end
  for try = 1, SET_TRIES do
    local result, message, code = guarded_write("set", wanted.version)
    if result then
      return result.stat
    elseif code ~= "NONODE" or not wanted.create or try == SET_TRIES then
      return nil, message, code
    end
    result, message, code = guarded_write("create", nil, wanted.acl)
    if result then
      return result.stat
    elseif code == "NONODE" then
      result, message, code = client:ensure(paths.parent(path) or "/",
        { deadline = deadline, fail_fast = fail_fast, acl = nodes.parents_acl(wanted) })
    end
    if not result and code ~= "NODEEXISTS" then
      return nil, message, code
    end
  end
end

function Held:create(path, data, options)
  local result, message, code = one(self, "create", check.options(options, CREATE), path, data or "")
  if not result then
    return nil, message, code
  end
  return result.path, result.stat
end

function Held:delete(path, options)
  options = check.options(options, DELETE)
  local result, message, code = one(self, "delete", options, path)
  if result or code == "NONODE" and options.missing_ok then
    return true
  end
  return nil, message, code
end

colon(Guarded, "transaction", { "commit" })

return Held
