/* The leader: its phases, and what it does when a quorum has acknowledged (acks.c). Its own
 * log may be behind the quorum's.
 *
 * All of it happens in tick, once per turn, when everything that was heard counts. */
#include "ensemble/leader/leader.h"

#include "base/memory.h"
#include "base/moment.h"
#include "ensemble/election/for_roles.h"

bool zkl_leader_begin(struct zkl_member *member)
{
    struct zkl_leader *leader = zkl_allocate(&member->allocator, sizeof *leader);
    if (leader == NULL) return false;
    int64_t last = zkl_server_last_zxid(member->server), now_ms = member->clock.now_ms;
    *leader = (struct zkl_leader) {
        .phase = ZKL_GATHERING,
        .since_ms = now_ms,
        .next_ping_ms = now_ms,
        .isolation_check_ms = ZKL_NEVER,
        .before = last,
        .logged = last,
        .committed = last,
    };
    zkl_list_init(&leader->learners);
    member->leader = member->master = leader;
    return true;
}

void zkl_master_end(struct zkl_member *member)
{
    struct zkl_leader *leader = member->master;
    struct zkl_following *following;
    while ((following = zkl_next_of(leader, NULL)) != NULL) zkl_following_free(following);
    if (leader->sends_tree) zkl_server_snapshot_end(member->server);
    zkl_server_history_keep(member->server, INT64_MAX);
    member->master = NULL;
}

void zkl_leader_free(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    zkl_master_end(member);
    zkl_release(&member->allocator, leader, sizeof *leader);
    member->leader = NULL;
}

/* --- quorums ---------------------------------------------------------------------------------- */

static void advance_learners(struct zkl_leader *leader)
{
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        zkl_following_advance(following);
    }
}

/* There may be something for everybody. */
static void announce(struct zkl_leader *leader)
{
    leader->announced = true;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage == ZKL_CATCHES_UP || following->stage == ZKL_LIVE) {
            zkl_channel_show(following->channel);
        }
    }
}

/* What earlier epochs left behind is not decided by counting, but with the first transaction of
 * this one (Raft's paper, 5.4.2, shows what would go wrong). */
static void decide(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    int64_t decided = zkl_leader_find_decided(member);
    if (decided <= leader->committed || decided <= zkl_epoch_start(leader->epoch)) return;
    const struct zkl_config *proposed = member->lists.proposed;
    bool activates = proposed != NULL && proposed->version <= decided;
    if (activates && !zkl_lists_store_commit(member)) return;
    leader->committed = decided;
    if (activates) zkl_leader_activate(member);
    zkl_leader_apply(member);
    advance_learners(leader);
    announce(leader);
}

/* --- from one phase to the next --------------------------------------------------------------- */

static void enter(struct zkl_member *member, enum zkl_leader_phase phase)
{
    struct zkl_leader *leader = member->leader;
    leader->phase = phase;
    leader->since_ms = member->clock.now_ms;
    advance_learners(leader);
}

/* Above all that anybody was promised who is heard now. */
static int64_t choose_epoch(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    int64_t highest = member->held.accepted_epoch;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->epoch > highest) highest = following->epoch;
    }
    if (member->promised > highest) highest = member->promised;
    /* A list may be older than the data directory. The zxid of a reconfig has to exceed its version. */
    int64_t listed = member->options.reconfig_enabled ? zkl_epoch_of(member->config->version) : 0;
    if (listed > highest && listed - highest < ZKL_EPOCH_STEP_MAX / 2) highest = listed;
    return highest + 1;
}

/* Asks for epochs on disk, unless they are on their way. */
static void write_epochs(struct zkl_member *member, int64_t current)
{
    if (member->job.kind != ZKL_JOB_NONE || member->working != ZKL_JOB_NONE) return;
    struct zkl_held held = member->held;
    held.accepted_epoch = member->leader->epoch;
    held.current_epoch = current;
    zkl_member_ask(member, ZKL_JOB_EPOCHS, held);
}

