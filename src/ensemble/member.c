/* The states of a member: which of the roles has the word, and what lies between two of them.
 *
 *   SETTLING -> LOOKING -> LEADING, FOLLOWING or OBSERVING -> SETTLING
 *
 * While it settles the clients are held and the disk falls idle. Then all that is logged happens,
 * so that tree and log agree, and the next vote is made of what the disk holds. After a reconfig
 * that has named the leader, the next role begins without LOOKING. */
#include "ensemble/member.h"

#include <string.h>

#include "base/memory.h"
#include "base/moment.h"
#include "ensemble/channels.h"
#include "ensemble/election/role.h"
#include "ensemble/leader/reconfig_request.h"
#include "ensemble/leader/role.h"
#include "ensemble/learner/relay.h"
#include "ensemble/learner/role.h"
#include "ensemble/membership/config.h"
#include "ensemble/state/keep_clients.h"

enum { REFUSED_AGAIN_MS = 60000 };

/* --- new and free --------------------------------------------------------------------------- */

static void fill_in_defaults(struct zkl_member_options *options)
{
    if (options->tick_time_ms == 0) options->tick_time_ms = ZKL_TICK_TIME_MS_DEFAULT;
    if (options->init_limit == 0) options->init_limit = ZKL_INIT_LIMIT_DEFAULT;
    if (options->sync_limit == 0) options->sync_limit = ZKL_SYNC_LIMIT_DEFAULT;
    if (options->failover_delay_ms == 0)
        options->failover_delay_ms = zkl_failover_delay_default(options->tick_time_ms);
    if (options->frame_size_max == 0) options->frame_size_max = ZKL_REQUEST_SIZE_MAX_DEFAULT;
}

static void settle(struct zkl_member *member);

struct zkl_member *zkl_member_new(const struct zkl_member_options *options,
                                  struct zkl_server *server, struct zkl_held held,
                                  struct zkl_clock clock)
{
    ZKL_ASSERT(options->member_count > 0 && options->member_count <= ZKL_MEMBERS_MAX);
    struct zkl_member *member = zkl_allocate(&options->allocator, sizeof *member);
    if (member == NULL) return NULL;
    memset(member, 0, sizeof *member);
    member->allocator = options->allocator;
    member->options = *options;
    member->server = server;
    member->held = held;
    member->clock = clock;
    member->state = ZKL_SETTLING;
    member->leader_id = member->joined = member->refused = member->successor = ZKL_NO_SERVER;
    member->read_only.begin_ms = ZKL_NEVER;
    member->timing.unavailable_ms = clock.now_ms;
    fill_in_defaults(&member->options);
    zkl_list_init(&member->channels);
    zkl_list_init(&member->changed);
    zkl_list_init(&member->dialling);
    zkl_buffer_init(&member->lists.record, &member->allocator);
    member->options.lists = member->options.proposed = ZKL_NO_DATA; /* the caller's */
    member->options.members = NULL;
    member->options.member_count = 0;
    member->config = zkl_config_create(&member->allocator, options->members, options->member_count,
                                       options->list_version, NULL);
    if (member->config == NULL || !zkl_lists_load(member, options->lists) ||
        !zkl_lists_hear_proposed(member, options->proposed) || !zkl_election_new(member)) {
        zkl_member_free(member);
        return NULL;
    }
    ZKL_ASSERT(zkl_member_own(member) != NULL);
    if (options->reconfig_enabled) zkl_reconfig_requests_accept(member);
    zkl_identity_load(member);
    settle(member);
    return member;
}

void zkl_member_free(struct zkl_member *member)
{
    if (member == NULL) return;
    if (member->learner != NULL) zkl_learner_free(member);
    if (member->leader != NULL) zkl_leader_free(member);
    if (member->election != NULL) zkl_election_free(member);
    zkl_channels_free(member);
    zkl_dials_free(member);
    zkl_lists_free(member);
    zkl_config_free(&member->allocator, member->config);
    zkl_release(&member->allocator, member, sizeof *member);
}

/* --- from one role to the next ---------------------------------------------------------------- */

