-- The library keeps to what Lua 5.4 and LuaJIT share. Add no global here: reading an undefined one fails
-- in a program with strict globals. lua/zklua/base/compat.lua provides those that only some versions have.
std = "min"
read_globals = {
  _G = { other_fields = false },
  coroutine = { fields = { "close", "isyieldable" } },
  package = { fields = { "searchers", "searchpath" } },
  table = { fields = { "move" } },
}
self = false
-- `ok, message, code = call()` where only the code is asked for, and `local count, last = 0, nil`.
ignore = { "311" }
max_line_length = 120
exclude_files = { "build", "lua/library" } -- the latter declares and defines nothing

-- What a program finds in its place may be ours.
files["lua/zklua/cli/runner"] = {
  globals = { "coroutine", os = { fields = { "execute", "exit" } }, io = { fields = { "close", "popen" } } },
}
files["lua/zklua/base/compat.lua"] = { std = "max", read_globals = { _G = { other_fields = true } } }
-- Not every host defines these.
files["lua"] = { not_globals = { "arg", "ndk" } }
files["lua/zklua/scheduler/ngx*.lua"] = { std = "ngx_lua" }
files["lua/zklua/nginx"] = { std = "ngx_lua" }
files["scripts/nginx"] = { std = "ngx_lua" }
files["scripts/nginx_*.lua"] = { read_globals = { table = { fields = { "unpack" } } } }
files["scripts/tarantool.lua"] = { std = "luajit" }
files["tests"] = { std = "max+busted", globals = { "_G" } }
files["tests/lua/scheduler/ngx_cases.lua"] = { std = "+ngx_lua" }
files["tests/interop/resty/overload.lua"] = { std = "+ngx_lua" }
files["tests/interop/resty/exiting.lua"] = { std = "+ngx_lua" }
files["tests/interop/resty/light_threads.lua"] = { std = "+ngx_lua" }
files["tests/interop/hosts/tarantool_cases.lua"] = { read_globals = { "box" } }
files["bench"] = { std = "max" }
files["tools"] = { std = "max" }
