--- Finds the items of a queue whose attempts have failed: see recipes/queue/worker/failures.lua.
local failures = require "zklua.recipes.queue.worker.failures"
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"

local SHOWN_MAX = 20 -- items; each costs a request
local LISTED_MAX = 200000 -- children of PATH-tries

--- An item whose record this client may not read has only its path.
---@alias zklua.held.FailingItem { path: string, attempts: integer?, reason: string? }

-- Returns the names of the existing items that have a record, in order; nil without a code if there are too many.
---@param place zklua.QueuePlace
---@param limit zklua.GetOptions
---@return string[]|nil, any message, string|nil code
local function list(place, limit)
  local client, names, listing = place.client, {}, nil
  ---@type any, any, string|nil
  local found, message, code = client:exists(place.tries, limit)
  if found == false or found and found.children_count == 0 then
    return names
  elseif not found or found.children_count > LISTED_MAX then
    return nil, message, code
  end
  found, message, code = client:children(place.tries, limit)
  for _, child in ipairs(found or {}) do
    local name = items.of_failure(place, child)
    if name and not listing then
      listing, message, code = client:listing(place.items, limit)
    end
    if code then
      break
    end
    names[#names + 1] = name and listing and listing:contains(name) and name or nil
  end
  return not code and names or nil, message, code
end

--- Sets a finding's `failing`, the number of such items, and `failing_items`, the first of them. Both are left out if
--- there are too many.
---@param place zklua.QueuePlace
---@param thing table
---@return true|nil, string|nil message, string|nil code
return function(place, thing)
  local client, shown = place.client, {} ---@type zklua.Client, zklua.held.FailingItem[]
  local limit, reads, nodes = { deadline = client:deadline() }, {}, nil
  local names, message, code = list(place, limit)
  if not names then
    return not code or nil, message, code
  end
  for i = 1, math.min(#names, SHOWN_MAX) do
    reads[i] = { "get", items.failure_path(place, names[i]) }
  end
  if reads[1] then
    nodes, message, code = client:read_parts(reads, limit, true)
  end
  for i, node in ipairs(nodes or {}) do
    local path = paths.child(place.items, names[i])
    local stat = node.data and client:exists(path, limit)
    local failure = stat and failures.parse(node, stat.czxid)
    shown[#shown + 1] = (failure or node.code == "NOAUTH") and { path = path, attempts = failure and failure.count,
      reason = failure and failure.reason ~= "" and failure.reason or nil,
      unreadable = node.code == "NOAUTH" or nil } or nil
  end
  thing.failing, thing.failing_items = #names - #reads + #shown, shown
  return not code or nil, message, code
end
