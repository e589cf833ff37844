--- Finds what is held below a path: by one question, `dump`, which tells all ephemeral nodes whoever may read
--- them; where the server refuses it, or what is looked for can be there without any, by a walk.
local connect_string = require "zklua.session.connect_string"
local denials = require "zklua.cli.trees.denied"
local ephemerals = require "zklua.cli.held.ephemerals"
local paths = require "zklua.base.path"
local places = require "zklua.cli.held.places"
local sorted_keys = require "zklua.base.sorted_keys"
local walks = require "zklua.cli.trees.walk"
local when = require "zklua.cli.display.when"
local words = require "zklua.cli.admin.words"

local unpack = require("zklua.base.compat").unpack

local M = {}

local NODES_MAX = 100000 -- of a walk
local NUMBERED = ("%d"):rep(10)
local POOL_FOLDERS = { Tasks = true, Status = true, Failed = true }
local NEAR, FEW = 4, 100 -- levels, and children of each node, that are looked at behind the place where it stops
local REFUSED = "the four-letter command `dump` is disabled on %s, so nodes were read one by one, which is "
  .. "slower and can be incomplete. " .. words.ENABLE

local STOPPED = "LIMIT: the result is incomplete: only the first %s nodes were searched, up to %s, and after that only "
  .. "those near the top. Name a path to search below it"

---@class zklua.held.Search
---@field paths string[]  where something of the wanted kinds may be, in order
---@field ephemerals table<string, string>  the ephemeral nodes that were seen, each with its session
---@field denied zklua.trees.Denied  what an ACL hid from the walk
---@field stopped string|nil  the error if the walk reached its limit
---@field advice string|nil   why `dump` could not be used

-- Returns the children to visit: of the items below `parent`, only the first. Items are the nodes with the names of the
-- default dialect, the tasks of a pool, and the ids of a queue with claims beside it. Other ids and other dialects'
-- items count only if they alone would end the walk. `folders` collects those of the pools.
local function without_items(queues, folders, parent, names)
  local is_large, of_ids = #names >= NODES_MAX, parent:match("^(.*)%-ids$")
  local is_ids = of_ids and names[#names] == "new" and (is_large or queues[of_ids])
  local is_queue = is_large and queues[parent:match("^(.*)%-failed$") or parent]
  local item = is_ids and "." or (is_queue or folders[parent]) and NUMBERED or "^qn%-.*" .. NUMBERED
  local rest, has, has_item = {}, {}, false
  for _, name in ipairs(names) do
    local is_item = name:gsub("^|%x+|", ""):find(item) -- a delayed item has its due time in front
    rest[#rest + 1] = not (is_item and has_item) and name or nil
    has[name], has_item = POOL_FOLDERS[name], has_item or is_item
  end
  for name in pairs(has.Tasks and has.Status and has.Failed and has or {}) do
    folders[paths.child(parent, name)] = true
  end
  return rest
end

-- Adds the nodes below a path, or only the nearest, as Walk:visit does.
local function walk(search, client, path, found, owner, is_near)
  local folders = {}
  local function choose(parent, names)
    names = without_items(found.queues, folders, parent, found:choose(parent, names))
    return is_near and #names > FEW and { unpack(names, 1, FEW) } or names
  end
  local options = { closed = not is_near and search.denied.add or nil, choose = choose, depth = is_near and NEAR }
  return walks.new(client, path, options):visit(NODES_MAX, function(node)
    if node.depth > 0 then -- the first node would lead to its parent, which is outside the search
      search.ephemerals[node.path] = node.ephemeral_owner
      found:add(node.path, node.ephemeral_owner ~= nil)
      search.paths[#search.paths + 1] = owner and owner(node) or nil
    end
  end)
end

--- What a person can do about a server that does not answer `dump`; nil: nothing.
---@param refusal string  what it has said
---@param code string
---@return string|nil
function M.advice(client, refusal, code)
  local endpoint = ephemerals.endpoint(client)
  if connect_string.kind(endpoint) ~= "tcp" then -- others have no such setting
    return nil
  end
  return code == "NOAUTH" and REFUSED:format(endpoint) or refusal .. "; searching the tree instead"
end

--- Searches below `path` for the places where something of these kinds may be.
---@param client zklua.Client
---@param path string
---@param kinds table<string, boolean>
---@param is_quiet boolean|nil  such things can be there without an ephemeral node
---@param owner (fun(node: zklua.trees.Node): string|nil)|nil  returns a further path for a node of the walk
---@param shared table|nil  at first empty; the searches of one command pass the same table, to send `dump` only once
---@return zklua.held.Search|nil, string|nil message, string|nil code
function M.find(client, path, kinds, is_quiet, owner, shared)
  local found = places.new(client, kinds)
  local nodes, refusal, why = ephemerals.below(client, path, shared)
  local search = { ephemerals = nodes or {}, denied = denials.new(), paths = {},
    advice = not nodes and M.advice(client, refusal, why) or nil }
  found:add_all(search.ephemerals)
  if not nodes or is_quiet then
    local ok, stopped, code = walk(search, client, path, found, owner)
    if ok and stopped then -- one large tree must not hide all that come behind it
      search.stopped = STOPPED:format(when.count(NODES_MAX), stopped)
      ok, stopped, code = walk(search, client, path, found, owner, true)
    end
    if not ok then
      return nil, stopped, code
    end
  end
  local all = {}
  for _, list in ipairs({ search.paths, found:take() }) do
    for _, one in ipairs(list) do
      all[one] = true
    end
  end
  search.paths = sorted_keys(all)
  return search
end

return M
