--- The acls of nodes that others are made below: they come last, for they could forbid us to make those. Until
--- then such a node has its ACL and an entry for this client (see client/acl_copy.lua for the rule).
local acl_copy = require "zklua.client.acl_copy"
local acl_text = require "zklua.client.acl_text"
local acls = require "zklua.client.acl"

local UNAUTHENTICATED = "cdwa" -- the permissions that a copy needs

local Late = {}
Late.__index = Late

local M = {}

---@param client zklua.Client  in which paths are as they are given here
function M.new(client)
  return setmetatable({ client = client, open = acls.encode("open"), creator = acls.encode("creator"), list = {} },
    Late)
end

-- Returns `list` with an entry for this client. A client that has not authenticated can only be named by its host,
-- which gets no permission to read.
local function with_own_entry(self, list)
  local schemes, own = self.schemes, nil
  if not schemes then
    schemes = {}
    for _, identity in ipairs(self.client:whoami() or {}) do
      schemes[identity.scheme] = identity.user
    end
    for _, credential in ipairs(self.client.connection.credentials) do -- an old server has no whoami
      schemes.digest = schemes.digest or credential[1] == "digest"
    end
    self.schemes = schemes
  end
  for _, entry in ipairs(list) do -- a server can accept a SASL login and still reject that scheme in an ACL
    own = own or entry.scheme == "sasl" and schemes.sasl
  end
  list[#list + 1] = (own or schemes.digest or schemes.x509) and acls.auth()
    or schemes.ip and acls.ip(schemes.ip, UNAUTHENTICATED) or acls.world(UNAUTHENTICATED)
  return list
end

--- The acl that a new node is made with, whose own is `acl`.
---@param acl string|nil  as core.acl makes it; nil: open
function Late:first(path, acl)
  if not acl or acl == self.open or acl == self.creator then
    return acl
  end
  self:add(path, acl)
  return acls.encode(with_own_entry(self, acl_text.decode(acl)))
end

--- Prepares an existing node for other data and the ACL `new`: until the end it allows only what both ACLs allow, so
--- that neither its old nor its new data gets more readers or writers. Returns true, or nil, message, CODE.
---@param old string  as core.acl makes it, as is `new`
function Late:narrow(path, old, new)
  local common = acl_copy.common(acl_text.decode(old), acl_text.decode(new))
  if not common[1] or acls.encode(common) ~= old then
    local ok, message, code = self.client:set_acl(path, with_own_entry(self, common))
    if not ok and code ~= "NONODE" then
      return nil, message, code
    end
  end
  self:add(path, new)
  return true
end

--- That of a node that is there already.
function Late:add(path, acl)
  self.list[#self.list + 1] = { path, acl }
end

--- When all is there; those below come first. True, or nil, message, CODE.
---@param kept table<string, true>  whole paths of nodes that are somebody else's after all
function Late:set(kept)
  for i = #self.list, 1, -1 do
    local path, acl = self.list[i][1], self.list[i][2]
    local ok, message, code = kept[self.client:resolve(path)], nil, nil
    if not ok then
      ok, message, code = self.client:set_acl(path, acl_text.decode(acl))
    end
    if not ok then
      return nil, ("%s; the ACLs of %d nodes are not set yet: run the command again with --overwrite")
        :format(message, i), code
    end
  end
  return true
end

return M
