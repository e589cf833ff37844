--- Quotas as ZooKeeper keeps them: below /zookeeper/quota the path of the node again, and there one
--- node with the limits and one with what is used, which the server keeps up to date.
local compat = require "zklua.base.compat"
local paths = require "zklua.base.path"

local M = {}

local ROOT = "/zookeeper/quota"
local LIMITS, USED = "zookeeper_limits", "zookeeper_stats"

-- As the text names them, in its order; -1 is none.
local FIELDS = { "count", "bytes", "byteHardLimit", "countHardLimit" }

--- The fields by the options that mean them.
M.OPTIONS = { nodes = "count", bytes = "bytes", hard_nodes = "countHardLimit", hard_bytes = "byteHardLimit" }

--- What is limited: the field of the limit whose excess is only logged, and of the one that holds.
M.KINDS = {
  { name = "nodes", soft = "count", hard = "countHardLimit" },
  { name = "bytes", soft = "bytes", hard = "byteHardLimit" },
}

local function below(path)
  return path == "/" and ROOT or ROOT .. path
end

--- Where the limits are, what is used, and the node above both.
function M.nodes(path)
  local parent = below(path)
  return parent .. "/" .. LIMITS, parent .. "/" .. USED, parent
end

--- { count, bytes, byteHardLimit, countHardLimit } of the text of one of the nodes.
function M.parse(text)
  local quota = { count = -1, bytes = -1, byteHardLimit = -1, countHardLimit = -1 }
  for name, value in text:gmatch("(%a+)=(%-?%d+)") do
    quota[name] = tonumber(value)
  end
  return quota
end

--- The text that today's servers and those before 3.7 can read.
function M.format(quota)
  local values = {}
  for i, name in ipairs(FIELDS) do
    values[i] = tostring(quota[name]):match("^%d+$") or ("%.0f"):format(quota[name]) -- %.0f rounds above 2^53
  end
  return ("count=%s,bytes=%s=;byteHardLimit=%s;countHardLimit=%s"):format(compat.unpack(values))
end

--- nil when quotas can be reached, else why not.
function M.problem(client, path)
  if client.connection.options.chroot then
    return "quotas are stored in /zookeeper/quota, which a client with a chroot cannot access; connect without it"
  elseif (path .. "/"):find("^/zookeeper/") then
    return path .. " is reserved by ZooKeeper and cannot have a quota"
  end
end

--- The connected server's enforceQuota; nil if it does not report that, as Apache ZooKeeper does not.
---@param client zklua.Client
---@return boolean|nil
function M.are_enforced(client)
  local value, stat = client:get("/zookeeper/enforceQuota")
  if value and stat.czxid == 0 then -- a node that a client has created hides the virtual one
    return value == "true"
  end
end

--- The node above or below `path` that has a quota: servers count for one of them only. nil: none.
--- nil, message, CODE: that cannot be read.
function M.other(client, path)
  local above = paths.parent(path)
  while above and above ~= "/" do
    local stat, message, code = client:exists((M.nodes(above)))
    if stat == nil then
      return nil, message, code
    elseif stat then
      return above
    end
    above = paths.parent(above)
  end
  local left = { path }
  while left[1] do
    local one = table.remove(left)
    local names, message, code = client:children(below(one))
    if not names and code ~= "NONODE" then
      return nil, message, code
    end
    for _, name in ipairs(names or {}) do
      if name == LIMITS and one ~= path then
        return one
      elseif name ~= LIMITS and name ~= USED then
        left[#left + 1] = paths.child(one, name)
      end
    end
  end
end

--- Deletes a node below /zookeeper/quota, and those above it that have no other child.
function M.trim(client, node)
  while node and node ~= ROOT do
    local ok, message, code = client:delete(node)
    if code == "NOTEMPTY" then
      return true
    elseif not ok and code ~= "NONODE" then
      return nil, message, code
    end
    node = paths.parent(node)
  end
  return true
end

return M
