--- Refuses data for a container that a recipe has created: the server would delete both.
---
--- A stat does not show that a node is a container. So a connection notes the paths that its recipes have created,
--- with the range of zxids in which they did, and the client passes each write to `check` before it sends it. A
--- container of another process can only be suspected: see `suspect_parent`.
local core = require "zklua.core"
local paths = require "zklua.base.path"

local PATHS_MAX = 1000 -- newly noted by a connection; then it forgets those under which it has no ephemeral node

local REFUSAL = "BADARGUMENTS: cannot write data to %s, which %s as a container: the server deletes a container, with "
  .. "its data, once it has no children; store the data in another node, or use the recipe's option container = false"

local container_data = {}

---@alias zklua.NotedContainer { after: number, upto: number, is_suspect: boolean|nil }

---@class zklua.Containers
---@field count integer
---@field paths table<string, zklua.NotedContainer|false>  within the chroot; false: data is safe there
local Containers = {}
Containers.__index = Containers

--- Returns a message and a code if `data` must not be written to `path`. This costs a request if the path is noted.
---@param client zklua.Client
---@param path string
---@param data any
---@param deadline number|nil
---@param fail_fast boolean|nil
---@return string|nil message, string|nil code
function Containers:check(client, path, data, deadline, fail_fast)
  local full = client:resolve(path)
  local entry = self.paths[full]
  if not entry or type(data) ~= "string" or data == "" then
    return nil
  end
  local stat, message, code = client:exists(path, { deadline = deadline, fail_fast = fail_fast })
  if code == "NONODE" or code == "NOAUTH" then -- the client may be allowed only to write it
    return nil
  elseif not stat then
    return message, code
  elseif stat.czxid > entry.after and stat.czxid <= entry.upto then
    return REFUSAL:format(full, "a recipe has created"), "BADARGUMENTS"
  elseif entry.is_suspect and stat.version == 0 and stat.data_length == 0
    and not client.connection.persistent[full] then
    return REFUSAL:format(full, "another client's recipe may have created"), "BADARGUMENTS"
  elseif self.paths[full] == entry then
    self.paths[full] = false
  end
  return nil
end

---@param connection zklua.Connection
---@param path string  within the chroot
---@param entry table|false
local function note(connection, path, entry)
  local noted = connection.containers
  if not noted or noted.count >= PATHS_MAX and noted.paths[path] == nil then
    local kept = {}
    for node in pairs(noted and connection.ephemerals or {}) do
      local parent = assert(paths.parent(node))
      kept[parent] = noted and noted.paths[parent]
    end
    noted = setmetatable({ count = 0, paths = kept }, Containers)
    connection.containers = noted
  end
  noted.count = noted.count + (noted.paths[path] == nil and 1 or 0)
  noted.paths[path] = entry
end

---@param connection zklua.Connection
---@param path string  within the chroot
---@return table|false|nil
local function entry_of(connection, path)
  return connection.containers and connection.containers.paths[path]
end

---@param client zklua.Client
---@return boolean
local function creates_containers(client)
  return not client.keeps_parents and not client.connection.server:lacks("containers")
end

--- Notes that `path` and its ancestors are containers if they were created between two transactions.
---@param client zklua.Client
---@param path string
---@param range { after: number, upto: number }  zxids
---@param missing table<string, true>  the paths that did not exist; any other ancestor may date from an earlier call
function container_data.created(client, path, range, missing)
  if not creates_containers(client) then
    return
  end
  local connection, node = client.connection, path ---@type zklua.Connection, string|nil
  while node and (node == path or node ~= "/") do
    local full = client:resolve(node)
    if node == path or missing[node] or entry_of(connection, full) == nil then
      note(connection, full, range)
    end
    node = paths.parent(node)
  end
end

--- Notes that `path` has a persistent child, so that the server deletes neither it nor its ancestors.
---@param client zklua.Client
---@param path string
function container_data.kept(client, path)
  local full = client:resolve(path) ---@type string|nil
  while full do
    if entry_of(client.connection, full) then
      note(client.connection, full, false)
    end
    full = paths.parent(full)
  end
end

--- Notes the parent of a holder's node if it had contenders before. It then counts as a container while it has never
--- had data, unless this client has created it as a persistent node.
---@param client zklua.Client
---@param node zklua.Ephemeral
function container_data.suspect_parent(client, node)
  local connection, path = client.connection, client:resolve(node.parent)
  local entry = entry_of(connection, path)
  if entry and entry.is_suspect then
    entry.is_suspect = not client.keeps_parents
  elseif entry ~= false and (select(2, core.split_sequence(node.name)) or 0) > 0 and creates_containers(client) then
    note(connection, path, { after = entry and entry.after or 0, upto = entry and entry.upto or 0, is_suspect = true })
  end
end

return container_data
