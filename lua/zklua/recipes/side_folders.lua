--- The ACLs of the folders beside a recipe's items: a queue's `PATH-failed`, and a pool's `Status` and `Failed`. A
--- client that may create and delete their children decides what is retried, and what a result is. So they get the ACL
--- of the items' parent, with `c` for the workers and `d` for the operators.
local acl_copy = require "zklua.client.acl.copy"
local retry = require "zklua.contender.retry"

local M = {}

---@class zklua.SideFolder
---@field path string
---@field parent string  of the items
---@field operator string  a pattern for the permissions on that parent with which a named user gets `d`
---@field has_letters boolean|nil  its children are retried, and `check_retry` protects that

-- The identity of an entry, without the password's hash if the server has hidden those of `node`.
---@param entry zklua.LetteredEntry
---@param node zklua.OriginalAcl
---@return string
local function identity(entry, node)
  local is_masked = entry.scheme == "digest" and node.is_incomplete
  return entry.scheme .. ":" .. (is_masked and entry.id:gsub(":[^:]*$", "") or entry.id)
end

-- Returns the folder's ACL; nil means the client's default.
---@param folder zklua.SideFolder
---@param parent zklua.OriginalAcl
---@return zklua.LetteredEntry[]|nil
local function acl_of(folder, parent)
  if not parent.acl or parent.is_incomplete or acl_copy.is_open(parent.acl) then
    return nil
  end
  local list = {}
  for _, entry in ipairs(parent.acl) do
    acl_copy.grant(list, entry, entry.perms .. (entry.perms:find("d") and "c" or "")
      .. (entry.scheme ~= "world" and entry.perms:find(folder.operator) and "d" or ""))
  end
  return list
end

-- Whether only users of the items' parent may add to the folder. One of them must: the owner of a planted folder could
-- otherwise remove its own entry.
---@param own zklua.OriginalAcl  of the folder
---@param parent zklua.OriginalAcl
---@return boolean
local function is_trusted(own, parent)
  if parent.is_missing or own.is_missing or parent.world:find("[cda]") then
    return true
  end
  local users, has_user = {}, false
  for _, entry in ipairs(parent.entries or {}) do
    users[identity(entry, parent)] = users[identity(entry, parent)] or entry.perms:find("[cda]")
  end
  for _, entry in ipairs(own.entries or {}) do
    local is_stranger = entry.scheme == "world" or parent.entries and not users[identity(entry, parent)]
    if is_stranger and entry.perms:find("[ca]") then
      return false
    end
    has_user = has_user or entry.perms:find("c") ~= nil
  end
  return has_user
end

-- Returns the ACL to which an existing folder is changed, if any. An open one is restricted, unless that would make
-- planted dead letters seem trusted. Any other only gains the workers that it lacks.
---@param folder zklua.SideFolder
---@param own zklua.OriginalAcl
---@param parent zklua.OriginalAcl
---@param acl zklua.LetteredEntry[]  that a new one would get
---@return zklua.LetteredEntry[]|nil
local function update_of(folder, own, parent, acl)
  if acl_copy.is_open(own.acl) then
    return not (folder.has_letters and own.stat.children_count > 0) and acl or nil
  elseif not own.acl or own.is_incomplete or not is_trusted(own, parent) then
    return nil
  end
  local named, is_changed = {}, false
  for _, entry in ipairs(own.acl) do
    named[identity(entry, own)] = true
  end
  for _, entry in ipairs(acl) do
    if entry.scheme ~= "world" and entry.perms:find("d") and not named[identity(entry, own)] then
      own.acl[#own.acl + 1], is_changed = entry, true
    end
  end
  return is_changed and own.acl or nil
end

-- Requests the ACLs of the items' parent and of the folder, and returns a function that waits for both.
---@param client zklua.Client
---@param folder zklua.SideFolder
---@param limit zklua.CallOptions
---@return fun(): zklua.OriginalAcl|nil, any, string|nil
local function request(client, folder, limit)
  local parent_reply = acl_copy.request(client, folder.parent, limit)
  local folder_reply = acl_copy.request(client, folder.path, limit)
  return function()
    local parent, result, code = parent_reply()
    local own
    if parent then
      own, result, code = folder_reply()
    end
    return own and parent, own or result, code
  end
end

--- Creates the folder if it is missing, or updates its ACL. Returns the ACL of the items' parent. If that is hidden, a
--- new folder is open only for an open item, or if it has dead letters.
---@param client zklua.Client
---@param folder zklua.SideFolder
---@param item zklua.OriginalAcl|nil  that needs the folder
---@param limit zklua.CallOptions
---@return zklua.OriginalAcl|nil parent, string|nil message, string|nil code
function M.prepare(client, folder, item, limit)
  local parent, own, code = request(client, folder, limit)()
  if not parent then
    return nil, own, code
  end
  local acl, message = acl_of(folder, parent), nil
  local is_hidden = parent.is_hidden or parent.is_incomplete
  if own.is_missing and is_hidden and not (client.connection.acl or parent.world:find("[da]")) then
    if not (item and (folder.has_letters or acl_copy.is_open(item.acl))) then
      return acl_copy.refuse(parent)
    end
    client.connection:log("warning", ("%s is created open, because this client lacks the permission a on %s; give it "
      .. "the same ACL with setAcl%s"):format(folder.path, folder.parent,
        folder.has_letters and ", or its dead letters cannot be retried" or ""))
  elseif not own.is_missing then
    acl = acl and update_of(folder, own, parent, acl)
  end
  repeat
    if own.is_missing then
      message, code = select(2, retry.ensure(client, folder.path, client:never(), acl))
    elseif acl then
      message, code = select(2, client:set_acl(folder.path, acl, { version = own.stat.aversion,
        deadline = limit.deadline }))
    end
    acl = code == "INVALIDACL" and acl_copy.without_unknown_schemes(client, acl) or nil
  until not acl
  if code and (own.is_missing or code ~= "BADVERSION" and code ~= "NOAUTH") then
    return nil, message, code
  end
  return parent
end

--- Adds the remedy to the NOAUTH of a write in a folder.
---@param message string
---@param folder zklua.SideFolder
---@return string
function M.advise(message, folder)
  return ("%s. If you have changed the ACL of %s, change that of %s too"):format(message, folder.parent, folder.path)
end

--- Begins to check that a folder's dead letters may be retried. Returns a function that waits for the answer.
---@param client zklua.Client
---@param folder zklua.SideFolder
---@param limit zklua.CallOptions
---@return fun(): true|nil, string|nil, string|nil
function M.check_retry(client, folder, limit)
  local reply = request(client, folder, limit)
  return function()
    local parent, own, code = reply()
    if not parent then
      return nil, own, code
    elseif not is_trusted(own, parent) then
      return nil, ("NOAUTH: the ACL of %s is not limited to the users of %s%s, so its dead letters may be forged, and "
        .. "none is retried; check them, and then give it the same ACL with setAcl"):format(folder.path, folder.parent,
          own.is_hidden and ", or this client lacks the permission a there" or ""), "NOAUTH"
    end
    return true
  end
end

return M
