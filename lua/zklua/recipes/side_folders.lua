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
---@field has_letters boolean|nil  its children are retried, so they must not seem trusted if anyone could add them
---@field needs_acl boolean|nil  nothing else protects it, so it is not created open for lack of the parent's ACL

---@param folder zklua.SideFolder
---@param parent zklua.OriginalAcl
---@return zklua.LetteredEntry[]|nil  nil means the client's default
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

-- Requests the ACLs of the items' parent and of the folder, and returns a function that waits for both.
---@param client zklua.Client
---@param folder zklua.SideFolder
---@param limit zklua.CallOptions
---@return fun(): zklua.OriginalAcl|nil, any, string|nil
local function request(client, folder, limit)
  local parent_reply = acl_copy.request_original(client, folder.parent, limit)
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

-- Whether the parent's ACL is known to keep some clients from working on the items.
---@param parent zklua.OriginalAcl
---@return boolean
local function is_restricted(parent)
  return parent.world ~= nil and not parent.world:find("[da]")
end

--- Creates the folder if it is missing, and restricts it if it is open. Returns the ACL of the items' parent.
---@param client zklua.Client
---@param folder zklua.SideFolder
---@param limit zklua.CallOptions
---@return zklua.OriginalAcl|nil parent, string|nil message, string|nil code
function M.prepare(client, folder, limit)
  local parent, own, code = request(client, folder, limit)()
  if not parent then
    return nil, own, code
  end
  local acl, message = acl_of(folder, parent), nil
  if own.is_missing and folder.needs_acl and not (acl or client.connection.acl) and is_restricted(parent) then
    return acl_copy.refuse(parent)
  end
  repeat
    if own.is_missing then
      message, code = select(2, retry.ensure(client, folder.path, client:never(), acl))
    elseif acl and acl_copy.is_open(own.acl) and not (folder.has_letters and own.stat.children_count > 0) then
      message, code = select(2, client:set_acl(folder.path, acl, { version = own.stat.aversion,
        deadline = limit.deadline }))
    end
    acl = code == "INVALIDACL" and acl_copy.without_unknown_schemes(client, acl) or nil
  until not acl
  if code and code ~= "BADVERSION" then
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
    elseif is_restricted(parent) and not parent.world:find("c") and (own.world or ""):find("[ca]") then
      return nil, ("NOAUTH: %s is restricted, but every client may add dead letters to %s, so none is retried; check "
        .. "them, and then restrict that node with setAcl"):format(folder.parent, folder.path), "NOAUTH"
    end
    return true
  end
end

return M
