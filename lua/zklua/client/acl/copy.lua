--- The rule for a node that zklua fills with another node's data: the copy has no more readers or writers than its
--- original. So the copy gets the original's ACL, also an open one, and never overwrites a node with a wider ACL.
---
--- A client that cannot read the whole ACL makes no copy: a part of it would lock the other users out.
---
--- A recipe's copy gets the `acl` that was passed to zk.connect instead, if any. The delayed retry of a leased item
--- ignores that, as do the commands (cli/trees/late_acls.lua).
local acl_text = require "zklua.client.acl_text"
local acls = require "zklua.client.acl"
local pipelines = require "zklua.client.pipeline"

local OPEN = "world:anyone:cdrwa"
local ANSWERS = { NOAUTH = true, NONODE = true }
local BUILT_IN = { world = true, digest = true, ip = true } -- schemes; the others depend on the server's configuration

local M = {}

--- An ACL entry as acl_text.lua decodes it.
---@alias zklua.LetteredEntry { scheme: string, id: string, perms: string }

---@class zklua.OriginalAcl
---@field path string
---@field acl zklua.LetteredEntry[]|nil  nil if it is hidden or was not read, or if the node is missing
---@field entries zklua.LetteredEntry[]|nil  as the server has shown them, also with hidden hashes
---@field stat zklua.Stat|nil
---@field world string|nil  the permissions that every client is known to have; nil unless the node exists and was read
---@field is_missing boolean|nil
---@field is_hidden boolean|nil  the client may not read the whole ACL
---@field is_incomplete boolean|nil  a hidden digest is left out of `acl`, because it only concerns children

---@alias zklua.AclReply fun(): zklua.OriginalAcl|nil, string|nil, string|nil

--- Adds permissions for the identity of `entry` to an ACL, which keeps one entry for each identity.
---@param acl zklua.LetteredEntry[]
---@param entry { scheme: string, id: string }
---@param perms string
function M.grant(acl, entry, perms)
  for _, other in ipairs(acl) do
    if other.scheme == entry.scheme and other.id == entry.id then
      other.perms = ("cdrwa"):gsub("[^" .. other.perms .. perms .. "]", "")
      return
    end
  end
  acl[#acl + 1] = perms ~= "" and { scheme = entry.scheme, id = entry.id,
    perms = (("cdrwa"):gsub("[^" .. perms .. "]", "")) } or nil
end

