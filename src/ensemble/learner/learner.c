/* The quorum port, from a follower or an observer to its leader: until the leader's state is on our
 * disk, and when to leave. learner.h has the phases, broadcast.c the time after them. */
#include "ensemble/learner/learner.h"

#include "base/memory.h"
#include "base/moment.h"
#include "ensemble/election/for_roles.h"
#include "ensemble/learner/forwarding.h"
#include "ensemble/learner/relay.h"
#include "ensemble/learner/repair.h"
#include "ensemble/membership/config.h"
#include "wire/writer.h"

enum {
    TRIES = 5,
    RETRY_MS = 100,           /* doubled by each try: a leader needs a moment to open its port */
    DESIGNATED_RETRY_MS = 20, /* for a leader that a reconfig has named */
    PAUSE_MS = 100,           /* before it is joined again: doubled each time, */
    PAUSES = 6,               /* up to so often, or */
    PAUSE_SHARE = 4, /* to this part of initLimit: longer than that no leader waits for a quorum */
    INFO_SIZE = 20
};

/* --- to the leader's port --------------------------------------------------------------------- */

static void dial(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    const struct zkl_member_address *leader = zkl_member_find(member, member->leader_id);
    if (leader == NULL) { /* a list that it sent while we synchronized may lack it */
        zkl_member_leave(member, "it is no longer in this server's member list");
        return;
    }
    learner->tries++;
    learner->retry_ms = ZKL_NEVER;
    if (!zkl_dial(member, ZKL_PORT_QUORUM, leader->id, leader->host, leader->quorum_port,
                  learner->give_up_ms)) {
        learner->retry_ms = member->clock.now_ms + RETRY_MS;
    }
}

/* Where it has led to nothing before, there is a pause first: what keeps us out does so again. */
static int64_t pause_ms(struct zkl_member *member)
{
    if (member->joined != member->leader_id) member->joins = 0;
    member->joined = member->leader_id;
    int joins = member->joins++;
    if (joins == 0 || member->first_join_ms == ZKL_NEVER)
        member->first_join_ms = member->clock.now_ms;
    if (joins == 0) return 0;
    int64_t longest_ms = zkl_member_ticks(member, member->options.init_limit) / PAUSE_SHARE;
    return zkl_earlier(longest_ms, PAUSE_MS << (joins > PAUSES ? PAUSES : joins));
}

static void call(struct zkl_member *member, int64_t in_ms)
{
    struct zkl_learner *learner = member->learner;
    int64_t now_ms = member->clock.now_ms;
    learner->channel = NULL;
    learner->phase = ZKL_CALLING;
    learner->tries = 0;
    learner->retry_ms = now_ms + in_ms;
    learner->give_up_ms = learner->retry_ms + zkl_member_ticks(member, member->options.init_limit);
}

bool zkl_learner_begin(struct zkl_member *member)
{
    struct zkl_learner *learner = zkl_allocate(&member->allocator, sizeof *learner);
    if (learner == NULL) return false;
    *learner = (struct zkl_learner) { .empty = member->held.zxid < 0 };
    learner->begun_ms = member->clock.now_ms;
    member->learner = learner;
    call(member, pause_ms(member));
    return true;
}

void zkl_learner_free(struct zkl_member *member)
{
    if (member->relay != NULL) zkl_relay_free(member);
    zkl_release(&member->allocator, member->learner, sizeof *member->learner);
    member->learner = NULL;
}

/* A leader that a reconfig has named may never have heard of that. */
static int64_t designated_end(const struct zkl_member *member)
{
    const struct zkl_learner *learner = member->learner;
    if (!member->designated || learner->epoch != 0) return ZKL_NEVER;
    return learner->begun_ms + ZKL_DESIGNATED_WAIT_MS;
}

void zkl_learner_failed(struct zkl_member *member, const char *why)
{
    struct zkl_learner *learner = member->learner;
    if (designated_end(member) != ZKL_NEVER) {
        learner->retry_ms = member->clock.now_ms + DESIGNATED_RETRY_MS;
    } else if (learner->tries >= TRIES || member->clock.now_ms >= learner->give_up_ms) {
        zkl_member_leave(member, why);
    } else {
        learner->retry_ms = member->clock.now_ms + ((int64_t)RETRY_MS << (learner->tries - 1));
    }
}

