/* Counts the acknowledgements of a leader's voters. A transaction is committed when any quorum has
 * it on disk. The leader counts only for what its own disk holds. */
#include "ensemble/leader/leader.h"

static bool counts(const struct zkl_following *following, enum zkl_following_stage stage)
{
    return following->stage >= stage && !following->channel->ending &&
           zkl_following_votes(following);
}

static void start_with_self(const struct zkl_member *member, struct zkl_ids *voters)
{
    zkl_ids_clear(voters);
    zkl_ids_add(voters, member->options.id);
}

bool zkl_leader_has_quorum(const struct zkl_member *member, enum zkl_following_stage stage)
{
    const struct zkl_leader *leader = member->leader;
    struct zkl_ids voters;
    start_with_self(member, &voters);
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        /* Who was promised to this epoch before, by a leader of the same number, only follows. */
        bool promises = stage != ZKL_PROMISED || following->promised;
        if (counts(following, stage) && promises) zkl_ids_add(&voters, following->channel->id);
    }
    return zkl_member_is_quorum(member, &voters);
}

bool zkl_leader_is_replaceable(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    struct zkl_ids voters;
    zkl_ids_clear(&voters);
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (counts(following, ZKL_INTRODUCED)) zkl_ids_add(&voters, following->channel->id);
    }
    return zkl_member_is_quorum(member, &voters);
}

/* Whether a quorum has `zxid` on disk, where an acknowledgement counts for all before it. */
static bool is_held_by_quorum(const struct zkl_member *member, int64_t zxid)
{
    const struct zkl_leader *leader = member->leader;
    struct zkl_ids voters;
    zkl_ids_clear(&voters);
    if (member->held.zxid >= zxid) zkl_ids_add(&voters, member->options.id);
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (counts(following, ZKL_HOLDS) && following->acked >= zxid) {
            zkl_ids_add(&voters, following->channel->id);
        }
    }
    return zkl_member_is_quorum(member, &voters);
}

int64_t zkl_leader_find_decided(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    int64_t decided = leader->committed, own = member->held.zxid;
    if (own > decided && is_held_by_quorum(member, own)) decided = own;
    int64_t refused = INT64_MAX;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        int64_t zxid = following->acked;
        if (zxid <= decided || zxid >= refused) continue;
        if (is_held_by_quorum(member, zxid)) {
            decided = zxid;
        } else {
            refused = zxid;
        }
    }
    return decided;
}

bool zkl_leader_is_confirmed(const struct zkl_member *member, int64_t round)
{
    const struct zkl_leader *leader = member->leader;
    struct zkl_ids voters;
    start_with_self(member, &voters);
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (counts(following, ZKL_LIVE) && following->confirmed_round >= round) {
            zkl_ids_add(&voters, following->channel->id);
        }
    }
    return zkl_member_is_quorum(member, &voters);
}