-- Servers store any mask of permissions, even an empty one.
---@param path string
---@param list zklua.AclEntry[]
---@param stat zklua.Stat
---@return zklua.OriginalAcl
local function original_of(path, list, stat)
  local acl, entries, world, is_hidden, is_incomplete = {}, {}, "", false, false
  for i, entry in ipairs(list) do
    local perms = acl_text.perms(entry)
    entries[i] = { scheme = entry.scheme, id = entry.id, perms = perms }
    if entry.scheme == "world" then
      world = ("cdrwa"):gsub("[^ " .. world .. perms .. "]", "")
    end
    if acl_text.is_masked(entry) then
      is_hidden, is_incomplete = is_hidden or perms:find("[rwa]") ~= nil, true
    elseif perms ~= "" then
      acl[#acl + 1] = entries[i]
    end
  end
  is_hidden = is_hidden or not acl[1]
  return { path = path, acl = not is_hidden and acl or nil, entries = entries, stat = stat, world = world,
    is_hidden = is_hidden, is_incomplete = is_incomplete }
end

--- Requests a node's ACL, and returns a function that waits for the reply. A request that the caller makes before it
--- waits shares the round trip.
---@param client zklua.Client
---@param path string
---@param limit zklua.CallOptions
---@return zklua.AclReply
function M.request(client, path, limit)
  local pipeline = pipelines.new(client, 1, { deadline = limit.deadline, fail_fast = true })
  local list, stat, code ---@type any, any, string|nil
  pipeline:ask("get_acl", pipeline:resolve(path), nil, function(_, ...) code, list, stat = ... end)
  return function()
    if not pipeline:finish() or code and not ANSWERS[code] then -- the usual call waits for a connection, or explains
      list, stat, code = client:get_acl(path, limit)
    end
    if code and not ANSWERS[code] then
      return nil, stat, code
    elseif code == "NOAUTH" then
      return { path = path, world = "", is_hidden = true }
    end
    return code and { path = path, is_missing = true } or original_of(path, list, stat)
  end
end

--- As `request`, for the original of a recipe's copy. It sends nothing if the `acl` of zk.connect decides.
---@param client zklua.Client
---@param path string
---@param limit zklua.CallOptions
---@return zklua.AclReply
function M.request_original(client, path, limit)
  if client.connection.acl and not client.connection.acl_setting then
    return function() return { path = path } end
  end
  return M.request(client, path, limit)
end

--- Returns the error for an ACL that is hidden.
---@param original zklua.OriginalAcl
---@return nil, string message, string code
function M.refuse(original)
  return nil, ("NOAUTH: cannot copy the ACL of %s, whose password hashes the server hides from this client; grant it "
    .. "the permission a (admin) there"):format(original.path), "NOAUTH"
end

--- As `request_original`, but the function fails if the ACL is hidden. Its `acl` is then the copy's; nil means the
--- client's default.
---@param client zklua.Client
---@param path string
---@param limit zklua.CallOptions
---@return zklua.AclReply
function M.request_whole(client, path, limit)
  local reply = M.request_original(client, path, limit)
  return function()
    local original, message, code = reply()
    if original and original.is_hidden then
      return M.refuse(original)
    end
    return original, message, code
  end
end

---@param acl zklua.LetteredEntry[]|nil
---@return boolean
function M.is_open(acl)
  return acl ~= nil and acl_text.format(acl) == OPEN
end

--- Returns `acl` with the permissions to create and delete children for its writers, and for no other identity.
---@param acl zklua.LetteredEntry[]
---@return zklua.LetteredEntry[]
function M.children_for_writers(acl)
  local list = {}
  for _, entry in ipairs(acl) do
    M.grant(list, entry, entry.perms:gsub("[cd]", "") .. (entry.perms:find("w") and "cd" or ""))
  end
  return list[1] and list or acl
end

--- Adds the operations that store a copy. An existing node is replaced, unless its ACL and the copy's are both open.
---@param transaction zklua.Transaction
---@param client zklua.Client
---@param copy { path: string, data: string, acl: zklua.LetteredEntry[]|nil, exists: any }
---@param limit zklua.CallOptions
---@return any is_replaced
function M.store(transaction, client, copy, limit)
  local default = client.connection.acl
  if copy.exists and M.is_open(copy.acl or acl_text.decode(default or acls.encode("open") --[[@as string]])) then
    local existing = M.request(client, copy.path, limit)()
    if existing and M.is_open(existing.acl) then
      transaction:set(copy.path, copy.data)
      return false
    end
  end
  if copy.exists then
    transaction:delete(copy.path)
  end
  transaction:create(copy.path, copy.data, { acl = copy.acl })
  return copy.exists
end

--- Returns what is left of a copy's ACL after INVALIDACL, or nil if that cannot help. A node keeps the entries of a
--- scheme that was turned off since, but a new node cannot get them.
---@param client zklua.Client
---@param acl zklua.LetteredEntry[]|nil
---@return zklua.LetteredEntry[]|nil
function M.without_unknown_schemes(client, acl)
  local list, options = {}, client.connection.options
  local is_used = { x509 = options.tls, sasl = options.sasl }
  for _, entry in ipairs(acl or {}) do
    list[#list + 1] = (BUILT_IN[entry.scheme] or is_used[entry.scheme]) and entry or nil
  end
  return acl and list[1] and #list < #acl and list or nil
end

--- Commits a transaction that may create copies, again after INVALIDACL if `without_unknown_schemes` can help.
---@param transaction any  a transaction, which may be fenced
---@param options zklua.WriteOptions|nil
---@return zklua.TransactionResult[]|nil, string|nil message, string|nil code, integer|nil index
function M.commit(transaction, options)
  local results, message, code, index = transaction:commit(options)
  local inner, is_reduced = transaction._inner or transaction, false
  local client = inner.client ---@type zklua.Client
  for _, operation in ipairs(code == "INVALIDACL" and inner.operations or {}) do
    local acl = operation[1] == "create" and operation[4] ~= client.connection.acl and operation[4]
    local list = acl and M.without_unknown_schemes(client, acl_text.decode(acl))
    if list then
      operation[4], inner.committed, is_reduced = acls.encode(list), false, true
    end
  end
  if is_reduced then
    return transaction:commit(options)
  end
  return results, message, code, index
end

return M
