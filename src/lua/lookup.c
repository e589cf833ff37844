/* core.lookup: getaddrinfo on a detached thread. libuv's thread pool would do the same, but a process
 * cannot exit before that pool is idle, and a lookup that has started cannot be cancelled.
 *
 * The last addresses of each server's name are kept for the whole process, so that every client and
 * every keepalive thread can reconnect while the name server is down. They never expire: they are used
 * only when there is no better answer. */
#define _POSIX_C_SOURCE 200809L

#include "lua/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "client/handover.h"
#include "host/portable.h"
#include "lua/binding.h"

#define CLASS "zklua.core.Lookup"

enum {
    ADDRESS_TEXT_SIZE = 64, /* IPv6 with the name of an interface */
    SERVERS_MAX = 1024,     /* names; the one with the oldest lookup is forgotten */
    RUNNING_MAX = 256,      /* lookups of those names */
    PREFETCHING_MAX = 64,   /* no prefetch starts while this many run */
    WAIT_US = 200 * 1000,   /* for a name that has known addresses */
    FORK_WAIT_US = 50 * 1000
};

struct zkl_lookup {
    atomic_int users; /* the thread, callers and `servers`: the last one frees it */
    atomic_bool done;
    atomic_bool is_reported;    /* its use after a failure has been logged */
    struct addrinfo *addresses; /* this and the next four belong to the thread until `done` */
    bool is_deleted;            /* the name server has answered that the name has no address */
    const struct addrinfo *sorted[ZKL_ADDRESSES_MAX];
    size_t count;
    size_t preferred_count;     /* of the first address's family */
    unsigned forks;             /* a forked child does not have the thread */
    int64_t started_us;
    char name[];
};

struct server {
    struct zkl_lookup *latest;
    struct zkl_lookup *known; /* the last that succeeded, or NULL */
    bool is_running;          /* at the last harvest */
    bool is_deleted;          /* since `known` */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the two below */
static struct server servers[SERVERS_MAX];                /* the newest lookup first */
static size_t server_count;

void zkl_lookup_release(struct zkl_lookup *lookup)
{
    if (lookup == NULL || atomic_fetch_sub(&lookup->users, 1) > 1) return;
    if (lookup->addresses != NULL) freeaddrinfo(lookup->addresses);
    free(lookup);
}

static int compare(const struct addrinfo *a, const struct addrinfo *b, int preferred_family)
{
    if (a->ai_family != b->ai_family) return a->ai_family == preferred_family ? -1 : 1;
    return memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen);
}

/* Name servers shuffle their answers, and a hosts file can repeat an address. */
static void insert(struct zkl_lookup *lookup, const struct addrinfo *address)
{
    int family = lookup->addresses->ai_family, order = 1;
    size_t at = 0;
    while (at < lookup->count && (order = compare(address, lookup->sorted[at], family)) > 0) at++;
    if (order == 0 || lookup->count == ZKL_ADDRESSES_MAX) return;
    for (size_t i = lookup->count++; i > at; i--) lookup->sorted[i] = lookup->sorted[i - 1];
    lookup->sorted[at] = address;
    lookup->preferred_count += address->ai_family == family;
}

static void *run(void *argument)
{
    struct zkl_lookup *lookup = argument;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    int error = getaddrinfo(lookup->name, NULL, &hints, &lookup->addresses);
    if (error != 0) lookup->addresses = NULL;
    lookup->is_deleted = error != 0 && error != EAI_AGAIN && error != EAI_FAIL &&
                         error != EAI_SYSTEM;
    for (const struct addrinfo *at = lookup->addresses; at != NULL; at = at->ai_next)
        insert(lookup, at);
    atomic_store(&lookup->done, true);
    zkl_lookup_release(lookup);
    return NULL;
}

/* NULL: there is no memory or no thread. */
static struct zkl_lookup *start(const char *name)
{
    size_t size = strlen(name) + 1;
    struct zkl_lookup *lookup = calloc(1, sizeof *lookup + size);
    if (lookup == NULL) return NULL;
    memcpy(lookup->name, name, size);
    lookup->forks = zkl_fork_count();
    lookup->started_us = zkl_monotonic_us();
    atomic_init(&lookup->done, false);
    atomic_init(&lookup->is_reported, false);
    atomic_init(&lookup->users, 2);
    if (zkl_start_thread(run, lookup)) return lookup;
    free(lookup);
    return NULL;
}