bool zkl_learner_connected(struct zkl_channel *channel)
{
    struct zkl_member *member = channel->member;
    uint8_t info[INFO_SIZE + ZKL_IDENTITY_SIZE];
    struct zkl_writer writer = { .base = info, .capacity = sizeof info };
    zkl_write_i64(&writer, member->options.id);
    zkl_write_i32(&writer, ZKL_QUORUM_PROTOCOL);
    /* A leader that has missed a reconfig must not count us. A first version changes no quorum. */
    int64_t version = member->options.reconfig_enabled ? member->config->version : 0;
    zkl_write_i64(&writer, zkl_is_reconfigured(version) ? version : 0);
    size_t size = INFO_SIZE + zkl_identity_encode(member, info + INFO_SIZE).size;
    member->learner->channel = channel;
    member->learner->phase = ZKL_INTRODUCED;
    zkl_channel_say(member->learner->channel,
                    member->observer ? ZKL_PACKET_OBSERVER_INFO : ZKL_PACKET_FOLLOWER_INFO,
                    zkl_epoch_start(member->held.accepted_epoch),
                    (struct zkl_slice) { info, size });
    return true;
}

bool zkl_learner_is_connected(const struct zkl_member *member)
{
    return member->learner->channel != NULL;
}

/* A leader that dies does so, too, but not twice. */
void zkl_learner_closed(struct zkl_channel *channel)
{
    static const char *const KEPT_OUT = "hangs up as soon as this server joins; its log says why";
    struct zkl_member *member = channel->member;
    if (channel != member->learner->channel) return;
    if (member->learner->phase <= ZKL_ASKING && member->joins > 1) {
        zkl_member_refuse(member, KEPT_OUT);
    } else {
        zkl_member_leave(member,
                         member->learner->phase == ZKL_INTRODUCED ? KEPT_OUT : "closed by peer");
    }
}

/* --- what its answers are made of -------------------------------------------------------------- */

static void ask_disk(struct zkl_member *member, enum zkl_job_kind kind, struct zkl_held held)
{
    zkl_member_ask(member, kind, held);
    zkl_channel_pause(member->learner->channel);
}

/* Connects again as a server without data. The disk must be idle. A leader that needs this server
 * for its quorum waits one tick. */
static void request_snapshot(struct zkl_member *member, const char *why)
{
    struct zkl_learner *learner = member->learner;
    zkl_channel_end(learner->channel, ZKL_MEMBER_LOST, why);
    learner->empty = true;
    learner->has_gap = learner->has_snapshot = false;
    member->committed_to = 0;
    call(member, zkl_earlier(RETRY_MS, member->options.tick_time_ms / 4));
}

/* `epoch` -1: it was accepted before, maybe from another leader, and this one may not count us. */
static void say_epoch(struct zkl_member *member, int64_t epoch)
{
    struct zkl_learner *learner = member->learner;
    uint8_t data[4];
    zkl_store_i32(data, learner->empty ? -1 : (int32_t)epoch);
    learner->phase = ZKL_ASKING;
    learner->sync_begun_ms = member->clock.now_ms;
    zkl_channel_say(member->learner->channel, ZKL_PACKET_ACK_EPOCH,
                    learner->empty ? -1 : member->held.zxid,
                    (struct zkl_slice) { data, sizeof data });
}

static void on_leader_info(struct zkl_member *member, const struct zkl_packet *packet)
{
    struct zkl_held held = member->held;
    int64_t epoch = zkl_epoch_of(packet->zxid);
    member->learner->epoch = epoch;
    if (epoch < held.accepted_epoch) {
        zkl_member_refuse(member, "its epoch is older than one that was accepted here: has "
                                  "one of the two the data of another ensemble?");
    } else if (epoch - held.accepted_epoch > ZKL_EPOCH_STEP_MAX) {
        zkl_member_refuse(member,
                          "its epoch is impossible: its file acceptedEpoch, or the one here, "
                          "is damaged");
    } else if (epoch == held.accepted_epoch) {
        say_epoch(member, -1);
    } else {
        held.accepted_epoch = epoch;
        ask_disk(member, ZKL_JOB_EPOCHS, held);
    }
}

