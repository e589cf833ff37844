-- The library keeps to what Lua 5.4 and LuaJIT share; what only one of them has is asked for first.
std = "min"
read_globals = {
  "jit", "newproxy", "setfenv", "unpack",
  coroutine = { fields = { "close", "isyieldable" } },
  package = { fields = { "searchers", "searchpath" } },
  table = { fields = { "unpack" } },
}
self = false
-- `ok, message, code = call()` where only the code is asked for, and `local count, last = 0, nil`.
ignore = { "311" }
max_line_length = 120
exclude_files = { "build", "lua/library" } -- the latter declares and defines nothing

-- What a program finds in its place may be ours.
files["lua/zklua/cli/runner"] = { globals = { "coroutine", os = { fields = { "exit" } } } }
-- The executable alone has a console, and it is Lua 5.4.
files["lua/zklua/cli/console"] = { std = "lua54" }
files["lua/zklua/scheduler/ngx*.lua"] = { std = "ngx_lua" }
files["lua/zklua/nginx"] = { std = "ngx_lua" }
files["scripts/nginx"] = { std = "ngx_lua" }
files["tests"] = { std = "max+busted" }
files["tests/lua/scheduler/ngx_cases.lua"] = { std = "+ngx_lua" }
files["tests/interop/resty/overload.lua"] = { std = "+ngx_lua" }
files["tests/interop/resty/exiting.lua"] = { std = "+ngx_lua" }
files["tests/interop/resty/light_threads.lua"] = { std = "+ngx_lua" }
files["bench"] = { std = "max" }
files["tools"] = { std = "max" }
