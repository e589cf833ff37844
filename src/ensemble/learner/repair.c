/* See repair.h. */
#include "ensemble/learner/repair.h"

#include "ensemble/learner/learner.h"

static const char *const MISMATCH =
    "digest mismatch: its data differs from this server's; requesting a full snapshot";
static const char *const GAP =
    "its DIFF omits transactions (a known bug of Apache ZooKeeper 3.9.3, ZOOKEEPER-4925); "
    "requesting a full snapshot";

/* The data is a leader's snapshot that no digest has confirmed. Either it is still fuzzy, or the
 * leader's digests do not describe the leader's own tree. */
static bool is_unconfirmed_copy(const struct zkl_member *member)
{
    return member->snapshot_epoch != 0 && !zkl_server_digest_has_agreed(member->server);
}

static bool would_snapshot_help(const struct zkl_member *member)
{
    int64_t epoch = member->learner->epoch;
    if (!zkl_member_data_is_suspect(member) || member->repair_epoch == epoch) return false;
    return member->snapshot_epoch != epoch || !is_unconfirmed_copy(member);
}

const char *zkl_repair_reason(const struct zkl_member *member)
{
    if (member->learner->has_gap) return GAP;
    return would_snapshot_help(member) ? MISMATCH : NULL;
}

void zkl_repair_check(struct zkl_member *member)
{
    if (member->learner->phase >= ZKL_HOLDING && would_snapshot_help(member)) {
        zkl_member_leave(member, MISMATCH);
    }
}

/* The leader may be the one that is wrong. Only the last data that was set aside is kept, and a copy
 * of a leader's must not take its place. */
void zkl_repair_begin(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    learner->by_snapshot = true;
    learner->repairs = zkl_member_data_is_suspect(member);
    if (learner->repairs && !is_unconfirmed_copy(member)) learner->diverged = true;
}

void zkl_repair_end(struct zkl_member *member)
{
    member->snapshot_epoch = member->learner->epoch;
    if (member->learner->repairs) member->repair_epoch = member->learner->epoch;
}
