-- In a clone, `luarocks make`, `luarocks build` and `luarocks pack` accept this file and need no network.
-- `tools/git_rockspec` writes a copy that fetches the source from a git URL. See packaging/README.md.
rockspec_format = "3.0"
package = "zklua"
version = "2.0.0-1"
-- The clone in the current directory: see luarocks/fetch/clone.lua. Newer LuaRocks releases do not derive `dir`.
source = { url = "clone://zklua", dir = "zklua" }
description = {
  summary = "ZooKeeper client with distributed locks, queues, barriers and leader election",
  detailed = "For Lua 5.3 to 5.5 and LuaJIT 2.1. Outside nginx, it also needs luv.",
  license = "Apache-2.0",
  -- When they exist, write them here in double quotes. cmake/package.cmake copies them into the Debian packages.
  homepage = nil,
  maintainer = nil, -- NAME <ADDRESS>
}
-- LuaRocks calls LuaJIT "lua 5.1"; the build rejects stock Lua 5.1 and 5.2. luv is not listed: nginx does not use it.
dependencies = { "lua >= 5.1, < 5.6" }
external_dependencies = {
  DEFLATE = { header = "libdeflate.h", library = "deflate" },
  -- OpenSSL has two names, so luarocks/openssl.sh searches for it. DEFAULT shows which variables the user has set.
  OPENSSL = {},
  CRYPTO = {},
  DEFAULT = {},
}
local function directories(name)
  return ((" @_DIR='$(@_DIR)' @_INCDIR='$(@_INCDIR)' @_LIBDIR='$(@_LIBDIR)'"):gsub("@", name))
end
build = {
  type = "command",
  build_command = "CC='$(CC)' CFLAGS='$(CFLAGS)' LIBFLAG='$(LIBFLAG)' LUA_INCDIR='$(LUA_INCDIR)'"
    .. " ROCK_LDFLAGS='$(LDFLAGS)'"
    .. directories("OPENSSL") .. directories("CRYPTO") .. directories("DEFAULT") .. directories("DEFLATE")
    .. " sh luarocks/build.sh " .. version:match("^[^-]+"),
  install_command = "cp -R build.luarocks/lua/. '$(LUADIR)' && cp -R build.luarocks/lib/. '$(LIBDIR)'"
    .. " && rm -r build.luarocks",
}
