/* A member keeps its clients' connections while it may rejoin with the history that it has. The
 * server holds them (zkl_server_hold), and closes them if that takes longer than a short election:
 * one tick and at least 2 s, or 2.5 times that while the member is connected to its next leader. It
 * also closes a connection if it cannot tell the outcome of that client's write.
 *
 * Under an Apache leader, a write on a connection that its client has abandoned can still be
 * applied after an election, but never after a newer write of that session.
 *
 * The member drops all held clients if it may not rejoin (may_rejoin), needs a snapshot, truncates
 * its log, or was paused for more than a second as a learner. It drops a single client that waits for
 * a reconfig, is still authenticating, has moved its session, or was silent for two thirds of the
 * session timeout. After rejoining the same Apache leader, it also drops each client that writes. */
#ifndef ZKLUA_ENSEMBLE_KEEP_CLIENTS_H
#define ZKLUA_ENSEMBLE_KEEP_CLIENTS_H

#include "zklua/ensemble.h"

struct zkl_pause_watch {
    int64_t checked_ms;    /* the last tick */
    int64_t wary_until_ms; /* the member was paused, and holds no connections until then */
};

/* Stops serving when a role ends. */
void zkl_member_stop_serving(struct zkl_member *member);
/* Each tick: closes the held connections once it is known that the member will not rejoin that way. */
void zkl_member_check_hold(struct zkl_member *member);

#endif