static void open_epoch(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    if (!zkl_leader_complete_list(member)) return;
    zkl_election_settled(member, leader->epoch);
    zkl_member_serve(member, ZKL_LEADER, leader->epoch);
    enter(member, ZKL_OPENING);
}

/* What the phase waits for is there: on to the next. */
static void advance(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    if (leader->phase == ZKL_GATHERING) {
        if (leader->epoch == 0) {
            if (!zkl_leader_has_quorum(member, ZKL_INTRODUCED)) return;
            leader->epoch = choose_epoch(member);
            member->lacks_quorum = false;
        }
        if (leader->epoch > INT32_MAX) return; /* find_end says so */
        if (!zkl_lists_propose_first(member, leader->epoch)) return;
        if (member->held.accepted_epoch != leader->epoch) {
            write_epochs(member, member->held.current_epoch);
            return;
        }
        enter(member, ZKL_PROMISING);
    }
    if (leader->phase == ZKL_PROMISING) {
        if (member->held.current_epoch != leader->epoch) {
            if (zkl_leader_has_quorum(member, ZKL_PROMISED)) write_epochs(member, leader->epoch);
            return;
        }
        enter(member, ZKL_SYNCING);
    }
    if (leader->phase == ZKL_SYNCING && zkl_leader_has_quorum(member, ZKL_HOLDS))
        open_epoch(member);
    if (leader->phase == ZKL_OPENING && leader->committed > zkl_epoch_start(leader->epoch)) {
        enter(member, ZKL_SERVING);
        member->failed_terms = 0;
        zkl_timing_serve(member);
        zkl_member_tell(member, ZKL_MEMBER_SERVES, member->options.id, leader->epoch, NULL);
    }
}

/* --- what is given to the disk, and to learners ----------------------------------------------- */

void zkl_leader_logged(struct zkl_member *member, const struct zkl_logged *logged)
{
    member->leader->logged = logged->zxid;
    zkl_pace_charge(member, logged->payload.size);
    zkl_quorum_count(member->server, ZKL_COUNT_PROPOSALS);
    if (!member->leader->announced) announce(member->leader);
}

/* --- time ------------------------------------------------------------------------------------- */

/* Whether he who was given all up to `given` has come no further for too long. */
static bool is_stuck(struct zkl_patience *patience, int64_t given, int64_t reached, int64_t now_ms,
                     int64_t limit_ms)
{
    if (reached >= patience->zxid) *patience = (struct zkl_patience) { given, now_ms };
    return reached < patience->zxid && now_ms - patience->since_ms >= limit_ms;
}

static const char *find_silence(struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    int64_t now_ms = member->clock.now_ms, since_ms = following->since_ms;
    int64_t join_ms = zkl_member_ticks(member, member->options.init_limit);
    int64_t answer_ms = zkl_member_ticks(member, member->options.sync_limit);
    switch (following->stage) {
    case ZKL_INTRODUCED:
    case ZKL_PROMISED:
    case ZKL_WITHOUT_TREE:
    case ZKL_HOLDS:
        return NULL; /* it waits for us */
    case ZKL_CONNECTED:
    case ZKL_TOLD:
    case ZKL_CATCHES_UP:
    case ZKL_ASKED:
        return now_ms - since_ms >= join_ms ? "it did not synchronize within initLimit" : NULL;
    case ZKL_GETS_TREE:
        return now_ms - since_ms >= answer_ms ? "it read no snapshot data within syncLimit" : NULL;
    case ZKL_LIVE:
        break;
    }
    if (following->channel->heard_ms > since_ms) since_ms = following->channel->heard_ms;
    int64_t silent_ms = now_ms - since_ms;
    bool stuck = !following->observer && is_stuck(&following->patience, following->proposed,
                                                  following->acked, now_ms, answer_ms);
    if (!stuck && silent_ms < answer_ms) return NULL;
    /* In a partition, a proposal in flight can time out just before the heartbeats do. */
    if (silent_ms > answer_ms / 2) return "no response within syncLimit";
    return "it answers heartbeats, but has not acknowledged a proposal within syncLimit; check its "
           "disk";
}

