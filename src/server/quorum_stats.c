/* See quorum_stats.h. */
#include "server/quorum_stats.h"

#include "server/state.h"

void zkl_quorum_count(struct zkl_server *server, enum zkl_quorum_counter counter)
{
    server->tally.quorum_counts[counter]++;
}

void zkl_quorum_sample(struct zkl_server *server, enum zkl_quorum_summary summary, int64_t value,
                       int64_t now_ms)
{
    struct zkl_rare_samples *samples = &server->tally.quorum_summaries[summary];
    zkl_latency_note(&samples->totals, value);
    zkl_sample_window_add(&samples->recent, value, now_ms);
}

void zkl_txn_latency_note(struct zkl_server *server, enum zkl_txn_latency latency,
                          int64_t created_wall_ms, int64_t wall_ms)
{
    if (created_wall_ms <= 0 || created_wall_ms > wall_ms) return; /* another server chose it */
    struct zkl_timings *timings = &server->tally.txn_latencies[latency];
    /* The cap of 24 days keeps the sum from overflowing when the leader's clock is far off. */
    int64_t took_ms = wall_ms - created_wall_ms < INT32_MAX ? wall_ms - created_wall_ms : INT32_MAX;
    zkl_latency_note(&timings->latency, took_ms);
    zkl_spread_note(&timings->spread, took_ms);
}

void zkl_quorum_note_sync(struct zkl_server *server)
{
    struct zkl_prep *prep = &server->prep;
    if (zkl_list_empty(&prep->proposals)) return;
    struct zkl_proposal *last = ZKL_LIST_ELEMENT(prep->proposals.previous, struct zkl_proposal,
                                                 link);
    if (!last->delays_sync) prep->sync_count++;
    last->delays_sync = true;
}

/* A member that does not serve applies its log before an election, or a DIFF: neither is a commit. */
void zkl_quorum_note_commit(struct zkl_server *server, const struct zkl_txn_header *header)
{
    if (!server->serving) return;
    int64_t wall_ms = server->clock.wall_ms;
    zkl_txn_latency_note(server, ZKL_UNTIL_APPLIED, header->time_ms, wall_ms);
    if (server->role == ZKL_STANDALONE) return;
    if (header->type == ZKL_OP_RECONFIG) return; /* Apache counts no COMMITANDACTIVATE */
    bool leads = server->role == ZKL_LEADER;
    if (leads) zkl_quorum_count(server, ZKL_COUNT_COMMITS);
    zkl_txn_latency_note(server, leads ? ZKL_UNTIL_QUORUM : ZKL_UNTIL_LEARNER_COMMIT,
                         header->time_ms, wall_ms);
}
