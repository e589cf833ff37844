/* The work lease: the time until which work under a hold may run.
 *
 * The session's `valid_until_ms` trusts pings and sync. A partitioned Apache ZooKeeper member answers
 * both, so in an ensemble the work lease rests on two other facts:
 *
 *  - A *proof* is a committed write of the session. The leader had a quorum after it was sent, and a
 *    later leader gives every session a whole timeout.
 *  - A *touch* is any answered request. A follower reports it to the leader at the leader's next ping,
 *    which comes every half tick. A forwarded write does not renew the session there by itself.
 *
 * A touch is *ripe* when its answer is older than the *lag*, which must exceed half a tick. A handshake
 * is ripe at once, since the leader has answered it. A proof extends the lease to one timeout after the
 * sending of the newest touch that was ripe when the proof was sent.
 * tests/model/apache_lease.pml is a model of this.
 *
 * A standalone server and ClickHouse Keeper need no proof: there both leases are the same. */
#ifndef ZKLUA_CLIENT_LEASE_H
#define ZKLUA_CLIENT_LEASE_H

#include "zklua/client.h"

struct zkl_pending;

/* Every second touch is an eighth of the lag after an earlier one, so those within the lag fit. */
enum { ZKL_TOUCHES_PER_LAG = 8, ZKL_TOUCHES_MAX = 2 * ZKL_TOUCHES_PER_LAG + 4 };

struct zkl_touch {
    int64_t sent_ms, ripe_ms;
};

/* The part that outlasts a link, and passes between two clients of a session. */
struct zkl_proven {
    int64_t until_ms;
    int64_t renewed_ms; /* when the newest proof was sent */
    int32_t timeout_ms; /* the shortest that was granted: a new leader knows only the first */
    bool is_standalone;
    bool checks_other; /* renewals check the second of their two nodes */
};

struct zkl_work_lease {
    struct zkl_proven proven;
    bool trusts_sync;   /* the program's choice: no proofs, even in an ensemble */
    int64_t touched_ms; /* when the newest ripe touch was sent */
    struct zkl_touch touches[ZKL_TOUCHES_MAX]; /* the later ones, oldest first */
    size_t touch_count;
    int32_t renewal_xid; /* of the last renewal, which was submitted at `asked_ms` */
    int64_t asked_ms;
    uint32_t renewal_count;
    uint32_t switched_at; /* that count when `checks_other` last changed */
    /* The most renewals that were sent while one awaited its answer, since a prompt one left the lease
     * fresh. Unlike a round trip, that does not grow while the program is blocked. */
    uint32_t backlog;
};

/* How to keep the lease for work that stops a given margin before its end. */
struct zkl_lease_plan {
    int64_t until_ms; /* 0 without a session */
    int64_t stop_ms;  /* the margin before it */
    int64_t renewed_ms;
    int64_t due_ms;  /* from then on a renewal is missing */
    int64_t send_ms; /* when to call zkl_client_renew, or ZKL_NEVER until a reply or a new link */
    int32_t timeout_ms;
    int32_t lag_ms; /* 0 where no proof is needed */
    int32_t interval_ms;
    int32_t margin_max_ms; /* a longer margin cannot be kept; at most that of client/grace.lua */
    bool is_stale;         /* the lease is so old that work should wait for a renewal */
};

void zkl_client_trust_sync(struct zkl_client *client);
void zkl_client_plan_lease(const struct zkl_client *client, int64_t margin_ms, int64_t now_ms,
                           struct zkl_lease_plan *plan);
/* Submits a proof, or a sync where that is enough. Errors: those of zkl_client_submit. */
int zkl_client_renew(struct zkl_client *client, int64_t now_ms, const struct zkl_lease_plan *plan,
                     uint64_t user, int32_t *xid);

/* The main link was granted the session. */
void zkl_lease_take_grant(struct zkl_client *client);
/* A ping that was sent at `sent_ms` was answered. */
void zkl_lease_take_touch(struct zkl_client *client, int64_t sent_ms);
/* A request was answered. `result` is NULL if it has failed. */
void zkl_lease_take_reply(struct zkl_client *client, const struct zkl_pending *pending,
                          const struct zkl_result *result);
/* Returns when the newest touch that is ripe now was sent. */
int64_t zkl_lease_ripen(struct zkl_client *client);

#endif