static void enter(struct zkl_member *member, enum zkl_member_state state, int64_t leader)
{
    zkl_timing_enter(member, state);
    member->state = state;
    member->leader_id = leader;
    member->lacks_quorum = state == ZKL_LEADING;
    zkl_suspicion_restart(member);
    zkl_read_only_restart(member);
    zkl_member_tell(member, ZKL_MEMBER_STATE, leader, 0, NULL)->state = state;
}

/* Nothing of what is in memory may be ahead of the disk, or behind it, when the votes are made. */
static void settle(struct zkl_member *member)
{
    if (member->stopped) return;
    if (member->working != ZKL_JOB_NONE || member->job.kind != ZKL_JOB_NONE) return;
    if (member->reload) {
        zkl_member_ask(member, ZKL_JOB_RELOAD, member->held);
        return;
    }
    if (member->disk.has_ended_role) return;
    int64_t last = zkl_server_last_zxid(member->server);
    if (member->held.zxid >= 0 && member->held.zxid < last) return; /* still being written */
    if (last > zkl_server_zxid(member->server)) {
        zkl_server_committed(member->server, last, member->clock);
    }
    if (member->served) member->last_committed = member->committed_to;
    member->served = false;
    member->committed_to = member->given_to = member->copied_to = 0;
    zkl_lists_read_tree(member);
    zkl_election_relist(member); /* that may have committed or dropped a proposed list */
    int64_t successor = member->successor;
    member->successor = ZKL_NO_SERVER;
    if (successor == member->options.id && zkl_member_data_is_suspect(member))
        successor = ZKL_NO_SERVER;
    member->designated = successor != ZKL_NO_SERVER;
    if (member->designated) {
        zkl_election_skip(member, successor);
        zkl_member_elected(member, successor);
        return;
    }
    enter(member, ZKL_LOOKING, ZKL_NO_SERVER);
    zkl_election_begin(member);
}

void zkl_member_elected(struct zkl_member *member, int64_t leader)
{
    ZKL_ASSERT(member->state == ZKL_LOOKING || member->designated);
    bool begun;
    if (leader == member->options.id) {
        enter(member, ZKL_LEADING, leader);
        member->failed_terms++; /* until it serves */
        begun = zkl_leader_begin(member);
    } else {
        enter(member, member->observer ? ZKL_OBSERVING : ZKL_FOLLOWING, leader);
        begun = zkl_learner_begin(member);
    }
    if (!begun) zkl_member_leave(member, "out of memory");
    zkl_channels_elected(member);
}

static void end_channels(struct zkl_member *member)
{
    zkl_dial_forget(member, ZKL_PORT_QUORUM);
    for (struct zkl_list *link = member->channels.next; link != &member->channels;
         link = link->next) {
        struct zkl_channel *channel = ZKL_LIST_ELEMENT(link, struct zkl_channel, link);
        if (channel->port != ZKL_PORT_QUORUM) continue;
        if (channel->early && member->successor == member->options.id) continue;
        zkl_channel_end(channel, ZKL_MEMBER_NONE, NULL);
        channel->left = true;
        channel->part = NULL;
    }
}

static void free_role(struct zkl_member *member)
{
    if (member->learner != NULL) zkl_learner_free(member);
    if (member->leader != NULL) zkl_leader_free(member);
    end_channels(member);
    member->job.kind = ZKL_JOB_NONE; /* the disk has not heard of it */
}

static void end_role(struct zkl_member *member)
{
    free_role(member);
    /* While the disk's thread has the server, that has no clients, and waits for nothing. */
    if (!zkl_member_busy(member)) zkl_member_stop_serving(member);
    enter(member, ZKL_SETTLING, ZKL_NO_SERVER);
    settle(member);
}

void zkl_member_stop(struct zkl_member *member, struct zkl_clock clock)
{
    member->clock = clock;
    member->stopped = true;
    free_role(member);
    if (!zkl_member_busy(member)) zkl_server_retire(member->server, clock);
    enter(member, ZKL_SETTLING, ZKL_NO_SERVER);
}

