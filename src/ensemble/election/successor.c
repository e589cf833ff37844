/* Brings a designated leader and its followers together after one side has stopped waiting.
 *
 * A zklua member waits only ZKL_DESIGNATED_WAIT_MS, because the other side may be dead or may never
 * have heard of the designation. If that side was merely slow, it stays in its role for initLimit,
 * and the election that this member has begun may not reach a quorum without it. Its election
 * messages show that: they name the designated leader, with the version of the list as the zxid.
 *
 * The member then takes up its designated role again, for the same short time. Between two attempts
 * it takes part in the election for a growing time, so that the others can elect around a leader
 * whose disk hangs. */
#include "ensemble/election/election.h"

enum { LOOK_MS = 500, DOUBLINGS_MAX = 3 };

static bool waits_for_us(const struct zkl_member *member, const struct zkl_voter *voter,
                         bool may_lead)
{
    const struct zkl_notice *said = &voter->said;
    int64_t leader = said->vote.leader;
    if (!voter->speaks || said->vote.zxid != member->config->version) return false;
    if (!zkl_config_may_lead(member->config, leader)) return false;
    if (said->state == ZKL_VOTER_LEADING) return leader == voter->id;
    return said->state == ZKL_VOTER_FOLLOWING && leader == member->options.id && may_lead;
}

int64_t zkl_successor_resume(struct zkl_member *member, bool may_lead)
{
    struct zkl_election *election = member->election;
    struct zkl_voting *voting = &election->voting;
    if (!member->options.reconfig_enabled || !zkl_is_reconfigured(member->config->version) ||
        member->clock.now_ms - election->begun_ms < LOOK_MS << election->resumptions) {
        return ZKL_NO_SERVER;
    }
    for (size_t i = 0; i < voting->voter_count; i++) {
        if (!waits_for_us(member, &voting->voters[i], may_lead)) continue;
        if (election->resumptions < DOUBLINGS_MAX) election->resumptions++;
        voting->looking = false;
        member->designated = true;
        member->joined = ZKL_NO_SERVER; /* no pause before it is dialled */
        return voting->voters[i].said.vote.leader;
    }
    return ZKL_NO_SERVER;
}
