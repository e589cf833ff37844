/* The allocator of the executable's Lua state. */
#ifndef ZKLUA_MAIN_LUA_MEMORY_H
#define ZKLUA_MAIN_LUA_MEMORY_H

#include <lua.h>

/* For one state, which has used malloc so far. */
void zkl_lua_memory_install(lua_State *L);

/* Closes the state. The process must exit afterwards. */
void zkl_lua_memory_close(lua_State *L);

#endif
