/* See forwarding.h. */
#include "ensemble/learner/forwarding.h"

#include "ensemble/learner/learner.h"
#include "wire/writer.h"

/* Whoever was heard here since that was told last, in as many packets as they need. */
void zkl_learner_tell_touched(struct zkl_member *member, int64_t zxid)
{
    enum { TOUCH_SIZE = 12, TOUCHES = 256 };
    uint8_t touches[TOUCHES * TOUCH_SIZE];
    int64_t session_id;
    int32_t timeout_ms;
    bool more;
    member->learner->touches_sent_ms = member->clock.now_ms;
    do {
        struct zkl_writer writer = { .base = touches, .capacity = sizeof touches };
        more = true;
        while (more && writer.size < writer.capacity) {
            more = zkl_server_next_touched(member->server, &session_id, &timeout_ms);
            if (!more) break;
            zkl_write_i64(&writer, session_id);
            zkl_write_i32(&writer, timeout_ms);
        }
        zkl_channel_say(member->learner->channel, ZKL_PACKET_PING, zxid,
                        (struct zkl_slice) { touches, writer.size });
    } while (more);
}

static void send_request(struct zkl_member *member, const struct zkl_forward *forward)
{
    enum { HEAD_SIZE = 32, HEADER_SIZE = 16 };
    struct zkl_channel *channel = member->learner->channel;
    uint8_t head[HEAD_SIZE], nobody[4];
    struct zkl_writer writer = { .base = head, .capacity = sizeof head };
    zkl_write_i32(&writer, ZKL_PACKET_REQUEST);
    zkl_write_i64(&writer, -1);
    zkl_write_i32(&writer, (int32_t)(HEADER_SIZE + forward->body.size));
    zkl_write_i64(&writer, forward->session_id);
    zkl_write_i32(&writer, forward->cxid);
    zkl_write_i32(&writer, forward->op);
    zkl_store_i32(nobody, -1);
    struct zkl_slice identities = forward->identities;
    if (identities.size == 0) identities = (struct zkl_slice) { nobody, sizeof nobody };
    if (zkl_channel_write(channel, head, sizeof head) &&
        zkl_channel_write(channel, forward->body.base, forward->body.size)) {
        zkl_channel_write(channel, identities.base, identities.size);
    }
}

static void send_revalidate(struct zkl_member *member, const struct zkl_forward *forward)
{
    uint8_t data[12];
    bool is_for_pings = forward->session_id == ZKL_SESSION_OF_NOBODY;
    if (is_for_pings) zkl_learner_tell_touched(member, 0);
    zkl_store_i64(data, forward->session_id);
    zkl_store_i32(data + 8, is_for_pings ? ZKL_LIST_ENDED_SESSIONS : forward->timeout_ms);
    zkl_channel_say(member->learner->channel, ZKL_PACKET_REVALIDATE, -1,
                    (struct zkl_slice) { data, sizeof data });
}

void zkl_learner_send(struct zkl_member *member, const struct zkl_forward *forward)
{
    if (forward->kind == ZKL_FORWARD_REQUEST) {
        /* A client counts its session timeout from an answered sync, which other leaders do not. */
        if (forward->op == ZKL_OP_SYNC) zkl_learner_tell_touched(member, 0);
        send_request(member, forward);
    } else {
        send_revalidate(member, forward);
    }
}

void zkl_learner_forward(struct zkl_member *member)
{
    struct zkl_forward forward;
    while (zkl_server_next_forward(member->server, &forward)) zkl_learner_send(member, &forward);
}
