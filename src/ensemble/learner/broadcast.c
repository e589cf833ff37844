/* What a learner and its leader say once the leader's state is here: transactions, pings and
 * answers. learner.h has the phases. */
#include "ensemble/learner/forwarding.h"
#include "ensemble/learner/learner.h"
#include "ensemble/learner/relay.h"
#include "wire/writer.h"

static bool acknowledges(const struct zkl_member *member)
{
    return !member->observer && member->learner->phase >= ZKL_HOLDING;
}

/* --- transactions ------------------------------------------------------------------------------ */

static void acknowledge(struct zkl_member *member, int64_t zxid)
{
    zkl_member_way(member, "ACK", member->leader_id, zxid);
    zkl_channel_say(member->learner->channel, ZKL_PACKET_ACK, zxid, ZKL_NO_DATA);
}

/* Inside an epoch there is no gap; what was held before it began needs no ACK. */
void zkl_learner_acknowledge(struct zkl_member *member)
{
    struct zkl_learner *learner = member->learner;
    if (!acknowledges(member)) return;
    while (learner->acknowledged < member->held.zxid) {
        acknowledge(member, ++learner->acknowledged);
    }
}

enum { ZXID_AT = 12 }; /* in the header of a transaction */

/* An error of nobody, which changes nothing. */
static int learn_nothing(struct zkl_member *member, int64_t zxid)
{
    enum { SIZE = 36 };
    uint8_t payload[SIZE];
    struct zkl_writer writer = { .base = payload, .capacity = sizeof payload };
    bool skipped;
    zkl_write_i64(&writer, 0); /* session */
    zkl_write_i32(&writer, 0); /* xid */
    zkl_write_i64(&writer, zxid);
    zkl_write_i64(&writer, member->clock.wall_ms);
    zkl_write_i32(&writer, ZKL_OP_ERROR);
    zkl_write_i32(&writer, ZKL_CODE_MARSHALLINGERROR);
    return zkl_server_learn(member->server, (struct zkl_slice) { payload, SIZE }, &skipped);
}

/* The zxid that `next` follows if nothing is missing between them. */
static int64_t last_before(const struct zkl_member *member, int64_t next)
{
    int64_t last = zkl_server_last_zxid(member->server), start = next & ~(int64_t)UINT32_MAX;
    return last < start ? start : last;
}

bool zkl_learner_finds_gap(const struct zkl_member *member, const struct zkl_packet *packet)
{
    bool has_transaction = packet->type == ZKL_PACKET_PROPOSAL ||
                           packet->type == ZKL_PACKET_INFORM ||
                           packet->type == ZKL_PACKET_INFORM_AND_ACTIVATE;
    return has_transaction && packet->zxid > last_before(member, packet->zxid) + 1;
}

/* Apache's leaders before 3.9.4 use up a zxid for some requests that they cannot read, and send nothing
 * for it. A log with such a gap would look as if it had lost something, to ours and to later ones of
 * Apache's. A gap in a DIFF may be a real loss, and does not get here: see repair.h. */
static int close_gap(struct zkl_member *member, const struct zkl_packet *packet)
{
    enum { GAP_MAX = 1000000 }; /* more is refused as missing */
    struct zkl_slice data = packet->data;
    int64_t next = packet->zxid;
    int64_t last = last_before(member, next);
    int status = ZKL_OK;
    if (data.size < ZXID_AT + 8 || zkl_load_i64(data.base + ZXID_AT) != next) return ZKL_OK;
    if (next <= last || next - last > GAP_MAX) return ZKL_OK;
    while (status == ZKL_OK && ++last < next) status = learn_nothing(member, last);
    return status;
}

static int learn_transaction(struct zkl_member *member, const struct zkl_packet *packet,
                             bool *skipped)
{
    int status = close_gap(member, packet);
    *skipped = false;
    if (status != ZKL_OK) return status;
    /* Apache's leaders log a `check` that stands alone, and can then not read their log any more. */
    if (zkl_payload_is(packet->data, ZKL_OP_CHECK)) return learn_nothing(member, packet->zxid);
    return zkl_server_learn(member->server, packet->data, skipped);
}

/* false: the leader was left. */
static bool learn(struct zkl_member *member, const struct zkl_packet *packet)
{
    bool skipped;
    if (zkl_epoch_of(packet->zxid) > member->learner->epoch) {
        zkl_member_refuse(member, "a transaction is of an epoch that has not begun");
        return false;
    }
    struct zkl_slice list = zkl_payload_list(packet->data);
    bool has_version = list.size > 0 && zkl_config_version(list) != 0;
    if (list.size > 0 && (!has_version || !zkl_lists_hear_proposed(member, list))) {
        zkl_member_refuse(member, has_version ? zkl_lists_fault(member) : ZKL_LIST_IS_INVALID);
        return false;
    }
    int status = learn_transaction(member, packet, &skipped);
    if (status == ZKL_E_NOMEM) {
        zkl_member_leave(member, "out of memory");
        return false;
    }
    if (status != ZKL_OK) {
        zkl_member_refuse(member, zkl_server_why(member->server));
        return false;
    }
    int64_t last = zkl_server_last_zxid(member->server);
    if (skipped ? packet->zxid > last : packet->zxid != last) {
        zkl_member_refuse(member, "a transaction has another number than its packet");
        return false;
    }
    /* 3.9 gives a request that it cannot read the number before it, and waits for its ACK, too. */
    if (skipped && acknowledges(member) && packet->zxid <= member->held.zxid) {
        acknowledge(member, packet->zxid);
    }
    return true;
}

