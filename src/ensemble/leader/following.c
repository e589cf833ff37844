/* One learner, as its leader sees it: what it says, and how far that brings it. Nothing of it is
 * trusted; who says something else than its stage has to is closed, and may join again. */
#include "ensemble/leader/leader.h"

#include "base/memory.h"
#include "ensemble/protocol/auth_packet.h"
#include "ensemble/protocol/notice.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum { REQUEST_HEAD_SIZE = 16, TOUCHED_SIZE = 12 };

/* --- its life --------------------------------------------------------------------------------- */

bool zkl_leader_connected(struct zkl_channel *channel)
{
    struct zkl_member *member = channel->member;
    struct zkl_leader *leader = member->master;
    struct zkl_following *following = zkl_allocate(&member->allocator, sizeof *following);
    if (following == NULL) return false;
    *following = (struct zkl_following) { .channel = channel, .since_ms = member->clock.now_ms };
    zkl_buffer_init(&following->answers, &member->allocator);
    zkl_buffer_init(&following->pings.ended, &member->allocator);
    zkl_list_push(&leader->learners, &following->link);
    channel->part = following;
    return true;
}

void zkl_following_free(struct zkl_following *following)
{
    struct zkl_member *member = following->channel->member;
    zkl_list_remove(&following->link);
    zkl_buffer_free(&following->answers);
    zkl_buffer_free(&following->pings.ended);
    zkl_release(&member->allocator, following, sizeof *following);
}

static void refuse(struct zkl_following *following, const char *why)
{
    zkl_channel_end(following->channel, ZKL_MEMBER_REFUSED, why);
}

void zkl_leader_closed(struct zkl_channel *channel)
{
    struct zkl_following *following = channel->part;
    if (!channel->ending && channel->id != ZKL_NO_SERVER) {
        bool is_later = following->stage == ZKL_TOLD &&
                        following->epoch > channel->member->master->epoch;
        zkl_member_tell(channel->member, ZKL_MEMBER_LOST, channel->id, 0,
                        is_later ? "it has accepted a later epoch; check whether its data belongs "
                                   "to another ensemble"
                                 : "closed by peer");
    }
    zkl_following_departs(following);
    zkl_leader_note_departure(following);
    channel->part = NULL;
    zkl_following_free(following);
}

/* --- from stage to stage ---------------------------------------------------------------------- */

static void tell_epoch(struct zkl_following *following)
{
    static const uint8_t version[] = { 0, 1, 0, 0 }; /* ZKL_QUORUM_PROTOCOL */
    zkl_channel_say(following->channel, ZKL_PACKET_LEADER_INFO,
                    zkl_epoch_start(following->channel->member->master->epoch),
                    (struct zkl_slice) { version, sizeof version });
    zkl_following_enter(following, ZKL_TOLD);
}

static void go_live(struct zkl_following *following)
{
    struct zkl_channel *channel = following->channel;
    struct zkl_leader *leader = channel->member->master;
    following->number = zkl_epoch_start(leader->epoch) + ++leader->live_count;
    following->patience = (struct zkl_patience) { following->acked, channel->member->clock.now_ms };
    zkl_channel_say(following->channel, ZKL_PACKET_UP_TO_DATE, -1, ZKL_NO_DATA);
    zkl_following_enter(following, ZKL_LIVE);
    zkl_member_tell(channel->member, ZKL_MEMBER_LEARNER, channel->id, following->proposed, NULL);
}

void zkl_following_advance(struct zkl_following *following)
{
    const struct zkl_leader *leader = following->channel->member->master;
    if (following->channel->ending) return;
    if (following->stage == ZKL_INTRODUCED && leader->phase >= ZKL_PROMISING) {
        tell_epoch(following);
    } else if (following->stage == ZKL_PROMISED && leader->phase >= ZKL_SYNCING) {
        zkl_leader_sync(following);
    } else if (following->stage == ZKL_HOLDS && leader->phase >= ZKL_OPENING &&
               following->committed <= leader->committed) {
        /* It may have come with more than is committed, and would show that to its clients. */
        go_live(following);
    }
}

