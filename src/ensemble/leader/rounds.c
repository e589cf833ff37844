/* Rounds in which a quorum confirms the leadership, so that a sync, a ping or a request to resume
 * a session can be answered.
 *
 * Each of them belongs to a round that begins after it has arrived. The leader sends each follower a
 * PING whose zxid is the negated round; followers of every version, Apache's too, copy that field
 * into their reply. A follower that replies had not joined a later leader when the round began.
 * If that holds for a quorum, no later leader had committed anything by then.
 *
 * A follower has at most one such PING outstanding. The next one covers everything that has
 * arrived in the meantime. */
#include "ensemble/leader/leader.h"

void zkl_following_hear_ping(struct zkl_following *following, int64_t zxid)
{
    if (zxid == -following->asked_round) following->confirmed_round = following->asked_round;
}

static int64_t find_confirmed(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    int64_t highest = leader->confirmed_round;
    if (zkl_leader_is_confirmed(member, leader->round)) return leader->round;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        int64_t round = following->confirmed_round;
        if (round > highest && zkl_leader_is_confirmed(member, round)) highest = round;
    }
    return highest;
}

static void release_confirmed(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    if (leader->confirmed_round == leader->round) return;
    int64_t round = find_confirmed(member);
    if (round == leader->confirmed_round) return;
    leader->confirmed_round = round;
    zkl_server_confirm_round(member->server, round, member->clock);
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->pings.asks || zkl_buffer_size(&following->answers) > 0) {
            zkl_channel_show(following->channel);
        }
    }
}

static void ask_followers(const struct zkl_leader *leader)
{
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage != ZKL_LIVE || following->observer) continue;
        if (following->confirmed_round < following->asked_round) continue;
        if (following->asked_round == leader->round) continue;
        following->asked_round = leader->round;
        zkl_channel_say(following->channel, ZKL_PACKET_PING, -leader->round, ZKL_NO_DATA);
    }
}

void zkl_leader_run_rounds(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    release_confirmed(member);
    if (zkl_server_needs_round(member->server)) {
        zkl_server_begin_round(member->server, ++leader->round);
        release_confirmed(member); /* the leader may be a quorum by itself */
    }
    if (leader->confirmed_round < leader->round) ask_followers(leader);
}
