/* What is said on the election port. Who dials says hello once; then both send notifications, each
 * with its length in front. */
#ifndef ZKLUA_ENSEMBLE_NOTICE_H
#define ZKLUA_ENSEMBLE_NOTICE_H

#include "ensemble/membership/config.h"
#include "zklua/wire.h"

#define ZKL_HELLO_ADDRESS_MAX 2048       /* as Apache's */
#define ZKL_NOTICE_SIZE_MAX (512 * 1024) /* as Apache's */
#define ZKL_ID_ANONYMOUS INT64_MAX       /* an observer that has no id */

#define ZKL_VOTE_NONE INT64_MIN /* in all fields of the vote of who has none */

enum zkl_voter_state { /* as on the wire */
                       ZKL_VOTER_LOOKING,
                       ZKL_VOTER_FOLLOWING,
                       ZKL_VOTER_LEADING,
                       ZKL_VOTER_OBSERVING
};
struct zkl_vote {
    int64_t leader;
    int64_t zxid;  /* the last that it has; -1: its disk is empty, and it abstains */
    int64_t epoch; /* of its history */
};
/* What members tell each other. */
struct zkl_notice {
    enum zkl_voter_state state;
    struct zkl_vote vote; /* for whom; or who leads */
    int64_t round;
};

struct zkl_hello {
    int64_t id;
    struct zkl_slice
        host; /* where its election port is; size 0: it names none that can be called */
    uint16_t port;
};
void zkl_hello_write(struct zkl_writer *writer, int64_t id, struct zkl_slice host, uint16_t port);
/* *hello_size: of what stands in front of the stream; 0: it is not whole yet. Slices point there.
 * ZKL_E_CORRUPT: this is none. */
int zkl_hello_read(const uint8_t *bytes, size_t size, struct zkl_hello *hello, size_t *hello_size);

/* `config` is the member list. `extension` follows it; Apache ZooKeeper ignores that. */
void zkl_notice_write_extended(struct zkl_writer *writer, const struct zkl_notice *notice,
                               struct zkl_slice config, struct zkl_slice extension);
/* Those bytes of a whole notification whose list is `config`. */
struct zkl_slice zkl_notice_extension(struct zkl_slice notice, struct zkl_slice config);

/* The extension consists of tagged blocks of this size. An identity, if any, comes first. */
#define ZKL_HEALTH_SIZE 16

/* What a member adds to each notification for early failover: election/suspicion.c and grace.c. */
struct zkl_health {
    bool asks;         /* the receiver is to reply with its own notification */
    bool lacks_leader; /* the sender has none, suspects its own, or leads without a quorum */
    bool has_mismatch; /* it does not stand, because of a digest mismatch */
    int32_t grace_ms;  /* for so long, members may still answer pings under the leader of */
    int32_t epoch;     /* this epoch */
};
void zkl_health_write(struct zkl_writer *writer, const struct zkl_health *health);
/* false: the extension has none, so the sender is Apache ZooKeeper. */
bool zkl_health_read(struct zkl_slice extension, struct zkl_health *health);

/* As for the hello; ZKL_E_LIMIT: longer than any can be. */
int zkl_notice_read(const uint8_t *bytes, size_t size, struct zkl_notice *notice,
                    struct zkl_slice *config, size_t *notice_size);

#endif
