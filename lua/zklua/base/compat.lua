--- The globals that only some Lua versions define. Other files must not read them directly, because a program can
--- make reading an undefined global an error, as Penlight's pl.strict does.
local M = {}

--- Returns a global, or nil if it is undefined. Unlike rawget, it also finds one that `_G` inherits.
---@param name string
---@return any
function M.global(name)
  local ok, value = pcall(function() return _G[name] end)
  return ok and value or nil
end

if _VERSION == "Lua 5.1" then -- in later versions, these names can only be a program's own
  pcall(function() M.jit = jit; M.newproxy = newproxy; M.setfenv = setfenv end)
end
M.unpack = table.unpack or unpack
M.jit_off = M.jit and M.jit.off or function(_, _) end

return M
