--- Read-modify-write of one node with compare-and-set: `c:update`, and the single attempts that counters make.
---
--- A server compares only the version, and a node that is deleted and created again repeats the versions of the old
--- one. So a write follows its read as closely as possible: it never waits for a connection, it is never sent twice,
--- and the node is checked again if the caller's function has waited.
local check = require "zklua.base.check"
local is_nil = require "zklua.base.is_nil"
local nodes = require "zklua.client.nodes"
local repeatable = require "zklua.client.repeatable"
local callback_results = require "zklua.base.callback_results"
local update_backoff = require "zklua.client.update_backoff"
local versions = require "zklua.client.versions"

local STALE = 0.01 -- seconds after which a read is checked again before the write

---@class zklua.Update
---@field contention zklua.UpdateBackoff
---@field is_sent boolean  a write is in flight, or the last one has failed with an unknown outcome
---@field package _client zklua.Client
---@field package _path string
---@field package _call { deadline: number, fail_fast: boolean|nil }
---@field package _options zklua.UpdateOptions
local Update = {}
Update.__index = Update

local update = {}

---@param client zklua.Client
---@param path string
---@param call { deadline: number, fail_fast: boolean|nil }
---@param options zklua.UpdateOptions  only those for creating the node apply
---@return zklua.Update
function update.new(client, path, call, options)
  return setmetatable({
    contention = update_backoff.new(client, nodes.full_path(client, path)), is_sent = false,
    _client = client, _path = path, _call = call, _options = options,
  }, Update)
end

-- One attempt ----------------------------------------------------------------

--- Reads the node. With `create`, a missing node has the data "" and no stat.
---@return string|nil data, zklua.Stat|string|nil stat, string|nil code
function Update:read()
  local call = self._call
  self.is_sent = false
  local data, stat, code = self._client:get(self._path, self.contention:needs_sync()
    and { deadline = call.deadline, fail_fast = call.fail_fast, fresh = true } or call)
  if code == "NONODE" and self._options.create then
    return ""
  end
  return data, stat, code
end

--- Whether the node is still as it was read. If not, that counts as a conflict.
---@param stat zklua.Stat
---@return boolean|nil, string|nil message, string|nil code
function Update:confirm(stat)
  local began = self._client.runtime:now()
  local now, message, code = self._client:exists(self._path, self._call)
  if now == nil then
    return nil, message, code
  elseif now and now.mzxid == stat.mzxid and now.mtime == stat.mtime then
    return true
  end
  self.contention:lost(began)
  return false
end

