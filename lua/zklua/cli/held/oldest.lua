--- Finds when the oldest of many sequential nodes was created, in a few requests.
local paths = require "zklua.base.path"

--- Consumers may delete the first nodes meanwhile, so each further try goes twice as far into the list.
---@param client zklua.Client
---@param parent string
---@param names string[]  by sequence number
---@return number|nil time, string|nil message, string|nil code  seconds since 1970; math.huge if no node is left
return function(client, parent, names)
  local position = 1
  while names[position] do
    local stat, message, code = client:exists(paths.child(parent, names[position]))
    if stat ~= false then
      return stat and stat.ctime / 1000, message, code
    end
    position = 2 * position
  end
  return math.huge
end
