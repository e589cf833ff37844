/* Early failover: a learner leaves a silent leader long before syncLimit, if a quorum agrees.
 *
 * The learner probes its leader five times a second. Once it serves, it does so on the quorum port.
 * Before that it asks on the election port, where only zklua replies; a leader that takes too long to
 * gather a quorum counts as silent there. After failover_delay_ms without a sign of life, the learner
 * suspects the leader, and asks the voters for their view with each probe. It leaves when a quorum
 * has said since then that it has no working leader, or a newer one. So one bad link causes no
 * election. Members that send no zkl_health never count. */
#include "base/moment.h"
#include "ensemble/election/election.h"

enum {
    PROBE_MS = 200,
    PROBES_MIN = 4, /* within a delay */
    REPLY_MS = 500, /* for a voter that is asked; then its connection is renewed */
    MISSES_MAX = 5
};

static int64_t probe_interval_ms(const struct zkl_member *member)
{
    return zkl_earlier(PROBE_MS, member->options.failover_delay_ms / PROBES_MIN + 1);
}

static bool watches(const struct zkl_member *member)
{
    if (member->learner == NULL || member->options.failover_delay_ms == ZKL_FAILOVER_OFF)
        return false;
    const struct zkl_contact *leader = zkl_contact_find(member->election, member->leader_id);
    return leader != NULL && (member->served || leader->kind == ZKL_PEER_WITH_HEALTH);
}

static void ask(struct zkl_member *member, int64_t id)
{
    struct zkl_contact *contact = zkl_contact_find(member->election, id);
    if (id == member->options.id || contact->kind == ZKL_PEER_WITHOUT_HEALTH) return;
    /* A firewall may have dropped the idle connection without a trace. */
    int64_t since_ms = member->election->suspicion.since_ms;
    if (id != member->leader_id && contact->channel != NULL &&
        contact->channel->heard_ms < since_ms && member->clock.now_ms - REPLY_MS >= since_ms) {
        zkl_contact_hang_up(member, contact);
    }
    contact->is_asked = true;
    zkl_election_tell(member, contact);
}

static void ask_voters(struct zkl_member *member)
{
    const struct zkl_voting *voting = &member->election->voting;
    for (size_t i = 0; i < voting->voter_count; i++) ask(member, voting->voters[i].id);
}

static bool has_given_up(const struct zkl_member *member, const struct zkl_voter *voter)
{
    const struct zkl_election *election = member->election;
    const struct zkl_contact *contact = zkl_contact_find(election, voter->id);
    const struct zkl_notice *said = &voter->said;
    if (voter->id == member->options.id) return true;
    if (voter->id == member->leader_id) return false;
    if (contact->kind != ZKL_PEER_WITH_HEALTH || !voter->speaks) return false;
    if (voter->said_ms < election->suspicion.since_ms) return false;
    if (contact->health.lacks_leader) return true;
    /* The health is current, but a new connection may repeat an old notification. */
    return said->state != ZKL_VOTER_LOOKING && said->vote.epoch > member->held.current_epoch &&
           (member->served || said->vote.leader != member->leader_id);
}

/* Votes can change after a member has counted a quorum of them. */
static bool is_leader_looking(const struct zkl_member *member)
{
    const struct zkl_election *election = member->election;
    const struct zkl_voter *leader = zkl_voting_find(&election->voting, member->leader_id);
    return leader != NULL && leader->speaks && leader->said.state == ZKL_VOTER_LOOKING &&
           leader->said_ms >= election->suspicion.since_ms &&
           zkl_contact_find(election, leader->id)->health.lacks_leader;
}

static bool quorum_agrees(const struct zkl_member *member)
{
    const struct zkl_voting *voting = &member->election->voting;
    struct zkl_ids agree;
    zkl_ids_clear(&agree);
    for (size_t i = 0; i < voting->voter_count; i++) {
        if (has_given_up(member, &voting->voters[i])) zkl_ids_add(&agree, voting->voters[i].id);
    }
    return zkl_config_is_quorum(member->config, &agree);
}

/* The leader's last vote must not count in the next election, and it must not win that. */
static void abandon(struct zkl_member *member)
{
    struct zkl_election *election = member->election;
    zkl_grace_begin(member);
    zkl_contact_hang_up(member, zkl_contact_find(election, member->leader_id));
    zkl_voting_shun(&election->voting, member->leader_id, member->clock.now_ms);
    election->suspicion.abandoned = member->leader_id;
    member->first_join_ms = ZKL_NEVER;
    if (!member->served && election->suspicion.misses < MISSES_MAX) election->suspicion.misses++;
    zkl_member_leave(member, "a quorum has had no response from it within failoverDelay");
}

void zkl_suspicion_restart(struct zkl_member *member)
{
    member->election->suspicion.since_ms = ZKL_NEVER;
    member->election->suspicion.probe_ms = member->clock.now_ms + probe_interval_ms(member);
    member->leader_alive_ms = member->election->suspicion.joined_ms = member->clock.now_ms;
}

bool zkl_suspicion_tick(struct zkl_member *member)
{
    struct zkl_suspicion *suspicion = &member->election->suspicion;
    int64_t now_ms = member->clock.now_ms, late_ms = now_ms - suspicion->probe_ms;
    if (member->lacks_quorum && member->options.failover_delay_ms != ZKL_FAILOVER_OFF) {
        /* The voters may have abandoned this leader, and only their replies would show it. */
        bool is_due = late_ms >= 0 &&
                      now_ms - suspicion->joined_ms >= member->options.failover_delay_ms;
        if (!is_due) return false;
        ask_voters(member);
        suspicion->probe_ms = now_ms + probe_interval_ms(member);
        return false;
    }
    if (!watches(member)) {
        zkl_suspicion_restart(member);
        return false;
    }
    /* This member was paused, and the leader may have been, too. */
    if (late_ms > probe_interval_ms(member)) member->leader_alive_ms = now_ms;
    bool probes = late_ms >= 0;
    if (now_ms - member->leader_alive_ms < member->options.failover_delay_ms) {
        suspicion->since_ms = ZKL_NEVER;
        if (probes && !member->served) ask(member, member->leader_id);
    } else {
        probes = probes || suspicion->since_ms == ZKL_NEVER;
        suspicion->since_ms = zkl_earlier(suspicion->since_ms, now_ms);
        if (probes) ask_voters(member);
        if (is_leader_looking(member)) {
            zkl_member_leave(member, "it is not leading, but looking for a leader");
        } else if (quorum_agrees(member)) {
            abandon(member);
        }
    }
    if (probes) suspicion->probe_ms = now_ms + probe_interval_ms(member);
    return probes && member->served;
}

int64_t zkl_suspicion_deadline(const struct zkl_member *member)
{
    const struct zkl_suspicion *suspicion = &member->election->suspicion;
    if (!watches(member)) return ZKL_NEVER;
    if (suspicion->since_ms != ZKL_NEVER) return suspicion->probe_ms;
    return zkl_earlier(suspicion->probe_ms,
                       member->leader_alive_ms + member->options.failover_delay_ms);
}
