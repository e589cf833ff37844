/* Wraps the functions of Lua's standard library that wait for a shell command, so that the program
 * keeps its holds meanwhile (lua/zklua/cli/runner/hold_keeper.lua). The original functions still
 * run the command, on the program's thread. */
#ifndef ZKLUA_MAIN_SHELL_CALLS_H
#define ZKLUA_MAIN_SHELL_CALLS_H

#include <lua.h>

/* The Lua function wrap_shell_calls(before, after), to be called once. Both arguments may wait.
 *
 * Most reads and writes of a pipe only copy to or from a buffer, so the two are called only every
 * few milliseconds. `before(true)` also precedes each command and the first use of its pipe.
 * `before(false)` precedes any other call for which the holds may have changed. */
int zkl_wrap_shell_calls(lua_State *L);

#endif
