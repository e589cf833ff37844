/* A learner's probes of its leader, and what counts as a sign of life. election/suspicion.c draws
 * the conclusions. */
#include "ensemble/election/for_roles.h"
#include "ensemble/learner/forwarding.h"
#include "ensemble/learner/learner.h"
#include "wire/reader.h"

enum { STREAM_SIZE_MIN = 16 * 1024 }; /* of proposals, or of one incomplete packet */

void zkl_learner_probe(struct zkl_member *member)
{
    const struct zkl_forward probe = { .kind = ZKL_FORWARD_REVALIDATE,
                                       .session_id = ZKL_SESSION_OF_PROBE };
    /* A leader that is not known to run zklua gets the question that a held ping asks instead. */
    if (!zkl_election_sends_health(member, member->leader_id)) {
        zkl_server_ask_leader(member->server);
        return;
    }
    if (member->learner->probe_pending) {
        /* The answer may wait behind a large proposal, and the leader must not take that for silence. */
        if (member->clock.now_ms - member->leader_alive_ms < member->options.failover_delay_ms)
            zkl_learner_show_life(member);
        return;
    }
    member->learner->probe_pending = true;
    zkl_learner_send(member, &probe);
}

/* A PING that reports no session. Apache's leaders need its data to be empty rather than null. */
void zkl_learner_show_life(struct zkl_member *member)
{
    if (member->learner->phase != ZKL_SERVING || member->learner->channel == NULL) return;
    zkl_channel_say(member->learner->channel, ZKL_PACKET_PING, 0, zkl_text(""));
}

/* Under load, the answer to a probe can be far behind, so other packets count, too. A leader that
 * receives nothing still sends a PING or a PROPOSAL, but TCP lets it send only a few. */
static bool shows_life(struct zkl_learner *learner, const struct zkl_packet *packet)
{
    int32_t type = packet->type;
    if (learner->phase != ZKL_SERVING) return true;
    if (type == ZKL_PACKET_PING && packet->zxid == ZKL_PING_WORKING) return true;
    if (type != ZKL_PACKET_PING && type != ZKL_PACKET_PROPOSAL) return true;
    if (type == ZKL_PACKET_PROPOSAL) learner->proposed_size += ZKL_PACKET_SIZE + packet->data.size;
    return learner->proposed_size >= STREAM_SIZE_MIN;
}

void zkl_learner_hear_bytes(struct zkl_member *member, size_t size)
{
    if (member->learner->phase != ZKL_SERVING || size >= STREAM_SIZE_MIN)
        member->leader_alive_ms = member->clock.now_ms;
}

bool zkl_learner_hear_life(struct zkl_member *member, const struct zkl_packet *packet)
{
    struct zkl_learner *learner = member->learner;
    if (shows_life(learner, packet)) {
        member->leader_alive_ms = member->clock.now_ms;
        learner->proposed_size = 0;
    }
    if (packet->type != ZKL_PACKET_REVALIDATE || !learner->probe_pending) return false;
    if (packet->data.size < 8 || zkl_load_i64(packet->data.base) != ZKL_SESSION_OF_PROBE)
        return false;
    learner->probe_pending = false;
    return true;
}
