/* From a request to a transaction: judged against the tree plus everything that was prepared
 * before it, with all memory that applying it will need.
 *
 * A proposal is one transaction on its way: prepared, shown to the log, durable, applied. They
 * wait in one list in the order of their zxids. */
#ifndef ZKLUA_SERVER_PREP_H
#define ZKLUA_SERVER_PREP_H

#include "server/sessions.h"
#include "server/transactions/local_sessions.h"
#include "server/transactions/spares.h"
#include "server/transactions/txn.h"
#include "server/tree/tree.h"

struct zkl_server;

/* Who has asked for it, as the audit log says it: server/audit.c. */
struct zkl_audit_note {
    size_t size;
    uint8_t text[];
};

/* One change of a proposal. A multi has several; a failed proposal has none. */
struct zkl_change {
    struct zkl_txn txn;          /* slices into the proposal's payload */
    struct zkl_reserved reserved;
    struct zkl_stat stat;        /* filled by apply: create2, setData, setACL answer with it */
    int32_t answer;              /* in a multi: the type of its result */
    int32_t flags;               /* of a create that is audited: as it was asked for */
};

struct zkl_proposal {
    struct zkl_list link;
    struct zkl_txn_header header;
    uint8_t *payload;            /* header, record, digest */
    size_t payload_size, payload_capacity;
    uint64_t digest;             /* of the tree after it */
    bool shown;                  /* next_txn has given it */
    bool learned;                /* judged elsewhere: it has `logged` instead of `digest` */
    bool delays_sync;            /* a learner's sync request waits for its commit */
    uint64_t events; /* that it will probably cause here; 0 unless a client here asked */
    struct zkl_txn_digest logged;

    int32_t op;                  /* of the request: enum zkl_op; createSession, closeSession too */
    int32_t code;                /* what its reply says; of a multi always 0 */
    size_t failed_index;         /* multi: the first that failed, or change_count */
    int32_t failed_code;
    struct zkl_server_session *session; /* createSession: reserved, in the table once applied */
    struct zkl_server_session *asker;   /* who asks; NULL: the reaper, or a new one */
    struct zkl_list on_session;  /* among its proposals */
    struct zkl_connection *connection; /* to answer; NULL: nobody, or it has closed */
    struct zkl_list on_connection;     /* among its proposals */
    int32_t xid;
    int64_t asked_ms;            /* when it was prepared, by the clock that is never set */
    struct zkl_audit_note *audit; /* NULL: it has no line there */
    struct zkl_list waiters;     /* connections whose next deferred request waits for this one */
    int64_t turn;                /* its place in the order of answers (requests/order.c); 0: it was
                                    learned, and nobody here waits for it */

    struct zkl_list overlay;     /* what it put into the overlay; goes when it is applied */
    size_t change_count;
    struct zkl_change *changes;  /* change_count of them, or of a multi the ones asked for */
    struct zkl_change single;    /* where `changes` points to unless it is a multi */
    size_t create_count;         /* of its changes: counted in creates_ahead */
};

/* Who asks for a transaction. */
struct zkl_identities; /* access/identities.h */
struct zkl_asker {
    struct zkl_server_session *session;
    const struct zkl_identities *identities; /* of the request: what is allowed, and `auth` */
    struct zkl_connection *connection;       /* to answer; NULL: it is a learner's client */
    int32_t xid;
};

/* What prep believes of paths that proposals touch: the latest of them counts. */
struct zkl_overlay; /* overlay.h */

struct zkl_prep {
    uint64_t events; /* of all proposals */
    struct zkl_overlay *overlay;
    struct zkl_list proposals;   /* oldest first */
    size_t count;
    struct zkl_spares spares;
    size_t creates_ahead; /* reserved and not applied */
    size_t sessions_ahead;
    size_t reconfig_count; /* among the proposals */
    size_t sync_count;     /* of the proposals with `delays_sync` */
    struct zkl_reconfig_judge reconfig_judge;
    struct zkl_local_sessions local_sessions;
    struct zkl_proposal *unshown; /* next_txn's next; NULL: all were shown */
    int64_t zxid;                /* of the last one */
    int64_t zxid_first, zxid_max; /* what is prepared lies between them */
    int64_t last_end;             /* of the last closeSession that was prepared */
    int64_t turn;                 /* the last that was given to somebody */
    uint64_t digest;             /* of the tree with all of them */
    size_t bytes;                /* of proposals that wait, with their changes */
    size_t reap_bytes;           /* the part of `bytes` that deletes containers and TTL nodes */
    uint8_t *scratch;            /* a path and an access list being put together */
    size_t scratch_capacity;
    struct zkl_proposal replayed; /* an entry of the log: to clear one for each takes time */
    bool usage_stale;            /* usage.c: a text found no memory; all are to be counted anew */
};

