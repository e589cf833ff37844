--- Reads and writes the nodes of a task whose lock this worker holds: the task, its status and its dead letter.
---
--- A task that is deleted and created again under the same name is another task. ZooKeeper cannot make a delete depend
--- on a node's czxid, so that is read before each attempt to delete the task.
---
--- The status of a restricted task has the task's ACL. Each write replaces it, since another client could have put an
--- open node in its place.
local acl_copy = require "zklua.client.acl.copy"
local by_caller = require "zklua.base.by_caller"
local core = require "zklua.core"
local parents = require "zklua.contender.parents"
local retry = require "zklua.contender.retry"
local side_folders = require "zklua.recipes.side_folders"
local status = require "zklua.recipes.tasks.status"

---@alias zklua.TaskFolders { status: zklua.SideFolder, failed: zklua.SideFolder, has_restricted_task: true? }

--- The members of a task (errand.lua) that this file uses.
---@class zklua.TaskRecords
---@field held any  the task's lock
---@field _client zklua.Client
---@field _worker zklua.TaskWorker
---@field _places { task: string, status: string, failed: string, folders: zklua.TaskFolders }
---@field _there table<string, boolean>  whether the status and the dead letter exist, by path
---@field _noted zklua.TaskStatus|nil
---@field _has_old_status boolean  the status is another task's, and may have that one's ACL
---@field _status_stat zklua.Stat|nil
---@field _czxid number  of the task, as last read
---@field _tried number  of the task that this attempt is for
---@field _data string
---@field _original zklua.OriginalAcl|nil  the task's ACL, if the next write may use it

--- Creates `Status` and `Failed`, or restricts them.
---@param client zklua.Client
---@param folders zklua.TaskFolders
---@param task zklua.OriginalAcl|nil  that needs them
---@return any ok, string|nil message, string|nil code
local function prepare_folders(client, folders, task)
  client = parents.client_for(client, false)
  local ok, message, code = side_folders.prepare(client, folders.status, task, { deadline = client:never() })
  if not ok then
    return nil, message, code
  end
  return side_folders.prepare(client, folders.failed, task, { deadline = client:never() })
end

-- Reads the task, its ACL and its status. Returns false if the task has gone.
---@param self zklua.TaskRecords
---@return boolean|nil exists, string|nil message, string|nil code
local function read(self)
  local places, client = self._places, self._client
  local acl_reply = acl_copy.request_whole(client, places.task, { deadline = client:never() })
  local results, message, code = client:read_parts({ { "get", places.task }, { "get", places.status },
    { "get", places.failed } }, { deadline = client:never() })
  if not results then
    return nil, message, code
  end
  local task, noted = results[1], results[2].data
  self._there = { [places.status] = noted ~= nil, [places.failed] = results[3].code ~= "NONODE" }
  self._noted, self._status_stat = noted and status.read(noted), results[2].stat
  if task.code == "NONODE" then
    return false
  elseif not task.data then
    return nil, ("%s: cannot read %s"):format(task.code, places.task), task.code
  elseif not noted and results[2].code ~= "NONODE" then
    return nil, ("%s: cannot read %s"):format(results[2].code, places.status), results[2].code
  elseif noted and not self._noted then
    client.connection:log("warning", ("BADDATA: cannot parse %s; overwriting it"):format(places.status))
  end
  self._czxid, self._data = task.stat.czxid, task.data
  if self._noted and self._noted.of ~= core.format_zxid(self._czxid) then
    self._noted = nil -- of another with this name
  end
  self._has_old_status = noted ~= nil and not self._noted
  self._original, message, code = acl_reply()
  local acl, folders = self._original and self._original.acl, places.folders
  if acl and not acl_copy.is_open(acl) and not folders.has_restricted_task then
    folders.has_restricted_task = true
    prepare_folders(client, folders, self._original) -- `Tasks` may have been restricted since the worker started
  end
  return self._original and true, message, code
end

-- After these codes, another client has changed what was read.
local CHANGED = { NONODE = true, NODEEXISTS = true, BADVERSION = true }