static void on_sync(struct zkl_member *member, const struct zkl_packet *packet)
{
    static const char *const names[] = {
        [ZKL_PACKET_DIFF] = "DIFF", [ZKL_PACKET_TRUNC] = "TRUNC", [ZKL_PACKET_SNAP] = "SNAP"
    };
    struct zkl_learner *learner = member->learner;
    if (packet->zxid < 0 || zkl_epoch_of(packet->zxid) > learner->epoch) {
        zkl_member_refuse(member, "it begins with a zxid that no leader has given");
        return;
    }
    if (learner->empty && packet->type != ZKL_PACKET_SNAP) {
        zkl_member_refuse(member, "it has no tree for a server that holds nothing");
        return;
    }
    const char *fault = zkl_repair_reason(member);
    if (fault != NULL && packet->type != ZKL_PACKET_SNAP) {
        request_snapshot(member, fault);
        return;
    }
    zkl_member_tell(member, ZKL_MEMBER_SYNC, member->leader_id, packet->zxid, names[packet->type]);
    learner->synced_to = packet->type == ZKL_PACKET_DIFF ? member->held.zxid : packet->zxid;
    learner->phase = ZKL_SYNCING;
    zkl_learner_look_ahead(member);
    if (packet->type != ZKL_PACKET_DIFF) zkl_server_end_hold(member->server, member->clock);
    if (packet->type == ZKL_PACKET_TRUNC) {
        struct zkl_held held = member->held;
        held.zxid = packet->zxid;
        ask_disk(member, ZKL_JOB_TRUNCATE, held);
    } else if (packet->type == ZKL_PACKET_SNAP) {
        learner->phase = ZKL_RECEIVING;
        member->reload = true; /* until all of it is on disk */
        zkl_repair_begin(member);
        zkl_server_receive_begin(member->server, packet->zxid);
    }
}

/* Whether the leader lacks something of what this disk holds, and we are not just behind. */
static bool is_other_history(const struct zkl_member *member)
{
    const struct zkl_learner *learner = member->learner;
    if (member->held.zxid <= 0) return false;
    return learner->diverged || learner->synced_to < member->held.zxid ||
           !zkl_server_received_ours(member->server);
}

static void store_snapshot(struct zkl_member *member)
{
    struct zkl_held held = member->held;
    held.zxid = member->learner->synced_to;
    member->learner->has_snapshot = false;
    bool keeps = is_other_history(member);
    ask_disk(member, ZKL_JOB_RENEW, held);
    member->job.keeps = keeps;
}

static size_t receive(struct zkl_member *member, const uint8_t *bytes, size_t size)
{
    struct zkl_slice stream = { bytes, size };
    bool whole = false;
    int status = zkl_server_receive(member->server, &stream, &whole);
    if (status == ZKL_E_NOMEM) {
        zkl_member_leave(member, "out of memory");
    } else if (status != ZKL_OK) {
        zkl_member_refuse(member, zkl_server_why(member->server));
    } else if (whole && member->options.reconfig_enabled &&
               !zkl_lists_hear_proposed(member, zkl_server_member_list(member->server))) {
        zkl_member_refuse(member, zkl_lists_fault(member));
    } else if (whole) {
        member->learner->phase = ZKL_SYNCING;
        member->learner->has_snapshot = true;
        if (!member->learner->looks_ahead) store_snapshot(member);
    }
    return size - stream.size;
}

/* A leader with other voters is followed: it counts its own quorums, and followers that refused it
 * would elect a second leader. */
static const char *find_list_fault(const struct zkl_member *member, struct zkl_slice text)
{
    struct zkl_config_view view;
    if (zkl_lists_supersede(member, text)) {
        return "it leads by an outdated member list: correct its server.N lines and restart it";
    }
    if (member->observer || zkl_config_version(text) > 0) return NULL;
    if (zkl_config_read(text, &view) == ZKL_OK) return NULL;
    return "its member list is invalid, or has more than 254 servers";
}

static void on_new_leader(struct zkl_member *member, const struct zkl_packet *packet)
{
    int64_t epoch = member->learner->epoch;
    struct zkl_held held = { epoch, epoch, zkl_server_last_zxid(member->server) };
    const char *fault = find_list_fault(member, packet->data);
    if (packet->zxid != zkl_epoch_start(epoch)) {
        zkl_member_refuse(member, "its epoch is not the one that it began with");
    } else if (fault != NULL) {
        zkl_member_refuse(member, fault);
    } else if (!zkl_lists_hear_leader(member, packet->data, epoch)) {
        zkl_member_refuse(member, zkl_lists_fault(member));
    } else {
        ask_disk(member, ZKL_JOB_EPOCHS, held); /* behind all that was learned */
    }
}