/* --- how it joins ----------------------------------------------------------------------------- */

/* Somebody else of this id is connected. One that still speaks stays; one that is silent has died
 * without a word, and has come again. */
static bool replace_older(struct zkl_following *following, int64_t id, bool observer)
{
    const struct zkl_member *member = following->channel->member;
    const struct zkl_leader *leader = member->master;
    for (struct zkl_following *other = NULL; (other = zkl_next_of(leader, other));) {
        if (other->channel->id != id || other->channel->ending) continue;
        bool new_role = member->options.reconfig_enabled && other->observer != observer;
        if (!new_role &&
            member->clock.now_ms - other->channel->heard_ms < member->options.tick_time_ms) {
            return false;
        }
        zkl_channel_end(other->channel, ZKL_MEMBER_LOST,
                        "replaced by a new connection from the same server");
    }
    return true;
}

static const char *find_fault(const struct zkl_following *following, int64_t id, int64_t epoch,
                              int64_t config_version)
{
    const struct zkl_member *member = following->channel->member;
    if (id < 0 || id > ZKL_SERVER_ID_MAX) return "invalid server id";
    if (id == member->options.id)
        return "it has the same myid as this server; give each server a "
               "unique myid";
    if (epoch < 0 || epoch - member->held.accepted_epoch > ZKL_EPOCH_STEP_MAX) {
        return "invalid accepted epoch: the acceptedEpoch file is corrupt on that server or on "
               "this one";
    }
    /* A later list arrives in the learner's next election message: then the learner is accepted, or
     * this leader steps down. */
    if (zkl_is_reconfigured(config_version) &&
        config_version > zkl_lists_committed(member)->version) {
        return "its member list is newer than any that this leader has seen";
    }
    return NULL;
}

static void introduce(struct zkl_following *following, const struct zkl_packet *packet)
{
    struct zkl_channel *channel = following->channel;
    bool observer = packet->type == ZKL_PACKET_OBSERVER_INFO;
    if (!observer && packet->type != ZKL_PACKET_FOLLOWER_INFO) {
        refuse(following, "invalid handshake on the quorum port");
        return;
    }
    if (!observer && channel->member->relay != NULL) {
        refuse(following, "only observers may connect to observerMasterPort");
        return;
    }
    /* Who says less than his id is older than ZooKeeper 3.4. */
    struct zkl_reader reader = { packet->data.base, packet->data.base + packet->data.size, false };
    int64_t id = zkl_read_i64(&reader), epoch = zkl_epoch_of(packet->zxid), config_version = 0;
    if (reader.failed) id = ZKL_NO_SERVER;
    if (zkl_reader_left(&reader) >= 12) {
        zkl_read_i32(&reader);
        config_version = zkl_read_i64(&reader);
    }
    const char *fault = find_fault(following, id, epoch, config_version);
    if (fault == NULL) {
        fault = zkl_identity_greet_learner(
            channel, (struct zkl_slice) { reader.at, zkl_reader_left(&reader) });
    }
    if (fault == NULL && !replace_older(following, id, observer))
        fault = "another connected server has the same id";
    if (fault != NULL) {
        refuse(following, fault);
        return;
    }
    channel->id = id;
    following->epoch = epoch;
    following->observer = observer;
    zkl_following_enter(following, ZKL_INTRODUCED);
    zkl_following_advance(following);
}

/* While the quorum gathers that makes our history the ensemble's, nobody's may be newer: then he
 * should lead. Afterwards what is newer has not been committed, and he will be cut. */
