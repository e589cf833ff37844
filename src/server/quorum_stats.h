/* The metrics of elections, syncs and commits, with Apache ZooKeeper's meanings. A member of an
 * ensemble records them in its server, commands/quorum_metrics.c names them, and `srst` resets them.
 * None of these functions may be called while the disk's thread has the server. */
#ifndef ZKLUA_SERVER_QUORUM_STATS_H
#define ZKLUA_SERVER_QUORUM_STATS_H

#include "zklua/server.h"

enum zkl_quorum_counter {
    ZKL_COUNT_LOOKING,
    ZKL_COUNT_OUTVOTED, /* elected, but the voters chose another leader before they connected */
    ZKL_COUNT_DIFFS,    /* sent to learners; also those that begin with TRUNC */
    ZKL_COUNT_SNAPS,
    ZKL_COUNT_REVALIDATIONS, /* of sessions that learners resume */
    ZKL_COUNT_PROPOSALS,
    ZKL_COUNT_COMMITS,
    ZKL_COUNT_PROPOSALS_RECEIVED, /* after UPTODATE */
    ZKL_COUNT_COMMITS_RECEIVED,
    ZKL_QUORUM_COUNTERS
};
void zkl_quorum_count(struct zkl_server *server, enum zkl_quorum_counter counter);

/* Summaries with a sample for each election or synchronization. */
enum zkl_quorum_summary {
    ZKL_UNAVAILABLE_MS, /* from startup or the end of a role until the member serves */
    ZKL_LEADER_UNAVAILABLE_MS,
    ZKL_FOLLOWER_SYNC_MS, /* from ACKEPOCH to UPTODATE */
    ZKL_OBSERVER_SYNC_MS,
    ZKL_DIFFS_IN_FLIGHT, /* sampled when one begins and when it is acknowledged */
    ZKL_SNAPS_IN_FLIGHT,
    ZKL_QUORUM_SUMMARIES
};
void zkl_quorum_sample(struct zkl_server *server, enum zkl_quorum_summary summary, int64_t value,
                       int64_t now_ms);

/* Summaries with a sample for each transaction: the time since the leader created it, until ... */
enum zkl_txn_latency {
    ZKL_UNTIL_PROPOSAL,       /* a follower has received it */
    ZKL_UNTIL_DURABLE,        /* a voter has it on disk */
    ZKL_UNTIL_QUORUM,         /* the leader commits it */
    ZKL_UNTIL_LEARNER_COMMIT, /* a learner commits it */
    ZKL_UNTIL_APPLIED,        /* any server applies it */
    ZKL_TXN_LATENCIES
};
/* The times are those of two wall clocks. A negative difference is not recorded. */
void zkl_txn_latency_note(struct zkl_server *server, enum zkl_txn_latency latency,
                          int64_t created_wall_ms, int64_t wall_ms);

/* At a leader: a learner's sync request waits for all transactions that are prepared so far. */
void zkl_quorum_note_sync(struct zkl_server *server);

struct zkl_txn_header;
/* For commit.c: the server is about to apply this transaction. */
void zkl_quorum_note_commit(struct zkl_server *server, const struct zkl_txn_header *header);

#endif
