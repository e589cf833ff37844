/* Passes what happens on a channel to the role that it is for. member.c calls these.
 *
 * A role's `take` function consumes whole messages at the front of `bytes`, and returns their size.
 * It returns less if more is to come, or if the channel was paused or ended. The memory is the
 * channel's until it returns. */
#ifndef ZKLUA_ENSEMBLE_CHANNELS_H
#define ZKLUA_ENSEMBLE_CHANNELS_H

#include "ensemble/state/state.h"

/* Reports a failed connection attempt to the election or the learner. `why` is static. */
void zkl_channel_dial_failed(struct zkl_member *member, enum zkl_port port, int64_t id,
                             const char *why);
/* NULL: the role that it is for does not want it, or there is no memory. */
struct zkl_channel *zkl_channel_open(struct zkl_member *member, enum zkl_port port, int64_t id,
                                     bool dialled);
/* Passes whole messages, or the end of the connection, to the role that the channel is for. */
void zkl_channel_deliver(struct zkl_channel *channel, const uint8_t *bytes, size_t size);
void zkl_channel_deliver_close(struct zkl_channel *channel);
void zkl_channel_free(struct zkl_channel *channel);
/* Works on what has come meanwhile. */
void zkl_channel_resume(struct zkl_channel *channel);
/* Each tick: continues with the input that earlier turns had no time for. */
void zkl_channels_continue(struct zkl_member *member);
/* Learners that came before the end of the election are taken, or sent away. */
void zkl_channels_elected(struct zkl_member *member);
void zkl_channels_free(struct zkl_member *member);

#endif