static const char *find_newer(const struct zkl_following *following, int64_t epoch, int64_t zxid)
{
    const struct zkl_member *member = following->channel->member;
    const struct zkl_leader *leader = member->master;
    int64_t own = member->held.current_epoch, start = zkl_epoch_start(leader->epoch);
    if (zxid > (leader->logged > start ? leader->logged : start)) {
        if (member->relay != NULL) return "it has newer data than this follower";
        return "it has transactions that no leader proposed; check whether its data belongs to "
               "another ensemble";
    }
    if (leader->phase != ZKL_PROMISING || epoch < own) return NULL;
    /* It gives way in an election, and the proposed list may need it. What a server that is being
     * added or has no weight has acknowledged, the active list's quorum has, too. */
    if (member->options.reconfig_enabled &&
        !zkl_config_may_lead(member->config, following->channel->id)) {
        return NULL;
    }
    return epoch > own || zxid > leader->before ? "it has newer data than this leader" : NULL;
}

static void promise(struct zkl_following *following, const struct zkl_packet *packet)
{
    if (packet->type != ZKL_PACKET_ACK_EPOCH || packet->data.size < 4) {
        refuse(following, "protocol error: it did not acknowledge the epoch");
        return;
    }
    int32_t epoch = zkl_load_i32(packet->data.base); /* -1: it has accepted this one before */
    const char *newer = find_newer(following, epoch, packet->zxid);
    if (newer != NULL) {
        if (zkl_following_votes(following)) following->channel->member->master->is_behind = true;
        refuse(following, newer);
        return;
    }
    following->zxid = packet->zxid;
    following->promised = epoch >= 0 && packet->zxid >= 0; /* a zxid of -1: it has no data at all */
    zkl_following_enter(following, ZKL_PROMISED);
    zkl_following_advance(following);
}

/* --- what it says later ----------------------------------------------------------------------- */

/* Followers of 3.8 acknowledge also what was sent before NEWLEADER, and in any order with that. */
static void acknowledge(struct zkl_following *following, int64_t zxid)
{
    struct zkl_channel *channel = following->channel;
    int64_t start = zkl_epoch_start(channel->member->master->epoch);
    if (zxid == start) { /* NEWLEADER's, and once more when it is up to date */
        if (following->stage != ZKL_ASKED) return;
        following->acked = following->proposed;
        zkl_following_enter(following, ZKL_HOLDS);
        zkl_following_sample_syncs(following);
        zkl_following_advance(following);
    } else if (zxid > following->proposed) {
        refuse(following, "protocol error: it acknowledged a transaction that was not sent to it");
    } else if (zxid > following->acked) {
        following->acked = zxid;
        zkl_member_way(channel->member, "ACK", channel->id, zxid);
    }
}

static void touch(struct zkl_following *following, struct zkl_slice data)
{
    struct zkl_member *member = following->channel->member;
    int64_t count = (int64_t)(data.size / TOUCHED_SIZE);
    if (count > 0) zkl_member_way(member, "TOUCHED", following->channel->id, count);
    for (const uint8_t *at = data.base; data.size >= TOUCHED_SIZE; data.size -= TOUCHED_SIZE) {
        zkl_learner_pings_touch(following, zkl_load_i64(at), zkl_load_i32(at + 8));
        at += TOUCHED_SIZE;
    }
}

void zkl_following_reply(struct zkl_following *following, struct zkl_answer reply)
{
    struct zkl_buffer *answers = &following->answers;
    if (zkl_buffer_size(answers) >= ZKL_LEARNER_ANSWERS_MAX * sizeof reply) {
        refuse(following, "it sends requests faster than it reads the replies");
    } else if (zkl_buffer_append(answers, &reply, sizeof reply)) {
        zkl_channel_show(following->channel);
    } else {
        zkl_channel_end(following->channel, ZKL_MEMBER_LOST, "out of memory");
    }
}

