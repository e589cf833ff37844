/* QuorumPacket: all that is said on the quorum port, but for the tree behind a SNAP. Packets follow
 * each other without a length in front. */
#ifndef ZKLUA_ENSEMBLE_PACKET_H
#define ZKLUA_ENSEMBLE_PACKET_H

#include "zklua/wire.h"

enum zkl_packet_type {
    ZKL_PACKET_REQUEST = 1,
    ZKL_PACKET_PROPOSAL = 2,
    ZKL_PACKET_ACK = 3,
    ZKL_PACKET_COMMIT = 4,
    ZKL_PACKET_PING = 5,
    ZKL_PACKET_REVALIDATE = 6,
    ZKL_PACKET_SYNC = 7,
    ZKL_PACKET_INFORM = 8,
    ZKL_PACKET_COMMIT_AND_ACTIVATE = 9,
    ZKL_PACKET_NEW_LEADER = 10,
    ZKL_PACKET_FOLLOWER_INFO = 11,
    ZKL_PACKET_UP_TO_DATE = 12,
    ZKL_PACKET_DIFF = 13,
    ZKL_PACKET_TRUNC = 14,
    ZKL_PACKET_SNAP = 15,
    ZKL_PACKET_OBSERVER_INFO = 16,
    ZKL_PACKET_LEADER_INFO = 17,
    ZKL_PACKET_ACK_EPOCH = 18,
    ZKL_PACKET_INFORM_AND_ACTIVATE = 19,
    ZKL_PACKET_IDENTITY = 0x7a01 /* only between zklua servers: identity.h */
};

/* The zxid of a PING is the leader's last one, or a negated round (leader/rounds.c), which the learner
 * copies into its reply; or the negated version of a list that a follower has stored (reconfig_reply.c). */

/* The zxid of a PING that a leader sends from inside long work. It belongs to no round, so its reply
 * confirms nothing. */
#define ZKL_PING_WORKING INT64_MAX

/* No session has this id. A zklua leader answers a REVALIDATE for it at once, which makes that a probe. */
#define ZKL_SESSION_OF_PROBE (-2)

#define ZKL_QUORUM_PROTOCOL 0x10000
#define ZKL_PACKET_IDS_MAX 1024                /* identities of a request; more are passed over */
#define ZKL_PACKET_IDS_SIZE_MAX (1024 * 1024)  /* and their bytes */

#define ZKL_PACKET_SIZE 20 /* without data and identities */
#define ZKL_NO_DATA ((struct zkl_slice) { NULL, 0 })

struct zkl_packet {
    int32_t type;
    int64_t zxid;
    struct zkl_slice data; /* base NULL: the protocol's null, ZKL_NO_DATA */
    struct zkl_vector ids; /* of zkl_client_id; count -1: null */
};

/* The packet at the front of a stream. *packet_size is its length; 0: it is not whole yet. Slices
 * point into `bytes`. ZKL_E_CORRUPT, ZKL_E_LIMIT: it is none, or longer than `data_max`. Where it has too
 * many identities, or too long ones, it ends before them, and zkl_packet_crowded says so. */
int zkl_packet_read(const uint8_t *bytes, size_t size, size_t data_max, struct zkl_packet *packet,
                    size_t *packet_size);
static inline bool zkl_packet_crowded(const struct zkl_packet *packet)
{
    return packet->ids.count > 0 && packet->ids.base == NULL;
}
/* What is still to come of such identities, which nobody keeps: pass gives how much of `bytes` was it.
 * ZKL_E_CORRUPT: they are none. */
struct zkl_crowd {
    int64_t texts;
    size_t bytes; /* of the one that has begun */
};
struct zkl_crowd zkl_packet_crowd(const struct zkl_packet *packet);
int zkl_packet_pass(struct zkl_crowd *crowd, const uint8_t *bytes, size_t size, size_t *passed);
void zkl_packet_write(struct zkl_writer *writer, const struct zkl_packet *packet);

/* Whether the transaction in a PROPOSAL or an INFORM is of this type. */
bool zkl_payload_is(struct zkl_slice payload, int32_t op);
/* The new member list, if that transaction is a reconfig; otherwise empty. */
struct zkl_slice zkl_payload_list(struct zkl_slice payload);

/* The data of a leader's REVALIDATE: a session id, and whether it is valid. For ZKL_SESSION_OF_NOBODY,
 * the ids of ended sessions follow. A learner that reads them sets the flag in its timeout field. */
#define ZKL_REVALIDATED_SIZE 9
#define ZKL_LIST_ENDED_SESSIONS 1

#endif