static void commit(struct zkl_member *member, int64_t zxid)
{
    if (zxid > zkl_server_last_zxid(member->server)) {
        zkl_member_refuse(member, "it commits a transaction that it has not sent");
        return;
    }
    /* A leader without a quorum yet sends its history as committed, too. */
    if (member->learner->phase == ZKL_SERVING) zkl_learner_complete_list(member, zxid);
    zkl_member_commit(member, zxid);
}

/* COMMITANDACTIVATE and INFORMANDACTIVATE begin with the id of the next leader. */
static void on_activate(struct zkl_member *member, const struct zkl_packet *packet)
{
    enum { ID_SIZE = 8 };
    struct zkl_packet rest = *packet;
    if (packet->data.size < ID_SIZE) {
        zkl_member_refuse(member, "what it sent does not belong there");
        return;
    }
    rest.data = (struct zkl_slice) { packet->data.base + ID_SIZE, packet->data.size - ID_SIZE };
    bool informs = packet->type == ZKL_PACKET_INFORM_AND_ACTIVATE;
    zkl_member_way(member, informs ? "INFORM" : "COMMIT", member->leader_id, packet->zxid);
    if (informs && !learn(member, &rest)) return;
    if (packet->zxid <= zkl_server_last_zxid(member->server)) {
        zkl_learner_activate(member, packet->zxid, zkl_load_i64(packet->data.base));
    }
    commit(member, packet->zxid);
}

/* --- answers -------------------------------------------------------------------------------------- */

static void on_revalidate(struct zkl_member *member, struct zkl_slice data)
{
    if (data.size < ZKL_REVALIDATED_SIZE) {
        zkl_member_refuse(member, "what it says of a session is too short");
        return;
    }
    int64_t session_id = zkl_load_i64(data.base);
    bool valid = data.base[ZKL_REVALIDATED_SIZE - 1] != 0;
    if (session_id == ZKL_SESSION_OF_NOBODY) {
        for (size_t at = ZKL_REVALIDATED_SIZE; at + sizeof(int64_t) <= data.size;
             at += sizeof(int64_t)) {
            zkl_server_not_renewed(member->server, zkl_load_i64(data.base + at));
        }
    }
    if (member->relay != NULL && session_id != 0 && zkl_relay_answer(member, session_id, valid))
        return;
    zkl_server_revalidated(member->server, session_id, valid, member->clock);
}

static void on_synced(struct zkl_member *member)
{
    if (member->relay != NULL && zkl_relay_answer(member, 0, false)) return;
    zkl_server_synced(member->server, member->clock);
}

static void on_ping(struct zkl_member *member, int64_t zxid)
{
    /* The first thing that a leader hears after NEWLEADER has to be its ACK. */
    if (member->learner->phase < ZKL_HOLDING) return;
    zkl_learner_tell_touched(member, zxid);
}

/* As in Apache ZooKeeper, the packets of a synchronization and the commit of a reconfig do not count. */
static void count_received(struct zkl_member *member, const struct zkl_packet *packet)
{
    if (member->learner->phase != ZKL_SERVING) return;
    if (packet->type == ZKL_PACKET_PROPOSAL) {
        zkl_quorum_count(member->server, ZKL_COUNT_PROPOSALS_RECEIVED);
        zkl_timing_transaction(member, ZKL_UNTIL_PROPOSAL, packet->data);
    } else if (packet->type == ZKL_PACKET_COMMIT || packet->type == ZKL_PACKET_INFORM) {
        zkl_quorum_count(member->server, ZKL_COUNT_COMMITS_RECEIVED);
    }
}

void zkl_learner_hear(struct zkl_member *member, const struct zkl_packet *packet)
{
    count_received(member, packet);
    switch (packet->type) {
    case ZKL_PACKET_PROPOSAL:
        zkl_member_way(member, "PROPOSAL", member->leader_id, packet->zxid);
        learn(member, packet);
        break;
    case ZKL_PACKET_COMMIT:
        zkl_member_way(member, "COMMIT", member->leader_id, packet->zxid);
        commit(member, packet->zxid);
        break;
    case ZKL_PACKET_INFORM:
        zkl_member_way(member, "INFORM", member->leader_id, packet->zxid);
        if (learn(member, packet)) commit(member, packet->zxid);
        break;
    case ZKL_PACKET_COMMIT_AND_ACTIVATE:
    case ZKL_PACKET_INFORM_AND_ACTIVATE:
        on_activate(member, packet);
        break;
    case ZKL_PACKET_PING: on_ping(member, packet->zxid); break;
    case ZKL_PACKET_SYNC:
        on_synced(member);
        break;
    case ZKL_PACKET_REVALIDATE: on_revalidate(member, packet->data); break;
    }
}
