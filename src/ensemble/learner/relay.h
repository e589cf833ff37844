/* A follower as observer master: it serves observers that connect to observerMasterPort.
 *
 * They join and get transactions through the leader's code (following.c, sending.c). That works on
 * member->master, which here is a struct zkl_leader that is always serving and whose commit point is
 * what this follower has applied. What only a leader can decide is passed on to the leader.
 *
 * As in Apache ZooKeeper, if a session moves between this follower and one of its observers, a late
 * request on the old connection does not fail with SESSIONMOVED. */
#ifndef ZKLUA_ENSEMBLE_RELAY_H
#define ZKLUA_ENSEMBLE_RELAY_H

#include "ensemble/state/state.h"

/* Bytes that the leader has not read yet. Beyond that, an observer that sends more is disconnected. */
#define ZKL_RELAY_BACKLOG_MAX (64 * 1024 * 1024)

/* Sets member->relay and member->master, when a follower begins to serve. false: out of memory. */
bool zkl_relay_begin(struct zkl_channel *to_leader, int64_t epoch);
void zkl_relay_free(struct zkl_member *member);
void zkl_relay_tick(struct zkl_member *member);

/* Bytes from an observer: zkl_leader_take, and then what that leaves to the leader. */
size_t zkl_relay_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size);
/* Takes the place of zkl_learner_forward: it also notes the questions of this follower's clients. */
void zkl_relay_forward(struct zkl_member *member);
/* The leader's answer to a sync (session_id 0) or a REVALIDATE. false: it is not an observer's. */
bool zkl_relay_answer(struct zkl_member *member, int64_t session_id, bool valid);

#endif
