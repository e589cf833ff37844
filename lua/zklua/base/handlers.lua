--- Functions that want to be told, in the order in which they came. Adding one and taking it off
--- cost the same with one as with a million, as many as there are locks held on one session.
local Handlers = {}
Handlers.__index = Handlers

local M = {}

--- The list is the beginning and the end of a ring of entries.
function M.new()
  local ring = setmetatable({ next = false, previous = false }, Handlers)
  ring.next, ring.previous = ring, ring
  return ring
end

--- Returns a function that takes `fn` off; calling that again does nothing. `each` returns `value` after `fn`.
function Handlers:add(fn, value)
  local entry = { fn = fn, value = value, next = self, previous = self.previous }
  self.previous.next, self.previous = entry, entry
  return function()
    if entry.previous then
      entry.previous.next, entry.next.previous = entry.next, entry.previous
      entry.previous = nil -- `next` stays: whoever goes through stands here, perhaps
    end
  end
end

function Handlers:empty()
  return self.next == self
end

--- Returns the first `count` of them.
function Handlers:first(count)
  local list, entry = {}, self.next
  for i = 1, count do
    if entry == self then
      break
    end
    list[i], entry = entry.fn, entry.next
  end
  return list
end

--- `for fn in handlers:each() do`: those that are there now, less those taken off meanwhile.
function Handlers:each()
  local last, entry = self.previous, self
  return function()
    repeat
      entry = entry ~= last and entry.next or self
    until entry.previous
    return entry.fn, entry.value
  end
end

return M
