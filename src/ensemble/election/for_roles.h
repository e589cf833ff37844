/* The part of the election that a leader or a learner may call. It does not use the roster's
 * pointers into the member lists, which the role may just have replaced. */
#ifndef ZKLUA_ENSEMBLE_FOR_ROLES_H
#define ZKLUA_ENSEMBLE_FOR_ROLES_H

#include "ensemble/state/state.h"

void zkl_election_settled(struct zkl_member *member, int64_t epoch); /* the leader's new epoch */
/* The epoch of the data for which this voter votes; 0: it does not look for a leader. */
int64_t zkl_election_wanted(const struct zkl_member *member, int64_t id);
/* The last zxid of the log that the leader was elected with. */
int64_t zkl_election_leader_zxid(const struct zkl_member *member);
/* Whether this server's last election message showed that it runs zklua. */
bool zkl_election_sends_health(const struct zkl_member *member, int64_t id);

#endif
