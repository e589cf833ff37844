/* The real file operations, with each system call passed to a Lua function first. */
#ifndef ZKLUA_TESTING_SYSTEM_CALLS_H
#define ZKLUA_TESTING_SYSTEM_CALLS_H

#include "binding/testing.h"
#include "store/file.h"

/* Call this in each Lua C function that uses the result: the hook runs on `L`. */
const struct zkl_files *zkl_testing_hooked_files(lua_State *L, bool for_group);

#endif