/* A ping is also what keeps a learner waiting that has acknowledged NEWLEADER. Into the tree, or
 * before DIFF, nothing may come. Returns whether a learner has timed out. */
static bool ping(struct zkl_member *member)
{
    struct zkl_leader *leader = member->master;
    bool timed_out = false;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        const char *why = find_silence(following);
        if (why != NULL) {
            bool known = following->channel->id != ZKL_NO_SERVER;
            zkl_channel_end(following->channel, known ? ZKL_MEMBER_LOST : ZKL_MEMBER_REFUSED, why);
            timed_out = true;
        } else if (following->stage >= ZKL_ASKED) {
            zkl_channel_say(following->channel, ZKL_PACKET_PING, leader->logged, ZKL_NO_DATA);
        }
    }
    leader->next_ping_ms = member->clock.now_ms + member->options.tick_time_ms / 2;
    return timed_out;
}

void zkl_leader_show_life(struct zkl_member *member)
{
    const struct zkl_leader *leader = member->master;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage != ZKL_LIVE) continue;
        zkl_channel_say(following->channel, ZKL_PACKET_PING, ZKL_PING_WORKING, ZKL_NO_DATA);
    }
}

/* Who was here and is gone votes again, and finds no leader while this one waits for him. One that
 * wants the tree instead of a cut comes back at once. */
static bool is_deserted(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    if (leader->phase >= ZKL_OPENING) return !zkl_leader_has_quorum(member, ZKL_HOLDS);
    return leader->epoch != 0 &&
           member->clock.now_ms - leader->quorum_ms >= member->options.tick_time_ms;
}

/* Whether this voter votes for data of a later epoch. He would win the next election, and all that was
 * acknowledged here would give way to them. In one ensemble nobody has such data while a quorum follows us. */
static bool is_foreign(const struct zkl_member *member, const struct zkl_following *following)
{
    const struct zkl_leader *leader = member->leader;
    return leader->phase >= ZKL_OPENING &&
           zkl_election_wanted(member, following->channel->id) > leader->epoch;
}

/* Whether a voter has promised to hear no epoch as low as ours, of which our quorum did not know: only a later
 * one lets him in, and the next that we choose is. One that is far ahead is damaged, or another ensemble's. */
static bool is_outdated(struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    if (leader->epoch == 0) return false;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        bool is_near = following->epoch <= leader->epoch + ZKL_EPOCHS_AHEAD_MAX;
        if (is_near && following->epoch > member->promised && zkl_following_votes(following) &&
            !is_foreign(member, following)) {
            member->promised = following->epoch;
        }
    }
    return member->promised > leader->epoch;
}

/* Why it can lead no longer; NULL: it can. */
static const char *find_end(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    int64_t now_ms = member->clock.now_ms;
    if (leader->epoch > INT32_MAX) {
        return "stopped leading: the epoch in the acceptedEpoch files has reached its maximum";
    }
    if (is_outdated(member)) return "stopped leading: a voter has accepted a later epoch";
    if (is_deserted(member)) return "stopped leading: quorum lost, too few followers remain";
    if (leader->phase >= ZKL_OPENING && zkl_server_epoch_spent(member->server)) {
        return "stopped leading: the zxid counter of this epoch is exhausted";
    }
    if (leader->phase == ZKL_SERVING) return NULL;
    if (leader->phase == ZKL_PROMISING && leader->is_behind &&
        !zkl_leader_has_quorum(member, ZKL_PROMISED) &&
        now_ms - leader->since_ms >= member->options.tick_time_ms) {
        return "stopped leading: a voter has newer data, and too few others have accepted the "
               "epoch";
    }
    if (member->designated && leader->epoch == 0 &&
        now_ms - leader->since_ms >= ZKL_DESIGNATED_WAIT_MS) {
        return "stopped leading: too few followers connected after the reconfig";
    }
    int64_t join_ms = zkl_member_ticks(member, member->options.init_limit);
    return now_ms - leader->since_ms >= join_ms
               ? "stopped leading: too few followers connected "
                 "within initLimit; check that they can reach this "
                 "server's quorum port, and that no other server has "
                 "the same myid"
               : NULL;
}

