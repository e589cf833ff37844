--- GET ./api/queue_items?queue=PATH&names=NAME/NAME returns the start of the data of these items of a queue.
local items = require "zklua.recipes.queue.items"
local paths = require "zklua.base.path"
local queues = require "zklua.cli.held.queues"
local utf8 = require "zklua.base.utf8"
local visible = require "zklua.cli.display.visible"

local NAMES_MAX = 20 -- each item can have a megabyte
local PREVIEW_MAX, BINARY_MAX = 200, 24 -- bytes of text; of data that is mostly escapes

local M = {}

---@param bytes string
---@param most integer  bytes
---@return { text: string, size: integer, shown: integer }
function M.excerpt(bytes, most)
  local part = utf8.first(bytes, most)
  return { text = visible.text(part), size = #bytes, shown = #part }
end

---@param queue any
---@return string|nil
function M.queue_problem(queue)
  if type(queue) ~= "string" or queue == "/" or paths.problem(queue) then
    return "invalid `queue`: expected the path of a queue"
  end
end

--- Each result has `data` or an error `code`. `count` is the number of items in the node: Curator can pack several.
---@param page zklua.Page
---@param query table<string, string>
---@return { items: table[] }|nil, string|nil message, string|nil code
function M.preview(page, query)
  local names, problem = query.names or "", M.queue_problem(query.queue)
  if problem or names == "" or paths.problem("/" .. names) or select(2, names:gsub("/", "")) >= NAMES_MAX then
    return nil, problem or ("invalid `names`: expected 1 to %d names, separated by /"):format(NAMES_MAX), "USAGE"
  end
  local place, message, code = queues.place(page.client, query.queue, names:match("[^/]+"))
  if not place then
    return nil, message, code
  end
  local reads, results = {}, nil
  for name in names:gmatch("[^/]+") do
    reads[#reads + 1] = { "get", paths.child(place.items, name) }
  end
  results, message, code = page.client:read_parts(reads, { deadline = page.client:deadline() }, true)
  local previews = {}
  for i, node in ipairs(results or {}) do
    local values = node.data and items.unpack(place.layout, node.data) or { node.data }
    local data = M.excerpt(values[1] or "", PREVIEW_MAX)
    data = #data.text > 2 * data.shown and M.excerpt(values[1], BINARY_MAX) or data
    previews[i] = { code = node.code, count = #values, data = node.data and data }
  end
  return results and { items = previews }, message, code
end

return M
