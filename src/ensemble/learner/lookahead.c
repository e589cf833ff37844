/* Finds NEWLEADER in a learner's input before the transactions that precede it are taken.
 *
 * A logged transaction raises a member's vote to the epoch of that transaction. The leader of that
 * epoch may have committed a member list that is in no transaction, only in NEWLEADER. A member with
 * that vote and without that list could be elected under the old list, beside the leader of the new
 * one. So the list has to be on disk before the leader's transactions and its snapshot. Apache
 * ZooKeeper's learners keep the same order. */
#include "ensemble/learner/learner.h"

size_t zkl_learner_read(struct zkl_member *member, const uint8_t *bytes, size_t size,
                        struct zkl_packet *packet)
{
    size_t packet_size;
    /* As much as the log takes: the leader's jute.maxbuffer may be a JVM flag that we cannot see. */
    size_t data_max = 2 * (size_t)ZKL_REQUEST_SIZE_LIMIT;
    int status = zkl_packet_read(bytes, size, data_max, packet, &packet_size);
    if (status == ZKL_OK && (packet_size == 0 || !zkl_packet_crowded(packet))) return packet_size;
    zkl_member_refuse(member, "what it sent is no packet, or is longer than 64 MiB");
    return 0;
}

void zkl_learner_look_ahead(struct zkl_member *member)
{
    member->learner->looks_ahead = member->options.reconfig_enabled ||
                                   zkl_lists_committed(member)->version != 0 ||
                                   member->lists.proposed != NULL;
    member->learner->looked_at = 0;
}

bool zkl_learner_find_list(struct zkl_member *member, struct zkl_slice input,
                           struct zkl_slice *list)
{
    struct zkl_learner *learner = member->learner;
    while (learner->looked_at < ZKL_LOOKAHEAD_SIZE_MAX) {
        struct zkl_packet packet;
        size_t size = zkl_learner_read(member, input.base + learner->looked_at,
                                       input.size - learner->looked_at, &packet);
        if (size == 0) return false;
        if (packet.type == ZKL_PACKET_NEW_LEADER) {
            learner->looks_ahead = false;
            *list = packet.data;
            return true;
        }
        learner->looked_at += size;
    }
    return false;
}
