/* Between a leader's server (server.h) and its member: the syncs, leases and resumed sessions of the
 * leader's own clients wait until a quorum has confirmed the leadership in a round that began after
 * they arrived. */
#ifndef ZKLUA_SERVER_SYNC_ROUNDS_H
#define ZKLUA_SERVER_SYNC_ROUNDS_H

#include "zklua/server.h"

bool zkl_server_needs_round(const struct zkl_server *server);
/* Assigns what is new to `round`, which increases from call to call. */
void zkl_server_begin_round(struct zkl_server *server, int64_t round);
/* Releases what waits for the rounds up to this one. */
void zkl_server_confirm_round(struct zkl_server *server, int64_t round, struct zkl_clock clock);

#endif
