/* The identity of an ensemble: a random number that each member stores beside its data, so that a
 * member with another ensemble's disk is recognized and neither votes, leads nor serves.
 *
 * A leader proposes a value, and establishes it only after EVERY server in its member list has
 * stored it. Only established values are compared, and a member never replaces one. So the listed
 * members cannot have two: a quorum would not be enough, because Apache ZooKeeper and emptied disks
 * forget the value. A leader without an established value proposes that of a learner.
 *
 * It travels after the last field of a vote and of FOLLOWERINFO, where other implementations do not
 * look, and in ZKL_PACKET_IDENTITY, which only those receive that have sent it. */
#ifndef ZKLUA_ENSEMBLE_IDENTITY_H
#define ZKLUA_ENSEMBLE_IDENTITY_H

#include "base/words.h"
#include "zklua/ensemble.h"

#define ZKL_IDENTITY_SIZE 16 /* encoded: a tag, the state, the value */

struct zkl_own_identity {
    struct zkl_ensemble_id now;
    bool changed; /* since the disk was last given it */
    bool saving;
};

/* The identities sent and received on a channel. */
struct zkl_peer_identity {
    bool supported; /* the peer has sent one, if only ZKL_IDENTITY_NONE */
    bool stored;    /* a learner has reported that `heard` is on its disk */
    struct zkl_ensemble_id heard, told;
};

static inline bool zkl_identity_is_final(struct zkl_ensemble_id identity)
{
    return identity.state == ZKL_IDENTITY_ESTABLISHED || identity.state == ZKL_IDENTITY_FOREIGN;
}
static inline bool zkl_ensemble_ids_conflict(struct zkl_ensemble_id a, struct zkl_ensemble_id b)
{
    return zkl_identity_is_final(a) && zkl_identity_is_final(b) && a.value != b.value;
}
static inline bool zkl_ensemble_ids_equal(struct zkl_ensemble_id a, struct zkl_ensemble_id b)
{
    return a.state == b.state && a.value == b.value;
}

/* --- identity.c -------------------------------------------------------------------------------- */

void zkl_identity_set(struct zkl_member *member, uint64_t value, enum zkl_identity_state state);
bool zkl_identity_is_foreign(const struct zkl_member *member);
bool zkl_identity_is_stored(const struct zkl_member *member);
/* false: nothing is to be stored. */
bool zkl_identity_next_job(struct zkl_member *member, struct zkl_job *job);
/* The member's own, in `bytes`. Empty if the driver has given no identity_seed. */
struct zkl_slice zkl_identity_encode(const struct zkl_member *member,
                                     uint8_t bytes[ZKL_IDENTITY_SIZE]);
/* Takes the peer's from the front of `bytes`. false: there is none. */
bool zkl_identity_decode(struct zkl_channel *channel, struct zkl_slice bytes);
/* What the operator of a foreign member has to do. */
void zkl_identity_explain(const struct zkl_member *member, struct zkl_words *words);

/* --- identity_adoption.c ----------------------------------------------------------------------- */

/* `extension` follows the last field of FOLLOWERINFO. Returns why to reject the learner, or NULL. */
const char *zkl_identity_greet_learner(struct zkl_channel *channel, struct zkl_slice extension);
/* ZKL_PACKET_IDENTITY. */
void zkl_identity_hear_learner(struct zkl_channel *channel, struct zkl_slice data);
void zkl_identity_hear_leader(struct zkl_channel *channel, struct zkl_slice data);
/* Sends the member's identity once it is stored, unless the peer has it. */
void zkl_identity_tell(struct zkl_channel *channel);

#endif