bool zkl_lookup_result(const struct zkl_lookup *lookup, size_t *count)
{
    bool done = atomic_load(&lookup->done);
    *count = done ? lookup->count : 0;
    return done || lookup->forks != zkl_fork_count();
}

const struct addrinfo *zkl_lookup_address(const struct zkl_lookup *lookup, size_t index,
                                          size_t rotation)
{
    index %= lookup->count;
    if (index < lookup->preferred_count) index = (index + rotation) % lookup->preferred_count;
    return lookup->sorted[index];
}

/* --- last known addresses ------------------------------------------------------------- */

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

/* A child inherits the resolver's locks as they are, and its own lookups would wait for them forever.
 * So a fork waits for new lookups. An older one is waiting for the name server, without a lock. */
static void before_fork(void)
{
    size_t count;
    lock();
    for (const struct server *server = servers; server < servers + server_count; server++) {
        while (!zkl_lookup_result(server->latest, &count) &&
               zkl_monotonic_us() - server->latest->started_us < FORK_WAIT_US) {
            nanosleep(&(struct timespec) { .tv_nsec = 200 * 1000 }, NULL);
        }
    }
}

static void add_fork_handlers(void)
{
    int status = pthread_atfork(before_fork, unlock, unlock);
    ZKL_ASSERT(status == 0);
}

static struct zkl_lookup *retain(struct zkl_lookup *lookup)
{
    if (lookup != NULL) atomic_fetch_add(&lookup->users, 1);
    return lookup;
}

/* Takes the results of the lookups that have ended. Returns how many are still running. */
static size_t harvest(void)
{
    size_t running = 0, count;
    for (struct server *server = servers; server < servers + server_count; server++) {
        server->is_running = !zkl_lookup_result(server->latest, &count);
        running += server->is_running;
        if (atomic_load(&server->latest->done) && server->latest->is_deleted)
            server->is_deleted = true;
        if (count == 0 || server->known == server->latest) continue;
        server->is_deleted = false;
        zkl_lookup_release(server->known);
        server->known = retain(server->latest);
    }
    return running;
}

/* Returns the index of `name`, or server_count. */
static size_t find(const char *name)
{
    size_t at = 0;
    while (at < server_count && strcmp(servers[at].latest->name, name) != 0) at++;
    return at;
}

/* Whether the host of each endpoint, "[tls:]HOST:PORT", is a deleted name. */
static bool are_all_deleted(const struct zkl_client *client)
{
    struct zkl_slice endpoint;
    for (size_t i = 0; (endpoint = zkl_client_endpoint(client, i)).size > 0; i++) {
        char text[sizeof "tls:" + UINT8_MAX] = "";
        memcpy(text, endpoint.base, endpoint.size < sizeof text ? endpoint.size : sizeof text - 1);
        char *host = text + (strncmp(text, "tls:", strlen("tls:")) == 0 ? strlen("tls:") : 0);
        host[strcspn(host, ":")] = '\0';
        size_t at = find(host);
        if (at == server_count || !servers[at].is_deleted) return false;
    }
    return true;
}

/* Moves an entry to the front, and gives it a new lookup. A new name may evict the last entry. */
static void record(size_t at, struct zkl_lookup *lookup)
{
    if (at == SERVERS_MAX) {
        zkl_lookup_release(servers[--at].known);
        servers[at].known = NULL;
    }
    server_count += at == server_count;
    struct server server = servers[at];
    zkl_lookup_release(server.latest);
    server.latest = retain(lookup);
    memmove(servers + 1, servers, at * sizeof server);
    servers[0] = server;
}

struct zkl_lookup *zkl_lookup_server(const char *name, bool is_prefetch)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, add_fork_handlers);
    lock();
    size_t running = harvest(), at = find(name);
    struct server server = at < server_count ? servers[at] : (struct server) { 0 };
    bool may_start = is_prefetch ? server.known == NULL && running < PREFETCHING_MAX
                                 : running < RUNNING_MAX;
    struct zkl_lookup *lookup = may_start && !server.is_running ? start(name) : NULL;
    if (lookup != NULL) {
        record(at, lookup);
    } else if (server.is_running) {
        lookup = retain(server.latest);
    }
    unlock();
    return lookup;
}

