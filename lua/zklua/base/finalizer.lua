--- An object whose collection calls a function: a table with __gc, or where Lua does not run __gc
--- of tables (LuaJIT) a proxy userdata.
---
--- The function leaves a mark and does nothing else (what hangs on one is done by
--- `Runtime:when_dropped`): the collector comes in the middle of anything, and LuaJIT may never
--- return from a `pairs` in a finalizer (luajit.lua tells why). The driver's has to do more at the end
--- of the Lua state; it calls nothing that has a `pairs`.
local compat = require "zklua.base.compat"

return function(fn)
  local function collected()
    pcall(fn)
  end
  if compat.newproxy then
    local proxy = compat.newproxy(true)
    getmetatable(proxy).__gc = collected
    return proxy
  end
  local original = {} -- a deep copy, as busted's spies make of their arguments, has the same metatable
  return setmetatable(original, { __gc = function(object) return object == original and collected() end })
end
