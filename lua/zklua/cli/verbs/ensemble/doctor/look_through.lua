--- Walks through the nodes of servers for `doctor`. It only reads, and ends at a number of nodes.
local answers = require "zklua.cli.admin.answers"
local denials = require "zklua.cli.trees.denied"
local limits = require "zklua.cli.admin.doctor.limits"
local maxbuffer = require "zklua.cli.admin.doctor.maxbuffer"
local nodes = require "zklua.cli.admin.doctor.nodes"
local progress = require "zklua.cli.display.progress"
local quotas = require "zklua.cli.shell.quotas"
local reports = require "zklua.cli.admin.reports"
local walks = require "zklua.cli.trees.walk"
local words = require "zklua.cli.admin.words"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

local M = {}

-- Each quota, with what is used of it, and whether what it is for has gone.
local function read_quotas(client)
  local list, by_place, walk = {}, {}, walks.new(client, "/zookeeper/quota", { data = true })
  local ok, message, code = walk:visit(limits.QUOTAS * 3, function(node)
    local path, name = node.path:match("^/zookeeper/quota(.*)/zookeeper_(%a+)$")
    if name then
      local quota = by_place[path] or { path = path == "" and "/" or path, limits = {}, used = {} }
      if not by_place[path] then
        by_place[path], list[#list + 1] = quota, quota
      end
      quota[name == "limits" and "limits" or "used"] = quotas.parse(node.data or "")
    end
  end)
  if not ok then
    return nil, message, code
  end
  for _, quota in ipairs(list) do
    quota.gone = client:exists(quota.path) == false
  end
  return list
end

-- Ephemeral nodes whose session no server knows, and which are still there.
local function find_orphans(client, server, owners)
  local mntr = server and server.mntr or {}
  if (mntr.global_sessions or math.huge) + (mntr.ephemerals_count or math.huge) > limits.SESSIONS_LISTED then
    return nil
  end
  local text = words.ask(client.runtime, server.where, "dump")
  if not text or answers.defect(server.where, "dump", text, server.version or nil) then
    return nil
  end
  local known, orphans = {}, {}
  for _, id in ipairs(reports.dump(text).sessions) do
    known[id] = true
  end
  client:sync("/") -- a session leaves the list before the transaction that deletes its nodes is applied
  for owner, path in pairs(owners) do
    local stat = not known[owner] and client:exists(path)
    if stat and stat.ephemeral_owner == owner then
      orphans[#orphans + 1] = { path = path, owner = owner }
    end
  end
  return orphans
end

--- What there is to say about the nodes; or nil, message, CODE.
---@param sh zklua.Shell
---@param client zklua.Client
---@param server table|nil  the one that knows all sessions: the leader, or one on its own
---@return zklua.admin.Nodes|nil, string|nil, string|nil
function M.nodes(sh, client, server)
  local found, meter = nodes.new(server and maxbuffer.limit_of(server)), progress.new(sh, "nodes checked")
  found.denied = denials.new()
  found.enforces_quotas = quotas.are_enforced(client)
  if server and server.process and found.enforces_quotas == nil then
    found.enforces_quotas = zoo_cfg.switch(server.process, "enforceQuota") or false
  end
  if client.connection.server.keeper then -- see base/sequence.lua
    found.sequences = nil
  end
  local ok, stopped, code = walks.new(client, "/", { closed = found.denied.add }):visit(limits.NODES, function(node)
    found:add(node)
    meter:add(1)
  end, limits.WALK)
  meter:finish()
  if not ok then
    return nil, stopped, code
  end
  found.stopped, found.now = stopped, os.time() * 1000
  found.quotas = read_quotas(client)
  found.orphans = find_orphans(client, server, found.owners)
  return found
end

return M
