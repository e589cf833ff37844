/* The leader as the rest of the member sees it. channels.h describes `take`. */
#ifndef ZKLUA_ENSEMBLE_LEADER_ROLE_H
#define ZKLUA_ENSEMBLE_LEADER_ROLE_H

#include "ensemble/state/state.h"

bool zkl_leader_begin(struct zkl_member *member);
void zkl_leader_free(struct zkl_member *member);
bool zkl_leader_connected(struct zkl_channel *channel);
/* An observer's request that only the leader can decide. It points into the bytes that were taken. */
struct zkl_relayed {
    struct zkl_following *observer; /* left as it is if the packet was no such request */
    struct zkl_forward forward;
};
/* `relayed` is NULL at a leader, which decides such requests itself. */
size_t zkl_leader_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size,
                       struct zkl_relayed *relayed);
/* Nothing waits on this channel: the next frames, made of the history, into channel->output. */
void zkl_leader_fill(struct zkl_channel *channel);
void zkl_leader_closed(struct zkl_channel *channel);
/* false: a reconfig or the pace of writes holds the next transaction back. */
bool zkl_leader_may_log(struct zkl_member *member);
/* The disk has been given it just now. */
void zkl_leader_logged(struct zkl_member *member, const struct zkl_logged *logged);
void zkl_leader_holds(struct zkl_member *member, int64_t zxid);  /* its disk has all up to it now */
enum zkl_leader_outcome {
    ZKL_LEADER_TICKED,
    ZKL_LEADER_HEARS_TOO_FEW /* it has stepped down, and its election connections may be one-way */
};
/* Each turn: quorums, syncs, pings, deadlines. */
enum zkl_leader_outcome zkl_leader_tick(struct zkl_member *member);
int64_t zkl_leader_deadline(const struct zkl_member *member);
void zkl_leader_show_life(struct zkl_member *member);     /* for zkl_member_interrupt */
bool zkl_leader_gathers(const struct zkl_member *member); /* no quorum has come yet */
bool zkl_leader_has_writes_in_flight(const struct zkl_member *member);
/* Whether the connected voters are a quorum without this leader. */
bool zkl_leader_is_replaceable(const struct zkl_member *member);
const char *zkl_leader_phase(const struct zkl_member *member);
void zkl_leader_count(const struct zkl_member *member, struct zkl_member_status *status);

#endif