/* A leader counts as one of those who acknowledge. */
void zkl_leader_holds(struct zkl_member *member, int64_t zxid)
{
    int64_t held = member->held.zxid, start = zkl_epoch_start(member->leader->epoch);
    if (!member->explains) return;
    for (held = held > start ? held : start; held < zxid;) {
        zkl_member_way(member, "ACK", member->options.id, ++held);
    }
}

enum zkl_leader_outcome zkl_leader_tick(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    if (zkl_leader_has_quorum(member, ZKL_INTRODUCED)) leader->quorum_ms = member->clock.now_ms;
    zkl_pace_tick(member);
    if (leader->unanswered != 0) zkl_leader_apply(member);
    if (leader->phase >= ZKL_OPENING) decide(member);
    if (zkl_leader_hands_off(member)) {
        zkl_leader_hand_off(member);
        return ZKL_LEADER_TICKED;
    }
    advance(member);
    if (zkl_leader_check_isolation(member)) {
        zkl_member_leave(
            member,
            "stopped leading: a quorum does not respond, and may have elected another leader");
        return ZKL_LEADER_HEARS_TOO_FEW;
    }
    bool timed_out = member->clock.now_ms >= leader->next_ping_ms && ping(member);
    const char *why = find_end(member);
    if (why != NULL) {
        zkl_member_leave(member, why);
        bool hears_too_few = timed_out || leader->phase == ZKL_GATHERING;
        return hears_too_few ? ZKL_LEADER_HEARS_TOO_FEW : ZKL_LEADER_TICKED;
    }
    zkl_leader_run_rounds(member);
    if (leader->phase == ZKL_SERVING) zkl_identity_lead(member);
    zkl_leader_keep_history(member);
    zkl_leader_send_tree(member);
    return ZKL_LEADER_TICKED;
}

void zkl_master_tick(struct zkl_member *member, int64_t committed)
{
    struct zkl_leader *master = member->master;
    if (committed > master->committed) {
        master->committed = committed;
        advance_learners(master);
        announce(master);
    }
    if (member->clock.now_ms >= master->next_ping_ms) ping(member);
    zkl_leader_keep_history(member);
    zkl_leader_send_tree(member);
}

bool zkl_leader_gathers(const struct zkl_member *member)
{
    return member->leader->phase == ZKL_GATHERING;
}

int64_t zkl_leader_deadline(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->master;
    bool leads = member->leader != NULL;
    if (leads && zkl_leader_hands_off(member)) return zkl_leader_hand_off_deadline(member);
    bool has_work = leader->eager || (leads && zkl_server_needs_round(member->server));
    if (has_work) return member->clock.now_ms;
    int64_t deadline_ms = zkl_earlier(leader->next_ping_ms, zkl_pace_deadline(leader));
    return leads ? zkl_earlier(deadline_ms, leader->isolation_check_ms) : deadline_ms;
}

/* --- what can be asked ------------------------------------------------------------------------ */

bool zkl_leader_has_writes_in_flight(const struct zkl_member *member)
{
    const struct zkl_leader *leader = member->leader;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage == ZKL_LIVE && following->committed < leader->logged) return true;
    }
    return leader->committed < leader->logged;
}

const char *zkl_leader_phase(const struct zkl_member *member)
{
    static const char *const names[] = {
        "gathering", "promising", "syncing", "opening", "serving",
    };
    return names[member->leader->phase];
}

void zkl_leader_count(const struct zkl_member *member, struct zkl_member_status *status)
{
    const struct zkl_leader *leader = member->master;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        status->learners++;
        if (following->stage == ZKL_WITHOUT_TREE) status->owes_snapshot = true;
        if (following->stage != ZKL_LIVE) continue;
        if (following->observer) {
            status->synced_observers++;
        } else {
            status->synced_followers++;
            if (!zkl_config_votes(member->config, following->channel->id))
                status->synced_non_voting_followers++;
        }
    }
}
