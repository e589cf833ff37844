/* getaddrinfo on a detached thread, which nothing waits for. */
#ifndef ZKLUA_LUA_LOOKUP_H
#define ZKLUA_LUA_LOOKUP_H

#include <stdbool.h>

struct addrinfo;
struct zkl_lookup;

/* NULL: there is no memory or no thread. */
struct zkl_lookup *zkl_lookup_start(const char *name);
/* Returns false while it runs. *addresses is NULL if there are none, and lives until the release. */
bool zkl_lookup_result(const struct zkl_lookup *lookup, const struct addrinfo **addresses);
/* At any time. NULL is ignored. */
void zkl_lookup_release(struct zkl_lookup *lookup);

#endif