static void object(struct zkl_member *member, const char *why)
{
    size_t size = strlen(why);
    int64_t now_ms = member->clock.now_ms;
    if (member->refused != ZKL_NO_SERVER && memcmp(member->refusal, why, size) == 0 &&
        member->refusal[size] == '\0' && now_ms - member->refused_ms < REFUSED_AGAIN_MS) {
        return;
    }
    member->refused = member->leader_id;
    member->refused_ms = now_ms;
    memcpy(member->refusal, why, size);
    member->refusal[size] = '\0';
    zkl_member_tell(member, ZKL_MEMBER_REFUSED, member->leader_id, 0, member->refusal);
}

static void finish_once(struct zkl_member *member)
{
    struct zkl_role_end *ending = &member->ending;
    if (ending->refuses) {
        object(member, ending->why);
    } else {
        zkl_member_tell(member, ZKL_MEMBER_LOST,
                        member->leader != NULL ? ZKL_NO_SERVER : member->leader_id, 0, ending->why);
    }
    ending->due = false;
    end_role(member);
}

/* Acts on what the roles have recorded, when none of their functions is running: updates the
 * election's roster, and ends the role. A role that follows without an election may fail at once. */
static void finish(struct zkl_member *member)
{
    zkl_election_relist(member);
    while (member->ending.due) finish_once(member);
}

/* --- channels ---------------------------------------------------------------------------------- */

struct zkl_channel *zkl_member_connected(struct zkl_member *member, uint64_t number,
                                         struct zkl_clock clock)
{
    enum zkl_port port;
    int64_t id;
    bool wanted = zkl_dial_end(member, number, clock, &port, &id);
    struct zkl_channel *channel = wanted ? zkl_channel_open(member, port, id, true) : NULL;
    finish(member);
    return channel;
}

void zkl_member_failed(struct zkl_member *member, uint64_t number, const char *why,
                       struct zkl_clock clock)
{
    enum zkl_port port;
    int64_t id;
    if (!zkl_dial_end(member, number, clock, &port, &id)) return;
    zkl_channel_dial_failed(member, port, id, why);
    finish(member);
}

void zkl_channel_feed(struct zkl_channel *channel, const uint8_t *bytes, size_t size,
                      struct zkl_clock clock)
{
    channel->member->clock = clock;
    channel->heard_ms = clock.now_ms;
    zkl_channel_deliver(channel, bytes, size);
    finish(channel->member);
}

void zkl_channel_closed(struct zkl_channel *channel, struct zkl_clock clock)
{
    channel->member->clock = clock;
    zkl_channel_deliver_close(channel);
    finish(channel->member);
    zkl_channel_free(channel);
}

/* --- the disk ----------------------------------------------------------------------------------- */

static bool find_job(struct zkl_member *member, struct zkl_job *job)
{
    if (member->working != ZKL_JOB_NONE || member->lists.saving) return false;
    bool only_appends = member->identity.saving;
    bool may_log = member->leader == NULL || zkl_leader_may_log(member);
    zkl_election_relist(member); /* the leader proposes a list when it meets its reconfig */
    if (member->lists.changed) { /* before everything that the member could acknowledge */
        if (only_appends) return false;
        *job = (struct zkl_job) { .kind = ZKL_JOB_LISTS, .held = member->held };
        member->lists.saving = zkl_lists_record(member, job);
        member->lists.changed = !member->lists.saving;
        return member->lists.saving;
    }
    if (!only_appends && zkl_identity_next_job(member, job)) return true;
    *job = (struct zkl_job) { .kind = ZKL_JOB_APPEND };
    if (may_log && zkl_server_next_txn(member->server, &job->logged)) {
        member->given_to = job->logged.zxid;
        if (member->leader != NULL) zkl_leader_logged(member, &job->logged);
        return true;
    }
    if (only_appends || member->job.kind == ZKL_JOB_NONE) return false;
    *job = member->job;
    member->working = job->kind;
    member->job.kind = ZKL_JOB_NONE;
    return true;
}

bool zkl_member_next_job(struct zkl_member *member, struct zkl_job *job)
{
    member->copied_to = member->given_to;
    if (!find_job(member, job)) return false;
    zkl_disk_watch_given(member, job);
    return true;
}

