--- zklua: coordination through ZooKeeper, in straight-line Lua. The API is in library/zklua.lua.
local compat = require "zklua.base.compat"

if _VERSION == "Lua 5.1" and not compat.jit then -- it shares LuaJIT's module directories
  error("zklua does not support stock Lua 5.1: use Lua 5.4, Lua 5.3 or LuaJIT 2.1", 0)
elseif package.loaded.ngx then -- libuv's loop would never turn there
  package.loaded["zklua"] = nil -- or the next who asks for it would be told of a loop
  require("zklua.base.wrong")('in nginx workers, use require "resty.zklua" instead')
end
local loaded, problem = pcall(require, "zklua.core")
if not loaded then
  local other_lua = tostring(problem):find("undefined symbol: lua", 1, true)
  error(other_lua and ("zklua's C module was built for another Lua than %s: install zklua for this Lua, and check "
    .. "LUA_CPATH (%s)"):format(compat.jit and "LuaJIT" or _VERSION, problem) or problem, 0)
end
local runtime = require("zklua.runtime").new()
if rawget(_G, "_TARANTOOL") then
  runtime:log("warning", "without an adapter, each wait of zklua blocks all of Tarantool's fibers: copy zklua's "
    .. 'scripts/tarantool.lua to zklua/tarantool.lua on the Lua path, and require "zklua.tarantool" instead')
end
return require("zklua.facade").new(runtime)
