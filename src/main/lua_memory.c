/* See lua_memory.h. */
#include "main/lua_memory.h"

#include <stdlib.h>
#include <string.h>

#include "base/poison.h"

/* The garbage collector frees small blocks by the thousand, and Lua then asks for the same sizes again. malloc would
 * merge and split them each time, so they are kept in one list for each size. They remain malloc's blocks. */
#ifdef ZKL_ADDRESS_SANITIZER /* which has to see every free */
#define SPARE_SIZE_MAX 0
#else
#define SPARE_SIZE_MAX 512
#endif
#define SPARE_TOTAL_MAX ((size_t)2 * 1024 * 1024)
enum { SIZE_STEP = 8, LIST_COUNT = SPARE_SIZE_MAX / SIZE_STEP + 1 };

struct spare {
    struct spare *next;
};

static struct spare *spares[LIST_COUNT];
static size_t spare_total; /* bytes in those lists */

/* The list for blocks of exactly `size` bytes, or NULL. */
static struct spare **spares_of(size_t size)
{
    return size <= SPARE_SIZE_MAX && size % SIZE_STEP == 0 ? &spares[size / SIZE_STEP] : NULL;
}

static void free_spares(void)
{
    for (size_t i = 0; i < LIST_COUNT; i++) {
        while (spares[i] != NULL) {
            struct spare *block = spares[i];
            spares[i] = block->next;
            free(block);
        }
    }
    spare_total = 0;
}

static void *take(size_t size)
{
    struct spare **list = spares_of(size);
    if (list == NULL || *list == NULL) return malloc(size);
    struct spare *block = *list;
    *list = block->next;
    spare_total -= size;
    return block;
}

static void give_back(void *memory, size_t size)
{
    struct spare **list = spares_of(size), *block = memory;
    if (list == NULL) {
        free(memory);
        return;
    }
    block->next = *list;
    *list = block;
    spare_total += size;
    /* All of them, or sizes that are no longer used could fill the lists for good. */
    if (spare_total > SPARE_TOTAL_MAX) free_spares();
}

static void *resize(void *memory, size_t old_size, size_t size)
{
    if (memory == NULL) return take(size);
    if (spares_of(size) == NULL) return realloc(memory, size);
    void *block = take(size);
    if (block != NULL) {
        memcpy(block, memory, old_size < size ? old_size : size);
        give_back(memory, old_size);
    }
    return block;
}

/* Freed when memory runs out, so that the error can be reported and the sessions closed. */
#define RESERVE_SIZE ((size_t)2 * 1024 * 1024)
static void *reserve;

/* After a failure Lua collects garbage and tries again. Only a second failure raises an error. */
static void *allocate(void *user, void *memory, size_t old_size, size_t size)
{
    static bool has_failed;
    static size_t allocated; /* bytes since the reserve was freed or requested */
    (void)user;
    if (size == 0) {
        if (memory != NULL) give_back(memory, old_size);
        return NULL;
    }
    if (has_failed) free_spares();
    void *block = resize(memory, old_size, size);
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
#ifndef ZKL_ADDRESS_SANITIZER /* which would take it for leaks */
    lua_setallocf(L, allocate_at_the_end, NULL);
#else
    (void)allocate_at_the_end;
#endif
    lua_close(L);
}
