--- `table.pack`, which LuaJIT may lack.
---@param ... any
---@return table
return function(...)
  return { n = select("#", ...), ... }
end