/* The first ACK that it sees. Those of transactions that it has not committed follow; the last that
 * was here before is told again, which stands for all of them. */
static void hold(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    int64_t first = zkl_epoch_start(learner->epoch);
    learner->acknowledged = first;
    if (learner->synced_to - 1 > first) learner->acknowledged = learner->synced_to - 1;
    if (member->committed_to > learner->acknowledged) learner->acknowledged = member->committed_to;
    learner->phase = ZKL_HOLDING;
    zkl_channel_say(member->learner->channel, ZKL_PACKET_ACK, first, ZKL_NO_DATA);
    zkl_learner_acknowledge(member);
}

static void on_up_to_date(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    learner->phase = ZKL_SERVING;
    zkl_channel_say(member->learner->channel, ZKL_PACKET_ACK, zkl_epoch_start(learner->epoch),
                    ZKL_NO_DATA);
    zkl_member_settled(member);
    zkl_quorum_sample(member->server,
                      member->observer ? ZKL_OBSERVER_SYNC_MS : ZKL_FOLLOWER_SYNC_MS,
                      member->clock.now_ms - learner->sync_begun_ms, member->clock.now_ms);
    int64_t committed = zkl_epoch_start(learner->epoch);
    if (learner->synced_to > committed) committed = learner->synced_to;
    if (member->committed_to > committed) committed = member->committed_to;
    zkl_learner_complete_list(member, committed);
    if (learner->leaves) return;
    zkl_election_settled(member, learner->epoch);
    zkl_member_serve(member, member->observer ? ZKL_OBSERVER : ZKL_FOLLOWER, learner->epoch);
    zkl_timing_serve(member);
    zkl_member_tell(member, ZKL_MEMBER_SERVES, member->leader_id, learner->epoch, NULL);
    if (member->observer || member->options.observer_master_port == 0) return;
    if (!zkl_relay_begin(learner->channel, learner->epoch))
        zkl_member_leave(member, "out of memory");
}

/* The disk has done what the channel was paused for. */
static struct zkl_channel *go_on(struct zkl_member *member, enum zkl_job_kind kind)
{
    struct zkl_learner *learner = member->learner;
    if (kind == ZKL_JOB_TRUNCATE && member->held.zxid != learner->synced_to) {
        learner->diverged = true;
        request_snapshot(member,
                         "cannot truncate the transaction log as it requests (the zxid is missing "
                         "here, or committed transactions would be lost); requesting a full "
                         "snapshot");
        return NULL;
    }
    if (kind == ZKL_JOB_RENEW) zkl_repair_end(member);
    const char *fault = learner->phase == ZKL_SYNCING ? zkl_repair_reason(member) : NULL;
    if (fault != NULL) {
        request_snapshot(member, fault);
        return NULL;
    }
    if (kind == ZKL_JOB_EPOCHS && learner->phase == ZKL_INTRODUCED) {
        say_epoch(member, member->held.current_epoch);
    } else if (kind == ZKL_JOB_EPOCHS) {
        hold(member);
    }
    learner->channel->heard_ms = member->clock.now_ms; /* nothing was read meanwhile */
    return learner->channel;
}

struct zkl_channel *zkl_learner_done(struct zkl_member *member, enum zkl_job_kind kind)
{
    if (kind != ZKL_JOB_APPEND) return go_on(member, kind);
    zkl_learner_acknowledge(member);
    zkl_repair_check(member);
    return NULL;
}

/* --- bytes in ------------------------------------------------------------------------------------ */