-- NOTCONNECTED means that it was not applied.
---@param client zklua.Client
---@param path string
---@param data string
---@param version integer
---@param deadline number
---@param once boolean|nil
---@return zklua.Stat|nil, string|nil message, string|nil code
local function set(client, path, data, version, deadline, once)
  if once ~= true then
    return versions.set(client, path, data, { version = version, deadline = deadline, fail_fast = true,
      repeatable = once or false })
  elseif client.connection.containers then -- see contender/parents/container_data.lua
    local message, code = client.connection.containers:check(client, path, data, deadline, true)
    if code then
      return nil, message, code
    end
  end
  local transaction = client:transaction()
  versions.add_set(transaction, path, data, version)
  local task, message, why = client.connection:enter("set")
  if not task then
    return nil, message, why
  end
  local code, results, failed_at = repeatable.commit(client, task, transaction.operations, deadline, true, true)
  ---@cast results any  with a code: the message, if there is one
  if code or failed_at then
    return client.connection:failed(code or results[failed_at].code, code and results, "set", path, version,
      type(data) == "string" and #data or 0)
  end
  return results[1].stat
end

--- Writes `data` if the node is unchanged since the read that returned `stat`. Returns the new stat, or false if
--- nothing was written and the attempt has to be repeated.
---@param data string
---@param stat zklua.Stat|nil  nil: create the node
---@param once boolean|nil  true: find out the outcome after a lost reply; or base/by_caller.lua
---@return zklua.Stat|false|nil, string|nil message, string|nil code
function Update:write(data, stat, once)
  local client, path, call, options = self._client, self._path, self._call, self._options
  local began, written, message, code = client.runtime:now(), nil, nil, nil
  self.is_sent = true
  if stat then
    written, message, code = set(client, path, data, stat.version, call.deadline, once)
  else
    written, message, code = client:create(path, data, {
      deadline = call.deadline, fail_fast = call.fail_fast, repeatable = once, parents = true,
      acl = options.acl, parents_acl = options.parents_acl,
    })
    written = written and message --[[@as zklua.Stat|nil]]
  end
  if written then
    self.contention:won()
    -- After a lost reply, the two zxids are equal if the node's czxid is no longer known.
    if stat and written.czxid ~= stat.czxid and written.czxid ~= written.mzxid then
      client.connection:log("warning", ("%s was deleted and created again between the read and the write of an "
        .. "update; the new node was overwritten with data computed from the old one"):format(path))
    end
    return written
  elseif code == "BADVERSION" or code == "NODEEXISTS" or code == "NONODE" and options.create then
    self.is_sent = false
    self.contention:lost(began)
    return false
  elseif code == "NOTCONNECTED" and client.runtime:now() < call.deadline then -- the next read waits for a connection
    self.is_sent = false
    return false
  end
  return nil, message --[[@as string]], code
end

-- c:update -------------------------------------------------------------------

-- Returns what `fn` returns, and whether other tasks or much time have come in between.
---@param self zklua.Update
---@param fn function
---@param data string
---@param stat zklua.Stat|nil
---@return string|nil changed, boolean is_stale
local function apply(self, fn, data, stat)
  local runtime = self._client.runtime
  local began, has_waited = runtime:now(), false
  runtime.scheduler.daemon(function()
    has_waited = true
  end)
  local changed = callback_results.raise_failure(fn(data, stat))
  return changed, has_waited or runtime:now() - began > STALE
end

-- Returns the results of `c:update`, or false if the attempt has to be repeated.
---@param self zklua.Update
---@param fn function
---@param version integer
---@param once boolean|nil
---@return string|boolean|nil data, zklua.Stat|string|nil stat, string|nil code
local function attempt(self, fn, version, once)
  local client, path, deadline = self._client, self._path, self._call.deadline
  local data, stat, code = self:read()
  if not data then
    return nil, stat, code
  elseif stat and version ~= -1 and stat.version ~= version then
    return nil, ("BADVERSION: %s is at version %d, not %d (update); omit version to update any version"):format(
      path, stat.version, version), "BADVERSION"
  end
  ---@cast stat -string
  local changed, is_stale = apply(self, fn, data, stat)
  if is_nil(changed) then
    return data, stat
  end
  local done, message = true, nil ---@type zklua.Stat|boolean|nil, string|nil
  if stat and is_stale then
    done, message, code = self:confirm(stat)
  end
  if done and not self.contention:has_time(deadline) then
    message, code = select(2, client.runtime:sleep(deadline - client.runtime:now()))
    return client.connection:failed(code or "TIMEOUT", message, "get", path)
  elseif done then
    done, message, code = self:write(changed --[[@as string]], stat, once)
  end
  if done then
    return changed, done
  end
  return done, message, code
end

--- The method `c:update`.
---@param client zklua.Client
---@param path string
---@param fn fun(data: string, stat: zklua.Stat|nil): string|nil
---@param options zklua.UpdateOptions|nil
---@return string|nil data, zklua.Stat|string|nil stat, string|nil code
function update.run(client, path, fn, options)
  check.value(fn, "function", "fn")
  nodes.full_path(client, path)
  local deadline, fail_fast, once = client.connection:limits(options, nodes.SET)
  nodes.check_creation_acls(options)
  local self = update.new(client, path, { deadline = deadline, fail_fast = fail_fast }, options or {})
  local began, version = client.runtime:now(), options and options.version or -1
  local data, result, code = attempt(self, fn, version, once)
  while data == false do
    data, result, code = self.contention:pause(version == -1 and deadline or 0) -- else the next read ends the call
    if data then
      data, result, code = attempt(self, fn, version, once)
    end
  end
  if data then
    return data --[[@as string]], result
  end
  -- A request that was not sent before the deadline fails with NOTCONNECTED. zk.timeout keeps its own message.
  local is_late = code == "TIMEOUT" and not select(3, client.runtime:waiter("update")) or code == "NOTCONNECTED"
  if is_late and self.contention:is_to_blame(began) then
    return update_backoff.timeout("update", path, self.is_sent and code == "TIMEOUT")
  end
  return nil, result, code
end

return update
