/* See timing.h. */
#include "ensemble/state/timing.h"

#include "ensemble/state/state.h"
#include "wire/bytes.h"

enum { TIME_AT = 20 }; /* in the header of a transaction */

void zkl_timing_enter(struct zkl_member *member, enum zkl_member_state state)
{
    struct zkl_timing *timing = &member->timing;
    int64_t now_ms = member->clock.now_ms;
    if (state == ZKL_SETTLING) {
        if (timing->unavailable_ms == ZKL_NEVER) timing->unavailable_ms = now_ms;
    } else if (state == ZKL_LOOKING) {
        timing->looking_ms = now_ms;
        zkl_quorum_count(member->server, ZKL_COUNT_LOOKING);
    } else if (member->state == ZKL_LOOKING) { /* not if a reconfig has designated the leader */
        zkl_server_measured(member->server, ZKL_MEASURED_ELECTION_MS, now_ms - timing->looking_ms);
    }
}

void zkl_timing_serve(struct zkl_member *member)
{
    int64_t now_ms = member->clock.now_ms, took_ms = now_ms - member->timing.unavailable_ms;
    member->timing.unavailable_ms = ZKL_NEVER;
    zkl_quorum_sample(member->server, ZKL_UNAVAILABLE_MS, took_ms, now_ms);
    if (member->state == ZKL_LEADING)
        zkl_quorum_sample(member->server, ZKL_LEADER_UNAVAILABLE_MS, took_ms, now_ms);
}

void zkl_timing_transaction(struct zkl_member *member, enum zkl_txn_latency latency,
                            struct zkl_slice payload)
{
    if (payload.size < TIME_AT + sizeof(int64_t)) return;
    zkl_txn_latency_note(member->server, latency, zkl_load_i64(payload.base + TIME_AT),
                         member->clock.wall_ms);
}

/* A transaction may be applied before it is durable here, so only the history still has its time. */
void zkl_timing_durable(struct zkl_member *member, int64_t zxid)
{
    if (!member->served || member->observer || member->state == ZKL_SETTLING) return;
    struct zkl_logged next = { .zxid = member->held.zxid };
    while (next.zxid < zxid && zkl_server_history(member->server, next.zxid, &next)) {
        zkl_timing_transaction(member, ZKL_UNTIL_DURABLE, next.payload);
    }
}
