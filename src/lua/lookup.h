/* getaddrinfo on a detached thread, which nothing waits for, and the last known addresses of servers. */
#ifndef ZKLUA_LUA_LOOKUP_H
#define ZKLUA_LUA_LOOKUP_H

#include <stdbool.h>
#include <stddef.h>

enum { ZKL_ADDRESSES_MAX = 64 };

struct addrinfo;
struct zkl_client;
struct zkl_lookup;

enum zkl_lookup_state {
    ZKL_LOOKUP_PENDING, /* wait */
    ZKL_LOOKUP_ENDED,   /* use its own addresses, if it has any */
    ZKL_LOOKUP_SLOW,    /* use the last known addresses, and poll again if they are silent */
    ZKL_LOOKUP_FAILED   /* use the last known addresses */
};

/* Starts a lookup of a server's name, or joins the one that is running in this process. NULL: neither
 * is possible. A prefetch starts a lookup only for a name without known addresses, and leaves most
 * threads to other callers. */
struct zkl_lookup *zkl_lookup_server(const char *name, bool is_prefetch);
/* Unless it returns PENDING, sets *usable to the lookup whose addresses to use; release that too.
 * The last known addresses follow a temporary failure, or 0.2 s if there is a `session` to resume.
 * A deleted name's may be another ensemble's by now: they need a `session` with only deleted names. */
enum zkl_lookup_state zkl_lookup_poll(struct zkl_lookup *lookup, const struct zkl_client *session,
                                      struct zkl_lookup **usable);
/* Returns false while it runs. Then *count is the number of its addresses, at most ZKL_ADDRESSES_MAX. */
bool zkl_lookup_result(const struct zkl_lookup *lookup, size_t *count);
/* An address, which lives until the release; `index` wraps around. The family that the system prefers
 * comes first, rotated by `rotation`. The order is the same in each lookup with the same result. */
const struct addrinfo *zkl_lookup_address(const struct zkl_lookup *lookup, size_t index,
                                          size_t rotation);
/* At any time. NULL is ignored. */
void zkl_lookup_release(struct zkl_lookup *lookup);

#endif
