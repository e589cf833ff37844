--- The default ACL of new nodes for a program that passes none to zk.connect: ZKLUA_ACL, else `acl` in rc.lua.
local acl_rejection = require "zklua.client.acl.rejection"
local acl_secrets = require "zklua.client.acl.secrets"
local acl_text = require "zklua.client.acl_text"
local acls = require "zklua.client.acl"
local servers = require "zklua.session.servers"

-- Returns what makes every server reject an ACL, or makes it useless; nil if nothing does.
---@param encoded string
---@return string|nil
local function problem_of(encoded)
  for i, entry in ipairs(acl_text.decode(encoded)) do
    if not acl_secrets.is_scheme_name(entry.scheme) then
      return ("invalid ACL entry %d: the scheme is not a single word"):format(i)
    elseif entry.scheme == "digest" and not acl_text.parse(acl_text.format({ entry })) then
      return ("invalid ACL entry %d: a digest's id is USER:HASH, with a password hash"):format(i)
    end
  end
  local fault = acl_rejection.explain(encoded)
  return fault and fault.is_certain and "invalid ACL " .. fault.text or nil
end

--- Returns the encoded ACL and the name of its setting, which are nil if none is set; or nil, nil and a message.
---@param machine table|nil  a scheduler's; a host without one has no files
---@return string|nil encoded, string|nil setting, string|nil problem
return function(machine)
  local value, setting = servers.setting("ZKLUA_ACL", "acl", machine)
  if not value then
    return nil, nil, setting
  end
  local acl, problem = acl_text.parse(value)
  local is_list, encoded = pcall(acls.encode, acl)
  problem = problem or not is_list and tostring(encoded):gsub("^%S+:%d+: ", "") or encoded and problem_of(encoded)
  if problem then
    return nil, nil, ("%s: %s. The setting also accepts creator, read and open"):format(setting, problem)
  end
  return encoded, setting
end