-- Returns the task's ACL; false if the task has gone. A restricted one is read for each write, which would otherwise
-- undo a `setAcl -R`.
---@param self zklua.TaskRecords
---@param stat zklua.Stat|nil  of the task, if it was read just now
---@return zklua.OriginalAcl|false|nil original, string|nil message, string|nil code
local function original_acl(self, stat)
  local client, original, message, code = self._client, self._original, nil, nil
  local known = original and original.stat
  if not original or original.is_missing
    or known and (known.czxid ~= self._tried or stat and stat.aversion ~= known.aversion) then
    original, message, code = acl_copy.request_whole(client, self._places.task, { deadline = client:never() })()
  end
  self._original = original and (not original.acl or acl_copy.is_open(original.acl)) and original or nil
  local is_gone = original and (original.is_missing or original.stat and original.stat.czxid ~= self._tried)
  return not is_gone and original, message, code
end

-- Returns the ACL of a status; nil means the client's default. An admin of the task could give itself `w` anyway.
---@param task zklua.OriginalAcl|false|nil
---@return zklua.LetteredEntry[]|nil
local function status_acl(task)
  local list = {}
  for _, entry in ipairs(task and not acl_copy.is_open(task.acl) and task.acl or {}) do
    acl_copy.grant(list, entry, entry.perms .. (entry.perms:find("a") and "w" or ""))
  end
  return list[1] and list or nil
end

-- One attempt of `note`. A result is created and then set, if the ACL allows that: see retention.lua.
---@param self zklua.TaskRecords
---@param state string
---@param data string
---@param is_read_only boolean|nil
---@return boolean|nil, string|nil message, string|nil code
local function write(self, state, data, is_read_only)
  local places, client = self._places, self._client
  local limit = { deadline = client:never() }
  local transaction = self.held:transaction():without_stats()
  local is_over = state == "done" or state == "failed"
  local stat, original, ok, message, code, index
  if state == "failed" and not self.held._over then
    prepare_folders(client, places.folders) -- `Tasks` may have been restricted since the worker started
  end
  if is_over and not self.held._over then -- otherwise the commit fails at once, without a connection too
    stat, message, code = client:exists(places.task, limit)
    if not stat or stat.czxid ~= self._tried then
      return stat and false, message, code
    end
  end
  if not self.held._over then
    original, message, code = original_acl(self, stat)
    if not original then
      return original, message, code
    end
  end
  if stat then
    transaction:delete(places.task, { version = stat.version })
  else
    transaction:check(places.task)
  end
  if original and state == "failed" then
    acl_copy.store(transaction, client, { path = places.failed, data = self._data, acl = original.acl,
      exists = self._there[places.failed] }, limit)
  end
  local acl, exists = status_acl(original), self._there[places.status]
  local is_new = acl or not exists or self._has_old_status
  local is_set = not is_new or acl and state == "done" and not is_read_only
  if is_new and exists then
    transaction:delete(places.status)
  end
  if is_new then
    transaction:create(places.status, is_set and "" or data, { acl = acl })
  end
  if is_set then
    transaction:set(places.status, data)
  end
  ok, message, code, index = acl_copy.commit(transaction,
    { repeatable = not is_over or by_caller, deadline = client:never(), fail_fast = false })
  if code == "NOAUTH" and acl and is_set then
    return write(self, state, data, true)
  elseif code == "NOAUTH" and index and index > 1 then
    message = side_folders.advise(message --[[@as string]], places.folders[state == "failed" and "failed" or "status"])
  elseif code == "NONODE" and index and index > 1 then -- the folders may have been deleted
    local made, why, what = prepare_folders(client, places.folders, original)
    if not made then
      return nil, why, what
    end
  end
  return ok and true, message, code
end

-- Writes the status; "done" and "failed" also delete the task. Returns false if the task has gone.
---@param self zklua.TaskRecords
---@param state string
---@param tries integer
---@param reason string
---@param text string
---@param zeros integer|nil
---@return boolean|nil, string|nil message, string|nil code
local function note(self, state, tries, reason, text, zeros)
  local places, client = self._places, self._client
  local data = status.write(state, tries, self._tried, self._worker.id, reason, text, zeros)
  while true do
    local ok, message, code = write(self, state, data)
    if ok then
      self._there[places.status], self._has_old_status = true, false
      return true
    elseif not CHANGED[code] and not retry.PASSING[code] then
      return ok, message, code
    end
    ok, message, code = retry.pause(client)
    if ok then
      ok, message, code = read(self)
    end
    if not ok or self._czxid ~= self._tried then
      return ok and false, message, code
    end
  end
end

return { note = note, prepare_folders = prepare_folders, read = read }