#define IN(phase) (1U << (phase))
static const unsigned heard_in[] = {
    [ZKL_PACKET_LEADER_INFO] = IN(ZKL_INTRODUCED),
    [ZKL_PACKET_DIFF] = IN(ZKL_ASKING),
    [ZKL_PACKET_TRUNC] = IN(ZKL_ASKING),
    [ZKL_PACKET_SNAP] = IN(ZKL_ASKING),
    [ZKL_PACKET_NEW_LEADER] = IN(ZKL_SYNCING),
    [ZKL_PACKET_UP_TO_DATE] = IN(ZKL_HOLDING),
    [ZKL_PACKET_PROPOSAL] = IN(ZKL_SYNCING) | IN(ZKL_HOLDING) | IN(ZKL_SERVING),
    [ZKL_PACKET_COMMIT] = IN(ZKL_SYNCING) | IN(ZKL_HOLDING) | IN(ZKL_SERVING),
    [ZKL_PACKET_INFORM] = IN(ZKL_SYNCING) | IN(ZKL_HOLDING) | IN(ZKL_SERVING),
    [ZKL_PACKET_COMMIT_AND_ACTIVATE] = IN(ZKL_SYNCING) | IN(ZKL_HOLDING) | IN(ZKL_SERVING),
    [ZKL_PACKET_INFORM_AND_ACTIVATE] = IN(ZKL_SYNCING) | IN(ZKL_HOLDING) | IN(ZKL_SERVING),
    [ZKL_PACKET_PING] = IN(ZKL_SYNCING) | IN(ZKL_HOLDING) | IN(ZKL_SERVING),
    [ZKL_PACKET_REVALIDATE] = IN(ZKL_SERVING),
    [ZKL_PACKET_SYNC] = IN(ZKL_SERVING),
};
enum { TYPES = sizeof heard_in / sizeof heard_in[0] };

/* A hole at the end of an epoch leaves no gap in the zxids, but the leader's vote may lie in it. */
static bool skips_leader_vote(const struct zkl_member *member, const struct zkl_packet *packet)
{
    int64_t voted = zkl_election_leader_zxid(member);
    bool goes_on = packet->type == ZKL_PACKET_NEW_LEADER || packet->type == ZKL_PACKET_PROPOSAL;
    return goes_on && (voted & UINT32_MAX) != 0 && voted < packet->zxid &&
           zkl_server_last_zxid(member->server) < voted;
}

/* A gap is found before it reaches the log. Digests are checked in go_on, once the whole DIFF is
 * applied: only then is a tree from a fuzzy snapshot exact. */
static bool abandons_diff(struct zkl_member *member, const struct zkl_packet *packet)
{
    struct zkl_learner *learner = member->learner;
    if (learner->phase != ZKL_SYNCING || learner->by_snapshot) return false;
    learner->has_gap = zkl_learner_finds_gap(member, packet) || skips_leader_vote(member, packet);
    return learner->has_gap;
}

static void on_packet(struct zkl_member *member, const struct zkl_packet *packet)
{
    int32_t type = packet->type;
    if (type == ZKL_PACKET_IDENTITY && member->learner->phase == ZKL_SERVING) {
        zkl_identity_hear_leader(member->learner->channel, packet->data);
        return;
    }
    if (type < 0 || type >= TYPES || (heard_in[type] & IN(member->learner->phase)) == 0) {
        zkl_member_refuse(member, "what it sent does not belong there");
        return;
    }
    if (abandons_diff(member, packet)) {
        ask_disk(member, ZKL_JOB_EPOCHS, member->held); /* only waits for the log; see go_on */
        return;
    }
    switch (type) {
    case ZKL_PACKET_LEADER_INFO:
        on_leader_info(member, packet);
        break;
    case ZKL_PACKET_DIFF:
    case ZKL_PACKET_TRUNC:
    case ZKL_PACKET_SNAP:
        on_sync(member, packet);
        break;
    case ZKL_PACKET_NEW_LEADER:
        on_new_leader(member, packet);
        break;
    case ZKL_PACKET_UP_TO_DATE:
        on_up_to_date(member);
        break;
    default:
        zkl_learner_hear(member, packet);
        zkl_repair_check(member);
    }
}

/* Whether the packets up to NEWLEADER can be taken. They are then taken in one call, so that the
 * list is the disk's next job. */
static bool has_leaders_list(struct zkl_member *member, struct zkl_slice input)
{
    struct zkl_slice list;
    if (!zkl_learner_find_list(member, input, &list)) {
        if (member->learner->looked_at >= ZKL_LOOKAHEAD_SIZE_MAX) {
            request_snapshot(member, "it sent more than 1 GiB of transactions to synchronize this "
                                     "server; requesting a full snapshot");
        }
        return false;
    }
    if (!member->learner->has_snapshot) return true;
    if (zkl_lists_precede_snapshot(member, list)) {
        store_snapshot(member);
    } else {
        zkl_member_refuse(member, "its member list is invalid or too large");
    }
    return false;
}

