/* See lua_memory.h. */
#include "main/lua_memory.h"

#include <stdlib.h>

/* Freed when memory runs out, so that the error can be reported and the sessions closed. */
#define RESERVE_SIZE ((size_t)2 * 1024 * 1024)
static void *reserve;

/* After a failure Lua collects garbage and tries again. Only a second failure raises an error. */
static void *allocate(void *user, void *memory, size_t old_size, size_t size)
{
    static bool has_failed;
    static size_t allocated; /* bytes since the reserve was freed or requested */
    (void)user;
    (void)old_size;
    if (size == 0) {
        free(memory);
        return NULL;
    }
    void *block = realloc(memory, size);
    if (block == NULL && has_failed) {
        free(reserve);
        reserve = NULL;
        allocated = 0;
    } else if (block != NULL && reserve == NULL && (allocated += size) > 2 * RESERVE_SIZE) {
        reserve = malloc(RESERVE_SIZE); /* the program has caught the error and continues */
        allocated = 0;
    }
    has_failed = block == NULL;
    return block;
}

/* The memory of a Lua state that is closed goes with the process. */
static void *allocate_at_the_end(void *user, void *memory, size_t old_size, size_t size)
{
    (void)user;
    (void)old_size;
    return size == 0 ? NULL : realloc(memory, size);
}

void zkl_lua_memory_install(lua_State *L)
{
    reserve = malloc(RESERVE_SIZE);
    lua_setallocf(L, allocate, NULL);
}

void zkl_lua_memory_close(lua_State *L)
{
#ifndef __SANITIZE_ADDRESS__ /* which would take it for leaks */
    lua_setallocf(L, allocate_at_the_end, NULL);
#else
    (void)allocate_at_the_end;
#endif
    lua_close(L);
}
