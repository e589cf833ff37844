/* Authentication and authorization for the HTTP command `snapshot`.
 *
 * A snapshot contains every node and every password hash, whatever the ACLs say. It is therefore
 * given only to a superuser, or to an identity that the ACL of "/" names with all permissions. */
#ifndef ZKLUA_SERVER_SNAPSHOT_ACCESS_H
#define ZKLUA_SERVER_SNAPSHOT_ACCESS_H

#include "zklua/server.h"

struct zkl_http_credentials {
    struct zkl_slice authorization; /* "digest USER:PASSWORD", "x509" or "ip"; base NULL: none */
    struct zkl_slice subject;       /* of the verified client certificate; empty: none */
    struct zkl_peer peer;           /* of the socket; no header can change it */
};

struct zkl_http_refusal {
    int status;
    const char *why; /* needs no escaping in JSON */
};

/* Returns NULL if the request may have a snapshot. Failures are logged, audited and throttled
 * together with those of the client port. */
const struct zkl_http_refusal *
zkl_snapshot_authorize(struct zkl_server *server, const struct zkl_http_credentials *credentials,
                       struct zkl_clock clock);

/* Whether `root`, the ACL of "/", gives a snapshot to the identity `scheme`:`id`. */
bool zkl_snapshot_acl_allows(struct zkl_vector root, struct zkl_slice scheme, struct zkl_slice id);

/* Whether any client can get a snapshot by adding itself to the ACL of "/" first. */
bool zkl_snapshot_is_open(const struct zkl_server *server);

#endif
