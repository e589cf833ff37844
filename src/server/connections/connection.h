/* One connection, from accept to its end. */
#ifndef ZKLUA_SERVER_CONNECTION_H
#define ZKLUA_SERVER_CONNECTION_H

#include "base/buffer.h"
#include "server/access/identities.h"
#include "server/state.h"

enum zkl_connection_phase {
    ZKL_CONNECTION_NEW,       /* a ConnectRequest or a four-letter word is next */
    ZKL_CONNECTION_ATTACHING, /* its createSession, or another's closeSession, is not durable yet */
    ZKL_CONNECTION_OPEN,
    ZKL_CONNECTION_ENDING     /* takes nothing in; `ending` says when it is to be closed */
};

/* What a client may ask for, a row for each in reads.c. */
struct zkl_read;
struct zkl_operation {
    char name[7]; /* as `cons` says it */
    enum {
        ZKL_UNKNOWN,
        ZKL_READS,  /* needs no transaction */
        ZKL_WRITES,
        ZKL_CLOSES, /* its session */
        ZKL_AUTHENTICATES,
        ZKL_ASKS_FOR_SASL
    } kind;
    void (*serve)(const struct zkl_read *read);
};

/* What has to wait so that answers keep their order: a read behind its session's write, a sync. */
enum zkl_deferred_kind {
    ZKL_DEFERRED_REQUEST, /* bytes: header and record */
    ZKL_DEFERRED_CODE     /* an answer that is nothing but `code` */
};
struct zkl_deferred {
    struct zkl_list link;
    enum zkl_deferred_kind kind;
    int64_t after_turn;         /* order.c */
    struct zkl_proposal *after; /* whose turn that is; NULL: it is over */
    int64_t asked_ms;           /* when it came in */
    int32_t xid, code;
    enum zkl_ending ending;     /* of the connection, once this is answered */
    uint64_t reserved;          /* bytes of output that its reply may need */
    uint64_t expected;          /* of these, what it will probably need */
    uint64_t margin;            /* beyond `reserved`, for writes that a learner lacks */
    uint64_t margins_before;    /* a running total of `margin` along the list */
    uint64_t at_risk;           /* its part of server->at_risk */
    int64_t sync_turn;          /* of the latest sync that began to cover input, or 0 */
    size_t size;
    uint8_t bytes[];
};

/* A token of SASL that the host has to answer. What comes behind it is not looked at before. */
struct zkl_login {
    struct zkl_list link; /* in server->logins, until the host has it */
    struct zkl_connection *connection;
    int32_t xid;
    size_t size;
    uint8_t token[];
};

/* Early pings of a connection that wait for a confirmation; what is above that is not answered. */
#define ZKL_PINGS_MAX 100

/* requests/pings.c */
struct zkl_pings {
    bool are_early;      /* their replies do not keep the order of requests */
    bool is_confirmed;   /* the ordered ping in the input may be taken */
    uint8_t unconfirmed; /* at most one, unless they are early */
    uint8_t covered;     /* of these, by the batch in flight */
};

/* requests/read_ahead.c: the input of a stopped connection, and the early pings in it. */
struct zkl_read_ahead {
    uint32_t allowance; /* bytes that are read beyond the first frame */
    uint32_t pings;     /* the first so many in `input` were taken already */
    uint32_t unscanned; /* bytes at the end of `input`, from the start of a frame */
    bool is_active;     /* from a check until frames are taken */
    bool has_room;      /* for more input, as of the last scan */
    bool peer_closed;
    bool peer_gone; /* it takes no output either */
};

/* requests/reply_size.c: the sizes of a connection's writes since it last had none pending. */
struct zkl_write_sizes {
    uint32_t largest, total; /* `total` stops at ZKL_OUTPUT_STOP */
};

/* Idle, with a session, all of it fits into 1 KB. */
struct zkl_connection {
    struct zkl_server *server;
    void *user;
    struct zkl_list link;          /* server->connections, then server->departed */
    struct zkl_list changed;       /* server->changed: for next_connection */
    struct zkl_list in_time;       /* server->handshakes, oldest first: until it has a session,
                                      and again when it is ending */
    int64_t since_ms;              /* it is on that list */
    int32_t timeout_ms;            /* of its session, as it may have it */
    struct zkl_peer peer;
    struct zkl_pings pings;
    bool is_in_rotation;           /* by `resting` */
    struct zkl_address *address;   /* NULL: not counted */
    enum zkl_connection_phase phase;
    enum zkl_ending ending;
    bool reads;                    /* what the driver was told last */
    bool is_secure;                /* by TLS */
    bool held;                     /* server/hold.h: it takes no input, and `output` is not shown */
    bool superseded;               /* requests/moves.c: its client seems to have left it */
    bool unproven;                 /* it was held, and none of its writes has been answered since */
    bool old_client;               /* its handshake had no readOnly byte */
    bool let_in;                   /* it has an identity of options.auth_schemes */
    bool defers_sync;              /* since `deferred` was last empty */
    struct zkl_server_session *session; /* NULL until attached, and when it has ended */
    int64_t session_id;            /* stays: what is deferred may be answered after the end */
    int64_t attached_zxid;         /* the last one known here when it got its session */
    int64_t heard_ms;              /* of its last input */
    uint32_t rewound;              /* frames at the front of `input` that were counted before */
    uint32_t served_turn;          /* when it last left the rotation; wraps */
    struct zkl_identities identities;
    struct zkl_login *login;       /* NULL: none is under way */
    struct zkl_watch_list watches;
    struct zkl_list proposals;     /* of zkl_proposal.on_connection, oldest first */
    struct zkl_list deferred;
    uint64_t reserved;             /* by all of `deferred` */
    struct zkl_write_sizes write_sizes;
    struct zkl_list waiting;       /* in a proposal's waiters, or a session's close_waiters */
    struct zkl_list stopped;       /* in server->stopped, or in server->blocked */
    struct zkl_list resting;       /* in server->resting, ->early, ->rotation or ->pressure */
    struct zkl_lease lease;
    uint32_t outstanding; /* requests that are not answered: proposals and deferred */
    uint32_t covered;     /* requests/order.c: bytes of input that a sync covers */
    struct zkl_flow flow;
    struct zkl_buffer input;       /* the beginning of a frame; frames while reading is stopped */
    struct zkl_read_ahead read_ahead;
    struct zkl_buffer shown;       /* output that the driver is writing */
    struct zkl_buffer output;      /* output behind it */
    int64_t read_ms;               /* when no more than ZKL_OUTPUT_STOP waited, last */
    uint32_t large_reply;          /* size of a reply above ZKL_OUTPUT_STOP that began then, or 0 */
    uint32_t burst;                /* its part of server->burst */
    /* for `cons` */
    uint64_t received, sent;
    int64_t last_zxid, established_wall_ms, last_response_ms;
    const struct zkl_operation *last;
    int32_t last_cxid;
    uint32_t revalidation; /* its number in forwards.asked_count; here it needs no padding */
    struct zkl_latency latency;
};

