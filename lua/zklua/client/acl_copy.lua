--- The rule for a node that zklua fills with another node's data: the copy has no more readers or writers than its
--- original. So the copy gets the original's ACL, also an open one, and no data goes into a node with a wider ACL.
---
--- A recipe's copy gets the client's default ACL instead if that was passed to zk.connect, or if the server hides the
--- original's ACL. `zklua cp` and delayed retries always copy the ACL, and make no copy if it is hidden.
local acl_text = require "zklua.client.acl_text"
local acls = require "zklua.client.acl"
local pipelines = require "zklua.client.pipeline"

local OPEN = "world:anyone:cdrwa"
local ANSWERS = { NOAUTH = true, NONODE = true }

local M = {}

---@class zklua.OriginalAcl
---@field path string
---@field acl zklua.AclEntry[]|nil  with letters as permissions; nil if it is unknown, or was not read
---@field stat zklua.Stat|nil  with `acl`
---@field is_hidden boolean|nil  the node exists, but the client may not read its whole ACL

---@alias zklua.AclReply fun(): zklua.OriginalAcl|nil, string|nil, string|nil

--- Requests a node's ACL, and returns a function that waits for the reply. It is sent together with the caller's next
--- request, so it costs no round trip.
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
    end
    local encoded = not code and acls.encode(list) --[[@as string]]
    if not encoded or acl_text.is_hidden(encoded) then
      return { path = path, is_hidden = code ~= "NONODE" }
    end
    return { path = path, acl = acl_text.decode(encoded), stat = stat }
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

--- Returns the ACL for a copy; nil means the client's default.
---@param client zklua.Client
---@param original zklua.OriginalAcl
---@return zklua.AclEntry[]|nil
function M.choose(client, original)
  local connection = client.connection
  if original.is_hidden and not connection.told_of_hidden_acl then
    connection.told_of_hidden_acl = true
    connection:log("warning", ("the copy of %s gets the default ACL (%s), because reading the original's whole ACL "
      .. "requires the admin permission; grant it to this client. Further such copies are not reported")
      :format(original.path, connection.acl_setting or "open to all clients"))
  end
  return original.acl
end

---@param acl zklua.AclEntry[]|nil  with letters as permissions
---@return boolean
function M.is_open(acl)
  return acl ~= nil and acl_text.format(acl) == OPEN
end

--- Adds the operations that store a copy. An existing node is replaced, unless its ACL and the copy's are both open.
---@param transaction zklua.Transaction
---@param client zklua.Client
---@param copy { path: string, data: string, acl: zklua.AclEntry[]|nil, exists: any }
---@param limit zklua.CallOptions
function M.store(transaction, client, copy, limit)
  local default = client.connection.acl
  if copy.exists and M.is_open(copy.acl or acl_text.decode(default or acls.encode("open") --[[@as string]])) then
    local existing = M.request(client, copy.path, limit)()
    if existing and M.is_open(existing.acl) then
      transaction:set(copy.path, copy.data)
      return
    end
  end
  if copy.exists then
    transaction:delete(copy.path)
  end
  transaction:create(copy.path, copy.data, { acl = copy.acl })
end

-- Returns the ACL that `fill` builds with `grant(entry, perms)`: one entry for each identity that gets a permission.
---@param fill fun(grant: fun(entry: zklua.AclEntry, perms: string))
---@return zklua.AclEntry[]
local function build(fill)
  local list, by_identity = {}, {}
  fill(function(entry, perms)
    local identity = entry.scheme .. ":" .. entry.id
    local merged = by_identity[identity] or { scheme = entry.scheme, id = entry.id, perms = "" }
    if perms ~= "" then
      list[#list + 1] = not by_identity[identity] and merged or nil
      by_identity[identity], merged.perms = merged, ("cdrwa"):gsub("[^" .. merged.perms .. perms .. "]", "")
    end
  end)
  return list
end

---@param entry zklua.AclEntry
---@param pattern string
---@return boolean
local function allows(entry, pattern)
  return (entry.perms --[[@as string]]):find(pattern) ~= nil
end

--- Returns `acl` with the permissions to create and delete children for its writers, and for no other identity.
---@param acl zklua.AclEntry[]
---@return zklua.AclEntry[]
function M.children_for_writers(acl)
  local list = build(function(grant)
    for _, entry in ipairs(acl) do
      grant(entry, (entry.perms --[[@as string]]):gsub("[cd]", "") .. (allows(entry, "w") and "cd" or ""))
    end
  end)
  return list[1] and list or acl
end

--- Returns the ACL for a copy that has a child, which the users of the original must create and delete. These are the
--- identities that can add or remove such originals in `parent` anyway; if that is any client, the original's readers.
---@param client zklua.Client
---@param acl zklua.AclEntry[]
---@param parent string
---@return zklua.AclEntry[]
function M.with_child(client, acl, parent)
  local is_enough = true
  for _, entry in ipairs(acl) do
    is_enough = is_enough and (allows(entry, "cd") or not allows(entry, "r"))
  end
  if is_enough then
    return acl
  end
  local above = M.request(client, parent, client:limits())()
  return build(function(grant)
    local is_for_readers = not (above and above.acl)
    for _, entry in ipairs(acl) do
      grant(entry, entry.perms --[[@as string]])
    end
    for _, entry in ipairs(above and above.acl or {}) do
      is_for_readers = is_for_readers or entry.scheme == "world" and allows(entry, "[cd]")
      grant(entry, entry.scheme ~= "world" and allows(entry, "[cd]") and "cd" or "")
    end
    for _, entry in ipairs(is_for_readers and acl or {}) do
      grant(entry, allows(entry, "r") and "cd" or "")
    end
  end)
end

--- Returns an ACL that allows only what both `a` and `b` allow. It is empty if they have nothing in common.
---@param a zklua.AclEntry[]
---@param b zklua.AclEntry[]
---@return zklua.AclEntry[]
function M.common(a, b)
  return build(function(grant)
    for _, one in ipairs(a) do
      for _, other in ipairs(b) do
        if one.scheme == "world" or other.scheme == "world" or one.scheme == other.scheme and one.id == other.id then
          grant(one.scheme == "world" and other or one, (tostring(one.perms):gsub("[^ " .. other.perms .. "]", "")))
        end
      end
    end
  end)
end

return M
