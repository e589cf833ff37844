/* The few places where the C API of LuaJIT (5.1), Lua 5.3 and Lua 5.4 differ. 5.5 is as 5.4. */
#ifndef ZKLUA_LUA_COMPAT_H
#define ZKLUA_LUA_COMPAT_H

#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#if LUA_VERSION_NUM == 502
#error "zklua does not support Lua 5.2: use Lua 5.4, Lua 5.3 or LuaJIT 2.1"
#elif LUA_VERSION_NUM == 501 && !defined(LUA_JITLIBNAME)
#error "zklua does not support stock Lua 5.1: use Lua 5.4, Lua 5.3 or LuaJIT 2.1. \
For LuaJIT, give luarocks its headers, such as LUA_INCDIR=/usr/include/luajit-2.1"
#endif

/* zkl_hold: the holder below the top keeps what is on the top alive, which is popped. */

#if LUA_VERSION_NUM >= 504

#define zkl_new_userdata(L, size) lua_newuserdatauv((L), (size), 0)
#define zkl_new_holder(L, size) lua_newuserdatauv((L), (size), 1)
#define zkl_hold(L) lua_setiuservalue((L), -2, 1)
#define zkl_check_version(L) luaL_checkversion(L)
#define ZKL_LUA_HAS_INT64 1

#elif LUA_VERSION_NUM == 503

#define zkl_new_userdata(L, size) lua_newuserdata((L), (size))
#define zkl_new_holder(L, size) lua_newuserdata((L), (size))
#define zkl_hold(L) lua_setuservalue((L), -2)
#define zkl_check_version(L) luaL_checkversion(L)
#define ZKL_LUA_HAS_INT64 1

#else

#define zkl_new_userdata(L, size) lua_newuserdata((L), (size))
#define zkl_new_holder(L, size) lua_newuserdata((L), (size))
#define zkl_check_version(L) ((void)(L))
#define lua_rawlen(L, index) lua_objlen((L), (index))
#define ZKL_LUA_HAS_INT64 0

static inline void zkl_hold(lua_State *L)
{
    lua_createtable(L, 1, 0);
    lua_insert(L, -2);
    lua_rawseti(L, -2, 1);
    lua_setfenv(L, -2);
}

#endif

/* Whole numbers up to here are exact in a double. */
#define ZKL_EXACT_MAX (INT64_C(1) << 53)

#endif