size_t zkl_learner_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size)
{
    struct zkl_member *member = channel->member;
    const struct zkl_learner *learner = member->learner;
    struct zkl_packet packet;
    if (learner->phase != ZKL_SERVING) zkl_learner_hear_bytes(member, size);
    if (learner->phase == ZKL_RECEIVING) return receive(member, bytes, size);
    if (learner->phase == ZKL_SYNCING && learner->looks_ahead &&
        !has_leaders_list(member, (struct zkl_slice) { bytes, size })) {
        return 0;
    }
    size_t packet_size = zkl_learner_read(member, bytes, size, &packet);
    if (packet_size == 0) {
        zkl_learner_hear_bytes(member, size);
    } else if (!zkl_learner_hear_life(member, &packet)) {
        on_packet(member, &packet);
    }
    return packet_size;
}

/* --- time ------------------------------------------------------------------------------------------ */

/* When the leader is given up, unless something is heard before. */
static int64_t patience_end(const struct zkl_member *member)
{
    const struct zkl_learner *learner = member->learner;
    const struct zkl_member_options *options = &member->options;
    if (learner->channel == NULL || learner->channel->paused) return ZKL_NEVER;
    /* Before it serves it may be waiting for others, who receive its tree. */
    int32_t ticks = learner->phase == ZKL_SERVING ? options->sync_limit : options->init_limit;
    return learner->channel->heard_ms + zkl_member_ticks(member, ticks);
}

/* When a request of our clients has waited so long for its transaction that none will come. */
static int64_t answer_end(const struct zkl_member *member)
{
    if (member->learner->phase != ZKL_SERVING) return ZKL_NEVER;
    int64_t oldest_ms = zkl_server_forwarded_ms(member->server);
    if (oldest_ms == ZKL_NEVER) return ZKL_NEVER;
    return oldest_ms + 2 * zkl_member_ticks(member, member->options.sync_limit);
}

/* When active sessions are reported unasked: on a slow link, the leader's pings are late too. */
static int64_t touches_due(const struct zkl_member *member)
{
    if (member->learner->phase != ZKL_SERVING || !zkl_server_has_late_touches(member->server))
        return ZKL_NEVER;
    return member->learner->touches_sent_ms + member->options.tick_time_ms / 10;
}

int64_t zkl_learner_deadline(const struct zkl_member *member)
{
    if (member->learner->leaves) return member->learner->leave_ms;
    int64_t due_ms = zkl_earlier(member->learner->retry_ms, touches_due(member));
    return zkl_earlier(zkl_earlier(due_ms, designated_end(member)),
                       zkl_earlier(patience_end(member), answer_end(member)));
}

void zkl_learner_tick(struct zkl_member *member)
{
    int64_t now_ms = member->clock.now_ms;
    if (member->learner->retry_ms <= now_ms) dial(member);
    zkl_repair_check(member); /* a commit may have waited for the member list to be stored */
    zkl_learner_report_list(member);
    if (member->learner->leaves) {
        zkl_learner_depart(member);
    } else if (designated_end(member) <= now_ms) {
        zkl_member_leave(member, "a reconfig has designated it, but it does not lead");
    } else if (patience_end(member) <= now_ms) {
        zkl_member_leave(member, member->learner->phase == ZKL_SERVING
                                     ? "no response within syncLimit"
                                     : "no response within initLimit");
    } else if (answer_end(member) <= now_ms) {
        zkl_member_leave(member, "a forwarded request got no reply within twice syncLimit");
    } else if (member->learner->phase == ZKL_SERVING) {
        if (member->relay != NULL) {
            zkl_relay_forward(member);
        } else {
            zkl_learner_forward(member);
        }
        if (touches_due(member) <= now_ms) zkl_learner_tell_touched(member, 0);
        zkl_identity_tell(member->learner->channel);
    }
}

const char *zkl_learner_phase(const struct zkl_member *member)
{
    static const char *const names[] = {
        [ZKL_CALLING] = "connecting",  [ZKL_INTRODUCED] = "connecting", [ZKL_ASKING] = "connecting",
        [ZKL_RECEIVING] = "receiving", [ZKL_SYNCING] = "syncing",       [ZKL_HOLDING] = "syncing",
        [ZKL_SERVING] = "serving",
    };
    return names[member->learner->phase];
}
