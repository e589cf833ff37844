--- A hash of a string, below 2^32. It is stored in nodes, so it must be the same on every Lua and in every release.
---@param text string
---@return integer
return function(text)
  local sum = #text
  for i = 1, #text do
    sum = (sum * 1000003 + text:byte(i)) % 4294967291 -- exact in a double
  end
  return sum
end
