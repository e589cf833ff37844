/* Who has written what, from where and with what result: a line for each write that a client of this
 * server has asked for, as Apache's audit log has it.
 *
 * Whoever asks may be gone before the write has happened. So the beginning of its lines is made when
 * it asks, and waits with the proposal; of a request that fails, that is all there will be to say. */
#ifndef ZKLUA_SERVER_AUDIT_H
#define ZKLUA_SERVER_AUDIT_H

#include "base/buffer.h"
#include "server/access/identities.h"

struct zkl_proposal;
struct zkl_server;

#define ZKL_AUDIT_WAITING_MAX (8 * 1024 * 1024) /* bytes that nobody has taken; more is counted as lost */
#define ZKL_AUDIT_VALUE_MAX 4096                /* of a path, about of all who ask: the rest is cut */
#define ZKL_AUDIT_REFUSED_PER_S 10 /* lines: failed logins must not push out what has happened */

struct zkl_audit {
    struct zkl_buffer lines;
    uint64_t lost;
    int64_t refused_second; /* refused_count lines were about it */
    uint32_t refused_count;
};

static inline bool zkl_audits(const struct zkl_server_options *options)
{
    return options->audit_user.size > 0;
}

/* A write of this client was prepared, or its leader's answer has come: the proposal remembers who it
 * was. `request` NULL: it could not be read. */
void zkl_audit_asked(struct zkl_server *server, struct zkl_proposal *proposal,
                     const struct zkl_identities *identities, const struct zkl_request *request);
/* It was applied. */
void zkl_audit_applied(struct zkl_server *server, const struct zkl_proposal *proposal);
/* An ephemeral node goes with its session. */
void zkl_audit_ephemeral(struct zkl_server *server, int64_t session_id, struct zkl_slice path);
/* It could not show who it is. Those above the limit are in mntr's auth_failed alone. */
void zkl_audit_refused(struct zkl_server *server, int64_t session_id,
                       const struct zkl_identities *identities);
/* An HTTP request was authorized to run the command `name`. */
void zkl_audit_invoked(struct zkl_server *server, const struct zkl_identities *identities,
                       const char *name);

#endif
