/* See learner_pings.h. */
#include "ensemble/leader/learner_pings.h"

#include "ensemble/leader/leader.h"
#include "wire/writer.h"

void zkl_learner_pings_touch(struct zkl_following *following, int64_t session_id,
                             int32_t timeout_ms)
{
    const struct zkl_member *member = following->channel->member;
    struct zkl_learner_pings *pings = &following->pings;
    if (zkl_server_touch(member->server, session_id, timeout_ms, member->clock)) return;
    uint8_t id[sizeof session_id];
    zkl_store_i64(id, session_id);
    pings->ended_zxid = zkl_server_last_end(member->server);
    if (zkl_buffer_size(&pings->ended) == ZKL_ENDED_SESSIONS_MAX * sizeof id ||
        !zkl_buffer_append(&pings->ended, id, sizeof id)) {
        pings->unlisted_zxid = pings->ended_zxid;
    }
}

void zkl_learner_pings_ask(struct zkl_following *following, int32_t flags)
{
    struct zkl_learner_pings *pings = &following->pings;
    pings->asks = true;
    pings->round = ++following->channel->member->master->round;
    pings->after_zxid = flags & ZKL_LIST_ENDED_SESSIONS ? pings->unlisted_zxid : pings->ended_zxid;
}

/* Learners that did not ask for the list ignore it. */
static void send_answer(struct zkl_channel *channel, const struct zkl_buffer *ended)
{
    size_t list_size = zkl_buffer_size(ended), data_size = ZKL_REVALIDATED_SIZE + list_size;
    struct zkl_writer writer = { .size = ZKL_PACKET_SIZE + data_size };
    if (!zkl_channel_reserve(channel, &writer)) return;
    zkl_write_i32(&writer, ZKL_PACKET_REVALIDATE);
    zkl_write_i64(&writer, -1);
    zkl_write_i32(&writer, (int32_t)data_size);
    zkl_write_i64(&writer, ZKL_SESSION_OF_NOBODY);
    zkl_write_bool(&writer, false);
    if (list_size > 0) zkl_write_raw(&writer, zkl_buffer_start(ended), list_size);
    zkl_write_i32(&writer, -1); /* no identities */
    zkl_channel_wrote(channel, &writer);
}

void zkl_learner_pings_answer(struct zkl_following *following)
{
    struct zkl_learner_pings *pings = &following->pings;
    if (!pings->asks || pings->round > following->channel->member->master->confirmed_round) return;
    if (following->proposed < pings->after_zxid) return;
    pings->asks = false;
    send_answer(following->channel, &pings->ended);
    zkl_buffer_clear(&pings->ended);
}