/* Room for `size` bytes of output, which zkl_connection_commit then counts; NULL: no memory or
 * over ZKL_OUTPUT_CLOSE, and the connection is ending. */
uint8_t *zkl_connection_room(struct zkl_connection *connection, size_t size);
void zkl_connection_commit(struct zkl_connection *connection, size_t size);
/* So much of it was written. Afterwards, and when more has come, it is shown to the driver. */
void zkl_connection_wrote(struct zkl_connection *connection, size_t size);
void zkl_connection_show(struct zkl_connection *connection);
/* Output that waits. */
static inline size_t zkl_connection_waiting(const struct zkl_connection *connection)
{
    return zkl_buffer_size(&connection->shown) + zkl_buffer_size(&connection->output);
}
/* Tells the driver when reading is to stop or to go on. */
void zkl_connection_update(struct zkl_connection *connection);
/* Whether frames are taken from it now. */
bool zkl_connection_takes(const struct zkl_connection *connection);

/* Removes it from its connection's list. */
void zkl_deferred_free(struct zkl_connection *connection, struct zkl_deferred *deferred);

void zkl_connection_end(struct zkl_connection *connection, enum zkl_ending ending);
/* All there are, at once. */
void zkl_connection_end_all(struct zkl_server *server);
/* For bytes that are not ZooKeeper's, or because memory is refused. */
void zkl_connection_refuse(struct zkl_connection *connection, int64_t number, const char *detail);
void zkl_connection_starve(struct zkl_connection *connection, const char *detail);
/* Ends it at once, because its client does not read its output. */
void zkl_connection_end_unread(struct zkl_connection *connection);
/* Ends it at once, so that its client can move before the session expires. */
void zkl_connection_end_early(struct zkl_connection *connection, const char *why);
/* The same, because its lease is nearly over (lease.h). */
void zkl_connection_end_lease(struct zkl_connection *connection);
/* It is answered, or there is nobody left to answer. */
void zkl_connection_forget_login(struct zkl_connection *connection);
/* Those that took too long: before a session, to extend their lease, or to take their last output. */
void zkl_connection_expire(struct zkl_server *server);
void zkl_connection_free(struct zkl_connection *connection); /* detached from all, then gone */
/* Frees closed connections and their watches, as far as this turn has time. */
void zkl_connection_free_departed(struct zkl_server *server);
/* One step of that, if any is left. */
void zkl_connection_remove_departed_watch(struct zkl_server *server);

/* --- turns.c ------------------------------------------------------------------ */

/* Whether it is in one of the lists of connections that wait. */
static inline bool zkl_connection_is_paused(const struct zkl_connection *connection)
{
    return !zkl_list_empty(&connection->stopped) || !zkl_list_empty(&connection->resting);
}
/* A request more, or one less, that waits for an answer. */
void zkl_connection_asks(struct zkl_connection *connection);
void zkl_connection_answered(struct zkl_connection *connection);
/* Whether a write may be taken from it now; if not, its input waits for those before. */
bool zkl_connection_may_write(struct zkl_connection *connection, size_t size);
/* Takes no more requests from it until its own are answered and its output has room, or its ping is
 * confirmed. No other connection waits behind it. */
void zkl_connection_block(struct zkl_connection *connection);
/* Whether one that was stopped may go on; and it is the next that is asked. */
bool zkl_connection_goes_on(const struct zkl_connection *connection);
void zkl_connection_soon(struct zkl_connection *connection);
/* Much work for few bytes is done once in ZKL_REST_MS, whoever asks for it, so that others have
 * most of the time. false: not yet; its input waits until those who asked before had theirs. */
#define ZKL_REST_MS 100
bool zkl_connection_may_toil(struct zkl_connection *connection);
/* Whether it may be done for somebody who has no connection: only while none of them waits for it. */
bool zkl_connection_rested(const struct zkl_server *server);
/* Such work is done now, with so many nodes: the next waits longer for a million. */
void zkl_connection_toiled(struct zkl_server *server, size_t nodes);
int64_t zkl_connection_rest_deadline(const struct zkl_server *server);
/* A client that comes from another server of the ensemble may have seen what is not here yet, by
 * some milliseconds. false: it waits for that, at most a tick. Where too many wait already it is
 * turned away. */
#define ZKL_EARLY_MAX 1000
bool zkl_connection_may_attach(struct zkl_connection *connection, int64_t zxid_seen);
int64_t zkl_connection_early_deadline(const struct zkl_server *server);

#endif
