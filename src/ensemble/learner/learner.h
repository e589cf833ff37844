/* A learner, for the files that it is made of. */
#ifndef ZKLUA_ENSEMBLE_LEARNER_H
#define ZKLUA_ENSEMBLE_LEARNER_H

#include "ensemble/learner/role.h"

/* What it hears, and what has to be on disk before it says more. While the disk works on that, the
 * channel is paused, so that all is done in the order in which it was said. */
enum zkl_learner_phase {
    ZKL_CALLING,    /* nothing yet: the leader's port is dialled */
    ZKL_INTRODUCED, /* LEADERINFO. The epoch that is accepted */
    ZKL_ASKING,     /* DIFF, TRUNC or SNAP. The cut */
    ZKL_RECEIVING,  /* the tree behind SNAP. All of it */
    ZKL_SYNCING,    /* transactions, NEWLEADER. They, and then the epoch that vouches for them */
    ZKL_HOLDING,    /* transactions, UPTODATE */
    ZKL_SERVING     /* transactions, answers. Each transaction that is acknowledged */
};

struct zkl_learner {
    struct zkl_channel *channel; /* NULL: not connected */
    enum zkl_learner_phase phase;
    int64_t begun_ms;
    int64_t sync_begun_ms;       /* when ACKEPOCH was sent */
    int tries;                   /* dials, so far */
    int64_t retry_ms;            /* ZKL_NEVER: none is to be made */
    int64_t give_up_ms;          /* of dialling */
    bool empty;                  /* we join as one who holds nothing: only a SNAP will do */
    bool diverged;               /* the data that a SNAP replaces is set aside */
    bool has_gap;                /* this connection's DIFF omits transactions */
    bool by_snapshot;            /* the leader has answered with SNAP, */
    bool repairs;                /* which replaces suspect data */
    int64_t epoch;               /* the leader's */
    int64_t synced_to;           /* by DIFF, TRUNC or SNAP, before transactions followed */
    int64_t acknowledged;        /* followers: the last transaction that was */
    int64_t touches_sent_ms;     /* when active sessions were last reported */
    bool probe_pending;
    size_t proposed_size;        /* bytes of proposals since the leader's last sign of life */
    bool looks_ahead;            /* SYNCING: nothing is taken until NEWLEADER has arrived */
    size_t looked_at;            /* bytes of the channel's input that are not NEWLEADER */
    bool has_snapshot;           /* received, and not yet given to the disk */
    int64_t reported_list;       /* the last version that the leader was told is stored */
    bool leaves;                 /* a reconfig has changed its leader or its role */
    int64_t leave_ms;            /* then; ZKL_NEVER until the reconfig is applied */
};

/* --- lookahead.c ----------------------------------------------------------------------------- */

/* The size of the packet at the front of `bytes`. 0: it is incomplete, or the leader is refused. */
size_t zkl_learner_read(struct zkl_member *member, const uint8_t *bytes, size_t size,
                        struct zkl_packet *packet);
/* After DIFF, TRUNC or SNAP: sets `looks_ahead` unless the ensemble's list is static. */
void zkl_learner_look_ahead(struct zkl_member *member);
/* Whether `input`, all that was not taken yet, has NEWLEADER within this size; and its list. May end
 * the role. */
#define ZKL_LOOKAHEAD_SIZE_MAX (1024 * 1024 * 1024)
bool zkl_learner_find_list(struct zkl_member *member, struct zkl_slice input,
                           struct zkl_slice *list);

/* --- broadcast.c ----------------------------------------------------------------------------- */

/* PROPOSAL, COMMIT, INFORM; PING, SYNC, REVALIDATE. */
void zkl_learner_hear(struct zkl_member *member, const struct zkl_packet *packet);
/* Whether the packet has a transaction that does not directly follow the last one here. */
bool zkl_learner_finds_gap(const struct zkl_member *member, const struct zkl_packet *packet);
/* Followers: the ACKs of what the disk has by now, after that of NEWLEADER. */
void zkl_learner_acknowledge(struct zkl_member *member);

/* --- probe.c --------------------------------------------------------------------------------- */

/* So many bytes from the leader wait, and are not taken as a packet. */
void zkl_learner_hear_bytes(struct zkl_member *member, size_t size);
/* Returns true if the packet answers a probe; the caller then drops it. */
bool zkl_learner_hear_life(struct zkl_member *member, const struct zkl_packet *packet);

/* --- reconfig_learner.c ---------------------------------------------------------------------- */

/* COMMITANDACTIVATE or INFORMANDACTIVATE of `zxid`. */
void zkl_learner_activate(struct zkl_member *member, int64_t zxid, int64_t designated);
/* A leader that has a quorum has committed everything up to `zxid`. */
void zkl_learner_complete_list(struct zkl_member *member, int64_t zxid);
/* Each turn: tells the leader when a committed list has reached the disk. */
void zkl_learner_report_list(struct zkl_member *member);
/* Replaces the learner's tick while it `leaves`. */
void zkl_learner_depart(struct zkl_member *member);

#endif
