/* Times a member's own disk jobs, and ends its role when the disk falls too far behind.
 *
 * A serving member does not wait for its log (zkl_member_apply), so nothing else would notice that
 * the disk hangs. After the role has ended, the member stays in SETTLING until the disk has finished
 * every job, and so takes no part in elections. */
#ifndef ZKLUA_ENSEMBLE_DISK_WATCH_H
#define ZKLUA_ENSEMBLE_DISK_WATCH_H

#include "zklua/ensemble.h"

/* Consecutive transactions that the disk has been given and has not finished. */
struct zkl_disk_batch {
    int64_t zxid;     /* of the last one */
    int64_t since_ms; /* of the first one */
    size_t bytes;     /* 0: there are none */
};

struct zkl_disk_watch {
    /* A driver writes one batch while it gathers the next. Where its batches differ from these, the
     * lag and the backlog are overestimated by one batch at most. */
    struct zkl_disk_batch older, newer;
    enum zkl_job_kind job; /* the pending job that is not an APPEND, or NONE */
    int64_t job_since_ms;
    int64_t held_up_ms;     /* a leader's waits for such jobs since its last APPEND */
    int64_t answered_ms;    /* when the disk last finished anything */
    int64_t checked_ms;     /* the last tick */
    int64_t slow_until_ms;  /* a job was slow */
    int64_t stays_until_ms; /* it has given way as leader, and does not do so again before this */
    bool has_ended_role;    /* and a job is still pending */
    bool has_stalled_side_job;
};

void zkl_disk_watch_given(struct zkl_member *member, const struct zkl_job *job);
/* The log is durable up to `zxid`. */
void zkl_disk_watch_done(struct zkl_member *member, enum zkl_job_kind kind, int64_t zxid);
/* Records the end of the role if the disk has exceeded a limit. */
void zkl_disk_watch_tick(struct zkl_member *member);
int64_t zkl_disk_watch_deadline(const struct zkl_member *member);

/* Whether this leader has waited for its epochs or its member list for longer than the failover
 * delay, and may give way. It does so only once in a while, so that an ensemble in which every disk
 * is slow still gets a leader. */
bool zkl_disk_watch_holds_up_leader(const struct zkl_member *member);
void zkl_disk_watch_give_way(struct zkl_member *member);

#endif
