--- Lists names that other clients have chosen, for a message: sorted, escaped, and at most SHOWN_MAX of them.
local readable = require "zklua.base.readable"

local SHOWN_MAX = 20

---@param names string[]  is sorted in place
---@param count integer|nil  how many there are, if `names` has only some
---@return string
return function(names, count)
  table.sort(names)
  local shown = {}
  for i = 1, math.min(#names, SHOWN_MAX) do
    shown[i] = readable.words(names[i])
  end
  local more = (count or #names) - #shown
  return table.concat(shown, ", ") .. (more > 0 and (" and %d more"):format(more) or "")
end
