/* Lends a session to a second client while the first one is not driven, and takes it back
 * (lua/keepalive.c). Without a call of these functions nothing here has any effect. */
#ifndef ZKLUA_CLIENT_HANDOVER_H
#define ZKLUA_CLIENT_HANDOVER_H

#include "client/lease.h"
#include "zklua/client.h"

/* What one client of a session passes to the other. The last zxid is not part of it: watches are
 * restored relative to the one that their own client has seen. */
struct zkl_lease {
    int64_t valid_until_ms;
    int64_t heard_ms;
    struct zkl_proven work;
};

struct zkl_handover_info {
    enum zkl_state state;
    struct zkl_lease lease;
    int32_t timeout_ms;
    int64_t ping_interval_ms;
    size_t endpoint;   /* of the main link */
    bool is_resumable; /* another connection can resume the session */
    bool has_link;     /* a link that is not superseded has its ConnectRequest */
    bool in_handshake; /* and the server has not answered that yet */
    /* A clone is out of date when one of these has changed. */
    uintptr_t endpoints;
    size_t credential_count;
};
void zkl_client_handover_info(const struct zkl_client *client, struct zkl_handover_info *info);

/* A new client that resumes the same session, with the same servers and accepted credentials, and
 * without requests or watches. It creates a session only to probe a server, which it also does
 * before it resumes this one there. NULL: out of memory. */
struct zkl_client *zkl_client_clone(const struct zkl_client *client, int64_t now_ms,
                                    const struct zkl_allocator *allocator, uint64_t seed);
/* Makes a new clone begin at `endpoint`. Only the program's own server knows a local session. */
void zkl_client_begin_at(struct zkl_client *clone, size_t endpoint);
/* The name of the endpoint in a CONNECT event. It is empty past the end of the list. */
struct zkl_slice zkl_client_endpoint(const struct zkl_client *client, size_t index);
/* Which of the name's addresses it stands for, from 0. */
size_t zkl_client_endpoint_ordinal(const struct zkl_client *client, size_t index);
void zkl_client_set_lease(struct zkl_client *client, struct zkl_lease lease);

/* Another client has resumed the session. The links take input, so that replies which wait in
 * their sockets are delivered, but have no output, and nothing times out until they are left.
 * The next link goes to `endpoint`, the other client's server, without a pause. */
void zkl_client_supersede(struct zkl_client *client, size_t endpoint);
/* Call after each poll while it returns true. It leaves the superseded links as soon as they owe no
 * reply, or have received nothing since the last call. */
bool zkl_client_drain_superseded(struct zkl_client *client);

#endif
