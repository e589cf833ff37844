/* Apache ZooKeeper's names for the metrics of server/quorum_stats.h. As there, every server reports
 * all of them, also in a role in which they stay at zero. */
#include "server/commands/text.h"

static const char *const COUNTERS[ZKL_QUORUM_COUNTERS] = {
    [ZKL_COUNT_LOOKING] = "looking_count",
    [ZKL_COUNT_OUTVOTED] = "quit_leading_due_to_disloyal_voter",
    [ZKL_COUNT_DIFFS] = "diff_count",
    [ZKL_COUNT_SNAPS] = "snap_count",
    [ZKL_COUNT_REVALIDATIONS] = "revalidate_count",
    [ZKL_COUNT_PROPOSALS] = "proposal_count",
    [ZKL_COUNT_COMMITS] = "commit_count",
    [ZKL_COUNT_PROPOSALS_RECEIVED] = "learner_proposal_received_count",
    [ZKL_COUNT_COMMITS_RECEIVED] = "learner_commit_received_count",
};

static const char *const SUMMARIES[ZKL_QUORUM_SUMMARIES] = {
    [ZKL_UNAVAILABLE_MS] = "unavailable_time",
    [ZKL_LEADER_UNAVAILABLE_MS] = "leader_unavailable_time",
    [ZKL_FOLLOWER_SYNC_MS] = "follower_sync_time",
    [ZKL_OBSERVER_SYNC_MS] = "observer_sync_time",
    [ZKL_DIFFS_IN_FLIGHT] = "inflight_diff_count",
    [ZKL_SNAPS_IN_FLIGHT] = "inflight_snap_count",
};

static const char *const LATENCIES[ZKL_TXN_LATENCIES] = {
    [ZKL_UNTIL_PROPOSAL] = "proposal_latency",
    [ZKL_UNTIL_DURABLE] = "proposal_ack_creation_latency",
    [ZKL_UNTIL_QUORUM] = "quorum_ack_latency",
    [ZKL_UNTIL_LEARNER_COMMIT] = "commit_propagation_latency",
    [ZKL_UNTIL_APPLIED] = "propagation_latency",
};

void zkl_text_quorum_facts(struct zkl_text *text, zkl_print_fact *print)
{
    const struct zkl_tally *tally = &text->server->tally;
    for (size_t i = 0; i < ZKL_QUORUM_COUNTERS; i++) {
        print(text, &(struct zkl_fact) { .name = COUNTERS[i],
                                         .kind = ZKL_FACT_COUNTER,
                                         .number = (int64_t)tally->quorum_counts[i] });
    }
    for (size_t i = 0; i < ZKL_QUORUM_SUMMARIES; i++) {
        print(text, &(struct zkl_fact) { .name = SUMMARIES[i],
                                         .kind = ZKL_FACT_SUMMARY,
                                         .numbers = &tally->quorum_summaries[i].totals,
                                         .recent = &tally->quorum_summaries[i].recent });
    }
    for (size_t i = 0; i < ZKL_TXN_LATENCIES; i++) {
        print(text, &(struct zkl_fact) { .name = LATENCIES[i],
                                         .kind = ZKL_FACT_SUMMARY,
                                         .numbers = &tally->txn_latencies[i].latency,
                                         .spread = &tally->txn_latencies[i].spread });
    }
}
