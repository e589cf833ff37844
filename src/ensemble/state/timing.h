/* Measures a member's elections, its time out of service and the age of transactions, for the metrics
 * of server/quorum_stats.h. */
#ifndef ZKLUA_ENSEMBLE_TIMING_H
#define ZKLUA_ENSEMBLE_TIMING_H

#include "server/quorum_stats.h"
#include "zklua/ensemble.h"

struct zkl_timing {
    int64_t looking_ms;     /* when the current or last election began */
    int64_t unavailable_ms; /* since when the member does not serve; ZKL_NEVER while it does */
};

/* Call it before member->state changes to `state`. */
void zkl_timing_enter(struct zkl_member *member, enum zkl_member_state state);
/* The member begins to serve clients in its role. */
void zkl_timing_serve(struct zkl_member *member);
/* Records the age of the transaction with this payload. */
void zkl_timing_transaction(struct zkl_member *member, enum zkl_txn_latency latency,
                            struct zkl_slice payload);
/* The disk has made the transactions after member->held.zxid durable, up to `zxid`. */
void zkl_timing_durable(struct zkl_member *member, int64_t zxid);

#endif