void zkl_member_done(struct zkl_member *member, enum zkl_job_kind kind, struct zkl_held held,
                     struct zkl_clock clock)
{
    member->clock = clock;
    bool has_waited = member->disk.has_ended_role;
    zkl_disk_watch_done(member, kind, held.zxid);
    if (kind == ZKL_JOB_IDENTITY || kind == ZKL_JOB_LISTS) {
        if (kind == ZKL_JOB_IDENTITY) member->identity.saving = false;
        if (kind == ZKL_JOB_LISTS) member->lists.saving = false;
        if (member->served) zkl_member_apply(member);
        if (has_waited) settle(member);
        finish(member);
        return;
    }
    if (member->leader != NULL) zkl_leader_holds(member, held.zxid);
    if (kind == ZKL_JOB_APPEND) zkl_timing_durable(member, held.zxid);
    /* As at a start. After its first snapshot, a member must not rank below one that lags. */
    if (held.current_epoch == 0 && held.zxid > 0) held.current_epoch = zkl_epoch_of(held.zxid);
    member->held = held;
    if (kind != ZKL_JOB_APPEND) {
        ZKL_ASSERT(member->working == kind);
        member->working = ZKL_JOB_NONE;
        if (kind != ZKL_JOB_EPOCHS) member->reload = false;
        if (kind == ZKL_JOB_RENEW) zkl_server_forget_mismatches(member->server);
    }
    if (member->state == ZKL_SETTLING) {
        settle(member);
    } else {
        zkl_member_apply(member);
        /* A leader continues in its tick. */
        struct zkl_channel *waited = member->learner != NULL ? zkl_learner_done(member, kind)
                                                             : NULL;
        if (waited != NULL) zkl_channel_resume(waited);
    }
    finish(member);
}

/* --- time ----------------------------------------------------------------------------------------- */

/* A commit can arrive before its transaction was handed to the disk, as every INFORM does. */
static bool has_early_commits(const struct zkl_member *member)
{
    return member->learner != NULL && member->served && zkl_member_can_apply(member);
}

int64_t zkl_member_deadline(const struct zkl_member *member)
{
    if (has_early_commits(member)) return member->clock.now_ms;
    int64_t deadline_ms = zkl_earlier(zkl_election_deadline(member), member->read_only.begin_ms);
    deadline_ms = zkl_earlier(deadline_ms, zkl_suspicion_deadline(member));
    if (member->learner != NULL)
        deadline_ms = zkl_earlier(deadline_ms, zkl_learner_deadline(member));
    if (member->master != NULL) deadline_ms = zkl_earlier(deadline_ms, zkl_leader_deadline(member));
    return zkl_earlier(deadline_ms, zkl_disk_watch_deadline(member));
}

static void tick_leader(struct zkl_member *member)
{
    zkl_server_spare_sessions(member->server, zkl_grace_end(member));
    enum zkl_leader_outcome outcome = zkl_leader_tick(member);
    zkl_election_relist(member); /* the tick may have proposed or committed a list */
    if (outcome == ZKL_LEADER_HEARS_TOO_FEW) zkl_election_reconnect(member);
    /* Somebody better came just when it was decided, and nobody will follow us. */
    if (zkl_leader_gathers(member) && zkl_election_outvoted(member)) {
        if (!member->ending.due) zkl_quorum_count(member->server, ZKL_COUNT_OUTVOTED);
        zkl_member_leave(member, "stopped leading: the other servers vote for another leader");
    }
    if (zkl_disk_watch_holds_up_leader(member) && zkl_leader_is_replaceable(member)) {
        zkl_disk_watch_give_way(member);
    }
}

void zkl_member_tick(struct zkl_member *member, struct zkl_clock clock)
{
    member->clock = clock;
    if (member->has_input) {
        zkl_channels_continue(member);
        finish(member);
    }
    if (has_early_commits(member)) zkl_member_apply(member);
    int64_t leader = zkl_election_tick(member);
    if (leader != ZKL_NO_SERVER) zkl_member_elected(member, leader);
    if (zkl_suspicion_tick(member)) zkl_learner_probe(member);
    if (!zkl_member_busy(member)) zkl_member_check_hold(member);
    zkl_read_only_tick(member);
    zkl_disk_watch_tick(member);
    if (member->learner != NULL) zkl_learner_tick(member);
    if (member->relay != NULL) zkl_relay_tick(member);
    if (member->leader != NULL) tick_leader(member);
    finish(member);
    bool is_joining = member->learner != NULL ? zkl_learner_is_connected(member)
                                              : member->leader != NULL && !member->lacks_quorum;
    if (!zkl_member_busy(member)) zkl_server_set_joining(member->server, is_joining);
}