enum zkl_lookup_state zkl_lookup_poll(struct zkl_lookup *lookup, const struct zkl_client *session,
                                      struct zkl_lookup **usable)
{
    size_t count;
    bool has_ended = zkl_lookup_result(lookup, &count);
    if (!has_ended && (session == NULL || zkl_monotonic_us() - lookup->started_us < WAIT_US))
        return ZKL_LOOKUP_PENDING;
    *usable = NULL;
    if (count == 0) {
        lock();
        harvest();
        size_t at = find(lookup->name);
        if (at < server_count && (!servers[at].is_deleted || (session && are_all_deleted(session))))
            *usable = retain(servers[at].known);
        unlock();
    }
    if (*usable != NULL) return has_ended ? ZKL_LOOKUP_FAILED : ZKL_LOOKUP_SLOW;
    if (!has_ended) return ZKL_LOOKUP_PENDING;
    *usable = retain(lookup);
    return ZKL_LOOKUP_ENDED;
}

/* --- core.lookup ---------------------------------------------------------------------- */

static int collect(lua_State *L)
{
    struct zkl_lookup **holder = luaL_checkudata(L, 1, CLASS);
    zkl_lookup_release(*holder);
    *holder = NULL;
    return 0;
}

/* The function that core.lookup returns. Its upvalues hold the lookup, whether it is a server's, the
 * lookup whose addresses it has last returned, and the metatable of clients. */
static int result(lua_State *L)
{
    struct zkl_lookup **holder = lua_touserdata(L, lua_upvalueindex(1));
    struct zkl_lookup **usable = lua_touserdata(L, lua_upvalueindex(3));
    bool is_server = *holder != NULL && lua_toboolean(L, lua_upvalueindex(2));
    zkl_lookup_release(*usable);
    *usable = NULL;
    bool is_client = lua_getmetatable(L, 1) && lua_rawequal(L, -1, lua_upvalueindex(4));
    struct zkl_client *core = is_client ? ((struct zkl_binding *)lua_touserdata(L, 1))->core : NULL;
    enum zkl_lookup_state state = is_server ? zkl_lookup_poll(*holder, core, usable)
                                            : ZKL_LOOKUP_ENDED;
    if (state == ZKL_LOOKUP_PENDING) return 0;
    struct zkl_lookup *lookup = is_server ? *usable : *holder;
    size_t address_count = 0;
    if (lookup != NULL && !zkl_lookup_result(lookup, &address_count)) return 0;
    lua_newtable(L);
    int count = 0;
    for (size_t i = 0; i < address_count; i++) {
        const struct addrinfo *at = zkl_lookup_address(lookup, i, 0);
        char text[ADDRESS_TEXT_SIZE];
        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST)) {
            continue;
        }
        lua_pushstring(L, text);
        lua_rawseti(L, -2, ++count);
    }
    if (state == ZKL_LOOKUP_ENDED) return 1;
    lua_pushstring(L, state == ZKL_LOOKUP_SLOW ? "slow" : "failed");
    lua_pushboolean(L, state == ZKL_LOOKUP_FAILED && !atomic_exchange(&lookup->is_reported, true));
    return 3;
}

static struct zkl_lookup **push_holder(lua_State *L)
{
    struct zkl_lookup **holder = zkl_new_userdata(L, sizeof(struct zkl_lookup *));
    *holder = NULL;
    if (luaL_newmetatable(L, CLASS)) {
        lua_pushcfunction(L, collect);
        lua_setfield(L, -2, "__gc");
    }
    lua_setmetatable(L, -2);
    return holder;
}

int zkl_lookup(lua_State *L)
{
    enum { PLAIN, SERVER, PREFETCH };
    static const char *const kinds[] = { "plain", "server", "prefetch", NULL };
    const char *name = luaL_checkstring(L, 1);
    int kind = luaL_checkoption(L, 2, "plain", kinds);
    struct zkl_lookup **holder = push_holder(L);
    lua_pushboolean(L, kind != PLAIN);
    push_holder(L);
    lua_pushvalue(L, ZKL_UPVALUE_METATABLE);
    lua_pushcclosure(L, result, 4);
    *holder = kind == PLAIN ? start(name) : zkl_lookup_server(name, kind == PREFETCH);
    return *holder != NULL;
}
