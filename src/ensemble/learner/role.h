/* A follower or an observer as the rest of the member sees it. channels.h describes `take`. */
#ifndef ZKLUA_ENSEMBLE_LEARNER_ROLE_H
#define ZKLUA_ENSEMBLE_LEARNER_ROLE_H

#include "ensemble/state/state.h"

/* begin makes member->learner, free ends it, with the channels' parts. */
bool zkl_learner_begin(struct zkl_member *member);
void zkl_learner_free(struct zkl_member *member);
bool zkl_learner_connected(struct zkl_channel *channel);
bool zkl_learner_is_connected(const struct zkl_member *member);
void zkl_learner_failed(struct zkl_member *member, const char *why);
size_t zkl_learner_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size);
void zkl_learner_closed(struct zkl_channel *channel);
/* The disk has finished a job. Returns the channel that waited for it, to be resumed; or NULL. */
struct zkl_channel *zkl_learner_done(struct zkl_member *member, enum zkl_job_kind kind);
void zkl_learner_probe(struct zkl_member *member); /* while it serves: asks for a sign of life */
void zkl_learner_show_life(struct zkl_member *member); /* for zkl_member_interrupt */
void zkl_learner_tick(struct zkl_member *member); /* each turn: ACKs, forwards, deadlines */
int64_t zkl_learner_deadline(const struct zkl_member *member);
const char *zkl_learner_phase(const struct zkl_member *member);

#endif