bool zkl_member_interrupt(struct zkl_member *member, int64_t silent_ms)
{
    enum { SIGNS_PER_TIMEOUT = 8, INTERVAL_MAX_MS = 100 };
    const struct zkl_member_options *options = &member->options;
    int64_t timeout_ms = zkl_member_ticks(member, options->sync_limit);
    if (options->failover_delay_ms != ZKL_FAILOVER_OFF)
        timeout_ms = zkl_earlier(timeout_ms, options->failover_delay_ms);
    if (silent_ms <= zkl_earlier(timeout_ms / SIGNS_PER_TIMEOUT, INTERVAL_MAX_MS)) return false;
    if (!member->served || member->ending.due) return false;
    if (member->master != NULL) zkl_leader_show_life(member);
    if (member->learner != NULL) zkl_learner_show_life(member);
    member->is_interrupted = true;
    return true;
}

void zkl_member_end_interrupt(struct zkl_member *member)
{
    member->is_interrupted = false;
}

/* --- what can be asked ------------------------------------------------------------------------------ */

void zkl_member_status(const struct zkl_member *member, struct zkl_member_status *status)
{
    static const char *const phases[] = { [ZKL_SETTLING] = "settling", [ZKL_LOOKING] = "looking" };
    *status = (struct zkl_member_status) {
        .state = member->state,
        .leader = member->leader_id,
        .refused = ZKL_NO_SERVER,
        .held = member->held,
        .epoch = member->held.current_epoch,
        .read_only = member->read_only.serves,
        .serves_observers = member->relay != NULL,
        .saves_lists = !zkl_lists_are_stored(&member->lists),
        .list_version = member->config->version,
        .proposed_version = member->lists.proposed != NULL ? member->lists.proposed->version : 0,
        .voter = zkl_config_votes(member->config, member->options.id),
    };
    if (member->clock.now_ms - member->refused_ms < REFUSED_AGAIN_MS)
        status->refused = member->refused;
    if (member->master != NULL) zkl_leader_count(member, status);
    if (member->leader != NULL) {
        status->phase = zkl_leader_phase(member);
    } else if (member->learner != NULL) {
        status->phase = zkl_learner_phase(member);
    } else {
        status->phase = phases[member->state];
    }
}

bool zkl_member_has_input(const struct zkl_member *member)
{
    return member->has_input;
}

bool zkl_member_is_draining(const struct zkl_member *member)
{
    return member->leader != NULL && member->served &&
           (zkl_leader_has_writes_in_flight(member) || zkl_member_can_apply(member));
}

static size_t say_why(const struct zkl_member *member, bool for_log, char *text, size_t capacity)
{
    struct zkl_words words = { text, 0, capacity };
    zkl_identity_explain(member, &words);
    if (words.size > 0) return words.size;
    if (member->state == ZKL_LOOKING) {
        zkl_lists_explain(member, &words);
        if (words.size > 0) zkl_words_put(&words, "; ");
        return words.size +
               zkl_election_why(member, for_log, text + words.size, capacity - words.size);
    }
    if (member->refused != ZKL_NO_SERVER) zkl_member_say_refusal(member, for_log, &words);
    return words.size;
}

size_t zkl_member_why(const struct zkl_member *member, char *text, size_t capacity)
{
    return say_why(member, false, text, capacity);
}

size_t zkl_member_why_for_log(const struct zkl_member *member, char *text, size_t capacity)
{
    return say_why(member, true, text, capacity);
}

size_t zkl_member_outdated(const struct zkl_member *member, char *text, size_t capacity,
                           struct zkl_slice *list)
{
    struct zkl_words words = { text, 0, capacity };
    *list = zkl_lists_explain(member, &words);
    return words.size;
}

void zkl_member_explain(struct zkl_member *member, bool on)
{
    member->explains = on;
}