static void revalidate(struct zkl_following *following, struct zkl_slice data,
                       struct zkl_relayed *relayed)
{
    const struct zkl_member *member = following->channel->member;
    if (data.size < TOUCHED_SIZE) {
        refuse(following, "protocol error: invalid session revalidation request");
        return;
    }
    int64_t session_id = zkl_load_i64(data.base);
    if (session_id != ZKL_SESSION_OF_PROBE && session_id != ZKL_SESSION_OF_NOBODY)
        zkl_quorum_count(member->server, ZKL_COUNT_REVALIDATIONS);
    if (relayed != NULL) {
        relayed->observer = following;
        relayed->forward = (struct zkl_forward) { .kind = ZKL_FORWARD_REVALIDATE,
                                                  .session_id = session_id,
                                                  .timeout_ms = zkl_load_i32(data.base + 8) };
        return;
    }
    if (session_id == ZKL_SESSION_OF_PROBE) {
        uint8_t answer[ZKL_REVALIDATED_SIZE] = { 0 };
        following->probes = true;
        zkl_store_i64(answer, session_id);
        zkl_channel_say(following->channel, ZKL_PACKET_REVALIDATE, -1,
                        (struct zkl_slice) { answer, sizeof answer });
        return;
    }
    if (session_id == ZKL_SESSION_OF_NOBODY) {
        zkl_learner_pings_ask(following, zkl_load_i32(data.base + 8));
        return;
    }
    int64_t id = following->channel->id;
    if (zkl_server_log_move(member->server, id, session_id, member->clock) != ZKL_OK) {
        zkl_channel_end(following->channel, ZKL_MEMBER_LOST, zkl_server_shortage(member->server));
        return;
    }
    bool valid = zkl_server_revalidate(member->server, zkl_learner_number(id), session_id,
                                       zkl_load_i32(data.base + 8), member->clock);
    /* Behind all that the session has asked for elsewhere: its new server must not take the answer
     * to that for one to what is asked there. */
    zkl_following_reply(following,
                        (struct zkl_answer) { zkl_server_last_zxid(member->server), session_id,
                                              valid, ++member->master->round });
}

static void request(struct zkl_following *following, const struct zkl_packet *packet,
                    struct zkl_relayed *relayed)
{
    const struct zkl_member *member = following->channel->member;
    const uint8_t *data = packet->data.base;
    if (packet->data.size < REQUEST_HEAD_SIZE) {
        refuse(following, "protocol error: forwarded request is too short");
        return;
    }
    struct zkl_forward forward = {
        .kind = ZKL_FORWARD_REQUEST,
        .session_id = zkl_load_i64(data),
        .cxid = zkl_load_i32(data + 8),
        .op = zkl_load_i32(data + 12),
        .body = { data + REQUEST_HEAD_SIZE, packet->data.size - REQUEST_HEAD_SIZE },
    };
    if (packet->ids.base != NULL && packet->ids.count > 0) { /* with the count, which stands before it */
        forward.identities = (struct zkl_slice) { packet->ids.base - 4, packet->ids.size + 4 };
    }
    forward.crowded = zkl_packet_crowded(packet);
    if (relayed != NULL) {
        *relayed = (struct zkl_relayed) { following, forward };
        return;
    }
    if (forward.op == ZKL_OP_SYNC) {
        zkl_server_renew(member->server, forward.session_id, member->clock);
        zkl_quorum_note_sync(member->server);
        zkl_following_reply(following,
                            (struct zkl_answer) { .zxid = zkl_server_last_zxid(member->server),
                                                  .round = ++member->master->round });
        return;
    }
    int status = zkl_server_forwarded(member->server, zkl_learner_number(following->channel->id),
                                      &forward, member->clock);
    if (status == ZKL_OK && forward.op == ZKL_OP_RECONFIG) zkl_following_asks_reconfig(following);
    if (status == ZKL_E_NOMEM)
        zkl_channel_end(following->channel, ZKL_MEMBER_LOST, zkl_server_shortage(member->server));
    if (status == ZKL_E_CORRUPT) refuse(following, "protocol error: invalid forwarded request");
}

