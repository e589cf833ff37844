/* Holds back the reply to a reconfig until its commit is durable in every quorum of the new list.
 *
 * A server that has stored only the proposal needs the old quorum, too. So after a crash of all
 * servers, any quorum of the new list must include a server that has stored the commit, and that
 * server passes the list on in the election.
 *
 * Every server replies when it applies the transaction, after it has stored the commit itself. So
 * the leader does not apply it, and does not send the commit to the learner that forwarded the
 * request, until enough of the other voters have stored it. The evidence for that:
 *
 * - A zklua follower sends a PING with the negated version of each list that it stores.
 * - Every follower stores the commit before it acknowledges a later transaction. For the others, the
 *   leader writes an empty one.
 * - A leader that hands off can write nothing more. Those followers close the connection when they
 *   have stored the commit, which the leader cannot tell from a crash of their process. */
#include "ensemble/election/for_roles.h"
#include "ensemble/leader/leader.h"

void zkl_following_asks_reconfig(struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    struct zkl_reconfig reconfig;
    if (zkl_server_next_reconfig(member->server, member->config->version, &reconfig) &&
        reconfig.zxid == zkl_server_last_zxid(member->server)) {
        following->requested = reconfig.zxid;
    }
}

void zkl_following_hear_stored(struct zkl_following *following, int64_t zxid)
{
    if (zxid != INT64_MIN && zkl_epoch_of(-zxid) > 0) following->stored_list = -zxid;
}

int64_t zkl_following_commit_limit(const struct zkl_following *following)
{
    const struct zkl_leader *leader = following->channel->member->master;
    bool replies = leader->unanswered != 0 && following->requested == leader->unanswered;
    return replies ? leader->unanswered - 1 : leader->committed;
}

/* Whether the follower has the commit on disk by the time of the reply. */
static bool has_stored(const struct zkl_following *following, int64_t version)
{
    return following->stored_list >= version || following->acked > version ||
           following->requested == version;
}

static bool is_awaited(const struct zkl_following *following, int64_t version)
{
    const struct zkl_channel *channel = following->channel;
    return following->stage == ZKL_LIVE && !channel->ending && !following->observer &&
           zkl_config_votes(channel->member->config, channel->id) &&
           !has_stored(following, version);
}

static bool contains(const struct zkl_ids *set, int64_t id)
{
    for (size_t i = 0; i < set->count; i++) {
        if (set->ids[i] == id) return true;
    }
    return false;
}

static void count(const struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    struct zkl_ids *stored = &member->leader->stored_by;
    int64_t id = following->channel->id;
    if (zkl_config_votes(member->config, id) && !contains(stored, id)) zkl_ids_add(stored, id);
}

void zkl_following_departs(const struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    int64_t version = member->master->unanswered;
    if (version == 0) return;
    bool reports = following->stored_list != 0 ||
                   zkl_election_sends_health(member, following->channel->id);
    bool obeys_hand_off = zkl_leader_hands_off(member) && !reports &&
                          following->committed >= version && is_awaited(following, version);
    if (obeys_hand_off || (has_stored(following, version) && following->requested != version)) {
        count(following);
    }
}

/* Whether the voters that may lack the commit are too few for a quorum. */
static bool is_durable(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    struct zkl_ids lacking;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (has_stored(following, leader->unanswered)) count(following);
    }
    zkl_ids_clear(&lacking);
    for (size_t i = 0; i < member->config->count; i++) {
        int64_t id = member->config->servers[i].id;
        if (id != member->options.id && !contains(&leader->stored_by, id))
            zkl_ids_add(&lacking, id);
    }
    return !zkl_config_is_quorum(member->config, &lacking);
}

/* Without memory for the transaction, the next turn tries again. */
static void request_evidence(struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    if (zkl_leader_hands_off(member) || zkl_server_last_zxid(member->server) > leader->unanswered)
        return;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (is_awaited(following, leader->unanswered) && following->stored_list == 0) {
            zkl_server_write_nothing(member->server);
            return;
        }
    }
}

void zkl_leader_apply(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    if (leader->unanswered != 0 && is_durable(member)) {
        leader->unanswered = 0;
        leader->hand_off_ms = member->clock.now_ms;
        for (struct zkl_following *following = NULL;
             (following = zkl_next_of(leader, following));) {
            if (following->stage == ZKL_LIVE) zkl_channel_show(following->channel);
        }
    }
    if (leader->unanswered != 0) request_evidence(member);
    zkl_member_commit(member, leader->unanswered != 0 ? leader->unanswered - 1 : leader->committed);
}

bool zkl_leader_awaits_stored(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    if (leader->unanswered == 0) return false;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (is_awaited(following, leader->unanswered)) return true;
    }
    return false;
}
