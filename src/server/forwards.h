/* What a learner's clients want of its leader: requests that become transactions, syncs, and
 * whether a session that came here is alive.
 *
 * A request is a proposal without a payload. It has its turn like any other, and the leader answers
 * in the same order: with its transaction, which takes the proposal's place (commit.c), or with a
 * SYNC. A sync is over once all that was learned before its answer has happened here.
 *
 * A leader keeps its own clients' syncs and resumed sessions in the same lists: see
 * requests/leader_syncs.c. */
#ifndef ZKLUA_SERVER_FORWARDS_H
#define ZKLUA_SERVER_FORWARDS_H

#include "server/transactions/prep.h"

struct zkl_forwarding {
    struct zkl_proposal proposal; /* its link is in one of the lists below */
    int64_t given_ms;
    int64_t given_zxid;  /* learned last before that: what answers it comes later */
    int64_t synced_zxid; /* a sync that was answered: learned last before that */
    int64_t round;       /* a sync at a leader: the round that confirms it */
    size_t size, identities_size;
    uint8_t bytes[]; /* identities, then the record */
};

struct zkl_forwards {
    struct zkl_list fresh;  /* not given out yet */
    struct zkl_list writes; /* their transactions come in this order */
    struct zkl_list syncs;  /* so do their answers */
    struct zkl_list synced; /* have theirs */
    size_t late_count;      /* answers to syncs that are over without them */
    size_t count, bytes;    /* of all */
    size_t given_bytes;     /* of those that the leader has */
    struct zkl_list comers; /* connections whose session it is to be asked about */
    struct zkl_list asked;  /* it was */
    int64_t batch_round;    /* at a leader: the round that confirms `asked` and the leases' batch */
    /* Revalidations are answered in order. The answer for a connection that has closed must not admit
     * a later connection of its session, which may have expired since. */
    uint32_t asked_count, answer_count;
};

/* requests/forward.c */
void zkl_forwards_init(struct zkl_forwards *forwards);
/* The oldest of a list; NULL: none. */
struct zkl_forwarding *zkl_forwarding_first(const struct zkl_list *list);
/* Nobody waits for it any more. */
void zkl_forwarding_release(struct zkl_server *server, struct zkl_forwarding *forwarding);
/* The role has ended, and connections are held. Nothing is given out or confirmed any more, but the
 * history may still answer what the leader was given. */
void zkl_forwards_suspend(struct zkl_server *server);
/* The leader is gone, and nobody waits here any more. */
void zkl_forwards_forget(struct zkl_server *server);

#endif
