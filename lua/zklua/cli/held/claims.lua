--- Tells a queue's PATH-claims from an application's node with such a name, by the names of its children.
local layouts = require "zklua.layouts.layouts"
local tickets = require "zklua.recipes.queue.tickets"

local M = {}

local ITEMS = {} -- the patterns of items' names, which their claims have too
for _, layout in ipairs(layouts.known) do
  for _, name in pairs(layout.holders == "-claims" and layout.names or {}) do
    ITEMS[#ITEMS + 1] = layouts.pattern(name)
  end
end

--- Whether this is the name of a consumer's worker node or ticket.
---@param name string
---@return boolean
function M.is_consumer(name)
  return name:find("^_c_.*%-worker$") ~= nil or tickets.key(name) ~= nil
end

--- Whether a queue gives this name to a child of PATH-claims. The name of a claim with a custom prefix proves nothing.
---@param name string
---@return boolean
function M.is_queue_node(name)
  return M.is_consumer(name) or layouts.matches_any(name, ITEMS) or false
end

--- Whether a node holds the claims of a queue, which have their worker's node beside them.
---@param path string
---@param names string[]  of its children
---@return boolean
function M.is_folder(path, names)
  for _, name in ipairs(path:find("[^/]%-claims$") and names or {}) do
    if M.is_consumer(name) then
      return true
    end
  end
  return false
end

return M
