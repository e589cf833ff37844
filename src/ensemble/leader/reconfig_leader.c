/* A leader's part in a change of the member list.
 *
 * Nothing after a reconfig is logged or sent until the reconfig is committed by quorums of both
 * lists, and each follower hears of that commit before the next proposal. So a server that
 * acknowledges a later transaction has the new list on disk, and the old quorum is not needed for it.
 *
 * If the new list has no place for this leader, the commit names a successor. The leader then
 * proposes nothing more, waits for its learners to leave, and joins the successor, too. */
#include "ensemble/leader/leader.h"

enum { HAND_OFF_MS = 200 }; /* for learners to read the commit */

bool zkl_following_votes(const struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    if (member->relay != NULL) return false;
    const struct zkl_config *next = zkl_lists_next(member);
    int64_t id = following->channel->id;
    bool votes_now = zkl_config_votes(member->config, id);
    bool votes_next = next != NULL && zkl_config_votes(next, id);
    if (!following->observer) return votes_now || votes_next;
    /* It acknowledges no proposal, but it does NEWLEADER, which completes its promotion. */
    return votes_next && !votes_now && member->leader->phase < ZKL_OPENING;
}

bool zkl_leader_may_log(struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    const struct zkl_config *proposed = member->lists.proposed;
    struct zkl_reconfig reconfig;
    if (leader->phase < ZKL_OPENING) return true;
    if (zkl_leader_hands_off(member) || leader->is_paced) return false;
    if (proposed != NULL) return leader->logged < proposed->version;
    if (!zkl_server_next_reconfig(member->server, member->config->version, &reconfig)) return true;
    zkl_lists_hear_proposed(member, reconfig.list); /* without memory, the next turn tries again */
    return false;
}

/* A follower that has the reconfig is up to date. One that was sent it receives the commit. */
static int64_t designate(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    const struct zkl_config *next = member->lists.proposed;
    int64_t successor = member->options.id;
    if (zkl_lists_keep_leader(member, successor) && zkl_config_may_lead(next, successor)) {
        return successor;
    }
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        const struct zkl_channel *channel = following->channel;
        if (channel->ending || following->observer || following->acked < next->version) continue;
        if (!zkl_config_may_lead(next, channel->id)) continue;
        successor = channel->id;
        if (following->reconfig == next->version) break;
    }
    return successor;
}

void zkl_leader_activate(struct zkl_member *member)
{
    int64_t successor = designate(member);
    zkl_lists_commit(member);
    member->leader->unanswered = member->config->version;
    zkl_ids_clear(&member->leader->stored_by);
    if (successor == member->options.id) return;
    member->successor = successor;
    member->leader->hand_off_ms = member->clock.now_ms;
}

bool zkl_leader_complete_list(struct zkl_member *member)
{
    if (member->lists.proposed == NULL) return true;
    int64_t id = member->options.id;
    bool stays = zkl_lists_keep_leader(member, id);
    zkl_lists_commit(member);
    if (stays && zkl_config_may_lead(member->config, id)) return true;
    zkl_member_leave(member, "stopped leading: the new member list needs another election");
    return false;
}

static int64_t store_wait_ms(const struct zkl_member *member)
{
    return zkl_member_ticks(member, member->options.sync_limit);
}

/* This server's clients need one more turn for their replies. */
void zkl_leader_hand_off(struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    int64_t waited_ms = member->clock.now_ms - leader->hand_off_ms;
    bool awaited = waited_ms == 0;
    if (zkl_leader_awaits_stored(member) && waited_ms < store_wait_ms(member)) return;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        awaited = awaited || following->stage == ZKL_LIVE;
    }
    if (awaited && waited_ms < HAND_OFF_MS) return;
    zkl_member_leave(member, "stopped leading: a reconfig has designated another leader");
}

int64_t zkl_leader_hand_off_deadline(const struct zkl_member *member)
{
    int64_t since_ms = member->leader->hand_off_ms;
    if (zkl_leader_awaits_stored(member)) return since_ms + store_wait_ms(member);
    return since_ms + (member->clock.now_ms == since_ms ? 1 : HAND_OFF_MS);
}

int64_t zkl_leader_designated(const struct zkl_member *member, int64_t zxid)
{
    bool is_last = zkl_leader_hands_off(member) && zxid == member->config->version;
    return is_last ? member->successor : member->leader_id;
}

/* Apache ZooKeeper's learners activate it at UPTODATE, so a proposal that they get later stays out. */
struct zkl_slice zkl_leader_list_for(const struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    const struct zkl_config *proposed = member->lists.proposed;
    bool has_it = proposed != NULL &&
                  (member->master->phase < ZKL_OPENING || proposed->version <= following->proposed);
    return (has_it ? proposed : zkl_lists_committed(member))->text;
}
