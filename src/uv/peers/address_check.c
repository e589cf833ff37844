/* See address_check.h. */
#define _POSIX_C_SOURCE 200809L

#include "uv/peers/address_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct query {
    struct zkl_address_check *check;
    struct zkl_lookup *lookup; /* NULL: it is over */
    bool is_resolved;
    char host[256];
};

struct zkl_address_check {
    const struct zkl_tls *tls;
    zkl_address_checked_fn *checked;
    void *user;
    size_t count, pending;
    struct query queries[];
};

bool zkl_addresses_match(const struct zkl_tls *tls, const struct addrinfo *addresses)
{
    for (const struct addrinfo *at = addresses; at != NULL; at = at->ai_next) {
        const void *any = at->ai_addr;
        struct zkl_slice address = { NULL, 0 };
        if (at->ai_family == AF_INET) {
            const struct sockaddr_in *v4 = any;
            address = (struct zkl_slice) { (const uint8_t *)&v4->sin_addr, sizeof v4->sin_addr };
        } else if (at->ai_family == AF_INET6) {
            const struct sockaddr_in6 *v6 = any;
            address = (struct zkl_slice) { v6->sin6_addr.s6_addr, sizeof v6->sin6_addr };
        }
        if (zkl_tls_is_for_address(tls, address)) return true;
    }
    return false;
}

static void on_found(void *user, struct addrinfo *addresses)
{
    struct query *query = user;
    struct zkl_address_check *check = query->check;
    bool matches = zkl_addresses_match(check->tls, addresses);
    query->lookup = NULL;
    query->is_resolved = addresses != NULL;
    if (addresses != NULL) freeaddrinfo(addresses);
    if (--check->pending == 0 || matches) check->checked(check->user, matches);
}

static bool has_query(const struct zkl_address_check *check, const char *host)
{
    for (size_t i = 0; i < check->count; i++) {
        if (strcmp(check->queries[i].host, host) == 0) return true;
    }
    return false;
}

struct zkl_address_check *zkl_address_check_begin(uv_loop_t *loop, const struct zkl_tls *tls,
                                                  const struct zkl_slice *hosts, size_t count,
                                                  zkl_address_checked_fn *checked, void *user)
{
    ZKL_ASSERT(count <= ZKL_HANDSHAKES_HOSTS_MAX);
    struct zkl_address_check *check = calloc(1, sizeof *check + count * sizeof(struct query));
    if (check == NULL) return NULL;
    check->tls = tls;
    check->checked = checked;
    check->user = user;
    for (size_t i = 0; i < count; i++) {
        struct query *query = &check->queries[check->count];
        snprintf(query->host, sizeof query->host, "%.*s", (int)hosts[i].size,
                 (const char *)hosts[i].base);
        if (has_query(check, query->host)) continue;
        query->check = check;
        query->lookup = zkl_lookup_begin(loop, query->host, "0", on_found, query);
        check->count++;
        check->pending += query->lookup != NULL;
    }
    if (check->pending > 0) return check;
    free(check);
    return NULL;
}

void zkl_address_check_explain(const struct zkl_address_check *check, char *text, size_t size)
{
    char mismatch[ZKL_TLS_MESSAGE_SIZE];
    zkl_tls_describe_mismatch(check->tls, mismatch);
    for (size_t i = 0; i < check->count; i++) {
        const struct query *query = &check->queries[i];
        if (query->is_resolved) continue;
        snprintf(text, size, "%s, and %s could not be resolved%s", mismatch, query->host,
                 query->lookup != NULL ? " in time" : "");
        return;
    }
    snprintf(text, size, "%s or an address that it resolves to", mismatch);
}

void zkl_address_check_free(struct zkl_address_check *check)
{
    for (size_t i = 0; check != NULL && i < check->count; i++) {
        if (check->queries[i].lookup != NULL) zkl_lookup_abandon(check->queries[i].lookup);
    }
    free(check);
}
