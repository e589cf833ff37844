--- Creates the parent node of an item's lock, for shares.lua. Items come and go, so it is always a container.
---
--- The lock would create it too, but only after two requests that fail. It still does so if anything here fails.
local by_caller = require "zklua.base.by_caller"
local containers = require "zklua.contender.parents.container_data"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"

local CREATE = { container = true, fail_fast = true, repeatable = by_caller }

local M = {}

---@param client zklua.Client
---@param path string
local function create(client, path)
  local _, stat, code = client:create(path, "", CREATE)
  if not code then
    ---@cast stat zklua.Stat
    containers.created(parents.client_for(client, true), path, { after = stat.czxid - 1, upto = stat.czxid }, {})
  end
end

--- Creates the parent in a task of its own, if one request is enough. The lock's task must be spawned next: a session's
--- requests keep their order, so both creates share a round trip, and can share an fsync.
---@param client zklua.Client
---@param locks zklua.Cache  of the folder of the locks
---@param path string  of the lock
---@param group zklua.Group
---@return boolean has_parent  if false, the lock's task must call `ensure`
function M.send(client, locks, path, group)
  if locks:get("/" .. paths.name(path)) then
    return true
  elseif not locks:get("/") or client.connection.server:lacks("containers") then
    return false
  end
  group:spawn(create, client, path)
  return true
end

--- Creates the parent, and what is missing above it.
---@param client zklua.Client
---@param locks zklua.Cache  of the folder of the locks
---@param path string  of the lock
function M.ensure(client, locks, path)
  if client.keeps_parents and not locks:get("/") then
    parents.ensure(client, paths.parent(path) --[[@as string]], client:never())
  end
  parents.ensure(parents.client_for(client, true), path)
end

return M