bool zkl_prep_init(struct zkl_server *server);
void zkl_prep_free(struct zkl_server *server);
/* What waits to be applied never will be, and nobody is answered. */
void zkl_prep_forget(struct zkl_server *server);
/* After restoring: the digest is the tree's, and the first transaction comes behind `zxid`. */
void zkl_prep_begin(struct zkl_server *server, int64_t zxid, int64_t zxid_max);
static inline bool zkl_prep_is_spent(const struct zkl_prep *prep)
{
    return prep->zxid == prep->zxid_max;
}
/* What the log was not given has not happened. Nobody waits for any of them any more. */
void zkl_prep_forget_unshown(struct zkl_server *server);

/* proposal.c: one that has nothing yet but who asks, and what for; then it gets its turn and a
 * place among those of the session and the connection, and leaves them again. */
void zkl_proposal_init_lists(struct zkl_proposal *proposal);
void zkl_proposal_init(struct zkl_proposal *proposal, struct zkl_server *server,
                       const struct zkl_asker *asker, int32_t op);
void zkl_proposal_join(struct zkl_prep *prep, struct zkl_proposal *proposal);
void zkl_proposal_leave(struct zkl_proposal *proposal);
/* The youngest, on its way to the log; there is room for it in the history. One that did not get so
 * far is freed. */
void zkl_proposal_log(struct zkl_server *server, struct zkl_proposal *proposal);
void zkl_proposal_free(struct zkl_server *server, struct zkl_proposal *proposal);
/* The session is about to go. At a learner some of its requests may still be with the leader. */
void zkl_proposals_disown(struct zkl_server_session *session);

/* A write of a client. ZKL_OK: a proposal was queued (a failed write is one too, logged as an
 * error). ZKL_E_NOMEM: nothing happened; the connection is to be closed. *code is set with
 * ZKL_E_ARGUMENT: answer that at once and log nothing (a check outside of a multi, which no
 * replay knows: ZKL_CODE_UNIMPLEMENTED, then close). */
int zkl_prep_request(struct zkl_server *server, const struct zkl_asker *asker,
                     const struct zkl_request *request, int32_t *code);
/* An answer that is a code and changes nothing: an error transaction, also with ZKL_CODE_OK. */
int zkl_prep_answer(struct zkl_server *server, const struct zkl_asker *asker, int32_t op,
                    int32_t code);
/* An error for a session that may not ask, or that is none. */
int zkl_prep_error(struct zkl_server *server, int64_t session_id, int32_t cxid, int32_t code);
/* `connection` NULL: it is for a client of that learner. */
int zkl_prep_create_session(struct zkl_server *server, struct zkl_connection *connection,
                            int64_t id, int32_t timeout_ms, int64_t learner);
/* By request of the client (connection, xid) or, with connection NULL, by expiry. Sets
 * session->closing. */
int zkl_prep_close_session(struct zkl_server *server, struct zkl_server_session *session,
                           struct zkl_connection *connection, int32_t xid);
/* The reaper's: op 20. */
int zkl_prep_delete_container(struct zkl_server *server, struct zkl_slice path);
/* A leader's, from the payload, as zkl_server_learn says; of nobody's session or connection. */
int zkl_prep_learned(struct zkl_server *server, struct zkl_slice payload, bool *skipped);
/* Of the last that was prepared, learned or applied. */
int64_t zkl_prep_last_zxid(const struct zkl_server *server);
/* The oldest proposal was applied: out of list and overlay, and its memory is free. */
void zkl_prep_done(struct zkl_server *server, struct zkl_proposal *proposal);

/* Bytes of all that waits to be applied: proposals, and what is believed because of them. What the
 * tree will take is in its own account. */
size_t zkl_prep_bytes(const struct zkl_prep *prep);

/* reaper.c: looks for containers and TTL nodes whose time has come. */
void zkl_reap(struct zkl_server *server);
int64_t zkl_reap_deadline(const struct zkl_server *server);

/* Sets usage right in the stats nodes of all quotas (usage.c). */
void zkl_usage_recount(struct zkl_server *server);

/* Quotas (quota.c), on Apache's text of them. */
struct zkl_quota {
    int64_t count, bytes, count_hard, bytes_hard; /* -1: none */
};
bool zkl_quota_parse(struct zkl_slice text, struct zkl_quota *quota);
#define ZKL_QUOTA_TEXT_READ_MAX 1024 /* longer is none */
#define ZKL_QUOTA_TEXT_MAX 128       /* of what is written here */
size_t zkl_quota_format(const struct zkl_quota *quota, char text[ZKL_QUOTA_TEXT_MAX]);

#endif