static void hear(struct zkl_following *following, const struct zkl_packet *packet,
                 struct zkl_relayed *relayed)
{
    bool live = following->stage == ZKL_LIVE;
    switch (packet->type) {
    case ZKL_PACKET_ACK:
        acknowledge(following, packet->zxid);
        return;
    case ZKL_PACKET_IDENTITY:
        zkl_identity_hear_learner(following->channel, packet->data);
        return;
    case ZKL_PACKET_PING:
        if (live) touch(following, packet->data);
        zkl_following_hear_stored(following, packet->zxid);
        zkl_following_hear_ping(following, packet->zxid);
        return;
    case ZKL_PACKET_REQUEST:
    case ZKL_PACKET_REVALIDATE:
        if (!live) {
            refuse(following, "protocol error: request sent before synchronization finished");
        } else if (packet->type == ZKL_PACKET_REQUEST) {
            request(following, packet, relayed);
        } else {
            revalidate(following, packet->data, relayed);
        }
        return;
    default: /* of a later version: Apache's leaders go on, too */
        return;
    }
}

/* Anybody can connect, and what he begins to say is kept until it is whole: so it has to be short. */
static int read_packet(const struct zkl_following *following, struct zkl_slice bytes,
                       struct zkl_packet *packet, size_t *packet_size)
{
    size_t data_max = following->channel->member->options.frame_size_max + ZKL_LEARNER_TOUCHED_MAX;
    if (following->stage >= ZKL_ASKED) {
        return zkl_packet_read(bytes.base, bytes.size, data_max, packet, packet_size);
    }
    if (zkl_auth_packet_begins(bytes.base, bytes.size)) return ZKL_E_CORRUPT;
    int status = zkl_packet_read(bytes.base, bytes.size, ZKL_JOINING_SIZE_MAX, packet, packet_size);
    if (status == ZKL_OK && *packet_size > 0 && zkl_packet_crowded(packet)) return ZKL_E_LIMIT;
    bool waits = status == ZKL_OK && *packet_size == 0;
    return waits && bytes.size > 2 * ZKL_JOINING_SIZE_MAX ? ZKL_E_LIMIT : status;
}

/* Too many identities cost the one who has them his request, and not everybody's way to the leader. */
static size_t pass(struct zkl_following *following, const uint8_t *bytes, size_t size)
{
    size_t passed;
    if (zkl_packet_pass(&following->crowd, bytes, size, &passed) != ZKL_OK) {
        refuse(following, "protocol error: invalid packet");
    }
    return passed;
}

static bool is_crowded(const struct zkl_following *following)
{
    return following->crowd.texts > 0 || following->crowd.bytes > 0;
}

static const char *find_stranger(const uint8_t *bytes, size_t size)
{
    struct zkl_hello hello;
    size_t hello_size;
    if (zkl_auth_packet_begins(bytes, size)) return ZKL_AUTH_UNEXPECTED;
    return zkl_hello_read(bytes, size, &hello, &hello_size) == ZKL_OK
               ? "election handshake on the quorum port; check whether the two ports of a "
                 "server.N entry are swapped"
               : "invalid handshake on the quorum port";
}

size_t zkl_leader_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size,
                       struct zkl_relayed *relayed)
{
    struct zkl_following *following = channel->part;
    if (is_crowded(following)) return pass(following, bytes, size);
    struct zkl_packet packet;
    size_t packet_size;
    int status = read_packet(following, (struct zkl_slice) { bytes, size }, &packet, &packet_size);
    if (status != ZKL_OK) {
        refuse(following, following->stage == ZKL_CONNECTED ? find_stranger(bytes, size)
                          : status == ZKL_E_LIMIT
                              ? "packet too large; set the same jute.maxbuffer on all servers"
                              : "protocol error: invalid packet");
        return 0;
    }
    if (packet_size == 0) return 0;
    if (zkl_packet_crowded(&packet)) following->crowd = zkl_packet_crowd(&packet);
    switch (following->stage) {
    case ZKL_CONNECTED:
        introduce(following, &packet);
        break;
    case ZKL_TOLD:
        promise(following, &packet);
        break;
    case ZKL_INTRODUCED:
    case ZKL_PROMISED:
    case ZKL_WITHOUT_TREE:
    case ZKL_GETS_TREE:
        refuse(following, "protocol error: unexpected packet during synchronization");
        break;
    default:
        hear(following, &packet, relayed);
    }
    return packet_size;
}
