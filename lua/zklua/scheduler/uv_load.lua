--- luv calls back in the coroutine that has loaded it, whatever that does meanwhile, and does not keep
--- it from the collector. So what loads it is the main thread, or one that has ended and is kept here.

-- The rock does not depend on luv, because nginx does not use it.
local function require_luv()
  local is_thread = rawget(_G, "_THREAD")
  rawset(_G, "_THREAD", is_thread or false) -- luv reads this global while it loads, which strict globals would reject
  local ok, luv = pcall(require, "luv")
  rawset(_G, "_THREAD", is_thread)
  if ok then
    return luv
  end
  error(("zklua needs the Lua module luv outside nginx, and cannot load it: install it with "
    .. "`luarocks --lua-version=%s install luv` (add --local if you are not root) or `apt install lua-luv`\n%s")
    :format(_VERSION:match("%d+%.%d+"), tostring(luv)), 0)
end

--- Stands in for `loop_mode` in an older luv, on which programs that never need that function still run.
local function too_old()
  error(("zklua needs luv 1.40 or later, and found an older one: install it with `luarocks --lua-version=%s "
    .. "install luv` (add --local if you are not root)"):format(_VERSION:match("%d+%.%d+")), 0)
end

local co, main = coroutine.running()
if main or not co then
  local luv = require_luv()
  return { luv = luv, loop_mode = luv.loop_mode or too_old }
end
local loader = coroutine.create(require_luv)
local ok, luv = coroutine.resume(loader)
if not ok then
  error(luv, 0)
end
return { luv = luv, loop_mode = luv.loop_mode or too_old, loader = loader }
