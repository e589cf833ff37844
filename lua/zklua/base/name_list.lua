--- Lists names that other clients have chosen, for a message: sorted, escaped, and cut off if they are too long.
local readable = require "zklua.base.readable"

---@param names string[]  is sorted in place
---@param room integer  bytes, after which the remaining names are only counted
---@return string
return function(names, room)
  table.sort(names)
  local shown = {}
  while #shown < #names and room > 0 do
    shown[#shown + 1] = readable.words(names[#shown + 1])
    room = room - #shown[#shown] - #", "
  end
  return table.concat(shown, ", ") .. (#names > #shown and (" and %d more"):format(#names - #shown) or "")
end
