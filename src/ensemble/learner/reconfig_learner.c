/* A learner's part in a change of the member list: it activates the list, and continues under the
 * leader that the commit designates, in the role that the list gives it. */
#include "base/moment.h"
#include "ensemble/learner/learner.h"

/* `successor` ZKL_NO_SERVER: an election follows. */
static void adapt(struct zkl_member *member, int64_t successor)
{
    struct zkl_learner *learner = member->learner;
    if (!member->options.reconfig_enabled) return;
    if (!zkl_config_votes(member->config, successor)) successor = ZKL_NO_SERVER;
    if (successor != member->options.id) zkl_channels_dismiss_early(member);
    if (successor == member->leader_id && zkl_member_observes(member) == member->observer) return;
    member->successor = successor;
    learner->leaves = true;
    learner->leave_ms = ZKL_NEVER;
    zkl_channel_pause(learner->channel);
}

void zkl_learner_activate(struct zkl_member *member, int64_t zxid, int64_t designated)
{
    const struct zkl_config *proposed = member->lists.proposed;
    if (proposed == NULL || proposed->version != zxid) return;
    zkl_lists_commit(member);
    adapt(member, designated);
}

void zkl_learner_complete_list(struct zkl_member *member, int64_t zxid)
{
    const struct zkl_config *proposed = member->lists.proposed;
    int64_t successor = member->leader_id;
    if (proposed != NULL && proposed->version <= zxid) {
        if (!zkl_lists_keep_leader(member, successor)) successor = ZKL_NO_SERVER;
        zkl_lists_commit(member);
    } else if (member->served) {
        return;
    }
    adapt(member, successor);
}

/* Other leaders take the report for the reply to a ping, whose data must not be null. */
void zkl_learner_report_list(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    int64_t version = zkl_lists_committed(member)->version;
    if (learner->phase != ZKL_SERVING || member->observer || version == learner->reported_list ||
        !zkl_lists_are_stored(&member->lists)) {
        return;
    }
    learner->reported_list = version;
    zkl_channel_say(learner->channel, ZKL_PACKET_PING, -version, zkl_text(""));
}

/* The client that asked for the reconfig may be ours. It gets its reply in the turn in which the
 * transaction is applied, so the role ends one turn later. */
void zkl_learner_depart(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    int64_t now_ms = member->clock.now_ms;
    if (member->held.zxid < member->committed_to || !zkl_lists_are_stored(&member->lists)) return;
    if (learner->leave_ms == ZKL_NEVER) learner->leave_ms = now_ms + 1;
    if (now_ms < learner->leave_ms) return;
    zkl_member_leave(member, member->successor == member->leader_id
                                 ? "a reconfig has changed this server's role"
                                 : "a reconfig has changed the leader");
}
