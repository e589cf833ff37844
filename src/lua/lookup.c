/* core.lookup: getaddrinfo on a detached thread. libuv's thread pool would do the same, but a process
 * cannot exit before that pool is idle, and a lookup that has started cannot be cancelled. */
#define _POSIX_C_SOURCE 200809L

#include "lua/lookup.h"

#include <netdb.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "host/portable.h"
#include "lua/binding.h"

#define CLASS "zklua.core.Lookup"

enum { ADDRESS_TEXT_SIZE = 64 }; /* IPv6 with the name of an interface */

struct zkl_lookup {
    atomic_int users; /* the thread and its starter: the last one frees it */
    atomic_bool done;
    struct addrinfo *addresses; /* belongs to the thread until `done` */
    unsigned forks;             /* a forked child does not have the thread */
    char name[];
};

void zkl_lookup_release(struct zkl_lookup *lookup)
{
    if (lookup == NULL || atomic_fetch_sub(&lookup->users, 1) > 1) return;
    if (lookup->addresses != NULL) freeaddrinfo(lookup->addresses);
    free(lookup);
}

static void *run(void *argument)
{
    struct zkl_lookup *lookup = argument;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    if (getaddrinfo(lookup->name, NULL, &hints, &lookup->addresses) != 0) lookup->addresses = NULL;
    atomic_store(&lookup->done, true);
    zkl_lookup_release(lookup);
    return NULL;
}

struct zkl_lookup *zkl_lookup_start(const char *name)
{
    size_t size = strlen(name) + 1;
    struct zkl_lookup *lookup = calloc(1, sizeof *lookup + size);
    if (lookup == NULL) return NULL;
    memcpy(lookup->name, name, size);
    lookup->forks = zkl_fork_count();
    atomic_init(&lookup->done, false);
    atomic_init(&lookup->users, 2);
    if (zkl_start_thread(run, lookup)) return lookup;
    free(lookup);
    return NULL;
}

bool zkl_lookup_result(const struct zkl_lookup *lookup, const struct addrinfo **addresses)
{
    bool done = atomic_load(&lookup->done);
    *addresses = done ? lookup->addresses : NULL;
    return done || lookup->forks != zkl_fork_count();
}

static int collect(lua_State *L)
{
    struct zkl_lookup **holder = luaL_checkudata(L, 1, CLASS);
    zkl_lookup_release(*holder);
    *holder = NULL;
    return 0;
}

/* The function that core.lookup returns. Its upvalue holds the lookup. */
static int result(lua_State *L)
{
    const struct zkl_lookup *lookup = *(struct zkl_lookup **)lua_touserdata(L, lua_upvalueindex(1));
    const struct addrinfo *addresses = NULL;
    if (lookup != NULL && !zkl_lookup_result(lookup, &addresses)) return 0;
    lua_newtable(L);
    int count = 0;
    for (const struct addrinfo *at = addresses; at != NULL; at = at->ai_next) {
        char text[ADDRESS_TEXT_SIZE];
        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST)) {
            continue;
        }
        lua_pushstring(L, text);
        lua_rawseti(L, -2, ++count);
    }
    return 1;
}

int zkl_lookup(lua_State *L)
{
    const char *name = luaL_checkstring(L, 1);
    struct zkl_lookup **holder = zkl_new_userdata(L, sizeof(struct zkl_lookup *));
    *holder = NULL;
    if (luaL_newmetatable(L, CLASS)) {
        lua_pushcfunction(L, collect);
        lua_setfield(L, -2, "__gc");
    }
    lua_setmetatable(L, -2);
    lua_pushcclosure(L, result, 1);
    *holder = zkl_lookup_start(name);
    return *holder != NULL;
}
