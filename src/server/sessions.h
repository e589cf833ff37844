/* Sessions: who is alive, until when, and what their passwords are.
 *
 * Expiry goes by buckets of one tick, as Apache's does: a check costs what expires, not what
 * lives. A session is in the table from the moment its createSession is applied until its
 * closeSession is; `closing` in between means that a closeSession is prepared and nothing more is
 * taken from its client. */
#ifndef ZKLUA_SERVER_SESSIONS_H
#define ZKLUA_SERVER_SESSIONS_H

#include "base/hash.h"
#include "base/list.h"
#include "base/map.h"
#include "zklua/server.h"

struct zkl_server_session {
    struct zkl_map_node entry;   /* by id */
    struct zkl_list in_bucket;   /* or, at a learner, in `touched` */
    int64_t id;
    int64_t expires_ms;          /* of its bucket; without what was granted since */
    int64_t lease_end_ms;        /* at a leader: a lease at a learner may last until then */
    int32_t timeout_ms;          /* as negotiated last */
    int32_t logged_timeout_ms;   /* as in its createSession: what a snapshot says */
    bool closing;
    bool is_local; /* stands in for a learner's local session, for one request */
    uint8_t reserve_parents;           /* its empty nodes since the server became full: memory.c */
    uint8_t refusals;                  /* of its handshakes, since it was last attached here */
    uint32_t refused_ms;               /* when the last one was; it wraps around */
    struct zkl_connection *connection; /* NULL: detached */
    int64_t askers;                /* at a leader, who may ask in its name: a learner's clients, by
                                    its number, or one of these two */
    int64_t left_zxid; /* of its last logged move, if that was to another server; or 0 */
    int64_t filter_paid_ms; /* when its allowance for getEphemerals is full again: requests/own.c */
    struct zkl_list close_waiters; /* connections that re-attach to a closing session */
    size_t prepared_count;       /* its transactions that are not yet applied */
    struct zkl_list prepared;    /* prep's list of them; in use while there are some */
};

struct zkl_sessions {
    struct zkl_allocator allocator;
    struct zkl_map map;
    struct zkl_list *buckets;    /* a ring of ticks; long timeouts wait for a later round */
    size_t bucket_count;
    struct zkl_list due;         /* of buckets that are over: to be given out, or one more round */
    size_t waiting_count;        /* sessions in buckets and in `due` */
    int32_t tick_ms;
    int64_t granted_ms;          /* all in all: what now_ms is ahead of the table's own time */
    int64_t next_bucket_ms;      /* the earliest that was not looked at, in that time */
    int64_t next_id;
    struct zkl_hash_key key;
    bool keep;                   /* nothing expires */
    bool learns;                 /* nor here: the leader hears who was touched */
    struct zkl_list touched;
};

#define ZKL_ASKERS_ANY 0 /* until somebody does */
#define ZKL_ASKERS_HERE (-1)

/* false: out of memory. */
bool zkl_sessions_init(struct zkl_sessions *sessions, const struct zkl_allocator *allocator,
                       const struct zkl_server_options *options,
                       const struct zkl_hash_key *key);
void zkl_sessions_free(struct zkl_sessions *sessions);
/* The first id: server id in the high byte, then 40 bits of the wall clock; always above what
 * was restored. */
void zkl_sessions_begin(struct zkl_sessions *sessions, uint8_t server_id, struct zkl_clock clock);
/* The same for a server without a high byte of its own: 0, then 56 random bits. The clock would not
 * do, because members begin to serve in the same millisecond. */
void zkl_sessions_begin_random(struct zkl_sessions *sessions, const struct zkl_crypto *crypto);
int64_t zkl_sessions_take_id(struct zkl_sessions *sessions);

struct zkl_server_session *zkl_sessions_find(const struct zkl_sessions *sessions, int64_t id);
/* Not in the table yet: reserve (a block and room in the map for `ahead` more), then insert. */
struct zkl_server_session *zkl_sessions_reserve(struct zkl_sessions *sessions, size_t ahead);
void zkl_sessions_release(struct zkl_sessions *sessions, struct zkl_server_session *session);
void zkl_sessions_insert(struct zkl_sessions *sessions, struct zkl_server_session *session,
                         int64_t id, int32_t timeout_ms, int64_t now_ms);
/* Out of the table, and its block is free. */
void zkl_sessions_remove(struct zkl_sessions *sessions, struct zkl_server_session *session);
void zkl_sessions_touch(struct zkl_sessions *sessions, struct zkl_server_session *session,
                        int64_t now_ms);
/* The next session whose bucket is over, taken out of its bucket; NULL: none. Those that are
 * closing already are passed over; touching them does nothing either. */
struct zkl_server_session *zkl_sessions_next_expired(struct zkl_sessions *sessions, int64_t now_ms);
/* For a caller that takes no more sessions for now: those whose bucket is over wait in `due`, and the
 * deadline moves on. */
void zkl_sessions_collect(struct zkl_sessions *sessions, int64_t now_ms);
int64_t zkl_sessions_deadline(const struct zkl_sessions *sessions); /* ZKL_NEVER: none */
/* The driver was away for so long: everybody gets it back. Costs the same for any number. */
void zkl_sessions_grant(struct zkl_sessions *sessions, int64_t missed_ms);
/* Cuts the time that each session has left to its timeout. */
void zkl_sessions_limit(struct zkl_sessions *sessions, int64_t now_ms);
/* When the session expires unless it is touched. */
static inline int64_t zkl_session_expires_ms(const struct zkl_sessions *sessions,
                                             const struct zkl_server_session *session)
{
    return session->expires_ms + sessions->granted_ms;
}
/* Every session counts from now, or is the leader's to end: after a start. */
void zkl_sessions_restart(struct zkl_sessions *sessions, int64_t now_ms, bool learns);
/* One that was touched since it was given last; NULL: none is left. */
struct zkl_server_session *zkl_sessions_next_touched(struct zkl_sessions *sessions);

/* By Apache's formula or the first 16 bytes of SHA-1 over the secret and the id. */
void zkl_session_password(const struct zkl_server_options *options, int64_t id,
                          uint8_t password[ZKL_PASSWORD_SIZE]);
/* Whether it lets its client have the session again. Where Apache's are given out, those that were
 * given out before will do as well: with the answer a client has the other one. */
bool zkl_session_password_fits(const struct zkl_server_options *options, int64_t id,
                               struct zkl_slice given);
/* Takes the same time whatever is wrong. */
bool zkl_session_password_equal(struct zkl_slice given, const uint8_t password[ZKL_PASSWORD_SIZE]);

#endif
