--- Two trees side by side, as streams of nodes in the order of their paths: what one has and the other
--- has not.
local dump = require "zklua.cli.trees.dump"

local M = {}

--- Whether two nodes have the same data.
function M.same_data(a, b)
  return a.data == b.data and (a.null or false) == (b.null or false)
end

--- Calls visit(a, b) for each path, with nil for the one that is not there. It returns true, or nil,
--- message, CODE to end all of it; so does this. Where one of them may not be read, leave(path) is called
--- in its place, and nothing for what either tree has below.
---@param first table  streams, as tree.lua gives them
---@param second table|nil  nil: an empty tree
---@param visit fun(a: table|nil, b: table|nil): true|nil, string|nil, string|nil
---@param leave fun(path: string): true|nil, string|nil, string|nil
function M.each(first, second, visit, leave)
  local left -- the path of the last such node, and a slash
  local function look(a, b)
    local path = (a or b).path
    if left and path:sub(1, #left) == left then
      return true
    elseif a and a.code or b and b.code then
      left = path .. "/"
      return leave(path)
    end
    return visit(a, b)
  end
  local a, message, code = first:next()
  while a and not second do
    local ok, why, reason = look(a)
    if not ok then
      return nil, why, reason
    end
    a, message, code = first:next()
  end
  local b
  if not code and second then
    b, message, code = second:next()
  end
  while not code and (a or b) do
    local both = a and b and a.path == b.path
    local take_a = a and (both or not b or dump.before(a.path, b.path))
    local take_b = b and (both or not take_a)
    local ok
    ok, message, code = look(take_a and a or nil, take_b and b or nil)
    if not ok then
      return nil, message, code
    end
    if take_a then
      a, message, code = first:next()
    end
    if take_b and not code then
      b, message, code = second:next()
    end
  end
  return not code or nil, message, code
end

return M
