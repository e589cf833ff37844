/* getaddrinfo on a detached thread, which nothing waits for, and the last known addresses of servers. */
#ifndef ZKLUA_LUA_LOOKUP_H
#define ZKLUA_LUA_LOOKUP_H

#include <stdbool.h>
#include <stddef.h>

enum { ZKL_ADDRESSES_MAX = 64 };

struct addrinfo;
struct zkl_lookup;

enum zkl_lookup_state { ZKL_LOOKUP_PENDING, ZKL_LOOKUP_ENDED, ZKL_LOOKUP_REMEMBERED };

/* Starts a lookup of a server's name, or joins the one that is running in this process. If neither is
 * possible, it returns the last one that succeeded, or NULL. A prefetch starts a lookup only for a
 * name without known addresses, and leaves most threads to other callers. */
struct zkl_lookup *zkl_lookup_server(const char *name, bool is_prefetch);
/* If *lookup has failed or has run for 0.2 s, replaces it with the last successful lookup of its name,
 * if there is one, and returns REMEMBERED. The replaced lookup continues, for the next caller. */
enum zkl_lookup_state zkl_lookup_poll(struct zkl_lookup **lookup);
/* Returns false while it runs. Then *count is the number of its addresses, at most ZKL_ADDRESSES_MAX. */
bool zkl_lookup_result(const struct zkl_lookup *lookup, size_t *count);
/* An address, which lives until the release; `index` wraps around. The family that the system prefers
 * comes first, rotated by `rotation`. The order is the same in each lookup with the same result. */
const struct addrinfo *zkl_lookup_address(const struct zkl_lookup *lookup, size_t index,
                                          size_t rotation);
/* At any time. NULL is ignored. */
void zkl_lookup_release(struct zkl_lookup *lookup);

#endif
