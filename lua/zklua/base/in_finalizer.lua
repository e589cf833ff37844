--- Tells whether the running code was called by the garbage collector.
local jit = require("zklua.base.compat").jit

local function nothing() end

---@return boolean
return function()
  local is_collecting = collectgarbage("isrunning") -- never in a finalizer, but a program can also stop the collector
  if is_collecting ~= false then
    return is_collecting == nil -- since Lua 5.4.4, a finalizer gets no answer
  elseif jit then
    return not pcall(jit.off, nothing) -- LuaJIT refuses this only in a finalizer
  elseif coroutine.isyieldable() then
    return false -- no finalizer is on this stack, and searching it would allocate
  end
  local level, info = 1, nil
  repeat
    level = level + 1
    info = debug.getinfo(level, "n")
  until not info or info.name == "__gc"
  return info ~= nil
end
