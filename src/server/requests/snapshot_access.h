/* Authentication and authorization for the HTTP commands that show nodes.
 *
 * A snapshot contains every node and every password hash, whatever the ACLs say. It is therefore
 * given only to a superuser, or to an identity that the ACL of "/" names with all permissions.
 *
 * A server that requires authentication lists paths only for an identity that it can verify: a
 * superuser, a user of its password file, or a certificate. */
#ifndef ZKLUA_SERVER_SNAPSHOT_ACCESS_H
#define ZKLUA_SERVER_SNAPSHOT_ACCESS_H

#include "zklua/server.h"

struct zkl_http_credentials {
    struct zkl_slice authorization; /* "digest USER:PASSWORD", "x509" or "ip"; base NULL: none */
    struct zkl_slice subject;       /* of the verified client certificate; empty: none */
    struct zkl_peer peer;           /* of the socket; no header can change it */
    bool may_be_web_page;           /* a browser could have sent it for another site's page */
};

struct zkl_http_refusal {
    int status;
    const char *why; /* needs no escaping in JSON */
};

enum zkl_http_content { ZKL_HTTP_SNAPSHOT, ZKL_HTTP_PATHS };

/* Returns NULL if the request may have that content. Failures are logged, audited and throttled
 * together with those of the client port. */
const struct zkl_http_refusal *zkl_http_authorize(struct zkl_server *server,
                                                  enum zkl_http_content content,
                                                  const struct zkl_http_credentials *credentials,
                                                  struct zkl_clock clock);

/* Whether `root`, the ACL of "/", gives a snapshot to the identity `scheme`:`id`. */
bool zkl_snapshot_acl_allows(struct zkl_vector root, struct zkl_slice scheme, struct zkl_slice id);

/* Whether any client can get a snapshot by adding itself to the ACL of "/" first. */
bool zkl_snapshot_is_open(const struct zkl_server *server);

#endif
