--- The default ACL of new nodes for a program that passes none to zk.connect: ZKLUA_ACL, else `acl` in rc.lua.
local acl_rejection = require "zklua.client.acl_rejection"
local acl_text = require "zklua.client.acl_text"
local acls = require "zklua.client.acl"
local servers = require "zklua.session.servers"

--- Returns the encoded ACL and the name of its setting; nil if none is set; false and a message if it is invalid.
---@param machine table|nil  a scheduler's; a host without one has no files
---@return string|false|nil encoded, string|nil setting
return function(machine)
  local value, setting = servers.setting("ZKLUA_ACL", "acl", machine)
  if not value then
    return value, setting
  end
  local acl, problem = acl_text.parse(value)
  local encoded = acl and acls.encode(acl)
  local fault = encoded and acl_rejection.explain(encoded)
  if not encoded or fault and fault.is_certain then
    return false, ("%s: %s"):format(setting, fault and "invalid ACL: " .. fault.text or problem)
  end
  return encoded, setting
end
