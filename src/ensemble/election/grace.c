/* Keeps sessions alive after an early failover.
 *
 * Apache ZooKeeper answers pings until syncLimit tells it that its leader has lost its quorum. A
 * leader that is elected sooner must not expire the sessions of such a member's clients, which still
 * believe in their locks. So each such member `lingers` until that time is over, or until it is heard
 * looking for a leader. Meanwhile
 *
 *  - notifications carry the remaining time, so that the next leader knows it;
 *  - session timeouts at the leader count from the end of that time;
 *  - no member is elected that would not know of it.
 *
 * A member that has sent no election message since this server started counts as Apache ZooKeeper. */
#include "base/moment.h"
#include "ensemble/election/election.h"

/* A leader counts syncLimit in whole ticks, and checks it once per half tick. */
static int64_t longest_ms(const struct zkl_member *member)
{
    return zkl_member_ticks(member, member->options.sync_limit) + zkl_member_ticks(member, 2);
}

/* A follower's last notification usually says LOOKING, and it repeats that on each new connection.
 * The leader's last one has an earlier epoch. */
static bool has_left(const struct zkl_grace *grace, const struct zkl_contact *contact,
                     const struct zkl_notice *notice)
{
    bool is_new = contact->notices > 1 ||
                  (contact->id == grace->leader && notice->vote.epoch >= grace->epoch);
    return notice->state == ZKL_VOTER_LOOKING && is_new;
}

/* Ends the grace period if no member lingers, and bars candidates for as long as it lasts. */
static void review(struct zkl_member *member)
{
    struct zkl_election *election = member->election;
    bool lasts = false;
    for (size_t i = 0; i < election->contact_count; i++) {
        lasts = lasts || election->contacts[i].lingers;
    }
    if (!lasts) election->grace.until_ms = member->clock.now_ms;
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        struct zkl_voter *voter = &election->voting.voters[i];
        bool knows = zkl_contact_find(election, voter->id)->kind == ZKL_PEER_WITH_HEALTH;
        voter->barred_until_ms = knows ? 0 : election->grace.until_ms;
    }
}

static void begin(struct zkl_member *member, struct zkl_grace grace)
{
    struct zkl_election *election = member->election;
    bool lasts = false;
    for (size_t i = 0; i < election->contact_count; i++) {
        struct zkl_contact *contact = &election->contacts[i];
        bool is_peer = contact->id != ZKL_NO_SERVER && contact->id != member->options.id;
        contact->lingers = is_peer && contact->kind != ZKL_PEER_WITH_HEALTH;
        lasts = lasts || contact->lingers;
    }
    if (!lasts) return;
    election->grace = grace;
    review(member);
}

void zkl_grace_begin(struct zkl_member *member)
{
    begin(member, (struct zkl_grace) { member->clock.now_ms + longest_ms(member),
                                       member->held.current_epoch, member->leader_id });
}

void zkl_grace_hear(struct zkl_member *member, struct zkl_contact *contact,
                    const struct zkl_notice *notice)
{
    const struct zkl_grace *grace = &member->election->grace;
    const struct zkl_health *health = &contact->health;
    int64_t now_ms = member->clock.now_ms;
    if (health->grace_ms > 0 && health->epoch > grace->epoch) {
        int64_t left_ms = zkl_earlier(health->grace_ms, longest_ms(member));
        begin(member, (struct zkl_grace) { now_ms + left_ms, health->epoch, ZKL_NO_SERVER });
    }
    if (now_ms >= grace->until_ms) return;
    if (contact->kind == ZKL_PEER_WITH_HEALTH || has_left(grace, contact, notice))
        contact->lingers = false;
    review(member);
}

void zkl_grace_describe(const struct zkl_member *member, struct zkl_health *health)
{
    const struct zkl_grace *grace = &member->election->grace;
    int64_t left_ms = grace->until_ms - member->clock.now_ms;
    if (left_ms <= 0) return;
    health->grace_ms = (int32_t)zkl_earlier(left_ms, INT32_MAX);
    health->epoch = (int32_t)grace->epoch;
}

int64_t zkl_grace_end(const struct zkl_member *member)
{
    return member->election->grace.until_ms;
}
