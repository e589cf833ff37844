/* A learner's probes of its leader, and what counts as a sign of life. election/suspicion.c draws
 * the conclusions. */
#include "ensemble/election/for_roles.h"
#include "ensemble/learner/forwarding.h"
#include "ensemble/learner/learner.h"
#include "wire/reader.h"

void zkl_learner_probe(struct zkl_member *member)
{
    const struct zkl_forward probe = { .kind = ZKL_FORWARD_REVALIDATE,
                                       .session_id = ZKL_SESSION_OF_PROBE };
    /* zklua 0.4 would answer that only after its next commit, but not the question for pings. */
    if (!zkl_election_sends_health(member, member->leader_id)) {
        zkl_server_ask_leader(member->server);
        return;
    }
    if (member->learner->probe_pending) return;
    member->learner->probe_pending = true;
    zkl_learner_send(member, &probe);
}

/* Under load, the answer to a probe can be far behind, so commits and a stream that ends inside a
 * packet count, too. A PING or a PROPOSAL does not: a leader that receives nothing still sends those. */
bool zkl_learner_hear_life(struct zkl_member *member, const struct zkl_packet *packet)
{
    if (packet == NULL || (packet->type != ZKL_PACKET_PING && packet->type != ZKL_PACKET_PROPOSAL))
        member->leader_alive_ms = member->clock.now_ms;
    if (packet == NULL || packet->type != ZKL_PACKET_REVALIDATE || !member->learner->probe_pending)
        return false;
    if (packet->data.size < 8 || zkl_load_i64(packet->data.base) != ZKL_SESSION_OF_PROBE)
        return false;
    member->learner->probe_pending = false;
    return true;
}
