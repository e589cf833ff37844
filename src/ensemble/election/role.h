/* The election as member.c and channels.c see it. channels.h describes `take`. */
#ifndef ZKLUA_ENSEMBLE_ELECTION_ROLE_H
#define ZKLUA_ENSEMBLE_ELECTION_ROLE_H

#include "ensemble/state/state.h"

/* It lives as long as the member; `begin` starts the next round. */
bool zkl_election_new(struct zkl_member *member);
void zkl_election_free(struct zkl_member *member);
void zkl_election_begin(struct zkl_member *member);                /* LOOKING, from member->held */
void zkl_election_skip(struct zkl_member *member, int64_t leader); /* a reconfig has named it */
/* Updates the contacts and voters if member->lists.replaced is set. Until then, they point into a
 * list that was freed. */
void zkl_election_relist(struct zkl_member *member);
bool zkl_election_abstains(const struct zkl_member *member); /* it cannot win this election */
bool zkl_election_connected(struct zkl_channel *channel); /* dialled or accepted; false: close it */
void zkl_election_failed(struct zkl_member *member, int64_t id, const char *why);
/* Closes the election connections on which nothing has arrived within a tick. */
void zkl_election_reconnect(struct zkl_member *member);
size_t zkl_election_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size);
void zkl_election_fill(
    struct zkl_channel *channel); /* nothing waits on it: the next notification */
void zkl_election_closed(struct zkl_channel *channel);
int64_t zkl_election_tick(struct zkl_member *member); /* the elected leader, or ZKL_NO_SERVER */
bool zkl_election_outvoted(const struct zkl_member *member); /* a quorum wants another than us */
int64_t zkl_election_deadline(const struct zkl_member *member);
size_t zkl_election_why(const struct zkl_member *member, bool for_log, char *text, size_t capacity);
/* suspicion.c. Restart it with each new state. The tick may end the role; true: probe the leader. */
void zkl_suspicion_restart(struct zkl_member *member);
bool zkl_suspicion_tick(struct zkl_member *member);
int64_t zkl_suspicion_deadline(const struct zkl_member *member);
/* grace.c: until when a member of an earlier epoch may answer pings; 0: never. */
int64_t zkl_grace_end(const struct zkl_member *member);
/* identity_votes.c: takes the stored identity, before the first election. */
void zkl_identity_load(struct zkl_member *member);

#endif
